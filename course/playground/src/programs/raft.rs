//! The small Raft. A message carries one entry, so that each can be followed.
//!
//! A challenge removes a rule here, by changing what the core gets, or what it does next.

use std::any::Any;
use std::rc::Rc;
use std::time::Duration;

use serde_json::{Value, json};

use super::{Effect, Node, Timer, name, open};
use crate::Result;
use crate::checks::Event;
use crate::checks::lines::{Output, Saved};
use crate::consensus::{Durable, Raft, Settings};
use crate::cores::raft::node;
use crate::message::{Body, Message};
use crate::rules::Removed;
use crate::world::monitor::SharedMonitor;
use crate::world::node::id_of;
pub(super) use crate::world::raft::NODES;
use crate::world::raft::{
    DISPATCH, READ_WAITS, describe, is_heartbeat, packet, read_note, with_entries,
};

/// No election timeout is longer.
const TIMEOUT_MAX: u64 = 2000;
/// Each read has a client of its own, whose name begins like this.
const READER: &str = "reader";

pub(super) struct Server {
    id: usize,
    /// A client's address is its name.
    node: node::Node<String>,
    removed: Option<Removed>,
    monitor: SharedMonitor,
    /// Its clock counts from its start, and jumps ahead when it is made to time out.
    started: u64,
    jumped: u64,
    /// Its clock at its latest tick.
    clock: u64,
    /// How many texts its client has written, and how many clients have read.
    posts: u64,
    reads: u64,
    /// What has become of the latest read.
    read: Option<String>,
}

fn start(id: usize, count: usize, seed: u64, disk: Durable) -> node::Node<String> {
    let peers = (0..count).filter(|other| *other != id).map(name).collect();
    node::Node::new(Raft::new(Settings { id: name(id), peers, batch: 1, seed }, disk))
}

fn saved(durable: &Durable) -> Saved {
    let snapshot = durable.snapshot();
    Saved {
        term: durable.term(),
        voted_for: durable.voted_for().map(String::from),
        snapshot: (snapshot.last_index > 0).then(|| snapshot.clone()),
        log: durable.entries_after(snapshot.last_index).cloned().collect(),
    }
}

impl Server {
    /// One of `count` servers.
    pub(super) fn new(
        id: usize,
        count: usize,
        seed: u64,
        removed: Option<Removed>,
        monitor: SharedMonitor,
    ) -> Server {
        let node = start(id, count, seed, Durable::default());
        let (started, jumped, clock, posts, reads, read) = Default::default();
        let mut server =
            Server { id, node, removed, monitor, started, jumped, clock, posts, reads, read };
        server.effect(&Event::Start, "", true);
        server
    }

    fn count(&self) -> usize {
        self.node.raft.settings.peers.len() + 1
    }

    /// Shows the core's answer to `event` to the checks, and puts its messages into words.
    fn effect(&mut self, event: &Event, source: &'static str, is_routine: bool) -> Effect {
        let (output, raft) = (self.node.take_output(), &self.node.raft);
        let mut answers = output.to_clients.iter();
        if let Some((_, answer)) = answers.rfind(|(client, _)| client.starts_with(READER)) {
            self.read = Some(read_note(answer));
        }
        let save = (!output.records.is_empty()).then(|| saved(&raft.durable));
        let send = [output.to_peers.clone(), output.to_clients].concat();
        let answer = Output { send, save, commit: output.commit_index };
        self.monitor.borrow_mut().raft_answers(self.id, event, answer);
        let packets = output.to_peers.into_iter();
        let packets = packets.map(|(to, body)| packet(&to, body, is_routine, event, raft.vote()));
        Effect { source, sent: packets.collect() }
    }

    /// Hands a client's request to the core, and returns it as an event.
    fn request(&mut self, client: String, body: Body) -> Event {
        let message = Message { from: client.clone(), body };
        self.node.request(message.clone(), client, 0);
        Event::Message(Rc::new(message), None)
    }

    /// A request in the form in which it passes a removed comparison.
    fn disguise(&self, mut body: Body) -> Body {
        match (self.removed, &mut body) {
            (Some(Removed::LogComparison), Body::RequestVote { last_log_term, .. }) => {
                *last_log_term = u64::MAX;
            }
            (Some(Removed::ConsistencyCheck), Body::AppendEntries(request)) => {
                let own = self.node.raft.durable.term_at(request.prev_log_index);
                request.prev_log_term = own.unwrap_or(request.prev_log_term);
            }
            _ => {}
        }
        body
    }
}

