//! Proxies between servers, with which the network can be cut, slowed down and broken while the servers run.
//!
//! ```text
//!   n1 ── dials ──▶ [front of n2] ──▶ n2        n2 advertises the front, so everyone dials that
//!                    finds out that n1 is at the other end: see `hello`
//! ```
//!
//! A cut direction drops everything silently, even the end of a connection. A new connection needs both directions. When the cut is healed,
//! its connections either continue where they stopped, or are reset. A slow network delays every piece of up to 64 KiB. Connections of
//! clients are never affected.
//!
//! The proxy of a killed server must refuse connections, like the server's own port. [`Fronts::set_up`] tells it to. Otherwise it accepts
//! and closes them, and only the server's silence shows that it is dead.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::bounded;
use parking_lot::{Condvar, Mutex};
use socket2::{Domain, Socket, Type};

use super::hello::read_first;
use super::traffic::FrameCounter;
pub use super::traffic::Traffic;
use roundtable::system::threads::Threads;

/// How long a proxy waits for a connection to its server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// How many bytes are forwarded at once.
const CHUNK_BYTES: usize = 64 * 1024;
/// How many connections may wait to be accepted.
const BACKLOG: i32 = 128;
/// How long opening or closing a proxy may take.
const TURN_LIMIT: Duration = Duration::from_secs(2);
/// How long to wait for the threads when the proxies are dropped.
const STOP_LIMIT: Duration = Duration::from_secs(5);

/// What happens to the connections of a cut when it is healed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Healing {
    /// They continue: delayed data arrives late.
    GoOn,
    /// They are closed: delayed data is lost.
    Reset,
}

/// The proxies of all servers, by index from 0, and the cuts between them.
#[derive(Debug)]
pub struct Fronts {
    addresses: Vec<SocketAddr>,
    shared: Arc<Shared>,
    threads: Threads,
}

#[derive(Debug)]
struct Shared {
    state: Mutex<State>,
    /// Signals that a cut was healed, or a connection broken.
    changed: Condvar,
    threads: Threads,
}

#[derive(Debug, Default)]
struct State {
    /// The addresses of the proxies.
    fronts: Vec<SocketAddr>,
    /// The address of the server behind each proxy.
    targets: BTreeMap<usize, SocketAddr>,
    /// The proxies that should refuse connections.
    down: BTreeSet<usize>,
    /// The proxies that do refuse them.
    refusing: BTreeSet<usize>,
    /// The cut directions: from, to.
    cuts: BTreeSet<(usize, usize)>,
    /// The additional delay between servers.
    delay: Duration,
    /// The further delay of single directions.
    lags: BTreeMap<(usize, usize), Duration>,
    /// The traffic between servers.
    traffic: Traffic,
    lines: BTreeMap<u64, Line>,
    count: u64,
    over: bool,
}

/// A connection through a proxy.
#[derive(Debug)]
struct Line {
    /// The server that dialled; `None` for a client.
    from: Option<usize>,
    to: usize,
    /// The sockets on both sides, as far as they are connected.
    ends: Vec<TcpStream>,
}

impl Fronts {
    /// Opens proxies for `count` servers `n1`, `n2`, … Fails if the machine has no free ports or threads.
    pub fn open(count: usize) -> io::Result<Self> {
        let threads = Threads::new("fronts");
        let shared =
            Shared { state: Mutex::default(), changed: Condvar::new(), threads: threads.clone() };
        let mut fronts = Self { addresses: Vec::new(), shared: shared.into(), threads };
        for to in 0..count {
            // This socket never listens. It reserves the port while the proxy refuses connections.
            let held = bound(SocketAddr::from(([127, 0, 0, 1], 0)))?;
            // It was bound to an IP address.
            let address = held.local_addr()?.as_socket().ok_or(ErrorKind::AddrNotAvailable)?;
            let listener = listen(address)?;
            fronts.addresses.push(address);
            fronts.shared.state.lock().fronts.push(address);
            let shared = fronts.shared.clone();
            let turns = move || {
                take_turns(listener, to, &shared);
                drop(held);
            };
            fronts.threads.spawn("accepts", turns)?;
        }
        Ok(fronts)
    }

