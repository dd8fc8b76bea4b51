//! STATUS: the state of the cluster as this server sees it, for people, scripts and tests.
//!
//! Anyone may request it, as probes and load balancers do. If the cluster has a key, only its clients and holders of
//! the key see rooms and their members. Other threads wait while the answer is made, so it lists at most [`ROOMS_TOLD`]
//! rooms. The others are available on request.

use std::time::Instant;

use crate::client::explain::own_findings;
use crate::domain::RoomId;
use crate::domain::checked::NUMBER_MAX;
use crate::network::ConnId;
use crate::protocol::Event;
use crate::protocol::content::ancestry::Successor;
use crate::protocol::content::login::RefusedSignOn;
use crate::protocol::content::operation::Operation;
use crate::protocol::content::{
    ClusterStatus, DiscoveryContent, Limit, Limits, RoomStatus, StatusRequest,
};
use crate::server::ServerNode;
use crate::server::core::connections::Role;
use crate::server::core::limits::SHORT_BYTES;
use crate::server::core::neighbours::ServerInfo;
use crate::server::core::status::{ROOMS_TOLD, first_page};
use crate::server::core::{Core, Incoming};
use crate::server::engine::Reader;
use crate::server::step::Step;
use crate::trace::Standing;
use crate::trace::entry::Who;
use crate::trace::view::{ITEMS_MAX, View};

/// The most members listed per room, if there are several rooms.
const MEMBERS_TOLD: usize = 10;
/// The most members listed if only one room was requested. The others are available on request.
const MEMBERS_TOLD_ALONE: usize = 500;

/// Removes the hashes of the applied entries. Two consecutive digests are enough to find a short private message by guessing.
/// Rounds the bytes written down to MiB, since their growth is the length of a message. Removes the settings, which name rooms and places.
fn hide_digest(status: &mut ClusterStatus) {
    (status.operation.settings, status.operation.original) = (None, None);
    if let Some(written) = status.limits.get_mut("bytes_per_day") {
        written.now -= written.now % (1 << 20);
    }
    if let Some(storage) = &mut status.storage {
        (storage.digest, storage.head) = (String::new(), None);
    }
}

/// Removes the sign-ons that were refused before `until_ms`. They name people.
fn hide_refusals(status: &mut ClusterStatus, until_ms: u64) {
    if let Some(sign_on) = &mut status.sign_on {
        sign_on.refusals.retain(|it| it.at_ms >= until_ms);
    }
}

impl ServerNode {
    /// A summary of this server's state, for its trace.
    pub fn standing(&self) -> Standing {
        Standing {
            state: self.state(),
            leader: self.leader_id(),
            term: self.term().cloned(),
            ready: self.core.is_ready(),
            live: self.core.live_others(),
            cluster_id: self.core.cluster.fixed_id().map(|id| id.to_string()),
        }
    }

    /// This server's state at `now`, for the cluster page.
    pub(crate) fn view(&self, now: Instant) -> View {
        let clients = self.core.clients.values();
        View {
            live: self.core.ring(),
            clients: clients.len(),
            users: clients.take(ITEMS_MAX).map(|client| client.user.to_string()).collect(),
            design: self.engine.view(&self.core, now),
        }
    }

    /// Who is at the other end of each connection, for a trace that begins now.
    pub(crate) fn parties(&self) -> Vec<(ConnId, Who)> {
        let party = |role: &Role| match role {
            Role::New => None,
            Role::Peer(node_id) => Some(Who::Server(node_id.clone())),
            Role::Client(session) => {
                let client = self.core.clients.get(&**session)?;
                Some(Who::Client(client.user.clone(), session.clone()))
            }
        };
        let conns = self.core.conns.iter();
        conns.filter_map(|(id, conn)| Some((*id, party(&conn.role)?))).collect()
    }

