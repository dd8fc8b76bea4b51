//! Compares what somebody types with titles and display names.
//!
//! ```text
//!   Anna Berg   anna berg   anna-berg   anna.berg        one key: anna-berg
//! ```
//!
//! The replicated state depends on this. So it asks Unicode only about blocks whose letters are settled, and a change of its rules must
//! begin at one entry on all servers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Included, Unbounded};

use unicode_normalization::char::decompose_canonical;

use super::mentions::{CHANNEL, HERE};
use crate::domain::UserId;

/// The most characters of a display name in a mention.
const MENTION_CHARS_MAX: usize = 64;

/// `text` in small letters, with hyphens between its words. Names with the same key count as the same.
pub(crate) fn key_of(text: &str) -> String {
    let mut key = String::with_capacity(text.len());
    text.chars().for_each(|c| extend_key(&mut key, c));
    key
}

fn extend_key(key: &mut String, c: char) {
    match c {
        ' ' | '.' | '\u{a0}' | '\u{3000}' => key.push('-'),
        '’' => key.push('\''),
        'ς' => key.push('σ'),
        // Latin, Greek, Cyrillic and Armenian.
        '\u{c0}'..='\u{556}' | '\u{1e00}'..='\u{1fff}' => {
            decompose_canonical(c, |part| key.extend(part.to_lowercase()));
        }
        _ => key.push(c.to_ascii_lowercase()),
    }
}

/// Whether a display name in a mention can begin with `c`: roughly, whether it is a letter.
pub(crate) fn is_initial(c: char) -> bool {
    matches!(c, 'a'..='z' | 'A'..='Z' | '\u{c0}'..='\u{1fff}' | '\u{3040}'..='\u{d7ff}')
}

/// Whether `c` is a digit, or a letter of a script that puts spaces between its words.
fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric()
        || matches!(c, '\u{c0}'..='\u{dff}' | '\u{1e00}'..='\u{1fff}') && !"،؛؟।".contains(c)
}

/// Whether a name can end before `rest`, which then does not continue a word or an address.
fn is_apart(rest: &str) -> bool {
    !rest.strip_prefix(['-', '_', '.', '@']).unwrap_or(rest).starts_with(is_in_word)
}

/// An index of display names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ShownNames {
    /// The user names for each [key](key_of).
    users: BTreeMap<String, BTreeSet<UserId>>,
    /// The key for each user name.
    keys: BTreeMap<UserId, String>,
}

