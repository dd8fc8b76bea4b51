//! CERTIFICATE: the certificates that the cluster has ordered, and its attempts.
//!
//! ```text
//!   Begin ──▶ Order ──▶ Challenge ──▶ Finalized ──▶ Issued
//!     └─────────┴───────────┴─────────────┴───────▶ Failed        the next attempt resumes the order
//! ```
//!
//! So a restart or a new leader forgets no attempt and no order, and the [`schedule`] holds. Each name has its own certificate, so that none blocks
//! another. Nothing here is secret: private keys are derived from the cluster's key.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::audit::Trail;
use super::upgrade::RulesVersion::{V0_5, V0_6};
use super::{Denial, Effect, Now};
use crate::domain::ClusterId;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::certificate::{CertificateRequest, NameStatus, Plan};
pub(crate) use crate::protocol::entry::certificates::{CertificateEntry, Held, Stage};
pub(crate) use schedule::Order;
use schedule::{Attempts, WEEK_MS};

mod schedule;
#[cfg(test)]
mod tests;

/// The most names that are remembered. Let's Encrypt issues 50 new certificates for a domain in a week.
const NAMES_MAX: usize = 40;
const AT_ONCE: Option<u64> = Some(0);

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Certificates {
    plan: Option<Plan>,
    /// The cluster that orders. A restored one has another id. `None` after a stop.
    owner: Option<ClusterId>,
    names: BTreeMap<String, Named>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Named {
    held: Option<Held>,
    /// The key authorization with which all servers answer the certificate authority.
    challenge: Option<String>,
    attempts: Attempts,
    /// When the certificate authority wants the certificate renewed, or [`AT_ONCE`] after an operator's request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    renew_ms: Option<u64>,
}

impl CertificateEntry {
    /// Version 0.5 cannot parse these entries, and refuses them. So all servers do until the rules of 0.6 begin.
    fn needs_rules_0_6(&self) -> bool {
        matches!(
            self,
            Self::Renewal { .. }
                | Self::Attempt { stage: Stage::Order(_), .. }
                | Self::Asked { request: CertificateRequest::Renew, .. }
        )
    }
}

impl Certificates {
    pub(super) fn is_empty(&self) -> bool {
        self.plan.is_none()
    }

    /// What is ordered, and by which cluster.
    pub(crate) fn plan(&self) -> Option<(&Plan, ClusterId)> {
        self.plan.as_ref().zip(self.owner)
    }

    /// The certificate of `name`, if it is in use and fits the cluster's key.
    pub(crate) fn held(&self, name: &str, key_mark: &str) -> Option<&Held> {
        self.owner.and(self.names.get(name)?.held.as_ref()).filter(|it| it.key_mark == key_mark)
    }

    /// Each name, with the key authorization of its open challenge.
    #[cfg(feature = "acme")]
    pub(crate) fn names(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        self.names.iter().map(|(name, it)| (&**name, self.owner.and(it.challenge.as_deref())))
    }

    /// The same, if it is also from the present certificate authority.
    pub(crate) fn current(&self, name: &str, key_mark: &str) -> Option<&Held> {
        self.held(name, key_mark)
            .filter(|held| self.plan.iter().any(|plan| plan.directory == held.directory))
    }

    /// The order that the next attempt for `name` resumes.
    pub(crate) fn order(&self, name: &str, now_ms: u64) -> Option<&Order> {
        self.names.get(name)?.attempts.order(now_ms)
    }

    pub(crate) fn renew_ms(&self, name: &str) -> Option<u64> {
        self.names.get(name)?.renew_ms
    }

    /// When the next attempt for `name` may begin.
    pub(crate) fn due_ms(&self, name: &str, key_mark: &str, now_ms: u64) -> u64 {
        let valid = self.current(name, key_mark).map(|held| held.from_ms..held.until_ms);
        match self.names.get(name) {
            Some(named) => named.attempts.due_ms(valid, named.renew_ms, now_ms),
            None if self.names.len() < NAMES_MAX => 0,
            None => self.names.values().map(Named::kept_until_ms).min().unwrap_or_default(),
        }
    }

    pub(crate) fn status(&self, name: String, key_mark: &str, now_ms: u64) -> NameStatus {
        let attempts = self.names.get(&name).map(|it| &it.attempts);
        let is_running = attempts.is_some_and(|it| it.is_running(now_ms));
        let due_ms = self.due_ms(&name, key_mark, now_ms);
        NameStatus {
            until_ms: self.held(&name, key_mark).map(|it| it.until_ms),
            next_ms: (due_ms > now_ms && !is_running).then_some(due_ms),
            fault: match attempts {
                Some(attempts) => attempts.fault(now_ms).or_else(|| {
                    let is_held_up =
                        self.renew_ms(&name) == AT_ONCE && due_ms > now_ms && !is_running;
                    is_held_up.then(|| {
                        "a limit of the certificate authority would be exceeded (rateLimited)"
                            .into()
                    })
                }),
                None => {
                    (due_ms > now_ms).then(|| format!("the chat has {NAMES_MAX} names already"))
                }
            },
            name,
        }
    }

    /// Applies a CERTIFICATE.
    pub(super) fn apply(
        &mut self,
        trail: &mut Trail,
        now: Now,
        change: CertificateEntry,
    ) -> Effect {
        let is_known = |entry: &CertificateEntry| {
            now.has_rules(if entry.needs_rules_0_6() { V0_6 } else { V0_5 })
        };
        match Some(change).filter(is_known) {
            Some(CertificateEntry::Asked { cluster, request }) => {
                trail.note(self.change(cluster, request));
            }
            Some(CertificateEntry::Attempt { name, stage }) if !self.is_empty() => {
                self.advance(name, stage, now.ms);
            }
            Some(CertificateEntry::Renewal { name, salt, at_ms }) => {
                let is_about = |named: &&mut Named| named.held.iter().any(|held| held.salt == salt);
                if let Some(named) = self.names.get_mut(&name).filter(is_about)
                    && named.renew_ms != AT_ONCE
                {
                    named.renew_ms = Some(at_ms.max(1));
                }
            }
            _ => return Effect::Refused(Denial::NotAllowed),
        }
        Effect::Noted
    }

    /// Returns the act for the audit trail, if something has changed.
    fn change(&mut self, cluster: ClusterId, request: CertificateRequest) -> Option<Record> {
        self.names.values_mut().for_each(|it| it.attempts.urge());
        match request {
            CertificateRequest::Start(plan) if self.plan().is_none_or(|it| *it.0 != plan) => {
                // The rehearsal repeats the flags of the real chat.
                if self.plan().is_none_or(|it| it.0.domain != plan.domain) {
                    self.owner = Some(cluster);
                }
                let Plan { domain, directory, .. } = &plan;
                if self.plan.as_ref().is_some_and(|it| it.directory != *directory) {
                    self.names.values_mut().for_each(|it| it.attempts = Attempts::default());
                }
                let act = Act::StartedOrderingCertificates
                    .with(&[("url", &directory), ("domain", &domain)]);
                self.plan = Some(plan);
                Some(act)
            }
            CertificateRequest::TakeOver { from } if self.owner == Some(from) => {
                self.owner = Some(cluster);
                Some(Act::TookOverCertificates.with(&[("chat", &from)]))
            }
            CertificateRequest::Renew if self.owner == Some(cluster) => {
                for named in self.names.values_mut() {
                    named.renew_ms = AT_ONCE;
                    named.attempts.drop_issued_order();
                }
                Some(Act::AskedNewCertificates.into())
            }
            CertificateRequest::Stop => {
                self.owner.take().map(|_| Act::StoppedOrderingCertificates.into())
            }
            _ => None,
        }
    }

    fn advance(&mut self, name: String, stage: Stage, now_ms: u64) {
        self.names.retain(|other, it| *other == name || it.kept_until_ms() > now_ms);
        let named = self.names.entry(name).or_default();
        named.attempts.note(&stage, now_ms);
        match stage {
            // The validation of a resumed order may be under way.
            Stage::Begin if named.attempts.order(now_ms).is_some() => {}
            Stage::Challenge(answer) => named.challenge = Some(answer),
            Stage::Issued(held) => {
                (named.held, named.renew_ms, named.challenge) = (Some(held), None, None);
            }
            Stage::Begin | Stage::Order(_) | Stage::Finalized | Stage::Failed { .. } => {
                named.challenge = None;
            }
        }
    }
}

impl Named {
    /// From then on it neither has a valid certificate nor counts for a limit.
    fn kept_until_ms(&self) -> u64 {
        (self.attempts.last_ms() + WEEK_MS).max(self.held.as_ref().map_or(0, |it| it.until_ms))
    }
}
