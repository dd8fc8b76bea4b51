//! The folder of files as a cache of the bucket.
//!
//! Promise: a file leaves the disk only just after the store has confirmed that it has it. So the cache exceeds its size by the files that
//! are being transferred, and by those that have not moved yet. If the bucket is [another cluster's](ownership), that may delete any
//! file, so files leave only a disk that is getting full.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::SystemTime;

use parking_lot::Mutex;

use crate::domain::{ClusterId, Index};
use crate::protocol::content::operation::Ownership;
use crate::storage::files::{find, if_present};
use crate::storage::objects::{FILES, Objects, name_of};
use crate::storage::uploads::{FileId, Uploads, id_of};

mod ownership;

/// An object that no file can be.
const PROBE: &str = "files/probe";
/// The most files that a transfer evicts. The thread `bucket` does the rest, for example after a move.
const EVICTED_MAX: usize = 32;

/// See the module.
#[derive(Debug)]
pub(super) struct Cache {
    pub(super) bucket: Arc<dyn Objects>,
    /// `None` if it keeps all files.
    pub(super) bytes_max: Option<u64>,
    folder: Uploads,
    /// A leaf in the order of locks.
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    ownership: Option<Ownership>,
    /// The files that are known to be in the bucket.
    stored: BTreeSet<FileId>,
    /// Those whose object has other bytes.
    damaged: BTreeSet<FileId>,
    uses: BTreeMap<Index, Use>,
    /// Why the store did not answer last time. Meanwhile transfers fail at once, so that they do not pile up.
    outage: Option<String>,
    /// Why the last write failed.
    refusal: Option<String>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Use {
    holders: usize,
    /// The size of the file while it arrives.
    reserved: u64,
    last: Option<SystemTime>,
}

/// While it lives, its file is not evicted.
pub(super) struct Held<'a>(&'a Cache, Index);

impl Drop for Held<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        let used = state.uses.entry(self.1).or_default();
        used.holders -= 1;
        used.last = Some(SystemTime::now());
    }
}

impl Cache {
    pub(super) fn new(bucket: Arc<dyn Objects>, bytes_max: Option<u64>, folder: Uploads) -> Self {
        Self { bucket, bytes_max, folder, state: Mutex::default() }
    }

