//! Keeps the posts of an export in a temporary file, and returns them in the order of their times.
//!
//! So the servers get nothing before all of the export was read, and their indexes ascend with the original times.
//!
//! Price: the file, which has no name and is about as long as the texts, and 36 bytes of memory for each post.

use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::FileExt;

use super::records::Post;
use crate::protocol::content::import::PostKey;

/// Where a post is in the file.
#[derive(Clone, Copy, Debug)]
struct Slot {
    time_ms: u64,
    offset: u64,
    /// The hash of its room and its id.
    id: u64,
    length: u32,
    /// The number of its room, until the posts are sorted; then its rank among that room's posts of the same time.
    rank: u32,
}

/// The posts that were added.
pub(super) struct Spool {
    file: BufWriter<File>,
    length: u64,
    slots: Vec<Slot>,
}

/// The same by their times.
pub(super) struct Sorted {
    file: File,
    slots: Vec<Slot>,
    /// The positions of the slots, by their ids.
    by_id: Vec<u32>,
    /// The number of posts that were dropped because an earlier one has their id.
    pub(super) repeated: u64,
}

fn hash_of(room: &str, id: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    (room, id).hash(&mut hasher);
    hasher.finish()
}

impl Spool {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self { file: BufWriter::new(tempfile::tempfile()?), length: 0, slots: Vec::new() })
    }

    /// Adds `post`, whose room has this `number`.
    pub(super) fn add(&mut self, post: &Post, number: u32) -> io::Result<()> {
        let json = serde_json::to_vec(post)?;
        let length = u32::try_from(json.len()).map_err(io::Error::other)?;
        self.file.write_all(&json)?;
        let id = hash_of(&post.room, &post.id);
        self.slots.push(Slot {
            time_ms: post.time_ms,
            offset: self.length,
            id,
            length,
            rank: number,
        });
        self.length += u64::from(length);
        Ok(())
    }

    pub(super) fn sort(self) -> io::Result<Sorted> {
        let (file, mut slots) = (self.file.into_inner()?, self.slots);
        let all = slots.len();
        slots.sort_unstable_by_key(|slot| (slot.id, slot.offset));
        slots.dedup_by_key(|slot| slot.id);
        slots.sort_unstable_by_key(|slot| (slot.time_ms, slot.rank, slot.offset));
        for same in slots.chunk_by_mut(|a, b| (a.time_ms, a.rank) == (b.time_ms, b.rank)) {
            same.iter_mut().zip(0..).for_each(|(slot, rank)| slot.rank = rank);
        }
        let count = u32::try_from(slots.len()).map_err(io::Error::other)?;
        let mut by_id: Vec<u32> = (0..count).collect();
        by_id.sort_unstable_by_key(|at| slots[*at as usize].id);
        Ok(Sorted { file, repeated: (all - slots.len()) as u64, slots, by_id })
    }
}

impl Slot {
    fn key(&self) -> PostKey {
        PostKey(self.time_ms, self.rank, 0)
    }
}

impl Sorted {
    pub(super) fn len(&self) -> usize {
        self.slots.len()
    }

    /// All posts, each with the key of its first part.
    pub(super) fn posts(&self) -> impl Iterator<Item = io::Result<(PostKey, Post)>> {
        self.slots.iter().map(|slot| {
            let mut json = vec![0; slot.length as usize];
            self.file.read_exact_at(&mut json, slot.offset)?;
            Ok((slot.key(), serde_json::from_slice(&json)?))
        })
    }

    /// The key of the post `id` in `room`.
    pub(super) fn key_of(&self, room: &str, id: &str) -> Option<PostKey> {
        let slot = |at: &u32| &self.slots[*at as usize];
        let found = self.by_id.binary_search_by_key(&hash_of(room, id), |at| slot(at).id).ok()?;
        Some(slot(&self.by_id[found]).key())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn posts_come_by_time_and_once() {
        let mut spool = Spool::new().unwrap();
        for (room, id, time_ms) in [(0, "c", 9), (0, "b", 5), (1, "b", 5), (0, "a", 5), (0, "c", 9)]
        {
            let post = Post { room: room.to_string(), id: id.into(), time_ms, ..Post::default() };
            spool.add(&post, room).unwrap();
        }
        let sorted = spool.sort().unwrap();
        let posts =
            sorted.posts().flatten().map(|(key, it)| format!("{}{}{}", it.room, it.id, key.1));
        assert_eq!(posts.collect::<Vec<_>>(), ["0b0", "0a1", "1b0", "0c0"]);
        assert_eq!((sorted.repeated, sorted.key_of("0", "a")), (1, Some(PostKey(5, 1, 0))));
        assert_eq!(sorted.key_of("1", "a"), None);
    }
}
