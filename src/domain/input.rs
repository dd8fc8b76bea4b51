//! Input as people save and type it: one parser for each kind of value. [`text`](crate::system::text) reads the files.
//!
//! Stray spaces, letter case and the usual spellings give the same result as clean input. What is ambiguous is refused with the cause.
//! The errors of the parsers continue a sentence that begins with the text.
//!
//! Must not know: the wire. What programs send each other is checked strictly, in [`checked`](super::checked).

pub(crate) mod address;
pub(crate) mod json;
pub(crate) mod language;
pub(crate) mod moment;
pub(crate) mod name;
pub(crate) mod quantity;
pub(crate) mod secret_file;

pub use quantity::duration;
pub(crate) use quantity::{Quantity, count, has_unit_m, size};

/// The byte order mark.
pub(crate) const BOM: char = '\u{feff}';

/// `text` without what nobody sees around it: white space, a byte order mark, a zero-width space.
pub(crate) fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || matches!(c, BOM | '\u{200b}'))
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

#[cfg(test)]
mod tests {
    #[test]
    fn whatever_is_accepted_reads_the_same_in_its_clean_form() {
        let pieces = "0|1|500|99999999999|.|,| |+|-|:|::|[|]|%|/|#|@|=|https://|a|M|m|d|GiB|kB|é|\u{301}|\u{feff}|\u{a0}";
        let pieces: Vec<&str> = pieces.split('|').collect();
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..20_000 {
            let text: String =
                (0..rng.usize(..7)).map(|_| pieces[rng.usize(..pieces.len())]).collect();
            crate::testing::fuzzing::values(text.as_bytes());
        }
    }
}
