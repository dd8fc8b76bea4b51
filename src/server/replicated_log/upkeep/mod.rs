//! What the engine does regularly, whatever its clients do.
//!
//! | part | what it does |
//! |---|---|
//! | [`compaction`], [`recovery`] | makes snapshots, and loads them |
//! | [`retention`], [`erasure`] | which messages are dropped, and when they leave the disks |
//! | [`parking`] | moves the ends of quiet rooms to the store |
//! | [`timers`] | sends reminders and later messages |
//! | [`lapses`] | ends the memberships, repeating messages and tokens that have lost their ground |
//! | [`old_rules`], [`trial`] | brings an old chat up to the served rules; begins and ends the trial of an upgrade |
//! | [`withdrawals`] | after a restore to an earlier time, revokes what was revoked since |
//! | [`machines`] | records the members' addresses and the chat's lineage, and dials the members after a restart |
//! | [`clocks`], [`copies`], [`cut_off`] | what the heartbeats of others reveal: a wrong clock, a changed log, a leader out of reach |

use std::time::{Duration, Instant};

use self::compaction::Compaction;
use self::copies::Hashes;
use self::erasure::Erased;
use self::machines::MachineKeeper;
use super::appender::Appender;
use super::commands::member::{forget_removed, part_when_removed};
use super::commands::presence::NOBODY;
use super::{LogEngine, settings};
use crate::domain::{Index, NodeId, Term};
use crate::protocol::content::Heartbeat;
use crate::protocol::{Entry, Refusal};
use crate::server::ServerState;
use crate::server::chat_state::Overview;
use crate::server::consensus::LogReplica;
use crate::server::core::Core;
use crate::server::core::connections::WAIT_MAX;
use crate::server::core::neighbours::ServerInfo;
use crate::server::engine::Engine;
use crate::server::step::Step;

pub(super) mod clocks;
pub(super) mod compaction;
pub(super) mod copies;
mod cut_off;
pub(super) mod erasure;
mod lapses;
mod machines;
pub(super) mod old_rules;
mod parking;
mod recovery;
pub(super) mod retention;
pub(super) mod service;
mod timers;
pub(super) mod trial;
pub(super) mod withdrawals;

/// Waits shorter than this are not logged, because servers start one after the other.
const WAIT_TOLD_AFTER: Duration = Duration::from_secs(2);

/// How often a longer wait is logged.
const WAIT_TOLD_EVERY: Duration = Duration::from_secs(5);

/// How often to look for old messages, and to compare the clients here with the log.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// What is due when.
#[derive(Debug, Default)]
pub(super) struct Upkeep {
    compaction: Compaction,
    pub(super) cut_off: cut_off::CutOff,
    machines: MachineKeeper,
    old_rules: old_rules::OldRules,
    pub(super) parker: parking::Parker,
    pub(super) service: service::Service,
    /// Leader: how far it has deleted the messages of a removed account.
    erased: Erased,
    /// Leader: the last entry that it has appended for a timer.
    fired: Index,
    new_timers: timers::NewTimers,
    lapses: lapses::Lapses,
    /// Leader: the last entry with which it has confirmed the time.
    confirmed: Index,
    /// Leader: its last entry about the trial of an upgrade.
    trial_entry: Index,
    /// When to look for old messages next (`--retain`).
    forget_at: Option<Instant>,
    last_forget: retention::LastForget,
    /// When to compare the clients here with the log next.
    correct_at: Option<Instant>,
    /// When to log next what this server waits for, and whether that was logged before. `None` if it waits for nothing.
    wait: Option<(Instant, bool)>,
    /// The last term and leader that were handled.
    acted_term: (Option<Term>, Option<NodeId>),
}

impl Upkeep {
    /// The next snapshot is due as soon as there is an entry after the last one.
    pub(super) fn must_compact(&mut self) {
        self.compaction.is_repaired = true;
    }

    /// Logs every few seconds what this server waits for, if anything.
    fn tell_what_is_missing(&mut self, missing: Option<String>, now: Instant) {
        let Some(missing) = missing else {
            if self.wait.take().is_some_and(|(_, told)| told) {
                log::info!(
                    "this server has stopped waiting: it has a majority, its log and the history that it needs"
                );
            }
            return;
        };
        let (tell_at, _) = *self.wait.get_or_insert((now + WAIT_TOLD_AFTER, false));
        if now >= tell_at {
            self.wait = Some((now + WAIT_TOLD_EVERY, true));
            log::warn!("{missing}");
        }
    }
}

