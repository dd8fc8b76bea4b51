//! Storage outside the data folder: a bucket of an object store, or another folder.
//!
//! ```text
//!   files/33-88a1…      with --files-at: the files that users share
//!   owner               the cluster that they belong to
//!   backups/…           with --backup-to: the generations of backups
//! ```
//!
//! Every call may block for long, so none is made under the node's lock.

use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::io::{self, Read};
use std::sync::Arc;
use std::time::Duration;

use crate::domain::Index;
use crate::protocol::content::FileHash;

pub(crate) mod bucket;
pub(crate) mod folder;
pub(crate) mod generations;
pub(crate) mod owner;

/// What the names of shared files begin with.
pub(crate) const FILES: &str = "files/";

/// Bytes under names such as `a/b`. No error reveals a credential.
pub(crate) trait Objects: Debug + Display + Send + Sync {
    /// Stores the next `size` bytes of `source` durably, whole or not at all.
    fn put(&self, name: &str, size: u64, source: &mut dyn Read) -> io::Result<()>;

    /// Stores a short object, unless one has that name. Where that cannot be done in one step, it may replace the object.
    fn put_new(&self, name: &str, mut bytes: &[u8]) -> io::Result<()> {
        self.put(name, bytes.len() as u64, &mut bytes)
    }

    /// The size of an object in bytes, if it exists. Answers or fails within seconds.
    fn size(&self, name: &str) -> io::Result<Option<u64>>;

    /// Opens an object that has `size` bytes.
    fn get(&self, name: &str, size: u64) -> io::Result<Box<dyn Read>>;

    /// Removes an object, if it exists.
    fn delete(&self, name: &str) -> io::Result<()>;

    /// The sizes of all objects below `folder`, which ends with a slash, by the rest of their names.
    fn list(&self, folder: &str) -> io::Result<BTreeMap<String, u64>>;

    /// Whether all servers see the same objects.
    fn is_shared(&self) -> bool;

    /// A file that writers can lock, where there are locks.
    fn lock_file(&self) -> io::Result<Option<std::fs::File>> {
        Ok(None)
    }
}

/// The name of a shared file.
pub(crate) fn name_of((number, hash): (Index, FileHash)) -> String {
    format!("{FILES}{number}-{hash}")
}

/// Whether `bucket` has any shared file.
pub(crate) fn has_files(bucket: &dyn Objects) -> io::Result<bool> {
    Ok(bucket.list(FILES)?.keys().any(|name| name.starts_with(|it: char| it.is_ascii_digit())))
}

/// Fails unless `place` takes an object. One that refuses deletions is still of use, and is reported when something has to go.
pub(crate) fn try_writing(place: &dyn Objects) -> io::Result<()> {
    const PROBE: &str = "roundtable-probe";
    place.put(PROBE, 1, &mut io::repeat(0)).map(|()| _ = place.delete(PROBE))
}

/// What a server keeps outside its data folder.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stores {
    pub(crate) files: Option<Arc<dyn Objects>>,
    /// How many bytes of those files stay on the disk. With `None` the server fetches and keeps all.
    pub(crate) cache_bytes: Option<u64>,
    pub(crate) backups: Option<BackupPlan>,
}

/// Where and how often a server backs up.
#[derive(Clone, Debug)]
pub(crate) struct BackupPlan {
    pub(crate) to: Arc<dyn Objects>,
    pub(crate) every: Duration,
    /// The number of generations that stay.
    pub(crate) keep: usize,
}

impl BackupPlan {
    /// How far back the generations reach.
    pub(crate) fn reach(&self) -> Duration {
        self.every.saturating_mul(self.keep.try_into().unwrap_or(u32::MAX))
    }
}
