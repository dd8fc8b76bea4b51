//! Connections between servers: one per pair, whichever side dialled.
//!
//! ```text
//!   n1 ── dials ──▶ HELLO ──────▶ n2      n2 checks cluster, design, id and disk id;
//!   n1 ◀─────────── HELLO ─────── n2      then both keep the connection and send each other
//!                                         what may have been missed (presence, clocks, rooms)
//! ```
//!
//! If the cluster has a key, both have proven that they know it before the first HELLO, with certificates
//! ([`network::tls`](crate::network::tls)).
//!
//! When both dial at the same time, there are two connections for a moment. Both sides keep the one that the lower id
//! dialled, and of two dialled by the same side the newer one. Messages lost on the other one are recovered by the
//! exchange on the new connection.
//!
//! A stranger who holds the address of a stopped server can relay dials to another one, and then delay their traffic. So a connection by an
//! *alias*, an address that its server does not advertise, gives way to one by the advertised address, and replaces no established one.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use crate::domain::NodeId;
use crate::domain::ids::Name;
use crate::network::ConnId;
use crate::protocol::content::{Coordinator, Hello, Liveness, Release};
use crate::protocol::peer::contents::Greeting;
use crate::protocol::{Code, Forwarded, Message, PeerMessage, Refusal};
use crate::server::core::lifecycle::Stop;
use crate::server::core::{Core, Incoming};
use crate::server::settings::Admission;
use crate::server::step::Step;

/// A connection that lasted this long had no fault of its own when it ends.
const LASTING: Duration = Duration::from_millis(100);

/// An older connection does not come from a dial at the same time as a new one.
const ESTABLISHED: Duration = Duration::from_secs(1);

impl Core {
    /// The HELLO that this server would send on `conn`.
    #[cfg(test)]
    pub(crate) fn hello(&self, conn: ConnId) -> crate::protocol::Envelope {
        self.hello_from(conn, None, 0).to_envelope()
    }

    /// Sends HELLO on the dialled connection `conn`.
    pub(crate) fn send_hello(&self, conn: ConnId, step: &Step) {
        step.cm.send_to_conn(conn, &self.hello_from(conn, None, step.wall_ms).to_frame());
    }

    /// Sends HELLO on the accepted connection `conn`.
    pub(crate) fn answer_hello(&self, conn: ConnId, step: &Step) {
        let hello = self.hello_from(conn, step.cm.local_addr(conn), step.wall_ms);
        step.cm.send_to_conn(conn, &hello.to_frame());
    }

    fn hello_from(
        &self,
        conn: ConnId,
        reached_at: Option<SocketAddr>,
        now_ms: u64,
    ) -> Message<PeerMessage> {
        let conn = self.conns.get(&conn);
        let dialled = conn.and_then(|conn| conn.dialled.as_deref());
        let hello = Hello {
            cluster: self.config.cluster.clone(),
            design: self.config.design.to_string(),
            election: self.config.election.to_string(),
            id: self.server_id.clone(),
            disk_id: self.config.disk_id.clone(),
            incarnation: self.config.incarnation.clone(),
            address: self.config.address.clone(),
            version: env!("CARGO_PKG_VERSION").into(),
            term: self.election_module.term().cloned(),
            synced: self.lifecycle.log_at_start.map(|(synced, _)| synced),
            log_end: self.lifecycle.log_at_start.map(|(_, end)| end),
            cluster_id: self.cluster_id(),
            merged: self.cluster.ids().iter().skip(1).copied().collect(),
            named: dialled.is_some_and(|address| self.cluster.dials.is_named(address)),
            seen_at: conn.filter(|_| dialled.is_none()).map(|conn| conn.addr),
            reached_at,
            dialled: dialled.map(String::from),
            refuses_guests: self.config.admission != Admission::Everyone,
        };
        self.to_peer(PeerMessage::Hello(
            Greeting { hello, introduced: self.introduced(now_ms) }.into(),
        ))
    }

    /// Refuses a server that is too old, or of another cluster name, design or election.
    pub(crate) fn check_cluster(&self, hello: &Hello) -> Result<(), Refusal> {
        let Hello { cluster, design, election, id, .. } = hello;
        let (my_cluster, my_design) = (&self.config.cluster, self.config.design.name());
        let me = &self.server_id;
        let my_election = self.config.election.to_string();
        let reason = if Release::of(&hello.version) < Release::OLDEST_PEER {
            format!(
                "{id} runs a version before 0.9; stop all servers, and start them all with the version of {me}"
            )
        } else if cluster != my_cluster {
            format!("{id} belongs to the cluster \"{cluster}\", {me} to \"{my_cluster}\"")
        } else if design != my_design {
            format!("{id} runs the design {design:?}, {me} runs {my_design:?}")
        } else if !election.is_empty() && *election != my_election {
            format!(
                "{id} uses the election {election:?}, {me} uses {my_election:?}; give both the same --election"
            )
        } else {
            return Ok(());
        };
        Err(Refusal::wrong_cluster(reason))
    }

    /// Whether `hello` is a later start of a disk whose earlier start is still heard. Then it runs on a copy of the folder, and must not
    /// make the original look like an old copy. After a real restart the earlier start falls silent.
    pub(crate) fn is_twin(&self, hello: &Hello, now: Instant) -> bool {
        let Some(info) = self.servers.get(&hello.id) else { return false };
        let silence = self.failure_detector.last_heartbeat(&hello.id, now);
        info.conn.is_some()
            && info.disk_id.as_ref() == Some(&hello.disk_id)
            && info.incarnation.as_ref().is_some_and(|it| it.start() < hello.incarnation.start())
            && silence.is_some_and(|it| it < self.config.timing.detector.server_timeout / 2)
    }

