//! A connection from a browser: HTTP requests, then perhaps WebSocket frames.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{Decoder, Framing, TCPConnection, Translator};
use crate::network::frames::Block;
use crate::network::web_socket;

/// A client gets no pong while more bytes wait for it.
const PONGS_WAITING_MAX: usize = 4096;

impl TCPConnection {
    /// Waits for the next bytes of a body that its sender has the right to send. 0 when the other side closed. Leaves the turn to others.
    pub(crate) fn read_raw(&self, space: &mut [u8]) -> io::Result<usize> {
        self.stranger_bytes.fetch_max(super::STRANGER_BYTES_MAX, Ordering::Relaxed);
        let count = self.receive_raw(|bytes| {
            let count = bytes.len().min(space.len());
            space[..count].copy_from_slice(&bytes[..count]);
            (count > 0).then_some((count, count))
        });
        self.end_turn();
        let count = count?.unwrap_or(0);
        self.with_decoder(|decoder| decoder.account(count)).map(|()| count)
    }

    /// Whether the client of an HTTP/1.1 request has closed the connection, and so waits for no answer.
    ///
    /// A client that has only finished sending looks the same, until it is sent something. So both get an interim answer, to which only a
    /// closed socket replies with a reset.
    pub(crate) fn is_abandoned(&self) -> bool {
        use rustix::event::{PollFd, PollFlags, Timespec, poll};
        #[cfg(target_os = "linux")]
        const ENDED: PollFlags = PollFlags::RDHUP;
        #[cfg(not(target_os = "linux"))]
        const ENDED: PollFlags = PollFlags::IN;
        let happens = |event, tv_sec| {
            let socket = &mut [PollFd::new(self.socket(), event)];
            poll(socket, Some(&Timespec { tv_sec, tv_nsec: 0 })) == Ok(1)
        };
        happens(ENDED, 0) && {
            let sent =
                self.write_raw(b"HTTP/1.1 100 Continue\r\n\r\n", std::time::Duration::from_secs(1));
            self.end_turn();
            sent.is_err() || happens(PollFlags::HUP, 1)
        }
    }

    /// From now on both sides send WebSocket frames, this side binary ones if `is_binary`. Only the thread that receives may call this.
    pub fn upgrade(&self, is_binary: bool) -> io::Result<()> {
        self.choose_framing(if is_binary { Framing::BinaryWebSocket } else { Framing::WebSocket });
        self.with_decoder(|decoder| {
            decoder.upgrade();
            // Frames may have come with the request.
            self.send_pongs(decoder);
        })
    }

    /// [`translate_with`](Self::translate_with), for a connection that stays HTTP: no byte of a later body chooses a framing.
    pub(crate) fn translate_into_lines(&self, translator: Arc<dyn Translator>) {
        self.choose_framing(Framing::Lines);
        self.translate_with(translator);
    }

    /// From now on the limits for each address count this connection for `client`, not for the proxy between.
    pub(crate) fn forward_for(&self, client: IpAddr) {
        let _ = self.forwarded.set(SocketAddr::new(client, self.peer.port()));
    }

    /// Answers pings.
    pub(super) fn send_pongs(&self, decoder: &mut Decoder) {
        let pongs = decoder.take_pongs();
        // A side that does not read gets no more answers. Each one takes far more memory than its few bytes.
        let waiting_max = if self.party().is_some() { PONGS_WAITING_MAX } else { 0 };
        if !pongs.is_empty() && self.waiting() <= waiting_max {
            // Lost when the queue is full: then the other side does not read anyway.
            let mut pongs = Block::of_one(pongs);
            pongs.count(self.input.budget());
            self.outgoing.queue_block(&pongs.into());
            self.flush();
        }
    }

    /// Whether no more WebSocket frames can come. Then the other side is sent a Close frame.
    pub(super) fn has_said_goodbye(&self, decoder: &Decoder) -> bool {
        let Some(goodbye) = decoder.goodbye() else { return false };
        self.outgoing.queue_block(&Block::of_one(goodbye.to_vec()).into());
        self.outgoing.stop_queueing();
        true
    }

    /// Queues the Close frame with which a WebSocket ends. Does nothing on other connections, and where one is queued already.
    pub(super) fn say_goodbye(&self) {
        if matches!(self.framing(), Framing::WebSocket | Framing::BinaryWebSocket) {
            self.outgoing.queue_block(&Block::of_one(web_socket::goodbye()).into());
        }
    }
}
