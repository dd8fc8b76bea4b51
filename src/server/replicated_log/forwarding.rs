//! Forwards clients' messages to the leader, in order and without loss.
//!
//! ```text
//!   n1 (has the clients)                     n3 (leads in term 7)
//!   queue: m1 m2 m3 ── CHAT term 7, seq 1 2 3 ──▶ takes 1, 2, 3; refuses anything that is not next
//!      ▲                                          │ appended, committed
//!      └────── committed: m1 leaves the queue ◀───┘
//! ```
//!
//! The server that holds a client's connection keeps its messages until they are committed. After any change of leader,
//! term or connection, it forwards them again from the first one. Forwarded messages are numbered from 1 each time, and
//! the leader takes only the next number. So a later message never overtakes an earlier one of its session, whatever
//! was lost or refused. A repeated message is recognized by (session, `message_id`).
//!
//! Promise: the messages of one session appear in a room in the order sent, also across reconnects.
//!
//! A round of replication wakes threads on all servers and syncs all disks, whether it carries one entry or ten. So an entry from a chat
//! page may wait briefly for other entries, and share their round: see [`Urgency`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::domain::fast_map::{FastMap, FastSet};
use crate::domain::{NodeId, Term};
use crate::network::ConnId;
use crate::protocol::{Entry, Message, RecordType};
use crate::server::planted;

/// The least time between two forwardings of [`Urgency::Grouped`] messages.
const GROUP_INTERVAL: Duration = Duration::from_millis(20);

/// When a queued message is forwarded. Each message takes all earlier ones along, and none waits beyond the server's next tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Urgency {
    AtOnce,
    /// At once on a quiet server. A busy server forwards such messages together, once in each [`GROUP_INTERVAL`].
    Grouped,
    /// With the next other message, because nobody is waiting for this one.
    Unhurried,
}

/// A client's uncommitted message.
#[derive(Clone, Debug)]
pub(crate) struct Outgoing {
    /// The connection that sent it. Its acknowledgement goes only there.
    pub conn: ConnId,
    /// When it arrived.
    pub since: Instant,
    /// The message as it will be appended, with its session and user.
    pub msg: Message,
}

/// Where to forward to: the leader and the term in which it leads.
pub(crate) type Target = (NodeId, Term);

/// The uncommitted messages of this server's clients.
#[derive(Debug, Default)]
pub(crate) struct ForwardQueue {
    /// By number, in order of arrival. Boxed, because a tree copies its values on the stack, and each connection's thread keeps the pages of
    /// its deepest call.
    queue: BTreeMap<u64, Box<Outgoing>>,
    /// For each session, the number of each waiting message by its id, and the total size of their texts.
    sessions: FastMap<String, (FastMap<String, u64>, usize)>,
    last_number: u64,
    target: Option<Target>,
    /// The number of the last message that was forwarded to the target.
    passed_on: u64,
    /// The number of the last message that must not wait for others.
    urgent: u64,
    /// The number of the last [`Urgency::Grouped`] message.
    grouped: u64,
    /// The earliest time at which the next group is forwarded.
    next_group_at: Option<Instant>,
    /// How many were forwarded since the last restart.
    count: u64,
}

impl ForwardQueue {
    /// Adds a message. If it is already in the queue, only updates its connection and returns false.
    pub(crate) fn push(&mut self, session: &str, outgoing: Outgoing) -> bool {
        self.push_with(session, outgoing, Urgency::AtOnce)
    }

    /// [`push`](Self::push) for a message that may wait for others.
    pub(super) fn push_with(&mut self, session: &str, outgoing: Outgoing, when: Urgency) -> bool {
        let is_new = self.insert(session, outgoing);
        match when {
            Urgency::AtOnce => self.hurry(),
            Urgency::Grouped => self.grouped = self.last_number,
            Urgency::Unhurried => {}
        }
        is_new
    }

