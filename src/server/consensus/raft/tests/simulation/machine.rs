//! A simulated machine: a disk that loses unsynced data in a crash, and the server on it, if it runs.

use super::*;
use crate::storage::PackedBytes;
use crate::testkit::disk::{Disk, Task};

/// This many records are removed together, like a segment of a real log.
pub(super) const SEGMENT_RECORDS: LogIndex = 4;

/// How many entries before a snapshot stay in memory.
const ENTRIES_KEPT: u64 = 10;

/// The state machine: the number of entries, and a hash of all of them in order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct State {
    pub(super) seq: Index,
    pub(super) hash: u64,
}

impl State {
    pub(super) fn apply(&mut self, entry: &Message) {
        let mut bytes = self.hash.to_le_bytes().to_vec();
        bytes.extend_from_slice(&entry.to_frame());
        let low = u64::from(crc32fast::hash(&bytes));
        self.hash = self.hash.rotate_left(32) ^ low;
        self.seq = entry.seq.expect("entries have a place");
    }

    /// With padding, so that it takes several chunks.
    pub(super) fn to_bytes(self) -> PackedBytes {
        let mut bytes = [self.seq.to_le_bytes(), self.hash.to_le_bytes()].concat();
        bytes.resize(200, 7);
        PackedBytes::new(&bytes)
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Self {
        let number = |at: usize| u64::from_le_bytes(bytes[at..at + 8].try_into().expect("eight"));
        Self { seq: number(0), hash: number(8) }
    }
}

/// A machine.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) policy: LeaderPolicy,
    pub(super) id: NodeId,
    pub(super) disk: Disk,
    /// From now on there is room for every snapshot on this disk.
    pub(super) is_repaired: bool,
    pub(super) node: Option<RaftNode>,
    pub(super) state: State,
    pub(super) life: u64,
    pub(super) asleep_until: u64,
    /// The latest configuration in its log, also while the server is down.
    pub(super) configuration: Configuration,
    /// The end of its log, also while the server is down.
    pub(super) end: (Option<Term>, Index),
}

impl Machine {
    /// Ends a sync. Tasks that waited for it may be delayed beyond later records. There may be no room for a snapshot.
    pub(super) fn end_sync(&mut self, index: LogIndex, rng: &mut fastrand::Rng) -> Vec<LogEvent> {
        self.disk.end_sync_of_records(index);
        while self.disk.has_tasks()
            && rng.bool()
            && let Some(task) = self.disk.next_task(index)
        {
            match task {
                Task::Save(seq, _) if rng.u8(0..8) == 0 && !self.is_repaired => {
                    self.disk.give_up_snapshot(seq, "no room".into());
                }
                task => self.disk.run(task),
            }
        }
        self.disk.take_events()
    }

    /// The disk loses power, in half of the cases with all its unsynced records. Returns how many records are lost.
    pub(super) fn lose_power(&mut self, rng: &mut fastrand::Rng) -> usize {
        let written = if rng.bool() { 0 } else { rng.u64(0..=self.disk.unsynced() as u64) };
        self.disk.end_sync_of_records(self.disk.synced() + written);
        self.disk.crash_after(0, || rng.bool()).len()
    }

    /// Starts a server from the disk. The newest `damaged` snapshots are corrupted. The error says what is lost because
    /// of that; then no server was started.
    pub(super) fn start(
        &mut self,
        rng: &mut fastrand::Rng,
        timing: RaftTiming,
        damaged: usize,
    ) -> Result<(), String> {
        let incarnation = Incarnation::new(&self.id, self.life + 1, rng.u16(..));
        let rng = rng.fork();
        let mut node = RaftNode::new(self.id.clone(), incarnation, &*self.disk.id, rng, timing)
            .with_rules(self.policy, AckRule::default(), ENTRIES_KEPT);
        self.disk.recover_raft(&mut node, damaged)?;
        self.disk.set_aside(damaged);
        self.life += 1;
        self.state = State::default();
        self.node = Some(node);
        Ok(())
    }
}
