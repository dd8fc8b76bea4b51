//! Which cluster a server belongs to. Two clusters may have the same name and the same server ids.
//!
//! ```text
//!   n1 ── waits one detection period ──▶ draws an id ── MEMBERS ──▶ on disk, before any chat message
//!   n2 ── HELLO (no id) ──▶ n1 ── HELLO (id) ──▶ n2 belongs to that cluster for good
//! ```
//!
//! A server learns the id from the first server that it connects to: with `--peers` only from those, otherwise from any
//! that [`discovery`](crate::server::core::discovery) finds. Servers with different ids ignore each other.
//!
//! **`ring`.** Every side of a partition continues, even while the cluster is being founded. So two servers may each
//! draw an id and meet later. If an operator named one to the other (`--peers`), the two clusters merge: each server
//! keeps *all* ids, and the smallest one is the id of the cluster. Sets that only grow converge in any order, and a
//! server that missed the merger is still recognised by its old id. The id is a log record, written before any message
//! of that cluster, so a crash leaves both or neither.
//!
//! **`sequencer`, `raft`.** The id is drawn together with the [first
//! members](crate::server::consensus::founding), is stored in the log with them, and never changes.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use crate::domain::{Address, ClusterId};
use crate::network::ConnId;
use crate::protocol::content::ancestry::{Lineage, Successor};
use crate::protocol::content::operation::Original;
use crate::protocol::content::{ClusterIds, Hello};
use crate::protocol::{Message, PeerMessage, RecordType, Refusal};
use crate::server::core::Core;
use crate::server::core::dials::Dials;
use crate::server::core::discovery::Discovery;
use crate::server::settings::NodeConfig;
use crate::server::step::Step;

/// The most ids that are kept. The largest are dropped. Each further id comes from a merger by an operator.
const IDS_MAX: usize = 64;
/// A server of the original counts as running for this long after a contact. Servers dial every two seconds.
const ORIGINAL_HEARD: Duration = Duration::from_secs(6);

/// The cluster of a server, and how the server finds and reaches the other members.
#[derive(Debug)]
pub(crate) struct Cluster {
    /// The ids of the cluster, or of the one that the server is joining.
    ids: BTreeSet<ClusterId>,
    /// The id in designs where it never changes, once it is in the log.
    fixed_id: Option<ClusterId>,
    /// The cluster from which this one was restored, if the restore used this server's data folder.
    pub(crate) original: Option<Original>,
    /// The ancestors of the cluster, and its successor.
    pub(crate) lineage: Lineage,
    /// A chat that has taken over, and when this server met it. The engine has yet to make it the successor or a rival.
    pub(super) claimant: Option<(Successor, Instant)>,
    /// The address of the last server of the original that this server has met, and when.
    original_heard: Option<(Address, Instant)>,
    /// The recorded addresses of the members that this server has not met since its start.
    pub(crate) unmet_members: BTreeSet<Address>,
    /// Addresses to dial, and when.
    pub(crate) dials: Dials,
    /// How the server finds others and is found by them.
    pub(super) discovery: Discovery,
}

impl Cluster {
    pub(super) fn new(config: &NodeConfig, now: Instant) -> Self {
        let dials = Dials::new(&config.peers, &config.address, now);
        Self {
            ids: BTreeSet::new(),
            fixed_id: None,
            original: None,
            lineage: Lineage::default(),
            claimant: None,
            original_heard: None,
            unmet_members: BTreeSet::new(),
            dials,
            discovery: Discovery::default(),
        }
    }

    /// Notes a server of the cluster `id` at `address`, if this cluster was restored from that one, or has taken over from it.
    pub(crate) fn note_other_server(&mut self, id: ClusterId, address: &Address, now: Instant) {
        let ancestry = &self.lineage.ancestry;
        let is_original = self.original.as_ref().is_some_and(|original| original.cluster == id);
        if is_original || ancestry.ancestor(id).is_some() || ancestry.turn_against(id) > 0 {
            self.original_heard = Some((address.clone(), now));
        }
    }

    /// The current and former ids.
    pub(crate) fn ids(&self) -> &BTreeSet<ClusterId> {
        &self.ids
    }

    /// The id that was [fixed](Self::fix_id).
    pub(crate) fn fixed_id(&self) -> Option<ClusterId> {
        self.fixed_id
    }

    /// Joins the cluster with these `ids`, unless one is known. Otherwise the server could join two clusters before it
    /// learns the members of one.
    pub(crate) fn join(&mut self, ids: BTreeSet<ClusterId>) {
        if self.ids.is_empty() {
            self.ids = ids;
        }
    }

    /// From now on `id` is the only id.
    pub(crate) fn fix_id(&mut self, id: ClusterId) {
        if self.fixed_id.replace(id) != Some(id) {
            self.ids = BTreeSet::from([id]);
        }
    }
}

impl Core {
    /// The address of a running server of the original, unless that machine has just joined this cluster.
    pub(crate) fn returned_original(&self, now: Instant) -> Option<Address> {
        let (address, heard_at) = self.cluster.original_heard.as_ref()?;
        let mut connected = self.servers.values().filter(|server| server.conn.is_some());
        let has_joined = connected.any(|server| server.address == *address);
        (now < *heard_at + ORIGINAL_HEARD && !has_joined).then(|| address.clone())
    }

