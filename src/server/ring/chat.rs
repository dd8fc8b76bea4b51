//! The path of a CHAT in the design `ring`, from the client's request to its acknowledgement.
//!
//! ```text
//!   publish       unless it is a repeat: stamp it, append it to the log, send it to the other replicas
//!      ⋮          they confirm that they hold it, then that it is on their disks ([`multicast`](super::multicast))
//!   settle_rooms  show the members here what two servers hold; acknowledge what is on two disks
//! ```

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use serde::Serialize;

use super::Ring;
use super::multicast::Delivery;
use super::replication::{PendingAck, Settled};
use super::rooms::{count_shown, is_hidden};
use crate::domain::timestamp::not_before;
use crate::domain::{NodeId, VectorClock};
use crate::network::{ConnId, Frames};
use crate::protocol::stamped_chat::{push_delivered, push_json, push_text};
use crate::protocol::{Chat, Message};
use crate::server::core::clients::{WAITING_BYTES_MAX, WAITING_MESSAGE_BYTES};
use crate::server::core::limits::REQUEST_WORK;
use crate::server::core::room::Room;
use crate::server::core::{ChatRequest, Core};
use crate::server::planted;
use crate::server::step::Step;

/// Bytes reserved per frame. Most frames are shorter.
const FRAME_BYTES: usize = 300;

impl Ring {
    /// Stamps and replicates new messages of one member in one room. Their ACKs follow once enough disks have them.
    /// Returns the number processed.
    pub(crate) fn stamp_chats(&mut self, core: &mut Core, sent: ChatRequest) -> usize {
        let ChatRequest { conn, session, chats, step } = sent;
        let room_id = chats[0].room_id;
        let client = core.clients.get_mut(&**session);
        let (Some(client), Some(room)) = (client, core.managed_rooms.get_mut(room_id)) else {
            return chats.len();
        };
        let handler = &mut self.causal_multicast_handler;
        let (mut acks, mut at_once, mut repeats) = (Vec::new(), Vec::new(), 0);
        for chat in chats {
            let known = room.message_history.place_of(session, chat.message_id);
            repeats += u64::from(known.is_some());
            let place = known.filter(|_| !planted::no_duplicate_check()).or_else(|| {
                // A message must not look older than the messages that its sender had seen.
                let timestamp = not_before(room.latest_timestamp_ms, step.wall_ms);
                let said = Chat { sender_id: &client.user, ..*chat };
                handler.publish(&said, session, timestamp, room, step)
            });
            let Some(place) = place else { continue };
            // The original of a repeat may still be waiting. Its bytes are counted only once.
            let bytes = if known.is_some() { 0 } else { chat.text.len() + WAITING_MESSAGE_BYTES };
            client.waiting_bytes += bytes;
            let (origin, count) = room.message_history.stamp_at(place);
            let ack = PendingAck {
                place,
                origin: origin.clone(),
                count,
                session: session.clone(),
                conn,
                message_id: chat.message_id.into(),
                bytes,
            };
            let is_due = known.is_some() && planted::duplicate_acked_at_once();
            if is_due { &mut at_once } else { &mut acks }.push(ack);
        }
        handler.add_pending_acks(room_id, acks);
        self.send_acks(core, &at_once, room_id, step);
        if repeats > 0 {
            core.charge(conn, repeats * REQUEST_WORK, step);
        }
        chats.len()
    }

    /// Handles a CHAT that another server stamped.
    pub(crate) fn handle_peer_chat(
        &mut self,
        core: &mut Core,
        from: &NodeId,
        msg: &Message,
        step: &Step,
    ) {
        let Some(stamp) = &msg.vector_clock else { return };
        self.copy_of(core, &msg.room_id);
        if self.lacks_room_for(&msg.room_id, step) {
            return;
        }
        let Some(room) = core.managed_rooms.get_mut(&msg.room_id) else { return };
        let handler = &mut self.causal_multicast_handler;
        let delivery = handler.handle_chat_message(msg, room, step);
        if delivery != Delivery::Ignored {
            // The sender has delivered this message and everything that its stamp lists.
            handler.note_held(from, &msg.room_id, stamp);
        }
        if delivery == Delivery::HeldBack {
            let mut missing = stamp.beyond(&room.clock);
            if let Some((origin, _)) = msg.stamp().filter(|(o, n)| *n == room.clock.get(o) + 1) {
                // It is the next one of its origin: only others are missing.
                missing.timestamps.remove(origin);
            }
            self.holding.entry(msg.room_id.clone()).or_insert(step.now);
            // Links keep order, so the missing messages that a connected server stamped are already on their way.
            if core.is_lost(from, &missing) {
                self.ask_for_missing(core, from, &msg.room_id, step);
            }
        }
    }

    /// Shows and acknowledges what is due in the rooms that changed.
    pub(crate) fn settle_rooms(&mut self, core: &mut Core, step: &Step) {
        let touched = self.causal_multicast_handler.take_dirty();
        if touched.is_empty() || !core.is_ready() {
            // Not ready: other servers may hold more messages, and no client is connected yet.
            for room_id in touched {
                self.causal_multicast_handler.mark_dirty(&room_id);
            }
            return;
        }
        let live = core.live_others();
        for room_id in touched {
            self.settle_room(core, &room_id, &live, step);
        }
    }

