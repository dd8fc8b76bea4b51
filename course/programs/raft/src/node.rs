//! A whole server without its threads: Raft, the chat, and the clients that wait.

mod reads;
mod snapshots;

use std::collections::BTreeMap;
use std::mem;

use textbook::domain::names;

use crate::consensus::{Raft, Record};
use crate::message::{Body, Message, Post};
use crate::message_storage::{MessageStorage, PostId};

/// `C` says where a client's answer goes: a channel in the server, and a number in the simulation.
pub(crate) struct Node<C> {
    pub(crate) raft: Raft,
    storage: MessageStorage,
    last_applied: usize,
    /// Found by the message, not by its index: a later leader may put another entry there.
    waiting: BTreeMap<PostId, C>,
    answers: Vec<(C, Body)>,
    reads: Vec<reads::Read<C>>,
    /// The value of `--keep`.
    pub(crate) keep: Option<usize>,
}

/// What the node wants done. `records` must be synced before anything is sent.
pub(crate) struct Output<C> {
    pub(crate) records: Vec<Record>,
    pub(crate) to_peers: Vec<(String, Body)>,
    pub(crate) to_clients: Vec<(C, Body)>,
    pub(crate) commit_index: usize,
}

impl<C> Node<C> {
    pub(crate) fn new(raft: Raft) -> Node<C> {
        let storage = MessageStorage::restore(raft.durable.snapshot());
        let (last_applied, (waiting, answers, reads)) =
            (raft.durable.snapshot().last_index, Default::default());
        Node { raft, storage, last_applied, waiting, answers, reads, keep: None }
    }

    /// Takes a client's request. `time` is the time of day.
    pub(crate) fn request(&mut self, Message { from, body }: Message, client: C, time: i64) {
        let leader = self.raft.leader();
        let answer = match body {
            Body::Post { seq, text } => {
                match names::check_id(&from).and(names::check_text(&text)) {
                    Err(error) => Body::Error { reason: error.to_string() },
                    Ok(()) if !self.raft.is_leader() => Body::NotLeader { leader },
                    Ok(()) => {
                        self.waiting.insert((from.clone(), seq), client);
                        return self.raft.propose(Some(Post { client: from, seq, text, time }));
                    }
                }
            }
            // Any server answers. Its chat may lag, but is always a prefix of the true one.
            Body::Read { after } => self.storage.read(after),
            Body::ReadLatest { after } => return self.read_latest(after, client),
            Body::GetStatus => Body::Status { term: self.raft.durable.term(), leader },
            _ => Body::Error { reason: "expected POST, READ, READ_LATEST or GET_STATUS".into() },
        };
        self.answers.push((client, answer));
    }

    /// Applies what has been committed, and hands over all that has become due.
    pub(crate) fn take_output(&mut self) -> Output<C> {
        self.load_newer_snapshot();
        let count = self.raft.commit_index.saturating_sub(self.last_applied);
        for entry in self.raft.durable.entries_after(self.last_applied).take(count) {
            self.last_applied += 1;
            let Some(post) = &entry.post else { continue };
            let waiting = self.waiting.remove(&(post.client.clone(), post.seq));
            let position = (!self.storage.is_superseded(post)).then(|| self.storage.apply(post));
            if let Some((client, position)) = waiting.zip(position) {
                self.answers.push((client, Body::Posted { seq: post.seq, position }));
            }
        }
        self.compact();
        self.answer_reads();
        if !self.raft.is_leader() {
            // Their entries may yet be committed, or not. A repeat is right in both cases.
            for client in mem::take(&mut self.waiting).into_values() {
                self.answers.push((client, Body::NotLeader { leader: self.raft.leader() }));
            }
        }
        Output {
            records: mem::take(&mut self.raft.durable.unsaved),
            to_peers: mem::take(&mut self.raft.outbox),
            to_clients: mem::take(&mut self.answers),
            commit_index: self.raft.commit_index,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consensus::tests::{cluster, time_out};

    #[test]
    fn a_post_is_answered_when_it_commits_or_its_leader_steps_down() {
        let mut node = Node::new(cluster(3).remove(0));
        time_out(&mut node.raft);
        node.raft.receive("1", Body::Vote { term: 1, granted: true });
        for (client, text) in [("alice", "Hi"), ("bob", "Hi"), ("carol", "\x1b[2J")] {
            let body = Body::Post { seq: 1, text: text.into() };
            node.request(Message { from: client.into(), body }, client, 0);
        }
        assert!(matches!(node.take_output().to_clients[..], [("carol", Body::Error { .. })]));
        node.raft.receive("1", Body::Appended { term: 1, success: true, index: 2 });
        assert_eq!(
            node.take_output().to_clients,
            [("alice", Body::Posted { seq: 1, position: 1 })]
        );
        node.raft.receive("2", Body::Appended { term: 2, success: false, index: 0 });
        assert_eq!(node.take_output().to_clients, [("bob", Body::NotLeader { leader: None })]);
    }
}
