//! The leader of a chat whose [rules only replay](crate::server::chat_state::upgrade) brings the chat up to the served rules.
//! Until it has, it appends nothing else, and no server is ready.
//!
//! Those rules end the way back to an earlier release. So while version 0.9 has the upgrade [on trial](super::trial), the leader waits
//! for `roundtable upgrade finish`. Among sites, only the first site has a trial, so each other site first listens to that one.

use std::time::{Duration, Instant};

use super::LogEngine;
use super::trial::of_first_site;
use crate::protocol::content::Release;
use crate::server::chat_state::upgrade::OLDEST_SERVED;
use crate::server::core::Core;
use crate::server::replicated_log::sites;
use crate::server::step::Step;

/// How long a site waits for a link to the first site. It must also open alone, as after the loss of the first site.
const FIRST_SITE_WAIT: Duration = Duration::from_secs(5);

/// What a server waits for during that trial.
pub(crate) const ON_TRIAL: &str = "the chat's upgrade to 0.9 is still on trial, and this version serves it only afterwards; \
    run roundtable upgrade finish (among sites: at the first site), which ends the way back to 0.8, or start version 0.9 again";

/// What a leader remembers in its term.
#[derive(Debug, Default)]
pub(super) struct OldRules {
    /// When it began to lead, or last had a link to the first site.
    heard_at: Option<Instant>,
}

impl LogEngine {
    /// Whether this server serves no clients, because an operator has to finish the upgrade to the served rules.
    pub(crate) fn waits_for_end_of_trial(&self, core: &Core) -> bool {
        if self.storage.now.is_served() {
            return false;
        }
        // A restore has copied the original's trial. The backup is its way back.
        let copied_until = core.cluster.original.as_ref().map(|original| original.last);
        let is_copied = |end| Some(end) <= copied_until;
        let of_first_site = sites::describe(self).as_ref().and_then(of_first_site);
        self.storage.trial().is_some() && !self.storage.trial_marked_until().is_some_and(is_copied)
            || of_first_site.is_some_and(|first| {
                first.until_ms.is_some() && first.rules < OLDEST_SERVED.since()
            })
    }

    /// Leader: appends the served rules when that is due.
    pub(super) fn leave_old_rules(&mut self, core: &Core, step: &Step) {
        // Entries of earlier terms may change the rules or the trial.
        if self.appender().found_rules(step) || self.storage.applied() < self.log.last() {
            return;
        }
        if !self.waits_for_end_of_trial(core) && !self.waits_for_first_site(step.now) {
            return self.appender().switch_on(OLDEST_SERVED, "", step);
        }
        // A server of version 0.9 can serve the chat meanwhile.
        let own = Release::of(env!("CARGO_PKG_VERSION"));
        if core.servers.values().any(|info| info.is_live() && Release::of(&info.version) < own) {
            self.log.give_up_lead(step);
        }
    }

    /// Whether the first site still has earlier rules, or may yet say so.
    fn waits_for_first_site(&mut self, now: Instant) -> bool {
        let Some(sites) = sites::describe(self).filter(|sites| sites.name != sites.first) else {
            return false;
        };
        let heard_at = self.upkeep.old_rules.heard_at.get_or_insert(now);
        let Some(first) = of_first_site(&sites) else { return now < *heard_at + FIRST_SITE_WAIT };
        *heard_at = now;
        first.rules < OLDEST_SERVED.since()
    }
}
