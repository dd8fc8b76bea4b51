//! The moves of a small simulation, and the links between its servers.
//!
//! A run is a list of moves, written as `c1.a12.x1`: a letter, and one or two servers. A move that is not possible does nothing, so any
//! part of a run is a run again.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use roundtable::domain::NodeId;
use roundtable::network::transport::Outbox;
use roundtable::protocol::Envelope;

/// A server, from 0.
pub(crate) type Host = usize;

/// The id of `host`.
pub(crate) fn id(host: Host) -> NodeId {
    format!("n{}", host + 1).parse().expect("it is one")
}

/// What happens in a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The server misses a leader, and begins an election.
    Campaign,
    /// The same, and it exchanges votes with a bare majority that begins at the other server.
    Elect,
    /// The other server receives what this one has sent, and then this one the answers.
    Ask,
    /// The same, but each message of this server arrives twice.
    AskTwice,
    /// A leader appends a message.
    Write,
    /// A leader appends a message that fills a request.
    WriteLong,
    /// The server's disk stops writing, until the server crashes.
    Stall,
    /// The server crashes.
    Crash,
    /// A second passes. In the Bully, all messages arrive meanwhile.
    Wait,
}

/// Each kind, its letter, and how many servers it names.
const LETTERS: [(Kind, char, usize); 9] = [
    (Kind::Campaign, 'c', 1),
    (Kind::Elect, 'e', 2),
    (Kind::Ask, 'a', 2),
    (Kind::AskTwice, 'r', 2),
    (Kind::Write, 'w', 1),
    (Kind::WriteLong, 'l', 1),
    (Kind::Stall, 's', 1),
    (Kind::Crash, 'x', 1),
    (Kind::Wait, 't', 0),
];

/// A step of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Move {
    pub(crate) kind: Kind,
    pub(crate) host: Host,
    pub(crate) other: Host,
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (_, letter, count) = LETTERS.iter().find(|it| it.0 == self.kind).ok_or(fmt::Error)?;
        write!(f, "{letter}")?;
        [self.host, self.other][..*count].iter().try_for_each(|host| write!(f, "{}", host + 1))
    }
}

/// A run as text.
pub(crate) fn write(moves: &[Move]) -> String {
    let words: Vec<String> = moves.iter().map(Move::to_string).collect();
    if words.is_empty() { "none".into() } else { words.join(".") }
}

/// Reads a run among this many `servers`.
pub(crate) fn read(text: &str, servers: usize) -> Result<Vec<Move>, String> {
    let host =
        |digit: char| (digit.to_digit(10)? as usize).checked_sub(1).filter(|it| *it < servers);
    let read_one = |word: &str| {
        let mut chars = word.chars();
        let letter = chars.next()?;
        let &(kind, _, count) = LETTERS.iter().find(|it| it.1 == letter)?;
        let hosts: Vec<Host> = chars.map(host).collect::<Option<_>>()?;
        let (host, other) = (hosts.first().copied(), hosts.get(1).copied());
        let is_valid = hosts.len() == count && (other.is_none() || host != other);
        is_valid.then(|| Move { kind, host: host.unwrap_or(0), other: other.unwrap_or(0) })
    };
    let words = text.split('.').filter(|_| text != "none");
    words.map(|word| read_one(word).ok_or(format!("{word:?} is no move of this stage"))).collect()
}

/// The messages on their way. Each link keeps their order.
#[derive(Debug, Default)]
pub(crate) struct Wires(BTreeMap<(Host, Host), VecDeque<Envelope>>);

impl Wires {
    /// Sends what `from` has put into `outbox`, and returns it.
    pub(crate) fn send(
        &mut self,
        from: Host,
        outbox: &Outbox,
        servers: usize,
    ) -> Vec<(Host, Envelope)> {
        let mut sent = Vec::new();
        for (to, msg) in outbox.take_to_nodes() {
            let is_meant = |host: &Host| to.as_ref().map_or(*host != from, |to| *to == id(*host));
            for host in (0..servers).filter(is_meant) {
                self.0.entry((from, host)).or_default().push_back(msg.clone());
                sent.push((host, msg.clone()));
            }
        }
        sent
    }

    /// Takes all messages of one link.
    pub(crate) fn take(&mut self, from: Host, to: Host) -> VecDeque<Envelope> {
        self.0.remove(&(from, to)).unwrap_or_default()
    }

    /// Sends the messages of one link once more.
    pub(crate) fn repeat(&mut self, from: Host, to: Host) {
        if let Some(link) = self.0.get_mut(&(from, to)) {
            link.extend(link.clone());
        }
    }

    /// The links that have messages.
    pub(crate) fn busy(&self) -> Vec<(Host, Host)> {
        self.0.keys().copied().collect()
    }
}
