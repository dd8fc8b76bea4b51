//! The threads around a [`Node`].
//!
//! ```text
//!   tcp-accept ─▶ reader (many) ─┐                                     ┌─▶ sender (one for each node)
//!   heartbeat-monitor ───────────┴─▶ Mutex<Node> ─▶ jobs ─▶ log-writer ┴─▶ sender (for all clients)
//! ```
//!
//! An entry must be on the disk before it is sent, but no thread may wait for the disk under the
//! lock. So all effects of a step pass through one channel, in order, to the thread that syncs.

#![expect(
    clippy::disallowed_methods,
    reason = "a thread reads the clock, an algorithm is told the time"
)]

use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, tick, unbounded};
use log::{debug, info, warn};
use parking_lot::Mutex;
use textbook::domain::Message as Envelope;
use textbook::error::{Error, Result};
use textbook::network::{ConnectionManager, TCPConnection};
use textbook::threads;

use crate::message::{CLIENT, Millis};
use crate::storage::StorageManager;
use crate::transport::TransportLayer;
use crate::{Entry, Id, Message, Node};

const MONITORING_INTERVAL: Duration = Duration::from_millis(100);

/// What the log writer does next.
enum Job {
    /// Save the entry, and then show it to the clients.
    Deliver(Entry),
    Send(Vec<SocketAddr>, Message),
    /// Answer a client's `CatchupReq` with these entries, and from now on show it all new ones.
    Subscribe(Arc<TCPConnection>, u64, Vec<Entry>),
    Refuse(Arc<TCPConnection>, Error),
}

/// What the threads share.
struct Server {
    node: Mutex<Node>,
    jobs: Sender<Job>,
    started: Instant,
}

/// Recovers the log, and starts the threads, which run until the process ends.
pub(crate) fn start(id: Id, listen: SocketAddr, seeds: Vec<SocketAddr>, log: &Path) -> Result<()> {
    let (storage, entries) = StorageManager::load_messages(log)
        .map_err(|error| Error::Invalid(format!("{}: {error}", log.display())))?;
    let listener = TcpListener::bind(listen)
        .map_err(|error| Error::Invalid(format!("cannot listen on {listen}: {error}")))?;
    let addr = listener.local_addr()?;
    info!("node_{id} has {} entries, and listens on {addr}", entries.len());
    let mut node = Node::new(id, &[], entries, 0);
    node.membership.add_peer(id, addr, id);
    node.membership.seed_peers = seeds;

    let (jobs, queued) = unbounded();
    threads::spawn("log-writer", move || {
        write(id, storage, queued).expect("a node needs its log");
    })?;
    let server = Arc::new(Server { node: Mutex::new(node), jobs, started: Instant::now() });
    let monitor = Arc::clone(&server);
    threads::spawn("heartbeat-monitor", move || monitor.monitor())?;
    TransportLayer::start_server(listener, move |conn| server.read(&conn))
}

impl Server {
    /// Lets the node act under the lock, and queues the effects before it unlocks.
    fn step<T>(&self, act: impl FnOnce(&mut Node, Millis) -> T) -> T {
        let mut node = self.node.lock();
        let (delivered, leader) = (node.log().len(), node.leader());
        let result = act(&mut node, self.started.elapsed().as_millis() as Millis);
        node.log()[delivered..].iter().for_each(|entry| self.queue(Job::Deliver(entry.clone())));
        for (to, message) in node.take_sent() {
            let addr = node.membership.peers.get(&to).copied().flatten();
            self.queue(Job::Send(Vec::from_iter(addr), message));
        }
        let new_leader = node.leader().filter(|new| Some(*new) != leader);
        drop(node);
        if let Some((leader, term)) = new_leader {
            info!("node_{leader} leads in term {term}");
        }
        result
    }

    fn queue(&self, job: Job) {
        self.jobs.send(job).expect("the log writer runs as long as the process");
    }

