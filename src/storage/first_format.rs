//! Data folders of format 0, which the first release (0.1.0) wrote.
//!
//! ```text
//!   log/ ── read, convert, check ──▶ log.converted/ ── exchanged with log/ ──▶ node.json: format 1
//!   └──────────── the first release still opens the folder ────────────┘
//! ```
//!
//! The first start converts the folder. `verify`, `backup`, `restore` and `export` convert what they read, and change nothing. A converted log
//! converts to itself, so a crash after the exchange needs no repair.
//!
//! | design | conversion |
//! |---|---|
//! | `ring` | users and rooms get valid names |
//! | `sequencer` | the log becomes one of Raft: see [`sequencer`] |
//! | `raft` | none |
//!
//! In `sequencer` and `raft` an entry of the log converts the names, at the same index on every server.
//!
//! Price: the whole log is in memory, and on the disk twice.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use super::backup::read_log;
use super::data_folder::not_writable;
use super::identity::{FORMAT, Identity};
use super::{NamedBlocks, Reader, Seal, Stored, files, segment};
use crate::domain::ids::Name;
use crate::error::StartError;

mod sequencer;

pub(super) use sequencer::record;

/// Converts the data folder at `path`, which is locked, if `R` misses nothing in the result.
pub(super) fn convert_folder<R: Reader>(
    path: &Path,
    identity: &mut Identity,
    seal: &Seal,
) -> Result<(), StartError> {
    let (log, new) = (path.join("log"), path.join("log.converted"));
    let remedy =
        "nothing was converted; start version 0.1.0 on this folder once, which says what to do";
    let blocks = &mut NamedBlocks::new(path, false);
    let (_, mut stored) = read_log::<Stored>(&log, (identity, seal), blocks, remedy)?;
    if identity.design == "ring" {
        tell_renamed(&stored);
    }
    let checked = convert(&mut stored).and_then(|()| stored.pass_to::<R>().map(drop));
    checked.map_err(|reason| StartError::Data {
        path: log.clone(),
        problem: format!("{reason}; {remedy}"),
        source: None,
    })?;
    let failed = |error| not_writable(path, error);
    files::if_present(fs::remove_dir_all(&new)).map_err(failed)?;
    let written = stored.write_log(&new, &identity.log_seal(seal));
    let exchanged = written.and_then(|()| segment::exchange(&log, &new).map_err(failed));
    // After the exchange this is the old log. It must not stay: deleted texts have to leave the disk.
    let removed = files::if_present(fs::remove_dir_all(&new));
    exchanged?;
    removed.map_err(failed)?;
    identity.format = Some(FORMAT);
    identity.write(path, seal)?;
    log::info!("converted {} from data format 0 to {FORMAT}", path.display());
    Ok(())
}

/// Converts the contents of a folder of format 0. The error says what is missing.
pub(super) fn convert(stored: &mut Stored) -> Result<(), String> {
    match stored.design.as_str() {
        "sequencer" => sequencer::convert(stored)?,
        // No server has all rooms, so none knows whether `Ops` has to stay apart from some `ops`.
        "ring" => {
            for chat in stored.records.iter_mut().filter(|record| !record.room_id.is_empty()) {
                if !Name::is_valid(&chat.sender_id) {
                    chat.sender_id = Name::with_checksum(&chat.sender_id).into();
                }
                if !Name::is_valid(&chat.room_id) {
                    chat.room_id = Name::with_checksum(&chat.room_id).into();
                }
            }
        }
        _ => {}
    }
    Ok(())
}

/// Logs the new names in a log of `ring`.
fn tell_renamed(stored: &Stored) {
    let chats = stored.records.iter().filter(|record| !record.room_id.is_empty());
    let names = chats.flat_map(|chat| [("user", &*chat.sender_id), ("room", &chat.room_id)]);
    for (what, old) in names.filter(|(_, old)| !Name::is_valid(old)).collect::<BTreeSet<_>>() {
        log::info!("the {what} {old:?} is called {} from now on", Name::with_checksum(old));
    }
}
