//! `discarded-N/` in a data folder: a log that contradicted the chat's, and that may have acknowledged messages.
//!
//! It is a data folder of its own, so `roundtable export` reads it. `explain --check` fails until the operator has deleted it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::backup::copy_folder;
use super::uploads::Uploads;
use super::{DataFolder, files};
use crate::domain::Key;
use crate::error::StartError;

const PREFIX: &str = "discarded-";

/// The names of these folders in `data`.
pub(crate) fn names(data: &Path) -> io::Result<Vec<String>> {
    let all =
        fs::read_dir(data)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
    let mut names = all.collect::<io::Result<Vec<String>>>()?;
    names.retain(|name| name.starts_with(PREFIX));
    names.sort();
    Ok(names)
}

/// Empties the closed log of `folder`, which is at `data`. Returns where its contents are now.
pub(crate) fn discard_log(
    (folder, data): (&mut DataFolder, &Path),
    key: Option<&Key>,
    rng: &mut fastrand::Rng,
) -> Result<PathBuf, StartError> {
    let mut paths = (1..=u32::MAX).map(|number| data.join(format!("{PREFIX}{number}")));
    let kept = paths.find(|path| !path.exists()).unwrap_or_default();
    let copied = copy_folder::<()>(data, &kept, key);
    let aside = folder.set_log_aside(rng)?;
    let tidy = || {
        if let Err(error) = &copied {
            log::warn!("the discarded log cannot be exported: {error}");
            files::if_present(fs::remove_dir_all(&kept))?;
            return fs::rename(&aside, &kept);
        }
        // The server deletes the files that its new log does not name.
        let [own, copies] = [data, &kept].map(Uploads::in_folder);
        own.link_to(&copies).and_then(|()| fs::remove_dir_all(&aside))
    };
    tidy().unwrap_or_else(|error| log::warn!("cannot tidy up {}: {error}", kept.display()));
    Ok(kept)
}
