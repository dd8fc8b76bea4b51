//! Measures and checks pages of history, and searches.

use std::time::Duration;

use fastrand::Rng;
use serde_json::json;

use super::asker::Asker;
use super::corpus::{Corpus, QUIET_EVERY, ROOMS, ranks_of, room_of, sender_in};
use super::report::Report;
use crate::bench::watch::{Halt, Watch};
use roundtable::domain::content::HistoryPage;

/// The messages in a page of history.
const PAGE: usize = 50;
const PAGE_GOAL: Duration = Duration::from_millis(5);
const SEARCH_GOAL: Duration = Duration::from_millis(50);
/// Words below this rank are common, and those above the next one are rare.
const COMMON_RANK: usize = 100;
const RARE_RANK: usize = 10_000;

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
    for (kind, step, make) in KINDS {
        let mut times = [const { Vec::new() }; SERVERS];
        while times[0].len() < samples {
            watch.go_on(times[0].len() as f64 / samples as f64, || kind.into())?;
            let number = rng.u32(..size) / step * step;
            let Some(query) = make(&Sample { corpus, number }) else { continue };
            for (asker, times) in askers.iter_mut().zip(&mut times) {
                let (page, took) = asker.search(&query)?;
                let found: Vec<u32> =
                    page.messages.iter().map(|it| corpus.check(it)).collect::<Result<_, _>>()?;
                let is_whole = found.contains(&number) || page.next.is_some() || page.incomplete;
                if !is_whole || !page.messages.is_sorted_by(|a, b| a.seq > b.seq) {
                    return Err(Halt::failed(format!(
                        "{query} finds {found:?}; expected: {number}, the newest first"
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
