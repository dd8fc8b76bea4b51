//! A log without a disk, for unit tests and simulations.

use std::collections::VecDeque;

use parking_lot::Mutex;

use super::snapshot::Contents;
use super::{LogEvent, LogIndex, Storage, record};
use crate::protocol::Message;

/// A [`Storage`] that keeps and counts records in memory. It does at once what [`FileLog`](super::FileLog) does in its
/// threads. The events wait in [`take_events`](Self::take_events), in the order of the calls. The test decides when a
/// record counts as synced: there is no event for that, and reads also return unsynced records.
#[derive(Debug, Default)]
pub struct MemoryLog {
    inner: Mutex<Inner>,
    /// The store for old messages beside this log; by default there is none.
    pub store: Option<super::history::MemoryStore>,
}

#[derive(Debug, Default)]
struct Inner {
    /// All appended records, including the removed ones.
    records: Vec<Message>,
    /// The number of removed records, from the first on.
    forgotten: usize,
    /// Pairs `(appended, before)`: records below `before` are removed once all up to `appended` are synced. `None`: remove at once.
    forgettable: Option<Vec<(LogIndex, LogIndex)>>,
    fault: Option<String>,
    is_overfull: bool,
    events: VecDeque<LogEvent>,
    snapshots: Vec<(u64, Contents)>,
}

impl MemoryLog {
    /// An empty log.
    pub fn new() -> Self {
        Self::default()
    }

    /// An empty log that removes records only after the test has reported all earlier ones as [`synced`](Self::synced).
    #[cfg(any(test, fuzzing))]
    pub(crate) fn that_syncs() -> Self {
        let log = Self::default();
        log.inner.lock().forgettable = Some(Vec::new());
        log
    }

    /// Reports all records up to `index` as synced, and removes the records that waited for that.
    pub fn synced(&self, index: LogIndex) {
        let inner = &mut *self.inner.lock();
        for (appended, before) in inner.forgettable.iter_mut().flatten() {
            if *appended <= index {
                inner.forgotten = inner.forgotten.max(usize::try_from(*before - 1).unwrap_or(0));
            }
        }
        inner.forgettable.iter_mut().for_each(|all| all.retain(|(appended, _)| *appended > index));
    }

    /// All appended records in order, including the removed ones.
    pub fn records(&self) -> Vec<Message> {
        self.inner.lock().records.clone()
    }

    /// The number of appended records, which is the index of the last one.
    pub fn appended(&self) -> LogIndex {
        self.inner.lock().records.len() as LogIndex
    }

    /// The records that a start would find: those that are not removed, in order.
    pub fn kept(&self) -> Vec<Message> {
        let inner = self.inner.lock();
        inner.records.get(inner.forgotten..).unwrap_or_default().to_vec()
    }

    /// The newest snapshot with its sequence number.
    pub fn snapshot(&self) -> Option<(u64, Contents)> {
        self.inner.lock().snapshots.last().cloned()
    }

    /// Removes and returns the events since the last call, for the node.
    pub fn take_events(&self) -> Vec<LogEvent> {
        self.inner.lock().events.drain(..).collect()
    }

    /// Sets whether too much waits for the disk.
    #[cfg(any(test, fuzzing))]
    pub(crate) fn set_overfull(&self, is_overfull: bool) {
        self.inner.lock().is_overfull = is_overfull;
    }

    /// Sets the fault that the log reports.
    #[cfg(any(test, fuzzing))]
    pub(crate) fn set_fault(&self, fault: Option<&str>) {
        self.inner.lock().fault = fault.map(str::to_string);
    }
}

impl Storage for MemoryLog {
    fn history(&self) -> Option<&dyn super::history::BlockStore> {
        Some(self.store.as_ref()?)
    }

    fn append(&self, msg: &Message) -> LogIndex {
        let mut inner = self.inner.lock();
        inner.records.push(msg.clone());
        inner.records.len() as LogIndex
    }

    fn appended(&self) -> LogIndex {
        Self::appended(self)
    }

    fn fault(&self) -> Option<String> {
        self.inner.lock().fault.clone()
    }

    fn takes_more(&self) -> bool {
        !self.inner.lock().is_overfull
    }

    fn forget_before(&self, index: LogIndex) {
        let mut inner = self.inner.lock();
        let appended = inner.records.len() as LogIndex;
        if let Some(forgettable) = &mut inner.forgettable {
            forgettable.push((appended, index.clamp(1, appended + 1)));
            return;
        }
        let before = usize::try_from(index.saturating_sub(1)).unwrap_or(usize::MAX);
        inner.forgotten = inner.forgotten.max(before.min(inner.records.len()));
    }

    fn request_records(&self, token: u64, records: Vec<LogIndex>, bytes_max: usize) {
        let mut inner = self.inner.lock();
        let mut found: Vec<(LogIndex, Message)> = Vec::new();
        let mut left = bytes_max as u64;
        for index in records.into_iter().filter(|index| *index > inner.forgotten as LogIndex) {
            let at = usize::try_from(index - 1).unwrap_or(usize::MAX);
            let Some(record) = inner.records.get(at) else { continue };
            let bytes = line_bytes(record);
            if bytes > left && !found.is_empty() {
                break;
            }
            left = left.saturating_sub(bytes);
            found.push((index, record.clone()));
        }
        inner.events.push_back(LogEvent::ReadRecords { token, records: found });
    }

    fn save_snapshot(&self, seq: u64, contents: Contents) {
        let mut inner = self.inner.lock();
        inner.snapshots.push((seq, contents));
        inner.events.push_back(LogEvent::SnapshotSaved(seq));
    }
}

/// The length of the line of `record`, in bytes.
fn line_bytes(record: &Message) -> u64 {
    let mut line = Vec::new();
    record::encode(record, &mut line);
    line.len() as u64
}

#[cfg(test)]
mod tests {
    use super::super::file_log::tests::{chat, chats};
    use super::*;

    #[test]
    fn what_is_forgotten_is_not_read_and_what_is_kept_is() {
        let log = MemoryLog::new();
        for number in 1..=5 {
            log.append(&chat(number));
        }
        log.forget_before(3);
        assert_eq!((log.kept(), log.records()), (chats(3..=5), chats(1..=5)));
        log.request_records(10, vec![2, 4, 5, 6], usize::MAX);
        log.request_records(11, vec![3, 4], 1);
        let all = LogEvent::ReadRecords { token: 10, records: vec![(4, chat(4)), (5, chat(5))] };
        let one = LogEvent::ReadRecords { token: 11, records: vec![(3, chat(3))] };
        assert_eq!(log.take_events(), [all, one]);
    }

    #[test]
    fn a_saved_snapshot_is_reported_and_kept() {
        let log = MemoryLog::new();
        log.save_snapshot(4, Contents::new("head", b"state"));
        assert_eq!(log.take_events(), [LogEvent::SnapshotSaved(4)]);
        assert_eq!(log.snapshot(), Some((4, Contents::new("head", b"state"))));
    }
}
