//! Plumtree: flooding that prunes itself to a tree, and mends the tree when a post is late.
//!
//! Promise: a node delivers the posts of each origin once, and in order. If one running node has delivered a post, so do all that it
//! can reach over running nodes, provided that no link loses messages for ever.
//!
//! The trees give the speed. The promise comes from comparing progress: a lost last post leaves no gap that would reveal it.
//!
//! Leitão, Pereira and Rodrigues describe the algorithm in *Epidemic Broadcast Trees* (2007). Here each origin has a tree of its own.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use crate::message::{Broadcast, Id, Message, Output, Post};

/// How long a node waits for an offered post, which is probably on its way through the tree.
pub const GRAFT_AFTER: Duration = Duration::from_millis(200);

/// How often a node tells its neighbours how many posts it has.
pub const COMPARE_EVERY: Duration = Duration::from_secs(1);

/// What a node knows of one origin.
#[derive(Debug, Default)]
struct Stream {
    /// The delivered posts. The first has the sequence number 1.
    posts: Vec<Post>,
    /// The neighbours that get only announcements. The others are eager.
    lazy: BTreeSet<Id>,
    /// The neighbours that have more posts than this node, with their counts. The earliest offer is first.
    offers: VecDeque<(Id, usize)>,
    /// When to ask the first of them.
    graft_at: Option<Duration>,
}

impl Stream {
    /// Stores the next post, and drops the offers that have nothing more.
    fn append(&mut self, post: Post) {
        self.offers.retain(|(_, count)| *count > post.seq);
        self.graft_at.take_if(|_| self.offers.is_empty());
        self.posts.push(post);
    }

    /// Notes that `from` has `count` posts. A neighbour keeps its turn, so one that offers often delays no other.
    fn add_offer(&mut self, from: Id, count: usize) {
        match self.offers.iter_mut().find(|(id, _)| *id == from) {
            Some((_, known)) => *known = count.max(*known),
            None => self.offers.push_back((from, count)),
        }
    }
}

/// One node.
#[derive(Debug)]
pub struct Plumtree {
    neighbours: BTreeSet<Id>,
    /// By origin.
    streams: BTreeMap<Id, Stream>,
    /// When to tell the neighbours of all streams.
    compare_at: Duration,
}

impl Plumtree {
    /// A node without posts. All its links are eager.
    pub fn new(neighbours: BTreeSet<Id>) -> Self {
        Self { neighbours, streams: BTreeMap::new(), compare_at: COMPARE_EVERY }
    }

    fn stream(&mut self, origin: Id) -> &mut Stream {
        self.streams.entry(origin).or_default()
    }

    /// Delivers `post`, which is the next of its origin, and passes it on. It came `from` a neighbour, or is this node's own.
    fn spread(&mut self, post: Post, from: Option<Id>, out: &mut Output) {
        // LAB gossip: Rule 1. Eager neighbours get the post, and lazy ones an IHAVE.
        let stream = self.streams.entry(post.origin).or_default();
        for &neighbour in self.neighbours.iter().filter(|id| Some(**id) != from) {
            if stream.lazy.contains(&neighbour) {
                out.send(neighbour, Message::IHave(vec![(post.origin, post.seq)]));
            } else {
                out.send(neighbour, Message::Gossip(post.clone()));
            }
        }
        out.delivered.push(post.clone());
        stream.append(post);
        // END LAB
    }

    fn on_gossip(&mut self, from: Id, post: Post, now: Duration, out: &mut Output) {
        // LAB gossip: Rules 2 and 3. The post is the next one, a duplicate, or behind a gap.
        let stream = self.stream(post.origin);
        let last = stream.posts.len();
        if post.seq <= last {
            stream.lazy.insert(from);
            out.send(from, Message::Prune(post.origin));
        } else if post.seq == last + 1 {
            self.spread(post, Some(from), out);
        } else {
            self.on_offer(from, post.origin, post.seq, now);
        }
        // END LAB
    }

    /// The neighbour `from` has `count` posts of `origin`.
    fn on_offer(&mut self, from: Id, origin: Id, count: usize, now: Duration) {
        // LAB gossip: Rule 4. Note the offer if it has something new, and start the timer.
        let stream = self.stream(origin);
        if count > stream.posts.len() {
            stream.add_offer(from, count);
            stream.graft_at.get_or_insert(now + GRAFT_AFTER);
        }
        // END LAB
    }

    fn graft_when_due(&mut self, now: Duration, out: &mut Output) {
        // LAB gossip: Rule 5. Ask one neighbour for each stream whose timer has expired.
        for (&origin, stream) in &mut self.streams {
            if stream.graft_at.take_if(|at| now >= *at).is_some()
                && let Some((neighbour, _)) = stream.offers.pop_front()
            {
                stream.lazy.remove(&neighbour);
                out.send(neighbour, Message::Graft { origin, after: stream.posts.len() });
                stream.graft_at = stream.offers.front().map(|_| now + GRAFT_AFTER);
            }
        }
        // END LAB
    }

    fn on_graft(&mut self, from: Id, origin: Id, after: usize, out: &mut Output) {
        // LAB gossip: Rule 6. The link joins the tree, and the neighbour catches up.
        let stream = self.stream(origin);
        stream.lazy.remove(&from);
        for missed in stream.posts.iter().skip(after) {
            out.send(from, Message::Gossip(missed.clone()));
        }
        // END LAB
    }

    fn compare(&self, out: &mut Output) {
        // LAB gossip: Rule 7. One IHAVE for each neighbour, with all origins.
        let counts = self.streams.iter().map(|(origin, stream)| (*origin, stream.posts.len()));
        let progress = Message::IHave(counts.collect());
        self.neighbours.iter().for_each(|id| out.send(*id, progress.clone()));
        // END LAB
    }
}

impl Broadcast for Plumtree {
    fn publish(&mut self, post: Post, out: &mut Output) {
        self.spread(post, None, out);
    }

    fn receive(&mut self, from: Id, message: Message, now: Duration, out: &mut Output) {
        match message {
            Message::Gossip(post) => self.on_gossip(from, post, now, out),
            Message::IHave(counts) => {
                for (origin, count) in counts {
                    self.on_offer(from, origin, count, now);
                }
            }
            Message::Prune(origin) => _ = self.stream(origin).lazy.insert(from),
            Message::Graft { origin, after } => self.on_graft(from, origin, after, out),
        }
    }

    fn tick(&mut self, now: Duration, out: &mut Output) {
        self.graft_when_due(now, out);
        if now >= self.compare_at {
            self.compare_at = now + COMPARE_EVERY;
            self.compare(out);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duplicate_prunes_a_link_and_a_late_post_grafts_it() {
        let (mut node, mut out) = (Plumtree::new([1, 2].into()), Output::default());
        let copy = Message::Gossip(Post::new(7, 1, "Lunch?"));
        node.receive(1, copy.clone(), Duration::ZERO, &mut out);
        node.receive(2, copy.clone(), Duration::ZERO, &mut out);
        node.receive(2, Message::IHave(vec![(7, 2)]), Duration::ZERO, &mut out);
        node.graft_when_due(GRAFT_AFTER, &mut out);
        let graft = Message::Graft { origin: 7, after: 1 };
        assert_eq!(out.sent, [(2, copy), (2, Message::Prune(7)), (2, graft)]);
        assert_eq!(out.delivered.len(), 1);
    }
}
