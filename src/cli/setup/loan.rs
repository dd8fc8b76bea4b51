//! `roundtable run` lends its folder to a `roundtable recover` in the same container. In Kubernetes, a stopped pod can run no command.
//!
//! ```text
//!   recover   locks loan.lock ── locks the folder ── stops the server ── adds a byte ────── ends
//!   run          sees that lock ── unlocks the folder ───────────────────── starts the server ── locks the folder
//! ```
//!
//! `run` stays the parent of each server, so the server has the settings in its environment, and outlives `recover`.

use std::fs::{File, TryLockError};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Instant;

use super::installation::unusable;
use super::{Installation, LOOK, PATIENCE, not_yet, patiently, service};
use crate::error::StartError;
use crate::storage::files;

const FILE: &str = "loan.lock";

/// The file by which this process lends its folder, if it is `run`.
static OFFERED: OnceLock<PathBuf> = OnceLock::new();

/// Lets other commands borrow `folder`. On a full disk they cannot, and the server must start anyway.
pub(super) fn offer(folder: &Path) {
    let path = OFFERED.get_or_init(|| folder.join(FILE));
    let _ = files::options().write(true).create(true).open(path);
}

/// Whether `roundtable run` has ever worked in `folder`.
pub(super) fn was_offered(folder: &Path) -> bool {
    folder.join(FILE).exists()
}

/// Whether a command has borrowed the offered folder, or waits for that. A setup then gives up waiting for a majority.
pub(super) fn is_wanted() -> bool {
    let loan = OFFERED.get().and_then(|path| File::open(path).ok());
    loan.is_some_and(|loan| matches!(loan.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

/// How often borrowers have asked for a start of the server.
pub(super) fn count_starts() -> u64 {
    OFFERED.get().and_then(|path| path.metadata().ok()).map_or(0, |file| file.len())
}

/// A borrowed folder. The loan ends when this is dropped.
pub(super) struct Loan(File);

impl Loan {
    /// Waits until `run` has unlocked `folder`, if it runs a server there that this process can stop.
    pub(super) fn take(folder: &Path) -> Result<Option<Self>, StartError> {
        let Ok(folder) = folder.canonicalize() else { return Ok(None) };
        let is_free = || File::open(&folder).is_ok_and(|opened| opened.try_lock().is_ok());
        let install = Installation::inspect(Some(&folder))?.filter(|_| was_offered(&folder));
        if is_free() || install.as_ref().and_then(service::running_pid).is_none() {
            return Ok(None);
        }
        let path = folder.join(FILE);
        let file = files::options().append(true).open(&path).map_err(unusable(&path))?;
        file.lock().map_err(unusable(&path))?;
        let busy = || {
            not_yet(format!(
                "another process is working in {}; stop its container, or roundtable run, first",
                folder.display()
            ))
        };
        patiently(|| is_free().then_some(()).ok_or_else(busy))?;
        Ok(Some(Self(file)))
    }

    /// Lets `run` start the server of `install` unless it runs, and waits until it `answers`.
    pub(super) fn start(
        &self,
        install: &Installation,
        answers: impl Fn() -> bool,
    ) -> Result<(), StartError> {
        (&self.0).write_all(b"\n").map_err(unusable(&install.folder.join(FILE)))?;
        let deadline = Instant::now() + PATIENCE;
        while !answers() {
            if Instant::now() >= deadline && service::running_pid(install).is_none() {
                return Err(StartError::Other(
                    "the server has not started; see the output of roundtable run".into(),
                ));
            }
            std::thread::sleep(LOOK);
        }
        Ok(())
    }
}
