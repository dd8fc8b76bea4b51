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
//! The data folder is [verified](verify) before, and the copy at the end.

use std::fs;
use std::io::{self, ErrorKind, Seek, SeekFrom};
use std::path::Path;

use super::data_folder::{copy_identity, sealed_identity};
use super::identity::Identity;
use super::recovery::{self, unusable};
use super::seal::Seal;
use super::snapshot::Snapshot;
use super::{LogOptions, files, segment, snapshot};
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
/// An earlier backup is not changed if `from` is damaged, or has less than it.
pub fn back_up<R: Reader>(
    from: &Path,
    to: &Path,
    key: Option<&Key>,
) -> Result<Verified, StartError> {
    let (_locks, identity, seal) = copy_identity(from, to, key)?;
    let (source, _) = verify::<R>(from, key)?;
    let (log, copy) = (from.join("log"), to.join("log"));
    segment::create_folder(&copy).map_err(|error| unusable(&copy, "create", error))?;
    cut_unfinished_line(&copy).map_err(|error| unusable(&copy, "cut", error))?;
    // Names and lengths of files prove nothing: anybody can make empty ones.
    let earlier = verify_log::<()>(&copy, (&identity, &seal), "");
    if earlier.is_ok_and(|(earlier, ())| earlier.reach > source.reach)
        || has_more(&copy, &log).map_err(|error| unusable(&log, "list", error))?
    {
        let problem = "has more than the data folder, which was cut or is an old copy; keep it, and choose another folder for this backup".into();
        return Err(StartError::Data { path: to.into(), problem, source: None });
    }
    let copied = (0..TRIES).find_map(|_| copy_all(&log, &copy).transpose());
    let copied = copied.unwrap_or_else(|| Err(io::Error::other("its files change too fast")));
    copied.map_err(|error| unusable(&log, "copy", error))?;
    let remedy = "delete this backup and make a new one";
    verify_log::<R>(&copy, (&identity, &seal), remedy).map(|(verified, _)| verified)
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

/// Whether `copy` has a later segment than `log`, or a longer one.
fn has_more(copy: &Path, log: &Path) -> io::Result<bool> {
    let numbers = segment::list(copy)?;
    let len = |folder: &Path, number| {
        Some(fs::metadata(folder.join(segment::file_name(number))).ok()?.len())
    };
    let is_longer =
        |number: &u64| len(log, *number).is_some_and(|bytes| len(copy, *number) > Some(bytes));
    Ok(numbers.last() > segment::list(log)?.last() || numbers.iter().any(is_longer))
}

/// Copies the files of a log, and removes those from the copy that the log no longer has. `None` if the server removed some
/// of them before the end.
fn copy_all(log: &Path, copy: &Path) -> io::Result<Option<()>> {
    let names = segment::names(log)?;
    for name in &names {
        match copy_file(&log.join(name), &copy.join(name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            result => result?,
        }
    }
    let is_whole = names.is_subset(&segment::names(log)?);
    for old in segment::names(copy)?.difference(&names).filter(|_| is_whole) {
        fs::remove_file(copy.join(old))?;
    }
    segment::sync_folder(copy)?;
    Ok(is_whole.then_some(()))
}

/// Copies what `to` lacks of `from`, which only grows.
fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    // Only the name of any other file counts, so nothing has checked its contents.
    let is_marker = from.extension().is_none_or(|kind| kind != "jsonl" && kind != "snapshot");
    let mut from = files::read(from)?;
    let mut to = files::own(files::options().append(true).create(true).open(to)?)?;
    if is_marker {
        return Ok(());
    }
    from.seek(SeekFrom::Start(to.metadata()?.len()))?;
    io::copy(&mut from, &mut to)?;
    to.sync_data()
}

fn verify_log<R: Reader>(
    log: &Path,
    (identity, seal): (&Identity, &Seal),
    remedy: &str,
) -> Result<(Verified, R), StartError> {
    let Identity { node_id, cluster, design, .. } = identity;
    let (mut verified, mut reader) = (Verified::default(), R::new(node_id, cluster, design));
    let seal = identity.log_seal(seal);
    let damaged = |path: &Path, reason: &str| {
        let problem = format!("{reason}, so it was damaged or changed; {remedy}");
        StartError::Data { path: path.into(), problem, source: None }
    };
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
