//! The local times at which a person gets no notifications: the same hours on each day, or other ones for each weekday.

use jiff::civil::DateTime;
use serde::{Deserialize, Serialize};

use super::repeat::{DAY_MINUTES, ZONE_BYTES_MAX};

/// The part of each day without notifications, in minutes after the local midnight. It may end on the next day.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct QuietHours {
    pub(crate) from: u16,
    pub(crate) to: u16,
    /// Such as `Europe/Berlin`.
    pub(crate) zone: String,
}

/// Quiet hours for each day from Monday to Sunday. They are apart from [`QuietHours`], which a released client would misread.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct QuietWeek {
    /// `from` and `to` of each day. `[0, 1440]` is the whole day.
    ///
    /// `[1320, 420]` is the morning and the evening of that same day. So a quiet Sunday goes on until Monday's quiet hours end.
    pub(crate) days: [[u16; 2]; 7],
    pub(crate) zone: String,
}

fn covers([from, to]: [u16; 2], local: DateTime) -> bool {
    let minute = (i16::from(local.hour()) * 60 + i16::from(local.minute())).unsigned_abs();
    if from <= to { (from..to).contains(&minute) } else { !(to..from).contains(&minute) }
}

impl QuietHours {
    /// The zone may still be unknown.
    pub(crate) fn is_valid(&self) -> bool {
        self.from.max(self.to) < DAY_MINUTES && self.zone.len() <= ZONE_BYTES_MAX
    }

    pub(crate) fn covers(&self, local: DateTime) -> bool {
        covers([self.from, self.to], local)
    }
}

impl QuietWeek {
    /// The zone may still be unknown.
    pub(crate) fn is_valid(&self) -> bool {
        self.days.iter().all(|[from, to]| *from < DAY_MINUTES && *to <= DAY_MINUTES)
            && self.zone.len() <= ZONE_BYTES_MAX
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.days.iter().all(|[from, to]| from == to)
    }

    pub(crate) fn covers(&self, local: DateTime) -> bool {
        let weekday = local.weekday().to_monday_zero_offset().unsigned_abs();
        covers(self.days[usize::from(weekday)], local)
    }
}
