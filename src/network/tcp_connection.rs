//! One TCP connection that sends and receives messages.
//!
//! A [`TCPConnection`] is shared as an `Arc`. Any thread may send; only one thread at a time receives. Sending never
//! waits for the other side (see [`outgoing`](super::outgoing)). Receiving blocks, but holds no lock while it waits.
//!
//! Source: the class diagram, `TCPConnection`. Its `_recv_exact` is [`recv_exact`](TCPConnection::recv_exact).
//! `receive` does not call it: reading prefix and body separately would cost two system calls per message. Instead
//! [`Decoder`] takes all frames of one read, in either framing. Both functions read through the same buffer.

use std::io::{self, ErrorKind, Read};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use strum::VariantArray;

use super::batch::Batch;
use super::budget::Share;
use super::frames::Blocks;
use super::framing::{Decoder, Framing, SMALL_READ_BYTES};
use super::outgoing::{Outgoing, Overflow, is_timeout};
use super::translator::Translator;
use super::transport::ConnId;
use super::turns::Turn;
use crate::protocol::{Body, ENVELOPE_BYTES, Envelope, Event, Malformed, Message, Refusal};
use crate::system::threads::Threads;

mod opening;
mod raw;
mod settings;
mod turn;
mod web;

pub(super) use opening::Opening;
use opening::RECORDS_BYTES;
pub use settings::ConnectionSettings;
pub(crate) use settings::TlsSettings;

/// The most frames of a client that are decoded at once. A short frame takes forty times its length in a [`Batch`].
const BATCH_MAX: usize = 512;

/// Unfinished frames count against the budget only from this size on, in bytes. Smaller ones are normal, and any
/// machine has memory for one on every connection.
const INPUT_COUNTED: usize = 16 * 1024;

/// The most bytes that a connection may send before it identifies itself, or for one HTTP request. Otherwise a stranger could keep
/// any number of readers busy with frames that need no answer.
const STRANGER_BYTES_MAX: usize = 64 * 1024;

/// How much is still read from a connection that is closing, in bytes: the rest of a frame that was too long, but not a flood.
const DISCARDED_BYTES_MAX: u64 = 2 << 20;
/// Stands for the framing while it is not known.
const NO_FRAMING: u8 = u8::MAX;

/// Why [`TCPConnection::receive`] returned no message.
#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    /// The connection is broken ([`ErrorKind::UnexpectedEof`] inside a frame), or the read timed out
    /// ([`ErrorKind::TimedOut`]; no data is lost, receive again).
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The other side sent an invalid message. Continue unless the error [closes](crate::protocol::Code::closes) the connection.
    #[error(transparent)]
    Request(Malformed),
}

/// The kind of program at the other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Party {
    /// A client that has joined.
    Client,
    /// Another server.
    Server,
}

/// One TCP connection.
#[derive(Debug)]
pub struct TCPConnection {
    id: ConnId,
    socket: Arc<TcpStream>,
    peer: SocketAddr,
    /// The client for which `peer` is a trusted proxy.
    forwarded: OnceLock<SocketAddr>,
    party: OnceLock<Party>,
    /// The framing of sent messages: its position in [`Framing`], or `NO_FRAMING` (JSON lines until it is known).
    framing: AtomicU8,
    outgoing: Arc<Outgoing>,
    /// `None` while a thread reads with it, so that no other thread waits on this lock for the network.
    decoder: Mutex<Option<Decoder>>,
    /// The size of an unfinished frame in the decoder, in bytes, while [`receive_batch`](Self::receive_batch) waits for the rest.
    unfinished_bytes: AtomicUsize,
    /// The longest frame that is accepted, in bytes. The decoder gets it before each use.
    frame_bytes_max: AtomicUsize,
    /// How many more bytes are read while there is no party.
    stranger_bytes: AtomicUsize,
    /// Whether it is a client with some [waste](Decoder::waste).
    is_wasteful: AtomicBool,
    /// The reader's turn to compute, while there is no party or it is wasteful.
    pub(super) turn: Turn,
    /// The received bytes that are not decoded yet, in the budget of all clients.
    input: Share,
    /// Whether it is in the manager's list of connections to flush.
    dirty: AtomicBool,
    /// Whether it has a [pace](super::Pace), and so is flushed without being put on a list.
    is_paced: AtomicBool,
}

