//! Changes of rights, rooms and messages are made once, and soon or never: ACCOUNT, MODE, EDIT and all others that are *timely*.
//!
//! ```text
//!   n1 ─ role bob admin ─▶ a stranger holds it back ┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄▶ leader: too old
//!   n1 ─ role bob admin ─▶ entry 41 │ 42: role bob member │ n1 forwards it again ─▶ leader: it is entry 41
//! ```
//!
//! Such a change can undo a later one. A stranger who relays an encrypted link can delay it, or cut the link so that it is forwarded
//! again. So each one carries its [`Arrival`], and the leader drops it in three cases:
//!
//! * **It is late:** it reached its server more than [`WAIT_MAX`] ago. The time is by the leader's own clock, which the other server
//!   knows from heartbeats. So the clocks need not agree, and a delay in either direction makes a change older. This also holds for MEMBER.
//! * **It is a copy:** an entry after its arrival has the same session and id. Every server remembers these ids for longer than
//!   [`WAIT_MAX`], because it may become the leader.
//! * **It was overtaken:** its session has moved to another server after its arrival, and may have made later changes there.
//!
//! A dropped change gets no answer from the leader. Its server answers when it applies the first copy, or else sends the client away after
//! [`WAIT_MAX`]. If the change may not have been made, the later ones of its connection are dropped, too, so that the client repeats all in
//! order. Nothing here is replicated state: an entry has the same effect in all versions.
//!
//! The other commands cannot undo what somebody else did.

use std::collections::BTreeMap;
use std::mem;
use std::time::{Duration, Instant};

use super::{LogEngine, Pipeline};
use crate::domain::{Index, NodeId};
use crate::protocol::Message;
use crate::protocol::content::Arrival;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::consensus::LogReplica;
use crate::server::core::connections::WAIT_MAX;
use crate::server::step::Step;

/// The id of an applied change is remembered for at least this long.
const REMEMBERED: Duration = WAIT_MAX.saturating_mul(2);

/// The changes that this server has applied lately.
#[derive(Debug, Default)]
pub(super) struct RecentChanges {
    /// The index of each by session and id, in the present period and in the one before it. The empty id stands for a new connection.
    periods: [BTreeMap<(String, String), Index>; 2],
    /// When the present period ends.
    ends_at: Option<Instant>,
    /// The entries up to this index came in a snapshot or are forgotten, so their ids are not known.
    unknown_until: Index,
}

impl RecentChanges {
    /// Remembers the applied `entry`, if it is a change.
    pub(super) fn note(&mut self, entry: &Message, now: Instant) {
        if entry.rules().is_timely {
            self.insert(entry, &entry.message_id, now);
        }
    }

    fn insert(&mut self, entry: &Message, id: &str, now: Instant) {
        if self.ends_at.is_none_or(|at| now >= at) {
            self.ends_at = Some(now + REMEMBERED);
            // A server that was suspended may forward a change from before all that is remembered.
            self.unknown_until =
                self.periods[1].values().copied().fold(self.unknown_until, Index::max);
            self.periods[1] = mem::take(&mut self.periods[0]);
        }
        self.periods[0].insert(key_of(entry, id), entry.seq.unwrap_or_default());
    }

    /// Whether `msg` is a change that arrived before all that is remembered, and so may be a copy.
    pub(super) fn has_forgotten(&self, msg: &Message) -> bool {
        msg.arrival.as_ref().is_some_and(|arrival| self.unknown_until > arrival.applied)
    }

    /// Whether the change `msg`, or a new connection of its session, may have been applied after the index `known`.
    fn may_have(&self, msg: &Message, known: Index) -> bool {
        let is_later = |key| self.periods.iter().any(|ids| ids.get(&key) > Some(&known));
        is_later(key_of(msg, &msg.message_id)) || is_later(key_of(msg, ""))
    }
}

impl Pipeline {
    /// Remembers the applied `entry`, with which a session has come to a server.
    pub(crate) fn note_connection(&mut self, entry: &Message, now: Instant) {
        self.recent.insert(entry, "", now);
    }

    /// Leader: whether the change `msg` may be a copy, or was overtaken. The forwarding knows the uncommitted entries of this term.
    pub(super) fn is_superseded(
        &self,
        storage: &ReplicatedStorage,
        log: &LogReplica,
        msg: &Message,
    ) -> bool {
        let Some(arrival) = &msg.arrival else { return false };
        let waiting = storage.applied().max(arrival.applied).saturating_add(1)..=log.last();
        let entries = waiting.filter_map(|seq| log.log().read(seq));
        let mut inherited = entries.take_while(|entry| entry.term.as_ref() != log.term());
        self.recent.may_have(msg, arrival.applied)
            || inherited.any(|entry| entry.duplicate_key() == msg.duplicate_key())
    }
}

impl LogEngine {
    /// A snapshot has replaced the entries up to `index`. A leader [can skip](crate::server::replicated_log::blocks) entries too. It never
    /// applies those, so it must not drop their repeats as uncommitted copies.
    pub(crate) fn skip_to(&mut self, index: Index) {
        self.pipeline.recent.unknown_until = index;
        let later = (index + 1..=self.log.last()).filter_map(|seq| self.log.log().read(seq));
        self.pipeline.intake.keep_only(later);
    }

    /// Sets the time of arrival in `msg`, a waiting change that is about to be sent to `leader`.
    pub(super) fn set_arrival_time(&self, msg: &mut Message, leader: &NodeId, step: &Step) {
        let (Some(arrival), Some(session)) = (&mut msg.arrival, &msg.session) else { return };
        let since = self.forwards.since(session, &msg.message_id).unwrap_or(step.now);
        let waited_ms = step.now.saturating_duration_since(since).as_millis() as u64;
        arrival.clock_ms = self.clocks.of(leader, step).saturating_sub(waited_ms);
    }
}

/// The arrival of `msg`, if it is a change that arrives now. Its time is set when it is forwarded.
pub(super) fn arrival_of(storage: &ReplicatedStorage, msg: &Message) -> Option<Box<Arrival>> {
    msg.rules().is_timely.then(|| Arrival { applied: storage.applied(), clock_ms: 0 }.into())
}

/// Leader: whether the forwarded `msg` is a change that is too old. `clock_ms` is the time by the clock that its heartbeats have.
pub(crate) fn is_late<C>(msg: &Message<C>, clock_ms: u64) -> bool {
    let age = |arrival: &Arrival| Duration::from_millis(clock_ms.saturating_sub(arrival.clock_ms));
    msg.arrival.as_deref().is_some_and(|arrival| age(arrival) > WAIT_MAX)
}

fn key_of(msg: &Message, id: &str) -> (String, String) {
    (msg.session.clone().unwrap_or_default(), id.into())
}
