//! The engine of the designs with a replicated log: a chat on top of a [`LogReplica`].
//!
//! Every server has all rooms. Members receive committed messages in log order. A member's position is the index of the
//! last message that it received.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::changes::RecentChanges;
use super::clocks::Clocks;
use super::compaction::{PendingAck, SnapshotCounts};
use super::copies::Copies;
use super::erasure::Erased;
use super::forwarding::{ForwardQueue, ForwardReceiver};
use super::logins::Logins;
use super::members::PassedOn;
use super::private::replay_of;
use super::replay::OrderedReplay;
use super::retention::refuse_all;
use crate::domain::content::StorageStatus;
use crate::domain::ids::partners;
use crate::domain::{Index, NodeId, Term};
use crate::network::ConnId;
use crate::server::ServerState;
use crate::server::chat_state::{Applied, ReplicatedStorage};
use crate::server::consensus::LogReplica;
use crate::server::consensus::raft::LeaderPolicy;
use crate::server::core::Core;
use crate::server::core::connections::WAIT_MAX;
use crate::server::core::replays::{ReplayKey, RoundRobin, count_of};
use crate::server::settings::NodeConfig;
use crate::server::step::Step;

/// How often silent sessions are looked for.
const RENEW_INTERVAL: Duration = Duration::from_secs(60);

/// The state of a server with a replicated log, besides the parts that every server has.
#[derive(Debug)]
pub struct LogEngine {
    /// This server's replica of the log.
    pub log: LogReplica,
    /// The replicated state machine.
    pub storage: ReplicatedStorage,
    /// Compares the applied entries with those of other servers.
    pub(in crate::server) copies: Copies,
    /// The clocks of the other servers.
    pub(super) clocks: Clocks,
    /// The uncommitted messages of this server's clients.
    pub(in crate::server) forwards: ForwardQueue,
    /// Leader: takes the messages that other servers forward.
    pub(super) intake: ForwardReceiver,
    /// The changes that were applied lately.
    pub(super) recent: RecentChanges,
    /// Sessions that are still being sent the history of a room.
    pub(in crate::server) replays: BTreeMap<(String, String), OrderedReplay>,
    /// Passwords that are being checked.
    pub(super) logins: Logins,
    /// Whether a client here may have logged in without an entry, so that others do not see it.
    pub(super) has_unseen: bool,
    /// The number of the last change of [presence](super::presence) that this server requested.
    pub(super) last_change: u64,
    /// For each server that died: the log time up to which it had certainly applied the log.
    pub(super) lost: BTreeMap<NodeId, u64>,
    /// Requests that wait for their own entry, by session and room: the effect of the entry, once it is applied.
    pub(super) own_entries: BTreeMap<ReplayKey, Option<Applied>>,
    /// No applied entry after this index has changed an account.
    pub(super) managed_at: Index,
    /// When to look for silent sessions next.
    pub(super) renew_at: Option<Instant>,
    /// The log time at which the next token expires.
    pub(super) next_expiry_ms: Option<u64>,
    /// When to compare the clients here with the log next.
    pub(super) correct_at: Option<Instant>,
    /// Joins that wait for a read index: (session, room) to the request's token and its answer.
    pub(super) reads: BTreeMap<(String, String), (u64, Option<Index>)>,
    pub(super) last_token: u64,
    /// Operators' requests that the leader has to answer, by connection.
    pub(super) passed_on: BTreeMap<ConnId, PassedOn>,
    /// When to log next what this server waits for, and whether that was logged before. `None` if it waits for nothing.
    wait: Option<(Instant, bool)>,
    /// Answers that wait until the sender has received its message, by the replay that delays them.
    pub(super) pending_acks: BTreeMap<ReplayKey, Vec<PendingAck>>,
    /// The replays that have ended since `pending_acks` was checked. Clients that do not read cost nothing.
    pub(super) ended_replays: Vec<ReplayKey>,
    /// The index at which the log was last compacted, or could not be.
    pub(super) compacted: Index,
    /// The log time at that index, or else that of the first entry that has a time.
    pub(super) compacted_ms: Option<u64>,
    /// The number of messages at that index.
    pub(super) messages_then: u64,
    /// The size of the entries that were applied after that index, in bytes.
    pub(super) bytes_since: u64,
    /// When the next snapshot may begin, if the last one is not saved by then.
    pub(super) no_snapshot_before: Option<Instant>,
    /// How often snapshots were used.
    pub snapshots: SnapshotCounts,
    /// When to look for old messages next (`--retain`).
    pub(super) forget_at: Option<Instant>,
    /// Leader: how far it has deleted the messages of a removed account.
    pub(super) erased: Erased,
    /// Entries up to here were acknowledged before they were committed (`--ack leader`).
    pub(super) acked_early: Index,
    /// Whether this incarnation has loaded its recovered snapshot.
    pub(super) has_begun: bool,
    /// Which session's history is sent next.
    pub(super) replay_turns: RoundRobin,
    /// The last term and leader that were handled.
    acted_term: (Option<Term>, Option<NodeId>),
}