impl TCPConnection {
    /// Wraps a connected socket. The side that dials chooses `framing`. With `None` the connection adopts the framing of the other side.
    pub fn new(
        id: ConnId,
        socket: TcpStream,
        framing: Option<Framing>,
        settings: &ConnectionSettings,
        threads: &Threads,
    ) -> io::Result<Self> {
        socket.set_nodelay(true)?;
        let peer = socket.peer_addr()?;
        let socket = Arc::new(socket);
        let outgoing = Outgoing::new(
            Arc::clone(&socket),
            peer,
            settings.client_queue_bytes_max,
            Arc::clone(&settings.sender_id),
            threads.clone(),
            &settings.budget,
        );
        let connection = Self {
            id,
            socket,
            peer,
            forwarded: OnceLock::new(),
            party: OnceLock::new(),
            framing: AtomicU8::new(NO_FRAMING),
            outgoing: outgoing.into(),
            decoder: Mutex::new(Some(Decoder::new(settings.frame_bytes_max))),
            unfinished_bytes: AtomicUsize::new(0),
            frame_bytes_max: AtomicUsize::new(settings.frame_bytes_max),
            stranger_bytes: AtomicUsize::new(usize::MAX),
            is_wasteful: AtomicBool::new(false),
            turn: Turn::default(),
            input: Share::new(&settings.budget, 0),
            dirty: AtomicBool::new(false),
            is_paced: AtomicBool::new(false),
        };
        if let Some(framing) = framing {
            connection.choose_framing(framing);
        }
        Ok(connection)
    }

    /// The id of this connection in this process.
    pub fn id(&self) -> ConnId {
        self.id
    }

    /// The socket, for options and addresses. Reading or writing it directly breaks the framing.
    pub fn socket(&self) -> &TcpStream {
        &self.socket
    }

    /// The address of the other side. For a WebSocket from a trusted proxy, that of the proxy's client.
    pub fn peer(&self) -> SocketAddr {
        *self.forwarded.get().unwrap_or(&self.peer)
    }

    /// Whether a proxy or a page may have made the connection for somebody else, so that its address says nothing about its user.
    pub(super) fn is_relayed(&self) -> bool {
        self.forwarded.get().is_some()
            || matches!(self.framing(), Framing::WebSocket | Framing::BinaryWebSocket)
    }

    /// The address of the socket's other end, even if that is a proxy.
    pub(super) fn socket_peer(&self) -> SocketAddr {
        self.peer
    }

    /// Whether the other side is a client or a server. `None` until it has identified itself.
    pub(crate) fn party(&self) -> Option<Party> {
        self.party.get().copied()
    }

    pub(super) fn set_party(&self, party: Party) {
        let _ = self.party.set(party);
        self.outgoing.set_stranger(false);
        self.end_turn();
    }

    /// Sets the queue limit, in bytes, and what happens when it is exceeded.
    pub(crate) fn set_bound(&self, bytes_max: usize, overflow: Overflow) {
        self.outgoing.set_bound(bytes_max, overflow);
    }

    /// Limits the input until there is a party. See also [`Outgoing::set_stranger`].
    pub(super) fn mark_stranger(&self) {
        self.stranger_bytes.store(STRANGER_BYTES_MAX, Ordering::Relaxed);
        self.outgoing.set_stranger(true);
    }

    /// Sends `msg`. What the socket does not take at once is sent later, in order. Never blocks.
    pub fn send(&self, msg: &Message<impl Body>) {
        self.queue(&msg.to_frame());
        self.flush();
    }

