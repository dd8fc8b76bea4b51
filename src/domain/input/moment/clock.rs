//! A time of day: `17:00`, `9.30`, `5pm`, `5:30 p.m.`, `noon`, `at 16`, and after a day also `14h30`.

use jiff::civil::Time;

use super::{after, span, split, word};

/// A time of day, and the words after it.
pub(super) struct Clock<'a> {
    pub(super) time: Time,
    pub(super) rest: &'a str,
    /// Its `am` or `pm`, if a text could begin with that word.
    pub(super) doubtful: Option<&'a str>,
}

/// The time of day that `text` begins with. Unless it `follows_day`, `14h` is a span.
pub(super) fn clock(text: &str, follows_day: bool) -> Option<Clock<'_>> {
    let after_at = after(&["at", "@"], text);
    let text = after_at.unwrap_or(text);
    let (first, rest) = word(text);
    if first == "noon" {
        return Some(Clock { time: Time::constant(12, 0, 0, 0), rest, doubtful: None });
    }
    // The dot in `1.25 hours` is no colon.
    let may_be_span = !follows_day && after_at.is_none();
    if span(text).is_some_and(|span| may_be_span || !span.is_one_word) {
        return None;
    }
    let (next, after_half) = word(rest);
    let digits = first.trim_end_matches(['a', 'p', 'm', '.']);
    let (half, rest, doubtful) = match &first[digits.len()..] {
        "" if is_afternoon(&next).is_some() => {
            let typed = split(rest).0;
            // "8:00 Am I late?", "5:00 PM me when you are done"
            let is_word = ["Am", "Pm"].contains(&typed)
                || after(&["i", "me", "us"], after_half).is_some() && !typed.contains('.');
            (is_afternoon(&next), after_half, is_word.then_some(typed))
        }
        "" => (None, rest, None),
        half => (Some(is_afternoon(half)?), rest, None),
    };
    let (hours, minutes) = match digits.split_once([':', '.', 'h']) {
        Some(_) if digits.contains('h') && may_be_span => return None,
        Some((hours, "")) if digits.ends_with('h') => (hours, "00"),
        Some(parts) => parts,
        // "at 5" may be in the morning or in the afternoon.
        None if half.is_some()
            || after_at.is_some()
                && (digits.len() == 2 && digits > "12" || digits.starts_with('0')) =>
        {
            (digits, "00")
        }
        None => return None,
    };
    let number = |digits: &str| {
        digits.parse::<i8>().ok().filter(|_| digits.bytes().all(|c| c.is_ascii_digit()))
    };
    let hour = match (number(hours)?, half) {
        (hour, None) | (hour @ 13.., Some(true)) => hour,
        (hour @ 1..=12, Some(is_afternoon)) => hour % 12 + if is_afternoon { 12 } else { 0 },
        _ => return None,
    };
    let time = Time::new(hour, number(minutes).filter(|_| minutes.len() == 2)?, 0, 0).ok()?;
    Some(Clock { time, rest, doubtful })
}

/// Whether `word` is a form of `pm`. `None` if it is no form of `am` either.
fn is_afternoon(word: &str) -> Option<bool> {
    match word {
        "am" | "a.m." | "a.m" => Some(false),
        "pm" | "p.m." | "p.m" => Some(true),
        _ => None,
    }
}
