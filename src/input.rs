//! Input as people save and type it: one reader for text, and one parser for each kind of value.
//!
//! Stray spaces, letter case and the usual spellings give the same result as clean input. What is ambiguous is refused with the cause.
//! The errors of the parsers continue a sentence that begins with the text.
//!
//! Must not know: the wire. What programs send each other is checked strictly, in [`domain`](crate::domain).

pub(crate) mod address;
pub(crate) mod name;
pub(crate) mod options;
mod quantity;
pub(crate) mod text;

pub use quantity::duration;
pub(crate) use quantity::{Quantity, count, has_unit_m, size};

/// `text` without what nobody sees around it: white space, a byte order mark, a zero-width space.
pub(crate) fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || matches!(c, text::BOM | '\u{200b}'))
}

/// `text` as a word from a fixed list: trimmed, and in small letters.
pub(crate) fn keyword(text: &str) -> String {
    trim(text).to_ascii_lowercase()
}

/// Parses `yes`, `no`, and the other usual words for them.
pub(crate) fn yes_or_no(text: &str) -> Result<bool, String> {
    match keyword(text).as_str() {
        "yes" | "y" | "true" | "t" | "on" | "1" => Ok(true),
        "no" | "n" | "false" | "f" | "off" | "0" => Ok(false),
        _ => Err("is neither yes nor no".into()),
    }
}