    /// Makes the proxy of the server at `place` accept connections, or refuse them.
    pub fn set_up(&self, place: usize, up: bool) -> io::Result<()> {
        let mut state = self.shared.state.lock();
        let changes = if up { state.down.remove(&place) } else { state.down.insert(place) };
        drop(state);
        self.shared.changed.notify_all();
        if changes && !up {
            // Wakes the accepting thread.
            drop(TcpStream::connect(self.addresses[place]));
        }
        let mut state = self.shared.state.lock();
        while state.refusing.contains(&place) == up {
            if self.shared.changed.wait_for(&mut state, TURN_LIMIT).timed_out() {
                return Err(io::Error::other("cannot open or close the port of a proxy"));
            }
        }
        Ok(())
    }

    /// The addresses of the proxies.
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// Sets the address of the server at `place`.
    pub fn set_target(&self, place: usize, address: SocketAddr) {
        self.shared.state.lock().targets.insert(place, address);
    }

    /// The flags with which the server at `place` uses only the proxies, in both directions.
    pub fn flags(&self, place: usize) -> Vec<String> {
        let fronts: Vec<String> = self.addresses.iter().map(ToString::to_string).collect();
        let flags = ["--no-discovery", "--peers", &fronts.join(","), "--advertise", &fronts[place]];
        flags.map(str::to_string).to_vec()
    }

    /// The traffic between servers so far. Messages are counted correctly only without TLS.
    pub fn traffic(&self) -> Traffic {
        self.shared.state.lock().traffic
    }

    /// Delays all traffic between servers by `delay` from now on.
    pub fn slow_down(&self, delay: Duration) {
        self.shared.state.lock().delay = delay;
        self.shared.changed.notify_all();
    }

    /// Delays the traffic between the servers `one` and `other` by `lag` more than all other traffic.
    pub(crate) fn slow_down_link(&self, one: usize, other: usize, lag: Duration) {
        self.shared.state.lock().lags.extend([((one, other), lag), ((other, one), lag)]);
    }

    /// Closes the connections between servers for which `chosen` returns true. Data in flight is lost.
    pub fn break_lines(&self, mut chosen: impl FnMut() -> bool) {
        let mut state = self.shared.state.lock();
        state.lines.retain(|_, line| {
            let breaks = line.from.is_some() && chosen();
            if breaks {
                line.close();
            }
            !breaks
        });
        drop(state);
        self.shared.changed.notify_all();
    }

    /// Cuts the direction from `from` to `to`.
    pub fn cut_one_way(&self, from: usize, to: usize) {
        self.shared.state.lock().cuts.insert((from, to));
    }

    /// Cuts all traffic between servers of different `islands`.
    pub fn split(&self, islands: &[Vec<usize>]) {
        for (number, island) in islands.iter().enumerate() {
            for other in islands[number + 1..].iter().flatten() {
                for one in island {
                    self.cut_one_way(*one, *other);
                    self.cut_one_way(*other, *one);
                }
            }
        }
    }

    /// Removes all cuts.
    pub fn heal(&self, healing: Healing) {
        let mut state = self.shared.state.lock();
        if healing == Healing::Reset {
            let State { lines, cuts, .. } = &mut *state;
            lines.retain(|_, line| {
                let cut = line.is_cut(cuts);
                if cut {
                    line.close();
                }
                !cut
            });
        }
        state.cuts.clear();
        drop(state);
        self.shared.changed.notify_all();
    }
}

impl Drop for Fronts {
    fn drop(&mut self) {
        let mut state = self.shared.state.lock();
        state.over = true;
        std::mem::take(&mut state.lines).values().for_each(Line::close);
        drop(state);
        self.shared.changed.notify_all();
        self.threads.stop();
        for address in &self.addresses {
            // Wakes the accepting thread.
            let _ = TcpStream::connect(address);
        }
        self.threads.join(STOP_LIMIT);
    }
}

