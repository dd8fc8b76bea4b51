//! The query for the hits that follow the exact ones: the messages that match only with a similar word, or without the signs of `c++`.

use rusqlite::Connection;

use super::{bit_of, has_more_rows, tag_of, vocabulary};
use crate::domain::{Index, Message};
use crate::search::Query;
use crate::search::similar::PIECE;

/// The most similar words of a query. Its words share them equally. The index reads a list of messages for each.
const SIMILAR_MAX: usize = 1024;
/// Loading a candidate costs about as much as looking up this many words in a span.
const WORDS_PER_CANDIDATE: usize = 8;
/// With this many similar words in a span, it pays to count the candidates of the other conditions first.
const MANY: usize = 16;
/// What no row matches.
const NOTHING: &str = "\"\"";

/// See the module.
pub(super) struct Loosened<'a> {
    db: &'a Connection,
    exact: &'a Query,
    loose: Query,
}

impl<'a> Loosened<'a> {
    /// `None` if `exact` has no further hits.
    pub(super) fn of(exact: &'a Query, db: &'a Connection) -> rusqlite::Result<Option<Self>> {
        let mut loose = exact.clone();
        loose.signed.clear();
        let unquoted = exact.phrases.iter().filter(|phrase| phrase.is_loose);
        let most = SIMILAR_MAX / unquoted.map(|phrase| phrase.words.len()).sum::<usize>().max(1);
        for phrase in loose.phrases.iter_mut().filter(|phrase| phrase.is_loose) {
            // The lists of a short beginning are the slowest part of a search, and would be merged a second time.
            let is_short = matches!(&phrase.words[..], [word] if word.chars().count() < PIECE);
            phrase.is_open &= !is_short || !exact.signed.is_empty();
            let similar = phrase.words.iter().enumerate().map(|(at, word)| {
                vocabulary::similar_to(db, word, most, |other| !phrase.fits(at, other))
            });
            phrase.similar = similar.collect::<Result<_, _>>()?;
        }
        let has_similar =
            loose.phrases.iter().flat_map(|phrase| &phrase.similar).any(|words| !words.is_empty());
        Ok((has_similar || !exact.signed.is_empty()).then_some(Self { db, exact, loose }))
    }

    /// What a row in the span of the index `seq` must match, in the language of FTS5. Exact hits may match it, too.
    pub(super) fn condition(&self, seq: Index) -> String {
        let (tag, bit) = (tag_of(seq), bit_of(seq));
        let mut all = self.loose.conditions(&tag);
        // The phrases with similar words in this span, after the number of those.
        let counts = self.loose.phrases.iter().map(|phrase| phrase.similar_count(bit));
        let similar: Vec<(usize, usize)> =
            counts.zip(0..).filter(|(count, _)| *count > 0).collect();
        let needs_similar = self.exact.signed.is_empty();
        if needs_similar && similar.is_empty() {
            return NOTHING.into();
        }
        for (_, at) in &similar {
            let condition = self.loose.phrases[*at].similar_condition(&tag, bit);
            let is_only = needs_similar && similar.len() == 1;
            all[*at] = if is_only { condition } else { format!("({} OR {condition})", all[*at]) };
        }
        // If the other conditions leave few candidates, their texts tell faster which have one of many words.
        if let Some((count, at)) =
            similar.into_iter().max().filter(|(count, _)| *count >= MANY && all.len() > 1)
        {
            let others = [&all[..at], &all[at + 1..]].concat().join(" AND ");
            // After an error the search asks for all conditions, and meets the error again.
            if has_more_rows(self.db, &others, count / WORDS_PER_CANDIDATE) == Ok(false) {
                return others;
            }
        }
        all.join(" AND ")
    }

    /// The same without the exact hits. That takes longer, but loading many of them would take longer still.
    pub(super) fn narrow_condition(&self, seq: Index) -> String {
        match self.condition(seq) {
            nothing if nothing == NOTHING => nothing,
            wide => format!("({wide}) NOT ({})", self.exact.conditions(&tag_of(seq)).join(" AND ")),
        }
    }

    /// The [marks](Query::marks) of `msg`. `None` also if it is an exact hit.
    pub(super) fn marks(&self, msg: &Message, files: &str) -> Option<Vec<(usize, usize)>> {
        self.loose.marks(msg, files).filter(|_| self.exact.marks(msg, files).is_none())
    }
}
