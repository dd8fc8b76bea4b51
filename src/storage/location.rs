//! Removes the place where a photo or a video was taken.
//!
//! Each place is overwritten, and the file keeps its length. So all offsets stay valid, no pixel is decoded, and a file without a location
//! keeps every byte. The crates for metadata only read it, or rewrite one format in memory, which suits no video.
//!
//! Phones append further pictures and videos to a photo, and metadata holds thumbnails. So the blocks are found by their signatures
//! anywhere in the file, and the containers are not parsed. PNG is the exception, because it has checksums and compressed text.

use std::io::{self, Cursor, ErrorKind, Read, Seek, SeekFrom, Write};
use std::ops::Range;

use memchr::memmem;

mod exif;
mod png;
#[cfg(test)]
mod tests;
mod text;

/// How much of a file is searched at once, in bytes.
const WINDOW_BYTES: u64 = 1 << 20;
/// How far windows overlap: more than a signature or a pair of coordinates has.
const OVERLAP_BYTES: u64 = 64;
/// The longest block of XMP, IPTC or unpacked text, in bytes.
const BLOCK_BYTES_MAX: u64 = 16 << 20;
/// Begins a segment of JPEG with a piece of XMP that is too long for one. 40 bytes about the piece follow.
const XMP_PIECE: &[u8] = b"http://ns.adobe.com/xmp/extension/\0";

/// What an upload does with the location in a photo or a video.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    Remove,
    Keep,
}

/// Removes the location from `file` if it is a photo or a video. Returns whether a byte has changed. Fails as `Unsupported` if the
/// metadata is too large.
pub(crate) fn remove(file: &mut (impl Read + Write + Seek)) -> io::Result<bool> {
    let size = file.seek(SeekFrom::End(0))?;
    let mut media = Media::new(file, size);
    match media.get(0, 12)?[..] {
        [0x89, b'P', b'N', b'G', ..] => png::clean(&mut media)?,
        ref first if is_of_camera(first) => media.clean()?,
        _ => {}
    }
    Ok(media.is_changed)
}

/// Whether a file that begins with `first` is JPEG, GIF, WebP, TIFF with most raw formats, Matroska, AVI, FLV, or of the family of MP4 with HEIC,
/// AVIF and JPEG XL.
fn is_of_camera(first: &[u8]) -> bool {
    let starts: [&[u8]; 7] = [
        b"FLV\x01",
        b"\xff\xd8\xff",
        b"GIF8",
        b"II*\0",
        b"MM\0*",
        b"FUJIFILM",
        b"\x1a\x45\xdf\xa3",
    ];
    let boxes: [&[u8]; 5] = [b"ftyp", b"JXL ", b"moov", b"mdat", b"wide"];
    starts.iter().any(|start| first.starts_with(start))
        || first.starts_with(b"RIFF") && (first.ends_with(b"WEBP") || first.ends_with(b"AVI "))
        || first.first() == Some(&0) && first.get(4..8).is_some_and(|kind| boxes.contains(&kind))
}

fn too_large() -> io::Error {
    io::Error::new(ErrorKind::Unsupported, "the metadata is too large")
}

trait Bytes: Read + Write + Seek {}

impl<T: Read + Write + Seek> Bytes for T {}

/// A file, or a block of metadata, that is changed in place.
struct Media<'a> {
    bytes: &'a mut dyn Bytes,
    size: u64,
    /// How many more bytes may be read. Blocks may overlap, so a crafted file could cost the square of its size.
    budget: u64,
    is_changed: bool,
}

impl<'a> Media<'a> {
    fn new(bytes: &'a mut dyn Bytes, size: u64) -> Self {
        Self { bytes, size, budget: 8 * size + 4 * BLOCK_BYTES_MAX, is_changed: false }
    }

    fn charge(&mut self, bytes: u64) -> io::Result<()> {
        // A call of the system costs about as much as that many bytes.
        self.budget = self.budget.checked_sub(bytes.max(256)).ok_or_else(too_large)?;
        Ok(())
    }

    /// The `count` bytes from `at` on, as far as there are any.
    fn get(&mut self, at: u64, count: u64) -> io::Result<Vec<u8>> {
        let count = count.min(self.size.saturating_sub(at));
        if count > BLOCK_BYTES_MAX {
            return Err(too_large());
        }
        self.charge(count)?;
        let mut found = vec![0; count as usize];
        self.bytes.seek(SeekFrom::Start(at.min(self.size)))?;
        self.bytes.read_exact(&mut found).map(|()| found)
    }

    /// The big-endian number in `count` bytes.
    fn number(&mut self, at: u64, count: u64) -> io::Result<u64> {
        Ok(big_endian(&self.get(at, count)?))
    }

