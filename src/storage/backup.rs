//! Copies a data folder while its server runs.
//!
//! ```text
//!   data/n1        node.json   log/ 00000007.jsonl  00000008.jsonl ⟵ the server appends   00000420.snapshot
//!   backup/n1      node.json   log/ 00000007.jsonl  00000008.jso                          00000420.snapshot
//!                                   └ same length: not copied again
//! ```
//!
//! No file of a log is changed, except that the last segment grows. So a copy of the first part of each file is the state
//! after some record. A copy is inconsistent only if the server removed files while others were copied. Then the copying
//! starts again, and skips the files that are there already. So a second backup to the same folder is quick, too.
//!
//! Somebody may change the data folder at any moment. So the copy is made in `log.new`, with hard links to the files that the earlier
//! backup has already. It replaces that backup only after it is [verified](verify).

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::data_folder::{copy_identity, sealed_identity};
use super::identity::Identity;
use super::recovery::{self, unusable};
use super::seal::Seal;
use super::snapshot::Snapshot;
use super::{LogOptions, Stored, files, first_format, segment, snapshot};
use crate::domain::content::MembersContent;
use crate::domain::{ClusterId, ClusterName, Key, Message, MessageType, NodeId};
use crate::error::StartError;

/// How often the copying or the verifying starts again at most. A server removes files after thousands of entries.
const TRIES: usize = 100;

/// What is in a data folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Verified {
    /// The number of records in the log.
    pub records: u64,
    /// The index of the last entry, in the designs with a replicated log.
    pub last_entry: Option<u64>,
    /// The highest index that the log has ever had, as far as its records tell.
    pub reach: u64,
    /// The time of the last message, in milliseconds since 1970.
    pub last_ms: Option<u64>,
    /// The cluster, in the designs with a replicated log.
    pub cluster_id: Option<ClusterId>,
}

/// Takes the contents of a data folder: first the snapshots, oldest first, then the records.
pub trait Reader {
    /// A reader for the folder of the server `node_id` in a cluster with this name and design.
    fn new(node_id: &NodeId, cluster: &ClusterName, design: &str) -> Self;

    /// Takes the next snapshot.
    fn snapshot(&mut self, snapshot: Snapshot);

    /// Takes the next record.
    fn record(&mut self, record: Message);

    /// There are no more records. The error says what a server would miss.
    fn finish(&mut self) -> Result<(), String> {
        Ok(())
    }
}

/// Needs nothing.
impl Reader for () {
    fn new(_: &NodeId, _: &ClusterName, _: &str) {}

    fn snapshot(&mut self, _: Snapshot) {}

    fn record(&mut self, _: Message) {}
}

/// Copies the data folder `from` to `to`, which may hold an earlier backup of it, and verifies the copy. Works for a stopped
/// server, too. `key` is that of its cluster. Refuses a folder that a server uses or has used: its log may have gone on without `from`.
/// An earlier backup is not changed if `from` is damaged, or does not continue it.
pub fn back_up<R: Reader>(
    from: &Path,
    to: &Path,
    key: Option<&Key>,
) -> Result<Verified, StartError> {
    let (_locks, identity, seal) = copy_identity(from, to, key)?;
    verify::<()>(from, key)?;
    let log = from.join("log");
    let [kept, new, old] = ["log", "log.new", "log.old"].map(|name| to.join(name));
    let prepare = || {
        // A crash came between the two renames below.
        if !kept.exists() && old.exists() {
            fs::rename(&old, &kept)?;
        }
        [&new, &old].into_iter().filter(|it| it.exists()).try_for_each(fs::remove_dir_all)?;
        segment::create_folder(&kept)?;
        segment::create_folder(&new)?;
        cut_unfinished_line(&kept)
    };
    prepare().map_err(|error| unusable(&kept, "prepare", error))?;
    let copy = || {
        let forgets = identity.design != "ring";
        let copied = (0..TRIES).find_map(|_| copy_all(&log, forgets, &kept, &new).transpose());
        let copied = copied.unwrap_or_else(|| Err(io::Error::other("its files change too fast")));
        copied.map_err(|error| unusable(&log, "copy", error))?;
        let remedy = "delete this backup and make a new one";
        // If the data folder has the same fault, the earlier backup is not to blame.
        let (verified, _) = verify_log::<R>(&new, (&identity, &seal), remedy)
            .map_err(|error| verify::<R>(from, key).err().unwrap_or(error))?;
        // Names and lengths of files prove nothing: anybody can make empty ones.
        let earlier = verify_log::<()>(&kept, (&identity, &seal), "");
        if earlier.is_ok_and(|(earlier, ())| earlier.reach > verified.reach)
            || has_more(&kept, &new).map_err(|error| unusable(&kept, "read", error))?
        {
            let problem = "has more than the data folder, which was cut or is an old copy; keep it, and choose another folder for this backup".into();
            return Err(StartError::Data { path: to.into(), problem, source: None });
        }
        Ok(verified)
    };
    let verified = copy().inspect_err(|_| _ = fs::remove_dir_all(&new))?;
    let replace = || {
        fs::rename(&kept, &old)?;
        fs::rename(&new, &kept)?;
        segment::sync_folder(to)?;
        fs::remove_dir_all(&old)
    };
    replace().map_err(|error| unusable(&kept, "replace", error))?;
    Ok(verified)
}

