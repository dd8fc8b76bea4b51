//! Other servers: their HELLO, their messages, and their failure.
//!
//! [`core::peers`](crate::server::core::peers) explains which connection to a server is kept.

use crate::domain::NodeId;
use crate::network::ConnId;
use crate::protocol::content::{Heartbeat, Hello, Liveness};
use crate::protocol::peer::contents::Greeting;
use crate::protocol::{Code, Envelope, PeerMessage, Refusal};
use crate::server::ServerNode;
use crate::server::core::connections::Role;
use crate::server::core::failure_detector::{DetectorEvent, TimerType};
use crate::server::core::neighbours::SERVERS_MAX;
use crate::server::core::peers::has_valid_names;
use crate::server::core::{FromPeer, Incoming};
use crate::server::engine::CoreEvent;
use crate::server::step::{Flow, Step};
use crate::server::terms::{check_terms, term_limit};

impl ServerNode {
    /// Handles HELLO: verifies the sender, and keeps the connection or refuses it.
    pub(super) fn handle_hello(
        &mut self,
        request: Incoming,
        greeting: &Greeting,
    ) -> Result<(), Refusal> {
        let Incoming { conn, msg, step, .. } = request;
        let Greeting { hello, introduced } = greeting;
        let dialled = self.core.conns.get(&conn).and_then(|conn| conn.dialled.clone());
        self.core.check_cluster(hello)?;
        if hello.incarnation == self.core.config.incarnation {
            self.core.met_oneself(conn, dialled, hello, step);
            return Ok(());
        }
        let would_join_old_chat = self.core.would_join_old_chat(greeting);
        if would_join_old_chat || self.core.is_too_early(hello, dialled.as_deref()) {
            self.core.close(conn, "one of the two servers does not know its cluster yet", step);
            return Ok(());
        }
        if let Err(refusal) = self.core.check_cluster_id(hello, dialled.as_deref()) {
            self.core.hear_introduction(introduced, step);
            self.core.introduce_chat(conn, step);
            if let Some(id) = hello.cluster_id {
                self.core.cluster.note_other_server(id, &hello.address, step.now);
            }
            return Err(refusal);
        }
        if self.core.is_twin(hello, step.now) {
            self.core.close(conn, "an earlier start of this server still runs", step);
            return Ok(());
        }
        self.check_identity(hello)?;
        let msg = &msg.carrying(PeerMessage::Hello(greeting.clone().into()));
        self.engine.peer_message(&mut self.core, FromPeer { from: &hello.id, msg, step })?;
        if !self.core.servers.contains_key(&hello.id) && !self.core.has_room_for_server() {
            let reason =
                format!("the cluster has reached its limit of {SERVERS_MAX} other servers");
            return Err(Refusal::too_many_connections(reason));
        }
        // Also if the other side dialled: an address from `--peers` then does not have to be dialled.
        self.core.cluster.dials.reached(&hello.address, &hello.id, true);
        let alias = dialled.as_deref().filter(|address| **address != *hello.address);
        if let Some(address) = alias {
            let is_direct = self.core.is_direct(conn, hello, step);
            self.core.cluster.dials.reached(address, &hello.id, is_direct);
        }
        let own = &*self.core.config.address;
        let is_by_alias = alias.is_some() || hello.dialled.as_ref().is_some_and(|it| it != own);
        if !self.core.wins(conn, (dialled.is_some(), is_by_alias), hello, step.now) {
            if is_by_alias && dialled.is_none() {
                // The other side learns where the alias leads, and stops dialling it.
                self.core.answer_hello(conn, step);
            }
            self.core.close(conn, "another connection to the same server is kept", step);
            return Ok(());
        }
        self.engine.on_event(&mut self.core, CoreEvent::ClusterKnown(hello.cluster_ids()), step);
        self.core.hear_introduction(introduced, step);
        if dialled.is_none() {
            self.core.answer_hello(conn, step);
        }
        self.link_up(conn, hello, is_by_alias, step);
        if alias.is_some() && !self.core.is_direct(conn, hello, step) {
            step.cm.dial(&hello.address);
        }
        Ok(())
    }

