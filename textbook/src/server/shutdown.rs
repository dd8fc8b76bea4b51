//! How a node stops: signal, wake, join.
//!
//! Rust cannot kill a thread. A thread ends when its function returns, so it must be asked to. But
//! our threads spend their time in calls that block, where they see no request. So a stop has three
//! steps:
//!
//! 1. **Signal.** Close a channel that all threads can see. From then on, no new thread starts.
//! 2. **Wake** each thread, in the way that fits the call in which it blocks: see [`BlocksIn`].
//! 3. **Join** each thread, which means to wait until its function has returned.
//!
//! Other servers and the clients only see their connections end, just as after a crash.

use std::mem;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded};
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
pub struct RunningNode(pub(super) SharedNode);

impl RunningNode {
    /// Returns when all threads of the node have ended and all its sockets are closed.
    ///
    /// It fails if a thread cannot be woken, as when the machine has lost the node's IP address.
    /// The threads that it has not yet joined then stay behind.
    pub fn stop(self) -> Result<()> {
        // The lock is released at the semicolon. A thread may need the lock in order to end, so
        // joining it under the lock would be a deadlock.
        let started = self.0.lock().shutdown.signal();
        // The newest first, so the readers end before `tcp-accept`. Waking that thread takes a new
        // socket, and the readers may hold all the sockets that the system allows one process.
        for next in started.into_iter().rev() {
            next.wake()?;
            threads::join(next.handle);
        }
        // Each of those threads owned an `Arc` of the node. Ours is the last, so the node can be
        // taken out of the `Arc`, and then out of the `Mutex`.
        let mutex = Arc::into_inner(self.0).expect("all other owners have ended");
        let node = mutex.into_inner();
        // The sender thread ends last, because the others could queue messages until now.
        node.connection_manager.stop();
        info!("{} has stopped", node.server_id);
        Ok(())
    }
}

/// The call in which a thread blocks, with what is needed to wake it there.
pub(super) enum BlocksIn {
    /// `select_biased!`, on the stop channel among others.
    Select,
    /// `read`. A `Weak` is a pointer that does not own, so it keeps no ended connection open.
    Read(Weak<TCPConnection>),
    /// `accept`. This second handle of the listener keeps the port open until the stop connects.
    Accept(TcpListener),
    /// `recv_from`, on this socket.
    RecvFrom(Arc<UDPHandler>),
}

/// A thread that a stop must wake and join.
struct StartedThread {
    handle: JoinHandle<()>,
    blocks_in: BlocksIn,
}

impl StartedThread {
    /// Makes the blocking call return. It also works if the thread has not yet reached that call.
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
                if let Err(error) = connected
                    && !self.handle.is_finished()
                {
                    warn!("cannot wake tcp-accept");
                    return Err(error.into());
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

/// What a node needs for its stop: the signal, and the list of its threads.
pub(super) struct Shutdown {
    started: Vec<StartedThread>,
    /// Never sends. A message would wake one receiver, but dropping the only sender wakes them all.
    stop_sender: Option<Sender<()>>,
    stop_receiver: Receiver<()>,
}

impl Shutdown {
    pub(super) fn new() -> Shutdown {
        let (stop_sender, stop_receiver) = bounded(0);
        Shutdown { started: Vec::new(), stop_sender: Some(stop_sender), stop_receiver }
    }

    /// Adds a thread to those that a stop wakes and joins.
    pub(super) fn register(&mut self, handle: JoinHandle<()>, blocks_in: BlocksIn) {
        // Ended threads leave the list, or it would grow with each connection. Joining those does
        // not wait.
        for ended in self.started.extract_if(.., |started| started.handle.is_finished()) {
            let _ = ended.handle.join();
        }
        self.started.push(StartedThread { handle, blocks_in });
    }

    /// The stop channel. Its `recv` blocks while the node runs, and fails from the signal on.
    pub(super) fn stop_channel(&self) -> Receiver<()> {
        self.stop_receiver.clone()
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.stop_sender.is_none()
    }

    /// Closes the stop channel, and hands over the threads.
    fn signal(&mut self) -> Vec<StartedThread> {
        self.stop_sender = None;
        mem::take(&mut self.started)
    }
}

#[cfg(test)]
mod tests {
    use std::iter;

    use parking_lot::Mutex;

    use super::*;
    use crate::server::ServerNode;
    use crate::server::server_node::tests::node;

    #[test]
    fn no_thread_starts_after_the_signal() {
        let node = Arc::new(Mutex::new(node("n1")));
        let stop = node.lock().shutdown.stop_channel();
        assert!(node.lock().shutdown.signal().is_empty() && stop.recv().is_err());
        ServerNode::start_thread(&node, "late", BlocksIn::Select, |_| {}).unwrap();
        assert!(node.lock().shutdown.started.is_empty());
    }

    #[test]
    fn a_full_backlog_does_not_fail_the_stop() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let addr = listener.local_addr().unwrap();
        let connect = || TcpStream::connect_timeout(&addr, Duration::from_millis(100)).ok();
        let _waiting: Vec<_> = iter::from_fn(connect).take(200).collect();
        let handle = threads::spawn("tcp-accept", || {}).unwrap();
        StartedThread { handle, blocks_in: BlocksIn::Accept(listener) }.wake().unwrap();
    }

    #[test]
    fn an_ended_thread_leaves_the_list() {
        let mut shutdown = Shutdown::new();
        shutdown.register(threads::spawn("first", || {}).unwrap(), BlocksIn::Select);
        while !shutdown.started[0].handle.is_finished() {
            thread::yield_now();
        }
        shutdown.register(threads::spawn("second", || {}).unwrap(), BlocksIn::Select);
        assert_eq!(shutdown.started.len(), 1);
    }
}
