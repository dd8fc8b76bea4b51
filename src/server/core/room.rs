//! A room on one replica: its delivered messages in order, and those held back until their causal dependencies arrive.
//!
//! ```text
//!                      ready?            delivered, in a causal order
//!   CHAT ──▶ hold_back_queue ──▶ message_history: m1 m2 m3 …   clock = {n1:2, n2:1}
//!                                 by origin:  n1 → [0, 2]  n2 → [1]
//! ```
//!
//! Two replicas may store concurrent messages in different orders. Each order is causal, and equal clocks mean equal sets of messages.
//!
//! A client may send a message again through another server. Then it has two stamps. Both advance the clock, and the second one is stored
//! as a *repeat*, which is never shown. If the texts differ, the history shows the one with the least stamp on every replica; members who
//! were online may have seen the other one.
//!
//! Memory: about 35 bytes per message, and the cached latest messages ([`history`]).
//!
//! Source: the class diagram, `Room`.

pub mod history;
mod hold_back;

pub use history::History;
pub use hold_back::HoldBackQueue;

use crate::domain::RoomId;
use crate::domain::ids::NodeId;
use crate::domain::timestamp;
use crate::domain::vector_clock::VectorClock;
use crate::protocol::Message;
use crate::protocol::stamped_chat::{StampedChat, WrittenChat};

/// A room: its local members, its messages, and its vector clock.
#[derive(Clone, Debug, Default)]
pub struct Room {
    /// The room's name.
    pub room_id: RoomId,
    /// The sessions in the room that are connected to this server. Sorted, since each CHAT looks up its session.
    pub client_ids: Vec<String>,
    /// Every delivered message, repeats included, in the order of delivery.
    pub message_history: History,
    /// Messages that wait for causal dependencies.
    pub hold_back_queue: HoldBackQueue,
    /// The server named in `room_locations`, once known.
    pub host: Option<NodeId>,
    /// The delivered messages: an entry n means all messages stamped 1 to n by that incarnation.
    pub clock: VectorClock,
    /// The latest timestamp of a delivered message, in milliseconds since 1970; 0 before the first.
    pub latest_timestamp_ms: u64,
}

impl Room {
    /// An empty room.
    pub fn new(room_id: impl Into<RoomId>) -> Self {
        Self { room_id: room_id.into(), ..Self::default() }
    }

    /// The diagram's `copy`: an independent room with the same content.
    #[must_use]
    pub fn copy(&self) -> Self {
        self.clone()
    }

    /// Adds the session `client_id` to the local members; false if it was one already.
    pub fn add_client(&mut self, client_id: &str) -> bool {
        let place = self.client_ids.binary_search_by(|id| id.as_str().cmp(client_id));
        if let Err(place) = place {
            self.client_ids.insert(place, client_id.into());
        }
        place.is_err()
    }

    /// Whether the session `client_id` is a local member.
    pub(crate) fn has_client(&self, client_id: &str) -> bool {
        self.client_ids.binary_search_by(|id| id.as_str().cmp(client_id)).is_ok()
    }

    /// Removes the session `client_id` from the local members; false if it was none.
    pub fn remove_client(&mut self, client_id: &str) -> bool {
        let place = self.client_ids.binary_search_by(|id| id.as_str().cmp(client_id));
        place.map(|place| self.client_ids.remove(place)).is_ok()
    }

    /// Delivers `chat`, which is `written` to the log: appends it to the history and advances the clock. Returns its index; `None` if it is
    /// not the next message of its origin, which the caller must rule out.
    pub fn add_message(&mut self, chat: &StampedChat, written: &WrittenChat) -> Option<usize> {
        let place = self.message_history.push(written)?;
        self.clock.raise(chat.origin, chat.count);
        self.latest_timestamp_ms = timestamp::after(self.latest_timestamp_ms, chat.timestamp);
        Some(place)
    }

    /// Delivers `msg` at a start, from the log record `record`. Like [`add_message`](Self::add_message), but the message stays on disk.
    pub fn recover(&mut self, msg: &Message, record: u64) {
        if self.message_history.recover(msg, record)
            && let Some((origin, count)) = msg.stamp()
        {
            self.clock.raise(origin, count);
            self.latest_timestamp_ms = timestamp::after(self.latest_timestamp_ms, msg.timestamp);
        }
    }

    /// How many messages are visible to members: those delivered, without repeats.
    pub(crate) fn message_count(&self) -> u64 {
        self.message_history.shown_count() as u64
    }

    /// Whether the room can be dropped without loss: it has no member, no message and nothing held back.
    pub fn is_empty(&self) -> bool {
        self.client_ids.is_empty()
            && self.message_history.is_empty()
            && self.hold_back_queue.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::RecordType;

    /// Delivers the CHAT `id` of session `s`, the `count`-th of `origin`.
    fn add(room: &mut Room, origin: &str, count: u64, id: &str) -> Option<usize> {
        let mut chat = Message::of(RecordType::Chat, "alice").with_id(id).in_room("lobby");
        chat.session = Some("s".into());
        chat.origin = Some(origin.into());
        let mut clock = VectorClock::new();
        clock.raise(&origin.into(), count);
        chat.vector_clock = Some(clock);
        let (chat, mut json) = (StampedChat::of(&chat)?, Vec::new());
        room.add_message(&chat, &chat.write(&mut json))
    }

    #[test]
    fn members_come_once_and_go() {
        let mut room = Room::new("lobby");
        assert!(room.add_client("s1"));
        assert!(!room.add_client("s1"));
        assert!(room.remove_client("s1"));
        assert!(!room.remove_client("s1"));
        assert!(room.is_empty());
    }

    #[test]
    fn only_the_next_message_of_an_origin_is_taken() {
        let mut room = Room::new("lobby");
        assert_eq!(add(&mut room, "a", 2, "x"), None);
        assert_eq!(add(&mut room, "a", 1, "x"), Some(0));
        assert_eq!(add(&mut room, "a", 1, "x"), None);
        assert_eq!(room.clock.get(&"a".into()), 1);
    }

    #[test]
    fn a_second_stamp_is_a_repeat_and_both_are_found() {
        let mut room = Room::new("lobby");
        add(&mut room, "a", 1, "x");
        add(&mut room, "b", 1, "x");
        add(&mut room, "b", 2, "y");
        assert_eq!(room.message_history.place_of("s", "x"), Some(0));
        assert!(
            !room.message_history.is_repeat(0)
                && room.message_history.is_repeat(1)
                && !room.message_history.is_repeat(2)
        );
        assert_eq!(room.message_count(), 2);
    }

    #[test]
    fn what_a_clock_lacks_comes_in_delivery_order_and_no_more_than_asked() {
        let mut room = Room::new("lobby");
        for (origin, count, id) in [("a", 1, "1"), ("b", 1, "2"), ("a", 2, "3"), ("b", 2, "4")] {
            add(&mut room, origin, count, id);
        }
        let mut have = VectorClock::new();
        assert_eq!(room.message_history.lacking(&have, 10), [0, 1, 2, 3]);
        assert_eq!(room.message_history.lacking(&have, 3), [0, 1, 2]);
        have.raise(&"a".into(), 1);
        have.raise(&"b".into(), 9);
        assert_eq!(room.message_history.lacking(&have, 10), [2]);
    }

    #[test]
    fn a_copy_is_independent() {
        let mut room = Room::new("lobby");
        let copy = room.copy();
        add(&mut room, "a", 1, "x");
        assert_eq!((room.message_count(), copy.message_count()), (1, 0));
    }
}
