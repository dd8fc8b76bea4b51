//! Bare Bully elections under the paper's assumptions: no message is lost, and each arrives before a timeout ends. Servers crash for
//! good, and nobody is told.

use std::time::{Duration, Instant};

use roundtable::domain::{Incarnation, NodeId, ServerState};
use roundtable::network::transport::Outbox;
use roundtable::protocol::{Message, PeerMessage};
use roundtable::server::election::bully::{BullyMessage, Stage};
use roundtable::server::election::{BullyElection, Election, ElectionTiming};

use crate::moves::{Host, Kind, Move, Wires, id};
use crate::search::{Record, Simulation};

/// The interval of ticks.
const TICK: Duration = Duration::from_millis(100);
/// Within this many seconds all servers must follow the highest live id.
const SECONDS_MAX: u32 = 20;
/// After this many rounds of deliveries without a tick, the servers never stop sending.
const ROUNDS_MAX: u32 = 30;

/// What makes a server act.
#[derive(Clone, Copy)]
enum Cause<'a> {
    Start,
    Tick,
    Message(Host, &'a Message<PeerMessage>),
}

/// The servers; `None` for a dead one.
pub(crate) struct Bullies {
    servers: Vec<Option<BullyElection>>,
    /// For each server, a higher id that has answered since it last asked.
    answered: Vec<Option<Host>>,
    /// When each server last asked.
    asked_at: Vec<Instant>,
    wires: Wires,
    now: Instant,
    record: Record,
}

/// What a step has done against the rules for rounds. `answer` is the round of an ELECTION_OK for which the server was waiting.
fn breach_of_rounds(
    server: &BullyElection,
    (stage_before, round_before): (Option<Stage>, u64),
    answer: Option<u64>,
    has_won: bool,
) -> Option<&'static str> {
    let is_waiting = |stage| matches!(stage, Some(Stage::Waiting(_)));
    match answer {
        Some(round) if round < round_before && is_waiting(server.stage()) => {
            Some("counted an answer of an earlier round")
        }
        Some(round) if round > server.counter() => {
            Some("did not adopt the later round of an answer")
        }
        _ if has_won && is_waiting(stage_before) => {
            Some("took the lead instead of starting a new round")
        }
        _ => None,
    }
}

impl Bullies {
    fn live(&self) -> impl DoubleEndedIterator<Item = (Host, &BullyElection)> {
        self.servers.iter().enumerate().filter_map(|(host, it)| Some((host, it.as_ref()?)))
    }

    /// Lets `host` act, and checks what it does.
    fn step(&mut self, host: Host, cause: Cause) {
        let (count, outbox, name) = (self.servers.len(), Outbox::new(), id(host));
        let Some(server) = &mut self.servers[host] else { return };
        let (term, round) = (server.term().cloned(), server.counter());
        let (stage, mut asked_by, mut answer) = (server.stage(), None, None);
        match cause {
            Cause::Start => {
                self.record.tell(format!("{name} misses a leader, and begins an election"));
                server.start_election(self.now, &outbox);
            }
            Cause::Tick => server.tick(self.now, &outbox),
            Cause::Message(from, msg) => {
                self.record.tell(format!("{name} receives {} from {}", msg.type_name(), id(from)));
                match BullyElection::parse_message(msg) {
                    Some(BullyMessage::Question(it)) if from < host => asked_by = Some((from, it)),
                    Some(BullyMessage::Ok(ok)) => {
                        answer =
                            Some(ok.counter).filter(|_| matches!(stage, Some(Stage::Asking(_))));
                        if ok.counter >= round {
                            self.answered[host] = Some(from);
                        }
                    }
                    _ => {}
                }
                server.handle_message(msg, self.now, &outbox);
            }
        }
        let has_won = server.term() != term.as_ref() && server.leader() == Some(name.clone());
        let campaigns = has_won || server.stage().is_some();
        let wrong = breach_of_rounds(server, (stage, round), answer, has_won);
        let is_idle = matches!(cause, Cause::Start) && host + 1 == count && !has_won;
        let wrong = wrong.or(is_idle.then_some("has no higher id, and did not lead at once"));
        if let Some(wrong) = wrong {
            self.record
                .mistake("a candidate takes the next step of its round", format!("{name} {wrong}"));
        }
        let sent = self.wires.send(host, &outbox, count);
        let to = |type_name: &str| -> Vec<Host> {
            let gets = |host: &Host| {
                sent.iter().any(|(to, msg)| to == host && msg.type_name() == type_name)
            };
            (0..count).filter(gets).collect()
        };
        if let Some((from, question)) = asked_by {
            if !to("ELECTION_OK").contains(&from) {
                let what = format!("{name} did not answer the ELECTION of {}", id(from));
                self.record.mistake("a higher id answers", what);
            } else if question.counter > round && !campaigns {
                let what = format!("{name} answered {}, but did not campaign itself", id(from));
                self.record.mistake("a higher id takes over", what);
            }
        }
        self.check_questions(host, cause, &to("ELECTION"));
        if has_won {
            self.check_winner(host, cause, &to("COORDINATOR"));
        }
    }

    /// `host` has sent ELECTION to the servers `asked`.
    fn check_questions(&mut self, host: Host, cause: Cause, asked: &[Host]) {
        if asked.is_empty() {
            return;
        }
        (self.answered[host], self.asked_at[host]) = (None, self.now);
        let late = if matches!(cause, Cause::Tick) { "has waited in vain, and " } else { "" };
        let name = id(host);
        self.record.tell(format!("{name} {late}sends ELECTION to {}", names(asked)));
        if !asked.iter().copied().eq(host + 1..self.servers.len()) {
            let what = format!("{name} asked {}, not exactly the higher ids", names(asked));
            self.record.mistake("a candidate asks all higher ids", what);
        }
    }

