//! Cleans the chunks of a PNG. Each keeps its length, and gets a new checksum.

use std::io::{self, Read, Write};

use flate2::Compression;
use flate2::read::ZlibDecoder;
use flate2::write::ZlibEncoder;
use memchr::memchr;

use super::{BLOCK_BYTES_MAX, Media, clean_block, too_large};

/// The kind of a chunk that every reader skips.
const UNUSED: &[u8; 4] = b"frEe";

pub(super) fn clean(media: &mut Media) -> io::Result<()> {
    let mut at = 8;
    while at + 8 <= media.size {
        let (length, kind) = (media.number(at, 4)?, media.get(at + 4, 4)?);
        if [b"eXIf", b"exIf", b"tEXt", b"zTXt", b"iTXt"].iter().any(|known| kind == *known) {
            let before = media.get(at + 4, 4 + length)?;
            let mut chunk = before.clone();
            if !clean_chunk(media, &mut chunk)? {
                chunk.fill(0);
                chunk[..4].copy_from_slice(UNUSED);
            }
            if chunk != before {
                chunk.extend(crc32fast::hash(&chunk).to_be_bytes());
                media.edit_at(at + 4, chunk.len() as u64, |it| {
                    it.copy_from_slice(&chunk[..it.len()]);
                })?;
            }
        }
        at += 12 + length;
    }
    Ok(())
}

/// Cleans `chunk`, which begins with its kind. Returns whether it can stay.
fn clean_chunk(media: &mut Media, chunk: &mut [u8]) -> io::Result<bool> {
    let (kind, data) = chunk.split_at_mut(4);
    if kind[0] == b'e' {
        return clean_block(data).map(|()| true);
    }
    let after_zero = |from: usize| Some(from + memchr(0, data.get(from..)?)? + 1);
    let Some(after) = after_zero(0) else { return Ok(true) };
    let keyword = data[..after - 1].to_ascii_lowercase();
    let is_profile = keyword.starts_with(b"raw profile type ");
    if !is_profile && keyword != b"xml:com.adobe.xmp" {
        return Ok(!keyword.starts_with(b"exif:gps"));
    }
    let (start, is_packed) = match &*kind {
        b"tEXt" => (Some(after), false),
        b"zTXt" => (Some(after + 1), true),
        // Two bytes about its compression, a language and a translated keyword.
        _ => (after_zero(after + 2).and_then(after_zero), data.get(after) == Some(&1)),
    };
    let Some(stored) = start.and_then(|start| data.get_mut(start..)) else { return Ok(true) };
    let clean = if is_profile { clean_profile } else { clean_block };
    if !is_packed {
        return clean(stored).map(|()| true);
    }
    let mut before = Vec::new();
    let unpacked = ZlibDecoder::new(&*stored).take(BLOCK_BYTES_MAX + 1).read_to_end(&mut before);
    media.charge(before.len() as u64)?;
    if before.len() as u64 > BLOCK_BYTES_MAX {
        return Err(too_large());
    }
    let mut text = before.clone();
    clean(&mut text)?;
    if text == before {
        return Ok(true);
    }
    let mut packer = ZlibEncoder::new(Vec::new(), Compression::best());
    packer.write_all(&text)?;
    let packed = packer.finish()?;
    stored.fill(0);
    let space = stored.get_mut(..packed.len()).filter(|_| unpacked.is_ok());
    Ok(space.map(|space| space.copy_from_slice(&packed)).is_some())
}

/// GIMP and other editors write a block as its name, its length, and hexadecimal digits.
fn clean_profile(text: &mut [u8]) -> io::Result<()> {
    let mut lines = text.split_mut(|byte| *byte == b'\n').filter(|line| !line.is_empty());
    lines.nth(1);
    let mut digits: Vec<&mut u8> =
        lines.flatten().filter(|byte| byte.is_ascii_hexdigit()).collect();
    let pairs: Vec<u8> = digits[..digits.len() & !1].iter().map(|digit| **digit).collect();
    let before = hex::decode(pairs).unwrap_or_default();
    let mut block = before.clone();
    clean_block(&mut block)?;
    if block != before {
        digits.iter_mut().zip(hex::encode(block).bytes()).for_each(|(digit, new)| **digit = new);
    }
    Ok(())
}
