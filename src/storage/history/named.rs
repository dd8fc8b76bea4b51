//! The blocks that the snapshots of a data folder name, for commands that work without a server: it checks them, and copies them.
//!
//! The folder's server may be running. Each block is read in a transaction of its own, so the server waits for one block at most.

use std::collections::BTreeSet;
use std::io::{BufRead, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use rusqlite::ErrorCode;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::{Block, BlockId, BlockSource, Database, StoreError};
use crate::error::StartError;
use crate::storage::PackedBytes;
use crate::storage::identity::HISTORY;
use crate::storage::snapshot::Snapshot;

/// The size of one transaction of a copy, in bytes. An interrupted copy keeps the earlier ones.
const WRITTEN_BYTES: usize = 4 << 20;

/// The blocks that some snapshots name, and the store that must have them.
#[derive(Debug)]
pub(in crate::storage) struct NamedBlocks {
    source: Arc<dyn BlockSource>,
    /// Each once, in the order of the snapshots. That is about the order in the file.
    ids: Vec<BlockId>,
    /// The blocks that were checked. They are not read again.
    sound: BTreeSet<BlockId>,
}

impl NamedBlocks {
    /// None yet, in the store of the data folder at `path`.
    pub(in crate::storage) fn new(path: &Path, is_backup: bool) -> Self {
        let source = FolderSource { folder: path.join(HISTORY), is_backup, db: Mutex::default() };
        Self { source: Arc::new(source), ids: Vec::new(), sound: BTreeSet::new() }
    }

    /// Copies the blocks that `snapshot` names to the data folder `to`, from the folder in which it was read.
    pub(in crate::storage) fn copy_of(snapshot: &Snapshot, to: &Path) -> Result<(), StartError> {
        let state = &snapshot.contents.state;
        let ids: Vec<BlockId> = named_by(state).collect();
        match state.blocks().cloned() {
            Some(source) => Self { source, ids, sound: BTreeSet::new() }.copy_to(to),
            None if ids.is_empty() => Ok(()),
            None => Err(StartError::Other(format!(
                "the snapshot of entry {} names blocks of an unknown store; read it with verify",
                snapshot.seq
            ))),
        }
    }

    /// Begins again with other snapshots of the same folder.
    pub(in crate::storage) fn clear(&mut self) {
        self.ids.clear();
    }

    /// Adds the blocks that `snapshot` names, and lets its readers find them. A server keeps only those of its last two snapshots, so
    /// any other one that names blocks is useless: then it returns false.
    pub(in crate::storage) fn add(&mut self, snapshot: &mut Snapshot, is_recent: bool) -> bool {
        if !is_recent {
            return named_by(&snapshot.contents.state).next().is_none();
        }
        let mut known: BTreeSet<BlockId> = self.ids.iter().copied().collect();
        self.ids.extend(named_by(&snapshot.contents.state).filter(|id| known.insert(*id)));
        Arc::make_mut(&mut snapshot.contents.state).set_blocks(self.source.clone());
        true
    }

    /// Reads all blocks. The error names the first one that is missing, damaged or changed.
    pub(in crate::storage) fn check(&mut self) -> Result<(), StartError> {
        for id in &self.ids {
            if !self.sound.contains(id) {
                self.sound.insert(self.source.require(*id)?.id());
            }
        }
        Ok(())
    }

    /// Copies the blocks that the store of the data folder `to` lacks or cannot read, and checks that it has all of them then.
    pub(in crate::storage) fn copy_to(&self, to: &Path) -> Result<(), StartError> {
        if self.ids.is_empty() {
            return Ok(());
        }
        change(to, |db| {
            let present = db.ids()?;
            let mut lacking = self.ids.clone();
            lacking.retain(|id| present.binary_search(id).is_err());
            // First those that are missing, then those that turn out to be damaged.
            for _ in 0..2 {
                if let Err(unreadable) = self.write(&std::mem::take(&mut lacking), db)? {
                    return Ok(Err(unreadable));
                }
                for id in &self.ids {
                    lacking.extend(db.get(*id)?.is_none().then_some(*id));
                }
                if lacking.is_empty() {
                    return Ok(Ok(()));
                }
            }
            Err(std::io::Error::other("it does not return what was written").into())
        })?
    }

    /// Writes the blocks `ids` to `db`, up to the first one that the source cannot read. The inner error names that one.
    fn write(
        &self,
        ids: &[BlockId],
        db: &mut Database,
    ) -> Result<Result<(), StartError>, StoreError> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for id in ids {
            let block = match self.source.require(*id) {
                Ok(block) => block,
                Err(unreadable) => return db.write(&batch).map(|()| Err(unreadable)),
            };
            bytes += block.packed().len();
            batch.push(block);
            if bytes >= WRITTEN_BYTES {
                db.write(&std::mem::take(&mut batch))?;
                bytes = 0;
            }
        }
        db.write(&batch).map(Ok)
    }
}

