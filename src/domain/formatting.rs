//! The codes with which IRC clients format a text: <https://modern.ircdocs.horse/formatting>.
//!
//! ```text
//!   02 bold   1D italic   1F underline   1E struck out   11 monospace   16 reversed     each on, and then off
//!   03 [fg[,bg]]   colours by numbers of one or two digits; 99 or no number: the default
//!   04 [fg[,bg]]   colours by six hexadecimal digits
//!   0F             everything off
//! ```
//!
//! The codes stay in the stored text. Whatever shows a text applies them, or leaves them out.

use std::borrow::Cow;

pub(crate) const BOLD: char = '\u{2}';
pub(crate) const ITALIC: char = '\u{1d}';
pub(crate) const UNDERLINE: char = '\u{1f}';
pub(crate) const STRUCK_OUT: char = '\u{1e}';
/// The codes that turn something on, and then off.
pub(crate) const TOGGLES: [char; 6] = [BOLD, ITALIC, UNDERLINE, STRUCK_OUT, '\u{11}', '\u{16}'];
pub(crate) const NUMBERED_COLOUR: char = '\u{3}';
pub(crate) const RGB_COLOUR: char = '\u{4}';
const RESET: char = '\u{f}';
/// The number of the reader's own colour.
pub(crate) const DEFAULT_COLOUR: u8 = 99;

/// The colour of a text or its background.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Colour {
    Numbered(u8),
    Rgb(u32),
}

impl Default for Colour {
    fn default() -> Self {
        Self::Numbered(DEFAULT_COLOUR)
    }
}

/// How a piece of a text looks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Format {
    /// Which of [`TOGGLES`] are on.
    toggles: [bool; TOGGLES.len()],
    pub(crate) foreground: Colour,
    pub(crate) background: Colour,
}

impl Format {
    /// Whether `toggle`, one of [`TOGGLES`], is on.
    pub(crate) fn has(self, toggle: char) -> bool {
        TOGGLES.into_iter().zip(self.toggles).any(|known| known == (toggle, true))
    }

    /// Applies the code at the beginning of `text`. Returns the text behind it, or `None` if there is no code.
    pub(crate) fn take_code<'a>(&mut self, text: &'a str) -> Option<&'a str> {
        let code = text.chars().next().filter(|code| is_code(*code))?;
        let mut rest = &text[1..];
        if let Some(at) = TOGGLES.iter().position(|toggle| *toggle == code) {
            self.toggles[at] ^= true;
        } else if code == RESET {
            *self = Self::default();
        } else if let Some(foreground) = colour(code, rest) {
            (self.foreground, rest) = foreground;
            if let Some(background) = rest.strip_prefix(',').and_then(|rest| colour(code, rest)) {
                (self.background, rest) = background;
            }
        } else {
            (self.foreground, self.background) = Default::default();
        }
        Some(rest)
    }
}

/// Whether a code begins with `c`.
pub(crate) fn is_code(c: char) -> bool {
    c < ' ' && (TOGGLES.contains(&c) || [NUMBERED_COLOUR, RGB_COLOUR, RESET].contains(&c))
}

/// The colour at the beginning of `text`, written as `code` needs it, and the text behind it.
fn colour(code: char, text: &str) -> Option<(Colour, &str)> {
    if code == NUMBERED_COLOUR {
        let (digits, rest) =
            text.split_at(text.bytes().take(2).take_while(u8::is_ascii_digit).count());
        return Some((Colour::Numbered(digits.parse().ok()?), rest));
    }
    let is_hex = |digits: &&str| digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    let digits = text.get(..6).filter(is_hex)?;
    Some((Colour::Rgb(u32::from_str_radix(digits, 16).ok()?), &text[6..]))
}

/// The pieces of `text` between its codes, each with its format. None is empty.
pub(crate) fn pieces(mut text: &str) -> impl Iterator<Item = (Format, &str)> {
    let mut format = Format::default();
    std::iter::from_fn(move || {
        while let Some(rest) = format.take_code(text) {
            text = rest;
        }
        let piece;
        (piece, text) = text.split_at(text.find(is_code).unwrap_or(text.len()));
        (!piece.is_empty()).then_some((format, piece))
    })
}

/// `text` without its codes, and [without those of terminals](without_ansi).
pub(crate) fn unformatted(text: &str) -> Cow<'_, str> {
    let text = without_ansi(text);
    // Most texts have no control character, and the minimum is found many bytes at a time.
    if text.bytes().fold(u8::MAX, u8::min) < b' ' && text.contains(is_code) {
        pieces(&text).map(|(_, piece)| piece).collect()
    } else {
        text
    }
}

/// What follows the code of a terminal that `text` begins with: a style, or the "clear the rest of the line" that tools add to it.
pub(crate) fn after_ansi(text: &str) -> Option<&str> {
    let rest = text.strip_prefix("\x1b[")?;
    let style = rest.trim_start_matches(|c| matches!(c, '0'..=';')).strip_prefix('m');
    style.or_else(|| rest.trim_start_matches('0').strip_prefix('K'))
}

/// `text` without the colours that the output of a program has.
pub(crate) fn without_ansi(text: &str) -> Cow<'_, str> {
    let (mut plain, mut done) = (String::new(), 0);
    for (at, _) in text.match_indices('\x1b') {
        if let Some(rest) = after_ansi(&text[at..]) {
            plain.push_str(&text[done..at]);
            done = text.len() - rest.len();
        }
    }
    if done == 0 { text.into() } else { (plain + &text[done..]).into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_takes_its_digits_and_no_others() {
        let table = [
            ("\x0303build\x0f \x02passed\x02: \x03047\x03 warnings", "build passed: 7 warnings"),
            ("5\x0313,8,6\x03,7,8", "5,6,7,8"),
            ("\x034, and \x034,123", ", and 3"),
            ("\x04ff0000,00FF00red \x04+12345 \x04abcdeé", "red +12345 abcdeé"),
            ("\x1d\x1f\x1e\x11\x16\x03", ""),
            ("\x1b[01;31m\x1b[KFAILED\x1b[m \x1b[2J", "FAILED \x1b[2J"),
            ("a\tb\n\x1b", "a\tb\n\x1b"),
        ];
        for (text, plain) in table {
            assert_eq!(unformatted(text), plain, "{text:?}");
        }
    }

    #[test]
    fn a_format_lasts_until_it_is_changed() {
        let found: Vec<_> = pieces("a\x02\x034,12b\x0400ff00c\x03d\x035\x0fe")
            .map(|(it, piece)| (piece, it.has(BOLD), it.foreground, it.background))
            .collect();
        let (none, blue) = (Colour::default(), Colour::Numbered(12));
        let expected = [
            ("a", false, none, none),
            ("b", true, Colour::Numbered(4), blue),
            ("c", true, Colour::Rgb(0xff00), blue),
            ("d", true, none, none),
            ("e", false, none, none),
        ];
        assert_eq!(found, expected);
    }
}
