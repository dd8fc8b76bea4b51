//! The file `log.jsonl`: one [`Record`] on each line.

mod compaction;

use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use textbook::error::{Error, Result};

use crate::consensus::{Durable, Record};

pub(crate) struct Disk {
    file: File,
    folder: PathBuf,
}

impl Disk {
    /// Opens or creates the file, and returns what it holds.
    pub(crate) fn open(folder: &Path) -> Result<(Disk, Durable)> {
        fs::create_dir_all(folder)?;
        let path = folder.join("log.jsonl");
        let mut file =
            File::options().read(true).write(true).create(true).truncate(false).open(path)?;
        file.try_lock()
            .map_err(|error| Error::Invalid(format!("does another server use it? {error}")))?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        let (durable, length) = parse(&bytes)?;
        file.set_len(length as u64)?;
        file.seek(SeekFrom::End(0))?;
        // The last process may have died between writing and syncing.
        file.sync_all()?;
        if cfg!(unix) {
            File::open(folder)?.sync_all()?; // The name of a new file is part of its folder.
        }
        Ok((Disk { file, folder: folder.into() }, durable))
    }

    /// Returns when the records would survive a power cut. One sync serves all of them.
    pub(crate) fn append(&mut self, records: &[Record]) -> Result<()> {
        for record in self.compact(records)? {
            self.file.write_all((serde_json::to_string(record)? + "\n").as_bytes())?;
        }
        if !records.is_empty() {
            self.file.sync_data()?;
        }
        Ok(())
    }
}

/// Replays the whole lines, and also returns their length.
///
/// A crash can leave half a line at the end. It was never synced, so nobody has heard of it. Any
/// other bad line is damage: a server that skipped it would break a promise.
pub(crate) fn parse(bytes: &[u8]) -> Result<(Durable, usize)> {
    let (mut durable, mut length) = (Durable::default(), 0);
    let lines = bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n"));
    for (number, line) in (1_u64..).zip(lines) {
        let damage = |why| Error::Invalid(format!("line {number} of log.jsonl is damaged: {why}"));
        let record = serde_json::from_slice(line).map_err(|error| damage(error.to_string()))?;
        durable.replay(record).map_err(damage)?;
        length += line.len();
    }
    Ok((durable, length))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = r#"{"Term":{"term":1,"voted_for":"n1"}}
{"Entry":{"index":1,"entry":{"term":1,"post":{"client":"alice","seq":1,"text":"Hi","time":0}}}}
"#;

    #[test]
    fn half_a_line_at_the_end_is_dropped() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("log.jsonl"), format!("{LOG}{{\"Ent")).unwrap();
        let (mut disk, _) = Disk::open(folder.path()).unwrap();
        disk.append(&[Record::Term { term: 2, voted_for: None }]).unwrap();
        assert!(Disk::open(folder.path()).is_err(), "one folder is for one server");
        drop(disk);
        let (_, durable) = Disk::open(folder.path()).unwrap();
        assert_eq!((durable.term(), durable.last_index()), (2, 1));
    }

    #[test]
    fn damage_is_reported_and_the_file_stays_as_it_is() {
        let folder = tempfile::tempdir().unwrap();
        let (path, damaged) = (folder.path().join("log.jsonl"), LOG.replace("Term", "Tern"));
        fs::write(&path, &damaged).unwrap();
        assert!(Disk::open(folder.path()).err().unwrap().to_string().starts_with("line 1"));
        assert_eq!(fs::read_to_string(path).unwrap(), damaged);
    }
}