impl ShownNames {
    /// The index of `people`, each a user name with its display name.
    pub(crate) fn of<'a>(people: impl IntoIterator<Item = (&'a UserId, &'a String)>) -> Self {
        let mut all = Self::default();
        people.into_iter().for_each(|(user, shown)| all.set(user, shown));
        all
    }

    /// Notes the display name of `user`. It is empty if there is none.
    pub(crate) fn set(&mut self, user: &str, shown: &str) {
        if let Some(former) = self.keys.remove(user)
            && self.users.get_mut(&former).is_some_and(|it| it.remove(user) && it.is_empty())
        {
            self.users.remove(&former);
        }
        if !shown.is_empty() {
            self.users.entry(key_of(shown)).or_default().insert(user.into());
            self.keys.insert(user.into(), key_of(shown));
        }
    }

    /// The users who are shown as `name`.
    pub(crate) fn bearers(&self, name: &str) -> impl Iterator<Item = &UserId> + use<'_> {
        self.users.get(&key_of(name)).into_iter().flatten()
    }

    /// The users with `word` in their display name, such as a first name. Accents do not count. If nobody has it, other spellings count.
    pub(crate) fn with_word(&self, word: &str, is_known: impl Fn(&str) -> bool) -> Vec<&UserId> {
        use super::spelling::{folded, spellings};
        let wanted = folded(&key_of(word));
        // A Japanese or Chinese name is mostly typed without its space.
        let is_whole = |key: &String| !wanted.is_ascii() && key.replace('-', "") == wanted;
        let has_word = |key: &String| key.split('-').any(|part| part == wanted) || is_whole(key);
        let users = |fits: &dyn Fn(&str) -> bool| -> Vec<&UserId> {
            let fitting = self.users.iter().filter(|(key, _)| fits(key));
            fitting.flat_map(|(_, users)| users).filter(|user| is_known(user)).collect()
        };
        let same = users(&|key| has_word(&folded(key)));
        if same.is_empty() { users(&|key| spellings(key).iter().any(has_word)) } else { same }
    }

    /// The longest display name that `text` begins with. `None` if a name that `is_user` says as much: that always means its account.
    pub(crate) fn leading<'a>(
        &self,
        text: &'a str,
        is_user: impl Fn(&str) -> bool,
    ) -> Option<&'a str> {
        self.leading_among(text, is_user, |_| true)
    }

    /// The same among the display names of the users who `are_known`.
    pub(crate) fn leading_among<'a>(
        &self,
        text: &'a str,
        is_user: impl Fn(&str) -> bool,
        are_known: impl Fn(&str) -> bool,
    ) -> Option<&'a str> {
        let (mut key, mut longest) = (String::new(), None);
        for (at, c) in text.char_indices().take(MENTION_CHARS_MAX) {
            extend_key(&mut key, c);
            let next = self.users.range::<str, _>((Included(&*key), Unbounded)).next();
            let Some((known, users)) = next.filter(|it| it.0.starts_with(&key)) else { break };
            let (name, rest) = text.split_at(at + c.len_utf8());
            if *known == key && is_apart(rest) && users.iter().any(|user| are_known(user)) {
                longest = Some(name);
            }
        }
        let longest = longest?;
        let word = text.split(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c)).next()?;
        let wins = |word: &str| {
            let (name, more) = (word.to_ascii_lowercase(), longest.get(word.len()..).unwrap_or(""));
            [CHANNEL, HERE].contains(&&*name)
                || is_user(&name) && !more.contains(|c| is_initial(c) || is_in_word(c))
        };
        (!wins(word) && !wins(word.trim_end_matches(['-', '_']))).then_some(longest)
    }
}

/// Checks what must hold for any `text`, whose first line is also a display name.
#[cfg(any(test, fuzzing))]
pub(crate) fn check(text: &str) {
    let (user, shown) = (UserId::from("ann"), text.lines().next().unwrap_or_default().to_string());
    let names = ShownNames::of([(&user, &shown)]);
    let found = super::mentions::shown_mentions(
        &format!("@{text}"),
        |_| false,
        |rest| names.leading(rest, |_| false).map(|it| (it.len(), names.bearers(it).next())),
    );
    assert!(found.iter().all(|it| ["ann", CHANNEL, HERE].contains(&&**it)), "{found:?}");
    assert!(names.leading(text, |_| false).is_none_or(|it| names.bearers(it).eq([&user])));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_name_counts_and_takes_no_user_name() {
        let shown = "Anna|Anna Berg|Anna Berg-Lund|Chloé Martin|Иван|李雷|Kim|anna,|here we go";
        let mut names = ShownNames::default();
        shown.split('|').for_each(|it| names.set(it, it));
        for (text, name) in [
            ("Anna Berg, please", "Anna Berg"),
            ("anna.berg.", "anna.berg"),
            ("Anna Berg-Lund_", "Anna Berg-Lund"),
            ("CHLOE\u{301} martin's", "CHLOE\u{301} martin"),
            ("иван!", "иван"),
            ("李雷请看", "李雷"),
            ("kim", "kim"),
            ("Anna Bergman", ""),
            ("Anna. Berg", ""),
            ("anna, look", ""),
            ("anna_", ""),
            ("Иванов", ""),
            ("kim-2", ""),
            ("kim.example.org", ""),
            ("here we go", ""),
        ] {
            assert_eq!(names.leading(text, |it| it == "anna").unwrap_or(""), name, "{text}");
        }
    }

    #[test]
    fn an_index_that_was_changed_equals_a_new_one() {
        let mut names = ShownNames::default();
        for (user, shown) in [("a", "Ann"), ("b", "ann"), ("a", "Kim"), ("b", "")] {
            names.set(user, shown);
        }
        assert_eq!(names, ShownNames::of([(&"a".into(), &"Kim".into())]));
    }

    proptest::proptest! {
        #[test]
        fn any_text_can_be_read(text in "[@`aAéİ李_ .\\\\\n-]{0,20}") {
            check(&text);
        }
    }
}
