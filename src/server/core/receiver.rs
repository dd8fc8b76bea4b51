//! All that delivery must know about a client's connection: which notices it wants, and which frames it is waiting for.
//!
//! Most receivers of a message do not have its room on the screen. One write for each of them would cost more than all other work.

use crate::network::Pace;
use crate::protocol::OptIn;
use crate::protocol::content::{Screen, Wishes};

/// The longest id of a conversation.
const ROOM_BYTES_MAX: usize = 65;
/// A client that awaits more rooms gets no [`Pace`], because each message is compared with each of them.
const AWAITED_MAX: usize = 100;

/// A part of each connection's record.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each may hold with each other one")]
pub(crate) struct Receiver {
    /// One bit for each [`OptIn`] of notice that the client has asked for.
    accepted: u16,
    /// Whether the client uses rooms without joining them, and so gets none of their frames.
    pub(crate) is_visitor: bool,
    /// See [`Wishes::all_changes`].
    pub(crate) wants_all_changes: bool,
    /// See [`Wishes::context`].
    pub(crate) wants_context: bool,
    /// See [`Wishes::changed_people`].
    pub(crate) wants_changed_people: bool,
    /// See [`Wishes::short_updates`].
    pub(crate) wants_short_updates: bool,
    /// Whether a mention causes the notice ROOMS, which takes the queued frames along. Only then may frames wait.
    is_alerted: bool,
    /// `None` until the client has reported what it shows.
    screen: Option<Screen>,
}

impl Receiver {
    /// A client with the `wishes` of its CLIENT_JOIN, which `has_account` or not.
    pub(crate) fn new(wishes: &Wishes, has_account: bool) -> Self {
        Self {
            accepted: wishes.accepts.iter().fold(0, |bits, notice| bits | bit_of(*notice)),
            is_visitor: wishes.visits,
            wants_all_changes: wishes.all_changes,
            wants_context: wishes.context,
            wants_changed_people: wishes.changed_people,
            wants_short_updates: wishes.short_updates,
            is_alerted: has_account && wishes.accepts(OptIn::Rooms),
            screen: None,
        }
    }

    /// Notes what the HEARTBEAT `msg` reports about the screen. Returns whether it reports anything.
    pub(crate) fn hear(&mut self, screen: &Screen) -> bool {
        let fits = |room_id: &str| room_id.len() <= ROOM_BYTES_MAX;
        if !fits(&screen.shows) {
            return false;
        }
        let mut screen = screen.clone();
        screen.awaits.take_if(|rooms| {
            !self.is_alerted || rooms.len() > AWAITED_MAX || !rooms.iter().all(|room| fits(room))
        });
        self.screen = Some(screen);
        true
    }

    pub(crate) fn accepts(&self, notice: OptIn) -> bool {
        self.accepted & bit_of(notice) != 0
    }

    /// Whether the client has reported what it shows, as the chat page does.
    pub(crate) fn is_page(&self) -> bool {
        self.screen.is_some()
    }

    pub(crate) fn is_hidden(&self) -> bool {
        self.screen.as_ref().is_some_and(|screen| screen.hidden)
    }

    /// True also for a client that has reported nothing.
    pub(crate) fn may_show(&self, room_id: &str) -> bool {
        self.screen.as_ref().is_none_or(|screen| !screen.hidden && *screen.shows == *room_id)
    }

    /// How often the client gets the frames that it does not await, if it has asked for that.
    pub(crate) fn pace(&self) -> Option<Pace> {
        let screen = self.screen.as_ref().filter(|screen| screen.awaits.is_some())?;
        Some(if screen.hidden { Pace::Hidden } else { Pace::Visible })
    }

    /// Whether an UPDATE in `room_id`, which is no conversation, may wait for the next batch.
    pub(crate) fn batches_updates(&self, room_id: &str) -> bool {
        let awaited = self.screen.as_ref().and_then(|screen| screen.awaits.as_deref());
        awaited.is_some_and(|rooms| {
            !self.may_show(room_id) && rooms.iter().all(|room| **room != *room_id)
        })
    }

    /// The same for a message. Without a pace, a hidden page gets batches of messages, too.
    pub(crate) fn batches_messages(&self, room_id: &str) -> bool {
        match self.pace() {
            Some(_) => self.batches_updates(room_id),
            None => self.is_alerted && self.is_hidden(),
        }
    }
}

const fn bit_of(notice: OptIn) -> u16 {
    1 << notice as u32
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::testing::message_types;

    fn page(has_account: bool, screen: &Value) -> Receiver {
        let wishes = Wishes { accepts: vec![OptIn::Rooms], ..Wishes::default() };
        let mut receiver = Receiver::new(&wishes, has_account);
        assert!(receiver.hear(&serde_json::from_value(screen.clone()).unwrap()));
        receiver
    }

    #[test]
    fn only_the_rooms_that_nobody_awaits_are_batched() {
        let many: Vec<String> = (0..=AWAITED_MAX).map(|number| format!("r{number}")).collect();
        let table = [
            (true, json!({"shows": "open"}), None, ""),
            (true, json!({"shows": "open", "hidden": true}), None, "open loud other"),
            (true, json!({"shows": "open", "awaits": ["loud"]}), Some(Pace::Visible), "other"),
            (
                true,
                json!({"shows": "open", "hidden": true, "awaits": ["loud"]}),
                Some(Pace::Hidden),
                "open other",
            ),
            (true, json!({"shows": "open", "awaits": many}), None, ""),
            (false, json!({"shows": "open", "hidden": true, "awaits": []}), None, ""),
        ];
        for (has_account, screen, pace, batched) in table {
            let receiver = page(has_account, &screen);
            let rooms = ["open", "loud", "other"].into_iter();
            let rooms: Vec<_> = rooms.filter(|room| receiver.batches_messages(room)).collect();
            assert_eq!((receiver.pace(), rooms.join(" ").as_str()), (pace, batched), "{screen}");
            assert_eq!(receiver.batches_updates("other"), pace.is_some(), "{screen}");
        }
    }

    #[test]
    fn a_client_accepts_only_the_notices_that_it_names() {
        let receiver = page(true, &json!({"shows": ""}));
        let notices = message_types::all().into_iter();
        let is_accepted =
            |name: &&str| receiver.accepts(serde_json::from_value(json!(name)).unwrap());
        assert!(notices.filter(is_accepted).eq(["ROOMS"]));
    }
}
