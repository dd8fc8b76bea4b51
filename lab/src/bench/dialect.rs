//! The protocols that simulated clients speak: ours, and those of the programs that `bench peers` compares it with.
//!
//! Each says the same texts, and turns what it hears into the same events ([`Heard`]). So one load and one record of deliveries serve all.

use super::gather::Seat;
use super::speech::{
    Ear, Heard, PREFIX_BYTES, Template, first_frame, put_heartbeat, put_joins, text,
};

mod etcd;
mod irc;
mod nats;
mod redis;
pub(super) mod web_socket;

/// A protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dialect {
    /// Roundtable's JSON, with a length before each frame.
    Json,
    /// The same as the chat page speaks it: in WebSocket frames, and with an account.
    WebSocket,
    /// The same frames, which the caller writes and scans by itself.
    Frames,
    /// IRC.
    Irc,
    /// Publish and subscribe of Redis.
    Redis,
    /// Publish and subscribe of NATS.
    Nats,
    /// Writes to a stream of NATS.
    JetStream,
    /// Puts of etcd, over gRPC.
    Etcd,
}

/// The unsent bytes of a connection.
#[derive(Debug, Default)]
pub(super) struct Unsent {
    /// Those that are due.
    pub(super) now: Vec<u8>,
    /// Those that wait for the server's welcome.
    pub(super) after_welcome: Vec<u8>,
}

impl Unsent {
    fn welcomed(&mut self) {
        self.now.extend(std::mem::take(&mut self.after_welcome));
    }
}

impl Dialect {
    /// Whether a sender gets its own message.
    pub(super) fn echoes(self) -> bool {
        matches!(self, Self::Json | Self::WebSocket | Self::Redis | Self::Nats)
    }

    /// Whether each message is acknowledged.
    pub(super) fn acknowledges(self) -> bool {
        matches!(self, Self::Json | Self::WebSocket | Self::JetStream | Self::Etcd)
    }

    /// Logs the connection `place` in, and enters the room of `seat`. The answer is [`Heard::Entered`].
    pub(super) fn join(self, seat: &Seat, place: usize, out: &mut Unsent) {
        match self {
            Self::Json => put_joins(&seat.user, &seat.room, 0, &mut out.now),
            Self::Frames => {}
            Self::WebSocket => web_socket::join(seat, out),
            Self::Irc => irc::join(&seat.room, place, out),
            Self::Redis => redis::join(&seat.room, &mut out.now),
            Self::Nats => nats::subscribe(&seat.room, &mut out.now),
            Self::JetStream => nats::subscribe(&format!("ack.{}.*", seat.room), &mut out.now),
            Self::Etcd => etcd::greet(&mut out.now),
        }
    }

    /// Enters a further room. The answer is [`Heard::Entered`]. Only our protocol has that.
    pub(super) fn enter(self, room: &str, out: &mut Vec<u8>) {
        match self {
            Self::WebSocket => web_socket::enter(room, out),
            _ => super::speech::put_enter(room, 0, out),
        }
    }

    /// The messages of `sender` in `room`, with texts of `text_bytes`.
    pub(super) fn template(self, room: &str, sender: usize, text_bytes: usize) -> Template {
        let text = text(sender, text_bytes);
        match self {
            Self::Json => Template::new(room, sender, text_bytes),
            Self::WebSocket | Self::Frames => web_socket::template(room, &text),
            Self::Irc => Template::of(format!("PRIVMSG #{room} :{text}\r\n").into(), None),
            Self::Redis => Template::of(redis::command(&["PUBLISH", room, &text]), None),
            Self::Nats => Template::of(nats::publish(room, &text), None),
            Self::JetStream => nats::write_template(room, &text),
            Self::Etcd => Template::of(etcd::put(room, &text), None),
        }
    }

    /// Appends a message to `out`; see [`Template::put`].
    pub(super) fn say(self, template: &Template, id: u32, number: u32, out: &mut Vec<u8>) {
        let start = out.len();
        template.put(id, number, out);
        if self == Self::Etcd {
            etcd::set_stream(id, &mut out[start..]);
        }
    }

    /// The length and the meaning of the first frame in `bytes`, if it is complete. Answers what the server asks the connection `place`.
    #[inline]
    pub(super) fn hear<'a>(
        self,
        bytes: &'a [u8],
        place: usize,
        ear: &mut Ear,
        out: &mut Unsent,
    ) -> Option<(usize, Heard<'a>)> {
        match self {
            Self::Json => {
                let body = first_frame(bytes)?;
                let heard = ear.hear(body);
                if heard == Heard::Asked {
                    put_heartbeat(&mut out.now);
                }
                Some((PREFIX_BYTES + body.len(), heard))
            }
            Self::WebSocket => web_socket::hear(bytes, place, ear, out),
            Self::Frames => {
                web_socket::first_frame(bytes).map(|(length, body)| (length, Heard::Frame(body)))
            }
            Self::Irc => irc::hear(bytes, ear, out),
            Self::Redis => redis::hear(bytes, ear),
            Self::Nats | Self::JetStream => nats::hear(bytes, ear, &mut out.now),
            Self::Etcd => etcd::hear(bytes, &mut out.now),
        }
    }
}

/// The first line of `bytes` without its CR LF, and its length with them.
#[inline]
fn first_line(bytes: &[u8]) -> Option<(&[u8], usize)> {
    let end = memchr::memchr(b'\n', bytes)?;
    Some((&bytes[..end.saturating_sub(1)], end + 1))
}

/// The value of decimal `digits`.
#[inline]
fn decimal(digits: &[u8]) -> usize {
    digits.iter().fold(0, |sum: usize, digit| sum.wrapping_mul(10) + usize::from(digit & 15))
}

#[cfg(test)]
mod tests;
