//! Copies and checks stores that are damaged, or were left by a crash.

use std::fs;

use super::*;
use crate::storage::snapshot::Contents;

const FILE: &str = "history/blocks.sqlite";

/// Blocks that do not compress.
fn blocks(count: u64) -> Vec<Block> {
    let mut rng = fastrand::Rng::with_seed(count);
    let mut bytes = || std::iter::repeat_with(|| rng.u8(..)).take(3000).collect::<Vec<_>>();
    (0..count).map(|_| Block::new(&bytes())).collect()
}

fn snapshot_of(blocks: &[Block]) -> Snapshot {
    let line = |it: &Block| format!(r#"{{"place":["lobby",{{"block":["{}",{{}}]}}]}}"#, it.id());
    let lines: Vec<String> = blocks.iter().map(line).collect();
    Snapshot { seq: 7, contents: Contents::new("", lines.join("\n").as_bytes()) }
}

fn named(path: &Path, blocks: &[Block]) -> NamedBlocks {
    let mut named = NamedBlocks::new(path, false);
    assert!(named.add(&mut snapshot_of(blocks), true));
    named
}

fn store(path: &Path) -> Database {
    Database::open_or_create(&path.join(HISTORY)).unwrap()
}

#[test]
fn a_message_cannot_name_a_block_and_an_old_snapshot_needs_none() {
    let id = blocks(1)[0].id();
    let said = format!(r#"{{"place":["lobby",{{"said":{{"content":{{"block":["{id}",1]}}}}}}]}}"#);
    assert_eq!(named_by(&PackedBytes::new(said.as_bytes())).count(), 0);
    let folder = tempfile::tempdir().unwrap();
    let mut named = NamedBlocks::new(folder.path(), false);
    assert!(!named.add(&mut snapshot_of(&blocks(1)), false));
    named.check().unwrap();
    let refused = NamedBlocks::copy_of(&snapshot_of(&blocks(1)), folder.path()).unwrap_err();
    assert!(refused.to_string().contains("unknown store"), "{refused}");
}

#[test]
fn a_copy_resumes_and_reads_only_what_it_lacks() {
    let ([from, to], all) = ([(); 2].map(|()| tempfile::tempdir().unwrap()), blocks(6));
    let (from, to) = (from.path(), to.path());
    store(from).write(&all[..4]).unwrap();
    let refused = named(from, &all).copy_to(to).unwrap_err().to_string();
    assert!(refused.contains(&format!("block {} of old", all[4].id())), "{refused}");
    store(from).remove(&store(from).ids().unwrap()).unwrap();
    store(from).write(&all[4..]).unwrap();
    named(from, &all).copy_to(to).unwrap();
    named(to, &all).check().unwrap();
}

#[test]
fn a_damaged_copy_is_mended() {
    let (from, all) = (tempfile::tempdir().unwrap(), blocks(20));
    store(from.path()).write(&all).unwrap();
    // The header, the roots of table and index, and blocks.
    for offset in [0, 2048, 3072, 40_000, 60_500] {
        let to = tempfile::tempdir().unwrap();
        let (source, to) = (named(from.path(), &all), to.path());
        source.copy_to(to).unwrap();
        let mut bytes = fs::read(to.join(FILE)).unwrap();
        bytes[offset..][..2048].fill(0xAB);
        fs::write(to.join(FILE), bytes).unwrap();
        let refused = named(to, &all).check().unwrap_err().to_string();
        assert!(refused.contains("missing, damaged or changed"), "at {offset}: {refused}");
        source.copy_to(to).unwrap();
        named(to, &all).check().unwrap();
    }
}

#[test]
fn a_store_is_read_after_a_crash_also_if_it_must_not_be_written() {
    let (running, all) = (tempfile::tempdir().unwrap(), blocks(40));
    store(running.path()).write(&all).unwrap();
    // With so small a cache, the transaction changes the file before its commit.
    let writer = rusqlite::Connection::open(running.path().join(FILE)).unwrap();
    let change = "PRAGMA cache_size = 1; PRAGMA secure_delete = ON; BEGIN; DELETE FROM blocks";
    writer.execute_batch(change).unwrap();
    for is_writable in [true, false] {
        let crashed = tempfile::tempdir().unwrap();
        let (path, journal) = (crashed.path(), format!("{FILE}-journal"));
        fs::create_dir(path.join(HISTORY)).unwrap();
        for name in [FILE, &journal] {
            fs::copy(running.path().join(name), path.join(name)).unwrap();
        }
        if !is_writable {
            // Unlike permissions, a second name also stops the user root.
            fs::hard_link(path.join(FILE), path.join("other name")).unwrap();
        }
        let before = fs::read(path.join(FILE)).unwrap();
        named(path, &all).check().unwrap();
        assert_eq!(path.join(journal).exists(), !is_writable);
        assert_eq!(fs::read(path.join(FILE)).unwrap() == before, !is_writable);
    }
}
