//! Exponential back-off: the pauses between attempts that fail in a row. Callers add jitter where many of them could act at once.

use std::time::Duration;

/// Pauses that double from `first` up to `most`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backoff {
    first: Duration,
    most: Duration,
    /// The pause after the next failure.
    pub(crate) next: Duration,
}

impl Backoff {
    pub(crate) const fn new(first: Duration, most: Duration) -> Self {
        Self { first, most, next: first }
    }

    /// Counts a failure, and returns the pause after it.
    pub(crate) fn fail(&mut self) -> Duration {
        let doubled = self.most.min(self.next.saturating_mul(2));
        std::mem::replace(&mut self.next, doubled)
    }

    pub(crate) fn has_failed(self) -> bool {
        self.next > self.first
    }

    pub(crate) fn reset(&mut self) {
        self.next = self.first;
    }

    /// The pause after a failure, for a caller that has counted the `earlier` ones itself.
    pub(crate) fn after(self, earlier: u32) -> Duration {
        self.most.min(self.first.saturating_mul(2_u32.saturating_pow(earlier)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_their_limit_until_a_reset() {
        let mut backoff = Backoff::new(Duration::from_secs(3), Duration::from_secs(20));
        assert_eq!([(); 5].map(|()| backoff.fail().as_secs()), [3, 6, 12, 20, 20]);
        assert_eq!(
            [0, 1, 2, 3, u32::MAX].map(|count| backoff.after(count).as_secs()),
            [3, 6, 12, 20, 20]
        );
        assert!(backoff.has_failed());
        backoff.reset();
        assert!(!backoff.has_failed() && backoff.fail().as_secs() == 3);
    }
}