/// Whether the time `at` has come. It is then moved by `interval`.
pub(crate) fn is_due(at: &mut Option<Instant>, interval: Duration, now: Instant) -> bool {
    let is_due = at.is_none_or(|at| now >= at);
    if is_due {
        *at = Some(now + interval);
    }
    is_due
}

impl LogEngine {
    /// The regular check of the log and of what waits for it.
    pub(crate) fn check_log(&mut self, core: &mut Core, step: &Step) {
        self.clocks.watch(&self.storage, &core.time_sync, step);
        let step = &self.clocks.corrected(step);
        settings::follow(self, core, step);
        self.upkeep.service.watch(&self.log, core, step);
        self.upkeep.machines.choose_dials(&self.log, core, step.now);
        if core.successor().is_some() {
            self.log.retire(step.now);
            return machines::follow_cluster(&mut self.log, core, (0, 0), step);
        }
        count_founders(&mut self.log, core, step);
        note_signs_of_life(&mut self.log, core, step);
        check_ready(self, core, step);
        part_when_removed(&self.log, core, step);
        forget_removed(&self.log, core);
        // In the tick, `--recover` founds a new cluster, and removes the members of the former one.
        let recovered_end = self.log.log_end();
        self.log.tick(step);
        self.upkeep.cut_off.watch(&self.log, step.now);
        machines::follow_cluster(&mut self.log, core, recovered_end, step);
        self.upkeep.machines.record(&mut self.log, &self.services.settings, core, step);
        let has_no_disk = step.log.fault().is_some() || core.heartbeat_stats.disk_hangs(step.now);
        if has_no_disk && self.log.state() == ServerState::Leader {
            // The disks of other servers may work.
            self.log.give_up_lead(step);
        }
        self.upkeep.tell_what_is_missing(self.waits_for(core), step.now);
        let is_leader = self.log.state() == ServerState::Leader;
        self.services.push.tick(self.storage.applied(), is_leader, step.now);
        if is_leader {
            self.append_what_is_due(core, step);
        }
        self.keeper().read_next_blocks(step);
        if is_due(&mut self.upkeep.correct_at, LOOK_INTERVAL, step.now) {
            self.correct_presence(core, step);
            core.presence.elsewhere.expire(step.now);
            // Hints can wait until a crowd has logged in.
            if !core.agenda.holds_absence(step.now) {
                self.listeners.watching.tell_changes(&self.storage, core, step);
                self.listeners.tell_changed_counts(core, step);
                let servers = core.server_statuses(step);
                let oldest = ServerInfo::oldest_version(core.servers.values());
                self.listeners.tell_changed_servers(core, servers, oldest, step);
            }
            self.keeper().outlive_broken_snapshots();
        }
        self.end_lost_sessions(core, step);
        self.end_expired_sessions(core, step);
        self.sweep_sessions(core, step);
        if let Some(since) = step.now.checked_sub(WAIT_MAX) {
            for conn in self.forwards.waiting_since(since) {
                if let Some(reason) = step.log.fault() {
                    core.refuse(conn, "", &Refusal::storage_full(reason), step);
                } else {
                    let reason = "no majority can be reached";
                    let error = Refusal::not_ready(reason);
                    core.refuse(conn, "", &error.without_majority(""), step);
                }
            }
            self.forwards.drop_late_changes(since, NOBODY);
        }
    }

    /// Leader: appends the entries that no client asks for.
    fn append_what_is_due(&mut self, core: &mut Core, step: &Step) {
        if !self.storage.now.is_served() {
            return self.leave_old_rules(core, step);
        }
        self.keep_time(core, step);
        self.withdraw(core, step);
        self.keep_trial(core, step);
        settings::push::append_missing_choice(self, core, step);
        if is_due(&mut self.upkeep.forget_at, LOOK_INTERVAL, step.now) {
            self.forget_when_due(core, step);
        }
        let has_all_blocks = self.count_missing_blocks() == 0;
        let Self { storage, log, clocks, pipeline, .. } = self;
        let appender = &mut Appender { storage, log, clocks, notes: &mut pipeline.appender };
        self.upkeep.fire_timers(appender, step);
        self.upkeep.erased.erase_next(appender, core, step);
        self.copies.start_chain_if_lost(appender, core, step);
        appender.convert_when_due(step);
        self.upkeep.parker.park_when_due(appender, has_all_blocks, step);
    }

    /// Notes an entry that was applied.
    pub(super) fn note_applied(&mut self, entry: &Entry) {
        self.upkeep.new_timers.note(&self.storage, entry);
        self.upkeep.lapses.note(&self.storage, entry);
        self.upkeep.compaction.note_applied(entry);
        self.copies.applied(self.storage.applied(), Hashes::of(&self.storage));
    }