/// Does `work` in the store of the data folder `to`, which no server uses. Repeats it in a new file if that one is damaged.
fn change<T>(
    to: &Path,
    work: impl Fn(&mut Database) -> Result<T, StoreError>,
) -> Result<T, StartError> {
    let folder = to.join(HISTORY);
    let attempt = || work(&mut Database::open_or_create(&folder)?);
    Database::repairing(&folder, attempt).map_err(|error| {
        let problem = format!(
            "cannot write the old messages: {error}; free space on its disk, or choose another folder"
        );
        StartError::Data { path: folder, problem, source: None }
    })
}

/// The blocks that the snapshot `state` names. It has a line `{"place":[ROOM,{"block":[ID,…]}]}` for each.
///
/// This is all that this folder knows of a state. With it a copy is whole, whichever [`Reader`](crate::storage::Reader) checks it.
fn named_by(state: &PackedBytes) -> impl Iterator<Item = BlockId> {
    #[derive(Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Line {
        Place(IgnoredAny, Place),
    }
    #[derive(Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Place {
        Block(BlockId, IgnoredAny),
    }
    state.reader().split(b'\n').map_while(Result::ok).filter_map(|line| {
        let Line::Place(_, Place::Block(id, _)) = serde_json::from_slice(&line).ok()?;
        Some(id)
    })
}

/// Reads the store of a data folder that may be in use, read-only, or left by a crash.
#[derive(Debug)]
struct FolderSource {
    folder: PathBuf,
    is_backup: bool,
    /// The connection that has found the last block.
    db: Mutex<Option<Database>>,
}

impl FolderSource {
    fn read(&self, id: BlockId) -> Result<Option<Block>, StoreError> {
        let ask = |db: Database| -> Result<_, StoreError> {
            let found = db.get(id)?;
            *self.db.lock() = found.is_some().then_some(db);
            Ok(found)
        };
        // If it fails, the server may have replaced the file.
        let known = self.db.lock().take();
        if let Some(Ok(found @ Some(_))) = known.map(ask) {
            return Ok(found);
        }
        match Database::open_to_read(&self.folder).and_then(ask) {
            // A crash has interrupted a transaction. SQLite reads nothing before that is undone, as the next start would do.
            Err(StoreError::Sql(it)) if it.sqlite_error_code() == Some(ErrorCode::ReadOnly) => {
                let undone = Database::open(&self.folder).and_then(ask);
                undone.or_else(|_| Database::open_copy(&self.folder).and_then(ask))
            }
            found => found,
        }
    }
}

impl BlockSource for FolderSource {
    fn get(&self, id: BlockId) -> Option<Block> {
        self.read(id).ok()?
    }

    fn require(&self, id: BlockId) -> Result<Block, StartError> {
        let remedy = if self.is_backup {
            "make a new backup, or use another one"
        } else {
            "its server fetches it from the others within a day, or soon after a restart; \
             a lone server needs a backup, or --repair to go on without those messages"
        };
        let lost =
            || format!("the block {id} of old messages is missing, damaged or changed; {remedy}");
        let mut read = self.read(id);
        // SQLite reports some errors of the system as damage.
        if read.as_ref().is_err_and(StoreError::is_damage) {
            read = Database::check_readable(&self.folder).and_then(|()| self.read(id));
        }
        let problem = match read {
            Ok(Some(block)) => return Ok(block),
            Ok(None) => lost(),
            Err(StoreError::Io(error)) if error.kind() == ErrorKind::NotFound => lost(),
            Err(error) if error.is_damage() => lost(),
            Err(error) => format!(
                "cannot read the block {id}: {error}; check the owner, the permissions and the disk"
            ),
        };
        Err(StartError::Data { path: self.folder.clone(), problem, source: None })
    }
}

#[cfg(test)]
mod tests;
