//! A byte buffer that compresses its contents in memory.
//!
//! ```text
//!   write ──▶ 64 KiB, full: compressed │ compressed │ … │ the last piece, uncompressed       read ◀── one piece at a time
//! ```
//!
//! It holds the state of a snapshot, which is never uncompressed as a whole. JSON lines of chats shrink to between a
//! quarter and a seventh. Most of the state is never read again: it is kept for followers that need it.

use std::io::{self, BufRead, BufReader, Read, Write};

/// The size of a piece that is compressed at once, in bytes. LZ4 finds repetitions within this distance.
const PIECE_BYTES: usize = 64 * 1024;

/// Bytes that are compressed piece by piece; see the module documentation. Writing never fails.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PackedBytes {
    /// The full pieces, compressed.
    pieces: Vec<Box<[u8]>>,
    /// The last piece, which is not full yet.
    last: Vec<u8>,
    crc: u32,
    blocks: Blocks,
}

/// Where the blocks are that some bytes name. It is no part of their value.
#[derive(Clone, Debug, Default)]
struct Blocks(Option<std::sync::Arc<dyn super::history::BlockSource>>);

impl PartialEq for Blocks {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Blocks {}

impl PackedBytes {
    /// The store with the blocks that these bytes name, if they are a snapshot that was read from a data folder without a server.
    pub fn blocks(&self) -> Option<&std::sync::Arc<dyn super::history::BlockSource>> {
        self.blocks.0.as_ref()
    }

    /// Sets that store.
    pub fn set_blocks(&mut self, source: std::sync::Arc<dyn super::history::BlockSource>) {
        self.blocks.0 = Some(source);
    }
}

impl PackedBytes {
    /// Compresses `bytes`.
    pub fn new(bytes: &[u8]) -> Self {
        let mut packed = Self::default();
        packed.push(bytes);
        packed
    }

    /// Appends `bytes`.
    pub fn push(&mut self, mut bytes: &[u8]) {
        let mut crc = crc32fast::Hasher::new_with_initial(self.crc);
        crc.update(bytes);
        self.crc = crc.finalize();
        while let Some((now, later)) = bytes.split_at_checked(PIECE_BYTES - self.last.len()) {
            self.last.extend_from_slice(now);
            self.pieces.push(lz4_flex::block::compress(&self.last).into_boxed_slice());
            self.last.clear();
            bytes = later;
        }
        self.last.extend_from_slice(bytes);
    }

    /// The uncompressed length, in bytes.
    pub fn len(&self) -> usize {
        self.pieces.len() * PIECE_BYTES + self.last.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The CRC-32 of the uncompressed bytes.
    pub fn crc(&self) -> u32 {
        self.crc
    }

    /// At most `len` bytes from `offset` on.
    pub fn get(&self, offset: usize, len: usize) -> Vec<u8> {
        let end = offset.saturating_add(len).min(self.len());
        let mut bytes = Vec::with_capacity(end.saturating_sub(offset));
        let mut piece = Vec::new();
        for at in offset / PIECE_BYTES..end.div_ceil(PIECE_BYTES) {
            let first = at * PIECE_BYTES;
            let here = offset.saturating_sub(first)..(end - first).min(PIECE_BYTES);
            self.unpack(at, &mut piece);
            bytes.extend_from_slice(piece.get(here).unwrap_or_default());
        }
        bytes
    }

    /// Reads all bytes, in order, with one uncompressed piece at a time.
    pub fn reader(&self) -> impl BufRead {
        BufReader::with_capacity(PIECE_BYTES, PackedReader { bytes: self, offset: 0 })
    }

    /// Uncompresses the piece at `at` into `piece`, which is empty after the last one.
    fn unpack(&self, at: usize, piece: &mut Vec<u8>) {
        let Some(packed) = self.pieces.get(at) else {
            piece.clear();
            if at == self.pieces.len() {
                piece.extend_from_slice(&self.last);
            }
            return;
        };
        piece.resize(PIECE_BYTES, 0);
        // The piece has not left this memory since it was compressed.
        lz4_flex::block::decompress_into(packed, piece).expect("a piece unpacks");
    }
}

impl Write for PackedBytes {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.push(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads [`PackedBytes`]. Never fails.
struct PackedReader<'a> {
    bytes: &'a PackedBytes,
    offset: usize,
}

impl Read for PackedReader<'_> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let next = self.bytes.get(self.offset, to.len());
        to[..next.len()].copy_from_slice(&next);
        self.offset += next.len();
        Ok(next.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn some(count: u32) -> Vec<u8> {
        (0..count).flat_map(|n| (n / 7).to_le_bytes()).collect()
    }

    #[test]
    fn each_part_comes_out_as_it_was() {
        let bytes = some(200_000);
        let packed = PackedBytes::new(&bytes);
        assert_eq!((packed.len(), packed.crc()), (bytes.len(), crc32fast::hash(&bytes)));
        assert!(packed.pieces.iter().map(|piece| piece.len()).sum::<usize>() < bytes.len() / 2);
        for offset in [0, 1, PIECE_BYTES - 1, PIECE_BYTES, 300_000, bytes.len() - 1, bytes.len()] {
            for len in [0, 1, 2, PIECE_BYTES, 3 * PIECE_BYTES + 5, usize::MAX] {
                let end = offset.saturating_add(len).min(bytes.len());
                assert!(packed.get(offset, len) == bytes[offset..end], "{len} from {offset}");
            }
        }
        assert!(packed.get(bytes.len() + 1, 7).is_empty());
        assert!(PackedBytes::default().get(0, 7).is_empty());
    }

    #[test]
    fn however_it_is_written_it_is_the_same_and_is_read_in_order() {
        for count in [0, 1, PIECE_BYTES / 4, PIECE_BYTES / 4 + 1, 50_000] {
            let bytes = some(count as u32);
            let at_once = PackedBytes::new(&bytes);
            let mut bit_by_bit = PackedBytes::default();
            for part in bytes.chunks(777) {
                bit_by_bit.write_all(part).unwrap();
            }
            assert!(bit_by_bit == at_once, "{count}");
            let mut read = Vec::new();
            at_once.reader().read_to_end(&mut read).unwrap();
            assert!(read == bytes, "{count}");
            let by_lines = at_once.reader().split(0).map(|line| line.unwrap().len() + 1).sum();
            assert!((bytes.len()..=bytes.len() + 1).contains(&by_lines), "{count}");
        }
    }
}