impl Line {
    fn is_cut(&self, cuts: &BTreeSet<(usize, usize)>) -> bool {
        self.from
            .is_some_and(|from| cuts.contains(&(from, self.to)) || cuts.contains(&(self.to, from)))
    }

    fn close(&self) {
        for end in &self.ends {
            let _ = end.shutdown(Shutdown::Both);
        }
    }
}

impl Shared {
    /// Waits until the connection `id` may forward data in the directions `ways`. Returns false if it was broken.
    fn wait_open(&self, id: u64, ways: &[(usize, usize)]) -> bool {
        let mut state = self.state.lock();
        loop {
            if !state.lines.contains_key(&id) {
                return false;
            }
            if !ways.iter().any(|way| state.cuts.contains(way)) {
                return true;
            }
            self.changed.wait(&mut state);
        }
    }

    /// Waits for the delay of the directions `ways`; a client has none. Returns false if the proxies are being closed.
    fn wait_delay(&self, ways: &[(usize, usize)]) -> bool {
        let state = self.state.lock();
        let delay_of = |way| state.delay + state.lags.get(way).copied().unwrap_or_default();
        let delay: Duration = ways.iter().map(delay_of).sum();
        drop(state);
        if delay.is_zero() {
            return true;
        }
        let stop = self.threads.stopped().recv_timeout(delay);
        stop.is_err_and(|error| error.is_timeout())
    }

    /// Counts data from one server to another.
    fn note_traffic(&self, counter: &mut FrameCounter, bytes: &[u8]) {
        let messages = counter.count(bytes);
        let mut state = self.state.lock();
        state.traffic.messages += messages;
        state.traffic.bytes += bytes.len() as u64;
    }

    /// Adds a connection. Returns `None` if the proxies are being closed.
    fn add(&self, line: Line) -> Option<u64> {
        let mut state = self.state.lock();
        state.count += 1;
        let id = state.count;
        if state.over {
            return None;
        }
        state.lines.insert(id, line);
        Some(id)
    }

    fn remove(&self, id: u64) {
        let line = self.state.lock().lines.remove(&id);
        if let Some(line) = line {
            line.close();
        }
    }
}

/// A socket at `address`. It can share the address with other sockets of this user only.
fn bound(address: SocketAddr) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    socket.set_reuse_port(true)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = bound(address)?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

/// Accepts or refuses connections for the server `to`, until the proxies are closed.
fn take_turns(mut listener: TcpListener, to: usize, shared: &Arc<Shared>) {
    loop {
        accept(&listener, to, shared);
        let Ok(address) = listener.local_addr() else { return };
        drop(listener);
        let mut state = shared.state.lock();
        state.refusing.insert(to);
        shared.changed.notify_all();
        while state.down.contains(&to) && !state.over {
            shared.changed.wait(&mut state);
        }
        if state.over {
            return;
        }
        listener = match listen(address) {
            Ok(listener) => listener,
            // The caller who requested it times out, and reports that.
            Err(error) => return log::warn!("cannot open the proxy at {address}: {error}"),
        };
        state.refusing.remove(&to);
        shared.changed.notify_all();
    }
}

/// Accepts connections until it has to refuse them, or the proxies are closed.
fn accept(listener: &TcpListener, to: usize, shared: &Arc<Shared>) {
    for stream in listener.incoming().map_while(Result::ok) {
        let state = shared.state.lock();
        if state.over || state.down.contains(&to) {
            return;
        }
        drop(state);
        let server = shared.clone();
        // The thread ends when either side closes, or with the proxies. Both ends handle their own errors. If no thread can be started, the
        // connection is closed.
        let _ = shared.threads.spawn("serves", move || drop(serve(stream, to, &server)));
    }
}

/// Finds out who dials, connects to the server, and forwards all data until the end.
fn serve(mut near: TcpStream, to: usize, shared: &Arc<Shared>) -> io::Result<()> {
    near.set_nodelay(true)?;
    let fronts = shared.state.lock().fronts.clone();
    let (first, from) = read_first(&mut near, &fronts)?;
    let line = Line { from, to, ends: vec![near.try_clone()?] };
    let Some(id) = shared.add(line) else { return Ok(()) };
    let done = pass_on(near, (id, from, to), &first, shared);
    shared.remove(id);
    done
}

