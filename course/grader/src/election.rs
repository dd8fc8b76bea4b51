//! The lab `election`: rings with their ids in random order, and links of random speed.
//!
//! Each step is held against the rules of the algorithm, so that a story ends at the mistake, and not
//! at its consequences.

use std::collections::{BTreeMap, VecDeque};

use fastrand::Rng;
use textbook::domain::Message;
use textbook::server::ElectionMessage::{self, Leader, Probe, Reply};
use textbook::server::{Direction, ElectionModule, RingNeighbor, RingPosition};

use crate::recorder::Recorder;
use crate::{Broken, Outcome, Runs, Stage, Story, broken};

pub(crate) const STAGES: &[Stage] = &[
    Stage { name: "probes", runs: Runs::Cases(2), play: probes },
    Stage { name: "two", runs: Runs::Seeds(30), play: |run, story| elect(2, 0, run, story) },
    Stage {
        name: "rings",
        runs: Runs::Seeds(120),
        play: |run, story| elect(3 + run % 6, 0, run, story),
    },
    Stage { name: "replies", runs: Runs::Seeds(200), play: replies },
    Stage {
        name: "retries",
        runs: Runs::Seeds(120),
        play: |run, story| elect(2 + run % 4, 3, run, story),
    },
    Stage { name: "large-k", runs: Runs::Cases(LARGE_PHASES.len()), play: large_phase },
];

const LARGE_PHASES: [u32; 4] = [31, 32, 64, u32::MAX];

/// What a server sends in one step, with the recipients.
type Sent = Vec<(String, ElectionMessage)>;

struct Server {
    module: ElectionModule,
    /// The phase, as the grader counts it.
    k: u32,
    /// The directions of the replies of this phase.
    replies: Vec<Direction>,
    /// How many of those came before the latest probes. A candidate may forget them, or keep them.
    forgettable: usize,
    has_old_reply: bool,
    leader: Option<String>,
}

struct Ring {
    servers: BTreeMap<String, Server>,
    /// The messages on their way, by (sender, recipient). A link keeps its order.
    links: BTreeMap<(String, String), VecDeque<Message>>,
    rng: Rng,
}

/// The second run begins a later phase.
fn probes(run: usize, story: &mut Story) -> Outcome {
    let mut ring = Ring::new(3, run, story);
    ring.start(story)?;
    if run == 0 {
        return Ok(());
    }
    let server = ring.server("n3");
    (server.k, server.module.k) = (1, 1);
    ring.probe("n3", "enters phase 1", story, ElectionModule::send_probes)
}

fn elect(size: usize, mut retries: usize, run: usize, story: &mut Story) -> Outcome {
    let mut ring = Ring::new(size, run, story);
    // These repeat their probes after the end, when each server has won or lost.
    let mut late: Vec<_> = ring.servers.keys().filter(|_| retries > 0).cloned().collect();
    ring.start(story)?;
    while let Some((from, to)) = ring.rng.choice(ring.links.keys()).cloned() {
        if retries > 0 && ring.rng.u8(..6) == 0 {
            retries -= 1;
            ring.probe(&from, "repeats its probes", story, ElectionModule::send_probes)?;
        }
        ring.deliver(from, to, story)?;
        while ring.links.is_empty()
            && let Some(id) = late.pop()
        {
            ring.probe(&id, "repeats its probes late", story, ElectionModule::send_probes)?;
        }
    }
    let highest = ring.servers.keys().next_back();
    match ring.servers.iter().find(|(_, server)| server.leader.as_ref() != highest) {
        Some((id, server)) => {
            let message = format!(
                "No message is left, and {id} has the leader {:?}. The winner must announce itself, and return its id.",
                server.leader
            );
            broken("all servers learn that the highest id leads", message)
        }
        None => Ok(()),
    }
}

/// One candidate has repeated its probes, and gets the replies in any order.
fn replies(run: usize, story: &mut Story) -> Outcome {
    let mut ring = Ring::new(8, run, story);
    ring.probe("n8", "starts", story, |module, cm| drop(module.start_election(cm)))?;
    story.push("Repeated probes are answered again, so a reply may come twice, or late.".into());
    while let phase @ 0..3 = ring.server("n8").k {
        let (k, direction) = (ring.rng.u32(..=phase), Direction::BOTH[ring.rng.usize(..2)]);
        let reply = ring.server("n8").module.construct_reply_message("n8", k, direction);
        ring.receive("n8".into(), &reply, story)?;
    }
    Ok(())
}

