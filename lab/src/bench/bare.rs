//! The limit of the machine: the same work, done by the shortest possible program.
//!
//! ```text
//!   sender ──▶ ┐                           ┌ ──▶ member
//!   sender ──▶ ┤ relay: frames, as they are ├ ──▶ member      no parsing, no order, no log, no acknowledgement
//!   sender ──▶ ┘   one thread, one write    └ ──▶ member
//!                  a member and a round
//! ```
//!
//! The same load generator measures the relay and the servers, in the same run. The relay's texts are longer, so that each delivery has as
//! many bytes. [`syncs`] only appends and calls `fdatasync`.

#![expect(clippy::disallowed_methods, reason = "it measures")]

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crossbeam_channel::bounded;
use hdrhistogram::Histogram;

use super::figures::new_histogram;
use super::poller::{Poller, Ready};
use super::speech::{PREFIX_BYTES, first_frame};
use super::watch::PATIENCE;
use roundtable::network::framing::Framing;
use roundtable::protocol::Envelope;
use roundtable::system::threads::Threads;

/// The poller's key of the listener; the keys of connections follow it.
const LISTENER: usize = 0;
/// The size of the read buffer.
const READ_BYTES: usize = 64 * 1024;
/// The length of each appended and synced record, in bytes.
const RECORD_BYTES: usize = 200;
/// How long to wait for the threads at the end.
const END_LIMIT: Duration = Duration::from_secs(10);

/// A program that only relays messages to the members of a room.
#[derive(Debug)]
pub(super) struct Relay {
    address: SocketAddr,
    over: Arc<AtomicBool>,
    threads: Threads,
}

impl Relay {
    /// Listens on loopback and relays until it is dropped.
    pub(super) fn start() -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let poller = Poller::new()?;
        poller.add(&listener, LISTENER)?;
        let over = Arc::new(AtomicBool::new(false));
        let threads = Threads::new("relay");
        let mut relaying = Relaying {
            listener,
            poller,
            people: Vec::new(),
            rooms: BTreeMap::new(),
            members: Vec::new(),
            pending: Vec::new(),
            buffer: vec![0; READ_BYTES],
        };
        let ends = Arc::clone(&over);
        threads.spawn("passes-on", move || {
            // An error on its sockets ends the relay; the load generator notices that.
            while !ends.load(Ordering::Relaxed) && relaying.turn().is_ok() {}
        })?;
        Ok(Self { address, over, threads })
    }

    /// The address of the listener.
    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.over.store(true, Ordering::Relaxed);
        self.threads.join(END_LIMIT);
    }
}

struct Person {
    stream: TcpStream,
    partial: Vec<u8>,
    room: Option<usize>,
}

struct Relaying {
    listener: TcpListener,
    poller: Poller,
    /// `None` once disconnected.
    people: Vec<Option<Person>>,
    rooms: BTreeMap<String, usize>,
    /// By room: its members, and the bytes to send to them.
    members: Vec<Vec<usize>>,
    pending: Vec<Vec<u8>>,
    buffer: Vec<u8>,
}

impl Relaying {
    /// Reads all available data, then writes to each member once.
    fn turn(&mut self) -> io::Result<()> {
        let mut ready = Vec::new();
        self.poller.wait(PATIENCE, &mut ready)?;
        for Ready { key, .. } in ready {
            if key == LISTENER {
                self.accept()?;
            } else if self.read(key - 1).is_err() {
                self.forget(key - 1);
            }
        }
        for room in 0..self.pending.len() {
            if self.pending[room].is_empty() {
                continue;
            }
            let bytes = std::mem::take(&mut self.pending[room]);
            for place in self.members[room].clone() {
                // The other side always reads, so this blocks only briefly.
                let stream = self.people[place].as_ref().map(|person| &person.stream);
                if stream.is_some_and(|mut stream| stream.write_all(&bytes).is_err()) {
                    self.forget(place);
                }
            }
            self.pending[room] = bytes;
            self.pending[room].clear();
        }
        Ok(())
    }

    fn accept(&mut self) -> io::Result<()> {
        loop {
            let stream = match self.listener.accept() {
                Ok((stream, _)) => stream,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            };
            stream.set_nonblocking(false)?;
            stream.set_nodelay(true)?;
            self.people.push(None);
            self.poller.add(&stream, self.people.len())?;
            let place = self.people.len() - 1;
            self.people[place] = Some(Person { stream, partial: Vec::new(), room: None });
        }
    }

    fn forget(&mut self, place: usize) {
        if let Some(room) = self.people[place].take().and_then(|person| person.room) {
            self.members[room].retain(|member| *member != place);
        }
    }

    /// Reads once. An error ends the connection.
    fn read(&mut self, place: usize) -> io::Result<()> {
        let Some(person) = &mut self.people[place] else { return Ok(()) };
        // Data is available, so this does not block.
        let count = match person.stream.read(&mut self.buffer)? {
            0 => return Err(ErrorKind::UnexpectedEof.into()),
            count => count,
        };
        person.partial.extend_from_slice(&self.buffer[..count]);
        let bytes = std::mem::take(&mut person.partial);
        let mut rest = &bytes[..];
        while let Some(body) = first_frame(rest) {
            let (frame, next) = rest.split_at(PREFIX_BYTES + body.len());
            rest = next;
            match self.people[place].as_ref().and_then(|person| person.room) {
                Some(room) => self.pending[room].extend_from_slice(frame),
                None => self.enter(place, body)?,
            }
        }
        if let Some(person) = &mut self.people[place] {
            person.partial = rest.to_vec();
        }
        Ok(())
    }

