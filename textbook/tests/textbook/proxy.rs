//! A proxy in front of each server, through which a test delays or cuts single links.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use parking_lot::{Condvar, Mutex};
use textbook::domain::Message;
use textbook::error::Result;
use textbook::network::{ConnectionManager, TCPConnection};

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Link {
    Open,
    /// Nothing passes until the link opens again, not even the end of a connection.
    Delayed,
    /// Each connection ends with its next message.
    Cut,
    /// The caller's half of a connection ends with the next message, and the server is not told.
    /// The link is then open for new connections.
    HalfCut,
}

/// The state of each link, by the names of its two ends in alphabetical order.
#[derive(Default)]
pub(crate) struct Links {
    states: Mutex<BTreeMap<[String; 2], Link>>,
    changed: Condvar,
}

fn ends(a: &str, b: &str) -> [String; 2] {
    [a.min(b), a.max(b)].map(String::from)
}

impl Links {
    pub(crate) fn set(&self, a: &str, b: &str, link: Link) {
        self.states.lock().insert(ends(a, b), link);
        self.changed.notify_all();
    }

    /// Passes each connection that `listener` accepts on to the server `id` at `addr`.
    pub(crate) fn start_proxy(self: &Arc<Self>, listener: TcpListener, id: &str, addr: SocketAddr) {
        let (links, id) = (Arc::clone(self), id.to_string());
        thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let (links, id) = (Arc::clone(&links), id.clone());
                thread::spawn(move || links.connect(&TCPConnection { socket }, &id, addr));
            }
        });
    }

    fn connect(&self, caller: &TCPConnection, id: &str, addr: SocketAddr) -> Result<()> {
        let hello = caller.receive()?;
        let link = ends(hello.sender_id.split('#').next().unwrap(), id);
        let server = ConnectionManager::connect_to(&addr.ip().to_string(), addr.port())?;
        let is_half_cut = AtomicBool::new(false);
        // Passes messages on until the connection ends.
        let forward = |mut next: Result<Message>, from: &TCPConnection, to: &TCPConnection| {
            loop {
                match self.wait_for_turn(&link) {
                    Link::HalfCut => {
                        is_half_cut.store(true, Ordering::SeqCst);
                        caller.close();
                    }
                    Link::Open if next.and_then(|msg| to.send(&msg)).is_ok() => {}
                    _ => break,
                }
                next = from.receive();
            }
            if is_half_cut.load(Ordering::SeqCst) {
                while from.receive().is_ok() {}
            } else {
                to.close();
            }
        };
        thread::scope(|scope| {
            scope.spawn(|| forward(server.receive(), &server, caller));
            forward(Ok(hello), caller, &server);
        });
        Ok(())
    }

    /// Waits while the link is delayed, and returns its state.
    fn wait_for_turn(&self, link: &[String; 2]) -> Link {
        let mut states = self.states.lock();
        self.changed.wait_while(&mut states, |states| states.get(link) == Some(&Link::Delayed));
        if states.get(link) == Some(&Link::HalfCut) {
            states.remove(link);
            return Link::HalfCut;
        }
        states.get(link).copied().unwrap_or(Link::Open)
    }
}
