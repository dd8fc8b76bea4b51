//! The threads of search: `indexer` fills the [index](crate::search::index), and `searcher` answers queries from it.
//!
//! ```text
//!   node ── entries, a part at a time ──▶ indexer ──▶ search/index.sqlite ──▶ searcher ◀── jobs, candidates ──▶ node
//! ```
//!
//! SQL takes an unknown time, so neither runs it under the node's lock. They are two, so that searches go on while the index is built or
//! rewritten. No fault of the index stops the server: the `indexer` opens it again, or builds it again if it is damaged.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crossbeam_channel::{bounded, unbounded};
use parking_lot::Mutex;

use super::Shell;
use crate::domain::content::SearchPage;
use crate::domain::stamped_chat::as_shown;
use crate::domain::{Index, Kind};
use crate::search::index::{Loaded, Order, Reader, Scope};
use crate::server::chat_state::messages::Cache;
use crate::server::chat_state::store::Read;
use crate::server::core::Core;
use crate::server::planted::ChatFault;
use crate::server::replicated_log::{LogEngine, SearchJob};
use crate::server::threads::Queue;

mod indexer;
mod parts;

/// The name of the index's folder in the data folder.
const FOLDER: &str = "search";
/// The longest time of a search. Code without optimisation is slower.
const SEARCH_TIME: Duration =
    Duration::from_millis(if cfg!(debug_assertions) { 2000 } else { 250 });
/// If the index lags by more than this, an answer says that it is incomplete.
const LAG_MAX: Duration = Duration::from_secs(1);

/// What the two threads share.
struct Search {
    shell: Arc<Shell>,
    /// The node's cache of old messages.
    cache: Arc<Cache>,
    /// Wakes the `searcher`.
    wake: Queue<()>,
    /// The connection to each new file of the index, for the `searcher`; `None` when the file is removed.
    readers: Queue<Option<Reader>>,
    /// The index has all messages up to this entry, which was the last one at this time. A leaf in the order of locks.
    complete: Mutex<Option<(Index, Instant)>>,
    /// Whether the `searcher` has found the index damaged.
    is_damaged: AtomicBool,
}

/// Starts both threads. `data` is the data folder.
pub(super) fn start(shell: &Arc<Shell>, data: &Path) -> std::io::Result<()> {
    let wake = bounded(1);
    let cache = shell.with_engine(|engine, _| {
        engine.services.search.serve(wake.0.clone());
        engine.storage.messages.cache().clone()
    });
    let (complete, is_damaged) = Default::default();
    let search =
        Search { shell: shell.clone(), cache, wake, readers: unbounded(), complete, is_damaged };
    let (search, folder) = (Arc::new(search), data.join(FOLDER));
    let indexing = search.clone();
    shell.threads.spawn("indexer", move || indexing.keep_index(&folder))?;
    shell.threads.spawn("searcher", move || search.answer_jobs())
}

impl Search {
    /// Reads the node under its lock. Then a thread that waits gets the lock, because this one soon asks again.
    fn look<R>(&self, look: impl FnOnce(&LogEngine, &Core) -> R) -> R {
        self.shell.with_engine(|engine, core| look(engine, core))
    }

    /// Like [`look`](Self::look), but reads the blocks of old messages that it misses, without the lock. Fails if one cannot be read.
    fn read<R>(&self, read: impl Fn(&LogEngine, &Core) -> Read<R>) -> Read<R> {
        self.cache.patiently(|| self.look(&read))
    }

    /// Gives the `searcher` another file of the index, or none. It closes the former one at once.
    fn hand_over(&self, reader: Option<Reader>) {
        let _ = self.readers.0.send(reader);
        let _ = self.wake.0.try_send(());
    }

    /// The body of `searcher`.
    #[expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]
    fn answer_jobs(&self) {
        let (shell, mut reader) = (&self.shell, None);
        while shell.threads.next(&self.wake.1).is_some() {
            while !shell.threads.is_stopped() {
                let job = shell.with_engine(|engine, _| engine.services.search.next_job());
                // In this order, so that the reader is not older than what is known about it.
                let complete = *self.complete.lock();
                reader = self.readers.1.try_iter().last().unwrap_or(reader);
                let Some(mut job) = job else { break };
                let begin = Instant::now();
                let people = self.look(|engine, _| job.shown_people(&engine.storage));
                job.query.include_mentions(&people);
                let page = reader.as_mut().and_then(|it| self.search(it, &job, complete, begin));
                let page = page.unwrap_or(SearchPage { incomplete: true, ..SearchPage::default() });
                let work = begin.elapsed().as_micros() as u64;
                shell.step_engine(|engine, core, step| {
                    engine.services.search.searched(core, &job, (page, work), step);
                });
            }
        }
    }

    /// The page of `job`, which has this `begin`. `None` if the index has failed.
    fn search(
        &self,
        reader: &mut Reader,
        job: &SearchJob,
        complete: Option<(Index, Instant)>,
        begin: Instant,
    ) -> Option<SearchPage> {
        let mut range = job.range.clone();
        let end = range.end.min(job.before.filter(|_| !job.is_by_time).unwrap_or(range.end));
        let current = complete.filter(|(up_to, at)| end <= up_to + 1 || begin < *at + LAG_MAX);
        if let Some((up_to, _)) = current {
            // The rooms are indexed one after the other. Later entries may have gaps, which the next page would skip.
            range.end = range.end.min(up_to + 1);
        }
        let is_over = move || begin.elapsed() > SEARCH_TIME;
        let mut is_whole = current.is_some();
        let mut load = |room_id: &str, seq| {
            self.load(job, room_id, seq).inspect_err(|_| is_whole = false).unwrap_or(Loaded::Gone)
        };
        let order = if job.is_by_time { Order::Time } else { Order::Index };
        let scope = Scope { range, order, before: job.before };
        let mut attempt = || reader.search(&job.query, &scope, is_over, &mut load);
        // A single failed read looks like damage.
        match attempt().or_else(|_| attempt()) {
            Ok(page) => Some(SearchPage { incomplete: page.incomplete || !is_whole, ..page }),
            Err(error) => {
                log::warn!("a search has failed: {error}");
                self.is_damaged.fetch_or(!error.is_of_system(), Ordering::Relaxed);
                None
            }
        }
    }

    /// The message at the index `seq` of `room_id`, if `job` may find it.
    fn load(&self, job: &SearchJob, room_id: &str, seq: Index) -> Read<Loaded> {
        self.read(|engine, core| {
            if job.skips(engine, room_id)
                || seq <= engine.readable_after(core, &job.session, room_id)
                    && !ChatFault::OpenSearch.is_planted()
            {
                return Ok(Loaded::Closed);
            }
            let found = engine.storage.messages.message(room_id, seq)?;
            let chat = found.filter(|msg| msg.kind() == Kind::Chat);
            let Some(chat) = chat else { return Ok(Loaded::Gone) };
            let files = parts::file_names(engine.storage.messages.history(), &chat, seq)?;
            Ok(Loaded::Message(as_shown(&chat).into(), files))
        })
    }
}
