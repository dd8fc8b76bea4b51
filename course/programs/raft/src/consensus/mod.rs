//! Raft (Ongaro and Ousterhout, 2014): a majority agrees on one log.
//!
//! ```text
//!             timeout               votes of a majority
//!   Follower ─────────▶ Candidate ─────────────────────▶ Leader
//!       ▲                   │ a leader, or a higher term    │ a higher term
//!       └───────────────────┴───────────────────────────────┘
//! ```
//!
//! [`Raft`] is given a message or the time. It leaves records in [`Durable::unsaved`] and messages
//! in [`Raft::outbox`]. Its caller has one duty: **sync the records before sending the messages.**

mod durable;
mod election;
mod reads;
mod replication;
mod snapshots;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

pub(crate) use durable::{Durable, Record};
use replication::Progress;

use crate::message::Body;

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);
/// A follower campaigns after between one and two times this silence.
const ELECTION_TIMEOUT_MILLIS: u64 = 1000;

pub(crate) struct Settings {
    pub(crate) id: String,
    /// The other servers.
    pub(crate) peers: Vec<String>,
    /// The most entries in one message.
    pub(crate) batch: usize,
    /// Determines the random timeouts.
    pub(crate) seed: u64,
}

/// Each role owns its data, so votes and progress cannot outlive their term.
enum Role {
    Follower { leader: Option<String> },
    Candidate { votes: BTreeSet<String> },
    Leader { followers: BTreeMap<String, Progress> },
}

pub(crate) struct Raft {
    pub(crate) settings: Settings,
    pub(crate) durable: Durable,
    /// Messages, each with its recipient.
    pub(crate) outbox: Vec<(String, Body)>,
    /// The entries up to this index will never change.
    pub(crate) commit_index: usize,
    role: Role,
    rounds: reads::Rounds,
    /// Times count from the start of this server.
    now: Duration,
    election_due: Duration,
    heartbeat_due: Duration,
}

impl Raft {
    /// Every server starts as a follower, with what its disk holds.
    pub(crate) fn new(settings: Settings, durable: Durable) -> Raft {
        let mut raft = Raft {
            settings,
            commit_index: durable.snapshot().last_index,
            durable,
            outbox: Vec::new(),
            rounds: reads::Rounds::default(),
            role: Role::Follower { leader: None },
            now: Duration::ZERO,
            election_due: Duration::ZERO,
            heartbeat_due: Duration::ZERO,
        };
        raft.restart_election_timer();
        raft
    }

    /// Lets time pass. Any message may be lost, so candidates and leaders repeat theirs.
    pub(crate) fn tick(&mut self, now: Duration) {
        self.now = now;
        if self.is_leader() {
            self.restart_election_timer();
        } else if now >= self.election_due {
            self.campaign();
        }
        if now >= self.heartbeat_due {
            self.heartbeat_due = now + HEARTBEAT_INTERVAL;
            match self.role {
                Role::Follower { .. } => {}
                Role::Candidate { .. } => self.request_votes(),
                Role::Leader { .. } => self.replicate(),
            }
            self.send_probes();
        }
    }

    /// Handles a message of another server. The rules for terms come first, and are all here.
    pub(crate) fn receive(&mut self, from: &str, body: Body) {
        let is_peer = self.settings.peers.iter().any(|peer| peer == from);
        let Some(their_term) = body.term().filter(|_| is_peer) else { return };
        if their_term > self.durable.term() {
            self.durable.save(Record::Term { term: their_term, voted_for: None });
            self.role = Role::Follower { leader: None };
        }
        let term = self.durable.term();
        let is_stale = their_term < term;
        match body {
            // The refusal tells the sender of the new term.
            Body::RequestVote { .. } if is_stale => {
                self.send(from, Body::Vote { term, granted: false });
            }
            Body::AppendEntries(_) | Body::InstallSnapshot { .. } if is_stale => {
                self.send(from, Body::Appended { term, success: false, index: 0 });
            }
            Body::Probe { .. } if is_stale => self.send(from, Body::Probed { term, round: 0 }),
            _ if is_stale => {}
            Body::RequestVote { last_log_index, last_log_term, .. } => {
                self.handle_request_vote(from, (last_log_term, last_log_index));
            }
            Body::Vote { granted: true, .. } => self.count_vote(from),
            Body::AppendEntries(request) => self.handle_append_entries(from, request),
            Body::Appended { success, index, .. } => self.handle_appended(from, success, index),
            Body::Probe { round, .. } => self.send(from, Body::Probed { term, round }),
            Body::Probed { round, .. } => self.handle_probed(from, round),
            Body::InstallSnapshot { snapshot, .. } => self.handle_install_snapshot(from, snapshot),
            _ => {}
        }
    }

    pub(crate) fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// The leader of the present term, if this server knows it.
    pub(crate) fn leader(&self) -> Option<String> {
        match &self.role {
            Role::Follower { leader } => leader.clone(),
            Role::Candidate { .. } => None,
            Role::Leader { .. } => Some(self.settings.id.clone()),
        }
    }

    /// Any two majorities have a server in common. All of Raft's safety rests on that.
    fn majority(&self) -> usize {
        let servers = self.settings.peers.len() + 1;
        servers / 2 + 1
    }

    /// The timeout is random, so that usually one server campaigns before the others.
    fn restart_election_timer(&mut self) {
        let mut hasher = DefaultHasher::new();
        (self.settings.seed, self.now).hash(&mut hasher);
        let millis = ELECTION_TIMEOUT_MILLIS + hasher.finish() % ELECTION_TIMEOUT_MILLIS;
        self.election_due = self.now + Duration::from_millis(millis);
    }

    fn send(&mut self, to: &str, body: Body) {
        self.outbox.push((to.into(), body));
    }
}

#[cfg(test)]
pub(crate) mod tests;
