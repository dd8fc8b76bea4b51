//! Bare Raft servers. Messages may take any time, and are lost when their sender or receiver crashes. A crashed server restarts at once,
//! with what its disk has synced.

mod rules;
mod server;

use std::time::{Duration, Instant};

use roundtable::network::transport::Outbox;
use roundtable::protocol::content::raft::{AppendEntries, RequestVote};
use roundtable::server::Step;
use roundtable::server::consensus::raft::RaftNode;

use crate::moves::{Host, Kind, Move, Wires, id};
use crate::search::{Record, Simulation};
use roundtable::protocol::{Envelope, Message, PeerMessage};
pub(crate) use rules::OWN_TERM_RULE;
use rules::{Ballot, Rules};
use server::Server;

/// Longer than an election timeout.
const SILENCE: Duration = Duration::from_secs(1);
/// The interval of ticks.
const TICK: Duration = Duration::from_millis(100);
/// The length of a message that leaves no space for another entry in its request, in bytes.
const LONG: usize = 256 * 1024;
/// At the end, the leader must commit within this many exchanges with each follower.
const EXCHANGES_MAX: usize = 12;

/// The servers, and what is known about their past.
pub(crate) struct Rafts {
    servers: Vec<Server>,
    rules: Rules,
    wires: Wires,
    now: Instant,
    record: Record,
}

impl Rafts {
    /// Lets `host` act and its disk sync, and checks the result. Returns what it sent.
    fn step(
        &mut self,
        host: Host,
        act: impl FnOnce(&mut RaftNode, &Step),
    ) -> Vec<(Host, Envelope)> {
        let outbox = Outbox::new();
        let committed = self.servers[host].node.committed();
        self.servers[host].step(self.now, &outbox, act);
        self.rules.check_leader(host, committed, &self.servers, &mut self.record);
        self.wires.send(host, &outbox, self.servers.len())
    }

    fn deliver(&mut self, from: Host, to: Host) {
        for msg in self.wires.take(from, to) {
            let ballot = Ballot::of(from, &msg, &self.servers[to]);
            let log = self.servers[to].terms();
            let content = PeerMessage::of_log(&msg).expect("servers send what can be read").content;
            let sent = self.step(to, |node, step| {
                node.handle_message(&id(from), content, step).expect("servers send what is valid");
            });
            let server = &mut self.servers[to];
            if msg.type_name() == "APPEND_ENTRIES"
                && matches!(msg.content.parse(), Ok(AppendEntries::Request { .. }))
            {
                server.hears_leader = true;
            }
            if server.terms() != log && !server.leads() {
                self.record.tell(format!("{} gets entries from {}: {server}", id(to), id(from)));
            }
            let mut answers = sent.iter().filter(|it| it.1.type_name() == "REQUEST_VOTE");
            let answer = answers.find_map(|(_, msg)| msg.content.parse().ok());
            if let (Some(ballot), Some(RequestVote::Answer { vote_granted, .. })) = (ballot, answer)
            {
                self.rules.check_vote(to, server, &ballot, vote_granted, &mut self.record);
                if vote_granted && !ballot.is_pre_vote {
                    server.voted_at = Some(self.now);
                }
            }
        }
    }

    fn exchange(&mut self, host: Host, other: Host) {
        self.deliver(host, other);
        self.deliver(other, host);
    }

    /// Nobody has heard a leader for a while. If `host` leads, it steps down for that reason.
    fn fall_silent(&mut self, host: Host) {
        self.now += SILENCE;
        self.servers.iter_mut().for_each(|server| server.hears_leader = false);
        if !self.servers[host].leads() {
            return;
        }
        for _ in 0..SILENCE.as_millis() / TICK.as_millis() {
            if self.servers[host].leads() {
                self.now += TICK;
                self.step(host, RaftNode::tick);
            }
        }
        self.record.tell(format!("{} hears no majority, and steps down", id(host)));
    }

    /// The election timers run.
    fn pass_second(&mut self) {
        for _ in 0..SILENCE.as_millis() / TICK.as_millis() {
            self.now += TICK;
            for host in 0..self.servers.len() {
                let sent = self.step(host, RaftNode::tick);
                if !sent.iter().any(|(_, msg)| msg.type_name() == "REQUEST_VOTE") {
                    continue;
                }
                self.record.tell(format!("the timer of {} expires, and it campaigns", id(host)));
                let since_vote = self.servers[host].voted_at.map(|at| self.now - at);
                if let Some(time) = since_vote.filter(|time| *time < SILENCE) {
                    let what = format!("{} campaigned only {time:?} after its vote", id(host));
                    self.record.mistake("a vote restarts the election timer", what);
                }
            }
        }
    }

