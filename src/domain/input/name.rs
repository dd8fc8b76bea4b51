//! Names of users, rooms, servers and clusters.
//!
//! Version 0.1 accepted nearly any text as a name. Such a name is converted as its stored form is, so that it reaches the same data.

use std::str::FromStr;

use unicode_normalization::UnicodeNormalization as _;

use super::trim;
use crate::domain::checked::Fault;
use crate::domain::ids::{Name, NameFault, name_fault, renewed_id};

/// Marks a name as the id of a room, so that no title can stand for it: `id:sales`.
pub(crate) const ID_MARK: &str = "id:";

/// The name of a user who may exist: `Alice`, `@alice`, or one of version 0.1.
pub(crate) fn user(text: &str) -> Result<Name, NameFault> {
    converted(without(text, '@'))
}

/// The name of a new user, which must be valid as it is.
pub(crate) fn new_user(text: &str) -> Result<Name, NameFault> {
    without(text, '@').parse()
}

/// The name of a room: `Lobby`, `#lobby`, `id:lobby`, or one of version 0.1.
pub(crate) fn room(text: &str) -> Result<Name, NameFault> {
    trim(text).strip_prefix(ID_MARK).map_or_else(|| converted(without(text, '#')), str::parse)
}

/// Whether [`user`] or [`room`] makes another name of `text` than people expect.
pub(crate) fn is_converted(text: &str, name: &Name) -> bool {
    !bare(text).eq_ignore_ascii_case(name)
}

fn bare(text: &str) -> &str {
    trim(text).trim_start_matches(ID_MARK).trim_start_matches(['@', '#'])
}

fn without(text: &str, sign: char) -> &str {
    trim(text).strip_prefix(sign).unwrap_or(trim(text))
}

fn converted(text: &str) -> Result<Name, NameFault> {
    let text: String = text.nfc().collect();
    if name_fault(&text).is_none() { Ok(Name::of_old(&text)) } else { text.parse() }
}

/// The name of a cluster or the id of a server, also one of version 0.1.
pub(crate) fn id<T: FromStr<Err = Fault>>(text: &str) -> Result<T, Fault> {
    let text: String = trim(text).nfc().collect();
    text.parse().or_else(|fault| renewed_id(&text).ok_or(fault)?.parse())
}

/// [`id`] for a server. Its id names its data folder, so no version accepts a path or a space.
pub(crate) fn server<T: FromStr<Err = Fault>>(text: &str) -> Result<T, Fault> {
    let text = trim(text);
    let is_plain = |c: char| !c.is_whitespace() && !matches!(c, '/' | '\\');
    if text.chars().all(is_plain) && !text.starts_with('.') { id(text) } else { text.parse() }
}

/// Whether `text` has letters whose reading depends on the language, so that no user name should be proposed for it. 山田 is Yamada in
/// Japanese and Shantian in Chinese. The Arabic, Hebrew and Syriac scripts leave the vowels to the reader.
pub(crate) fn has_uncertain_reading(text: &str) -> bool {
    // The compatible form of a ligature, a radical or a variant is in one of these blocks.
    text.nfkc().any(|letter| {
        matches!(letter,
            '\u{590}'..='\u{77f}' | '\u{860}'..='\u{8ff}' // Hebrew, Arabic, Syriac
            | '\u{2e80}'..='\u{2fdf}' | '\u{3005}'..='\u{3007}' | '\u{3400}'..='\u{9fff}' // Han
            | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3ffff}')
    })
}

/// A readable name for the first of `texts` that has letters or digits in any script.
pub(crate) fn readable(texts: &[&str]) -> Name {
    let mut names = texts.iter().filter_map(|text| {
        let latin = deunicode::deunicode(text).replace('\'', "");
        let is_readable = latin.contains(|c: char| c.is_ascii_alphanumeric());
        is_readable.then(|| latin.parse().unwrap_or_else(|_| Name::resembling(&latin)))
    });
    names.next().unwrap_or_else(|| Name::resembling("unnamed"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::{ClusterName, NodeId};

    #[test]
    fn signs_spaces_and_case_do_not_matter() {
        for text in ["lobby", "#Lobby", " #lobby\r", "id:lobby", "\u{feff}LOBBY\u{200b}"] {
            let name = room(text).unwrap();
            assert!(name.as_str() == "lobby" && !is_converted(text, &name), "{text:?}");
        }
        assert_eq!(user("@Alice ").unwrap().as_str(), "alice");
        assert_eq!(new_user("@Alice ").unwrap().as_str(), "alice");
        assert_eq!(server::<NodeId>(" N1\r").unwrap().as_str(), "N1");
    }

    #[test]
    fn an_old_name_becomes_the_one_that_its_data_has() {
        assert_eq!(user("Bob Smith").unwrap().as_str(), "bob-smith-fde0ea30");
        assert_eq!(room("Team Room").unwrap().as_str(), "team-room-fa3fff63");
        assert!(is_converted("Team Room", &room("Team Room").unwrap()));
        assert_eq!(user("Jose\u{301}"), Ok(Name::of_old("Jos\u{e9}")));
        let stored: NodeId = serde_json::from_str("\"büro1\"").unwrap();
        assert_eq!(server("büro1"), Ok(stored));
        let stored: ClusterName = serde_json::from_str("\"My Team\"").unwrap();
        assert_eq!(id("My Team"), Ok(stored));
    }

    #[test]
    fn the_reading_of_han_and_of_scripts_without_vowels_is_uncertain() {
        for text in ["山田", "Taro 山田", "𠮷", "﨑", "々", "محمد", "ﻣ", "שרה"] {
            assert!(has_uncertain_reading(text), "{text}");
        }
        for text in ["José", "Ольга", "Γιώργος", "김민수", "さくら", "अनिल", "Nguyễn"]
        {
            assert!(!has_uncertain_reading(text), "{text}");
        }
    }

    #[test]
    fn what_no_version_accepted_is_refused() {
        for text in ["", "#", "a\nb", &"a".repeat(65)] {
            assert!(room(text).is_err(), "{text:?}");
        }
        assert!(new_user("Bob Smith").unwrap_err().to_string().ends_with("such as bob-smith"));
        for text in ["", "a/b", "..", "n 1"] {
            assert!(server::<NodeId>(text).is_err(), "{text:?}");
        }
    }
}