    pub(super) fn hold(&self, number: Index) -> Held<'_> {
        self.state.lock().uses.entry(number).or_default().holders += 1;
        Held(self, number)
    }

    pub(super) fn is_stored(&self, id: FileId) -> bool {
        self.state.lock().stored.contains(&id)
    }

    /// The files in the bucket whose number is at most `last`.
    pub(super) fn stored_up_to(&self, last: Index) -> BTreeSet<FileId> {
        self.state.lock().stored.iter().copied().take_while(|(number, _)| *number <= last).collect()
    }

    pub(super) fn fault(&self) -> Option<String> {
        let state = self.state.lock();
        state.outage.clone().or_else(|| state.refusal.clone())
    }

    /// Notes whether the store has answered.
    fn noted<T>(&self, answer: io::Result<T>) -> io::Result<T> {
        self.state.lock().outage = answer.as_ref().err().map(io::Error::to_string);
        answer
    }

    fn must_be_up(&self) -> io::Result<()> {
        self.state.lock().outage.clone().map_or(Ok(()), |reason| Err(io::Error::other(reason)))
    }

    /// After a failed write, finds out whether the store takes objects again. There may be no upload for days.
    pub(super) fn probe_writing(&self) -> io::Result<()> {
        if self.is_own() && self.state.lock().refusal.is_some() {
            self.bucket.put(PROBE, 1, &mut io::repeat(0))?;
            self.bucket.delete(PROBE)?;
            self.state.lock().refusal = None;
        }
        Ok(())
    }

    /// Learns anew which files the bucket has.
    pub(super) fn list(&self) -> io::Result<()> {
        let stored =
            self.noted(self.bucket.list(FILES))?.keys().filter_map(|it| id_of(it)).collect();
        let mut state = self.state.lock();
        state.stored = &stored - &state.damaged;
        Ok(())
    }

    /// Asks the store for the size of `id`. A damaged object counts as none.
    pub(super) fn look_up(&self, id: FileId) -> io::Result<Option<u64>> {
        self.must_be_up()?;
        let size = self.noted(self.bucket.size(&name_of(id)))?;
        let mut state = self.state.lock();
        let size = size.filter(|_| !state.damaged.contains(&id));
        if size.is_some() {
            state.stored.insert(id);
        } else {
            state.stored.remove(&id);
        }
        Ok(size)
    }

    /// Fails within seconds if the store is down. Otherwise makes room for the held file `number`.
    pub(super) fn prepare_upload(
        &self,
        cluster: Option<ClusterId>,
        number: Index,
        size: u64,
    ) -> io::Result<()> {
        self.must_be_up()?;
        match cluster {
            Some(own) if !self.is_own() => _ = self.check_owner(own)?,
            _ => _ = self.noted(self.bucket.size(PROBE))?,
        }
        self.reserve(number, size)
    }

    fn reserve(&self, number: Index, size: u64) -> io::Result<()> {
        self.state.lock().uses.entry(number).or_default().reserved = size;
        self.evict(EVICTED_MAX)
    }

    /// Copies the sound file `id` from the disk to the bucket.
    pub(super) fn put(&self, id: FileId) -> io::Result<()> {
        // First, so that the object is removed later even if this server crashes now.
        self.folder.in_bucket().touch(id)?;
        let mut file = self.folder.open(id)?;
        let put = self.bucket.put(&name_of(id), file.metadata()?.len(), &mut file);
        let mut state = self.state.lock();
        state.refusal = put.as_ref().err().map(io::Error::to_string);
        put?;
        state.damaged.remove(&id);
        state.stored.insert(id);
        Ok(())
    }

    /// Copies the file `id` from the bucket to the disk, and checks its hash. Returns whether that has worked.
    pub(super) fn fetch(&self, id: FileId) -> bool {
        let fetch = || {
            let size = self.look_up(id)?.ok_or(ErrorKind::NotFound)?;
            self.reserve(id.0, size)?;
            if size > self.folder.free_bytes() {
                return Err(ErrorKind::StorageFull.into());
            }
            self.folder.write(id.0, (size, Some(id.1)), &mut self.bucket.get(&name_of(id), size)?)
        };
        let Err(error) = fetch() else { return true };
        if error.kind() == ErrorKind::InvalidData {
            self.note_damage(id);
        }
        log::debug!("{} gives no file {}: {error}", self.bucket, id.0);
        false
    }

    fn note_damage(&self, id: FileId) {
        log::warn!(
            "{}{} is damaged; it is replaced if a server still has the file",
            self.bucket,
            name_of(id)
        );
        let mut state = self.state.lock();
        state.stored.remove(&id);
        state.damaged.insert(id);
    }

    pub(super) fn delete(&self, id: FileId) -> io::Result<()> {
        self.bucket.delete(&name_of(id))?;
        self.state.lock().stored.remove(&id);
        self.folder.in_bucket().remove(id)
    }

    /// Removes at `most` this number of files, the least recently used first, until the cache has its size.
    pub(super) fn evict(&self, most: usize) -> io::Result<()> {
        let may_evict = || self.is_own() || !self.folder.is_roomy();
        let Some(bytes_max) = self.bytes_max.filter(|_| may_evict()) else { return Ok(()) };
        let mut present = Vec::new();
        for id in self.folder.list()? {
            present.extend(
                find(&self.folder.path_of(id))?.map(|it| (it.modified().ok(), id, it.len())),
            );
        }
        let mut bytes = self.state.lock().rank(&mut present);
        for (_, id, size) in present.into_iter().take(most) {
            if bytes <= bytes_max || !may_evict() {
                break;
            }
            let is_held = || self.state.lock().uses.get(&id.0).is_some_and(|it| it.holders > 0);
            match self.look_up(id)? {
                Some(stored) if stored != size && self.folder.is_sound(id)? => self.note_damage(id),
                Some(_) if !is_held() => {
                    if_present(self.folder.remove(id))?;
                    bytes -= size;
                }
                _ => {}
            }
        }
        Ok(())
    }
}

impl State {
    /// Leaves those of the `present` files that the bucket has, by their last use. Returns the size of all, and of those that are arriving.
    fn rank(&mut self, present: &mut Vec<(Option<SystemTime>, FileId, u64)>) -> u64 {
        let numbers: BTreeSet<Index> = present.iter().map(|(_, id, _)| id.0).collect();
        self.uses.retain(|number, it| it.holders > 0 || numbers.contains(number));
        let arriving =
            self.uses.iter().filter(|it| !numbers.contains(it.0)).map(|it| it.1.reserved);
        let bytes = arriving.chain(present.iter().map(|it| it.2)).fold(0, u64::saturating_add);
        present.retain(|(_, id, _)| self.stored.contains(id));
        present.sort_by_key(|(written, id, _)| {
            self.uses.get(&id.0).and_then(|it| it.last).or(*written)
        });
        bytes
    }
}
