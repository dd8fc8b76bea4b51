//! The rules for names and texts, and a source of unique ids.

use std::hash::{BuildHasher, RandomState};

use crate::error::{Error, Result};

/// The longest name of a user, a room or a server.
pub const NAME_BYTES_MAX: usize = 32;
/// The longest id. A client's id is a name with a random suffix.
pub const ID_BYTES_MAX: usize = 64;
/// The longest text of a chat message.
pub const TEXT_BYTES_MAX: usize = 4096;

/// Checks the name of a user, a room or a server.
pub fn check_name(name: &str) -> Result<()> {
    if !name.is_empty() && is_word(name, NAME_BYTES_MAX) {
        return Ok(());
    }
    Err(Error::Invalid(format!("a name must be one word of 1 to {NAME_BYTES_MAX} bytes: {name:?}")))
}

/// Checks an id in a message. It is empty where it does not apply.
pub fn check_id(id: &str) -> Result<()> {
    if is_word(id, ID_BYTES_MAX) {
        return Ok(());
    }
    Err(Error::Invalid(format!("an id must be one word of at most {ID_BYTES_MAX} bytes")))
}

/// Checks what a user wrote. A control character could give orders to the readers' terminals.
pub fn check_text(text: &str) -> Result<()> {
    if text.len() <= TEXT_BYTES_MAX && !text.chars().any(|c| c.is_control() && c != '\t') {
        return Ok(());
    }
    let rule = format!("a text has at most {TEXT_BYTES_MAX} bytes, and no control characters");
    Err(Error::Invalid(rule))
}

fn is_word(word: &str, bytes_max: usize) -> bool {
    word.len() <= bytes_max && !word.chars().any(|c| c.is_whitespace() || c.is_control())
}

/// Twelve random hexadecimal digits. The seed of a hash map is the only randomness in `std`.
pub fn random_id() -> String {
    format!("{:012x}", RandomState::new().hash_one(()) >> 16)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_one_short_word_in_any_script() {
        for name in ["n1", "#rust", "Zoë", "大厅", &"x".repeat(NAME_BYTES_MAX)] {
            assert!(check_name(name).is_ok(), "{name}");
        }
        for name in ["", "two words", "bell\x07", &"x".repeat(NAME_BYTES_MAX + 1)] {
            assert!(check_name(name).is_err(), "{name}");
        }
        assert!(check_name("a b\x07").unwrap_err().to_string().ends_with(r#": "a b\u{7}""#));
    }

    #[test]
    fn a_text_cannot_clear_the_readers_screen() {
        assert!(check_text("tabs\tand 🦀 are fine").is_ok());
        assert!(check_text("\x1b[2J").is_err());
        assert!(check_text(&"x".repeat(TEXT_BYTES_MAX + 1)).is_err());
    }

    #[test]
    fn random_ids_differ() {
        assert_ne!(random_id(), random_id());
    }
}
