//! A proxy in front of each server, through which a test delays or cuts single links.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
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
        thread::scope(|scope| {
            scope.spawn(|| self.forward(&link, server.receive(), &server, caller));
            self.forward(&link, Ok(hello), caller, &server);
        });
        Ok(())
    }

    fn forward(
        &self,
        link: &[String; 2],
        mut next: Result<Message>,
        from: &TCPConnection,
        to: &TCPConnection,
    ) {
        while self.wait_until_open(link) && next.and_then(|msg| to.send(&msg)).is_ok() {
            next = from.receive();
        }
        to.close();
    }

    /// Returns false if the link is cut.
    fn wait_until_open(&self, link: &[String; 2]) -> bool {
        let mut states = self.states.lock();
        self.changed.wait_while(&mut states, |states| states.get(link) == Some(&Link::Delayed));
        states.get(link) != Some(&Link::Cut)
    }
}
