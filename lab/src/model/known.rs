//! The one list of expected failures.
//!
//! A history ends at its first failure, so a frequent fault would hide all others. Each entry therefore says which action leads to it, and
//! random histories leave that action out. Its shrunk story is played apart, and must still fail. When the fault is mended, that fails the
//! run until the entry is deleted. Then all histories play the action.

mod list;

use super::play::Run;
use super::situation::Situation;
use super::story::{Action, Story};
pub(super) use list::{FIXED, KNOWN};

#[derive(Debug)]
pub(crate) struct Known {
    pub(super) name: &'static str,
    /// The kind of its finding.
    kind: &'static str,
    json: &'static str,
    /// Whether the failure may follow from the next action.
    pub(super) follows: fn(&Situation, &Action) -> bool,
}

impl Known {
    pub(super) fn story(&self) -> Story {
        serde_json::from_str(self.json).expect("a saved story")
    }

    /// Whether the `run` of its story is as expected, and the words for that.
    pub(super) fn judge(&self, run: &Run) -> (bool, &'static str) {
        match &run.finding {
            Some(finding) if finding.kind == self.kind => (true, "fails as expected."),
            Some(_) => (false, "fails in another way than expected."),
            None => {
                (false, "passes. If it is mended, delete it from the list of expected failures.")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::driver::Finding;

    #[test]
    fn each_story_is_short() {
        for known in KNOWN {
            assert!((1..=15).contains(&known.story().actions.len()), "{}", known.name);
        }
    }

    #[test]
    fn a_story_that_passes_or_fails_otherwise_is_not_as_expected() {
        let known = Known { name: "", kind: "twice", json: "", follows: |_, _| false };
        let run = |kind: Option<&str>| Run {
            lines: vec![],
            tried: vec![],
            finding: kind.map(|it| Finding::new(it, "")),
        };
        assert_eq!(
            [Some("twice"), Some("order"), None].map(|it| known.judge(&run(it)).0),
            [true, false, false]
        );
    }
}
