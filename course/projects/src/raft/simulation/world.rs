//! The simulated cluster. It performs any list of actions, also one from which some were removed.
//!
//! The network keeps all that was ever sent. A message is lost if no action delivers it, and repeated
//! if two do. Each server has a clock of its own, because Raft's safety must not depend on time.

use std::mem::{self, Discriminant};
use std::rc::Rc;

use super::cores::Cores;
use super::lines::{Input, Output, Saved};
use super::record::{Event, Record};
use super::rules::{Server, Transition};
use super::snapshots;
use crate::harness::{Breach, Observer};
use crate::raft::message::{Body, Message};
use crate::raft::safety::{Safety, Verdict};
use crate::raft::steps::FIVE;

pub(super) const CLIENTS: [&str; 3] = ["alice", "bob", "carol"];
pub(super) const READERS: [&str; 2] = ["dave", "erin"];

/// What determines a run.
#[derive(Clone, Copy)]
pub(super) struct Setup {
    /// The number of the stage.
    pub(super) stage: usize,
    pub(super) seed: u64,
}

impl Setup {
    pub(super) fn has_reads(self) -> bool {
        self.stage >= 6
    }

    fn keep(self) -> Option<usize> {
        (self.stage >= 7).then_some(1 + (self.seed / 3 % 3) as usize)
    }
}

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
    /// A copy of the client's first message arrives, after its second one was confirmed.
    LatePost {
        client: usize,
    },
    Read {
        after: usize,
    },
    /// It is skipped if this reader already waits at the server.
    ReadLatest {
        reader: usize,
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
    pub(super) setup: Setup,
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
    pub(super) fn new(setup: Setup, cores: &mut Cores) -> World<'_> {
        let mut safety = Safety::default();
        safety.size = [5, 3, 4][(setup.seed % 3) as usize];
        safety.keep = setup.keep();
        let servers = FIVE[..safety.size].iter().map(|id| Server::new(id)).collect();
        let (packets, confirmed, actions, steps) = Default::default();
        World { setup, cores, safety, servers, packets, confirmed, actions, steps }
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
        let post = |client: usize, seq| {
            request(
                CLIENTS[client],
                Body::Post { seq, text: format!("{:.1}{seq}", CLIENTS[client]) },
            )
        };
        let event = match action.kind {
            Kind::Tick { millis } => Event::Tick(millis),
            Kind::Restart => Event::Restart,
            Kind::Read { after } => request("viewer", Body::Read { after }),
            Kind::Post { client } => post(client, self.confirmed[client] + 1),
            Kind::LatePost { client } if self.confirmed[client] < 2 => return Ok(()),
            Kind::LatePost { client } => post(client, 1),
            Kind::ReadLatest { reader, after } => {
                let waiting = self.safety.waiting_reads(FIVE[action.server]);
                if waiting.iter().any(|(name, _)| name == READERS[reader]) {
                    return Ok(());
                }
                request(READERS[reader], Body::ReadLatest { after })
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
        let (id, before) = (FIVE[server], self.servers[server].at(&event));
        let record =
            Record { event: event.clone(), servers: vec![before.clone()], sent: Vec::new() };
        self.steps.push(record);
        let Output { mut send, save, commit } = self.ask(server, number, &before, &event)?;
        // The order of a hash map must not change the run.
        send.sort_by(|a, b| a.0.cmp(&b.0));
        // The report shows the server as it has answered, even if its snapshot is wrong.
        let after = before.after(&event, save, commit, &send);
        self.steps.last_mut().into_iter().for_each(|record| record.servers = vec![after.clone()]);
        let after = snapshots::expand(after, &before, &event, &self.safety)?;
        if self.setup.has_reads() {
            send.retain(|(to, body)| !after.is_superseded(to, body));
        }
        let sign = |(to, body): &(String, Body)| {
            (to.clone(), Message { from: id.into(), body: body.clone() }.into())
        };
        let record = self.steps.last_mut().expect("it has just been added");
        (record.sent, record.servers) = (send.iter().map(sign).collect(), vec![after.clone()]);
        self.route(server, number)?;

        let Safety { size, keep, .. } = self.safety;
        let transition =
            Transition { before: &before, event: &event, after: &after, sent: &send, size, keep };
        self.judge(&transition).map_err(|breach| transition.refine(breach))?;
        self.servers[server] = after;
        Ok(())
    }

    fn ask(
        &mut self,
        server: usize,
        number: usize,
        before: &Server,
        event: &Event,
    ) -> Result<Output, Breach<Message>> {
        let (id, now) = (before.id, before.now);
        match event {
            Event::Start | Event::Restart => {
                self.safety.started(id);
                let peers = FIVE[..self.servers.len()].iter().copied().filter(|peer| *peer != id);
                let seed = (self.setup.seed << 24) + (number * 8 + server) as u64;
                let (seed, keep) = (fastrand::Rng::with_seed(seed).u32(..), self.safety.keep);
                let log = before.saved.log[before.saved.compacted()..].to_vec();
                let saved = &Saved { log, ..Saved::clone(&before.saved) };
                self.cores.ask(
                    server,
                    &Input::Start { now, id, peers: peers.collect(), seed, saved, keep },
                )
            }
            Event::Tick(_) => self.cores.ask(server, &Input::Tick { now }),
            Event::Message(message, _) => {
                self.safety.arrived(&message.from, id, message);
                self.cores.ask(server, &Input::Message { now, message })
            }
        }
    }

    /// Hands the messages of the last step to the network and to the clients.
    fn route(&mut self, server: usize, number: usize) -> Verdict {
        let (ids, step) = (&FIVE[..self.servers.len()], self.steps.len() - 1);
        for (place, (to, message)) in self.steps[step].sent.iter().enumerate() {
            let is_reader = to == "viewer" || READERS.contains(&to.as_str());
            match (
                ids.iter().position(|id| id == to),
                CLIENTS.iter().position(|name| name == to),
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
                    if body.term().is_none() && (client.is_some() || is_reader) => {}
                _ => {
                    let id = ids[server];
                    return Err(format!("{id} sends {to:?} a message that is not for it.").into());
                }
            }
        }
        Ok(())
    }

    /// Checks causes before their effects: Raft's rules, then the commit, and then what clients get.
    fn judge(&mut self, transition: &Transition) -> Verdict {
        let Server { id, saved, commit, .. } = transition.after;
        let sent = &self.steps[self.steps.len() - 1].sent;
        let observe = |safety: &mut Safety, is_for_peers: bool| {
            let mut messages = sent.iter().enumerate();
            messages.try_for_each(|(place, (to, message))| {
                if message.body.term().is_some() != is_for_peers {
                    return Ok(());
                }
                safety.sent(id, to, message).map_err(|breach| breach.by(place))
            })
        };
        let reads = self.safety.waiting_reads(id);
        transition.check_raft()?;
        observe(&mut self.safety, true)?;
        self.safety.commits(id, saved.term, *commit)?;
        transition.check_compaction()?;
        transition.check_chat(&self.safety.history, &reads)?;
        observe(&mut self.safety, false)?;
        transition.check_reads(&self.safety)
    }
}
