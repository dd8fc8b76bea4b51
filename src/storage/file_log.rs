//! The log of a server on disk, and the thread that writes it.
//!
//! ```text
//!   threads that step ── append ──▶ queue ──▶ log-writer ──▶ write, fdatasync ──▶ Synced(7)
//!        5, 6, 7        (never waits)         takes all that waits    once for 5, 6 and 7
//!                     ── forget_before(3) ──────▶ then removes the segments without records from 3 on
//!                     ── save_snapshot ─────────▶ then writes it, one piece between two batches
//! ```
//!
//! *Group commit*: while one `fdatasync` runs, records collect in the queue, and the next one covers them all. A slow
//! disk makes the groups larger rather than the queue longer.
//!
//! Promise: [`LogEvent::Synced`] reports an index only when every record up to it survives a power failure. Indices are
//! reported in order. Price: an answer waits for up to two syncs.
//!
//! Full disk: no record is dropped, only snapshots, which must be requested again. The writer reports the full disk
//! once, retries every [`retry_interval`](LogOptions::retry_interval), and reports when it can write again.
//! [`takes_more`](Storage::takes_more) is false while too much waits in memory. A failed `fdatasync` is final: the
//! system may have dropped the data, so a second call that succeeds proves nothing. A segment that cannot be removed
//! stays, with a warning, until the next removal.
//!
//! Leaves out: several logs, and disks that report a sync without doing it.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, unbounded};
use parking_lot::{Condvar, Mutex};

use super::log_queue::{Batch, Queue, Task};
use super::log_reader::Request;
use super::places::Places;
use super::recovery::{self, OnDamage, Recovered};
use super::seal::Seal;
use super::segment::{self, Disk, SystemDisk, Tail};
use super::snapshot::{self, Contents, Saving};
use super::{LogEvent, LogIndex, MakeSnapshot, Storage, record};
use crate::error::StartError;
use crate::protocol::Message;

/// The most bytes that may wait for the disk before [`takes_more`](Storage::takes_more) is false. A slow disk writes
/// this much in a second, and a server with 512 MB of memory has room for it.
pub(super) const PENDING_BYTES_MAX: usize = 64 << 20;

/// How often an idle log checks that its file still exists.
const LOOK_AGAIN: Duration = Duration::from_secs(1);

/// The options of a log.
#[derive(Clone, Debug)]
pub struct LogOptions {
    /// The size limit of a segment, in bytes. When a batch would exceed it, a new segment begins.
    pub segment_bytes: u64,
    /// The size limit of one write and one sync, in bytes. The last record may exceed it.
    pub batch_bytes: usize,
    /// How long to wait between two attempts to write to a full disk.
    pub retry_interval: Duration,
    /// Whether [`forget_before`](Storage::forget_before) is used. If not, the log begins with segment 1 in any case.
    pub forgets: bool,
    /// Makes the checksums.
    pub seal: Seal,
}

impl Default for LogOptions {
    fn default() -> Self {
        Self {
            segment_bytes: 64 << 20,
            // This takes some 50 ms on a slow disk, so an ACK never waits long behind a burst.
            batch_bytes: 8 << 20,
            retry_interval: Duration::from_millis(500),
            forgets: true,
            seal: Seal::default(),
        }
    }
}

/// An append-only log in a folder. The threads that append, write and read share it.
#[derive(Debug)]
pub struct FileLog {
    /// A leaf lock: no other lock, no write and no wait happens under it.
    queue: Mutex<Queue>,
    /// Wakes the writer, together with `queue`.
    woken: Condvar,
    /// Whether the writer waits for `woken`. Changed only under `queue`.
    asleep: AtomicBool,
    /// Whether `fault` is set. Changed only under `queue`.
    faulty: AtomicBool,
    /// Whether too many bytes wait. Changed only under `queue`.
    overfull: AtomicBool,
    syncs: AtomicU64,
    /// The positions of the durable records. A leaf lock. Only the writer changes them.
    pub(super) places: Mutex<Places>,
    /// What the thread `log-reader` has to do, in order.
    pub(super) requests: (Sender<Request>, Receiver<Request>),
    pub(super) folder: PathBuf,
    /// Taken by the writer when it starts, so that it writes without a lock.
    tail: Mutex<Option<Tail>>,
    disk: Arc<dyn Disk>,
    pub(super) options: LogOptions,
    /// The store beside the log, if that is in a [data folder](super::DataFolder).
    pub(crate) store: Option<super::history::DiskStore>,
}

/// What the writer does next.
enum Turn {
    Do(Task),
    /// Continue with the snapshot that is being written.
    GoOn,
    /// Check that the file still exists.
    Look,
    End,
}

