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

    /// A page `can_wait` if it is hidden, and has nothing to send.
    pub(super) fn tick(&mut self, now: u64, can_wait: bool) -> Verdict {
        let (ask_after, answer_within) = if can_wait { (12_000, 3000) } else { (2000, 1500) };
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
