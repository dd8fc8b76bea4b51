//! Starts a new log file at each snapshot.

use std::fs::{self, File};
use std::io::{self, Write};

use textbook::error::Result;

use super::Disk;
use crate::consensus::Record;

impl Disk {
    /// Replaces the file by the last snapshot among `records`, if any. Returns the later records.
    ///
    /// A rename is atomic, so a crash leaves either the whole old file or the whole new one.
    pub(super) fn compact<'a>(&mut self, records: &'a [Record]) -> Result<&'a [Record]> {
        let last = records.iter().rposition(|record| matches!(record, Record::Snapshot { .. }));
        let Some(last) = last else { return Ok(records) };
        let path = self.folder.join("log.jsonl.new");
        let mut file = File::create(&path)?;
        file.try_lock().map_err(io::Error::from)?;
        file.write_all((serde_json::to_string(&records[last])? + "\n").as_bytes())?;
        file.sync_all()?;
        fs::rename(path, self.folder.join("log.jsonl"))?;
        if cfg!(unix) {
            File::open(&self.folder)?.sync_all()?;
        }
        self.file = file;
        Ok(&records[last + 1..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::{Entry, Snapshot};

    #[test]
    fn a_snapshot_starts_a_new_file_that_is_locked_too() {
        let folder = tempfile::tempdir().unwrap();
        let entry = |index| Record::Entry { index, entry: Entry { term: 1, post: None } };
        let snapshot = Snapshot { last_index: 2, last_term: 1, ..Snapshot::default() };
        let whole = Record::Snapshot { term: 1, voted_for: None, snapshot, log: Vec::new() };
        let (mut disk, _) = Disk::open(folder.path()).unwrap();
        disk.append(&[entry(1)]).unwrap();
        disk.append(&[entry(2), whole, entry(3)]).unwrap();
        assert!(Disk::open(folder.path()).is_err());
        drop(disk);
        assert_eq!(fs::read_to_string(folder.path().join("log.jsonl")).unwrap().lines().count(), 2);
        assert_eq!(Disk::open(folder.path()).unwrap().1.last_index(), 3);
    }
}
