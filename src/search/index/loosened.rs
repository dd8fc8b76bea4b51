//! The query for the hits that follow the exact ones: the messages that match only with a similar word, or without the signs of `c++`.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::Connection;

use super::candidates::{Thresholds, Wanted};
use super::vocabulary::{self, Alternative, Alternatives};
use super::{SPAN, bit_of, has_more_rows, tag_of, term_of_hint};
use crate::domain::Index;
use crate::protocol::Message;
use crate::search::Query;
use crate::search::languages::Hints;
use crate::search::query::{Marks, Parsed};
use crate::search::similar::{PIECE, Typed};

/// Loading a candidate costs about as much as looking up this many words in a span.
const WORDS_PER_CANDIDATE: usize = 8;

/// Lets other work go first. Fails if the search has to end.
pub(super) type Pause<'a> = &'a dyn Fn() -> rusqlite::Result<()>;

/// See the module.
pub(super) struct Loosened<'a> {
    db: &'a Connection,
    thresholds: Thresholds,
    pause: Pause<'a>,
    exact: &'a Query,
    loose: Query,
    /// For each word of each phrase.
    similar: Vec<Vec<Alternatives>>,
    /// The hints that the messages of each span give, by its number.
    hints: BTreeMap<Index, u32>,
}

/// One span of the index.
struct Span {
    tag: String,
    bit: u64,
    hints: Hints,
}

impl Span {
    /// The words of `all` that may count here.
    fn having<'a>(&self, all: &'a Alternatives) -> impl Iterator<Item = &'a Alternative> {
        all.values().filter(|word| word.spans & self.bit != 0 && word.hints.meets(self.hints))
    }

    /// Conditions, of which a row matches one if it has one of `words`, and that word counts in its language.
    fn conditions<'a>(&self, words: impl Iterator<Item = &'a Alternative>) -> Vec<String> {
        let mut groups = BTreeMap::<Hints, BTreeSet<String>>::new();
        for Alternative { folded, hints, .. } in words {
            groups
                .entry(hints.and(self.hints))
                .or_default()
                .insert(format!("{}{folded}", self.tag));
        }
        let any = |terms: Vec<String>| format!("(\"{}\")", terms.join("\" OR \""));
        let of_group = |(hints, terms): (Hints, BTreeSet<String>)| {
            let (words, others) = (any(Vec::from_iter(terms)), self.hints.without(hints));
            let (operator, named) = match others.numbers().count() {
                0 => return words,
                count if count < hints.numbers().count() => ("NOT", others),
                _ => ("AND", hints),
            };
            let named = named.numbers().map(|number| term_of_hint(&self.tag, number));
            format!("({words} {operator} {})", any(named.collect()))
        };
        groups.into_iter().map(of_group).collect()
    }
}

