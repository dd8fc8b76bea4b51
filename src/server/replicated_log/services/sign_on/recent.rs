//! What one server remembers of sign-ons that have not succeeded. It is only in memory.

use std::time::{Duration, Instant};

use crate::domain::TokenId;
use crate::domain::provider::{Identity, Rejection};
use crate::protocol::content::login::{RefusedSignOn, SignOn};

/// The most refusals of browsers, and of JWTs. They count apart, because a program may try all the time.
const REFUSALS_MAX: usize = 10;
const CHOOSING_MAX: usize = 100;
const CHOICE_WITHIN: Duration = Duration::from_secs(600);

/// The last refusals, oldest first.
#[derive(Debug, Default)]
pub(super) struct Refusals(pub(super) Vec<RefusedSignOn>);

impl Refusals {
    pub(super) fn note(&mut self, asked: &SignOn, why: Rejection, at_ms: u64) {
        let (Rejection { reason, found, .. }, is_jwt) = (why, matches!(asked, SignOn::Jwt { .. }));
        let alike = self.0.iter().enumerate().filter(|(_, it)| it.is_jwt == is_jwt);
        let same = alike.clone().find(|(_, it)| it.reason == reason && it.found == found);
        let count = same.map_or(1, |(_, it)| it.count.saturating_add(1));
        if let Some((at, _)) = same.or_else(|| alike.rev().nth(REFUSALS_MAX - 1)) {
            self.0.remove(at);
        }
        self.0.push(RefusedSignOn { at_ms, count, is_jwt, reason, found });
    }
}

/// People who are choosing a name, by the token that they have asked for. The provider would not take their code again.
#[derive(Debug, Default)]
pub(super) struct Choosing(Vec<(Option<TokenId>, Identity, Instant)>);

impl Choosing {
    pub(super) fn find(&self, token: Option<TokenId>, now: Instant) -> Option<Identity> {
        self.0.iter().find(|it| it.0 == token && now < it.2).map(|it| it.1.clone())
    }

    pub(super) fn begin(&mut self, token: Option<TokenId>, identity: Identity, now: Instant) {
        self.0.retain(|it| now < it.2);
        if self.0.len() < CHOOSING_MAX && self.find(token, now).is_none() {
            self.0.push((token, identity, now + CHOICE_WITHIN));
        }
    }

    pub(super) fn end(&mut self, token: Option<TokenId>) {
        self.0.retain(|it| it.0 != token);
    }
}
