//! The class diagram's causal multicast, with one room and one client at each server.

use std::any::Any;
use std::rc::Rc;

use serde_json::{Value, json};
use textbook::domain::{Message, MessageType, Room, VectorClock};
use textbook::server::{CausalMulticastHandler, FailureDetector};

use super::{Effect, Node, Outbox, Packet, name, open, with_log};
use crate::Result;
use crate::world::monitor::SharedMonitor;

pub(super) const NODES: usize = 3;
const CLIENTS: [&str; NODES] = ["alice", "bob", "carol"];
const SYNC_INTERVAL: u64 = FailureDetector::HEARTBEAT_INTERVAL.as_millis() as u64;

pub(super) struct Server {
    id: usize,
    incarnation: u32,
    handler: CausalMulticastHandler,
    room: Room,
    sync_at: u64,
    outbox: Outbox,
    /// False in the challenge that removes the hold-back queue.
    holds_back: bool,
    /// How many messages of each author it has delivered. The room's clock is no evidence: it merges stamps.
    delivered: VectorClock,
    monitor: SharedMonitor,
}

impl Server {
    pub(super) fn new(
        id: usize,
        incarnation: u32,
        holds_back: bool,
        monitor: SharedMonitor,
    ) -> Server {
        // As in the real client, each connection has a new entry in the clocks.
        let suffix = if incarnation > 1 { format!("#{incarnation}") } else { String::new() };
        let mut room = Room::new("lobby");
        room.add_client(&format!("{}{suffix}", CLIENTS[id]));
        let handler = CausalMulticastHandler::new(&name(id));
        let (sync_at, (outbox, delivered)) = (SYNC_INTERVAL, Default::default());
        Server { id, incarnation, handler, room, sync_at, outbox, holds_back, delivered, monitor }
    }

    fn chat(&mut self, message: Message) -> Effect {
        let known = self.room.message_history.len();
        if self.holds_back {
            self.handler.handle_chat_message(message, &mut self.room, &self.outbox);
        } else if !self.room.has_delivered(&message) {
            self.handler.multicast(&message, &self.room, &self.outbox);
            self.room.add_message(message);
        }
        for chat in &self.room.message_history[known..] {
            self.delivered.increment(&chat.sender_id);
            let mut stamp = chat.vector_clock.timestamps.iter();
            let missing = stamp.find(|(author, count)| **count > self.delivered.get(author));
            let missing = missing.map(|(author, count)| (author.clone(), *count));
            let own = (chat.sender_id.clone(), chat.vector_clock.get(&chat.sender_id));
            self.monitor.borrow_mut().delivers(self.id, &chat.content, own, missing);
        }
        self.effect("causal_multicast_handler.rs: handle_chat_message")
    }

    fn effect(&self, source: &'static str) -> Effect {
        let sent = self.outbox.take(self.id, NODES).into_iter().map(|(to, message)| {
            let is_routine = message.message_type == MessageType::Sync;
            let (text, sort) = if is_routine {
                (format!("SYNC {}", message.vector_clock), "beat")
            } else {
                (format!("CHAT “{}” {}", message.content, message.vector_clock), "chat")
            };
            let stamp = vector(&message.vector_clock);
            let label =
                if is_routine { "SYNC".into() } else { format!("{}\n{stamp}", message.content) };
            Packet { to, text, label, sort, is_routine, body: Box::new(message) }
        });
        Effect { source, sent: sent.collect() }
    }
}

/// A clock as `[1,0,0]`: the first clients of all servers, and then those that came after a restart.
fn vector(clock: &VectorClock) -> String {
    let first = CLIENTS.iter().map(|client| clock.get(client).to_string());
    let later = clock.timestamps.iter().filter(|(client, _)| !CLIENTS.contains(&client.as_str()));
    let counts: Vec<_> =
        first.chain(later.map(|(client, count)| format!("{client}:{count}"))).collect();
    format!("[{}]", counts.join(","))
}

impl Node for Server {
    fn tick(&mut self, now: u64, _: &[usize]) -> Effect {
        if now >= self.sync_at {
            self.sync_at = now + SYNC_INTERVAL;
            self.handler.send_sync(&self.room, &self.outbox);
        }
        self.effect("causal_multicast_handler.rs: send_sync")
    }

    fn receive(&mut self, _: usize, body: Box<dyn Any>, _: u64) -> Effect {
        let message: Message = open(body);
        if message.message_type == MessageType::Chat {
            return self.chat(message);
        }
        CausalMulticastHandler::handle_sync(&message, &self.room, &self.outbox);
        self.effect("causal_multicast_handler.rs: handle_sync")
    }

    fn say(&mut self, text: &str) -> Result<Effect> {
        let client = &self.room.client_ids[0];
        let mut message = Message::in_room(MessageType::Chat, client, &self.room.room_id);
        (message.content, message.vector_clock) = (text.into(), self.room.vector_clock.copy());
        message.vector_clock.increment(client);
        Ok(self.chat(message))
    }

    fn restart(&mut self, _: u64) {
        *self =
            Server::new(self.id, self.incarnation + 1, self.holds_back, Rc::clone(&self.monitor));
    }

    fn state(&self) -> Value {
        let room = &self.room;
        let held = room.hold_back_queue.iter().map(|chat| chat.content.as_str());
        let state = json!({
            "clock": room.vector_clock,
            "held": self.holds_back.then(|| held.collect::<Value>()),
            "heldStamp": room.hold_back_queue.first().map(|chat| vector(&chat.vector_clock)),
            "notes": [format!("{} {}", room.client_ids[0], vector(&room.vector_clock))],
            "fields": { "client": room.client_ids[0] },
        });
        with_log(state, room.message_history.iter().map(|chat| (None, chat.content.as_str())))
    }
}
