//! The sending half of a connection: a queue of bytes, and the thread that writes them to a slow reader.
//!
//! ```text
//!    a thread that steps ── queue ──▶ [frame][frame][frame] ◀── flush: send what the socket takes at once
//!      (never blocks)                         │
//!                                             └──▶ writer-<peer>: the rest, with blocking writes;
//!                                                  started when needed, ends when the queue is empty
//! ```
//!
//! The queue is a [`SendQueue`]: a message for many connections is in memory once.
//!
//! Promise: frames leave whole and in the order of [`Outgoing::queue`], and queueing never blocks. Another thread may
//! write only while the writer thread holds no older bytes. Otherwise later bytes would overtake earlier ones.
//!
//! Price: the queue is bounded. When it is full, a link to a server is reset; the anti-entropy between servers repairs
//! the loss. A client gets ERROR `SLOW_CONSUMER` after the frame that is partly sent, and is closed.
//!
//! A connection closes in two steps. First only the sending half is shut. Both halves are shut when the reader has seen
//! the other side close, or after [`LINGER`]. If both were shut at once, the kernel could send a reset to a client that
//! is still writing, and the client would lose the ERROR that explains the closing.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clock: closing has a deadline")]

use std::io::{self, ErrorKind};
use std::mem;
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use log::{debug, info, warn};
use parking_lot::{Condvar, Mutex, MutexGuard};

use super::budget::{Budget, Share};
use super::frames::{Block, Blocks};
use super::framing::Framing;
use super::send_queue::SendQueue;
use super::tls::TlsSession;
use super::translator::{Translated, Translator, notice_in};
use super::web_socket;
use crate::protocol::{Event, Message, Refusal};
use crate::system::threads::Threads;

mod writer;

/// How long a closing connection may take to send its queue.
pub(crate) const CLOSE_FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

/// How long to wait for the other side to close its half, after ours is shut.
pub(crate) const LINGER: Duration = Duration::from_secs(1);

/// What happens when the queue is full.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Overflow {
    /// A client: drop the frames that are not partly sent, send SLOW_CONSUMER, close.
    #[default]
    SlowConsumer,
    /// A server: close at once. The loss is repaired when the link is back.
    Reset,
}

/// The sending half of one connection.
#[derive(Debug)]
pub(crate) struct Outgoing {
    socket: Arc<TcpStream>,
    peer: SocketAddr,
    /// Starts the writer.
    threads: Threads,
    /// The `sender_id` of the SLOW_CONSUMER error.
    sender_id: Arc<str>,
    /// Whether [`resume`](Self::resume) was called since the last wait for it. A leaf lock.
    resumed: Mutex<bool>,
    /// Signalled with `resumed`.
    resumes: Condvar,
    /// Held while bytes are sent without blocking. Threads that queue do not wait for it, since sending takes long.
    /// `state` is locked under it.
    sending: Mutex<()>,
    /// Only the session in `tls` is locked under this lock, and nothing blocks under it.
    state: Mutex<State>,
    /// Encrypts what is sent, if the connection uses TLS. Its lock is a leaf.
    tls: OnceLock<TlsSession>,
    /// Converts what is queued, if the client uses another protocol.
    translator: OnceLock<Arc<dyn Translator>>,
    /// Signalled when the reader has ended or the socket is shut, for a writer that lingers.
    changed: Condvar,
    /// The memory that a slow client uses alone, in the budget of all clients. Set under `state`.
    unread: Share,
}

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each may hold with each other one")]
struct State {
    queue: SendQueue,
    /// The number of bytes that a thread is writing, the writer thread or one that sends without blocking. `None` when
    /// no thread writes. Only one thread writes at a time.
    in_hand: Option<usize>,
    /// There is a writer thread: the other side reads more slowly than frames are queued.
    has_writer: bool,
    /// Drop the frames that are not partly sent, including those that a thread is sending without blocking.
    is_cut: bool,
    bytes_max: usize,
    overflow: Overflow,
    /// The connection was accepted, and has not identified itself.
    is_stranger: bool,
    /// No more frames are queued. Give up at this time.
    closing: Option<Instant>,
    /// Shut down both ways.
    closed: bool,
    /// No thread reads from the socket any more.
    reader_ended: bool,
}

