//! The state of one room in a session: its position, and the messages already shown.

use std::collections::{BTreeMap, VecDeque};

use crate::domain::UserId;
use crate::protocol::content::{JoinRoom, Position};
use crate::protocol::{Event, Message};

/// How many shown messages of a room are remembered to detect duplicates. The server detects them independently, by
/// `content.after`.
pub(crate) const SHOWN_MAX: usize = 10_000;

/// The sender and the id of a message: the part of the duplicate key that a client can see.
type ShownKey = (UserId, String);

/// A room that the user has joined or wants to join.
#[derive(Debug, Default)]
pub(crate) struct RoomView {
    /// The number of history messages that the user first asked for.
    history_wanted: Option<u32>,
    /// Whether the server of the current connection has confirmed the join.
    pub joined: bool,
    /// Whether any server has ever confirmed it.
    pub joined_once: bool,
    /// The position up to which messages were received. Opaque; sent back as `content.after`.
    position: Option<Position>,
    /// The number of history messages still to come, and why they are sent.
    past: (u32, Past),
    /// The shown messages with their timestamps. The queue holds the same keys, the oldest first.
    shown: BTreeMap<ShownKey, Option<u64>>,
    shown_order: VecDeque<ShownKey>,
}

/// Why the server sends messages from the history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Past {
    /// After the first join: shown as history.
    #[default]
    First,
    /// After a reconnect: the missed messages. Shown like any message.
    Missed,
    /// Requested again by the user: shown even if shown before.
    Again,
}

impl RoomView {
    /// A room that is not joined yet. `history` is the number of history messages to request.
    pub(crate) fn new(history: Option<u32>) -> Self {
        Self { history_wanted: history, ..Self::default() }
    }

    /// The JOIN_ROOM for a new connection: it requests the messages after the last position, or the first history
    /// request if there is no position.
    pub(crate) fn join_content(&self, accept_gap: bool) -> JoinRoom {
        match &self.position {
            Some(position) => {
                JoinRoom { after: Some(position.clone()), accept_gap, ..JoinRoom::default() }
            }
            None => JoinRoom { history: self.history_wanted, ..JoinRoom::default() },
        }
    }

    /// The server confirmed the join. `count` messages of the history follow.
    pub(crate) fn joined(&mut self, past: Past, count: u32, position: Option<&Position>) {
        (self.joined, self.joined_once) = (true, true);
        self.past = (count, past);
        if past != Past::Again {
            self.moved_to(position);
        }
    }

    /// Call when the connection is lost.
    pub(crate) fn lost(&mut self) {
        self.joined = false;
        self.past.0 = 0;
    }

    /// The position up to which messages were received.
    pub(crate) fn position(&self) -> Option<Position> {
        self.position.clone()
    }

    /// Stores the position that the server reports.
    pub(crate) fn moved_to(&mut self, position: Option<&Position>) {
        if let Some(position) = position {
            self.position = Some(position.clone());
        }
    }

    /// Handles the DELETE of a message, which may be one of the history messages.
    pub(crate) fn deleted(&mut self, msg: &Message<Event>) {
        let (left, past) = self.past;
        self.past.0 = left.saturating_sub(1);
        if left == 0 || past != Past::Again {
            self.moved_to(msg.position.as_ref());
        }
    }

    /// Handles a delivered CHAT. Returns `Some(history)` if it must be shown, `None` if it is a duplicate.
    pub(crate) fn deliver(&mut self, chat: &Message<Event>) -> Option<bool> {
        let (left, past) = self.past;
        let of_the_past = left > 0;
        self.past.0 = left.saturating_sub(1);
        if of_the_past && past == Past::Again {
            return Some(true);
        }
        self.moved_to(chat.position.as_ref());
        let key = (chat.sender_id.clone(), chat.message_id.clone());
        // A careless client may reuse an id in its next session. So without a timestamp, an equal key proves a
        // duplicate only among messages that are sent because the session may have missed them.
        let repeat = self.shown.get(&key).is_some_and(|at| of_the_past || *at == chat.timestamp);
        if repeat {
            return None;
        }
        if self.shown.insert(key.clone(), chat.timestamp).is_none() {
            self.shown_order.push_back(key);
        }
        if self.shown_order.len() > SHOWN_MAX
            && let Some(oldest) = self.shown_order.pop_front()
        {
            self.shown.remove(&oldest);
        }
        Some(of_the_past && past == Past::First)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chat(id: &str, timestamp: u64, position: u64) -> Message<Event> {
        let mut chat = Message::new("bob", Event::Chat("".into())).with_id(id).in_room("lobby");
        chat.timestamp = Some(timestamp);
        chat.position = Some(Position::Sequence(position));
        chat
    }

    #[test]
    fn the_past_is_history_and_what_follows_is_not() {
        let mut room = RoomView::new(None);
        room.joined(Past::First, 2, None);
        assert_eq!(room.deliver(&chat("1", 1, 1)), Some(true));
        assert_eq!(room.deliver(&chat("2", 2, 2)), Some(true));
        assert_eq!(room.deliver(&chat("3", 3, 3)), Some(false));
    }

    #[test]
    fn what_was_missed_is_shown_once_and_is_not_history() {
        let mut room = RoomView::new(Some(0));
        room.joined(Past::First, 0, None);
        room.deliver(&chat("1", 1, 1));
        room.lost();
        assert_eq!(room.join_content(false).after, Some(Position::Sequence(1)));
        room.joined(Past::Missed, 2, None);
        assert_eq!(room.deliver(&chat("1", 9, 1)), None, "the same under another stamp");
        assert_eq!(room.deliver(&chat("2", 2, 2)), Some(false));
    }

    #[test]
    fn an_id_used_again_in_a_later_session_is_shown_and_an_exact_repeat_is_not() {
        let mut room = RoomView::new(None);
        room.joined(Past::First, 0, None);
        assert_eq!(room.deliver(&chat("1", 1, 1)), Some(false));
        assert_eq!(room.deliver(&chat("1", 2, 2)), Some(false));
        assert_eq!(room.deliver(&chat("1", 2, 2)), None);
    }

    #[test]
    fn history_asked_for_again_is_shown_again_and_moves_nothing() {
        let mut room = RoomView::new(None);
        room.joined(Past::First, 0, None);
        room.deliver(&chat("1", 1, 1));
        room.deliver(&chat("2", 2, 2));
        room.joined(Past::Again, 1, None);
        assert_eq!(room.deliver(&chat("1", 1, 1)), Some(true));
        assert_eq!(room.join_content(false).after, Some(Position::Sequence(2)));
    }

    #[test]
    fn before_anything_was_seen_a_rejoin_asks_what_was_asked_first() {
        let mut room = RoomView::new(Some(7));
        room.joined(Past::First, 0, None);
        room.lost();
        let join = room.join_content(true);
        assert_eq!((join.history, join.after, join.accept_gap), (Some(7), None, false));
    }

    #[test]
    fn memory_of_what_was_shown_is_bounded() {
        let mut room = RoomView::new(None);
        room.joined(Past::First, 0, None);
        for n in 0..SHOWN_MAX as u64 + 5 {
            room.deliver(&chat(&n.to_string(), n, n));
        }
        assert_eq!(room.shown.len(), SHOWN_MAX);
        assert_eq!(room.shown_order.len(), SHOWN_MAX);
        assert_eq!(room.deliver(&chat("10", 10, 10)), None, "still remembered");
    }
}
