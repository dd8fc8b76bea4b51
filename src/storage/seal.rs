//! Proves that servers of this cluster wrote a log: its checksums need the cluster's key.
//!
//! ```text
//!   without a key   {"crc":"89abcdef", …}    CRC-32 of the line: finds damage
//!   with a key      {"crc":"5e1f00d5", …}    HMAC-SHA-256 of server, cluster, log, segment, offset and line, its first 32 bits
//! ```
//!
//! Without this, anybody who can write to one data folder could add messages, members or an admin, and other servers would
//! believe that server. Now such a change is [damage](super::recovery), like a flipped bit. A checksum covers the place of its line, so lines cannot be removed, repeated or exchanged either. A snapshot ends
//! with an HMAC of all its bytes.
//!
//! 32 bits are enough for a line: only a server that starts can say whether a guess is right. [`identity`](super::identity) has an HMAC
//! of its own, so a server with another key, or without one, does not take the whole log for damaged.
//!
//! Price: an HMAC for each record, on the thread that writes the log.
//!
//! Lines from an older copy of the same segment have valid checksums. The replay finds entries among them that were never committed.
//!
//! Not detected: lines that are missing at the end, and a folder that was replaced by an older copy of itself. The other
//! servers notice both: see [`disks`](crate::server::consensus::founding::disks).

use std::fmt;

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

use crate::domain::{Key, NodeId};

/// The length of the seal at the end of a snapshot: an HMAC-SHA-256 in hex digits.
pub(super) const SNAPSHOT_SEAL_BYTES: usize = 64;

/// Where a line is: the number of its segment, and the number of bytes before it.
pub(super) type LinePlace = (u64, u64);

/// Makes the checksums of a log; see the module. The default has no key.
#[derive(Clone, Default)]
pub struct Seal {
    mac: Option<Hmac<Sha256>>,
    /// Its key is lost, and the operator trusts what was written with it.
    pub(super) is_lost: bool,
}

impl Seal {
    /// A seal with `key`, if there is one, for the server `node_id`.
    pub fn new(key: Option<&Key>, node_id: &NodeId) -> Self {
        let mac = |key: &Key| Hmac::new_from_slice(&key.derive(&format!("log v2 {node_id}")));
        let mac = key.map(|key| mac(key).expect("HMAC takes keys of any length"));
        Self { mac, is_lost: false }
    }

    /// Stands for a key that is lost: all its checksums count as right.
    pub(super) fn lost() -> Self {
        Self { is_lost: true, ..Self::new(Some(&Key::new([0; 32])), &"lost".into()) }
    }

    /// Whether there is a key.
    pub(super) fn has_key(&self) -> bool {
        self.mac.is_some()
    }

    /// The seal of one log. No line of it has the right checksum in another one.
    pub(super) fn of_log(&self, cluster: &str, log_id: &str) -> Self {
        let name = format!("{} {cluster} {log_id} ", cluster.len());
        Self { mac: self.mac.clone().map(|mac| mac.chain_update(name)), ..*self }
    }

    /// The HMAC of `node.json`. `None` without a key.
    pub(super) fn sign(&self, fields: &[u8]) -> Option<String> {
        let mac = self.mac.clone()?.chain_update(b"node.json").chain_update(fields);
        Some(hex::encode(&mac.finalize().into_bytes()[..16]))
    }

    /// The checksum of the line at `place`, of which `covered` is everything behind the checksum.
    pub(super) fn checksum(&self, (segment, offset): LinePlace, covered: &[u8]) -> u32 {
        let Some(mac) = &self.mac else { return crc32fast::hash(covered) };
        let mac = mac.clone().chain_update(b"line").chain_update(segment.to_be_bytes());
        let mac = mac.chain_update(offset.to_be_bytes()).chain_update(covered);
        let mac = mac.finalize().into_bytes();
        u32::from_be_bytes([mac[0], mac[1], mac[2], mac[3]])
    }

    /// Begins the seal of a snapshot, which covers all its bytes.
    pub(super) fn of_snapshot(&self) -> Option<Hmac<Sha256>> {
        Some(self.mac.clone()?.chain_update(b"snapshot"))
    }
}

impl fmt::Debug for Seal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Seal").field("has_key", &self.has_key()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::super::file_log::tests::{chats, fill};
    use super::super::segment::{self, SystemDisk};
    use super::super::snapshot::{Contents, Saving, load};
    use super::super::{FileLog, LogOptions, OnDamage, record};
    use super::*;
    use crate::error::StartError;
    use crate::protocol::Message;

    fn key(byte: u8) -> Key {
        Key::new([byte; 32])
    }

    fn seal(key: Option<&Key>) -> Seal {
        Seal::new(key, &"n1".into())
    }

    fn options(key: Option<&Key>) -> LogOptions {
        LogOptions { segment_bytes: 500, batch_bytes: 1, seal: seal(key), ..LogOptions::default() }
    }

    /// The records before the first damage of the log in `folder`, and where that is.
    fn read(folder: &Path, key: Option<&Key>) -> (usize, Option<u64>) {
        let mut count = 0;
        let opened = FileLog::open(folder, options(key), OnDamage::Refuse, |_| count += 1);
        match opened {
            Ok(_) => (count, None),
            Err(StartError::DamagedLog { line, .. }) => (count, Some(line)),
            Err(error) => panic!("{error}"),
        }
    }

    #[test]
    fn who_lacks_the_key_can_neither_change_nor_move_nor_repeat_nor_remove_a_line() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        fill(path, options(Some(&key(1))), &chats(1..=9));
        assert_eq!(read(path, Some(&key(1))), (9, None));
        let file = path.join(segment::file_name(1));
        let whole = fs::read(&file).unwrap();
        let lines: Vec<&[u8]> = whole.split_inclusive(|byte| *byte == b'\n').collect();
        assert!(lines.len() > 2);
        let mut forged = Vec::new();
        record::encode(&Message::of(crate::protocol::RecordType::Noop, "n2"), &mut forged);
        let changes: [(Vec<&[u8]>, usize); 5] = [
            (vec![lines[0], &forged], 1),
            (vec![lines[0], lines[2], lines[1]], 1),
            (vec![lines[0], lines[0]], 1),
            (vec![lines[1], lines[2]], 0),
            (vec![&forged], 0),
        ];
        for (change, sound) in changes {
            fs::write(&file, change.concat()).unwrap();
            assert_eq!(read(path, Some(&key(1))), (sound, Some(sound as u64 + 1)), "{sound}");
        }
        fs::write(&file, &whole).unwrap();
        fs::copy(&file, path.join(segment::file_name(2))).unwrap();
        assert_eq!(read(path, Some(&key(1))), (lines.len(), Some(1)), "it belongs elsewhere");
    }

    #[test]
    fn a_snapshot_that_was_changed_without_the_key_is_not_used() {
        let folder = tempfile::tempdir().unwrap();
        let save = |seal: &Seal| {
            let contents = Contents::new("head", b"alice is an admin");
            let mut saving = Saving::begin(&SystemDisk, folder.path(), 7, contents, seal).unwrap();
            while !saving.step(&SystemDisk).unwrap() {}
        };
        let own = seal(Some(&key(1)));
        save(&own);
        assert!(load(folder.path(), &own).unwrap().is_some());
        let of_n2 = Seal::new(Some(&key(1)), &"n2".into());
        for others in [Seal::default(), seal(Some(&key(2))), of_n2] {
            save(&others);
            assert_eq!(load(folder.path(), &own).unwrap(), None);
        }
    }
}