    fn campaign(&mut self, host: Host) {
        self.fall_silent(host);
        self.record.tell(format!("{} campaigns: {}", id(host), self.servers[host]));
        self.step(host, RaftNode::campaign);
    }

    /// The servers from `first` on that make a bare majority with `host`.
    fn voters(&self, host: Host, first: Host) -> Vec<Host> {
        let count = self.servers.len();
        let all = (first..first + count).map(|other| other % count);
        all.filter(|other| *other != host).take(count / 2).collect()
    }

    /// `host` campaigns among `voters`. It tries again if it has only learned that its term was old.
    fn elect(&mut self, host: Host, voters: &[Host]) {
        for _ in 0..2 {
            let term = self.servers[host].node.current_term();
            self.campaign(host);
            // The pre-vote, then the vote.
            for voter in voters.iter().chain(voters) {
                if !self.servers[host].leads() {
                    self.exchange(host, *voter);
                }
            }
            if self.servers[host].leads() || self.servers[host].node.current_term() == term {
                return;
            }
        }
    }

    fn write(&mut self, host: Host, bytes: usize) {
        if self.servers[host].leads() {
            let chat = Message::chat("alice", "x".repeat(bytes));
            let index = self.servers[host].node.last() + 1;
            self.record.tell(format!("{} appends a message as entry {index}", id(host)));
            self.step(host, |node, step| _ = node.propose(chat, step));
        }
    }

    fn crash(&mut self, host: Host) {
        self.servers[host].restart();
        for other in (0..self.servers.len()).filter(|other| *other != host) {
            self.wires.take(host, other);
            self.wires.take(other, host);
            self.servers[other].node.link_up(&id(host));
        }
    }
}

impl Simulation for Rafts {
    fn new(count: usize, now: Instant) -> Self {
        let servers = (0..count).map(|host| Server::new(host, count, now)).collect();
        let (rules, wires, record) = Default::default();
        Self { servers, rules, wires, now, record }
    }

    fn play(&mut self, Move { kind, host, other }: Move) {
        match kind {
            Kind::Campaign => self.campaign(host),
            Kind::Elect => self.elect(host, &self.voters(host, other)),
            Kind::Ask => self.exchange(host, other),
            Kind::AskTwice => {
                self.wires.repeat(host, other);
                self.exchange(host, other);
            }
            Kind::Write => self.write(host, 1),
            Kind::WriteLong => self.write(host, LONG),
            Kind::Stall => {
                self.servers[host].is_stalled = true;
                self.record.tell(format!("the disk of {} hangs", id(host)));
            }
            Kind::Crash => {
                self.crash(host);
                self.record.tell(format!(
                    "{} crashes and restarts: {}",
                    id(host),
                    self.servers[host]
                ));
            }
            Kind::Wait => self.pass_second(),
        }
    }

    /// The server with the best log must win with a bare majority, and commit a message.
    fn finish(&mut self) {
        let hosts = 0..self.servers.len();
        hosts.clone().for_each(|host| self.crash(host));
        let Some(best) = hosts.max_by_key(|host| self.servers[*host].log_end()) else { return };
        let voters = self.voters(best, 0);
        self.record.tell("all servers restart, and only a bare majority has a network".into());
        // Each voter may have a higher term to tell.
        for _ in &voters {
            if !self.servers[best].leads() {
                self.elect(best, &voters);
            }
        }
        if !self.servers[best].leads() {
            let what = format!("{} has the best log and a majority, but is not elected", id(best));
            return self.record.harm("a leader is elected", what);
        }
        self.write(best, 1);
        let last = self.servers[best].node.last();
        for _ in 0..EXCHANGES_MAX {
            voters.iter().for_each(|voter| self.exchange(best, *voter));
            if self.servers[best].node.committed() == last {
                return;
            }
        }
        let what = format!("{} does not commit entry {last}, although a majority has it", id(best));
        self.record.harm("a majority is enough", what);
    }

    fn actors(&self, kind: Kind) -> Vec<Host> {
        let leaders = (0..self.servers.len()).filter(|host| self.servers[*host].leads());
        match kind {
            Kind::Ask | Kind::AskTwice => {
                self.wires.busy().into_iter().map(|(from, _)| from).collect()
            }
            Kind::Write | Kind::Stall | Kind::Crash => leaders.collect(),
            _ => Vec::new(),
        }
    }

    fn record(&mut self) -> &mut Record {
        &mut self.record
    }
}
