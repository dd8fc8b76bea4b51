//! When a [timer](super::timer) repeats: on weekdays or on a day of each month, at a local time.

use std::collections::BTreeSet;
use std::fmt;

use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use super::is_zero;

pub(crate) const DAY_MINUTES: u16 = 24 * 60;
/// The longest name of a time zone.
pub(crate) const ZONE_BYTES_MAX: usize = 64;
/// Each rule has a day among this many.
const DAYS_TRIED: usize = 64;
const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/// See the module. In a request, the default value ends a repetition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct Repeat {
    /// 1 is Monday, and 7 is Sunday.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) weekdays: BTreeSet<u8>,
    /// A month without this day has the repetition on its last day.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) day_of_month: u64,
    /// After the local midnight.
    pub(crate) minute: u16,
    /// Such as `Europe/Berlin`.
    pub(crate) zone: String,
}

impl Repeat {
    /// Whether the numbers make a rule. The zone may still be unknown.
    pub(crate) fn is_valid(&self) -> bool {
        self.weekdays.is_empty() != (self.day_of_month == 0)
            && self.weekdays.iter().all(|day| (1..=7).contains(day))
            && self.day_of_month <= 31
            && self.minute < DAY_MINUTES
            && self.zone.len() <= ZONE_BYTES_MAX
    }

    fn has(&self, date: Date) -> bool {
        let [weekday, day, last] =
            [date.weekday().to_monday_one_offset(), date.day(), date.days_in_month()]
                .map(i8::unsigned_abs);
        self.weekdays.contains(&weekday) || self.day_of_month.min(last.into()) == u64::from(day)
    }

    /// The first time after `after_ms`, by the rules of `zone`. A local time that summer time skips is moved by the skipped span,
    /// and one that occurs twice counts once.
    pub(crate) fn next_after(&self, after_ms: u64, zone: &TimeZone) -> Option<u64> {
        let after = Timestamp::from_millisecond(after_ms.try_into().ok()?).ok()?;
        let [hour, minute] = [self.minute / 60, self.minute % 60].map(i8::try_from);
        let time = Time::new(hour.ok()?, minute.ok()?, 0, 0).ok()?;
        // A skipped time can be moved past midnight.
        let first = zone.to_datetime(after).date().yesterday().ok();
        let dates = std::iter::successors(first, |date| date.tomorrow().ok()).take(DAYS_TRIED);
        let mut times = dates
            .filter(|date| self.has(*date))
            .filter_map(|date| zone.to_timestamp(date.to_datetime(time)).ok());
        times.find(|time| *time > after)?.as_millisecond().try_into().ok()
    }
}

impl fmt::Display for Repeat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let days = (1..).zip(WEEKDAYS).filter(|(number, _)| self.weekdays.contains(number));
        match self.day_of_month {
            0 => write!(f, "each {}", days.map(|(_, name)| name).collect::<Vec<_>>().join(", "))?,
            day => write!(f, "on day {day} of each month")?,
        }
        write!(f, " at {:02}:{:02} {}", self.minute / 60, self.minute % 60, self.zone)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repetition_keeps_its_local_time() {
        let berlin = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let ms = |text: &str| text.parse::<Timestamp>().unwrap().as_millisecond().unsigned_abs();
        for (weekdays, day_of_month, minute, after, next) in [
            (&[1, 5][..], 0, 540, "2027-03-26T07:59Z", "2027-03-26T08:00Z"),
            (&[1, 5], 0, 540, "2027-03-26T08:00Z", "2027-03-29T07:00Z"),
            (&[1], 0, 540, "2027-10-25T07:00Z", "2027-11-01T08:00Z"),
            // 02:30 is skipped in spring, and occurs twice in autumn.
            (&[7], 0, 150, "2027-03-27T00:00Z", "2027-03-28T01:30Z"),
            (&[7], 0, 150, "2027-10-30T00:00Z", "2027-10-31T00:30Z"),
            (&[7], 0, 150, "2027-10-31T00:30Z", "2027-11-07T01:30Z"),
            (&[], 31, 0, "2028-01-30T23:00Z", "2028-02-28T23:00Z"),
            (&[], 31, 0, "2028-02-28T23:00Z", "2028-03-30T22:00Z"),
            (&[], 1, 1439, "2027-12-01T22:59Z", "2028-01-01T22:59Z"),
        ] {
            let weekdays = weekdays.iter().copied().collect();
            let repeat = Repeat { weekdays, day_of_month, minute, zone: "Berlin".into() };
            assert!(repeat.is_valid());
            assert_eq!(repeat.next_after(ms(after), &berlin), Some(ms(next)), "{repeat} {after}");
            assert_eq!(repeat.next_after(u64::MAX, &berlin), None);
        }
    }
}
