//! The thread `files`: makes the folder of files agree with the replicated state.
//!
//! It fetches uploads at once, because their senders wait. Now and then it *sweeps*: it compares all names, fetches what is missing, and
//! reads a part of the files, so that each is checked once a month.
//!
//! Promise: a file that is gone leaves the disk after two periods of `--erase-within`, which is as far as `restore --until` reaches back.
//! It leaves at once if the disk has no room for another file: it no longer counts for a quota.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::time::{Duration, Instant, SystemTime};

use crossbeam_channel::{Receiver, select};

use super::FileService;
use super::Reach;
use super::orders::now_ms;
use super::usage;
use crate::domain::Index;
use crate::protocol::content::operation::{DiskStatus, Progress, Task};
use crate::server::chat_state::Overview;
use crate::server::chat_state::jumps::LONG_WAIT_MS;
use crate::server::replicated_log::period_ms;
use crate::storage::uploads::FileId;
use crate::storage::uploads::Uploads;
use crate::storage::{discarded, original, reserve};

/// How often it looks for uploads and at the free space, unless it is woken.
pub(super) const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time between two sweeps. With few files it is [`LOOK_INTERVAL`].
pub(super) const SWEEP_INTERVAL: Duration = Duration::from_secs(60);
/// It rests this many times as long as a sweep has taken to compare the names.
pub(super) const REST_FACTOR: u32 = 50;
/// Each day it reads the files whose number has that day's remainder.
const CHECK_DAYS: u64 = 30;
/// How long a freed reserve is left to the log.
const RESERVE_PAUSE: Duration = Duration::from_hours(1);
const DAY_MS: u64 = 24 * 60 * 60 * 1000;
/// The most files that are read from the state at once, because the node is locked meanwhile.
pub(super) const READ_MAX: usize = 4096;

