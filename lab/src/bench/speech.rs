//! The frames of simulated clients, as bytes.
//!
//! ```text
//!   said    {"message_id":"0000002a","type":"CHAT","room_id":"…","content":"~0003 0000002a xxxx…"}
//!   heard   {"message_id":"0000002a","type":"CHAT",…,"content":"~0003 0000002a xxxx…",…}
//!                                                              └ sender, number (without the spaces)
//! ```
//!
//! The load generator shares its machine with the servers, so it scans frames instead of parsing them. A frame with a `~` is a delivery,
//! since names and positions never contain one. The `~` is mostly at the same offset as last time. All numbers are hexadecimal with a fixed
//! length, so a message is a template in which two fields change.

use roundtable::domain::Secret;
use roundtable::network::framing::Framing;
use roundtable::protocol::Envelope;
use roundtable::protocol::content::ClientJoin;

/// The length of the prefix of a frame, in bytes.
pub(super) const PREFIX_BYTES: usize = 4;
/// The digits of a sender's number, and of a message's.
const SENDER_DIGITS: usize = 4;
const NUMBER_DIGITS: usize = 8;
/// The shortest text: the mark, the sender and the number.
pub(super) const TEXT_BYTES_MIN: usize = 1 + SENDER_DIGITS + NUMBER_DIGITS;
/// The greatest number of senders.
pub(super) const SENDERS_MAX: usize = 1 << (4 * SENDER_DIGITS);
/// The first byte of each text; it occurs nowhere else.
const MARK: u8 = b'~';

/// A number in a template, before it is filled in.
pub(super) const NO_NUMBER: &str = "00000000";

/// The `message_id` of CLIENT_JOIN and of JOIN_ROOM.
const HELLO: &[u8] = b"hello";
const ENTER: &[u8] = b"enter";

/// Appends CLIENT_JOIN for `user`, and JOIN_ROOM for `room` with this `history`, to `out`.
pub(super) fn put_joins(user: &str, room: &str, history: u32, out: &mut Vec<u8>) {
    let secret = Some(Secret::named(user));
    let hello = Envelope::typed("CLIENT_JOIN", user)
        .with_id("hello")
        .with_content(&ClientJoin { secret, ..ClientJoin::default() });
    put(&hello.serialize(), out);
    put_enter(room, history, out);
}

/// Appends JOIN_ROOM for `room` with this `history` to `out`.
pub(super) fn put_enter(room: &str, history: u32, out: &mut Vec<u8>) {
    put(&enter_body(room, history), out);
}

/// JOIN_ROOM for `room` with this `history`.
pub(super) fn enter_body(room: &str, history: u32) -> String {
    format!(
        r#"{{"message_id":"enter","type":"JOIN_ROOM","room_id":"{room}","content":{{"history":{history}}}}}"#
    )
}

/// The text of `sender` without its number: `text_bytes` long, but at least [`TEXT_BYTES_MIN`].
pub(super) fn text(sender: usize, text_bytes: usize) -> String {
    let padding = "x".repeat(text_bytes.saturating_sub(TEXT_BYTES_MIN));
    format!("~{sender:04x}{NO_NUMBER}{padding}")
}

