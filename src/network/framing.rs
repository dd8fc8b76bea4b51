//! Where one message ends and the next begins in a stream of bytes.
//!
//! The first byte of a connection selects one of two framings, so that `nc` and a client library can use the same port:
//!
//! ```text
//!    '{'           {"type":"STATUS"}\n{"type":…}\n          JSON lines
//!    below 0x20    00 00 00 11 {"type":"STATUS"} 00 …       4-byte big-endian length, then JSON
//!    other         INVALID_FRAMING, answered as a JSON line
//! ```
//!
//! A connection that begins with HTTP does not come here before its upgrade to WebSocket. Its frames become JSON lines first.
//!
//! A [`Decoder`] takes bytes and returns messages. It does no I/O: the owner of the socket reads into
//! [`Decoder::space`] and reports the count to [`Decoder::filled`]. The buffer grows while reads fill it, and for a
//! long frame only as its bytes arrive. An [idle](Decoder::is_at_rest) decoder has no buffer.

use super::batch::Batch;
use super::web_socket::{self, Unwrapper};
use crate::protocol::{Code, Envelope, Malformed, Refusal};

/// Longest frame unless a setting says otherwise, in bytes of JSON.
pub const FRAME_BYTES_MAX: usize = 1024 * 1024;

/// The buffer offered for a read on an idle connection, in bytes.
const WINDOW_BYTES_MIN: usize = 1024;
/// The size of a read for a decoder that [is idle](Decoder::is_at_rest), in bytes.
pub(crate) const SMALL_READ_BYTES: usize = WINDOW_BYTES_MIN;
/// The largest buffer offered for a read, in bytes.
const WINDOW_BYTES_MAX: usize = 64 * 1024;
/// After this many consecutive reads that would fit a quarter of the window, the window shrinks to its minimum. It
/// grows again fast. A client that falls silent after a busy time reads only a HEARTBEAT every 10 s.
const SMALL_READS_MAX: u32 = 16;
/// The length of the prefix of a frame, in bytes.
pub(super) const PREFIX_BYTES: usize = 4;

/// How frames are delimited on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantArray)]
pub enum Framing {
    /// One JSON object a line; the line ends with `\n`, or `\r\n`.
    Lines,
    /// A 4-byte big-endian length, then the JSON.
    LengthPrefixed,
    /// One JSON object a text frame, after an upgrade from HTTP.
    WebSocket,
    /// The same in binary frames: some IRC clients want them.
    BinaryWebSocket,
}

impl Framing {
    /// The framing of a connection whose first byte is `first_byte`.
    pub(crate) fn from_first_byte(first_byte: u8) -> Result<Self, Refusal> {
        match first_byte {
            b'{' => Ok(Self::Lines),
            0..0x20 => Ok(Self::LengthPrefixed),
            _ => Err(Refusal::invalid_framing(first_byte)),
        }
    }

    /// The length of a frame whose body has `body_bytes` bytes.
    pub(crate) fn framed_bytes(self, body_bytes: usize) -> usize {
        match self {
            Self::Lines => body_bytes + 1,
            Self::LengthPrefixed => PREFIX_BYTES + body_bytes,
            Self::WebSocket | Self::BinaryWebSocket => web_socket::framed_bytes(body_bytes),
        }
    }

    /// Appends the frame that holds `body`, one JSON object, to `out`.
    pub fn put(self, body: &[u8], out: &mut Vec<u8>) {
        out.reserve(self.framed_bytes(body.len()));
        match self {
            Self::Lines => {
                let start = out.len();
                out.extend_from_slice(body);
                // Contents are forwarded as their sender wrote them, perhaps with line breaks between tokens. Inside a
                // JSON string line breaks are escaped, so a bare one means no more than a space.
                for byte in &mut out[start..] {
                    // Written even if unchanged, so that the compiler can vectorise the loop.
                    *byte = if *byte == b'\n' { b' ' } else { *byte };
                }
                out.push(b'\n');
            }
            Self::LengthPrefixed => {
                out.extend_from_slice(&Self::prefix(body.len()));
                out.extend_from_slice(body);
            }
            Self::WebSocket => web_socket::put(body, out),
            Self::BinaryWebSocket => web_socket::put_binary(body, out),
        }
    }

    /// The prefix of a length-prefixed frame with a body of `body_bytes` bytes.
    pub(super) fn prefix(body_bytes: usize) -> [u8; PREFIX_BYTES] {
        // A body of 4 GiB is far over every frame limit: its receiver refuses it.
        u32::try_from(body_bytes).unwrap_or(u32::MAX).to_be_bytes()
    }
}

