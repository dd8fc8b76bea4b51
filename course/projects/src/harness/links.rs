//! The network between the servers: a proxy in front of each, which records, delays and cuts.
//!
//! It also drops, repeats and reorders single messages, where the protocol allows that.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{iter, mem, thread};

use parking_lot::Mutex;

use super::frame::Frame;
use super::trace::{Fate, Trace};
use super::{Breach, Protocol};

/// The most delayed messages on one connection. Beyond that, its sender has to wait.
const DELAYED_MAX: usize = 1024;

/// The extra delay of each copy of a message that arrives, in milliseconds.
///
/// Two seconds of every five are calm, so that bad luck cannot hold up a right solution for long.
fn copies(rng: &mut fastrand::Rng, time: Duration) -> Vec<u64> {
    match rng.u8(..100) {
        _ if time.as_secs() % 5 >= 3 => vec![0],
        0..8 => vec![],
        8..16 => vec![rng.u64(1..300)],
        16..20 => vec![0, rng.u64(1..300)],
        // Late enough to arrive after the next election.
        20..24 => vec![0, rng.u64(300..4000)],
        _ => vec![0],
    }
}

/// Two servers, the lower id first.
type Pair = [String; 2];

fn pair(a: &str, b: &str) -> Pair {
    [a.min(b).into(), a.max(b).into()]
}

#[derive(Default)]
struct State {
    proxies: BTreeMap<String, SocketAddr>,
    delays: BTreeMap<Pair, Duration>,
    cuts: BTreeSet<Pair>,
    /// The servers that the grader plays. Its scripts choose their own faults.
    played: BTreeSet<String>,
    connections: Vec<Arc<Connection>>,
}

/// The server that has opened the connection comes first.
struct Connection {
    ids: [String; 2],
    sockets: [TcpStream; 2],
}

impl Connection {
    fn pair(&self) -> Pair {
        pair(&self.ids[0], &self.ids[1])
    }

    fn close(&self) {
        for socket in &self.sockets {
            let _ = socket.shutdown(Shutdown::Both);
        }
    }
}

#[derive(Clone)]
pub(crate) struct Links<M: Protocol> {
    trace: Arc<Trace<M>>,
    state: Arc<Mutex<State>>,
}

impl<M: Protocol> Links<M> {
    pub(super) fn new(trace: Arc<Trace<M>>) -> Self {
        Links { trace, state: Arc::default() }
    }

    pub(super) fn play(&self, id: &str) {
        self.state.lock().played.insert(id.into());
    }

    /// Delays each message between two servers, in both directions.
    pub(crate) fn delay(&self, a: &str, b: &str, millis: u64) {
        self.trace.note(format!("the link {a}-{b} takes {millis} ms"));
        self.state.lock().delays.insert(pair(a, b), Duration::from_millis(millis));
    }

    /// From now on, messages between the two groups vanish. Nobody is told.
    pub(crate) fn cut(&self, these: &[&str], those: &[&str]) {
        self.trace.note(format!("{} cannot reach {}", these.join(" "), those.join(" ")));
        let pairs = these.iter().flat_map(|a| those.iter().map(|b| pair(a, b)));
        self.state.lock().cuts.extend(pairs);
    }

    /// Ends all cuts. Their connections are closed, because TCP never continues after a gap.
    pub(crate) fn heal(&self) {
        self.trace.note("the cut links work again");
        let mut state = self.state.lock();
        let cuts = mem::take(&mut state.cuts);
        state.connections.iter().filter(|c| cuts.contains(&c.pair())).for_each(|c| c.close());
    }

    /// How many connections between two servers are open.
    pub(crate) fn count(&self, a: &str, b: &str) -> usize {
        self.state.lock().connections.iter().filter(|c| c.pair() == pair(a, b)).count()
    }

    /// The address of the proxy in front of `id`, if it has one.
    pub(crate) fn proxy_of(&self, id: &str) -> Option<SocketAddr> {
        self.state.lock().proxies.get(id).copied()
    }

    /// The address of the proxy in front of `id`. The first call starts it.
    pub(super) fn proxy(&self, id: &str, target: SocketAddr) -> io::Result<SocketAddr> {
        if let Some(address) = self.proxy_of(id) {
            return Ok(address);
        }
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let (address, links, id) = (listener.local_addr()?, self.clone(), id.to_string());
        self.state.lock().proxies.insert(id.clone(), address);
        thread::spawn(move || {
            for socket in listener.incoming().take_while(|_| links.is_open()).flatten() {
                let (links, id) = (links.clone(), id.clone());
                thread::spawn(move || links.serve(socket, id, target));
            }
        });
        Ok(address)
    }

    fn is_open(&self) -> bool {
        !self.state.lock().proxies.is_empty()
    }

    /// Ends the proxies. A last connection wakes each from `accept`.
    pub(super) fn close(&self) {
        let state = mem::take(&mut *self.state.lock());
        state.connections.iter().for_each(|connection| connection.close());
        state.proxies.values().for_each(|address| drop(TcpStream::connect(address)));
    }

