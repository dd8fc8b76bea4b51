//! The small Raft behind the handout's adapter. `make projects-check` builds this as its `main.rs`.

#![allow(dead_code, reason = "the threads are left out")]

mod consensus;
mod message;
mod message_storage;
mod node;
#[path = "../../../course/handout/projects/raft/src/simulate.rs"]
mod simulate;

use std::time::Duration;

use consensus::{Durable, Raft, Record, Settings};
use simulate::{Core, Output, Saved, Start};

struct Server {
    node: node::Node<String>,
    saved: Saved,
}

impl Core for Server {
    fn tick(&mut self, now: Duration) -> Output {
        self.node.raft.tick(now);
        self.output()
    }

    fn receive(&mut self, _: Duration, message: message::Message) -> Output {
        match message.body.term() {
            Some(_) => self.node.raft.receive(&message.from, message.body),
            None => self.node.request(message.clone(), message.from, 0),
        }
        self.output()
    }
}

impl Server {
    fn output(&mut self) -> Output {
        let (output, saved) = (self.node.take_output(), &mut self.saved);
        for record in output.records.iter().cloned() {
            match record {
                Record::Term { term, voted_for } => {
                    (saved.term, saved.voted_for) = (term, voted_for)
                }
                Record::Entry { index, entry } => drop(saved.log.splice(index - 1.., [entry])),
            }
        }
        Output {
            send: [output.to_peers, output.to_clients].concat(),
            save: (!output.records.is_empty()).then(|| saved.clone()),
            commit: self.node.raft.commit_index,
        }
    }
}

fn main() -> std::io::Result<()> {
    simulate::run(|Start { id, peers, seed, saved }| {
        let (mut durable, Saved { term, voted_for, log }) = (Durable::default(), saved.clone());
        let entries = (1..).zip(log).map(|(index, entry)| Record::Entry { index, entry });
        for record in entries.chain([Record::Term { term, voted_for }]) {
            durable.replay(record).expect("the entries are in order");
        }
        let raft = Raft::new(Settings { id, peers, batch: 32, seed }, durable);
        Box::new(Server { node: node::Node::new(raft), saved })
    })
}