/// Checks each line and each snapshot in the data folder `folder`, whose server may be running, and passes them to a reader. Changes
/// nothing. The error names the first line that no server with `key` has written, or says what the reader misses.
///
/// Not detected: lines that are missing at the end. The other servers notice that when this one starts.
pub fn verify<R: Reader>(folder: &Path, key: Option<&Key>) -> Result<(Verified, R), StartError> {
    let (identity, seal) = sealed_identity(folder, key)?;
    let log = folder.join("log");
    let names = || segment::names(&log).map_err(|error| unusable(&log, "list", error));
    let (mut before, mut tries) = (names()?, 0);
    loop {
        tries += 1;
        let verified =
            verify_log(&log, (&identity, &seal), "the next start of its server says what to do");
        let now = names()?;
        // A server removes files that it no longer needs, and saves snapshots.
        if verified.is_ok() || before == now || tries == TRIES {
            return verified;
        }
        before = now;
    }
}

/// Removes an unfinished last line from `copy`. If the server had crashed there, it has written other lines in its place since.
fn cut_unfinished_line(copy: &Path) -> io::Result<()> {
    let Some(last) = segment::list(copy)?.pop() else { return Ok(()) };
    let path = copy.join(segment::file_name(last));
    files::change(&path)?.set_len(segment::read(&path)?.len() as u64)
}

/// Whether `kept` has a later segment than `log`, or one whose last line is not at the same offset in `log`.
fn has_more(kept: &Path, log: &Path) -> io::Result<bool> {
    let (numbers, in_log) = (segment::list(kept)?, segment::list(log)?);
    for name in numbers.iter().filter(|it| in_log.contains(it)).map(|it| segment::file_name(*it)) {
        let lines = segment::read(&kept.join(&name))?;
        let last = lines.split_inclusive(|byte| *byte == b'\n').next_back().unwrap_or_default();
        let (mut found, offset) = (vec![0; last.len()], (lines.len() - last.len()) as u64);
        if files::read(&log.join(name))?.read_exact_at(&mut found, offset).is_err() || found != last
        {
            return Ok(true);
        }
    }
    Ok(numbers.last() > in_log.last())
}