    fn insert(&mut self, session: &str, outgoing: Outgoing) -> bool {
        let (numbers, bytes) = entry_of(&mut self.sessions, session);
        let known = numbers.get(&outgoing.msg.message_id);
        if let Some(known) = known.and_then(|number| self.queue.get_mut(number)) {
            known.conn = outgoing.conn;
            return false;
        }
        self.last_number += 1;
        numbers.insert(outgoing.msg.message_id.clone(), self.last_number);
        *bytes += outgoing.msg.content.text_or_json().len();
        self.queue.insert(self.last_number, outgoing.into());
        true
    }

    /// Makes all queued messages due.
    pub(super) fn hurry(&mut self) {
        self.urgent = self.last_number;
    }

    /// Makes the [`Urgency::Grouped`] messages due, unless the last group has left too recently.
    pub(super) fn release_group(&mut self, now: Instant) {
        if self.grouped > self.urgent && self.next_group_at.is_none_or(|at| now >= at) {
            self.next_group_at = Some(now + GROUP_INTERVAL);
            self.hurry();
        }
    }

    /// Removes a message that was committed.
    pub(crate) fn done(&mut self, session: &str, message_id: &str) -> Option<Outgoing> {
        let (numbers, bytes) = self.sessions.get_mut(session)?;
        let done = self.queue.remove(&numbers.remove(message_id)?)?;
        *bytes -= done.msg.content.text_or_json().len();
        if numbers.is_empty() {
            self.sessions.remove(session);
        }
        Some(*done)
    }

    /// Removes the messages of a session whose connection has closed. The client repeats them, here or on another
    /// server. Changes of [presence](super::commands::presence) stay.
    pub(crate) fn drop_session(&mut self, session: &str) {
        let Some((numbers, _)) = self.sessions.get(session) else { return };
        let is_repeated = |number| self.queue.get(number).is_some_and(|it| it.msg.origin.is_none());
        let repeated = numbers.iter().filter(|(_, number)| is_repeated(*number));
        let repeated: Vec<String> = repeated.map(|(message_id, _)| message_id.clone()).collect();
        for message_id in repeated {
            self.done(session, &message_id);
        }
    }

    /// The number of waiting messages of `session`, and the total size of their texts in bytes.
    pub(crate) fn waiting_of(&self, session: &str) -> (usize, usize) {
        self.sessions.get(session).map_or((0, 0), |(numbers, bytes)| (numbers.len(), *bytes))
    }

    /// Whether a change of the [presence](super::commands::presence) of `session` waits.
    pub(crate) fn changes_presence_of(&self, session: &str) -> bool {
        let mut numbers = self.sessions.get(session).into_iter().flat_map(|it| it.0.values());
        numbers.any(|number| self.queue.get(number).is_some_and(|it| it.msg.origin.is_some()))
    }

    /// When a waiting message arrived.
    pub(crate) fn since(&self, session: &str, message_id: &str) -> Option<Instant> {
        let number = self.sessions.get(session)?.0.get(message_id)?;
        self.queue.get(number).map(|outgoing| outgoing.since)
    }

    /// The connections with a message that has waited since `since` or longer.
    pub(crate) fn waiting_since(&self, since: Instant) -> BTreeSet<ConnId> {
        let old = self.queue.values().take_while(|outgoing| outgoing.since <= since);
        old.map(|outgoing| outgoing.conn).collect()
    }

    /// Removes the clients' timely changes that have waited since `since`, because no leader takes them any more.
    /// A session may have left this server without an event that drops its messages, and would then never end.
    pub(crate) fn drop_late_changes(&mut self, since: Instant, no_client: ConnId) {
        let old = self.queue.values().take_while(|outgoing| outgoing.since <= since);
        let late =
            old.filter(|outgoing| outgoing.msg.arrival.is_some() && outgoing.conn != no_client);
        let keys = late.filter_map(|outgoing| outgoing.msg.duplicate_key());
        let keys: Vec<(String, String)> =
            keys.map(|(session, id)| (session.into(), id.into())).collect();
        for (session, message_id) in keys {
            self.done(&session, &message_id);
        }
    }

    /// The waiting messages, in order.
    pub(crate) fn messages(&self) -> impl Iterator<Item = &Message> {
        self.queue.values().map(|outgoing| &outgoing.msg)
    }

