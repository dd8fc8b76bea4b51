//! The limits of the files that users share, and what the shell knows of their folder.

use std::collections::BTreeSet;

use crossbeam_channel::Sender;

use crate::domain::Index;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct FileLimits {
    /// The size of one file, in bytes (`--file-bytes-max`).
    pub(crate) bytes_max: u64,
    /// The size of all files of an account, in bytes (`--file-quota`).
    pub(crate) quota: u64,
    /// How many more bytes the disk takes. `None` if this server stores no files.
    pub(crate) free_bytes: Option<u64>,
    /// The last file that the latest sweep has looked for.
    pub(crate) swept_to: Index,
    /// The number of files up to that one that this server lacks.
    pub(crate) missing: u64,
    /// The later files that it has.
    pub(crate) arrived: BTreeSet<Index>,
    /// Wakes the thread that fetches them.
    pub(crate) wake: Option<Sender<()>>,
}
