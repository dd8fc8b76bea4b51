//! The threads that read connections: one for each connection, from accept to close. The thread that dials another
//! server reads that connection too (`start_dials` in `src/server/threads/connections.rs`).

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;

use log::{Level, debug, log_enabled, trace};

use super::batch::Batch;
use super::connection_manager::ConnectionManager;
use super::tcp_connection::{Opening, TCPConnection};
use crate::protocol::Refusal;
use crate::system::limits::THREADS_REMEDY;

/// What a reader thread passes to its callback.
#[derive(Debug)]
pub enum Received {
    /// All frames that one read completed, in order; never empty. An error that
    /// [closes](crate::protocol::Code::closes) the connection is always the last item: queue the reply now.
    Batch(Batch),
    /// The first call, if the connection begins with HTTP. Serve it with [`receive_raw`](TCPConnection::receive_raw) and
    /// [`write_raw`](TCPConnection::write_raw). Batches follow if that ended with an [`upgrade`](TCPConnection::upgrade) and the callback
    /// returns `Continue`.
    Http,
    /// The first call, if the connection begins with IRC. Serve it in the same way until it ends.
    Irc,
    /// The last call: no more frames will come, and none can be sent.
    Closed {
        /// The reason, for the log.
        reason: String,
    },
}

impl ConnectionManager {
    /// Starts a thread `reader-<peer>` that runs [`read_connection`](Self::read_connection). If the system cannot start
    /// another thread, it closes the connection and fails without calling `callback`.
    pub fn listen_to_connection(
        self: &Arc<Self>,
        conn: &Arc<TCPConnection>,
        callback: impl FnMut(Received) -> ControlFlow<()> + Send + 'static,
    ) -> io::Result<()> {
        let (manager, reader) = (Arc::clone(self), Arc::clone(conn));
        let body = move || manager.read_connection(&reader, callback);
        self.threads.spawn_spare(&format!("reader-{}", conn.peer()), body).inspect_err(|error| {
            self.note_refusal(&format!("cannot start a thread: {error} ({THREADS_REMEDY})"));
            let reason = "this server cannot start a thread for another connection";
            conn.dismiss(&Refusal::too_many_connections(reason));
            self.forget(conn.id());
        })
    }

    /// Reads `conn` on this thread until it ends, the callback returns `Break`, or invalid data closes it. Then it
    /// unbinds the connection, passes [`Received::Closed`] to the callback, sends the queue, and closes and forgets the
    /// connection.
    pub(crate) fn read_connection(
        &self,
        conn: &Arc<TCPConnection>,
        mut callback: impl FnMut(Received) -> ControlFlow<()>,
    ) {
        let reason = self.read_until_end(conn, &mut callback);
        self.unbind(conn.id());
        debug!("{} ({}) ends: {reason}", conn.id(), conn.peer());
        let _ = callback(Received::Closed { reason });
        conn.finish();
        self.forget(conn.id());
    }

    /// Passes batches to `callback` until the connection ends. Returns the reason.
    fn read_until_end(
        &self,
        conn: &TCPConnection,
        callback: &mut impl FnMut(Received) -> ControlFlow<()>,
    ) -> String {
        match conn.open(self.settings.tls.accepts.as_ref()) {
            Ok(Opening::Http) => {
                if callback(Received::Http).is_break() {
                    return "served by HTTP".into();
                }
            }
            Ok(Opening::Irc) => {
                let _ = callback(Received::Irc);
                return "served by IRC".into();
            }
            Ok(Opening::Messages) if self.must_encrypt(conn) => {
                let error = Refusal::tls_needed();
                conn.queue(&error.to_message(&self.settings.sender_id, "").to_frame());
                return error.to_string();
            }
            Ok(Opening::Messages) => {}
            Err(error) => return error.to_string(),
        }
        read_batches(conn, callback)
    }
}

fn read_batches(
    conn: &TCPConnection,
    callback: &mut impl FnMut(Received) -> ControlFlow<()>,
) -> String {
    loop {
        let received = conn.receive_batch();
        if conn.is_closing() {
            // This side closed the connection, so its last frames no longer matter.
            return "closed by this side".into();
        }
        let batch = match received {
            Ok(batch) if batch.is_empty() => return "closed by the other side".into(),
            Ok(batch) => batch,
            Err(error) => return error.to_string(),
        };
        let fault = batch.closing_fault().map(ToString::to_string);
        trace_batch(conn, &batch);
        let flow = callback(Received::Batch(batch));
        if let Some(fault) = fault {
            return fault;
        }
        if flow.is_break() {
            return "closed by this side".into();
        }
    }
}

fn trace_batch(conn: &TCPConnection, batch: &Batch) {
    if log_enabled!(Level::Trace) {
        for frame in batch.iter() {
            trace!("{} from {}: {frame:?}", conn.id(), conn.peer());
        }
    }
}
