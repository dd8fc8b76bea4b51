//! Whether this cluster is the [owner] of its bucket. Any other one only reads there, and keeps new files on its disks.
//!
//! A bucket without an owner goes to the first cluster that finds it empty, or whose data folder has used it before. So a chat of version
//! 0.4 gets its bucket when it is upgraded, and a trial of its backup does not.

use std::io;

use super::Cache;
use crate::domain::ClusterId;
use crate::protocol::content::operation::Ownership;
use crate::storage::objects::{has_files, owner};

impl Cache {
    /// `None` until the store has answered.
    pub(in super::super) fn ownership(&self) -> Option<Ownership> {
        self.state.lock().ownership
    }

    pub(in super::super) fn is_own(&self) -> bool {
        self.ownership() == Some(Ownership::Own)
    }

    /// Asks the store whether the bucket belongs to the cluster `own`, and claims it if that is allowed.
    pub(in super::super) fn check_owner(&self, own: ClusterId) -> io::Result<bool> {
        let mut found = self.noted(owner::read(&*self.bucket))?;
        if found.is_none() {
            let may_claim = !self.folder.is_new_to_bucket()?
                || self.ownership() != Some(Ownership::Unnamed) && !has_files(&*self.bucket)?;
            if may_claim {
                owner::claim(&*self.bucket, own)?;
            }
            // Another server may have claimed it meanwhile.
            found = owner::read(&*self.bucket)?;
        }
        let is_own = found == Some(own);
        self.folder.set_new_to_bucket(!is_own)?;
        let other = found.map_or(Ownership::Unnamed, Ownership::Other);
        self.state.lock().ownership = Some(if is_own { Ownership::Own } else { other });
        Ok(is_own)
    }

    /// Returns whether the bucket has passed to `own`: from the cluster `from`, or from one that has left no id.
    pub(in super::super) fn take_over(
        &self,
        own: ClusterId,
        from: Option<ClusterId>,
    ) -> io::Result<bool> {
        let passes = owner::read(&*self.bucket)?.is_none_or(|id| Some(id) == from);
        if passes {
            owner::write(&*self.bucket, own)?;
        }
        // The former owner may have deleted files since the last list.
        self.list()?;
        Ok(self.check_owner(own)? && passes)
    }
}