/// CHAT with `text` for `room`, without its id.
pub(super) fn chat(room: &str, text: &str) -> String {
    format!(r#"{{"message_id":"{NO_NUMBER}","type":"CHAT","room_id":"{room}","content":"{text}"}}"#)
}

/// Appends the answer to a server's heartbeat to `out`.
pub(super) fn put_heartbeat(out: &mut Vec<u8>) {
    put(r#"{"type":"HEARTBEAT"}"#, out);
}

/// Appends the frame of `body` to `out`.
pub(super) fn put(body: &str, out: &mut Vec<u8>) {
    Framing::LengthPrefixed.put(body.as_bytes(), out);
}

/// The messages of one sender: all bytes except the number.
#[derive(Clone, Debug)]
pub(super) struct Template {
    frame: Vec<u8>,
    id_at: Option<usize>,
    number_at: usize,
}

impl Template {
    /// The template for `sender` in `room`, with texts of `text_bytes` (at least [`TEXT_BYTES_MIN`]).
    pub(super) fn new(room: &str, sender: usize, text_bytes: usize) -> Self {
        let mut frame = Vec::new();
        put(&chat(room, &text(sender, text_bytes)), &mut frame);
        Self::of(frame, Some(PREFIX_BYTES + br#"{"message_id":""#.len()))
    }

    /// The template for a `frame` of any protocol, with a [`text`] after which no `~` follows, and perhaps an id at `id_at`.
    pub(super) fn of(frame: Vec<u8>, id_at: Option<usize>) -> Self {
        let mark = memchr::memrchr(MARK, &frame).unwrap_or_default();
        Self { frame, id_at, number_at: mark + 1 + SENDER_DIGITS }
    }

    /// Appends message `number` to `out`. Its `id` counts all messages of the connection; it differs from `number` only if the connection
    /// has several rooms.
    pub(super) fn put(&self, id: u32, number: u32, out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(&self.frame);
        for (at, value) in
            self.id_at.map(|at| (at, id)).into_iter().chain([(self.number_at, number)])
        {
            out[start + at..][..NUMBER_DIGITS].copy_from_slice(&hex(value));
        }
    }

    /// The length of each frame.
    pub(super) fn frame_bytes(&self) -> usize {
        self.frame.len()
    }
}

/// The meaning of a frame for a simulated client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Heard<'a> {
    /// A message was delivered.
    Delivery {
        /// Its sender.
        sender: usize,
        /// Its number among the sender's messages.
        number: u32,
    },
    /// The client's own message with this number was acknowledged.
    Ack(u32),
    /// The client has entered its room; with the whole body.
    Entered(&'a [u8]),
    /// The server sent a heartbeat, which must be answered.
    Asked,
    /// The server sent an error; with the whole body.
    Refused(&'a [u8]),
    /// The connection was closed.
    Gone,
    /// A frame that the caller scans by itself.
    Frame(&'a [u8]),
    /// Any other frame.
    Other,
}

/// Scans frames. It remembers where it found a field, since frames of the same kind are alike.
#[derive(Debug, Default)]
pub(super) struct Ear {
    mark: usize,
    id: usize,
    kind: usize,
}

impl Ear {
    /// Scans `body`.
    #[inline]
    pub(super) fn hear<'a>(&mut self, body: &'a [u8]) -> Heard<'a> {
        self.hear_text(body).unwrap_or_else(|| self.hear_other(body))
    }

    /// Scans the `body` of any protocol for the text of a delivery. `None` if it has no `~`.
    #[inline]
    pub(super) fn hear_text<'a>(&mut self, body: &[u8]) -> Option<Heard<'a>> {
        if body.get(self.mark) != Some(&MARK) {
            self.mark = memchr::memchr(MARK, body)?;
        }
        let text = &body[self.mark + 1..];
        let parts = text.split_at_checked(SENDER_DIGITS);
        let parts = parts.and_then(|(sender, rest)| Some((sender, rest.get(..NUMBER_DIGITS)?)));
        let read = parts.and_then(|(sender, number)| Some((unhex(sender)?, unhex(number)?)));
        Some(read.map_or(Heard::Other, |(sender, number)| Heard::Delivery {
            sender: sender as usize,
            number,
        }))
    }

    fn hear_other<'a>(&mut self, body: &'a [u8]) -> Heard<'a> {
        let id = value(body, br#""message_id":""#, &mut self.id);
        match value(body, br#""type":""#, &mut self.kind) {
            Some(b"ACK") => match id {
                Some(ENTER) => Heard::Entered(body),
                Some(id) if id != HELLO => unhex(id).map_or(Heard::Other, Heard::Ack),
                _ => Heard::Other,
            },
            Some(b"HEARTBEAT") => Heard::Asked,
            Some(b"ERROR") => Heard::Refused(body),
            _ => Heard::Other,
        }
    }
}

/// The text after `key` in `body`, up to the next quotation mark. Tries the previous offset first.
pub(super) fn value<'a>(body: &'a [u8], key: &[u8], at: &mut usize) -> Option<&'a [u8]> {
    if !body.get(*at..).is_some_and(|rest| rest.starts_with(key)) {
        *at = body.windows(key.len()).position(|window| window == key)?;
    }
    let rest = &body[*at + key.len()..];
    Some(&rest[..rest.iter().position(|byte| *byte == b'"')?])
}

/// The body of the first complete frame in `bytes`. The next frame starts [`PREFIX_BYTES`] plus the body's length later.
#[inline]
pub(super) fn first_frame(bytes: &[u8]) -> Option<&[u8]> {
    let (prefix, rest) = bytes.split_first_chunk::<PREFIX_BYTES>()?;
    rest.get(..u32::from_be_bytes(*prefix) as usize)
}

fn hex(number: u32) -> [u8; NUMBER_DIGITS] {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    std::array::from_fn(|place| DIGITS[(number >> (28 - 4 * place)) as usize & 15])
}

/// The value of hexadecimal `digits`.
pub(super) fn unhex(digits: &[u8]) -> Option<u32> {
    digits.iter().try_fold(0, |number, digit| {
        let value = match digit {
            b'0'..=b'9' => digit - b'0',
            b'a'..=b'f' => digit - b'a' + 10,
            _ => return None,
        };
        Some(number << 4 | u32::from(value))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use roundtable::protocol::content::Position;

    fn bodies(mut bytes: &[u8]) -> Vec<&[u8]> {
        let mut bodies = Vec::new();
        while let Some(body) = first_frame(bytes) {
            bodies.push(body);
            bytes = &bytes[PREFIX_BYTES + body.len()..];
        }
        assert_eq!(bytes, b"", "something is left");
        bodies
    }

    #[test]
    fn what_is_said_is_what_servers_read() {
        let mut said = Vec::new();
        put_joins("b1", "bench", 0, &mut said);
        Template::new("bench", 0x2b, 40).put(0x1f, 0x1f, &mut said);
        put_heartbeat(&mut said);
        let msgs: Vec<Envelope> =
            bodies(&said).into_iter().map(|body| Envelope::decode(body).unwrap()).collect();
        assert_eq!(msgs[0].type_name(), "CLIENT_JOIN");
        assert_eq!(
            msgs[0].content.parse::<ClientJoin>().unwrap().secret,
            Some(Secret::named("b1"))
        );
        assert_eq!((msgs[1].type_name(), msgs[1].room_id.as_str()), ("JOIN_ROOM", "bench"));
        assert_eq!((msgs[2].type_name(), msgs[2].message_id.as_str()), ("CHAT", "0000001f"));
        assert_eq!(msgs[2].content.text(), ("~002b0000001fxxxxxxxxxxxxxxxxxxxxxxxxxxx"));
        assert_eq!(msgs[3].type_name(), "HEARTBEAT");
    }

    #[test]
    fn a_delivery_is_heard_whatever_stands_around_it() {
        let mut ear = Ear::default();
        for before in ["", "1", "", "12345"] {
            let mut msg = Envelope::typed("CHAT", "alice")
                .in_room("bench")
                .with_id(before)
                .with_content("~00ff0000000axxx");
            msg.timestamp = Some(1);
            msg.position = Some(Position::Sequence(17));
            let body = msg.serialize();
            assert_eq!(ear.hear(body.as_bytes()), Heard::Delivery { sender: 255, number: 10 });
        }
        for text in ["~", "~00ff", "~00fg0000000a", "~00ff0000"] {
            let body = format!(r#"{{"type":"CHAT","content":"{text}"}}"#);
            assert_eq!(Ear::default().hear(body.as_bytes()), Heard::Other, "{text}");
        }
    }

    #[test]
    fn answers_are_told_apart() {
        let mut ear = Ear::default();
        let ack = |id: &str| Envelope::typed("ACK", "n1").with_id(id).serialize().into_bytes();
        let error = Envelope::typed("ERROR", "n1").with_id("enter").serialize().into_bytes();
        let others = Envelope::typed("JOIN_ROOM", "bob").in_room("bench").serialize().into_bytes();
        let asked = Envelope::typed("HEARTBEAT", "n1").serialize().into_bytes();
        for _ in 0..2 {
            assert_eq!(ear.hear(&ack("0000002a")), Heard::Ack(42));
            assert_eq!(ear.hear(&ack("hello")), Heard::Other);
            assert_eq!(ear.hear(&ack("enter")), Heard::Entered(&ack("enter")));
            assert_eq!(ear.hear(&error), Heard::Refused(&error));
            assert_eq!(ear.hear(&others), Heard::Other);
            assert_eq!(ear.hear(&asked), Heard::Asked);
            assert_eq!(ear.hear(b"{}"), Heard::Other);
        }
    }

    #[test]
    fn a_frame_is_whole_or_none() {
        let mut bytes = Vec::new();
        put_heartbeat(&mut bytes);
        for cut in 0..bytes.len() {
            assert_eq!(first_frame(&bytes[..cut]), None);
        }
        assert_eq!(first_frame(&bytes), Some(&br#"{"type":"HEARTBEAT"}"#[..]));
    }

    #[test]
    fn numbers_are_read_as_they_were_written() {
        for number in [0, 1, 15, 16, 0xdead_beef, u32::MAX] {
            assert_eq!(unhex(&hex(number)), Some(number));
        }
        assert_eq!(unhex(b"0000000A"), None);
    }
}
