//! One data folder, changed or an old copy, harms only its own server.
//!
//! ```text
//!   n1, an old copy    1 1 1 7 8 9       voters: n1, which is its own majority and leads in term 9
//!   n2, n3             1 1 1 2 2         voters: n1, n2, n3. All five entries are committed
//!        n1 ── entry 4 is of term 7; 1 voter has it ───▶ n2, n3     ignored: they elect n2
//!        n1 ◀─ entry 4 is of term 2; 2 voters have it ── n2         n1 gives up its log and fetches theirs
//! ```
//!
//! In Raft each leader has all committed entries. If a leader's log contradicts entries that are committed here, one of
//! the two data folders is wrong, and nobody can tell from the logs which one. So the number of voters decides. A server
//! gives up its log only if a majority has the leader's, where the majority is that of its own last committed
//! configuration. The leader's configuration may come from the wrong folder. This server must also have seen the disks of
//! a majority itself: one of them may be an [old copy](crate::server::consensus::founding::disks), of which the leader
//! does not know. Until then the server ignores that leader: it adopts no term, gives no vote and keeps its election timer
//! running, as if the leader were silent.
//!
//! A snapshot has no terms to compare. One that replaces committed entries is refused if a single server could have
//! made it: if it names one voter, and this server knows several.
//!
//! # Limits
//!
//! * With two voters, or while others are down, no majority decides. The status says so to the operator.
//! * A false snapshot that names several voters and ends later than all other logs wins an election. It takes the key to make one:
//!   a snapshot of another cluster is refused at the start (see `origin`).

use std::collections::BTreeMap;
use std::time::Instant;

use super::append::id_of;
use super::progress::Progress;
use super::{RaftNode, Role};
use crate::domain::{Index, NodeId};
use crate::protocol::content::raft::SnapshotHead;
use crate::server::consensus::majority_of;

/// A voter counts for a leader if it has confirmed the leader's log in one of the last rounds. A leader that was suspended, or cut off,
/// still remembers older confirmations.
const RECENT_ROUNDS: u64 = 5;

/// For how many election timeouts the voters wait for a server with a longer log to campaign.
const LONGER_LOG_WAITS: u32 = 3;

/// What this server knows of logs that contradict its own.
#[derive(Debug, Default)]
pub(super) struct Contradictions {
    /// The leaders that it ignores, each with the first index at which it has another entry, and the round of its first request since.
    leaders: BTreeMap<NodeId, (Index, Option<u64>)>,
    /// The connected servers and their disks. None of these is known to be an old copy.
    checked: BTreeMap<NodeId, String>,
    /// The term and the index that the log of each server reaches at least, and when that was news.
    ends: BTreeMap<NodeId, ((u64, Index), Instant)>,
}

impl Contradictions {
    pub(super) fn ignores(&self, leader: &NodeId) -> bool {
        self.leaders.contains_key(leader)
    }

    /// On a new connection the server may have another data folder.
    pub(super) fn link_up(&mut self, node_id: &NodeId) {
        self.leaders.remove(node_id);
    }

    pub(super) fn link_down(&mut self, node_id: &NodeId) {
        self.checked.remove(node_id);
    }
}

impl RaftNode {
    /// Leader: how many voters have its log up to the commit index.
    pub(super) fn holders(&self) -> u64 {
        let Role::Leader(leading) = &self.role else { return 0 };
        let has_log = |node_id: &&NodeId| {
            // A server that returned with another disk no longer has what it had confirmed.
            let holds = |it: &Progress| {
                let is_recent = it.matched_in + RECENT_ROUNDS >= leading.round;
                is_recent && it.match_index >= self.commit_index && it.other_disk.is_none()
            };
            **node_id == self.id || leading.progress.get(*node_id).is_some_and(holds)
        };
        self.configuration().voters.keys().filter(has_log).count() as u64
    }

    /// `node_id` is connected, and its disk `disk` is not known to be an old copy.
    pub(in crate::server) fn disk_checked(&mut self, node_id: &NodeId, disk: &str) {
        self.contradictions.checked.insert(node_id.clone(), disk.into());
        self.contradictions.ends.remove(node_id);
    }

    /// The log of `node_id` reaches at least the term and the index `end`.
    pub(in crate::server) fn note_end(
        &mut self,
        node_id: &NodeId,
        end: Option<(u64, Index)>,
        now: Instant,
    ) {
        let ends = &mut self.contradictions.ends;
        if let Some(end) = end.filter(|end| ends.get(node_id).is_none_or(|(known, _)| end > known))
        {
            ends.insert(node_id.clone(), (end, now));
        }
    }

    /// Whether a connected voter has lately reported a log that goes beyond `end`. That voter should lead. Raft does not need this rule. It saves
    /// acknowledged messages if one log was cut, and another one lags: these two would be a majority.
    pub(super) fn knows_longer_log(&self, end: (u64, Index), now: Instant) -> bool {
        let Contradictions { checked, ends, .. } = &self.contradictions;
        let wait = self.timer.timeout() * LONGER_LOG_WAITS;
        self.configuration().voters.iter().any(|(id, disk)| {
            checked.get(id) == Some(disk)
                && ends.get(id).is_some_and(|(its, at)| *its > end && now < *at + wait)
        })
    }

