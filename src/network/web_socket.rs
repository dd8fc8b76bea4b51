//! WebSocket frames (RFC 6455), for the page in the browser.
//!
//! ```text
//!   received  [head|masked part of {"type":…}] [PING] [head|the rest]  ──▶  {"type":…}\n     for the Decoder: JSON lines
//!   sent      [head|{"type":…}]                                       one message a text frame, never masked
//! ```
//!
//! So only this file handles fragments, masks and control frames. Limits, errors and batches are those of JSON lines. `tungstenite` parses
//! and writes the frame headers.

use std::io::Cursor;

use tungstenite::protocol::frame::FrameHeader;
use tungstenite::protocol::frame::coding::{Control, Data, OpCode};

/// The maximum length of a frame header, in bytes.
const HEAD_BYTES_MAX: usize = 14;
/// The maximum length of a control frame's payload, in bytes.
const CONTROL_BYTES_MAX: u64 = 125;
/// The close code of a normal end. The page then connects to another server.
const NORMAL: u16 = 1000;
/// The close code for a violation of the protocol.
const PROTOCOL_ERROR: u16 = 1002;
/// The close code for a client that does not do its part, if no other code fits.
const POLICY_VIOLATION: u16 = 1008;

/// The header of a frame that this side sends.
fn head(opcode: OpCode) -> FrameHeader {
    FrameHeader { opcode, ..FrameHeader::default() }
}

/// The length of a text frame whose payload has `body_bytes` bytes.
pub(super) fn framed_bytes(body_bytes: usize) -> usize {
    head(OpCode::Data(Data::Text)).len(body_bytes as u64) + body_bytes
}

/// Appends a text frame with the payload `body`.
pub(crate) fn put(body: &[u8], out: &mut Vec<u8>) {
    put_frame(OpCode::Data(Data::Text), body, out);
}

/// Appends a binary frame with the payload `body`.
pub(super) fn put_binary(body: &[u8], out: &mut Vec<u8>) {
    put_frame(OpCode::Data(Data::Binary), body, out);
}

fn put_frame(opcode: OpCode, body: &[u8], out: &mut Vec<u8>) {
    // Writing to memory cannot fail.
    let _ = head(opcode).format(body.len() as u64, out);
    out.extend_from_slice(body);
}

/// Appends a Ping frame.
pub(crate) fn put_ping(out: &mut Vec<u8>) {
    put_frame(OpCode::Control(Control::Ping), b"ping", out);
}

/// A Close frame with `code` and a readable reason.
pub(crate) fn close_frame(code: u16, reason: &str) -> Vec<u8> {
    let mut frame = Vec::new();
    let body = [&code.to_be_bytes(), reason.as_bytes()].concat();
    put_frame(OpCode::Control(Control::Close), &body, &mut frame);
    frame
}

/// The Close frame of a server that ends the connection. The reason was sent before, in an ERROR.
pub(super) fn goodbye() -> Vec<u8> {
    close_frame(NORMAL, "")
}

/// The Close frame for a client that reads too slowly. An ERROR before it says more.
pub(super) fn too_slow() -> Vec<u8> {
    close_frame(POLICY_VIOLATION, "the client reads too slowly")
}

/// Turns received frames into JSON lines.
#[derive(Debug, Default)]
pub(crate) struct Unwrapper {
    /// The received part of an incomplete header.
    head: Vec<u8>,
    /// The frame whose payload is being received.
    frame: Option<Arriving>,
    /// The payload of the control frame that is being received. Control frames may arrive between the fragments of a message.
    control: Vec<u8>,
    /// Whether a message has begun whose last fragment has not.
    is_mid_message: bool,
    /// Answers to pings.
    pongs: Vec<u8>,
    /// Whether a Pong has arrived that nobody has asked about yet.
    has_pong: bool,
    /// The answer to a Close frame, or to a violation of the protocol. Later bytes are ignored.
    goodbye: Option<Vec<u8>>,
}

#[derive(Debug)]
struct Arriving {
    opcode: OpCode,
    is_final: bool,
    /// Rotated so that its first byte applies to the next byte of the payload.
    mask: [u8; 4],
    /// The number of payload bytes that are still missing.
    rest: u64,
}

