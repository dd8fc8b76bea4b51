//! Gossip: each node talks to a few neighbours, and yet every post reaches every node once, in the order of its origin.
//!
//! ```text
//!   n0 ══ GOSSIP 7 ══▶ n1 ══ GOSSIP 7 ══▶ n2      eager links carry the post: they form a tree
//!   n0 ·· IHAVE 7 ·······················▶ n2      lazy links only announce it
//!   n0 ◀· GRAFT after 6 ·················· n2      if the post does not come, the lazy link becomes eager
//! ```
//!
//! Read `message`, then `baselines`, which has the two simple ways, and then `plumtree`. [`simulation`] runs them on an `overlay` of
//! links, [`chat`] runs the trees on threads and sockets, and `course/book/gossip.md` is the lesson.
//! The code between `LAB` and `END LAB` is what the lab asks you to write.

mod baselines;
pub mod chat;
mod message;
mod overlay;
mod plumtree;
pub mod simulation;

pub use message::{Broadcast, Id, Message, Output, Post};
pub use plumtree::{COMPARE_EVERY, GRAFT_AFTER, Plumtree};
