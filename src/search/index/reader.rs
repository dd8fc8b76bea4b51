//! Searches the index, and makes a page of the candidates that the caller confirms.

use std::collections::{BTreeSet, BinaryHeap};
use std::ops::Range;
use std::path::Path;

use rusqlite::{Connection, OpenFlags, params};

use super::{INSTRUCTIONS, IndexError, spans, tag_of};
use crate::domain::content::SearchPage;
use crate::domain::{Index, Message};
use crate::search::Query;

/// The most messages in a page.
const PAGE_MESSAGES: usize = 20;
/// A page ends after this many bytes of text.
const PAGE_BYTES: usize = 32 * 1024;
/// A beginning is frequent if this many messages of a span have it: about every 13th.
pub(super) const FREQUENT: usize = 10_000;
/// Loading this many candidates costs about as much as merging the lists of a frequent beginning in a span.
const FEW: usize = 64;

/// The candidates and their rooms, the newest first. CROSS JOIN keeps the order of the tables, so nothing is sorted.
const BY_WORDS: &str = "
    SELECT seq, name, ms FROM words CROSS JOIN messages ON seq = words.rowid CROSS JOIN rooms ON id = room
    WHERE words MATCH ?1 AND words.rowid >= ?2 AND words.rowid < ?3 ORDER BY words.rowid DESC";
/// The same for a query that has only dates.
const BY_DATES: &str = "
    SELECT seq, name, ms FROM messages CROSS JOIN rooms ON id = room WHERE seq >= ?2 AND seq < ?3 ORDER BY seq DESC";

/// What the caller has found out about a candidate.
#[derive(Debug)]
pub(crate) enum Loaded {
    /// The user may read it. With the names of its files.
    Message(Box<Message>, String),
    /// It is deleted.
    Gone,
    /// The user may read neither this message nor an earlier one of its room.
    Closed,
}

/// What "the newest first" goes by.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Order {
    Index,
    /// For a site, which copies old messages late. The page follows the message at this index.
    Time(Option<Index>),
}

