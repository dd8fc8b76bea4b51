//! A connection that begins with HTTP: raw bytes at first, WebSocket frames after the upgrade.

use super::{Decoder, Framing, Unwrapper};

impl Decoder {
    /// From now on WebSocket frames come, each with one JSON object.
    pub fn upgrade(&mut self) {
        let early = self.take_raw(self.buffered()).unwrap_or_default();
        self.framing = Some(Framing::WebSocket);
        self.web_socket = Some(Box::default());
        self.push(&early);
    }

    /// Answers to WebSocket pings, as whole frames; mostly none.
    pub(in crate::network) fn take_pongs(&mut self) -> Vec<u8> {
        self.web_socket.as_deref_mut().map_or_default(Unwrapper::take_pongs)
    }

    /// The Close frame to send, when no more WebSocket frames can come.
    pub(in crate::network) fn goodbye(&self) -> Option<&[u8]> {
        self.web_socket.as_deref()?.goodbye()
    }
}
