//! Whether a server is starting, serves clients, or must stop.
//!
//! ```text
//!   starting ── the others had time to answer, and there is a leader ──▶ ready ── `fail` ──▶ the shell stops it
//! ```

use std::time::Instant;

use crate::domain::{NodeId, Term};
use crate::server::core::Core;
use crate::server::engine::Settled;
use crate::server::step::Step;

/// Why a server must stop. Of several causes, the last one in this list decides how it is started again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stop {
    /// An operator has to act, for example because the server's id is taken.
    Other,
    /// Its data folder is an old copy. It must not continue with this disk id.
    OldCopy,
    /// Its log differs from the cluster's.
    Diverged,
}

/// The state of a server between its start and its end.
#[derive(Debug)]
pub(crate) struct Lifecycle {
    /// Whether it sends its clients away, and takes no new ones.
    pub(crate) is_draining: bool,
    /// When this server was started. A [flood of datagrams](Core::note_udp_flood) can make it later.
    started_at: Instant,
    /// How many records were on its disk then, and the term and index of the last entry. Sent in HELLO, in designs
    /// that count majorities.
    pub(crate) log_at_start: Option<(u64, (u64, u64))>,
    /// Whether clients are accepted.
    is_ready: bool,
    /// What the engine reported at the end of the last step.
    pub(in crate::server) settled: Settled,
    /// Why this server must stop, and the same in words.
    stop: Option<(Stop, String)>,
}

impl Lifecycle {
    pub(super) fn new(started_at: Instant) -> Self {
        let settled = Settled::default();
        Self {
            is_draining: false,
            started_at,
            log_at_start: None,
            is_ready: false,
            settled,
            stop: None,
        }
    }

    /// Gives the other servers another detection period to answer, from `now` on.
    pub(super) fn wait_again(&mut self, now: Instant) {
        self.started_at = now;
    }

    /// Accepts no more clients. Returns whether they were accepted until now.
    pub(crate) fn end_readiness(&mut self) -> bool {
        std::mem::take(&mut self.is_ready)
    }
}

impl Core {
    /// Makes the shell stop this server after the step, and report `reason`.
    pub(crate) fn fail(&mut self, cause: Stop, reason: String) {
        if self.lifecycle.stop.as_ref().is_none_or(|(known, _)| *known <= cause) {
            self.lifecycle.stop = Some((cause, reason));
        }
    }

    /// Whether one detection period has passed since the start.
    pub(crate) fn has_waited(&self, step: &Step) -> bool {
        step.now >= self.lifecycle.started_at + self.config.timing.detector.server_timeout
    }

    /// Whether servers that this one has forgotten may still dial it. A founder that was rolled back looks like a lone server, and its
    /// former peers would discard what it acknowledges. Without a key, a server has no peers on other machines.
    pub(crate) fn awaits_former_peers(&self, step: &Step) -> bool {
        let is_restart = self.lifecycle.log_at_start.is_some_and(|(_, (_, last))| last > 0);
        is_restart
            && self.config.key.is_some()
            && self.config.recover.is_none()
            && step.now < self.lifecycle.started_at + super::dials::DIAL_PAUSE_MAX * 3 / 2
    }

    /// Whether clients are accepted.
    pub fn is_ready(&self) -> bool {
        self.lifecycle.is_ready
    }

    /// Why this server must stop, if it must. The shell checks this after every step.
    pub fn fatal(&self) -> Option<&str> {
        self.lifecycle.stop.as_ref().map(|(_, reason)| reason.as_str())
    }

    /// Whether it must stop because its disk has lost records that other servers rely on. It may be started again with
    /// a new disk id.
    pub fn has_old_copy(&self) -> bool {
        matches!(self.lifecycle.stop, Some((Stop::OldCopy, _)))
    }

    /// Whether it must stop because its log differs from the cluster's. It may be started again without that log.
    pub(crate) fn has_diverged(&self) -> bool {
        matches!(self.lifecycle.stop, Some((Stop::Diverged, _)))
    }

    /// Whether this server resigned as leader and its successor does not lead yet.
    pub fn hands_over(&self) -> bool {
        self.lifecycle.settled.hands_over
    }

    /// Whether this server may hold elections. After a start it waits for one detection period, or until all of its
    /// `--peers` have answered.
    pub(crate) fn may_elect(&self, step: &Step) -> bool {
        self.has_waited(step)
            || (self.cluster.dials.all_reached()
                && self.servers.values().all(|info| info.incarnation.is_some()))
    }

    /// Acts on a new `leader` or `term`, whichever design has elected it.
    pub(crate) fn follow_leader(
        &mut self,
        term: Option<&Term>,
        leader: Option<&NodeId>,
        step: &Step,
    ) {
        if let Some(leader) = leader {
            let who = if *leader == self.server_id { "this server" } else { leader.as_str() };
            log::info!("{who} leads in term {}", term.map_or(0, |term| term.counter));
        }
        self.heartbeat_stats.follow(term, leader);
        self.watch_near_servers(leader, step);
        self.agenda.note_progress();
    }

    /// Accepts clients once there is a `leader`, if it `can_serve` them. Unless this server `is_alone`, others have time to
    /// tell who is connected to them.
    pub(crate) fn note_ready(
        &mut self,
        leader: Option<&NodeId>,
        can_serve: bool,
        is_alone: bool,
        step: &Step,
    ) {
        let has_waited = is_alone || self.may_elect(step);
        if !self.lifecycle.is_ready && can_serve && leader.is_some() && has_waited {
            self.lifecycle.is_ready = true;
            self.agenda.note_progress();
            log::info!("ready, accepts clients at {}", self.config.address);
        }
    }
}
