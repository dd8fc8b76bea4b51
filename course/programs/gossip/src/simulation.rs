//! Runs nodes in virtual time. The seed decides the links, their delays and the losses, so a run can be repeated.
//!
//! Each origin publishes one post a second. The nodes that crash do so halfway, and are no origins. Then the run goes on for
//! [`SETTLE`]. Links lose messages until the end, and keep the order of the others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fastrand::Rng;

use crate::baselines::{Flooding, Mesh};
use crate::message::{Broadcast, Id, Message, Output, Post};
use crate::overlay;
use crate::plumtree::Plumtree;

/// How long a run goes on after the last post.
pub const SETTLE: Duration = Duration::from_secs(10);
const TICK: Duration = Duration::from_millis(20);
const POST_EVERY: Duration = Duration::from_secs(1);
/// The delay of a link is in this range, in milliseconds.
const DELAY_MS: std::ops::RangeInclusive<u64> = 5..=100;

/// A way to broadcast.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Strategy {
    /// The origin sends to everybody.
    Mesh,
    /// Each node passes a new post to its other neighbours.
    Flooding,
    /// [`Plumtree`].
    Trees,
}

impl Strategy {
    fn node(self, neighbours: BTreeSet<Id>) -> Box<dyn Broadcast> {
        match self {
            Self::Mesh => Box::new(Mesh { others: neighbours }),
            Self::Flooding => Box::new(Flooding { neighbours, seen: BTreeSet::new() }),
            Self::Trees => Box::new(Plumtree::new(neighbours)),
        }
    }
}

/// What happens in a run.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Plan {
    /// The number of nodes.
    pub nodes: usize,
    /// How many of them publish: the first ones.
    pub origins: usize,
    /// The number of posts of each origin.
    pub posts: usize,
    /// How many nodes crash: the last ones.
    pub crashes: usize,
    /// The share of the messages that are lost, in percent.
    pub loss: u32,
    /// Decides everything else.
    pub seed: u64,
}

impl Plan {
    /// A run without faults.
    pub fn new(nodes: usize, origins: usize, posts: usize, seed: u64) -> Self {
        Self { nodes, origins, posts, crashes: 0, loss: 0, seed }
    }

    /// The same run, in which nodes crash and `loss` percent of the messages are lost.
    #[must_use]
    pub fn with_faults(self, crashes: usize, loss: u32) -> Self {
        Self { crashes, loss, ..self }
    }

    /// The number of nodes that do not crash.
    pub fn survivors(&self) -> usize {
        self.nodes - self.crashes
    }

    /// When the post number `seq` of `origin` is published.
    pub fn time_of(&self, origin: Id, seq: usize) -> Duration {
        POST_EVERY * (seq - 1) as u32 + POST_EVERY * origin as u32 / self.origins as u32
    }
}

/// What has happened in a run.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Record {
    /// The neighbours of each node.
    pub neighbours: Vec<BTreeSet<Id>>,
    /// The messages that have arrived, in that order, each with its sender and its receiver.
    pub arrived: Vec<(Id, Id, Message)>,
    /// For each node, the posts that it has delivered, and when.
    pub delivered: Vec<Vec<(Post, Duration)>>,
}

/// An input of a node.
enum Event {
    Publish(Post),
    Arrive(Id, Message),
    Tick,
}

/// The events to come, each with its node. The second part of the key keeps the order of those at the same time.
#[derive(Default)]
struct Agenda {
    events: BTreeMap<(Duration, usize), (Id, Event)>,
    added: usize,
}

impl Agenda {
    /// The first ticks, and all posts.
    fn of(plan: &Plan) -> Self {
        let mut agenda = Self::default();
        (0..plan.nodes).for_each(|id| agenda.add(TICK, id, Event::Tick));
        for origin in 0..plan.origins {
            for seq in 1..=plan.posts {
                let post = Post::new(origin, seq, &format!("post {seq} of n{origin}"));
                agenda.add(plan.time_of(origin, seq), origin, Event::Publish(post));
            }
        }
        agenda
    }

    fn add(&mut self, at: Duration, id: Id, event: Event) {
        self.added += 1;
        self.events.insert((at, self.added), (id, event));
    }
}

/// Plays `plan` with nodes of this `strategy`.
pub fn run(strategy: Strategy, plan: &Plan) -> Record {
    let mut rng = Rng::with_seed(plan.seed);
    let delays: Vec<u64> = (0..plan.nodes * plan.nodes).map(|_| rng.u64(DELAY_MS)).collect();
    let delay = |a: Id, b: Id| Duration::from_millis(delays[a.min(b) * plan.nodes + a.max(b)]);
    let neighbours = match strategy {
        Strategy::Mesh => overlay::mesh(plan.nodes),
        Strategy::Flooding | Strategy::Trees => overlay::two_rings(plan.nodes, &mut rng),
    };
    let mut nodes: Vec<_> = neighbours.iter().map(|ids| strategy.node(ids.clone())).collect();
    let delivered = vec![Vec::new(); plan.nodes];
    let mut record = Record { neighbours, delivered, arrived: Vec::new() };
    let (mut agenda, busy) = (Agenda::of(plan), POST_EVERY * plan.posts as u32);
    while let Some(((now, _), (id, event))) = agenda.events.pop_first() {
        if now > busy + SETTLE || id >= plan.survivors() && now >= busy / 2 {
            continue;
        }
        let mut out = Output::default();
        match event {
            Event::Publish(post) => nodes[id].publish(post, &mut out),
            Event::Arrive(from, message) => {
                record.arrived.push((from, id, message.clone()));
                nodes[id].receive(from, message, now, &mut out);
            }
            Event::Tick => {
                agenda.add(now + TICK, id, Event::Tick);
                nodes[id].tick(now, &mut out);
            }
        }
        record.delivered[id].extend(out.delivered.into_iter().map(|post| (post, now)));
        for (to, message) in out.sent {
            assert!(record.neighbours[id].contains(&to), "n{id} has no link to n{to}");
            if rng.u32(..100) >= plan.loss {
                agenda.add(now + delay(id, to), to, Event::Arrive(id, message));
            }
        }
    }
    record
}