    /// `host` has just won, and has sent COORDINATOR to the servers `told`.
    fn check_winner(&mut self, host: Host, cause: Cause, told: &[Host]) {
        let (name, count) = (id(host), self.servers.len());
        self.record.tell(format!("{name} leads, and sends COORDINATOR to {}", names(told)));
        let has_waited = matches!(cause, Cause::Tick) && self.now > self.asked_at[host] + TICK;
        if let Some(higher) = self.answered[host].take() {
            let what = format!("{name} took the lead although {} had answered", id(higher));
            self.record.mistake("a candidate that is answered gives way", what);
        } else if host + 1 < count && !has_waited {
            let what = format!("{name} took the lead without waiting for answers");
            self.record.mistake("a candidate waits for answers", what);
        } else if let Some(lower) = (0..host).find(|lower| !told.contains(lower)) {
            let what = format!("{name} did not announce itself to {}", id(lower));
            self.record.mistake("the winner tells all", what);
        }
        let higher = self.live().map(|(other, _)| other).rfind(|other| *other > host);
        if let Some(higher) = higher {
            let what = format!("{name} leads while {} is alive", id(higher));
            self.record.harm("only the highest live id wins", what);
        }
    }

    fn deliver(&mut self, from: Host, to: Host) {
        for msg in self.wires.take(from, to) {
            let msg = PeerMessage::of_ring(&msg).expect("servers send what can be read");
            self.step(to, Cause::Message(from, &msg));
        }
    }

    fn deliver_all(&mut self) {
        for _ in 0..ROUNDS_MAX {
            let busy = self.wires.busy();
            if busy.is_empty() {
                return;
            }
            busy.into_iter().for_each(|(from, to)| self.deliver(from, to));
        }
        self.record.harm("an election ends", "the servers never stop sending messages".into());
        self.servers.fill_with(|| None);
    }

    fn pass_second(&mut self) {
        for _ in 0..1000 / TICK.as_millis() {
            self.deliver_all();
            self.now += TICK;
            (0..self.servers.len()).for_each(|host| self.step(host, Cause::Tick));
        }
        self.deliver_all();
    }

    /// A live server that does not follow the highest live id, and that id.
    fn astray(&self) -> Option<(Host, NodeId)> {
        let highest = id(self.live().next_back()?.0);
        let follows =
            |it: &BullyElection| it.stage().is_none() && it.leader() == Some(highest.clone());
        let (host, _) = self.live().find(|(_, server)| !follows(server))?;
        Some((host, highest))
    }
}

impl Simulation for Bullies {
    fn new(count: usize, now: Instant) -> Self {
        let ids: Vec<NodeId> = (0..count).map(id).collect();
        let start = |id: &NodeId| {
            let (incarnation, timing) = (Incarnation::new(id, 1, 0), ElectionTiming::default());
            let address = format!("{id}:7000").parse().expect("it is one");
            let mut server = BullyElection::new(id.clone(), incarnation, address, timing);
            server.members_changed(&ids, now, &Outbox::new());
            Some(server)
        };
        let (servers, answered) = (ids.iter().map(start).collect(), vec![None; count]);
        let asked_at = vec![now; count];
        Self {
            servers,
            answered,
            asked_at,
            wires: Wires::default(),
            now,
            record: Record::default(),
        }
    }

    fn play(&mut self, Move { kind, host, other }: Move) {
        match kind {
            Kind::Campaign => self.step(host, Cause::Start),
            Kind::Ask => {
                self.deliver(host, other);
                self.deliver(other, host);
            }
            Kind::Crash if self.live().count() > 1 && self.servers[host].is_some() => {
                self.servers[host] = None;
                self.record.tell(format!("{} crashes", id(host)));
            }
            Kind::Wait => self.pass_second(),
            _ => {}
        }
    }

    fn finish(&mut self) {
        for _ in 0..SECONDS_MAX {
            self.deliver_all();
            if self.astray().is_none() {
                return;
            }
            // Only the lowest id notices that there is no live leader. The others must learn it from the election.
            let is_live = |leader: NodeId| self.live().any(|(host, _)| id(host) == leader);
            let lowest = self.live().next().filter(|(_, server)| {
                server.state() != ServerState::ElectionInProgress
                    && !server.leader().is_some_and(is_live)
            });
            if let Some((host, _)) = lowest {
                self.step(host, Cause::Start);
            }
            self.pass_second();
        }
        let Some((host, highest)) = self.astray() else { return };
        let is_overdue =
            |stage| matches!(stage, Stage::Asking(at) | Stage::Waiting(at) if at < self.now);
        let stuck = self
            .live()
            .find_map(|(host, it)| Some((host, it.stage().filter(|it| is_overdue(*it))?)));
        if let Some((host, stage)) = stuck {
            let awaited =
                if matches!(stage, Stage::Asking(_)) { "an answer" } else { "COORDINATOR" };
            let what =
                format!("{} waits for {awaited} for ever, although its time is over", id(host));
            self.record.mistake("every wait has an end", what);
        }
        let what = format!("after {SECONDS_MAX} s {} still does not follow {highest}", id(host));
        self.record.harm("all follow the highest live id", what);
    }

    fn actors(&self, kind: Kind) -> Vec<Host> {
        let senders = self.wires.busy().into_iter().map(|(from, _)| from);
        senders.filter(|_| kind == Kind::Ask).collect()
    }

    fn record(&mut self) -> &mut Record {
        &mut self.record
    }
}

fn names(hosts: &[Host]) -> String {
    let names: Vec<String> = hosts.iter().map(|host| id(*host).to_string()).collect();
    if names.is_empty() { "nobody".into() } else { names.join(", ") }
}
