//! One of the student's cores as a node of the playground.
//!
//! A story needs a certain timer to expire at a certain step. So the core's clock stops just before
//! any timeout could expire, and jumps ahead when the story asks for one.

use std::any::Any;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::{Value, json};

use super::world::monitor::SharedMonitor;
use super::world::node::{Effect, Node, name, open};
use super::world::raft::{NODES, READ_WAITS, is_heartbeat, packet, read_note, with_entries};
use crate::checks::lines::{Input, Output, Saved};
use crate::checks::{Event, FIVE};
use crate::harness::Outcome;
use crate::raft::message::{Body, Message};
use crate::raft::simulation::cores::Cores;

/// A core gets one tick in this time, as the small Raft sends one heartbeat.
const BEAT_MILLIS: u64 = 100;
/// No election timeout is shorter or longer.
const TIMEOUT_MILLIS: [u64; 2] = [1000, 2000];
const READER: &str = "bob";

pub(super) struct Shared {
    pub(super) cores: Cores,
    /// Why a core has given no answer. No core is asked after that.
    pub(super) failure: Option<String>,
}

pub(super) struct Server {
    id: usize,
    shared: Rc<RefCell<Shared>>,
    monitor: SharedMonitor,
    keep: Option<usize>,
    saved: Saved,
    /// How many texts its client has written.
    posts: u64,
    volatile: Volatile,
}

/// What a restart resets.
#[derive(Default)]
struct Volatile {
    role: &'static str,
    has_leader: bool,
    commit: usize,
    read: Option<String>,
    /// In its present term: the peers whose votes have arrived, and the highest index that each has acknowledged.
    voters: BTreeSet<String>,
    matched: BTreeMap<String, usize>,
    /// The core's own time, and its value when the election timer last had to restart.
    clock: u64,
    timer_restarted: u64,
    /// The world's time of the next tick.
    tick_due: u64,
}

impl Server {
    pub(super) fn new(id: usize, shared: Rc<RefCell<Shared>>, monitor: SharedMonitor) -> Server {
        let (keep, saved, posts, volatile) = Default::default();
        let mut server = Server { id, shared, monitor, keep, saved, posts, volatile };
        server.restart(0);
        server
    }

    fn ask(&self, input: &Input) -> Output {
        let Shared { cores, failure } = &mut *self.shared.borrow_mut();
        let answer = failure
            .take()
            .map_or_else(|| cores.ask(self.id, input).map_err(|breach| breach.text), Err);
        answer.map_err(|error| *failure = Some(error)).unwrap_or_default()
    }

    fn handle(&mut self, from: &str, body: Body) -> Effect {
        let is_routine = is_heartbeat(&body);
        let message = Message { from: from.into(), body };
        let output = self.ask(&Input::Message { now: self.volatile.clock, message: &message });
        self.absorb(&Event::Message(message.into(), None), output, is_routine)
    }

    fn advance(&mut self, millis: u64, is_routine: bool) -> Effect {
        self.volatile.clock += millis;
        let output = self.ask(&Input::Tick { now: self.volatile.clock });
        self.absorb(&Event::Tick(millis), output, is_routine)
    }

    /// Takes over what an answer reveals, and returns its messages to peers.
    fn absorb(&mut self, event: &Event, output: Output, is_routine: bool) -> Effect {
        self.monitor.borrow_mut().raft_answers(self.id, event, output.clone());
        let Output { send, save, commit } = output;
        let (volatile, mut sent) = (&mut self.volatile, Vec::new());
        if save.as_ref().is_some_and(|save| save.term > self.saved.term) {
            if volatile.role == "leader" {
                volatile.timer_restarted = volatile.clock;
            }
            (volatile.role, volatile.has_leader) = ("follower", false);
            (volatile.voters, volatile.matched) = Default::default();
        }
        self.saved = save.unwrap_or_else(|| std::mem::take(&mut self.saved));
        volatile.commit = commit;
        for (to, mut body) in send {
            match &mut body {
                Body::RequestVote { .. } if volatile.role != "leader" => {
                    volatile.role = "candidate";
                }
                Body::Vote { granted: true, .. } => volatile.timer_restarted = volatile.clock,
                Body::InstallSnapshot { .. } => volatile.role = "leader",
                // As in the playground, a message carries one entry, so that each can be followed.
                Body::AppendEntries(request) => {
                    request.entries.truncate(1);
                    volatile.role = "leader";
                }
                _ if to == READER => volatile.read = Some(read_note(&body)),
                _ => {}
            }
            if FIVE.contains(&to.as_str()) && body.term().is_some() {
                sent.push(packet(&to, body, is_routine, event, self.saved.voted_for.as_deref()));
            }
        }
        Effect { source: "", sent }
    }
}

