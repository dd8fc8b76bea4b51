//! When a page asks a silent server for a sign of life, and when it gives up, as in the page's `silence.js`.

use super::MS;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Silence {
    heard: u64,
    asked: Option<u64>,
}

pub(super) enum Verdict {
    Wait,
    Ask,
    Gone,
}

impl Silence {
    pub(super) fn since(heard: u64) -> Self {
        Self { heard, asked: None }
    }

    /// A page `can_wait` if it is hidden, and has nothing to send. One that `is_old` belongs to version 0.5 or earlier.
    pub(super) fn tick(&mut self, now: u64, can_wait: bool, is_old: bool) -> Verdict {
        let idle = (if is_old { 5000 } else { 12_000 }, 3000);
        let (ask_after, answer_within) = if can_wait { idle } else { (2000, 1500) };
        match self.asked {
            None if now >= self.heard + ask_after * MS => {
                self.asked = Some(now);
                Verdict::Ask
            }
            Some(asked) if now >= asked + answer_within * MS => Verdict::Gone,
            _ => Verdict::Wait,
        }
    }
}
