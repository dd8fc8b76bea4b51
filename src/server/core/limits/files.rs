//! The limits of the files that users share.

use crate::domain::content::operation::{Order, Progress};

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct FileLimits {
    /// The size of one file, in bytes (`--file-bytes-max`).
    pub(crate) bytes_max: u64,
    /// The size of all files of an account, in bytes (`--file-quota`).
    pub(crate) quota: u64,
    /// Where the threads keep files and backups, besides the data folder.
    pub(crate) stores: crate::objects::Stores,
    /// What operators have asked these threads to do, the oldest first.
    pub(crate) orders: Vec<(Order, Progress)>,
}