    /// Answers STATUS. With a `room_id`, the answer has only that room. Without a `reader`, it has no rooms.
    pub(super) fn answer_status(
        &mut self,
        request: Incoming,
        asked: &StatusRequest,
        reader: Option<Reader>,
    ) {
        let Incoming { conn, msg, step, .. } = request;
        let after = asked.after.as_deref().unwrap_or_default();
        let mut status = match (reader, msg.room_id.as_str()) {
            (None, _) => self.status_without_rooms(step),
            (Some(reader), "") => self.status_for(reader, after, step),
            (Some(reader), room_id) => self.status_of_room(reader, room_id, after, step),
        };
        if matches!(reader, Some(Reader::Session(_))) {
            hide_digest(&mut status);
            hide_refusals(&mut status, u64::MAX);
        } else if reader.is_some() {
            // Sessions may not see this report. Building it only to hide it would cost each page's thread 8 KiB of stack.
            status.operation.settings = self.engine.settings_report(&self.core);
        }
        if matches!(reader, Some(Reader::Stranger)) && !request.is_local(&self.core) {
            (status.operation.settings, status.operation.original) = (None, None);
        }

        let told = status.rooms.iter().map(|room| 1 + room.members.len()).sum();
        let bytes = request
            .send(request.answer(&self.core, Event::Status(status.into())).in_room(&msg.room_id));
        self.core.charge_told(conn, told, step);
        // Topics and rules can be long.
        self.core.charge_bytes(conn, bytes.saturating_sub((1 + told) * SHORT_BYTES), step);
    }

    /// Answers a client's DISCOVERY over TCP, with the rooms that the `reader` may know of.
    pub(super) fn answer_discovery(&mut self, request: Incoming, reader: Option<Reader>) {
        let Incoming { conn, step, .. } = request;
        let content = DiscoveryContent::Found {
            cluster: self.core.config.cluster.clone(),
            servers: self.core.live_addresses(),
            leader: self.leader_id(),
            rooms: reader.map_or_default(|reader| self.room_names(reader, "").0),
        };
        request.reply(&self.core, Event::Discovery(content));
        self.core.charge_told(conn, ROOMS_TOLD, step);
    }

    /// The number of rooms in the cluster.
    pub(crate) fn count_rooms(&self) -> usize {
        self.engine.count_rooms(&self.core)
    }

    /// The status, with the first rooms after the name `after`.
    #[cfg(any(test, fuzzing))]
    pub(crate) fn status_for_operator(&self, after: &str, step: &Step) -> ClusterStatus {
        let mut status = self.status_for(Reader::Operator, after, step);
        status.operation.settings = self.engine.settings_report(&self.core);
        status
    }

    fn status_for(&self, reader: Reader, after: &str, step: &Step) -> ClusterStatus {
        let (names, next) = self.room_names(reader, after);
        let rooms = names.iter().map(|name| self.room_status(name, "", MEMBERS_TOLD).0);
        let mut status = self.status_with(rooms.collect(), next, step);
        status.rooms.retain(|room| !self.is_abandoned(room));
        status
    }

    /// The status for readers that may not see rooms and their members.
    pub(crate) fn status_without_rooms(&self, step: &Step) -> ClusterStatus {
        let mut status = self.status_with(Vec::new(), None, step);
        status.hidden_rooms = Some(self.count_rooms() as u64);
        // Some findings follow from the settings, which are hidden next.
        status.operation.settings = self.engine.settings_report(&self.core);
        status.operation.findings = own_findings(&status);
        hide_digest(&mut status);
        hide_refusals(&mut status, u64::MAX);
        status
    }

    /// The status, with the room `room_id` if it exists, and its first members after the session `after`.
    fn status_of_room(
        &self,
        reader: Reader,
        room_id: &str,
        after: &str,
        step: &Step,
    ) -> ClusterStatus {
        let is_there = self.engine.has_room(&self.core, room_id)
            || self.core.config.rooms.iter().any(|it| it == room_id);
        let is_told = is_there && self.engine.may_know(&self.core, reader, room_id);
        let room = is_told.then(|| self.room_status(room_id, after, MEMBERS_TOLD_ALONE));
        let (room, next) = room.unzip();
        self.status_with(Vec::from_iter(room), next.flatten(), step)
    }

    /// Whether nobody ever wrote in `room` and nobody is in it: after a typing error in `/join`, for example.
    fn is_abandoned(&self, room: &RoomStatus) -> bool {
        let knows_messages = room.replicas.contains(&self.core.server_id);
        let is_empty = room.messages == 0 && room.members.is_empty();
        knows_messages && is_empty && !self.core.config.rooms.contains(&room.room_id)
    }

