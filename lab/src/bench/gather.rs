//! Connects simulated clients, lets them enter their rooms, and reads the history of a room.

use std::io;
use std::net::SocketAddr;

use hdrhistogram::Histogram;

use super::figures::new_histogram;
use super::links::Links;
use super::speech::{Heard, put_joins};
use super::watch::{Halt, PATIENCE, Watch};
use roundtable::protocol::content::Joined;
use roundtable::protocol::{Envelope, Refusal};

/// How many clients may join at the same time.
const UNDERWAY_MAX: usize = 64;
/// How long to wait, in nanoseconds, while no client gets in.
const STALL_LIMIT_NS: u64 = 20_000_000_000;

/// How long reading a room may take, in nanoseconds.
const READ_LIMIT_NS: u64 = 60_000_000_000;

/// A message: its sender and its number.
pub(super) type Key = (usize, u32);

/// The settings of a client that is not connected yet.
#[derive(Clone, Debug)]
pub(super) struct Seat {
    /// Its server.
    pub(super) address: SocketAddr,
    /// The name of the user, and of the session.
    pub(super) user: String,
    /// Its room.
    pub(super) room: String,
}

/// Clients for `rooms` with this many members each, assigned to `addresses` in turn.
pub(super) fn seats(rooms: &[String], members: usize, addresses: &[SocketAddr]) -> Vec<Seat> {
    let people = rooms.iter().flat_map(|room| (0..members).map(move |member| (room, member)));
    let seat = |(place, (room, member)): (usize, (&String, usize))| Seat {
        address: addresses[place % addresses.len()],
        user: format!("{room}-u{member}"),
        room: room.clone(),
    };
    people.enumerate().map(seat).collect()
}

/// How long joining took.
#[derive(Debug)]
pub(super) struct Gathered {
    /// From the first connection until the last client is in its room.
    pub(super) seconds: f64,
    /// The time of each client, in nanoseconds.
    pub(super) each: Histogram<u64>,
}

struct Arrivals {
    opened_at: Vec<u64>,
    in_room: usize,
    last_at: u64,
    each: Histogram<u64>,
    failure: Option<(usize, String)>,
}

/// Connects all `seats`, and waits until each is in its room. The first gets the first free index in `links`.
pub(super) fn gather(
    links: &mut Links,
    seats: &[Seat],
    watch: &mut Watch,
) -> Result<Gathered, Halt> {
    let (first, began) = (links.count(), links.now());
    let mut arrivals = Arrivals {
        opened_at: Vec::with_capacity(seats.len()),
        in_room: 0,
        last_at: began,
        each: new_histogram(),
        failure: None,
    };
    while arrivals.in_room < seats.len() {
        let opened = arrivals.opened_at.len();
        if opened < seats.len() && opened - arrivals.in_room < UNDERWAY_MAX {
            arrivals.opened_at.push(links.now());
            links.join(&seats[opened]).map_err(|error| cannot_connect(&seats[opened], &error))?;
        } else {
            links.wait(PATIENCE, |place, now, heard| {
                arrivals.note(place - first, now, heard);
            })?;
        }
        let (inside, all) = (arrivals.in_room, seats.len());
        let stalled = links.now().saturating_sub(arrivals.last_at) > STALL_LIMIT_NS;
        if let Some((place, failure)) = arrivals.failure.take() {
            return Err(Halt::failed(format!(
                "{} {failure}, with {inside} of {all} clients in their rooms",
                seats[place].address
            )));
        }
        if stalled {
            return Err(Halt::failed(format!("only {inside} of {all} clients joined their rooms")));
        }
        watch.go_on(inside as f64 / all as f64, || format!("{inside} of {all} clients joined"))?;
    }
    let seconds = (arrivals.last_at - began) as f64 / 1e9;
    Ok(Gathered { seconds, each: arrivals.each })
}

fn cannot_connect(seat: &Seat, error: &io::Error) -> Halt {
    Halt::failed(format!("cannot connect to {}: {error}", seat.address))
}

