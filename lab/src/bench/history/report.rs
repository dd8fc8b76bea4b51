//! A table of figures, each beside its goal.

use std::time::Duration;

use crate::bench::format::{aligned, bytes, duration, or_dash};

/// The goal for the resident memory of a server, in KiB.
const MEMORY_GOAL_KIB: u64 = 100 * 1024;

/// The rows, the headings first.
#[derive(Debug)]
pub(super) struct Report(Vec<Vec<String>>);

impl Report {
    /// A table without figures.
    pub(super) fn new(title: String) -> Self {
        Self(vec![vec![title, "MEASURED".into(), "GOAL".into(), String::new()]])
    }

    /// Adds a figure. A `goal` comes with whether it is met.
    pub(super) fn row(&mut self, what: &str, measured: String, goal: Option<(String, bool)>) {
        let (goal, is_met) = goal.unwrap_or((String::new(), true));
        self.0.push(vec![what.into(), measured, goal, if is_met { "" } else { "MISSED" }.into()]);
    }

    /// Adds a figure that has no goal.
    pub(super) fn note(&mut self, what: &str, measured: String) {
        self.row(what, measured, None);
    }

    /// Adds a time.
    pub(super) fn time(&mut self, what: &str, time: Duration, goal: Option<Duration>) {
        let shown = |time: Duration| duration(time.as_secs_f64() * 1e6);
        self.row(what, shown(time), goal.map(|goal| (shown(goal), time <= goal)));
    }

    /// Adds the 95th percentile of `times`.
    pub(super) fn times(&mut self, what: &str, times: Vec<Duration>, goal: Duration) {
        self.time(&format!("{what}, 95 %"), percentile(times, 95), Some(goal));
    }

    /// Adds the memory of a server, if it could be read.
    pub(super) fn memory(&mut self, what: &str, kib: Option<u64>) {
        let shown = |kib: u64| bytes(kib as f64 * 1024.0);
        let goal = kib.map(|kib| (shown(MEMORY_GOAL_KIB), kib < MEMORY_GOAL_KIB));
        self.row(what, or_dash(kib.map(shown)), goal);
    }

    /// The table for people.
    pub(super) fn text(&self) -> String {
        aligned(&self.0, 1)
    }
}

/// The time within which `percent` of `times` lie.
pub(super) fn percentile(mut times: Vec<Duration>, percent: usize) -> Duration {
    times.sort_unstable();
    let time = times.get((times.len() * percent).div_ceil(100).saturating_sub(1));
    time.copied().unwrap_or_default()
}
