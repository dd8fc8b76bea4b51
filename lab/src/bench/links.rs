//! The connections of simulated clients, all in one thread.
//!
//! ```text
//!   say ──▶ out ── flush ──▶ socket        without blocking; what does not fit waits for room
//!   hear ◀── frames ◀── one read ◀── wait  every ready socket once, then back to the load
//! ```

#![expect(clippy::disallowed_methods, reason = "it measures")]

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use roundtable::network::tls::ClientTls;
use rustls::ClientConfig;

use super::dialect::{Dialect, Unsent};
use super::gather::Seat;
use super::poller::{Poller, Ready};
use super::speech::{Ear, Heard};

pub(crate) mod socket;

use socket::{Socket, without_checks};

/// The size of the read buffer.
const READ_BYTES: usize = 256 * 1024;

/// The poller's key for input that the caller reads by itself.
const FOREIGN: usize = usize::MAX - 1;

/// One connection.
#[derive(Debug)]
struct Link {
    socket: Socket,
    /// The start of an incomplete frame.
    partial: Vec<u8>,
    /// Unsent bytes, from `written` on.
    out: Unsent,
    written: usize,
    /// Whether it waits until the socket is writable.
    waits: bool,
}

/// Many connections, indexed in the order of opening.
#[derive(Debug)]
pub(super) struct Links {
    dialect: Dialect,
    tls: Option<Arc<ClientConfig>>,
    poller: Poller,
    /// `None` if closed.
    open: Vec<Option<Link>>,
    ready: Vec<Ready>,
    buffer: Vec<u8>,
    ear: Ear,
    epoch: Instant,
    bytes_read: u64,
}

impl Links {
    /// Starts without connections.
    pub(super) fn new() -> io::Result<Self> {
        Self::speaking(Dialect::Json, None)
    }

    /// The same for connections of another protocol, or with TLS.
    pub(super) fn speaking(dialect: Dialect, tls: Option<ClientTls>) -> io::Result<Self> {
        Ok(Self {
            dialect,
            tls: tls.map(without_checks),
            poller: Poller::new()?,
            open: Vec::new(),
            ready: Vec::new(),
            buffer: vec![0; READ_BYTES],
            ear: Ear::default(),
            epoch: Instant::now(),
            bytes_read: 0,
        })
    }

    /// Connects to `address`. Blocks until it is connected.
    pub(super) fn open(&mut self, address: SocketAddr) -> io::Result<usize> {
        let socket = Socket::connect(address, self.tls.as_ref())?;
        let place = self.open.len();
        self.poller.add(&socket.stream, place)?;
        let (partial, out) = (Vec::new(), Unsent::default());
        self.open.push(Some(Link { socket, partial, out, written: 0, waits: false }));
        Ok(place)
    }

    /// Connects to the server of `seat`, and asks to enter its room.
    pub(super) fn join(&mut self, seat: &Seat) -> io::Result<()> {
        let place = self.open(seat.address)?;
        if let Some(link) = &mut self.open[place] {
            self.dialect.join(seat, place, &mut link.out);
            link.flush(&self.poller, place);
        }
        Ok(())
    }

    /// The protocol of the connections.
    pub(super) fn dialect(&self) -> Dialect {
        self.dialect
    }

    /// Closes the connection at `place`; no more events come from it.
    pub(super) fn close(&mut self, place: usize) {
        self.open[place] = None;
    }

    /// How many connections were ever opened.
    pub(super) fn count(&self) -> usize {
        self.open.len()
    }

    /// Nanoseconds since the start: the clock of all measurements on these connections.
    #[inline]
    pub(super) fn now(&self) -> u64 {
        self.epoch.elapsed().as_nanos() as u64
    }

    /// How many bytes were read.
    pub(super) fn bytes_read(&self) -> u64 {
        self.bytes_read
    }

    /// Queues frames for the connection at `place`, which `put` writes. [`flush`](Self::flush) sends them. Does nothing if the connection
    /// is closed.
    pub(super) fn say(&mut self, place: usize, put: impl FnOnce(&mut Vec<u8>)) {
        if let Some(link) = &mut self.open[place] {
            put(&mut link.out.now);
        }
    }

    /// Sends the queued frames of `place`, as far as the socket takes them. The next read notices a broken connection.
    pub(super) fn flush(&mut self, place: usize) {
        if let Some(link) = &mut self.open[place] {
            link.flush(&self.poller, place);
        }
    }

    /// Whether `place` has unsent bytes.
    pub(super) fn is_blocked(&self, place: usize) -> bool {
        self.open[place].as_ref().is_some_and(|link| !link.out.now.is_empty())
    }

    /// Makes [`wait`](Self::wait) return at least once per `interval`.
    pub(super) fn tick(&self, interval: Duration) -> io::Result<()> {
        self.poller.tick(interval)
    }

    /// Makes [`wait`](Self::wait) return while `input` can be read.
    pub(super) fn wake_for(&self, input: impl std::os::fd::AsFd) -> io::Result<()> {
        self.poller.add(input, FOREIGN)
    }

    /// Waits at most `limit` for data. Passes each frame to `hear`, with its connection and the time when it was read. Answers the servers'
    /// heartbeats.
    pub(super) fn wait(
        &mut self,
        limit: Duration,
        mut hear: impl FnMut(usize, u64, Heard),
    ) -> io::Result<()> {
        self.poller.wait(limit, &mut self.ready)?;
        for turn in 0..self.ready.len() {
            let Ready { key: place, readable, writable } = self.ready[turn];
            if place == FOREIGN {
                continue;
            }
            if writable {
                self.flush(place);
            }
            if readable && !self.read(place, &mut hear) {
                self.close(place);
                hear(place, self.now(), Heard::Gone);
            }
        }
        Ok(())
    }

