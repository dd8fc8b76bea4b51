//! One phrase of a query: which words match it, and how the index is asked for it.

use std::collections::BTreeMap;

use super::mentioned::Mentioned;
use super::words::Word;

/// How many words the index repeats after a tail, so that `4.2.7` finds `v4.2.7`.
const JOINED_MAX: usize = 3;

/// Words that may stand for a word of a query, each with a bit for each span of the index that has it.
pub(super) type Alternatives = BTreeMap<String, u64>;

/// Words that must follow each other. There is at least one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Phrase {
    pub(super) words: Vec<String>,
    /// Whether the last one also matches the beginning of a word.
    pub(super) is_open: bool,
    /// Whether the first one also matches a [tail](Word::tails) of a word.
    pub(super) is_loose: bool,
    /// How many of the words the index is asked for. The text of a candidate tells whether the others follow.
    pub(super) asked: usize,
    /// The [similar](super::similar) words for each word. Empty in the search for exact hits.
    pub(super) similar: Vec<Alternatives>,
}

impl Phrase {
    /// Whether its word number `at` also matches the beginning of a word.
    fn is_prefix(&self, at: usize) -> bool {
        self.is_open && at + 1 == self.words.len()
    }

    /// Whether its word number `at` matches the word `folded`.
    pub(super) fn fits(&self, at: usize, folded: &str) -> bool {
        folded == self.words[at]
            || self.is_prefix(at) && folded.starts_with(&self.words[at])
            || self.similar.get(at).is_some_and(|similar| similar.contains_key(folded))
    }

    /// Whether it matches `found`, which are as many words.
    pub(super) fn matches(&self, found: &[Word]) -> bool {
        found.iter().enumerate().all(|(at, word)| {
            self.fits(at, &word.folded)
                || at == 0
                    && self.is_loose
                    && word.tails().any(|tail| self.fits(at, tail))
                    && joined(found).count() + 1 == found.len()
        })
    }

    /// How well `word` fits its words. A whole word counts twice as much as a beginning.
    pub(super) fn score(&self, word: &Word) -> usize {
        let fitting = self.words.iter().enumerate().filter(|(at, _)| self.fits(*at, &word.folded));
        fitting.map(|(_, wanted)| 1 + usize::from(*wanted == word.folded)).sum()
    }

    /// A row must have the phrase. Or it has the user name of a `mentioned` person, and each word is in the row or in such a person's name.
    pub(super) fn condition(&self, tag: &str, mentioned: &Mentioned) -> String {
        let term = |words: &[String], is_prefix| {
            let star = if is_prefix { "*" } else { "" };
            format!("\"{tag}{}\"{star}", words.join(&format!(" {tag}")))
        };
        let users = |fits: &dyn Fn(&Word) -> bool| -> Vec<String> {
            mentioned.user_names(fits).map(|user| term(&user, false)).collect()
        };
        let stored = term(&self.words[..self.asked], self.is_prefix(self.asked - 1));
        let anybody = users(&|word| self.score(word) > 0).join(" OR ");
        if anybody.is_empty() {
            return stored;
        }
        let mut shown = vec![anybody];
        if self.words.len() > 1 {
            shown.extend((0..self.asked).map(|at| {
                let mut choices = users(&|word| self.fits(at, &word.folded));
                choices.push(term(&self.words[at..=at], self.is_prefix(at)));
                choices.join(" OR ")
            }));
        }
        format!("({stored} OR ({}))", shown.join(") AND ("))
    }

    /// The similar words for its word number `at` in the span with this `bit`.
    fn similar_in(&self, at: usize, bit: u64) -> impl Iterator<Item = &String> {
        let all = self.similar.get(at).into_iter().flatten();
        all.filter(move |(_, spans)| *spans & bit != 0).map(|(word, _)| word)
    }

    /// How many similar words the span with this `bit` has.
    pub(super) fn similar_count(&self, bit: u64) -> usize {
        (0..self.words.len()).map(|at| self.similar_in(at, bit).count()).sum()
    }

    /// What a row of that span must match to have the phrase with a similar word. The span must have one.
    pub(super) fn similar_condition(&self, tag: &str, bit: u64) -> String {
        let each = (0..self.asked).map(|at| {
            let star = if self.is_prefix(at) { "*" } else { "" };
            let own = (self.words.len() > 1).then(|| format!("\"{tag}{}\"{star}", self.words[at]));
            let others = self.similar_in(at, bit).map(|word| format!("\"{tag}{word}\""));
            others.chain(own).collect::<Vec<_>>().join(" OR ")
        });
        format!("(({}))", each.collect::<Vec<_>>().join(") AND ("))
    }
}

/// Those of `words` that can follow a tail of the first one.
pub(super) fn joined(words: &[Word]) -> impl Iterator<Item = &Word> {
    words[1..].iter().take(JOINED_MAX).take_while(|it| it.is_joined)
}