/// Turns bytes into messages.
///
/// ```
/// use roundtable::network::framing::{Decoder, FRAME_BYTES_MAX};
///
/// let mut decoder = Decoder::new(FRAME_BYTES_MAX);
/// decoder.push(b"{\"type\":\"STATUS\"}\n{\"type\":\"CH");
/// assert_eq!(decoder.next_message().unwrap().unwrap().type_name(), "STATUS");
/// assert!(decoder.next_message().is_none(), "the second line is not whole yet");
/// ```
#[derive(Debug)]
pub struct Decoder {
    bytes_max: usize,
    /// `None` until the first byte.
    framing: Option<Framing>,
    /// The bytes that were read and not yet decoded are `buffer[start..end]`; the rest is free.
    buffer: Vec<u8>,
    start: usize,
    end: usize,
    /// The number of bytes from `start` that are known to hold no line end.
    scanned: usize,
    /// How much space the next read is offered, in bytes.
    window: usize,
    small_reads: u32,
    /// The bytes of a client that no request has accounted for; see [`waste`].
    unaccounted: usize,
    /// After an error that closes the connection, nothing more is decoded.
    failed: bool,
    /// Turns WebSocket frames into the lines that the buffer holds, once the connection is upgraded.
    web_socket: Option<Box<Unwrapper>>,
}

impl Decoder {
    /// Changes the longest body that is accepted, in bytes.
    pub(crate) fn set_bytes_max(&mut self, bytes_max: usize) {
        self.bytes_max = bytes_max;
    }

