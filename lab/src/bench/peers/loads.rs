//! The loads, and the goal under each.

use roundtable::server::Design::{self, Raft, Ring};

use super::Program::{self, Etcd, InspIrcd, JetStream, Nats, Redis};

/// What the clients do.
#[derive(Clone, Copy, Debug)]
pub(super) enum Shape {
    /// Three servers. Each client waits until its write is acknowledged.
    Writes { clients: usize },
    /// One server. The first members of each room send. `is_irc`: Roundtable's clients speak IRC too.
    FanOut { rooms: usize, members: usize, senders: usize, is_irc: bool },
    /// One server, whose clients have joined rooms and say nothing.
    Idle { clients: usize },
}

/// What a design should reach.
#[derive(Debug)]
pub(super) struct Goal {
    pub(super) design: Design,
    pub(super) peers: &'static [Program],
    /// The least ratio to the best of the peers. For idle clients, the most KiB of each.
    pub(super) value: f64,
}

/// A load with its goals.
#[derive(Debug)]
pub(crate) struct Load {
    /// Its name in the table and on the command line.
    pub(crate) name: &'static str,
    pub(super) shape: Shape,
    pub(super) goals: &'static [Goal],
}

impl Load {
    /// The programs that its goals compare, each once.
    pub(super) fn programs(&self) -> Vec<Program> {
        let ours = self.goals.iter().map(|goal| Program::Roundtable(goal.design));
        let mut all = Vec::new();
        for program in ours.chain(self.goals.iter().flat_map(|goal| goal.peers).copied()) {
            if !all.contains(&program) {
                all.push(program);
            }
        }
        all
    }
}

const fn goal(design: Design, peers: &'static [Program], value: f64) -> Goal {
    Goal { design, peers, value }
}

const fn fan_out(rooms: usize, members: usize, senders: usize) -> Shape {
    Shape::FanOut { rooms, members, senders, is_irc: false }
}

const FEW_WRITERS: &[Goal] = &[goal(Raft, &[Etcd], 2.0)];
const MANY_WRITERS: &[Goal] = &[goal(Raft, &[Etcd], 2.0), goal(Raft, &[JetStream], 1.0)];
const SMALL_ROOMS: &[Goal] = &[goal(Raft, &[Redis], 0.4), goal(Ring, &[Redis, Nats], 1.0)];

/// All loads, in the order of measuring.
pub(crate) const LOADS: [Load; 9] = [
    Load { name: "writes-1", shape: Shape::Writes { clients: 1 }, goals: FEW_WRITERS },
    Load { name: "writes-16", shape: Shape::Writes { clients: 16 }, goals: FEW_WRITERS },
    Load { name: "writes-64", shape: Shape::Writes { clients: 64 }, goals: MANY_WRITERS },
    Load { name: "writes-256", shape: Shape::Writes { clients: 256 }, goals: MANY_WRITERS },
    Load { name: "room-100", shape: fan_out(1, 100, 10), goals: &[goal(Raft, &[Redis], 1.3)] },
    Load { name: "room-10", shape: fan_out(1, 10, 10), goals: SMALL_ROOMS },
    Load { name: "rooms-100x10", shape: fan_out(100, 10, 1), goals: SMALL_ROOMS },
    Load {
        name: "irc-100",
        shape: Shape::FanOut { rooms: 1, members: 100, senders: 10, is_irc: true },
        goals: &[goal(Ring, &[InspIrcd], 1.0), goal(Raft, &[InspIrcd], 1.0)],
    },
    Load { name: "idle", shape: Shape::Idle { clients: 10_000 }, goals: &[goal(Raft, &[], 20.0)] },
];
