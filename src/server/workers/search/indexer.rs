//! The thread `indexer`: keeps the index in step with the stored messages.
//!
//! In each *round* it asks the store which rooms have new entries, and reads these from where the index ends. A new index, a restart and a
//! snapshot from the leader need nothing else. Applying an entry does nothing for the index.
//!
//! The index belongs to this log if it has the id of this disk, and the log has its newest entry. A restore, a repair and a wipe all change
//! that id.
//!
//! Promise: the words of a deleted message leave the disk when the next period of `--erase-within` begins,
//! and those of a dropped one a period later at most.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::Search;
use super::parts::{READ_MAX, WINDOW, changed_rooms, next_part, origin_at};
use crate::domain::{Index, RoomId};
use crate::network::backoff::Backoff;
use crate::search::index::{self, IndexError, Progress, Writer};
use crate::server::replicated_log::period_ms;

/// The pause between two rounds. Many messages in one transaction cost much less than each in its own.
const ROUND_PAUSE: Duration = Duration::from_millis(200);
/// How often a round looks at all rooms, to find the messages that were dropped; more often if a period is shorter.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);
/// A transaction ends after this size of its messages, in bytes; at the end of a [window](WINDOW) after a quarter of it.
const BATCH_BYTES: usize = 4 << 20;
/// What a message or a part counts besides its text, in bytes.
const ROW_BYTES: usize = 300;
/// The longest pause before a failed index is built again. It begins at [`ROUND_PAUSE`], and grows with each failure.
const RETRY_MAX: Duration = Duration::from_secs(600);
/// The same before an index that is kept is opened again.
const REOPEN_MAX: Duration = Duration::from_secs(30);
/// While the server applies more entries per second, the chat needs the processor, and the `indexer` rests.
const BUSY_PER_SECOND: f64 = 2000.0;
/// It rests only in this first part of a round.
const REST_MAX: Duration = Duration::from_secs(600);

/// The last applied entry at some time.
type Moment = (Index, Instant);

/// Decides whether the `indexer` rests.
struct Pace {
    /// When it has last looked how busy the chat is.
    seen: Moment,
    /// It does not rest after this time, because deletions must reach the index within a period.
    hurry_at: Instant,
}

impl Search {
    /// The body of `indexer`.
    pub(super) fn keep_index(&self, folder: &Path) {
        let (threads, mut retry) = (&self.shell.threads, Backoff::new(ROUND_PAUSE, RETRY_MAX));
        let mut is_suspect = false;
        loop {
            let begin = Instant::now();
            let Err(error) = self.follow_log(folder) else { return };
            if threads.is_stopped() {
                return;
            }
            *self.complete.lock() = None;
            self.hand_over(None);
            if begin.elapsed() > 6 * RETRY_MAX {
                (retry.next, is_suspect) = (ROUND_PAUSE, false);
            }
            let path = folder.display();
            let error = if error.is_of_system() {
                error
            } else {
                index::check_usable(folder).map_or_else(IndexError::Io, |()| error)
            };
            // A single failed read looks like damage, so SQLite has to report that twice.
            is_suspect =
                !is_suspect && matches!(error, IndexError::Sql(_)) && !error.is_of_system();
            let mut pause = retry.fail();
            if is_suspect || error.is_of_system() {
                pause = pause.min(REOPEN_MAX);
                log::warn!("the search index {path} is opened again in {pause:?}: {error}");
            } else if let Err(error) = index::remove(folder) {
                log::warn!("cannot remove the search index {path}: {error}");
            } else {
                log::warn!("the search index {path} is built again in {pause:?}: {error}");
            }
            if !threads.wait(pause) {
                return;
            }
        }
    }

    /// Opens the index, and adds to it until the server stops.
    fn follow_log(&self, folder: &Path) -> Result<(), IndexError> {
        let disk_id = self.look(|_, core| core.config.disk_id.clone());
        let mut writer = self.adopt(Writer::open(folder, &disk_id)?)?;
        self.wait_for_origin(&writer)?;
        let (mut done, mut swept, mut seen) = (0, Instant::now(), self.moment());
        while !self.shell.threads.is_stopped() {
            if self.is_damaged.load(Ordering::Relaxed) {
                return Err(IndexError::Unfit("it is damaged"));
            }
            let period_ms = self.look(|_, core| period_ms(&core.config));
            let period = Duration::from_millis(period_ms);
            if swept.elapsed() >= SWEEP_INTERVAL.min(period) {
                (done, swept) = (0, Instant::now());
            }
            // Their conversion changes the rooms and senders of all messages.
            if !self.look(|engine, _| engine.storage.old_names.are_in_use()) {
                let mut pace = Pace { seen, hurry_at: Instant::now() + REST_MAX.min(period / 2) };
                self.rest(&mut pace);
                let moment = self.moment();
                seen = moment;
                if self.round(&mut writer, done, &mut pace)? {
                    done = moment.0;
                    *self.complete.lock() = Some(moment);
                }
            }
            let now_ms = self.look(|engine, _| engine.storage.log_time_ms());
            if writer.deleted_ms().is_some_and(|ms| ms / period_ms != now_ms / period_ms) {
                writer = self.adopt(writer.erase()?)?;
            }
            self.shell.threads.wait(ROUND_PAUSE);
        }
        Ok(())
    }

