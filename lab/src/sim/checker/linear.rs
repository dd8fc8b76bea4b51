//! Linearizability of a room: each read and each write takes effect at one moment between its request and its answer (Herlihy and Wing,
//! 1990, section 2).
//!
//! ```text
//!   the order:    m1  m2  m3  m4  m5        what fresh readers see in the end
//!   alice         m2 ├───┤ acknowledged
//!   bob                        JOIN_ROOM ├──────┤ shown m1 … m4: that read ends at 4
//!   carol                                          JOIN_ROOM ├──┤ has to end at 4 or beyond
//!   dora                                           m5 ├───┤ written now: has to stand after 4
//! ```
//!
//! A write is a CHAT, from the moment of writing to its acknowledgement. A read is a HISTORY or a JOIN_ROOM, from the request to the
//! answer. That includes a JOIN_ROOM that resumes from a position: together with what the session already has, it returns the room up to
//! some index, the read's *end*.
//!
//! # Why this check is sufficient
//!
//! Deciding whether a history is linearizable requires a search for a valid order in general. Here the order is known. Linearizability is
//! local (their theorem 1), so each room can be checked alone. Messages are only appended to a room, and each has a unique text. At the end
//! readers receive all of them, which gives the only possible order of the writes. A read that returns the first `n` messages without a
//! hole ([`total`](super::total) checks that) must come after the nth write and before the next one. It remains to check that this order
//! agrees with real time, for each pair of operations of which one ended before the other began:
//!
//! | over before | begun after | so |
//! |---|---|---|
//! | a write was acknowledged | a write | the second stands later |
//! | a write was acknowledged | a read | it ends there or later |
//! | a read was answered | a read | it ends there or later |
//! | a read was answered | a write | it stands after the read's end |
//!
//! So one question is left: up to which index was the room *known* when an operation began? A message is known when it was acknowledged or
//! returned by a read. This check also counts every delivery to a member, which is stricter than Herlihy and Wing. A write without an
//! acknowledgement may have taken effect or not, so it may be in the order or not.
//!
//! Not covered: deletions. Simulated users delete only in a room that the checker does not see.

use std::collections::BTreeMap;

use super::super::agenda::{Micros, SECOND};
use super::super::history::{Act, History, SessionHistory};
use super::texts::Texts;
use super::view::View;
use super::{Checked, Violation};

/// An index in the order of a room, from 1; 0 is before the first message.
type Place = u32;

/// An answered JOIN_ROOM or HISTORY.
#[derive(Debug)]
struct Read<'a> {
    session: &'a str,
    asked: Micros,
    answered: Micros,
    /// The index of the last returned message.
    end: Place,
    /// The index of the first returned message, the requested number of messages, and the returned number.
    part: Option<(Place, u32, u32)>,
}

/// Checks each room whose whole history a final reader has received.
pub(super) fn check(history: &History, readers: &[View], texts: &Texts) -> Checked {
    let mut rooms: BTreeMap<&str, &View> = BTreeMap::new();
    for reader in readers {
        rooms.entry(reader.room).or_insert(reader);
    }
    for (room, order) in rooms {
        check_room(room, history, order, texts)?;
    }
    Ok(())
}

fn check_room(room: &str, history: &History, order: &View, texts: &Texts) -> Checked {
    let place = |text: &str| texts.number(text).and_then(|number| order.place_of(number));
    let sessions = || history.sessions.iter().chain(&history.readers);
    let reads: Vec<Read> = sessions().flat_map(|session| reads_of(session, room, place)).collect();
    let known = Known::of(sessions(), room, &reads, place);
    for read in &reads {
        check_read(read, room, &known, order, texts)?;
    }
    for (at, number) in order.shown.iter().enumerate() {
        let message = &texts[*number];
        if let Some(known) = known.before(message.at).filter(|known| *known as usize > at) {
            let (text, last) = (message.text, name_of(known, order, texts));
            let detail = format!(
                "{text} is before {last} in {room}, but {last} was known before {text} was written"
            );
            return Err(Violation::new("late", detail, &[text, last]));
        }
    }
    Ok(())
}

fn check_read(read: &Read, room: &str, known: &Known, order: &View, texts: &Texts) -> Checked {
    let Read { session, asked, end, .. } = *read;
    if let Some((begin, wanted, came)) =
        read.part.filter(|(begin, wanted, came)| *begin > 0 && came < wanted)
    {
        let detail = format!(
            "{session} requested the last {wanted} messages of {room} and received {came}, but {begin} more precede \
             them"
        );
        return Err(Violation::new("part", detail, &[session]));
    }
    let Some(known) = known.before(asked).filter(|known| *known > end) else { return Ok(()) };
    let text = name_of(known, order, texts);
    let detail = format!(
        "{session} requested {room} at {:.3} s and received {end} messages; number {known}, {text}, was known before",
        asked as f64 / SECOND as f64
    );
    Err(Violation::new("stale", detail, &[session, text]))
}