    /// Queues `frame` for the next [`flush`](Self::flush). The frame is lost when the connection is closing.
    pub(crate) fn queue(&self, frame: &[u8]) {
        log::trace!("{} to {}: {:?}", self.id, self.peer, Envelope::decode(frame));
        self.outgoing.queue(frame, self.framing());
    }

    /// The same for `event`, which a translator gets as it is. Returns about its size as JSON, in bytes.
    pub(crate) fn queue_event(&self, event: Message<Event>) -> usize {
        if self.is_translated() {
            log::trace!("{} to {}: {event:?}", self.id, self.peer);
            let bytes = ENVELOPE_BYTES + event.content.approximate_bytes();
            self.outgoing.translate(event, self.framing());
            return bytes;
        }
        let frame = event.to_frame();
        self.queue(&frame);
        frame.len()
    }

    /// [`queue`](Self::queue) for several frames that other connections share.
    pub(crate) fn queue_blocks(&self, blocks: &mut Blocks) {
        if log::log_enabled!(log::Level::Trace) {
            return blocks.bodies().for_each(|frame| self.queue(frame));
        }
        self.outgoing.queue_blocks(blocks, self.framing());
    }

    /// Sends what the socket takes at once. A writer thread sends the rest. Never blocks.
    pub fn flush(&self) {
        self.outgoing.flush();
    }

    /// Sends `error`, as far as the socket takes it at once, and closes. Never blocks, and needs no thread.
    pub(crate) fn dismiss(&self, error: &Refusal) {
        self.outgoing
            .queue(&error.to_message(self.outgoing.sender_id(), "").to_frame(), self.framing());
        self.flush();
        self.close();
    }

    /// From now on `translator` converts the messages for this client.
    pub(crate) fn translate_with(&self, translator: Arc<dyn Translator>) {
        self.outgoing.translate_with(translator);
    }

    /// Whether messages are converted for this client.
    pub(crate) fn is_translated(&self) -> bool {
        self.outgoing.translator().is_some()
    }

    /// Whether the connection ends together with the client's session.
    pub(super) fn ends_with_session(&self) -> bool {
        self.outgoing.translator().is_none_or(|translator| translator.session_ended())
    }

    /// Drops the queue of this client, sends `error` and closes. Does nothing for a server.
    pub(super) fn cut_off(&self, error: &Refusal) {
        self.outgoing.give_up(error, self.framing());
    }

    /// The memory that the client uses with unread messages and unfinished frames, in bytes. `None` for a server, and
    /// when the connection is closing.
    pub(super) fn held_by_client(&self) -> Option<usize> {
        self.outgoing.held_by_client().map(|unread| unread + self.input_bytes())
    }

    /// The memory for received bytes that are not decoded yet. Small numbers are reported as 0.
    pub(super) fn input_bytes(&self) -> usize {
        self.input.get()
    }

    /// Updates the memory that `decoder` holds: for unfinished frames, and frames that wait for their turn.
    fn count_input(&self, decoder: &mut Decoder) {
        let bytes = decoder.shrink();
        self.input.set(if bytes < INPUT_COUNTED { 0 } else { bytes });
    }

    /// The number of bytes that wait to be sent.
    pub fn waiting(&self) -> usize {
        self.outgoing.waiting()
    }

    /// Sends the queue, then closes, at the latest after [`CLOSE_FLUSH_TIMEOUT`](super::outgoing::CLOSE_FLUSH_TIMEOUT).
    /// Accepts no more frames. Never blocks.
    pub(crate) fn close_after_flush(&self) {
        self.say_goodbye();
        self.outgoing.close_after_flush();
    }

    /// The first half of [`close_after_flush`](Self::close_after_flush): the next [`flush`](Self::flush) closes.
    pub(super) fn stop_queueing(&self) {
        self.say_goodbye();
        self.outgoing.stop_queueing();
    }

    /// Closes at once, both ways. This wakes a blocked reader or writer. The queue is lost.
    pub fn close(&self) {
        self.outgoing.close();
    }

    /// Whether the connection is closed or closing, so that no more frames are accepted.
    pub(crate) fn is_closing(&self) -> bool {
        self.outgoing.is_closing()
    }

