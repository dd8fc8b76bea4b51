//! Clients that move with RESUME.
//!
//! The real session joins each room again. Here one RESUME from the least of its positions replaces these requests, and the session gets
//! the result as if they had been answered. So the usual checks find a message that RESUME loses or repeats.

use serde_json::{Value, json};

use crate::sim::agenda::Host;
use crate::sim::drafts;
use crate::sim::world::World;
use roundtable::domain::Index;
use roundtable::protocol::Envelope;
use roundtable::protocol::content::{JoinRoom, Joined, Position};

const ID: &str = "resume";

/// A RESUME without an answer.
#[derive(Debug)]
pub(super) struct Resuming {
    after: Index,
    /// The joins that it replaces, with their positions.
    joins: Vec<(Envelope, Index)>,
    /// What else the session has sent since.
    held: Vec<Envelope>,
    /// The messages that have arrived.
    missed: Vec<Envelope>,
}

/// The position from which `join` resumes. The drafts have none: a replay from an earlier position would leave out their changes.
fn position_of(join: &Envelope) -> Option<Index> {
    match join.content.parse::<JoinRoom>().ok()?.after? {
        Position::Sequence(index) if join.room_id != drafts::ROOM => Some(index),
        _ => None,
    }
}

impl World {
    /// The session of `host` was welcomed, and wants to `send` this. Sometimes replaces its joins.
    pub(super) fn may_resume(&mut self, host: Host, send: &mut Vec<Envelope>) {
        if !self.members.are_active || self.person(host).reads_only || self.members.rng.bool() {
            return;
        }
        let is_join = |msg: &Envelope| msg.type_name() == "JOIN_ROOM";
        let joins =
            send.iter().filter(|it| is_join(it)).map(|it| Some((it.clone(), position_of(it)?)));
        let joins = joins.collect::<Option<Vec<_>>>().unwrap_or_default();
        let Some(after) = joins.iter().map(|it| it.1).min() else { return };
        send.retain(|it| !is_join(it));
        let resuming = Resuming { after, joins, held: Vec::new(), missed: Vec::new() };
        self.members.resuming.insert(host, resuming);
        self.send_beside(
            host,
            &json!({"message_id": ID, "type": "RESUME", "content": {"after": after}}),
        );
    }

    /// Whether the request `msg` waits for the answer to RESUME.
    pub(super) fn holds_back(&mut self, host: Host, msg: &Envelope) -> bool {
        let resuming = self.members.resuming.get_mut(&host).filter(|_| !msg.room_id.is_empty());
        resuming.map(|it| it.held.push(msg.clone())).is_some()
    }

    /// Handles `msg`, and returns true, if it is a result of RESUME.
    pub(super) fn receives_for_resume(&mut self, host: Host, conn: u64, msg: &Envelope) -> bool {
        let Some(resuming) = self.members.resuming.get_mut(&host) else { return false };
        if msg.message_id != ID {
            let is_of_room = !msg.room_id.is_empty();
            resuming.missed.extend(is_of_room.then(|| msg.clone()));
            return is_of_room;
        }
        let Some(Resuming { after, joins, held, missed }) = self.members.resuming.remove(&host)
        else {
            return false;
        };
        let content: Value = msg.content.parse().unwrap_or_default();
        let is_wanted = |room: &Value| joins.iter().any(|it| *room == *it.0.room_id);
        let Some(rooms) = content["rooms"].as_array().filter(|it| it.iter().all(is_wanted)) else {
            self.session(host, |session| {
                session.change_server("RESUME failed, or has other rooms")
            });
            return true;
        };
        let (resumed, others): (Vec<_>, Vec<_>) =
            joins.into_iter().partition(|(join, _)| rooms.iter().any(|it| *it == *join.room_id));
        self.send_all(host, others.into_iter().map(|it| it.0).chain(held).collect());
        for (join, position) in resumed {
            self.count("room resumed");
            let is_known = |it: &Envelope| it.seq.is_some_and(|seq| after < seq && seq <= position);
            let new = missed.iter().filter(|it| it.room_id == join.room_id && !is_known(it));
            let ack = Envelope::typed("ACK", &msg.sender_id).with_id(&join.message_id);
            let ack = ack.in_room(&join.room_id).with_content(&Joined::default());
            for msg in [&ack].into_iter().chain(new) {
                self.person_reads(host, conn, &msg.to_frame());
            }
        }
        true
    }
}
