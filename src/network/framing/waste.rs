//! Counts the bytes of a client that belong to no request.
//!
//! The node charges a client for its requests. But blank lines, unknown fields, key updates of TLS and pings of WebSocket cost time, too,
//! and never reach the node. So each received byte counts as waste until a request accounts for it.

use super::Decoder;
use crate::network::batch::Inbound;

/// What a request accounts for besides its length, in bytes: the heads of TLS and WebSocket, and a ping now and then.
const HEADS_BYTES: usize = 64;
/// The length of a request without its content, at most, in bytes.
pub(super) const ENVELOPE_BYTES: usize = 2048;
/// JSON needs up to this many bytes for one byte of a text.
const ESCAPED_BYTES: usize = 6;

/// `bytes` together with the heads of the TLS records and WebSocket frames that carry them.
fn with_heads(bytes: usize) -> usize {
    bytes + bytes / 8
}

impl Decoder {
    /// Reports that `count` bytes were read from the socket of a client.
    pub(in crate::network) fn count_received(&mut self, count: usize) {
        self.unaccounted += count;
    }

    /// How many of those bytes are neither part of a request nor wait to be decoded.
    pub(in crate::network) fn waste(&self) -> usize {
        self.unaccounted.saturating_sub(with_heads(self.buffered()))
    }

    /// Accounts for `bytes` bytes of requests.
    pub(in crate::network) fn account(&mut self, bytes: usize) {
        self.unaccounted = self.unaccounted.saturating_sub(with_heads(bytes) + HEADS_BYTES);
    }

    /// Accounts for a frame of `bytes` bytes, as far as the node gets them in `request`.
    pub(super) fn account_frame(&mut self, bytes: usize, request: Option<Inbound>) {
        let content = match request {
            Some(Inbound::Chat(chat)) => chat.text.len() * ESCAPED_BYTES,
            Some(Inbound::Message(msg)) => {
                msg.content.object().map_or(msg.content.text().len() * ESCAPED_BYTES, str::len)
            }
            Some(Inbound::Request(_) | Inbound::Fault(_)) | None => 0,
        };
        self.account(bytes.min(ENVELOPE_BYTES + content));
    }
}
