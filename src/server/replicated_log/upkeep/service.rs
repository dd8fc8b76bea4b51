//! Decides whether a chat stops when it meets a claimant (`core::succession`), which is a chat that has taken over from it.
//!
//! ```text
//!   a recovery     served ──── down ──── take-over ──── served ── meets the claimant: stops
//!   a rehearsal    served ────────────── take-over ────────────── meets the claimant: keeps serving, if all voters answer
//! ```
//!
//! A leader begins a *period of service*, and heartbeats pass it on. So the period survives a rolling restart, and ends only when no server
//! knows a leader. The period is not stored: a chat whose servers have all restarted was down.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::domain::{NodeId, ServerState};
use crate::protocol::content::ancestry::{LogEnd, Successor};
pub(crate) use crate::protocol::peer::contents::ServiceReport;
use crate::server::consensus::LogReplica;
use crate::server::core::Core;
use crate::server::step::Step;

/// A longer time without a leader ends a period of service. An election takes much less.
const BREAK: Duration = Duration::from_secs(10);
/// A voter answers if it has reported a period of service within this time.
const ANSWERED: Duration = Duration::from_secs(2);
/// For how long after meeting a claimant a server waits for a leader and for all voters. A starting server needs up to two seconds to dial them.
const PATIENCE: Duration = Duration::from_secs(4);

#[derive(Clone, Copy, Debug)]
struct Period {
    since: LogEnd,
    served: Duration,
    /// When this server last knew a leader. `served` counts up to then.
    seen_at: Instant,
}

impl Period {
    /// Whether the chat was serving when `claimant` took over. The log proves that if the period includes the last entry that both have.
    fn covers(self, claimant: &Successor, wall_ms: u64) -> bool {
        let age = claimant.took_over_ms.map(|ms| Duration::from_millis(wall_ms.saturating_sub(ms)));
        claimant.shared.is_some_and(|index| self.since <= (claimant.shared_term, index))
            || age.is_some_and(|age| age < self.served)
    }
}

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Service {
    period: Option<Period>,
    /// When each other server last reported a period.
    reported_at: BTreeMap<NodeId, Instant>,
}

impl Service {
    fn period(&self, now: Instant) -> Option<Period> {
        self.period.filter(|period| now < period.seen_at + BREAK)
    }

    pub(super) fn report(
        &self,
        log: &LogReplica,
        core: &Core,
        now: Instant,
    ) -> Option<ServiceReport> {
        let serves = log.leader().is_some() && core.successor().is_none();
        let Period { since, served, .. } = self.period(now).filter(|_| serves)?;
        Some(ServiceReport { since, served_ms: served.as_millis() as u64 })
    }

    /// Takes the `report` in a heartbeat of `from`. The period that began first counts.
    pub(crate) fn note(&mut self, from: &NodeId, report: ServiceReport, now: Instant) {
        self.reported_at.insert(from.clone(), now);
        if self.period(now).is_none_or(|own| report.since < own.since) {
            let served = Duration::from_millis(report.served_ms);
            self.period = Some(Period { since: report.since, served, seen_at: now });
        }
    }

    /// Follows the period, and decides about a claimant.
    pub(super) fn watch(&mut self, log: &LogReplica, core: &mut Core, step: &Step) {
        let now = step.now;
        self.period = self.period(now);
        self.reported_at.retain(|_, at| now < *at + ANSWERED);
        match &mut self.period {
            Some(period) if log.leader().is_some() => {
                period.served = period.served.saturating_add(now.duration_since(period.seen_at));
                period.seen_at = now;
            }
            Some(_) => {}
            None => {
                let begun = Period { since: log.log_end(), served: Duration::ZERO, seen_at: now };
                self.period = (log.state() == ServerState::Leader).then_some(begun);
            }
        }
        let Some((claimant, met_at)) = core.claimant() else { return };
        let was_serving = self.period.map(|period| period.covers(claimant, step.wall_ms));
        let answers = |id: &NodeId| *id == core.server_id || self.reported_at.contains_key(id);
        let is_healthy = was_serving == Some(true) && log.voters().iter().all(answers);
        if is_healthy || was_serving == Some(false) || now >= *met_at + PATIENCE {
            core.decide_on_claimant(is_healthy, step);
        }
    }
}
