//! The connections of a crowd's pages, in this process and in its [relays](super::relay).

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use roundtable::network::tls::{ClientTls, Trust};

use super::relay::{Relay, Tag};
use crate::bench::dialect::Dialect;
use crate::bench::gauge::{cpu_of, thread_cpu};
use crate::bench::links::Links;
use crate::bench::speech::Heard;

/// Where a connection's socket is.
#[derive(Clone, Copy, Debug)]
enum Home {
    /// At this index of the own links.
    Own(usize),
    /// In the relay with this index.
    Relay(usize),
    Closed,
}

/// Many connections, numbered in the order of opening.
#[derive(Debug)]
pub(super) struct Sockets {
    links: Links,
    relays: Vec<Relay>,
    people_per_process: usize,
    /// The person and the socket of each connection.
    conns: Vec<(usize, Home)>,
    /// The connection of each own link.
    own: Vec<usize>,
}

impl Sockets {
    /// Starts a relay for each further `people_per_process` of the `people`.
    pub(super) fn new(trust: Trust, people: usize, people_per_process: usize) -> io::Result<Self> {
        let links = Links::speaking(Dialect::Frames, Some(ClientTls::new(trust)?))?;
        let relays = (1..people.div_ceil(people_per_process)).map(|_| Relay::start(trust, &links));
        let relays = relays.collect::<io::Result<_>>()?;
        Ok(Self { links, relays, people_per_process, conns: Vec::new(), own: Vec::new() })
    }

    /// Nanoseconds since the start.
    pub(super) fn now(&self) -> u64 {
        self.links.now()
    }

    /// The processor time of the load, in seconds.
    pub(super) fn cpu(&self) -> f64 {
        thread_cpu() + self.relays.iter().filter_map(|relay| cpu_of(relay.pid())).sum::<f64>()
    }

    /// Connects `person` to `address`. A relay reports a failure later, as the end of the connection.
    pub(super) fn open(&mut self, person: usize, address: SocketAddr) -> io::Result<usize> {
        let conn = self.conns.len();
        let home = if let Some(relay) = (person / self.people_per_process).checked_sub(1) {
            self.relays[relay].channel.put(Tag::Open, conn, address.to_string().as_bytes());
            Home::Relay(relay)
        } else {
            let index = self.links.open(address)?;
            self.own.push(conn);
            Home::Own(index)
        };
        self.conns.push((person, home));
        Ok(conn)
    }

    /// Sends the bytes of `out`, and empties it.
    pub(super) fn send(&mut self, conn: usize, out: &mut Vec<u8>) {
        match self.conns[conn].1 {
            Home::Own(index) => {
                self.links.say(index, |unsent| unsent.extend_from_slice(out));
                self.links.flush(index);
            }
            Home::Relay(relay) => self.relays[relay].channel.put(Tag::Data, conn, out),
            Home::Closed => {}
        }
        out.clear();
    }

    /// Nothing more is heard from `conn`.
    pub(super) fn close(&mut self, conn: usize) {
        match std::mem::replace(&mut self.conns[conn].1, Home::Closed) {
            Home::Own(index) => self.links.close(index),
            Home::Relay(relay) => self.relays[relay].channel.put(Tag::Close, conn, &[]),
            Home::Closed => {}
        }
    }

    /// Waits at most `limit` for input. `hear` gets the person, the time, and each frame, or `None` at the end of a connection.
    pub(super) fn wait(
        &mut self,
        limit: Duration,
        mut hear: impl FnMut(usize, u64, Option<&[u8]>),
    ) -> io::Result<()> {
        let Self { links, relays, conns, own, .. } = self;
        relays.iter_mut().try_for_each(|relay| relay.channel.flush())?;
        links.wait(limit, |index, now, heard| {
            let frame = if let Heard::Frame(body) = heard { Some(body) } else { None };
            hear(conns[own[index]].0, now, frame);
        })?;
        relays.iter_mut().try_for_each(|relay| {
            relay.channel.read(|tag, conn, body| {
                if let (person, Home::Relay(_)) = conns[conn] {
                    hear(person, links.now(), (tag == Tag::Data).then_some(body));
                }
            })
        })
    }
}
