//! Searches the index, and makes a page of the candidates that the caller confirms.
//!
//! ```text
//!   exact hits, the newest first ─▶ then the similar hits, the newest first
//!   └── page ──┘└── page ──┘└────── page ──────┘└── page ──┘
//!       next: an index                next: SIMILAR + an index
//! ```

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use std::ops::Range;
use std::path::Path;

use rusqlite::{Connection, OpenFlags, params};

use super::loosened::Loosened;
use super::{INSTRUCTIONS, IndexError, has_more_rows, spans, tag_of};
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

/// Added to a `next` among the similar hits. Alone, it means their beginning. No log is that long, and JavaScript counts that far.
/// web/chat/shell/search.js has the same number.
const SIMILAR: Index = 7 << 40;
/// The values of `next` among the similar hits. Any other number is an index, also a huge one that stands for the end of the log.
const AMONG_SIMILAR: Range<Index> = SIMILAR..8 << 40;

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
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    Index,
    /// For a site, which copies old messages late.
    Time,
}

/// Where a search looks.
#[derive(Clone, Debug)]
pub(crate) struct Scope {
    pub(crate) range: Range<Index>,
    pub(crate) order: Order,
    /// `next` of the previous page.
    pub(crate) before: Option<Index>,
}

/// The hits of a page so far.
#[derive(Default)]
struct Hits {
    /// With their marks. The exact ones come first.
    found: Vec<(Message, Vec<(usize, usize)>)>,
    bytes: usize,
    /// Whether it takes no more hits, even if it has room.
    is_closed: bool,
}

impl Hits {
    /// Takes a candidate if it has `marks`.
    fn offer(
        &mut self,
        loaded: Loaded,
        marks: impl Fn(&Message, &str) -> Option<Vec<(usize, usize)>>,
    ) -> Visit {
        let (msg, files) = match loaded {
            Loaded::Message(msg, files) => (*msg, files),
            Loaded::Gone => return Visit::Next,
            Loaded::Closed => return Visit::SkipRoom,
        };
        let Some(marks) = marks(&msg, &files) else { return Visit::Next };
        if self.is_closed || self.found.len() >= PAGE_MESSAGES || self.bytes >= PAGE_BYTES {
            return Visit::Stop;
        }
        self.bytes += msg.content.text().len();
        self.found.push((msg, marks));
        Visit::Next
    }

    /// The page, without `incomplete`. If the search has reached the similar hits, `exact` hits precede them.
    fn into_page(mut self, exact: Option<usize>, has_more: bool, order: Order) -> SearchPage {
        let similar = self.found.iter().skip(exact.unwrap_or(usize::MAX));
        let similar: Vec<Index> = similar.filter_map(|(msg, _)| msg.seq).collect();
        let next = self.found.last().filter(|_| has_more).and_then(|(last, _)| match exact {
            Some(_) => Some(SIMILAR + similar.last().unwrap_or(&0)),
            None => last.seq,
        });
        if (1..self.found.len()).contains(&similar.len()) {
            self.found.sort_by_key(|(msg, _)| {
                Reverse((msg.timestamp.filter(|_| order == Order::Time), msg.seq))
            });
        }
        let (messages, marks) = self.found.into_iter().unzip();
        SearchPage { messages, marks, next, similar, incomplete: false }
    }
}

/// What the rows must match in the span of an index.
type Conditions<'a> = &'a dyn Fn(Index) -> Vec<String>;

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

    /// The next hits of `query` in `scope`, as far as they are found before the search `is_over`.
    ///
    /// `load` is given the room and the index of each candidate. The page depends only on the messages that it returns: `next` follows from
    /// them, and is present only if another one follows, or the time was over.
    pub(crate) fn search(
        &mut self,
        query: &Query,
        scope: &Scope,
        is_over: impl Fn() -> bool + Clone + Send + 'static,
        mut load: impl FnMut(&str, Index) -> Loaded,
    ) -> Result<SearchPage, IndexError> {
        self.0.progress_handler(INSTRUCTIONS, Some(is_over.clone()))?;
        let (mut hits, mut exact) = (Hits::default(), None);
        let mut search = || {
            let mut before = scope.before;
            if let Some(next) = before.filter(|next| AMONG_SIMILAR.contains(next)) {
                before = Some(next - SIMILAR).filter(|seq| *seq > 0);
            } else {
                let offer = |room_id: &str, seq| {
                    hits.offer(load(room_id, seq), |msg, files| query.marks(msg, files))
                };
                if self.visit(&|seq| query.conditions(&tag_of(seq)), scope, offer)? {
                    return Ok(true);
                }
                // The similar hits begin with the newest one, which a page before an index must not have. So they begin on the next page.
                // If no exact hit is left, the index is no `next`, but the caller's own limit.
                if before.is_some() && !hits.found.is_empty() {
                    (hits.is_closed, before) = (true, None);
                }
            }
            exact = Some(hits.found.len());
            let Some(loosened) = Loosened::of(query, &self.0)? else { return Ok(false) };
            // The first page has all exact hits by now.
            let condition = if scope.before.is_none() {
                Loosened::condition
            } else {
                Loosened::narrow_condition
            };
            let offer = |room_id: &str, seq| {
                if hits.found.iter().any(|(msg, _)| msg.seq == Some(seq)) {
                    return Visit::Next;
                }
                hits.offer(load(room_id, seq), |msg, files| loosened.marks(msg, files))
            };
            self.visit(
                &|seq| vec![condition(&loosened, seq)],
                &Scope { before, ..scope.clone() },
                offer,
            )
        };
        let (has_more, incomplete) = match search() {
            Ok(is_stopped) => (is_stopped, false),
            Err(_) if is_over() => (true, true),
            Err(error) => return Err(IndexError::Sql(error)),
        };
        Ok(SearchPage { incomplete, ..hits.into_page(exact, has_more, scope.order) })
    }

    /// Passes `visit` the candidates, the newest first. Returns whether it has stopped before their end.
    fn visit(
        &self,
        conditions: Conditions,
        scope: &Scope,
        visit: impl FnMut(&str, Index) -> Visit,
    ) -> rusqlite::Result<bool> {
        let Range { start, end } = scope.range;
        match scope.order {
            Order::Index => {
                self.visit_by_index(conditions, start..end.min(scope.before.unwrap_or(end)), visit)
            }
            Order::Time => self.visit_by_time(conditions, start..end, scope.before, visit),
        }
    }

    fn visit_by_index(
        &self,
        conditions: Conditions,
        range: Range<Index>,
        mut visit: impl FnMut(&str, Index) -> Visit,
    ) -> rusqlite::Result<bool> {
        let mut select =
            self.0.prepare(if conditions(0).is_empty() { BY_DATES } else { BY_WORDS })?;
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
            let all = conditions(span.start);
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
        conditions: Conditions,
        range: Range<Index>,
        after: Option<Index>,
        mut visit: impl FnMut(&str, Index) -> Visit,
    ) -> rusqlite::Result<bool> {
        let mut select =
            self.0.prepare(if conditions(0).is_empty() { BY_DATES } else { BY_WORDS })?;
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
            let asked = params![conditions(span.start).join(" AND "), span.start, span.end];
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
        Ok(condition.contains('*') && has_more_rows(&self.0, condition, FREQUENT)?)
    }
}

/// How to go on after a candidate.
#[derive(PartialEq, Eq)]
enum Visit {
    Next,
    SkipRoom,
    Stop,
}