    /// The status, with these rooms and without the settings. Each copy of a status takes 2 KiB of the stack of each page's thread.
    fn status_with(
        &self,
        rooms: Vec<RoomStatus>,
        next: Option<String>,
        step: &Step,
    ) -> ClusterStatus {
        let mut status = ClusterStatus {
            node: self.core.server_id.clone(),
            state: self.state().to_string(),
            leader: self.leader_id(),
            term: self.term().map_or(0, |term| term.counter),
            design: self.core.config.design.to_string(),
            cluster: self.core.config.cluster.clone(),
            cluster_id: self.core.cluster_id(),
            servers: self.server_statuses(step),
            ring: self.core.ring(),
            rooms,
            next,
            hidden_rooms: None,
            storage: None,
            time: self.core.time_sync.state(step.now),
            order: None,
            disk_fault: step.log.fault(),
            disk_wait_ms: self.core.heartbeat_stats.disk_wait_ms(step.now),
            clock_ms: Some(step.wall_ms),
            syncs: step.log.syncs(),
            heartbeat_lateness: Some(self.core.heartbeat_stats.lateness(step.now)),
            longest_step: Some(self.core.heartbeat_stats.steps.told(step.now)),
            leader_changes: Some(self.core.heartbeat_stats.leader_changes),
            logins: None,
            sign_on: None,
            certificate_expires_ms: step
                .cm
                .certificate_expires()
                .and_then(|expires| u64::try_from(expires.as_millis()).ok()),
            not_ready: self.takes_no_clients(step),
            wait_cause: None,
            limits: self.limits(step),
            operation: self.operation(step),
            missing_files: 0,
            pushes: None,
        };
        self.engine.describe(&self.core, &mut status);
        hide_refusals(&mut status, step.wall_ms.saturating_sub(RefusedSignOn::SHOWN_MS));
        status
    }

    /// What surrounds this server. The engine adds its part later.
    fn operation(&self, step: &Step) -> Operation {
        let Core { settings, servers, cluster, jobs, .. } = &self.core;
        let is_started_from_flags = settings.outside.is_some();
        Operation {
            version: is_started_from_flags.then(|| env!("CARGO_PKG_VERSION").into()),
            oldest_version: Some(ServerInfo::oldest_version(servers.values()).into()),
            chat_url: settings.chat_url.clone(),
            has_proxy: settings.has_proxy,
            original: cluster.original.clone(),
            ancestry: cluster.lineage.ancestry.clone(),
            successor: self.core.successor().cloned().map(Box::new),
            rival: cluster.lineage.rivals().next().cloned().map(Box::new),
            returned_original: self.core.returned_original(step.now),
            unmet_members: cluster.unmet_members.clone(),
            ..jobs.status()
        }
    }

    /// The use of each limit, by name. Everything that others can fill up has a limit.
    fn limits(&self, step: &Step) -> Limits {
        let mut limits = step.cm.limits();
        limits.extend(self.core.limits_used(self.count_rooms(), step));
        // No client reads a greater number.
        let told = |limit: Limit| Limit { most: limit.most.min(NUMBER_MAX), ..limit };
        limits.into_iter().map(|(name, limit)| (name.into(), told(limit))).collect()
    }

    /// Why this server has no leader, if it knows.
    pub(super) fn waits_for(&self) -> Option<String> {
        self.core.successor().map(Successor::reason).or_else(|| self.engine.waits_for(&self.core))
    }

    /// Why a client would have to wait here. `None` if it would not. Load balancers and container probes use this.
    pub(in crate::server) fn takes_no_clients(&self, step: &Step) -> Option<String> {
        if let Some(fault) = step.log.fault() {
            return Some(format!("its log cannot be written: {fault}"));
        }
        match self.leader_id().filter(|_| self.core.successor().is_none()) {
            Some(_) if self.core.is_ready() => None,
            Some(_) => Some(self.waits_for().unwrap_or_else(|| "it is starting".into())),
            None => Some(self.waits_for().unwrap_or_else(|| "no leader is elected".into())),
        }
    }

    /// The first rooms after the name `after` that `reader` may know of. If there are more, also returns the last name
    /// listed.
    fn room_names(&self, reader: Reader, after: &str) -> (Vec<RoomId>, Option<String>) {
        let names = self.engine.room_names(&self.core, reader, after, ROOMS_TOLD + 1);
        let (names, has_more) = first_page(names, ROOMS_TOLD);
        let next = names.last().filter(|_| has_more).cloned();
        (names, next.map(String::from))
    }
}
