//! Which words are similar to a word of a query, and the keys by which the index finds them.
//!
//! ```text
//!   typed        similar                  keys that both have
//!   invoices     invoice                  =invoic           a stem
//!   mueller      muller, mullerstrasse    +muller…          the respelled beginning
//!   vertrage     wartungsvertrag          vert trag         pieces of a later part
//! ```
//!
//! Nobody knows the language of a message, so each word goes through all stemmers. All words here are folded.

use std::collections::BTreeSet;

use frostem::{Algorithm, Stemmer};

use crate::domain::spelling::respelled;

/// The languages of the page that have a stemmer.
const LANGUAGES: [Algorithm; 6] = [
    Algorithm::Arabic,
    Algorithm::English,
    Algorithm::French,
    Algorithm::German,
    Algorithm::Portuguese,
    Algorithm::Spanish,
];
/// Endings of plurals that the stemmers miss in Portuguese and Spanish, with those of the singular.
const PLURALS: [(&str, &str); 4] =
    [("oes", "ao"), ("ens", "em"), ("ais", "al"), ("ciones", "cion")];

// These lengths count letters.
/// The shortest word or stem that has similar words.
const STEM_MIN: usize = 3;
/// The longest such word.
const WORD_MAX: usize = 64;
/// The shortest word whose later parts count.
const LONG_WORD_MIN: usize = 9;
/// The least that precedes a later part.
const HEAD_MIN: usize = 2;
/// The length of a piece, and of the shortest part. A part in the middle of a word is longer, or too many words would have it.
pub(super) const PIECE: usize = 4;

/// Whether the `folded` word can have similar ones: it has only letters, of a script with spaces between its words.
pub(super) fn is_comparable(folded: &str) -> bool {
    folded.chars().all(|c| matches!(c, 'a'..='z' | '\u{80}'..'\u{e00}'))
        && (STEM_MIN..=WORD_MAX).contains(&folded.chars().count())
}

/// The keys of `word`, with spaces between them.
pub(super) fn keys_of(word: &str) -> String {
    let mut keys: BTreeSet<String> = stems(word).iter().map(|stem| format!("={stem}")).collect();
    let short = respelled(word);
    if word.chars().count() >= LONG_WORD_MIN {
        keys.extend(
            pieces(word).skip(HEAD_MIN).chain(pieces(&short).skip(HEAD_MIN)).map(String::from),
        );
    }
    keys.insert(format!("+{short}"));
    keys.into_iter().collect::<Vec<_>>().join(" ")
}

fn stems(word: &str) -> BTreeSet<String> {
    let stems = LANGUAGES.iter().map(|language| Stemmer::new(*language).stem(word).into_owned());
    let singulars = PLURALS
        .iter()
        .filter_map(|(plural, singular)| Some(format!("{}{singular}", word.strip_suffix(plural)?)));
    stems.chain(singulars).filter(|stem| stem.chars().count() >= STEM_MIN).collect()
}

/// Each run of [`PIECE`] letters.
fn pieces(word: &str) -> impl Iterator<Item = &str> {
    let starts = word.char_indices().map(|(at, _)| at);
    starts.clone().zip(starts.chain([word.len()]).skip(PIECE)).map(|(start, end)| &word[start..end])
}

/// A word of a query.
#[derive(Debug)]
pub(super) struct Typed {
    /// The word and, if that differs, the respelled word.
    spellings: Vec<String>,
    stems: BTreeSet<String>,
    /// For each spelling the beginning that it shares with the stems, but at least a piece. Empty for a shorter word.
    roots: BTreeSet<String>,
}

impl Typed {
    /// `None` if no word is similar to `word`.
    pub(super) fn of(word: &str) -> Option<Self> {
        let mut spellings = vec![word.to_string(), respelled(word)];
        spellings.dedup();
        let stems = is_comparable(word).then(|| stems(word))?;
        let root_of = |spelling: &String| {
            let shared = |stem: &String| {
                spelling.chars().zip(stem.chars()).take_while(|(a, b)| a == b).count()
            };
            let letters = stems.iter().map(shared).filter(|letters| *letters >= PIECE).min();
            spelling.chars().take(letters.unwrap_or(PIECE)).collect::<String>()
        };
        let roots =
            spellings.iter().map(root_of).filter(|root| root.chars().count() >= PIECE).collect();
        Some(Self { spellings, stems, roots })
    }

    /// What the [keys](keys_of) of the other forms and spellings match, in the language of FTS5.
    pub(super) fn forms_condition(&self) -> String {
        let short = &self.spellings[self.spellings.len() - 1];
        let star = if short.chars().count() >= PIECE { "*" } else { "" };
        let stems = self.stems.iter().map(|stem| format!("\"={stem}\""));
        stems.chain([format!("\"+{short}\"{star}")]).collect::<Vec<_>>().join(" OR ")
    }

    /// The same for at least the words that [have it as a part](Self::is_part_of). `None` if it is too short.
    pub(super) fn parts_condition(&self) -> Option<String> {
        // Each piece is a list to read, so these overlap only at the end.
        let all = |root: &String| {
            let some = pieces(root).step_by(PIECE).chain(pieces(root).last());
            format!("(\"{}\")", some.collect::<Vec<_>>().join("\" AND \""))
        };
        (!self.roots.is_empty())
            .then(|| self.roots.iter().map(all).collect::<Vec<_>>().join(" OR "))
    }

    /// Whether it is a later part of `word`, or another form of it ends `word`.
    pub(super) fn is_part_of(&self, word: &str) -> bool {
        let is_in = |word: &str| {
            let tails = word.char_indices().skip(HEAD_MIN).map(|(at, _)| &word[at..]);
            tails.filter(|tail| self.roots.iter().any(|root| tail.starts_with(root))).any(|tail| {
                let begins = |typed: &String| {
                    typed == tail || tail.starts_with(typed) && typed.chars().count() > PIECE
                };
                self.spellings.iter().any(begins) || !self.stems.is_disjoint(&stems(tail))
            })
        };
        word.chars().count() >= LONG_WORD_MIN && (is_in(word) || is_in(&respelled(word)))
    }
}

/// Checks what must hold for any folded `word`.
#[cfg(any(test, fuzzing))]
pub(super) fn check(word: &str) {
    let Some(typed) = Typed::of(word) else { return };
    let long = format!("xxxxxx{word}");
    assert!(word.chars().count() < PIECE || typed.is_part_of(&long), "{typed:?}");
    let keys = keys_of(&long);
    let is_key = |piece: &str| keys.split(' ').any(|key| key == piece);
    assert!(typed.roots.iter().all(|root| pieces(root).all(is_key)), "{typed:?}");
}
