//! The model of an upgrade. Each site is on trial or has finished, and that returns with its backup.
//!
//! Only the first site takes the operator's order. The others follow it while they reach it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use super::chat::Site;
use super::story::{Event, Stage};

/// Whether this release has rules that the previous one lacks. Without new rules, an upgrade has no trial.
pub(super) const HAS_TRIAL: bool = true;
/// The cause of a refusal that a finished upgrade would end.
pub(super) const NEEDS_UPGRADE: &str = "needs_upgrade";
/// A trial ends by itself after this many days.
pub(crate) const TRIAL_DAYS: u64 = 7;

/// What the operator of real servers does with the program of the previous release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ReleaseStep {
    Upgrade,
    /// The previous release verifies each folder, and the servers start again a day later.
    NextDay,
    GoBack,
    /// The previous release must refuse each folder and a new backup, and change none of them.
    TryToGoBack,
}

impl fmt::Display for ReleaseStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Upgrade => "the servers are upgraded",
            Self::NextDay => "the previous release verifies the folders, and a day passes",
            Self::GoBack => "the servers go back to the previous release",
            Self::TryToGoBack => "the previous release is tried on the folders and a backup",
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    OnTrial,
    Finished,
    /// It depends on the timing, such as that of a site that may have heard the first one during a cut.
    Either,
}

#[derive(Clone, Debug)]
pub(crate) struct Upgrade {
    of_sites: BTreeMap<Site, Progress>,
    in_backups: BTreeMap<Site, Progress>,
    first: Site,
    days: u64,
    /// Whether the history has had an event of an upgrade.
    pub(super) is_used: bool,
}

impl Upgrade {
    /// A new chat has the newest rules.
    pub(super) fn new(stage: Stage) -> Self {
        let of_sites = (0..stage.sites()).map(|site| (site, Progress::Finished)).collect();
        Self { of_sites, in_backups: BTreeMap::new(), first: 0, days: 0, is_used: false }
    }

    pub(super) fn at(&self, site: Site) -> Progress {
        self.of_sites[&site]
    }

    /// Whether all sites have finished.
    pub(super) fn is_finished(&self) -> bool {
        self.of_sites.values().all(|progress| *progress == Progress::Finished)
    }

    /// Whether the servers must refuse `event` because of the upgrade. `None` if they may do either.
    pub(super) fn refuses(&self, event: &Event, is_whole: bool) -> Option<bool> {
        let site = match event {
            // For some seconds, a site that is cut off still counts as heard.
            Event::FinishUpgrade(site) if *site == self.first => return is_whole.then_some(false),
            Event::FinishUpgrade(site) => *site,
            _ => return Some(false),
        };
        let progress = self.at(site);
        (progress != Progress::Either).then_some(progress == Progress::OnTrial)
    }

    /// Follows an `event` that is not refused. `sites` are those that live after it, and `is_whole` says whether they reach each other.
    pub(super) fn apply(&mut self, event: &Event, sites: &BTreeSet<Site>, is_whole: bool) {
        self.is_used |= matches!(event, Event::FinishUpgrade(_) | Event::Release(_));
        match *event {
            Event::FinishUpgrade(site) => _ = self.of_sites.insert(site, Progress::Finished),
            Event::Release(ReleaseStep::Upgrade) if HAS_TRIAL => {
                _ = self.of_sites.insert(0, Progress::OnTrial);
            }
            Event::BackUp(site) => _ = self.in_backups.insert(site, self.at(site)),
            Event::RollBack(site) | Event::Restore(site) => {
                self.of_sites.insert(site, self.in_backups[&site]);
            }
            Event::RemoveSite(site, next) | Event::LoseSite(site, next) if site == self.first => {
                self.first = next;
            }
            Event::Day => self.days += 1,
            _ => {}
        }
        let of_first = self.at(self.first);
        for (site, progress) in &mut self.of_sites {
            if of_first == Progress::Finished && is_whole && sites.contains(site) {
                *progress = Progress::Finished;
            } else if *progress == Progress::OnTrial
                && (of_first != Progress::OnTrial || self.days >= TRIAL_DAYS)
            {
                *progress = Progress::Either;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::situation::Situation;
    use crate::model::story::Cut;

    #[test]
    fn only_the_first_site_takes_the_order_to_finish() {
        let mut situation = Situation::new(Stage::Sites);
        situation.upgrade.of_sites.values_mut().for_each(|progress| *progress = Progress::OnTrial);
        let at_second_site = Event::FinishUpgrade(1);
        for (event, is_refused) in [
            (Event::BackUp(1), false),
            (Event::FinishUpgrade(1), true),
            (Event::FinishUpgrade(0), false),
            (at_second_site.clone(), false),
            (Event::Cut(1, Cut::FromAll), false),
            (Event::RollBack(1), false),
        ] {
            assert_eq!(situation.refuses(&event), Some(is_refused), "{event:?}");
            situation.apply(&event);
        }
        assert_eq!(situation.refuses(&at_second_site), None);
        situation.apply(&Event::Heal);
        assert_eq!(situation.refuses(&at_second_site), Some(false));
    }
}
