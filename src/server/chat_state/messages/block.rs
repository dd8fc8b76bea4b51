//! Consecutive entries of a room: their rows, and the numbers that answer most questions without the rows.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Details, Item};
use crate::domain::Index;
use crate::domain::columns::keys::hash_of;
use crate::protocol::Message;
use crate::server::packed::{Row, Rows};
use crate::storage::history::{self, BlockId};

/// How often rows may be in memory: in the room, in the copy of the state that is being saved, and in two snapshots.
const COPIES: usize = 4;
/// An escaped character takes up to six bytes in each of two snapshots. These may not compress, even if the rows do.
const ESCAPE_BYTES: u64 = 12;
/// The memory of a block without its rows, with its copies, in bytes.
const HEAD_BYTES: u64 = 400;

/// The entry that `row` is. A tombstone names its deletion, and a deletion or a change its target.
pub(super) fn entry_of(row: &Row) -> Item {
    match row.link {
        None => Item::Message(row.seq),
        Some(of) if row.is_bare() && Details::are_empty(row.details) => {
            Item::Deletion { seq: row.seq, of }
        }
        Some(of) if row.is_bare() => Item::Change { seq: row.seq, of },
        Some(by) => Item::Tombstone { seq: row.seq, by },
    }
}

/// How much some entries are. Wraps around, because a snapshot may claim any number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Amount {
    pub(super) messages: u64,
    pub(super) tombstones: u64,
    pub(super) deletions: u64,
    pub(super) changes: u64,
    /// The messages that never count as unread.
    pub(super) quiet: u64,
    pub(super) text_bytes: u64,
    /// The most memory that they need, in bytes.
    pub(super) memory_bytes: u64,
    /// The size of the blocks among them that the store does not have yet, in bytes.
    pub(super) unsaved_bytes: u64,
    /// The size of the tails among them, in bytes.
    pub(super) tail_bytes: u64,
    /// The entries that are in memory, and so have a line in a snapshot.
    pub(super) in_memory: u64,
    pub(super) blocks: u64,
    /// The rooms that have discarded entries.
    pub(super) shortened: u64,
}

impl Amount {
    pub(super) fn plus(self, other: Self) -> Self {
        self.zip(other, u64::wrapping_add)
    }

    pub(super) fn minus(self, other: Self) -> Self {
        self.zip(other, u64::wrapping_sub)
    }

    fn zip(self, other: Self, join: fn(u64, u64) -> u64) -> Self {
        Self {
            messages: join(self.messages, other.messages),
            tombstones: join(self.tombstones, other.tombstones),
            deletions: join(self.deletions, other.deletions),
            changes: join(self.changes, other.changes),
            quiet: join(self.quiet, other.quiet),
            text_bytes: join(self.text_bytes, other.text_bytes),
            memory_bytes: join(self.memory_bytes, other.memory_bytes),
            unsaved_bytes: join(self.unsaved_bytes, other.unsaved_bytes),
            tail_bytes: join(self.tail_bytes, other.tail_bytes),
            in_memory: join(self.in_memory, other.in_memory),
            blocks: join(self.blocks, other.blocks),
            shortened: join(self.shortened, other.shortened),
        }
    }

    /// A reaction leaves a change, unless it came with an imported message, which is quiet.
    pub(super) fn may_have_reactions(self) -> bool {
        self.changes > 0 || self.quiet > 0
    }

    pub(super) fn entries(self) -> u64 {
        self.messages + self.tombstones + self.deletions + self.changes
    }
}

/// The numbers of consecutive entries. A snapshot has one for each block in the store, so the names are short there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(in crate::server::chat_state) struct Head {
    /// The indexes of the first and the last entry; 0 if there is none.
    pub(super) first: Index,
    pub(super) last: Index,
    #[serde(rename = "said")]
    pub(super) messages: u32,
    #[serde(rename = "gone", skip_serializing_if = "is_zero")]
    pub(super) tombstones: u32,
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) deletions: u32,
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) changes: u32,
    #[serde(skip_serializing_if = "is_zero")]
    quiet: u32,
    /// Those of the quiet messages that [count as replies](Details::counts_as_reply).
    #[serde(skip_serializing_if = "is_zero")]
    replies: u32,
    #[serde(rename = "bytes")]
    text_bytes: u32,
    /// The least and the greatest time of the messages and tombstones, in milliseconds since 1970.
    pub(super) ms: (u64, u64),
    /// The least target of the deletions and changes, and the index of the last one; 0 if there is none.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) first_deleted: Index,
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) last_deletion: Index,
}

fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}

impl Head {
    /// Whether there is a message or a tombstone.
    pub(super) fn has_times(&self) -> bool {
        self.messages > 0 || self.tombstones > 0
    }

    /// Whether all its messages [count as replies](Details::counts_as_reply), and none was deleted.
    pub(super) fn has_only_replies(&self) -> bool {
        self.replies == self.messages && self.tombstones == 0
    }

    /// The number of imported messages. It includes the replies from before the rules of 0.10.
    pub(super) fn imported(&self) -> u64 {
        self.quiet.saturating_sub(self.replies).into()
    }

    /// Whether discarding the entries up to `seq` discards one of these.
    pub(super) fn loses(&self, seq: Index) -> bool {
        (1..=seq).contains(&self.first) || (1..=seq).contains(&self.first_deleted)
    }

    pub(super) fn amount(&self) -> Amount {
        Amount {
            messages: self.messages.into(),
            tombstones: self.tombstones.into(),
            deletions: self.deletions.into(),
            changes: self.changes.into(),
            quiet: self.quiet.into(),
            text_bytes: self.text_bytes.into(),
            ..Amount::default()
        }
    }

    pub(super) fn add(&mut self, entry: Item, ms: u64, text: &str, details: &[u8]) {
        self.last = entry.seq();
        if self.first == 0 {
            self.first = self.last;
        }
        if let Item::Deletion { seq, of } | Item::Change { seq, of } = entry {
            self.first_deleted =
                if self.last_deletion == 0 { of } else { of.min(self.first_deleted) };
            self.last_deletion = seq;
            *(if Details::are_empty(details) { &mut self.deletions } else { &mut self.changes }) +=
                1;
            return;
        }
        self.ms = if self.has_times() { (self.ms.0.min(ms), self.ms.1.max(ms)) } else { (ms, ms) };
        let is_message = matches!(entry, Item::Message(_));
        self.messages += u32::from(is_message);
        self.quiet += u32::from(is_message && Details::are_quiet(details));
        self.replies += u32::from(is_message && Details::are_of_reply(details));
        self.tombstones += u32::from(!is_message);
        // Fits: a block is much shorter than 4 GiB.
        self.text_bytes += text.len() as u32;
    }
}

/// Entries that are being collected. Copies share the rows.
#[derive(Clone, Debug, Default)]
pub(super) struct Part {
    pub(super) head: Head,
    pub(super) rows: Arc<Rows>,
    /// The number of characters in the texts that JSON escapes.
    escapes: u64,
}

impl Part {
    /// Appends `entry`, with its message or tombstone and the time of that.
    pub(super) fn push(
        &mut self,
        entry: Item,
        msg: Option<(&Message, Option<u64>)>,
        details: &Details,
    ) {
        let (rows, details) = (Arc::make_mut(&mut self.rows), &*details.to_bytes());
        match (entry, msg) {
            (Item::Message(seq), Some((msg, ms))) => rows.push(seq, msg, ms, (None, details)),
            (Item::Tombstone { seq, by }, Some((msg, ms))) => {
                rows.push(seq, msg, ms, (Some(by), details));
            }
            (Item::Deletion { seq, of } | Item::Change { seq, of }, _) => {
                rows.push_link(seq, of, details);
            }
            (_, None) => return,
        }
        let (text, ms) = msg.map_or(("", None), |(msg, ms)| (msg.content.text(), ms));
        self.count(entry, ms.unwrap_or(0), text, details);
    }

