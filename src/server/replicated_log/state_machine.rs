//! The chat as the state machine of the log: what [consensus](crate::server::consensus) has to ask about entries.

use crate::domain::timestamp::is_jump;
use crate::domain::{Incarnation, Index, NodeId};
use crate::protocol::content::TermStart;
use crate::protocol::{EFFORT_MAX, Entry, Message, RecordType};
use crate::server::chat_state::{KEEPS_APART, ReplicatedStorage};
use crate::server::consensus::raft::{RaftNode, RaftTiming};
use crate::server::consensus::{EntryLog, StateMachine};

/// The entries are those of the chat, and a snapshot is a [`ReplicatedStorage`].
pub(super) const CHAT: StateMachine = StateMachine {
    first_of_term,
    count_for_step,
    check_snapshot: ReplicatedStorage::check_snapshot,
    completes_snapshots: true,
    public_author,
};

/// The first entry of the term of `leader`: a no-op for the chat, which also converts old names.
pub(in crate::server) fn first_of_term(leader: &NodeId, log: &EntryLog, wall_ms: u64) -> Message {
    let noop = Message::of(RecordType::Noop, leader.as_str()).with_id(KEEPS_APART);
    // The first log time of a cluster is its first leader's. Only the appender may let the log time jump, because it marks that.
    let is_near =
        last_timestamp(log, log.base()).map_or(log.base() == 0, |ms| !is_jump(ms, wall_ms));
    Message { timestamp: is_near.then_some(wall_ms), ..noop }
        .with_content(&TermStart { converts_names: true, ..TermStart::default() })
}

/// The last timestamp among the entries after the index `after`.
pub(super) fn last_timestamp(log: &EntryLog, after: Index) -> Option<u64> {
    (after + 1..=log.last()).rev().find_map(|seq| log.read(seq)?.timestamp)
}

fn count_for_step(entries: &[Entry]) -> usize {
    let mut effort = 0;
    let fits = |entry: &&Entry| {
        effort += entry.rules().effort;
        effort <= EFFORT_MAX
    };
    entries.iter().take_while(fits).count()
}

/// The sender of a message, unless it is private.
fn public_author(entry: &Message) -> Option<String> {
    let in_room = entry.is_chat() && entry.room_id.partners().is_none();
    in_room.then(|| entry.sender_id.to_string())
}

impl RaftNode {
    /// A server without a log, for the entries of the chat and snapshots of any content. Replay its journal next
    /// ([`recover`](Self::recover)). It stays a follower until it gets the members from the journal, from a leader's
    /// log, or from [`set_first_members`](Self::set_first_members).
    ///
    /// `disk` is the random name of its data folder, `rng` draws the election timeouts.
    pub fn new(
        id: NodeId,
        incarnation: Incarnation,
        disk: impl Into<String>,
        rng: fastrand::Rng,
        timing: RaftTiming,
    ) -> Self {
        let machine =
            StateMachine { check_snapshot: |_, _| Ok(()), completes_snapshots: false, ..CHAT };
        Self::for_machine(machine, id, incarnation, disk, rng, timing)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_entries_that_notify_many_are_applied_in_one_step() {
        use RecordType::{Away, Chat, Delete, JoinRoom, Rename};
        let entry = |record_type| Entry::from(Message::of(record_type, "alice"));
        let count = |types: &[RecordType]| {
            count_for_step(&types.repeat(500).into_iter().map(entry).collect::<Vec<_>>())
        };
        for heavy in [Away, Delete, Rename] {
            assert_eq!(count(&[heavy]), 8, "{heavy}");
            assert_eq!(count(&[heavy, Chat]), 16, "messages go along");
        }
        assert_eq!((count(&[JoinRoom]), count(&[Chat])), (EFFORT_MAX, 500));
    }
}