    /// Refuses a server whose id is in use by another connected server.
    fn check_identity(&self, hello: &Hello) -> Result<(), Refusal> {
        let address = match self.core.servers.get(&hello.id) {
            _ if hello.id == self.core.server_id => &self.core.config.address,
            Some(info) if info.conn.is_some() && info.disk_id.as_ref() != Some(&hello.disk_id) => {
                &info.address
            }
            _ => return Ok(()),
        };
        Err(Refusal::node_id_in_use(&hello.id, address))
    }

    /// Sets up a verified connection to a server: marks it as alive, and sends it what it may have missed.
    fn link_up(&mut self, conn: ConnId, hello: &Hello, is_by_alias: bool, step: &Step) {
        let node_id = hello.id.clone();
        let info = self.core.update_neighbour_id(hello);
        let was_live = info.is_live();
        (info.liveness, info.is_by_alias) = (Liveness::Alive, is_by_alias);
        let old = info.conn.replace(conn).filter(|old| *old != conn);
        if let Some(old) = old {
            self.core.close(old, "replaced by a newer connection", step);
        }
        if let Some(conn) = self.core.conns.get_mut(&conn) {
            conn.role = Role::Peer(node_id.clone());
        }
        step.cm.bind_peer(conn, &node_id);
        if let Some(failover) = &mut self.core.failover {
            // The last check may be from before the server's restart.
            failover.checked(&node_id, &hello.address, true);
        }
        self.core.failure_detector.heard_server(&node_id, step.now);
        log::info!("connected to {node_id} at {} (version {})", hello.address, hello.version);
        self.core.introduce(&node_id, step);
        // A server with an implausible term is connected anyway. It may recover after a restart.
        let term = hello.term.as_ref();
        if let Some(term) = term.filter(|term| term.counter <= term_limit(step.wall_ms)) {
            self.core.election_module.observe_term(term);
        }
        self.engine.on_event(&mut self.core, CoreEvent::ServerMet(node_id), step);
        if was_live {
            self.engine.on_event(&mut self.core, CoreEvent::DisksChanged, step);
        } else {
            self.recompute_ring(step);
        }
        self.engine.on_event(&mut self.core, CoreEvent::ServerReady(hello.clone().into()), step);
        self.core.note_admission(hello, step);
        self.core.agenda.note_progress();
    }

    /// Handles a message from another server on its current connection.
    pub(super) fn process_peer_message(
        &mut self,
        conn: ConnId,
        node_id: &NodeId,
        envelope: &Envelope,
        step: &Step,
    ) -> Flow {
        if self.core.servers.get(node_id).and_then(|info| info.conn) != Some(conn) {
            self.handle_events(step);
            return Flow::Close;
        }
        if self.core.failure_detector.heard_server(node_id, step.now).is_some() {
            self.core.set_liveness(node_id, Liveness::Alive);
        }
        let decoded = self.engine.decode(envelope);
        if let Err(error) = decoded
            .and_then(|msg| self.dispatch_peer_message(FromPeer { from: node_id, msg: &msg, step }))
        {
            log::warn!("{node_id} sent a {} that is ignored: {error}", envelope.type_name());
        }
        let flow = if self.core.conns.contains_key(&conn) { Flow::Done } else { Flow::Close };
        self.handle_events(step);
        flow
    }

    fn dispatch_peer_message(&mut self, peer: FromPeer) -> Result<(), Refusal> {
        let FromPeer { from, msg, step } = peer;
        check_terms(msg, step.wall_ms)?;
        if !has_valid_names(msg) {
            return Err(Refusal::invalid("it has an invalid user or room name"));
        }
        let is_introduction = matches!(msg.content, PeerMessage::Introduction(_));
        if !is_introduction && self.engine.peer_message(&mut self.core, peer)? {
            return Ok(());
        }
        match &msg.content {
            PeerMessage::Introduction(introduced) => {
                _ = self.core.hear_introduction(introduced, step);
            }
            PeerMessage::Heartbeat(beat) => self.handle_heartbeat(from, beat, step),
            PeerMessage::Election(_)
            | PeerMessage::BullyQuestion(_)
            | PeerMessage::ElectionOk(_) => {
                self.core.election_module.handle_message(msg, step.now, step.cm);
            }
            PeerMessage::Coordinator(news) => self.core.handle_coordinator(msg, news, step),
            PeerMessage::Error(error) => {
                if error.code == Code::ServerStopping {
                    self.server_failed(from, "it stopped", step);
                    return Ok(());
                }
                // Temporary errors are retried and not worth a warning: a leadership transfer, or a full queue.
                let level = if error.retryable { log::Level::Debug } else { log::Level::Warn };
                log::log!(level, "{from} reports {}: {}", error.code, error.reason);
                self.core.heed_refusal(error, None);
            }
            PeerMessage::Discovery(news) => {
                self.core.handle_server_discovery(news, Some(from), step);
            }
            // Messages of an earlier incarnation or another design, and requests that need no answer here.
            _ => {}
        }
        Ok(())
    }