impl Unwrapper {
    /// Returns the lines, or parts of lines, in the next `bytes`.
    pub(crate) fn unwrap(&mut self, mut bytes: &[u8]) -> Vec<u8> {
        let mut lines = Vec::with_capacity(bytes.len());
        while self.goodbye.is_none() {
            let Some(frame) = &mut self.frame else {
                match self.read_head(bytes) {
                    Ok(Some(rest)) => bytes = rest,
                    Ok(None) => break,
                    Err(reason) => self.goodbye = Some(close_frame(PROTOCOL_ERROR, reason)),
                }
                continue;
            };
            let is_control = matches!(frame.opcode, OpCode::Control(_));
            let content = if is_control { &mut self.control } else { &mut lines };
            bytes = frame.take_content(bytes, content);
            if frame.rest > 0 {
                break;
            }
            match frame.opcode {
                OpCode::Control(control) => self.take_control(control),
                OpCode::Data(_) if frame.is_final => lines.push(b'\n'),
                OpCode::Data(_) => {}
            }
            self.frame = None;
        }
        lines
    }

    /// Reads the header of the next frame. Returns the bytes after it, or `None` if the header is incomplete.
    fn read_head<'a>(&mut self, bytes: &'a [u8]) -> Result<Option<&'a [u8]>, &'static str> {
        let known = self.head.len();
        let count = bytes.len().min(HEAD_BYTES_MAX - known);
        self.head.extend_from_slice(&bytes[..count]);
        let mut cursor = Cursor::new(&self.head);
        let parsed = FrameHeader::parse(&mut cursor).map_err(|_| "unknown kind of frame")?;
        let Some((head, rest)) = parsed else { return Ok(None) };
        let taken = usize::try_from(cursor.position()).unwrap_or(known).saturating_sub(known);
        self.head.clear();
        self.check(&head, rest)?;
        if matches!(head.opcode, OpCode::Data(_)) {
            self.is_mid_message = !head.is_final;
        }
        let mask = head.mask.ok_or("a client must mask its frames")?;
        self.frame = Some(Arriving { opcode: head.opcode, is_final: head.is_final, mask, rest });
        Ok(Some(&bytes[taken..]))
    }

    fn check(&self, head: &FrameHeader, bytes: u64) -> Result<(), &'static str> {
        if head.rsv1 || head.rsv2 || head.rsv3 {
            return Err("no extension was agreed on");
        }
        match head.opcode {
            OpCode::Control(_) if !head.is_final || bytes > CONTROL_BYTES_MAX => {
                Err("a control frame is short and whole")
            }
            OpCode::Data(Data::Continue) if !self.is_mid_message => {
                Err("a part without a beginning")
            }
            OpCode::Data(Data::Text | Data::Binary) if self.is_mid_message => {
                Err("a message begins inside another one")
            }
            _ => Ok(()),
        }
    }

    fn take_control(&mut self, control: Control) {
        let content = std::mem::take(&mut self.control);
        match control {
            Control::Ping => put_frame(OpCode::Control(Control::Pong), &content, &mut self.pongs),
            Control::Close => self.goodbye = Some(goodbye()),
            // A Pong without a Ping is allowed.
            Control::Pong => self.has_pong = true,
            Control::Reserved(_) => {}
        }
    }

    /// Takes the answers to pings, as complete frames.
    pub(crate) fn take_pongs(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.pongs)
    }

    /// Whether a Pong has arrived since the last call.
    pub(crate) fn take_has_pong(&mut self) -> bool {
        std::mem::take(&mut self.has_pong)
    }

    /// The Close frame to send, if no more input is accepted.
    pub(crate) fn goodbye(&self) -> Option<&[u8]> {
        self.goodbye.as_deref()
    }
}

impl Arriving {
    /// Appends the part of the payload in `bytes` to `out`. Returns the bytes after it.
    fn take_content<'a>(&mut self, bytes: &'a [u8], out: &mut Vec<u8>) -> &'a [u8] {
        let count = usize::try_from(self.rest).unwrap_or(usize::MAX).min(bytes.len());
        let (content, behind) = bytes.split_at(count);
        let is_text = matches!(self.opcode, OpCode::Data(_));
        out.extend(content.iter().zip(self.mask.iter().cycle()).map(|(byte, mask)| {
            // As in `Framing::put`: an unescaped line break in JSON is equivalent to a space.
            match byte ^ mask {
                b'\n' if is_text => b' ',
                byte => byte,
            }
        }));
        self.mask.rotate_left(count % 4);
        self.rest -= count as u64;
        behind
    }
}

#[cfg(test)]
mod tests;
