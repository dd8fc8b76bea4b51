//! The store of the history: immutable blocks of bytes, each found by its hash.
//!
//! ```text
//!   node ── Job: write, read, check, keep only ──▶ queue ──▶ thread `store` ──▶ history/blocks.sqlite
//!        ◀─ Done ────────────────────────────────────────────┘
//! ```
//!
//! Must not know: what a block contains. The chat's state says [which blocks it has](crate::server::chat_state::messages), and so does each
//! snapshot. The store itself is never trusted: a block that is missing, damaged or changed does not have its hash.
//!
//! | part | what it does |
//! |---|---|
//! | [`BlockStore`], [`Job`], [`Done`] | the interface for a node, which must not wait |
//! | [`BlockSource`] | the interface for those that may wait |
//! | [`DiskStore`], [`Database`] | the queue of a server, and its SQLite file |
//! | [`MemoryStore`] | the model for tests and the simulator |
//! | `named` | checks and copies the blocks of a data folder without its server |

use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::domain::checked::MESSAGE_BYTES_LIMIT;
use crate::error::StartError;

mod database;
mod disk;
mod memory;
mod named;

pub use crate::protocol::peer::contents::BlockId;
pub use database::Database;
pub(crate) use database::StoreError;
pub(crate) use disk::DiskStore;
pub use memory::MemoryStore;
pub(super) use named::NamedBlocks;

/// The longest block, compressed or not, in bytes: the longest message, and the rows before it.
pub(crate) const BLOCK_BYTES_MAX: usize = 2 * MESSAGE_BYTES_LIMIT;

impl BlockId {
    fn of(bytes: &[u8]) -> Self {
        let hash = crate::domain::hash::hash_of(&[bytes]);
        Self(std::array::from_fn(|at| hash[at]))
    }
}

impl fmt::Display for BlockId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl Debug for BlockId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A list of ids. Clones share it.
pub type BlockIds = Arc<[BlockId]>;

/// Compressed bytes that are known to have their id. Clones share them.
#[derive(Clone, PartialEq, Eq)]
pub struct Block {
    id: BlockId,
    /// The uncompressed length as four bytes, the least significant first, and a block of LZ4.
    packed: Arc<[u8]>,
}

impl Block {
    /// Compresses `bytes`.
    pub fn new(bytes: &[u8]) -> Self {
        Self {
            id: BlockId::of(bytes),
            packed: lz4_flex::block::compress_prepend_size(bytes).into(),
        }
    }

    /// The block `id`, if that is what `packed` from a disk or from another server contains.
    pub fn checked(id: BlockId, packed: &[u8]) -> Option<Self> {
        (BlockId::of(&unpack(packed)?) == id).then(|| Self { id, packed: packed.into() })
    }

    /// Its id.
    pub fn id(&self) -> BlockId {
        self.id
    }

    /// The bytes as they are stored and sent.
    pub fn packed(&self) -> &[u8] {
        &self.packed
    }

    /// The uncompressed bytes.
    pub fn unpack(&self) -> Vec<u8> {
        // They were unpacked or packed before, and have not left the memory since.
        unpack(&self.packed).expect("a block unpacks")
    }

    /// Whether `other` is a clone of this value, and not only equal to it.
    pub(crate) fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.packed, &other.packed)
    }
}

impl Debug for Block {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "block {} of {} bytes", self.id, self.packed.len())
    }
}

fn unpack(packed: &[u8]) -> Option<Vec<u8>> {
    let (length, rest) = lz4_flex::block::uncompressed_size(packed).ok()?;
    (length <= BLOCK_BYTES_MAX).then(|| lz4_flex::block::decompress(rest, length).ok())?
}

/// What a node asks of its store. Each job is answered by one [`Done`]. Reads may overtake other jobs; otherwise the order is kept.
#[derive(Clone, Debug)]
pub enum Job {
    /// Makes these blocks durable. Replaces damaged copies.
    Write(Vec<Block>),
    /// Reads the first of these blocks, and further ones while the answer has less than this many bytes.
    Read(Vec<BlockId>, usize),
    /// Finds out which of these blocks are missing, without reading any.
    Check(Vec<BlockIds>),
    /// Removes all other blocks, so that no file has any of their bytes.
    KeepOnly(Vec<BlockIds>),
}

/// The answer to a [`Job`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Done {
    /// The blocks that are durable now, or why none of them may be.
    Written(Result<Vec<Block>, String>),
    /// The blocks that were read, in the order of the request; `None` for one that is missing, damaged or [unreadable](BlockStore::has_failed).
    Read(Vec<(BlockId, Option<Block>)>),
    /// The blocks that are missing.
    Checked(Vec<BlockId>),
    /// The other blocks are removed, or why some of them are not.
    Removed(Result<(), String>),
}

/// The store as a node sees it. The functions are called under the node's lock, and only use a queue.
pub trait BlockStore: Debug {
    /// Queues `job`.
    fn submit(&self, job: Job);

    /// Takes the next answer. The node asks whenever it settles, so it needs a step when there is one.
    fn take_done(&self) -> Option<Done>;

    /// The same blocks for callers that may wait.
    fn source(&self) -> Arc<dyn BlockSource>;

    /// Whether a job has met an error of the system since the start. A block that was reported as missing may then be there, and sound.
    fn has_failed(&self) -> bool {
        false
    }
}

/// Reads blocks, and waits for the disk. Not for use under the node's lock.
pub trait BlockSource: Debug + Send + Sync {
    /// The block `id`; `None` if it is missing or damaged.
    fn get(&self, id: BlockId) -> Option<Block>;

    /// The same, with an error for the operator.
    fn require(&self, id: BlockId) -> Result<Block, StartError> {
        let lost = || format!("the block {id} of the history is missing or damaged");
        self.get(id).ok_or_else(|| StartError::Other(lost()))
    }
}

/// Answers a [`Job::Read`] with what `get` finds.
fn read(ids: &[BlockId], bytes_max: usize, mut get: impl FnMut(BlockId) -> Option<Block>) -> Done {
    let mut bytes = 0;
    let found = ids.iter().map_while(|id| {
        let block = (bytes < bytes_max.max(1)).then(|| get(*id))?;
        bytes += block.as_ref().map_or(0, |block| block.packed.len());
        Some((*id, block))
    });
    Done::Read(found.collect())
}

/// The ids in any of `lists`, each once, in ascending order.
pub(crate) fn union(lists: &[BlockIds]) -> Vec<BlockId> {
    let mut all = lists.concat();
    all.sort();
    all.dedup();
    all
}

#[cfg(test)]
mod tests;
