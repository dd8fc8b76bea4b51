//! Backups of logs that grow, are cut, or are damaged.

use std::thread;

use super::*;
use crate::storage::{DataFolder, LogEvent, OnDamage, Storage};

fn contents(folder: &Path) -> Vec<(String, Vec<u8>)> {
    let names = segment::names(folder).unwrap();
    names.into_iter().map(|name| (name.clone(), fs::read(folder.join(name)).unwrap())).collect()
}

/// Copies `from` to `to`, in place of an earlier copy.
fn copy<R: Reader>(from: &Path, to: &Path) -> Result<Verified, String> {
    files::if_present(fs::remove_dir_all(to)).unwrap();
    copy_folder::<R>(from, to, None)
        .map(|(verified, _)| verified)
        .map_err(|error| error.to_string())
}

#[test]
fn a_log_is_copied_while_it_grows_and_loses_old_files() {
    let parent = tempfile::tempdir().unwrap();
    let (from, to) = (parent.path().join("n1"), parent.path().join("copy"));
    let mut rng = fastrand::Rng::with_seed(7);
    let options = LogOptions { segment_bytes: 4096, ..LogOptions::default() };
    let mut folder = DataFolder::open(&from, &"n1".into(), &"c".into(), "raft", &mut rng).unwrap();
    let opened = folder.open_log(&options, |()| OnDamage::Refuse, &mut rng, |_| (), |(), _| ());
    let (log, ()) = opened.unwrap();
    let mut chat = Message::of(RecordType::Chat, "alice").in_room("lobby").with_id("a-1");
    chat.timestamp = Some(7);
    thread::scope(|scope| {
        let (reports, synced) = crossbeam_channel::unbounded();
        let log = &log;
        scope.spawn(move || log.run_writer(|event| reports.send(event).unwrap()));
        let server = scope.spawn(move || {
            for _ in 0..30 {
                let last = (0..100).map(|_| log.append(&chat)).max().unwrap();
                log.forget_before(last - 50);
                log.wake();
                while synced.recv().unwrap() != LogEvent::Synced(last) {}
            }
            log.close();
        });
        while !server.is_finished() {
            let copied = copy::<()>(&from, &to).unwrap();
            assert!(copied.records == 0 || copied.last_ms == Some(7), "{copied:?}");
        }
    });
    let last = copy::<()>(&from, &to).unwrap();
    assert!((50..3000).contains(&last.records), "{last:?}");
    assert_eq!(contents(&to.join("log")), contents(&from.join("log")));

    let misnamed = from.join("log").join(segment::length_name(9999, 1));
    fs::create_dir(&misnamed).unwrap();
    assert!(check_file_names(&from).unwrap_err().to_string().contains("named like a file"));
    fs::remove_dir(misnamed).unwrap();

    let refusal = |copy: &Path, to: &Path| {
        let verified = verify::<()>(copy, None).unwrap().0;
        plain::PlainBackup::continued_by(to, (copy, &verified), None)
            .err()
            .map(|error| error.to_string())
    };
    assert_eq!(refusal(&from, &to), None);
    assert!(refusal(&to, &from).unwrap().contains("is the data folder of a server"));
    let refused = copy_folder::<()>(&from, &to, None).unwrap_err().to_string();
    assert!(refused.contains("is not empty"), "{refused}");
    let other = parent.path().join("n2");
    let mut folder = DataFolder::open(&other, &"n2".into(), &"c".into(), "raft", &mut rng).unwrap();
    folder.open_log(&options, |()| OnDamage::Refuse, &mut rng, |_| (), |(), _| ()).unwrap();
    assert!(refusal(&other, &to).unwrap().contains("another data folder"));
}

/// Refuses a log with more than three records.
struct Short(usize);

impl Reader for Short {
    fn new(_: &NodeId, _: &ClusterName, _: &str) -> Self {
        Self(0)
    }

    fn snapshot(&mut self, _: Snapshot) {}

    fn record(&mut self, _: Message) {
        self.0 += 1;
    }

