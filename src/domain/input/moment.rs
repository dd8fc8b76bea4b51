//! A time in the future, as people type it before a text: `20m`, `in 2 hours`, `17:00`, `tomorrow`, `monday 9:30`, `2027-03-29 09:00`.
//!
//! A colon after the time says where the text begins. Without that colon, a word that could belong to either is refused.
//! Days are counted on the calendar, so that "tomorrow 9:00" is right on the night when the clocks change.

mod clock;
mod vocabulary;

use std::time::Duration;

use jiff::civil::{Date, Time, Weekday};
use jiff::{ToSpan, ZonedDateTime};

use self::clock::clock;
use self::vocabulary::{may_continue, weekday};
use super::duration;

const MORNING: Time = Time::constant(9, 0, 0, 0);
/// The most words of a time.
const WORDS_MAX: usize = 8;
const EXAMPLES: &str = "write one such as 20m, 17:00, tomorrow 9:00, monday or 2027-03-29 09:00";

/// A time, and the words after it.
struct Moment<'a> {
    then: ZonedDateTime,
    rest: &'a str,
    /// Whether both the day and the time of day were given.
    is_complete: bool,
    /// The last word of the time, if a text could begin with it.
    doubtful: Option<&'a str>,
}

/// The time that `text` begins with, in milliseconds since 1970, and the rest of `text`.
pub(crate) fn leading<'a>(text: &'a str, now: &ZonedDateTime) -> Result<(u64, &'a str), String> {
    let colon = at_colon(text);
    let ended = colon.and_then(|(time, rest)| {
        Some((moment(time, now).filter(|found| found.rest.is_empty())?.then, rest))
    });
    let (then, rest) = match (ended, colon) {
        (Some(found), _) => found,
        (None, Some((time, _))) => without_colon(text, now).map_err(|_| {
            format!("begins with {time:?}, which is not understood as a time; {EXAMPLES}")
        })?,
        (None, None) => without_colon(text, now)?,
    };
    let ms = u64::try_from(then.timestamp().as_millisecond()).ok().filter(|_| then > *now);
    Ok((ms.ok_or("names a time that has passed")?, rest))
}

/// What stands before and after the first colon that ends one of the first words.
fn at_colon(text: &str) -> Option<(&str, &str)> {
    let mut rest = text;
    for _ in 0..WORDS_MAX {
        let (word, after) = split(rest);
        if word.ends_with(':') {
            return Some((text[..text.len() - after.len()].trim_end().strip_suffix(':')?, after));
        }
        rest = after;
    }
    None
}

fn without_colon<'a>(
    text: &'a str,
    now: &ZonedDateTime,
) -> Result<(ZonedDateTime, &'a str), String> {
    let Moment { then, rest, is_complete, doubtful } = moment(text, now).ok_or_else(|| {
        format!("begins with no time, or with a day that does not exist; {EXAMPLES}")
    })?;
    match doubtful.filter(|_| !rest.is_empty()).or_else(|| may_continue(rest, is_complete)) {
        Some(word) => Err(format!(
            "is ambiguous at {word:?}, which may belong to the time or to the text; end the time with a colon, as in \"tomorrow 17:00: TEXT\""
        )),
        None => Ok((then, rest)),
    }
}

fn moment<'a>(text: &'a str, now: &ZonedDateTime) -> Option<Moment<'a>> {
    on_calendar(text, now).or_else(|| after_span(text, now))
}

/// The next word as it was typed, and the rest.
fn split(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim_start())
}

/// The next word in small letters and without a comma after it, and the rest.
fn word(text: &str) -> (String, &str) {
    let (word, rest) = split(text);
    (word.trim_end_matches(',').to_lowercase(), rest)
}

/// `text` after its first word, if that is one of `words`.
fn after<'a>(words: &[&str], text: &'a str) -> Option<&'a str> {
    let (first, rest) = word(text);
    words.contains(&&*first).then_some(rest)
}

fn day(text: &str, today: Date) -> Option<(Date, &str)> {
    let text = after(&["on", "at"], text).unwrap_or(text);
    let after_next = after(&["next"], text);
    let (word, rest) = word(after_next.unwrap_or(text));
    let in_week = Weekday::to_monday_zero_offset;
    let date = match (&*word, weekday(&word), after_next) {
        // For a day that is still to come in this week, "next" means this week to some people, and the following week to others.
        (_, Some(day), Some(_)) if in_week(day) > in_week(today.weekday()) => return None,
        (_, Some(day), _) => today.nth_weekday(1, day),
        (_, None, Some(_)) => return None,
        ("today", ..) => Ok(today),
        ("tomorrow", ..) => today.tomorrow(),
        _ => Date::strptime("%Y-%m-%d", word),
    };
    Some((date.ok()?, rest))
}

fn on_calendar<'a>(text: &'a str, now: &ZonedDateTime) -> Option<Moment<'a>> {
    let (date, time, rest, is_complete, doubtful) = if let Some((date, rest)) =
        day(text, now.date())
    {
        match clock(rest, true) {
            Some(clock) => (date, clock.time, clock.rest, true, clock.doubtful),
            None => (date, MORNING, rest, false, None),
        }
    } else {
        let clock = clock(text, false)?;
        // In `17:00 Monday is a holiday` the day begins the text.
        if let Some((date, rest)) = day(clock.rest, now.date()) {
            (date, clock.time, rest, true, Some(split(clock.rest).0))
        } else {
            let next =
                if clock.time > now.time() { now.date() } else { now.date().tomorrow().ok()? };
            (next, clock.time, clock.rest, false, clock.doubtful)
        }
    };
    let then = date.to_datetime(time).to_zoned_datetime(now.time_zone().clone()).ok()?;
    Some(Moment { then, rest, is_complete, doubtful })
}

/// A number with its unit, as one word or two.
struct Span<'a> {
    /// Both in one word.
    word: String,
    is_one_word: bool,
    length: Duration,
    rest: &'a str,
}

fn span(text: &str) -> Option<Span<'_>> {
    let (first, rest) = word(text);
    let number = if ["a", "an"].contains(&&*first) { "1".into() } else { first };
    let is_one_word = !number.ends_with(|c: char| c.is_ascii_digit());
    let (unit, rest) = if is_one_word { (String::new(), rest) } else { word(rest) };
    let word = number + &unit;
    Some(Span { length: duration(&word).ok()?, word, is_one_word, rest })
}

fn after_span<'a>(text: &'a str, now: &ZonedDateTime) -> Option<Moment<'a>> {
    let unit = |span: &Span| span.word.chars().find(char::is_ascii_alphabetic);
    let first = span(after(&["in"], text).unwrap_or(text))?;
    // `1h 30m` is one span. In `20m 1h walk` and `1h 30 minutes left`, the second number may begin the text.
    let second = span(first.rest).filter(|second| {
        second.length < first.length
            && unit(second) != unit(&first)
            && second.is_one_word == first.is_one_word
            && first.rest.starts_with(|c: char| c.is_ascii_digit())
    });
    let length =
        first.length.checked_add(second.as_ref().map_or(Duration::ZERO, |second| second.length))?;
    let then = match i16::try_from(length.as_secs() / 86_400) {
        Ok(days @ 1..) if length.as_secs() % 86_400 == 0 && unit(&first) != Some('h') => {
            now.checked_add(days.days())
        }
        _ => now.checked_add(length),
    };
    let rest = second.map_or(first.rest, |second| second.rest);
    Some(Moment { then: then.ok()?, rest, is_complete: false, doubtful: None })
}

#[cfg(test)]
mod tests;
