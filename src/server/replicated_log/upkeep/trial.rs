//! The leader begins the [trial](crate::server::chat_state::upgrade::trial) of an upgrade, and ends it after seven days.
//!
//! ```text
//!   a server is older ── all are new ──▶ on trial ── seven days, or FINISH_UPGRADE ──▶ the entry of the new rules
//!                     ◀─ one goes back ──┘
//! ```
//!
//! Among sites, only the first site has a trial, and it waits for the servers of all sites. Each other site appends that entry
//! when it hears that the first site has done so.

use super::LogEngine;
use crate::domain::sentence::{Sentence, text};
use crate::protocol::content::Release;
use crate::protocol::content::sites::SitesStatus;
use crate::protocol::content::upgrade::{SiteUpgrade, UpgradeStatus};
use crate::protocol::{Message, RecordType};
use crate::server::chat_state::Overview;
use crate::server::chat_state::jumps::LONG_WAIT_MS;
use crate::server::chat_state::upgrade::trial::{CANCELLED_ID, Trial};
use crate::server::chat_state::upgrade::{HELD_BACK, NEWEST, RulesVersion, TRIAL_OVER_ID};
use crate::server::core::Core;
use crate::server::replicated_log::sites;
use crate::server::step::Step;

/// Why this cluster cannot finish the upgrade now. Each names a server or a site.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Obstacle {
    OldServer(String),
    OldSite(String),
    UnheardServer(String),
    UnheardSite(String),
    /// That site decides.
    FirstSite(String),
}

impl Obstacle {
    pub(crate) fn text(&self, rules: RulesVersion) -> Sentence {
        let version = rules.oldest_reader();
        match self {
            Self::OldServer(name) => {
                text!("the server {name} does not run version {version} yet", name, version)
            }
            Self::OldSite(name) => text!(
                "a server of the site {name} does not run version {version} yet",
                name,
                version
            ),
            Self::UnheardServer(name) => {
                text!("the server {name} has not reported its version", name)
            }
            Self::UnheardSite(name) => text!("the site {name} has not reported its version", name),
            Self::FirstSite(name) => {
                text!("only the first site, {name}, can finish the upgrade", name)
            }
        }
    }

    /// The obstacle of the server or site `name`, which runs `release`, for an upgrade to `rules`.
    fn of(
        name: &str,
        release: Option<Release>,
        rules: RulesVersion,
        [old, unheard]: [fn(String) -> Self; 2],
    ) -> Option<Self> {
        match release {
            None => Some(unheard(name.into())),
            Some(release) => (release < rules.since()).then(|| old(name.into())),
        }
    }
}

/// The entry with which `rules` begin.
pub(crate) fn finishing_entry(rules: RulesVersion, sender: &str) -> Message {
    Message::of(rules.first_entry().expect("later rules have a type of entry"), sender)
}

/// What the first site has said, if this is another site.
pub(super) fn of_first_site(sites: &SitesStatus) -> Option<SiteUpgrade> {
    sites.links.iter().find(|link| link.site == sites.first)?.upgrade
}

impl LogEngine {
    /// The most important obstacle, if there is any.
    pub(crate) fn upgrade_obstacle(&self) -> Option<Obstacle> {
        use Obstacle::{FirstSite, OldServer, OldSite, UnheardServer, UnheardSite};
        let rules = self.storage.now.next_rules();
        let of_servers = self.log.member_releases().filter_map(|(id, release)| {
            Obstacle::of(id.as_str(), release, rules, [OldServer, UnheardServer])
        });
        let of_sites = sites::describe(self).and_then(|sites| {
            if sites.name != sites.first {
                return Some(FirstSite(sites.first));
            }
            let each = sites.links.iter().filter_map(|link| {
                let release = link.upgrade.and_then(|upgrade| upgrade.release);
                Obstacle::of(&link.site, release, rules, [OldSite, UnheardSite])
            });
            each.min()
        });
        of_servers.chain(of_sites).min()
    }

