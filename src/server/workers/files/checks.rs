//! What the last check of each file has found.
//!
//! A check reads the whole file, and a video player asks for hundreds of ranges. So a result counts for some minutes, unless the file
//! changes. A damaged file stays until a sound copy replaces it, and the [keeper](super::keeper) learns of it here.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::storage::files;
use crate::storage::uploads::{FileId, Uploads};

/// How long the result of a check counts.
const VALID_FOR: Duration = Duration::from_secs(300);

/// The inode of a file, its size, and the time of its last change.
type Version = (u64, u64, i64, i64);

#[derive(Clone, Copy, Debug)]
enum Found {
    Read { is_sound: bool, version: Version, at: Instant },
    Unreadable,
}

/// See the module. Its lock is a leaf in the order of locks.
#[derive(Debug, Default)]
pub(in super::super) struct Checks(Mutex<BTreeMap<FileId, Found>>);

impl Checks {
    /// Like [`Uploads::is_sound`]. Tells the operator of each new fault.
    pub(super) fn is_sound(&self, folder: &Uploads, id: FileId) -> io::Result<bool> {
        self.check(folder, id).inspect_err(|error| {
            let former = self.0.lock().insert(id, Found::Unreadable);
            if !matches!(former, Some(Found::Unreadable)) {
                let path = folder.path_of(id);
                log::warn!(
                    "cannot read {}: {error}; check its owner, its permissions and the disk",
                    path.display()
                );
            }
        })
    }

    fn check(&self, folder: &Uploads, id: FileId) -> io::Result<bool> {
        let path = folder.path_of(id);
        let Some(file) = files::find(&path)? else { return Ok(false) };
        let version = (file.ino(), file.len(), file.ctime(), file.ctime_nsec());
        if let Some(&Found::Read { is_sound, version: checked, at }) = self.0.lock().get(&id)
            && checked == version
            && at.elapsed() < VALID_FOR
        {
            return Ok(is_sound);
        }
        let is_sound = folder.is_sound(id)?;
        if !is_sound {
            log::warn!("{} is damaged, and is fetched again", path.display());
        }
        self.0.lock().insert(id, Found::Read { is_sound, version, at: Instant::now() });
        Ok(is_sound)
    }

    /// Whether the file `id` was damaged or unreadable at its last check.
    pub(super) fn has_failed(&self, id: FileId) -> bool {
        self.0.lock().get(&id).is_some_and(|it| !matches!(it, Found::Read { is_sound: true, .. }))
    }

    /// Forgets the files that are not `present`, and the sound ones whose check no longer counts.
    pub(super) fn prune(&self, present: &BTreeSet<FileId>) {
        self.0.lock().retain(|id, found| match found {
            Found::Read { is_sound: true, at, .. } => at.elapsed() < VALID_FOR,
            _ => present.contains(id),
        });
    }
}
