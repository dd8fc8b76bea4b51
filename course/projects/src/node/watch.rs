//! What must hold in every run of the first project, and what the messages tell of each server.

use std::collections::BTreeMap;

use super::fields::Written;
use super::message::ElectionMessage::{Leader, Probe};
use super::message::{Discovery, Election, Message, MessageType, VectorClock};
use super::steps::LOBBY;
use crate::harness::{Breach, Observer, Rule};
use crate::replay::State;

const HIGHEST_LEADS: Rule = Rule(5, 6, "only the highest id wins");
const NO_DUPLICATE: Rule = Rule(6, 2, "a duplicate is dropped");
const CAUSAL_ORDER: Rule = Rule(6, 3, "causal order");

#[derive(Default)]
pub(crate) struct Watch {
    servers: BTreeMap<String, Server>,
    written: Written,
}

#[derive(Default)]
struct Server {
    role: &'static str,
    ring: Vec<String>,
    /// The lobby's clock, as far as the server has shown it.
    clock: VectorClock,
    /// The peers' messages for the lobby that have arrived before a cause, by author and count.
    arrived: BTreeMap<(String, u64), String>,
    /// What each client has got in each room since it joined.
    members: BTreeMap<(String, String), VectorClock>,
}

fn count(clock: &VectorClock, id: &str) -> u64 {
    clock.get(id).copied().unwrap_or(0)
}

/// An author of whom `seen` lacks a message that comes before `chat`.
fn missing_cause<'a>(chat: &'a Message, seen: &VectorClock) -> Option<&'a String> {
    let before =
        |id: &String| count(&chat.vector_clock, id).saturating_sub((*id == chat.sender_id).into());
    chat.vector_clock.keys().find(|id| before(id) > count(seen, id))
}

impl Observer<Message> for Watch {
    fn started(&mut self, id: &str) {
        self.servers.insert(id.into(), Server { role: "running", ..Server::default() });
    }

    fn sent(&mut self, from: &str, to: &str, message: &Message) -> Result<(), Breach<Message>> {
        let Some(server) = self.servers.get_mut(from) else {
            self.written.note(message);
            return Ok(());
        };
        let kind = message.message_type;
        if message.room_id == LOBBY {
            for (id, shown) in &message.vector_clock {
                if kind == MessageType::Sync || *id == message.sender_id {
                    server.clock.insert(id.clone(), count(&server.clock, id).max(*shown));
                }
            }
        }
        let member = (to.into(), message.room_id.clone());
        let verdict = match kind {
            MessageType::Chat => {
                server.members.get_mut(&member).map(|seen| delivers(from, to, message, seen))
            }
            MessageType::Election => message.body().ok().map(|body| server.elects(from, body)),
            MessageType::JoinRoom => {
                server.members.insert(member, VectorClock::new());
                None
            }
            MessageType::Discovery if matches!(message.body(), Ok(Discovery::Rooms { .. })) => {
                server.role = "leader";
                None
            }
            _ => None,
        };
        let verdict = self.written.check(from, message).and(verdict.unwrap_or(Ok(())));
        verdict.map_err(|breach| breach.about(move |it| it.message_type == kind))
    }

    fn arrived(&mut self, from: &str, to: &str, message: &Message) {
        let Message { sender_id, vector_clock, content, .. } = message;
        if let Some(server) = self.servers.get_mut(to)
            && (message.message_type, &*message.room_id) == (MessageType::Chat, LOBBY)
            && !server.members.contains_key(&(from.into(), LOBBY.into()))
            && missing_cause(message, &server.clock).is_some()
        {
            let text = format!("'{content:.20}' {vector_clock:?}").replace('"', "");
            server.arrived.insert((sender_id.clone(), count(vector_clock, sender_id)), text);
        }
    }

    fn state(&self, id: &str) -> Option<State> {
        let Server { role, ring, clock, arrived, .. } = self.servers.get(id)?;
        let held = arrived.iter().filter(|((author, own), _)| *own > count(clock, author));
        Some(State {
            role,
            clock: Some(clock.clone()),
            held: Some(held.map(|(_, text)| text.clone()).collect()),
            fields: (!ring.is_empty()).then(|| ("ring", ring.join(" "))).into_iter().collect(),
            ..State::default()
        })
    }
}

impl Server {
    fn elects(&mut self, own: &str, (ring, step): Election) -> Result<(), Breach<Message>> {
        self.ring = ring;
        match step {
            Probe { id, .. } if id == own => self.role = "candidate",
            Leader { id } => {
                self.role = if id == own { "leader" } else { "follower" };
                HIGHEST_LEADS
                    .require(self.ring.iter().max() == Some(&id), || {
                        format!("{own} says that {id} leads the ring {}.", self.ring.join(" "))
                    })
                    .map_err(Breach::symptom)?;
            }
            _ => {}
        }
        Ok(())
    }
}

/// A client has one connection, so the grader sees its messages in their order.
fn delivers(
    server: &str,
    client: &str,
    chat: &Message,
    seen: &mut VectorClock,
) -> Result<(), Breach<Message>> {
    let Message { sender_id: author, vector_clock: clock, content, .. } = chat;
    NO_DUPLICATE.require(count(clock, author) > count(seen, author), || {
        format!(
            "{server} gives {client} '{content:.20}' twice. The clock tells what is a duplicate."
        )
    })?;
    if let Some(id) = missing_cause(chat, seen) {
        let next = count(seen, id) + 1;
        return CAUSAL_ORDER.require(false, || format!(
            "{server} gives {client} '{content:.20}' before message {next} of {id}. A message is held back until its causes are delivered."
        ));
    }
    seen.insert(author.clone(), count(clock, author));
    Ok(())
}
