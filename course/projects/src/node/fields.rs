//! The checks of the envelope, which apply to every message that a server sends.
//!
//! A server either makes a message, or passes on a CHAT that the grader has written.

use std::collections::BTreeMap;

use super::message::ElectionMessage::{Leader, Probe, Reply};
use super::message::{Discovery, Election, Message, MessageType};
use crate::harness::{Breach, Rule};

const ID_BYTES_MAX: usize = 64;
const UNCHANGED: Rule = Rule(2, 4, "a CHAT keeps its fields");

/// The CHATs that the grader's clients and peers have sent, by their ids.
#[derive(Default)]
pub(super) struct Written(BTreeMap<String, Message>);

impl Written {
    pub(super) fn note(&mut self, message: &Message) {
        let chat = match message.message_type {
            MessageType::Chat => Some(message.clone()),
            MessageType::Sync => message.body().ok(),
            _ => None,
        };
        self.0.extend(chat.map(|chat| (chat.message_id.clone(), chat)));
    }

    /// Checks a message that `server` sends.
    pub(super) fn check(&self, server: &str, message: &Message) -> Result<(), Breach<Message>> {
        if message.message_type == MessageType::Chat && !message.is_error() {
            // Several rules pass a CHAT on. The scenario knows which of them it has provoked.
            return self.check_unchanged(server, message).map_err(Breach::symptom);
        }
        rule_of(server, message).map_or(Ok(()), |rule| check_own(rule, server, message))
    }

    fn check_unchanged(&self, server: &str, chat: &Message) -> Result<(), Breach<Message>> {
        let original = self.0.get(&chat.message_id);
        UNCHANGED.require(original == Some(chat), || {
            if original.is_none() && chat.sender_id == server {
                return format!("{server} sends a CHAT of its own in a room. An error has no room.");
            }
            let (sent, original) = (serde_json::json!(chat), serde_json::json!(original));
            let field = ["message_id", "sender_id", "room_id", "content"]
                .into_iter()
                .find(|field| sent[field] != original[field])
                .unwrap_or("vector_clock");
            format!(
                "{server} sends a CHAT whose `{field}` is {:.100}, which its author has not written. A CHAT must keep all its fields.",
                sent[field].to_string()
            )
        })
    }
}

/// The rule that asks `server` for this message. `None` if the protocol has no such rule.
fn rule_of(server: &str, message: &Message) -> Option<Rule> {
    Some(match message.message_type {
        MessageType::JoinRoom => Rule(1, 4, "the confirmation of JOIN_ROOM"),
        MessageType::LeaveRoom => Rule(2, 2, "the confirmation of LEAVE_ROOM"),
        MessageType::Chat => Rule(2, 5, "an error"),
        MessageType::Discovery => match message.body().ok()? {
            Discovery::Rooms { .. } => Rule(5, 9, "the leader's answer"),
            _ => Rule(3, 2, "the announcement"),
        },
        MessageType::Heartbeat => Rule(4, 1, "heartbeats"),
        MessageType::Election => match message.body::<Election>().ok()?.1 {
            Probe { id, .. } if id == server => Rule(5, 2, "a candidate's probes"),
            Probe { .. } | Reply { .. } => Rule(5, 4, "each hop is a new message"),
            Leader { id } if id == server => Rule(5, 6, "the winner's Leader"),
            Leader { .. } => Rule(5, 7, "each hop is a new message"),
        },
        MessageType::Sync => Rule(6, 4, "SYNC"),
        MessageType::ClientJoin | MessageType::MetadataUpdate => return None,
    })
}

fn check_own(rule: Rule, server: &str, message: &Message) -> Result<(), Breach<Message>> {
    let Message { message_id, sender_id, vector_clock, .. } = message;
    let is_word = (1..=ID_BYTES_MAX).contains(&message_id.len())
        && !message_id.contains(|letter: char| letter.is_whitespace() || letter.is_control());
    rule.require(is_word, || {
        format!(
            "{server} makes up the message_id {message_id:.100?}, which is no word of 1 to {ID_BYTES_MAX} bytes."
        )
    })?;
    rule.require(sender_id == server, || {
        format!(
            "A message that {server} makes must have sender_id {server}, not {sender_id:.100?}."
        )
    })?;
    rule.require(!vector_clock.values().any(|count| *count == 0), || {
        format!("{server} sends the clock {vector_clock:?}. Counts of 0 are left out.")
    })
}
