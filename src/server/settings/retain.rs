//! How much of its log a server keeps: `--retain`.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::domain::ids::Name;
use crate::domain::input::{self, Quantity, has_unit_m, keyword};

/// How much of its log a server of the designs `sequencer` and `raft` keeps besides what it needs. Only whole files are
/// deleted, and only when that is worth it. So up to an eighth more may be kept, plus `--segment-bytes`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Retain {
    /// All of it.
    #[default]
    Everything,
    /// The newest entries, up to this many bytes.
    Bytes(u64),
    /// Entries up to this age, by the timestamps in the log.
    Age(Duration),
}

/// The units in which sizes are written, in bytes, the largest first.
const SIZES: [(&str, u64); 5] =
    [("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("B", 1)];
/// The units in which ages are written, in seconds, the longest first.
const AGES: [(&str, u64); 4] = [("d", 86_400), ("h", 3_600), ("min", 60), ("s", 1)];

impl FromStr for Retain {
    type Err = String;

    /// Parses `everything`, a size such as `1GiB`, or an age such as `30d`. The error message continues a sentence that
    /// begins with the text.
    fn from_str(text: &str) -> Result<Self, String> {
        if keyword(text) == "everything" {
            return Ok(Self::Everything);
        }
        let retain = match quantity(text)? {
            Some(Quantity::Bytes(bytes)) => Self::Bytes(bytes),
            Some(Quantity::Time(age)) => Self::Age(Duration::from_secs(age.as_secs())),
            _ => {
                return Err("is neither a size such as 1GiB (B, kB, MB, GB, TB, KiB, MiB, GiB, TiB) nor an age such as 30d \
                            (s, min, h, d, w, mo, y), nor everything"
                    .into());
            }
        };
        if matches!(retain, Self::Bytes(0) | Self::Age(Duration::ZERO)) {
            return Err("keeps nothing; give a size such as 1GiB or an age such as 30d".into());
        }
        Ok(retain)
    }
}

/// The quantity in `text`. A wrong guess at the unit `m` would delete messages.
fn quantity(text: &str) -> Result<Option<Quantity>, String> {
    if has_unit_m(text) {
        return Err(
            "is ambiguous; write min for minutes, mo for months, or MB for megabytes".into()
        );
    }
    Quantity::parse(text)
}

/// Parses an age such as `30d`. The error is a sentence for the operator.
pub(crate) fn parse_age(text: &str) -> Result<Duration, String> {
    match quantity(text).map_err(|problem| format!("{text:?} {problem}"))? {
        Some(Quantity::Time(age)) if age.as_secs() > 0 => Ok(age),
        _ => Err("give a time such as 30d (s, min, h, d, w, mo, y)".into()),
    }
}

/// How long one room keeps its messages: `--retain-room`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomAge {
    /// The room.
    pub room_id: Name,
    /// Older messages are dropped. `Duration::MAX` keeps them for ever.
    pub age: Duration,
}

/// The age of a room that keeps all its messages.
const FOREVER: &str = "forever";

impl RoomAge {
    pub(crate) fn is_forever(&self) -> bool {
        self.age == Duration::MAX
    }

    /// Refuses a list that gives one room two ages. The error continues a sentence that begins with the list.
    pub(crate) fn must_agree(list: &[Self]) -> Result<(), String> {
        let mut ages = BTreeMap::new();
        match list
            .iter()
            .find(|named| *ages.entry(&named.room_id).or_insert(named.age) != named.age)
        {
            Some(named) => Err(format!("names the room {} twice; remove one item", named.room_id)),
            None => Ok(()),
        }
    }

    /// Such as `lobby=7d`. It parses to the same value.
    pub(crate) fn text(&self) -> String {
        let age =
            if self.is_forever() { FOREVER.into() } else { Retain::Age(self.age).to_string() };
        format!("{}={age}", self.room_id)
    }
}

impl FromStr for RoomAge {
    type Err = String;

    /// Parses `lobby=7d` or `legal=forever`.
    fn from_str(text: &str) -> Result<Self, String> {
        let (name, age) = text.split_once('=').ok_or("give a room and a time, such as lobby=7d")?;
        let room_id = match input::trim(name).trim_start_matches('#') {
            // A room's title is known by this id, too.
            title if title.contains(' ') => Name::of_old(title),
            _ => input::name::room(name).map_err(|fault| format!("the name {name:?} {fault}"))?,
        };
        let is_forever = [FOREVER, "for ever", "everything"].contains(&&*keyword(age));
        let age = if is_forever { Duration::MAX } else { parse_age(age)? };
        Ok(Self { room_id, age })
    }
}

impl fmt::Display for Retain {
    /// Uses the largest unit without a remainder, so that the text parses to the same value.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (count, units) = match self {
            Self::Everything => return f.write_str("everything"),
            Self::Bytes(0) => return f.write_str("0B"),
            Self::Bytes(bytes) => (*bytes, &SIZES[..]),
            Self::Age(age) => (age.as_secs(), &AGES[..]),
        };
        let (name, factor) =
            units.iter().find(|(_, factor)| count % factor == 0).unwrap_or(&("", 1));
        write!(f, "{}{name}", count / factor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_ages_and_everything_are_read_and_written() {
        let days = |days: u64| Retain::Age(Duration::from_secs(days * 86_400));
        for (text, wanted, written) in [
            ("everything", Retain::Everything, "everything"),
            ("1GiB", Retain::Bytes(1 << 30), "1GiB"),
            ("1024MiB", Retain::Bytes(1 << 30), "1GiB"),
            ("1025B", Retain::Bytes(1025), "1025B"),
            ("3KiB", Retain::Bytes(3072), "3KiB"),
            ("2TiB", Retain::Bytes(2 << 40), "2TiB"),
            ("30d", days(30), "30d"),
            ("30 days", days(30), "30d"),
            ("30D", days(30), "30d"),
            ("4w", days(28), "28d"),
            ("1y", days(365), "365d"),
            ("1GB", Retain::Bytes(1_000_000_000), "1000000000B"),
            ("1 GiB", Retain::Bytes(1 << 30), "1GiB"),
            ("1.5GiB", Retain::Bytes(3 << 29), "1536MiB"),
            (" Everything", Retain::Everything, "everything"),
            ("24h", days(1), "1d"),
            ("90min", Retain::Age(Duration::from_secs(5400)), "90min"),
            ("7s", Retain::Age(Duration::from_secs(7)), "7s"),
        ] {
            assert_eq!(text.parse(), Ok(wanted), "{text}");
            assert_eq!(wanted.to_string(), written);
        }
    }

    #[test]
    fn what_is_neither_is_refused_with_an_example() {
        for (text, wanted) in [
            ("", "neither a size such as 1GiB"),
            ("7", "neither a size"),
            ("GiB", "neither a size"),
            ("-1d", "nor an age such as 30d"),
            ("6m", "is ambiguous; write min for minutes, mo for months"),
            ("0d", "keeps nothing"),
            ("0KiB", "keeps nothing"),
            ("99999999999TiB", "is too large"),
            ("99999999999999999999999d", "is too large"),
        ] {
            let refusal = text.parse::<Retain>().unwrap_err();
            assert!(refusal.contains(wanted), "{text}: {refusal}");
        }
    }
}
