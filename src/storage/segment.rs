//! The files of the log: `00000001.jsonl`, `00000002.jsonl`, … in one folder.
//!
//! ```text
//!   00000001.jsonl   00000002.jsonl   00000003.jsonl
//!   full, synced     full, synced     the tail: the writer appends here
//! ```
//!
//! Segments are numbered from 1 without a gap. Only the last one is ever written. A new segment begins only when the
//! one before it is synced. Its folder entry is synced before anything is written to it. So a crash can leave an
//! unfinished line only at the end of the last segment.
//!
//! The oldest segments are removed when they are no longer needed. An empty file, such as `00000003.first`, then marks
//! the first segment of the log. It is durable before the first removal. So a missing segment after it is damage. A
//! crash during the removal leaves earlier segments, which are removed with the next ones. A start removes no segments,
//! since an empty file is too little evidence.
//!
//! Another empty file, such as `00000002.4983-bytes`, records the length of a full segment. Without it, a segment that
//! was emptied or cut between two lines would look valid.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::seal::Seal;
use super::{LogOptions, files, record};
use crate::domain::checked::NUMBER_MAX;

/// The longest segment that is [`read`] as a whole, in bytes. A server begins a new one long before.
const FILE_BYTES_LIMIT: u64 = 4 << 30;

/// The name of segment `number`, such as `00000001.jsonl`.
pub fn file_name(number: u64) -> String {
    format!("{number:08}.jsonl")
}

/// The name of the file that marks segment `number` as the first one of the log, such as `00000003.first`.
pub(crate) fn first_name(number: u64) -> String {
    format!("{number:08}.first")
}

/// The name of the file which records that segment `number` has at least `bytes` bytes, such as `00000002.4983-bytes`.
pub(crate) fn length_name(number: u64, bytes: u64) -> String {
    format!("{number:08}.{bytes}-bytes")
}

/// The numbered files in `folder`: their numbers and the rest of their names, such as `jsonl`, in ascending order. Files
/// with other names are ignored, and numbers that leave no room for later ones, since this program writes none.
fn numbered(folder: &Path) -> io::Result<Vec<(u64, String)>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name();
        let Some((digits, kind)) = name.to_str().and_then(|name| name.split_once('.')) else {
            continue;
        };
        let number = digits.parse().ok().filter(|number| format!("{number:08}") == digits);
        found.extend(number.filter(|number| *number <= NUMBER_MAX).map(|n| (n, kind.to_string())));
    }
    found.sort_unstable();
    Ok(found)
}

/// A directory in `folder` that is named like a file of the log. A server could neither create nor remove that file.
pub(super) fn misnamed_directory(folder: &Path) -> io::Result<Option<PathBuf>> {
    let files = numbered(folder)?.into_iter();
    Ok(files
        .map(|(number, kind)| folder.join(format!("{number:08}.{kind}")))
        .find(|path| path.is_dir()))
}

/// The numbers of the files in `folder` that are called `<number>.<kind>`, in ascending order.
pub(super) fn list_kind(folder: &Path, kind: &str) -> io::Result<Vec<u64>> {
    let found = numbered(folder)?.into_iter().filter(|(_, found)| found == kind);
    Ok(found.map(|(number, _)| number).collect())
}

/// The numbers of the segments in `folder`, in ascending order.
pub fn list(folder: &Path) -> io::Result<Vec<u64>> {
    list_kind(folder, "jsonl")
}

/// The segments that `.first` files in `folder` mark as the first of the log, in ascending order.
pub(crate) fn list_firsts(folder: &Path) -> io::Result<Vec<u64>> {
    list_kind(folder, "first")
}

/// The recorded lengths of segments in `folder`, as `(number, bytes)` in ascending order. The last entry of a segment counts.
pub(super) fn list_lengths(folder: &Path) -> io::Result<Vec<(u64, u64)>> {
    let length = |(number, kind): (u64, String)| {
        let digits = kind.strip_suffix("-bytes")?;
        let bytes: u64 = digits.parse().ok().filter(|bytes| *bytes <= NUMBER_MAX)?;
        (bytes.to_string() == digits).then_some((number, bytes))
    };
    let mut lengths: Vec<_> = numbered(folder)?.into_iter().filter_map(length).collect();
    lengths.sort_unstable();
    Ok(lengths)
}

/// The names of all files of the log in `folder`, snapshots included.
pub(super) fn names(folder: &Path) -> io::Result<BTreeSet<String>> {
    let is_of_log = |(_, kind): &(u64, String)| {
        matches!(kind.as_str(), "jsonl" | "first" | "snapshot") || kind.ends_with("-bytes")
    };
    let found = numbered(folder)?.into_iter().filter(is_of_log);
    Ok(found.map(|(number, kind)| format!("{number:08}.{kind}")).collect())
}