    /// Appends a copy of `row`.
    pub(super) fn push_row(&mut self, row: Row) {
        Arc::make_mut(&mut self.rows).push_row(row);
        self.count(entry_of(&row), row.ms, &row.said().unwrap_or_default().1, row.details);
    }

    fn count(&mut self, entry: Item, ms: u64, text: &str, details: &[u8]) {
        self.head.add(entry, ms, text, details);
        let escaped = text.bytes().filter(|byte| matches!(byte, ..b' ' | b'"' | b'\\'));
        self.escapes += escaped.count() as u64;
    }

    pub(super) fn amount(&self) -> Amount {
        let (amount, bytes) = (self.head.amount(), self.rows.bytes());
        let (memory_bytes, in_memory) = (self.memory_with(bytes), amount.entries());
        Amount { memory_bytes, tail_bytes: bytes as u64, in_memory, ..amount }
    }

    /// The most memory that these entries need, if their rows take `bytes`.
    fn memory_with(&self, bytes: usize) -> u64 {
        (COPIES * bytes) as u64 + self.escapes * ESCAPE_BYTES
    }

    /// Compresses the entries. A block that `is_shared` is the same on all servers, and goes to the store.
    pub(super) fn seal(self, is_shared: bool) -> Block {
        let packed = history::Block::new(self.rows.text());
        let keys = (!is_shared).then(|| {
            let messages = self.rows.iter_from(0).filter_map(Row::without_text);
            messages.map(|msg| key_of(&msg.sender_id, &msg.message_id)).collect::<Box<_>>()
        });
        let key_bytes = keys.as_deref().map_or(0, size_of_val);
        let memory_bytes = self.memory_with(packed.packed().len() + key_bytes);
        let id = packed.id();
        Block { head: self.head, id, kept: Some(Arc::new(Kept { packed, keys, memory_bytes })) }
    }
}

/// A short hash of a message's sender and id.
fn key_of(user: &str, message_id: &str) -> u32 {
    hash_of(user, message_id) as u32
}

/// Entries that are compressed. A change makes another block.
#[derive(Clone, Debug)]
pub(super) struct Block {
    pub(super) head: Head,
    pub(super) id: BlockId,
    /// `None` if the rows are only in the store.
    kept: Option<Arc<Kept>>,
}

/// The rows of a block that is in memory.
#[derive(Debug)]
struct Kept {
    packed: history::Block,
    /// The [keys](key_of) of its messages, if it is this server's own. Applying a DELETE may look for an id in all such blocks.
    keys: Option<Box<[u32]>>,
    memory_bytes: u64,
}

impl Block {
    /// A block in the store.
    pub(super) fn saved(head: Head, id: BlockId) -> Self {
        Self { head, id, kept: None }
    }

    /// The rows, if they are in memory.
    pub(super) fn packed(&self) -> Option<&history::Block> {
        self.kept.as_ref().map(|kept| &kept.packed)
    }

    /// Whether all servers have this block. Otherwise its room is not converted yet, and other servers may have cut it elsewhere.
    pub(super) fn is_shared(&self) -> bool {
        self.kept.as_ref().is_none_or(|kept| kept.keys.is_none())
    }

    /// The rows, if they wait for the store.
    pub(super) fn unsaved(&self) -> Option<&history::Block> {
        self.packed().filter(|_| self.is_shared())
    }

    /// Whether the block is not shared, and may have a message of `user` with this id.
    pub(super) fn may_have(&self, user: &str, message_id: &str) -> bool {
        let keys = self.kept.as_ref().and_then(|kept| kept.keys.as_ref());
        keys.is_some_and(|keys| keys.contains(&key_of(user, message_id)))
    }

    pub(super) fn amount(&self) -> Amount {
        let memory_bytes = HEAD_BYTES + self.kept.as_ref().map_or(0, |kept| kept.memory_bytes);
        let unsaved_bytes = self.unsaved().map_or(0, |block| block.packed().len() as u64);
        let in_memory = self.kept.as_ref().map_or(0, |_| self.head.amount().entries());
        Amount { memory_bytes, unsaved_bytes, in_memory, blocks: 1, ..self.head.amount() }
    }
}
