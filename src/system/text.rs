//! Text as editors and shells write it: UTF-8 or UTF-16, with or without a byte order mark (BOM), with any line ending.

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::Path;

use crate::domain::input::BOM;

/// The text of the file at `path`, as [`decode`] returns it. The errors do not name the file.
pub(crate) fn read_text(path: &Path, bytes_max: u64) -> io::Result<String> {
    decode(&read_bytes(path, bytes_max)?)
}

/// The bytes of the file at `path`. A device or a log that is named by mistake is not read to its end.
pub(crate) fn read_bytes(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(bytes_max + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > bytes_max {
        let problem = format!("it has more than {bytes_max} bytes; is it the right file?");
        return Err(io::Error::new(ErrorKind::FileTooLarge, problem));
    }
    Ok(bytes)
}

/// The text in `bytes`, with `\n` as the line ending and without a BOM. Files that were joined have one at the start of later lines, too.
///
/// Bytes that are no text give [`ErrorKind::InvalidData`]. The error never quotes them: they may be a secret.
pub(crate) fn decode(bytes: &[u8]) -> io::Result<String> {
    let mut utf8 = Vec::with_capacity(bytes.len());
    Utf8::new(bytes).read_to_end(&mut utf8)?;
    let refuse = |before: &[u8]| {
        let line = before.split(|byte| *byte == b'\n').count();
        let problem = format!("line {line} is not text in UTF-8 or UTF-16; save the file as UTF-8");
        io::Error::new(ErrorKind::InvalidData, problem)
    };
    let text = str::from_utf8(&utf8).map_err(|error| refuse(&utf8[..error.valid_up_to()]))?;
    if let Some(nul) = text.find('\0') {
        return Err(refuse(&utf8[..nul]));
    }
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    Ok(text.split_inclusive('\n').map(|line| line.trim_start_matches(BOM)).collect())
}

/// Reads a stream as UTF-8: UTF-16 is converted, and everything else passes unchanged. A BOM stays, as U+FEFF.
///
/// It waits for no byte beyond the current character, so a line in a pipe arrives at once. A broken UTF-16 character becomes a byte that is
/// invalid in UTF-8, which spoils only its own line.
pub(crate) struct Utf8<R> {
    input: BufReader<R>,
    encoding: Option<Encoding>,
    /// Bytes of the input that are not converted yet.
    held: Vec<u8>,
    /// Converted bytes that are not read yet.
    ready: Vec<u8>,
}

#[derive(Clone, Copy)]
enum Encoding {
    Utf8,
    /// With the function that reads a code unit in its byte order.
    Utf16(fn([u8; 2]) -> u16),
}

/// A byte that UTF-8 never has.
const INVALID: u8 = 0xff;

impl Encoding {
    /// The encoding of a text that begins with `start`. Without a BOM, UTF-16 shows by the zero bytes of two ASCII characters.
    fn of(start: &[u8]) -> Self {
        match start {
            [0xff, 0xfe, ..] | [1..=127, 0, 1..=127, 0, ..] => Self::Utf16(u16::from_le_bytes),
            [0xfe, 0xff, ..] | [0, 1..=127, 0, 1..=127, ..] => Self::Utf16(u16::from_be_bytes),
            _ => Self::Utf8,
        }
    }
}

impl<R: Read> Utf8<R> {
    pub(crate) fn new(input: R) -> Self {
        Self { input: BufReader::new(input), encoding: None, held: Vec::new(), ready: Vec::new() }
    }

    /// Reads once from the input, and converts all whole characters. Returns whether the input has ended.
    fn refill(&mut self) -> io::Result<bool> {
        let read = self.input.fill_buf()?;
        self.held.extend_from_slice(read);
        let count = read.len();
        self.input.consume(count);
        let has_ended = count == 0;
        let may_be_bom = self.encoding.is_none() && matches!(self.held[..], [0xfe | 0xff]);
        if may_be_bom && !has_ended {
            return Ok(false);
        }
        match *self.encoding.get_or_insert_with(|| Encoding::of(&self.held)) {
            Encoding::Utf8 => self.ready.append(&mut self.held),
            Encoding::Utf16(unit) => self.convert(unit, has_ended),
        }
        Ok(has_ended)
    }

    fn convert(&mut self, unit: fn([u8; 2]) -> u16, has_ended: bool) {
        let mut units: Vec<u16> = self.held.as_chunks().0.iter().copied().map(unit).collect();
        // The first half of a surrogate pair waits for the second.
        units.pop_if(|last| (0xd800..0xdc00).contains(last));
        self.held.drain(..2 * units.len());
        for character in char::decode_utf16(units) {
            match character {
                Ok(character) => self.ready.extend(character.encode_utf8(&mut [0; 4]).bytes()),
                Err(_) => self.ready.push(INVALID),
            }
        }
        if has_ended && !self.held.is_empty() {
            self.held.clear();
            self.ready.push(INVALID);
        }
    }
}

impl<R: Read> Read for Utf8<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.ready.is_empty() && !self.refill()? {}
        let count = self.ready.as_slice().read(buffer)?;
        self.ready.drain(..count);
        Ok(count)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// `text` as editors save it: in each encoding, with and without a BOM, with LF and CRLF.
    pub(crate) fn as_saved(text: &str) -> Vec<Vec<u8>> {
        let crlf = text.replace('\n', "\r\n");
        let texts = [text.to_string(), format!("{BOM}{text}"), format!("{BOM}{crlf}"), crlf];
        let encodings = |text: String| {
            let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
            [utf16(u16::to_le_bytes), utf16(u16::to_be_bytes), text.clone().into_bytes()]
        };
        texts.into_iter().flat_map(encodings).collect()
    }

    const TEXT: &str = "one\n\ncrème 李明 🙂\n";

    #[test]
    fn every_way_to_save_a_text_gives_the_same_text() {
        for bytes in as_saved(TEXT) {
            assert_eq!(decode(&bytes).unwrap(), TEXT, "{bytes:?}");
        }
        assert_eq!(decode("\u{feff}a\r\u{feff}b\r".as_bytes()).unwrap(), "a\nb\n");
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn a_stream_may_be_cut_anywhere() {
        let text = format!("{BOM}{TEXT}");
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for cut in 0..bytes.len() {
            let stream = Utf8::new(bytes[..cut].chain(&bytes[cut..]));
            assert_eq!(io::read_to_string(stream).unwrap(), text, "{cut}");
        }
    }

    #[test]
    fn what_is_no_text_is_refused_with_its_line() {
        let latin1 = b"a\ncr\xe8me";
        let lone_surrogate = b"\xff\xfea\0\n\0\x00\xd8b\0";
        let cut_short = b"\xff\xfea\0\n\0b";
        for bytes in [&latin1[..], lone_surrogate, cut_short, b"a\nb\0"] {
            let refusal = decode(bytes).unwrap_err().to_string();
            assert!(refusal.starts_with("line 2 is not text in UTF-8 or UTF-16"), "{refusal}");
        }
    }

    #[test]
    fn a_file_has_a_limit() {
        let refusal = read_text(Path::new("/dev/zero"), 10).unwrap_err().to_string();
        assert!(refusal.contains("more than 10 bytes"), "{refusal}");
    }
}
