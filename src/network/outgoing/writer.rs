//! The thread that writes to a slow reader, with blocking writes.

use std::io::{self, ErrorKind, Write as _};
use std::mem;
use std::net::Shutdown;
use std::sync::Arc;
use std::time::{Duration, Instant};

use log::{Level, debug, log};

use super::{LINGER, Outgoing, TlsSession, is_timeout};

/// How often a blocked writer thread checks whether it should give up.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// The writer thread takes whole frames of about this many bytes at a time. They can no longer be dropped.
const CHUNK_BYTES: usize = 64 * 1024;

/// What the writer thread does next.
enum Next {
    /// Write the frames that it took.
    Write,
    /// Everything is sent, and the connection is to be closed.
    Close,
    /// Everything is sent: end. The next byte that the socket does not take at once starts another writer.
    Rest,
}

impl Outgoing {
    /// Starts the writer thread, or closes the connection.
    pub(super) fn start_writer(self: &Arc<Self>, is_stranger: bool, is_server: bool) {
        let permit = self.unread.budget().stranger_writer();
        let is_stranger = is_stranger && !self.tls.get().is_some_and(TlsSession::has_key);
        if is_stranger && permit.is_none() {
            return self.close();
        }
        let (writer, permit) = (Arc::clone(self), permit.filter(|_| is_stranger));
        let body = move || {
            writer.write_rest();
            drop(permit);
        };
        let name = format!("writer-{}", self.peer);
        let started = if is_server {
            self.threads.spawn(&name, body)
        } else {
            self.threads.spawn_spare(&name, body)
        };
        if let Err(error) = started {
            // Strangers must not be able to fill the log.
            let level = if is_stranger { Level::Debug } else { Level::Warn };
            log!(level, "closing {}: cannot start a thread to send its data: {error}", self.peer);
            self.close();
        }
    }

    /// The writer thread.
    fn write_rest(&self) {
        if let Err(error) = self.try_write_rest() {
            debug!("cannot send to {}: {error}", self.peer);
            self.close();
        }
    }

    fn try_write_rest(&self) -> io::Result<()> {
        // Affects blocking writes only. Without it a blocked write would miss the deadline.
        self.socket.set_write_timeout(Some(WRITE_TIMEOUT))?;
        let mut chunk = Vec::new();
        // Records that the socket did not take at once.
        self.encrypt_chunk(&mut chunk);
        self.write_chunk(&chunk)?;
        loop {
            match self.next_chunk(&mut chunk) {
                Next::Write => {
                    // Not under the lock of the queue, since others wait for that.
                    self.encrypt_chunk(&mut chunk);
                    self.write_chunk(&chunk)?;
                }
                Next::Close => break self.linger(),
                Next::Rest => break,
            }
        }
        Ok(())
    }

    /// Moves the next whole frames into `chunk`. If there are none, decides under the same lock whether to close or to
    /// end, so that a later flush finds `in_hand` up to date.
    fn next_chunk(&self, chunk: &mut Vec<u8>) -> Next {
        let mut state = self.state.lock();
        chunk.clear();
        state.in_hand = Some(0);
        if !state.closed {
            state.queue.take_frames(chunk, CHUNK_BYTES);
        }
        if !chunk.is_empty() {
            state.in_hand = Some(chunk.len());
            self.count(&state);
            return Next::Write;
        }
        if state.closing.is_some() {
            return Next::Close;
        }
        (state.in_hand, state.has_writer) = (None, false);
        self.count(&state);
        Next::Rest
    }

    /// Turns `chunk` into TLS records, if the connection uses TLS. Records that the socket did not take before come first.
    fn encrypt_chunk(&self, chunk: &mut Vec<u8>) {
        if let Some(tls) = self.tls.get() {
            let plain = mem::take(chunk);
            tls.encrypt_all(&plain, chunk);
        }
    }

    /// Writes all of `bytes` within `limit`. Blocks: only for the thread that reads, while nothing is queued.
    pub(in crate::network) fn write_all(&self, bytes: &[u8], limit: Duration) -> io::Result<()> {
        let deadline = Instant::now() + limit;
        let mut records = Vec::new();
        let mut rest = bytes;
        if let Some(tls) = self.tls.get() {
            tls.encrypt_all(bytes, &mut records);
            rest = &records;
        }
        while !rest.is_empty() {
            // After the deadline the timeout is 0, which is an error.
            let timeout = deadline.saturating_duration_since(Instant::now());
            self.socket.set_write_timeout(Some(timeout))?;
            match (&*self.socket).write(rest) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(count) => rest = &rest[count..],
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn write_chunk(&self, mut chunk: &[u8]) -> io::Result<()> {
        while !chunk.is_empty() {
            match (&*self.socket).write(chunk) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(count) => chunk = &chunk[count..],
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if is_timeout(&error) => {}
                Err(error) => return Err(error),
            }
            let state = self.state.lock();
            let overdue = state.closing.is_some_and(|deadline| Instant::now() >= deadline);
            if state.closed || (overdue && !chunk.is_empty()) {
                return Err(ErrorKind::TimedOut.into());
            }
        }
        Ok(())
    }

    /// Shuts the sending half, waits briefly for the other side to shut its own, then closes.
    fn linger(&self) {
        if let Some(tls) = self.tls.get() {
            let mut goodbye = Vec::new();
            tls.close(&mut goodbye);
            // If this fails, the other side sees the end of the stream all the same.
            let _ = self.write_chunk(&goodbye);
        }
        let _ = self.socket.shutdown(Shutdown::Write);
        let deadline = Instant::now() + LINGER;
        let mut state = self.state.lock();
        while !state.reader_ended && !state.closed {
            if self.changed.wait_until(&mut state, deadline).timed_out() {
                break;
            }
        }
        drop(state);
        self.close();
    }
}
