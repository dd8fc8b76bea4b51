//! A person with the chat page: logs in with a token, announces each message with TYPING, and marks as read what the open room shows.

use std::net::SocketAddr;

use sha2::{Digest as _, Sha256};

use super::{Ear, Heard, Seat, Template, Unsent};
use crate::bench::speech::{NO_NUMBER, chat, enter_body, value};
use roundtable::domain::Token;

/// A person has one of this many rooms open, and so marks this share of the messages as read.
pub(in crate::bench) const ROOMS_OF_PERSON: usize = 10;

/// The token with which `user` logs in.
pub(in crate::bench) fn token_of(user: &str) -> Token {
    let hash = Sha256::digest(user);
    Token::new(std::array::from_fn(|at| hash[at]))
}

/// Appends a text frame of less than 64 KiB. Its mask is 0, so that a template can be filled in.
pub(in crate::bench) fn put(body: &str, out: &mut Vec<u8>) {
    match body.len() {
        length @ ..126 => out.extend([0x81, 0x80 | length as u8]),
        length => out.extend([0x81, 0xfe, (length >> 8) as u8, length as u8]),
    }
    out.extend([0; 4]);
    out.extend(body.bytes());
}

/// The request for a WebSocket.
pub(in crate::bench) fn upgrade(address: SocketAddr) -> String {
    let upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13";
    let key = "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==";
    format!("GET /ws HTTP/1.1\r\nHost: {address}\r\n{upgrade}\r\n{key}\r\n\r\n")
}

pub(super) fn join(seat: &Seat, out: &mut Unsent) {
    let Seat { address, user, room } = seat;
    out.now.extend(upgrade(*address).bytes());
    let content = serde_json::json!({
        "secret": format!("{:032x}", fastrand::Rng::new().u128(..)),
        "password": token_of(user).reveal(),
        "accepts": ["UPDATE", "TYPING", "ROOMS", "PEOPLE"],
    });
    let hello = format!(
        r#"{{"message_id":"hello","type":"CLIENT_JOIN","sender_id":"{user}","content":{content}}}"#
    );
    put(&hello, &mut out.after_welcome);
    enter(room, &mut out.after_welcome);
}

/// Joins `room`, and puts it on the account's list.
pub(super) fn enter(room: &str, out: &mut Vec<u8>) {
    put(&enter_body(room, 0), out);
    put(&format!(r#"{{"message_id":"follow-{room}","type":"FOLLOW","room_id":"{room}"}}"#), out);
}

pub(super) fn template(room: &str, text: &str) -> Template {
    let mut frames = Vec::new();
    put(&format!(r#"{{"type":"TYPING","room_id":"{room}"}}"#), &mut frames);
    put(&chat(room, text), &mut frames);
    let id = format!(r#""message_id":"{NO_NUMBER}"#);
    let id_at = memchr::memmem::find(&frames, id.as_bytes());
    Template::of(frames, id_at.map(|at| at + id.len() - NO_NUMBER.len()))
}

/// The length and the body of the first frame in `bytes`, or of the answer to [`upgrade`], if it is complete.
pub(super) fn first_frame(bytes: &[u8]) -> Option<(usize, &[u8])> {
    if bytes.starts_with(b"H") {
        let length = memchr::memmem::find(bytes, b"\r\n\r\n")? + 4;
        return Some((length, &bytes[..length]));
    }
    let (start, length) = match *bytes.get(1)? {
        126 => (4, u16::from_be_bytes(*bytes[2..].first_chunk()?).into()),
        127 => (10, u64::from_be_bytes(*bytes[2..].first_chunk()?) as usize),
        length => (2, length.into()),
    };
    Some((start + length, bytes[start..].get(..length)?))
}

pub(super) fn hear<'a>(
    bytes: &'a [u8],
    place: usize,
    ear: &mut Ear,
    out: &mut Unsent,
) -> Option<(usize, Heard<'a>)> {
    let (length, body) = first_frame(bytes)?;
    if !out.after_welcome.is_empty() {
        out.welcomed();
        let is_upgraded = body.starts_with(b"HTTP/1.1 101");
        return Some((length, if is_upgraded { Heard::Other } else { Heard::Refused(body) }));
    }
    let heard = ear.hear(body);
    match heard {
        Heard::Asked => put(r#"{"type":"HEARTBEAT"}"#, &mut out.now),
        Heard::Delivery { sender, number }
            if (place + sender + number as usize).is_multiple_of(ROOMS_OF_PERSON) =>
        {
            mark_as_read(body, (sender, number), &mut out.now);
        }
        _ => {}
    }
    Some((length, heard))
}

/// Appends READ for the delivered message `body`.
fn mark_as_read(body: &[u8], (sender, number): (usize, u32), out: &mut Vec<u8>) -> Option<()> {
    let room = str::from_utf8(value(body, br#""room_id":""#, &mut 0)?).ok()?;
    let key = br#""timestamp":"#;
    let time = &body[memchr::memmem::find(body, key)? + key.len()..];
    let until = super::decimal(time.split(|byte| !byte.is_ascii_digit()).next()?);
    let id = format!("read-{sender}-{number}");
    let content = format!(r#"{{"until":{until}}}"#);
    put(
        &format!(r#"{{"message_id":"{id}","type":"READ","room_id":"{room}","content":{content}}}"#),
        out,
    );
    Some(())
}
