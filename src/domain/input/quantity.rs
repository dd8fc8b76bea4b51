//! Numbers, sizes and durations: `1,000`, `1.5 GiB`, `30 days`.

use std::time::Duration;

use super::{keyword, trim};

/// A number with its unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quantity {
    /// Without a unit.
    Count(u64),
    Bytes(u64),
    Time(Duration),
}

/// The spellings of each unit of size, and its bytes. A single letter such as `G` is missing: it is decimal in some programs, and binary
/// in others.
const SIZES: [(&[&str], u64); 9] = [
    (&["b", "byte", "bytes"], 1),
    (&["kb"], 1_000),
    (&["mb"], 1_000_000),
    (&["gb"], 1_000_000_000),
    (&["tb"], 1_000_000_000_000),
    (&["kib", "ki"], 1 << 10),
    (&["mib", "mi"], 1 << 20),
    (&["gib", "gi"], 1 << 30),
    (&["tib", "ti"], 1 << 40),
];

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// The spellings of each unit of time, and its milliseconds.
const TIMES: [(&[&str], u64); 8] = [
    (&["ms", "millisecond", "milliseconds"], 1),
    (&["s", "sec", "secs", "second", "seconds"], 1000),
    (&["m", "min", "mins", "minute", "minutes"], 60 * 1000),
    (&["h", "hr", "hrs", "hour", "hours"], 60 * 60 * 1000),
    (&["d", "day", "days"], DAY_MS),
    (&["w", "week", "weeks"], 7 * DAY_MS),
    (&["mo", "month", "months"], 30 * DAY_MS),
    (&["y", "year", "years"], 365 * DAY_MS),
];

/// What may stand between groups of three digits.
const THOUSANDS: [char; 6] = [',', '_', '\'', ' ', '\u{a0}', '\u{202f}'];

impl Quantity {
    /// The quantity in `text`. `None` if it has no number or an unknown unit: the caller knows which example to give.
    pub(crate) fn parse(text: &str) -> Result<Option<Self>, String> {
        let (number, unit) = split(text);
        // A capital M may be months or megabytes, but hardly minutes.
        if unit == "M" || !number.starts_with(|c: char| c.is_ascii_digit()) {
            return Ok(None);
        }
        let unit = keyword(unit);
        let find = |units: &[(&[&str], u64)]| {
            units.iter().find(|(names, _)| names.contains(&unit.as_str())).map(|found| found.1)
        };
        Ok(Some(if let Some(bytes) = find(&SIZES) {
            Self::Bytes(multiplied(number, bytes)?)
        } else if let Some(ms) = find(&TIMES) {
            Self::Time(Duration::from_millis(multiplied(number, ms)?))
        } else if unit.is_empty() {
            let count = multiplied(number, 1)?;
            if number.split_once('.').is_some_and(|(_, rest)| rest.bytes().any(|c| c != b'0')) {
                return Err("is not a whole number".into());
            }
            Self::Count(count)
        } else {
            return Ok(None);
        }))
    }
}

/// The number and the unit of `text`.
fn split(text: &str) -> (&str, &str) {
    let text = trim(text);
    let text = text.strip_prefix('+').unwrap_or(text);
    let unit =
        text.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.' || THOUSANDS.contains(&c));
    (text[..text.len() - unit.len()].trim_end(), unit)
}

/// The decimal `number` times `factor`, rounded down.
fn multiplied(number: &str, factor: u64) -> Result<u64, String> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let groups: Vec<&str> = whole.split(THOUSANDS).collect();
    let may_lead_groups = groups[0].len() <= 3 && !whole.starts_with('0');
    let is_grouped = may_lead_groups && groups[1..].iter().all(|group| group.len() == 3);
    if (groups.len() > 1 && !is_grouped) || !fraction.bytes().all(|c| c.is_ascii_digit()) {
        return Err("has a misplaced separator; write 1500, 1,500 or 1.5".into());
    }
    if groups.len() == 1 && may_lead_groups && fraction.len() == 3 {
        return Err(format!(
            "is ambiguous: the point may separate thousands; write {whole}{fraction}, or a fraction with fewer digits"
        ));
    }
    let exact = || {
        let digits: u128 = (groups.concat() + fraction).parse().ok()?;
        let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
        (digits.checked_mul(factor.into())? / scale).try_into().ok()
    };
    exact().ok_or_else(|| "is too large".into())
}