    fn monitor(&self) {
        for _ in tick(MONITORING_INTERVAL) {
            self.step(|node, now| {
                if let Some((seeds, join)) = node.membership.bootstrap_join(node.election.term) {
                    self.queue(Job::Send(seeds, join));
                }
                node.tick(now);
            });
        }
    }

    fn read(&self, conn: &Arc<TCPConnection>) {
        let end = ConnectionManager::listen_to_connection(conn, |envelope| {
            if let Err(error) = self.handle(conn, &envelope) {
                self.queue(Job::Refuse(Arc::clone(conn), error));
            }
        });
        if let Err(error @ Error::Invalid(_)) = end {
            self.queue(Job::Refuse(Arc::clone(conn), error));
        }
    }

    fn handle(&self, conn: &Arc<TCPConnection>, envelope: &Envelope) -> Result<()> {
        let (from, message) = Message::open(envelope)?;
        debug!("from {from}: {}", envelope.content);
        self.step(|node, now| {
            match (from, message) {
                (CLIENT, Message::Chat(_, text)) if node.leader().is_none() => {
                    let refusal = format!("not delivered, because there is no leader: {text}");
                    return Err(Error::Invalid(refusal));
                }
                (CLIENT, Message::Chat(_, text)) => node.chat(&text),
                (CLIENT, Message::CatchupReq(last_seq)) => {
                    let missed = node.ordering.get_messages_after(last_seq).to_vec();
                    self.queue(Job::Subscribe(Arc::clone(conn), last_seq, missed));
                }
                (CLIENT, _) => return Err(Error::Invalid("expected CHAT or CATCHUP_REQ".into())),
                (_, join @ Message::Join(..)) => node.on_receive_message(from, join, now),
                // A restarted node could not answer, until JOIN has told it the sender's address.
                _ if !node.membership.peers.contains_key(&from) => {}
                (_, message) => node.on_receive_message(from, message, now),
            }
            Ok(())
        })
    }
}

/// The log writer. It owns the file, the outbound connections and the list of clients.
fn write(id: Id, mut storage: StorageManager, jobs: Receiver<Job>) -> Result<()> {
    let (mut transport, to_clients) = (TransportLayer::default(), ConnectionManager::new()?);
    // A `Weak` is no owner, so a connection closes when its reader thread ends.
    let mut clients: Vec<Weak<TCPConnection>> = Vec::new();
    for job in jobs {
        match job {
            Job::Deliver(entry) => {
                storage.append_message(&entry)?;
                info!("{entry}");
                let envelope = Message::SeqChat(entry).seal(id);
                clients.retain(|client| client.strong_count() > 0);
                for conn in clients.iter().filter_map(Weak::upgrade) {
                    to_clients.send(&conn, &envelope);
                }
            }
            Job::Send(addrs, message) => transport.broadcast(&addrs, &message.seal(id))?,
            Job::Subscribe(conn, last_seq, missed) => {
                for entry in missed {
                    to_clients.send(&conn, &Message::SeqChat(entry).seal(id));
                }
                to_clients.send(&conn, &Message::CatchupReq(last_seq).seal(id));
                clients.push(Arc::downgrade(&conn));
            }
            Job::Refuse(conn, error) => {
                warn!("refusing a message: {error}");
                to_clients.send(&conn, &Envelope::error(&id.to_string(), &error));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_goes_to_the_disk_before_it_goes_to_the_network() {
        let (jobs, queued) = unbounded();
        let server = Server {
            node: Mutex::new(Node::new(2, &[1], Vec::new(), 0)),
            jobs,
            started: Instant::now(),
        };
        server.step(Node::start_election);
        server.step(|node, _| node.chat("hi"));
        let jobs: Vec<Job> = queued.try_iter().collect();
        assert!(matches!(jobs[1..], [Job::Deliver(_), Job::Send(_, Message::SeqChat(_))]));
    }
}
