//! Copies and verifies a data folder while its server runs. A [generation](super::objects::generations) is such a copy, encrypted.
//!
//! ```text
//!   data/n1        node.json   log/ 00000007.jsonl  00000008.jsonl ⟵ the server appends   00000420.snapshot
//!   the copy       node.json   log/ 00000007.jsonl  00000008.jso                          00000420.snapshot
//! ```
//!
//! No file of a log is changed, except that the last segment grows. So a copy of the first part of each file is the state
//! after some record. A copy is inconsistent only if the server removed files while others were copied. Then the copying
//! starts again, and skips the files that are there already.
//!
//! Somebody may change the data folder at any moment, so the copy is [verified](verify), and not the original. Of `history/` it copies
//! blocks, not the file: those that the copied snapshots name.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use super::data_folder::{not_writable, sealed_identity};
use super::identity::Identity;
use super::recovery::{self, unusable};
use super::seal::Seal;
use super::snapshot::Snapshot;
use super::{LogOptions, NamedBlocks, Stored, files, first_format, segment, snapshot};
use crate::domain::{ClusterId, ClusterName, Index, Key, NodeId};
use crate::error::StartError;
use crate::protocol::content::{FileHash, MembersContent};
use crate::protocol::{Message, RecordType};

pub(crate) mod plain;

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

/// The shared files of a state, by number and hash. One that belongs to a message has the room and the index of that.
pub type NeededFiles = BTreeMap<(Index, FileHash), Option<(String, Index)>>;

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

    /// After [`finish`](Self::finish): the shared files that a server would need.
    fn files(&self) -> NeededFiles {
        NeededFiles::new()
    }
}

/// Needs nothing.
impl Reader for () {
    fn new(_: &NodeId, _: &ClusterName, _: &str) {}

    fn snapshot(&mut self, _: Snapshot) {}

    fn record(&mut self, _: Message) {}
}

/// Copies the data folder `from`, without its shared files, to the new or empty folder `to`, and verifies the copy with the reader `R`.
/// Works for a stopped server, too. `key` is that of its cluster. After an error, `to` is no data folder.
pub fn copy_folder<R: Reader>(
    from: &Path,
    to: &Path,
    key: Option<&Key>,
) -> Result<(Verified, R), StartError> {
    let (identity, seal) = sealed_identity(from, key)?;
    let [log, new] = [from, to].map(|folder| folder.join("log"));
    if files::if_present(files::looks_empty(to)).map_err(|error| not_writable(to, error))?
        == Some(false)
    {
        let problem = "is not empty; move it away, or choose another folder".into();
        return Err(StartError::Data { path: to.into(), problem, source: None });
    }
    let created = segment::create_folder(to).and_then(|()| segment::create_folder(&new));
    created.map_err(|error| not_writable(to, error))?;
    repeat_if_changed(&log, || {
        let forgets = identity.design != "ring";
        let copied = (0..TRIES).find_map(|_| copy_all(&log, forgets, &new).transpose());
        let copied = copied.unwrap_or_else(|| Err(io::Error::other("its files change too fast")));
        copied.map_err(|error| unusable(&log, "copy", error))?;
        let mut blocks = NamedBlocks::new(from, identity.is_backup);
        // If the data folder has the same fault, the error names that folder.
        let read = verify_log::<R>(&new, (&identity, &seal), &mut blocks, "repeat the command")
            .map_err(|error| verify::<R>(from, key).err().unwrap_or(error))?;
        blocks.copy_to(to)?;
        Identity { is_backup: true, ..identity.clone() }.write(to, &seal)?;
        Ok(read)
    })
}

/// Checks each line and each snapshot in the data folder `folder`, whose server may be running, and passes them to a reader. Also reads
/// each block of old messages that the last two snapshots name. The error names the first line that no server with `key` has written, or
/// the first block that is missing or changed, or says what the reader misses.
///
/// Changes nothing, except that it undoes a transaction of the store that a crash has interrupted.
///
/// Not detected: lines that are missing at the end. The other servers notice that when this one starts.
pub fn verify<R: Reader>(folder: &Path, key: Option<&Key>) -> Result<(Verified, R), StartError> {
    // A lost block comes first: it may be what the reader misses.
    check_log(folder, key, |read, blocks| blocks.check().and(read))
}

/// Refuses a directory among the log files of `folder`. It can stop a server, but must not prevent a restore or an export.
pub(crate) fn check_file_names(folder: &Path) -> Result<(), StartError> {
    // The check of the log reports a folder that cannot be listed.
    if let Ok(Some(path)) = segment::misnamed_directory(&folder.join("log")) {
        let problem =
            "this directory is named like a file of the log, and can stop the server; move it away"
                .into();
        return Err(StartError::Data { path, problem, source: None });
    }
    Ok(())
}

/// The result of `work` for the contents of `folder`. Unlike [`verify`] it reads only the blocks that `work` needs. `work` is repeated if
/// the server may have removed one of them.
pub(crate) fn with_stored<T>(
    folder: &Path,
    key: Option<&Key>,
    work: impl Fn(Stored) -> Result<T, StartError>,
) -> Result<T, StartError> {
    check_log(folder, key, |read, _| work(read?.1))
}