/// The connection that searches.
#[derive(Debug)]
pub(crate) struct Reader(Connection);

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
    pub(crate) fn search(
        &mut self,
        query: &Query,
        (range, order): (Range<Index>, Order),
        is_over: impl Fn() -> bool + Clone + Send + 'static,
        mut load: impl FnMut(&str, Index) -> Loaded,
    ) -> Result<SearchPage, IndexError> {
        self.0.progress_handler(INSTRUCTIONS, Some(is_over.clone()))?;
        let (mut page, mut bytes) = (SearchPage::default(), 0);
        let visit = |room_id: &str, seq| {
            let (msg, files) = match load(room_id, seq) {
                Loaded::Message(msg, files) => (*msg, files),
                Loaded::Gone => return Visit::Next,
                Loaded::Closed => return Visit::SkipRoom,
            };
            let Some(marks) = query.marks(&msg, &files) else { return Visit::Next };
            if page.messages.len() >= PAGE_MESSAGES || bytes >= PAGE_BYTES {
                return Visit::Stop;
            }
            bytes += msg.content.text().len();
            page.messages.push(msg);
            page.marks.push(marks);
            Visit::Next
        };
        let ended = match order {
            Order::Index => self.visit(query, range, visit),
            Order::Time(after) => self.visit_by_time(query, range, after, visit),
        };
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
        let has_words = !query.conditions("").is_empty();
        let mut select = self.0.prepare(if has_words { BY_WORDS } else { BY_DATES })?;
        let mut skipped = BTreeSet::new();
        let mut stops = |(seq, room_id): (Index, String)| {
            if skipped.contains(&room_id) {
                return false;
            }
            let next = visit(&room_id, seq);
            skipped.extend((next == Visit::SkipRoom).then_some(room_id));
            next == Visit::Stop
        };
        let mut frequent = Vec::new();
        for (number, span) in spans(&self.0, range)?.into_iter().enumerate() {
            let all = query.conditions(&tag_of(span.start));
            // The first span may have only begun.
            if number == 1 && all.len() > 1 {
                frequent = all.iter().map(|it| self.is_frequent(it)).collect::<Result<_, _>>()?;
            }
            // If the other conditions leave few candidates, their texts tell faster which have the frequent beginnings.
            let others = all.iter().zip(&frequent).filter(|(_, is_frequent)| !**is_frequent);
            let others: Vec<&str> = others.map(|(condition, _)| condition.as_str()).collect();
            if (1..all.len()).contains(&others.len()) {
                let asked = params![others.join(" AND "), span.start, span.end];
                let found =
                    select.query_map(asked, |row| Ok((row.get(0)?, row.get(1)?)))?.take(FEW + 1);
                let found = found.collect::<Result<Vec<_>, _>>()?;
                if found.len() <= FEW {
                    if found.into_iter().any(&mut stops) {
                        return Ok(true);
                    }
                    continue;
                }
            }
            let asked = params![all.join(" AND "), span.start, span.end];
            for found in select.query_map(asked, |row| Ok((row.get(0)?, row.get(1)?)))? {
                if stops(found?) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// The same by time. It reads whole spans, and passes a candidate on when no earlier span can have a later one.
    fn visit_by_time(
        &self,
        query: &Query,
        range: Range<Index>,
        after: Option<Index>,
        mut visit: impl FnMut(&str, Index) -> Visit,
    ) -> rusqlite::Result<bool> {
        let mut select =
            self.0.prepare(if query.conditions("").is_empty() { BY_DATES } else { BY_WORDS })?;
        let time = |sql, number: u64| {
            self.0.query_row(sql, [number.min(i64::MAX.cast_unsigned())], |row| {
                row.get::<_, Option<u64>>(0)
            })
        };
        // The message may be deleted by now.
        let sql = "SELECT (SELECT ms FROM messages WHERE seq <= ? ORDER BY seq DESC)";
        let end = after.map(|seq| time(sql, seq).map(|ms| (ms.unwrap_or(0), seq))).transpose()?;
        let (mut found, mut closed) = (BinaryHeap::new(), std::collections::BTreeMap::new());
        let mut spans = spans(&self.0, range)?.into_iter().peekable();
        while let Some(span) = spans.next() {
            let asked =
                params![query.conditions(&tag_of(span.start)).join(" AND "), span.start, span.end];
            for row in select.query_map(asked, |row| row.try_into())? {
                let (seq, room_id, ms): (Index, String, u64) = row?;
                found.extend(end.is_none_or(|end| (ms, seq) < end).then_some((ms, seq, room_id)));
            }
            let sql = "SELECT max(latest) FROM spans WHERE number <= ?";
            let rest = spans.peek().map_or(Ok(None), |it| time(sql, it.start / super::SPAN))?;
            while found.peek().is_some_and(|it| Some(it.0) >= rest)
                && let Some((_, seq, room_id)) = found.pop()
            {
                match (closed.get(&room_id) < Some(&seq)).then(|| visit(&room_id, seq)) {
                    Some(Visit::Stop) => return Ok(true),
                    Some(Visit::SkipRoom) => _ = closed.insert(room_id, seq),
                    _ => {}
                }
            }
        }
        Ok(false)
    }

    /// Whether `condition` has the beginning of a word, and is [frequent](FREQUENT).
    fn is_frequent(&self, condition: &str) -> rusqlite::Result<bool> {
        let sql = "SELECT 1 FROM words WHERE words MATCH ? LIMIT 1 OFFSET ?";
        Ok(condition.contains('*') && self.0.prepare(sql)?.exists(params![condition, FREQUENT])?)
    }
}

/// How to go on after a candidate.
#[derive(PartialEq, Eq)]
enum Visit {
    Next,
    SkipRoom,
    Stop,
}
