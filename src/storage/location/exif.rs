//! Empties the directory for GPS in a block of Exif, which has the structure of TIFF.

use std::io;

use super::{BLOCK_BYTES_MAX, Media, big_endian, text};

const GPS_TAG: u64 = 0x8825;
const EXIF_TAG: u64 = 0x8769;
const IPTC_TAG: u64 = 0x83bb;
/// The tags for GPS are below this number.
const GPS_TAGS_END: u64 = 0x40;
const ENTRY_BYTES: u64 = 12;
/// More entries than any real directory has.
const ENTRIES_MAX: u64 = 512;
/// The bytes of one value, by the number of its type.
const TYPE_BYTES: [u64; 14] = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4];

#[derive(Clone, Copy)]
struct Tiff {
    /// Where it begins in the file. Its offsets count from there.
    start: u64,
    is_little_endian: bool,
}

struct Entry {
    tag: u64,
    /// The length of its value. 0 if the type is unknown.
    bytes: u64,
    /// Where in the file its last field points. A value of more than four bytes is there.
    target: u64,
}

impl Tiff {
    fn number(self, bytes: &[u8]) -> u64 {
        let reversed = || bytes.iter().rev().copied().collect::<Vec<u8>>();
        if self.is_little_endian { big_endian(&reversed()) } else { big_endian(bytes) }
    }

    fn entries(self, media: &mut Media, at: u64) -> io::Result<Vec<Entry>> {
        let count = self.number(&media.get(at, 2)?).min(ENTRIES_MAX);
        let all = media.get(at + 2, count * ENTRY_BYTES)?;
        let entry = |it: &[u8; ENTRY_BYTES as usize]| Entry {
            tag: self.number(&it[..2]),
            bytes: TYPE_BYTES.get(self.number(&it[2..4]) as usize).unwrap_or(&0)
                * self.number(&it[4..8]),
            target: self.start + self.number(&it[8..]),
        };
        Ok(all.as_chunks().0.iter().map(entry).collect())
    }

    /// Leaves the directory at `at` empty, if it is one for GPS.
    fn empty(self, media: &mut Media, at: u64) -> io::Result<()> {
        let entries = self.entries(media, at)?;
        let is_of_gps =
            |entry: &Entry| entry.tag < GPS_TAGS_END && (1..1 << 16).contains(&entry.bytes);
        if !entries.iter().any(is_of_gps) {
            return Ok(());
        }
        for entry in entries.iter().filter(|entry| is_of_gps(entry) && entry.bytes > 4) {
            media.edit_at(entry.target, entry.bytes, |value| value.fill(0))?;
        }
        media.edit_at(at, 2 + ENTRY_BYTES * entries.len() as u64, |directory| directory.fill(0))
    }
}

/// Cleans the TIFF that begins at `start`. Any video has its signature by chance, but not an entry that fits, too.
pub(super) fn clean(media: &mut Media, start: u64) -> io::Result<()> {
    let head = media.get(start, 8)?;
    let (Some(order), Some(offset)) = (head.first(), head.get(4..8)) else { return Ok(()) };
    let tiff = Tiff { start, is_little_endian: *order == b'I' };
    let first = start + tiff.number(offset);
    // Canon's CR3 has the directory in a box of its own.
    if start >= 4 && media.get(start - 4, 4)? == b"CMT4" {
        return tiff.empty(media, first);
    }
    let mut entries = tiff.entries(media, first)?;
    if let Some(inner) = entries.iter().find(|it| (it.tag, it.bytes) == (EXIF_TAG, 4)) {
        entries.append(&mut tiff.entries(media, inner.target)?);
    }
    for Entry { tag, bytes, target } in entries {
        match (tag, bytes) {
            (GPS_TAG, 4) => tiff.empty(media, target)?,
            (IPTC_TAG, 5..=BLOCK_BYTES_MAX) => media.edit_at(target, bytes, text::clean_iptc)?,
            _ => {}
        }
    }
    Ok(())
}
