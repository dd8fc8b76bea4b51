//! Stands in for the store in a program without the replicated log, which must not take half a data folder for the whole.

#![allow(clippy::unused_self, clippy::unnecessary_wraps, reason = "as with the store")]

use std::path::{Path, PathBuf};

use super::identity::HISTORY;
use super::snapshot::Snapshot;
use crate::error::StartError;

/// The folder of the store, which must not exist.
#[derive(Debug)]
pub(super) struct NamedBlocks(PathBuf);

impl NamedBlocks {
    pub(super) fn new(path: &Path, _is_backup: bool) -> Self {
        Self(path.join(HISTORY))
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
        let refusal = StartError::Data { path: self.0.clone(), problem, source: None };
        if self.0.exists() { Err(refusal) } else { Ok(()) }
    }

    pub(super) fn copy_to(&self, _to: &Path) -> Result<(), StartError> {
        self.check()
    }

    pub(super) fn remove_others(&self, _to: &Path) -> Result<(), StartError> {
        Ok(())
    }
}