    /// Sets the leader. A new leader or term restarts from the first message.
    pub(crate) fn set_leader(&mut self, target: Option<Target>) {
        if self.target != target {
            self.target = target;
            self.restart();
        }
    }

    /// Restarts from the first message: the connection was lost, or the leader refused one.
    pub(crate) fn restart(&mut self) {
        (self.passed_on, self.count) = (0, 0);
    }

    /// Returns the messages to forward now and their destination, numbered and with the leader's term.
    pub(crate) fn due(&mut self) -> Option<(NodeId, Vec<Message>)> {
        let (leader, term) = self.target.as_ref().filter(|_| self.urgent > self.passed_on)?.clone();
        let fresh = self.queue.range(self.passed_on + 1..);
        let mut fresh: Vec<_> = fresh.collect();
        if planted::latest_forwarded_first() {
            // Registrations stay first: otherwise messages of unknown sessions would be refused, instead of being
            // appended in the wrong order.
            let is_chat = |msg: &Message| msg.is_chat();
            fresh.reverse();
            fresh.sort_by_key(|(number, outgoing)| {
                let chat = is_chat(&outgoing.msg);
                (chat, if chat { 0 } else { **number })
            });
        }
        let mut messages = Vec::with_capacity(fresh.len());
        for (number, outgoing) in fresh {
            self.passed_on = self.passed_on.max(*number);
            self.count += 1;
            let mut msg = outgoing.msg.clone();
            (msg.seq, msg.term) = (Some(self.count), Some(term.clone()));
            messages.push(msg);
        }
        (!messages.is_empty()).then_some((leader, messages))
    }
}

/// The value of `session`. Its id is copied only if it is new.
fn entry_of<'a, T: Default>(map: &'a mut FastMap<String, T>, session: &str) -> &'a mut T {
    if !map.contains_key(session) {
        map.insert(session.into(), T::default());
    }
    map.get_mut(session).expect("it is there, since above at the latest")
}

/// Takes forwarded messages on the leader.
#[derive(Debug, Default)]
pub(crate) struct ForwardReceiver {
    /// The next number from each server. None after a refusal, until that server restarts from 1.
    next: BTreeMap<NodeId, u64>,
    /// The ids of the messages that were appended in this term and are not committed yet, by session.
    placed: FastMap<String, FastSet<String>>,
    /// The sessions of each server of which a change was dropped, until they connect there again.
    stalled: BTreeSet<(NodeId, String)>,
    term: Option<Term>,
}

impl ForwardReceiver {
    /// Sets the term in which this server leads; `None` if it does not lead.
    pub(crate) fn lead(&mut self, term: Option<Term>) {
        if self.term != term {
            *self = Self { term, ..Self::default() };
        }
    }

    /// Whether the message with this term and number is the next one of `from`.
    pub(crate) fn takes(&mut self, from: &NodeId, msg: &Message) -> bool {
        let Some(number) = msg.seq.filter(|_| self.term.is_some() && msg.term == self.term) else {
            return false;
        };
        let next = self.next.get(from).copied();
        let is_next = number == 1 || next == Some(number);
        if !is_next && !planted::any_forward_taken() {
            return false;
        }
        self.next.insert(from.clone(), number + 1);
        true
    }

    /// Whether to drop `msg` of `from`: it is a change that `is_dropped`, or that would overtake one. The client repeats a dropped change
    /// on its next connection, where it would undo the later ones.
    pub(crate) fn drops(&mut self, from: &NodeId, msg: &Message, is_dropped: bool) -> bool {
        if !is_dropped && self.stalled.is_empty() {
            return false;
        }
        let key = (from.clone(), msg.session.clone().unwrap_or_default());
        if is_dropped {
            self.stalled.insert(key.clone());
        } else if msg.record_type() == RecordType::ClientJoin {
            self.stalled.remove(&key);
        }
        msg.arrival.is_some() && self.stalled.contains(&key)
    }

    /// A message of `from` could not be appended: refuses its messages until it restarts from 1.
    pub(crate) fn refused(&mut self, from: &NodeId) {
        self.next.remove(from);
    }

