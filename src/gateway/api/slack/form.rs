//! Reads the file of an upload as a stream, also from a form in several parts (RFC 7578).
//!
//! The maintained crates for such forms, such as `multer`, read only asynchronous streams.

use std::io::{self, ErrorKind, Read};

use memchr::memmem;

/// The longest boundary that RFC 2046 allows, in bytes.
const BOUNDARY_BYTES_MAX: usize = 70;
/// The most bytes of a form before the content of its file. One read takes no more, either.
const BUFFER_BYTES: usize = 64 * 1024;

fn malformed(reason: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidInput, reason)
}

/// The parameter `name` of a header's `value`, without its quotation marks.
fn parameter<'a>(value: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = value.split(';').filter_map(|pair| pair.split_once('='));
    pairs
        .find(|(key, _)| key.trim().eq_ignore_ascii_case(name))
        .map(|(_, found)| found.trim().trim_matches('"'))
}

/// Whether the part with this `head` is a file. Each client has another name for its field.
fn is_file(head: &[u8]) -> bool {
    String::from_utf8_lossy(head).lines().any(|line| {
        ["filename", "filename*"].iter().any(|name| parameter(line, name).is_some())
            || matches!(parameter(line, "name"), Some("file" | "body"))
    })
}

/// The content of the first file in a form.
pub(super) struct FormFile<R> {
    source: R,
    /// What ends a part.
    delimiter: Vec<u8>,
    buffer: Vec<u8>,
}

impl<R: Read> FormFile<R> {
    /// Reads `source` up to the content. `content_type` is the request's header.
    pub(super) fn open(source: R, content_type: &str) -> io::Result<Self> {
        let boundary = parameter(content_type, "boundary")
            .filter(|text| (1..=BOUNDARY_BYTES_MAX).contains(&text.len()));
        let delimiter = format!(
            "\r\n--{}",
            boundary.ok_or_else(|| malformed("the Content-Type has no valid boundary"))?
        );
        // The first delimiter needs no line before it.
        let mut form = Self { source, delimiter: delimiter.clone().into(), buffer: b"\r\n".into() };
        let mut end = 0;
        loop {
            let start = form.end_of(delimiter.as_bytes(), end)?;
            end = form.end_of(b"\r\n\r\n", start)?;
            if is_file(&form.buffer[start..end]) {
                form.buffer.drain(..end);
                return Ok(form);
            }
        }
    }

    /// Where the next `sought` after the index `from` ends in the buffer.
    fn end_of(&mut self, sought: &[u8], mut from: usize) -> io::Result<usize> {
        loop {
            if let Some(at) = memmem::find(&self.buffer[from..], sought) {
                return Ok(from + at + sought.len());
            }
            from = from.max(self.buffer.len().saturating_sub(sought.len()));
            self.fill("the form has no file in its first 64 KiB")?;
        }
    }

    /// Fills the buffer. Fails with `reason` if no byte is added.
    fn fill(&mut self, reason: &str) -> io::Result<()> {
        let space = (BUFFER_BYTES - self.buffer.len()) as u64;
        let count = self.source.by_ref().take(space).read_to_end(&mut self.buffer)?;
        if count == 0 { Err(malformed(reason)) } else { Ok(()) }
    }
}

impl<R: Read> Read for FormFile<R> {
    fn read(&mut self, space: &mut [u8]) -> io::Result<usize> {
        let length = self.delimiter.len();
        while self.buffer.len() < length {
            self.fill("the form ends within its file")?;
        }
        // The last bytes may be the beginning of a delimiter.
        let window = &self.buffer[..self.buffer.len().min(space.len() + length)];
        let count = memmem::find(window, &self.delimiter)
            .unwrap_or(window.len() + 1 - length)
            .min(space.len());
        space[..count].copy_from_slice(&window[..count]);
        self.buffer.drain(..count);
        Ok(count)
    }
}

/// A source that must have a certain size. Its last read fails if more follows, so a part of a file is never stored as the whole.
pub(super) struct Exactly<R> {
    source: R,
    left: u64,
    /// What was wrong with the request.
    pub(super) fault: Option<String>,
}

impl<R: Read> Exactly<R> {
    pub(super) fn new(source: R, size: u64) -> io::Result<Self> {
        let mut exactly = Self { source, left: size, fault: None };
        exactly.next(&mut []).map(|_| exactly)
    }

    fn next(&mut self, space: &mut [u8]) -> io::Result<usize> {
        let count = self.source.by_ref().take(self.left).read(space)?;
        self.left -= count as u64;
        let differs = if self.left == 0 {
            self.source.read(&mut [0])? > 0
        } else {
            count == 0 && !space.is_empty()
        };
        if differs {
            Err(malformed("the file does not have the length that was reserved"))
        } else {
            Ok(count)
        }
    }
}

impl<R: Read> Read for Exactly<R> {
    fn read(&mut self, space: &mut [u8]) -> io::Result<usize> {
        self.next(space).inspect_err(|error| self.fault = Some(error.to_string()))
    }
}

/// Reads `data` as a form, and as the file in a form, for the fuzzer.
#[cfg(any(test, fuzzing))]
pub(super) fn play(data: &[u8]) {
    let file_of = |form: &[u8]| {
        let mut bytes = Vec::new();
        FormFile::open(form, "multipart/form-data; Boundary=\"b\"")?
            .read_to_end(&mut bytes)
            .map(|_| bytes)
    };
    let _ = (file_of(data), FormFile::open(data, &String::from_utf8_lossy(data)));
    let head = b"--b\r\nContent-Disposition: form-data; name=\"filename\"\r\n\r\na\r\n--b\r\nContent-Disposition: form-data; filename=a\r\n\r\n";
    let end = memmem::find(data, b"\r\n--b").unwrap_or(data.len());
    assert_eq!(
        file_of(&[head, data, b"\r\n--b--\r\n"].concat()).ok().as_deref(),
        Some(&data[..end])
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_whole_wherever_the_buffer_ends() {
        let near_misses = b"\r\n--\r".repeat(BUFFER_BYTES / 5);
        for size in (0..10).chain(BUFFER_BYTES - 140..BUFFER_BYTES - 100) {
            play(&near_misses[..size]);
        }
    }

    #[test]
    fn another_size_is_an_error() {
        let read =
            |size| io::copy(&mut Exactly::new(&b"abc"[..], size)?.take(size), &mut io::sink());
        assert_eq!([0, 2, 3, 4].map(|size| read(size).is_ok()), [false, false, true, false]);
    }
}
