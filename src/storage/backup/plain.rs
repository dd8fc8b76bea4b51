//! The plain copy of a data folder that `roundtable backup` wrote before version 0.10. The next backup to its folder replaces it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::{Verified, verify};
use crate::domain::Key;
use crate::error::StartError;
use crate::storage::data_folder::sealed_identity;
use crate::storage::files::if_present;
use crate::storage::identity::{FILES, HISTORY, Identity};

/// Why a backup is not replaced. It continues a sentence that begins with its folder.
pub(crate) const HAS_MORE: &str =
    "has more than the data folder, so the data folder was truncated or is an old copy";

/// See the module.
pub(crate) struct PlainBackup(PathBuf);

impl PlainBackup {
    /// The plain backup in `to`, if there is one. Fails unless the verified `copy` of a data folder continues it.
    pub(crate) fn continued_by(
        to: &Path,
        (copy, new): (&Path, &Verified),
        key: Option<&Key>,
    ) -> Result<Option<Self>, StartError> {
        let Some(known) = Identity::read(to)? else { return Ok(None) };
        let (identity, seal) = sealed_identity(copy, key)?;
        let has_more = |(old, ()): (Verified, ())| {
            old.reach > new.reach || new.cluster_id.is_none() && old.records > new.records
        };
        let problem = if !known.is_backup {
            "is the data folder of a server"
        } else if !known.is_of(&seal) {
            "was written with another key"
        } else if known.disk_id != identity.disk_id || known.log_id != identity.log_id {
            "is a copy of another data folder, or from before a repair or a change of the key"
        } else {
            match verify(to, key).map(has_more) {
                Ok(true) => HAS_MORE,
                Err(unreadable @ StartError::Data { source: Some(_), .. }) => {
                    return Err(unreadable);
                }
                Ok(false) | Err(_) => return Ok(Some(Self(to.into()))),
            }
        };
        let problem = format!("{problem}; keep it, and choose another folder for this backup");
        Err(StartError::Data { path: to.into(), problem, source: None })
    }

    pub(crate) fn remove(self) -> io::Result<()> {
        // Without this file, commands read the generations beside the rest.
        fs::remove_file(self.0.join("node.json"))?;
        let mut folders = ["log", "log.old", "log.new", HISTORY, FILES, "in-bucket"].into_iter();
        folders.try_for_each(|name| if_present(fs::remove_dir_all(self.0.join(name))).map(drop))
    }
}
