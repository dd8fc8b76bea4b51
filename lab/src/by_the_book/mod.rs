//! The naive sequencer of [`textbook_total_order`], with fixed members and without senders.
//!
//! It keeps its promise as long as nothing fails: all servers display the same messages in the same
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
//! `docs/internals/raft.md` states its five rules.

use std::fmt;

use textbook_total_order as book;
pub use textbook_total_order::{ELECTION_TIMEOUT_MS, HEARTBEAT_INTERVAL_MS, Id, LEADER_TIMEOUT_MS};

#[cfg(test)]
mod play;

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
    node: book::Node,
    /// The log of `node`, in this module's type.
    log: Vec<Entry>,
}

impl Entry {
    fn of(entry: &book::Entry) -> Self {
        Self { seq_no: entry.seq_no, term: entry.term, text: entry.text.clone() }
    }

    fn with_sender(&self, sender: Id) -> book::Entry {
        book::Entry::new(self.seq_no, self.term, sender, &self.text)
    }
}

impl Node {
    /// The server `id`, which starts at `now` with the `log` from its disk.
    pub fn new(id: Id, peers: Vec<Id>, log: Vec<Entry>, now: u64) -> Self {
        let entries = log.iter().map(|entry| entry.with_sender(id)).collect();
        Self { node: book::Node::new(id, &peers, entries, now), log }
    }

    /// The displayed messages, in order.
    pub fn log(&self) -> &[Entry] {
        &self.log
    }

    /// The leader that this server follows, and its term.
    pub fn leader(&self) -> Option<(Id, u64)> {
        self.node.leader()
    }

    /// The messages sent since the last call, each with its receiver.
    pub fn take_sent(&mut self) -> Vec<(Id, Message)> {
        let convert = |(to, message)| {
            let message = match message {
                book::Message::Heartbeat(term) => Message::Heartbeat(term),
                book::Message::Election => Message::Election,
                book::Message::ElectionOk => Message::ElectionOk,
                book::Message::Coordinator(term) => Message::Coordinator(term),
                book::Message::Chat(_, text) => Message::Chat(text),
                book::Message::SeqChat(entry) => Message::SeqChat(Entry::of(&entry)),
                book::Message::CatchupReq(last_seq) => Message::CatchupReq(last_seq),
                _ => return None,
            };
            Some((to, message))
        };
        self.node.take_sent().into_iter().filter_map(convert).collect()
    }

    /// A client of this server sends `text`.
    pub fn chat(&mut self, text: &str) {
        self.node.chat(text);
        self.copy_new_entries();
    }

    /// The monitoring interval: heartbeats and timeouts.
    pub fn tick(&mut self, now: u64) {
        self.node.tick(now);
    }

    /// Bully, steps 1 and 3.
    pub fn start_election(&mut self, now: u64) {
        self.node.start_election(now);
    }

    /// Handles `message` of `from`.
    pub fn on_receive_message(&mut self, from: Id, message: Message, now: u64) {
        let message = match message {
            Message::Heartbeat(term) => book::Message::Heartbeat(term),
            Message::Election => book::Message::Election,
            Message::ElectionOk => book::Message::ElectionOk,
            Message::Coordinator(term) => book::Message::Coordinator(term),
            Message::Chat(text) => book::Message::Chat(from, text),
            Message::SeqChat(entry) => book::Message::SeqChat(entry.with_sender(from)),
            Message::CatchupReq(last_seq) => book::Message::CatchupReq(last_seq),
        };
        self.node.on_receive_message(from, message, now);
        self.copy_new_entries();
    }

    fn copy_new_entries(&mut self) {
        self.log.extend(self.node.log()[self.log.len()..].iter().map(Entry::of));
    }
}
