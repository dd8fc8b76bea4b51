//! When the reader of a connection takes and ends its [turn](crate::network::turns).

use std::io;

use super::TCPConnection;

impl TCPConnection {
    /// Lets the readers of other unidentified connections run. The reader must call this before it waits for anything but this connection.
    pub fn end_turn(&self) {
        self.turn.end();
    }

    /// Waits until the reader may compute, unless the other side has identified itself. Fails if a stranger's connection is closing.
    pub(super) fn take_turn(&self) -> io::Result<()> {
        if self.party().is_some() || self.turn.take(self.id, || self.is_closing()) {
            return Ok(());
        }
        Err(io::Error::other("closed by this side"))
    }

    /// Runs `wait` without a turn. Afterwards the caller must check whether the connection is closing.
    pub(super) fn between_turns(&self, wait: impl FnOnce()) {
        self.end_turn();
        wait();
        let _ = self.take_turn();
    }
}