    /// Whether the dialled connection `conn` leads directly to the sender of `hello`: both ends see the same two addresses. A proxy, or a
    /// router that translates addresses, changes one of them.
    pub(crate) fn is_direct(&self, conn: ConnId, hello: &Hello, step: &Step) -> bool {
        // The same address may be written as IPv4 or IPv6.
        let plain = |addr: SocketAddr| (addr.ip().to_canonical(), addr.port());
        let agrees =
            |here: Option<SocketAddr>, there| here.is_none_or(|it| plain(it) == plain(there));
        let far = self.conns.get(&conn).map(|conn| conn.addr);
        hello.seen_at.is_some_and(|there| agrees(step.cm.local_addr(conn), there))
            && hello.reached_at.is_none_or(|there| agrees(far, there))
    }

    /// The id of the cluster that this server belongs to or is joining, once it is known.
    pub fn cluster_id(&self) -> Option<ClusterId> {
        self.cluster.ids.first().copied()
    }

    /// Whether this server has yet to learn its cluster from its `--peers`.
    pub(crate) fn waits_for_peers(&self) -> bool {
        self.cluster_id().is_none() && self.cluster.dials.has_peers()
    }

    /// Whether the sender of `hello` has to retry later, because this server has yet to learn its cluster from its
    /// `--peers`. `dialled` is the address of the sender, if this server dialled.
    pub(crate) fn is_too_early(&self, hello: &Hello, dialled: Option<&str>) -> bool {
        self.waits_for_peers() && hello.cluster_id.is_some() && !self.is_named(hello, dialled)
    }

    /// Handles a connection of this server to itself: its own address is among the peers, or discovery returned it. But
    /// a stranger may relay the connection from another server's address. If this server took that address for its own,
    /// it would found the cluster without the other one.
    pub(crate) fn met_oneself(
        &mut self,
        conn: ConnId,
        dialled: Option<String>,
        hello: &Hello,
        step: &Step,
    ) {
        let Some(address) = dialled else {
            // Reply, so that the dialling end learns that the address is its own.
            return self.answer_hello(conn, step);
        };
        if self.is_direct(conn, hello, step) {
            self.cluster.dials.is_own(&address);
        } else if self.cluster.dials.leads_back(&address) {
            log::warn!(
                "{address} leads back to this server, but not directly. If it is this server's address, set it with \
                 --advertise; otherwise another program listens there"
            );
        }
        self.close(conn, "this is the server itself", step);
    }

    /// Whether an operator named one of the two servers to the other.
    fn is_named(&self, hello: &Hello, dialled: Option<&str>) -> bool {
        hello.named || dialled.is_some_and(|address| self.cluster.dials.is_named(address))
    }

    /// Refuses the sender of `hello` if it belongs to another cluster, unless the two clusters merge.
    pub(crate) fn check_cluster_id(
        &self,
        hello: &Hello,
        dialled: Option<&str>,
    ) -> Result<(), Refusal> {
        let (mine, theirs) = (&self.cluster.ids, hello.cluster_ids());
        let (Some(my_id), Some(their_id)) = (mine.first(), theirs.first()) else { return Ok(()) };
        let merges = !self.config.design.has_one_order() && self.is_named(hello, dialled);
        if merges || !mine.is_disjoint(&theirs) {
            return Ok(());
        }
        let reason = format!(
            "{} belongs to the cluster with id {their_id}, {} to the one with id {my_id}, although both are called {:?}; \
             give one of them another --data, or the addresses of its own cluster",
            hello.id, self.server_id, self.config.cluster
        );
        Err(Refusal::wrong_cluster(reason))
    }

    /// Adds ids recovered from the log.
    pub(crate) fn recover_cluster(&mut self, ids: &BTreeSet<ClusterId>) {
        self.cluster.ids.extend(ids);
        while self.cluster.ids.len() > IDS_MAX {
            self.cluster.ids.pop_last();
        }
    }

    /// The message MEMBERS of the design `ring`, which is also a log record.
    pub(crate) fn news_of_cluster(&self) -> ClusterIds {
        ClusterIds { cluster_ids: self.cluster.ids.clone() }
    }

    /// Datagrams of other servers may be lost in a flood. A new server must not take that for silence and found a cluster of its own.
    /// Returns whether it waits because of the flood.
    pub(crate) fn note_udp_flood(&mut self, step: &Step) -> bool {
        let waits = self.cluster_id().is_none() && !self.cluster.dials.has_peers();
        if waits {
            self.lifecycle.wait_again(step.now);
        }
        waits
    }

    /// Founds a cluster, unless this server belongs to one or a server with a lower id is live.
    pub(crate) fn found_cluster(&mut self, step: &Step) {
        if self.cluster_id().is_none() && self.ring().first() == Some(&self.server_id) {
            let id = ClusterId::draw(&mut fastrand::Rng::with_seed(self.config.seed));
            self.merge_clusters(&BTreeSet::from([id]), step);
        }
    }

    /// A connected server of the same cluster knows these `ids`. If any are new, they are logged and broadcast.
    pub(crate) fn merge_clusters(&mut self, ids: &BTreeSet<ClusterId>, step: &Step) {
        let before = self.cluster.ids.clone();
        self.recover_cluster(ids);
        if self.cluster.ids == before {
            return;
        }
        let news = self.news_of_cluster();
        step.log
            .append(&Message::of(RecordType::Members, self.server_id.as_str()).with_content(&news));
        step.cm.broadcast_to_all(&self.to_peer(PeerMessage::ClusterIds(news)));
        if let Some(id) = self.cluster.ids.first() {
            let how =
                if before.is_empty() { "belongs to the" } else { "found another part of its" };
            log::info!("{how} cluster {:?}, id {id}", self.config.cluster);
        }
        self.agenda.note_progress();
    }
}
