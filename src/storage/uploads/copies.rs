//! Copies and checks the files of a data folder, for commands that work without a server. The folder's server may be running.

use std::collections::BTreeSet;
use std::io;

use super::{FileId, Uploads};
use crate::error::StartError;
use crate::storage::backup::NeededFiles;
use crate::storage::recovery::unusable;

/// The most files that an error names.
const NAMED_MAX: usize = 10;

impl Uploads {
    /// Gives each file a second name in the new folder `to`.
    pub(crate) fn link_to(&self, to: &Self) -> io::Result<()> {
        crate::storage::files::create_folder(&to.0)?;
        let link = |id| std::fs::hard_link(self.path_of(id), to.path_of(id));
        self.list()?.into_iter().try_for_each(link)
    }

    /// Copies the file `id`, unless it is damaged here, or sound in `to`. Returns whether it is sound in `to` then.
    pub(crate) fn copy_one(&self, id: FileId, to: &Self) -> Result<bool, StartError> {
        let copy = || -> io::Result<_> {
            let mut file = self.open(id)?;
            to.write(id.0, (file.metadata()?.len(), Some(id.1)), &mut file)
        };
        match (!to.is_sound(id).map_err(|error| to.unreadable(id, error))?).then(copy) {
            None | Some(Ok(_)) => Ok(true),
            Some(Err(_)) if !self.is_sound(id).map_err(|error| self.unreadable(id, error))? => {
                Ok(false)
            }
            Some(Err(error)) => Err(unusable(&to.0, "write", error)),
        }
    }

    /// Fails unless each `needed` file of a message `is_sound`. The error names them, and ends with `remedy`.
    pub(crate) fn require(
        &self,
        needed: &NeededFiles,
        is_sound: impl Fn(FileId) -> io::Result<bool>,
        remedy: &str,
    ) -> Result<(), StartError> {
        let of_messages = needed.iter().filter_map(|(id, message)| Some((*id, message.as_ref()?)));
        let mut lost = of_messages.filter_map(|(id, (room_id, index))| {
            let fault = match is_sound(id) {
                Ok(true) => return None,
                Ok(false) if self.path_of(id).exists() => "is damaged".into(),
                Ok(false) => "is missing".into(),
                Err(error) => format!("cannot be read ({error})"),
            };
            Some(format!("the file {} of message {index} in {room_id} {fault}", id.0))
        });
        let mut named: Vec<String> = lost.by_ref().take(NAMED_MAX).collect();
        if named.is_empty() {
            return Ok(());
        }
        named.extend(Some(lost.count()).filter(|it| *it > 0).map(|it| format!("and {it} more")));
        let problem = format!("{}; {remedy}", named.join(", "));
        Err(StartError::Data { path: self.0.clone(), problem, source: None })
    }

    fn unreadable(&self, id: FileId, error: io::Error) -> StartError {
        let problem = "cannot read it; check its owner, its permissions and the disk".into();
        StartError::Data { path: self.path_of(id), problem, source: Some(error) }
    }

    pub(crate) fn listed(&self) -> Result<BTreeSet<FileId>, StartError> {
        self.list().map_err(|error| unusable(&self.0, "list", error))
    }
}
