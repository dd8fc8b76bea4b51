//! Snapshots: the state after a message of the order, which replaces the history up to there.
//!
//! ```text
//!   log/00000420.snapshot
//!   {"snapshot":420,"bytes":1234,"crc":"89abcdef"}\n     the checksum also covers the rest of this line
//!   … 1234 bytes: a line and the state, in the format of the design …
//!   in a cluster with a key: 64 digits, an HMAC of everything before
//! ```
//!
//! Promise: after a crash there are the old snapshots and perhaps the new one, but never a partial one under a final
//! name. A truncated file or a single flipped bit is detected. Price: the whole state is in memory once,
//! [compressed](super::packed_bytes).
//!
//! A snapshot is written to `00000420.snapshot.new`, in pieces between the batches of the log. Each piece is synced, so
//! that a large snapshot delays no ACK. Then the file is renamed and the folder synced. The newest two snapshots are
//! kept. If the newest is damaged at a start, it is set aside, and the older one is used.
//!
//! The file may have been changed by hand. So a snapshot is limited to [`BYTES_MAX`] bytes, and must not contain the
//! byte 0, which JSON never has. Otherwise a sparse file could claim terabytes that no disk holds. Without a key there is no
//! seal to check first, so a forged snapshot that is really on the disk is read into memory.
//!
//! Leaves out: how far the log reaches back. The caller that removes records must know which snapshot still needs them.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Seek};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hmac::{Hmac, Mac};
use sha2::Sha256;

use super::recovery::{exists, unusable};
use super::seal::{SNAPSHOT_SEAL_BYTES, Seal};
use super::segment::{self, Disk};
use super::{PackedBytes, files};
use crate::error::StartError;

/// The size of a piece that is written and synced at once, in bytes. The next batch of the log waits for it. Four times
/// larger pieces halved the write rate under full load while a snapshot was saved.
pub(super) const PIECE_BYTES: usize = 1 << 20;
/// The longest snapshot that is written, read, or accepted from another server, in bytes: the state after some 300 million messages.
pub(crate) const BYTES_MAX: u64 = 64 << 30;
/// A longer file is read twice, so that a forged one cannot fill the memory: first only to check its seal.
const UNCHECKED_BYTES_MAX: u64 = if cfg!(test) { 4096 } else { 64 << 20 };
const NO_SEAL: &str = "its end is not a seal of this cluster's key";
/// The limit on the length of the header without its newline, in bytes.
const HEADER_BYTES_MAX: usize = 100;
/// The limit on the length of the line that describes the state, in bytes. The line names the members.
const HEAD_BYTES_MAX: usize = 1 << 20;

/// The name of the snapshot with sequence number `seq`, such as `00000420.snapshot`.
pub fn file_name(seq: u64) -> String {
    format!("{seq:08}.snapshot")
}

/// The contents of a snapshot, as a design writes them. Clones share the state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contents {
    /// A line that describes the state, without its newline.
    pub head: Vec<u8>,
    /// The state.
    pub state: Arc<PackedBytes>,
}

impl Contents {
    /// Contents with the line `head` and the given `state`.
    pub fn new(head: &str, state: &[u8]) -> Self {
        Self { head: head.into(), state: Arc::new(PackedBytes::new(state)) }
    }

    /// The length of the contents, in bytes.
    fn len(&self) -> usize {
        self.head.len() + 1 + self.state.len()
    }

    /// The checksum of `before` followed by the contents.
    fn crc_behind(&self, before: &[u8]) -> u32 {
        let mut crc = crc32fast::Hasher::new();
        for bytes in [before, &self.head, b"\n"] {
            crc.update(bytes);
        }
        let state = &self.state;
        crc.combine(&crc32fast::Hasher::new_with_initial_len(state.crc(), state.len() as u64));
        crc.finalize()
    }
}

/// A snapshot that was read from disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The sequence number of the last message that the state includes.
    pub seq: u64,
    /// The contents, as the design wrote them.
    pub contents: Contents,
}

