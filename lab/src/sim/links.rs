//! Simulated TCP connections and network cuts, as data.
//!
//! ```text
//!   side 0 (dialled) ──flight towards 1──▶ side 1 (accepted)
//!                    ◀─flight towards 0──
//! ```
//!
//! Each direction keeps its order. While a direction is cut, nothing arrives and nothing is lost. As with TCP's retransmission, the data
//! arrives after the cut is healed, if both ends are still open.

use std::collections::{BTreeMap, VecDeque};

use super::agenda::{Host, Micros};
use crate::testkit::links::Cuts;
use roundtable::network::ConnId;
use roundtable::protocol::Frame;

/// A packet on a connection.
#[derive(Clone, Debug)]
pub(super) enum Packet {
    /// A message.
    Frame(Frame),
    /// The sender has closed its end, after all earlier packets.
    End,
}

/// The result of a read: a frame, or `None` at the end.
pub(super) type Read = Option<Frame>;

/// One end of a connection.
#[derive(Debug, Default)]
pub(super) struct End {
    /// Its machine.
    pub(super) host: Host,
    /// The number of the server's start, or of the client's attempt to connect.
    pub(super) life: u64,
    /// Whether it is open: accepted or connected, and not closed.
    pub(super) open: bool,
    /// Packets in flight to it, with their times of arrival.
    pub(super) flight: VecDeque<(Micros, Packet)>,
    /// The latest of these times: later packets must not arrive earlier.
    pub(super) last_at: Micros,
    /// Frames that the reader has read but not handed to the server, because the first one has to wait.
    pub(super) held: Option<VecDeque<Read>>,
    /// It was told to resume while it was not waiting.
    pub(super) token: bool,
}

/// A connection.
#[derive(Debug, Default)]
pub(super) struct Link {
    /// The dialling end, then the accepting one.
    pub(super) ends: [End; 2],
    /// The address that was dialled.
    pub(super) address: String,
    /// Whether the dialling end was ever connected, which means that both were.
    pub(super) connected: bool,
}

/// All connections and all cuts.
#[derive(Debug, Default)]
pub(super) struct Links {
    all: BTreeMap<u64, Link>,
    count: u64,
    pub(super) cuts: Cuts<Host>,
}

/// The server's id for an end of a connection.
pub(super) fn conn_id(conn: u64, side: usize) -> ConnId {
    ConnId(conn * 2 + side as u64)
}

/// The connection and the side that a server's id names.
pub(super) fn end_of(conn: ConnId) -> (u64, usize) {
    (conn.0 / 2, usize::from(conn.0 % 2 == 1))
}

impl Links {
    /// Adds a connection that is being dialled.
    pub(super) fn dial(&mut self, from: (Host, u64), to: (Host, u64), address: &str) -> u64 {
        self.count += 1;
        let end = |(host, life)| End { host, life, ..End::default() };
        let ends = [end(from), end(to)];
        self.all.insert(self.count, Link { ends, address: address.into(), connected: false });
        self.count
    }

    /// The connection `conn`, unless it was removed.
    pub(super) fn get(&mut self, conn: u64) -> Option<&mut Link> {
        self.all.get_mut(&conn)
    }

    /// Removes `conn` if both ends are closed.
    pub(super) fn tidy(&mut self, conn: u64) {
        let is_over = |link: &Link| link.connected && !link.ends[0].open && !link.ends[1].open;
        if self.all.get(&conn).is_some_and(is_over) {
            self.all.remove(&conn);
        }
    }

    /// Removes `conn`.
    pub(super) fn remove(&mut self, conn: u64) {
        self.all.remove(&conn);
    }

    /// The open ends of `host`.
    pub(super) fn ends_of(&self, host: Host) -> Vec<(u64, usize)> {
        let ends = self.all.iter().flat_map(|(conn, link)| {
            link.ends.iter().enumerate().map(move |(side, end)| (*conn, side, end))
        });
        ends.filter(|(_, _, end)| end.host == host && end.open)
            .map(|(conn, side, _)| (conn, side))
            .collect()
    }

    /// The connections with two open ends.
    pub(super) fn standing(&self) -> Vec<u64> {
        let links = self.all.iter().filter(|(_, link)| link.ends[0].open && link.ends[1].open);
        links.map(|(conn, _)| *conn).collect()
    }

    /// Whether the direction from `from` to `to` is cut.
    pub(super) fn is_cut(&self, from: Host, to: Host) -> bool {
        self.cuts.is_cut(&from, &to)
    }

    /// The ends with packets in flight from `from` to `to`.
    pub(super) fn in_flight(&self, from: Host, to: Host) -> Vec<(u64, usize)> {
        let mut ends = Vec::new();
        for (conn, link) in &self.all {
            for side in [0, 1] {
                let (end, other) = (&link.ends[side], &link.ends[1 - side]);
                if end.host == to && other.host == from && !end.flight.is_empty() {
                    ends.push((*conn, side));
                }
            }
        }
        ends
    }

    /// The open ends of connections between two machines.
    pub(super) fn between(&self, from: Host, to: Host) -> Vec<(u64, usize)> {
        let mut ends = Vec::new();
        for (conn, link) in &self.all {
            for side in [0, 1] {
                if link.ends[side].host == from
                    && link.ends[1 - side].host == to
                    && link.ends[side].open
                {
                    ends.push((*conn, side));
                }
            }
        }
        ends
    }
}