    fn finish(&mut self) -> Result<(), String> {
        if self.0 > 3 { Err("it is too long".into()) } else { Ok(()) }
    }
}

#[test]
fn a_copy_is_verified_and_has_only_the_files_of_the_log() {
    let parent = tempfile::tempdir().unwrap();
    let (from, to) = (parent.path().join("n1"), parent.path().join("copy"));
    let mut rng = fastrand::Rng::with_seed(7);
    DataFolder::open(&from, &"n1".into(), &"c".into(), "raft", &mut rng).unwrap();
    let (log, kept) = (from.join("log"), to.join("log"));
    fs::create_dir(&log).unwrap();
    let write = |number, senders: &[&str]| {
        let mut lines = Vec::new();
        for sender in senders {
            super::super::record::encode(&Message::of(RecordType::Noop, *sender), &mut lines);
        }
        fs::write(log.join(segment::file_name(number)), lines).unwrap();
    };
    write(1, &["a", "b"]);
    copy::<Short>(&from, &to).unwrap();
    write(1, &["a", "b", "c", "d"]);
    assert!(copy::<Short>(&from, &to).unwrap_err().contains("too long"));
    assert!(verify::<()>(&to, None).is_err());
    // Files before the first segment are not copied.
    write(3, &["c"]);
    fs::write(log.join("00000003.first"), "").unwrap();
    fs::write(log.join("00000001.jsonl"), "x".repeat(1000) + "\n").unwrap();
    fs::create_dir(log.join("00000001.x-bytes")).unwrap();
    assert_eq!(copy::<Short>(&from, &to).unwrap().records, 1);
    assert_eq!(contents(&kept).len(), 2);
}

#[test]
fn a_damaged_copy_is_found() {
    let parent = tempfile::tempdir().unwrap();
    let (from, to) = (parent.path().join("n1"), parent.path().join("copy"));
    let mut rng = fastrand::Rng::with_seed(7);
    DataFolder::open(&from, &"n1".into(), &"c".into(), "raft", &mut rng).unwrap();
    let mut lines = Vec::new();
    for _ in 0..3 {
        super::super::record::encode(&Message::of(RecordType::Noop, "n1"), &mut lines);
    }
    fs::create_dir(from.join("log")).unwrap();
    fs::write(from.join("log/00000001.jsonl"), &lines).unwrap();
    assert_eq!(copy::<()>(&from, &to).unwrap().records, 3);
    // An unfinished line of a running server is no damage, and stays.
    let unfinished = [&lines[..], b"{\"crc"].concat();
    fs::write(from.join("log/00000001.jsonl"), &unfinished).unwrap();
    assert_eq!(verify::<()>(&from, None).unwrap().0.records, 3);
    assert_eq!(fs::read(from.join("log/00000001.jsonl")).unwrap(), unfinished);
    assert_eq!(copy::<()>(&from, &to).unwrap().records, 3);
    // A plain backup stays when the log is cut.
    let first = lines.split_inclusive(|byte| *byte == b'\n').next().unwrap();
    let path = from.join("log/00000001.jsonl");
    fs::write(&path, first).unwrap();
    let shorter = verify::<()>(&from, None).unwrap().0;
    let refused = plain::PlainBackup::continued_by(&to, (&from, &shorter), None).err().unwrap();
    assert!(refused.to_string().contains("has more than"));
    fs::write(&path, &lines[1..]).unwrap();
    let refused = copy::<()>(&from, &to).unwrap_err();
    assert!(refused.contains("n1/log/00000001.jsonl") && refused.contains("line 1: "), "{refused}");
    fs::remove_file(&path).unwrap();
    assert!(copy::<()>(&from, &to).unwrap_err().contains("no segment"));
    let empty = ["jsonl", "first"].map(|kind| from.join(format!("log/00000099.{kind}")));
    empty.iter().for_each(|path| fs::write(path, "").unwrap());
    assert!(copy::<()>(&from, &to).unwrap_err().contains("no record"));
}