    /// Begins to use the file of `writer`.
    fn adopt(&self, mut writer: Writer) -> Result<Writer, IndexError> {
        let threads = self.shell.threads.clone();
        writer.stop_when(move || threads.is_stopped())?;
        self.hand_over(Some(writer.reader()?));
        self.is_damaged.store(false, Ordering::Relaxed);
        Ok(writer)
    }

    /// Waits until the server has applied the newest entry of the index. Fails if the log has another one, or none.
    fn wait_for_origin(&self, writer: &Writer) -> Result<(), IndexError> {
        let Some(origin) = writer.origin() else { return Ok(()) };
        loop {
            let is_own = self.read(|engine, _| {
                let (store, seq) = (engine.storage.messages.history(), origin.seq);
                if (engine.storage.applied() + 1..=engine.log.last()).contains(&seq) {
                    return Ok(None);
                }
                Ok(Some(origin_at(store, &origin.room_id, seq)?.as_ref() == Some(origin)))
            });
            match is_own.unwrap_or(None) {
                Some(false) => return Err(IndexError::Unfit("the log lacks its newest message")),
                None if self.shell.threads.wait(ROUND_PAUSE) => {}
                _ => return Ok(()),
            }
        }
    }

    fn moment(&self) -> Moment {
        (self.look(|engine, _| engine.storage.applied()), Instant::now())
    }

    /// Indexes the rooms that have an entry after the index `done`. Returns false if a block of one could not be read.
    fn round(&self, writer: &mut Writer, done: Index, pace: &mut Pace) -> Result<bool, IndexError> {
        let (mut batch, mut bytes, mut is_whole) = (Vec::new(), 0, true);
        let behind = self.rooms_behind(writer, done).into_iter();
        let mut behind: BTreeMap<(Index, RoomId), Progress> = behind
            .map(|(room_id, goal)| ((writer.progress(&room_id).up_to, room_id), goal))
            .collect();
        while let Some(((after, room_id), goal)) = behind.pop_first() {
            match self.read(|engine, _| {
                next_part(engine.storage.messages.history(), &room_id, after, goal)
            }) {
                Ok(part) => {
                    let texts = part.messages.iter().map(|(_, msg)| msg.content.text().len());
                    bytes += texts.sum::<usize>() + (1 + part.messages.len()) * ROW_BYTES;
                    if part.progress.up_to < goal.up_to {
                        behind.insert((part.progress.up_to, room_id), goal);
                    }
                    batch.push(part);
                }
                Err(_) => is_whole = false,
            }
            let next = behind.first_key_value().map(|((after, _), _)| after / WINDOW);
            let ends_window = next != Some(after / WINDOW) && bytes >= BATCH_BYTES / 4;
            if bytes >= BATCH_BYTES || ends_window || next.is_none() && bytes > 0 {
                let now_ms = self.look(|engine, _| engine.storage.log_time_ms());
                writer.write(&std::mem::take(&mut batch), now_ms)?;
                bytes = 0;
                if next.is_some() {
                    self.rest(pace);
                }
            }
        }
        Ok(is_whole)
    }

    /// The rooms with an entry after the index `after` that the index lacks something of, and how far it should be.
    fn rooms_behind(&self, writer: &Writer, mut after: Index) -> BTreeMap<RoomId, Progress> {
        let mut behind = BTreeMap::new();
        loop {
            let rooms =
                self.look(|engine, _| changed_rooms(engine.storage.messages.history(), after));
            let next = rooms.get(READ_MAX - 1).map(|(_, goal)| goal.up_to);
            behind.extend(rooms.into_iter().filter(|(room_id, goal)| {
                let known = writer.progress(room_id);
                known.up_to < goal.up_to || known.forgotten < goal.forgotten
            }));
            let Some(next) = next else { return behind };
            after = next;
        }
    }

    /// Rests while the chat is busy.
    fn rest(&self, pace: &mut Pace) {
        loop {
            let (applied, now) = self.moment();
            let (before, then) = std::mem::replace(&mut pace.seen, (applied, now));
            let entries = applied.saturating_sub(before) as f64;
            let is_busy = entries > BUSY_PER_SECOND * (now - then).as_secs_f64();
            if !is_busy || now >= pace.hurry_at || !self.shell.threads.wait(ROUND_PAUSE) {
                return;
            }
        }
    }
}
