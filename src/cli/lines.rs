//! Reads lines of any length and with any bytes, in bounded memory.

use std::io::{self, BufRead, Read};

use crate::domain::input::BOM;

/// One line of input, without the line ending and without a byte order mark.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Line {
    /// A valid line.
    Text(String),
    /// Longer than the limit, and skipped.
    TooLong,
    /// Not UTF-8, and skipped. A NUL counts as that: it shows UTF-16 without a byte order mark.
    NotText,
    /// The input has ended.
    End,
}

/// Reads one line of at most `bytes_max` bytes.
pub fn read_line(input: &mut impl BufRead, bytes_max: usize) -> io::Result<Line> {
    let mut bytes = Vec::new();
    // Two more bytes for the line ending, which does not count.
    let limit = bytes_max as u64 + 2;
    if input.by_ref().take(limit).read_until(b'\n', &mut bytes)? == 0 {
        return Ok(Line::End);
    }
    let ended = bytes.pop_if(|last| *last == b'\n').is_some();
    if !ended && bytes.len() as u64 == limit {
        input.skip_until(b'\n')?;
        return Ok(Line::TooLong);
    }
    bytes.pop_if(|last| ended && *last == b'\r');
    if bytes.len() > bytes_max {
        return Ok(Line::TooLong);
    }
    let text = str::from_utf8(&bytes).ok().filter(|text| !text.contains('\0'));
    Ok(text.map_or(Line::NotText, |text| Line::Text(text.trim_start_matches(BOM).into())))
}

/// Reads all lines as one text of at most `bytes_max` bytes, without the white space at its end. Blank input is no text.
pub(crate) fn read_all(input: &mut impl BufRead, bytes_max: usize) -> io::Result<Line> {
    let mut text = String::new();
    loop {
        match read_line(input, bytes_max)? {
            Line::Text(line) if text.len() + line.len() > bytes_max => return Ok(Line::TooLong),
            Line::Text(line) => text.extend([&line, "\n"]),
            Line::End if !text.trim_end().is_empty() => {
                return Ok(Line::Text(text.trim_end().into()));
            }
            other => return Ok(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(input: &[u8], bytes_max: usize) -> Vec<Line> {
        let mut input = io::BufReader::with_capacity(3, input);
        let next = || read_line(&mut input, bytes_max).ok().filter(|line| *line != Line::End);
        std::iter::from_fn(next).collect()
    }

    fn text(text: &str) -> Line {
        Line::Text(text.into())
    }

    #[test]
    fn lines_come_verbatim_without_their_ends() {
        let lines = all("/quit\n\n  a b \r\nlast, unended \u{e9}".as_bytes(), 100);
        let expected = [text("/quit"), text(""), text("  a b "), text("last, unended \u{e9}")];
        assert_eq!(lines, expected);
    }

    #[test]
    fn a_line_over_the_limit_is_skipped_and_the_next_one_is_read() {
        let lines = all(b"12345\n123456\n1234567890\n\xff\xfe\nok\n", 5);
        let expected = [text("12345"), Line::TooLong, Line::TooLong, Line::NotText, text("ok")];
        assert_eq!(all(b"o\0k\0", 5), [Line::NotText]);
        assert_eq!(lines, expected);
        assert_eq!(all(b"1234567890", 5), [Line::TooLong]);
    }
}