impl Outgoing {
    /// An empty queue of at most `bytes_max` bytes. `sender_id` signs the error to a slow client. The memory for its
    /// frames counts against `budget`.
    pub(crate) fn new(
        socket: Arc<TcpStream>,
        peer: SocketAddr,
        bytes_max: usize,
        sender_id: Arc<str>,
        threads: Threads,
        budget: &Arc<Budget>,
    ) -> Self {
        Self {
            socket,
            peer,
            threads,
            sender_id,
            resumed: Mutex::default(),
            resumes: Condvar::new(),
            sending: Mutex::default(),
            state: State { bytes_max, ..State::default() }.into(),
            tls: OnceLock::new(),
            translator: OnceLock::new(),
            changed: Condvar::new(),
            unread: Share::new(budget, 0),
        }
    }

    /// The `sender_id` of errors.
    pub(crate) fn sender_id(&self) -> &str {
        &self.sender_id
    }

    /// Sets the limit of the queue, in bytes, and what happens when it is full.
    pub(crate) fn set_bound(&self, bytes_max: usize, overflow: Overflow) {
        let mut state = self.state.lock();
        (state.bytes_max, state.overflow) = (bytes_max, overflow);
    }

    /// The connection of a stranger is closed if it needs a writer thread, and strangers have too many.
    pub(super) fn set_stranger(&self, is_stranger: bool) {
        self.state.lock().is_stranger = is_stranger;
    }

    /// From now on everything is sent through `session`. Frames wait until its handshake is over.
    pub(super) fn encrypt(&self, session: TlsSession) {
        let _ = self.tls.set(session);
    }

    /// The TLS session, if the connection uses TLS.
    pub(super) fn tls(&self) -> Option<&TlsSession> {
        self.tls.get()
    }

    /// From now on the messages in [`queue`](Self::queue) are converted.
    pub(super) fn translate_with(&self, translator: Arc<dyn Translator>) {
        let _ = self.translator.set(translator);
    }

    /// The converter of messages, if the client uses another protocol.
    pub(super) fn translator(&self) -> Option<&Arc<dyn Translator>> {
        self.translator.get()
    }

    /// Queues `frame` for the next [`flush`](Self::flush). The frame is lost when the connection is closing.
    pub(crate) fn queue(&self, frame: &[u8], framing: Framing) {
        if self.translator.get().is_none() {
            self.queue_frame(frame, framing);
        } else if let Some(notice) = notice_in(frame) {
            self.translate(notice, framing);
        }
    }

    /// Passes `event` to the translator, and queues the lines that it makes.
    pub(crate) fn translate(&self, event: Message<Event>, framing: Framing) {
        let send = &mut |line: &[u8]| self.queue_line(line, framing);
        if self.translator.get().is_some_and(|translator| translator.translate(event, send)) {
            self.resume();
        }
    }

    /// [`queue`](Self::queue) for several frames that other connections share.
    pub(super) fn queue_blocks(&self, blocks: &mut Blocks, framing: Framing) {
        if framing == Framing::Lines
            && let Some(translator) = self.translator.get()
        {
            let is_awaited = translator.translate_all(blocks, &mut |translated| match translated {
                Translated::Line(line) => self.queue_frame(line, framing),
                Translated::All(block) if self.queue_block(block) => {}
                Translated::All(block) => {
                    let lines = block.frames().filter_map(|lines| lines.strip_suffix(b"\n"));
                    lines.for_each(|line| self.queue_frame(line, framing));
                }
            });
            if is_awaited {
                self.resume();
            }
        } else if self.translator.get().is_some() || !self.queue_block(blocks.framed(framing)) {
            blocks.bodies().for_each(|frame| self.queue(frame, framing));
        }
    }

    /// Queues a line of the client's own protocol, which ends with `\r`.
    pub(super) fn queue_line(&self, line: &[u8], framing: Framing) {
        let line = match framing {
            Framing::Lines => line,
            _ => line.strip_suffix(b"\r").unwrap_or(line),
        };
        self.queue_frame(line, framing);
    }