/// Waits shorter than this are not logged, because servers start one after the other.
const WAIT_TOLD_AFTER: Duration = Duration::from_secs(2);

/// How often a longer wait is logged.
const WAIT_TOLD_EVERY: Duration = Duration::from_secs(5);

impl LogEngine {
    /// A server whose log has this leader policy, with nothing applied.
    pub(in crate::server) fn new(policy: LeaderPolicy, config: &NodeConfig) -> Self {
        Self {
            log: LogReplica::new(policy, config, super::state_machine::CHAT),
            storage: ReplicatedStorage::new(),
            copies: Copies::default(),
            clocks: Clocks::default(),
            forwards: ForwardQueue::default(),
            intake: ForwardReceiver::default(),
            recent: RecentChanges::default(),
            replays: BTreeMap::new(),
            logins: Logins::default(),
            has_unseen: false,
            last_change: 0,
            lost: BTreeMap::new(),
            own_entries: BTreeMap::new(),
            managed_at: 0,
            renew_at: None,
            next_expiry_ms: None,
            correct_at: None,
            reads: BTreeMap::new(),
            last_token: 0,
            passed_on: BTreeMap::new(),
            pending_acks: BTreeMap::new(),
            ended_replays: Vec::new(),
            compacted: 0,
            compacted_ms: None,
            messages_then: 0,
            bytes_since: 0,
            no_snapshot_before: None,
            snapshots: SnapshotCounts::default(),
            forget_at: None,
            erased: Erased::default(),
            acked_early: 0,
            has_begun: false,
            replay_turns: RoundRobin::default(),
            acted_term: (None, None),
            wait: None,
        }
    }

    /// Logs every few seconds what this server waits for, if anything.
    fn tell_what_is_missing(&mut self, now: Instant) {
        let Some(missing) = self.log.waits_for() else {
            if self.wait.take().is_some_and(|(_, told)| told) {
                log::info!("what was missing is there");
            }
            return;
        };
        let (tell_at, _) = *self.wait.get_or_insert((now + WAIT_TOLD_AFTER, false));
        if now >= tell_at {
            self.wait = Some((now + WAIT_TOLD_EVERY, true));
            log::warn!("{missing}");
        }
    }

    /// The last applied index and the hashes of this server's state.
    pub(in crate::server) fn storage_status(&self) -> StorageStatus {
        let digest = format!("{:08x}", self.storage.digest());
        StorageStatus { applied: self.storage.applied(), digest, head: self.storage.head() }
    }

    /// Tells the other servers the state of this server's disk, chat and clock.
    pub(super) fn send_heartbeat(&self, core: &mut Core, step: &Step) {
        let own = &mut core.failure_detector.own_status;
        own.synced = Some(self.log.membership.disks.synced());
        own.kept = self.log.kept();
        own.storage = Some(self.storage_status());
        own.clock_ms = Some(step.wall_ms);
        core.failure_detector.send_heartbeat(step.cm, None, None);
    }

    /// Whether `session` has not been sent all of the history of `room_id` yet.
    pub(super) fn is_replaying(&self, session: &str, room_id: &str) -> bool {
        !self.replays.is_empty() && count_of(&self.replays, session, Some(replay_of(room_id))) > 0
    }

    /// Ends the replays of `session` and its waiting joins, in one room or in all.
    pub(super) fn end_replays(&mut self, session: &str, room_id: Option<&str>) {
        let stays = |(its, room): &ReplayKey| {
            its != session || room_id.is_some_and(|room_id| room != room_id)
        };
        self.ended_replays.extend(self.pending_acks.keys().filter(|key| !stays(key)).cloned());
        self.replays.retain(|key, _| stays(key));
        self.reads.retain(|key, _| stays(key));
        self.own_entries.retain(|key, _| stays(key));
    }

    /// Takes the answer to read index requests. Returns true if there was one.
    pub(super) fn take_reads(&mut self) -> bool {
        let Some((up_to, answer)) = self.log.take_read() else { return false };
        for (_, index) in self.reads.values_mut().filter(|(token, _)| *token <= up_to) {
            index.get_or_insert(answer);
        }
        true
    }

