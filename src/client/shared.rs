//! The state that the threads of a client share, and the work of each thread.
//!
//! One lock guards the session and its connection. Each step runs under it and queues its messages, so that they are
//! sent in the order of steps. Bytes are written and events reported after the lock is released.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clock and hands it on")]

use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use crossbeam_channel::{Receiver, Sender, select};
use parking_lot::{Condvar, Mutex};

use super::chat_client::{ClientSettings, OUTSTANDING_BYTES_MAX};
use super::event::ClientEvent;
use super::outbox::Outbox;
use super::session::{Effects, Next, Session};
use crate::network::outgoing::Overflow;
use crate::network::{ConnectionManager, Inbound, Received, TCPConnection, UDPHandler};
use crate::protocol::Envelope;
use crate::system::threads::Threads;

/// The limit of the send queue, in bytes: all outstanding messages, with every byte escaped.
const SEND_QUEUE_BYTES_MAX: usize = 8 * OUTSTANDING_BYTES_MAX;

/// The shared state.
#[derive(Debug)]
pub(crate) struct Inner {
    pub(super) settings: ClientSettings,
    /// Taken before `state`. Its holder may wait for the disk.
    pub(super) outbox: Option<Mutex<Outbox>>,
    /// Guards the session. Frames are queued under it, but nothing is written and no thread waits.
    pub(super) state: Mutex<State>,
    /// Signalled when a message is acknowledged or refused, and when the session ends.
    pub(super) settled: Condvar,
    pub(super) manager: Arc<ConnectionManager>,
    pub(super) udp_handler: UDPHandler,
    pub(crate) threads: Threads,
    pub(super) events: (Sender<ClientEvent>, Receiver<ClientEvent>),
    /// Whether a reader thread waits because the queue of events is full. Then silence is not the server's fault.
    pub(super) telling: AtomicBool,
    /// Wakes the keeper thread. One token is enough.
    pub(super) wake: (Sender<()>, Receiver<()>),
}

/// The state under the lock.
#[derive(Debug)]
pub(super) struct State {
    pub(super) session: Session,
    /// The connection of the session, `None` while there is none.
    pub(super) server_connection: Option<Arc<TCPConnection>>,
    /// Whether a reader thread is still running, for this connection or the one before.
    pub(super) reading: bool,
    /// Why the last connection was given up.
    pub(super) last_reason: String,
}

impl State {
    /// Whether the last connection is closed, and its reader has ended.
    pub(super) fn is_disconnected(&self) -> bool {
        !self.reading && self.server_connection.is_none()
    }
}

impl Inner {
    /// Runs a step of the session, sends its messages and reports its events.
    pub(super) fn step(&self, step: impl FnOnce(&mut Session) -> Effects) {
        let mut state = self.state.lock();
        let step = step(&mut state.session);
        let conn = Self::queue(&mut state, &step);
        drop(state);
        self.keep(&step.events);
        self.settled.notify_all();
        flush(conn);
        self.tell(step.events);
    }

    /// Whether the client will send nothing more.
    pub(super) fn is_over(&self, state: &State) -> bool {
        state.session.is_ended() || self.threads.is_stopped()
    }

    /// Queues the messages of `step`, so that they are sent in the order of steps. Closes the connection if the step
    /// says so. Returns the connection to flush.
    pub(super) fn queue(state: &mut State, step: &Effects) -> Option<Arc<TCPConnection>> {
        let conn = state.server_connection.clone();
        if let Some(conn) = &conn {
            for msg in &step.send {
                conn.queue(&msg.to_frame());
            }
        }
        if let Next::Move { reason } | Next::End { reason } = &step.next {
            state.last_reason.clone_from(reason);
            if let Some(conn) = state.server_connection.take() {
                // This wakes the reader, which wakes the keeper when it ends.
                conn.close();
            }
        }
        conn.filter(|_| !step.send.is_empty())
    }

    /// Notes in the outbox how far the session has come, and which messages `events` have settled.
    fn keep(&self, events: &[ClientEvent]) {
        let Some(mut outbox) = self.outbox.as_ref().map(Mutex::lock) else { return };
        let life = self.state.lock().session.life();
        let mut kept = outbox.note(life);
        for event in events {
            if let ClientEvent::Acked { message_id } | ClientEvent::Refused { message_id, .. } =
                event
            {
                kept = kept.and_then(|()| outbox.done(message_id));
            }
        }
        if let Err(error) = kept {
            // The next run sends these messages again, and the servers recognise them.
            log::warn!("cannot write the outbox: {error}");
        }
    }