/// Reads the newest valid snapshot in the folder of a log. Call it before the log is opened. A damaged snapshot is set
/// aside with a warning; then messages may be lost, unless the log reaches back to the older one. A snapshot that cannot
/// be read is an error, not damage.
pub fn load(folder: &Path, seal: &Seal) -> Result<Option<Snapshot>, StartError> {
    if !exists(folder)? {
        return Ok(None);
    }
    let seqs =
        segment::list_kind(folder, "snapshot").map_err(|error| unusable(folder, "list", error))?;
    for seq in seqs.into_iter().rev() {
        let path = folder.join(file_name(seq));
        match read(&path, seq, seal).map_err(|error| unusable(&path, "read", error))? {
            Ok(snapshot) => return Ok(Some(snapshot)),
            Err(reason) => {
                let aside = set_aside(&path, folder)
                    .map_err(|error| unusable(&path, "set aside", error))?;
                let (path, name) = (path.display(), aside.display());
                log::warn!("the snapshot {path} is damaged: {reason}; set aside as {name}");
            }
        }
    }
    Ok(None)
}

/// Reads snapshot `seq`, which is at `path`. The inner error says what is wrong with the contents.
pub(super) fn read(path: &Path, seq: u64, seal: &Seal) -> io::Result<Result<Snapshot, String>> {
    let file = files::read(path)?;
    let bytes = file.metadata()?.len();
    if bytes > UNCHECKED_BYTES_MAX && !is_sealed(&file, bytes, seal)? {
        return Ok(Err(NO_SEAL.into()));
    }
    decode(BufReader::new(file), bytes, seq, seal)
}

/// Whether `file`, which has `bytes` bytes, ends with its seal or needs none. Keeps nothing of it in memory, and rewinds it.
fn is_sealed(mut file: &File, bytes: u64, seal: &Seal) -> io::Result<bool> {
    let Some(mut mac) = seal.of_snapshot().filter(|_| !seal.is_lost) else { return Ok(true) };
    let mut covered = BufReader::new(file.take(bytes - SNAPSHOT_SEAL_BYTES as u64));
    while let piece @ [_, ..] = covered.fill_buf()? {
        if piece.contains(&0) {
            return Ok(false);
        }
        mac.update(piece);
        let read = piece.len();
        covered.consume(read);
    }
    let mut written = [0; SNAPSHOT_SEAL_BYTES];
    file.read_exact(&mut written)?;
    file.rewind()?;
    Ok(verifies(mac, &written))
}

/// Sets aside all damaged snapshots, also those that [`load`] does not need.
pub(super) fn set_damaged_aside(folder: &Path, seal: &Seal) -> io::Result<()> {
    for seq in segment::list_kind(folder, "snapshot")? {
        let path = folder.join(file_name(seq));
        if read(&path, seq, seal)?.is_err() {
            set_aside(&path, folder)?;
        }
    }
    Ok(())
}

fn set_aside(path: &Path, folder: &Path) -> io::Result<PathBuf> {
    let aside = segment::link_aside(path)?;
    segment::sync_folder(folder)?;
    fs::remove_file(path)?;
    segment::sync_folder(folder)?;
    Ok(aside)
}

/// The first line of snapshot `seq`, up to the checksum. `bytes` bytes follow that line.
fn size_line(seq: u64, bytes: u64) -> String {
    format!("{{\"snapshot\":{seq},\"bytes\":{bytes},\"crc\":\"")
}

/// The first line of snapshot `seq`.
pub(crate) fn header(seq: u64, contents: &Contents) -> Vec<u8> {
    let line = size_line(seq, contents.len() as u64);
    let crc = contents.crc_behind(line.as_bytes());
    format!("{line}{crc:08x}\"}}\n").into_bytes()
}

