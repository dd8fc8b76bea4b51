//! The two simple ways to broadcast. Neither repairs a loss, so their nodes deliver what arrives, also after a gap.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::message::{Broadcast, Id, Message, Output, Post};

/// The full mesh: the origin sends a copy to each of the other nodes.
#[derive(Debug)]
pub(crate) struct Mesh {
    pub(crate) others: BTreeSet<Id>,
}

impl Broadcast for Mesh {
    fn publish(&mut self, post: Post, out: &mut Output) {
        self.others.iter().for_each(|to| out.send(*to, Message::Gossip(post.clone())));
        out.delivered.push(post);
    }

    fn receive(&mut self, _: Id, message: Message, _: Duration, out: &mut Output) {
        if let Message::Gossip(post) = message {
            out.delivered.push(post);
        }
    }
}

/// Flooding: a node passes each new post to its other neighbours.
#[derive(Debug)]
pub(crate) struct Flooding {
    pub(crate) neighbours: BTreeSet<Id>,
    /// The origins and sequence numbers of the delivered posts.
    pub(crate) seen: BTreeSet<(Id, usize)>,
}

impl Flooding {
    fn flood(&mut self, post: Post, from: Option<Id>, out: &mut Output) {
        if self.seen.insert((post.origin, post.seq)) {
            let others = self.neighbours.iter().filter(|to| Some(**to) != from);
            others.for_each(|to| out.send(*to, Message::Gossip(post.clone())));
            out.delivered.push(post);
        }
    }
}

impl Broadcast for Flooding {
    fn publish(&mut self, post: Post, out: &mut Output) {
        self.flood(post, None, out);
    }

    fn receive(&mut self, from: Id, message: Message, _: Duration, out: &mut Output) {
        if let Message::Gossip(post) = message {
            self.flood(post, Some(from), out);
        }
    }
}
