//! Exact mentions: a user name that no display name can take away.
//!
//! If a person types `@max power supply failed`, that mentions Max Power, if somebody has that display name. A client that means the account `max` ends the name
//! with a narrow space. No display name has one, because its white space is stored as plain spaces. So all versions since 0.5 find the
//! same account, and show a readable text.
//!
//! The leader [replaces](with_user_names) display names by exact mentions, because a display name can pass to somebody else.
//! It [removes](without_marks) the marks unless they change whom the message mentions. The protocol, the HTTP API and JSON output carry the
//! remaining marks, because released programs send such a text back. Everything else hands out the [`plain`] text.

use std::borrow::Cow;

use super::{NAMES_MAX, Shown, TEXT_BYTES_MAX};
use crate::domain::markup::{AtomKind, atoms, atoms_with};

/// Ends a user name, and stands for nothing: a hair space.
pub(crate) const END: char = '\u{200a}';
/// Ends a user name, and stands for a space: a four-per-em space.
pub(crate) const SPACE: char = '\u{2005}';

/// Whether a typed user name can have `c`.
pub(crate) fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_".contains(c)
}

/// Whether `text` is an `@` and a word that can be a user name.
pub(crate) fn is_mention_of_name(text: &str) -> bool {
    text.strip_prefix('@').is_some_and(|name| !name.is_empty() && name.chars().all(is_in_name))
}

/// `text` without the marks that end its mentions. `None` if it has none.
pub(crate) fn without_marks(text: &str) -> Option<String> {
    if text.is_ascii() || !text.contains([END, SPACE]) {
        return None;
    }
    let mut plain = String::with_capacity(text.len());
    let mut is_mark = false;
    for part in text.split_inclusive([END, SPACE]) {
        let before = part.strip_suffix([END, SPACE]);
        // Version 0.6 has marked a fetched mention a second time.
        let before = before.filter(|before| {
            before.trim_end_matches(is_in_name).ends_with(['@', '＠'])
                || is_mark && before.is_empty()
        });
        is_mark = before.is_some();
        match before {
            Some(before) => plain.extend([before, if part.ends_with(SPACE) { " " } else { "" }]),
            None => plain.push_str(part),
        }
    }
    (plain != text).then_some(plain)
}

/// `text` as people get it.
pub(crate) fn plain(text: &str) -> Cow<'_, str> {
    without_marks(text).map_or(text.into(), Cow::Owned)
}

/// `text` in which each mention of a name that `is_known` is exact.
pub(crate) fn with_marks(text: &str, is_known: impl Fn(&str) -> bool) -> String {
    let (mut marked, mut done) = (String::with_capacity(text.len()), 0);
    for atom in atoms(text, &is_known) {
        // A user name has no capital, so `@Max Power` beside `@max` stays a display name.
        let typed = text[atom.whole.clone()].trim_start_matches(['@', '＠']);
        let is_marked = text[atom.whole.end..].starts_with([END, SPACE]);
        if atom.kind == AtomKind::Name && is_known(typed) && !is_marked {
            marked.push_str(&text[done..atom.whole.end]);
            marked.push(END);
            done = atom.whole.end;
        }
    }
    marked + &text[done..]
}

/// `text` with an exact mention in place of each display name that `shown` finds one user for. `None` if there is no such name.
pub(crate) fn with_user_names<'a>(
    text: &str,
    is_known: impl Fn(&str) -> bool,
    shown: impl Fn(&str) -> Shown<'a>,
) -> Option<String> {
    let (read, mut found) = (&text[..text.floor_char_boundary(TEXT_BYTES_MAX)], Vec::new());
    atoms_with(read, is_known, |rest| {
        let (bytes, user) = shown(rest)?;
        found.extend(read.substr_range(&rest[..bytes]).zip(user));
        Some(bytes)
    });
    let (mut exact, mut done) = (String::new(), 0);
    for (name, user) in found.into_iter().take(NAMES_MAX) {
        exact.extend([&text[done..name.start], user]);
        exact.push(END);
        done = name.end;
    }
    (done > 0).then(|| exact + &text[done..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listed_name_leaves_a_display_name_alone() {
        let names = |name: &str| name == "max";
        assert_eq!(with_marks("@max, ask @Max Power", names), "@max\u{200a}, ask @Max Power");
        assert_eq!(with_marks("@Max Power, `@max`", names), "@Max Power, `@max`");
    }

    #[test]
    fn only_the_marks_of_mentions_are_removed() {
        let marked = "@max\u{2005}power, @bob\u{200a}'s 5\u{2005}kW";
        assert_eq!(without_marks(marked).unwrap(), "@max power, @bob's 5\u{2005}kW");
        assert_eq!(without_marks("5\u{2005}kW @max"), None);
        assert_eq!(plain("＠max\u{200a}\u{2005}power"), "＠max power");
    }
}
