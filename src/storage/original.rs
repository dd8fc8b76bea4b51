//! `original.json` in a restored data folder: the cluster from which the folder was restored. No server needs it to run. Commands use it to
//! check that the original is gone. The server uses it to disable push, and to find the bucket's files from before the backup.

use std::io::{self, Write};
use std::path::Path;

use super::files;
use crate::domain::content::operation::Original;

const FILE: &str = "original.json";

pub(crate) fn write(folder: &Path, original: &Original) -> io::Result<()> {
    let mut file = files::create_anew(&folder.join(FILE))?;
    file.write_all(&serde_json::to_vec(original)?)?;
    file.sync_all()
}

/// `None` if `folder` was not restored, or by a version before 0.6.
pub(crate) fn read(folder: &Path) -> Option<Original> {
    serde_json::from_reader(io::BufReader::new(files::read(&folder.join(FILE)).ok()?)).ok()
}
