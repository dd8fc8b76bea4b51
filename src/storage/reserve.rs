//! `reserve` in a data folder: a file that only takes space while the disk fills. Deleting needs a log entry, so the server gives this space
//! to its log when an operator changes the settings on a full disk.

use std::path::Path;
use std::{fs, io};

use rustix::fs::{FallocateFlags, fallocate};

use super::files;

const FILE: &str = "reserve";
/// Its largest size, in bytes. It takes at most a quarter of the free space.
const BYTES_MAX: u64 = 64 << 20;

/// Creates the file in `data`, unless it is there. The disk has `free_bytes`.
pub(crate) fn create(data: &Path, free_bytes: u64) -> io::Result<()> {
    let (path, bytes) = (data.join(FILE), BYTES_MAX.min(free_bytes / 4));
    if bytes < 1 << 20 || path.try_exists()? {
        return Ok(());
    }
    let allocated = fallocate(files::create_anew(&path)?, FallocateFlags::empty(), 0, bytes);
    allocated.or_else(|error| remove(data).and(Err(error.into())))
}

pub(crate) fn remove(data: &Path) -> io::Result<()> {
    files::if_present(fs::remove_file(data.join(FILE))).map(drop)
}