    /// The term and the index of the last entry that is committed, and on this server's disk. No later log of this disk ends before it.
    pub(in crate::server) fn kept(&self) -> Option<(u64, Index)> {
        let index = self.commit_index.min(self.journal.durable());
        Some((self.log.term_at(index)??.counter, index))
    }

    /// Leader: what each other member has [kept](Self::kept) according to its answers, and on which disk.
    pub(in crate::server) fn kept_by_others(&self) -> Vec<(&NodeId, &str, (u64, Index))> {
        let Role::Leader(leading) = &self.role else { return Vec::new() };
        let kept = leading.progress.iter().filter_map(|(node_id, progress)| {
            let index = self.commit_index.min(progress.match_index);
            Some((node_id, progress.disk.as_str(), (self.log.term_at(index)??.counter, index)))
        });
        kept.collect()
    }

    /// The disk with which `node_id` may count: that of the committed configuration, as long as a later one may still be lost.
    pub(in crate::server) fn voting_disk(&self, node_id: &NodeId) -> Option<&String> {
        let committed = self.configurations.at(self.commit_index).voters.get(node_id);
        committed.or(self.configuration().voters.get(node_id))
    }

    /// Whether `node_id` is connected, and its disk counts. A voter with another disk has lost its log, until it is a voter with that one.
    pub(in crate::server) fn has_checked(&self, node_id: &NodeId) -> bool {
        let known = self.configurations.at(self.commit_index).voters.get(node_id);
        let checked = self.contradictions.checked.get(node_id);
        checked.is_some_and(|disk| known.is_none_or(|known| known == disk))
    }

    /// Whether to ignore a request of the leader `from`. Its log has another entry at `other` than was committed here,
    /// if that is given. `holders` voters have its log up to the index `commit`, as it says in `round`.
    pub(super) fn is_contradicted(
        &mut self,
        from: &NodeId,
        other: Option<Index>,
        (holders, commit, round): (u64, Index, u64),
    ) -> bool {
        if let Some(seq) = other {
            self.ignore_leader(from, seq);
        }
        let Some((seq, first)) = self.contradictions.leaders.get_mut(from) else { return false };
        // Only now does the leader count confirmations that are younger than the contradiction.
        let (seq, is_fresh) = (*seq, round.abs_diff(*first.get_or_insert(round)) > RECENT_ROUNDS);
        let voters = &self.configurations.at(self.commit_index).voters;
        let checked = self.contradictions.checked.keys().filter(|id| {
            // If this server knows no other voters, any server may be one.
            self.has_checked(id) && (voters.contains_key(*id) || voters.len() < 2)
        });
        if is_fresh && seq <= commit && holders.min(checked.count() as u64) >= self.majority_here()
        {
            self.journal.mark_lost(format!(
                "the leader {from} and most voters have another entry {seq} than was committed here"
            ));
        }
        true
    }

    /// Whether to ignore the snapshot `head` of the leader `from`.
    pub(super) fn is_contradicted_by_snapshot(
        &mut self,
        from: &NodeId,
        head: &SnapshotHead,
    ) -> bool {
        let other = self
            .diverges_at(id_of(head.last_included_index, head.last_included_term.as_ref()), &[]);
        let replaces = head.last_included_index > self.commit_index && !self.has_last_of(head);
        let is_of_one = head.configuration.voters.len() < 2 && self.majority_here() > 1;
        if let Some(seq) = other.or((replaces && is_of_one).then_some(self.commit_index)) {
            self.ignore_leader(from, seq);
        }
        self.contradictions.ignores(from)
    }

    /// How many voters must contradict this server before it gives up its log. If it is the only voter, one other server
    /// is not enough.
    fn majority_here(&self) -> u64 {
        let voters = self.configurations.at(self.commit_index).voters.len();
        if self.is_only_voter() { 2 } else { majority_of(voters) as u64 }
    }

    fn ignore_leader(&mut self, from: &NodeId, seq: Index) {
        let first = self.contradictions.leaders.get(from).and_then(|(_, first)| *first);
        if self.contradictions.leaders.insert(from.clone(), (seq, first)).is_none() {
            log::warn!(
                "{from} leads, but has another entry {seq} than was committed here: ignored unless a majority has it"
            );
        }
        if self.leader.id() == Some(from) {
            self.leader.lose();
        }
    }

    /// What the operator has to know about a leader that this server ignores.
    pub(in crate::server) fn contradiction(&self) -> Option<String> {
        let (leader, (seq, _)) = self.contradictions.leaders.first_key_value()?;
        Some(format!(
            "{leader} has another entry {seq} than was committed here, so one of the two data folders was changed or is an old copy; \
             start the other voters, which know the right one, or stop the server with the wrong folder and set that folder aside; if \
             no majority has its data then, start the right one with --recover"
        ))
    }
}
