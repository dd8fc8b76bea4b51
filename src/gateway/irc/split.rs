//! Splits a text into lines that are each valid alone: an IRC client reads every line from a clean state.
//!
//! ```text
//!   ␂one two⏎three␂ four   ──▶   ␂one two  ·  ␂three␂ four        each line sets the format again
//!   ␁ACTION one⏎two␁       ──▶   ␁ACTION one␁  ·  ␁ACTION two␁    each line is a whole action
//! ```

use unicode_segmentation::UnicodeSegmentation;

use crate::domain::formatting::{
    BOLD, Colour, Format, NUMBERED_COLOUR, RGB_COLOUR, TOGGLES, is_code, pieces, without_ansi,
};
use crate::domain::mentions::exact;
use crate::protocol::Draft;

/// The most lines of one message. Each of them is longer than its part of the text, and every client gets it.
pub(super) const LINES_MAX: usize = 100;
/// The text after [`LINES_MAX`] lines, if there are more.
pub(super) const REST: &str = "[IRC clients do not get the rest of this message]";
/// The lines that are shown fit into this many bytes of the text, unless it has thousands of empty ones.
const READ_BYTES_MAX: usize = LINES_MAX * 512;
/// The least room in a line, in bytes: more than the codes of any format need. The longest names leave 335.
const ROOM_MIN: usize = 100;
/// Begins and ends a CTCP message, such as an action.
const CTCP: char = '\u{1}';

/// The texts of the lines for `text`, each of at most `room` bytes.
pub(super) fn split(text: &str, is_action: bool, room: usize) -> Vec<String> {
    let text = &*without_ansi(text);
    let text = &*exact::plain(text);
    let wrap = |part: &str| {
        if is_action { Draft::action(part).post().source().to_string() } else { part.into() }
    };
    let room = room.saturating_sub(wrap("").len()).max(ROOM_MIN);
    if text.len() <= room && !text.contains(['\r', '\n']) {
        // It may be a CTCP message of its own, which clients have to get as it is.
        return if text.is_empty() { Vec::new() } else { vec![wrap(text)] };
    }
    let (text, unread) = text.split_at(text.floor_char_boundary(READ_BYTES_MAX));
    // No part may become a CTCP message, or end one early.
    let text = text.replace([CTCP, '\0'], "");
    let (mut lines, mut format) = (Vec::new(), Format::default());
    for mut rest in text.split(['\r', '\n']) {
        while !rest.is_empty() && lines.len() <= LINES_MAX {
            let mut line = codes(format, rest);
            let (end, after) = end_of_line(rest, format, room - line.len());
            line.push_str(&rest[..end]);
            (rest, format) = (&rest[end..], after);
            if pieces(&line).next().is_some() {
                lines.push(wrap(&line));
            }
        }
    }
    if lines.len() > LINES_MAX || !unread.is_empty() {
        lines.truncate(LINES_MAX);
        lines.push(REST.into());
    }
    lines
}

/// Where a line of at most `room` bytes ends in `text`, which begins in `format`, and the format there. It ends behind a space if it
/// can, and never within a code.
fn end_of_line(text: &str, mut format: Format, room: usize) -> (usize, Format) {
    let (mut end, mut after_space) = (0, None);
    while end < text.len() {
        let (rest, mut next) = (&text[end..], format);
        if let Some(behind) = next.take_code(rest) {
            if text.len() - behind.len() > room {
                return after_space.unwrap_or((end, format));
            }
            (end, format) = (text.len() - behind.len(), next);
            continue;
        }
        let fitting = &rest[..rest.floor_char_boundary(room - end)];
        let piece = fitting.split(is_code).next().unwrap_or_default();
        after_space = piece.rfind(' ').map(|at| (end + at + 1, format)).or(after_space);
        if rest[piece.len()..].starts_with(|c| !is_code(c)) {
            return after_space.unwrap_or_else(|| {
                // A letter stays with its accents, and an emoji whole, unless it alone is longer than a line.
                let starts = rest.grapheme_indices(true).map(|(at, _)| at);
                let whole = starts.take_while(|at| *at <= piece.len()).last().unwrap_or(0);
                (if end + whole == 0 { piece.len() } else { end + whole }, format)
            });
        }
        end += piece.len();
    }
    (end, format)
}

/// The codes that set `format` at the beginning of a line, in front of `text`.
fn codes(format: Format, text: &str) -> String {
    let written = |colour| match colour {
        Colour::Numbered(number) => (NUMBERED_COLOUR, format!("{number:02}")),
        Colour::Rgb(rgb) => (RGB_COLOUR, format!("{rgb:06X}")),
    };
    let (code, foreground) = written(format.foreground);
    let mut codes = match written(format.background) {
        _ if (format.foreground, format.background) == Default::default() => String::new(),
        // A comma would be read as a part of the code.
        _ if format.background == Colour::default() && text.starts_with(',') => {
            format!("{code}{foreground}{BOLD}{BOLD}")
        }
        _ if format.background == Colour::default() => format!("{code}{foreground}"),
        (same, background) if same == code => format!("{code}{foreground},{background}"),
        // No code sets the background alone.
        (other, background) => {
            format!("{other}{background},{background}{code}{foreground}{BOLD}{BOLD}")
        }
    };
    codes.extend(TOGGLES.into_iter().filter(|toggle| format.has(*toggle)));
    codes
}

#[cfg(test)]
mod tests;
