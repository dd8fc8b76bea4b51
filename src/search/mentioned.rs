//! Finds a mention by the name that readers see: `@u4711` is shown as `@Chloé Martin`.
//!
//! The index has only the stored text. A query also asks for the user names of the people whom its words fit, so a new display name
//! counts at once.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::words::{Word, words};
use crate::domain::UserId;
use crate::domain::markup::{AtomKind, atoms_with};
use crate::domain::mentions::TEXT_BYTES_MAX;
use crate::domain::shown_names::ShownNames;
use crate::domain::spelling::spellings;
use crate::protocol::Post;

/// The most people of a query. The index reads a list of messages for each.
const PEOPLE_MAX: usize = 100;

/// The people whose display names have a word of a query.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Mentioned {
    /// The words of each one's display name, by user name.
    shown: BTreeMap<UserId, Vec<Word>>,
    /// The display names that begin like one of these user names: `@max Power` may mean somebody else than `max`.
    rivals: ShownNames,
}

/// The words of `name` in its other spellings, such as `mueller` for `Müller`.
fn other_spellings(name: &str) -> impl Iterator<Item = Vec<Word>> {
    let [short, doubled, plain] = spellings(name);
    [short, doubled].into_iter().filter(move |other| *other != plain).map(|other| words(&other))
}

impl Mentioned {
    /// Those of `people`, each a user name and a display name, whose words have the highest `score` above 0. `people_with`
    /// finds further people by the beginning of a word.
    pub(super) fn among(
        people: &[(UserId, String)],
        score: impl Fn(&Word) -> usize,
        people_with: impl Fn(&[&str]) -> Vec<(UserId, String)>,
    ) -> Self {
        let names: Vec<_> = people.iter().map(|(_, name)| words(name)).collect();
        let score_of = |name: &[Word]| name.iter().map(&score).sum::<usize>();
        let fitting = people.iter().zip(&names).filter_map(|((user, name), plain)| {
            let name = if score_of(plain) > 0 {
                plain.clone()
            } else {
                other_spellings(name).find(|other| score_of(other) > 0)?
            };
            Some((user.clone(), name))
        });
        let mut best: Vec<_> = fitting.collect();
        best.sort_by_cached_key(|(_, name)| Reverse(score_of(name)));
        let shown: BTreeMap<_, _> = best.into_iter().take(PEOPLE_MAX).collect();
        let starts: BTreeSet<_> =
            shown.keys().filter_map(|user| user.split(['-', '_']).next()).collect();
        let rivals = people_with(&starts.iter().copied().collect::<Vec<_>>());
        let rivals = rivals.iter().filter_map(|(user, name)| {
            starts.contains(&*words(name).first()?.folded).then_some((user, name))
        });
        Self { rivals: ShownNames::of(rivals), shown }
    }

    /// The words of the user name of each person whose display name has a word that `fits`.
    pub(super) fn user_names(
        &self,
        fits: impl Fn(&Word) -> bool,
    ) -> impl Iterator<Item = Vec<String>> {
        let fitting = self.shown.iter().filter(move |(_, name)| name.iter().any(&fits));
        fitting.map(|(user, _)| words(user).into_iter().map(|word| word.folded).collect())
    }

    /// The `stored` words of `content`, with display names in place of these people's mentions. Each word of such a name has the span
    /// of the user name. Empty if `content` mentions none of them.
    pub(super) fn shown_words(&self, post: &Post, stored: &[Word]) -> Vec<Word> {
        let (mut shown, mut rest) = (Vec::new(), stored);
        for (span, name) in self.mentions_in(post) {
            shown.extend(rest.iter().take_while(|word| word.span.1 <= span.0).cloned());
            shown.extend(name.iter().map(|word| word.moved_to(span)));
            rest = &rest[rest.partition_point(|word| word.span.0 < span.1)..];
        }
        if !shown.is_empty() {
            shown.extend_from_slice(rest);
        }
        shown
    }

    /// The span of each mentioned user name in code points, with the words of the display name.
    fn mentions_in(&self, post: &Post) -> Vec<((usize, usize), &[Word])> {
        if self.shown.is_empty() {
            return Vec::new();
        }
        let text = post.text();
        let text = &text[..text.floor_char_boundary(TEXT_BYTES_MAX)];
        let is_user = |name: &str| self.shown.contains_key(name);
        let atoms =
            atoms_with(text, is_user, |rest| self.rivals.leading(rest, is_user).map(str::len));

        let (mut bytes, mut points) = (0, post.prefix().chars().count());
        let mentions = atoms.iter().filter(|atom| atom.kind == AtomKind::Name).filter_map(|atom| {
            let user = text[atom.whole.clone()].trim_start_matches(|c: char| !c.is_alphanumeric());
            let name = self.shown.get(&*user.to_ascii_lowercase())?;
            points += text[bytes..atom.whole.end].chars().count();
            bytes = atom.whole.end;
            Some(((points - user.chars().count(), points), &name[..]))
        });
        mentions.collect()
    }
}