fn large_phase(run: usize, story: &mut Story) -> Outcome {
    let mut ring = Ring::new(3, run, story);
    let module = &ring.server("n3").module;
    let probe = module.construct_election_message("n3", LARGE_PHASES[run], 1, Direction::Right);
    ring.receive("n1".into(), &probe, story)
}

impl Ring {
    fn new(size: usize, run: usize, story: &mut Story) -> Ring {
        let mut rng = Rng::with_seed(run as u64);
        let members: Vec<String> = (1..=size).map(|n| format!("n{n}")).collect();
        let mut order = members.clone();
        rng.shuffle(&mut order);
        story.push(format!("The ring is {}, from left to right.", order.join(" ")));
        let at = |i: usize| RingNeighbor { server_id: order[i % size].clone() };
        let server = |i: usize| {
            let (server_id, members) = (order[i].clone(), members.clone());
            let node =
                RingPosition { server_id, left: at(i + size - 1), right: at(i + 1), members };
            (
                order[i].clone(),
                Server {
                    module: ElectionModule::new(node),
                    k: 0,
                    replies: Vec::new(),
                    forgettable: 0,
                    has_old_reply: false,
                    leader: None,
                },
            )
        };
        Ring { servers: (0..size).map(server).collect(), links: BTreeMap::new(), rng }
    }

    fn start(&mut self, story: &mut Story) -> Outcome {
        let ids: Vec<String> = self.servers.keys().cloned().collect();
        let start = |module: &mut ElectionModule, cm: &Recorder| drop(module.start_election(cm));
        ids.iter().try_for_each(|id| self.probe(id, "starts", story, start))
    }

    /// Lets a server send the probes of its phase.
    fn probe(
        &mut self,
        id: &str,
        verb: &str,
        story: &mut Story,
        act: fn(&mut ElectionModule, &Recorder),
    ) -> Outcome {
        let cm = Recorder::default();
        story.push(format!("{id} {verb}."));
        act(&mut self.server(id).module, &cm);
        let sent = self.post(id, &cm, story)?;
        let server = self.server(id);
        server.forgettable = server.replies.len();
        let rule = format!("{id} must send a probe with k={} and d=1 to each neighbour.", server.k);
        expect(&sent, &server.probes(), "a candidate probes in both directions", rule)
    }

    fn deliver(&mut self, from: String, to: String, story: &mut Story) -> Outcome {
        let link = (from, to.clone());
        let msg =
            self.links.get_mut(&link).and_then(VecDeque::pop_front).expect("no link is empty");
        self.links.retain(|_, queue| !queue.is_empty());
        self.receive(to, &msg, story)
    }

    fn receive(&mut self, to: String, msg: &Message, story: &mut Story) -> Outcome {
        let (message, cm) = (parse(msg)?, Recorder::default());
        story.push(format!("{to} gets {}.", describe(&message)));
        let leader = self.server(&to).module.handle_message(msg, &cm).ok().flatten();
        let sent = self.post(&to, &cm, story)?;
        let server = self.server(&to);
        let has_won = matches!(&message, Probe { id, .. } if *id == to);
        // Both probes of the winner come back. It may announce itself for either, or for both.
        if has_won && sent.is_empty() && leader.as_ref().is_none_or(|id| *id == to) {
            server.leader = leader.or(server.leader.take());
            return Ok(());
        }
        if !matches!(message, Leader { .. }) && leader != has_won.then(|| to.clone()) {
            let message = format!(
                "{to} returned {leader:?}. It has won if, and only if, its own probe comes back."
            );
            return broken("only the highest id is elected", message);
        }
        server.leader = leader.or(server.leader.take());
        match message {
            Probe { id, k, d, direction } => server.check_probe(id, k, d, direction, &sent),
            Reply { id, k, direction } => server.check_reply(id, k, direction, &sent),
            Leader { .. } => Ok(()),
        }
    }

    /// Puts what a server has sent on the links, and into the last sentence of the story.
    fn post(&mut self, from: &str, cm: &Recorder, story: &mut Story) -> Result<Sent, Broken> {
        let mut sent = Sent::new();
        for (to, msg) in cm.sent.take() {
            sent.push((to.clone(), parse(&msg)?));
            self.links.entry((from.to_string(), to)).or_default().push_back(msg);
        }
        let parts: Vec<_> =
            sent.iter().map(|(to, message)| format!("{} to {to}", describe(message))).collect();
        let what = if parts.is_empty() { "nothing".to_string() } else { parts.join(", and ") };
        story.last_mut().expect("the step was told").extend([" It sends ", &what, "."]);
        Ok(sent)
    }