/// Copies the files of a log to `new`, and removes those from it that the log no longer has. `kept` is the earlier backup. `None` if
/// the server removed some of the files before the end.
fn copy_all(log: &Path, forgets: bool, kept: &Path, new: &Path) -> io::Result<Option<()>> {
    let first = recovery::first(log, forgets)?;
    let mut names = segment::names(log)?;
    for unused in segment::list_before(log, first)? {
        names.remove(&unused);
    }
    for name in &names {
        match copy_file(&log.join(name), &kept.join(name), &new.join(name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            result => result?,
        }
    }
    let is_whole = names.is_subset(&segment::names(log)?);
    for old in segment::names(new)?.difference(&names).filter(|_| is_whole) {
        fs::remove_file(new.join(old))?;
    }
    segment::sync_folder(new)?;
    Ok(is_whole.then_some(()))
}

/// Copies `from`, which only grows, to `to`. Links to the file `kept` instead if that has the same length.
fn copy_file(from: &Path, kept: &Path, to: &Path) -> io::Result<()> {
    // Only the name of any other file counts, so nothing has checked its contents.
    if from.extension().is_none_or(|kind| kind != "jsonl" && kind != "snapshot") {
        return files::create_anew(to).map(drop);
    }
    let mut from = files::read(from)?;
    let bytes = from.metadata()?.len();
    let is_whole = |path| fs::symlink_metadata(path).is_ok_and(|found| found.len() == bytes);
    if is_whole(to) || is_whole(kept) && fs::hard_link(kept, to).is_ok() {
        return Ok(());
    }
    let mut to = files::create_anew(to)?;
    io::copy(&mut from, &mut to)?;
    to.sync_data()
}

/// Like [`read_log`], but the reader gets the present format.
fn verify_log<R: Reader>(
    log: &Path,
    (identity, seal): (&Identity, &Seal),
    remedy: &str,
) -> Result<(Verified, R), StartError> {
    if !identity.has_first_format() {
        return read_log(log, (identity, seal), remedy);
    }
    let (verified, mut stored) = read_log::<Stored>(log, (identity, seal), remedy)?;
    let reader = first_format::convert(&mut stored).and_then(|()| stored.pass_to());
    reader.map(|reader| (verified, reader)).map_err(|reason| damaged(log, &reason, remedy))
}

fn damaged(path: &Path, reason: &str, remedy: &str) -> StartError {
    let problem = format!("{reason}, so it was damaged or changed; {remedy}");
    StartError::Data { path: path.into(), problem, source: None }
}

/// Checks the log in the folder `log`, and passes it to a reader. Errors end with `remedy`.
pub(super) fn read_log<R: Reader>(
    log: &Path,
    (identity, seal): (&Identity, &Seal),
    remedy: &str,
) -> Result<(Verified, R), StartError> {
    let Identity { node_id, cluster, design, .. } = identity;
    let (mut verified, mut reader) = (Verified::default(), R::new(node_id, cluster, design));
    let seal = identity.log_seal(seal);
    let damaged = |path: &Path, reason: &str| damaged(path, reason, remedy);
    let list = |kind| segment::list_kind(log, kind).map_err(|error| unusable(log, "list", error));
    if list("jsonl")?.is_empty() {
        return Err(damaged(log, "it has no segment"));
    }
    for seq in list("snapshot")? {
        let path = log.join(snapshot::file_name(seq));
        let read = snapshot::read(&path, seq, &seal);
        let read = read.map_err(|error| unusable(&path, "read", error))?;
        reader.snapshot(read.map_err(|reason| damaged(&path, &reason))?);
    }
    let options = LogOptions { seal, forgets: design != "ring", ..LogOptions::default() };
    let checked = recovery::check(log, &options, &mut |record| {
        verified.count(&record);
        reader.record(record);
    });
    if let Err(StartError::DamagedLog { path, line, reason }) = checked {
        let after = verified.last_entry.map(|index| format!(", after entry {index}"));
        return Err(damaged(&path, &format!("line {line}{}: {reason}", after.unwrap_or_default())));
    }
    checked?;
    if verified.records == 0 && list("jsonl")? != [1] {
        return Err(damaged(log, "it has no record"));
    }
    reader.finish().map_err(|reason| damaged(log, &reason))?;
    Ok((verified, reader))
}

impl Verified {
    fn count(&mut self, record: &Message) {
        self.records += 1;
        self.last_entry = record.seq.or(self.last_entry);
        if record.message_type == MessageType::Chat {
            self.last_ms = record.timestamp;
        }
        self.reach = self.reach.max(record.seq.unwrap_or(0));
        if record.message_type == MessageType::Members {
            match record.content.parse() {
                Ok(MembersContent::Valid { members }) => self.cluster_id = Some(members.cluster_id),
                Ok(MembersContent::Disks { last, .. }) => self.reach = self.reach.max(last),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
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
        let mut folder =
            DataFolder::open(&from, &"n1".into(), &"c".into(), "raft", &mut rng).unwrap();
        let opened = folder.open_log(&options, |()| OnDamage::Refuse, &mut rng, |_| (), |(), _| ());
        let (log, ()) = opened.unwrap();
        let mut chat = Message::new(MessageType::Chat, "alice").in_room("lobby").with_id("a-1");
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
            back_up::<()>(&other, &to, None)
                .unwrap_err()
                .to_string()
                .contains("another data folder")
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
                super::super::record::encode(&Message::new(MessageType::Noop, *sender), &mut lines);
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
            super::super::record::encode(&Message::new(MessageType::Noop, "n1"), &mut lines);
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
}
