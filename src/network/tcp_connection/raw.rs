//! The bytes of a connection that uses another protocol: HTTP or IRC.

use std::io;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::{STRANGER_BYTES_MAX, TCPConnection};

impl TCPConnection {
    /// Writes all of `bytes` within `limit`, unframed. Blocks. Only the thread that receives may call this, before an upgrade.
    pub fn write_raw(&self, bytes: &[u8], limit: Duration) -> io::Result<()> {
        self.stranger_bytes.fetch_max(STRANGER_BYTES_MAX, Ordering::Relaxed);
        self.end_turn();
        self.outgoing.write_all(bytes, limit).inspect_err(|_| {
            // Otherwise the kernel would keep the unsent bytes for minutes after the socket is closed.
            let _ = socket2::SockRef::from(self.socket()).set_linger(Some(Duration::ZERO));
        })?;
        self.take_turn()
    }

    /// Queues a line of the client's own protocol for the next [`flush`](Self::flush). It ends with `\r`.
    pub(crate) fn queue_line(&self, line: &[u8]) {
        self.outgoing.queue_line(line, self.framing());
    }

    /// [`wait_resumed`](Self::wait_resumed), at most until `deadline`.
    pub(crate) fn wait_resumed_until(&self, deadline: Instant) {
        self.between_turns(|| self.outgoing.wait_resumed_until(deadline));
    }
}