    fn serve(&self, socket: TcpStream, id: String, target: SocketAddr) -> Option<()> {
        let first = self.trace.read(&format!("A peer of {id}"), &socket)?;
        let sender = first.message.sender();
        if sender == id || self.proxy_of(sender).is_none() {
            let text = format!(
                "A connection to {id} begins with a message from {sender:.64?}, which is no other server's id."
            );
            self.trace.report(Breach { rule: Some(M::FRAMING), ..text.into() });
            return None;
        }
        let sockets = [socket, self.is_open().then(|| TcpStream::connect(target))?.ok()?];
        let connection = Arc::new(Connection { ids: [sender.into(), id], sockets });
        self.state.lock().connections.push(Arc::clone(&connection));
        thread::scope(|scope| {
            scope.spawn(|| self.forward(&connection, 1, None));
            self.forward(&connection, 0, Some(first));
        });
        self.state.lock().connections.retain(|other| !Arc::ptr_eq(other, &connection));
        Some(())
    }

    /// Carries what one side sends. One thread reads and another waits, so that delays do not add up.
    fn forward(&self, connection: &Connection, side: usize, first: Option<Frame<M>>) {
        let (from, source) = (&connection.ids[side], &connection.sockets[side]);
        let (queue, queued) = mpsc::sync_channel(DELAYED_MAX);
        thread::scope(|scope| {
            scope.spawn(move || {
                let mut frames =
                    first.into_iter().chain(iter::from_fn(|| self.trace.read(from, source)));
                frames.all(|frame| queue.send(frame).is_ok())
            });
            let _ = self.deliver(connection, side, queued);
            connection.close();
        });
    }

    /// Passes each copy of a frame on when it is due, until the sender ends or a write fails.
    fn deliver(
        &self,
        connection: &Connection,
        side: usize,
        queued: Receiver<Frame<M>>,
    ) -> io::Result<()> {
        let (from, to) = (&connection.ids[side], &connection.ids[1 - side]);
        let mut sink = &connection.sockets[1 - side];
        sink.set_nodelay(true)?;
        // By the time at which each is due, and the event of its sending.
        let mut delayed = BTreeMap::<(Instant, usize), Frame<M>>::new();
        loop {
            let due = delayed.keys().next().map(|(due, _)| due.duration_since(Instant::now()));
            let wait = due.unwrap_or(Duration::MAX);
            let may_read = !wait.is_zero() && delayed.len() < DELAYED_MAX;
            let next =
                if may_read { queued.recv_timeout(wait) } else { Err(RecvTimeoutError::Timeout) };
            if let Ok(frame) = next {
                let delays = self.delays(from, to, &frame.message);
                let fate = match delays.first() {
                    None => Fate::Lost,
                    Some(&Duration::ZERO) => Fate::Delivered,
                    Some(_) => Fate::Delayed,
                };
                let sent = self.trace.record(from, to, &frame.message, fate);
                for delay in delays {
                    if delay.is_zero() {
                        sink.write_all(&frame.bytes)?;
                    } else {
                        delayed.insert((Instant::now() + delay, sent), frame.clone());
                    }
                }
                continue;
            }
            let Some(((due, sent), frame)) = delayed.pop_first() else { return Ok(()) };
            thread::sleep(due.duration_since(Instant::now()));
            if !self.state.lock().cuts.contains(&connection.pair()) {
                self.trace.record(from, to, &frame.message, Fate::Late(sent));
                sink.write_all(&frame.bytes)?;
            }
        }
    }

    /// When each copy of a message arrives.
    fn delays(&self, from: &str, to: &str, message: &M) -> Vec<Duration> {
        let (state, link) = (self.state.lock(), pair(from, to));
        let copies = if state.cuts.contains(&link) {
            vec![]
        } else if message.is_unreliable() && !state.played.contains(to) {
            copies(&mut fastrand::Rng::new(), self.trace.start.elapsed())
        } else {
            vec![0]
        };
        let delay = state.delays.get(&link).copied().unwrap_or_default();
        copies.into_iter().map(|millis| delay + Duration::from_millis(millis)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::frame;
    use crate::node::message::{Message, MessageType};

    /// The numbers of those of 400 messages that pass a proxy, in their order.
    fn carried(kind: MessageType) -> Vec<usize> {
        let mut trace = Trace::<Message>::new(1);
        // The run's time stays at zero, so no calm begins.
        trace.start += Duration::from_secs(3600);
        let (links, server) = (Links::new(trace.into()), TcpListener::bind("127.0.0.1:0").unwrap());
        let [_, proxy] =
            ["n1", "n2"].map(|id| links.proxy(id, server.local_addr().unwrap()).unwrap());
        thread::spawn(move || {
            let frames = (0..400).flat_map(|n| frame::encode(&Message::with_body(kind, "n1", &n)));
            TcpStream::connect(proxy).unwrap().write_all(&frames.collect::<Vec<_>>()).unwrap();
        });
        let socket = server.accept().unwrap().0;
        let frames = iter::from_fn(|| frame::read::<Message>(&socket));
        frames.map(|frame| frame.unwrap().message.body().unwrap()).collect()
    }

    #[test]
    fn only_unreliable_messages_are_dropped_repeated_and_reordered() {
        assert!(carried(MessageType::MetadataUpdate).into_iter().eq(0..400));
        let (all, mut seen) = (carried(MessageType::Chat), BTreeSet::new());
        let firsts: Vec<_> = all.iter().filter(|n| seen.insert(**n)).collect();
        assert!((200..400).contains(&firsts.len()) && firsts.len() < all.len());
        assert!(!firsts.is_sorted());
    }
}
