//! The design `ring`: causal order, and each room on a few servers.
//!
//! ```text
//!   CHAT ──▶ publish ──▶ multicast ──▶ replicas          rooms        which servers replicate a room, what members are shown
//!                    └──▶ log                            sync         catch-up of replicas that lack messages
//!   leader ──▶ metadata: which server hosts which room   leadership   when to elect, and what a new leader does
//!                                                        candidates   which servers may lead while a link is cut
//! ```
//!
//! Source: the class diagram.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::time::Instant;

use crate::domain::ids::partners;
use crate::domain::{NodeId, RoomId, Term, VectorClock};
use crate::protocol::content::{ClusterStatus, Heartbeat, JoinRoom, SyncContent};
use crate::protocol::{Envelope, Message, PeerMessage, Refusal};
use crate::server::core::replays::{ReplayKey, RoundRobin, count_of};
use crate::server::core::room::Room;
use crate::server::core::room::history::INDEX_BYTES;
use crate::server::core::{ChatRequest, Core, FromPeer, Handled, Incoming};
use crate::server::engine::{CoreEvent, Engine, Leadership, Reader, Settled};
use crate::server::ring::candidates::Candidates;
use crate::server::ring::log_reads::LogReads;
use crate::server::ring::metadata::MetadataStore;
use crate::server::ring::multicast::CausalMulticastHandler;
use crate::server::ring::replay::Replay;
use crate::server::settings::NodeConfig;
use crate::server::step::Step;
use crate::storage::{LogEvent, LogIndex};
use crate::trace::view::DesignView;

pub(crate) mod candidates;
pub(crate) mod chat;
pub(crate) mod joining;
pub(crate) mod leadership;
pub(crate) mod log_reads;
pub mod metadata;
pub mod multicast;
pub(crate) mod presence;
mod recovery;
pub(crate) mod replay;
pub(crate) mod replication;

pub(crate) mod rooms;
pub(crate) mod sync;
pub(crate) mod tampered;
mod view;

/// The state of the design `ring`, besides the `Core` that all designs share.
#[derive(Debug)]
pub struct Ring {
    /// Which server hosts which room.
    pub metadata_store: MetadataStore,
    /// Orders and replicates messages.
    pub causal_multicast_handler: CausalMulticastHandler,
    /// Which servers may lead and host rooms.
    pub(crate) candidates: Candidates,
    /// Rooms that a client here wants to join, and when it last asked. This server replicates them already.
    pub(crate) wanted_rooms: BTreeMap<RoomId, Instant>,
    /// When this server last requested each room from the leader.
    pub(crate) room_requests: BTreeMap<RoomId, Instant>,
    /// When this server last asked each (server, room) for missing messages.
    pub(crate) sync_requests: BTreeMap<(NodeId, RoomId), Instant>,
    /// Received batches by (room, sender), and the room's clock after each. Confirmed to the sender once on disk.
    pub(crate) sync_sources: BTreeMap<(RoomId, NodeId), VectorClock>,
    /// Rooms with held-back messages, and since when.
    pub(crate) holding: BTreeMap<RoomId, Instant>,
    /// Rooms that dropped messages because the disk was full. This server asks for those messages again.
    pub(crate) unstored: BTreeSet<RoomId>,
    /// How many rooms this round of anti-entropy has compared so far.
    pub(crate) compared: usize,
    /// When the next round of anti-entropy starts.
    pub(crate) anti_entropy_at: Instant,
    /// Sessions that are still being sent the history of a room.
    pub(crate) replays: BTreeMap<ReplayKey, Replay>,
    /// Takes turns between the `replays`.
    pub(crate) replay_turns: RoundRobin,
    /// Old messages that are being read from the log.
    pub(crate) log_reads: LogReads,
    /// How many log records were recovered so far at startup.
    pub(crate) recovered: LogIndex,
    /// The term and leader that this server last acted upon.
    pub(crate) acted_term: (Option<Term>, Option<NodeId>),
    /// Until when this server, as a new leader, waits for reports of rooms.
    pub(crate) rehome_at: Option<Instant>,
}

