//! Connects the IRC gateway with the node.

use std::cell::Cell;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::Shell;
use crate::gateway::irc::{IrcGateway, Link, refuse_plain};
use crate::network::{Batch, TCPConnection};
use crate::server::settings::NodeConfig;

/// An IRC client and its server.
struct IrcLink<'a> {
    shell: &'a Arc<Shell>,
    conn: &'a Arc<TCPConnection>,
    /// Whether the client has asked for a name before.
    has_asked: Cell<bool>,
}

/// How long a client waits before it asks again, if strangers from its address ask too much.
const PAUSE: Duration = Duration::from_millis(100);

/// The gateway of the server with `config`.
pub(super) fn gateway_of(config: &NodeConfig) -> IrcGateway {
    let has_log = config.design.has_one_order();
    // Without accounts there is one password, which is derived from the key.
    let has_passwords = has_log || config.key.is_some();
    IrcGateway::new(config.server_id.as_str(), config.cluster.as_str())
        .offering(has_log, has_passwords)
        .linking_to(format!(
            "http{}://{}/",
            if config.key.is_some() { "s" } else { "" },
            config.address
        ))
}

impl Shell {
    /// Serves an IRC client until its connection ends.
    pub(super) fn serve_irc(self: &Arc<Self>, conn: &Arc<TCPConnection>) -> ControlFlow<()> {
        // The node gets to know the connection when its client has registered.
        self.step_in_turn(conn, |node, step| node.handle_closed(conn.id(), "it speaks IRC", step));
        if self.cm.must_encrypt(conn) {
            refuse_plain(conn);
        } else {
            self.irc.serve(conn, &IrcLink { shell: self, conn, has_asked: Cell::new(false) });
        }
        ControlFlow::Break(())
    }
}

impl Link for IrcLink<'_> {
    fn open(&self) {
        let (id, addr) = (self.conn.id(), self.conn.peer());
        self.shell.step_in_turn(self.conn, |node, step| node.handle_join(id, addr, None, step));
    }

    fn is_in_use(&self, name: &str) -> bool {
        let (ip, is_first) = (self.conn.peer().ip(), !self.has_asked.replace(true));
        loop {
            let (answer, now) = self.shell.step_in_turn(self.conn, |node, step| {
                let may_ask = node.core.may_stranger_ask(ip, is_first, step);
                (may_ask.then(|| node.core.is_name_in_use(name, step)), step.now)
            });
            if let Some(is_in_use) = answer {
                return is_in_use;
            }
            if !self.wait(now + PAUSE) {
                return true;
            }
        }
    }

    fn pass_on(&self, messages: &Batch) {
        // If the node has ended the session, the gateway learns it from the connection.
        let _ = self.shell.take_batch(self.conn, messages);
        self.shell.start_dials();
    }

    fn wait(&self, deadline: Instant) -> bool {
        self.conn.wait_resumed_until(deadline);
        !self.conn.is_closing()
    }

    fn send(&self, line: &[u8]) {
        self.conn.queue_line(line);
    }
}
