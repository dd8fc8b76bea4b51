//! What nodes send each other, and what every way to broadcast has to do.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The number of a node.
pub type Id = usize;

/// A text that all nodes must deliver.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Post {
    /// The node that has published it.
    pub origin: Id,
    /// Its sequence number among the posts of that node, from 1.
    pub seq: usize,
    /// What it says.
    pub text: String,
}

impl Post {
    /// The post number `seq` of `origin`.
    pub fn new(origin: Id, seq: usize, text: &str) -> Self {
        Self { origin, seq, text: text.into() }
    }
}

/// A message between two neighbours.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
#[non_exhaustive]
pub enum Message {
    /// A copy of a post.
    Gossip(Post),
    /// For each of these origins: how many of its posts the sender has delivered.
    IHave(Vec<(Id, usize)>),
    /// The sender gets the posts of this origin from another node. Only announce them.
    Prune(Id),
    /// The sender wants the posts of an origin, from now on.
    Graft {
        /// The node that has published them.
        origin: Id,
        /// How many of them the sender has.
        after: usize,
    },
}

/// What a node does in one step. The node itself does no I/O, and reads no clock.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Output {
    /// The messages to send, each with its receiver.
    pub sent: Vec<(Id, Message)>,
    /// The posts to show, in this order.
    pub delivered: Vec<Post>,
}

impl Output {
    /// Sends `message` to the node `to`. It may be lost.
    pub fn send(&mut self, to: Id, message: Message) {
        self.sent.push((to, message));
    }
}

/// One node. `now` is the time since the start.
pub trait Broadcast {
    /// Delivers `post`, the next one of this node, and begins to spread it.
    fn publish(&mut self, post: Post, out: &mut Output);

    /// Handles a `message` of the neighbour `from`.
    fn receive(&mut self, from: Id, message: Message, now: Duration, out: &mut Output);

    /// Checks the timers. It is called many times a second.
    fn tick(&mut self, _now: Duration, _out: &mut Output) {}
}
