//! Limits on connections: which ones a busy server accepts, refuses or closes.
//!
//! ```text
//!   accepted ──▶ room in the table? ──▶ CLIENT_JOIN ──▶ fewer clients than clients_max? ──▶ served
//!                   │ no                HELLO, STATUS, MEMBER ─────────────────────────────▶ served
//!                   └▶ closes the oldest connections that did not identify themselves
//! ```
//!
//! Each connection takes a file descriptor and a thread. The system's limits on both determine the size of the table of connections.
//! Clients take at most [`clients_max`](super::ConnectionSettings::clients_max) of its entries; the rest is for new connections, other
//! servers and operators. So clients cannot lock out an operator, and silent connections cannot lock out a client that identifies itself.
//!
//! Unidentified connections have a much lower [limit](super::ConnectionSettings::strangers_max) of their own, and take
//! [turns](super::turns) to compute. At a limit, the address with the most of them loses one. So a flood from one address does not
//! close the connections of another.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, Read, Write};
use std::net::{IpAddr, Shutdown, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use super::connection_manager::ConnectionManager;
use super::tcp_connection::TCPConnection;
use super::transport::ConnId;
use super::turns::{Source, Turns};
use crate::network::fairness::remote_source;
use crate::protocol::Refusal;
use crate::protocol::content::Limit;
use crate::system::{logging, threads};

/// One in 64 unidentified connections is closed at a time. Each takes a moment to end, and new ones wait for that.
const MAKE_WAY: usize = 64;

/// How often a new connection checks whether there is room, and the pause between two checks.
const MAKE_WAY_WAITS: (usize, Duration) = (100, Duration::from_millis(2));

/// If this many readers of an address wait for a turn, the server is behind with that address.
const TURNS_AWAITED_MAX: usize = 64;

/// If this many connections were closed to make room and have not ended, the address with the most gets no new one.
const ENDING_MAX: usize = 64;

/// The last few rejected sockets stay open. Closing a socket with unread bytes sends a reset, and the other side would
/// see that instead of the error.
const TURNED_AWAY_MAX: usize = 8;

/// The most connections that one call closes to free memory: the calling thread has other duties.
const CUT_OFF_AT_ONCE: usize = 256;

/// Unidentified connections, clients per address, and counters of what was refused.
#[derive(Debug, Default)]
pub(super) struct Door {
    /// A leaf lock, like the others.
    strangers: Mutex<Strangers>,
    pub(super) turns: Arc<Turns>,
    /// The number of clients of each source address. Loopback is not counted.
    sources: Mutex<BTreeMap<IpAddr, usize>>,
    turned_away: Mutex<VecDeque<TcpStream>>,
    /// Connections that were refused, or closed to make room, since the start.
    refused: AtomicU64,
    /// Clients that were refused, since the start.
    clients_refused: AtomicU64,
    /// Connections that were closed because of the [`Budget`](super::budget::Budget), since the start.
    pub(super) cut_off: AtomicU64,
}

/// Accepted connections that have not identified themselves.
#[derive(Debug, Default)]
struct Strangers {
    sources: BTreeMap<ConnId, Source>,
    /// The oldest has the lowest id. No set is empty.
    by_source: BTreeMap<Source, BTreeSet<ConnId>>,
    /// Those that were closed to make room, and whose threads have not ended yet.
    ending: BTreeMap<ConnId, Source>,
}

impl Strangers {
    fn insert(&mut self, source: Source, conn: ConnId) {
        self.sources.insert(conn, source);
        self.by_source.entry(source).or_default().insert(conn);
    }

    fn remove(&mut self, conn: ConnId) {
        self.ending.remove(&conn);
        let Some(source) = self.sources.remove(&conn) else { return };
        let conns = self.by_source.entry(source).or_default();
        conns.remove(&conn);
        if conns.is_empty() {
            self.by_source.remove(&source);
        }
    }

    fn take(&mut self, source: Source, choose: fn(usize) -> usize) -> Option<ConnId> {
        let conns = self.by_source.get(&source)?;
        let chosen = *conns.iter().nth(choose(conns.len()))?;
        self.remove(chosen);
        self.ending.insert(chosen, source);
        Some(chosen)
    }

    /// The source with the most connections. Of several, the one with the oldest connection.
    fn busiest(&self) -> Option<Source> {
        let busiest = self.by_source.iter().max_by_key(|(_, it)| (it.len(), Reverse(it.first())));
        busiest.map(|(source, _)| *source)
    }

    /// The source that has to lose a connection before one from `source` is added. `None` if there is room.
    fn crowded(&self, source: Source, most: usize) -> Option<Source> {
        let own = self.by_source.get(&source).map_or(0, BTreeSet::len);
        if source.is_some() && own >= most / 2 {
            return Some(source);
        }
        (self.sources.len() >= most).then(|| self.busiest())?
    }
}

impl Door {
    /// Call when `conn` has identified itself, or has ended.
    pub(super) fn is_no_stranger(&self, conn: ConnId) {
        self.strangers.lock().remove(conn);
    }

    /// Counts a client of `ip` that connects (`comes`) or leaves.
    pub(super) fn count_client(&self, ip: IpAddr, comes: bool) {
        let Some(source) = remote_source(ip) else { return };
        let mut sources = self.sources.lock();
        let clients = sources.entry(source).or_default();
        *clients = if comes { *clients + 1 } else { clients.saturating_sub(1) };
        if *clients == 0 {
            sources.remove(&source);
        }
    }
}

impl ConnectionManager {
    /// [`wrap_socket`](Self::wrap_socket) for a server, which has limits. Without room, it sends an error to the socket and closes it.
    pub fn admit(&self, socket: TcpStream) -> io::Result<Arc<TCPConnection>> {
        let source = remote_source(socket.peer_addr()?.ip());
        let most = self.settings.connections_max;
        let refusal = if self.admits_stranger(source) {
            let is_full = self.count() >= most && !self.make_way();
            is_full.then(|| format!("this server has reached its limit of {most} connections"))
        } else {
            Some("too many new connections from your address are pending".into())
        };
        if let Some(reason) = refusal {
            self.turn_away(socket, reason);
            return Err(io::Error::other("no room for another connection"));
        }
        let conn = self.wrap_socket(socket)?;
        conn.turn.require(&self.door.turns, source);
        self.door.strangers.lock().insert(source, conn.id());
        Ok(conn)
    }

    /// Whether one more unidentified connection from `source` is accepted. At the limit it replaces an older one.
    fn admits_stranger(&self, source: Source) -> bool {
        let crowded = self.door.strangers.lock().crowded(source, self.settings.strangers_max);
        let Some(crowded) = crowded else { return true };
        // The older ones are waiting for this server. Replacing one would waste the work that was done for it.
        if crowded == source && self.door.turns.waiting(source) >= TURNS_AWAITED_MAX {
            return false;
        }
        // Threads must not start faster than they end. An address with few connections still gets in.
        if crowded == source && self.door.strangers.lock().ending.len() >= ENDING_MAX {
            return false;
        }
        // The older half stays until its timeouts, so a crowd of slow clients makes progress. The newer half lets a fast one in.
        self.dismiss(crowded, |count| count / 2);
        true
    }

    /// Closes an unidentified connection of `source`. `choose` gets their number, and returns an index; the oldest is first.
    fn dismiss(&self, source: Source, choose: fn(usize) -> usize) {
        let chosen = self.door.strangers.lock().take(source, choose);
        let Some(conn) = chosen.and_then(|id| self.connection(id)) else { return };
        let reason = "this connection did not identify itself while others were waiting";
        conn.dismiss(&too_many(reason.into()));
        self.door.turns.cancel(source, conn.id());
        self.note_refusal(reason);
    }

    /// Closes some unidentified connections and waits briefly until there is room. False if there is still none.
    fn make_way(&self) -> bool {
        let count = self.door.strangers.lock().sources.len().div_ceil(MAKE_WAY);
        for _ in 0..count {
            let Some(busiest) = self.door.strangers.lock().busiest() else { break };
            self.dismiss(busiest, |_| 0);
        }
        let (times, pause) = MAKE_WAY_WAITS;
        (0..times).any(|_| {
            let has_room = self.count() < self.settings.connections_max;
            if !has_room {
                // Nothing is ever sent here: this waits for the pause, or until the program stops.
                let _ = self.threads.stopped().recv_timeout(pause);
            }
            has_room
        })
    }

    /// Sends `socket` the error that there is no room. Never blocks, and needs no thread.
    fn turn_away(&self, mut socket: TcpStream, reason: String) {
        self.note_refusal(&reason);
        let mut line =
            too_many(reason).to_message(&self.settings.sender_id, "").to_frame().to_vec();
        line.push(b'\n');
        // The error is lost if the socket is gone or cannot take it at once.
        let told = socket.set_nonblocking(true).and_then(|()| socket.write_all(&line));
        if told.is_err() || socket.shutdown(Shutdown::Write).is_err() {
            return;
        }
        let mut turned_away = self.door.turned_away.lock();
        turned_away.push_back(socket);
        if turned_away.len() > TURNED_AWAY_MAX
            && let Some(mut socket) = turned_away.pop_front()
        {
            let _ = socket.read(&mut [0; 4096]);
        }
    }

    /// Counts a connection that was refused or closed for `reason`.
    pub(super) fn note_refusal(&self, reason: &str) {
        let refused = self.door.refused.fetch_add(1, Ordering::Relaxed) + 1;
        // A flood of refusals makes only a few lines in the log.
        if refused.is_power_of_two() {
            log::warn!(
                "too many connections: {refused} refused since the start; the last one: {reason}"
            );
        }
    }

    /// Why `conn` cannot become the client `session` now: there are too many clients. `None` when it can.
    pub(super) fn why_no_client(&self, conn: ConnId, session: &str) -> Option<String> {
        let clients = {
            let clients = self.active_connections_server_to_client.lock();
            // The client replaces its own former connection.
            if clients.contains_key(session) {
                return None;
            }
            clients.len()
        };
        let most = self.settings.clients_max;
        let why = if clients >= most {
            Some(format!("{clients} clients are connected; the limit is {most}{IN_ALL}"))
        } else {
            let most = self.settings.clients_per_address_max?;
            let source = remote_source(self.connection(conn)?.peer().ip())?;
            let clients = self.door.sources.lock().get(&source).copied().unwrap_or(0);
            (clients >= most).then(|| {
                format!(
                    "{clients} clients are connected from {source}; the limit is {most}{PER_ADDRESS}"
                )
            })
        };
        if why.is_some() {
            self.door.clients_refused.fetch_add(1, Ordering::Relaxed);
        }
        why
    }

    /// Closes the clients that hold the most memory, until all clients together are within the budget.
    pub(crate) fn free_buffers(&self) {
        let budget = &self.settings.budget;
        let mut used = budget.used();
        if used <= budget.bytes_max() {
            return;
        }
        let mut holders = Vec::new();
        for conn in self.connections.lock().values() {
            match conn.held_by_client() {
                Some(0) => {}
                Some(bytes) => holders.push((bytes, Arc::clone(conn))),
                // Another server, which has its own limits, or a client that is closing, whose memory is freed soon.
                None => used = used.saturating_sub(conn.input_bytes()),
            }
        }
        holders.sort_by_key(|(bytes, _)| Reverse(*bytes));
        // Free some more than necessary, or the next byte would cost the next client.
        let enough = budget.bytes_max() / 8 * 7;
        log::info!("the clients use {used} bytes of memory: closing those that use the most");
        for (bytes, conn) in holders.into_iter().take(CUT_OFF_AT_ONCE) {
            if used <= enough {
                break;
            }
            // Blocks shared with other connections are freed later. Then the next call closes more.
            used = used.saturating_sub(bytes);
            let error = Refusal::buffers_full(bytes, budget.bytes_max());
            log::debug!("closing {}: {error}", conn.peer());
            conn.cut_off(&error);
            self.door.cut_off.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The current use of each limit.
    pub(super) fn limits_used(&self) -> Vec<(&'static str, Limit)> {
        let (settings, door) = (&self.settings, &self.door);
        let limit = |now: usize, most: usize, refused: &AtomicU64| {
            let refused = refused.load(Ordering::Relaxed);
            Limit { now: now as u64, most: most as u64, refused }
        };
        let clients = self.active_connections_server_to_client.lock().len();
        let budget = &settings.budget;
        vec![
            ("clients", limit(clients, settings.clients_max, &door.clients_refused)),
            ("connections", limit(self.count(), settings.connections_max, &door.refused)),
            ("buffer_bytes", limit(budget.used(), budget.bytes_max(), &door.cut_off)),
            ("threads", threads::limit()),
            ("log_bytes", logging::limit()),
        ]
    }
}

const IN_ALL: &str = " (--connections-max)";
const PER_ADDRESS: &str = " (--connections-per-address)";
/// The flags that a reason of `why_no_client` names.
pub(crate) const CLIENT_SETTINGS: [&str; 2] = [IN_ALL, PER_ADDRESS];

/// `TOO_MANY_CONNECTIONS` that answers no request.
fn too_many(reason: String) -> Refusal {
    Refusal::too_many_connections(reason)
}

#[cfg(test)]
mod tests;
