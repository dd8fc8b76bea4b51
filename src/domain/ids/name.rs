//! Names of users and rooms.

use std::borrow::Borrow;
use std::fmt;
use std::ops::Deref;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize};

/// Longest name of a user or a room, in characters.
const NAME_CHARS_MAX: usize = 32;

/// The grammar, for error messages.
const GRAMMAR: &str = "a name has 1 to 32 of the characters a-z 0-9 - _ and begins with a letter";

/// The name of a user or a room: 1 to 32 characters of `a-z 0-9 - _`, the first one a letter.
///
/// Such a name is valid in IRC, URLs and file names, and no two names look alike. Input may have capital letters; parsing makes them small,
/// so all other code compares bytes.
///
/// ```
/// use roundtable::domain::ids::Name;
/// assert_eq!("Lobby".parse::<Name>().unwrap().as_str(), "lobby");
/// let fault = "Bob Smith".parse::<Name>().unwrap_err().to_string();
/// assert!(fault.ends_with("such as bob-smith"), "{fault}");
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(transparent)]
pub struct Name(Box<str>);

/// Why a text is not a valid [`Name`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}; {GRAMMAR}, such as {suggestion}")]
pub struct NameFault {
    reason: String,
    /// A name that resembles the text.
    suggestion: Name,
}

impl Name {
    /// Whether `text` is a valid name as it is, in small letters.
    pub(crate) fn is_valid(text: &str) -> bool {
        let (letter, others) = (|c: &u8| c.is_ascii_lowercase(), text.as_bytes());
        let is_usual = |c: &u8| matches!(c, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
        others.first().is_some_and(letter)
            && others.len() <= NAME_CHARS_MAX
            && others.iter().all(is_usual)
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Derives a name from `text`, which may be anything. Different texts may give the same name.
    pub(crate) fn resembling(text: &str) -> Self {
        Self(resembling(text, NAME_CHARS_MAX).into())
    }

    /// The name that replaces `old`, which an earlier version accepted as the name of a user or a room.
    ///
    /// This is a pure function, so that all servers get the same name. A text that differs from a valid name only in its case becomes that
    /// name. Any other text keeps its valid characters, and gets a checksum that distinguishes it from similar texts.
    ///
    /// ```
    /// use roundtable::domain::ids::Name;
    /// assert_eq!(Name::of_old("Lobby").as_str(), "lobby");
    /// assert_eq!(Name::of_old("Bob Smith").as_str(), "bob-smith-fde0ea30");
    /// ```
    pub fn of_old(old: &str) -> Self {
        old.parse().unwrap_or_else(|_| Self::with_checksum(old))
    }

    /// Like [`of_old`](Self::of_old), but always with the checksum: `Ops` stays apart from `ops`.
    pub(crate) fn with_checksum(old: &str) -> Self {
        let sum = format!("-{:08x}", crc32fast::hash(old.as_bytes()));
        Self((resembling(old, NAME_CHARS_MAX - sum.len()) + &sum).into())
    }
}

/// The valid characters of `text` in small letters, at most `chars_max`, with hyphens in place of the others.
fn resembling(text: &str, chars_max: usize) -> String {
    let is_usable = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let parts = text.split(|c| !is_usable(c)).filter(|part| !part.is_empty());
    let name = parts.collect::<Vec<_>>().join("-").to_ascii_lowercase();
    let name =
        if name.starts_with(|c: char| c.is_ascii_lowercase()) { name } else { format!("n{name}") };
    name[..name.len().min(chars_max)].trim_end_matches('-').into()
}

impl FromStr for Name {
    type Err = NameFault;

    fn from_str(text: &str) -> Result<Self, NameFault> {
        let small = text.to_ascii_lowercase();
        if Self::is_valid(&small) {
            return Ok(Self(small.into()));
        }
        let is_unusable = |c: &char| !(c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
        let reason = match (text.chars().find(is_unusable), text.chars().count()) {
            (_, 0) => "is empty".into(),
            (Some(c), _) => format!("has the character {c:?}"),
            (None, chars) if chars > NAME_CHARS_MAX => format!("has {chars} characters"),
            (None, _) => "does not begin with a letter".into(),
        };
        Err(NameFault { reason, suggestion: Self::resembling(text) })
    }
}

/// Refuses an invalid name; capital letters become small.
impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(|fault| serde::de::Error::custom(format!("the name {fault}")))
    }
}

impl Deref for Name {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

/// Lets a map of names be searched with a `&str`. Both compare by bytes.
impl Borrow<str> for Name {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl From<Name> for String {
    fn from(name: Name) -> Self {
        name.0.into()
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_name_is_refused_with_the_reason_and_a_valid_form() {
        let table = [
            ("", "is empty; ", "n"),
            ("alice\u{200b}", "has the character '\\u{200b}'; ", "alice"),
            ("\u{430}lice", "has the character '\u{430}'; ", "lice"),
            ("alice: yes, I agree", "has the character ':'; ", "alice-yes-i-agree"),
            ("2nd", "does not begin with a letter; ", "n2nd"),
            ("-", "does not begin with a letter; ", "n"),
            ("漢字", "has the character '漢'; ", "n"),
            (&"a".repeat(33), "has 33 characters; ", &"a".repeat(32)),
        ];
        for (text, reason, suggestion) in table {
            let fault = text.parse::<Name>().unwrap_err().to_string();
            assert!(fault.starts_with(reason), "{fault}");
            assert!(fault.ends_with(&format!(", such as {suggestion}")), "{fault}");
            assert!(Name::is_valid(suggestion));
        }
    }

    #[test]
    fn serde_refuses_what_is_no_name() {
        assert_eq!(serde_json::from_str::<Name>(r#""Bob""#).unwrap(), "bob".parse().unwrap());
        assert!(serde_json::from_str::<Name>(r#""bob smith""#).is_err());
    }

    proptest! {
        #[test]
        fn whatever_is_made_of_a_text_is_a_name(text in ".{0,80}|[A-Za-z0-9_. -]{0,80}") {
            for name in [Name::resembling(&text), Name::of_old(&text)] {
                prop_assert!(Name::is_valid(&name), "{name}");
                prop_assert_eq!(Name::of_old(&name), name.clone());
                prop_assert_eq!(name.to_ascii_uppercase().parse(), Ok(name));
            }
            prop_assert_eq!(text.parse::<Name>().is_ok(), Name::is_valid(&text.to_ascii_lowercase()));
        }
    }
}
