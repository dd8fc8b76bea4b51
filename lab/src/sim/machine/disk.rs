//! The disk of a simulated machine. A crash may lose everything that is not synced.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use roundtable::domain::{Frame, Incarnation, Message, NodeId};
use roundtable::server::{ServerNode, planted};
use roundtable::storage::snapshot::Contents;
use roundtable::storage::{LogEvent, LogIndex, Storage};

/// Records are discarded in groups of this size, like segments.
pub(in crate::sim) const SEGMENT_RECORDS: LogIndex = 16;
/// The error of a full disk.
const NO_SPACE: &str = "No space left on device";

/// A disk: snapshots and records. The first `synced` records always survive a crash.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct Disk {
    /// The records that were not discarded.
    pub(in crate::sim) records: RefCell<Vec<Frame>>,
    /// How many records were discarded since the server's start.
    pub(in crate::sim) forgotten: Cell<LogIndex>,
    pub(in crate::sim) synced: LogIndex,
    /// The last record of the sync in progress.
    pub(in crate::sim) syncing: Option<LogIndex>,
    /// Tasks that wait until the log is synced up to an index.
    pub(in crate::sim) tasks: RefCell<VecDeque<(LogIndex, Task)>>,
    /// The two latest snapshots, the latest one last.
    pub(in crate::sim) snapshots: Vec<(u64, Contents)>,
    /// Events that the server has not received yet.
    pub(in crate::sim) events: RefCell<Vec<LogEvent>>,
    /// How often a server was started on this disk.
    pub(in crate::sim) starts: u64,
    /// Whether it is full. Then records wait, and new snapshots are given up.
    is_full: bool,
    /// Its random name.
    pub(in crate::sim) id: String,
}

/// A task that runs after the records before it are synced.
#[derive(Clone, Debug)]
pub(in crate::sim) enum Task {
    /// See [`Storage::forget_before`].
    Forget(LogIndex),
    /// See [`Storage::save_snapshot`].
    Save(u64, Contents),
}

impl Disk {
    /// An empty disk.
    pub(in crate::sim) fn new(rng: &mut fastrand::Rng) -> Self {
        Self { id: format!("{:016x}", rng.u64(..)), ..Self::default() }
    }

    /// Starts a new incarnation, and durably counts the start.
    pub(in crate::sim) fn start(&mut self, id: &NodeId, rng: &mut fastrand::Rng) -> Incarnation {
        self.starts += 1;
        if planted::same_incarnation() {
            return Incarnation::new(id, 1, 0);
        }
        Incarnation::new(id, self.starts, rng.u16(..))
    }

    /// The latest snapshot, with its index.
    #[cfg(test)]
    pub(in crate::sim) fn snapshot(&self) -> Option<(u64, Contents)> {
        self.snapshots.last().cloned()
    }

    /// Decides whether the latest of two snapshots is damaged. Uses the random generator only if there are two.
    pub(in crate::sim) fn is_newest_damaged(&self, rng: &mut fastrand::Rng) -> bool {
        self.snapshots.len() == 2 && rng.u8(0..4) == 0
    }

    /// Passes the contents of the disk to a starting server, without the latest `damaged` snapshots. The error says which data the server
    /// once had and is missing now.
    pub(in crate::sim) fn recover(
        &self,
        node: &mut ServerNode,
        damaged: usize,
    ) -> Result<(), String> {
        if let Some((seq, file)) = self.snapshots.iter().rev().nth(damaged) {
            node.recover_snapshot(*seq, file);
        }
        for record in self.records.borrow().iter() {
            // A server wrote these records, so they are valid.
            node.recover(Message::decode(record).expect("a record that was written"));
        }
        node.recovered()
    }

    /// Removes the latest `damaged` snapshots.
    pub(in crate::sim) fn set_aside(&mut self, damaged: usize) {
        self.snapshots.truncate(self.snapshots.len() - damaged);
    }

    /// How many records there are for recovery.
    pub(in crate::sim) fn kept(&self) -> usize {
        self.records.borrow().len()
    }

    /// The size of its records and snapshots, in bytes.
    pub(in crate::sim) fn bytes(&self) -> u64 {
        let records: usize = self.records.borrow().iter().map(|record| record.len()).sum();
        let snapshots = self.snapshots.iter().map(|(_, file)| file.head.len() + file.state.len());
        (records + snapshots.sum::<usize>()) as u64
    }

    /// Fills the disk, or makes room on it.
    pub(in crate::sim) fn set_full(&mut self, is_full: bool) {
        self.is_full = is_full;
        let event = self.fault().map_or(LogEvent::Writable, LogEvent::Full);
        self.events.get_mut().push(event);
    }

    /// Returns the events for the server, which handles them in a separate step.
    pub(in crate::sim) fn take_events(&self) -> Vec<LogEvent> {
        std::mem::take(&mut self.events.borrow_mut())
    }

    /// Whether there are events for the server.
    pub(in crate::sim) fn has_events(&self) -> bool {
        !self.events.borrow().is_empty()
    }

