//! Finds the names that a text mentions.
//!
//! ```text
//!   thanks, @Bob!  _@carol_        bob, carol_, carol: whichever has an account
//!   anna@example.org  `@bob`  https://example.org/@bob        nobody
//! ```

pub(crate) mod exact;
pub(crate) mod old;

use std::cell::RefCell;

use super::formatting::unformatted;
use super::ids::Name;
use super::letters::is_letter;
use super::markup::atoms_with;
use crate::domain::UserId;

/// Mentions the accounts that follow the room.
pub(crate) const CHANNEL: &str = "channel";
/// Mentions the accounts that are in the room now.
pub(crate) const HERE: &str = "here";

/// Only this many bytes of a text are looked at.
pub(crate) const TEXT_BYTES_MAX: usize = 64 * 1024;
/// The most names of a text.
const NAMES_MAX: usize = 200;
/// The most characters that are quoted of a word that is no name.
const UNKNOWN_CHARS_MAX: usize = 64;

/// What an `@` in a text means.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mention {
    /// A user, a group, [`CHANNEL`] or [`HERE`].
    Name(UserId),
    /// A display name that several accounts have, as it was typed.
    Shared(String),
    /// A word that is no name, as it was typed.
    Unknown(String),
}

impl Mention {
    /// The name, or the words as they were typed.
    pub(crate) fn text(&self) -> &str {
        match self {
            Self::Name(name) => name,
            Self::Shared(typed) | Self::Unknown(typed) => typed,
        }
    }
}

/// The names after an `@` in `text`, each once, in small letters. The caller knows which of them have an account.
pub fn mentions(text: &str) -> Vec<UserId> {
    names_in(&find(text, |name| (Name::is_valid(name), false), |_| None))
}

/// The names in `text` that are [`CHANNEL`], [`HERE`], or of which `is_known` says so. Each `@` means at most one.
pub(crate) fn known_mentions(text: &str, is_known: impl Fn(&str) -> bool) -> Vec<UserId> {
    shown_mentions(text, is_known, |_| None)
}

/// The bytes of the display name that a text begins with, and its user unless several have it.
pub(crate) type Shown<'a> = Option<(usize, Option<&'a UserId>)>;

/// The user names that `text` mentions, also by the display names that `shown` finds after an `@`.
pub(crate) fn shown_mentions<'a>(
    text: &str,
    is_known: impl Fn(&str) -> bool,
    shown: impl Fn(&str) -> Shown<'a>,
) -> Vec<UserId> {
    names_in(&each_mention(text, is_known, shown))
}

/// What each `@` in `text` means, in order.
pub(crate) fn each_mention<'a>(
    text: &str,
    is_known: impl Fn(&str) -> bool,
    shown: impl Fn(&str) -> Shown<'a>,
) -> Vec<Mention> {
    find(text, |name| [[CHANNEL, HERE].contains(&name) || is_known(name); 2].into(), shown)
}

/// The names of `mentions` that count: each once, and only the first [`NAMES_MAX`].
pub(crate) fn names_in(mentions: &[Mention]) -> Vec<UserId> {
    let mut names = Vec::new();
    for mention in mentions {
        if let Mention::Name(name) = mention
            && names.len() < NAMES_MAX
            && !names.contains(name)
        {
            names.push(name.clone());
        }
    }
    names
}

/// Whether `text` can have a mention at all.
pub(crate) fn has_sign(text: &str) -> bool {
    text.contains('@') || text.contains('＠')
}

/// `judge` tells whether a name counts, and whether it rules out a shorter one after the same `@`.
fn find<'a>(
    text: &str,
    judge: impl Fn(&str) -> (bool, bool),
    shown: impl Fn(&str) -> Shown<'a>,
) -> Vec<Mention> {
    let found = RefCell::new(Vec::new());
    let text = &text[..text.floor_char_boundary(TEXT_BYTES_MAX)];
    if has_sign(text) {
        let is_known = |name: &str| {
            let (counts, is_final) = judge(name);
            if counts {
                // The search for a display name has come first, and has noted this word as unknown.
                let is_this = |last: &mut Mention| matches!(last, Mention::Unknown(word) if begins_with_name(word, name));
                let mut found = found.borrow_mut();
                found.pop_if(is_this);
                found.push(Mention::Name(name.into()));
            }
            is_final
        };
        atoms_with(&unformatted(text), is_known, |rest| {
            let shown = shown(rest);
            found.borrow_mut().push(match shown {
                Some((_, Some(user))) => Mention::Name(user.clone()),
                Some((bytes, None)) => Mention::Shared(rest[..bytes].into()),
                None => Mention::Unknown(first_word(rest)),
            });
            Some(shown?.0)
        });
    }
    found.into_inner()
}

fn begins_with_name(word: &str, name: &str) -> bool {
    word.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name))
}

/// The word that `text` begins with. It includes a dot between letters, as in `anna.berg`.
fn first_word(text: &str) -> String {
    let is_in_word = |c: &char| is_letter(*c) || c.is_numeric() || "-_.".contains(*c);
    let word: String = text.chars().take(UNKNOWN_CHARS_MAX).take_while(is_in_word).collect();
    word.trim_end_matches('.').into()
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

    #[test]
    fn each_sign_has_one_meaning() {
        let text = "@Bob. @anna.berg, _@bob_ @nobody @ｂob `@code` \\@escaped a@b.example";
        let bob = |name: &str| Mention::Name(name.into());
        let unknown = |word: &str| Mention::Unknown(word.into());
        let meant = [bob("bob"), unknown("anna.berg"), bob("bob"), unknown("nobody"), bob("bob")];
        assert_eq!(each_mention(text, |name| name == "bob", |_| None), meant);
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