    fn settle_room(
        &mut self,
        core: &mut Core,
        room_id: &str,
        live: &BTreeSet<NodeId>,
        step: &Step,
    ) {
        let Some(room) = core.managed_rooms.get(room_id) else { return };
        let Settled { shown, before, acked } = self.causal_multicast_handler.settle(room, live);
        // Pending joins wait for shown messages, and for this copy to catch up.
        if !shown.is_empty() || self.wanted_rooms.contains_key(room_id) {
            core.agenda.note_progress();
        }
        if !shown.is_empty() {
            self.show_settled(core, room_id, shown, before, step);
        }
        if acked.is_empty() {
            return;
        }
        let acked = if self.replays.is_empty() { acked } else { self.keep_acks(room_id, acked) };
        self.send_acks(core, &acked, room_id, step);
    }

    /// Shows the messages at the history indexes `places`. `before` is the members' position up to there.
    fn show_settled(
        &mut self,
        core: &mut Core,
        room_id: &str,
        places: Range<usize>,
        before: VectorClock,
        step: &Step,
    ) {
        let Some(room) = core.managed_rooms.get(room_id) else { return };
        let members = core.members_here(room);
        let level: Vec<ConnId> =
            members.iter().filter(|(_, gap)| gap.is_none()).map(|(conn, _)| *conn).collect();
        let is_on_disk = places.start < room.message_history.first_in_memory();
        let has_gap = level.len() < members.len();
        let past = (is_on_disk || has_gap).then(|| before.clone());
        if !level.is_empty() && !is_on_disk {
            show(room, places.clone(), before, &level, step);
        }
        if let Some(before) = past {
            // A member with a gap gets frames of its own. As a replay they count for the limits of a step and of a client.
            self.show_as_past(core, room_id, (places.start, &before), is_on_disk);
        }
        if let Some(room) = core.managed_rooms.get_mut(room_id) {
            room.message_history.shown(places.end);
        }
    }

    /// Acknowledges messages to their senders. They are on enough disks.
    pub(crate) fn send_acks(
        &mut self,
        core: &mut Core,
        acks: &[PendingAck],
        room_id: &str,
        step: &Step,
    ) {
        // After a reconnect the session may not have been shown the message yet.
        let any = planted::ack_on_any_connection();
        let room = core.managed_rooms.get(room_id);
        let replication = self.causal_multicast_handler.replication_of(room_id);
        let mut acks: Vec<&PendingAck> = acks.iter().collect();
        // Group by client, so that each client's ACKs leave in one write. The stable sort keeps their order.
        acks.sort_by_key(|ack| ack.conn);
        for acks in acks.chunk_by(|a, b| (a.conn, &a.session) == (b.conn, &b.session)) {
            let (session, conn) = (&*acks[0].session, acks[0].conn);
            let client = core.clients.get_mut(session);
            let Some(client) = client.filter(|client| any || client.conn == conn) else {
                continue;
            };
            let is_stopped = client.waiting_bytes >= WAITING_BYTES_MAX;
            let bytes = acks.iter().map(|ack| ack.bytes).sum();
            client.waiting_bytes = client.waiting_bytes.saturating_sub(bytes);
            if is_stopped && client.waiting_bytes < WAITING_BYTES_MAX {
                step.cm.resume(client.conn);
            }
            let is_member = room.is_some_and(|room| room.has_client(session));
            let shown = replication.filter(|_| is_member).map(|known| &known.shown_clock);
            let position = shown.map(|shown| with_gap(shown, client.gaps.get(room_id)));
            // All ACKs of this client share these fields.
            let (sender_id, position) = (core.server_id.as_str(), position.as_deref());
            let ack = Acknowledged { message_type: "ACK", sender_id, room_id, position };
            let mut frames = Frames::with_capacity(acks.len(), FRAME_BYTES);
            let mut rest = Vec::new();
            push_json(&ack, &mut rest);
            for ack in acks {
                frames.push(|out| {
                    out.extend_from_slice(b"{\"message_id\":");
                    push_text(&ack.message_id, out);
                    out.push(b',');
                    out.extend_from_slice(&rest[1..]);
                });
            }
            step.cm.send_to_conns(&[client.conn], frames);
        }
    }
}

/// Shows the messages at the history indexes `places` to `members`, whose position before them is `position`.
fn show(
    room: &Room,
    places: Range<usize>,
    mut position: VectorClock,
    members: &[ConnId],
    step: &Step,
) {
    // Encoded once for all members: with a hundred members this dominates the cost.
    let mut frames = Frames::with_capacity(places.len(), FRAME_BYTES);
    for place in places {
        count_shown(room, place, &mut position);
        if is_hidden(room, place) {
            continue;
        }
        let Some((shown, timestamp)) = room.message_history.to_show(place) else { continue };
        frames.push(|out| push_delivered(shown, timestamp, &position, out));
    }
    step.cm.send_to_conns(members, frames);
}

/// `position`, merged with `gap`.
fn with_gap<'a>(position: &'a VectorClock, gap: Option<&VectorClock>) -> Cow<'a, VectorClock> {
    let mut position = Cow::Borrowed(position);
    if let Some(gap) = gap {
        position.to_mut().merge(gap);
    }
    position
}

/// The fields of an ACK other than the id of the CHAT. They are those of [`Message`].
#[derive(Serialize)]
struct Acknowledged<'a> {
    #[serde(rename = "type")]
    message_type: &'static str,
    sender_id: &'a str,
    room_id: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    position: Option<&'a VectorClock>,
}
