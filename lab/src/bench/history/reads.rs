//! Measures and checks pages of history, and searches.

use std::time::Duration;

use fastrand::Rng;
use serde_json::json;

use super::asker::Asker;
use super::corpus::{Corpus, QUIET_EVERY, ROOMS, ranks_of, room_of, sender_in};
use super::report::Report;
use crate::bench::watch::{Halt, Watch};
use roundtable::protocol::content::{HistoryPage, SearchPage};

/// The messages in a page of history.
const PAGE: usize = 50;
const PAGE_GOAL: Duration = Duration::from_millis(5);
const SEARCH_GOAL: Duration = Duration::from_millis(50);
/// Words below this rank are common, and those above the next one are rare.
const COMMON_RANK: usize = 100;
const RARE_RANK: usize = 10_000;
/// Search finds the later parts of a word with this many letters.
const LONG_WORD: usize = 9;

/// The messages, how many of them are stored, and the number of requests of each kind.
pub(super) type Stored<'a> = (&'a Corpus, u32, usize);

/// Reads the end of each room twice, and then old messages.
pub(super) fn pages(
    asker: &mut Asker,
    (corpus, size, samples): Stored,
    report: &mut Report,
    watch: &mut Watch,
) -> Result<(), Halt> {
    watch.begin("a client reads")?;
    (0..ROOMS).try_for_each(|room| asker.join(&format!("room{room}")))?;
    let mut read = |room: usize, before: Option<u32>| {
        let content = json!({"last": PAGE, "before": before});
        let request =
            json!({"type": "HISTORY", "room_id": format!("room{room}"), "content": content});
        let (page, took): (HistoryPage, _) = asker.page(request)?;
        let found: Vec<u32> =
            page.messages.iter().map(|it| corpus.check(it)).collect::<Result<_, _>>()?;
        // `before` is an index of the log, which also has other entries.
        let end = before.map_or(size, |_| found.last().map_or(0, |last| last + 1));
        let expected = (0..end).rev().filter(|number| room_of(*number) == room).take(PAGE);
        if expected.eq(found.iter().rev().copied()) {
            Ok(took)
        } else {
            Err(Halt::failed(format!("a page of room{room} has the wrong messages: {found:?}")))
        }
    };
    for what in ["last 50 of a room, first read", "last 50 of a room, again"] {
        let times = (0..ROOMS).map(|room| read(room, None));
        report.times(what, times.collect::<Result<_, _>>()?, PAGE_GOAL);
    }
    let mut rng = Rng::with_seed(size.into());
    let times = (0..samples).map(|_| read(rng.usize(..ROOMS), Some(rng.u32(size / 10..size))));
    report.times("50 old messages", times.collect::<Result<_, _>>()?, PAGE_GOAL);
    Ok(())
}

/// A message, for a query that must find it.
struct Sample<'a> {
    corpus: &'a Corpus,
    number: u32,
}

impl Sample<'_> {
    fn word(&self, is_wanted: impl Fn(usize) -> bool) -> Option<&str> {
        ranks_of(self.number).find(|rank| is_wanted(*rank)).map(|rank| self.corpus.word(rank))
    }

    fn common(&self) -> Option<&str> {
        self.word(|rank| rank < COMMON_RANK)
    }

    fn rare(&self) -> Option<&str> {
        self.word(|rank| rank > RARE_RANK)
    }

    fn beginning(&self, letters: usize) -> Option<String> {
        let word = self.word(|rank| self.corpus.word(rank).len() > letters)?;
        Some(word[..letters].into())
    }

    /// A long word without its first three letters.
    fn later_part(&self) -> Option<String> {
        Some(self.word(|rank| self.corpus.word(rank).len() >= LONG_WORD)?[3..].into())
    }

    /// The plural of a rare word, as in English.
    fn other_form(&self) -> Option<String> {
        Some(format!("{}s", self.rare().filter(|word| word.ends_with(['d', 'n', 't']))?))
    }

    /// A rare word with `ue`, as if it had `ü`.
    fn other_spelling(&self) -> Option<String> {
        Some(self.rare().filter(|word| word.contains('u'))?.replace('u', "ue"))
    }

    fn phrase(&self) -> String {
        let words: Vec<&str> =
            ranks_of(self.number).take(2).map(|it| self.corpus.word(it)).collect();
        format!("\"{}\"", words.join(" "))
    }

    fn common_and(&self, more: &str) -> Option<String> {
        Some(format!("{} {more}", self.common()?))
    }

    fn room(&self) -> String {
        format!("in:room{}", room_of(self.number))
    }

    fn sender(&self) -> String {
        format!("from:user{}", sender_in(room_of(self.number), self.number))
    }
}

