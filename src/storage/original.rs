//! `original.json` in a restored data folder: the cluster from which the folder was restored. No server needs it to run. Commands use it to
//! check that the original is gone. The server uses it to disable push, and to find the bucket's files from before the backup.
//!
//! `withdrawals.json` has the changes of accounts and settings that a restore to an earlier time must not undo. The server deletes it once its log has them.

use std::io::{self, Write};
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::files;
use crate::protocol::content::operation::Original;

const FILE: &str = "original.json";
const WITHDRAWALS: &str = "withdrawals.json";

fn write_json(path: &Path, value: &impl Serialize) -> io::Result<()> {
    let mut file = files::create_anew(path)?;
    file.write_all(&serde_json::to_vec(value)?)?;
    file.sync_all()?;
    std::fs::File::open(path.parent().unwrap_or(path))?.sync_all()
}

pub(crate) fn write(folder: &Path, original: &Original) -> io::Result<()> {
    write_json(&folder.join(FILE), original)
}

pub(crate) fn write_withdrawals(folder: &Path, entries: &impl Serialize) -> io::Result<()> {
    write_json(&folder.join(WITHDRAWALS), entries)
}

pub(crate) fn read_withdrawals<T: DeserializeOwned>(folder: &Path) -> io::Result<Vec<T>> {
    let Some(file) = files::if_present(files::read(&folder.join(WITHDRAWALS)))? else {
        return Ok(Vec::new());
    };
    Ok(serde_json::from_reader(io::BufReader::new(file))?)
}

pub(crate) fn remove_withdrawals(folder: &Path) -> io::Result<()> {
    files::if_present(std::fs::remove_file(folder.join(WITHDRAWALS))).map(drop)
}

/// `None` if `folder` was not restored, or by a version before 0.6.
pub(crate) fn read(folder: &Path) -> Option<Original> {
    serde_json::from_reader(io::BufReader::new(files::read(&folder.join(FILE)).ok()?)).ok()
}
