//! Gives a restored data folder its shared files.
//!
//! They go to the disk. From there they move to `--files-at` only if that has no owner and no files. A bucket of another chat is not
//! changed, and is relied on only when the disk is getting full: its owner may delete any file.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::cli::source::Source;
use crate::cli::warn;
use crate::error::StartError;
use crate::storage::backup::NeededFiles;
use crate::storage::objects::{FILES, Objects, name_of, owner};
use crate::storage::uploads::{FileId, Uploads, id_of};

/// Copies the `needed` files to the data folder `to`. One that the source never had is only a warning.
pub(super) fn restore(source: &Source, needed: &NeededFiles, to: &Path) -> Result<(), StartError> {
    let (files, bucket) = (Uploads::in_folder(to), source.bucket.as_deref());
    let failed = |error| StartError::Other(format!("cannot use --files-at: {error}"));
    let listed = bucket.map(|it| it.list(FILES)).transpose().map_err(failed)?.unwrap_or_default();
    let mut sound: BTreeSet<FileId> = listed.keys().filter_map(|it| id_of(it)).collect();
    let has_owner = bucket.map_or(Ok(None), owner::read).map_err(failed)?.is_some();
    let new_bucket = bucket.filter(|_| !has_owner && sound.is_empty());
    let move_out = || new_bucket.map_or(Ok(()), |it| move_to(it, &files)).map_err(failed);
    for id in needed.keys().rev() {
        if !files.is_roomy() {
            move_out()?;
            if sound.contains(id) {
                continue;
            }
        }
        sound.extend(source.copy_file(*id, &files)?.then_some(*id));
    }
    move_out()?;
    let remedy = if source.leaves_files_to_bucket() {
        "all else is restored; this folder was only a cache, so the server needs the former --files-at"
    } else {
        "all else is restored; copy it from another backup, or delete its message"
    };
    if let Err(lost) = source.require(needed, |id| Ok(sound.contains(&id)), remedy) {
        warn(&lost.to_string());
    }
    Ok(())
}

fn move_to(bucket: &dyn Objects, files: &Uploads) -> io::Result<()> {
    files.set_new_to_bucket(false)?;
    files.list()?.into_iter().try_for_each(|id| {
        let mut file = files.open(id)?;
        bucket.put(&name_of(id), file.metadata()?.len(), &mut file)?;
        files.remove(id)
    })
}

/// Takes back a restore that has failed, so that no server starts with a part of it.
pub(super) struct Undo<'a> {
    folder: &'a Path,
    /// What it had before, if it was there. It may be a mount point.
    before: Option<BTreeSet<PathBuf>>,
}

fn paths_in(folder: &Path) -> io::Result<BTreeSet<PathBuf>> {
    fs::read_dir(folder)?.map(|it| Ok(it?.path())).collect()
}

impl<'a> Undo<'a> {
    pub(super) fn prepare(folder: &'a Path) -> Self {
        Self { folder, before: paths_in(folder).ok() }
    }

    pub(super) fn after(self, error: &StartError) -> StartError {
        let remove = || {
            let Some(before) = &self.before else { return fs::remove_dir_all(self.folder) };
            paths_in(self.folder)?.difference(before).try_for_each(|path| {
                if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
            })
        };
        StartError::Other(match remove() {
            Ok(()) => format!("nothing was restored: {error}"),
            Err(_) => format!("{} is incomplete, delete it: {error}", self.folder.display()),
        })
    }
}