/// Like [`verify`], but reads no block of old messages.
pub(crate) fn read_without_blocks<R: Reader>(
    folder: &Path,
    key: Option<&Key>,
) -> Result<R, StartError> {
    check_log(folder, key, |read, _| Ok(read?.1))
}

/// The design of the cluster of the data folder `folder`.
pub(crate) fn design_of(folder: &Path, key: Option<&Key>) -> Result<String, StartError> {
    sealed_identity(folder, key).map(|(identity, _)| identity.design)
}

/// Whether a server with a key has written the data folder `folder`.
pub(crate) fn needs_key(folder: &Path) -> bool {
    Identity::read(folder).is_ok_and(|identity| identity.is_some_and(|found| found.is_sealed()))
}

/// Checks the log of the data folder `folder`, and lets `finish` go on with the result and with the blocks that its snapshots name.
fn check_log<R: Reader, T>(
    folder: &Path,
    key: Option<&Key>,
    finish: impl Fn(Result<(Verified, R), StartError>, &mut NamedBlocks) -> Result<T, StartError>,
) -> Result<T, StartError> {
    let (identity, seal) = sealed_identity(folder, key)?;
    let (log, mut blocks) = (folder.join("log"), NamedBlocks::new(folder, identity.is_backup));
    let remedy = "the next start of its server says what to do";
    repeat_if_changed(&log, || {
        blocks.clear();
        finish(verify_log(&log, (&identity, &seal), &mut blocks, remedy), &mut blocks)
    })
}

/// Repeats `work` if it fails while `log` gets other files. A server saves snapshots, and then removes the files and blocks that it no
/// longer needs.
fn repeat_if_changed<T>(
    log: &Path,
    mut work: impl FnMut() -> Result<T, StartError>,
) -> Result<T, StartError> {
    let names = || segment::names(log).map_err(|error| unusable(log, "list", error));
    let (mut before, mut tries) = (names()?, 0);
    loop {
        tries += 1;
        let done = work();
        let now = names()?;
        if done.is_ok() || before == now || tries == TRIES {
            return done;
        }
        before = now;
    }
}

/// Copies the files of a log to `new`, and removes those from it that the log no longer has. `None` if
/// the server removed some of the files before the end.
fn copy_all(log: &Path, forgets: bool, new: &Path) -> io::Result<Option<()>> {
    let first = recovery::first(log, forgets)?;
    let mut names = segment::names(log)?;
    for unused in segment::list_before(log, first)? {
        names.remove(&unused);
    }
    for name in &names {
        match copy_file(&log.join(name), &new.join(name)) {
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

/// Copies `from`, which only grows, to `to`, unless that has the same length.
fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    // Only the name of any other file counts, so nothing has checked its contents.
    if from.extension().is_none_or(|kind| kind != "jsonl" && kind != "snapshot") {
        return files::create_anew(to).map(drop);
    }
    let mut from = files::read(from)?;
    let bytes = from.metadata()?.len();
    if fs::symlink_metadata(to).is_ok_and(|found| found.len() == bytes) {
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
    blocks: &mut NamedBlocks,
    remedy: &str,
) -> Result<(Verified, R), StartError> {
    if !identity.has_first_format() {
        return read_log(log, (identity, seal), blocks, remedy);
    }
    let (verified, mut stored) = read_log::<Stored>(log, (identity, seal), blocks, remedy)?;
    let reader = first_format::convert(&mut stored).and_then(|()| stored.pass_to());
    reader.map(|reader| (verified, reader)).map_err(|reason| damaged(log, &reason, remedy))
}

fn damaged(path: &Path, reason: &str, remedy: &str) -> StartError {
    let problem = format!("{reason}, so it was damaged or changed; {remedy}");
    StartError::Data { path: path.into(), problem, source: None }
}

/// Checks the log in the folder `log`, and passes it to a reader. Adds what its snapshots name to `blocks`. Errors end with `remedy`.
pub(super) fn read_log<R: Reader>(
    log: &Path,
    (identity, seal): (&Identity, &Seal),
    blocks: &mut NamedBlocks,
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
    for (later, seq) in list("snapshot")?.into_iter().rev().enumerate().rev() {
        let path = log.join(snapshot::file_name(seq));
        let read = snapshot::read(&path, seq, &seal);
        let read = read.map_err(|error| unusable(&path, "read", error))?;
        let mut snapshot = read.map_err(|reason| damaged(&path, &reason))?;
        if blocks.add(&mut snapshot, later < 2) {
            reader.snapshot(snapshot);
        }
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
        if record.is_chat() {
            self.last_ms = record.timestamp;
        }
        self.reach = self.reach.max(record.seq.unwrap_or(0));
        if record.record_type() == RecordType::Members {
            match record.members_note() {
                Some(MembersContent::Valid { members }) => {
                    self.cluster_id = Some(members.cluster_id);
                }
                Some(MembersContent::Disks { last, .. }) => self.reach = self.reach.max(last),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests;
