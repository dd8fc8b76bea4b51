//! Component 6, the storage manager: an append-only log with one line of JSON for each entry.

use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::Path;

use textbook::error::{Error, Result};

use crate::Entry;

pub(crate) struct StorageManager {
    file: File,
}

impl StorageManager {
    /// Opens or creates the log, and returns its entries.
    pub(crate) fn load_messages(path: &Path) -> Result<(StorageManager, Vec<Entry>)> {
        path.parent().map(fs::create_dir_all).transpose()?;
        let mut file =
            File::options().read(true).write(true).create(true).truncate(false).open(path)?;
        file.try_lock().map_err(|_| Error::Invalid("another node uses this log".into()))?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        let (mut entries, mut length) = (Vec::new(), 0);
        for (number, line) in (1..).zip(bytes.split_inclusive(|byte| *byte == b'\n')) {
            match serde_json::from_slice::<Entry>(line) {
                // A crash can cut the last line short. It was never synced, so nobody has seen it.
                _ if !line.ends_with(b"\n") => break,
                Ok(entry) if entry.seq_no == number => entries.push(entry),
                _ => return Err(Error::Invalid(format!("line {number} is damaged"))),
            }
            length += line.len() as u64;
        }
        file.set_len(length)?;
        file.seek(SeekFrom::End(0))?;
        Ok((StorageManager { file }, entries))
    }

    /// Returns when the entry is on the disk.
    pub(crate) fn append_message(&mut self, entry: &Entry) -> Result<()> {
        self.file.write_all((serde_json::to_string(entry)? + "\n").as_bytes())?;
        Ok(self.file.sync_data()?)
    }
}

#[cfg(test)]
mod tests {
    use textbook::domain::names::random_id;

    use super::*;

    #[test]
    fn a_torn_last_line_is_dropped_and_other_damage_changes_nothing() {
        let path = std::env::temp_dir().join(random_id());
        let first = r#"{"seq_no": 1, "term": 1, "sender_id": 1, "text": "Hello"}"#;
        fs::write(&path, format!("{first}\r\n{{\"seq")).unwrap();
        let second = Entry::new(2, 1, 2, "World");
        StorageManager::load_messages(&path).unwrap().0.append_message(&second).unwrap();
        assert_eq!(
            StorageManager::load_messages(&path).unwrap().1,
            [Entry::new(1, 1, 1, "Hello"), second]
        );

        let damaged = format!("x\n{first}\n");
        fs::write(&path, &damaged).unwrap();
        assert_eq!(
            StorageManager::load_messages(&path).err().unwrap().to_string(),
            "line 1 is damaged"
        );
        assert_eq!(fs::read_to_string(&path).unwrap(), damaged);
        fs::remove_file(path).unwrap();
    }
}
