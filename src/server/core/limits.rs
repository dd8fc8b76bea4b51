//! The limits that keep one client from harming the others.
//!
//! | what is limited | above the limit | module |
//! |---|---|---|
//! | the server's time | the connection is not read for a while | [`work`] |
//! | the bytes written per day, and the memory of stored messages | the request is refused | [`written`] |
//! | the rooms that a user creates or is in | the request is refused | [`rooms_made`] |
//!
//! No request is looked at while its connection pauses. After that, a CHAT meets the limits twice:
//! [`admit_chats`](Core::admit_chats) before the engine gets it, and [`charge_chats`](Core::charge_chats) afterwards.

use crate::protocol::Chat;
use crate::protocol::content::Limit;
use crate::server::core::clients::WAITING_BYTES_MAX;
use crate::server::core::neighbours::SERVERS_MAX;
use crate::server::core::{ChatRequest, Core, Handled, not_ready};
use crate::server::step::Step;

mod rooms_made;
mod work;
mod written;

pub(crate) use work::*;
pub(crate) use written::Writer;

/// What clients and strangers have used of their limits.
#[derive(Debug, Default)]
pub(crate) struct Quotas {
    /// The work that clients requested, per user and address.
    pub(super) work: SharedWork,
    /// How much each user has written.
    written: written::Written,
    /// Who created each room.
    rooms_made: rooms_made::RoomsMade,
    /// How many servers were rejected because of [`SERVERS_MAX`].
    pub(super) servers_refused: u64,
}

impl Core {
    /// The first CHATs that the limits of their sender allow in this step: at least one, or else the reason.
    pub(crate) fn admit_chats<'a>(&mut self, sent: ChatRequest<'a>) -> Handled<&'a [Chat<'a>]> {
        let ChatRequest { conn, session, chats, step } = sent;

        self.may_store(session)?;
        self.may_write(session, step)?;
        if self.clients.get(&**session).is_some_and(|it| it.waiting_bytes >= WAITING_BYTES_MAX) {
            return Err(not_ready("too many messages wait for their acknowledgement"));
        }
        let chats = if self.is_crowded(conn) { &chats[..1] } else { chats };
        let mut controls = 0;
        let last = chats.iter().position(|chat| {
            controls += count_controls(chat.text);
            controls >= CONTROLS_MAX
        });
        Ok(last.map_or(chats, |last| &chats[..=last]))
    }

    /// Charges the sender for the CHATs that the engine has taken.
    pub(crate) fn charge_chats(&mut self, sent: ChatRequest) {
        let ChatRequest { conn, session, chats, step } = sent;
        let bytes = self.charge_texts(conn, chats, step);
        self.note_written(session, chats.len(), bytes, step);
    }

    /// The use of the limits by name, for STATUS. The cluster has `rooms` rooms.
    pub(crate) fn limits_used(&self, rooms: usize, step: &Step) -> [(&'static str, Limit); 4] {
        let (quotas, limits) = (&self.quotas, &self.config.limits);
        let limit = |now, most, refused| Limit { now: now as u64, most: most as u64, refused };
        let servers = limit(self.servers.len(), SERVERS_MAX, quotas.servers_refused);
        let rooms = limit(rooms, limits.rooms_max, quotas.rooms_made.refused);
        let [daily, memory] = quotas.written.limits(limits, step.now);
        [("servers", servers), ("rooms", rooms), daily, memory]
    }

    /// Forgets the use that has drained, and who made the rooms that no longer `exist`.
    pub(crate) fn expire_limits(&mut self, exists: impl Fn(&Self, &str) -> bool, step: &Step) {
        self.quotas.written.expire(step.now);
        let mut made = std::mem::take(&mut self.quotas.rooms_made);
        made.forget_unused(step.now, |room_id| exists(self, room_id));
        self.quotas.rooms_made = made;
    }
}
