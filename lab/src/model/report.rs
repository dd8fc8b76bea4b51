//! What a run prints: the story of a failure, and how often each action was allowed and refused.

use std::collections::BTreeMap;
use std::fmt;

use strum::VariantArray;

use super::generate::Sort;
use super::play::{Ending, Run};
use super::story::Stage;
use super::stranger::StepKind;

/// Who did what, and what the judge has found.
pub(super) fn narrate(stage: Stage, run: &Run) -> String {
    let people = stage.founded().people.into_iter().map(|(name, it)| match stage {
        Stage::Sites => format!("{name} ({} at s{})", it.role, it.home),
        _ => format!("{name} ({})", it.role),
    });
    let people = match stage {
        Stage::Stranger => "ann, bob and a stranger".into(),
        Stage::Clocks => "ann, and a retention of three days".into(),
        Stage::Retention => {
            "three sites, a retention of three days, and legal at s0 for ever".into()
        }
        Stage::Unread => "ann and bob, who read, and cem and dan, who write".into(),
        Stage::UnreadSites => "the readers ann (s0) and bob (s1), cem (s2) and dan (s0)".into(),
        _ => people.collect::<Vec<_>>().join(", "),
    };
    let mut lines = vec![format!("  With {people}:")];
    for (action, ending) in &run.lines {
        let remark = match ending {
            Ending::Allowed => "",
            Ending::Refused => " (refused)",
            Ending::Unanswered => " (no answer yet)",
            Ending::Avoided => continue,
        };
        lines.push(format!("  {:>2}. {action}{remark}", lines.len()));
    }
    lines.extend(run.finding.iter().map(|it| format!("  ✗ {it}")));
    lines.join("\n")
}

/// For each kind of action: how often it was allowed, refused and avoided.
#[derive(Debug)]
pub(super) struct Tally(BTreeMap<&'static str, [usize; 3]>);

impl Tally {
    pub(super) fn new(stages: impl Iterator<Item = Stage>) -> Self {
        let names = stages.flat_map(|stage| -> Vec<&str> {
            match stage {
                Stage::Stranger => StepKind::VARIANTS.iter().map(Into::into).collect(),
                Stage::Clocks => super::clocks::Step::names(),
                Stage::Retention => super::retention::names(),
                Stage::Unread | Stage::UnreadSites => super::unread::names(stage),
                _ => Sort::all(stage).map(Sort::name).collect(),
            }
        });
        Self(names.map(|name| (name, [0; 3])).collect())
    }

    pub(super) fn add(&mut self, run: &Run) {
        for (action, ending) in run.lines.iter().filter(|it| it.1 != Ending::Unanswered) {
            self.0.entry(action.name()).or_default()[*ending as usize] += 1;
        }
    }

    pub(super) fn never_allowed(&self) -> Vec<&'static str> {
        self.0.iter().filter(|(_, [allowed, ..])| *allowed == 0).map(|it| *it.0).collect()
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ACTION        ALLOWED  REFUSED  AVOIDED")?;
        self.0.iter().try_for_each(|(name, [allowed, refused, avoided])| {
            write!(f, "\n{name:<14} {allowed:>6} {refused:>8} {avoided:>8}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::chat::deed::Deed;
    use crate::model::story::Action;

    #[test]
    fn an_action_that_was_only_refused_or_avoided_counts_as_never_allowed() {
        let [join, leave] =
            [Deed::Join, Deed::Leave].map(|deed| Action::Deed("ann".into(), deed("tea".into())));
        let lines = vec![
            (join, Ending::Allowed),
            (leave.clone(), Ending::Refused),
            (leave, Ending::Avoided),
        ];
        let mut tally = Tally::new([Stage::Raft].into_iter());
        tally.add(&Run { lines, tried: vec![], finding: None });
        assert_eq!((tally.0["Join"], tally.0["Leave"]), ([1, 0, 0], [0, 1, 1]));
        assert_eq!(["Join", "Leave"].map(|it| tally.never_allowed().contains(&it)), [false, true]);
    }
}