    /// A decoder that refuses frames whose body is longer than `bytes_max` bytes.
    pub fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            framing: None,
            buffer: Vec::new(),
            start: 0,
            end: 0,
            scanned: 0,
            window: WINDOW_BYTES_MIN,
            small_reads: 0,
            unaccounted: 0,
            failed: false,
            web_socket: None,
        }
    }

    /// The framing of the connection, even if its first byte is not decoded yet. `None` before that byte, and when it is invalid.
    pub fn framing(&self) -> Option<Framing> {
        self.framing.or_else(|| Framing::from_first_byte(*self.pending().first()?).ok())
    }

    /// The bytes that are received and not decoded.
    pub(super) fn pending(&self) -> &[u8] {
        &self.buffer[self.start..self.end]
    }

    /// The number of bytes that are received and not decoded.
    pub(crate) fn buffered(&self) -> usize {
        self.end - self.start
    }

    /// The space that the next read may fill. Never empty.
    pub(crate) fn space(&mut self) -> &mut [u8] {
        if self.start > 0 {
            self.buffer.copy_within(self.start..self.end, 0);
            self.end -= self.start;
            self.start = 0;
        }
        // For a frame longer than the window, double the buffer. So the cost of copying stays in proportion, and
        // announcing a megabyte does not allocate one.
        let room = self.window.max(self.end);
        let wanted = self.end + room;
        if self.buffer.len() < wanted {
            self.buffer.resize(wanted, 0);
        }
        &mut self.buffer[self.end..wanted]
    }

    /// Frees what the next reads do not need, and returns the memory that is left, in bytes. Call it before waiting for a read.
    pub fn shrink(&mut self) -> usize {
        let needed = self.buffered() + self.window.max(self.buffered());
        if self.buffer.len() > 2 * needed {
            self.buffer = self.pending().to_vec();
            (self.start, self.end) = (0, self.buffer.len());
        }
        self.buffer.len()
    }

    /// Whether the decoder is idle: it holds no bytes, and the last reads were small. Then it has no buffer, and the
    /// caller should read up to [`SMALL_READ_BYTES`] into its own buffer, for [`push`](Self::push).
    pub(crate) fn is_at_rest(&self) -> bool {
        if self.web_socket.is_some() {
            // Its bytes cannot be read into the buffer: they are no lines yet.
            return true;
        }
        self.has_no_buffer()
    }

    fn has_no_buffer(&self) -> bool {
        self.buffer.is_empty() && self.window == WINDOW_BYTES_MIN
    }

    /// Reports that a read put `count` bytes at the beginning of [`space`](Self::space).
    pub fn filled(&mut self, count: usize) {
        self.end = (self.end + count).min(self.buffer.len());
        if count >= self.window {
            self.window = (self.window * 4).min(WINDOW_BYTES_MAX);
            self.small_reads = 0;
        } else if count > self.window / 4 {
            self.small_reads = 0;
        } else {
            self.small_reads += 1;
            if self.small_reads >= SMALL_READS_MAX {
                self.window = WINDOW_BYTES_MIN;
                self.small_reads = 0;
            }
        }
    }

    /// Appends `bytes` that were not read into [`space`](Self::space).
    pub fn push(&mut self, bytes: &[u8]) {
        if let Some(web_socket) = &mut self.web_socket {
            let lines = web_socket.unwrap(bytes);
            return self.append(&lines);
        }
        self.append(bytes);
    }

    fn append(&mut self, mut bytes: &[u8]) {
        if self.has_no_buffer() && !bytes.is_empty() {
            let count = bytes.len().min(SMALL_READ_BYTES);
            // Allocate exactly the size needed: a freed allocation stays with its thread, for the next one of that size.
            self.buffer = bytes[..count].to_vec();
            self.filled(count);
            bytes = &bytes[count..];
        }
        while !bytes.is_empty() {
            let space = self.space();
            let count = space.len().min(bytes.len());
            space[..count].copy_from_slice(&bytes[..count]);
            self.filled(count);
            bytes = &bytes[count..];
        }
    }

    /// Takes `count` bytes without decoding them. `None` while fewer are received.
    pub(crate) fn take_raw(&mut self, count: usize) -> Option<Vec<u8>> {
        let bytes = self.pending().get(..count)?.to_vec();
        self.consume(count);
        if bytes.ends_with(b"\n") {
            self.account(count);
        }
        Some(bytes)
    }

    /// Returns the next message, or the error in it. `None` until more bytes come, and always after an error that
    /// [closes](Code::closes) the connection.
    pub fn next_message(&mut self) -> Option<Result<Envelope, Malformed>> {
        let item = self.next_frame(Envelope::decode)?.unwrap_or_else(|refusal| Err(refusal.into()));
        self.failed = item.as_ref().is_err_and(|fault| fault.content.code.closes());
        Some(item)
    }

    /// [`next_message`](Self::next_message), appended to `batch`. False when there is none yet.
    pub fn next_into(&mut self, batch: &mut Batch) -> bool {
        match self.next_frame(|frame| {
            batch.decode(frame);
            frame.len()
        }) {
            None => return false,
            Some(Ok(bytes)) if bytes <= waste::ENVELOPE_BYTES => self.account(bytes),
            Some(Ok(bytes)) => self.account_frame(bytes, batch.get(batch.len() - 1)),
            // A message before this frame can raise the limit. So the frame is checked again with the next batch.
            Some(Err(Refusal { code: Code::FrameTooLong, .. })) if !batch.is_empty() => {
                return false;
            }
            Some(Err(error)) => batch.push(Err(error.into())),
        }
        self.failed = batch.closing_fault().is_some();
        true
    }

    /// Applies `decode` to the next frame. An error means that no more frames follow.
    fn next_frame<T>(&mut self, decode: impl FnOnce(&[u8]) -> T) -> Option<Result<T, Refusal>> {
        if self.failed {
            self.consume(self.buffered());
            return None;
        }
        let first_byte = *self.pending().first()?;
        let framing = match self.framing.map_or_else(|| Framing::from_first_byte(first_byte), Ok) {
            Ok(framing) => framing,
            Err(error) => return Some(Err(error)),
        };
        self.framing = Some(framing);
        match framing {
            Framing::Lines | Framing::WebSocket | Framing::BinaryWebSocket => {
                self.next_line(decode)
            }
            Framing::LengthPrefixed => self.next_prefixed(decode),
        }
    }

    fn next_line<T>(&mut self, decode: impl FnOnce(&[u8]) -> T) -> Option<Result<T, Refusal>> {
        if self.scanned == 0 {
            let blank = self.pending().iter().take_while(|c| c.is_ascii_whitespace()).count();
            self.consume(blank);
        }
        let pending = self.pending();
        let found = pending[self.scanned..].iter().position(|c| *c == b'\n');
        let line = &pending[..found.map_or(pending.len(), |at| self.scanned + at)];
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        if line.len() > self.bytes_max {
            return Some(Err(self.too_long(line.len())));
        }
        let Some(at) = found else {
            self.scanned = pending.len();
            return None;
        };
        let item = decode(line);
        self.consume(self.scanned + at + 1);
        Some(Ok(item))
    }

    fn next_prefixed<T>(&mut self, decode: impl FnOnce(&[u8]) -> T) -> Option<Result<T, Refusal>> {
        let (prefix, rest) = self.pending().split_first_chunk::<PREFIX_BYTES>()?;
        let length = u32::from_be_bytes(*prefix) as usize;
        if length > self.bytes_max {
            return Some(Err(self.too_long(length)));
        }
        let item = decode(rest.get(..length)?);
        self.consume(PREFIX_BYTES + length);
        Some(Ok(item))
    }

    fn too_long(&self, bytes: usize) -> Refusal {
        Refusal::frame_too_long(bytes, self.bytes_max)
    }

    fn consume(&mut self, count: usize) {
        self.start += count;
        self.scanned = 0;
        if self.start == self.end {
            (self.start, self.end) = (0, 0);
            if self.window == WINDOW_BYTES_MIN {
                self.buffer = Vec::new();
            }
        }
    }
}

mod upgrade;
mod waste;

#[cfg(test)]
mod tests;
