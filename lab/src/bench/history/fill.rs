//! Sends the [messages](super::corpus) as fast as a server acknowledges them.

use std::net::SocketAddr;
use std::ops::Range;

use super::corpus::{Corpus, ROOMS, SHIFT, room_of, sender_in};
use crate::bench::format::grouped;
use crate::bench::gather::{Seat, enter, gather, reason};
use crate::bench::links::Links;
use crate::bench::speech::{Heard, put};
use crate::bench::watch::{Halt, PATIENCE, Watch};

/// The most unacknowledged messages of a sender: servers remember 1,024 ids per session.
const WINDOW: u32 = 512;
/// How long to wait for an acknowledgement, in nanoseconds.
const STALL_LIMIT_NS: u64 = 60_000_000_000;

/// Stores the messages with these `numbers` at the server at `address`.
pub(super) fn fill(
    address: SocketAddr,
    corpus: &Corpus,
    numbers: Range<u32>,
    watch: &mut Watch,
) -> Result<(), Halt> {
    watch.begin("clients fill the rooms")?;
    let seat = |user| Seat { address, user: format!("user{user}"), room: "lobby".into() };
    let mut links = Links::new()?;
    gather(&mut links, &(0..ROOMS).map(seat).collect::<Vec<_>>(), watch)?;
    let rooms: Vec<String> = (0..ROOMS).map(|room| format!("room{room}")).collect();
    let mut first = numbers.start;
    while first < numbers.end {
        let end = numbers.end.min((first / SHIFT + 1) * SHIFT);
        let seats = (0..ROOMS).map(|room| (sender_in(room, first), rooms[room].as_str()));
        let seats: Vec<(usize, &str)> = seats.collect();
        enter(&mut links, &seats, watch)?;
        send(&mut links, corpus, first..end, &numbers, watch)?;
        for (sender, room) in seats {
            let leave =
                format!(r#"{{"message_id":"leave","type":"LEAVE_ROOM","room_id":"{room}"}}"#);
            links.say(sender, |out| put(&leave, out));
            links.flush(sender);
        }
        first = end;
    }
    Ok(())
}

/// Sends the messages of one `shift`, which are some of `all`, and waits for their acknowledgements.
fn send(
    links: &mut Links,
    corpus: &Corpus,
    shift: Range<u32>,
    all: &Range<u32>,
    watch: &mut Watch,
) -> Result<(), Halt> {
    let (mut next, mut open, mut failure) = (shift.start, [0; ROOMS], None);
    let mut heard_at = links.now();
    while next < shift.end || open != [0; ROOMS] {
        while next < shift.end {
            let room = room_of(next);
            let sender = sender_in(room, next);
            if open[sender] == WINDOW {
                break;
            }
            let text = corpus.text(next);
            let chat = format!(
                r#"{{"message_id":"{next:08x}","type":"CHAT","room_id":"room{room}","content":"{text}"}}"#
            );
            links.say(sender, |out| put(&chat, out));
            (next, open[sender]) = (next + 1, open[sender] + 1);
        }
        (0..ROOMS).for_each(|sender| links.flush(sender));
        links.wait(PATIENCE, |sender, now, heard| match heard {
            Heard::Ack(_) => (open[sender], heard_at) = (open[sender].saturating_sub(1), now),
            Heard::Refused(body) => failure = Some(format!("a server refuses: {}", reason(body))),
            Heard::Gone => failure = Some("a server closed a connection".into()),
            _ => {}
        })?;
        if let Some(failure) = failure {
            return Err(Halt::failed(failure));
        } else if links.now() - heard_at > STALL_LIMIT_NS {
            return Err(Halt::failed("a server acknowledges no more messages"));
        }
        watch.go_on(f64::from(next - all.start) / all.len() as f64, || grouped(next.into()))?;
    }
    Ok(())
}
