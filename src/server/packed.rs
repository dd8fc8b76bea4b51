//! Compact storage for log entries that are seldom read. The [`Rows`] also hold the messages of each room.
//!
//! ```text
//!   Rows    ▸12 lobby alice 5f1c-1 hello│13 bob 77aa-9 hi│ … │▸44 lobby …│ …      ▸ every 32nd row is complete,
//!           └───────────────────────── 64 KiB ─────────────────────────┘        the others only store differences
//!   seal()    ▼
//!   Block   the same bytes         ── pack() ──▶     Block   compressed (LZ4), decompressed for reading
//! ```
//!
//! As an `Arc<Message>`, a message takes seven allocations, and many times the memory of a short text. As a row it
//! takes little more than its text, and less once it is compressed.
//!
//! To find a row by its index, at most 31 rows are skipped after the last ▸ before it. A CHAT has a compact form, also
//! after its deletion; any other entry is stored as JSON.
//!
//! Blocks are immutable and shared: to copy a log means to copy a pointer per block. A compressed block is
//! decompressed as a whole to read from it. A [`Reader`] caches the last one, for sequential reads.
//!
//! A text that is longer than a block gets its own one, which is not compressed above 80 KiB. So it costs nothing to read other rows, or
//! to read who sent it.

use std::collections::VecDeque;
use std::sync::Arc;

pub(super) use rows::{Row, Rows};

use crate::domain::Index;
use crate::protocol::Message;

mod rows;

/// Rows are sealed into a block at this size, in bytes: as far back as LZ4 looks for repeats.
const BLOCK_BYTES: usize = 64 * 1024;

/// An immutable block of rows; see the module.
#[derive(Debug)]
struct Block {
    /// The index of the last row.
    last: Index,
    /// The offsets of the complete rows.
    restarts: Box<[u32]>,
    text: Box<[u8]>,
    /// If `text` is compressed, its length before that.
    unpacked: Option<usize>,
}

impl Block {
    fn is_packed(&self) -> bool {
        self.unpacked.is_some()
    }

    /// Its size in memory, in bytes.
    fn bytes(&self) -> usize {
        self.text.len()
    }

    /// Returns the block compressed; `None` if it is already, or has a long text.
    fn pack(&self) -> Option<Self> {
        let is_long = self.restarts.len() == 1 && self.bytes() > BLOCK_BYTES + BLOCK_BYTES / 4;
        if self.is_packed() || is_long {
            return None;
        }
        let text = lz4_flex::block::compress(&self.text).into_boxed_slice();
        let (last, restarts) = (self.last, self.restarts.clone());
        Some(Self { last, restarts, text, unpacked: Some(self.bytes()) })
    }
}

/// Caches the last decompressed block.
#[derive(Clone, Debug, Default)]
pub(super) struct Reader(Option<(Arc<Block>, Arc<[u8]>)>);

impl Reader {
    /// The rows of `block`, from the index `first` on.
    fn rows_from<'a>(
        &'a mut self,
        block: &'a Arc<Block>,
        first: Index,
    ) -> impl Iterator<Item = Row<'a>> {
        rows::from(self.text_of(block), &block.restarts, first)
    }

    fn text_of<'a>(&'a mut self, block: &'a Arc<Block>) -> &'a [u8] {
        let Some(length) = block.unpacked else { return &block.text };
        if self.0.as_ref().is_none_or(|(here, _)| !Arc::ptr_eq(here, block)) {
            // The data has not left memory since it was compressed.
            let text = lz4_flex::block::decompress(&block.text, length).expect("a block unpacks");
            self.0 = Some((block.clone(), text.into()));
        }
        self.0.as_ref().map_or(&[], |(_, text)| text)
    }
}

/// Entries in index order. New ones are appended at the end, old ones are removed from the front. A copy shares them.
#[derive(Clone, Debug, Default)]
pub(super) struct Packed {
    blocks: VecDeque<Arc<Block>>,
    /// The rows that are not sealed yet. Copied on write while a copy of this value exists.
    tail: Arc<Rows>,
    /// Rows up to this index are removed. The first block may still contain some of them.
    forgotten: Index,
}

impl Packed {
    /// Appends `msg` at `seq`, after all other rows, with the timestamp `ms` instead of its own.
    ///
    /// The newest block stays uncompressed, because the latest messages are read most. The one before it is compressed.
    pub(super) fn push(&mut self, seq: Index, msg: &Message, ms: Option<u64>) {
        if msg.content.text().len() > BLOCK_BYTES && !self.tail.is_empty() {
            self.seal_tail();
        }
        let tail = Arc::make_mut(&mut self.tail);
        tail.push(seq, msg, ms, (None, &[]));
        if tail.bytes() >= BLOCK_BYTES {
            self.seal_tail();
        }
    }

    fn seal_tail(&mut self) {
        let tail = Arc::make_mut(&mut self.tail);
        // Reserve memory for a full block: the next one will need as much.
        let full = std::mem::replace(tail, Rows::with_room_for(BLOCK_BYTES));
        if let Some(before) = self.blocks.back_mut()
            && let Some(packed) = before.pack()
        {
            *before = Arc::new(packed);
        }
        self.blocks.push_back(Arc::new(full.seal()));
    }

    /// The row at `seq`.
    pub(super) fn get<'a>(&'a self, seq: Index, reader: &'a mut Reader) -> Option<Row<'a>> {
        if seq <= self.forgotten {
            return None;
        }
        if self.tail.is_from(seq) {
            return self.tail.iter_from(seq).next().filter(|row| row.seq == seq);
        }
        let block = self.blocks.get(self.block_of(seq))?;
        reader.rows_from(block, seq).next().filter(|row| row.seq == seq)
    }

    /// The position of the block with the index `seq`, or of the next one.
    fn block_of(&self, seq: Index) -> usize {
        self.blocks.partition_point(|block| block.last < seq)
    }

    /// Calls `visit` for the rows from the index `first` on, in order, until it returns false.
    pub(super) fn visit_from(&self, first: Index, mut visit: impl FnMut(Row) -> bool) {
        let first = first.max(self.forgotten + 1);
        let mut reader = Reader::default();
        for block in self.blocks.range(self.block_of(first)..) {
            if !reader.rows_from(block, first).all(&mut visit) {
                return;
            }
        }
        self.tail.iter_from(first).all(visit);
    }

    /// Removes the rows after `seq`.
    pub(super) fn cut_after(&mut self, seq: Index) {
        if self.tail.is_from(seq + 1) {
            self.tail = Arc::new(copy_up_to(self.tail.iter_from(0), seq));
            return;
        }
        self.blocks.truncate(self.block_of(seq + 1) + 1);
        if let Some(cut) = self.blocks.pop_back_if(|block| block.last > seq) {
            self.tail = Arc::new(copy_up_to(Reader::default().rows_from(&cut, 0), seq));
        }
    }

    /// Removes the rows up to `seq`.
    pub(super) fn forget_up_to(&mut self, seq: Index) {
        self.forgotten = self.forgotten.max(seq);
        while self.blocks.pop_front_if(|block| block.last <= seq).is_some() {}
        if self.tail.last() <= seq && !self.tail.is_empty() {
            self.tail = Arc::default();
        }
    }
}

/// A copy of the `rows` up to `seq`.
fn copy_up_to<'a>(rows: impl Iterator<Item = Row<'a>>, seq: Index) -> Rows {
    let mut copy = Rows::default();
    rows.filter(|row| row.seq <= seq).for_each(|row| copy.push_row(row));
    copy
}

#[cfg(test)]
mod tests;
