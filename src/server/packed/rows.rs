//! The byte format of [packed](super) entries. The blocks of the history have it on disk, too, so it must not change.
//!
//! ```text
//!   form   index      [link]   [details]  [term]          [room]   time    length   session  message id  sender  text
//!   1 byte + to the   an index text       counter leader  text     + ms    of what ▸ text     text        text    the rest
//!          one before                     └ if not as before ─┘            follows            └ without session and "-", if it begins with them
//! ```
//!
//! Numbers are [LEB128](https://en.wikipedia.org/wiki/LEB128); a text follows its length in bytes. A message that does not fit this form is
//! stored as JSON after the length, so a row has room for any field. A row that changes an earlier message ends after its link and its
//! details, whose bytes mean nothing here.
//!
//! The same rows in the same order always give the same bytes.

use std::borrow::Cow;

use crate::domain::{Index, Term};
use crate::protocol::{Message, RecordType};

/// One in this many rows is complete, without reference to the row before.
const RESTART_EVERY: usize = 32;

/// The message is stored as JSON.
const JSON: u8 = 1;
/// The term differs from the row before.
const TERM: u8 = 2;
/// The room differs from the row before.
const ROOM: u8 = 4;
/// The message id begins with the session and "-", which are left out.
const NUMBERED: u8 = 8;
/// The message was deleted: it has no text.
const GONE: u8 = 16;
/// The row names another index.
const LINK: u8 = 32;
/// The row has nothing else.
const BARE: u8 = 64;
/// The row has details.
const DETAILS: u8 = 128;

/// A growing sequence of rows.
#[derive(Clone, Debug, Default)]
pub(in crate::server) struct Rows {
    bytes: Vec<u8>,
    restarts: Vec<u32>,
    len: usize,
    first: Index,
    last: Index,
    last_ms: u64,
    /// The counter and the leader, which is empty if there is no term.
    term: (u64, String),
    room_id: String,
}

impl Rows {
    /// No rows yet, with memory reserved for `bytes`.
    pub(super) fn with_room_for(bytes: usize) -> Self {
        // The last row may exceed the limit.
        Self { bytes: Vec::with_capacity(bytes + 512), ..Self::default() }
    }

    /// The rows in `bytes`, as far as they are valid. They can be read, but no row can be added.
    pub(in crate::server) fn of_bytes(bytes: Vec<u8>) -> Self {
        let (mut rows, mut rest, mut row) = (Self::default(), &bytes[..], BLANK);
        loop {
            if rows.len.is_multiple_of(RESTART_EVERY) && !rest.is_empty() {
                // Fits: a block is much shorter than 4 GiB.
                rows.restarts.push((bytes.len() - rest.len()) as u32);
                row = BLANK;
            }
            let Some(next) = take_row(&mut rest, row) else { return Self { bytes, ..rows } };
            (row, rows.len) = (next, rows.len + 1);
        }
    }

    /// The total size in bytes.
    pub(in crate::server) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// The bytes of all rows.
    pub(in crate::server) fn text(&self) -> &[u8] {
        &self.bytes
    }

    /// Whether there is none.
    pub(in crate::server) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Whether `seq` is not before the first row.
    pub(super) fn is_from(&self, seq: Index) -> bool {
        self.len > 0 && seq >= self.first
    }

    /// The index of the last row.
    pub(super) fn last(&self) -> Index {
        self.last
    }