    /// Handles the first two frames of a client: CLIENT_JOIN, which is ignored, and JOIN_ROOM, which names the room.
    fn enter(&mut self, place: usize, body: &[u8]) -> io::Result<()> {
        let wish = Envelope::decode(body).map_err(io::Error::other)?;
        if wish.room_id.is_empty() {
            return Ok(());
        }
        let next = self.members.len();
        let room = *self.rooms.entry(wish.room_id.into()).or_insert(next);
        if room == next {
            self.members.push(Vec::new());
            self.pending.push(Vec::new());
        }
        self.members[room].push(place);
        let mut answer = Vec::new();
        Framing::LengthPrefixed.put(br#"{"message_id":"enter","type":"ACK"}"#, &mut answer);
        if let Some(person) = &mut self.people[place] {
            person.room = Some(room);
            person.stream.write_all(&answer)?;
        }
        Ok(())
    }
}

/// What a disk can do.
#[derive(Debug)]
pub(super) struct Syncs {
    /// Syncs per second, over all files.
    pub(super) per_second: f64,
    /// The time from the start of a write to the end of its sync, in nanoseconds.
    pub(super) times: Histogram<u64>,
}

/// Starts one thread per file. Each thread repeatedly appends 200 bytes to a file of its own in `folder` and syncs it.
pub(super) fn syncs(folder: &Path, files: usize, lasts: Duration) -> io::Result<Syncs> {
    let (done, results) = bounded(files);
    let threads = Threads::new("syncs");
    let began = Instant::now();
    for number in 0..files {
        let path = folder.join(format!("bench-syncs-{number}"));
        let done = done.clone();
        threads.spawn(&format!("file-{number}"), move || {
            let synced = sync_again_and_again(&path, began + lasts);
            let _ = std::fs::remove_file(&path);
            let _ = done.send(synced);
        })?;
    }
    drop(done);
    let mut times = new_histogram();
    for result in results {
        // Both histograms have the same bounds.
        times.add(result?).map_err(io::Error::other)?;
    }
    let per_second = times.len() as f64 / began.elapsed().as_secs_f64();
    threads.join(END_LIMIT);
    Ok(Syncs { per_second, times })
}

fn sync_again_and_again(path: &Path, end: Instant) -> io::Result<Histogram<u64>> {
    let mut file = File::create(path)?;
    let mut times = new_histogram();
    let record = [b'x'; RECORD_BYTES];
    let mut began = Instant::now();
    while began < end {
        file.write_all(&record)?;
        file.sync_data()?;
        let now = Instant::now();
        times.saturating_record((now - began).as_nanos() as u64);
        began = now;
    }
    Ok(times)
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;
    use crate::bench::links::Links;
    use crate::bench::speech::{Heard, Template, put_joins};

    #[test]
    fn what_a_member_says_goes_to_all_members_of_its_room_and_to_nobody_else() {
        let relay = Relay::start().unwrap();
        let mut links = Links::new().unwrap();
        for (place, room) in ["a", "a", "b"].into_iter().enumerate() {
            assert_eq!(links.open(relay.address()).unwrap(), place);
            links.say(place, |out| put_joins("u", room, 0, out));
            links.flush(place);
        }
        let end = Instant::now() + Duration::from_secs(20);
        let (mut inside, mut heard) = (0, [0; 3]);
        while inside < 3 && Instant::now() < end {
            let enter =
                |_, _, heard: Heard| inside += usize::from(matches!(heard, Heard::Entered(_)));
            links.wait(PATIENCE, enter).unwrap();
        }
        let template = Template::new("a", 0, 100);
        links.say(0, |out| (0..50).for_each(|number| template.put(number, number, out)));
        links.flush(0);
        // Its last message goes only to itself, and arrives after all others.
        let mut last = false;
        while (heard[0] < 50 || heard[1] < 50 || !last) && Instant::now() < end {
            if heard[0] == 50 && heard[1] == 50 && !links.is_blocked(2) {
                links.say(2, |out| Template::new("b", 9, 20).put(0, 0, out));
                links.flush(2);
            }
            let hear = |place: usize, _, said: Heard| match said {
                Heard::Delivery { sender: 9, .. } if place == 2 => last = true,
                Heard::Delivery { sender: 0, number } => {
                    assert_eq!(number, heard[place]);
                    heard[place] += 1;
                }
                other => panic!("{other:?} at {place}"),
            };
            links.wait(PATIENCE, hear).unwrap();
        }
        assert_eq!((heard, last), ([50, 50, 0], true));
    }

    #[test]
    fn a_disk_syncs_and_nothing_is_left() {
        let folder = tempfile::tempdir().unwrap();
        let syncs = syncs(folder.path(), 2, Duration::from_secs(1)).unwrap();
        assert!(syncs.per_second > 0.0 && !syncs.times.is_empty());
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
    }
}
