//! The small Raft. A message carries one entry, so that each can be followed.

use std::any::Any;
use std::time::Duration;

use serde_json::{Value, json};

use super::{Effect, Node, Timer, name, open};
use crate::Result;
use crate::consensus::{Durable, Raft, Settings};
use crate::cores::raft::node;
use crate::message::{Body, Message};
pub(super) use crate::world::raft::NODES;
use crate::world::raft::{
    DISPATCH, READ_WAITS, describe, is_heartbeat, packet, read_note, with_entries,
};

/// No election timeout is longer.
const TIMEOUT_MAX: u64 = 2000;

pub(super) struct Server {
    id: usize,
    /// A client's address says whether that client reads.
    node: node::Node<bool>,
    /// Its clock counts from its start, and jumps ahead when it is made to time out.
    started: u64,
    jumped: u64,
    /// How many texts its client has written.
    posts: u64,
    /// What has become of its client's latest read.
    read: Option<String>,
}

fn start(id: usize, seed: u64, disk: Durable) -> node::Node<bool> {
    let peers = (0..NODES).filter(|other| *other != id).map(name).collect();
    node::Node::new(Raft::new(Settings { id: name(id), peers, batch: 1, seed }, disk))
}

impl Server {
    pub(super) fn new(id: usize, seed: u64) -> Server {
        let node = start(id, seed, Durable::default());
        Server { id, node, started: 0, jumped: 0, posts: 0, read: None }
    }

    fn effect(&mut self, source: &'static str, is_routine: bool) -> Effect {
        let output = self.node.take_output();
        if let Some((_, answer)) = output.to_clients.iter().rfind(|(is_read, _)| *is_read) {
            self.read = Some(read_note(answer));
        }
        let sent = output.to_peers.into_iter().map(|(to, body)| packet(&to, body, is_routine));
        Effect { source, sent: sent.collect() }
    }
}

impl Node for Server {
    fn tick(&mut self, now: u64, _: &[usize]) -> Effect {
        let raft = &mut self.node.raft;
        let term = raft.durable.term();
        raft.tick(Duration::from_millis(now - self.started + self.jumped));
        if raft.durable.term() == term {
            return self.effect("mod.rs: tick", true);
        }
        self.effect("election.rs: campaign", false)
    }

    fn receive(&mut self, from: usize, body: Box<dyn Any>, _: u64) -> Effect {
        let (body, raft): (Body, _) = (open(body), &mut self.node.raft);
        let is_stale = body.term() < Some(raft.durable.term());
        let source = if is_stale { DISPATCH } else { describe(&body).2 };
        let is_heartbeat = is_heartbeat(&body);
        raft.receive(&name(from), body);
        self.effect(source, is_heartbeat)
    }

    fn say(&mut self, text: &str) -> Result<Effect> {
        match self.node.raft.leader() {
            _ if self.node.raft.is_leader() => self.posts += 1,
            Some(leader) => return Err(format!("Only a leader takes a text. Try {leader}.")),
            None => return Err(format!("{} knows no leader. Let time pass first.", name(self.id))),
        }
        let body = Body::Post { seq: self.posts, text: text.into() };
        self.node.request(Message { from: name(self.id), body }, false, 0);
        Ok(self.effect("replication.rs: propose", false))
    }

    fn read(&mut self) -> Result<Effect> {
        self.read = Some(READ_WAITS.into());
        let body = Body::ReadLatest { after: 0 };
        self.node.request(Message { from: name(self.id), body }, true, 0);
        Ok(self.effect("reads.rs: start_round", false))
    }

    fn keep(&mut self, count: usize) -> Result<()> {
        self.node.keep = Some(count);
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
        let keep = self.node.keep;
        self.node = start(self.id, self.node.raft.settings.seed, self.node.raft.durable.clone());
        (self.node.keep, self.started, self.jumped, self.read) = (keep, now, 0, None);
    }

    fn state(&self) -> Value {
        let (raft, term) = (&self.node.raft, self.node.raft.durable.term());
        let (role, note) = match raft.votes() {
            _ if raft.is_leader() => ("leader", None),
            Some(votes) => ("candidate", Some(format!("{votes} of {NODES} votes"))),
            None if raft.leader().is_some() => ("follower", None),
            None => ("follower", raft.vote().map(|candidate| format!("voted for {candidate}"))),
        };
        let notes: Vec<_> = note.iter().chain(&self.read).collect();
        let state = json!({ "role": role, "term": term, "commit": raft.commit_index, "notes": notes, "matched": raft.match_indexes() });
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
