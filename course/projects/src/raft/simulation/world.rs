//! The simulated cluster. It performs any list of actions, also one from which some were removed.
//!
//! The network keeps all that was ever sent. A message is lost if no action delivers it, and repeated
//! if two do. Each server has a clock of its own, because Raft's safety must not depend on time.

use std::mem::{self, Discriminant};
use std::rc::Rc;

use super::cores::Cores;
use super::record::Record;
use crate::checks::history::snapshot_of;
use crate::checks::lines::{Input, Output, Saved};
use crate::checks::safety::Verdict;
use crate::checks::transition::{Role, Server};
use crate::checks::{Breach, Event, FIVE, Referee};
use crate::raft::message::{Body, Message};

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
    /// A follower gets a snapshot that ends just before its commit index, as if it had been delayed.
    LateSnapshot,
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
    pub(super) message: Rc<Message>,
    step: usize,
}

pub(super) struct World<'a> {
    pub(super) setup: Setup,
    cores: &'a mut Cores,
    referee: Referee,
    pub(super) packets: Vec<Packet>,
    /// The number of each client's last confirmed message.
    pub(super) confirmed: [u64; CLIENTS.len()],
    /// The actions that could be performed.
    pub(super) actions: Vec<Action>,
    pub(super) steps: Vec<Record>,
}

impl World<'_> {
    pub(super) fn new(setup: Setup, cores: &mut Cores) -> World<'_> {
        let mut referee = Referee::new([5, 3, 4][(setup.seed % 3) as usize], setup.keep());
        referee.has_late_repeats = setup.has_reads();
        let (packets, confirmed, actions, steps) = Default::default();
        World { setup, cores, referee, packets, confirmed, actions, steps }
    }

    pub(super) fn servers(&self) -> &[Server] {
        &self.referee.servers
    }

    pub(super) fn start(&mut self) -> Verdict {
        let verdict =
            (0..self.servers().len()).try_for_each(|server| self.step(server, 0, Event::Start));
        self.steps = vec![Record {
            event: Event::Start,
            servers: self.servers().to_vec(),
            sent: Vec::new(),
        }];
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
            Kind::LateSnapshot => match self.late_snapshot(&self.servers()[action.server]) {
                Some(message) => Event::Message(message.into(), None),
                None => return Ok(()),
            },
            Kind::ReadLatest { reader, after } => {
                let waiting = self.referee.safety.waiting_reads(FIVE[action.server]);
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

    /// The snapshot that the leader of a follower's term could have sent one commit ago.
    fn late_snapshot(&self, follower: &Server) -> Option<Message> {
        let (term, keep) = (follower.saved.term, self.setup.keep()?);
        let leads = |other: &&Server| other.role == Role::Leader && other.saved.term == term;
        let leader = self.servers().iter().find(leads).filter(|leader| leader.id != follower.id)?;
        let index = follower.commit.min(leader.commit).checked_sub(1).filter(|index| *index > 0)?;
        let snapshot = snapshot_of(&self.referee.safety.history.prefix(index)?, keep);
        Some(Message { from: leader.id.into(), body: Body::InstallSnapshot { term, snapshot } })
    }

    /// Gives an event to a core, and judges its answer.
    fn step(&mut self, server: usize, number: usize, event: Event) -> Verdict {
        let before = self.servers()[server].at(&event);
        let record =
            Record { event: event.clone(), servers: vec![before.clone()], sent: Vec::new() };
        self.steps.push(record);
        let output = self.ask(server, number, &before, &event)?;
        let judgement = self.referee.judge(server, &event, output);
        let record = self.steps.last_mut().expect("it has just been added");
        (record.sent, record.servers) =
            (judgement.sent, vec![self.referee.servers[server].clone()]);
        self.route(server, number)?;
        judgement.breaches.into_iter().next().map_or(Ok(()), Err)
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
                let peers = FIVE[..self.servers().len()].iter().copied().filter(|peer| *peer != id);
                let seed = (self.setup.seed << 24) + (number * 8 + server) as u64;
                let (seed, keep) = (fastrand::Rng::with_seed(seed).u32(..), self.setup.keep());
                let log = before.saved.log[before.saved.compacted()..].to_vec();
                let saved = &Saved { log, ..Saved::clone(&before.saved) };
                self.cores.ask(
                    server,
                    &Input::Start { now, id, peers: peers.collect(), seed, saved, keep },
                )
            }
            Event::Tick(_) => self.cores.ask(server, &Input::Tick { now }),
            Event::Message(message, _) => self.cores.ask(server, &Input::Message { now, message }),
        }
    }

    /// Hands the messages of the last step to the network and to the clients.
    fn route(&mut self, server: usize, number: usize) -> Verdict {
        let (ids, step) = (&FIVE[..self.servers().len()], self.steps.len() - 1);
        for (place, (to, message)) in self.steps[step].sent.iter().enumerate() {
            if let Body::AppendEntries(request) = &message.body {
                let mut posts = request.entries.iter().flat_map(|entry| &entry.post);
                super::REPEATABLE.require(posts.all(|post| post.time == 0), || {
                    format!("{} gives a post a `time`. In the simulator that is 0.", ids[server])
                })?;
            }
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
}
