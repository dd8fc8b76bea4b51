//! Holds the model and SQLite to the same answers, and looks at the bytes of the file.

use std::fs;
use std::path::Path;

use crossbeam_channel::{Receiver, bounded, unbounded};
use proptest::prelude::*;

use super::*;
use crate::storage::Seal;
use crate::storage::identity::Identity;

/// A block that does not compress.
fn block(seed: u64, bytes: usize) -> Block {
    let mut rng = fastrand::Rng::with_seed(seed);
    Block::new(&std::iter::repeat_with(|| rng.alphanumeric() as u8).take(bytes).collect::<Vec<_>>())
}

fn ids(blocks: &[Block]) -> Vec<BlockIds> {
    vec![blocks.iter().map(Block::id).collect()]
}

struct Running<'a>(&'a DiskStore, Receiver<()>);

impl Running<'_> {
    fn ask(&self, job: Job) -> Done {
        self.0.submit(job);
        self.1.recv().unwrap();
        self.0.take_done().unwrap()
    }

    fn count_sound(&self, blocks: &[Block]) -> usize {
        let job = Job::Read(blocks.iter().map(Block::id).collect(), usize::MAX);
        let Done::Read(found) = self.ask(job) else { panic!("not a read") };
        found.iter().zip(blocks).filter(|((_, found), block)| found.as_ref() == Some(block)).count()
    }
}

fn with_store(path: &Path, test: impl FnOnce(&Running)) {
    let identity =
        Identity::new(&"n1".into(), &"c".into(), "raft", &mut fastrand::Rng::with_seed(1));
    let store = DiskStore::new(path, &identity, &Seal::default());
    std::thread::scope(|scope| {
        let ((running, stop), (done, answers)) = (bounded::<()>(0), unbounded());
        let store = &store;
        scope.spawn(move || store.run(&stop, || done.send(()).unwrap()));
        test(&Running(store, answers));
        drop(running);
    });
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]
    #[test]
    fn the_model_and_sqlite_give_the_same_answers(
        jobs in proptest::collection::vec((0..4u8, proptest::collection::vec(0..12u64, 0..8)), 1..16),
    ) {
        let (folder, model) = (tempfile::tempdir().unwrap(), MemoryStore::default());
        with_store(folder.path(), |store| {
            for (kind, seeds) in jobs {
                let blocks: Vec<Block> = seeds.iter().map(|it| block(*it, 700 * *it as usize)).collect();
                let job = match kind {
                    0 => Job::Write(blocks),
                    1 => Job::Read(ids(&blocks)[0].to_vec(), 9000),
                    2 => Job::Check(ids(&blocks)),
                    _ => Job::KeepOnly(ids(&blocks)),
                };
                model.submit(job.clone());
                assert_eq!(Some(store.ask(job)), model.take_done());
            }
        });
    }
}

#[test]
fn no_bytes_of_a_removed_block_are_in_any_file() {
    let folder = tempfile::tempdir().unwrap();
    let mut rng = fastrand::Rng::with_seed(3);
    let all: Vec<Block> = (0..300).map(|seed| block(seed, rng.usize(40..5000))).collect();
    let mut kept = Vec::new();
    with_store(folder.path(), |store| {
        for blocks in all.chunks(50) {
            store.ask(Job::Write(blocks.to_vec()));
            kept.extend_from_slice(blocks);
            kept.retain(|_| rng.u8(..4) > 0);
            assert_eq!(store.ask(Job::KeepOnly(ids(&kept))), Done::Removed(Ok(())));
        }
        assert_eq!(store.count_sound(&kept), kept.len());
    });
    let files = folder.path().join("history").read_dir().unwrap();
    let bytes: Vec<u8> = files.flat_map(|it| fs::read(it.unwrap().path()).unwrap()).collect();
    let mut pieces: Vec<&[u8]> = bytes.windows(12).collect();
    pieces.sort_unstable();
    for block in &all {
        let is_there = block
            .unpack()
            .as_chunks::<12>()
            .0
            .iter()
            .any(|piece| pieces.binary_search(&&piece[..]).is_ok());
        assert_eq!(is_there, kept.contains(block), "{block:?}");
    }
    let needed: usize = kept.iter().map(|block| block.packed().len() + 2048).sum();
    assert!(bytes.len() < needed, "the file has shrunk: {} of {needed} bytes", bytes.len());
}

#[test]
fn a_damaged_file_gives_no_wrong_block_and_takes_the_lost_ones_again() {
    let blocks: Vec<Block> = (0..20).map(|seed| block(seed, 3000)).collect();
    // The header, the map of pages, the roots of table and index, a block, and the end.
    for (offset, least) in
        [(0, 0), (1024, 20), (2048, 0), (3072, 20), (40_000, 18), (usize::MAX, 0)]
    {
        let folder = tempfile::tempdir().unwrap();
        with_store(folder.path(), |store| _ = store.ask(Job::Write(blocks.clone())));
        let path = folder.path().join("history/blocks.sqlite");
        let mut bytes = fs::read(&path).unwrap();
        match bytes.get_mut(offset..) {
            Some(rest) => rest[..1024].fill(0xAB),
            None => bytes.truncate(bytes.len() / 2),
        }
        fs::write(&path, bytes).unwrap();
        with_store(folder.path(), |store| {
            assert!(store.count_sound(&blocks) >= least, "at {offset}");
            assert_eq!(store.ask(Job::Write(blocks.clone())), Done::Written(Ok(blocks.clone())));
            assert_eq!(store.count_sound(&blocks), 20, "at {offset}");
        });
    }
}

#[test]
fn the_first_block_raises_the_format_of_the_folder() {
    let folder = tempfile::tempdir().unwrap();
    let one = [block(1, 10)];
    with_store(folder.path(), |store| {
        assert_eq!(store.ask(Job::KeepOnly(Vec::new())), Done::Removed(Ok(())));
        assert_eq!(store.ask(Job::Check(ids(&one))), Done::Checked(vec![one[0].id()]));
        assert_eq!(folder.path().read_dir().unwrap().count(), 0);
        store.ask(Job::Write(one.to_vec()));
    });
    assert_eq!(Identity::read(folder.path()).unwrap().unwrap().format, Some(2));
    assert_eq!(disk::DiskSource::new(folder.path()).get(one[0].id()).as_ref(), one.first());
}

#[test]
fn bytes_that_are_not_the_block_are_refused() {
    let (one, other) = (block(1, 100), block(2, 100));
    assert_eq!(Block::checked(one.id(), one.packed()).as_ref(), Some(&one));
    for packed in [other.packed(), &one.packed()[..50], &[], &[0xff; 9]] {
        assert_eq!(Block::checked(one.id(), packed), None);
    }
}
