//! Text as editors and shells write it: UTF-8, or UTF-16 with a byte order mark (BOM), with any line ending.

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::Path;

use encoding_rs::{Encoding, UTF_8};
use encoding_rs_io::DecodeReaderBytes;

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
    decode_as(UTF_8, bytes)
}

/// Like [`decode`], for `bytes` that are declared to have this `encoding`. A BOM overrules that.
pub(crate) fn decode_as(encoding: &'static Encoding, bytes: &[u8]) -> io::Result<String> {
    let (text, encoding, has_errors) = encoding.decode(bytes);
    // UTF-16 without a BOM can be valid UTF-8, but has NULs.
    if let Some(at) = text.find(|c| c == '\0' || has_errors && c == char::REPLACEMENT_CHARACTER) {
        let (line, name) = (text[..at].split('\n').count(), encoding.name());
        let problem = format!("line {line} is not text in {name}; save the file as UTF-8");
        return Err(io::Error::new(ErrorKind::InvalidData, problem));
    }
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    Ok(text.split_inclusive('\n').map(|line| line.trim_start_matches(BOM)).collect())
}

/// `input` as UTF-8: UTF-16 with a BOM is converted, and everything else passes unchanged. Waits for the first byte.
pub(crate) fn as_utf8<'a>(input: impl Read + 'a) -> io::Result<Box<dyn BufRead + 'a>> {
    let mut input = BufReader::new(input);
    // The decoder waits for three bytes, which would hold back a short line in a pipe.
    Ok(match input.fill_buf()? {
        [] => Box::new(io::empty()),
        [0xfe | 0xff, ..] => Box::new(BufReader::new(DecodeReaderBytes::new(input))),
        _ => Box::new(input),
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// `text` in UTF-16, in both byte orders.
    pub(crate) fn as_utf16(text: &str) -> [Vec<u8>; 2] {
        [u16::to_le_bytes, u16::to_be_bytes]
            .map(|bytes| text.encode_utf16().flat_map(bytes).collect())
    }

    /// `text` as editors save it: in UTF-8, with a BOM in each encoding, with LF and CRLF.
    pub(crate) fn as_saved(text: &str) -> Vec<Vec<u8>> {
        let encodings = |text: String| {
            let marked = format!("{BOM}{text}");
            let [little, big] = as_utf16(&marked);
            [little, big, marked.into(), text.into()]
        };
        [text.into(), text.replace('\n', "\r\n")].into_iter().flat_map(encodings).collect()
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
        for bytes in as_utf16(&format!("{BOM}{TEXT}")) {
            for cut in 0..bytes.len() {
                let stream = as_utf8(bytes[..cut].chain(&bytes[cut..])).unwrap();
                assert_eq!(io::read_to_string(stream).unwrap(), TEXT, "{cut}");
            }
        }
    }

    #[test]
    fn a_short_line_arrives_at_once() {
        for text in ["\n", "a\n"] {
            for bytes in as_saved(text) {
                // A folder cannot be read, so asking for a further byte is an error.
                let mut stream = as_utf8(bytes.chain(File::open("/").unwrap())).unwrap();
                let mut line = String::new();
                stream.read_line(&mut line).unwrap();
                assert_eq!(line.replace([BOM, '\r'], ""), text, "{bytes:?}");
            }
        }
    }

    #[test]
    fn what_is_no_text_is_refused_with_its_line() {
        let latin1 = b"a\ncr\xe8me";
        let lone_surrogate = b"\xff\xfea\0\n\0\x00\xd8b\0";
        let cut_short = b"\xff\xfea\0\n\0b";
        for bytes in [&latin1[..], lone_surrogate, cut_short, b"a\nb\0"] {
            let refusal = decode(bytes).unwrap_err().to_string();
            assert!(refusal.starts_with("line 2 is not text in UTF-"), "{refusal}");
        }
        for unmarked in as_utf16("one") {
            let refusal = decode(&unmarked).unwrap_err().to_string();
            assert_eq!(refusal, "line 1 is not text in UTF-8; save the file as UTF-8");
        }
    }

    #[test]
    fn a_file_has_a_limit() {
        let refusal = read_text(Path::new("/dev/zero"), 10).unwrap_err().to_string();
        assert!(refusal.contains("more than 10 bytes"), "{refusal}");
    }
}