/// The names of all files in `folder` that belong to segments before `first`.
pub(super) fn list_before(folder: &Path, first: u64) -> io::Result<Vec<String>> {
    let is_old = |(number, kind): &(u64, String)| {
        *number < first && (kind == "jsonl" || kind == "first" || kind.ends_with("-bytes"))
    };
    let old = numbered(folder)?.into_iter().filter(is_old);
    Ok(old.map(|(number, kind)| format!("{number:08}.{kind}")).collect())
}

/// The whole lines of the segment at `path`. A crash may have left an unfinished one behind them.
pub(super) fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut lines = Vec::new();
    files::read(path)?.take(FILE_BYTES_LIMIT + 1).read_to_end(&mut lines)?;
    if lines.len() as u64 > FILE_BYTES_LIMIT {
        return Err(io::Error::other("it is too long"));
    }
    lines.truncate(lines.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1));
    Ok(lines)
}

/// Makes created, renamed and removed files in `folder` durable.
pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

/// Creates `folder` and its missing parents, and syncs each new entry.
pub(crate) fn create_folder(folder: &Path) -> io::Result<()> {
    if folder.is_dir() {
        return Ok(());
    }
    let parent = match folder.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    create_folder(parent)?;
    match files::create_folder(folder) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists && folder.is_dir() => {}
        result => result?,
    }
    sync_folder(parent)
}

/// Gives the file at `path` a second name, `<name>.damaged-<n>` with the first free `n`, and returns it. No file is
/// overwritten, and after a crash the file has at least one of its names.
pub(crate) fn link_aside(path: &Path) -> io::Result<PathBuf> {
    let mut count = 1u64;
    loop {
        let mut name = path.as_os_str().to_owned();
        name.push(format!(".damaged-{count}"));
        let aside = PathBuf::from(name);
        match fs::hard_link(path, &aside) {
            Ok(()) => return Ok(aside),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => count += 1,
            Err(error) => return Err(error),
        }
    }
}

/// Durably exchanges two files or folders that have the same parent.
pub(super) fn exchange(path: &Path, new: &Path) -> io::Result<()> {
    #[cfg(any(target_os = "linux", target_os = "macos"))]
    let is_done = {
        use rustix::fs::{CWD, RenameFlags, renameat_with};
        renameat_with(CWD, path, CWD, new, RenameFlags::EXCHANGE).is_ok()
    };
    #[cfg(not(any(target_os = "linux", target_os = "macos")))]
    let is_done = false;
    if !is_done {
        // Some file systems cannot do it in one step. A start that finds only `log.old` says how to go on.
        let old = path.with_extension("old");
        fs::rename(path, &old)?;
        fs::rename(new, path).inspect_err(|_| _ = fs::rename(&old, path))?;
        fs::rename(&old, new)?;
    }
    sync_folder(path.parent().unwrap_or(path))
}

/// The calls that can fail on a real disk. Tests replace them.
pub(super) trait Disk: Debug + Send + Sync {
    /// Creates the file at `path`, which must not exist.
    fn create(&self, path: &Path) -> io::Result<File> {
        files::create(files::options().append(true).create_new(true), path)
    }

    /// Writes the beginning of `bytes` and returns its length, like [`Write::write`].
    fn write(&self, mut file: &File, bytes: &[u8]) -> io::Result<usize> {
        file.write(bytes)
    }

    /// Makes the written data durable.
    fn sync(&self, file: &File) -> io::Result<()> {
        file.sync_data()
    }

    /// Removes the file at `path`.
    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    /// Renames the file `from` to `to`, and replaces an existing file of that name.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    /// Makes created, renamed and removed files in `folder` durable.
    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        sync_folder(folder)
    }
}

