//! The disk of a simulated machine. A crash may lose everything that is not synced.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use roundtable::domain::{Incarnation, NodeId};
use roundtable::protocol::{Frame, Message};
use roundtable::server::consensus::raft::RaftNode;
use roundtable::server::{ServerNode, planted};
use roundtable::storage::history::{BlockSource, BlockStore, Job, MemoryStore};
use roundtable::storage::snapshot::Contents;
use roundtable::storage::{LogEvent, LogIndex, Storage};

/// The error of a full disk.
const NO_SPACE: &str = "No space left on device";

/// A disk: snapshots and records. The first `synced` records always survive a crash.
#[derive(Clone, Debug, Default)]
pub(crate) struct Disk {
    /// Records are discarded in groups of this size, like segments.
    segment: LogIndex,
    /// The records that were not discarded.
    records: RefCell<Vec<Frame>>,
    /// How many records were discarded since the server's start.
    forgotten: Cell<LogIndex>,
    synced: LogIndex,
    /// The last record of the sync in progress.
    syncing: Option<LogIndex>,
    /// Tasks that wait until the log is synced up to an index.
    tasks: RefCell<VecDeque<(LogIndex, Task)>>,
    /// The two latest snapshots, the latest one last.
    snapshots: Vec<(u64, Contents)>,
    /// Events that the server has not received yet.
    events: RefCell<Vec<LogEvent>>,
    /// How often a server was started on this disk.
    starts: u64,
    /// Whether it is full. Then records wait, and new snapshots are given up.
    is_full: bool,
    /// Its random name.
    pub(crate) id: String,
    /// The store of old messages, if it has one. Clones share it.
    pub(crate) store: Option<MemoryStore>,
}

/// A task that runs after the records before it are synced.
#[derive(Clone, Debug)]
pub(crate) enum Task {
    /// See [`Storage::forget_before`].
    Forget(LogIndex),
    /// See [`Storage::save_snapshot`].
    Save(u64, Contents),
}

impl Disk {
    /// An empty disk with the name `id`, which discards `segment` records at a time.
    pub(crate) fn new(id: String, segment: LogIndex) -> Self {
        Self { segment, id, ..Self::default() }
    }

    /// A copy that has its own store, with the sound blocks of this one.
    pub(crate) fn copy(&self) -> Self {
        let store = self.store.as_ref().map(|store| {
            let copy = MemoryStore::slow();
            copy.submit(Job::Write(
                store.ids().into_iter().filter_map(|id| store.get(id)).collect(),
            ));
            copy.work();
            copy.take_done();
            copy
        });
        Self { store, ..self.clone() }
    }

    /// Starts a new incarnation, and durably counts the start.
    pub(crate) fn start(&mut self, id: &NodeId, rng: &mut fastrand::Rng) -> Incarnation {
        self.starts += 1;
        if planted::same_incarnation() {
            return Incarnation::new(id, 1, 0);
        }
        Incarnation::new(id, self.starts, rng.u16(..))
    }

    /// The two latest snapshots, each with its index, the latest one last.
    pub(crate) fn snapshots(&self) -> &[(u64, Contents)] {
        &self.snapshots
    }

    /// The records that were not discarded, synced or not.
    pub(crate) fn records(&self) -> Vec<Message> {
        self.records.borrow().iter().map(decode).collect()
    }

    /// The last record that survives any crash.
    pub(crate) fn synced(&self) -> LogIndex {
        self.synced
    }

    /// How many records a crash may lose.
    pub(crate) fn unsynced(&self) -> usize {
        (self.appended() - self.synced) as usize
    }

    /// The last record of the sync in progress.
    pub(crate) fn syncing(&self) -> Option<LogIndex> {
        self.syncing
    }

    /// Whether a snapshot, or the removal of records, waits.
    pub(crate) fn has_tasks(&self) -> bool {
        !self.tasks.borrow().is_empty()
    }

    /// Passes the contents of the disk to a starting server, without the latest `damaged` snapshots. The error says which data the server
    /// once had and is missing now.
    pub(crate) fn recover(&self, node: &mut ServerNode, damaged: usize) -> Result<(), String> {
        if let Some((seq, file)) = self.snapshots.iter().rev().nth(damaged) {
            node.recover_snapshot(*seq, file);
        }
        self.records().into_iter().for_each(|record| node.recover(record));
        node.recovered()
    }

    /// The same for a server that has nothing but the log.
    pub(crate) fn recover_raft(&self, node: &mut RaftNode, damaged: usize) -> Result<(), String> {
        if let Some((_, file)) = self.snapshots.iter().rev().nth(damaged) {
            node.recover_snapshot(file)?;
        }
        self.records().into_iter().for_each(|record| node.recover(record));
        node.recovered()
    }

