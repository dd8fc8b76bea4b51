//! The folder `files/`: the bytes of the files that users share.
//!
//! ```text
//!   files/33-88a1…        the number of the file, and the hash of its bytes
//!   files/part-Xk2fQa     a file that is being written
//!   files/gone-33-88a1…   empty; its time says since when the state lacks that file
//! ```
//!
//! A file gets its name when it is whole and synced, and never changes. So its name is all that a check or a backup needs. The name that
//! its sender gave it is never on disk as a name.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::files;
use super::identity::FILES;
use super::location::{self, Location};
use crate::domain::Index;
use crate::domain::hash::Hash;
use crate::protocol::content::FileHash;

mod copies;

/// What the name of an unfinished file begins with.
const PART: &str = "part-";
/// An empty file in `in-bucket/`.
const NEW_TO_BUCKET: &str = "not-owner";
/// The size of one read, in bytes.
const CHUNK_BYTES: usize = 64 * 1024;
/// A file is synced after this many bytes. The sync of more would delay that of the log.
const UNSYNCED_BYTES_MAX: u64 = 1 << 20;
/// The free space that files leave to the log, in bytes.
const SPARE_BYTES: u64 = 256 << 20;

/// The number and the hash of a file.
pub(crate) type FileId = (Index, FileHash);

/// The files of one data folder.
#[derive(Clone, Debug)]
pub(crate) struct Uploads(PathBuf);

impl Uploads {
    /// Those of the data folder at `data`. The folder is created with the first file.
    pub(crate) fn in_folder(data: &Path) -> Self {
        Self::at(data.join(FILES))
    }

    /// Those in the folder at `path` itself.
    pub(crate) fn at(path: PathBuf) -> Self {
        Self(path)
    }

    /// The folder that this one is in.
    pub(crate) fn data_folder(&self) -> &Path {
        self.0.parent().unwrap_or(&self.0)
    }

    pub(crate) fn path_of(&self, (number, hash): FileId) -> PathBuf {
        self.0.join(format!("{number}-{hash}"))
    }

    /// Stores the next `size` bytes of `source` as the file `number`, if they have the `expected` hash. Returns the hash when they are synced.
    pub(crate) fn write(
        &self,
        number: Index,
        (size, expected): (u64, Option<FileHash>),
        source: &mut dyn Read,
    ) -> io::Result<FileHash> {
        self.write_upload(number, (size, expected), Location::Keep, source)
    }

