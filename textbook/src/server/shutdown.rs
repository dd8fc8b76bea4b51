//! How a node stops: signal, wake, join.
//!
//! Rust cannot kill a thread. A thread ends when its function returns, so it must be asked to. But
//! our threads spend their time in calls that block, where they see no request. So a stop has three
//! steps:
//!
//! 1. **Signal.** Close a channel that all threads can see. From then on, no new thread starts.
//! 2. **Wake** each thread, in the way that fits the call in which it blocks: see [`Thread::wake`].
//! 3. **Join** each thread, which means to wait until its function has returned.
//!
//! Other servers and the clients only see their connections end, just as after a crash.

use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use std::{iter, mem};

use crossbeam_channel::{Receiver, Sender, bounded, select_biased, tick};
use log::{info, warn};

use super::SharedNode;
use crate::domain::{Message, MessageType};
use crate::error::Result;
use crate::network::{TCPConnection, UDPHandler};
use crate::threads;

/// How long a node may take to connect to itself.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The handle that stops a node. If it is dropped instead, the node runs until the process ends.
#[must_use = "without its handle, a node cannot be stopped"]
#[non_exhaustive]
pub struct RunningNode(pub(super) SharedNode);

impl RunningNode {
    /// Returns when all threads of the node have ended and all its sockets are closed.
    ///
    /// It fails if a thread cannot be woken, as when the machine has lost the node's IP address.
    pub fn stop(self) -> Result<()> {
        // The lock is released at the semicolon. A thread may need the lock in order to end, so
        // joining it under the lock would be a deadlock.
        let threads = self.0.lock().threads.signal_stop();
        // The newest first: the readers free their sockets, and waking `tcp-accept` needs one.
        for thread in threads.into_iter().rev() {
            thread.wake()?;
            threads::join(thread.handle);
        }
        // Each of those threads owned an `Arc` of the node. Ours is the last, so the node can be
        // taken out of the `Arc`, and then out of the `Mutex`.
        let node = Arc::into_inner(self.0).expect("all other owners have ended").into_inner();
        // The sender thread ends last, because the others could queue messages until now.
        node.connection_manager.stop();
        info!("{} has stopped", node.server_id);
        Ok(())
    }
}

/// The call in which a thread blocks, with what is needed to wake it there.
pub(super) enum BlocksIn {
    Select,
    /// A `Weak` is a pointer that does not own, so it does not keep an ended connection open.
    Read(Weak<TCPConnection>),
    /// A second handle of the listener, which keeps the port open until we have connected to it.
    Accept(TcpListener),
    RecvFrom(Arc<UDPHandler>),
}

struct Thread {
    handle: JoinHandle<()>,
    blocks_in: BlocksIn,
}

impl Thread {
    /// Makes the blocking call return. It also works if the thread has not yet reached that call.
    #[expect(clippy::disallowed_methods, reason = "it sleeps between two datagrams")]
    fn wake(&self) -> Result<()> {
        match &self.blocks_in {
            // The stop channel is one of those that it waits for, so the signal has woken it.
            BlocksIn::Select => {}
            // After `close`, `read` reports the end of the stream.
            BlocksIn::Read(conn) => {
                if let Some(conn) = conn.upgrade() {
                    conn.close();
                }
            }
            // `std` cannot interrupt `accept`. So give it what it waits for: a connection.
            BlocksIn::Accept(listener) => {
                let connected = TcpStream::connect_timeout(&listener.local_addr()?, TIMEOUT);
                // If too many other connections wait, ours fails, but one of those wakes the thread.
                if !self.handle.is_finished() {
                    connected.inspect_err(|_| warn!("cannot wake tcp-accept"))?;
                }
            }
            // Likewise a datagram. That can be lost, even on one machine, so repeat it.
            BlocksIn::RecvFrom(udp) => {
                let own_addr = (Ipv4Addr::LOCALHOST, udp.socket.local_addr()?.port()).into();
                while !self.handle.is_finished() {
                    udp.send_to(&Message::new(MessageType::Discovery, ""), own_addr)?;
                    thread::sleep(Duration::from_millis(1));
                }
            }
        }
        Ok(())
    }
}

/// The threads that share one node, and their stop signal.
pub(super) struct Threads {
    started: Vec<Thread>,
    /// Never sends. A message would wake one receiver, but dropping the only sender wakes them all.
    stop_sender: Option<Sender<()>>,
    /// The stop channel. `recv` blocks while the node runs, and fails from the signal on.
    pub(super) stop: Receiver<()>,
}

impl Threads {
    pub(super) fn new() -> Threads {
        let (sender, stop) = bounded(0);
        Threads { started: Vec::new(), stop_sender: Some(sender), stop }
    }

    /// Starts a thread, unless the node is stopping. This runs under the node's lock, as the signal
    /// does. So a thread either is in the list that `stop` joins, or never starts.
    pub(super) fn spawn(
        &mut self,
        name: &str,
        blocks_in: BlocksIn,
        work: impl FnOnce() + Send + 'static,
    ) -> Result<()> {
        // Otherwise the list would grow with each connection. Joining an ended thread does not wait.
        for ended in self.started.extract_if(.., |thread| thread.handle.is_finished()) {
            let _ = ended.handle.join();
        }
        if !self.is_stopping() {
            self.started.push(Thread { handle: threads::spawn(name, work)?, blocks_in });
        }
        Ok(())
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.stop_sender.is_none()
    }

    /// Closes the stop channel, and hands over the threads.
    fn signal_stop(&mut self) -> Vec<Thread> {
        self.stop_sender = None;
        mem::take(&mut self.started)
    }
}

/// Yields the time once per `interval`, and ends as soon as the node stops.
pub(super) fn ticks(node: &SharedNode, interval: Duration) -> impl Iterator<Item = Instant> {
    let (stop, ticker) = (node.lock().threads.stop.clone(), tick(interval));
    iter::from_fn(move || {
        select_biased! {
            recv(stop) -> _ => None,
            recv(ticker) -> now => now.ok(),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_thread_starts_after_the_signal() {
        let mut threads = Threads::new();
        assert!(threads.signal_stop().is_empty() && threads.stop.recv().is_err());
        threads.spawn("late", BlocksIn::Select, || {}).unwrap();
        assert!(threads.started.is_empty());
    }

    #[test]
    fn a_full_backlog_does_not_fail_the_stop() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let addr = listener.local_addr().unwrap();
        let connect = || TcpStream::connect_timeout(&addr, Duration::from_millis(100)).ok();
        let _waiting: Vec<_> = iter::from_fn(connect).take(200).collect();
        let handle = threads::spawn("tcp-accept", || {}).unwrap();
        Thread { handle, blocks_in: BlocksIn::Accept(listener) }.wake().unwrap();
    }

    #[test]
    fn an_ended_thread_leaves_the_list() {
        let mut threads = Threads::new();
        threads.spawn("first", BlocksIn::Select, || {}).unwrap();
        while !threads.started[0].handle.is_finished() {
            thread::yield_now();
        }
        threads.spawn("second", BlocksIn::Select, || {}).unwrap();
        assert_eq!(threads.started.len(), 1);
    }
}
