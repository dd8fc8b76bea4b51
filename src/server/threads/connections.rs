//! Accepts, dials and reads connections. Each one has a thread of its own.

use std::io::ErrorKind;
use std::net::TcpStream;
use std::ops::ControlFlow;
use std::sync::Arc;

use super::{Shell, UNTIMED_MAX};
use crate::gateway::web::{Access, Served};
use crate::network::tcp_connection::Party;
use crate::network::{Batch, ConnId, Inbound, Received, TCPConnection};
use crate::server::server_node::ServerNode;
use crate::server::step::{Flow, Step};
use crate::server::threads::stepping::{is_over, timed};

impl Shell {
    /// Serves a connection. With `is_for_irc` it refuses all other protocols.
    pub(super) fn accept(self: &Arc<Self>, socket: TcpStream, is_for_irc: bool) {
        match self.cm.admit(socket) {
            Ok(conn) => {
                let (id, addr) = (conn.id(), conn.peer());
                self.cm.limit_stranger(&conn);
                self.step_combined(1, |node, step| node.handle_join(id, addr, None, step));
                let shell = self.clone();
                let reader = conn.clone();
                let callback = move |received| match received {
                    Received::Batch(_) if is_for_irc => ControlFlow::Break(()),
                    Received::Http => shell.serve_http(&reader, is_for_irc),
                    received => shell.received(&reader, received),
                };
                if let Err(error) = self.cm.listen_to_connection(&conn, callback) {
                    log::debug!("cannot serve {addr}: cannot start a thread: {error}");
                    self.step(|node, step| node.handle_closed(id, "cannot start a thread", step));
                }
            }
            Err(error) => log::debug!("cannot serve a connection: {error}"),
        }
    }

    /// Starts the dials that the last steps requested. Each one runs on a thread of its own, which then becomes the
    /// reader of the connection.
    pub(super) fn start_dials(self: &Arc<Self>) {
        for address in self.cm.take_dials() {
            let (shell, to) = (self.clone(), address.clone());
            let dialled = self.threads.spawn(&format!("reader-{address}"), move || shell.dial(&to));
            if dialled.is_err() {
                self.step(|node, step| node.dial_failed(&address, false, step));
            }
        }
    }

    pub(super) fn dial(self: &Arc<Self>, address: &str) {
        match self.cm.connect_to_address(address) {
            Ok(conn) => {
                let (id, addr) = (conn.id(), conn.peer());
                let dialled = Some(address.to_string());
                self.step(|node, step| node.handle_join(id, addr, dialled, step));
                self.cm.read_connection(&conn, |received| self.received(&conn, received));
            }
            Err(error) => {
                log::debug!("cannot reach {address}: {error}");
                let refused = error.kind() == ErrorKind::ConnectionRefused;
                self.step(|node, step| {
                    if error.kind() == ErrorKind::InvalidData {
                        // TLS failed. Probably the keys differ, which only an operator can mend.
                        node.core.key_faults.tell(&error, &address, step.now);
                    }
                    node.dial_failed(address, refused, step);
                });
            }
        }
        self.start_dials();
    }

    /// Handles a batch of frames, or the end of the connection.
    pub(super) fn received(
        self: &Arc<Self>,
        conn: &Arc<TCPConnection>,
        received: Received,
    ) -> ControlFlow<()> {
        let flow = match received {
            Received::Batch(batch) => {
                let is_new = conn.party().is_none();
                let flow = self.take_batch(conn, &batch);
                if is_new && conn.party() == Some(Party::Server) {
                    self.note_refuser(conn.id());
                }
                flow
            }
            // Of accepted connections only, which have their own callback.
            Received::Http => ControlFlow::Break(()),
            Received::Irc => self.serve_irc(conn),
            Received::Closed { reason } => {
                self.step_in_turn(conn, |node, step| node.handle_closed(conn.id(), &reason, step));
                ControlFlow::Break(())
            }
        };
        self.start_dials();
        flow
    }

    /// Notes on disk whether the server that has just connected with `conn` refuses guests.
    fn note_refuser(&self, conn: ConnId) {
        let known = self.step(|node, _| {
            let (id, _) = node.servers.iter().find(|(_, info)| info.conn == Some(conn))?;
            Some((id.clone(), node.settings.refusers.contains(id)))
        });
        if let Some((id, refuses)) = known
            && let Err(error) = self.refusers.note(&id, refuses)
        {
            log::warn!("cannot note in the data folder whether {id} refuses guests: {error}");
        }
    }