    /// Notes that the message was appended. Returns false if it was appended before.
    pub(crate) fn place(&mut self, msg: &Message) -> bool {
        let Some((session, message_id)) = msg.duplicate_key() else { return false };
        entry_of(&mut self.placed, session).insert(message_id.into())
    }

    /// Of the messages that were appended, only `entries` are still to be applied.
    pub(crate) fn keep_only(&mut self, entries: impl Iterator<Item = Entry>) {
        if !self.placed.is_empty() {
            self.placed.clear();
            entries.for_each(|entry| _ = self.place(&entry));
        }
    }

    /// The message was committed.
    pub(crate) fn done(&mut self, session: &str, message_id: &str) {
        if let Some(ids) = self.placed.get_mut(session)
            && ids.remove(message_id)
            && ids.is_empty()
        {
            self.placed.remove(session);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::start;

    fn outgoing(session: &str, id: &str) -> Outgoing {
        let mut msg = Message::of(RecordType::Chat, "u").with_id(id).in_room("lobby");
        msg.session = Some(session.into());
        Outgoing { conn: ConnId(1), since: start(), msg }
    }

    fn target(counter: u64) -> Target {
        ("n3".into(), Term { counter, leader: "n3.1-0000".into() })
    }

    fn ids(due: Option<(NodeId, Vec<Message>)>) -> Vec<(String, u64)> {
        let messages = due.map_or_default(|(_, messages)| messages);
        messages.into_iter().map(|msg| (msg.message_id, msg.seq.unwrap())).collect()
    }

    fn pairs(expected: &[(&str, u64)]) -> Vec<(String, u64)> {
        expected.iter().map(|(id, number)| ((*id).to_string(), *number)).collect()
    }

    #[test]
    fn nothing_is_passed_on_twice_to_one_leader_and_all_of_it_to_the_next() {
        let mut forwards = ForwardQueue::default();
        forwards.push("s", outgoing("s", "a"));
        assert_eq!(forwards.due(), None, "nobody leads");
        forwards.set_leader(Some(target(1)));
        assert_eq!(ids(forwards.due()), pairs(&[("a", 1)]));
        forwards.push("s", outgoing("s", "b"));
        assert_eq!(ids(forwards.due()), pairs(&[("b", 2)]));
        forwards.done("s", "a");
        forwards.push("s", outgoing("s", "c"));
        forwards.set_leader(Some(target(2)));
        assert_eq!(ids(forwards.due()), pairs(&[("b", 1), ("c", 2)]));
    }

    #[test]
    fn an_unhurried_message_leaves_with_the_next_one_or_when_it_is_hurried() {
        let mut forwards = ForwardQueue::default();
        forwards.set_leader(Some(target(1)));
        forwards.push_with("s", outgoing("s", "a"), Urgency::Unhurried);
        assert_eq!(forwards.due(), None);
        forwards.push("t", outgoing("t", "b"));
        assert_eq!(ids(forwards.due()), pairs(&[("a", 1), ("b", 2)]));
        forwards.push_with("s", outgoing("s", "c"), Urgency::Unhurried);
        assert_eq!(forwards.due(), None);
        forwards.hurry();
        assert_eq!(ids(forwards.due()), pairs(&[("c", 3)]));
    }

    #[test]
    fn a_grouped_message_waits_only_while_the_last_group_is_recent() {
        let mut forwards = ForwardQueue::default();
        forwards.set_leader(Some(target(1)));
        let mut send = |id: Option<&str>, urgency, after_ms| {
            if let Some(id) = id {
                forwards.push_with("s", outgoing("s", id), urgency);
            }
            forwards.release_group(start() + Duration::from_millis(after_ms));
            ids(forwards.due()).into_iter().map(|(id, _)| id).collect::<String>()
        };
        assert_eq!(send(Some("a"), Urgency::Grouped, 0), "a");
        assert_eq!(send(Some("b"), Urgency::Grouped, 1), "");
        assert_eq!(send(Some("c"), Urgency::Grouped, 19), "");
        assert_eq!(send(None, Urgency::Grouped, 20), "bc");
        assert_eq!(send(Some("d"), Urgency::Grouped, 21), "");
        assert_eq!(send(Some("e"), Urgency::AtOnce, 22), "de");
        assert_eq!(send(Some("f"), Urgency::Unhurried, 100), "");
        assert_eq!(send(Some("g"), Urgency::Grouped, 101), "fg");
    }

    #[test]
    fn a_message_waits_once_and_a_session_can_be_dropped() {
        let mut forwards = ForwardQueue::default();
        assert!(forwards.push("s", outgoing("s", "a")));
        assert!(!forwards.push("s", outgoing("s", "a")));
        forwards.push("t", outgoing("t", "a"));
        assert_eq!(forwards.waiting_of("s").0, 1);
        forwards.drop_session("s");
        assert_eq!((forwards.waiting_of("s").0, forwards.waiting_of("t").0), (0, 1));
        forwards.set_leader(Some(target(1)));
        assert_eq!(ids(forwards.due()), pairs(&[("a", 1)]));
        assert!(forwards.done("s", "a").is_none());
        assert!(forwards.done("t", "a").is_some());
    }

    #[test]
    fn only_a_clients_change_is_dropped_when_it_is_late() {
        let mut forwards = ForwardQueue::default();
        let later = start() + Duration::from_secs(1);
        let change = |id, conn, since| {
            let arrival =
                Some(crate::protocol::content::Arrival { applied: 0, clock_ms: 0 }.into());
            Outgoing {
                conn: ConnId(conn),
                since,
                msg: Message { arrival, ..outgoing("s", id).msg },
            }
        };
        let waiting = [
            outgoing("s", "chat"),
            change("late", 1, start()),
            change("own", 0, start()),
            change("new", 1, later),
        ];
        waiting.into_iter().for_each(|outgoing| _ = forwards.push("s", outgoing));
        forwards.drop_late_changes(start(), ConnId(0));
        assert!(forwards.messages().map(|msg| &msg.message_id).eq(["chat", "own", "new"]));
    }

    #[test]
    fn a_leader_takes_only_the_next_one() {
        let n1 = NodeId::from("n1");
        let (_, term) = target(1);
        let numbered = |number, counter| {
            let mut msg = outgoing("s", "a").msg;
            (msg.seq, msg.term) = (Some(number), Some(target(counter).1));
            msg
        };
        let mut intake = ForwardReceiver::default();
        assert!(!intake.takes(&n1, &numbered(1, 1)), "it does not lead");
        intake.lead(Some(term));
        assert!(!intake.takes(&n1, &numbered(2, 1)), "the first was lost");
        assert!(intake.takes(&n1, &numbered(1, 1)));
        assert!(intake.takes(&n1, &numbered(2, 1)));
        assert!(!intake.takes(&n1, &numbered(3, 2)), "of another term");
        intake.refused(&n1);
        assert!(!intake.takes(&n1, &numbered(3, 1)));
        assert!(intake.takes(&n1, &numbered(1, 1)), "it began again");
    }

    #[test]
    fn no_change_overtakes_a_dropped_one_of_its_connection() {
        let of = |kind: RecordType, session: &str| {
            let arrival = crate::protocol::content::Arrival { applied: 0, clock_ms: 0 };
            let arrival = kind.rules().is_timely.then(|| arrival.into());
            Message { session: Some(session.into()), arrival, ..Message::of(kind, "alice") }
        };
        let mut intake = ForwardReceiver::default();
        assert!(intake.drops(&"n1".into(), &of(RecordType::Edit, "s"), true));
        for (from, kind, session, is_dropped) in [
            ("n1", RecordType::Edit, "s", true),
            ("n1", RecordType::Chat, "s", false),
            ("n1", RecordType::Edit, "t", false),
            ("n2", RecordType::Edit, "s", false),
            ("n1", RecordType::ClientJoin, "s", false),
            ("n1", RecordType::Edit, "s", false),
        ] {
            assert_eq!(intake.drops(&from.into(), &of(kind, session), false), is_dropped);
        }
    }
}
