//! How a server chooses the timestamp of the next message, and how an age is shown.
//!
//! A message has one timestamp, in milliseconds since 1970. It is the time of the stamping server's clock, but never earlier than the
//! timestamp of the previous message. So an answer never looks older than its question, even if the clocks differ.
//!
//! ```text
//!   the clock says      10:00  10:01  10:00  10:02         10:03
//!   stamped             10:00  10:01  10:01  10:02 │ 40:07  10:03     a clock that was 30 hours ahead, once
//! ```
//!
//! The cost: a fast clock makes the timestamps of all later messages fast. [`AHEAD_MS_MAX`] limits that. A timestamp that is further ahead
//! came from a wrong clock, and the next message ignores it. Only then do timestamps decrease.

/// The greatest difference between two valid clocks, in milliseconds. Kerberos tolerates the same five minutes.
pub const AHEAD_MS_MAX: u64 = 5 * 60 * 1000;

/// A greater difference between a clock and the log time is a jump, in milliseconds. A restart takes less.
pub(crate) const JUMP_MS: u64 = 15 * 60 * 1000;

pub(crate) fn is_jump(from_ms: u64, to_ms: u64) -> bool {
    from_ms.abs_diff(to_ms) > JUMP_MS
}

/// The timestamp of a message that follows one of `previous_ms`, when the clock is at `clock_ms`.
///
/// ```
/// use roundtable::domain::timestamp::{AHEAD_MS_MAX, not_before};
///
/// assert_eq!(not_before(1_000, 2_000), 2_000);
/// assert_eq!(not_before(1_000 + AHEAD_MS_MAX, 1_000), 1_000 + AHEAD_MS_MAX);
/// assert_eq!(not_before(1_001 + AHEAD_MS_MAX, 1_000), 1_000);
/// ```
pub fn not_before(previous_ms: u64, clock_ms: u64) -> u64 {
    let is_wrong = previous_ms > clock_ms.saturating_add(AHEAD_MS_MAX);
    if is_wrong { clock_ms } else { previous_ms.max(clock_ms) }
}

/// The latest time after a message, which may have no timestamp.
pub(crate) fn after(previous_ms: u64, timestamp: Option<u64>) -> u64 {
    timestamp.map_or(previous_ms, |ms| not_before(previous_ms, ms))
}

/// `120 ms ago`, `12 s ago`.
pub(crate) fn ago(ms: u64) -> String {
    match ms {
        0..10_000 => format!("{ms} ms ago"),
        _ => format!("{} s ago", ms / 1000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_decrease_only_behind_a_clock_that_was_wrong() {
        let (day, now) = (86_400_000, 1_750_000_000_000);
        let clocks = [0, 5, 3, 1, 7, 30 * day, 8, 4, 9];
        let mut latest = 0;
        let stamps = clocks.map(|ahead| {
            latest = not_before(latest, now + ahead);
            latest - now
        });
        assert_eq!(stamps, [0, 5, 5, 5, 7, 30 * day, 8, 8, 9]);
        assert_eq!(after(7, None), 7);
        assert_eq!(not_before(u64::MAX, u64::MAX), u64::MAX);
    }
}