impl Node for Server {
    fn tick(&mut self, now: u64, _: &[usize]) -> Effect {
        let Volatile { role, clock, timer_restarted, tick_due, .. } = self.volatile;
        if now < tick_due {
            return Effect::default();
        }
        self.volatile.tick_due = now + BEAT_MILLIS;
        let may_expire =
            role != "leader" && clock + 2 * BEAT_MILLIS >= timer_restarted + TIMEOUT_MILLIS[0];
        self.advance(if may_expire { 0 } else { BEAT_MILLIS + 1 }, true)
    }

    fn receive(&mut self, from: usize, body: Box<dyn Any>, _: u64) -> Effect {
        let body: Body = open(body);
        let is_from_leader = body.term() >= Some(self.saved.term)
            && matches!(body, Body::AppendEntries(_) | Body::InstallSnapshot { .. });
        match body {
            _ if body.term() != Some(self.saved.term) => {}
            Body::Vote { granted: true, .. } => drop(self.volatile.voters.insert(name(from))),
            Body::Appended { success: true, index, .. } => {
                let matched = self.volatile.matched.entry(name(from)).or_default();
                *matched = index.max(*matched);
            }
            _ => {}
        }
        let effect = self.handle(&name(from), body);
        if is_from_leader {
            let volatile = &mut self.volatile;
            (volatile.role, volatile.has_leader) = ("follower", true);
            volatile.timer_restarted = volatile.clock;
        }
        effect
    }

    fn say(&mut self, text: &str) -> Outcome<Effect> {
        self.posts += 1;
        let client = format!("client-of-{}", name(self.id));
        Ok(self.handle(&client, Body::Post { seq: self.posts, text: text.into() }))
    }

    fn read(&mut self) -> Outcome<Effect> {
        self.volatile.read = Some(READ_WAITS.into());
        Ok(self.handle(READER, Body::ReadLatest { after: 0 }))
    }

    /// A core learns the option only when it starts.
    fn keep(&mut self, count: usize) -> Outcome {
        self.keep = Some(count);
        self.monitor.borrow_mut().referee.safety.keep = self.keep;
        self.restart(0);
        Ok(())
    }

    fn time_out(&mut self, now: u64) -> Outcome<Effect> {
        let effect = self.advance(TIMEOUT_MILLIS[1] + BEAT_MILLIS, false);
        self.volatile.timer_restarted = self.volatile.clock;
        self.volatile.tick_due = now + BEAT_MILLIS;
        // A candidate may send its first requests with its next repeat.
        Ok(if effect.sent.is_empty() { self.advance(BEAT_MILLIS + 1, false) } else { effect })
    }

    fn restart(&mut self, now: u64) {
        self.volatile = Volatile { role: "follower", tick_due: now, ..Volatile::default() };
        let (id, saved, keep) = (FIVE[self.id], &self.saved, self.keep);
        let peers = FIVE[..NODES].iter().copied().filter(|peer| *peer != id).collect();
        let output =
            self.ask(&Input::Start { now: 0, id, peers, seed: self.id as u32, saved, keep });
        self.absorb(&Event::Restart, output, true);
    }

    fn state(&self) -> Value {
        let Volatile { role, has_leader, commit, read, voters, matched, .. } = &self.volatile;
        let vote = self.saved.voted_for.as_ref().filter(|_| *role == "follower" && !has_leader);
        let votes =
            (*role == "candidate").then(|| format!("{} of {NODES} votes", voters.len() + 1));
        let notes = [votes, vote.map(|id| format!("voted for {id}")), read.clone()];
        let notes: Vec<_> = notes.into_iter().flatten().collect();
        let state = json!({ "role": role, "term": self.saved.term, "commit": commit, "notes": notes, "matched": matched });
        with_entries(state, self.saved.compacted(), self.saved.log.iter())
    }
}