impl Node for Server {
    fn tick(&mut self, now: u64, _: &[usize]) -> Effect {
        let (raft, clock) = (&mut self.node.raft, now - self.started + self.jumped);
        let (term, event) = (raft.durable.term(), Event::Tick(clock - self.clock));
        self.clock = clock;
        raft.tick(Duration::from_millis(clock));
        if raft.durable.term() == term {
            return self.effect(&event, "mod.rs: tick", true);
        }
        self.effect(&event, "election.rs: campaign", false)
    }

    fn receive(&mut self, from: usize, body: Box<dyn Any>, _: u64) -> Effect {
        let message = Message { from: name(from), body: open(body) };
        let is_stale = message.body.term() < Some(self.node.raft.durable.term());
        let source = if is_stale { DISPATCH } else { describe(&message.body).2 };
        let (is_heartbeat, body) =
            (is_heartbeat(&message.body), self.disguise(message.body.clone()));
        self.node.raft.receive(&message.from, body);
        if self.removed == Some(Removed::OwnTermCommit) {
            self.node.raft.commit_any_term();
        }
        self.effect(&Event::Message(Rc::new(message), None), source, is_heartbeat)
    }

    fn say(&mut self, text: &str) -> Result<Effect> {
        match self.node.raft.leader() {
            _ if self.node.raft.is_leader() => self.posts += 1,
            Some(leader) => return Err(format!("Only a leader takes a text. Try {leader}.")),
            None => return Err(format!("{} knows no leader. Let time pass first.", name(self.id))),
        }
        let body = Body::Post { seq: self.posts, text: text.into() };
        let event = self.request(format!("client-of-{}", name(self.id)), body);
        Ok(self.effect(&event, "replication.rs: propose", false))
    }

    fn redirect(&self) -> Option<usize> {
        self.node.raft.leader().as_deref().map(id_of)
    }

    fn read(&mut self) -> Result<Effect> {
        (self.read, self.reads) = (Some(READ_WAITS.into()), self.reads + 1);
        let event = self.request(format!("{READER} {}", self.reads), Body::ReadLatest { after: 0 });
        if self.removed == Some(Removed::ReadConfirmation) {
            self.node.raft.skip_round();
        }
        Ok(self.effect(&event, "reads.rs: start_round", false))
    }

    fn keep(&mut self, count: usize) -> Result<()> {
        self.node.keep = Some(count);
        self.monitor.borrow_mut().referee.safety.keep = Some(count);
        Ok(())
    }

    fn time_out(&mut self, now: u64) -> Result<Effect> {
        if self.node.raft.is_leader() {
            return Err("A leader does not time out.".into());
        }
        self.jumped += TIMEOUT_MAX;
        Ok(self.tick(now, &[]))
    }

    fn restart(&mut self, now: u64) {
        let (keep, raft) = (self.node.keep, &self.node.raft);
        self.node = start(self.id, self.count(), raft.settings.seed, raft.durable.clone());
        (self.node.keep, self.started, self.jumped, self.clock, self.read) =
            (keep, now, 0, 0, None);
        if self.removed == Some(Removed::SavedVote) {
            self.node.raft.forget_vote();
        }
        self.effect(&Event::Restart, "", true);
    }

    fn state(&self) -> Value {
        let (raft, term) = (&self.node.raft, self.node.raft.durable.term());
        let (role, note) = match raft.votes() {
            _ if raft.is_leader() => ("leader", None),
            Some(votes) => ("candidate", Some(format!("{votes} of {} votes", self.count()))),
            None if raft.leader().is_some() => ("follower", None),
            None => ("follower", raft.vote().map(|candidate| format!("voted for {candidate}"))),
        };
        let notes: Vec<_> = note.iter().chain(&self.read).collect();
        let state = json!({
            "role": role, "term": term, "commit": raft.commit_index, "notes": notes,
            "matched": raft.match_indexes(), "next": raft.next_indexes(),
        });
        let compacted = raft.durable.snapshot().last_index;
        with_entries(state, compacted, raft.durable.entries_after(compacted))
    }

    fn timer(&self) -> Option<Timer> {
        let raft = &self.node.raft;
        let due =
            (raft.election_due().as_millis() as u64 + self.started).saturating_sub(self.jumped);
        (!raft.is_leader()).then_some(Timer { due, span: TIMEOUT_MAX })
    }
}
