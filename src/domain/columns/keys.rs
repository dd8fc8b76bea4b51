//! An index from message keys to messages. The hash table stores only row numbers; the hashes are in a list beside it.
//!
//! A large table is divided into [`SHARDS`], which grow one at a time. Growing a single table for ten million messages would block the node
//! for half a second.

use std::hash::{BuildHasher, RandomState};
use std::mem;
use std::sync::LazyLock;

use hashbrown::HashTable;

/// Above this many keys the table is divided into [`SHARDS`]; small rooms do without them.
const UNSHARDED_MAX: usize = 16_384;
/// How many shards a large table has.
const SHARDS: usize = 256;

/// The random key of all hashes, drawn once per process. Users choose their message ids. If they knew the key, they could choose 100,000
/// ids with the same hash, and every start would be slow. So hashes must never leave the process.
static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// The hash of the message id `id` of `owner`, a session or a user.
pub(crate) fn hash_of(owner: &str, id: &str) -> u64 {
    KEY.hash_one((owner, id))
}

/// A hash table of row numbers; see the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct Keys {
    /// One, or [`SHARDS`]; none while it is empty.
    shards: Vec<HashTable<u32>>,
    len: usize,
}

impl Keys {
    /// How many rows it holds.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Finds the row with `hash` for which `is_it` holds; `hashes` has the hash of each row.
    pub(crate) fn find(
        &self,
        hash: u64,
        hashes: &[u64],
        is_it: impl Fn(usize) -> bool,
    ) -> Option<usize> {
        let is_it = |place: &u32| hashes[*place as usize] == hash && is_it(*place as usize);
        let shard = self.shards.get(shard_of(hash, self.shards.len()))?;
        shard.find(hash, is_it).map(|place| *place as usize)
    }

    /// Adds the row `place`, whose hash is in `hashes`.
    pub(crate) fn insert(&mut self, place: u32, hashes: &[u64]) {
        if self.shards.is_empty() {
            self.shards = vec![HashTable::new()];
        } else if self.len == UNSHARDED_MAX && self.shards.len() == 1 {
            let before = mem::replace(&mut self.shards, vec![HashTable::new(); SHARDS]);
            before.iter().flatten().for_each(|place| self.put(*place, hashes));
        }
        self.put(place, hashes);
        self.len += 1;
    }

    fn put(&mut self, place: u32, hashes: &[u64]) {
        let hash_at = |place: &u32| hashes[*place as usize];
        let hash = hash_at(&place);
        let at = shard_of(hash, self.shards.len());
        self.shards[at].insert_unique(hash, place, hash_at);
    }
}

/// A table uses the lowest and the highest bits of a hash; the bits between choose the shard.
fn shard_of(hash: u64, shards: usize) -> usize {
    if shards == SHARDS { (hash >> 40) as usize % SHARDS } else { 0 }
}

#[cfg(test)]
mod tests {
    use std::hash::{BuildHasherDefault, DefaultHasher};

    use super::*;

    #[test]
    fn what_was_inserted_is_found_and_nothing_else() {
        let mut rng = fastrand::Rng::with_seed(1);
        let hashes: Vec<u64> = (0..50_000).map(|_| rng.u64(..)).collect();
        let mut keys = Keys::default();
        assert_eq!(keys.find(1, &hashes, |_| true), None);
        for place in 0..hashes.len() {
            assert_eq!(keys.find(hashes[place], &hashes, |_| true), None);
            keys.insert(place as u32, &hashes);
            assert_eq!(keys.len(), place + 1);
        }
        for (place, hash) in hashes.iter().enumerate() {
            assert_eq!(keys.find(*hash, &hashes, |_| true), Some(place));
        }
    }

    #[test]
    fn nobody_can_choose_ids_of_one_hash() {
        let of_known_key = BuildHasherDefault::<DefaultHasher>::default().hash_one(("s", "s-1"));
        assert_ne!(hash_of("s", "s-1"), of_known_key);
        assert_eq!(hash_of("s", "s-1"), hash_of("s", "s-1"));
    }

    #[test]
    fn places_of_one_hash_are_told_apart_by_who_asks() {
        let hashes = [7, 7, 7 + (1 << 40)];
        let mut keys = Keys::default();
        (0..3).for_each(|place| keys.insert(place, &hashes));
        assert_eq!(keys.find(7, &hashes, |place| place == 1), Some(1));
        assert_eq!(keys.find(7, &hashes, |place| place == 2), None);
        assert_eq!(keys.find(7 + (1 << 40), &hashes, |_| true), Some(2));
    }
}
