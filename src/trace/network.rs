//! The network during a traced step: it records everything that is sent.

use std::net::SocketAddr;
use std::time::Duration;

use super::entry::Who;
use super::tracer::Tracer;
use crate::domain::NodeId;
use crate::network::{ConnId, Frames, Network, Transport};
use crate::protocol::content::Limit;
use crate::protocol::{Envelope, Event, Frame, Message, PeerMessage};

/// Wraps another [`Network`]. Frames for servers get a name; frames for clients are unchanged.
#[derive(Clone, Copy)]
pub struct Traced<'a> {
    pub(super) tracer: &'a Tracer,
    pub(super) cm: &'a dyn Network,
}

impl Transport for Traced<'_> {
    fn send_to_node(&self, node_id: &NodeId, msg: &Message<PeerMessage>) {
        self.send_frame_to_node(node_id, &msg.to_frame());
    }

    fn send_frame_to_node(&self, node_id: &NodeId, frame: &Frame) {
        // Without a connection the message is lost, so it is not recorded as sent.
        let Some(conn) = self.tracer.link_to(node_id) else {
            return self.cm.send_frame_to_node(node_id, frame);
        };
        let frame = self.tracer.named(vec![Who::Server(node_id.clone())], frame);
        self.cm.send_to_conn(conn, &frame);
    }

    fn broadcast_to_all(&self, msg: &Message<PeerMessage>) {
        let links = self.tracer.links();
        if links.is_empty() {
            return self.cm.broadcast_to_all(msg);
        }
        let to = links.iter().map(|(node_id, _)| Who::Server(node_id.clone())).collect();
        let frame = self.tracer.named(to, &msg.to_frame());
        for (_, conn) in links {
            self.cm.send_to_conn(conn, &frame);
        }
    }
}

impl Network for Traced<'_> {
    fn send_to_conn(&self, conn: ConnId, frame: &Frame) {
        match self.tracer.who(conn) {
            client @ Who::Client(..) => {
                if self.tracer.shows_texts() {
                    self.tracer.shown(client, frame);
                }
                self.cm.send_to_conn(conn, frame);
            }
            other => self.cm.send_to_conn(conn, &self.tracer.named(vec![other], frame)),
        }
    }

    fn send_event(&self, conn: ConnId, event: Message<Event>) -> usize {
        match self.tracer.who(conn) {
            client @ Who::Client(..) if self.tracer.shows_texts() => {
                self.tracer.shown(client, &event.to_frame());
            }
            Who::Client(..) => {}
            // Only a server would read the name of the frame.
            other => _ = self.tracer.named(vec![other], &event.to_frame()),
        }
        self.cm.send_event(conn, event)
    }

    fn send_to_conns(&self, conns: &[ConnId], frames: Frames) {
        if !self.tracer.shows_texts() {
            return self.cm.send_to_conns(conns, frames);
        }
        for frame in frames.iter() {
            let frame: Frame = frame.into();
            conns.iter().for_each(|conn| self.send_to_conn(*conn, &frame));
        }
    }

    fn send_batched(&self, conns: &[ConnId], frames: Frames) {
        for frame in frames.iter().filter(|_| self.tracer.shows_texts()) {
            let frame: Frame = frame.into();
            conns.iter().for_each(|conn| self.tracer.shown(self.tracer.who(*conn), &frame));
        }
        self.cm.send_batched(conns, frames);
    }

    fn send_deferred(&self, conns: &[ConnId], frame: &Frame) {
        // Only clients are sent anything this way.
        if self.tracer.shows_texts() {
            conns.iter().for_each(|conn| self.tracer.shown(self.tracer.who(*conn), frame));
        }
        self.cm.send_deferred(conns, frame);
    }

    fn set_pace(&self, conn: ConnId, pace: Option<crate::network::Pace>) {
        self.cm.set_pace(conn, pace);
    }

    fn spare_bytes(&self, conn: ConnId) -> usize {
        self.cm.spare_bytes(conn)
    }

    fn why_no_client(&self, conn: ConnId, session: &str) -> Option<String> {
        self.cm.why_no_client(conn, session)
    }

    fn limits(&self) -> Vec<(&'static str, Limit)> {
        self.cm.limits()
    }

    fn certificate_expires(&self) -> Option<Duration> {
        self.cm.certificate_expires()
    }

    fn speaks_messages(&self, conn: ConnId) -> bool {
        self.cm.speaks_messages(conn)
    }

    fn unfinished_bytes(&self, conn: ConnId) -> usize {
        self.cm.unfinished_bytes(conn)
    }

    fn close(&self, conn: ConnId) {
        self.tracer.closed(conn);
        self.cm.close(conn);
    }

    fn resume(&self, conn: ConnId) {
        self.cm.resume(conn);
    }

    fn answers_late(&self, conn: ConnId) -> bool {
        self.cm.answers_late(conn)
    }

    fn local_addr(&self, conn: ConnId) -> Option<SocketAddr> {
        self.cm.local_addr(conn)
    }

    fn is_relayed(&self, conn: ConnId) -> bool {
        self.cm.is_relayed(conn)
    }

    fn has_key(&self, conn: ConnId) -> bool {
        self.cm.has_key(conn)
    }

    fn bind_peer(&self, conn: ConnId, node_id: &NodeId) {
        self.tracer.bound_peer(conn, node_id);
        self.cm.bind_peer(conn, node_id);
    }

    fn bind_site(&self, conn: ConnId) {
        self.cm.bind_site(conn);
    }

    fn bind_client(&self, conn: ConnId, session: &str) {
        self.tracer.bound_client(conn, session);
        self.cm.bind_client(conn, session);
    }

    fn dial(&self, address: &str) {
        self.cm.dial(address);
    }

    fn send_udp(&self, msg: &Envelope, to: Option<SocketAddr>) {
        self.cm.send_udp(msg, to);
    }
}