impl Ring {
    /// A ring with an empty log, at `now`.
    pub(crate) fn new(config: &NodeConfig, now: Instant) -> Self {
        Self {
            metadata_store: MetadataStore::new(config.server_id.clone()),
            causal_multicast_handler: CausalMulticastHandler::new(
                config.incarnation.clone(),
                config.log_tail_bytes,
            ),
            candidates: Candidates::new(&config.server_id),
            wanted_rooms: BTreeMap::new(),
            room_requests: BTreeMap::new(),
            sync_requests: BTreeMap::new(),
            sync_sources: BTreeMap::new(),
            holding: BTreeMap::new(),
            unstored: BTreeSet::new(),
            compared: 0,
            anti_entropy_at: now,
            replays: BTreeMap::new(),
            replay_turns: RoundRobin::default(),
            log_reads: LogReads::default(),
            recovered: 0,
            acted_term: (None, None),
            rehome_at: None,
        }
    }

    /// Whether `session` is still being sent the history of `room_id`.
    pub(crate) fn is_replaying(&self, session: &str, room_id: &str) -> bool {
        self.count_replays(session, Some(room_id)) > 0
    }
}

impl Engine for Ring {
    fn leadership<'a>(&'a self, core: &'a Core) -> Leadership<'a> {
        let election = &core.election_module;
        Leadership { leader: election.leader(), term: election.term(), state: election.state() }
    }

    fn join_room(&mut self, core: &mut Core, request: Incoming, join: &JoinRoom) -> Handled {
        self.join_causal_room(core, request, join)
    }

    fn count_replays(&self, session: &str, room_id: Option<&str>) -> usize {
        count_of(&self.replays, session, room_id)
    }

    fn publish(&mut self, core: &mut Core, sent: ChatRequest) -> Handled<usize> {
        if partners(sent.chats[0].room_id).is_some() {
            return Err(core.unsupported("private messages"));
        }
        Ok(self.stamp_chats(core, sent))
    }

    fn decode(&self, envelope: &Envelope) -> Result<Message<PeerMessage>, Refusal> {
        PeerMessage::of_ring(envelope)
    }