    /// Sets how long [`receive`](Self::receive) and [`recv_exact`](Self::recv_exact) wait; `None` for ever.
    pub fn set_read_timeout(&self, timeout: Option<Duration>) -> io::Result<()> {
        self.socket.set_read_timeout(timeout)
    }

    /// Waits for the next message. `None` when the other side closed.
    pub fn receive(&self) -> Result<Option<Envelope>, ReceiveError> {
        self.with_decoder(|decoder| {
            loop {
                if let Some(item) = decoder.next_message() {
                    return item.map(Some).map_err(ReceiveError::Request);
                }
                if !self.fill(decoder)? {
                    return match decoder.buffered() {
                        0 => Ok(None),
                        _ => Err(ReceiveError::Io(ErrorKind::UnexpectedEof.into())),
                    };
                }
            }
        })?
    }

    /// Waits until at least one frame is whole, and returns the whole frames: all of a server, [`BATCH_MAX`] of a client, and one of
    /// a stranger. Empty when the other side closed.
    pub(crate) fn receive_batch(&self) -> io::Result<Batch> {
        self.with_decoder(|decoder| {
            let mut batch = Batch::new(self.party());
            let frames_max = match self.party() {
                Some(Party::Server) => usize::MAX,
                Some(Party::Client) => BATCH_MAX,
                None => 1,
            };
            loop {
                let before = decoder.buffered();
                if decoder.next_into(&mut batch) {
                    let rest = decoder.buffered();
                    // The other frames have about the same size. Growing the list step by step was the costliest allocation.
                    let others = rest / (before - rest).max(1);
                    batch.reserve(others.min(BATCH_MAX).min(frames_max - 1), rest);
                    while batch.len() < frames_max && decoder.next_into(&mut batch) {}
                    self.unfinished_bytes.store(0, Ordering::Relaxed);
                    return Ok(batch);
                }
                if !self.fill(decoder)? {
                    return Ok(batch);
                }
                self.unfinished_bytes.store(decoder.buffered(), Ordering::Relaxed);
            }
        })?
    }

    /// Whether the framing of its messages is known.
    pub(super) fn has_framing(&self) -> bool {
        self.framing.load(Ordering::Relaxed) != NO_FRAMING
    }

    /// The number of received bytes of an unfinished frame. It grows while a large frame arrives over a slow link.
    pub(crate) fn unfinished_bytes(&self) -> usize {
        self.unfinished_bytes.load(Ordering::Relaxed)
    }

    /// Waits for exactly `size` bytes and returns them without decoding. If fewer come, none is lost.
    pub fn recv_exact(&self, size: usize) -> io::Result<Vec<u8>> {
        let bytes = self.receive_raw(|bytes| Some((bytes.get(..size)?.to_vec(), size)))?;
        bytes.ok_or_else(|| ErrorKind::UnexpectedEof.into())
    }

    /// Waits until `take` finds what it looks for in the bytes that were received. It returns that, and how many bytes it takes. `None`
    /// when the other side closed.
    pub fn receive_raw<T>(
        &self,
        mut take: impl FnMut(&[u8]) -> Option<(T, usize)>,
    ) -> io::Result<Option<T>> {
        self.with_decoder(|decoder| {
            loop {
                if let Some((found, count)) = take(decoder.pending()) {
                    decoder.take_raw(count);
                    return Ok(Some(found));
                }
                if !self.fill(decoder)? {
                    return Ok(None);
                }
            }
        })?
    }

    /// [`close_after_flush`](Self::close_after_flush), but waits until the connection is closed. It discards received
    /// bytes while it waits, because the kernel answers unread bytes with a reset.
    pub(super) fn finish(&self) {
        self.close_after_flush();
        self.end_turn();
        let _ = io::copy(&mut (&*self.socket).take(DISCARDED_BYTES_MAX), &mut io::sink());
        self.outgoing.reader_ended();
        self.outgoing.wait_closed();
    }

