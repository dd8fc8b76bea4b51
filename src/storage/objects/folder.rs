//! A folder as a place for backups.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use super::Objects;
use crate::storage::files::{create, find, give_to_owner_of_folder, if_present, options, read};
use crate::storage::uploads::Uploads;

/// Each object is a file below this path, which only its owner can read.
#[derive(Debug)]
pub(crate) struct Folder(pub(crate) PathBuf);

impl fmt::Display for Folder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.display().fmt(f)
    }
}

impl Folder {
    /// Creates `folder`, which is this one or lies in it. What root creates within it belongs to its owner.
    fn create(&self, folder: &Path) -> io::Result<()> {
        let within = folder.ancestors().take_while(|path| *path != self.0 && !path.is_dir());
        let missing: Vec<&Path> = within.collect();
        DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        missing
            .into_iter()
            .rev()
            .try_for_each(|path| give_to_owner_of_folder(&options().read(true).open(path)?, path))
    }
}

impl Objects for Folder {
    fn put(&self, name: &str, size: u64, source: &mut dyn Read) -> io::Result<()> {
        // The log may be on the same disk.
        if size > Uploads::at(self.0.clone()).free_bytes() {
            return Err(io::Error::new(
                ErrorKind::StorageFull,
                "no space: a backup leaves the last 256 MiB of a disk free",
            ));
        }
        let path = self.0.join(name);
        let parent = path.parent().unwrap_or(&self.0);
        self.create(parent)?;
        let mut part = tempfile::NamedTempFile::new_in(parent)?;
        give_to_owner_of_folder(part.as_file(), &path)?;
        if io::copy(&mut source.take(size), &mut part)? < size {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        part.as_file().sync_all()?;
        part.persist(&path)?;
        let mut folders = parent.ancestors().take_while(|it| it.starts_with(&self.0));
        folders.try_for_each(|folder| File::open(folder)?.sync_all())
    }

    fn size(&self, name: &str) -> io::Result<Option<u64>> {
        Ok(find(&self.0.join(name))?.map(|it| it.len()))
    }

    fn get(&self, name: &str, size: u64) -> io::Result<Box<dyn Read>> {
        Ok(Box::new(read(&self.0.join(name))?.take(size)))
    }

    fn delete(&self, name: &str) -> io::Result<()> {
        let path = self.0.join(name);
        if_present(fs::remove_file(&path))?;
        // This ends at the first folder that is not empty.
        let _ =
            path.ancestors().skip(1).take_while(|it| *it != self.0).try_for_each(fs::remove_dir);
        Ok(())
    }

    fn list(&self, folder: &str) -> io::Result<BTreeMap<String, u64>> {
        let mut all = BTreeMap::new();
        for entry in if_present(fs::read_dir(self.0.join(folder)))?.into_iter().flatten() {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            let Some(found) = if_present(entry.metadata())? else { continue };
            if found.is_dir() {
                let below = self.list(&format!("{folder}{name}/"))?;
                all.extend(below.into_iter().map(|(rest, size)| (format!("{name}/{rest}"), size)));
            } else {
                all.insert(name, found.len());
            }
        }
        Ok(all)
    }

    fn lock_file(&self) -> io::Result<Option<File>> {
        self.create(&self.0)?;
        create(options().append(true).create(true), &self.0.join("backups.lock")).map(Some)
    }

    fn is_shared(&self) -> bool {
        false
    }
}
