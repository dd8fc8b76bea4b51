//! The network between the servers: a proxy in front of each, which records, delays and cuts.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};
use std::{iter, mem, thread};

use parking_lot::Mutex;

use super::Protocol;
use super::frame::Frame;
use super::trace::Trace;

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
pub(crate) struct Links<M> {
    trace: Arc<Trace<M>>,
    state: Arc<Mutex<State>>,
}

impl<M: Protocol> Links<M> {
    pub(super) fn new(trace: Arc<Trace<M>>) -> Self {
        Links { trace, state: Arc::default() }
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

    /// The address of the proxy in front of `id`. The first call starts it.
    pub(super) fn proxy(&self, id: &str, target: SocketAddr) -> io::Result<SocketAddr> {
        if let Some(address) = self.state.lock().proxies.get(id) {
            return Ok(*address);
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
        let sockets = [socket, self.is_open().then(|| TcpStream::connect(target))?.ok()?];
        let connection = Arc::new(Connection { ids: [first.message.sender().into(), id], sockets });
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
        let (from, to) = (&connection.ids[side], &connection.ids[1 - side]);
        let (source, mut sink) = (&connection.sockets[side], &connection.sockets[1 - side]);
        let _ = sink.set_nodelay(true);
        let (queue, queued) = mpsc::sync_channel(1024);
        thread::scope(|scope| {
            scope.spawn(move || {
                let mut frames =
                    first.into_iter().chain(iter::from_fn(|| self.trace.read(from, source)));
                frames.all(|frame| queue.send((Instant::now(), frame)).is_ok())
            });
            for (sent, frame) in queued {
                let delay = self.state.lock().delays.get(&connection.pair()).copied();
                thread::sleep(delay.unwrap_or_default().saturating_sub(sent.elapsed()));
                let is_lost = self.state.lock().cuts.contains(&connection.pair());
                self.trace.record(from, to, &frame.message, is_lost);
                if !is_lost && sink.write_all(&frame.bytes).is_err() {
                    break;
                }
            }
            connection.close();
        });
    }
}