    fn server(&mut self, id: &str) -> &mut Server {
        self.servers.get_mut(id).expect("only messages to neighbours pass the checks")
    }
}

impl Server {
    fn toward(&self, direction: Direction, message: ElectionMessage) -> (String, ElectionMessage) {
        (self.module.node.neighbor(direction).to_string(), message)
    }

    fn probes(&self) -> [(String, ElectionMessage); 2] {
        let (id, k) = (&self.module.node.server_id, self.k);
        Direction::BOTH
            .map(|direction| self.toward(direction, Probe { id: id.clone(), k, d: 1, direction }))
    }

    fn check_probe(
        &self,
        id: String,
        k: u32,
        d: u32,
        direction: Direction,
        sent: &Sent,
    ) -> Outcome {
        const HOPS: &str = "a probe of phase k travels 2^k hops";
        let (me, hops) = (&self.module.node.server_id, 2_u32.saturating_pow(k));
        if id < *me {
            let rule = format!("{me} did not swallow the probe of the lower id {id}.");
            expect(sent, &[], "a higher id ends a candidacy", rule)
        } else if id == *me {
            let rule =
                format!("The probe of {me} has passed all servers, so {me} must announce itself.");
            expect(
                sent,
                &[self.toward(Direction::Right, Leader { id })],
                "the winner tells the others",
                rule,
            )
        } else if d < hops {
            let rule = format!(
                "The probe has made {d} of its {hops} hops. {me} must pass it on, in the same direction and with d={}.",
                d + 1
            );
            expect(
                sent,
                &[self.toward(direction, Probe { id, k, d: d + 1, direction })],
                HOPS,
                rule,
            )
        } else {
            let rule = if matches!(sent[..], [(_, Probe { .. })]) {
                format!("The probe goes too far: hop {d} was its last, so {me} must reply.")
            } else {
                format!(
                    "Hop {d} was the probe's last. {me} must send a reply of phase {k} back the way it came."
                )
            };
            let direction = direction.opposite();
            expect(sent, &[self.toward(direction, Reply { id, k, direction })], HOPS, rule)
        }
    }

    fn check_reply(&mut self, id: String, k: u32, direction: Direction, sent: &Sent) -> Outcome {
        const PHASES: &str = "a phase ends with a reply from each side";
        let me = self.module.node.server_id.clone();
        if id != me {
            let rule = format!("The reply is for {id}. {me} must pass it on unchanged.");
            return expect(
                sent,
                &[self.toward(direction, Reply { id, k, direction })],
                "a reply reaches its candidate",
                rule,
            );
        }
        if k == self.k {
            self.replies.push(direction);
        } else {
            self.has_old_reply = true;
        }
        let has_both =
            |replies: &[Direction]| Direction::BOTH.iter().all(|it| replies.contains(it));
        if !has_both(&self.replies) {
            let cause = match self.replies.len() {
                2.. => "after two replies from the same side",
                _ if self.has_old_reply => "because it counted a reply of an earlier phase",
                _ => "after only one reply of this phase",
            };
            let rule = format!("{me} went on {cause}. A higher id may be on its other side.");
            return expect(sent, &[], PHASES, rule);
        }
        if sent.is_empty() && !has_both(&self.replies[self.forgettable..]) {
            return Ok(());
        }
        (self.k, self.replies, self.forgettable) = (self.k + 1, Vec::new(), 0);
        self.has_old_reply = false;
        let rule = format!(
            "{me} has a reply from each side, and must send its probes of phase {}. Does each phase begin without replies?",
            self.k
        );
        expect(sent, &self.probes(), PHASES, rule)
    }
}

/// The order of sending does not matter.
fn expect(
    sent: &Sent,
    expected: &[(String, ElectionMessage)],
    property: &'static str,
    rule: String,
) -> Outcome {
    let is_right = sent.len() == expected.len() && expected.iter().all(|one| sent.contains(one));
    if is_right { Ok(()) } else { broken(property, rule) }
}

fn parse(msg: &Message) -> Result<ElectionMessage, Broken> {
    let parsed = ElectionModule::parse_message(msg).map(|(_, message)| message);
    parsed.map_err(|error| Broken {
        property: "messages are well formed",
        message: error.to_string(),
    })
}

fn describe(message: &ElectionMessage) -> String {
    match message {
        Probe { id, k, d, direction } => format!("Probe({id} k={k} d={d} {direction:?})"),
        Reply { id, k, direction } => format!("Reply({id} k={k} {direction:?})"),
        Leader { id } => format!("Leader({id})"),
    }
}
