//! The byte format of [packed](super) entries.
//!
//! ```text
//!   form   index      [term]          [room]   time    length   session  message id  sender  text
//!   1 byte + to the   counter leader  text     + ms    of what ▸ text     text        text    the rest
//!          one before └ if not as before ─┘            follows            └ without session and "-", if it begins with them
//! ```
//!
//! Numbers are [LEB128](https://en.wikipedia.org/wiki/LEB128); a text follows its length in bytes.

use crate::domain::{Content, Index, Message, MessageType, Term};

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

/// A growing sequence of rows.
#[derive(Clone, Debug, Default)]
pub(super) struct Rows {
    bytes: Vec<u8>,
    restarts: Vec<u32>,
    len: usize,
    first: Index,
    last: Index,
    last_ms: u64,
    term: Option<Term>,
    room_id: String,
}

impl Rows {
    /// No rows yet, with memory reserved for `bytes`.
    pub(super) fn with_room_for(bytes: usize) -> Self {
        // The last row may exceed the limit.
        Self { bytes: Vec::with_capacity(bytes + 512), ..Self::default() }
    }

    /// The total size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// The bytes of all rows.
    #[cfg(test)]
    pub(super) fn text(&self) -> &[u8] {
        &self.bytes
    }

    /// Whether there is none.
    pub(super) fn is_empty(&self) -> bool {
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

    /// Appends `msg` at `seq`, after all other rows, with the timestamp `ms` instead of its own.
    pub(super) fn push(&mut self, seq: Index, msg: &Message, ms: Option<u64>) {
        if self.len.is_multiple_of(RESTART_EVERY) {
            // Fits: blocks are sealed long before 4 GiB.
            self.restarts.push(self.bytes.len() as u32);
            (self.last, self.last_ms, self.term) = (0, 0, None);
            self.room_id.clear();
        }
        if self.len == 0 {
            self.first = seq;
        }
        self.len += 1;
        let form_at = self.bytes.len();
        self.bytes.push(0);
        put_number(&mut self.bytes, seq.wrapping_sub(self.last));
        self.last = seq;
        let form = match (&msg.session, ms) {
            (Some(session), Some(ms)) if self.fits(seq, msg) => self.push_chat(msg, session, ms),
            _ => self.push_json(seq, msg, ms),
        };
        self.bytes[form_at] = form;
    }

    /// Whether `msg` can be stored in the compact form.
    fn fits(&self, seq: Index, msg: &Message) -> bool {
        let is_chat = match (msg.message_type, &msg.content) {
            (MessageType::Chat, Content::Text(_)) => true,
            (MessageType::Delete, content) => content.is_empty(),
            _ => false,
        };
        let has_more = msg.origin.is_some() || msg.vector_clock.is_some() || msg.position.is_some();
        let has_lost_its_term = msg.term.is_none() && self.term.is_some();
        is_chat && !has_more && !has_lost_its_term && msg.seq == Some(seq)
    }

    fn push_chat(&mut self, msg: &Message, session: &str, ms: u64) -> u8 {
        let mut form = 0;
        if msg.message_type == MessageType::Delete {
            form |= GONE;
        }
        if let Some(term) = msg.term.as_ref().filter(|term| self.term.as_ref() != Some(*term)) {
            form |= TERM;
            put_number(&mut self.bytes, term.counter);
            put_text(&mut self.bytes, term.leader.as_str());
            self.term = Some(term.clone());
        }
        if msg.room_id != self.room_id {
            form |= ROOM;
            put_text(&mut self.bytes, &msg.room_id);
            self.room_id.clone_from(&msg.room_id);
        }
        put_number(&mut self.bytes, ms.wrapping_sub(self.last_ms));
        self.last_ms = ms;
        let number = number_behind(session, &msg.message_id);
        form |= if number.is_some() { NUMBERED } else { 0 };
        let message_id = number.unwrap_or(&msg.message_id);
        let text = msg.content.text();
        let texts = [session, message_id, &msg.sender_id];
        let length = texts.map(length_of_text).iter().sum::<usize>() + text.len();
        put_number(&mut self.bytes, length as u64);
        for text in texts {
            put_text(&mut self.bytes, text);
        }
        self.bytes.extend_from_slice(text.as_bytes());
        form
    }

    fn push_json(&mut self, seq: Index, msg: &Message, ms: Option<u64>) -> u8 {
        let json = if msg.timestamp == ms && msg.seq == Some(seq) {
            msg.serialize()
        } else {
            Message { timestamp: ms, seq: Some(seq), ..msg.clone() }.serialize()
        };
        let ms = ms.unwrap_or(self.last_ms);
        put_number(&mut self.bytes, ms.wrapping_sub(self.last_ms));
        self.last_ms = ms;
        put_text(&mut self.bytes, &json);
        JSON
    }

    /// The rows of `block`, whose bytes are `text`. They can be [replaced](Self::replace), but no row can be added.
    pub(super) fn of_block(text: &[u8], block: &super::Block) -> Self {
        let (bytes, restarts) = (text.into(), block.restarts.to_vec());
        Self { bytes, restarts, last: block.last, ..Self::default() }
    }

    /// Replaces the row at `seq` by `msg`. Only the rows between the complete rows around it are written again.
    pub(super) fn replace(&mut self, seq: Index, msg: &Message) {
        let at = restart_before(&self.bytes, &self.restarts, seq);
        let Some(start) = self.restarts.get(at).map(|start| *start as usize) else { return };
        let end = self.restarts.get(at + 1).map_or(self.bytes.len(), |end| *end as usize);
        let mut part = Self::default();
        for row in from(&self.bytes[start..end], &[0], 0) {
            // A row that cannot be read keeps its place: the complete rows are found by counting.
            let known = || row.to_message().unwrap_or_else(|| Message::new(MessageType::Noop, ""));
            let msg = if row.seq == seq { msg.clone() } else { known() };
            part.push(row.seq, &msg, msg.timestamp);
        }
        if end == self.bytes.len() {
            (self.last_ms, self.term, self.room_id) = (part.last_ms, part.term, part.room_id);
        }
        for later in &mut self.restarts[at + 1..] {
            *later = (*later as usize - (end - start) + part.bytes.len()) as u32;
        }
        self.bytes = [&self.bytes[..start], &part.bytes, &self.bytes[end..]].concat();
    }

    /// The rows from the index `first` on.
    pub(super) fn iter_from(&self, first: Index) -> impl Iterator<Item = Row<'_>> {
        from(&self.bytes, &self.restarts, first)
    }

