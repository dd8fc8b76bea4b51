//! The limits of the files that users share, and what the shell knows of their folder.

use crossbeam_channel::Sender;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct FileLimits {
    /// The size of one file, in bytes (`--file-bytes-max`).
    pub(crate) bytes_max: u64,
    /// The size of all files of an account, in bytes (`--file-quota`).
    pub(crate) quota: u64,
    /// How many more bytes the disk takes. `None` if this server stores no files.
    pub(crate) free_bytes: Option<u64>,
    /// The number of files that this server lacks.
    pub(crate) missing: u64,
    /// Wakes the thread that fetches them.
    pub(crate) wake: Option<Sender<()>>,
}
