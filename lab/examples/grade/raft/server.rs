//! A Raft server and its disk.

use std::fmt;
use std::time::Instant;

use roundtable::domain::{Incarnation, NodeId, ServerState};
use roundtable::network::transport::Outbox;
use roundtable::protocol::RecordType;
use roundtable::protocol::content::raft::RequestVote;
use roundtable::server::Step;
use roundtable::server::consensus::raft::{RaftNode, RaftTiming};

use crate::moves::{Host, id};
use crate::testkit::disk::Disk;

/// A server whose disk syncs after each step, unless it is stalled.
pub(super) struct Server {
    pub(super) node: RaftNode,
    pub(super) is_stalled: bool,
    /// Whether it has heard a leader within an election timeout. Then it refuses all candidates.
    pub(super) hears_leader: bool,
    /// The [`terms`](Self::terms) at the last sync.
    pub(super) on_disk: Vec<u64>,
    /// When it last granted a vote.
    pub(super) voted_at: Option<Instant>,
    id: NodeId,
    starts: u64,
    disk: Disk,
}

fn start(id: &NodeId, starts: u64) -> RaftNode {
    let (incarnation, rng) = (Incarnation::new(id, starts, 0), fastrand::Rng::with_seed(starts));
    RaftNode::new(id.clone(), incarnation, id.as_str(), rng, RaftTiming::default())
}

impl Server {
    /// One of `count` first voters.
    pub(super) fn new(host: Host, count: usize, now: Instant) -> Self {
        let mut server = Self {
            node: start(&id(host), 1),
            is_stalled: false,
            hears_leader: false,
            on_disk: Vec::new(),
            voted_at: None,
            id: id(host),
            starts: 1,
            disk: Disk::new(id(host).to_string(), 1),
        };
        let voters = (0..count).map(|host| (id(host), id(host).to_string())).collect();
        server.step(now, &Outbox::new(), |node, step| _ = node.set_first_members(&voters, step));
        server
    }

    /// Lets the node act, and the disk sync.
    pub(super) fn step(
        &mut self,
        now: Instant,
        cm: &Outbox,
        act: impl FnOnce(&mut RaftNode, &Step),
    ) {
        let step = Step { now, wall_ms: 0, cm, log: &self.disk, trace: None };
        act(&mut self.node, &step);
        self.node.settle(&step);
        while !self.is_stalled
            && let Some(index) = self.disk.sync()
        {
            self.on_disk = self.terms();
            self.node.on_synced(index);
            self.node.settle(&Step { now, wall_ms: 0, cm, log: &self.disk, trace: None });
        }
    }

    /// Crashes, and starts from the records that are synced.
    pub(super) fn restart(&mut self) {
        self.starts += 1;
        self.node = start(&self.id, self.starts);
        self.disk.crash_after(0, || false);
        self.disk
            .recover_raft(&mut self.node, 0)
            .expect("the disk loses nothing that it has synced");
        (self.is_stalled, self.hears_leader) = (false, false);
    }

    /// Whether it believes that it leads.
    pub(super) fn leads(&self) -> bool {
        self.node.state() == ServerState::Leader
    }

    /// The term of each entry of the log.
    pub(super) fn terms(&self) -> Vec<u64> {
        let log = self.node.log();
        (1..=log.last()).map(|seq| log.term_at(seq).flatten().map_or(0, |it| it.counter)).collect()
    }

    /// The term and the index of the last entry.
    pub(super) fn log_end(&self) -> (u64, u64) {
        (self.node.log().last_term().map_or(0, |term| term.counter), self.node.last())
    }

    /// The term and the vote that a restart would find.
    pub(super) fn vote_on_disk(&self) -> Option<(u64, NodeId)> {
        let synced = self.disk.records().into_iter().take(self.disk.synced() as usize);
        let last = synced.rev().find(|record| record.record_type() == RecordType::RequestVote)?;
        let Ok(RequestVote::Voted { term, voted_for }) = last.content.parse() else { return None };
        Some((term, voted_for?))
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "its log has the terms {:?}", self.terms())
    }
}