/// Writes all of `rest` to `file`.
pub(super) fn write_all(disk: &dyn Disk, file: &File, mut rest: &[u8]) -> io::Result<()> {
    while !rest.is_empty() {
        match disk.write(file, rest) {
            Ok(0) => return Err(ErrorKind::WriteZero.into()),
            Ok(count) => rest = rest.get(count..).unwrap_or_default(),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Whether `error` means that there is no space, or that a quota is used up.
pub(super) fn is_full(error: &io::Error) -> bool {
    use ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded | FileTooLarge)
}

/// Adds the failed operation and the path to `error`.
pub(super) fn explain(tried: &str, path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("cannot {tried} {}: {error}", path.display()))
}

/// The disk of the operating system.
#[derive(Debug)]
pub(super) struct SystemDisk;

impl Disk for SystemDisk {}

/// The device and the inode, which identify a file.
fn file_id(file: &fs::Metadata) -> (u64, u64) {
    (file.dev(), file.ino())
}

/// The last segment, open for appending.
#[derive(Debug)]
pub(super) struct Tail {
    disk: Arc<dyn Disk>,
    folder: PathBuf,
    number: u64,
    path: PathBuf,
    file: File,
    file_id: (u64, u64),
    /// The length of the complete batches in the file, in bytes.
    good_bytes: u64,
    segment_bytes: u64,
    /// Whether the next batch begins a new segment, however small this one is.
    pub(super) is_finished: bool,
    seal: Seal,
}

impl Tail {
    /// Opens segment `number` of `folder` for appending, or creates it. Its contents are durable then, even if an
    /// earlier process ended before its sync.
    pub(super) fn open(
        disk: Arc<dyn Disk>,
        folder: &Path,
        number: u64,
        options: &LogOptions,
    ) -> io::Result<Self> {
        let path = folder.join(file_name(number));
        let file = files::own(files::create(files::options().append(true).create(true), &path)?)?;
        file.sync_data()?;
        sync_folder(folder)?;
        let good_bytes = file.metadata()?.len();
        let (segment_bytes, seal) = (options.segment_bytes, options.seal.clone());
        Ok(Self {
            disk,
            folder: folder.into(),
            number,
            path,
            file_id: file_id(&file.metadata()?),
            file,
            good_bytes,
            segment_bytes,
            is_finished: false,
            seal,
        })
    }

    /// The number of the current segment.
    pub(super) fn number(&self) -> u64 {
        self.number
    }

    /// Writes `batch`, which holds whole lines. If the segment would exceed its size limit, the batch goes to a new
    /// one. It is durable after [`sync`](Self::sync).
    ///
    /// If the disk [is full](is_full), the segment is unchanged, and a retry can succeed. After any other error the contents
    /// of the file are unknown.
    pub(super) fn write(&mut self, batch: &mut [u8]) -> io::Result<()> {
        let bytes = batch.len() as u64;
        if self.good_bytes > 0 && (self.is_finished || self.good_bytes + bytes > self.segment_bytes)
        {
            self.rotate()?;
        }
        self.is_finished = false;
        if self.seal.has_key() {
            record::seal_lines(batch, &self.seal, (self.number, self.good_bytes));
        }
        if let Err(error) = write_all(&*self.disk, &self.file, batch) {
            // The file may contain a part of the batch. Without this cut, the next attempt would write after it.
            self.file.set_len(self.good_bytes).map_err(|error| self.broken("cut back", &error))?;
            return Err(self.full_or_broken("write", error));
        }
        self.good_bytes += bytes;
        Ok(())
    }

    /// Makes all written data durable. After an error the contents of the disk are unknown: the system may have dropped
    /// the data, and a second call may succeed all the same.
    pub(super) fn sync(&self) -> io::Result<()> {
        self.disk.sync(&self.file).map_err(|error| self.explain("sync", &error))?;
        self.check_name()
    }

    /// Fails if the file's path no longer leads to it. A removed file still accepts writes, but is lost when this process ends. And if the
    /// folder was replaced, files must not be created or removed in the other one. A replacement just after this check goes unnoticed.
    pub(super) fn check_name(&self) -> io::Result<()> {
        if fs::symlink_metadata(&self.path).is_ok_and(|found| file_id(&found) == self.file_id) {
            return Ok(());
        }
        let removed = "it was removed while the server was running, or replaced; restart the server to fetch the data from the \
                       others";
        Err(self.explain("keep", &io::Error::new(ErrorKind::NotFound, removed)))
    }

    /// Begins the next segment. The current one is synced, as each batch is before the next one is written.
    fn rotate(&mut self) -> io::Result<()> {
        self.check_name()?;
        match self.disk.create(&self.folder.join(length_name(self.number, self.good_bytes))) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => {
                return Err(self.full_or_broken("note the length of", error));
            }
            _ => {}
        }
        let next = self.folder.join(file_name(self.number + 1));
        self.file =
            self.disk.create(&next).map_err(|error| self.full_or_broken("follow", error))?;
        self.file_id = file_id(&self.file.metadata()?);
        self.path = next;
        self.number += 1;
        self.good_bytes = 0;
        self.disk
            .sync_folder(&self.folder)
            .map_err(|error| self.broken("enter into the folder", &error))
    }

    fn full_or_broken(&self, tried: &str, error: io::Error) -> io::Error {
        if is_full(&error) { error } else { self.explain(tried, &error) }
    }

    /// An error that does not count as a full disk, whatever its cause.
    fn broken(&self, tried: &str, error: &io::Error) -> io::Error {
        io::Error::other(self.explain(tried, error))
    }

    fn explain(&self, tried: &str, error: &io::Error) -> io::Error {
        explain(tried, &self.path, error)
    }
}