    fn queue_frame(&self, frame: &[u8], framing: Framing) {
        let mut state = self.state.lock();
        if state.is_closing() {
            return;
        }
        let bytes = framing.framed_bytes(frame.len());
        if state.waiting() + bytes > state.bytes_max {
            // Perhaps no thread has tried to send yet: a step can queue a lot. An error shows again in `flush`.
            drop(state);
            let _sending = self.sending.lock();
            state = self.state.lock();
            let _ = self.send_now(&mut state);
            if state.is_closing() {
                return;
            }
        }
        if state.waiting() + bytes <= state.bytes_max {
            state.queue.push(frame, framing);
            if state.has_writer {
                self.count(&state);
            }
            return;
        }
        let bytes_max = state.bytes_max;
        if state.overflow == Overflow::SlowConsumer {
            self.cut_off(state, &Refusal::slow_consumer(bytes_max), framing);
            info!(
                "{} reads too slowly: more than {bytes_max} bytes are unread; closing it",
                self.peer
            );
        } else {
            drop(state);
            warn!("resetting the link to {}: more than {bytes_max} bytes are unsent", self.peer);
            self.close();
        }
    }

    /// Drops the frames that are not partly sent. The next [`flush`](Self::flush) sends `error` and closes.
    fn cut_off(&self, mut state: MutexGuard<'_, State>, error: &Refusal, framing: Framing) {
        state.queue.cut();
        state.is_cut = true;
        match self.translator.get() {
            None => state.queue.push(&error.to_message(&self.sender_id, "").to_frame(), framing),
            Some(translator) => state.queue.push(&translator.last_words(error), framing),
        }
        if matches!(framing, Framing::WebSocket | Framing::BinaryWebSocket) {
            state.queue.push_block(&Block::of_one(web_socket::too_slow()).into());
        }
        state.closing = Some(Instant::now() + CLOSE_FLUSH_TIMEOUT);
        self.count(&state);
        drop(state);
        self.resume();
    }

    /// Drops the queue of a client, sends `error` and closes. Does nothing for a server, or if the connection is closing.
    pub(crate) fn give_up(self: &Arc<Self>, error: &Refusal, framing: Framing) {
        let state = self.state.lock();
        if state.overflow == Overflow::SlowConsumer && !state.is_closing() {
            self.cut_off(state, error, framing);
            self.flush();
        }
    }

    /// The number of bytes that wait for a client. `None` for a server, and when the connection is closing.
    pub(crate) fn held_by_client(&self) -> Option<usize> {
        let state = self.state.lock();
        let is_client = state.overflow == Overflow::SlowConsumer && !state.is_closing();
        is_client.then(|| state.waiting())
    }

    /// Updates the memory that a slow client uses alone. Shared blocks are counted where they are built.
    fn count(&self, state: &State) {
        let is_counted = state.has_writer && state.overflow == Overflow::SlowConsumer;
        let bytes = state.queue.own_bytes() + state.in_hand.unwrap_or(0);
        self.unread.set(if is_counted { bytes } else { 0 });
    }

    /// Queues all frames of `block` for the next [`flush`](Self::flush). They are lost when the connection is closing.
    /// Returns false, and does nothing, if they do not fit: then call [`queue`](Self::queue) for each frame.
    pub(super) fn queue_block(&self, block: &Arc<Block>) -> bool {
        let mut state = self.state.lock();
        if state.is_closing() {
            return true;
        }
        let fits = state.waiting() + block.bytes.len() <= state.bytes_max;
        if fits {
            state.queue.push_block(block);
        }
        fits
    }

    /// Sends what the socket takes at once. A writer thread sends the rest. Never blocks.
    pub(crate) fn flush(self: &Arc<Self>) {
        let sending = self.sending.lock();
        let mut state = self.state.lock();
        if state.in_hand.is_some() || state.closed {
            return;
        }
        if let Some(tls) = self.handshake() {
            // If the connection closes now, its frames are lost.
            let is_over = tls.send_records(&self.socket).is_err() || state.closing.is_some();
            drop(state);
            if is_over {
                self.close();
            }
            return;
        }
        let mut result = self.send_now(&mut state);
        while matches!(result, Ok(true)) && state.closing.is_some() && state.queue.bytes() > 0 {
            // Frames were queued during the call. No others can follow.
            result = self.send_now(&mut state);
        }
        drop(sending);
        if state.closed {
            return;
        }
        match result {
            Ok(true) if state.closing.is_none() => return,
            Ok(true) if state.reader_ended => {
                drop(state);
                self.close();
                return;
            }
            Ok(_) => {
                (state.in_hand, state.has_writer) = (Some(0), true);
                self.count(&state);
            }
            Err(error) => {
                drop(state);
                debug!("cannot send to {}: {error}", self.peer);
                self.close();
                return;
            }
        }
        let (is_stranger, is_server) = (state.is_stranger, state.overflow == Overflow::Reset);
        drop(state);
        self.start_writer(is_stranger, is_server);
    }

