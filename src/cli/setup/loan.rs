//! `roundtable run` lends its folder to a `roundtable recover` in the same container. In Kubernetes, a stopped pod can run no command.
//!
//! ```text
//!   recover   locks loan.lock ── locks the folder, replaces the server ── ends
//!   run          sees that lock ── unlocks the folder ── waits ──────────── locks the folder, runs the server again
//! ```

use std::fs::{File, TryLockError};
use std::path::Path;

use super::installation::{RUN_FLAGS, unusable};
use super::{Installation, not_yet, patiently, service};
use crate::error::StartError;
use crate::storage::files;

const FILE: &str = "loan.lock";

/// Waits until `run` has unlocked `folder`, if it runs a server there that this process can stop. The loan lasts as long as the file.
pub(super) fn borrow(folder: &Path) -> Result<Option<File>, StartError> {
    let Ok(folder) = folder.canonicalize() else { return Ok(None) };
    let install = Installation::inspect(Some(&folder))?.filter(|_| folder.join(RUN_FLAGS).exists());
    if install.as_ref().and_then(service::running_pid).is_none() {
        return Ok(None);
    }
    let path = folder.join(FILE);
    let loan = files::options().write(true).create(true).open(&path).map_err(unusable(&path))?;
    loan.lock().map_err(unusable(&path))?;
    patiently(|| {
        let busy = || {
            not_yet(format!(
                "another process is working in {}; stop its container, or roundtable run, first",
                folder.display()
            ))
        };
        File::open(&folder)?.try_lock().map_err(|_| busy())
    })?;
    Ok(Some(loan))
}

/// Whether a command has borrowed `folder`, or waits for that.
pub(super) fn is_wanted(folder: &Path) -> bool {
    let loan = File::open(folder.join(FILE));
    loan.is_ok_and(|loan| matches!(loan.try_lock_shared(), Err(TryLockError::WouldBlock)))
}