impl<'a> Loosened<'a> {
    /// `None` if `exact` has no further hits for a searcher of the `language`.
    pub(super) fn of(
        (exact, language): (&'a Query, Hints),
        db: &'a Connection,
        thresholds: Thresholds,
        pause: Pause<'a>,
    ) -> rusqlite::Result<Option<Self>> {
        let (mut loose, mut similar) = (exact.clone(), Vec::new());
        loose.signed.clear();
        for phrase in &mut loose.phrases {
            // The lists of a short beginning are the slowest part of a search, and would be merged a second time.
            let is_short = matches!(&phrase.words[..], [word] if word.chars().count() < PIECE);
            phrase.is_open &= !is_short || !exact.signed.is_empty();
            let of_word = |at: usize| {
                let typed = Typed::of(&phrase.words[at], &phrase.written[at], language);
                typed.filter(|_| phrase.is_loose).map_or(Ok(Alternatives::new()), |typed| {
                    vocabulary::similar_to(db, &typed, |other| !phrase.fits(at, other), pause)
                })
            };
            similar.push((0..phrase.words.len()).map(of_word).collect::<Result<Vec<_>, _>>()?);
        }
        if similar.iter().flatten().all(Alternatives::is_empty) && exact.signed.is_empty() {
            return Ok(None);
        }
        let mut select = db.prepare("SELECT number, hints FROM spans")?;
        let hints = select.query_map([], |row| row.try_into())?.collect::<Result<_, _>>()?;
        Ok(Some(Self { db, thresholds, pause, exact, loose, similar, hints }))
    }

    /// The candidates in the span of the index `seq`. Exact hits may be among them.
    pub(super) fn wanted(&self, seq: Index) -> rusqlite::Result<Wanted> {
        let hints = Hints(self.hints.get(&(seq / SPAN)).copied().unwrap_or(0));
        let span = Span { tag: tag_of(seq), bit: bit_of(seq), hints };
        let mut all = self.loose.conditions(&span.tag);
        // The phrases with similar words in this span, after the number of those.
        let counts =
            self.similar.iter().map(|words| words.iter().flat_map(|all| span.having(all)).count());
        let similar: Vec<(usize, usize)> =
            counts.zip(0..).filter(|(count, _)| *count > 0).collect();
        let needs_similar = self.exact.signed.is_empty();
        if needs_similar && similar.is_empty() {
            return Ok(Wanted::nothing());
        }
        let mut among: Option<BTreeSet<Index>> = None;
        for (count, at) in &similar {
            let own = std::mem::take(&mut all[*at]);
            let own = (!needs_similar || similar.len() > 1).then_some(own);
            if *count > self.thresholds.similar_at_once {
                let mut rows = self.rows_with_any(&span, &self.similar[*at], own)?;
                rows.retain(|seq| among.as_ref().is_none_or(|among| among.contains(seq)));
                among = Some(rows);
            } else {
                let choices = own.into_iter().chain([self.phrase_condition(&span, *at)]);
                all[*at] = format!("({})", choices.collect::<Vec<_>>().join(" OR "));
            }
        }
        // If the other conditions leave few candidates, their texts tell faster which have one of many words.
        if let Some((count, at)) = similar.into_iter().max()
            && count >= self.thresholds.many_similar
            && among.is_none()
            && all.len() > 1
        {
            let others = [&all[..at], &all[at + 1..]].concat().join(" AND ");
            if !has_more_rows(self.db, &others, count / WORDS_PER_CANDIDATE)? {
                all.remove(at);
            }
        }
        all.retain(|condition| !condition.is_empty());
        let conditions = Vec::from_iter((!all.is_empty()).then(|| all.join(" AND ")));
        Ok(Wanted { conditions, among })
    }

    /// What a row must match to have the phrase `number` with a similar word. `span` must have one.
    fn phrase_condition(&self, span: &Span, number: usize) -> String {
        let phrase = &self.loose.phrases[number];
        let each = (0..phrase.asked).map(|at| {
            let star = if phrase.is_prefix(at) { "*" } else { "" };
            let mut choices = span.conditions(span.having(&self.similar[number][at]));
            if phrase.words.len() > 1 {
                choices.push(format!("\"{}{}\"{star}", span.tag, phrase.words[at]));
            }
            choices.join(" OR ")
        });
        format!("(({}))", each.collect::<Vec<_>>().join(") AND ("))
    }

    /// The rows of `span` that have one of the `similar` words, or match the condition `own`.
    fn rows_with_any(
        &self,
        span: &Span,
        similar: &[Alternatives],
        own: Option<String>,
    ) -> rusqlite::Result<BTreeSet<Index>> {
        let words: Vec<_> = similar.iter().flat_map(|all| span.having(all)).collect();
        let chunks = words.chunks(self.thresholds.similar_at_once);
        let conditions = chunks.map(|chunk| span.conditions(chunk.iter().copied()).join(" OR "));
        let (mut select, mut rows) =
            (self.db.prepare("SELECT rowid FROM words WHERE words MATCH ?")?, BTreeSet::new());
        for condition in conditions.chain(own) {
            (self.pause)()?;
            for seq in select.query_map([condition], |row| row.get(0))? {
                rows.insert(seq?);
            }
        }
        Ok(rows)
    }

    /// The same without the exact hits. That takes longer, but loading many of them would take longer still.
    pub(super) fn wanted_beyond_exact(&self, seq: Index) -> rusqlite::Result<Wanted> {
        let mut wanted = self.wanted(seq)?;
        let exact = self.exact.conditions(&tag_of(seq)).join(" AND ");
        for condition in &mut wanted.conditions {
            *condition = format!("({condition}) NOT ({exact})");
        }
        Ok(wanted)
    }

    /// The [marks](Query::marks) of `msg`. `None` also if it is an exact hit.
    pub(super) fn marks(&self, msg: &Message, files: &str) -> Option<Marks> {
        let parsed = Parsed::of(msg, files);
        let hint = Hints::of_message(parsed.words.iter().chain(&parsed.files));
        let is_similar = |phrase: usize, at: usize, written: &str| {
            self.similar[phrase][at].get(written).is_some_and(|word| word.hints.meets(hint))
        };
        let marks = self.loose.marks_among(msg, &parsed, &is_similar)?;
        self.exact.marks_among(msg, &parsed, &|_, _, _| false).is_none().then_some(marks)
    }
}
