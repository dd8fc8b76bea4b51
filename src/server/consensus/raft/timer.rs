//! The election timer: when a server campaigns (5.2).

use std::time::{Duration, Instant};

/// When the leader is known to be gone, the first follower campaigns within this fraction of an election timeout.
const SOON: u32 = 8;
/// After an election without a winner, this many retries follow short waits. Each wait is twice as long as the one
/// before.
const SHORT_WAITS: u32 = 4;

/// The time of the next campaign, and the random numbers that spread it.
#[derive(Debug)]
pub(super) struct ElectionTimer {
    timeout: Duration,
    rng: fastrand::Rng,
    deadline: Option<Instant>,
    /// How many more times the server may campaign after a short wait, because the leader is gone.
    short_waits: u32,
    last_tick: Option<Instant>,
}

impl ElectionTimer {
    pub(super) fn new(timeout: Duration, rng: fastrand::Rng) -> Self {
        Self { timeout, rng, deadline: None, short_waits: 0, last_tick: None }
    }

    /// The election timeout.
    pub(super) fn timeout(&self) -> Duration {
        self.timeout
    }

    /// A follower campaigns within this time after the leader died.
    pub(super) fn soon(&self) -> Duration {
        self.timeout / SOON
    }

    /// When to campaign. If it is `None`, the next tick restarts the timer.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    pub(super) fn set(&mut self, deadline: Option<Instant>) {
        self.deadline = deadline;
    }

    /// The only source of random numbers of a server.
    pub(super) fn rng(&mut self) -> &mut fastrand::Rng {
        &mut self.rng
    }

    /// Waits for an election timeout, and if `is_random` for up to another one.
    pub(super) fn restart(&mut self, is_random: bool, now: Instant) {
        let luck = if is_random { self.rng.f64() } else { 0.0 };
        self.deadline = Some(now + self.timeout + self.timeout.mul_f64(luck));
        self.short_waits = 0;
    }

    /// Waits for a random time between `wait` and twice that.
    pub(super) fn back_off(&mut self, wait: Duration, now: Instant) {
        self.deadline = Some(now + wait + wait.mul_f64(self.rng.f64()));
    }

    /// The connection to the leader, last heard at `heard`, is gone. If that was a moment ago, the leader has died:
    /// this server campaigns soon, after a random delay. If the leader had been silent before, it may only be busy, and
    /// gets more time to return.
    pub(super) fn campaign_soon(&mut self, heard: Option<Instant>, now: Instant) {
        let died = heard.is_some_and(|heard| now.duration_since(heard) < self.timeout / 2);
        let most = if died { self.soon() } else { self.timeout };
        self.deadline = Some(now + most.mul_f64(self.rng.f64()));
        self.short_waits = SHORT_WAITS;
    }

    pub(super) fn has_short_waits(&self) -> bool {
        self.short_waits > 0
    }

    /// Takes the next short wait, or a whole timeout if none is left.
    pub(super) fn retry(&mut self, now: Instant) {
        if self.short_waits == 0 {
            return self.restart(true, now);
        }
        self.back_off(self.soon() * 2u32.pow(SHORT_WAITS - self.short_waits) / 2, now);
        self.short_waits -= 1;
    }

    /// Notes a tick. Returns whether it came so late that the server must have slept.
    pub(super) fn tick_is_late(&mut self, now: Instant) -> bool {
        self.last_tick.replace(now).is_some_and(|last| now.duration_since(last) > self.timeout / 2)
    }
}