impl FileLog {
    /// Opens the log in `folder`, which is created if missing, and passes every record to `visit` in order. These
    /// records are durable when the call returns. The nth record has index n, and new records continue after the last.
    /// Nothing is written before [`run_writer`](Self::run_writer) runs.
    ///
    /// A damaged log is refused with [`StartError::DamagedLog`], after `visit` has received the records before the
    /// damage. With [`OnDamage::SetAside`] those are kept and the rest is set aside. The server must then count as
    /// wiped, which [`DataFolder::open_log`](super::DataFolder::open_log) ensures.
    pub fn open(
        folder: &Path,
        options: LogOptions,
        on_damage: OnDamage,
        visit: impl FnMut(Message),
    ) -> Result<Self, StartError> {
        Self::open_on(Arc::new(SystemDisk), folder, options, on_damage, visit)
    }

    /// [`open`](Self::open) on the given disk.
    pub(super) fn open_on(
        disk: Arc<dyn Disk>,
        folder: &Path,
        options: LogOptions,
        on_damage: OnDamage,
        mut visit: impl FnMut(Message),
    ) -> Result<Self, StartError> {
        segment::create_folder(folder)
            .map_err(|error| recovery::unusable(folder, "create", error))?;
        let Recovered { records, places, tail: number, .. } =
            recovery::recover(folder, on_damage, &options, &mut visit)?;
        log::info!("read {records} records; the last segment of the log is {number}");
        let tail = Tail::open(disk.clone(), folder, number, &options);
        let tail = tail.map_err(|error| {
            recovery::unusable(&folder.join(segment::file_name(number)), "write to", error)
        })?;
        let queue = Queue { appended: records, synced: records, ..Queue::default() };
        Ok(Self {
            queue: queue.into(),
            woken: Condvar::new(),
            asleep: AtomicBool::new(false),
            faulty: AtomicBool::new(false),
            overfull: AtomicBool::new(false),
            syncs: AtomicU64::new(0),
            places: places.into(),
            requests: unbounded(),
            folder: folder.into(),
            tail: Some(tail).into(),
            disk,
            options,
            store: None,
        })
    }

    /// Whether the writer sleeps, so that it may have to be woken.
    pub(crate) fn is_asleep(&self) -> bool {
        self.asleep.load(Ordering::Relaxed)
    }

    /// Whether the writer sleeps although there is work.
    pub(crate) fn needs_waking(&self) -> bool {
        self.is_asleep() && !self.queue.lock().tasks.is_empty()
    }

    /// Wakes the writer if there is work. Call it after each step that appended, without holding a lock. It costs
    /// almost nothing while the writer is awake.
    pub fn wake(&self) {
        // Relaxed is enough. A caller that appended after the writer fell asleep locked `queue` after it, and so sees
        // the flag. If it appended before, the writer saw the record.
        if self.is_asleep() {
            let queue = self.queue.lock();
            if !queue.tasks.is_empty() {
                self.asleep.store(false, Ordering::Relaxed);
                self.woken.notify_one();
            }
        }
    }

    /// Lets the writer finish the remaining work and return. Call it when no thread appends any more.
    pub fn close(&self) {
        self.queue.lock().closed = true;
        self.woken.notify_one();
    }

    /// The number of appended bytes that are not synced yet.
    pub fn pending_bytes(&self) -> usize {
        self.queue.lock().pending_bytes
    }

    /// The index up to which all records are durable.
    pub fn synced(&self) -> LogIndex {
        self.queue.lock().synced
    }

    /// Whether the writer has been busy with one write since there were `syncs` [syncs](Storage::syncs). A full disk does not count: there it
    /// retries.
    pub(crate) fn hangs(&self, syncs: u64) -> bool {
        !self.is_asleep() && !self.faulty.load(Ordering::Relaxed) && self.syncs() == syncs
    }