    fn peer_message(&mut self, core: &mut Core, peer: FromPeer) -> Result<bool, Refusal> {
        let FromPeer { from, msg, step } = peer;
        match &msg.content {
            // Only the leader changes the map, and no server forwards an update.
            PeerMessage::MetadataUpdate(_) if msg.sender_id != from.as_str() => {}
            PeerMessage::MetadataUpdate(_) if self.candidates.is_on_its_own() => {}
            PeerMessage::MetadataUpdate(_) => self.handle_metadata(core, msg, step),
            PeerMessage::Chat(post) => {
                self.handle_peer_chat(core, from, &msg.carrying(post.clone().into()), step);
            }
            PeerMessage::Sync(content) => match content.clone() {
                SyncContent::Presence { after, sessions, more } => {
                    core.handle_presence_snapshot(from, &after, sessions, more, step);
                }
                SyncContent::Clocks { rooms, reply } => {
                    self.handle_clocks(core, from, rooms, reply, step);
                }
                SyncContent::Messages { messages, clock, more } => {
                    self.take_batch(core, from, &msg.room_id, (messages, clock, more), step);
                }
            },
            PeerMessage::ClientJoin(presence)
            | PeerMessage::ClientLeave(presence)
            | PeerMessage::JoinRoom(presence)
            | PeerMessage::LeaveRoom(presence) => core.handle_presence(peer, presence),
            PeerMessage::Held(held) => self.causal_multicast_handler.handle_held(from, held),
            PeerMessage::ClusterIds(news) => core.merge_clusters(&news.cluster_ids, step),
            PeerMessage::Heartbeat(beat) => {
                beat.links.iter().for_each(|links| self.candidates.note(from, links.clone()));
                self.follow_heartbeat(core, from, beat, step);
                return Ok(false);
            }
            // An election is among the candidates. Its other messages are dropped.
            PeerMessage::Election(_)
            | PeerMessage::BullyQuestion(_)
            | PeerMessage::ElectionOk(_)
            | PeerMessage::Coordinator(_) => {
                let ids = self.candidates.ids();
                return Ok(!ids.contains(from) || !ids.contains(&core.server_id));
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn on_event(&mut self, core: &mut Core, event: CoreEvent, step: &Step) {
        match event {
            CoreEvent::Left { session, room_id } => self.end_replays(&session, room_id.as_deref()),
            CoreEvent::RoomChanged(room_id) => self.reconcile_room(core, &room_id, step),
            CoreEvent::DisksChanged => self.reconcile_rooms(core, step),
            CoreEvent::RingChanged => {
                self.candidates.update(core, step.now);
                self.act_on_candidates(core, step);
                self.anti_entropy_at = step.now;
            }
            CoreEvent::ServerMet(node_id) => {
                core.send_presence(&node_id, step);
                self.causal_multicast_handler.forget_node(&node_id);
                self.mark_replicas_stale(core, &node_id);
            }
            CoreEvent::ServerReady(hello) => {
                if hello.cluster_ids() != *core.cluster.ids() {
                    step.cm.send_to_node(
                        &hello.id,
                        &core.to_peer(PeerMessage::ClusterIds(core.news_of_cluster())),
                    );
                }
                self.send_clocks(core, &hello.id, step);
            }
            CoreEvent::ClusterKnown(ids) => core.merge_clusters(&ids, step),
            CoreEvent::ServerFailed(node_id) => self.causal_multicast_handler.forget_node(&node_id),
            CoreEvent::ServerGone => self.check_leadership(core, step),
            CoreEvent::ConnectionEnded(_)
            | CoreEvent::ClientGone(_)
            | CoreEvent::Moved(_)
            | CoreEvent::SiteReached(..)
            | CoreEvent::Resigning => {}
        }
    }

    fn on_log_event(&mut self, core: &mut Core, event: LogEvent) {
        match event {
            LogEvent::Synced(index) => {
                self.causal_multicast_handler.on_synced(index, &mut core.managed_rooms);
            }
            LogEvent::ReadRecords { token, records } => self.log_reads.on_read(token, records),
            // `tick` reads `Storage::fault` itself.
            _ => {}
        }
    }

    fn heartbeat(&mut self, core: &mut Core, step: &Step) {
        let (metadata, term) = (self.metadata_store.version(), core.election_module.term());
        let heartbeat = core.failure_detector.heartbeat(metadata.cloned(), term);
        let links = self.candidates.links(core, step.now);
        core.failure_detector.send_beat(step.cm, Heartbeat { links: Some(links), ..heartbeat });
    }

    fn tick(&mut self, core: &mut Core, step: &Step) {
        self.check_candidates(core, step);
        self.check_leadership(core, step);
        self.rehome_when_due(core, step);
        self.anti_entropy(core, step);
        self.forget_unwanted_rooms(core, step);
        let messages: u64 = core.managed_rooms.values().map(Room::message_count).sum();
        core.note_history_memory(messages * INDEX_BYTES);
    }

    fn settle(&mut self, core: &mut Core, step: &Step) -> Settled {
        self.act_on_leader(core, step);
        self.confirm_batches(core, step);
        self.take_read_back(core, step);
        self.settle_rooms(core, step);
        self.pump_replays(core, step);
        let handler = &mut self.causal_multicast_handler;
        handler.send_confirmations(&core.managed_rooms, &core.server_id, step);
        Settled { has_more_to_do: self.replay_turns.is_due(), ..Settled::default() }
    }

    fn count_rooms(&self, _core: &Core) -> usize {
        self.metadata_store.room_locations().len()
    }

    fn has_room(&self, _core: &Core, room_id: &str) -> bool {
        self.metadata_store.host(room_id).is_some()
    }

    fn room_names(&self, _: &Core, _: Reader, after: &str, most: usize) -> BTreeSet<RoomId> {
        let behind = (Excluded(after), Unbounded);
        let located = self.metadata_store.room_locations().range::<str, _>(behind);
        located.map(|(name, _)| name.clone()).take(most).collect()
    }

    fn view(&self, core: &Core, _now: Instant) -> DesignView {
        let ring = self.candidates.ids().iter().cloned().collect();
        DesignView::Ring { ring, room: view::room_view(core) }
    }

    fn describe(&self, core: &Core, status: &mut ClusterStatus) {
        for room in &mut status.rooms {
            let owed = self.causal_multicast_handler.count_pending_acks(&room.room_id) as u64;
            room.unacknowledged = Some(owed).filter(|owed| *owed > 0);
            room.host = self.metadata_store.host(&room.room_id).cloned();
            room.replicas = self.replicas_of(core, &room.room_id).into_iter().collect();
            let copy = core.managed_rooms.get(&room.room_id);
            room.messages = copy.map_or(0, Room::message_count);
        }
    }
}
