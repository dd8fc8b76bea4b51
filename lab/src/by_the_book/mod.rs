//! A naive sequencer.
//!
//! ```text
//!   n1 ── CHAT ──▶ n3, the leader         seq = ++last_seq, write to the log, display
//!   n1, n2 ◀── SEQ_CHAT 42 ── n3          42 is next: display. 43 is not: keep it until 42 is here
//!   n2 ── CATCHUP_REQ 40 ──▶ n3           send everything after 40
//!   n2 ── ELECTION ──▶ n3                 no ELECTION_OK in time: n2 leads, and says COORDINATOR
//! ```
//!
//! It runs only here. It keeps its promise as long as nothing fails: all servers display the same messages in the same
//! order. Each script in `lab/tests/scripts/by_the_book` breaks it in one way, and names the rule of the
//! [replicated log](roundtable::server::consensus::raft) that prevents this. Together the rules turn the sequencer
//! into a consensus protocol.
//!
//! | script | what goes wrong | what prevents it |
//! |---|---|---|
//! | `a_leader_dies_before_it_broadcasts` | a displayed message is lost | commitment by a majority |
//! | `two_sides_of_a_partition` | two leaders, two orders | a majority of votes |
//! | `two_leaders_in_one_term` | a server hears two leaders of one term | one vote in each term |
//! | `the_highest_id_lacks_a_message` | a displayed message is replaced | no vote for a candidate whose log is behind |
//! | `a_gap_is_never_filled` | a server stops displaying | log matching |
//! | `a_former_leader_keeps_its_own` | two servers differ for good | conflicting entries are removed |
//! | `a_repeated_request` | a message is displayed twice | duplicates are recognised |
//! | `a_restart_forgets_the_term` | a term has two leaders | the term is on disk before it is used |
//!
//! `docs/learn/sequencer.md` states its five rules.

use std::collections::BTreeMap;
use std::fmt;

#[cfg(test)]
mod play;

/// How often the leader sends a heartbeat.
pub const HEARTBEAT_INTERVAL_MS: u64 = 800;
/// How long the leader may be silent before a follower starts an election.
pub const LEADER_TIMEOUT_MS: u64 = 2500;
/// How long a candidate waits for ELECTION_OK, and then for COORDINATOR.
pub const ELECTION_TIMEOUT_MS: u64 = 1000;

/// A server's id; the highest one wins elections.
pub type Id = u32;

/// What servers send to each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// The leader is alive.
    Heartbeat(u64),
    /// Asks whether a higher id is alive.
    Election,
    /// The answer of a higher id: it is alive.
    ElectionOk,
    /// The sender leads in this term.
    Coordinator(u64),
    /// A client's message, to the leader.
    Chat(String),
    /// A message with its number.
    SeqChat(Entry),
    /// Requests all messages after this number.
    CatchupReq(u64),
}

/// A message with its number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its sequence number, from 1.
    pub seq_no: u64,
    /// The term of the leader that sends it.
    pub term: u64,
    /// The text of the message.
    pub text: String,
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Heartbeat(term) => write!(f, "HEARTBEAT term={term}"),
            Self::Election => write!(f, "ELECTION"),
            Self::ElectionOk => write!(f, "ELECTION_OK"),
            Self::Coordinator(term) => write!(f, "COORDINATOR term={term}"),
            Self::Chat(text) => write!(f, "CHAT {text}"),
            Self::SeqChat(Entry { seq_no, term, text }) => {
                write!(f, "SEQ_CHAT {seq_no} {text} term={term}")
            }
            Self::CatchupReq(last_seq) => write!(f, "CATCHUP_REQ {last_seq}"),
        }
    }
}

/// One server.
#[derive(Debug, Default)]
pub struct Node {
    id: Id,
    peers: Vec<Id>,
    term: u64,
    leader_id: Option<Id>,
    /// When the leader was last heard, in milliseconds.
    last_seen_time: u64,
    /// When the leader sends its next heartbeat.
    beat_at: u64,
    /// When an election without an answer ends.
    election_until: Option<u64>,
    /// Whether a higher id has answered.
    is_outranked: bool,
    /// The displayed messages. They survive a crash.
    log: Vec<Entry>,
    /// Messages that arrived before their predecessors.
    buffer: BTreeMap<u64, Entry>,
    /// The messages to send, until [`take_sent`](Self::take_sent).
    sent: Vec<(Id, Message)>,
}

impl Node {
    /// The server `id`, which starts at `now` with the `log` from its disk.
    pub fn new(id: Id, peers: Vec<Id>, log: Vec<Entry>, now: u64) -> Self {
        // Only the log is on disk: the term is only known from the last message.
        let term = log.last().map_or(0, |entry| entry.term);
        Self { id, peers, term, log, last_seen_time: now, ..Self::default() }
    }