    /// Appends `msg` at `seq`, after all other rows, with the timestamp `ms` instead of its own, with a `link` to another index, and `details`.
    pub(in crate::server) fn push(
        &mut self,
        seq: Index,
        msg: &Message,
        ms: Option<u64>,
        (link, details): (Option<Index>, &[u8]),
    ) {
        let row = Row { seq, ms: ms.unwrap_or(0), link, details, ..BLANK };
        let Some(session) = msg.session.as_ref().filter(|_| ms.is_some() && fits(seq, msg)) else {
            let json = if msg.timestamp == ms && msg.seq == Some(seq) {
                msg.serialize()
            } else {
                Message { timestamp: ms, seq: Some(seq), ..msg.clone() }.serialize()
            };
            return self.push_row(Row { form: JSON, body: json.as_bytes(), ..row });
        };
        let number = number_behind(session, &msg.message_id);
        let mut form = if number.is_some() { NUMBERED } else { 0 };
        form |= if msg.record_type() == RecordType::Delete { GONE } else { 0 };
        let term =
            msg.term.as_ref().map_or(BLANK.term, |term| (term.counter, term.leader.as_str()));
        self.push_head(&Row { form, term, room_id: &msg.room_id, ..row });
        let text = msg.content.text();
        let texts = [session, number.unwrap_or(&msg.message_id), &msg.sender_id];
        let length = texts.map(length_of_text).iter().sum::<usize>() + text.len();
        put_number(&mut self.bytes, length as u64);
        for text in texts {
            put_text(&mut self.bytes, text);
        }
        self.bytes.extend_from_slice(text.as_bytes());
    }

    /// Appends a row at `seq` that only names the index `link`, and has `details`.
    pub(in crate::server) fn push_link(&mut self, seq: Index, link: Index, details: &[u8]) {
        self.push_row(Row { seq, link: Some(link), details, form: BARE, ..BLANK });
    }

    /// Appends a copy of `row`.
    pub(in crate::server) fn push_row(&mut self, row: Row) {
        self.push_head(&row);
        if !row.is_bare() {
            put_number(&mut self.bytes, row.body.len() as u64);
            self.bytes.extend_from_slice(row.body);
        }
    }

    /// Appends all that `row` has before its length.
    fn push_head(&mut self, row: &Row) {
        if self.len.is_multiple_of(RESTART_EVERY) {
            // Fits: blocks are sealed long before 4 GiB.
            self.restarts.push(self.bytes.len() as u32);
            (self.last, self.last_ms, self.term.0) = (0, 0, 0);
            self.term.1.clear();
            self.room_id.clear();
        }
        if self.len == 0 {
            self.first = row.seq;
        }
        self.len += 1;
        let is_compact = row.form & (JSON | BARE) == 0;
        let has_term = is_compact && row.term != (self.term.0, &self.term.1);
        let has_room = is_compact && row.room_id != self.room_id;
        let flag = |is_set, flag| if is_set { flag } else { 0 };
        let flags = flag(has_term, TERM) | flag(has_room, ROOM) | flag(row.link.is_some(), LINK);
        let flags = flags | flag(!row.details.is_empty(), DETAILS);
        self.bytes.push(row.form & !(TERM | ROOM | LINK | DETAILS) | flags);
        put_number(&mut self.bytes, row.seq.wrapping_sub(self.last));
        self.last = row.seq;
        row.link.into_iter().for_each(|link| put_number(&mut self.bytes, link));
        if !row.details.is_empty() {
            put_number(&mut self.bytes, row.details.len() as u64);
            self.bytes.extend_from_slice(row.details);
        }
        if has_term {
            put_number(&mut self.bytes, row.term.0);
            put_text(&mut self.bytes, row.term.1);
            self.term.0 = row.term.0;
            row.term.1.clone_into(&mut self.term.1);
        }
        if has_room {
            put_text(&mut self.bytes, row.room_id);
            row.room_id.clone_into(&mut self.room_id);
        }
        if !row.is_bare() {
            put_number(&mut self.bytes, row.ms.wrapping_sub(self.last_ms));
            self.last_ms = row.ms;
        }
    }

    /// The rows from the index `first` on.
    pub(in crate::server) fn iter_from(&self, first: Index) -> impl Iterator<Item = Row<'_>> {
        from(&self.bytes, &self.restarts, first)
    }

    /// Turns the rows into an immutable block.
    pub(super) fn seal(self) -> super::Block {
        let (restarts, text) = (self.restarts.into(), self.bytes.into());
        super::Block { last: self.last, restarts, text, unpacked: None }
    }
}