    /// Lets `edit` change the bytes in `parts` as one block.
    fn edit(&mut self, parts: &[Range<u64>], edit: impl FnOnce(&mut [u8])) -> io::Result<()> {
        if parts.iter().map(|part| part.end.min(self.size).saturating_sub(part.start)).sum::<u64>()
            > BLOCK_BYTES_MAX
        {
            return Err(too_large());
        }
        let read = |part: &Range<u64>| self.get(part.start, part.end.saturating_sub(part.start));
        let before: Vec<Vec<u8>> = parts.iter().map(read).collect::<io::Result<_>>()?;
        let mut after = before.concat();
        edit(&mut after);
        let mut rest = &after[..];
        for (part, old) in parts.iter().zip(&before) {
            let new;
            (new, rest) = rest.split_at(old.len());
            if new != old {
                self.is_changed = true;
                self.bytes.seek(SeekFrom::Start(part.start))?;
                self.bytes.write_all(new)?;
            }
        }
        Ok(())
    }

    /// The same for `count` bytes from `at` on.
    fn edit_at(&mut self, at: u64, count: u64, edit: impl FnOnce(&mut [u8])) -> io::Result<()> {
        self.edit(std::slice::from_ref(&(at..at + count)), edit)
    }

    /// Cleans each block that has a signature.
    fn clean(&mut self) -> io::Result<()> {
        let (mut xmp_end, mut pieces) = (0, Vec::new());
        for start in (0..self.size).step_by(WINDOW_BYTES as usize) {
            let window = self.get(start, WINDOW_BYTES + OVERLAP_BYTES)?;
            let find = |signature: &'static [u8]| {
                let found = memmem::find_iter(&window, signature).map(|at| at as u64);
                found.filter(|at| *at < WINDOW_BYTES).map(move |at| start + at)
            };
            for at in find(b"II*\0").chain(find(b"MM\0*")) {
                exif::clean(self, at)?;
            }
            for at in find(b"<rdf:Description") {
                if at >= xmp_end {
                    xmp_end = self.end_of_xmp(at)?;
                    self.edit_at(at, xmp_end - at, text::clean_xmp)?;
                }
            }
            for at in find(XMP_PIECE).filter(|at| *at >= 2) {
                pieces.push(at + XMP_PIECE.len() as u64 + 40..at - 2 + self.number(at - 2, 2)?);
            }
            // Photoshop's resource for IPTC. Its name is padded to an even length.
            for at in find(b"8BIM\x04\x04") {
                let data = at + 12 + (self.number(at + 6, 1)? & !1);
                let length = self.number(data - 4, 4)?.min(BLOCK_BYTES_MAX);
                self.edit_at(data, length, text::clean_iptc)?;
            }
            for at in find(b"loci\0\0\0\0").filter(|at| *at >= 4) {
                self.clean_place_box(at - 4)?;
            }
            for found in text::coordinates(&window) {
                self.edit_at(start + found.start as u64, found.len() as u64, |it| it.fill(b' '))?;
            }
        }
        self.edit(&pieces, text::clean_xmp)
    }

    /// Where the XMP ends that goes on at `at`. A zero is no part of it.
    fn end_of_xmp(&mut self, mut at: u64) -> io::Result<u64> {
        const STEP: u64 = 4096;
        while at < self.size {
            let part = self.get(at, STEP + OVERLAP_BYTES)?;
            let ends = [memchr::memchr(0, &part), memmem::find(&part, b"</rdf:RDF>")];
            if let Some(end) = ends.into_iter().flatten().min() {
                return Ok(at + end as u64);
            }
            at += STEP;
        }
        Ok(self.size)
    }

    /// Turns the box `loci` of MP4, which may begin at `at`, into free space.
    fn clean_place_box(&mut self, at: u64) -> io::Result<()> {
        match self.number(at, 4)? {
            length @ 28..=1024 => self.edit_at(at + 4, length - 4, |content| {
                content.fill(0);
                content[..4].copy_from_slice(b"free");
            }),
            _ => Ok(()),
        }
    }
}

/// Cleans a `block` of Exif, XMP or IPTC.
fn clean_block(block: &mut [u8]) -> io::Result<()> {
    text::clean_iptc(block);
    text::clean_xmp(block);
    let size = block.len() as u64;
    let mut bytes = Cursor::new(block);
    Media { budget: 8 * size + WINDOW_BYTES / 16, ..Media::new(&mut bytes, size) }.clean()
}

fn big_endian(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// Checks what must hold for any `data` in a photo.
#[cfg(any(test, fuzzing))]
pub(crate) fn check(data: &[u8]) {
    for start in [&b""[..], b"\xff\xd8\xff", b"\x89PNG\r\n\x1a\n"] {
        let before = [start, data].concat();
        let mut file = Cursor::new(before.clone());
        match remove(&mut file) {
            Ok(is_changed) => assert!(is_changed || *file.get_ref() == before),
            Err(error) => assert_eq!(error.kind(), ErrorKind::Unsupported),
        }
        assert_eq!(file.get_ref().len(), before.len());
    }
}