    /// Serves a browser. If the connection becomes a WebSocket, the node treats it like a new connection.
    fn serve_http(
        self: &Arc<Self>,
        conn: &Arc<TCPConnection>,
        is_for_irc: bool,
    ) -> ControlFlow<()> {
        let id = conn.id();
        self.step_in_turn(conn, |node, step| node.handle_closed(id, "it speaks HTTP", step));
        let access = match is_for_irc {
            _ if self.cm.must_encrypt(conn) => Access::Certificate,
            true => Access::Irc,
            false => Access::Everything,
        };
        let link = self.api_link(conn);
        let server = link.as_ref().map(|link| link as _);
        let served = self.web.serve_with(
            conn,
            access,
            server,
            || self.step_in_turn(conn, |node, step| node.status_without_rooms(step)),
            |is_stranger| {
                self.step_in_turn(conn, |node, step| self.trace.watch(node, step.now, is_stranger))
            },
        );
        match served {
            Served::Closed => return ControlFlow::Break(()),
            Served::Irc => return self.serve_irc(conn),
            Served::Messages => {}
        }
        self.step_in_turn(conn, |node, step| node.handle_join(id, conn.peer(), None, step));
        ControlFlow::Continue(())
    }

    /// A step for the reader of `conn`, behind the other readers of its kind. Thousands of them must not get ahead of a heartbeat.
    pub(super) fn step_in_turn<R>(
        &self,
        conn: &TCPConnection,
        body: impl FnOnce(&mut ServerNode, &Step) -> R,
    ) -> R {
        let turn = self.combiner.line_up(conn.party(), false);
        self.step_combined(1, |node, step| {
            drop(turn);
            body(node, step)
        })
    }

    /// The same for a reader that changes nothing, and so needs no step. A look is shorter than a CHAT, so a client does not queue for it.
    pub(super) fn look_in_turn<R>(
        &self,
        conn: &TCPConnection,
        look: impl FnOnce(&ServerNode) -> R,
    ) -> R {
        let turn = self.combiner.line_up(conn.party(), true);
        let node = self.node.lock();
        drop(turn);
        look(&node)
    }

    /// Passes the frames of one read to the node, in steps of about [`STEP_TIME`](super::stepping::STEP_TIME). Between
    /// two steps other threads can take the lock. If a frame has to wait, the reader stops here, without the lock,
    /// until the node resumes it.
    pub(super) fn take_batch(&self, conn: &TCPConnection, batch: &Batch) -> ControlFlow<()> {
        let mut taken = 0;
        while taken < batch.len() {
            let is_chat = matches!(batch.get(taken), Some(Inbound::Chat(_)));
            let turn = self.combiner.line_up(conn.party(), is_chat);
            let flow = self.step_combined(batch.len() - taken, |node, step| {
                // The next reader can line up now, and settle for this one.
                drop(turn);
                self.take_frames(node, conn.id(), batch, &mut taken, step, || is_over(step))
            });
            match flow {
                Flow::Done => {}
                Flow::Close => return ControlFlow::Break(()),
                Flow::Wait => {
                    // When the node stops, it closes the connection, which also ends this wait.
                    conn.wait_resumed();
                    if self.threads.is_stopped() || conn.party().is_none() && conn.is_closing() {
                        return ControlFlow::Break(());
                    }
                }
            }
        }
        ControlFlow::Continue(())
    }

    /// Handles the frames of `batch` after the first `taken`, until one has to wait or the step `is_over`.
    pub(super) fn take_frames(
        &self,
        node: &mut ServerNode,
        conn: ConnId,
        batch: &Batch,
        taken: &mut usize,
        step: &Step,
        is_over: impl Fn() -> bool,
    ) -> Flow {
        let mut untimed = 0;
        let is_server = node.core.is_peer(conn);
        while let Some(frame) = batch.get(*taken) {
            if self.pass_to_election(node, conn, &frame) {
                *taken += 1;
                continue;
            }
            let is_request = !is_server && !matches!(frame, Inbound::Chat(_));
            let process = |node: &mut ServerNode| node.process_next(conn, batch, *taken, step);
            let (count, flow) =
                if is_request { timed(node, conn, step, process) } else { process(node) };
            if flow != Flow::Done {
                return flow;
            }
            *taken += count;
            // Read the clock rarely for CHATs, but after every other request.
            untimed += if matches!(frame, Inbound::Chat(_)) { count } else { UNTIMED_MAX };
            if untimed >= UNTIMED_MAX {
                untimed = 0;
                if is_over() {
                    break;
                }
            }
        }
        Flow::Done
    }
}
