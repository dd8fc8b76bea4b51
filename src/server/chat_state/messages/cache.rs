//! The blocks that were read lately, uncompressed, and those that readers wait for.
//!
//! ```text
//!   request ── get ──▶ Miss: the block is wanted ──▶ the engine has the store read it ──▶ put ──▶ the request is handled again
//! ```
//!
//! The cache is no part of the replicated state. A block is found by its hash, so copies of a state can share it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use super::Details;
use crate::server::chat_state::store::{Miss, Read};
use crate::server::packed::Rows;
use crate::storage::history::{Block, BlockId, BlockSource};

/// The default size of all blocks in the cache, in bytes. Most requests need much less.
pub(crate) const CACHE_BYTES: usize = 8 << 20;
/// So many blocks stay whatever their size, because a request may need several.
pub(crate) const BLOCKS_LEAST: usize = 8;
/// The most blocks, however small. That bounds the search for the oldest one.
const BLOCKS_MOST: usize = 4096;
/// The most bytes while the cache is [stretched](Cache::stretch).
const STRETCHED_BYTES: usize = 8 * CACHE_BYTES;
/// Details of this many bytes are worth keeping parsed.
const LONG_DETAILS_BYTES: usize = 512;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Cache {
    /// The last long details that were read, and their bytes. A reply or a vote reads those of its target several times. A leaf in the order of locks.
    details: Mutex<(Vec<u8>, Details)>,
    /// A leaf in the order of locks. Readers have only a shared reference to the state.
    inner: Mutex<Inner>,
    /// Whether a block may be wanted. Each step asks.
    has_wanted: AtomicBool,
}

#[derive(Debug, Default)]
struct Inner {
    /// With the value of `uses` at the last use of each.
    blocks: BTreeMap<BlockId, (u64, Arc<Rows>)>,
    uses: u64,
    bytes: usize,
    /// `None`: [`CACHE_BYTES`].
    bytes_max: Option<usize>,
    is_stretched: bool,
    wanted: BTreeSet<BlockId>,
    /// The blocks that the next entry needs. They stay, however many they are.
    pinned: BTreeSet<BlockId>,
    source: Option<Arc<dyn BlockSource>>,
    /// The last block that the source could not read.
    unreadable: Option<BlockId>,
}

impl Cache {
    /// Sets where callers that [may wait](Self::patiently) read blocks.
    pub(crate) fn set_source(&self, source: Arc<dyn BlockSource>) {
        self.inner.lock().source = Some(source);
    }

    /// Sets the size of all blocks, in bytes.
    pub(crate) fn set_bytes_max(&self, bytes: usize) {
        self.inner.lock().bytes_max = Some(bytes);
    }

    /// Lets the cache exceed its size, or ends that. Otherwise the last blocks of a large request would displace its first ones for ever.
    pub(crate) fn stretch(&self, is_stretched: bool) {
        let mut inner = self.inner.lock();
        inner.is_stretched = is_stretched;
        inner.shrink();
    }

    /// The details that a row has as `bytes`.
    pub(super) fn details(&self, bytes: &[u8]) -> Details {
        if bytes.len() < LONG_DETAILS_BYTES {
            return Details::of_bytes(bytes);
        }
        let mut last = self.details.lock();
        if last.0 != bytes {
            *last = (bytes.into(), Details::of_bytes(bytes));
        }
        last.1.clone()
    }

    /// The rows of the block `id`, if they are here.
    pub(super) fn peek(&self, id: BlockId) -> Option<Arc<Rows>> {
        let Inner { blocks, uses, .. } = &mut *self.inner.lock();
        let (used, rows) = blocks.get_mut(&id)?;
        *uses += 1;
        *used = *uses;
        Some(rows.clone())
    }

    /// The same; the block is wanted otherwise.
    pub(super) fn get(&self, id: BlockId) -> Read<Arc<Rows>> {
        self.peek(id).ok_or_else(|| {
            self.inner.lock().wanted.insert(id);
            self.has_wanted.store(true, Ordering::Relaxed);
            Miss(id)
        })
    }

    /// Takes the ids of the blocks that were missed since the last call.
    pub(crate) fn take_wanted(&self) -> BTreeSet<BlockId> {
        if !self.has_wanted.load(Ordering::Relaxed) {
            return BTreeSet::new();
        }
        self.has_wanted.store(false, Ordering::Relaxed);
        std::mem::take(&mut self.inner.lock().wanted)
    }

    /// Adds `block` in place of those that were not used for the longest time. Returns its rows.
    pub(in crate::server) fn put(&self, block: &Block) -> Arc<Rows> {
        let rows = Arc::new(Rows::of_bytes(block.unpack()));
        let inner = &mut *self.inner.lock();
        inner.wanted.remove(&block.id());
        inner.uses += 1;
        if inner.blocks.insert(block.id(), (inner.uses, rows.clone())).is_none() {
            inner.bytes += rows.bytes();
        }
        inner.shrink();
        rows
    }

    /// Keeps the blocks `ids` from now on, instead of the former ones.
    pub(super) fn pin(&self, ids: BTreeSet<BlockId>) {
        let mut inner = self.inner.lock();
        inner.pinned = ids;
        inner.shrink();
    }

    /// Repeats `read` until it misses no block, and waits for the disk meanwhile. Fails if a block cannot be read. A server never calls
    /// this with a missing block while it holds the node's lock.
    pub(crate) fn patiently<T>(&self, mut read: impl FnMut() -> Read<T>) -> Read<T> {
        loop {
            let Miss(id) = match read() {
                Err(miss) => miss,
                found => return found,
            };
            let source = self.inner.lock().source.clone();
            let Some(block) = source.and_then(|source| source.get(id)) else {
                self.inner.lock().unreadable = Some(id);
                return Err(Miss(id));
            };
            self.put(&block);
        }
    }

    /// The last block for which [`patiently`](Self::patiently) has failed.
    pub(crate) fn unreadable(&self) -> Option<BlockId> {
        self.inner.lock().unreadable
    }
}

impl Inner {
    fn shrink(&mut self) {
        let usual = self.bytes_max.unwrap_or(CACHE_BYTES);
        let bytes_max = if self.is_stretched { STRETCHED_BYTES } else { usual };
        while (self.bytes > bytes_max || self.blocks.len() > BLOCKS_MOST)
            && self.blocks.len() > BLOCKS_LEAST + self.pinned.len()
        {
            let free = self.blocks.iter().filter(|(id, _)| !self.pinned.contains(id));
            let oldest = free.min_by_key(|(_, (used, _))| *used).map(|(id, _)| *id);
            let Some((_, rows)) = oldest.and_then(|id| self.blocks.remove(&id)) else { return };
            self.bytes -= rows.bytes();
        }
    }
}