    /// Leader: appends the entry that is due, if any.
    pub(super) fn keep_trial(&mut self, core: &Core, step: &Step) {
        if !self.storage.now.has_rules(NEWEST)
            && self.storage.applied() >= self.upkeep.trial_entry
            && let Some(entry) = self.due_for_trial(core.server_id.as_str(), step)
        {
            self.upkeep.trial_entry = self.appender().append_own(entry, step).unwrap_or(0);
        }
    }

    fn due_for_trial(&self, leader: &str, step: &Step) -> Option<Message> {
        let (term, trial) = (self.log.term()?.counter, self.storage.trial());
        let noop = |id: &str| Message::of(RecordType::Noop, leader).with_id(id);
        // The entries of earlier terms may change the rules or the trial.
        let is_current = self.storage.applied() == self.log.last()
            || self.log.log().read(self.storage.applied() + 1)?.term.as_ref() == self.log.term();
        match self.upgrade_obstacle() {
            _ if !is_current => None,
            Some(Obstacle::OldServer(_) | Obstacle::OldSite(_)) => {
                trial.map(|_| noop(CANCELLED_ID))
            }
            Some(Obstacle::FirstSite(_)) => {
                let first = of_first_site(&sites::describe(self)?)?;
                (first.rules >= NEWEST.since()).then(|| finishing_entry(NEWEST, leader))
            }
            Some(Obstacle::UnheardServer(_) | Obstacle::UnheardSite(_)) => {
                trial.filter(|trial| !trial.is_marked_in(term)).map(|_| noop(&NEWEST.trial_id()))
            }
            None => match trial.filter(|trial| trial.is_marked_in(term)) {
                None => Some(noop(&NEWEST.trial_id())),
                Some(trial) => (trial.until_ms()
                    <= self.safe_ms().min(self.clocks.earliest_ms(step)))
                .then(|| finishing_entry(NEWEST, leader).with_id(TRIAL_OVER_ID)),
            },
        }
    }

    /// The log time, or the time before a jump until its long wait is over.
    fn safe_ms(&self) -> u64 {
        Overview(&self.storage).safe_ms(self.storage.log_time_ms(), LONG_WAIT_MS)
    }

    /// What this site tells the others.
    pub(crate) fn site_upgrade(&self) -> SiteUpgrade {
        let releases = self.log.member_releases().map(|(_, release)| release);
        let known: Vec<_> = releases.chain([Some(NEWEST.since())]).collect();
        // An old server counts even if another one is unknown.
        let oldest = known.iter().flatten().copied().min();
        SiteUpgrade {
            release: oldest.filter(|oldest| *oldest < NEWEST.since() || !known.contains(&None)),
            rules: self.storage.now.rules.since(),
            until_ms: self.storage.trial().map(Trial::until_ms),
        }
    }

    /// For operators and admins. `None` if the upgrade is finished.
    pub(crate) fn upgrade_status(&self, core: &Core) -> Option<Box<UpgradeStatus>> {
        if self.storage.now.has_rules(NEWEST)
            || !(self.storage.now.is_served() || self.waits_for_end_of_trial(core))
        {
            return None;
        }
        let of_first = sites::describe(self).as_ref().and_then(of_first_site);
        let own_until_ms = self.storage.trial().map(Trial::until_ms);
        let held = self.safe_ms().saturating_add(1)..=self.storage.log_time_ms();
        let rules = self.storage.now.next_rules();
        let obstacle_text = self.upgrade_obstacle().map(|obstacle| obstacle.text(rules));
        Some(Box::new(UpgradeStatus {
            version: rules.oldest_reader().into(),
            until_ms: of_first.map_or(own_until_ms, |first| first.until_ms),
            waits_for_clock: own_until_ms.is_some_and(|until_ms| held.contains(&until_ms)),
            obstacle: obstacle_text.as_ref().map(ToString::to_string),
            obstacle_text,
            held_back: if rules == NEWEST {
                HELD_BACK.map(String::from).into()
            } else {
                Vec::new()
            },
        }))
    }
}