    /// The body of the thread `log-writer`: writes and syncs records, removes old segments, saves snapshots, and
    /// reports to `on_event`, until [`close`](Self::close). After an error the contents of the disk are unknown, so the
    /// server must stop. Can run only once per log.
    pub fn run_writer(&self, mut on_event: impl FnMut(LogEvent)) -> io::Result<()> {
        let Some(mut tail) = self.tail.lock().take() else {
            return Err(io::Error::other("the log writer runs already, or has ended"));
        };
        let mut saving = None;
        loop {
            let turn = self.next_turn(saving.is_some());
            // A write has its own check, after the sync.
            if !matches!(turn, Turn::Do(Task::Write(_)) | Turn::End) {
                tail.check_name()?;
            }
            match turn {
                Turn::Do(Task::Write(batch)) => {
                    if !self.write(&mut tail, batch, &mut on_event)? {
                        return Ok(());
                    }
                    self.save_piece(&mut saving, &mut on_event)?;
                }
                Turn::GoOn => self.save_piece(&mut saving, &mut on_event)?,
                Turn::Look => {}
                Turn::Do(task) => {
                    // Only batches may overtake a snapshot, so finish it first.
                    while saving.is_some() {
                        self.save_piece(&mut saving, &mut on_event)?;
                    }
                    match task {
                        Task::Write(_) => {} // Above.
                        Task::Forget(index) => self.forget(index)?,
                        Task::Save(seq, contents) => {
                            // So the records that the snapshot replaces can be removed without later ones.
                            tail.is_finished = true;
                            match Saving::begin(
                                &*self.disk,
                                &self.folder,
                                seq,
                                contents,
                                &self.options.seal,
                            ) {
                                Ok(begun) => saving = Some(begun),
                                Err(error) => self.not_saved(seq, error, &mut on_event)?,
                            }
                        }
                    }
                }
                Turn::End => return Ok(()),
            }
        }
    }

    /// Waits for the next task. Does not wait while a snapshot is being saved.
    fn next_turn(&self, is_saving: bool) -> Turn {
        let mut queue = self.queue.lock();
        loop {
            if let Some(task) = queue.tasks.pop_front() {
                return Turn::Do(task);
            }
            if is_saving {
                return Turn::GoOn;
            }
            if queue.closed {
                return Turn::End;
            }
            self.asleep.store(true, Ordering::Relaxed);
            let late = self.woken.wait_for(&mut queue, LOOK_AGAIN).timed_out();
            self.asleep.store(false, Ordering::Relaxed);
            if late && queue.tasks.is_empty() {
                return Turn::Look;
            }
        }
    }

    /// Writes `batch` durably and reports it. False if the log was closed before that was possible.
    fn write(
        &self,
        tail: &mut Tail,
        mut batch: Batch,
        on_event: &mut impl FnMut(LogEvent),
    ) -> io::Result<bool> {
        if !self.write_with_patience(tail, &mut batch, on_event)? {
            return Ok(false);
        }
        tail.sync()?;
        self.syncs.fetch_add(1, Ordering::Relaxed);
        let (last, bytes) = (batch.last, batch.lines.len() as u64);
        self.places.lock().extend(tail.number(), last, bytes);
        if self.done(batch) {
            log::info!("the log can be written again");
            on_event(LogEvent::Writable);
        }
        on_event(LogEvent::Synced(last));
        Ok(true)
    }

    /// Writes `batch`, and retries while the disk is full. False if the log was closed and the last attempt
    /// has failed.
    fn write_with_patience(
        &self,
        tail: &mut Tail,
        batch: &mut Batch,
        on_event: &mut impl FnMut(LogEvent),
    ) -> io::Result<bool> {
        // Read before the attempt, so that there is one more after the close.
        let mut is_last_try = false;
        loop {
            let error = match tail.write(&mut batch.lines) {
                Ok(()) => return Ok(true),
                Err(error) if segment::is_full(&error) => error.to_string(),
                Err(error) => return Err(error),
            };
            let mut queue = self.queue.lock();
            if is_last_try {
                let lost = queue.appended - queue.synced;
                drop(queue);
                log::error!("{lost} records are not in the log, the disk is full: {error}");
                return Ok(false);
            }
            if queue.fault.is_none() {
                queue.fault = Some(error.clone());
                self.faulty.store(true, Ordering::Relaxed);
                drop(queue);
                log::error!("the log cannot be written, records wait in memory: {error}");
                on_event(LogEvent::Full(error));
                queue = self.queue.lock();
            }
            if !queue.closed {
                self.woken.wait_for(&mut queue, self.options.retry_interval);
            }
            is_last_try = queue.closed;
        }
    }

    /// Records that `batch` is durable. True when the disk was full before.
    fn done(&self, batch: Batch) -> bool {
        let mut queue = self.queue.lock();
        queue.synced = batch.last;
        queue.pending_bytes -= batch.lines.len();
        queue.spare = batch.lines;
        queue.spare.clear();
        self.faulty.store(false, Ordering::Relaxed);
        self.overfull.store(queue.pending_bytes > PENDING_BYTES_MAX, Ordering::Relaxed);
        queue.fault.take().is_some()
    }