    /// The regular check of the log and of what waits for it.
    pub(super) fn check_log(&mut self, core: &mut Core, step: &Step) {
        let step = &self.clocks.corrected(step);
        self.count_founders(core, step);
        self.note_signs_of_life(core, step);
        self.check_ready(core, step);
        self.part_when_removed(core, step);
        self.forget_removed(core);
        self.log.tick(step);
        let has_no_disk = step.log.fault().is_some() || core.heartbeat_stats.disk_hangs(step.now);
        if has_no_disk && self.log.state() == ServerState::Leader {
            // The disks of other servers may work.
            self.log.give_up_lead(step);
        }
        self.tell_what_is_missing(step.now);
        if self.log.state() == ServerState::Leader {
            self.forget_when_due(core, step);
            self.erase_next(core, step);
            self.start_chain_if_lost(core, step);
        }
        self.correct_presence(core, step);
        self.end_lost_sessions(core, step);
        if self.next_expiry_ms.is_some_and(|ms| ms <= self.storage.log_time_ms()) {
            self.end_invalid_sessions(core, step);
        }
        if self.renew_at.is_none_or(|at| step.now >= at) {
            self.renew_at = Some(step.now + RENEW_INTERVAL);
            // The replicated state forgets sessions that were silent for a day.
            self.end_invalid_sessions(core, step);
            self.renew_sessions(core, step);
        }
        if let Some(since) = step.now.checked_sub(WAIT_MAX) {
            let late = self.forwards.waiting_since(since);
            refuse_all(
                core,
                late,
                "the message has no place yet: no majority can be reached",
                step,
            );
        }
    }

    /// Creates the rooms that have messages.
    pub(super) fn create_rooms(&self, core: &mut Core) {
        for room_id in self.storage.rooms().filter(|room_id| partners(room_id).is_none()) {
            core.create_room(room_id);
        }
    }

    /// In these designs a room exists while it has members or messages.
    pub(super) fn keep_while_used(&mut self, core: &mut Core, room_id: &str) {
        if self.is_used(core, room_id) {
            core.create_room(room_id);
        } else {
            core.managed_rooms.swap_remove(room_id);
        }
    }

    /// Whether a room has messages or members, or is in the configuration. A conversation exists if it has messages.
    pub(super) fn is_used(&self, core: &Core, room_id: &str) -> bool {
        core.presence.count_in(room_id) > 0
            || self.storage.room(room_id).is_some()
            || core.config.rooms.iter().any(|name| name == room_id)
    }

    /// Once the cluster id is known, this server belongs to that cluster.
    pub(super) fn note_cluster(&self, core: &mut Core) {
        if let Some(id) = self.log.cluster_id() {
            core.cluster.fix_id(id);
        }
    }

    /// Handles a change of leader, and resumes everything that waited for one.
    pub(super) fn follow_leader(&mut self, core: &mut Core, step: &Step) {
        let now = (self.log.term().cloned(), self.log.leader());
        if now == self.acted_term {
            return;
        }
        if let (Some(term), Some(leader)) = &now {
            let who = if *leader == core.server_id { "this server" } else { leader.as_str() };
            log::info!("{who} leads in term {}", term.counter);
        }
        core.heartbeat_stats.follow(now.0.as_ref(), now.1.as_ref());
        self.acted_term = now;
        // Entries of the former term may be lost.
        self.erased = Erased::default();
        core.watch_near_servers(self.acted_term.1.as_ref(), step);
        self.check_ready(core, step);
        core.agenda.note_progress();
        // Operators' requests to the former leader.
        self.passed_on.keys().for_each(|conn| step.cm.resume(*conn));
        // Clients' messages that waited for a leader.
        self.pass_on(core, step);
        self.log.settle(step);
    }

    /// Accepts clients once this server can serve them.
    fn check_ready(&self, core: &mut Core, step: &Step) {
        // Clients are told the log time, so it must be known first.
        let can_serve = self.storage.log_time_ms() > 0 && !self.log.is_removed();
        let mut others = self.log.voters().into_iter().filter(|id| *id != core.server_id);
        let is_alone = others.next().is_none() && core.servers.is_empty();
        let leader =
            self.log.leader().or_else(|| self.log.reads_alone().then(|| core.server_id.clone()));
        core.note_ready(leader.as_ref(), can_serve, is_alone, step);
    }

    /// Tells the log how many servers found the cluster, until it is founded.
    fn count_founders(&mut self, core: &Core, step: &Step) {
        if self.log.cluster_id().is_some() {
            return;
        }
        let (founders, config) = (core.founders(), &core.config);
        // A server that knows no others waits to be discovered first. One that joins a cluster founds none.
        let waited = core.has_waited(step);
        let may_join = config.bootstrap_expect.is_none() && config.discovery;
        let looks = founders == 1 && may_join && !waited || core.cluster_id().is_some();
        self.log.membership.expect_founders((!looks).then_some(founders));
    }

    /// Tells the log when the connected servers were last heard.
    fn note_signs_of_life(&mut self, core: &Core, step: &Step) {
        for (node_id, info) in core.servers.iter().filter(|(_, info)| info.conn.is_some()) {
            if let Some(silence) = core.failure_detector.last_heartbeat(node_id, step.now) {
                self.log.note_heard(node_id, silence, info.is_receiving, step.now);
            }
        }
    }
}
