//! CERTIFICATE: the certificates that the cluster has ordered, and its attempts.
//!
//! ```text
//!   Begin ──▶ Challenge ──▶ Finalize ──▶ Issued        the leader commits each of the first three before it sends the request
//!     └──────────┴─────────────┴───────▶ Failed
//! ```
//!
//! So a restart or a new leader forgets no attempt, and the [`schedule`] holds. Each name has its own certificate, so that none blocks
//! another. Nothing here is secret: private keys are derived from the cluster's key.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::audit::Trail;
use super::upgrade::RulesVersion::V0_5;
use super::{Denial, Effect, Now};
use crate::domain::content::audit::Record;
use crate::domain::content::certificate::{CertificateRequest, NameStatus, Plan};
use crate::domain::{ClusterId, Message};
use schedule::{Attempts, WEEK_MS};

mod schedule;
#[cfg(test)]
mod tests;

/// The most names that are remembered. Let's Encrypt issues 50 new certificates for a domain in a week.
const NAMES_MAX: usize = 40;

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
}

/// A certificate. Times are in milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Held {
    /// PEM.
    pub(crate) chain: String,
    /// With the cluster's key it gives the private key.
    pub(crate) salt: String,
    /// Identifies that key of the cluster.
    pub(crate) key_mark: String,
    /// Where it was ordered.
    pub(crate) directory: String,
    pub(crate) from_ms: u64,
    pub(crate) until_ms: u64,
}

/// CERTIFICATE as an entry.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum CertificateEntry {
    /// An operator has sent the `request` to a server of the `cluster`.
    Asked {
        cluster: ClusterId,
        request: CertificateRequest,
    },
    Attempt {
        name: String,
        stage: Stage,
    },
}

/// How far an attempt is.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stage {
    Begin,
    Challenge(String),
    Finalize,
    Issued(Held),
    /// The certificate authority may have asked for a pause.
    Failed {
        reason: String,
        pause_ms: u64,
    },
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

    /// When the next attempt for `name` may begin.
    pub(crate) fn due_ms(&self, name: &str, key_mark: &str, now_ms: u64) -> u64 {
        let is_current = |it: &&Held| self.plan.iter().any(|plan| plan.directory == it.directory);
        let held = self.held(name, key_mark).filter(is_current);
        match self.names.get(name) {
            Some(it) => it.attempts.due_ms(held.map(|it| it.from_ms..it.until_ms), now_ms),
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
                Some(it) => it.fault(now_ms),
                None => {
                    (due_ms > now_ms).then(|| format!("the chat has {NAMES_MAX} names already"))
                }
            },
            name,
        }
    }

    /// Applies a CERTIFICATE.
    pub(super) fn apply(&mut self, trail: &mut Trail, now: Now, entry: &Message) -> Effect {
        match entry.content.parse().ok().filter(|_| now.has_rules(V0_5)) {
            Some(CertificateEntry::Asked { cluster, request }) => {
                trail.note(self.change(cluster, request).map(|act| Record::new(act, "", "")));
            }
            Some(CertificateEntry::Attempt { name, stage }) if !self.is_empty() => {
                self.advance(name, stage, now.ms);
            }
            _ => return Effect::Refused(Denial::NotAllowed),
        }
        Effect::Noted
    }

    /// Returns the act for the audit trail, if something has changed.
    fn change(&mut self, cluster: ClusterId, request: CertificateRequest) -> Option<String> {
        self.names.values_mut().for_each(|it| it.attempts.urge());
        match request {
            CertificateRequest::Start(plan) if self.plan().is_none_or(|it| *it.0 != plan) => {
                // The trial of a restore repeats the flags of the real chat.
                if self.plan().is_none_or(|it| it.0.domain != plan.domain) {
                    self.owner = Some(cluster);
                }
                let Plan { domain, directory, .. } = &plan;
                if self.plan.as_ref().is_some_and(|it| it.directory != *directory) {
                    self.names.values_mut().for_each(|it| it.attempts = Attempts::default());
                }
                let act =
                    format!("accepted the terms of {directory} for the certificates of {domain}");
                self.plan = Some(plan);
                Some(act)
            }
            CertificateRequest::TakeOver { from } if self.owner == Some(from) => {
                self.owner = Some(cluster);
                Some(format!("took over the certificates of the chat {from}"))
            }
            CertificateRequest::Stop => {
                self.owner.take().map(|_| "stopped ordering certificates".into())
            }
            _ => None,
        }
    }

    fn advance(&mut self, name: String, stage: Stage, now_ms: u64) {
        self.names.retain(|other, it| *other == name || it.kept_until_ms() > now_ms);
        let named = self.names.entry(name).or_default();
        named.attempts.note(&stage, now_ms);
        named.challenge = None;
        match stage {
            Stage::Challenge(answer) => named.challenge = Some(answer),
            Stage::Issued(held) => named.held = Some(held),
            Stage::Begin | Stage::Finalize | Stage::Failed { .. } => {}
        }
    }
}

impl Named {
    /// From then on it neither has a valid certificate nor counts for a limit.
    fn kept_until_ms(&self) -> u64 {
        (self.attempts.last_ms() + WEEK_MS).max(self.held.as_ref().map_or(0, |it| it.until_ms))
    }
}
