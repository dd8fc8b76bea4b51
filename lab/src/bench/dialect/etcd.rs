//! Puts of etcd: the part of HTTP/2 (RFC 9113) and gRPC that one call needs. The crates for gRPC need an async runtime.
//!
//! Put `n` of a connection is stream `2n + 1`. Only a call that succeeded has a DATA frame in its answer, so no header is decoded.
//! Leaves out: flow control when sending. A client has one small put outstanding, and the server keeps its window open.

use super::Heard;

const HEAD_BYTES: usize = 9;
/// Types of frames.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RESET: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GO_AWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
/// Flags.
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

/// Appends a frame of stream 0.
fn frame(kind: u8, flags: u8, payload: &[u8], out: &mut Vec<u8>) {
    out.extend(&(payload.len() as u32).to_be_bytes()[1..]);
    out.extend([kind, flags, 0, 0, 0, 0]);
    out.extend(payload);
}

/// The length of the frame that begins with `head`.
fn length_of(head: &[u8]) -> usize {
    HEAD_BYTES + u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize
}

/// Opens a connection, with room for a gigabyte of answers.
pub(super) fn greet(out: &mut Vec<u8>) {
    out.extend(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    frame(SETTINGS, 0, &[], out);
    frame(WINDOW_UPDATE, 0, &(1_u32 << 30).to_be_bytes(), out);
}

/// The two frames of a put, without their stream.
pub(super) fn put(key: &str, value: &str) -> Vec<u8> {
    // POST and http are in the static table of HPACK, as are the names :path, :authority and content-type.
    let mut headers = vec![0x83, 0x86];
    let literals: [(&[u8], &str); 4] = [
        (&[4], "/etcdserverpb.KV/Put"),
        (&[1], "localhost"),
        (&[15, 16], "application/grpc"),
        (b"\0\x02te", "trailers"),
    ];
    for (name, text) in literals {
        headers.extend([name, &[text.len() as u8], text.as_bytes()].concat());
    }
    let mut request = Vec::new();
    for (tag, text) in [(0x0a, key), (0x12, value)] {
        request.push(tag);
        let mut length = text.len();
        while length >= 0x80 {
            request.push(length as u8 | 0x80);
            length >>= 7;
        }
        request.push(length as u8);
        request.extend(text.bytes());
    }
    let mut frames = Vec::new();
    frame(HEADERS, END_HEADERS, &headers, &mut frames);
    let message = [&[0], &(request.len() as u32).to_be_bytes()[..], &request].concat();
    frame(DATA, END_STREAM, &message, &mut frames);
    frames
}

/// Makes the `frames` of a [`put`] those of put `id`.
pub(super) fn set_stream(id: u32, frames: &mut [u8]) {
    for at in [0, length_of(frames)] {
        frames[at + 5..at + HEAD_BYTES].copy_from_slice(&(2 * id + 1).to_be_bytes());
    }
}

pub(super) fn hear<'a>(bytes: &'a [u8], out: &mut Vec<u8>) -> Option<(usize, Heard<'a>)> {
    let head: &[u8; HEAD_BYTES] = bytes.first_chunk()?;
    let payload = bytes.get(HEAD_BYTES..length_of(head))?;
    let [_, _, _, kind, flags, stream @ ..] = *head;
    let heard = match kind {
        DATA if !payload.is_empty() => Heard::Ack(u32::from_be_bytes(stream) / 2),
        SETTINGS if flags & ACK == 0 => {
            frame(SETTINGS, ACK, &[], out);
            Heard::Entered(payload)
        }
        PING if flags & ACK == 0 => {
            frame(PING, ACK, payload, out);
            Heard::Asked
        }
        RESET | GO_AWAY => Heard::Refused(b"the call was reset"),
        _ => Heard::Other,
    };
    Some((length_of(head), heard))
}