/// Reads the file of snapshot `seq`, which has `bytes` bytes. The inner error says what is wrong with the contents.
fn decode(
    mut file: impl BufRead,
    bytes: u64,
    seq: u64,
    seal: &Seal,
) -> io::Result<Result<Snapshot, String>> {
    let mut begins = Vec::new();
    file.by_ref().take(HEADER_BYTES_MAX as u64).read_until(b'\n', &mut begins)?;
    if begins.last() != Some(&b'\n') {
        return Ok(Err("its first line has no end".into()));
    }
    let line = |header: &[u8]| String::from_utf8_lossy(header).trim_end().to_string();
    let mut mac = seal.of_snapshot();
    let sealed_by = if mac.is_some() { SNAPSHOT_SEAL_BYTES } else { 0 };
    let rest = bytes.saturating_sub((begins.len() + sealed_by) as u64);
    if rest > BYTES_MAX {
        return Ok(Err(format!("{rest} bytes follow its first line, the limit is {BYTES_MAX}")));
    }
    // Check the length before reading the rest into memory: a damaged file can be longer than the memory.
    if !begins.starts_with(size_line(seq, rest).as_bytes()) {
        return Ok(Err(format!("it begins with {}, and {rest} bytes follow", line(&begins))));
    }
    let (mut head, mut state) = (Vec::new(), PackedBytes::default());
    let mut file = file.take(rest);
    file.by_ref().take(HEAD_BYTES_MAX as u64).read_until(b'\n', &mut head)?;
    let mut cover = |bytes: &[u8]| mac.iter_mut().for_each(|mac| mac.update(bytes));
    cover(&begins);
    cover(&head);
    // Without this newline the length differs from the original, so the checksum fails.
    head.pop_if(|last| *last == b'\n');
    loop {
        let piece = file.fill_buf()?;
        if piece.is_empty() {
            break;
        }
        if piece.contains(&0) {
            return Ok(Err(format!(
                "it has zero bytes within {} bytes after byte {}",
                piece.len(),
                state.len()
            )));
        }
        state.push(piece);
        cover(piece);
        let read = piece.len();
        file.consume(read);
    }
    let mut written = Vec::new();
    file.into_inner().take(SNAPSHOT_SEAL_BYTES as u64 + 1).read_to_end(&mut written)?;
    if mac.is_some_and(|mac| !seal.is_lost && !verifies(mac, &written)) {
        return Ok(Err(NO_SEAL.into()));
    }
    let contents = Contents { head, state: Arc::new(state) };
    // The checksum also covers the sequence number and the length, so the whole header must match.
    let wanted = header(seq, &contents);
    if begins == wanted {
        return Ok(Ok(Snapshot { seq, contents }));
    }
    Ok(Err(format!("it begins with {}, but its contents give {}", line(&begins), line(&wanted))))
}

/// Whether `seal`, in hex digits, is that of `mac`. Takes constant time.
fn verifies(mac: Hmac<Sha256>, seal: &[u8]) -> bool {
    hex::decode(seal).is_ok_and(|seal| mac.verify_slice(&seal).is_ok())
}

/// A snapshot that is being written.
#[derive(Debug)]
pub(super) struct Saving {
    pub(super) seq: u64,
    state: Arc<PackedBytes>,
    file: File,
    folder: PathBuf,
    /// The number of bytes of `state` that are written and synced.
    written: usize,
    /// Covers everything that is written, in a cluster with a key.
    mac: Option<Hmac<Sha256>>,
}

impl Saving {
    /// Begins to write snapshot `seq`. Overwrites the rest of an attempt that a crash interrupted.
    pub(super) fn begin(
        disk: &dyn Disk,
        folder: &Path,
        seq: u64,
        contents: Contents,
        seal: &Seal,
    ) -> io::Result<Self> {
        if contents.len() as u64 > BYTES_MAX {
            let reason = format!(
                "a snapshot has at most {BYTES_MAX} bytes, this one has {}",
                contents.len()
            );
            return Err(io::Error::new(ErrorKind::FileTooLarge, reason));
        }
        let path = temporary(folder, seq);
        remove_if_there(disk, &path)?;
        let file = disk.create(&path)?;
        files::inherit(&file, &folder.join(file_name(seq)))?;
        let mut lines = header(seq, &contents);
        lines.extend_from_slice(&contents.head);
        lines.push(b'\n');
        segment::write_all(disk, &file, &lines)?;
        let mac = seal.of_snapshot().map(|mac| mac.chain_update(&lines));
        Ok(Self { seq, state: contents.state, file, folder: folder.into(), written: 0, mac })
    }

