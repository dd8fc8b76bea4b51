//! The reader of forms in several parts (RFC 7578): for an upload, the arguments of a method, and the payload of a webhook.
//!
//! The maintained crates for such forms, such as `multer`, read only asynchronous streams.

use std::io::{self, ErrorKind, Read};

use memchr::memmem;

/// The most bytes of a form before the content of its file. One read takes no more, either.
const BUFFER_BYTES: usize = 64 * 1024;

fn malformed(reason: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidInput, reason)
}

/// The parameter `name` of a header's `value`, without its quotation marks. A semicolon within these marks ends nothing.
pub(super) fn parameter<'a>(value: &'a str, name: &str) -> Option<&'a str> {
    let mut is_quoted = false;
    let pairs = value.split(|character| {
        is_quoted ^= character == '"';
        character == ';' && !is_quoted
    });
    pairs
        .filter_map(|pair| pair.split_once('='))
        .find(|(key, _)| key.trim().eq_ignore_ascii_case(name))
        .map(|(_, found)| found.trim().trim_matches('"'))
}

/// The headers of a part.
struct Part(String);

impl Part {
    fn parameter(&self, name: &str) -> Option<&str> {
        let mut headers = self.0.lines().filter_map(|line| line.split_once(':'));
        let is_disposition =
            |header: &str| header.trim().eq_ignore_ascii_case("content-disposition");
        parameter(headers.find(|(header, _)| is_disposition(header))?.1, name)
    }
}

/// A form as a stream. A read returns the content of the present part.
pub(super) struct Form<R> {
    source: R,
    /// The end of a line. A script may write its form without carriage returns.
    newline: &'static str,
    /// What ends a part.
    delimiter: Vec<u8>,
    buffer: Vec<u8>,
}

impl<R: Read> Form<R> {
    /// Reads `source` up to its first delimiter. If the form lacks the boundary of the header `content_type`, its first line is the delimiter.
    fn open(source: R, content_type: &str) -> io::Result<Self> {
        let mut form = Self { source, newline: "\n", delimiter: Vec::new(), buffer: Vec::new() };
        form.fill("the form is empty")?;
        let lines = || form.buffer.split_inclusive(|byte| *byte == b'\n');
        let named = parameter(content_type, "boundary").map(|boundary| format!("--{boundary}"));
        let is_named = |line: &[u8]| {
            named.as_ref().is_some_and(|named| line.trim_ascii_end() == named.as_bytes())
        };
        let number = lines().position(is_named).unwrap_or(0);
        let first = lines()
            .nth(number)
            .filter(|line| line.starts_with(b"--") && line.trim_ascii_end().len() > 2);
        let first = first.ok_or_else(|| malformed("the form has no boundary"))?;
        let newline = if first.ends_with(b"\r\n") { "\r\n" } else { "\n" };
        let delimiter = [newline.as_bytes(), first.trim_ascii_end()].concat();
        // The first delimiter needs no line before it.
        let start: usize = lines().take(number).map(<[u8]>::len).sum();
        form.buffer.splice(..start, newline.bytes());
        Ok(Self { newline, delimiter, ..form })
    }

    /// Goes on from the end of a part to the content of the next one. `None` after the last part.
    fn next_part(&mut self) -> io::Result<Option<Part>> {
        let (start, blank_line) = (self.delimiter.len(), self.newline.repeat(2));
        loop {
            let rest = self.buffer.get(start..).unwrap_or_default();
            if rest.starts_with(b"--") {
                return Ok(None);
            }
            if let Some(at) = memmem::find(rest, blank_line.as_bytes()) {
                let part = Part(String::from_utf8_lossy(&rest[..at]).into());
                self.buffer.drain(..start + at + blank_line.len());
                return Ok(Some(part));
            }
            self.fill("the headers of a part of the form do not end")?;
        }
    }

    /// Fills the buffer. Fails with `reason` if no byte is added.
    fn fill(&mut self, reason: &str) -> io::Result<()> {
        let space = BUFFER_BYTES.saturating_sub(self.buffer.len()) as u64;
        let count = self.source.by_ref().take(space).read_to_end(&mut self.buffer)?;
        if count == 0 { Err(malformed(reason)) } else { Ok(()) }
    }