    /// The same for a file as its sender has it. The hash is that of the stored bytes.
    pub(crate) fn write_upload(
        &self,
        number: Index,
        (size, expected): (u64, Option<FileHash>),
        location: Location,
        source: &mut dyn Read,
    ) -> io::Result<FileHash> {
        match files::create_folder(&self.0) {
            Ok(()) => File::open(self.data_folder())?.sync_all()?,
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
        }
        let mut part = tempfile::Builder::new().prefix(PART).tempfile_in(&self.0)?;
        files::give_to_owner_of_folder(part.as_file(), part.path())?;
        let (mut written, mut synced) = (0, 0);
        let mut hash = hash_of(source.take(size), |chunk| {
            part.write_all(chunk)?;
            written += chunk.len() as u64;
            if written - synced >= UNSYNCED_BYTES_MAX {
                synced = written;
                part.as_file().sync_data()?;
            }
            Ok(())
        })?;
        if written < size {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        if location == Location::Remove && location::remove(part.as_file_mut())? {
            part.rewind()?;
            hash = hash_of(&mut part, |_| Ok(()))?;
        }
        if expected.is_some_and(|expected| expected != hash) {
            return Err(io::Error::new(
                ErrorKind::InvalidData,
                "the file's content does not match its hash",
            ));
        }
        files::inherit(part.as_file(), &self.path_of((number, hash)))?;
        part.as_file().sync_all()?;
        part.persist(self.path_of((number, hash)))?;
        File::open(&self.0)?.sync_all()?;
        Ok(hash)
    }

    /// A file without a name, for an upload whose size is not known yet.
    pub(crate) fn spool(&self) -> io::Result<File> {
        tempfile::tempfile_in(self.0.parent().unwrap_or(&self.0))
    }

    /// Opens the file `id`, without a check.
    pub(crate) fn open(&self, id: FileId) -> io::Result<File> {
        files::read(&self.path_of(id))
    }

    /// Whether the file `id` is here, and has the bytes that its name says. Reads all of it. After an error that is not known.
    pub(crate) fn is_sound(&self, id: FileId) -> io::Result<bool> {
        let Some(file) = files::if_present(self.open(id))? else { return Ok(false) };
        Ok(hash_of(file, |_| Ok(()))? == id.1)
    }

    /// The files that are here.
    pub(crate) fn list(&self) -> io::Result<BTreeSet<FileId>> {
        Ok(self.names()?.iter().filter_map(|name| id_of(name)).collect())
    }

    /// The folder `in-bucket/` beside this one. It exists while this one is a cache, and has an empty file for each one in the bucket.
    pub(crate) fn in_bucket(&self) -> Self {
        Self(self.0.with_file_name("in-bucket"))
    }

    /// Whether a file that is not here may be in a bucket.
    pub(crate) fn is_cache(&self) -> bool {
        self.in_bucket().0.is_dir()
    }

    pub(crate) fn set_cache(&self, is_cache: bool) -> io::Result<()> {
        match (self.is_cache(), is_cache) {
            (false, true) => files::create_folder(&self.in_bucket().0),
            (true, false) => fs::remove_dir_all(self.in_bucket().0),
            _ => Ok(()),
        }
    }

    /// Whether this data folder has come to a bucket that may be another cluster's. One of version 0.4 counts as its owner.
    pub(crate) fn is_new_to_bucket(&self) -> io::Result<bool> {
        Ok(!self.is_cache() || self.in_bucket().0.join(NEW_TO_BUCKET).try_exists()?)
    }

    pub(crate) fn set_new_to_bucket(&self, is_new: bool) -> io::Result<()> {
        let mark = self.in_bucket().0.join(NEW_TO_BUCKET);
        self.set_cache(true)?;
        if is_new {
            files::create(files::options().append(true).create(true), &mark).map(drop)
        } else {
            files::if_present(fs::remove_file(mark)).map(drop)
        }
    }

    /// Whether the disk can afford copies of files that a bucket has: it has twice the space at which `explain` warns.
    pub(crate) fn is_roomy(&self) -> bool {
        self.space().is_none_or(|[free, size]| free > (size / 5).clamp(1 << 30, 20 << 30))
    }

    /// Creates an empty file with the name of `id`, unless there is one.
    pub(crate) fn touch(&self, id: FileId) -> io::Result<()> {
        files::create(files::options().append(true).create(true), &self.path_of(id)).map(drop)
    }

    pub(crate) fn remove(&self, id: FileId) -> io::Result<()> {
        fs::remove_file(self.path_of(id)).map(|()| _ = fs::remove_file(self.mark_of(id)))
    }

    /// Notes that the file `id` is no longer wanted. Returns when that was first noted, also if it was before a restart.
    pub(crate) fn mark_gone(&self, id: FileId) -> io::Result<SystemTime> {
        let mark = self.mark_of(id);
        files::find(&mark)?.map_or_else(|| files::create_anew(&mark)?.metadata(), Ok)?.modified()
    }

    fn mark_of(&self, (number, hash): FileId) -> PathBuf {
        self.0.join(format!("gone-{number}-{hash}"))
    }

    /// Removes what a crash has left. No file may be being written.
    pub(crate) fn remove_parts(&self) -> io::Result<()> {
        let mut parts = self.names()?.into_iter().filter(|name| name.starts_with(PART));
        parts.try_for_each(|name| fs::remove_file(self.0.join(name)))
    }

    /// How many more bytes files may take.
    pub(crate) fn free_bytes(&self) -> u64 {
        self.space().map_or(u64::MAX, |[free, _]| free.saturating_sub(SPARE_BYTES))
    }

    /// The free space and the size of the disk, in bytes. Some file systems do not tell them.
    pub(crate) fn space(&self) -> Option<[u64; 2]> {
        // The folder may be a disk of its own.
        let disk = self.0.ancestors().find_map(|path| rustix::fs::statvfs(path).ok())?;
        (disk.f_blocks > 0)
            .then(|| [disk.f_bavail, disk.f_blocks].map(|it| it.saturating_mul(disk.f_frsize)))
    }

    fn names(&self) -> io::Result<Vec<String>> {
        match fs::read_dir(&self.0) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
            entries => entries?.map(|it| Ok(it?.file_name().to_string_lossy().into())).collect(),
        }
    }
}

/// The file that has this `name`.
pub(crate) fn id_of(name: &str) -> Option<FileId> {
    let (number, hash) = name.split_once('-')?;
    Some((number.parse().ok()?, hash.parse().ok()?))
}

/// The hash of all bytes of `source`. They are passed to `take`, a chunk at a time.
pub(crate) fn hash_of(
    mut source: impl Read,
    mut take: impl FnMut(&[u8]) -> io::Result<()>,
) -> io::Result<FileHash> {
    let (mut hash, mut chunk) = (Hash::new(), vec![0; CHUNK_BYTES]);
    loop {
        let count = source.read(&mut chunk)?;
        if count == 0 {
            return Ok(FileHash(hash.finalize()));
        }
        hash.update(&chunk[..count]);
        take(&chunk[..count])?;
    }
}
