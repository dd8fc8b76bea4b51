//! Searches the index, and makes a page of the candidates that the caller confirms.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use rusqlite::{Connection, OpenFlags, params};

use super::{INSTRUCTIONS, IndexError};
use crate::domain::content::SearchPage;
use crate::domain::{Index, Message};
use crate::search::Query;

/// The most messages in a page.
const PAGE_MESSAGES: usize = 20;
/// A page ends after this many bytes of text.
const PAGE_BYTES: usize = 32 * 1024;

/// The candidates and their rooms, the newest first. CROSS JOIN keeps the order of the tables, so nothing is sorted.
const BY_WORDS: &str = "
    SELECT seq, name FROM words CROSS JOIN messages ON seq = words.rowid CROSS JOIN rooms ON id = room
    WHERE words MATCH ?1 AND words.rowid >= ?2 AND words.rowid < ?3 ORDER BY words.rowid DESC";
/// The same for a query that has only dates.
const BY_DATES: &str = "
    SELECT seq, name FROM messages CROSS JOIN rooms ON id = room WHERE seq >= ?2 AND seq < ?3 ORDER BY seq DESC";

/// What the caller has found out about a candidate.
#[derive(Debug)]
pub enum Loaded {
    /// The user may read it.
    Message(Box<Message>),
    /// It is deleted.
    Gone,
    /// The user may read neither this message nor an earlier one of its room.
    Closed,
}

/// The connection that searches.
#[derive(Debug)]
pub struct Reader(Connection);

impl Reader {
    pub(super) fn open(file: &Path) -> Result<Self, IndexError> {
        let db = Connection::open_with_flags(file, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
        db.execute_batch("PRAGMA trusted_schema = OFF")?;
        // The first read opens the write-ahead log. Later its name may be that of another index.
        db.query_row("SELECT count(*) FROM about", [], |_| Ok(()))?;
        Ok(Self(db))
    }

    /// The newest messages in `range` that match `query`, as far as they are found before the search `is_over`.
    ///
    /// `load` is given the room and the index of each candidate. The page depends only on the messages that it returns: `next` is the index
    /// of one of them, and is present only if another one follows, or the time was over.
    pub fn search(
        &mut self,
        query: &Query,
        range: Range<Index>,
        is_over: impl Fn() -> bool + Clone + Send + 'static,
        mut load: impl FnMut(&str, Index) -> Loaded,
    ) -> Result<SearchPage, IndexError> {
        self.0.progress_handler(INSTRUCTIONS, Some(is_over.clone()))?;
        let (mut page, mut bytes) = (SearchPage::default(), 0);
        let ended = self.visit(query, range, |room_id, seq| {
            let msg = match load(room_id, seq) {
                Loaded::Message(msg) => *msg,
                Loaded::Gone => return Visit::Next,
                Loaded::Closed => return Visit::SkipRoom,
            };
            let Some(marks) = query.marks(&msg) else { return Visit::Next };
            if page.messages.len() >= PAGE_MESSAGES || bytes >= PAGE_BYTES {
                return Visit::Stop;
            }
            bytes += msg.content.text().len();
            page.messages.push(msg);
            page.marks.push(marks);
            Visit::Next
        });
        let has_more = match ended {
            Ok(is_stopped) => is_stopped,
            Err(_) if is_over() => {
                page.incomplete = true;
                true
            }
            Err(error) => return Err(error.into()),
        };
        page.next = page.messages.last().filter(|_| has_more).and_then(|last| last.seq);
        Ok(page)
    }

    /// Passes `visit` the candidates, the newest first. Returns whether it has stopped before their end.
    fn visit(
        &self,
        query: &Query,
        range: Range<Index>,
        mut visit: impl FnMut(&str, Index) -> Visit,
    ) -> rusqlite::Result<bool> {
        let expression = query.expression();
        let mut select = self.0.prepare(if expression.is_empty() { BY_DATES } else { BY_WORDS })?;
        let [start, end] = [range.start, range.end].map(|it| i64::try_from(it).unwrap_or(i64::MAX));
        let mut rows = select.query(params![expression, start, end])?;
        let mut skipped = BTreeSet::new();
        while let Some(row) = rows.next()? {
            let room_id = row.get_ref(1)?.as_str()?;
            if skipped.contains(room_id) {
                continue;
            }
            match visit(room_id, row.get(0)?) {
                Visit::Next => {}
                Visit::SkipRoom => _ = skipped.insert(room_id.to_string()),
                Visit::Stop => return Ok(true),
            }
        }
        Ok(false)
    }
}

/// How to go on after a candidate.
enum Visit {
    Next,
    SkipRoom,
    Stop,
}
