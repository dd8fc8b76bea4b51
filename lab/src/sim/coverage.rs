//! Whether a batch of seeds tested enough. Every kind of fault must have happened, and clients must have sent messages, which could reveal
//! a violation.

use std::collections::BTreeMap;

use super::plan::LASTING_CUT;
use super::{EXPECTED, EXPECTED_BLOCKS, EXPECTED_CHANGES, EXPECTED_SNAPSHOTS, Report};

/// A run is busy if at least this many messages were acknowledged. Half of all runs must be busy.
pub const BUSY: u64 = 100;

/// The events in a batch of runs.
#[derive(Clone, Debug, Default)]
pub struct Coverage {
    /// Runs.
    pub seeds: u64,
    /// Runs with [`BUSY`] acknowledged messages or more.
    pub busy: u64,
    /// Whether the design of the runs makes snapshots.
    pub makes_snapshots: bool,
    /// How often each fault and each other required event happened.
    pub counters: BTreeMap<&'static str, u64>,
}

impl Coverage {
    /// Adds the counts of `report`.
    pub fn add(&mut self, report: &Report) {
        self.seeds += 1;
        self.busy += u64::from(report.acked >= BUSY);
        self.makes_snapshots |= report.makes_snapshots;
        for (what, count) in &report.counters {
            *self.counters.entry(what).or_default() += count;
        }
    }

    /// The required events that did not happen.
    pub fn missing(&self) -> Vec<&'static str> {
        let snapshots = EXPECTED_SNAPSHOTS.into_iter().chain(EXPECTED_BLOCKS);
        let snapshots = snapshots.chain(EXPECTED_CHANGES).filter(|_| self.makes_snapshots);
        let all = EXPECTED.into_iter().chain([LASTING_CUT]).chain(snapshots);
        all.filter(|what| !self.counters.contains_key(what)).collect()
    }

    /// The reason why the batch, run with every fault, did not test enough; `None` if it did.
    pub fn complaint(&self) -> Option<String> {
        let Self { seeds, busy, .. } = self;
        let missing = self.missing();
        if !missing.is_empty() {
            let missing = missing.join(", ");
            return Some(format!(
                "{seeds} seeds did not test enough: these never happened: {missing}"
            ));
        }
        (busy * 2 < *seeds).then(|| {
            format!(
                "{seeds} seeds did not test enough: only {busy} had {BUSY} acknowledged messages"
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_that_did_not_happen_and_silent_runs_prove_nothing() {
        let mut coverage =
            Coverage { seeds: 4, busy: 1, makes_snapshots: true, ..Coverage::default() };
        let all = EXPECTED.into_iter().chain([LASTING_CUT]);
        for what in all.chain(EXPECTED_SNAPSHOTS).chain(EXPECTED_BLOCKS).chain(EXPECTED_CHANGES) {
            let complaint = coverage.complaint().unwrap();
            assert!(
                complaint.contains("never happened") && complaint.contains(what),
                "{complaint}"
            );
            coverage.counters.insert(what, 1);
        }
        assert_eq!(
            coverage.complaint().unwrap(),
            "4 seeds did not test enough: only 1 had 100 acknowledged messages"
        );
        coverage.busy = 2;
        assert_eq!(coverage.complaint(), None);
    }
}
