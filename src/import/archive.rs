//! The files of an export, in a zip archive or unpacked.
//!
//! All entries are listed first, and are then opened by their number. A name is only ever compared: nothing is unpacked, and no name from
//! an export becomes a path. Symbolic links are not followed.

use std::cell::Cell;
use std::fs::{self, File};
use std::io::{self, BufReader, Read, Seek};
use std::path::{Path, PathBuf};

use unicode_normalization::UnicodeNormalization;
use zip::ZipArchive;
use zip::result::ZipError;

use super::records::{Attachment, ImportError, Opened, Sink};

/// The most entries. Slack makes one for each day of each channel.
const ENTRIES_MAX: usize = 2_000_000;
/// An entry above this size may be at most `RATIO_MAX` times as large as it is packed. Real exports shrink to about a tenth.
const ANY_RATIO_BYTES: u64 = 256 << 20;
const RATIO_MAX: u64 = 500;

pub(super) struct Archive {
    /// Sorted by name.
    entries: Vec<Entry>,
    source: Source,
}

/// The entries of an archive, which can be looked up while one of them is read.
#[derive(Clone, Copy)]
pub(super) struct Listing<'a>(pub(super) &'a [Entry]);

impl Listing<'_> {
    /// The number of the entry `name`.
    pub(super) fn find(self, name: &str) -> Option<usize> {
        let name = comparable(name);
        self.0.binary_search_by(|entry| (*entry.name).cmp(&name)).ok()
    }

    /// Reports the entries that are files by `is_file`, and have not become an [attachment](Self::attachment).
    pub(super) fn report_unused(self, is_file: impl Fn(&str) -> bool, sink: &mut dyn Sink) {
        for entry in self.0.iter().filter(|entry| !entry.is_used.get() && is_file(&entry.name)) {
            sink.found(0, 1);
            sink.left_out("files that no message has, or second copies", &entry.name);
        }
    }

    /// The entry `number` as a file that people see as `name`.
    pub(super) fn attachment(self, number: usize, name: &str) -> Attachment {
        self.0[number].is_used.set(true);
        Attachment {
            name: name.into(),
            size: self.0[number].size,
            entry: number.to_string(),
            is_remote: false,
        }
    }
}

pub(super) struct Entry {
    /// As [`comparable`] returns it.
    pub(super) name: Box<str>,
    pub(super) size: u64,
    /// Its index in the source.
    index: usize,
    is_used: Cell<bool>,
}

enum Source {
    Zip(ZipArchive<BufReader<File>>),
    Files(Vec<PathBuf>),
}

impl Archive {
    /// Lists a zip archive or a folder. Any other file counts as a folder with that file and the folder `data` beside it.
    pub(super) fn open(path: &Path) -> Result<Self, ImportError> {
        let mut archive = Self { entries: Vec::new(), source: Source::Files(Vec::new()) };
        let listed = archive.list(path);
        listed.map_err(|error| ImportError(format!("cannot read {}: {error}", path.display())))?;
        archive.entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(archive)
    }

    fn list(&mut self, path: &Path) -> io::Result<()> {
        let about = fs::metadata(path)?;
        if about.is_dir() {
            return self.list_folder(path, "");
        }
        if !about.is_file() {
            return Err(io::Error::other("it is neither a file nor a folder; save it as a file"));
        }
        let (mut file, mut start) = (File::open(path)?, Vec::new());
        file.by_ref().take(2).read_to_end(&mut start)?;
        file.rewind()?;
        match &start[..] {
            b"PK" => return self.list_zip(file),
            [0x1f, 0x8b] => {
                return Err(io::Error::other("it is packed with gzip; unpack it first"));
            }
            _ => self.add_file(path.into(), "export.jsonl", about.len())?,
        }
        let data = path.with_file_name("data");
        let has_data = data.symlink_metadata().is_ok_and(|about| about.is_dir());
        if has_data { self.list_folder(&data, "data") } else { Ok(()) }
    }

    fn list_zip(&mut self, file: File) -> io::Result<()> {
        let zip = ZipArchive::new(BufReader::new(file)).map_err(explained)?;
        for index in 0..zip.len() {
            let entry = zip.by_index_data(index).map_err(explained)?;
            if entry.is_file() {
                self.add(&entry.name().map_err(explained)?, entry.size(), index)?;
            }
        }
        self.source = Source::Zip(zip);
        Ok(())
    }

