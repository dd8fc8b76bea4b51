//! The clients that wait for a linearizable read.

use std::mem;

use super::Node;
use crate::message::Body;

/// A leader that is cut off answers no read. Beyond this number it drops the oldest.
const WAITING_MAX: usize = 1024;

pub(super) struct Read<C> {
    client: C,
    after: usize,
    term: u64,
    round: u64,
}

impl<C> Node<C> {
    pub(super) fn read_latest(&mut self, after: usize, client: C) {
        if !self.raft.is_leader() {
            return self.answers.push((client, Body::NotLeader { leader: self.raft.leader() }));
        }
        if self.reads.len() == WAITING_MAX {
            self.reads.remove(0);
        }
        let (term, round) = (self.raft.durable.term(), self.raft.start_round());
        self.reads.push(Read { client, after, term, round });
    }

    /// Call it when all committed entries are applied.
    pub(super) fn answer_reads(&mut self) {
        for read in mem::take(&mut self.reads) {
            if read.term != self.raft.durable.term() {
                self.answers.push((read.client, Body::NotLeader { leader: self.raft.leader() }));
            } else if self.raft.may_read(read.round) {
                self.answers.push((read.client, self.storage.read(read.after)));
            } else {
                self.reads.push(read);
            }
        }
    }
}