    /// Whether to keep `conn` rather than the existing connection to the same server.
    pub(crate) fn wins(
        &self,
        conn: ConnId,
        (dialled_here, is_by_alias): (bool, bool),
        hello: &Hello,
        now: Instant,
    ) -> bool {
        let Some(info) = self.servers.get(&hello.id) else { return true };
        let Some(old) = info.conn.filter(|old| *old != conn) else { return true };
        if info.incarnation.as_ref() != Some(&hello.incarnation) {
            return true;
        }
        let old = self.conns.get(&old);
        if is_by_alias != info.is_by_alias {
            return info.is_by_alias;
        }
        if is_by_alias && old.is_some_and(|old| now >= old.opened_at + ESTABLISHED) {
            return false;
        }
        let old_dialled_here = old.is_some_and(|old| old.dialled.is_some());
        let kept_if_dialled_here = self.server_id < hello.id;
        dialled_here == old_dialled_here || dialled_here == kept_if_dialled_here
    }

    /// Introduces a new server and the other connected servers to each other.
    pub(crate) fn introduce(&self, newcomer: &NodeId, step: &Step) {
        for (id, info) in self.servers.iter().filter(|(_, info)| info.conn.is_some()) {
            let Some(msg) = self.news_of(info) else { continue };
            if id == newcomer {
                step.cm.broadcast_to_all(&msg);
            } else {
                step.cm.send_to_node(newcomer, &msg);
            }
        }
    }

    /// Handles the loss of the connection `conn` to a server. The server is suspect until it reconnects or times out.
    pub(crate) fn link_down(
        &mut self,
        node_id: &NodeId,
        (conn, opened_at): (ConnId, Instant),
        reason: &str,
        step: &Step,
    ) {
        let Some(info) = self.servers.get_mut(node_id) else { return };
        if info.conn != Some(conn) {
            return;
        }
        info.conn = None;
        if info.is_live() {
            info.liveness = Liveness::Suspect;
            log::info!("lost the connection to {node_id}: {reason}");
        }
        let address = info.address.clone();
        // Dial soon, whichever side dialled before. If the server refuses, it is known to be gone. But a server whose connections never
        // last is dialled with growing pauses.
        if step.now >= opened_at + LASTING {
            self.cluster.dials.want_again(&address, step.now);
        } else {
            self.cluster.dials.want(&address, step.now);
        }
        self.dial_servers(step);
    }

    /// Handles an election result. The leader may be a server that this one has not met.
    pub(crate) fn handle_coordinator(
        &mut self,
        msg: &Message<PeerMessage>,
        news: &Coordinator,
        step: &Step,
    ) {
        self.hear_of_server(&news.term.leader.node_id(), &news.address, step.now);
        self.election_module.handle_message(msg, step.now, step.cm);
    }

    /// Handles the refusal of this connection by the other side. Only a trusted one can report that this server's id
    /// is taken.
    pub(crate) fn handle_refusal(&mut self, request: Incoming, error: &Refusal) {
        let Incoming { conn, step, .. } = request;
        let Some(known) = self.conns.get(&conn) else { return };
        if let Some(address) = known.dialled.clone() {
            // A successor and a predecessor refuse each dial, and `explain` names them.
            let is_expected = self.successor().is_some()
                || self.cluster.lineage.predecessors().iter().any(|old| **old == *address);
            let level = if is_expected { log::Level::Debug } else { log::Level::Warn };
            log::log!(level, "{address} refuses this server: {} ({})", error.reason, error.code);
            if request.is_trusted(self) {
                self.heed_refusal(error, Some(&address));
            }
        }
        self.close(conn, "refused by the other side", step);
    }

    /// Acts on a refusal. Of two servers with the same id the one that is still starting stops, unless only discovery
    /// led it there. A server with an old copy of its disk must stop too.
    pub(crate) fn heed_refusal(&mut self, error: &Refusal, dialled: Option<&str>) {
        let is_taken = error.code == Code::NodeIdInUse && !self.is_ready();
        let is_named = dialled.is_some_and(|address| self.cluster.dials.is_named(address));
        if error.code == Code::OldCopy {
            self.fail(Stop::OldCopy, error.reason.clone());
        } else if is_taken && is_named {
            self.fail(Stop::Other, error.reason.clone());
        } else if is_taken {
            self.cluster.discovery.keeps_apart = true;
        }
    }
}

/// Whether the names of the user and the room in a message of another server are valid. Log records inside a message
/// may have older names, and are not checked here.
pub(crate) fn has_valid_names(msg: &Message<PeerMessage>) -> bool {
    use PeerMessage as P;
    let is_of_user = match &msg.content {
        P::Forwarded(entry) => entry.record_type().rules().forwarded == Forwarded::ForUser,
        other => matches!(
            other,
            P::Chat(_) | P::ClientJoin(_) | P::ClientLeave(_) | P::JoinRoom(_) | P::LeaveRoom(_)
        ),
    };
    // Only the replicated log has conversations.
    let is_private = (msg.seq.is_some() || matches!(msg.content, P::Typing(_)))
        && msg.room_id.partners().is_some();
    (msg.room_id.is_empty() || Name::is_valid(&msg.room_id) || is_private)
        && (!is_of_user || Name::is_valid(&msg.sender_id))
}