    /// Removes the segments that hold no record from `index` on. Everything queued before this task is durable.
    fn forget(&self, index: LogIndex) -> io::Result<()> {
        let needed = self.places.lock().first_needed(index);
        let Some(first) = needed else { return Ok(()) };
        // Without this marker, the next start would take the removed segments for lost.
        let marker = self.folder.join(segment::first_name(first));
        match self.disk.create(&marker) {
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) if segment::is_full(&error) => {
                log::warn!("cannot remove old segments of the log yet: {error}");
                return Ok(());
            }
            Err(error) => return Err(segment::explain("create", &marker, &error)),
        }
        self.sync_folder()?;
        self.places.lock().forget(first);
        for name in segment::list_before(&self.folder, first)? {
            let path = self.folder.join(name);
            if let Err(error) = self.disk.remove(&path) {
                let path = path.display();
                log::warn!("cannot remove {path} yet: {error}");
            }
        }
        log::info!("the log now begins with segment {first}");
        self.sync_folder()
    }

    /// Appends the line that `encode` writes.
    fn append_line(&self, encode: impl FnOnce(&mut Vec<u8>)) -> LogIndex {
        let mut queue = self.queue.lock();
        let index = queue.append(self.options.batch_bytes, encode);
        if queue.pending_bytes > PENDING_BYTES_MAX {
            self.overfull.store(true, Ordering::Relaxed);
        }
        index
    }

    fn sync_folder(&self) -> io::Result<()> {
        let synced = self.disk.sync_folder(&self.folder);
        synced.map_err(|error| segment::explain("sync", &self.folder, &error))
    }

    /// Writes the next piece of the current snapshot, if there is one.
    fn save_piece(
        &self,
        saving: &mut Option<Saving>,
        on_event: &mut impl FnMut(LogEvent),
    ) -> io::Result<()> {
        let Some(mut snapshot) = saving.take() else { return Ok(()) };
        self.syncs.fetch_add(1, Ordering::Relaxed);
        match snapshot.step(&*self.disk) {
            Ok(false) => *saving = Some(snapshot),
            Ok(true) => {
                if let Err(error) = snapshot.remove_older(&*self.disk) {
                    log::warn!("cannot remove old snapshots, the next one tries again: {error}");
                }
                on_event(LogEvent::SnapshotSaved(snapshot.seq));
            }
            Err(error) => self.not_saved(snapshot.seq, error, on_event)?,
        }
        Ok(())
    }

    /// Handles a failure to save the snapshot `seq`: a full disk is reported, any other error is final.
    fn not_saved(
        &self,
        seq: u64,
        error: io::Error,
        on_event: &mut impl FnMut(LogEvent),
    ) -> io::Result<()> {
        let temporary = snapshot::temporary(&self.folder, seq);
        if !segment::is_full(&error) {
            return Err(segment::explain("save", &temporary, &error));
        }
        snapshot::remove_if_there(&*self.disk, &temporary)?;
        let reason = error.to_string();
        log::warn!("the snapshot {seq} is not saved, since the disk is full: {reason}");
        on_event(LogEvent::SnapshotNotSaved { seq, reason });
        Ok(())
    }
}

impl Storage for FileLog {
    fn history(&self) -> Option<&dyn super::history::BlockStore> {
        Some(self.store.as_ref()?)
    }

    fn syncs(&self) -> u64 {
        self.syncs.load(Ordering::Relaxed)
    }

    fn append(&self, msg: &Message) -> LogIndex {
        self.append_line(|lines| record::encode(msg, lines))
    }

    fn append_json(&self, json: &[u8]) -> LogIndex {
        self.append_line(|lines| record::encode_json(json, lines))
    }

    fn appended(&self) -> LogIndex {
        self.queue.lock().appended
    }

    fn fault(&self) -> Option<String> {
        // Called for each message, so it checks a flag first. The writer sets the flag when it reports a full disk.
        if !self.faulty.load(Ordering::Relaxed) {
            return None;
        }
        self.queue.lock().fault.clone()
    }

    fn takes_more(&self) -> bool {
        !self.overfull.load(Ordering::Relaxed)
    }

    fn forget_before(&self, index: LogIndex) {
        self.queue.lock().tasks.push_back(Task::Forget(index));
    }

    fn request_records(&self, token: u64, records: Vec<LogIndex>, bytes_max: usize) {
        // Unbounded, and `self` holds the other end: it neither waits nor fails.
        let _ = self.requests.0.send(Request::Records { token, records, bytes_max });
    }

    fn save_snapshot(&self, seq: u64, contents: Contents) {
        self.queue.lock().tasks.push_back(Task::Save(seq, contents));
    }

    fn make_snapshot(&self, seq: u64, make: MakeSnapshot) {
        let _ = self.requests.0.send(Request::Make(seq, make));
    }
}

#[cfg(test)]
pub(in crate::storage) mod tests;
