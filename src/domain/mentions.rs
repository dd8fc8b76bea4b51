//! Finds the names that a text mentions.
//!
//! ```text
//!   thanks, @Bob!  _@carol_        bob, carol_, carol: whichever has an account
//!   anna@example.org  `@bob`  https://example.org/@bob        nobody
//! ```

#[cfg(feature = "replicated-log")]
pub(crate) mod old;

use std::cell::RefCell;

use super::formatting::unformatted;
use super::ids::Name;
use super::markup::atoms_with;

/// Mentions the accounts that follow the room.
pub const CHANNEL: &str = "channel";
/// Mentions the accounts that are in the room now.
pub const HERE: &str = "here";

/// Only this many bytes of a text are looked at.
const TEXT_BYTES_MAX: usize = 64 * 1024;
/// The most names of a text.
const NAMES_MAX: usize = 200;

/// The names after an `@` in `text`, each once, in small letters. The caller knows which of them have an account.
pub fn mentions(text: &str) -> Vec<String> {
    find(text, |name| (Name::is_valid(name), false), |_| None)
}

/// The names in `text` that are [`CHANNEL`], [`HERE`], or of which `is_known` says so. Each `@` means at most one.
#[cfg(any(test, feature = "replicated-log"))]
pub(crate) fn known_mentions(text: &str, is_known: impl Fn(&str) -> bool) -> Vec<String> {
    shown_mentions(text, is_known, |_| None)
}

/// The bytes of the display name that a text begins with, and its user unless several have it.
type Shown<'a> = Option<(usize, Option<&'a String>)>;

/// The user names that `text` mentions, also by the display names that `shown` finds after an `@`.
pub(crate) fn shown_mentions<'a>(
    text: &str,
    is_known: impl Fn(&str) -> bool,
    shown: impl Fn(&str) -> Shown<'a>,
) -> Vec<String> {
    find(text, |name| [[CHANNEL, HERE].contains(&name) || is_known(name); 2].into(), shown)
}

/// `judge` tells whether a name counts, and whether it rules out a shorter one after the same `@`.
fn find<'a>(
    text: &str,
    judge: impl Fn(&str) -> (bool, bool),
    shown: impl Fn(&str) -> Shown<'a>,
) -> Vec<String> {
    let names = RefCell::new(Vec::<String>::new());
    let add = |name: &str| {
        let mut names = names.borrow_mut();
        if names.len() < NAMES_MAX && !names.iter().any(|it| it == name) {
            names.push(name.into());
        }
    };
    let text = &text[..text.floor_char_boundary(TEXT_BYTES_MAX)];
    if text.contains('@') || text.contains('＠') {
        let is_known = |name: &str| {
            let (counts, is_final) = judge(name);
            counts.then(|| add(name));
            is_final
        };
        atoms_with(&unformatted(text), is_known, |rest| {
            let (bytes, user) = shown(rest)?;
            user.into_iter().for_each(|user| add(user));
            Some(bytes)
        });
    }
    names.into_inner()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_a_mention_and_an_address_or_code_is_none() {
        let table = [
            ("thanks, @Bob! (@carol) @bob.", "bob carol"),
            ("你好@li-lei，**@here**", "li-lei here"),
            ("_@bob_", "bob_ bob"),
            ("anna@example.org josé@example.org root@localhost @bob@social.example", ""),
            ("https://example.org/@bob https://example.org/?to=@bob", ""),
            ("`@bob` ```\n@carol ` \n``` @dave", "dave"),
            ("a ` b @bob", "bob"),
            ("@ @1 @@", ""),
        ];
        for (text, names) in table {
            assert_eq!(mentions(text).join(" "), names, "{text}");
            assert_eq!(old::mentions(text).join(" "), names, "{text}");
        }
    }

    #[test]
    fn the_server_finds_the_mentions_that_the_page_shows() {
        for (text, names) in crate::domain::markup::cases::<(String, String)>("mentions") {
            let found = known_mentions(&text, |name| ["ann", "bob", "x", "x_"].contains(&name));
            assert_eq!(found.join(" "), names, "{text}");
        }
    }

    proptest::proptest! {
        #[test]
        fn each_mention_is_a_name_of_the_text(text in "[@`a-cA_ .:/é-]{0,40}") {
            for name in mentions(&text) {
                assert!(Name::is_valid(&name) && text.to_lowercase().contains(&format!("@{name}")));
            }
        }
    }
}
