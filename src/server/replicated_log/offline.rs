//! Reads the log of a data folder without a server: to verify it, to restore a cluster as it was at some time, and to export an account.
//!
//! ```text
//!   backup     snapshot of 80   81 82 … snapshot of 120   121 122 123
//!   --until    the time of 100  ▶ snapshot of 80, 81 … 100
//!   --skip 122                  ▶ snapshot of 120, 121, a NOOP, 123
//! ```
//!
//! The last entries of a log may not be committed. They count here, as they do after `--recover`.

use super::membership::disks::Disks;
use super::raft::RaftNode;
use super::{Entry, Index, ReplicatedStorage};
use crate::domain::content::MembersContent;
use crate::domain::{ClusterName, Incarnation, Message, MessageType, NodeId, timestamp};
use crate::server::settings::RaftTiming;
use crate::storage::snapshot::Snapshot;
use crate::storage::{Reader, Stored};

/// Which entries of a log are wanted. The default is all of them.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    /// Only the entries before the first one that is later than this time, in milliseconds since 1970.
    pub until_ms: Option<u64>,
    /// The entries at these indexes become NOOPs.
    pub skip: Vec<Index>,
}

/// Replays a data folder as a starting server does, to find out whether something is missing.
#[derive(Debug)]
pub struct Replay {
    /// `None` in the design `ring`.
    node: Option<RaftNode>,
    disks: Disks,
    /// Why the last snapshot cannot be read.
    fault: Option<String>,
}

impl Reader for Replay {
    fn new(node_id: &NodeId, _: &ClusterName, design: &str) -> Self {
        let (incarnation, rng) = (Incarnation::new(node_id, 1, 0), fastrand::Rng::with_seed(0));
        let node = RaftNode::new(node_id.clone(), incarnation, "", rng, RaftTiming::default());
        Self { node: (design != "ring").then_some(node), disks: Disks::default(), fault: None }
    }

    fn snapshot(&mut self, snapshot: Snapshot) {
        self.fault =
            self.node.as_mut().and_then(|node| node.recover_snapshot(&snapshot.contents).err());
    }

    fn record(&mut self, record: Message) {
        if let Some(node) = &mut self.node {
            self.disks.recover(&record);
            node.recover(record);
        }
    }

    fn finish(&mut self) -> Result<(), String> {
        self.fault.take().map_or(Ok(()), Err)?;
        self.node.as_mut().map_or(Ok(()), |node| self.disks.recovered(node))
    }
}

/// A snapshot and the entries after it.
#[derive(Debug)]
pub struct OfflineLog {
    snapshot: Option<Snapshot>,
    /// The state in the snapshot.
    state: ReplicatedStorage,
    entries: Vec<Entry>,
}

impl OfflineLog {
    /// The `wanted` part of `stored`, from the newest snapshot that allows it. The error says why there is none.
    pub fn read(stored: &Stored, wanted: &Wanted) -> Result<Self, String> {
        let is_early = |state: &ReplicatedStorage| {
            wanted.until_ms.is_none_or(|ms| state.log_time_ms() <= ms)
                && wanted.skip.iter().all(|seq| *seq > state.applied())
        };
        let mut problem = None;
        for snapshot in stored.snapshots.iter().rev().map(Some).chain([None]) {
            match Self::replay(stored, snapshot) {
                Ok(log) if is_early(&log.state) => return log.cut(wanted),
                Ok(_) => {
                    problem =
                        Some("its log does not reach back that far; use an older backup".into());
                }
                Err(fault) => _ = problem.get_or_insert(fault),
            }
        }
        Err(problem.unwrap_or_default())
    }

    /// Replays the records of `stored` after `snapshot`.
    fn replay(stored: &Stored, snapshot: Option<&Snapshot>) -> Result<Self, String> {
        let mut replay = Replay::new(&stored.node_id, &stored.cluster, &stored.design);
        let mut state = ReplicatedStorage::new();
        if let Some(snapshot) = snapshot {
            replay.snapshot(snapshot.clone());
            let read = ReplicatedStorage::from_snapshot(snapshot.contents.state.reader());
            state = read.map_err(|error| error.to_string())?;
        }
        stored.records.iter().for_each(|record| replay.record(record.clone()));
        replay.finish()?;
        let node = replay
            .node
            .ok_or("the design ring has no accounts, and its backup is restored by copying it")?;
        let mut entries = Vec::new();
        loop {
            let next = state.applied() + 1 + entries.len() as Index;
            let part = node.log().between(next, node.last(), usize::MAX);
            if part.is_empty() {
                return Ok(Self { snapshot: snapshot.cloned(), state, entries });
            }
            entries.extend(part);
        }
    }

    fn cut(mut self, wanted: &Wanted) -> Result<Self, String> {
        let mut log_time_ms = self.state.log_time_ms();
        let is_late = |entry: &Entry| {
            log_time_ms = timestamp::after(log_time_ms, entry.timestamp);
            wanted.until_ms.is_some_and(|ms| log_time_ms > ms)
        };
        if let Some(first_late) = self.entries.iter().position(is_late) {
            self.entries.truncate(first_late);
        }
        for seq in &wanted.skip {
            let entry = self.entries.iter_mut().find(|entry| entry.seq == Some(*seq));
            let entry = entry.ok_or_else(|| format!("it has no entry {seq}"))?;
            let (seq, term, timestamp) = (entry.seq, entry.term.clone(), entry.timestamp);
            *entry = Message { seq, term, timestamp, ..Message::new(MessageType::Noop, "") }.into();
        }
        Ok(self)
    }

    /// The contents of a data folder that has this log instead of the one in `stored`.
    pub fn replace_log_of(self, stored: Stored) -> Stored {
        // The term, the vote and the first members stay. The notes about the disks of the old cluster do not.
        let stays = |record: &Message| match record.message_type {
            MessageType::RequestVote => true,
            MessageType::Members if record.seq.is_none() => {
                !matches!(record.content.parse(), Ok(MembersContent::Disks { .. }))
            }
            _ => false,
        };
        let entries = self.entries.iter().map(|entry| Message::clone(entry));
        let records = stored.records.into_iter().filter(stays).chain(entries).collect();
        Stored { snapshots: self.snapshot.into_iter().collect(), records, ..stored }
    }

    /// The state after the last entry.
    pub fn into_state(mut self) -> ReplicatedStorage {
        self.entries.iter().for_each(|entry| _ = self.state.apply(entry));
        self.state
    }
}
