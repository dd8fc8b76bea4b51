//! The small total order, with fixed members. Its ids count from 1.

use std::any::Any;

use serde_json::{Value, json};
use textbook_total_order::{self as core, ELECTION_TIMEOUT_MS, Id, LEADER_TIMEOUT_MS, Message};

use super::{Effect, Node, Packet, Timer, open, with_log};
use crate::Result;
use crate::world::monitor::SharedMonitor;

pub(super) const NODES: usize = 3;
const MEMBERS: [Id; NODES] = [1, 2, 3];

pub(super) struct Server {
    id: Id,
    node: core::Node,
    monitor: SharedMonitor,
}

impl Server {
    pub(super) fn new(index: usize, monitor: SharedMonitor) -> Server {
        Server {
            id: MEMBERS[index],
            node: core::Node::new(MEMBERS[index], &MEMBERS, Vec::new(), 0),
            monitor,
        }
    }

    fn effect(&mut self, source: &'static str) -> Effect {
        let texts = self.node.log().iter().map(|entry| entry.text.as_str());
        self.monitor.borrow_mut().has_delivered(self.id as usize - 1, texts);
        let sent = self.node.take_sent().into_iter().map(|(to, message)| {
            let (text, sort, _) = describe(&message);
            let is_routine = matches!(message, Message::Heartbeat(_));
            Packet {
                to: to as usize - 1,
                text,
                label: label(&message),
                sort,
                is_routine,
                body: Box::new(message),
            }
        });
        Effect { source, sent: sent.collect() }
    }
}

fn label(message: &Message) -> String {
    match message {
        Message::Heartbeat(_) => "♥".into(),
        Message::Chat(_, text) => format!("CHAT\n{text}"),
        Message::SeqChat(entry) => format!("SEQ_CHAT\n{}: {}", entry.seq_no, entry.text),
        other => describe(other).0.replacen(' ', "\n", 1),
    }
}

/// The words, the colour and the handler of a message.
fn describe(message: &Message) -> (String, &'static str, &'static str) {
    match message {
        Message::Heartbeat(term) => {
            (format!("HEARTBEAT term {term}"), "beat", "node.rs: on_leader")
        }
        Message::Election => ("ELECTION".into(), "vote", "election.rs: on_election"),
        Message::ElectionOk => ("ELECTION_OK".into(), "ack", "election.rs: on_election_ok"),
        Message::Coordinator(term) => {
            (format!("COORDINATOR term {term}"), "vote", "node.rs: on_leader")
        }
        Message::Chat(_, text) => (format!("CHAT “{text}”"), "chat", "node.rs: on_chat"),
        Message::SeqChat(entry) => {
            let text = format!("SEQ_CHAT {}@{} “{}”", entry.seq_no, entry.term, entry.text);
            (text, "order", "ordering.rs: on_seq_chat")
        }
        Message::CatchupReq(after) => {
            (format!("CATCHUP_REQ after {after}"), "other", "node.rs: on_receive_message")
        }
        other => (format!("{other:?}"), "other", "node.rs: on_receive_message"),
    }
}

impl Node for Server {
    fn tick(&mut self, now: u64, _: &[usize]) -> Effect {
        self.node.tick(now);
        self.effect("node.rs: tick")
    }

    fn receive(&mut self, from: usize, body: Box<dyn Any>, now: u64) -> Effect {
        let message = open(body);
        let (_, _, source) = describe(&message);
        self.node.on_receive_message(MEMBERS[from], message, now);
        self.effect(source)
    }

    fn say(&mut self, text: &str) -> Result<Effect> {
        self.node.leader().ok_or("This node knows no leader. Let time pass first.")?;
        self.node.chat(text);
        Ok(self.effect("node.rs: on_chat"))
    }

    fn time_out(&mut self, now: u64) -> Result<Effect> {
        self.node.start_election(now);
        Ok(self.effect("election.rs: start"))
    }

    fn restart(&mut self, now: u64) {
        self.node = core::Node::new(self.id, &MEMBERS, self.node.log().into(), now);
    }

    fn state(&self) -> Value {
        let state = match self.node.leader() {
            Some((leader, term)) if leader == self.id => json!({ "role": "leader", "term": term }),
            Some((leader, term)) => json!({ "role": format!("follows n{leader}"), "term": term }),
            None => json!({ "role": "knows no leader" }),
        };
        with_log(state, self.node.log().iter().map(|entry| (Some(entry.term), entry.text.as_str())))
    }

    /// The core's timers are private, but `Debug` prints them before the log and its users' texts.
    fn timer(&self) -> Option<Timer> {
        let printed = format!("{:?}", self.node);
        let (printed, _) = printed.split_once("ordering: ")?;
        let timer = |field: &str, delay: u64, span: u64| {
            let digits = printed.split_once(field)?.1.split([' ', ')']).next()?;
            Some(Timer { due: digits.parse::<u64>().ok()? + delay, span })
        };
        timer("Answer(", 0, ELECTION_TIMEOUT_MS)
            .or_else(|| timer("Coordinator(", 0, 2 * ELECTION_TIMEOUT_MS))
            .or_else(|| timer("last_seen_time: ", LEADER_TIMEOUT_MS, LEADER_TIMEOUT_MS))
            .filter(|_| self.node.leader().is_none_or(|(leader, _)| leader != self.id))
    }
}
