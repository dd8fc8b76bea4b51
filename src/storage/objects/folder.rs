//! A folder as a place for backups.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;

use super::Objects;
use crate::storage::files::{find, if_present, options, read};
use crate::storage::uploads::Uploads;

/// Each object is a file below this path, which only its owner can read.
#[derive(Debug)]
pub(crate) struct Folder(pub(crate) PathBuf);

impl fmt::Display for Folder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.display().fmt(f)
    }
}

impl Objects for Folder {
    fn put(&self, name: &str, size: u64, source: &mut dyn Read) -> io::Result<()> {
        // The log may be on the same disk.
        if size > Uploads::at(self.0.clone()).free_bytes() {
            return Err(ErrorKind::StorageFull.into());
        }
        let path = self.0.join(name);
        let parent = path.parent().unwrap_or(&self.0);
        DirBuilder::new().recursive(true).mode(0o700).create(parent)?;
        let mut part = tempfile::NamedTempFile::new_in(parent)?;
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
        DirBuilder::new().recursive(true).mode(0o700).create(&self.0)?;
        options().append(true).create(true).open(self.0.join("backups.lock")).map(Some)
    }

    fn is_shared(&self) -> bool {
        false
    }
}