    fn handle_heartbeat(&mut self, from: &NodeId, heartbeat: &Heartbeat, step: &Step) {
        if let Some(info) = self.core.servers.get_mut(from)
            && std::mem::replace(&mut info.disk_full, heartbeat.disk_full) != heartbeat.disk_full
        {
            log::warn!(
                "the disk of {from} {}",
                if heartbeat.disk_full { "is full" } else { "has space again" }
            );
            // The next server with free disk space replicates the rooms instead.
            self.engine.on_event(&mut self.core, CoreEvent::DisksChanged, step);
        }
    }

    /// Handles the events of the failure detector.
    pub(super) fn check_silence(&mut self, step: &Step) {
        self.core.hear_unfinished_frames(step);
        for event in self.core.failure_detector.check_timeouts(step.now) {
            match event {
                DetectorEvent::Suspected(node_id) => {
                    self.core.set_liveness(&node_id, Liveness::Suspect);
                }
                DetectorEvent::Recovered(node_id) => {
                    self.core.set_liveness(&node_id, Liveness::Alive);
                }
                DetectorEvent::Failed(node_id) => {
                    self.server_failed(&node_id, "it sends no heartbeats", step);
                }
                DetectorEvent::ClientSilent(session) => {
                    self.core.probe_client(&session, false, step);
                }
                DetectorEvent::ClientFailed(session) => self.core.client_failed(&session, step),
            }
        }
    }

    /// Marks a server as dead, removes it from the ring, and marks its clients as away.
    pub(super) fn server_failed(&mut self, node_id: &NodeId, why: &str, step: &Step) {
        let Some(info) = self.core.servers.get_mut(node_id) else { return };
        if !info.is_live() {
            return;
        }
        info.liveness = Liveness::Dead;
        log::info!("{node_id} is dead: {why}");
        if let Some(conn) = info.conn.take() {
            // End its dial as well; otherwise this server would never dial that address again.
            if let Some(address) =
                self.core.conns.swap_remove(&conn).and_then(|ended| ended.dialled)
            {
                self.core.cluster.dials.failed(&address, step.now);
            }
            step.cm.close(conn);
        }
        self.core.failure_detector.on_failure_detected(node_id.as_str(), TimerType::Server);
        self.engine.on_event(&mut self.core, CoreEvent::ServerFailed(node_id.clone()), step);
        self.core.presence.set_node_away(node_id, step.now);
        if self.leader_id().as_ref() == Some(node_id) {
            self.core.election_module.forget_leader();
        }
        self.recompute_ring(step);
        self.engine.on_event(&mut self.core, CoreEvent::ServerGone, step);
    }

    /// Handles a failed dial of `address`. With `refused`, no process listens there.
    pub fn dial_failed(&mut self, address: &str, refused: bool, step: &Step) {
        self.core.agenda.site_dials.remove(address);
        self.core.cluster.dials.failed(address, step.now);
        let gone =
            self.core.servers.iter().find(|(_, info)| {
                *info.address == *address && info.conn.is_none() && info.is_live()
            });
        // A refusal proves that the process is gone. Waiting for silence would take the whole timeout.
        if let Some((node_id, _)) = gone
            && refused
        {
            let node_id = node_id.clone();
            self.server_failed(&node_id, "it refuses connections", step);
        }
    }
}