    /// Follows the log at the end of a step.
    pub(super) fn keep_up(&mut self, core: &mut Core, step: &Step) {
        settings::follow_state(self, core, step);
        self.compact_when_due(core, step);
        note_cluster(&self.log, core);
        self.follow_leader(core, step);
        super::sites::settle(self, core, step);
        // At once, so that a message after the answer to a ban also follows the exclusion.
        if self.log.state() == ServerState::Leader {
            let Self { storage, log, clocks, pipeline, upkeep, .. } = self;
            upkeep
                .lapses
                .end(&mut Appender { storage, log, clocks, notes: &mut pipeline.appender }, step);
        }
    }

    /// Handles a change of leader, and resumes everything that waited for one.
    fn follow_leader(&mut self, core: &mut Core, step: &Step) {
        let now = (self.log.term().cloned(), self.log.leader());
        if now == self.upkeep.acted_term {
            return;
        }
        core.follow_leader(now.0.as_ref(), now.1.as_ref(), step);
        self.upkeep.acted_term = now;
        // Entries of the former term may be lost.
        self.withdrawals.appended = 0;
        self.upkeep.lapses.follow_leader();
        (self.upkeep.erased, self.upkeep.fired, self.upkeep.confirmed) = Default::default();
        (self.upkeep.trial_entry, self.upkeep.last_forget, self.upkeep.old_rules) =
            Default::default();
        check_ready(self, core, step);
        // Operators' requests to the former leader.
        self.passed_on.keys().for_each(|conn| step.cm.resume(*conn));
        // Clients' messages that waited for a leader.
        self.pass_on(core, step);
        self.log.settle(step);
    }

    /// Tells the other servers the state of this server's disk, chat and clock.
    pub(crate) fn send_heartbeat(&self, core: &mut Core, step: &Step) {
        let own = &mut core.failure_detector.own_status;
        own.synced = Some(self.log.membership.disks.synced());
        own.kept = self.log.kept();
        own.storage = Some(Overview(&self.storage).storage_status());
        own.clock_ms = Some(step.wall_ms);
        let heartbeat = core.failure_detector.heartbeat(None, None);
        let clock_unconfirmed = !self.clocks.is_own_confirmed(step);
        let service = self.upkeep.service.report(&self.log, core, step.now);
        let beat = Heartbeat {
            clock_unconfirmed,
            has_leader: self.log.leader().is_some(),
            service,
            ..heartbeat
        };
        core.failure_detector.send_beat(step.cm, beat);
    }
}

/// Once the cluster id is known, this server belongs to that cluster.
pub(crate) fn note_cluster(log: &LogReplica, core: &mut Core) {
    if let Some(id) = log.cluster_id() {
        core.cluster.fix_id(id);
    }
}

/// Accepts clients once this server can serve them.
fn check_ready(engine: &LogEngine, core: &mut Core, step: &Step) {
    let LogEngine { storage, log, .. } = engine;
    // Clients are told the log time, so it must be known first.
    let is_replaced = core.successor().is_some() || core.claimant().is_some();
    let can_serve =
        storage.log_time_ms() > 0 && storage.now.is_served() && !log.is_removed() && !is_replaced;
    let mut others = log.voters().into_iter().filter(|id| *id != core.server_id);
    let is_alone = others.next().is_none() && core.servers.is_empty();
    let leader = log.leader().or_else(|| log.reads_alone().then(|| core.server_id.clone()));
    let may_be_rolled_back = is_alone && core.awaits_former_peers(step);
    let can_serve = can_serve && !may_be_rolled_back && !engine.awaits_withdrawals();
    core.note_ready(leader.as_ref(), can_serve, is_alone, step);
}

/// Tells the log how many servers found the cluster, until it is founded.
fn count_founders(log: &mut LogReplica, core: &Core, step: &Step) {
    if log.cluster_id().is_some() {
        return;
    }
    let (founders, config) = (core.founders(), &core.config);
    // A server that knows no others waits to be discovered first. One that joins a cluster founds none.
    let waited = core.has_waited(step);
    let may_join = config.bootstrap_expect.is_none() && config.discovery;
    let looks = founders == 1 && may_join && !waited || core.cluster_id().is_some();
    log.membership.expect_founders((!looks).then_some(founders));
}

/// Tells the log when the connected servers were last heard.
fn note_signs_of_life(log: &mut LogReplica, core: &Core, step: &Step) {
    for (node_id, info) in core.servers.iter().filter(|(_, info)| info.conn.is_some()) {
        if let Some(silence) = core.failure_detector.last_heartbeat(node_id, step.now) {
            log.note_heard(node_id, silence, info.is_receiving, step.now);
        }
    }
}
