//! The simulated cluster. It performs any list of actions, also one from which some were removed.
//!
//! The network keeps all that was ever sent. A message is lost if no action delivers it, and repeated
//! if two do. Each server has a clock of its own, because Raft's safety must not depend on time.

use std::mem::{self, Discriminant};
use std::rc::Rc;

use super::cores::Cores;
use super::lines::Input;
use super::record::{Event, Record};
use super::rules::{Server, Transition};
use crate::harness::Observer;
use crate::raft::message::{Body, Message};
use crate::raft::safety::{Safety, Verdict};
use crate::raft::steps::FIVE;

pub(super) const CLIENTS: [&str; 3] = ["alice", "bob", "carol"];

#[derive(Clone, Copy, PartialEq)]
pub(super) struct Action {
    /// Its place in the original run, which stays its name in a shorter one.
    pub(super) number: usize,
    pub(super) server: usize,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Tick {
        millis: u64,
    },
    Restart,
    /// An APPEND_ENTRIES keeps at most `batch` entries, as if its leader had sent no more.
    Deliver {
        origin: Origin,
        batch: usize,
    },
    /// The client sends its first message that is not yet confirmed.
    Post {
        client: usize,
    },
    Read {
        after: usize,
    },
}

/// Names a message. If its action is gone, the latest earlier one of its type on its link stands in.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Origin {
    pub(super) from: usize,
    body: Discriminant<Body>,
    /// The number of the action that caused it, and its place in that output.
    cause: (usize, usize),
}

pub(super) struct Packet {
    pub(super) origin: Origin,
    pub(super) to: usize,
    message: Rc<Message>,
    step: usize,
}

pub(super) struct World<'a> {
    pub(super) seed: u64,
    cores: &'a mut Cores,
    safety: Safety,
    pub(super) servers: Vec<Server>,
    pub(super) packets: Vec<Packet>,
    /// The number of each client's last confirmed message.
    pub(super) confirmed: [u64; CLIENTS.len()],
    /// The actions that could be performed.
    pub(super) actions: Vec<Action>,
    pub(super) steps: Vec<Record>,
}

impl World<'_> {
    pub(super) fn new(seed: u64, cores: &mut Cores) -> World<'_> {
        let mut safety = Safety::default();
        safety.size = [5, 3, 4][(seed % 3) as usize];
        let servers = FIVE[..safety.size].iter().map(|id| Server::new(id)).collect();
        let (packets, confirmed, actions, steps) = Default::default();
        World { seed, cores, safety, servers, packets, confirmed, actions, steps }
    }

    pub(super) fn start(&mut self) -> Verdict {
        let verdict =
            (0..self.servers.len()).try_for_each(|server| self.step(server, 0, Event::Start));
        self.steps =
            vec![Record { event: Event::Start, servers: self.servers.clone(), sent: Vec::new() }];
        verdict
    }

    /// Performs a new action.
    pub(super) fn act(&mut self, server: usize, kind: Kind) -> Verdict {
        let number = self.actions.last().map_or(1, |action| action.number + 1);
        self.perform(Action { number, server, kind })
    }

    pub(super) fn perform(&mut self, action: Action) -> Verdict {
        let request =
            |from: &str, body| Event::Message(Message { from: from.into(), body }.into(), None);
        let event = match action.kind {
            Kind::Tick { millis } => Event::Tick(millis),
            Kind::Restart => Event::Restart,
            Kind::Read { after } => request("viewer", Body::Read { after }),
            Kind::Post { client } => {
                let (name, seq) = (CLIENTS[client], self.confirmed[client] + 1);
                request(name, Body::Post { seq, text: format!("{name:.1}{seq}") })
            }
            Kind::Deliver { origin: Origin { from, body, cause }, batch } => {
                let earlier =
                    &self.packets[..self.packets.partition_point(|it| it.origin.cause <= cause)];
                let fits = |it: &&Packet| {
                    (it.origin.from, it.to, it.origin.body) == (from, action.server, body)
                };
                let Some(packet) = earlier.iter().rfind(fits) else { return Ok(()) };
                let mut message = Rc::clone(&packet.message);
                if let Body::AppendEntries(request) = &mut Rc::make_mut(&mut message).body {
                    request.entries.truncate(batch);
                }
                Event::Message(message, Some(packet.step))
            }
        };
        self.actions.push(action);
        self.step(action.server, action.number, event)
    }

    /// Gives an event to a core, and judges its answer.
    fn step(&mut self, server: usize, number: usize, event: Event) -> Verdict {
        let (id, ids) = (FIVE[server], &FIVE[..self.servers.len()]);
        let before = self.servers[server].at(&event);
        let input = match &event {
            Event::Start | Event::Restart => {
                self.safety.started(id);
                let peers = ids.iter().copied().filter(|peer| *peer != id).collect();
                let seed =
                    fastrand::Rng::with_seed((self.seed << 24) + (number * 8 + server) as u64)
                        .u32(..);
                Input::Start { now: 0, id, peers, seed, saved: &before.saved }
            }
            Event::Tick(_) => Input::Tick { now: before.now },
            Event::Message(message, _) => {
                self.safety.arrived(&message.from, id, message);
                Input::Message { now: before.now, message }
            }
        };
        let step = self.steps.len();
        self.steps.push(Record {
            event: event.clone(),
            servers: vec![before.clone()],
            sent: Vec::new(),
        });
        let mut output = self.cores.ask(server, &input)?;
        // The order of a hash map must not change the run.
        output.send.sort_by(|a, b| a.0.cmp(&b.0));
        let after = before.after(&event, output.save, output.commit, &output.send);
        let sign = |(to, body): &(String, Body)| {
            (to.clone(), Message { from: id.into(), body: body.clone() }.into())
        };
        self.steps[step].sent = output.send.iter().map(sign).collect();
        self.steps[step].servers = vec![after.clone()];

        for (place, (to, message)) in self.steps[step].sent.iter().enumerate() {
            match (
                ids.iter().position(|it| it == to),
                CLIENTS.iter().position(|it| it == to),
                &message.body,
            ) {
                (Some(to), _, body) if to != server && body.term().is_some() => {
                    let origin = Origin {
                        from: server,
                        body: mem::discriminant(body),
                        cause: (number, place),
                    };
                    self.packets.push(Packet { origin, to, message: Rc::clone(message), step });
                }
                (_, Some(client), Body::Posted { seq, .. })
                    if *seq == self.confirmed[client] + 1 =>
                {
                    self.confirmed[client] = *seq;
                }
                (None, client, body)
                    if body.term().is_none() && (client.is_some() || to == "viewer") => {}
                _ => return Err(format!("{id} sends {to:?} a message that is not for it.").into()),
            }
        }
        let transition =
            Transition { before: &before, event: &event, after: &after, sent: &output.send };
        transition.check_raft()?;
        self.steps[step]
            .sent
            .iter()
            .try_for_each(|(to, message)| self.safety.sent(id, to, message))?;
        self.safety.commits(id, after.saved.term, after.commit)?;
        transition.check_chat(&self.safety.history)?;
        self.servers[server] = after;
        Ok(())
    }
}
