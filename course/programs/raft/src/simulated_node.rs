//! A [`Node`] whose clock, disk and network are the simulator of the course's grader.

use std::time::Duration;

use crate::consensus::{Durable, Raft, Record, Settings};
use crate::message::Message;
use crate::node::Node;
use crate::simulate::{Core, Output, Saved, Start};

pub(crate) fn start(Start { id, peers, seed, saved, keep }: Start) -> Box<dyn Core> {
    let (mut durable, Saved { term, voted_for, snapshot, log }) = (Durable::default(), saved);
    let whole = Record::Snapshot { term, voted_for, snapshot: snapshot.unwrap_or_default(), log };
    durable.replay(whole).expect("the simulator returns what was saved");
    let mut node = Node::new(Raft::new(Settings { id, peers, batch: 32, seed }, durable));
    node.keep = keep;
    Box::new(node)
}

impl Core for Node<String> {
    fn tick(&mut self, now: Duration) -> Output {
        self.raft.tick(now);
        output(self)
    }

    fn receive(&mut self, _: Duration, message: Message) -> Output {
        match message.body.term() {
            Some(_) => self.raft.receive(&message.from, message.body),
            None => self.request(message.clone(), message.from, 0),
        }
        output(self)
    }
}

fn output(node: &mut Node<String>) -> Output {
    let (output, durable) = (node.take_output(), &node.raft.durable);
    let save = (!output.records.is_empty()).then(|| Saved {
        term: durable.term(),
        voted_for: durable.voted_for().map(String::from),
        snapshot: Some(durable.snapshot().clone()).filter(|snapshot| snapshot.last_index > 0),
        log: durable.entries_after(durable.snapshot().last_index).cloned().collect(),
    });
    let send = [output.to_peers, output.to_clients].concat();
    Output { send, save, commit: output.commit_index }
}
