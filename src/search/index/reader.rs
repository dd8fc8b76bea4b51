//! Searches the index, and makes a page of the [candidates](super::candidates) that the caller confirms.
//!
//! ```text
//!   exact hits, the newest first ─▶ then the similar hits, the newest first
//!   └── page ──┘└── page ──┘└────── page ──────┘└── page ──┘
//!       next: an index                next: SIMILAR + an index
//! ```

use std::cell::Cell;
use std::ops::Range;
use std::path::Path;

use rusqlite::{Connection, OpenFlags, ffi};

use super::candidates::{Candidates, Order, Thresholds, Visit, Wanted};
use super::loosened::Loosened;
use super::{IndexError, endings_of, file_list, tag_of};
use crate::domain::Index;
use crate::protocol::Message;
use crate::protocol::content::{FileListing, SearchPage};
use crate::search::Query;
use crate::search::languages::Hints;
use crate::search::query::Marks;

/// A beginning that only this many words have is searched as these words.
const ENDINGS_MAX: usize = 4;
/// The most messages in a page.
const PAGE_MESSAGES: usize = 20;
/// A page ends after this many bytes of text.
const PAGE_BYTES: usize = 32 * 1024;

/// Added to a `next` among the similar hits. Alone, it means their beginning. No log is that long, and JavaScript counts that far.
/// web/chat/shell/search.js has the same number.
const SIMILAR: Index = 7 << 40;
/// The values of `next` among the similar hits. Any other number is an index, also a huge one that stands for the end of the log.
const AMONG_SIMILAR: Range<Index> = SIMILAR..8 << 40;

/// What the caller has found out about a candidate.
#[derive(Debug)]
pub(crate) enum Loaded {
    /// The user may read it. With the names of its files.
    Message(Box<Message>, String),
    /// It is deleted.
    Gone,
    /// The user may read neither this message nor an earlier one of its room.
    Closed,
    /// The user may read it, but such candidates have used up the time of the search.
    TooLate,
}

/// The side of a search that knows the messages, the rights and the time.
pub(crate) trait Caller {
    /// The candidate at the index `seq` of `room_id`.
    fn load(&self, room_id: &str, seq: Index) -> Loaded;

    /// The index after which the user may read `room_id`; `Index::MAX` if the user may read nothing there.
    fn readable_after(&self, room_id: &str) -> Index;

    /// Called between two parts of the work. The caller may use the reader for other searches now. Returns whether anybody still waits.
    fn pause(&self) -> bool;
}

/// Where a search looks, and for what.
#[derive(Clone, Debug)]
pub(crate) struct Scope {
    pub(crate) range: Range<Index>,
    pub(crate) order: Order,
    /// `next` of the previous page.
    pub(crate) before: Option<Index>,
    /// `None` asks for exact hits only. Otherwise it has the tag of the searcher's language, or an empty text.
    pub(crate) similar_for: Option<String>,
}

/// The hits of a page so far.
#[derive(Default)]
struct Hits {
    /// With their marks. The exact ones come first.
    found: Vec<(Message, Marks)>,
    bytes: usize,
    /// How many hits are exact, once the search has reached the similar ones.
    exact: Option<usize>,
    /// Whether it takes no more hits, even if it has room.
    is_closed: bool,
    is_late: bool,
}

impl Hits {
    /// Takes a candidate if it has `marks`.
    fn offer(&mut self, loaded: Loaded, marks: impl Fn(&Message, &str) -> Option<Marks>) -> Visit {
        let (msg, files) = match loaded {
            Loaded::Message(msg, files) => (*msg, files),
            Loaded::Gone => return Visit::Next,
            Loaded::Closed => return Visit::SkipRoom,
            Loaded::TooLate => {
                self.is_late = true;
                return Visit::Stop;
            }
        };
        let Some(marks) = marks(&msg, &files) else { return Visit::Next };
        if self.is_closed || self.found.len() >= PAGE_MESSAGES || self.bytes >= PAGE_BYTES {
            return Visit::Stop;
        }
        self.bytes += msg.content.text().len();
        self.found.push((msg, marks));
        Visit::Next
    }

    fn into_page(self, has_more: bool) -> SearchPage {
        let similar = self.found.iter().skip(self.exact.unwrap_or(usize::MAX));
        let similar: Vec<Index> = similar.filter_map(|(msg, _)| msg.seq).collect();
        let next = self.found.last().filter(|_| has_more).and_then(|(last, _)| match self.exact {
            Some(_) => Some(SIMILAR + similar.last().unwrap_or(&0)),
            None => last.seq,
        });
        let (messages, marks) = self.found.into_iter().unzip();
        SearchPage { messages, marks, next, similar, incomplete: self.is_late, files: None }
    }
}

