//! One phrase of a query: which words match it, and how the index is asked for it.

use super::mentioned::Mentioned;
use super::words::Word;

/// How many words the index repeats after a tail, so that `4.2.7` finds `v4.2.7`.
const JOINED_MAX: usize = 3;

/// Whether the word number `at` of a phrase also matches a word that is written so. Only the search for similar hits says yes.
pub(super) type IsSimilar<'a> = &'a dyn Fn(usize, &str) -> bool;

/// What follows a beginning in the index's terms, if these are known to be few. FTS5 reads whole words lazily, but merges all rows of a beginning.
pub(super) type Endings<'a> = &'a dyn Fn(&str) -> Option<Vec<String>>;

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
    /// Each word as it was [written](Word::written).
    pub(super) written: Vec<String>,
}

impl Phrase {
    /// Whether its word number `at` also matches the beginning of a word.
    pub(super) fn is_prefix(&self, at: usize) -> bool {
        self.is_open && at + 1 == self.words.len()
    }

    /// Whether its word number `at` matches the word `folded`.
    pub(super) fn fits(&self, at: usize, folded: &str) -> bool {
        folded == self.words[at] || self.is_prefix(at) && folded.starts_with(&self.words[at])
    }

    /// Whether it matches `found`, which are as many words.
    pub(super) fn matches(&self, found: &[Word], is_similar: IsSimilar) -> bool {
        found.iter().enumerate().all(|(at, word)| {
            self.fits(at, &word.folded)
                || is_similar(at, word.written())
                || at == 0
                    && self.is_loose
                    && word.tails().any(|tail| self.fits(at, tail) || is_similar(at, tail))
                    && joined(found).count() + 1 == found.len()
        })
    }

    /// How well `word` fits its words. A whole word counts twice as much as a beginning.
    pub(super) fn score(&self, word: &Word) -> usize {
        let fitting = self.words.iter().enumerate().filter(|(at, _)| self.fits(*at, &word.folded));
        fitting.map(|(_, wanted)| 1 + usize::from(*wanted == word.folded)).sum()
    }

    /// A row must have the phrase. Or it has the user name of a `mentioned` person, and each word is in the row or in such a person's name.
    pub(super) fn condition(&self, tag: &str, mentioned: &Mentioned, endings: Endings) -> String {
        let term = |words: &[String], is_prefix: bool| {
            let text = format!("{tag}{}", words.join(&format!(" {tag}")));
            let last = words.last().filter(|_| is_prefix);
            match last.map(|last| endings(&format!("{tag}{last}"))) {
                Some(None) => format!("\"{text}\"*"),
                Some(Some(all)) if !all.is_empty() => {
                    let whole: Vec<_> = all.iter().map(|end| format!("\"{text}{end}\"")).collect();
                    format!("({})", whole.join(" OR "))
                }
                _ => format!("\"{text}\""),
            }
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
}

/// Those of `words` that can follow a tail of the first one.
pub(super) fn joined(words: &[Word]) -> impl Iterator<Item = &Word> {
    words[1..].iter().take(JOINED_MAX).take_while(|it| it.is_joined)
}