    /// Wakes a reader that waits in [`wait_resumed`](Self::wait_resumed) or is about to.
    pub fn resume(&self) {
        self.outgoing.resume();
    }

    /// Waits for [`resume`](Self::resume). Closing the connection resumes too, also when the program stops.
    ///
    /// An earlier resume counts, so the caller must check again whether it may continue.
    pub(crate) fn wait_resumed(&self) {
        self.between_turns(|| self.outgoing.wait_resumed());
    }

    /// Marks the connection as one to flush. True if it was not marked before.
    pub(super) fn mark_dirty(&self) -> bool {
        !self.dirty.swap(true, Ordering::AcqRel)
    }

    /// Removes the mark. Call it before the flush, so that later frames mark the connection again.
    pub(super) fn unmark_dirty(&self) {
        self.dirty.swap(false, Ordering::AcqRel);
    }

    pub(super) fn is_paced(&self) -> bool {
        self.is_paced.load(Ordering::Relaxed)
    }

    pub(super) fn set_paced(&self, is_paced: bool) {
        self.is_paced.store(is_paced, Ordering::Relaxed);
    }

    fn framing(&self) -> Framing {
        let number = usize::from(self.framing.load(Ordering::Relaxed));
        Framing::VARIANTS.get(number).copied().unwrap_or(Framing::Lines)
    }

    /// Sets the framing, unless it is set already.
    fn choose_framing(&self, framing: Framing) {
        let order = Ordering::Relaxed;
        let _ = self.framing.compare_exchange(NO_FRAMING, framing as u8, order, order);
    }

    /// Changes the longest frame that is accepted, from the next read on.
    pub(crate) fn set_frame_bytes_max(&self, bytes_max: usize) {
        self.frame_bytes_max.store(bytes_max, Ordering::Relaxed);
    }

    /// Takes the decoder out while `body` runs. Fails when another thread has it.
    fn with_decoder<T>(&self, body: impl FnOnce(&mut Decoder) -> T) -> io::Result<T> {
        let taken = self.decoder.lock().take();
        let mut decoder =
            taken.ok_or_else(|| io::Error::other("another thread reads from this connection"))?;
        decoder.set_bytes_max(self.frame_bytes_max.load(Ordering::Relaxed));
        let result = body(&mut decoder);
        *self.decoder.lock() = Some(decoder);
        Ok(result)
    }

    /// Reads once, and decodes nothing. Of an encrypted connection it may read a part that has no plain bytes yet. False at the end of the
    /// stream.
    fn fill(&self, decoder: &mut Decoder) -> io::Result<bool> {
        if self.has_said_goodbye(decoder) {
            return Ok(false);
        }
        self.check_input(decoder)?;
        // An idle connection needs no buffer of its own: it reads into this one on the stack. That saves 1 KiB for each
        // connection.
        let mut small = [0; SMALL_READ_BYTES];
        self.count_input(decoder);
        let is_at_rest = decoder.is_at_rest();
        let count = if let Some(tls) = self.outgoing.tls() {
            let mut large = vec![0; if is_at_rest { 0 } else { RECORDS_BYTES }];
            let records = if is_at_rest { &mut small[..] } else { &mut large[..] };
            let count = if tls.has_ended() { 0 } else { self.read(records)? };
            self.decrypt(&records[..count], decoder)?;
            count
        } else if is_at_rest {
            let count = self.read(&mut small)?;
            decoder.push(&small[..count]);
            count
        } else {
            let count = self.read(decoder.space())?;
            decoder.filled(count);
            count
        };
        self.note_input(decoder, count);
        if count == 0 {
            self.outgoing.reader_ended();
            return Ok(false);
        }
        self.count_input(decoder);
        self.send_pongs(decoder);
        // Set the framing before the first frame is returned: the reply must use the same one.
        if self.framing.load(Ordering::Relaxed) == NO_FRAMING
            && let Some(framing) = decoder.framing()
        {
            self.choose_framing(framing);
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
