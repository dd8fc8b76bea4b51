//! Continues a session in another run of the program: see [`outbox`](crate::client::outbox).

use std::time::Instant;

use super::Session;
use super::identity::Life;

impl Session {
    /// What another run needs to continue the session, besides its secret and its messages.
    pub fn life(&self) -> Life {
        self.identity.life
    }

    /// Continues a session whose `last` message had this number. Call it before the first connection.
    pub fn restore(&mut self, life: Life, last: u64) {
        self.identity.life = life;
        // The servers would take a change with an id of an earlier run for a duplicate.
        self.request_count = life.connections << 32;
        self.outstanding.go_on_after(last);
    }

    /// Adds a message of the earlier run that has no answer. It is sent once its room is joined.
    pub(crate) fn restore_message(
        &mut self,
        message_id: &str,
        room: &str,
        text: &str,
        now: Instant,
    ) {
        self.outstanding.restore(message_id, room, text, now);
    }

    /// The rooms that such messages wait for, and that the user has not joined yet.
    pub(crate) fn restored_rooms(&self) -> Vec<String> {
        self.outstanding.awaited.iter().cloned().collect()
    }

    /// The id that the next message gets.
    pub fn next_message_id(&self) -> String {
        format!("{}-{}", self.id, self.outstanding.last() + 1)
    }
}