    /// Reads `source` up to the content of its first file. Each client has another name for that field.
    pub(super) fn at_file(source: R, content_type: &str) -> io::Result<Self> {
        let (mut form, mut left) = (Self::open(source, content_type)?, BUFFER_BYTES as u64);
        while let Some(part) = form.next_part()? {
            if ["filename", "filename*"].iter().any(|name| part.parameter(name).is_some())
                || matches!(part.parameter("name"), Some("file" | "body"))
            {
                return Ok(form);
            }
            let skipped = io::copy(&mut form.by_ref().take(left), &mut io::sink())?;
            left = left.saturating_sub(skipped + (form.delimiter.len() + part.0.len()) as u64);
            if left == 0 {
                break;
            }
        }
        Err(malformed("the form has no file in its first 64 KiB"))
    }
}

impl<R: Read> Read for Form<R> {
    fn read(&mut self, space: &mut [u8]) -> io::Result<usize> {
        let length = self.delimiter.len();
        while self.buffer.len() < length {
            self.fill("the form ends within a part")?;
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

/// The names and values of the first fields of the form `text`, and at most `most` of them. Its last delimiter may be missing.
pub(super) fn fields(
    text: &str,
    content_type: &str,
    most: usize,
) -> io::Result<Vec<(String, String)>> {
    let Form { newline, delimiter, .. } = Form::open(text.as_bytes(), content_type)?;
    let text = text.strip_suffix(newline).unwrap_or(text).as_bytes();
    let closed =
        text.strip_suffix(&*delimiter).unwrap_or(text).chain(&*delimiter).chain(&b"--"[..]);
    let (mut form, mut fields) = (Form::open(closed, content_type)?, Vec::new());
    while fields.len() < most
        && let Some(part) = form.next_part()?
    {
        let name =
            part.parameter("name").ok_or_else(|| malformed("a part of the form has no name"))?;
        fields.push((name.into(), io::read_to_string(&mut form)?));
    }
    Ok(fields)
}

/// Reads `data` as a form, and as the file in a form, for the fuzzer.
#[cfg(any(test, fuzzing))]
pub(super) fn play(data: &[u8]) {
    let file_of = |form: &[u8]| {
        let mut bytes = Vec::new();
        Form::at_file(form, "multipart/form-data; Boundary=\"b\"")?
            .read_to_end(&mut bytes)
            .map(|_| bytes)
    };
    let text = String::from_utf8_lossy(data);
    let _ = (file_of(data), Form::at_file(data, &text), fields(&text, &text, 10));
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
    fn only_a_limited_part_of_a_form_precedes_its_file() {
        let field = "--b\r\nContent-Disposition: form-data; name=a\r\n\r\n\r\n";
        let file = "--b\r\nContent-Disposition: form-data; name=file\r\n\r\nx\r\n--b--";
        let opens = |count| Form::at_file((field.repeat(count) + file).as_bytes(), "").is_ok();
        assert_eq!([100, 2000].map(opens), [true, false]);
    }

    #[test]
    fn the_forms_that_scripts_write_by_hand_have_the_same_fields() {
        let form = "--b\r\ncontent-disposition: form-data; filename=\"x; name=y\"; name=a\r\n\r\n1\r\n--b\r\n\
            Content-Type: text/plain\r\nContent-Disposition: form-data; name=\"c\"\r\n\r\n2 --b\r\n";
        for (before, after, content_type) in [
            ("", "--b--\r\n", "multipart/form-data; boundary=b"),
            (
                "--preamble\r\n",
                "--b--\r\nepilogue",
                "multipart/form-data; charset=utf-8; boundary=\"b\"",
            ),
            ("", "--b--", "multipart/form-data; boundary=another"),
            ("", "--b\r\n", ""),
            ("", "", "multipart/form-data"),
        ] {
            let text = [before, form, after].concat();
            for text in [text.replace('\r', ""), text] {
                let expected =
                    [("a", "1"), ("c", "2 --b")].map(|(name, value)| (name.into(), value.into()));
                assert_eq!(fields(&text, content_type, 5).unwrap(), expected, "{text}");
            }
        }
        assert!(
            fields("text=a", "", 5).is_err() && fields("--b\nX: y\n\n1\n--b--", "", 5).is_err()
        );
    }
}
