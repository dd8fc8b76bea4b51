//! Messages without an acknowledgement, in the order in which the user wrote them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use crate::domain::ids::partners;
use crate::protocol::Post;

/// A message of this session that awaits its ACK.
#[derive(Clone, Debug, PartialEq)]
pub struct Unacked {
    /// Its id, `<session>-<n>`.
    pub message_id: String,
    /// The room it is sent to.
    pub room: String,
    /// The text of the message, with its tags.
    pub text: Post,
    /// When the user wrote it.
    pub written: Instant,
    /// Whether it was sent on the current connection.
    sent: bool,
    /// Whether it was sent on an earlier connection. Then the servers may have accepted it although no ACK arrived.
    doubtful: bool,
}

/// The messages by their number `n`, which is the order of writing.
#[derive(Debug, Default)]
pub struct Outstanding {
    last: u64,
    chats: BTreeMap<u64, Unacked>,
    /// The size of the texts in `chats`, in bytes.
    bytes: usize,
    /// The rooms of restored messages that the user has not joined yet. Their messages wait.
    pub(super) awaited: BTreeSet<String>,
}

/// The n of `<session>-<n>`.
pub(in crate::client) fn number(message_id: &str) -> Option<u64> {
    message_id.rsplit_once('-')?.1.parse().ok()
}

impl Outstanding {
    /// Adds and returns a message with the next number. `sent` tells whether it is sent now.
    pub fn add(
        &mut self,
        session: &str,
        (room, text): (&str, &str),
        sent: bool,
        now: Instant,
    ) -> &Unacked {
        self.last += 1;
        self.bytes += text.len();
        let chat = Unacked {
            message_id: format!("{session}-{}", self.last),
            room: room.into(),
            text: text.into(),
            written: now,
            sent,
            doubtful: false,
        };
        self.chats.entry(self.last).or_insert(chat)
    }

    /// The number of the last message.
    pub fn last(&self) -> u64 {
        self.last
    }

    /// Later messages get numbers after `last`.
    pub(crate) fn go_on_after(&mut self, last: u64) {
        self.last = self.last.max(last);
    }

    /// Adds a message that an earlier run of the program may have sent.
    pub fn restore(&mut self, message_id: &str, room: &str, text: &str, now: Instant) {
        let Some(number) = number(message_id) else { return };
        self.go_on_after(number);
        self.bytes += text.len();
        self.awaited.extend(partners(room).is_none().then(|| room.into()));
        let (message_id, room, text) = (message_id.into(), room.into(), text.into());
        let chat = Unacked { message_id, room, text, written: now, sent: false, doubtful: true };
        self.chats.insert(number, chat);
    }

    /// Removes and returns the messages that the servers may have accepted on an earlier connection.
    pub(crate) fn take_doubtful(&mut self) -> Vec<Unacked> {
        let doubtful = self.chats.extract_if(.., |_, chat| chat.doubtful);
        let doubtful = doubtful.map(|(_, chat)| chat).collect();
        self.bytes = self.chats.values().map(|chat| chat.text.source().len()).sum();
        doubtful
    }

    /// Removes a message that was acknowledged or refused. `None` if it is not from this session, or was removed before.
    pub fn settle(&mut self, message_id: &str) -> Option<Unacked> {
        let number = number(message_id)?;
        if self.chats.get(&number)?.message_id != message_id {
            return None;
        }
        let chat = self.chats.remove(&number)?;
        self.bytes -= chat.text.source().len();
        Some(chat)
    }

    /// Marks as sent, and returns, the messages that were not sent on this connection and whose room is `ready`. Also
    /// returns how many of them were sent on an earlier one.
    pub(crate) fn take_unsent(&mut self, ready: impl Fn(&str) -> bool) -> (Vec<Unacked>, usize) {
        let mut resent = 0;
        let mut due = Vec::new();
        let ready = |room: &str| ready(room) && !self.awaited.contains(room);
        for chat in self.chats.values_mut().filter(|chat| !chat.sent && ready(&chat.room)) {
            resent += usize::from(chat.doubtful);
            chat.sent = true;
            due.push(chat.clone());
        }
        (due, resent)
    }

    /// Call when the connection is lost: every message has to be sent again.
    pub fn lost(&mut self) {
        for chat in self.chats.values_mut() {
            chat.doubtful |= chat.sent;
            chat.sent = false;
        }
    }

    /// The longest message that was sent on this connection.
    pub(crate) fn longest_sent(&self) -> Option<&Unacked> {
        self.chats.values().filter(|chat| chat.sent).max_by_key(|chat| chat.text.source().len())
    }

    /// All messages, in order.
    pub fn iter(&self) -> impl Iterator<Item = &Unacked> {
        self.chats.values()
    }

    /// The number of messages.
    pub fn len(&self) -> usize {
        self.chats.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.chats.is_empty()
    }

    /// Whether the limit on messages or bytes is reached. The count starts at the oldest message, since servers
    /// remember only the last numbers of a session. A message that waits for its room must not be forgotten.
    pub fn is_full(&self, count_max: usize, bytes_max: usize) -> bool {
        let oldest = self.chats.keys().next();
        let span = oldest.map_or(0, |oldest| self.last + 1 - oldest);
        span >= count_max as u64 || self.bytes >= bytes_max
    }

    /// The size of the texts, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "any moment does as a start")]
mod tests {
    use super::*;

    fn three() -> Outstanding {
        let mut outstanding = Outstanding::default();
        let now = Instant::now();
        for (room, text) in [("a", "1"), ("b", "22"), ("a", "3")] {
            outstanding.add("s", (room, text), false, now);
        }
        outstanding
    }

    fn ids(chats: &[Unacked]) -> Vec<&str> {
        chats.iter().map(|chat| chat.message_id.as_str()).collect()
    }

    #[test]
    fn messages_go_out_once_a_connection_in_order_when_their_room_is_ready() {
        let mut outstanding = three();
        let (due, resent) = outstanding.take_unsent(|room| room == "a");
        assert_eq!((ids(&due), resent), (vec!["s-1", "s-3"], 0));
        assert!(outstanding.take_unsent(|room| room == "a").0.is_empty());
        outstanding.lost();
        let (due, resent) = outstanding.take_unsent(|_| true);
        assert_eq!((ids(&due), resent), (vec!["s-1", "s-2", "s-3"], 2));
    }

    #[test]
    fn only_own_ids_settle_and_only_once() {
        let mut outstanding = three();
        for strange in ["", "s", "t-1", "s-9", "s-x", "s-01"] {
            assert_eq!(outstanding.settle(strange), None, "{strange:?}");
        }
        assert_eq!(outstanding.settle("s-2").unwrap().text.source(), "22");
        assert_eq!(outstanding.settle("s-2"), None);
        assert_eq!((outstanding.len(), outstanding.bytes()), (2, 2));
    }

    #[test]
    fn numbers_after_the_oldest_count_though_they_are_done() {
        let mut outstanding = three();
        assert!(!outstanding.is_full(4, 100) && outstanding.is_full(3, 100));
        outstanding.settle("s-2");
        assert!(outstanding.is_full(3, 100));
        outstanding.settle("s-1");
        assert!(!outstanding.is_full(3, 100));
    }

    #[test]
    fn what_went_out_on_an_earlier_connection_is_doubtful() {
        let mut outstanding = three();
        outstanding.take_unsent(|room| room == "a");
        outstanding.lost();
        outstanding.take_unsent(|_| true);
        assert_eq!(ids(&outstanding.take_doubtful()), ["s-1", "s-3"]);
        assert_eq!((outstanding.len(), outstanding.bytes()), (1, 2));
    }
}