fn pass_on(
    near: TcpStream,
    (id, from, to): (u64, Option<usize>, usize),
    first: &[u8],
    shared: &Arc<Shared>,
) -> io::Result<()> {
    let there: Vec<_> = from.map(|from| (from, to)).into_iter().collect();
    let back: Vec<_> = from.map(|from| (to, from)).into_iter().collect();
    // A new connection needs both directions. If the dialling side has given up in the meantime, the connection never existed.
    if !shared.wait_open(id, &[there.clone(), back.clone()].concat()) || has_ended(&near)? {
        return Ok(());
    }
    let target = shared.state.lock().targets.get(&to).copied();
    let target = target.ok_or(ErrorKind::ConnectionRefused)?;
    let mut far = TcpStream::connect_timeout(&target, CONNECT_TIMEOUT)?;
    far.set_nodelay(true)?;
    let (near_again, far_again) = (near.try_clone()?, far.try_clone()?);
    match shared.state.lock().lines.get_mut(&id) {
        Some(line) => line.ends.push(far.try_clone()?),
        None => return Ok(()),
    }
    far.write_all(first)?;
    let (between_servers, upstream) = (from.is_some(), shared.clone());
    let (done, ended) = bounded::<()>(0);
    let up = move || {
        let mut counter = FrameCounter::default();
        copy(near, far, |bytes| {
            if between_servers {
                upstream.note_traffic(&mut counter, bytes);
            }
            upstream.wait_delay(&there) && upstream.wait_open(id, &there)
        });
        drop(done);
    };
    shared.threads.spawn("copies", up)?;
    let mut counter = FrameCounter::default();
    copy(far_again, near_again, |bytes| {
        if between_servers {
            shared.note_traffic(&mut counter, bytes);
        }
        shared.wait_delay(&back) && shared.wait_open(id, &back)
    });
    let _ = ended.recv();
    Ok(())
}

/// Forwards data, and the end of the stream, whenever `may_pass` returns true; `may_pass` may block.
fn copy(mut from: TcpStream, mut to: TcpStream, mut may_pass: impl FnMut(&[u8]) -> bool) {
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        let read = from.read(&mut buffer);
        let count = read.as_ref().copied().unwrap_or(0);
        if !may_pass(&buffer[..count]) {
            return;
        }
        let passed = match read {
            Ok(0) => {
                let _ = to.shutdown(Shutdown::Write);
                return;
            }
            Ok(count) => to.write_all(&buffer[..count]),
            Err(error) => Err(error),
        };
        if passed.is_err() {
            let _ = to.shutdown(Shutdown::Both);
            let _ = from.shutdown(Shutdown::Both);
            return;
        }
    }
}

/// Whether the other side has closed the connection and all its data was read.
fn has_ended(stream: &TcpStream) -> io::Result<bool> {
    stream.set_nonblocking(true)?;
    let peeked = stream.peek(&mut [0]);
    stream.set_nonblocking(false)?;
    match peeked {
        Ok(count) => Ok(count == 0),
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(false),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_front_refuses_connections_while_it_is_down_and_keeps_its_port() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let fronts = Fronts::open(2).unwrap();
        let address = fronts.addresses()[1];
        fronts.set_target(1, server.local_addr().unwrap());
        for _ in 0..3 {
            fronts.set_up(1, true).unwrap();
            let mut client = TcpStream::connect(address).unwrap();
            client.write_all(b"{").unwrap();
            let mut first = [0];
            server.accept().unwrap().0.read_exact(&mut first).unwrap();
            assert_eq!(first, *b"{");
            fronts.set_up(1, false).unwrap();
            let refused = TcpStream::connect(address).unwrap_err();
            assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
            assert!(TcpListener::bind(address).is_err(), "somebody else gets the port");
            assert!(TcpStream::connect(fronts.addresses()[0]).is_ok());
        }
    }
}
