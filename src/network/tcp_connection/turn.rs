//! Limits on input that the node does not charge for, and when the reader of a connection takes and ends its [turn](crate::network::turns).

use std::io::{self, ErrorKind, Read};
use std::sync::atomic::Ordering;

use super::{Decoder, Party, TCPConnection, is_timeout};

/// A client with more [waste](Decoder::waste) takes turns like a stranger, in bytes. An unfinished record of TLS looks like waste, too.
const WASTE_FREE: usize = 1024;
/// A client with more waste is disconnected, in bytes. It is twice the longest record of TLS.
const WASTE_MAX: usize = 32 * 1024;

impl TCPConnection {
    /// Fails if nothing more may be read.
    pub(super) fn check_input(&self, decoder: &Decoder) -> io::Result<()> {
        if self.party().is_none() && self.stranger_bytes.load(Ordering::Relaxed) == 0 {
            return Err(io::Error::other("it has sent too much without identifying itself"));
        }
        if decoder.waste() > WASTE_MAX {
            return Err(io::Error::other("it has sent too many bytes that belong to no request"));
        }
        self.is_wasteful.store(decoder.waste() > WASTE_FREE, Ordering::Relaxed);
        Ok(())
    }

    /// Counts `count` bytes that were read from the socket.
    pub(super) fn note_input(&self, decoder: &mut Decoder, count: usize) {
        let allowed = self.stranger_bytes.load(Ordering::Relaxed);
        self.stranger_bytes.store(allowed.saturating_sub(count), Ordering::Relaxed);
        if self.party() == Some(Party::Client) {
            decoder.count_received(count);
            // Its requests have limits of their own, and must not hold up strangers.
            self.end_turn();
        }
    }

    /// Lets the readers of other unidentified connections run. The reader must call this before it waits for anything but this connection.
    pub(crate) fn end_turn(&self) {
        self.turn.end();
    }

    /// Waits until the reader may compute, if the other side is a stranger or wasteful. Fails if its connection is closing.
    pub(super) fn take_turn(&self) -> io::Result<()> {
        let is_free = self.party().is_some() && !self.is_wasteful.load(Ordering::Relaxed);
        if is_free || self.turn.take(self.id, || self.is_closing()) {
            return Ok(());
        }
        Err(io::Error::other("closed by this side"))
    }

    /// Runs `wait` without a turn. Afterwards the caller must check whether the connection is closing.
    pub(super) fn between_turns(&self, wait: impl FnOnce()) {
        self.end_turn();
        wait();
        if self.party().is_none() {
            let _ = self.take_turn();
        }
    }

    /// Waits for bytes from the socket. 0 at the end of the stream.
    pub(super) fn read(&self, space: &mut [u8]) -> io::Result<usize> {
        self.end_turn();
        loop {
            match (&*self.socket).read(space) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if is_timeout(&error) => return Err(ErrorKind::TimedOut.into()),
                Err(error) => {
                    self.outgoing.reader_ended();
                    return Err(error);
                }
                Ok(0) => return Ok(0),
                Ok(count) => return self.take_turn().map(|()| count),
            }
        }
    }
}