fn name_of<'a>(place: Place, order: &View, texts: &Texts<'a>) -> &'a str {
    order.shown.get(place as usize - 1).map_or("nothing", |number| texts[*number].text)
}

/// Up to which index a room was known, and since when.
#[derive(Debug)]
struct Known(Vec<(Micros, Place)>);

impl Known {
    fn of<'a>(
        sessions: impl Iterator<Item = &'a SessionHistory>,
        room: &str,
        reads: &[Read],
        place: impl Fn(&str) -> Option<Place>,
    ) -> Self {
        let mut facts: Vec<(Micros, Place)> =
            reads.iter().map(|read| (read.answered, read.end)).collect();
        for (at, act) in sessions.flat_map(|session| &session.acts) {
            match act {
                Act::Got { room: of, text } if of == room => {
                    facts.extend(place(text).map(|place| (*at, place)));
                }
                // A text of another room has no index in this one.
                Act::Acked { text } => facts.extend(place(text).map(|place| (*at, place))),
                _ => {}
            }
        }
        facts.sort_unstable();
        let mut most = 0;
        facts.retain(|(_, place)| {
            let is_news = *place > most;
            most = most.max(*place);
            is_news
        });
        Self(facts)
    }

    /// The last index that was known before `at`.
    fn before(&self, at: Micros) -> Option<Place> {
        let later = self.0.partition_point(|(since, _)| *since < at);
        Some(self.0[later.checked_sub(1)?].1)
    }
}

/// The stay of a session in a room.
#[derive(Default)]
struct Stay {
    /// The time of its last request, and how many messages it asked for, if it did not resume.
    asked: Option<(Micros, Option<u32>)>,
    /// The index of the last message from a server.
    last: Option<Place>,
    /// Answered reads without a message so far: the next message shows where they began.
    open: Vec<(Micros, Micros, Option<u32>, u32)>,
}

impl Stay {
    fn answered<'a>(&mut self, session: &'a str, at: Micros, came: u32) -> Option<Read<'a>> {
        let (asked, wanted) = self.asked.take()?;
        let nothing = wanted.is_some_and(|wanted| wanted > 0) && came == 0;
        if self.last.is_none() && !nothing {
            self.open.push((asked, at, wanted, came));
        }
        // If a read that asks for messages returns none, the room had none.
        let from_the_start = nothing || wanted == Some(u32::MAX);
        let begin = self.last.or(from_the_start.then_some(0));
        begin.map(|begin| Read { session, asked, answered: at, end: begin + came, part: None })
    }

    /// Completes the open reads, whose first message has the index `place`.
    fn begins<'a>(&mut self, session: &'a str, place: Place) -> impl Iterator<Item = Read<'a>> {
        let begin = place - 1;
        std::mem::take(&mut self.open).into_iter().map(move |(asked, answered, wanted, came)| {
            let part = wanted.map(|wanted| (begin, wanted, came));
            Read { session, asked, answered, end: begin + came, part }
        })
    }
}

/// The reads of one session in one room whose end is known.
fn reads_of<'a>(
    session: &'a SessionHistory,
    room: &str,
    place: impl Fn(&str) -> Option<Place>,
) -> Vec<Read<'a>> {
    let name = session.session.as_str();
    let (mut reads, mut stay) = (Vec::new(), None::<Stay>);
    for (at, act) in &session.acts {
        match act {
            Act::Entered { room: of, .. } if of == room => stay = Some(Stay::default()),
            Act::Left { room: of } | Act::Gap { room: of } if of == room => stay = None,
            Act::Asked { room: of, history } if of == room => {
                if let Some(stay) = &mut stay {
                    stay.asked = Some((*at, *history));
                }
            }
            Act::Joined { room: of, history } if of == room => {
                reads.extend(stay.as_mut().and_then(|stay| stay.answered(name, *at, *history)));
            }
            Act::ReadUpTo { room: of, asked, last } if of == room => {
                let read =
                    |end| Read { session: name, asked: *asked, answered: *at, end, part: None };
                reads.extend(place(last).map(read));
            }
            Act::Got { room: of, text } if of == room => match (place(text), &mut stay) {
                (Some(place), Some(stay)) => {
                    stay.last = Some(place);
                    reads.extend(stay.begins(name, place));
                }
                // The message is lost at the end, which another check reports.
                _ => stay = None,
            },
            _ => {}
        }
    }
    reads
}
