//! When to hold an election, and what a change of leader triggers.
//!
//! An [`Election`](crate::server::election::Election) only finds a winner. These rules decide when to hold one: when no
//! leader is known, when the leader is dead or no [candidate](super::candidates), and when this server's id is higher than
//! the leader's. So the candidate with the highest id eventually leads. A server that has just started first waits for
//! others.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::domain::{NodeId, RoomId};
use crate::protocol::content::Heartbeat;
use crate::protocol::{Message, PeerMessage};
use crate::server::core::Core;
use crate::server::core::connections::WAIT_MAX;
use crate::server::ring::Ring;
use crate::server::ring::metadata::{MetadataStore, View};
use crate::server::step::Step;

/// How long a new leader waits for reports before it assigns hosts to rooms without one.
const REPORT_PATIENCE: Duration = Duration::from_millis(300);
/// The minimum interval between two requests to the leader for the same room.
const REQUEST_AGAIN: Duration = Duration::from_millis(200);
/// How long this server replicates a room after a client last asked to join it. This is longer than a request waits,
/// because the last attempt still needs the copy: it tells the client which messages are missing, rather than that the
/// room is not here.
const WANTED_MAX: Duration = WAIT_MAX.saturating_mul(2);

impl Ring {
    /// Accepts clients once the cluster is founded, and starts an election if one is due.
    pub(crate) fn check_leadership(&mut self, core: &mut Core, step: &Step) {
        self.check_ready(core, step);
        let candidates = self.candidates.ids();
        if !candidates.contains(&core.server_id) {
            return stand_aside(core, candidates);
        }
        if !core.may_elect(step) || core.election_module.is_under_way() {
            return;
        }
        let leader = core.election_module.leader();
        if leader.is_none_or(|leader| !candidates.contains(&leader) || leader < core.server_id) {
            log::info!("campaigns for leadership");
            core.election_module.start_election(step.now, step.cm);
        }
    }

    /// Notices links that were cut or repaired.
    pub(crate) fn check_candidates(&mut self, core: &mut Core, step: &Step) {
        // After a partition each link has its own pause between dials. One that comes back late would count as cut.
        for id in self.candidates.doubted() {
            if let Some(info) = core.servers.get(id).filter(|info| info.incarnation.is_some()) {
                core.cluster.dials.want_again(&info.address, step.now);
            }
        }
        if !self.candidates.update(core, step.now) {
            return;
        }
        if self.candidates.is_on_its_own() {
            log::warn!("no server reaches all others, so this one leads itself");
        } else {
            let ids: Vec<&str> = self.candidates.ids().iter().map(NodeId::as_str).collect();
            log::info!("servers that reach all others: {}", ids.join(" "));
        }
        self.act_on_candidates(core, step);
    }

    /// Gives the election its new ring. A leader moves the rooms of servers that are not in it.
    pub(crate) fn act_on_candidates(&mut self, core: &mut Core, step: &Step) {
        let candidates = self.candidates.ids();
        if !candidates.contains(&core.server_id) {
            stand_aside(core, candidates);
        }
        let ring: Vec<NodeId> = candidates.iter().cloned().collect();
        core.election_module.members_changed(&ring, step.now, step.cm);
        self.recollect_rooms(core, step);
        self.reconcile_rooms(core, step);
    }

    /// Catches up with the map and the term that a heartbeat of `from` announces.
    pub(crate) fn follow_heartbeat(
        &mut self,
        core: &mut Core,
        from: &NodeId,
        beat: &Heartbeat,
        step: &Step,
    ) {
        if self.candidates.is_on_its_own() {
            return;
        }
        let leads = core.election_module.leader().as_ref() == Some(from);
        if leads && self.metadata_store.is_behind(beat.metadata.as_ref()) {
            self.metadata_store.sync_with_leader(from, &core.managed_rooms, step.cm);
        }
        if let Some(term) = &beat.term {
            core.election_module.observe_term(term);
        }
    }

    /// Accepts clients as soon as the cluster is founded, and makes sure that the configured rooms exist.
    fn check_ready(&mut self, core: &mut Core, step: &Step) {
        if core.may_elect(step) {
            core.found_cluster(step);
        }
        let leader = core.election_module.leader();
        core.note_ready(leader.as_ref(), core.cluster_id().is_some(), false, step);
        if core.is_ready() {
            for room_id in core.config.rooms.clone() {
                if !self.metadata_store.room_locations().contains_key(&room_id) {
                    self.request_room(core, &room_id, step);
                }
            }
        }
    }