    /// Writes the next piece durably. True when the snapshot is complete and has its final name.
    pub(super) fn step(&mut self, disk: &dyn Disk) -> io::Result<bool> {
        let mut piece = self.state.get(self.written, PIECE_BYTES);
        self.written += piece.len();
        if let Some(mac) = &mut self.mac {
            mac.update(&piece);
            if self.written >= self.state.len() {
                piece.extend(hex::encode(mac.clone().finalize().into_bytes()).into_bytes());
            }
        }
        segment::write_all(disk, &self.file, &piece)?;
        disk.sync(&self.file)?;
        if self.written < self.state.len() {
            return Ok(false);
        }
        let name = self.folder.join(file_name(self.seq));
        disk.rename(&temporary(&self.folder, self.seq), &name)?;
        disk.sync_folder(&self.folder)?;
        Ok(true)
    }

    /// Removes the older snapshots except the newest of them, and the rest of attempts that a crash interrupted.
    pub(super) fn remove_older(&self, disk: &dyn Disk) -> io::Result<()> {
        let mut older = segment::list_kind(&self.folder, "snapshot")?;
        older.retain(|seq| *seq < self.seq);
        older.pop();
        let older = older.into_iter().map(file_name);
        let left = segment::list_kind(&self.folder, "snapshot.new")?;
        let mut removed = Ok(());
        // One that cannot be removed must not keep the later ones.
        for name in older.chain(left.into_iter().map(temporary_name)) {
            let path = self.folder.join(name);
            removed = removed
                .and(disk.remove(&path).map_err(|it| segment::explain("remove", &path, &it)));
        }
        removed
    }
}

fn temporary_name(seq: u64) -> String {
    format!("{}.new", file_name(seq))
}

/// The path of snapshot `seq` while it is being written.
pub(super) fn temporary(folder: &Path, seq: u64) -> PathBuf {
    folder.join(temporary_name(seq))
}