/// Whether `msg` can be stored at `seq` in the compact form.
fn fits(seq: Index, msg: &Message) -> bool {
    let is_chat = match msg.record_type() {
        RecordType::Chat => msg.content.is_text(),
        RecordType::Delete => msg.content.is_empty(),
        _ => false,
    };
    let has_more = msg.origin.is_some() || msg.vector_clock.is_some() || msg.position.is_some();
    is_chat && !has_more && msg.seq == Some(seq)
}

/// The message id without the session and the "-" that it begins with.
fn number_behind<'a>(session: &str, message_id: &'a str) -> Option<&'a str> {
    message_id.strip_prefix(session)?.strip_prefix('-')
}

/// One row.
#[derive(Clone, Copy, Debug)]
pub(in crate::server) struct Row<'a> {
    /// The index.
    pub(in crate::server) seq: Index,
    /// The timestamp; 0 if there is none.
    pub(in crate::server) ms: u64,
    /// The other index that the row names.
    pub(in crate::server) link: Option<Index>,
    /// Empty in most rows.
    pub(in crate::server) details: &'a [u8],
    form: u8,
    term: (u64, &'a str),
    room_id: &'a str,
    body: &'a [u8],
}

/// What a complete row is compared with.
const BLANK: Row =
    Row { seq: 0, ms: 0, link: None, details: &[], form: 0, term: (0, ""), room_id: "", body: &[] };

impl<'a> Row<'a> {
    /// Whether the row has only its link, and no message.
    pub(in crate::server) fn is_bare(&self) -> bool {
        self.form & BARE != 0
    }

    /// The sender and the text of the message. Is faster than making the message.
    pub(in crate::server) fn said(&self) -> Option<(Cow<'a, str>, Cow<'a, str>)> {
        match self.texts() {
            Some([.., sender_id, text]) => Some((sender_id.into(), text.into())),
            None => self.to_message().map(|it| {
                (String::from(it.sender_id).into(), it.content.text().to_string().into())
            }),
        }
    }

    /// Whether the message is of `user`, and has this id. Takes the same time for a text of any length.
    pub(in crate::server) fn has_id(&self, user: &str, message_id: &str) -> bool {
        let Some([session, id, sender_id, _]) = self.cut_short().and_then(|row| row.texts()) else {
            return self
                .to_message()
                .is_some_and(|it| it.sender_id == user && it.message_id == message_id);
        };
        let wanted = if self.form & NUMBERED == 0 {
            Some(message_id)
        } else {
            number_behind(session, message_id)
        };
        sender_id == user && wanted == Some(id)
    }

    /// The session, the message id as it is stored, the sender and the text; `None` for a row that is JSON.
    fn texts(&self) -> Option<[&'a str; 4]> {
        let mut body = (self.form & JSON == 0).then_some(self.body)?;
        let mut next = || text(take_text(&mut body)?);
        Some([next()?, next()?, next()?, text(body)?])
    }

    /// The message with an empty text. Takes the same time for a text of any length.
    pub(in crate::server) fn without_text(self) -> Option<Message> {
        self.cut_short()?.to_message()
    }

    /// The row without its text, unless it is JSON.
    fn cut_short(mut self) -> Option<Self> {
        if self.form & JSON == 0 {
            let mut text = self.body;
            (0..3).try_for_each(|_| take_text(&mut text).map(drop))?;
            self.body = &self.body[..self.body.len() - text.len()];
        }
        Some(self)
    }