/// A kind of query: its name, the distance of the messages that it can be made of, and how, if the message has such words.
type Kind = (&'static str, u32, fn(&Sample) -> Option<String>);

const KINDS: [Kind; 9] = [
    ("rare word", 1, |it| it.rare().map(String::from)),
    ("common word", 1, |it| it.common().map(String::from)),
    ("first two letters", 1, |it| it.beginning(2)),
    ("first four letters", 1, |it| it.beginning(4)),
    ("phrase", 1, |it| Some(it.phrase())),
    ("common and rare word", 1, |it| it.common_and(it.rare()?)),
    ("common word, from:", 1, |it| it.common_and(&it.sender())),
    ("common word, in:", 1, |it| it.common_and(&it.room())),
    ("common word, in: a quiet room", QUIET_EVERY, |it| it.common_and(&it.room())),
];

/// The kinds that find their message by a similar word.
const SIMILAR_KINDS: [Kind; 4] = [
    ("later part of a word", 1, |queries| queries.later_part()),
    ("other form of a word", 1, |queries| queries.other_form()),
    ("other spelling of a word", 1, |queries| queries.other_spelling()),
    ("common word and other form", 1, |queries| queries.common_and(&queries.other_form()?)),
];

/// Asks for the first page of queries of each kind.
pub(super) fn searches(
    asker: &mut Asker,
    stored: Stored,
    report: &mut Report,
    watch: &mut Watch,
) -> Result<(), Halt> {
    let (kinds, incomplete) = time_searches([asker], stored, watch)?;
    for (kind, [times]) in kinds {
        report.times(&format!("search: {kind}"), times, SEARCH_GOAL);
    }
    report.note("searches that ended at the deadline", incomplete.to_string());
    Ok(())
}

/// Whether the exact hits precede the similar ones, and each group begins with its newest.
fn has_exact_hits_first(page: &SearchPage) -> bool {
    let indexes = page.messages.iter().filter_map(|message| message.seq);
    indexes.map(|index| (!page.similar.contains(&index), index)).is_sorted_by(|a, b| a > b)
}

/// A kind of query, and the times of each server.
type Timed<const SERVERS: usize> = (&'static str, [Vec<Duration>; SERVERS]);

/// Sends each query to all `askers` in turn. Also returns how many searches ended at the deadline.
pub(super) fn time_searches<const SERVERS: usize>(
    mut askers: [&mut Asker; SERVERS],
    (corpus, size, samples): Stored,
    watch: &mut Watch,
) -> Result<(Vec<Timed<SERVERS>>, usize), Halt> {
    watch.begin("a client searches")?;
    // Answers are incomplete until the server has compared its index with the log.
    askers.iter_mut().try_for_each(|asker| asker.say_and_find(watch).map(drop))?;
    let (mut rng, mut incomplete) = (Rng::with_seed(size.into()), 0);
    let mut kinds = Vec::new();
    // With each kind, how many of the servers must find the message.
    let all =
        KINDS.map(|kind| (kind, SERVERS)).into_iter().chain(SIMILAR_KINDS.map(|kind| (kind, 1)));
    for ((kind, step, make), finders) in all {
        let mut times = [const { Vec::new() }; SERVERS];
        while times[0].len() < samples {
            watch.go_on(times[0].len() as f64 / samples as f64, || kind.into())?;
            let number = rng.u32(..size) / step * step;
            let Some(query) = make(&Sample { corpus, number }) else { continue };
            for (server, (asker, times)) in askers.iter_mut().zip(&mut times).enumerate() {
                let (page, took) = asker.search(&query)?;
                let found: Vec<u32> =
                    page.messages.iter().map(|it| corpus.check(it)).collect::<Result<_, _>>()?;
                let is_whole = found.contains(&number) || page.next.is_some() || page.incomplete;
                // Release 0.8 mixes exact and similar hits.
                let is_mixed = server > 0 && page.messages.is_sorted_by(|a, b| a.seq > b.seq);
                if !is_whole && server < finders || !(has_exact_hits_first(&page) || is_mixed) {
                    return Err(Halt::failed(format!(
                        "{query} finds {found:?}; expected: {number}, exact hits first, then the newest"
                    )));
                }
                incomplete += usize::from(page.incomplete);
                times.push(took);
            }
        }
        kinds.push((kind, times));
    }
    Ok((kinds, incomplete))
}
