//! Helpers for unit tests, and the entry points of the fuzzer.

pub mod fuzzing;
#[cfg(test)]
pub(crate) mod message_types;

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

/// A fixed start for virtual time. Tests of algorithms add to it, and do not read the clock again.
#[expect(clippy::disallowed_methods, reason = "one fixed start for virtual time")]
pub(crate) fn start() -> Instant {
    static START: OnceLock<Instant> = OnceLock::new();
    *START.get_or_init(Instant::now)
}

/// The processor time of this thread, which does not depend on other programs.
pub(crate) fn processor_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec.unsigned_abs(), u32::try_from(time.tv_nsec).unwrap_or_default())
}
