//! The model of the store, for tests and the simulator.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use parking_lot::Mutex;

use super::{Block, BlockId, BlockSource, BlockStore, Done, Job, read, union};

/// A store in memory. Clones share the blocks and the queues.
///
/// The default one does each job at once. A [`slow`](Self::slow) one waits for [`work`](Self::work).
#[derive(Clone, Debug, Default)]
pub struct MemoryStore(Arc<Mutex<Inner>>);

#[derive(Debug, Default)]
struct Inner {
    /// The durable blocks; `None` for one that is damaged.
    blocks: BTreeMap<BlockId, Option<Block>>,
    jobs: VecDeque<Job>,
    done: VecDeque<Done>,
    is_slow: bool,
    is_full: bool,
}

impl MemoryStore {
    /// A store that only queues its jobs.
    pub fn slow() -> Self {
        Self(Arc::new(Inner { is_slow: true, ..Inner::default() }.into()))
    }

    /// Whether a job is queued.
    pub fn has_work(&self) -> bool {
        !self.0.lock().jobs.is_empty()
    }

    /// Whether an answer is queued.
    pub(crate) fn has_done(&self) -> bool {
        !self.0.lock().done.is_empty()
    }

    /// The job that is done next.
    pub fn next_job(&self) -> Option<Job> {
        self.0.lock().jobs.front().cloned()
    }

    /// Lets the queued reads overtake the other jobs.
    pub fn put_reads_first(&self) {
        self.0.lock().jobs.make_contiguous().sort_by_key(|job| !matches!(job, Job::Read(..)));
    }

    /// Does the oldest job, if there is one.
    pub fn work(&self) {
        let inner = &mut *self.0.lock();
        let Some(job) = inner.jobs.pop_front() else { return };
        let done = inner.run(job);
        inner.done.push_back(done);
    }

    /// Loses the queued jobs and answers, as a crash does.
    pub fn crash(&self) {
        let inner = &mut *self.0.lock();
        inner.jobs.clear();
        inner.done.clear();
    }

    /// Sets whether writing and removing fail.
    pub fn set_full(&self, is_full: bool) {
        self.0.lock().is_full = is_full;
    }

    /// The ids of all blocks, also of damaged ones.
    pub fn ids(&self) -> Vec<BlockId> {
        self.0.lock().blocks.keys().copied().collect()
    }

    /// Damages the block `id`. That is noticed only when it is read.
    pub fn damage(&self, id: BlockId) {
        self.0.lock().blocks.entry(id).and_modify(|block| *block = None);
    }

    /// Loses the block `id`.
    pub fn lose(&self, id: BlockId) {
        self.0.lock().blocks.remove(&id);
    }
}

impl Inner {
    fn run(&mut self, job: Job) -> Done {
        let has_space = if self.is_full { Err("the disk is full".to_string()) } else { Ok(()) };
        match job {
            Job::Write(blocks) => Done::Written(has_space.map(|()| {
                self.blocks.extend(blocks.iter().map(|block| (block.id, Some(block.clone()))));
                blocks
            })),
            Job::Read(ids, bytes_max) => read(&ids, bytes_max, |id| self.blocks.get(&id)?.clone()),
            Job::Check(lists) => {
                let all = union(&lists).into_iter();
                Done::Checked(all.filter(|id| !self.blocks.contains_key(id)).collect())
            }
            Job::KeepOnly(lists) => Done::Removed(has_space.map(|()| {
                let kept = union(&lists);
                self.blocks.retain(|id, _| kept.binary_search(id).is_ok());
            })),
        }
    }
}

impl BlockStore for MemoryStore {
    fn submit(&self, job: Job) {
        let mut inner = self.0.lock();
        inner.jobs.push_back(job);
        if !inner.is_slow {
            drop(inner);
            self.work();
        }
    }

    fn take_done(&self) -> Option<Done> {
        self.0.lock().done.pop_front()
    }

    fn source(&self) -> Arc<dyn BlockSource> {
        Arc::new(self.clone())
    }
}

impl BlockSource for MemoryStore {
    fn get(&self, id: BlockId) -> Option<Block> {
        self.0.lock().blocks.get(&id)?.clone()
    }
}
