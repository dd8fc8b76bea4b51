//! The store of a server: a queue of jobs, and the thread that does them in the [`Database`].
//!
//! The file is created with the first block, which also raises the data format of the folder. No
//! fault of the store stops the server: the node keeps unwritten blocks in memory, and fetches missing ones from other servers.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crossbeam_channel::{Receiver, Sender, select_biased, unbounded};

use super::{
    Block, BlockId, BlockSource, BlockStore, Database, Done, Job, StoreError, read, union,
};
use crate::storage::identity::{HISTORY, Identity};
use crate::storage::{Seal, segment};

/// The most blocks that are removed in one transaction. Reads wait for it.
const REMOVED_MAX: usize = 32;

/// Both ends of a queue.
type Queue<T> = (Sender<T>, Receiver<T>);

/// The store in a data folder.
#[derive(Debug)]
pub(crate) struct DiskStore {
    data_folder: PathBuf,
    /// To write `node.json` with another format.
    owner: (Identity, Seal),
    reads: Queue<Job>,
    others: Queue<Job>,
    done: Queue<Done>,
    /// The number of errors of the system so far.
    errors: AtomicU64,
}

impl DiskStore {
    /// The store in the data folder at `path`, which has this `identity`. Nothing is opened yet.
    pub(in crate::storage) fn new(path: &Path, identity: &Identity, seal: &Seal) -> Self {
        let (data_folder, owner) = (path.into(), (identity.clone(), seal.clone()));
        Self {
            data_folder,
            owner,
            reads: unbounded(),
            others: unbounded(),
            done: unbounded(),
            errors: AtomicU64::new(0),
        }
    }

    /// The body of the thread `store`: does the jobs, and calls `on_done` after each, until `stop` is signalled.
    pub(crate) fn run(&self, stop: &Receiver<()>, on_done: impl FnMut()) {
        let folder = self.data_folder.join(HISTORY);
        let mut worker = Worker { store: self, folder, db: None, stop, on_done };
        while let Some(job) = select_biased! {
            recv(stop) -> _ => None,
            recv(self.reads.1) -> job => job.ok(),
            recv(self.others.1) -> job => job.ok(),
        } {
            worker.answer(job);
        }
    }
}

impl BlockStore for DiskStore {
    fn submit(&self, job: Job) {
        let queue = if matches!(job, Job::Read(..)) { &self.reads } else { &self.others };
        let _ = queue.0.send(job);
    }

    fn take_done(&self) -> Option<Done> {
        self.done.1.try_recv().ok()
    }

    fn source(&self) -> Arc<dyn BlockSource> {
        Arc::new(DiskSource::new(&self.data_folder))
    }

    fn has_failed(&self) -> bool {
        self.errors.load(Ordering::Relaxed) > 0
    }
}

/// The state of the thread `store`.
struct Worker<'a, F> {
    store: &'a DiskStore,
    folder: PathBuf,
    /// `None` before it is needed, and after an error.
    db: Option<Database>,
    stop: &'a Receiver<()>,
    on_done: F,
}

impl<F: FnMut()> Worker<'_, F> {
    fn answer(&mut self, job: Job) {
        let text = |error: StoreError| error.to_string();
        let done = match job {
            Job::Write(blocks) => Done::Written(self.write(&blocks).map(|()| blocks).map_err(text)),
            Job::Read(ids, bytes_max) => {
                read(&ids, bytes_max, |id| self.with_file(|db| db.get(id)).ok()?)
            }
            Job::Check(lists) => {
                let found = self.with_file(|db| db.ids()).unwrap_or_default();
                let all = union(&lists).into_iter();
                Done::Checked(all.filter(|id| found.binary_search(id).is_err()).collect())
            }
            Job::KeepOnly(lists) => Done::Removed(self.keep_only(&union(&lists)).map_err(text)),
        };
        let _ = self.store.done.0.send(done);
        (self.on_done)();
    }

    fn write(&mut self, blocks: &[Block]) -> Result<(), StoreError> {
        if !Database::exists(&self.folder)? {
            // Somebody may have removed the file that is open.
            self.db = None;
            let (identity, seal) = &self.store.owner;
            segment::create_folder(&self.folder)?;
            identity.write(&self.store.data_folder, seal).map_err(io::Error::other)?;
            self.db = Some(Database::open_or_create(&self.folder)?);
        }
        self.with_file(|db| db.write(blocks))
    }

    fn keep_only(&mut self, kept: &[BlockId]) -> Result<(), StoreError> {
        let mut others = self.with_file(|db| db.ids())?;
        others.retain(|id| kept.binary_search(id).is_err());
        for ids in others.chunks(REMOVED_MAX) {
            self.with_file(|db| db.remove(ids))?;
            while let Ok(read) = self.store.reads.1.try_recv() {
                self.answer(read);
            }
            if self.stop.try_recv().is_err_and(|error| error.is_disconnected()) {
                return Err(io::Error::from(io::ErrorKind::Interrupted).into());
            }
        }
        Ok(())
    }

    /// The result of `work`; the default if there is no file. If the file is damaged, `work` is repeated in a new one.
    fn with_file<T: Default>(
        &mut self,
        work: impl Fn(&mut Database) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let folder = self.folder.clone();
        Database::repairing(&folder, || self.try_file(&work)).inspect_err(|error| {
// The node asks again and again, so the warnings become rarer.
if (self.store.errors.fetch_add(1, Ordering::Relaxed) + 1).is_power_of_two() {
log::warn!("cannot use the store {}: {error}; check its owner, its permissions and the disk", folder.display());
}
})
    }

    fn try_file<T: Default>(
        &mut self,
        work: impl Fn(&mut Database) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let mut db = match self.db.take() {
            // A file that was removed while it was open is lost at the next start.
            _ if !Database::exists(&self.folder)? => return Ok(T::default()),
            Some(db) => db,
            None => Database::open(&self.folder)?,
        };
        let result = work(&mut db)?;
        self.db = Some(db);
        Ok(result)
    }
}

/// Reads the blocks of a data folder, each with a connection of its own. So it holds no lock between two blocks, and notices a new file.
#[derive(Debug)]
pub(crate) struct DiskSource(PathBuf);

impl DiskSource {
    /// The blocks of the data folder at `path`.
    pub(super) fn new(path: &Path) -> Self {
        Self(path.join(HISTORY))
    }
}

impl BlockSource for DiskSource {
    fn get(&self, id: BlockId) -> Option<Block> {
        Database::open_to_read(&self.0).and_then(|db| db.get(id)).ok()?
    }
}