    fn list_folder(&mut self, folder: &Path, name: &str) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let name = format!("{name}/{}", entry.file_name().to_string_lossy());
            let about = entry.metadata()?;
            if about.is_dir() {
                self.list_folder(&entry.path(), &name)?;
            } else if about.is_file() {
                self.add_file(entry.path(), &name, about.len())?;
            }
        }
        Ok(())
    }

    fn add_file(&mut self, path: PathBuf, name: &str, size: u64) -> io::Result<()> {
        let Source::Files(paths) = &mut self.source else { return Ok(()) };
        paths.push(path);
        let index = paths.len() - 1;
        self.add(name, size, index)
    }

    fn add(&mut self, name: &str, size: u64, index: usize) -> io::Result<()> {
        let name = comparable(name);
        let is_litter = |part: &str| {
            part.starts_with("._") || ["__MACOSX", ".DS_Store", "Thumbs.db"].contains(&part)
        };
        if !name.split('/').any(is_litter) {
            self.entries.push(Entry { name: name.into(), size, index, is_used: false.into() });
        }
        if self.entries.len() > ENTRIES_MAX {
            let problem =
                format!("it has more than {ENTRIES_MAX} files; export fewer years at once");
            return Err(io::Error::other(problem));
        }
        Ok(())
    }

    /// Finds the entry nearest to the top whose last part `is_main`, and makes its folder the top. Returns whether there is one.
    pub(super) fn enter(&mut self, is_main: impl Fn(&str) -> bool) -> Result<bool, ImportError> {
        let tops = self.entries.iter().filter_map(|Entry { name, .. }| {
            let (folder, file) = name.split_at(name.rfind('/').map_or(0, |at| at + 1));
            is_main(file).then(|| (folder.matches('/').count(), folder))
        });
        let Some((depth, top)) = tops.clone().min() else { return Ok(false) };
        if let Some((_, other)) = tops.clone().find(|other| other.0 == depth && other.1 != top) {
            let problem = format!("there are several exports, in {top:?} and in {other:?}");
            return Err(ImportError(format!("{problem}; unpack them, and import each folder")));
        }
        let top = top.to_string();
        self.entries.retain(|entry| entry.name.starts_with(&top));
        self.entries.iter_mut().for_each(|entry| entry.name = entry.name[top.len()..].into());
        Ok(true)
    }

    pub(super) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The bytes of an entry. At their end, a wrong checksum is an error.
    pub(super) fn read(&mut self, number: usize) -> (Listing<'_>, io::Result<Box<dyn Read + '_>>) {
        (Listing(&self.entries), self.source.read(&self.entries[number]))
    }

    pub(super) fn read_attachment(&mut self, attachment: &Attachment) -> Opened<'_> {
        let number = attachment.entry.parse().ok().filter(|number| *number < self.entries.len());
        let bytes = number.ok_or(io::ErrorKind::NotFound.into()).and_then(|at| self.read(at).1);
        bytes
            .map(Some)
            .map_err(|error| ImportError(format!("cannot read {:?}: {error}", attachment.name)))
    }
}

impl Source {
    fn read(&mut self, &Entry { size, index, .. }: &Entry) -> io::Result<Box<dyn Read + '_>> {
        match self {
            Self::Files(paths) => Ok(Box::new(File::open(&paths[index])?)),
            Self::Zip(zip) => {
                let entry = zip.by_index(index).map_err(explained)?;
                if size > ANY_RATIO_BYTES && size / RATIO_MAX > entry.compressed_size() {
                    return Err(io::Error::other(format!(
                        "it unpacks to {size} bytes, over {RATIO_MAX} times its packed size, which no export does"
                    )));
                }
                Ok(Box::new(entry.take(size.saturating_add(1))))
            }
        }
    }
}

fn explained(error: ZipError) -> io::Error {
    io::Error::other(match error {
        ZipError::UnsupportedArchive(_) | ZipError::CompressionMethodNotSupported(_) => {
            format!("{error}; unpack the archive, and import the folder")
        }
        _ => format!("the archive is damaged or incomplete ({error}); download it again"),
    })
}

/// `name` in the one form that it has however it was unpacked and packed again: with `/` between its parts, and composed accents.
pub(super) fn comparable(name: &str) -> String {
    let parts = name.split(['/', '\\']).filter(|part| !matches!(*part, "" | "."));
    parts.collect::<Vec<_>>().join("/").nfc().collect()
}
