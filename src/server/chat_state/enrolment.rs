//! ENROL: the tokens with which machines join.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::audit::Trail;
use super::upgrade::RulesVersion::V0_4;
use super::{Denial, Effect, Now};
use crate::domain::checked::NUMBER_MAX;
use crate::protocol::content::audit::Act;
pub(crate) use crate::protocol::entry::settings::EnrolEntry;

/// The most tokens that are remembered. The one that expires first makes room for another.
const TOKENS_MAX: usize = 100;

/// See the module.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct JoinTokens(BTreeMap<String, JoinToken>);

impl JoinTokens {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct JoinToken {
    /// In log time.
    expires_ms: u64,
    /// The attempt that has used it.
    used_by: Option<String>,
}

impl JoinTokens {
    /// Why `attempt` may not use `token`, if that is so.
    pub(crate) fn why_no_enrolment(
        &self,
        now: Now,
        token: &str,
        attempt: &str,
    ) -> Option<&'static str> {
        match self.0.get(token) {
            None => Some("is unknown"),
            Some(it) if it.used_by.as_ref().is_some_and(|it| it != attempt) => {
                Some("was used already")
            }
            Some(it) => (it.expires_ms <= now.ms).then_some("has expired"),
        }
    }

    /// Applies an ENROL.
    pub(crate) fn enrol(&mut self, trail: &mut Trail, now: Now, change: EnrolEntry) -> Effect {
        let act = match change {
            EnrolEntry::Issue { token, lasts_ms } if now.has_rules(V0_4) => {
                let tokens = &mut self.0;
                if tokens.contains_key(&token) {
                    return Effect::Duplicate;
                }
                let first =
                    tokens.iter().min_by_key(|(_, it)| it.expires_ms).map(|it| it.0.clone());
                if let Some(first) = first.filter(|_| tokens.len() >= TOKENS_MAX) {
                    tokens.remove(&first);
                }
                let expires_ms = now.ms.saturating_add(lasts_ms).min(NUMBER_MAX);
                tokens.insert(token, JoinToken { expires_ms, used_by: None });
                Act::MadeServerToken.into()
            }
            EnrolEntry::Redeem { token, attempt, server }
                if self.why_no_enrolment(now, &token, &attempt).is_none() =>
            {
                if self.0.get_mut(&token).and_then(|it| it.used_by.replace(attempt)).is_some() {
                    return Effect::Duplicate;
                }
                Act::UsedServerToken.with(&[("server", &server)])
            }
            _ => return Effect::Refused(Denial::NotAllowed),
        };
        trail.note(act);
        Effect::Noted
    }
}