    /// The message.
    pub(in crate::server) fn to_message(self) -> Option<Message> {
        let Some([session, id, sender_id, text]) = self.texts() else {
            return (!self.is_bare()).then(|| Message::read(self.body).ok())?;
        };
        let mut msg = Message::of(RecordType::Delete, sender_id).in_room(self.room_id);
        let is_numbered = self.form & NUMBERED != 0;
        msg.message_id = if is_numbered { [session, "-", id].concat() } else { id.into() };
        if self.form & GONE == 0 {
            msg.content = text.into();
        }
        msg.session = Some(session.into());
        msg.seq = Some(self.seq);
        let (counter, leader) = self.term;
        // An empty leader is no valid one.
        msg.term = leader.parse().ok().map(|leader| Term { counter, leader });
        msg.timestamp = Some(self.ms);
        Some(msg)
    }
}

/// The rows of `bytes` from the index `first` on.
pub(super) fn from<'a>(
    bytes: &'a [u8],
    restarts: &'a [u32],
    first: Index,
) -> impl Iterator<Item = Row<'a>> {
    let restart = restart_before(bytes, restarts, first);
    let mut rest =
        restarts.get(restart).and_then(|at| bytes.get(*at as usize..)).unwrap_or_default();
    let mut row = BLANK;
    let all = (0_usize..).map_while(move |count| {
        let before = if count.is_multiple_of(RESTART_EVERY) { BLANK } else { row };
        row = take_row(&mut rest, before)?;
        Some(row)
    });
    all.skip_while(move |row| row.seq < first)
}

/// The position in `restarts` of the last complete row at or before `seq`.
fn restart_before(bytes: &[u8], restarts: &[u32], seq: Index) -> usize {
    let is_before = |restart: &u32| {
        let mut rest = bytes.get(*restart as usize..).unwrap_or_default();
        rest.split_off_first().is_some() && take_number(&mut rest).is_some_and(|first| first <= seq)
    };
    restarts.partition_point(is_before).saturating_sub(1)
}

/// Takes the next row. What it leaves out is as in the row `before`.
fn take_row<'a>(rest: &mut &'a [u8], before: Row<'a>) -> Option<Row<'a>> {
    let mut row = Row { form: *rest.split_off_first()?, ..before };
    row.seq = row.seq.wrapping_add(take_number(rest)?);
    row.link = if row.form & LINK == 0 { None } else { Some(take_number(rest)?) };
    row.details = if row.form & DETAILS == 0 { &[] } else { take_text(rest)? };
    if row.is_bare() {
        return Some(Row { body: &[], ..row });
    }
    if row.form & TERM != 0 {
        row.term = (take_number(rest)?, text(take_text(rest)?)?);
    }
    if row.form & ROOM != 0 {
        row.room_id = text(take_text(rest)?)?;
    }
    row.ms = row.ms.wrapping_add(take_number(rest)?);
    row.body = take_text(rest)?;
    Some(row)
}

fn text(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes).ok()
}

fn put_number(bytes: &mut Vec<u8>, mut number: u64) {
    while number >> 7 > 0 {
        bytes.push(number as u8 | 1 << 7);
        number >>= 7;
    }
    bytes.push(number as u8);
}

fn put_text(bytes: &mut Vec<u8>, text: &str) {
    put_number(bytes, text.len() as u64);
    bytes.extend_from_slice(text.as_bytes());
}

/// The size of a text including its length, in bytes.
fn length_of_text(text: &str) -> usize {
    let bits = text.len().bit_width().max(1);
    bits.div_ceil(7) as usize + text.len()
}

fn take_number(bytes: &mut &[u8]) -> Option<u64> {
    let (mut number, mut shift) = (0, 0);
    loop {
        let byte = *bytes.split_off_first()?;
        number |= u64::from(byte & !(1 << 7)).checked_shl(shift)?;
        if byte >> 7 == 0 {
            return Some(number);
        }
        shift += 7;
    }
}

/// Takes a length and the bytes that follow it.
fn take_text<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(take_number(bytes)?).ok()?;
    bytes.split_off(..length)
}
