//! Stands in for the store in a program without the replicated log, which must not take half a data folder for the whole.

#![allow(clippy::unused_self, clippy::unnecessary_wraps, reason = "as with the store")]

use std::path::{Path, PathBuf};

use super::identity::{FILES, HISTORY};
use super::snapshot::Snapshot;
use crate::error::StartError;

/// A data folder, which must have no store and no shared files.
#[derive(Debug)]
pub(super) struct NamedBlocks(PathBuf);

impl NamedBlocks {
    pub(super) fn new(path: &Path, _is_backup: bool) -> Self {
        Self(path.into())
    }

    pub(super) fn copy_of(_: &Snapshot, _to: &Path) -> Result<(), StartError> {
        Ok(())
    }

    pub(super) fn clear(&mut self) {}

    pub(super) fn add(&mut self, _: &mut Snapshot, _is_recent: bool) -> bool {
        true
    }

    pub(super) fn check(&self) -> Result<(), StartError> {
        let problem = "cannot be read; use a program with the feature replicated-log".into();
        let found = [HISTORY, FILES].map(|it| self.0.join(it)).into_iter().find(|it| it.exists());
        found.map_or(Ok(()), |path| Err(StartError::Data { path, problem, source: None }))
    }

    pub(super) fn copy_to(&self, _to: &Path) -> Result<(), StartError> {
        self.check()
    }

    pub(super) fn remove_others(&self, _to: &Path) -> Result<(), StartError> {
        Ok(())
    }
}