    /// Starts to sync all appended records, and returns the index of the last one. Does nothing if a sync is running, if there are no new
    /// records, or if the disk is full.
    pub(in crate::sim) fn begin_sync(&mut self) -> Option<LogIndex> {
        let appended = self.appended();
        let is_idle = appended == self.synced && self.tasks.borrow().is_empty();
        if self.syncing.is_some() || is_idle || self.is_full {
            return None;
        }
        self.syncing = Some(appended);
        self.syncing
    }

    /// Completes the sync up to `index`, and the tasks that waited for it.
    pub(in crate::sim) fn end_sync(&mut self, index: LogIndex) {
        self.syncing = None;
        self.synced = index;
        while let Some(task) = self.next_task(index) {
            self.run(task);
        }
    }

    /// The machine loses power. Of the unsynced records only a prefix may have reached the disk. The last write may be torn, which counts
    /// as lost. Tasks that waited for records in this prefix may have run or not. Returns how many records were lost.
    pub(in crate::sim) fn crash(&mut self, rng: &mut fastrand::Rng) -> usize {
        let synced = (self.synced - self.forgotten.get()) as usize;
        let records = self.records.get_mut();
        let before = records.len();
        let kept = match rng.u32(0..3) {
            0 => synced,
            1 => before,
            _ => rng.usize(synced..=before),
        };
        records.truncate(kept);
        let end = self.appended();
        while still_works(&self.tasks, rng)
            && let Some(task) = self.next_task(end)
        {
            self.run(task);
        }
        self.tasks.get_mut().clear();
        self.events.get_mut().clear();
        // The next start numbers the remaining records from the beginning.
        self.forgotten.set(0);
        (self.synced, self.syncing) = (self.appended(), None);
        before - kept
    }

    /// The next task, if the log is synced up to `synced` and that is far enough.
    pub(in crate::sim) fn next_task(&self, synced: LogIndex) -> Option<Task> {
        let mut tasks = self.tasks.borrow_mut();
        let is_due = tasks.front().is_some_and(|(behind, _)| *behind <= synced);
        if is_due { tasks.pop_front().map(|(_, task)| task) } else { None }
    }

    pub(in crate::sim) fn run(&mut self, task: Task) {
        match task {
            Task::Forget(index) => {
                let forgotten = self.forgotten.get();
                let last = index.saturating_sub(1).min(self.synced);
                let count = last.saturating_sub(forgotten) / SEGMENT_RECORDS * SEGMENT_RECORDS;
                self.records.get_mut().drain(..count as usize);
                self.forgotten.set(forgotten + count);
            }
            Task::Save(seq, contents) => {
                self.snapshots.push((seq, contents));
                let old = self.snapshots.len().saturating_sub(2);
                self.snapshots.drain(..old);
                self.events.get_mut().push(LogEvent::SnapshotSaved(seq));
            }
        }
    }
}

/// Decides whether a machine that loses power still completes the next of `tasks`. Uses the random generator only if there is one.
pub(in crate::sim) fn still_works(
    tasks: &RefCell<VecDeque<(LogIndex, Task)>>,
    rng: &mut fastrand::Rng,
) -> bool {
    !tasks.borrow().is_empty() && rng.bool()
}

impl Storage for Disk {
    fn append(&self, msg: &Message) -> LogIndex {
        self.append_json(&msg.to_frame())
    }

    fn append_json(&self, json: &[u8]) -> LogIndex {
        self.records.borrow_mut().push(json.into());
        self.appended()
    }

    fn appended(&self) -> LogIndex {
        self.forgotten.get() + self.records.borrow().len() as LogIndex
    }

    fn fault(&self) -> Option<String> {
        self.is_full.then(|| NO_SPACE.into())
    }

    fn forget_before(&self, index: LogIndex) {
        self.tasks.borrow_mut().push_back((self.appended(), Task::Forget(index)));
    }

    fn request_records(&self, token: u64, records: Vec<LogIndex>, bytes_max: usize) {
        let all = self.records.borrow();
        let mut found: Vec<(LogIndex, Message)> = Vec::new();
        let mut left = bytes_max;
        let (forgotten, synced) = (self.forgotten.get(), self.synced);
        for index in records.into_iter().filter(|index| (forgotten + 1..=synced).contains(index)) {
            let record = &all[(index - 1 - forgotten) as usize];
            if record.len() > left && !found.is_empty() {
                break;
            }
            left = left.saturating_sub(record.len());
            // A server wrote these records, so they are valid.
            let record = Message::decode(record).expect("a record that was written");
            found.push((index, record));
        }
        self.events.borrow_mut().push(LogEvent::ReadRecords { token, records: found });
    }

    fn save_snapshot(&self, seq: u64, contents: Contents) {
        if let Some(reason) = self.fault() {
            return self.events.borrow_mut().push(LogEvent::SnapshotNotSaved { seq, reason });
        }
        self.tasks.borrow_mut().push_back((self.appended(), Task::Save(seq, contents)));
    }
}