    /// Stops replicating rooms that no client here has asked for recently.
    pub(crate) fn forget_unwanted_rooms(&mut self, core: &mut Core, step: &Step) {
        let over = self.wanted_rooms.iter().filter(|(_, at)| step.now >= **at + WANTED_MAX);
        let over: Vec<RoomId> = over.map(|(room_id, _)| room_id.clone()).collect();
        for room_id in over {
            self.wanted_rooms.remove(&room_id);
            self.reconcile_room(core, &room_id, step);
        }
    }

    /// Acts on a new leader or term: updates neighbours, metadata and waiting clients.
    pub(crate) fn act_on_leader(&mut self, core: &mut Core, step: &Step) {
        let leader = core.election_module.leader();
        let now = (core.election_module.term().cloned(), leader.clone());
        if now == self.acted_term {
            return;
        }
        self.acted_term = now;
        core.follow_leader(self.acted_term.0.as_ref(), leader.as_ref(), step);
        let leads = leader.as_ref() == Some(&core.server_id);
        if leads && let Some(term) = core.election_module.term().cloned() {
            self.rehome_at = Some(step.now + REPORT_PATIENCE);
            self.change_hosts(core, step, |store, view| store.become_leader(&term, view, step.cm));
        } else {
            self.metadata_store.step_down();
            self.rehome_at = None;
        }
        self.check_ready(core, step);
    }

    /// Handles a METADATA_UPDATE from another server.
    pub(crate) fn handle_metadata(
        &mut self,
        core: &mut Core,
        msg: &Message<PeerMessage>,
        step: &Step,
    ) {
        self.change_hosts(core, step, |store, view| store.handle_message(msg, view, step.cm));
    }

    /// Requests a host for `room_id` from the leader, which may be this server. Does so at most every 200 ms.
    pub(crate) fn request_room(&mut self, core: &mut Core, room_id: &str, step: &Step) {
        let asked = self.room_requests.get(room_id);
        if asked.is_some_and(|at| step.now < *at + REQUEST_AGAIN) {
            return;
        }
        let Some(leader) = core.election_module.leader() else { return };
        self.room_requests.insert(room_id.into(), step.now);
        self.change_hosts(core, step, |store, view| store.request(room_id, &leader, view, step.cm));
    }

    /// Leader: asks all servers again which rooms they hold, after a server joined or left.
    fn recollect_rooms(&mut self, core: &mut Core, step: &Step) {
        if core.election_module.leader().as_ref() != Some(&core.server_id) {
            return;
        }
        self.rehome_at = Some(step.now + REPORT_PATIENCE);
        self.change_hosts(core, step, |store, view| store.collect(view, step.cm));
    }

    /// Leader: stops waiting for overdue reports.
    pub(crate) fn rehome_when_due(&mut self, core: &mut Core, step: &Step) {
        if self.rehome_at.is_some_and(|at| step.now >= at) {
            self.rehome_at = None;
            self.change_hosts(core, step, |store, view| store.rehome(view, step.cm));
        }
    }

    /// Applies a `change` to the map of rooms, and updates the replicas of those whose host changed.
    fn change_hosts(
        &mut self,
        core: &mut Core,
        step: &Step,
        change: impl FnOnce(&mut MetadataStore, View) -> Vec<RoomId>,
    ) {
        let term = core.election_module.term().cloned();
        let view =
            View { live: self.candidates.ids(), term: term.as_ref(), held: &core.managed_rooms };
        let changed = change(&mut self.metadata_store, view);
        // A leader's map can arrive before its announcement. Remember its term: otherwise this server could win an
        // older one, and every server would reject its maps.
        if let Some(version) = self.metadata_store.version() {
            core.election_module.observe_term(&version.term);
        }
        for room_id in &changed {
            let host = self.metadata_store.host(room_id).map(NodeId::to_string);
            log::debug!("room {room_id} is hosted by {}", host.as_deref().unwrap_or("nobody"));
            self.reconcile_room(core, room_id, step);
        }
        if !changed.is_empty() {
            core.agenda.note_progress();
        }
    }
}

/// Keeps a server with a cut link out of elections. It follows the last winner, if that is one of the `candidates`.
fn stand_aside(core: &mut Core, candidates: &BTreeSet<NodeId>) {
    let election = &mut core.election_module;
    election.withdraw();
    if election.leader().is_some_and(|leader| !candidates.contains(&leader)) {
        election.forget_leader();
    }
}
