//! The thread `searcher`: answers the queued searches from the index.
//!
//! Only the messages that a user may read use up the time of that user's search. Otherwise other people's private messages would decide
//! where an answer ends. So a search can take long, and then lets the queued ones go first.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]

use std::cell::Cell;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::{Search, parts};
use crate::domain::Index;
use crate::protocol::content::SearchPage;
use crate::protocol::stamped_chat::as_shown;
use crate::search::index::{Caller, Loaded, Order, Reader, Scope};
use crate::server::core::connections::WAIT_MAX;
use crate::server::replicated_log::SearchJob;

/// How long a search may load and check messages. Code without optimisation is slower.
const CHECK_TIME: Duration = Duration::from_millis(if cfg!(debug_assertions) { 2000 } else { 250 });
/// About how long the check of a byte of text takes.
const BYTE_TIME: Duration = Duration::from_nanos(50);
/// After this time of its own, a search lets the queued ones go first.
const TURN: Duration = Duration::from_millis(100);
/// The most searches that have paused for another one. Each keeps its part of the thread's stack.
const PAUSED_MAX: usize = 8;
/// If the index lags by more than this, an answer says that it is incomplete.
const LAG_MAX: Duration = Duration::from_secs(1);

/// One search that has begun.
struct Running<'a> {
    search: &'a Search,
    reader: &'a Reader,
    job: &'a SearchJob,
    /// How many searches have paused for this one.
    depth: usize,
    begin: Instant,
    /// When it has begun or continued.
    turn_began: Cell<Instant>,
    /// The time of the searches for which it has paused.
    paused: Cell<Duration>,
    /// The time for the messages that the user may read.
    checked: Cell<Duration>,
    /// Whether such a message could not be read from the disk.
    has_gap: Cell<bool>,
}

impl Search {
    /// The body of `searcher`.
    pub(super) fn answer_jobs(&self) {
        let (shell, mut reader) = (&self.shell, None);
        while shell.threads.next(&self.wake.1).is_some() {
            while !shell.threads.is_stopped() {
                let job = self.next_job();
                // In this order, so that the reader is not older than what is known about it.
                let complete = *self.complete.lock();
                reader = self.readers.1.try_iter().last().unwrap_or(reader);
                let Some(job) = job else { break };
                self.answer(job, reader.as_ref(), complete, 0);
            }
        }
    }

    fn next_job(&self) -> Option<SearchJob> {
        self.shell.with_engine(|engine, _| engine.services.search.next_job())
    }

    /// Answers `job`, for which `depth` searches have paused. The index is `complete` as [`Search::complete`] says.
    fn answer(
        &self,
        mut job: SearchJob,
        reader: Option<&Reader>,
        complete: Option<(Index, Instant)>,
        depth: usize,
    ) {
        let (begin, mut paused) = (Instant::now(), Duration::ZERO);
        job.include_mentions(|find| self.look(|engine, _| find(&engine.storage)));
        let page = reader.and_then(|reader| {
            let running = Running {
                search: self,
                reader,
                job: &job,
                depth,
                begin,
                turn_began: begin.into(),
                paused: Cell::default(),
                checked: Cell::default(),
                has_gap: Cell::default(),
            };
            let page = running.page(complete);
            paused = running.paused.get();
            page
        });
        let page = page.unwrap_or(SearchPage { incomplete: true, ..SearchPage::default() });
        let work = begin.elapsed().saturating_sub(paused).as_micros() as u64;
        self.shell.step_engine(|engine, core, step| {
            engine.services.search.searched(core, &job, (page, work), step);
        });
    }
}

impl Running<'_> {
    /// The page of the job. `None` if the index has failed.
    fn page(&self, complete: Option<(Index, Instant)>) -> Option<SearchPage> {
        let Self { search, job, .. } = self;
        let mut range = job.range.clone();
        let end = range.end.min(job.before.filter(|_| !job.is_by_time).unwrap_or(range.end));
        let current = complete.filter(|(up_to, at)| {
            end <= up_to + 1
                || self.begin < *at + LAG_MAX
                || !search.look(|engine, core| job.has_room_changed(engine, core, *up_to))
        });
        if let Some((up_to, _)) = current {
            // The rooms are indexed one after the other. Later entries may have gaps, which the next page would skip.
            range.end = range.end.min(up_to + 1);
        }
        let order = if job.is_by_time { Order::Time } else { Order::Index };
        let scope =
            Scope { range, order, before: job.before, similar_for: job.similar_for.clone() };
        let attempt = || match &job.files {
            Some(asked) => self.reader.list_files(&job.query, asked, self),
            None => self.reader.search(&job.query, &scope, self),
        };
        // A single failed read looks like damage.
        match attempt().or_else(|_| attempt()) {
            Ok(page) => {
                let incomplete = page.incomplete || current.is_none() || self.has_gap.get();
                Some(SearchPage { incomplete, ..page })
            }
            Err(error) => {
                log::warn!("a search has failed: {error}");
                search.is_damaged.fetch_or(!error.is_of_system(), Ordering::Relaxed);
                None
            }
        }
    }
}

impl Caller for Running<'_> {
    fn load(&self, room_id: &str, seq: Index) -> Loaded {
        let begin = Instant::now();
        let loaded = self.search.read(|engine, core| {
            if seq <= self.job.searches_after(engine, core, room_id) {
                return Ok(Loaded::Closed);
            }
            if self.checked.get() > CHECK_TIME {
                return Ok(Loaded::TooLate);
            }
            let found = engine.storage.messages.message(room_id, seq)?;
            let chat = found.filter(crate::protocol::Message::is_chat);
            let Some(chat) = chat else { return Ok(Loaded::Gone) };
            let files = parts::file_names(engine.storage.messages.history(), &chat, seq)?;
            Ok(Loaded::Message(as_shown(&chat).into(), files))
        });
        let loaded = loaded.inspect_err(|_| self.has_gap.set(true)).unwrap_or(Loaded::Gone);
        let bytes = match &loaded {
            Loaded::Closed => return loaded,
            Loaded::Message(msg, _) => msg.content.text().len() as u32,
            Loaded::Gone | Loaded::TooLate => 0,
        };
        self.checked.set(self.checked.get() + begin.elapsed() + BYTE_TIME * bytes);
        loaded
    }

    fn readable_after(&self, room_id: &str) -> Index {
        self.search.look(|engine, core| self.job.searches_after(engine, core, room_id))
    }

    fn pause(&self) -> bool {
        let (search, now) = (self.search, Instant::now());
        if now - self.turn_began.get() >= TURN && self.depth < PAUSED_MAX {
            let complete = *search.complete.lock();
            // A new file of the index has to wait for the end of this search, and so do the searches that need it.
            if search.readers.1.is_empty()
                && let Some(job) = search.next_job()
            {
                search.answer(job, Some(self.reader), complete, self.depth + 1);
            }
            self.turn_began.set(Instant::now());
            self.paused.set(self.paused.get() + now.elapsed());
        }
        // By then the request has been refused as overdue.
        self.begin.elapsed() < WAIT_MAX && !search.shell.threads.is_stopped()
    }
}