impl FileService<'_> {
    /// The body of `files`.
    pub(super) fn keep(&self, woken: &Receiver<()>) {
        let (mut checked_day, mut sweep_at) = (None, Instant::now());
        let (mut measure_at, mut reserve_at) = (Instant::now(), Instant::now());
        while !self.in_use.is_stopped() {
            self.tell_space(&mut measure_at);
            if let Err(error) = self.look_after_folder(&mut reserve_at) {
                log::debug!("cannot look after the data folder: {error}");
            }
            self.fetch_uploads();
            if Instant::now() >= sweep_at {
                let rest = self.sweep(&mut checked_day).unwrap_or_else(|error| {
                    log::warn!("cannot maintain the folder files/: {error}");
                    SWEEP_INTERVAL
                });
                sweep_at = Instant::now() + rest;
            }
            select! {
                recv(woken) -> _ => {}
                recv(self.in_use.stopped()) -> _ => {}
                default(LOOK_INTERVAL) => {}
            }
        }
    }

    /// Reports discarded logs, removes applied withdrawals, and keeps a [reserve] while the disk fills, but none before `reserve_at`.
    fn look_after_folder(&self, reserve_at: &mut Instant) -> io::Result<()> {
        let data = self.folder.data_folder();
        if let Some(order) = self.next_order(|task| *task == Task::FreeReserve) {
            *reserve_at = Instant::now() + RESERVE_PAUSE;
            let freed = reserve::remove(data).map(|()| Progress::Done(String::new()));
            self.answer(&order, freed.unwrap_or_else(|error| Progress::Failed(error.to_string())));
        }
        let names = discarded::names(data)?;
        self.shell.update_reports(|reports| reports.discarded = names);
        if self.look(|engine, _| engine.withdrawals.pending.is_empty()) {
            original::remove_withdrawals(data)?;
        }
        let disk = Uploads::at(data.into()).space();
        match disk.filter(|[free, size]| {
            DiskStatus { free_mib: free >> 20, size_mib: size >> 20 }.is_filling()
        }) {
            Some([free, _]) if Instant::now() >= *reserve_at => reserve::create(data, free),
            Some(_) => Ok(()),
            None => reserve::remove(data),
        }
    }

    /// Notes the free space for STATUS. Files may have a disk of their own; then the fuller one counts.
    /// While that disk fills, it also notes what uses the space, the next time at `measure_at`.
    fn tell_space(&self, measure_at: &mut Instant) {
        let space =
            [self.folder.space(), self.folder.in_bucket().space()].into_iter().flatten().min();
        let disk =
            space.map(|[free, size]| DiskStatus { free_mib: free >> 20, size_mib: size >> 20 });
        let (begin, is_filling) = (Instant::now(), disk.is_some_and(DiskStatus::is_filling));
        let parts = (is_filling && begin >= *measure_at).then(|| {
            let parts = usage::of_parts(self.folder.data_folder(), &|| self.fetch_uploads());
            *measure_at = Instant::now() + (begin.elapsed() * REST_FACTOR).max(LOOK_INTERVAL);
            parts
        });
        self.shell.update_reports(|reports| {
            reports.disk = disk;
            if parts.is_some() || !is_filling {
                reports.disk_use = parts.unwrap_or_default();
            }
        });
    }

    /// Fetches the uploads that other servers have synced, the smallest first, and reports them.
    fn fetch_uploads(&self) {
        let free_bytes = Some(self.folder.free_bytes());
        self.shell.tell_files(|files| files.free_bytes = free_bytes);
        let wanted: BTreeSet<(u64, FileId)> = self.look(|engine, core| {
            let wanted = engine.storage.files.waiting_files().filter_map(|(number, known)| {
                let waiting = known.waiting().filter(|_| known.source.is_none())?;
                let is_done = waiting.holders.contains(&core.server_id)
                    || waiting.is_in_bucket && !self.keeps_all();
                Some((known.size, (number, known.hash.filter(|_| !is_done)?)))
            });
            wanted.collect()
        });
        for (_, id) in wanted {
            let _held = self.hold(id.0);
            if self.mend(id, Reach::ThisSite) {
                self.report(id);
            }
        }
    }

    /// Returns how long to rest until the next sweep. `checked_day` is the last day on which files were read, in days since 1970.
    fn sweep(&self, checked_day: &mut Option<u64>) -> io::Result<Duration> {
        let begin = Instant::now();
        let (applied, day, period) = self.look(|engine, core| {
            let period = Duration::from_millis(period_ms(&core.config));
            (engine.storage.applied(), engine.storage.log_time_ms() / DAY_MS, period)
        });
        let (mut present, (wanted, unknown)) = (self.folder.list()?, self.wanted());
        let rest = (begin.elapsed() * REST_FACTOR).clamp(LOOK_INTERVAL, SWEEP_INTERVAL).min(period);
        let is_unwanted = |id: &&FileId| id.0 <= applied && !unknown.contains(&id.0);
        let bytes_max = self.look(|_, core| core.settings.file_bytes_max);
        let is_full = self.folder.free_bytes() < bytes_max;
        let has_no_space = |error: io::Error| match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Ok(true),
            _ => Err(error),
        };
        let now_ms =
            self.look(|engine, _| Overview(&engine.storage).safe_ms(now_ms(), LONG_WAIT_MS));
        let now = SystemTime::UNIX_EPOCH + Duration::from_millis(now_ms);
        for id in present.difference(&wanted).filter(is_unwanted) {
            let age = |since| now.duration_since(since).unwrap_or_default();
            if is_full
                || self
                    .folder
                    .mark_gone(*id)
                    .map_or_else(has_no_space, |it| Ok(age(it) >= 2 * period))?
            {
                self.folder.remove(*id)?;
            }
        }
        self.checks.prune(&present);
        if !self.keeps_all() {
            return Ok(rest);
        }
        present.retain(|id| !self.checks.has_failed(*id));
        let is_new_day = checked_day.replace(day) != Some(day);
        let is_due = |id: &&FileId| is_new_day && id.0 % CHECK_DAYS == day % CHECK_DAYS;
        let missing = wanted.difference(&present).map(|id| id.0).collect();
        let swept_to = wanted.last().map_or(0, |id| id.0);
        let later: Vec<Index> =
            present.iter().map(|id| id.0).filter(|number| *number > applied).collect();
        self.shell.tell_files(|files| {
            files.note_sweep(swept_to, missing);
            files.note_later(later.into_iter());
        });
        // The newest first: people look at those.
        let absent = wanted.iter().rev().filter(|id| !present.contains(id));
        for id in absent.chain(wanted.intersection(&present).filter(is_due)) {
            if self.in_use.is_stopped() {
                break;
            }
            self.fetch_uploads();
            let is_sound = self.mend(*id, Reach::ThisSite);
            self.shell.tell_files(|files| files.note_file(id.0, is_sound));
        }
        Ok(rest)
    }

    /// The files that this server should have, and the numbers of the uploads whose hash is not known yet.
    pub(super) fn wanted(&self) -> (BTreeSet<FileId>, BTreeSet<Index>) {
        let (mut wanted, mut unknown, mut after) = (BTreeSet::new(), BTreeSet::new(), 0);
        loop {
            let part: Vec<_> = self.look(|engine, _| {
                engine
                    .storage
                    .files
                    .files_after(after)
                    .take(READ_MAX)
                    .map(|(at, it)| (at, it.hash))
                    .collect()
            });
            let Some((last, _)) = part.last() else { return (wanted, unknown) };
            after = *last;
            wanted.extend(part.iter().filter_map(|(number, hash)| Some((*number, (*hash)?))));
            unknown
                .extend(part.iter().filter(|(_, hash)| hash.is_none()).map(|(number, _)| *number));
        }
    }
}
