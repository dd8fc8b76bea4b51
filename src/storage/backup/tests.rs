//! Backups of logs that grow, are cut, or are damaged.

use std::thread;

use super::*;
use crate::storage::{DataFolder, LogEvent, OnDamage, Storage};

fn contents(folder: &Path) -> Vec<(String, Vec<u8>)> {
    let names = segment::names(folder).unwrap();
    names.into_iter().map(|name| (name.clone(), fs::read(folder.join(name)).unwrap())).collect()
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
    let mut chat = Message::of(Kind::Chat, "alice").in_room("lobby").with_id("a-1");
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
            let copied = back_up::<()>(&from, &to, None).unwrap();
            assert!(copied.records == 0 || copied.last_ms == Some(7), "{copied:?}");
        }
    });
    let last = back_up::<()>(&from, &to, None).unwrap();
    assert!((50..3000).contains(&last.records), "{last:?}");
    assert_eq!(contents(&to.join("log")), contents(&from.join("log")));

    let misnamed = from.join("log").join(segment::length_name(9999, 1));
    fs::create_dir(&misnamed).unwrap();
    assert!(check_file_names(&from).unwrap_err().to_string().contains("named like a file"));
    fs::remove_dir(misnamed).unwrap();

    // A server that used the backup may have written other records.
    let used = DataFolder::open(&to, &"n1".into(), &"c".into(), "raft", &mut rng).unwrap();
    assert!(
        back_up::<()>(&from, &to, None)
            .unwrap_err()
            .to_string()
            .contains("open in another process")
    );
    used.count_start().unwrap();
    drop(used);
    for (to, problem) in [(&to, "is the data folder of a server"), (&from, "is already open")] {
        let refused = back_up::<()>(&from, to, None).unwrap_err().to_string();
        assert!(refused.contains(problem), "{refused}");
    }

    let to = parent.path().join("second copy");
    back_up::<()>(&from, &to, None).unwrap();
    let other = parent.path().join("n2");
    DataFolder::open(&other, &"n2".into(), &"c".into(), "raft", &mut rng).unwrap();
    assert!(
        back_up::<()>(&other, &to, None).unwrap_err().to_string().contains("another data folder")
    );
    assert!(back_up::<()>(&to.join("log"), &other, None).is_err());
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
fn only_a_verified_copy_that_continues_a_backup_replaces_it() {
    let parent = tempfile::tempdir().unwrap();
    let (from, to) = (parent.path().join("n1"), parent.path().join("copy"));
    let mut rng = fastrand::Rng::with_seed(7);
    DataFolder::open(&from, &"n1".into(), &"c".into(), "raft", &mut rng).unwrap();
    let (log, kept) = (from.join("log"), to.join("log"));
    fs::create_dir(&log).unwrap();
    let write = |number, senders: &[&str]| {
        let mut lines = Vec::new();
        for sender in senders {
            super::super::record::encode(&Message::of(Kind::Noop, *sender), &mut lines);
        }
        fs::write(log.join(segment::file_name(number)), lines).unwrap();
    };
    write(1, &["a", "b"]);
    back_up::<Short>(&from, &to, None).unwrap();
    let before = contents(&kept);
    for (senders, problem) in
        [(&["a", "other", "c"][..], "has more than"), (&["a", "b", "c", "d"], "too long")]
    {
        write(1, senders);
        let refused = back_up::<Short>(&from, &to, None).unwrap_err().to_string();
        assert!(refused.contains(problem) && !refused.contains("delete"), "{refused}");
        assert_eq!(contents(&kept), before);
    }
    // Files before the first segment are not copied. The previous backup ended between its two renames.
    fs::rename(&kept, to.join("log.old")).unwrap();
    write(3, &["c"]);
    fs::write(log.join("00000003.first"), "").unwrap();
    fs::write(log.join("00000001.jsonl"), "x".repeat(1000) + "\n").unwrap();
    fs::create_dir(log.join("00000001.x-bytes")).unwrap();
    assert_eq!(back_up::<Short>(&from, &to, None).unwrap().records, 1);
    assert_eq!(contents(&kept).len(), 2);
    assert!(!to.join("log.old").exists() && !to.join("log.new").exists());
}

#[test]
fn a_damaged_copy_is_found() {
    let parent = tempfile::tempdir().unwrap();
    let (from, to) = (parent.path().join("n1"), parent.path().join("copy"));
    let mut rng = fastrand::Rng::with_seed(7);
    DataFolder::open(&from, &"n1".into(), &"c".into(), "raft", &mut rng).unwrap();
    let mut lines = Vec::new();
    for _ in 0..3 {
        super::super::record::encode(&Message::of(Kind::Noop, "n1"), &mut lines);
    }
    fs::create_dir(from.join("log")).unwrap();
    fs::write(from.join("log/00000001.jsonl"), &lines).unwrap();
    assert_eq!(back_up::<()>(&from, &to, None).unwrap().records, 3);
    // An unfinished line of a running server is no damage, and stays.
    let unfinished = [&lines[..], b"{\"crc"].concat();
    fs::write(from.join("log/00000001.jsonl"), &unfinished).unwrap();
    assert_eq!(verify::<()>(&from, None).unwrap().0.records, 3);
    assert_eq!(fs::read(from.join("log/00000001.jsonl")).unwrap(), unfinished);
    // The backup stays as it is when the log is cut, damaged or gone.
    let first = lines.split_inclusive(|byte| *byte == b'\n').next().unwrap();
    let path = from.join("log/00000001.jsonl");
    for (changed, problem) in [(first, "has more than"), (&lines[1..], "line 1: ")] {
        fs::write(&path, changed).unwrap();
        assert!(back_up::<()>(&from, &to, None).unwrap_err().to_string().contains(problem));
    }
    let next = from.join("log/00000002.jsonl");
    fs::write(&path, first).and_then(|()| fs::write(&next, "")).unwrap();
    assert!(back_up::<()>(&from, &to, None).unwrap_err().to_string().contains("has more than"));
    fs::remove_file(&next).unwrap();
    // After a crash the server writes another line in place of the unfinished one.
    fs::write(&path, [&lines[..], b"{\"crc\":\"zz"].concat()).unwrap();
    back_up::<()>(&from, &to, None).unwrap();
    lines.extend(first.to_vec());
    fs::write(&path, &lines).unwrap();
    assert_eq!(back_up::<()>(&from, &to, None).unwrap().records, 4);
    fs::remove_file(&path).unwrap();
    assert!(back_up::<()>(&from, &to, None).unwrap_err().to_string().contains("no segment"));
    let empty = ["jsonl", "first"].map(|kind| from.join(format!("log/00000099.{kind}")));
    empty.iter().for_each(|path| fs::write(path, "").unwrap());
    assert!(back_up::<()>(&from, &to, None).unwrap_err().to_string().contains("no record"));
    empty.iter().for_each(|path| fs::remove_file(path).unwrap());
    assert_eq!(verify::<()>(&to, None).unwrap().0.records, 4);
    fs::write(&path, &lines).unwrap();
    lines[12] ^= 1;
    fs::write(to.join("log/00000001.jsonl"), &lines).unwrap();
    let error = back_up::<()>(&from, &to, None).unwrap_err().to_string();
    assert!(error.contains("line 1: ") && error.contains("delete this backup"), "{error}");
}
