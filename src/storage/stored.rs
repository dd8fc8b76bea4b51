//! The contents of a data folder in memory, for commands that work without a server.

use std::path::Path;

use super::data_folder::not_writable;
use super::snapshot::Snapshot;
use super::{
    DataFolder, FileLog, LogEvent, LogOptions, NamedBlocks, OnDamage, Reader, Seal, Storage,
    Verified, files, verify,
};
use crate::domain::{ClusterName, Key, NodeId};
use crate::error::StartError;
use crate::protocol::Message;

/// The contents of a data folder, as [`verify`] reads them. The blocks of old messages stay in that folder, and are read from there.
#[derive(Debug)]
pub struct Stored {
    /// Its server.
    pub node_id: NodeId,
    /// The name of its cluster.
    pub cluster: ClusterName,
    /// The design of its cluster.
    pub design: String,
    /// The snapshots, oldest first.
    pub snapshots: Vec<Snapshot>,
    /// The records of the log, in order.
    pub records: Vec<Message>,
}

impl Stored {
    /// Writes a new data folder at `path`, with a disk id of its own and the blocks that the snapshots name, and verifies it. Refuses a
    /// folder that is not empty. Leaves out the shared files.
    pub fn write(self, path: &Path, key: Option<&Key>) -> Result<Verified, StartError> {
        let refuse = |problem: &str| {
            Err(StartError::Data { path: path.into(), problem: problem.into(), source: None })
        };
        let is_empty = files::if_present(files::looks_empty(path));
        if is_empty.map_err(|error| not_writable(path, error))? == Some(false) {
            return refuse("is not empty; move it away, or choose another folder");
        }
        let rng = &mut fastrand::Rng::new();
        let mut folder = DataFolder::open(path, &self.node_id, &self.cluster, &self.design, rng)?;
        folder.check_seal(&Seal::new(key, &self.node_id))?;
        // Before the log is opened, which writes the data format. A log keeps two snapshots.
        for snapshot in self.snapshots.iter().rev().take(2) {
            NamedBlocks::copy_of(snapshot, path).map_err(|error| {
                let problem = format!("is incomplete, delete it: {error}");
                StartError::Data { path: path.into(), problem, source: None }
            })?;
        }
        let options = LogOptions::default();
        let (log, ()) =
            folder.open_log(&options, |()| OnDamage::Refuse, rng, |_| (), |(), _| ())?;
        self.write_to(&log, path)?;
        verify::<()>(path, key).map(|(verified, ())| verified)
    }

    /// Writes only a new log, in the folder `path`, with the checksums of `seal`.
    pub(super) fn write_log(self, path: &Path, seal: &Seal) -> Result<(), StartError> {
        let options = LogOptions { seal: seal.clone(), ..LogOptions::default() };
        self.write_to(&FileLog::open(path, options, OnDamage::Refuse, drop)?, path)
    }

    /// Fills and closes the new `log`. Errors name `path`.
    fn write_to(self, log: &FileLog, path: &Path) -> Result<(), StartError> {
        self.snapshots.into_iter().for_each(|it| log.save_snapshot(it.seq, it.contents));
        self.records.into_iter().for_each(|record| _ = log.append(&record));
        log.close();
        let mut is_whole = true;
        let written = log.run_writer(|event| {
            is_whole &= !matches!(event, LogEvent::Full(_) | LogEvent::SnapshotNotSaved { .. });
        });
        written.map_err(|error| not_writable(path, error))?;
        let problem = "cannot be written, because the disk is full; delete what is left, free space, try again";
        let incomplete =
            || StartError::Data { path: path.into(), problem: problem.into(), source: None };
        is_whole.then_some(()).ok_or_else(incomplete)
    }

    /// Passes a copy to a new reader. The error says what it misses.
    pub(super) fn pass_to<R: Reader>(&self) -> Result<R, String> {
        let mut reader = R::new(&self.node_id, &self.cluster, &self.design);
        self.snapshots.iter().for_each(|snapshot| reader.snapshot(snapshot.clone()));
        self.records.iter().for_each(|record| reader.record(record.clone()));
        reader.finish().map(|()| reader)
    }
}

impl Reader for Stored {
    fn new(node_id: &NodeId, cluster: &ClusterName, design: &str) -> Self {
        let (node_id, cluster, design) = (node_id.clone(), cluster.clone(), design.into());
        Self { node_id, cluster, design, snapshots: Vec::new(), records: Vec::new() }
    }

    fn snapshot(&mut self, snapshot: Snapshot) {
        self.snapshots.push(snapshot);
    }

    fn record(&mut self, record: Message) {
        self.records.push(record);
    }
}