    /// Accepts no more frames, sends the queue, then closes, at the latest after [`CLOSE_FLUSH_TIMEOUT`].
    pub(crate) fn close_after_flush(self: &Arc<Self>) {
        self.stop_queueing();
        self.flush();
    }

    /// Accepts no more frames. The next [`flush`](Self::flush) closes the connection once everything is sent.
    pub(crate) fn stop_queueing(&self) {
        let deadline = Instant::now() + CLOSE_FLUSH_TIMEOUT;
        self.state.lock().closing.get_or_insert(deadline);
        self.resume();
    }

    /// Shuts the socket down both ways at once. This wakes the threads that read or write it.
    pub(crate) fn close(&self) {
        let mut state = self.state.lock();
        state.closed = true;
        (state.in_hand, state.has_writer) = (None, false);
        state.queue.clear();
        self.count(&state);
        drop(state);
        self.changed.notify_all();
        self.resume();
        // An error means that it is shut down already.
        let _ = self.socket.shutdown(Shutdown::Both);
    }

    /// Whether the connection is closing or closed, so that no more frames are accepted.
    pub(crate) fn is_closing(&self) -> bool {
        self.state.lock().is_closing()
    }

    /// Call when no thread reads from the socket any more. Closing then does not wait for the other side.
    pub(crate) fn reader_ended(&self) {
        self.state.lock().reader_ended = true;
        self.changed.notify_all();
    }

    /// Waits until the socket is shut both ways. The two timeouts above limit this once closing has begun.
    pub(crate) fn wait_closed(&self) {
        let mut state = self.state.lock();
        while !state.closed {
            self.changed.wait(&mut state);
        }
    }

    /// Wakes the thread that waits in [`wait_resumed`](Self::wait_resumed) or is about to. Closing does so too.
    pub(crate) fn resume(&self) {
        *self.resumed.lock() = true;
        self.resumes.notify_all();
    }

    /// Waits for [`resume`](Self::resume). An earlier call counts.
    pub(crate) fn wait_resumed(&self) {
        let mut resumed = self.resumed.lock();
        while !mem::take(&mut *resumed) {
            self.resumes.wait(&mut resumed);
        }
    }

    /// [`wait_resumed`](Self::wait_resumed), at most until `deadline`.
    pub(crate) fn wait_resumed_until(&self, deadline: Instant) {
        let mut resumed = self.resumed.lock();
        while !mem::take(&mut *resumed) {
            if self.resumes.wait_until(&mut resumed, deadline).timed_out() {
                return;
            }
        }
    }

    /// The number of bytes that wait, including those that a thread is writing.
    pub(crate) fn waiting(&self) -> usize {
        self.state.lock().waiting()
    }

    /// The TLS session while its handshake is not over: until then no frame can be sent.
    fn handshake(&self) -> Option<&TlsSession> {
        self.tls.get().filter(|tls| !tls.is_open())
    }

    /// Sends without blocking, unless another thread is writing. True when everything queued before is sent. The caller
    /// holds `sending`; other threads can still queue.
    fn send_now(&self, state: &mut MutexGuard<'_, State>) -> io::Result<bool> {
        if state.in_hand.is_some() || self.handshake().is_some() {
            return Ok(false);
        }
        let mut queue = mem::take(&mut state.queue);
        (state.in_hand, state.is_cut) = (Some(queue.bytes()), false);
        let result = MutexGuard::unlocked(state, || queue.send(&self.socket, self.tls.get()));
        state.in_hand = None;
        if state.closed {
            return result;
        }
        if state.is_cut {
            queue.cut();
        }
        let later = mem::replace(&mut state.queue, queue);
        if later.bytes() > 0 {
            state.queue.append(later);
        }
        result
    }
}

impl State {
    fn is_closing(&self) -> bool {
        self.closing.is_some() || self.closed
    }

    fn waiting(&self) -> usize {
        self.queue.bytes() + self.in_hand.unwrap_or(0)
    }
}

/// Whether a blocking call timed out. The error kind differs between systems.
pub(crate) fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut)
}

#[cfg(test)]
mod tests;
