//! The first project: the node of the class diagram. Each stage is one file.

mod causal_chat;
mod connections;
mod discovery;
mod election;
mod fields;
mod heartbeats;
pub(crate) mod message;
mod resume;
mod shared_node;
mod steps;
mod watch;

use message::ElectionMessage::Reply;
use message::{Discovery, Election, Heartbeat, Message, MessageType};

use crate::harness::{self, Outcome, Protocol};

type Run = harness::Run<Message>;
type Stage = harness::Stage<Message>;
type Actor = std::sync::Arc<harness::Actor<Message>>;

pub(crate) const STAGES: &[Stage] = &[
    connections::STAGE,
    shared_node::STAGE,
    discovery::STAGE,
    heartbeats::STAGE,
    election::STAGE,
    causal_chat::STAGE,
];

impl Protocol for Message {
    type Observer = watch::Watch;
    const FRAMING: harness::Rule = harness::Rule(1, 1, "frames");

    fn sender(&self) -> &str {
        &self.sender_id
    }

    fn label(&self) -> Outcome<String> {
        let Message { room_id, content, vector_clock, .. } = self;
        let name = serde_json::json!(self.message_type);
        let details = match self.message_type {
            MessageType::Chat if self.is_error() => Ok(format!("error: {content:.60}")),
            MessageType::Chat => Ok(format!("'{:.20}' {vector_clock:?}", content.trim_end())),
            MessageType::Sync if let Ok(chat) = self.body::<Message>() => {
                Ok(format!("with {}", chat.label()?))
            }
            MessageType::Sync => Ok(format!("{room_id} {vector_clock:?}")),
            MessageType::JoinRoom if !vector_clock.is_empty() => {
                Ok(format!("{room_id} {vector_clock:?}"))
            }
            MessageType::Heartbeat => self.body().map(|_: Heartbeat| String::new()),
            MessageType::Election => {
                self.body().map(|(ring, step): Election| format!("{step:?} in {}", ring.join(" ")))
            }
            MessageType::Discovery => self.body().map(|body| match body {
                Discovery::Server(server) => format!("Server at {}", server.port),
                Discovery::Client => "Client".into(),
                Discovery::Rooms { servers, .. } => format!("Rooms, with {:?}", servers.keys()),
            }),
            _ => Ok(room_id.clone()),
        };
        let details = details
            .map_err(|error| format!("{error}, in the content of {name}: {content:.300}"))?;
        Ok(format!("{name} {details}").replace('"', "").trim_end().into())
    }

    fn is_routine(&self) -> bool {
        use MessageType::{Discovery, Election, Heartbeat, Sync};
        let is_reply = matches!(self.body::<message::Election>(), Ok((_, Reply { .. })));
        matches!(self.message_type, Discovery | Election | Heartbeat | Sync) && !is_reply
    }

    fn sort(&self) -> &'static str {
        match self.message_type {
            MessageType::Chat => "chat",
            MessageType::Election => "vote",
            MessageType::Sync => "order",
            MessageType::Heartbeat => "beat",
            _ => "other",
        }
    }

    /// Rules 5.8 and 6.2 to 6.5 make up for faults of these. The others rely on TCP.
    fn is_unreliable(&self) -> bool {
        matches!(self.message_type, MessageType::Chat | MessageType::Sync | MessageType::Election)
    }

    fn ping() -> Vec<Message> {
        steps::entrance(&format!("ping{}", fastrand::u32(..)), "ping").into()
    }
}