    /// The displayed messages, in order.
    pub fn log(&self) -> &[Entry] {
        &self.log
    }

    /// The leader that this server follows, and its term.
    pub fn leader(&self) -> Option<(Id, u64)> {
        self.leader_id.map(|leader| (leader, self.term))
    }

    /// The messages sent since the last call, each with its receiver.
    pub fn take_sent(&mut self) -> Vec<(Id, Message)> {
        std::mem::take(&mut self.sent)
    }

    fn send(&mut self, to: Id, message: Message) {
        self.sent.push((to, message));
    }

    fn broadcast(&mut self, message: &Message) {
        for peer in self.peers.clone() {
            self.send(peer, message.clone());
        }
    }

    fn last_seq(&self) -> u64 {
        self.log.len() as u64
    }

    /// A client of this server sends `text`.
    pub fn chat(&mut self, text: &str) {
        match self.leader_id {
            Some(leader) if leader == self.id => {
                let entry =
                    Entry { seq_no: self.last_seq() + 1, term: self.term, text: text.into() };
                self.log.push(entry.clone());
                self.broadcast(&Message::SeqChat(entry));
            }
            Some(leader) => self.send(leader, Message::Chat(text.into())),
            None => {}
        }
    }

    /// The monitoring interval: heartbeats and timeouts.
    pub fn tick(&mut self, now: u64) {
        if self.leader_id == Some(self.id) {
            if now >= self.beat_at {
                self.beat_at = now + HEARTBEAT_INTERVAL_MS;
                self.broadcast(&Message::Heartbeat(self.term));
            }
        } else if let Some(until) = self.election_until {
            if now >= until && self.is_outranked {
                // The higher id died in the meantime.
                self.start_election(now);
            } else if now >= until {
                self.become_leader(now);
            }
        } else if now - self.last_seen_time > LEADER_TIMEOUT_MS {
            self.start_election(now);
        }
    }

    /// Bully, steps 1 and 3.
    pub fn start_election(&mut self, now: u64) {
        (self.leader_id, self.is_outranked) = (None, false);
        let higher: Vec<Id> = self.peers.iter().copied().filter(|peer| *peer > self.id).collect();
        if higher.is_empty() {
            self.become_leader(now);
            return;
        }
        self.election_until = Some(now + ELECTION_TIMEOUT_MS);
        higher.into_iter().for_each(|peer| self.send(peer, Message::Election));
    }

    fn become_leader(&mut self, now: u64) {
        self.term += 1;
        (self.leader_id, self.election_until) = (Some(self.id), None);
        self.beat_at = now + HEARTBEAT_INTERVAL_MS;
        self.buffer.clear();
        self.broadcast(&Message::Coordinator(self.term));
    }

    /// Handles `message` of `from`.
    pub fn on_receive_message(&mut self, from: Id, message: Message, now: u64) {
        match message {
            Message::Election if from < self.id => {
                self.send(from, Message::ElectionOk);
                if self.election_until.is_none() && self.leader_id != Some(self.id) {
                    self.start_election(now);
                }
            }
            Message::ElectionOk => {
                self.is_outranked = true;
                self.election_until = Some(now + 2 * ELECTION_TIMEOUT_MS);
            }
            // Messages with old terms are ignored.
            Message::Coordinator(term) | Message::Heartbeat(term) if term >= self.term => {
                let is_new = self.leader_id != Some(from);
                (self.term, self.leader_id, self.last_seen_time) = (term, Some(from), now);
                self.election_until = None;
                if is_new {
                    self.send(from, Message::CatchupReq(self.last_seq()));
                }
            }
            Message::Election | Message::Coordinator(_) | Message::Heartbeat(_) => {}
            Message::Chat(text) => self.chat(&text),
            Message::SeqChat(entry) => self.on_seq_chat(entry),
            Message::CatchupReq(last_seq) => {
                let missing = self.log.iter().skip(usize::try_from(last_seq).unwrap_or(usize::MAX));
                let missing: Vec<Entry> = missing.cloned().collect();
                for entry in missing {
                    self.send(from, Message::SeqChat(Entry { term: self.term, ..entry }));
                }
            }
        }
    }

    /// A follower displays messages in the order of their numbers.
    fn on_seq_chat(&mut self, entry: Entry) {
        if entry.term < self.term || entry.seq_no <= self.last_seq() {
            return;
        }
        self.buffer.insert(entry.seq_no, entry);
        while let Some(next) = self.buffer.remove(&(self.last_seq() + 1)) {
            self.log.push(next);
        }
    }
}