impl Arrivals {
    fn note(&mut self, place: usize, now: u64, heard: Heard) {
        match heard {
            Heard::Entered(_) => {
                self.in_room += 1;
                self.last_at = now;
                self.each.saturating_record(now.saturating_sub(self.opened_at[place]));
            }
            Heard::Refused(body) => {
                self.failure = Some((place, format!("refuses: {}", reason(body))));
            }
            Heard::Gone => {
                let text = "closed a connection; check its limit of open files";
                self.failure.get_or_insert((place, text.into()));
            }
            _ => {}
        }
    }
}

/// The reason in an ERROR.
pub(super) fn reason(body: &[u8]) -> String {
    let content = Envelope::decode(body).ok().and_then(|msg| msg.content.parse().ok());
    content.map_or_else(
        || String::from_utf8_lossy(body).into(),
        |content: Refusal| format!("{} ({})", content.reason, content.code),
    )
}

/// Lets connected clients enter more rooms: the index of each client, and a room. Waits until all are in.
pub(super) fn enter(
    links: &mut Links,
    more: &[(usize, &str)],
    watch: &mut Watch,
) -> Result<(), Halt> {
    let (mut asked, mut inside, mut last_at, mut failure) = (0, 0, links.now(), None);
    while inside < more.len() {
        while asked < more.len() && asked - inside < UNDERWAY_MAX {
            let (place, room) = more[asked];
            let dialect = links.dialect();
            links.say(place, |out| dialect.enter(room, out));
            links.flush(place);
            asked += 1;
        }
        links.wait(PATIENCE, |_, now, heard| match heard {
            Heard::Entered(_) => (inside, last_at) = (inside + 1, now),
            Heard::Refused(body) => failure = Some(format!("a server refuses: {}", reason(body))),
            Heard::Gone => failure = Some("a server closed a connection".into()),
            _ => {}
        })?;
        if let Some(failure) = failure.take() {
            return Err(Halt::failed(failure));
        }
        let all = more.len();
        if links.now().saturating_sub(last_at) > STALL_LIMIT_NS {
            return Err(Halt::failed(format!("clients joined only {inside} of {all} more rooms")));
        }
        watch.go_on(inside as f64 / all as f64, || format!("{inside} of {all} more rooms"))?;
    }
    Ok(())
}

/// The history of a room, as a new member receives it.
#[derive(Debug)]
pub(super) struct Past {
    /// The messages, in order.
    pub(super) seen: Vec<Key>,
    /// The time from connecting to the last of them, in nanoseconds.
    pub(super) took: u64,
}

/// Joins the room of `seat` as a new member, and reads its last `history` messages.
pub(super) fn read(seat: &Seat, history: u32, watch: &mut Watch) -> Result<Past, Halt> {
    let mut links = Links::new()?;
    let began = links.now();
    let place = links.open(seat.address).map_err(|error| cannot_connect(seat, &error))?;
    links.say(place, |out| put_joins(&seat.user, &seat.room, history, out));
    links.flush(place);
    let (mut seen, mut announced, mut failure) = (Vec::new(), None, None);
    while announced.is_none_or(|count| seen.len() < count) {
        if links.now() - began > READ_LIMIT_NS {
            return Err(Halt::failed(format!("{} does not deliver messages", seat.address)));
        }
        links.wait(PATIENCE, |_, _, heard| match heard {
            Heard::Delivery { sender, number } => seen.push((sender, number)),
            Heard::Entered(body) => {
                let content = Envelope::decode(body).ok().and_then(|msg| msg.content.parse().ok());
                announced = content.map(|joined: Joined| joined.history as usize);
            }
            Heard::Refused(body) => failure = Some(reason(body)),
            Heard::Gone => failure = Some("it closed the connection".into()),
            _ => {}
        })?;
        if let Some(failure) = failure.take() {
            return Err(Halt::failed(format!(
                "{} does not deliver messages: {failure}",
                seat.address
            )));
        }
        watch.go_on(1.0, String::new)?;
    }
    Ok(Past { seen, took: links.now() - began })
}
