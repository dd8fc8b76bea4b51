//! Lines for a client.

use std::fmt::{Display, Write};

use jiff::Timestamp;

use super::line::REST_BYTES_MAX;
use crate::domain::formatting::is_code;

/// A line for a client, with its tags apart: an answer may get one more.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Reply {
    /// The tags, separated by `;`.
    tags: String,
    text: String,
}

impl Reply {
    /// A line without tags. Characters that would end it or control a terminal are removed, and so is an end that does not fit, such as that of a long topic.
    pub(super) fn new(text: impl Display) -> Self {
        let mut text = text.to_string();
        remove_controls(&mut text);
        text.truncate(text.floor_char_boundary(REST_BYTES_MAX));
        Self { tags: String::new(), text }
    }

    /// Adds a tag. The value must be escaped.
    #[must_use]
    pub(super) fn tagged(mut self, name: &str, value: impl Display) -> Self {
        let separator = if self.tags.is_empty() { "" } else { ";" };
        // Writing to memory cannot fail.
        let _ = write!(self.tags, "{separator}{name}={value}");
        remove_controls(&mut self.tags);
        self
    }

    /// [`tagged`](Self::tagged), unless it has this tag.
    #[must_use]
    pub(super) fn tagged_once(self, name: &str, value: impl Display) -> Self {
        let mut tags = self.tags.split(';').filter_map(|tag| tag.split_once('='));
        if tags.any(|(known, _)| known == name) { self } else { self.tagged(name, value) }
    }

    /// Its length, in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.tags.len() + self.text.len()
    }

    /// The bytes to [queue](crate::network::TCPConnection::queue_line).
    pub(super) fn to_line(&self) -> Vec<u8> {
        let mut line = Vec::new();
        self.write_to(&mut line);
        line
    }

    /// Appends these bytes to `out`.
    pub(super) fn write_to(&self, out: &mut Vec<u8>) {
        out.reserve(self.bytes() + "@ \r\n".len());
        let tags = if self.tags.is_empty() { ["", "", ""] } else { ["@", &self.tags, " "] };
        tags.into_iter()
            .chain([self.text.as_str(), "\r"])
            .for_each(|part| out.extend_from_slice(part.as_bytes()));
    }
}

/// Lines that each begin with `start`, and have as many of `items` as fit. None if there are no items.
pub(super) fn list(start: &str, items: &[impl AsRef<str>], separator: &str) -> Vec<Reply> {
    let mut lines: Vec<String> = Vec::new();
    for item in items.iter().map(AsRef::as_ref) {
        match lines.last_mut() {
            Some(line) if line.len() + separator.len() + item.len() <= REST_BYTES_MAX => {
                line.extend([separator, item]);
            }
            _ => lines.push([start, item].concat()),
        }
    }
    lines.iter().map(Reply::new).collect()
}

/// Removes the control characters that mean nothing in IRC. A client would end the line at some, and pass others on to its terminal.
fn remove_controls(text: &mut String) {
    // In UTF-8, the controls above ASCII begin with 0xc2. Without an early end, this loop looks at many bytes at once.
    if text.bytes().fold(false, |has, byte| has | matches!(byte, ..b' ' | 0x7f | 0xc2)) {
        text.retain(|c| !c.is_control() || is_code(c) || matches!(c, '\u{1}' | '\t'));
    }
}

/// A time in milliseconds since 1970, as in the tag `time`.
pub(super) fn time_text(ms: u64) -> String {
    let time = i64::try_from(ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    time.unwrap_or_default().strftime("%Y-%m-%dT%H:%M:%S.%3fZ").to_string()
}

/// The time in the text of a tag `time`, in milliseconds since 1970.
pub(super) fn parse_time(text: &str) -> Option<u64> {
    text.parse::<Timestamp>().ok()?.as_millisecond().try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_ends_only_at_its_end() {
        let line = Reply::new("PRIVMSG #a :b\r\nQUIT\0\x1b\u{9b}\x07")
            .tagged("time", time_text(1))
            .tagged("a", "1\r\0");
        let expected = "@time=1970-01-01T00:00:00.001Z;a=1 PRIVMSG #a :bQUIT\r";
        assert_eq!(line.to_line(), expected.as_bytes());
        assert_eq!(parse_time(&time_text(1_795_236_122_952)), Some(1_795_236_122_952));
        assert_eq!(parse_time("yesterday"), None);
    }

    #[test]
    fn a_long_line_is_cut_between_characters_and_a_long_list_goes_on() {
        assert_eq!(
            Reply::new(format!("a{}", "é".repeat(300))).text,
            format!("a{}", "é".repeat(254))
        );
        let items = ["a".repeat(250), "b".repeat(254), "c".into()];
        let lines: Vec<String> = list("732 :", &items, ",").into_iter().map(|it| it.text).collect();
        assert_eq!(lines, [format!("732 :{},{}", items[0], items[1]), "732 :c".into()]);
    }
}