    /// Reads once from `place`. Returns false at the end of the stream.
    fn read(&mut self, place: usize, hear: &mut impl FnMut(usize, u64, Heard)) -> bool {
        // The connection was closed after the poller had reported it.
        let Some(link) = &mut self.open[place] else { return true };
        let kept = link.partial.len();
        if self.buffer.len() < kept + READ_BYTES {
            self.buffer.resize(kept + READ_BYTES, 0);
        }
        self.buffer[..kept].copy_from_slice(&link.partial);
        let count = match link.socket.read(&mut self.buffer[kept..]) {
            Ok(0) => return false,
            Ok(count) => count,
            Err(error)
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) =>
            {
                0
            }
            Err(_) => return false,
        };
        self.bytes_read += count as u64;
        let now = self.epoch.elapsed().as_nanos() as u64;
        let mut rest = &self.buffer[..kept + count];
        while let Some((length, heard)) =
            self.dialect.hear(rest, place, &mut self.ear, &mut link.out)
        {
            rest = &rest[length..];
            hear(place, now, heard);
        }
        link.partial.clear();
        link.partial.extend_from_slice(rest);
        if !link.waits && (!link.out.now.is_empty() || link.socket.wants_write()) {
            link.flush(&self.poller, place);
        }
        true
    }
}

impl Link {
    fn flush(&mut self, poller: &Poller, place: usize) {
        while self.written < self.out.now.len() {
            match self.socket.write(&self.out.now[self.written..]) {
                Ok(count) => self.written += count,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    return self.wait_for_room(poller, place, true);
                }
                // The next read reports any other error.
                Err(_) => break,
            }
        }
        self.out.now.clear();
        self.written = 0;
        let waits = self.socket.flush().is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
        self.wait_for_room(poller, place, waits);
    }

    fn wait_for_room(&mut self, poller: &Poller, place: usize, waits: bool) {
        if self.waits != waits && poller.watch_writable(&self.socket.stream, place, waits).is_ok() {
            self.waits = waits;
        }
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;
    use crate::bench::speech::{Template, put_heartbeat};

    const LONG: Duration = Duration::from_secs(20);

    fn pair() -> (Links, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut links = Links::new().unwrap();
        assert_eq!(links.open(listener.local_addr().unwrap()).unwrap(), 0);
        (links, listener.accept().unwrap().0)
    }

    /// Collects frames until `enough` returns true.
    fn hear(links: &mut Links, enough: impl Fn(&[String]) -> bool) -> Vec<String> {
        let (mut all, end) = (Vec::new(), Instant::now() + LONG);
        while !enough(&all) && Instant::now() < end {
            links.wait(LONG, |_, _, heard| all.push(format!("{heard:?}"))).unwrap();
        }
        all
    }

    #[test]
    fn frames_are_heard_however_they_are_cut() {
        let (mut links, mut server) = pair();
        let mut bytes = Vec::new();
        let template = Template::new("r", 1, 20);
        (0..3).for_each(|number| template.put(number, number, &mut bytes));
        let heard: Vec<String> =
            (0..3).map(|number| format!("{:?}", Heard::Delivery { sender: 1, number })).collect();
        server.set_nodelay(true).unwrap();
        for cut in [1, 3, 4, 50, bytes.len() - 1] {
            server.write_all(&bytes[..cut]).unwrap();
            links.wait(LONG, |_, _, _| {}).unwrap();
            server.write_all(&bytes[cut..]).unwrap();
            // The frames before the first cut were complete then.
            let before = cut / template.frame_bytes();
            assert_eq!(hear(&mut links, |all| all.len() + before >= 3), heard[before..], "{cut}");
        }
        assert_eq!(links.bytes_read(), 5 * bytes.len() as u64);
    }

    #[test]
    fn a_server_that_asks_is_answered_and_one_that_leaves_is_gone() {
        let (mut links, mut server) = pair();
        let mut asked = Vec::new();
        put_heartbeat(&mut asked);
        server.write_all(&asked).unwrap();
        assert_eq!(hear(&mut links, |all| !all.is_empty()), ["Asked"]);
        server.set_read_timeout(Some(LONG)).unwrap();
        let mut answer = vec![0; asked.len()];
        server.read_exact(&mut answer).unwrap();
        assert_eq!(answer, asked);
        drop(server);
        assert_eq!(hear(&mut links, |all| !all.is_empty()), ["Gone"]);
        links.say(0, |_| panic!("it is closed"));
    }

    #[test]
    fn what_does_not_fit_is_written_when_there_is_room() {
        let (mut links, mut server) = pair();
        let much = vec![7; 64 << 20];
        links.say(0, |out| out.extend_from_slice(&much));
        links.flush(0);
        assert!(links.is_blocked(0));
        server.set_read_timeout(Some(LONG)).unwrap();
        let mut read = vec![0; much.len()];
        let (mut got, end) = (0, Instant::now() + LONG);
        while got < read.len() && Instant::now() < end {
            got += server.read(&mut read[got..]).unwrap();
            links.wait(Duration::ZERO, |_, _, _| {}).unwrap();
        }
        assert!(!links.is_blocked(0));
        assert_eq!(read, much);
    }
}