/// Removes the file at `path`, if there is one.
pub(super) fn remove_if_there(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    match disk.remove(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

#[cfg(test)]
mod tests {
    use super::super::file_log::tests::names;
    use super::super::segment::SystemDisk;
    use super::*;

    fn load(folder: &Path) -> Result<Option<Snapshot>, StartError> {
        super::load(folder, &Seal::default())
    }

    /// Saves a snapshot with the line "head" and `state`.
    fn save(folder: &Path, seq: u64, state: &[u8]) {
        let contents = Contents::new("head", state);
        let mut saving =
            Saving::begin(&SystemDisk, folder, seq, contents, &Seal::default()).unwrap();
        while !saving.step(&SystemDisk).unwrap() {}
        saving.remove_older(&SystemDisk).unwrap();
    }

    fn snapshot(seq: u64, state: &[u8]) -> Snapshot {
        Snapshot { seq, contents: Contents::new("head", state) }
    }

    fn is_sound(file: &[u8], seq: u64) -> bool {
        decode(file, file.len() as u64, seq, &Seal::default()).unwrap().is_ok()
    }

    #[test]
    fn the_newest_snapshot_is_read_and_one_older_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        assert_eq!(load(path).unwrap(), None);
        assert_eq!(load(&path.join("none")).unwrap(), None);
        for (seq, bytes) in [(7, "seven"), (20, ""), (100_000_000, "many\n")] {
            save(path, seq, bytes.as_bytes());
            assert_eq!(load(path).unwrap(), Some(snapshot(seq, bytes.as_bytes())));
        }
        assert_eq!(names(path), ["00000020.snapshot", "100000000.snapshot"]);
        let text = fs::read_to_string(path.join("100000000.snapshot")).unwrap();
        let (line, rest) = text.split_once('\n').unwrap();
        let line: serde_json::Value = serde_json::from_str(line).unwrap();
        assert_eq!(
            (line["snapshot"].as_u64(), line["bytes"].as_u64()),
            (Some(100_000_000), Some(10))
        );
        assert_eq!(rest, "head\nmany\n");
    }

    #[test]
    fn a_large_snapshot_is_written_in_pieces() {
        let folder = tempfile::tempdir().unwrap();
        let bytes: Vec<u8> = (0..2 * PIECE_BYTES + 17).map(|at| (1 + at % 251) as u8).collect();
        let contents = Contents::new("head", &bytes);
        let mut saving =
            Saving::begin(&SystemDisk, folder.path(), 9, contents, &Seal::default()).unwrap();
        let steps = [(); 3].map(|()| saving.step(&SystemDisk).unwrap());
        assert_eq!(steps, [false, false, true]);
        assert_eq!(load(folder.path()).unwrap(), Some(snapshot(9, &bytes)));
    }

    #[test]
    fn one_flipped_bit_anywhere_is_found_and_the_older_one_is_used() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        save(path, 3, b"older");
        save(path, 4, b"{\"the\":\"newer\"}");
        let file = path.join("00000004.snapshot");
        let whole = fs::read(&file).unwrap();
        for at in 0..whole.len() {
            for bit in 0..8 {
                let mut flipped = whole.clone();
                flipped[at] ^= 1 << bit;
                assert!(!is_sound(&flipped, 4), "byte {at} bit {bit}");
            }
            let mut flipped = whole.clone();
            flipped[at] ^= 1;
            fs::write(&file, flipped).unwrap();
            assert_eq!(load(path).unwrap(), Some(snapshot(3, b"older")), "byte {at}");
            assert!(path.join(format!("00000004.snapshot.damaged-{}", at + 1)).exists());
        }
        fs::write(&file, &whole).unwrap();
        assert_eq!(load(path).unwrap(), Some(snapshot(4, b"{\"the\":\"newer\"}")));
    }

    #[test]
    fn a_snapshot_that_is_cut_short_or_too_long_is_found() {
        let folder = tempfile::tempdir().unwrap();
        save(folder.path(), 4, b"some state");
        let whole = fs::read(folder.path().join("00000004.snapshot")).unwrap();
        for length in 0..whole.len() {
            assert!(!is_sound(&whole[..length], 4), "{length}");
        }
        assert!(!is_sound(&[&whole[..], b"x"].concat(), 4));
        assert!(is_sound(&whole, 4));
        assert!(!is_sound(&whole, 5), "the name is another place's");
    }

    #[test]
    fn a_snapshot_of_another_length_is_not_read_into_memory() {
        let folder = tempfile::tempdir().unwrap();
        save(folder.path(), 4, b"some state");
        let path = folder.path().join("00000004.snapshot");
        fs::OpenOptions::new().write(true).open(path).unwrap().set_len(1 << 40).unwrap();
        assert_eq!(load(folder.path()).unwrap(), None);
        assert_eq!(names(folder.path()), ["00000004.snapshot.damaged-1"]);
    }

    #[test]
    fn a_snapshot_with_a_hole_is_not_read_to_its_end() {
        for bytes in [PIECE_BYTES as u64, BYTES_MAX, BYTES_MAX + 1] {
            let folder = tempfile::tempdir().unwrap();
            let line = size_line(4, bytes) + "00000000\"}\n";
            let path = folder.path().join(file_name(4));
            fs::write(&path, format!("{line}head\n")).unwrap();
            let file = fs::OpenOptions::new().write(true).open(&path).unwrap();
            file.set_len(line.len() as u64 + bytes).unwrap();
            let reason = read(&path, 4, &Seal::default());
            let reason = reason.unwrap().unwrap_err();
            let wanted = if bytes > BYTES_MAX { "the limit is" } else { "has zero bytes" };
            assert!(reason.contains(wanted), "{reason}");
            assert_eq!(load(folder.path()).unwrap(), None);
        }
    }

    #[test]
    fn without_a_sound_snapshot_there_is_none() {
        let folder = tempfile::tempdir().unwrap();
        for seq in [3, 4] {
            fs::write(folder.path().join(file_name(seq)), "{").unwrap();
        }
        assert_eq!(load(folder.path()).unwrap(), None);
        assert_eq!(
            names(folder.path()),
            ["00000003.snapshot.damaged-1", "00000004.snapshot.damaged-1"]
        );
    }

    #[test]
    fn a_snapshot_that_cannot_be_read_is_an_error_and_stays() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join(file_name(4))).unwrap();
        let error = load(folder.path()).unwrap_err().to_string();
        assert!(error.contains("00000004.snapshot: cannot read it"), "{error}");
        assert_eq!(names(folder.path()), ["00000004.snapshot"]);
    }
}
