//! Repeats a request with exponential backoff and jitter, within a bound of attempts and one of time.

#![expect(clippy::disallowed_methods, reason = "it waits for real servers")]

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, never};

use super::Failure;
use crate::network::backoff::Backoff;

const ATTEMPTS_MAX: u32 = 8;

/// It belongs to the process, as signals do.
static STOP: OnceLock<Receiver<()>> = OnceLock::new();

/// Once `stop` is disconnected, this process repeats no request.
pub(crate) fn stop_with(stop: Receiver<()>) {
    let _ = STOP.set(stop);
}

/// The attempts of one request.
#[derive(Clone, Debug)]
pub(crate) struct Repeats {
    backoff: Backoff,
    patience: Duration,
    failures: u32,
    first_failure: Option<Instant>,
}

impl Repeats {
    /// All pauses together take about one `timeout`, unless the server asks for more. No attempt begins later than `patience` after the
    /// first failure.
    pub(crate) fn new(timeout: Duration, patience: Duration) -> Self {
        let backoff = Backoff::new(timeout / 100, Duration::MAX);
        Self { backoff, patience, failures: 0, first_failure: None }
    }

    /// Calls `attempt` until it succeeds, fails permanently, or a bound is reached.
    pub(crate) fn run<T>(
        &mut self,
        mut attempt: impl FnMut() -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        loop {
            match attempt() {
                Ok(done) => return Ok(done),
                Err(failure) => self.wait_after(failure)?,
            }
        }
    }

    /// Waits until the next attempt is due. Returns `failure` if there is none.
    pub(super) fn wait_after(&mut self, failure: Failure) -> Result<(), Failure> {
        let pause = failure.pause.and_then(|it| self.pause(it, Instant::now(), fastrand::f64()));
        let Some(pause) = pause else { return Err(failure) };
        log::debug!("{}; the next attempt is in {pause:.1?}", failure.reason);
        match STOP.get().unwrap_or(&never()).recv_timeout(pause) {
            Err(RecvTimeoutError::Timeout) => Ok(()),
            _ => Err(failure),
        }
    }

    pub(crate) fn forget_failures(&mut self) {
        (self.failures, self.first_failure) = (0, None);
    }

    /// Counts a failure after which the server has `asked` for a pause. `chance` is between 0 and 1.
    pub(crate) fn pause(&mut self, asked: Duration, now: Instant, chance: f64) -> Option<Duration> {
        let backoff = self.backoff.after(self.failures);
        self.failures = ATTEMPTS_MAX.min(self.failures + 1);
        let pause = asked.saturating_add(backoff.mul_f64(f64::midpoint(1.0, chance)));
        let left = self.patience.checked_sub(now - *self.first_failure.get_or_insert(now))?;
        (self.failures < ATTEMPTS_MAX && pause <= left).then_some(pause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In milliseconds, if the server asks for `asked` seconds, and each attempt `takes` some.
    fn pauses(asked: u64, takes: u64, chance: f64) -> Vec<u128> {
        let (seconds, mut now) = (Duration::from_secs, Instant::now());
        let mut repeats = Repeats::new(seconds(10), seconds(30));
        let next = || {
            let pause = repeats.pause(seconds(asked), now, chance)?;
            now += pause + seconds(takes);
            Some(pause.as_millis())
        };
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn pauses_double_and_vary_until_the_attempts_are_used_up() {
        assert_eq!(pauses(0, 0, 1.0), [100, 200, 400, 800, 1600, 3200, 6400]);
        assert_eq!(pauses(0, 0, 0.0), [50, 100, 200, 400, 800, 1600, 3200]);
    }

    #[test]
    fn no_attempt_is_sooner_than_the_server_asks_or_later_than_the_patience() {
        assert_eq!(pauses(12, 0, 1.0), [12_100, 12_200]);
        assert_eq!(pauses(0, 10, 1.0), [100, 200, 400]);
        assert_eq!(pauses(u64::MAX, 0, 1.0), [0; 0]);
    }
}