    /// Turns the rows into an immutable block.
    pub(super) fn seal(self) -> super::Block {
        let (restarts, text) = (self.restarts.into(), self.bytes.into());
        super::Block { last: self.last, restarts, text, unpacked: None }
    }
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
    /// The timestamp. An entry without one has that of the row before.
    pub(in crate::server) ms: u64,
    form: u8,
    term: Option<(u64, &'a str)>,
    room_id: &'a str,
    body: &'a [u8],
}

impl<'a> Row<'a> {
    /// The session, the message id as it is stored, the sender and the text; `None` for a row that is JSON.
    pub(in crate::server) fn texts(&self) -> Option<[&'a str; 4]> {
        let mut body = (self.form & JSON == 0).then_some(self.body)?;
        let mut next = || text(take_text(&mut body)?);
        Some([next()?, next()?, next()?, text(body)?])
    }

    /// The message with an empty text. Takes the same time for a text of any length.
    pub(in crate::server) fn without_text(mut self) -> Option<Message> {
        if self.form & JSON == 0 {
            let mut text = self.body;
            (0..3).try_for_each(|_| take_text(&mut text).map(drop))?;
            self.body = &self.body[..self.body.len() - text.len()];
        }
        self.to_message()
    }

    /// The message.
    pub(in crate::server) fn to_message(self) -> Option<Message> {
        let Some([session, id, sender_id, text]) = self.texts() else {
            return Message::decode(self.body).ok();
        };
        let mut msg = Message::new(MessageType::Delete, sender_id).in_room(self.room_id);
        let is_numbered = self.form & NUMBERED != 0;
        msg.message_id = if is_numbered { [session, "-", id].concat() } else { id.into() };
        if self.form & GONE == 0 {
            (msg.message_type, msg.content) = (MessageType::Chat, text.into());
        }
        msg.session = Some(session.into());
        msg.seq = Some(self.seq);
        // Terms that were written by this module can be parsed.
        let term =
            self.term.map(|(counter, leader)| Some(Term { counter, leader: leader.parse().ok()? }));
        msg.term = term.flatten();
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
    let blank = Row { seq: 0, ms: 0, form: 0, term: None, room_id: "", body: &[] };
    let mut row = blank;
    let all = (0_usize..).map_while(move |count| {
        let before = if count.is_multiple_of(RESTART_EVERY) { blank } else { row };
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
    if row.form & TERM != 0 {
        let counter = take_number(rest)?;
        row.term = Some((counter, text(take_text(rest)?)?));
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
    let bits = (usize::BITS - text.len().leading_zeros()).max(1);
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