/// The connection that searches.
#[derive(Debug)]
pub(crate) struct Reader {
    db: Connection,
    pub(super) thresholds: Thresholds,
}

impl Reader {
    pub(super) fn open(file: &Path) -> Result<Self, IndexError> {
        let db = Connection::open_with_flags(file, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
        db.execute_batch("PRAGMA trusted_schema = OFF")?;
        // The first read opens the write-ahead log. Later its name may be that of another index.
        db.query_row("SELECT count(*) FROM about", [], |_| Ok(()))?;
        Ok(Self { db, thresholds: Thresholds::USUAL })
    }

    /// The next hits of `query` in `scope`.
    ///
    /// The page depends only on the messages that the `caller` loads: `next` follows from them, and is present only if another one
    /// follows, or if the time was over.
    pub(crate) fn search(
        &self,
        query: &Query,
        scope: &Scope,
        caller: &impl Caller,
    ) -> Result<SearchPage, IndexError> {
        let mut hits = Hits::default();
        match self.collect((query, scope), caller, &mut hits) {
            Ok(has_more) => Ok(hits.into_page(has_more)),
            Err(error) if error == abandoned() => {
                Ok(Hits { is_late: true, ..hits }.into_page(true))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// A page of the files that `asked` and the rooms and senders of `query` mean.
    pub(crate) fn list_files(
        &self,
        query: &Query,
        asked: &FileListing,
        caller: &impl Caller,
    ) -> Result<SearchPage, IndexError> {
        // The counts and the page are of one moment.
        let _snapshot =
            self.db.is_autocommit().then(|| self.db.unchecked_transaction()).transpose()?;
        Ok(file_list::page(&self.db, (query, asked), caller)?)
    }

    /// Fills `hits`. Returns whether it has stopped before their end.
    fn collect(
        &self,
        (query, scope): (&Query, &Scope),
        caller: &impl Caller,
        hits: &mut Hits,
    ) -> rusqlite::Result<bool> {
        let pause = || if caller.pause() { Ok(()) } else { Err(abandoned()) };
        let (db, thresholds, range) =
            (&self.db, self.thresholds, (scope.range.clone(), scope.order));
        let mut before = scope.before;
        if let Some(next) = before.filter(|next| AMONG_SIMILAR.contains(next)) {
            before = Some(next - SIMILAR).filter(|seq| *seq > 0);
        } else {
            let spans_read = Cell::new(0);
            let wanted = &|seq| {
                pause()?;
                // A frequent word fills the page in the first spans. In later ones, looking for its endings would only add work.
                let is_early = spans_read.replace(spans_read.get() + 1) < 2;
                // If the index cannot be read, the search for the beginning fails too.
                let endings = |beginning: &str| {
                    is_early.then(|| endings_of(db, beginning, ENDINGS_MAX).ok())??
                };
                Ok(Wanted {
                    conditions: query.conditions_with(&tag_of(seq), &endings),
                    among: None,
                })
            };
            let offer = |room_id: &str, seq| {
                hits.offer(caller.load(room_id, seq), |msg, files| query.marks(msg, files))
            };
            if (Candidates { db, thresholds, wanted }).visit(range.clone(), before, offer)? {
                return Ok(true);
            }
            // The similar hits begin with the newest one, which a page before an index must not have. So they begin on the next page.
            // If no exact hit is left, the index is no `next`, but the caller's own limit.
            if before.is_some() && !hits.found.is_empty() {
                (hits.is_closed, before) = (true, None);
            }
        }
        let Some(language) = scope.similar_for.as_deref().map(Hints::of_tag) else {
            return Ok(false);
        };
        hits.exact = Some(hits.found.len());
        let Some(loosened) = Loosened::of((query, language), db, thresholds, &pause)? else {
            return Ok(false);
        };
        // The first page has all exact hits by now.
        let of_span =
            if scope.before.is_none() { Loosened::wanted } else { Loosened::wanted_beyond_exact };
        let wanted = &|seq| pause().and_then(|()| of_span(&loosened, seq));
        Candidates { db, thresholds, wanted }.visit(range, before, |room_id, seq| {
            if hits.found.iter().any(|(msg, _)| msg.seq == Some(seq)) {
                return Visit::Next;
            }
            hits.offer(caller.load(room_id, seq), |msg, files| loosened.marks(msg, files))
        })
    }
}

/// Ends a search for which nobody waits any more.
fn abandoned() -> rusqlite::Error {
    rusqlite::Error::SqliteFailure(ffi::Error::new(ffi::SQLITE_INTERRUPT), None)
}