/// Whether the unit of `text` is `m`. That is minutes, but for a long time people mean months by it.
pub(crate) fn has_unit_m(text: &str) -> bool {
    split(text).1.eq_ignore_ascii_case("m")
}

/// A size for people, such as `100 MiB` or `1.5 GiB`.
pub(crate) fn size_text(bytes: u64) -> String {
    let units = [(30, "GiB"), (20, "MiB"), (10, "KiB")];
    let Some((shift, unit)) = units.into_iter().find(|(shift, _)| bytes >> shift > 0) else {
        return format!("{bytes} bytes");
    };
    let number = format!("{:.1}", bytes as f64 / (1_u64 << shift) as f64);
    format!("{} {unit}", number.trim_end_matches(".0"))
}

/// Parses a whole number such as `1000` or `1,000`.
pub(crate) fn count(text: &str) -> Result<u64, String> {
    match Quantity::parse(text)? {
        Some(Quantity::Count(count)) => Ok(count),
        _ => Err("is not a whole number such as 1000".into()),
    }
}

/// Parses a size such as `1GiB`, or a number of bytes.
pub(crate) fn size(text: &str) -> Result<u64, String> {
    match Quantity::parse(text)? {
        Some(Quantity::Count(bytes) | Quantity::Bytes(bytes)) => Ok(bytes),
        _ => Err("is not a size such as 1GiB (B, kB, MB, GB, TB, KiB, MiB, GiB, TiB)".into()),
    }
}

/// Parses a duration such as `90s`, `15m` or `30 days`. A month has 30 days, and a year 365.
pub fn duration(text: &str) -> Result<Duration, String> {
    match Quantity::parse(text)? {
        Some(Quantity::Time(time)) => Ok(time),
        _ => Err("is not a duration such as 30d or 12h (s, min, h, d, w, mo, y)".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_spellings_give_the_right_value() {
        for text in ["1500", " 1500\r", "+1500", "1,500", "1_500", "1 500", "1'500", "1500.0"] {
            assert_eq!(count(text), Ok(1500), "{text:?}");
        }
        assert_eq!(count("12,000,000"), Ok(12_000_000));
        for (text, bytes) in [
            ("4096", 4096),
            ("1GB", 1_000_000_000),
            ("1GiB", 1 << 30),
            ("1 gib", 1 << 30),
            ("1.5GiB", 3 << 29),
            ("0.125 KiB", 128),
            ("10MiB", 10 << 20),
            ("512Mi", 512 << 20),
            ("1,500 kB", 1_500_000),
        ] {
            assert_eq!(size(text), Ok(bytes), "{text:?}");
        }
        let day = 86_400;
        for (text, seconds) in [
            ("90s", 90),
            ("15m", 900),
            ("1.5 Hours", 5400),
            ("30 days", 30 * day),
            ("30D", 30 * day),
            ("4w", 28 * day),
            ("6mo", 180 * day),
            ("1y", 365 * day),
        ] {
            assert_eq!(duration(text), Ok(Duration::from_secs(seconds)), "{text:?}");
        }
    }

    #[test]
    fn what_is_ambiguous_or_wrong_is_refused_with_the_cause() {
        for (text, cause) in [
            ("1.000", "the point may separate thousands; write 1000"),
            ("1.500GB", "the point may separate thousands; write 1500"),
            ("1,5GB", "misplaced separator"),
            ("0,125GB", "misplaced separator"),
            ("1.000.000", "misplaced separator"),
            ("1 2", "misplaced separator"),
            ("1500.5", "not a whole number"),
            ("1G", "not a size such as 1GiB"),
            ("512M", "not a size such as 1GiB"),
            ("30d", "not a size"),
            ("-1", "not a size"),
            ("", "not a size"),
            ("18446744073709551616", "too large"),
            ("99999999999TiB", "too large"),
        ] {
            let refusal = size(text).unwrap_err();
            assert!(refusal.contains(cause), "{text:?} {refusal}");
        }
        for text in ["30", "6M", "1GB", "d", "1h30m"] {
            assert!(duration(text).unwrap_err().contains("such as 30d"), "{text:?}");
        }
    }
}