    /// Reports events to the user. Blocks while their queue is full.
    fn tell(&self, events: Vec<ClientEvent>) {
        let queue = &self.events.0;
        for item in events {
            let Err(full) = queue.try_send(item) else { continue };
            self.telling.store(true, Ordering::Relaxed);
            select! {
                send(queue, full.into_inner()) -> _ => {}
                recv(self.threads.stopped()) -> _ => {}
            }
            self.telling.store(false, Ordering::Relaxed);
        }
    }

    /// Uses `conn`, a new connection to `address`: joins the cluster on it and starts its reader.
    pub(super) fn adopt(self: &Arc<Self>, conn: Arc<TCPConnection>, address: &str) {
        conn.set_bound(SEND_QUEUE_BYTES_MAX, Overflow::Reset);
        let mut state = self.state.lock();
        let step = state.session.on_connected(address, Instant::now());
        state.server_connection = Some(Arc::clone(&conn));
        state.reading = true;
        Self::queue(&mut state, &step);
        drop(state);
        self.keep(&[]);
        conn.flush();
        let (inner, reader) = (Arc::clone(self), Arc::clone(&conn));
        let callback = move |received| inner.on_received(&reader, received);
        if let Err(error) = self.manager.listen_to_connection(&conn, callback) {
            self.on_closed(&conn, &format!("cannot start a thread: {error}"));
        }
    }

    fn on_received(&self, conn: &Arc<TCPConnection>, received: Received) -> ControlFlow<()> {
        let batch = match received {
            Received::Batch(batch) => batch,
            // Of accepted connections only.
            Received::Http | Received::Irc => return ControlFlow::Break(()),
            Received::Closed { reason } => {
                self.on_closed(conn, &reason);
                return ControlFlow::Break(());
            }
        };
        for frame in batch.iter() {
            let msg = match frame {
                Inbound::Message(msg) => msg.clone(),
                Inbound::Chat(chat) => chat.to_message().to_envelope(),
                // Skip an invalid frame. If it must end the connection, the reader does that.
                Inbound::Fault(_) | Inbound::Request(_) => continue,
            };
            self.receive_message(conn, msg)?;
        }
        conn.flush();
        ControlFlow::Continue(())
    }

    /// Handles `msg` if it came on the current connection. Returns `Break` if that connection is over.
    pub(super) fn receive_message(
        &self,
        conn: &Arc<TCPConnection>,
        msg: Envelope,
    ) -> ControlFlow<()> {
        let mut state = self.state.lock();
        if !is_present(&state, conn) {
            return ControlFlow::Break(());
        }
        let was_online = state.session.is_online();
        let step = state.session.on_message(msg, Instant::now());
        let turned = state.session.is_online() != was_online || step.next != Next::Stay;
        Self::queue(&mut state, &step);
        drop(state);
        let settles = |event: &ClientEvent| {
            matches!(
                event,
                ClientEvent::Acked { .. } | ClientEvent::Refused { .. } | ClientEvent::Ended { .. }
            )
        };
        let has_settled = step.events.iter().any(settles);
        if has_settled || turned {
            self.keep(&step.events);
        }
        if has_settled || step.events.iter().any(|it| matches!(it, ClientEvent::Answer(..))) {
            self.settled.notify_all();
        }
        if turned {
            self.wake_keeper();
        }
        self.tell(step.events);
        if step.next == Next::Stay { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }

    fn on_closed(&self, conn: &Arc<TCPConnection>, reason: &str) {
        let mut state = self.state.lock();
        let mut events = Vec::new();
        if is_present(&state, conn) {
            state.server_connection = None;
            state.last_reason = reason.into();
            events = state.session.on_lost(reason);
        }
        drop(state);
        self.tell(events);
        self.state.lock().reading = false;
        self.wake_keeper();
    }

    fn wake_keeper(&self) {
        // If the channel is full, it holds a token already.
        let _ = self.wake.0.try_send(());
    }

    /// Informs the session that time has passed.
    pub(super) fn tick(&self) {
        if !self.telling.load(Ordering::Relaxed) {
            self.step(|session| session.on_tick(Instant::now()));
        }
    }
}

fn is_present(state: &State, conn: &Arc<TCPConnection>) -> bool {
    state.server_connection.as_ref().is_some_and(|present| present.id() == conn.id())
}

/// Writes what was queued on `conn`.
pub(super) fn flush(conn: Option<Arc<TCPConnection>>) {
    if let Some(conn) = conn {
        conn.flush();
    }
}