    /// Removes the latest `damaged` snapshots.
    pub(crate) fn set_aside(&mut self, damaged: usize) {
        self.snapshots.truncate(self.snapshots.len() - damaged);
    }

    /// How many records there are for recovery.
    pub(crate) fn kept(&self) -> usize {
        self.records.borrow().len()
    }

    /// The size of its records, snapshots and blocks, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let records: usize = self.records.borrow().iter().map(|record| record.len()).sum();
        let snapshots = self.snapshots.iter().map(|(_, file)| file.head.len() + file.state.len());
        let blocks =
            self.store.iter().flat_map(|it| it.ids().into_iter().filter_map(|id| it.get(id)));
        (records + snapshots.chain(blocks.map(|block| block.packed().len())).sum::<usize>()) as u64
    }

    /// Whether it is full.
    pub(crate) fn is_full(&self) -> bool {
        self.is_full
    }

    /// Fills the disk, or makes room on it.
    pub(crate) fn set_full(&mut self, is_full: bool) {
        self.is_full = is_full;
        let event = self.fault().map_or(LogEvent::Writable, LogEvent::Full);
        self.events.get_mut().push(event);
    }

    /// Returns the events for the server, which handles them in a separate step.
    pub(crate) fn take_events(&self) -> Vec<LogEvent> {
        std::mem::take(&mut self.events.borrow_mut())
    }

    /// Whether there are events for the server.
    pub(crate) fn has_events(&self) -> bool {
        !self.events.borrow().is_empty()
    }

    /// Starts to sync all appended records, and returns the index of the last one. Does nothing if a sync is running, if there are no new
    /// records, or if the disk is full.
    pub(crate) fn begin_sync(&mut self) -> Option<LogIndex> {
        let appended = self.appended();
        let is_idle = appended == self.synced && !self.has_tasks();
        if self.syncing.is_some() || is_idle || self.is_full {
            return None;
        }
        self.syncing = Some(appended);
        self.syncing
    }

    /// Completes the sync up to `index`, and the tasks that waited for it.
    pub(crate) fn end_sync(&mut self, index: LogIndex) {
        self.end_sync_of_records(index);
        while let Some(task) = self.next_task(index) {
            self.run(task);
        }
    }

    /// Completes the sync up to `index`. The caller takes the [tasks](Self::next_task) when it likes.
    pub(crate) fn end_sync_of_records(&mut self, index: LogIndex) {
        (self.synced, self.syncing) = (index, None);
    }

    /// A whole sync at once. Returns the last record, if there was anything to do.
    pub(crate) fn sync(&mut self) -> Option<LogIndex> {
        self.begin_sync().inspect(|index| self.end_sync(*index))
    }

    /// The machine loses power. Of the unsynced records only a prefix may have reached the disk. The last write may be torn, which counts
    /// as lost. Tasks that waited for records in this prefix may have run or not. Returns how many records were lost.
    pub(crate) fn crash(&mut self, rng: &mut fastrand::Rng) -> usize {
        let written = match rng.u32(0..3) {
            0 => 0,
            1 => self.unsynced(),
            _ => rng.usize(0..=self.unsynced()),
        };
        self.crash_after(written, || rng.bool()).len()
    }

    /// A crash in which `written` of the unsynced records have reached the disk. `goes_on` decides for each task whether it still runs.
    /// Returns the lost records.
    pub(crate) fn crash_after(
        &mut self,
        written: usize,
        mut goes_on: impl FnMut() -> bool,
    ) -> Vec<Message> {
        let kept = self.kept() - self.unsynced() + written;
        let lost = self.records.get_mut().split_off(kept);
        let end = self.appended();
        while self.has_tasks()
            && goes_on()
            && let Some(task) = self.next_task(end)
        {
            self.run(task);
        }
        self.tasks.get_mut().clear();
        self.events.get_mut().clear();
        // The next start numbers the remaining records from the beginning.
        self.forgotten.set(0);
        (self.synced, self.syncing) = (self.appended(), None);
        lost.iter().map(decode).collect()
    }

    /// The next task, if the log is synced up to `synced` and that is far enough.
    pub(crate) fn next_task(&self, synced: LogIndex) -> Option<Task> {
        let mut tasks = self.tasks.borrow_mut();
        let is_due = tasks.front().is_some_and(|(behind, _)| *behind <= synced);
        if is_due { tasks.pop_front().map(|(_, task)| task) } else { None }
    }

    /// Tells the server that the snapshot `seq` is not saved.
    pub(crate) fn give_up_snapshot(&self, seq: u64, reason: String) {
        self.events.borrow_mut().push(LogEvent::SnapshotNotSaved { seq, reason });
    }

    /// Does what a task asks for.
    pub(crate) fn run(&mut self, task: Task) {
        match task {
            Task::Forget(index) => {
                let forgotten = self.forgotten.get();
                let last = index.saturating_sub(1).min(self.synced);
                let count = last.saturating_sub(forgotten) / self.segment * self.segment;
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

fn decode(record: &Frame) -> Message {
    // A server wrote these records, so they are valid.
    Message::read(record).expect("a record that was written")
}

impl Storage for Disk {
    fn history(&self) -> Option<&dyn BlockStore> {
        Some(self.store.as_ref()?)
    }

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
            found.push((index, decode(record)));
        }
        self.events.borrow_mut().push(LogEvent::ReadRecords { token, records: found });
    }

    fn save_snapshot(&self, seq: u64, contents: Contents) {
        if let Some(reason) = self.fault() {
            return self.give_up_snapshot(seq, reason);
        }
        self.tasks.borrow_mut().push_back((self.appended(), Task::Save(seq, contents)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use roundtable::protocol::RecordType;

    fn record(number: u64) -> Message {
        let mut record = Message::of(RecordType::Chat, "alice");
        record.seq = Some(number);
        record
    }

    fn disk_with(records: u64) -> Disk {
        let disk = Disk::new("d".into(), 16);
        for number in 1..=records {
            assert_eq!(disk.append(&record(number)), number);
        }
        disk
    }

    fn read(disk: &Disk, from: LogIndex, bytes_max: usize) -> Vec<u64> {
        disk.request_records(7, (from..from + 50).collect(), bytes_max);
        match disk.take_events().pop() {
            Some(LogEvent::ReadRecords { token: 7, records }) => {
                records.iter().filter_map(|(_, record)| record.seq).collect()
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn only_what_is_synced_is_read_and_whole_segments_are_forgotten() {
        let mut disk = disk_with(40);
        assert_eq!(read(&disk, 1, usize::MAX), [0; 0]);
        disk.sync();
        disk.append(&record(41));
        assert_eq!(read(&disk, 39, usize::MAX), [39, 40]);
        assert_eq!(read(&disk, 3, 1), [3]);
        assert_eq!(read(&disk, 42, usize::MAX), [0; 0]);
        disk.forget_before(40);
        assert_eq!(read(&disk, 1, 1), [1], "nothing goes before all is synced");
        disk.sync();
        assert_eq!(read(&disk, 1, 1), [33]);
        assert_eq!(disk.append(&record(42)), 42);
    }

    #[test]
    fn a_snapshot_is_saved_behind_the_records_and_may_be_lost_before() {
        let mut disk = disk_with(1);
        disk.save_snapshot(1, Contents::new("head", b"one"));
        assert!(!disk.has_events());
        disk.sync();
        assert_eq!(disk.take_events(), [LogEvent::SnapshotSaved(1)]);
        let mut found = [false; 2];
        for seed in 0..20 {
            let mut disk = disk_with(1);
            disk.sync();
            disk.save_snapshot(1, Contents::new("head", b"one"));
            assert_eq!(disk.crash(&mut fastrand::Rng::with_seed(seed)), 0);
            assert!(!disk.has_events(), "nobody is left to be told");
            found[usize::from(!disk.snapshots().is_empty())] = true;
        }
        assert_eq!(found, [true, true]);
    }

    #[test]
    fn a_full_disk_keeps_records_waiting_and_gives_snapshots_up() {
        use LogEvent::{Full, SnapshotNotSaved, Writable};
        let mut disk = disk_with(1);
        disk.set_full(true);
        disk.save_snapshot(1, Contents::new("head", b"one"));
        assert_eq!((disk.begin_sync(), disk.fault().is_some()), (None, true));
        disk.set_full(false);
        disk.sync();
        assert_eq!((disk.synced, disk.snapshots().len(), disk.fault()), (1, 0, None));
        assert!(matches!(
            disk.take_events()[..],
            [Full(_), SnapshotNotSaved { seq: 1, .. }, Writable]
        ));
    }

    #[test]
    fn a_start_after_a_crash_counts_from_one_again() {
        let mut disk = disk_with(40);
        disk.sync();
        disk.forget_before(20);
        disk.sync();
        disk.crash(&mut fastrand::Rng::with_seed(1));
        assert_eq!(disk.kept(), 24);
        assert_eq!(disk.append(&record(41)), 25);
        assert_eq!(read(&disk, 24, usize::MAX), [40]);
    }
}
