//! When the next attempt for a name is due.
//!
//! Promise: at most five failed validations in an hour and five certificates in a week, which are the limits of Let's Encrypt for one
//! name. A validation whose result is unknown counts, and a certificate counts once it is known to be issued.
//! For certificates of less than half a week, two lifetimes take the place of the week.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::Stage;
use crate::domain::checked::NUMBER_MAX;

const MINUTE_MS: u64 = 60_000;
pub(super) const HOUR_MS: u64 = 60 * MINUTE_MS;
pub(super) const WEEK_MS: u64 = 7 * 24 * HOUR_MS;
/// Both limits.
const COUNT_MAX: usize = 5;
/// The pauses after attempts that fail in a row. They leave some of the first hour's attempts to an operator who mends the fault.
const PAUSES_MS: [u64; 6] =
    [10_000, 15 * MINUTE_MS, HOUR_MS, 2 * HOUR_MS, 4 * HOUR_MS, 8 * HOUR_MS];
/// The shortest pause, just before a certificate expires.
const PAUSE_MS_LEAST: u64 = 3000;
/// No stage takes longer. The certificate authority counts a request up to this much later than the log does.
const STAGE_MS_MAX: u64 = 3 * MINUTE_MS;

/// The attempts for one name, in log time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Attempts {
    /// How many have begun since the last success.
    begun: usize,
    /// When the last stage began.
    last_ms: u64,
    /// Whether the last attempt has no result.
    is_open: bool,
    /// Whether an operator has ended the pause.
    is_urged: bool,
    /// The pause that the certificate authority has asked for.
    asked_ms: u64,
    fault: Option<String>,
    /// The last validations that are not known to have succeeded.
    validations: Vec<u64>,
    /// Whether the last of them belongs to the open attempt.
    validates: bool,
    /// When the last certificates were issued.
    issues: Vec<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    order: Option<Order>,
}

/// An order at the certificate authority whose certificate the cluster does not have yet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Order {
    pub(crate) url: String,
    placed_ms: u64,
    pub(crate) is_issued: bool,
}

impl Attempts {
    pub(super) fn last_ms(&self) -> u64 {
        self.last_ms
    }

    /// The open order. Let's Encrypt forgets one after a week.
    pub(super) fn order(&self, now_ms: u64) -> Option<&Order> {
        self.order.as_ref().filter(|order| now_ms < order.placed_ms.saturating_add(WEEK_MS))
    }

    /// An operator who wants a new certificate must not get one that was issued earlier, and perhaps revoked.
    pub(super) fn drop_issued_order(&mut self) {
        self.order.take_if(|order| order.is_issued);
    }

    pub(super) fn urge(&mut self) {
        self.is_urged = true;
    }

    pub(super) fn is_running(&self, now_ms: u64) -> bool {
        self.is_open && now_ms < self.last_ms + STAGE_MS_MAX
    }

    pub(super) fn fault(&self, now_ms: u64) -> Option<String> {
        let is_lost = self.is_open && !self.is_running(now_ms);
        is_lost.then(|| "the leader changed during the order".into()).or_else(|| self.fault.clone())
    }

    pub(super) fn note(&mut self, stage: &Stage, now_ms: u64) {
        let count = |times: &mut Vec<u64>| {
            times.push(now_ms);
            times.drain(..times.len().saturating_sub(COUNT_MAX));
        };
        match stage {
            Stage::Begin => (self.begun, self.asked_ms) = (self.begun + 1, 0),
            Stage::Challenge(_) => count(&mut self.validations),
            Stage::Order(url) => {
                self.order =
                    url.clone().map(|url| Order { url, placed_ms: now_ms, is_issued: false });
            }
            Stage::Finalized => {
                self.order.iter_mut().for_each(|order| order.is_issued = true);
                self.validations.pop_if(|_| self.validates);
                count(&mut self.issues);
            }
            Stage::Issued(_) => (self.begun, self.fault, self.order) = (0, None, None),
            Stage::Failed { reason, pause_ms } => {
                (self.fault, self.asked_ms) = (Some(reason.clone()), WEEK_MS.min(*pause_ms));
            }
        }
        (self.last_ms, self.is_urged) = (now_ms, matches!(stage, Stage::Order(None)));
        self.validates = matches!(stage, Stage::Challenge(_));
        self.is_open =
            !matches!(stage, Stage::Issued(_) | Stage::Order(None) | Stage::Failed { .. });
    }

    /// When the next one may begin, if the present certificate is `valid` in that time. It is renewed at `renew_ms`, but after four
    /// fifths of its lifetime at the latest. Without `renew_ms` it is renewed after two thirds.
    pub(super) fn due_ms(
        &self,
        valid: Option<Range<u64>>,
        renew_ms: Option<u64>,
        now_ms: u64,
    ) -> u64 {
        let lifetime = valid.as_ref().map_or(WEEK_MS, |it| it.end.saturating_sub(it.start));
        let renewal = valid.as_ref().map_or(0, |valid| {
            renew_ms.map_or(valid.end - lifetime / 3, |ms| ms.min(valid.end - lifetime / 5))
        });
        let is_issued = self.order(now_ms).is_some_and(|order| order.is_issued);
        let issues = if is_issued { &[][..] } else { &self.issues };
        // A time far ahead is from a clock that was wrong.
        let after = |ms: u64, pause: u64| if ms > now_ms + 24 * HOUR_MS { 0 } else { ms + pause };
        let free = |times: &[u64], window: u64| match times {
            [first, ..] if times.len() >= COUNT_MAX => after(*first, window),
            _ => 0,
        };
        let pause = self.pause_ms(valid.and_then(|it| it.end.checked_sub(self.last_ms)));
        renewal
            .max(after(self.last_ms, pause.max(self.asked_ms)))
            .max(free(&self.validations, HOUR_MS + STAGE_MS_MAX))
            .max(free(issues, (WEEK_MS + STAGE_MS_MAX).min(2 * lifetime)))
            .min(NUMBER_MAX)
    }

    /// A pause takes at most a quarter of the time that the certificate has left.
    fn pause_ms(&self, left_ms: Option<u64>) -> u64 {
        if self.begun == 0 || self.is_urged {
            return 0;
        }
        if self.is_open && self.order.is_some() {
            // The leader has changed during the attempt.
            return PAUSE_MS_LEAST;
        }
        let pause = PAUSES_MS[self.begun.min(PAUSES_MS.len()) - 1];
        left_ms.map_or(pause, |left| (left / 4).clamp(PAUSE_MS_LEAST, pause))
    }
}
