//! The threads around a [`Plumtree`].
//!
//! ```text
//!   tcp-accept ─▶ reader (many) ─┬─▶ Mutex<Node> ─▶ sender (one for each neighbour)
//!               timeout-checker ─┘
//! ```

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Sender, tick};
use fastrand::Rng;
use log::{debug, info};
use parking_lot::Mutex;
use textbook::domain::names;
use textbook::error::{Error, Result};
use textbook::threads;
use textbook_wire as wire;

use super::Frame;
use crate::{Broadcast, Id, Message, Output, Plumtree, Post, overlay};

const TICK_INTERVAL: Duration = Duration::from_millis(20);
/// A connection on which nothing happens for this long is closed, so that its thread ends.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// The most messages that wait for one neighbour. Further ones are lost, and a GRAFT brings them again.
const QUEUE_MAX: usize = 1024;
/// The most posts in one answer, so that it fits a frame.
const PAGE_MAX: usize = 32;

struct Node {
    tree: Plumtree,
    /// How many posts it has published.
    published: usize,
    /// The posts of all origins, in the order in which this node has delivered them.
    delivered: Vec<Post>,
}

/// What the threads share.
struct Server {
    id: Id,
    /// Each start is a new origin, because a restarted node numbers its posts from 1 again.
    origin: Id,
    /// The name and the queue of each neighbour.
    neighbours: BTreeMap<Id, (String, Sender<Frame>)>,
    node: Mutex<Node>,
    started: Instant,
}

/// Starts the threads, which run until the process ends.
#[expect(
    clippy::disallowed_methods,
    reason = "a thread reads the clock, an algorithm is told the time"
)]
pub(super) fn start(id: Id, cluster: &[(String, SocketAddr)], listener: TcpListener) -> Result<()> {
    // With one seed, all nodes compute the same overlay.
    let links = overlay::two_rings(cluster.len(), &mut Rng::with_seed(1)).swap_remove(id);
    let mut neighbours = BTreeMap::new();
    for &other in &links {
        let (name, address) = cluster[other].clone();
        info!("{name} is a neighbour");
        neighbours.insert(other, (name, wire::start_sender(address, QUEUE_MAX)?));
    }
    let origin = Rng::new().u32(..) as Id;
    info!("{} is the origin {origin}, and listens on {}", cluster[id].0, cluster[id].1);
    let node = Mutex::new(Node { tree: Plumtree::new(links), published: 0, delivered: Vec::new() });
    let server = Arc::new(Server { id, origin, neighbours, node, started: Instant::now() });
    let checker = Arc::clone(&server);
    threads::spawn("timeout-checker", move || {
        for _ in tick(TICK_INTERVAL) {
            checker.step(|node, now, out| node.tree.tick(now, out));
        }
    })?;
    wire::start_accepting(listener, move |socket| {
        if let Err(Error::Invalid(reason)) = server.read(&socket) {
            let _ = wire::send(&socket, &Frame::Error(reason));
        }
    })
}

impl Server {
    /// Lets the node act under the lock. Its messages are queued there too, so they keep their order.
    fn step(&self, act: impl FnOnce(&mut Node, Duration, &mut Output)) {
        let (mut node, mut out) = (self.node.lock(), Output::default());
        act(&mut node, self.started.elapsed(), &mut out);
        node.delivered.extend_from_slice(&out.delivered);
        for (to, message) in out.sent {
            let _ = self.neighbours[&to].1.try_send(Frame::Peer { from: self.id, message });
        }
        drop(node);
        for post in out.delivered {
            info!("post {} of {}: {}", post.seq, post.origin, post.text);
        }
    }

    fn read(&self, socket: &TcpStream) -> Result<()> {
        wire::prepare(socket, IDLE_TIMEOUT)?;
        loop {
            match wire::receive(socket)? {
                Frame::Peer { from, message } => self.receive(from, message)?,
                Frame::Chat { text, after } => {
                    if let Some(text) = text {
                        self.publish(&text)?;
                    }
                    wire::send(socket, &Frame::Posts(self.page_after(after)))?;
                }
                _ => return Err(Error::Invalid("expected PEER or CHAT".into())),
            }
        }
    }

    fn receive(&self, from: Id, message: Message) -> Result<()> {
        let Some((name, _)) = self.neighbours.get(&from) else {
            return Err(Error::Invalid("no neighbour; all nodes need the same --cluster".into()));
        };
        if let Message::Gossip(post) = &message {
            names::check_text(&post.text)?;
        }
        if !matches!(message, Message::IHave(_)) {
            debug!("from {name}: {message:?}");
        }
        self.step(|node, now, out| node.tree.receive(from, message, now, out));
        Ok(())
    }

    fn publish(&self, text: &str) -> Result<()> {
        names::check_text(text)?;
        self.step(|node, _, out| {
            node.published += 1;
            node.tree.publish(Post::new(self.origin, node.published, text), out);
        });
        Ok(())
    }

    fn page_after(&self, count: usize) -> Vec<Post> {
        self.node.lock().delivered.iter().skip(count).take(PAGE_MAX).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Starts `count` nodes, and connects to each.
    fn cluster(count: usize) -> Vec<TcpStream> {
        let listeners: Vec<_> =
            (0..count).map(|_| TcpListener::bind("127.0.0.1:0").unwrap()).collect();
        let all: Vec<_> =
            listeners.iter().map(|it| ("n".into(), it.local_addr().unwrap())).collect();
        for (id, listener) in listeners.into_iter().enumerate() {
            start(id, &all, listener).unwrap();
        }
        all.iter().map(|(_, address)| TcpStream::connect(address).unwrap()).collect()
    }

    #[test]
    fn a_post_reaches_nodes_that_are_no_neighbours_of_its_origin() {
        let sockets = cluster(8);
        wire::call(&sockets[0], &Frame::Chat { text: Some("Lunch?".into()), after: 0 }).unwrap();
        for socket in &sockets {
            let has_post = |_| {
                let answer = wire::call(socket, &Frame::Chat { text: None, after: 0 }).unwrap();
                matches!(answer, Frame::Posts(posts) if posts.iter().map(|it| &it.text).eq(["Lunch?"]))
            };
            assert!(tick(TICK_INTERVAL).iter().take(3000).any(has_post));
        }
    }

    #[test]
    fn a_bad_frame_gets_an_error() {
        let frames = [
            Frame::Peer { from: 1, message: Message::Gossip(Post::new(1, 1, "\x1b[2J")) },
            Frame::Peer { from: 9, message: Message::Prune(1) },
            Frame::Chat { text: Some("\x1b[2J".into()), after: 0 },
        ];
        for (socket, frame) in cluster(3).iter().zip(frames) {
            assert!(matches!(wire::call(socket, &frame), Ok(Frame::Error(_))), "{frame:?}");
        }
    }
}
