//! The other servers that refuse guests: one empty file for each, in the folder `no-guests` of the data folder.
//!
//! A server that lacks `--guests no` must not admit guests after a restart, or after those servers were replaced.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::{files, segment};
use crate::domain::NodeId;

/// The name of the folder.
pub(crate) const FOLDER: &str = "no-guests";

/// The folder `no-guests`. It exists only once a server was noted.
#[derive(Clone, Debug)]
pub struct Refusers(PathBuf);

impl Refusers {
    /// The one in the data folder at `data`.
    pub(crate) fn in_folder(data: &Path) -> Self {
        Self(data.join(FOLDER))
    }

    /// Refuses a link or a file in place of the folder. Through a link, files outside would be changed.
    fn check(&self) -> io::Result<()> {
        if fs::symlink_metadata(&self.0).is_ok_and(|found| !found.is_dir()) {
            return Err(io::Error::other(format!("{} is no folder; remove it", self.0.display())));
        }
        Ok(())
    }

    /// The servers that are noted.
    pub fn read(&self) -> io::Result<BTreeSet<NodeId>> {
        self.check()?;
        if !self.0.try_exists()? {
            return Ok(BTreeSet::new());
        }
        let mut servers = BTreeSet::new();
        for entry in fs::read_dir(&self.0)? {
            servers.extend(entry?.file_name().to_string_lossy().parse::<NodeId>());
        }
        Ok(servers)
    }

    /// Notes durably whether `server` refuses guests. Writes only if that is news.
    pub fn note(&self, server: &NodeId, refuses: bool) -> io::Result<()> {
        self.check()?;
        let file = self.0.join(server.as_str());
        if file.try_exists()? == refuses {
            return Ok(());
        }
        if refuses {
            segment::create_folder(&self.0)?;
            files::create_anew(&file)?;
        } else {
            fs::remove_file(&file)?;
        }
        segment::sync_folder(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_in_place_of_the_folder_is_not_followed() {
        let [data, outside] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        fs::write(outside.path().join("n2"), "mine").unwrap();
        std::os::unix::fs::symlink(outside.path(), data.path().join(FOLDER)).unwrap();
        let refusers = Refusers::in_folder(data.path());
        assert!(refusers.read().unwrap_err().to_string().ends_with("remove it"));
        assert!(refusers.note(&"n2".into(), false).is_err());
        assert!(outside.path().join("n2").exists());
    }
}
