//! The words with which people go on to describe a time.

use jiff::civil::Weekday;

use super::split;

const WEEKDAYS: [&str; 7] = [
    "monday mon",
    "tuesday tue tues",
    "wednesday wed",
    "thursday thu thur thurs",
    "friday fri",
    "saturday sat",
    "sunday sun",
];
/// These lead to another word, which decides.
const LINKS: &str =
    "at @ on in the this that and a an of or to until till by before after around about ~ - – from";
/// These say more about the time of day.
const OF_CLOCK: &str = "am a.m pm p.m noon midday midnight afternoon evening night tonight o'clock o’clock oclock sharp uhr half quarter \
    utc gmt cet cest bst est edt et cst cdt mst mdt pst pdt pt ist jst aest every each daily weekly week weeks h hour hours minutes min ago";
/// These name a day, or a time of a day that has none yet.
const OF_DAY: &str = "today tomorrow tmrw yesterday next morning lunch lunchtime eod early late weekend weekdays month day days \
    january february march april may june july august september october november december jan feb mar apr jun jul aug sep sept oct nov dec";
/// These count only after one of [`LINKS`], as in "at five".
const NUMBERS: &str = "one two three four five six seven eight nine ten eleven twelve morning";
/// The names of time zones begin so.
const ZONES: &str = "utc gmt africa/ america/ asia/ atlantic/ australia/ europe/ pacific/";
/// The most [`LINKS`] in a row.
const LINKS_MAX: usize = 3;

fn is_among(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|listed| listed == word)
}

pub(super) fn weekday(word: &str) -> Option<Weekday> {
    let offset = WEEKDAYS.iter().position(|names| is_among(names, word))?;
    Weekday::Monday.cycle_forward().nth(offset)
}

/// Whether `word` differs from the name of a day by a slip, such as `tomorow`. A long name may have two slips.
fn is_mistyped_day(word: &str) -> bool {
    let mut days =
        WEEKDAYS.iter().filter_map(|names| names.split(' ').next()).chain(["today", "tomorrow"]);
    word.len() < 12 && days.any(|day| strsim::osa_distance(day, word) <= day.len() / 4)
}

/// The word near the start of `text` that may continue the time before it. A time that `is_complete` has its day and its time of day.
pub(super) fn may_continue(mut text: &str, is_complete: bool) -> Option<&str> {
    for links in 0..=LINKS_MAX {
        let (typed, rest) = split(text);
        let word = typed.to_lowercase();
        let word = word
            .trim_start_matches(['(', '+', '~', '@', '-'])
            .trim_end_matches(['.', ',', ':', ')']);
        let is_of_day = is_among(OF_DAY, word) || weekday(word).is_some() || is_mistyped_day(word);
        let is_zone = ZONES.split(' ').any(|start| word.starts_with(start));
        // `@may` is a mention, and `@5` a time.
        let is_mention = typed.starts_with('@') && word.starts_with(char::is_alphabetic);
        if !is_mention
            && (word.starts_with(|c: char| c.is_ascii_digit())
                || is_among(OF_CLOCK, word)
                || is_zone
                || is_of_day && !is_complete
                || links > 0 && is_among(NUMBERS, word))
        {
            return Some(typed);
        }
        if !is_among(LINKS, &typed.to_lowercase()) {
            return None;
        }
        text = rest;
    }
    None
}
