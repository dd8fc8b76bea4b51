//! The events of a step, as the step passes them to the trace writer.
//!
//! A step only copies its data and continues. The thread that receives the entries decodes the frames and describes them.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use super::event::{Kind, Run, TraceEvent};
use super::live::for_strangers;
use super::tracer::Standing;
use super::words::words;
use crate::domain::{NodeId, UserId};
use crate::protocol::{Body, Envelope, Frame};
use crate::storage::LogIndex;

/// The party at the other end of a connection, as far as the trace knows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Who {
    /// Not identified yet.
    #[default]
    Unknown,
    /// Another server.
    Server(NodeId),
    /// A client: the user's name, and the session once it is known.
    Client(UserId, Arc<str>),
}

/// An event of a server.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The server.
    pub node: NodeId,
    /// The time, in microseconds.
    pub time_us: u64,
    /// What happened.
    pub what: What,
}

/// What happened on a server.
#[derive(Clone, Debug)]
pub enum What {
    /// It started.
    Start(Run),
    /// It shut down normally.
    Stop,
    /// It sent `frame`. The frame has a `name` if another server can receive it.
    Sent {
        /// The receivers.
        to: Vec<Who>,
        /// The frame's name in the trace.
        name: Option<String>,
        /// The frame before the name was added.
        frame: Frame,
    },
    /// It received `msg`.
    Received {
        /// The sender.
        from: Who,
        /// The message. Its trace field is the name that the sender gave it.
        msg: Box<Envelope>,
    },
    /// Its status changed. The text describes the change.
    Stands(Standing, String),
    /// A timer fired.
    Timer(String),
    /// Its log is synced up to this index.
    Synced(LogIndex),
    /// The simulator caused a fault, perhaps on the link to the given server.
    Suffered(Kind, Option<NodeId>, String),
    /// This many events are missing here.
    Lost(u64),
    /// The part of an event that strangers may see.
    Stripped(Arc<Stripped>),
}

/// An event for pages of strangers. They share it, and the first page that reads it renders it for all.
#[derive(Debug)]
pub struct Stripped {
    entry: Entry,
    event: OnceLock<TraceEvent>,
}

impl Stripped {
    fn event(&self) -> TraceEvent {
        let render = || for_strangers(self.entry.clone().into_event());
        self.event.get_or_init(render).clone()
    }
}

impl Entry {
    /// The part for strangers. `None` if nothing would be left.
    pub(super) fn stripped(self) -> Option<Self> {
        if matches!(self.what, What::Sent { name: None, .. }) {
            // Sent to a client.
            return None;
        }
        let (node, time_us) = (self.node.clone(), self.time_us);
        let stripped = Stripped { entry: self, event: OnceLock::new() };
        Some(Self { node, time_us, what: What::Stripped(stripped.into()) })
    }

    /// The approximate memory that the entry uses, in bytes.
    pub fn weight(&self) -> usize {
        256 + match &self.what {
            What::Sent { frame, .. } => frame.len(),
            What::Received { msg, .. } => {
                let clocks = msg.vector_clock.iter().map(|clock| clock.timestamps.len());
                // An entry of a clock takes about a hundred bytes.
                msg.content.bytes()
                    + msg.sender_id.len()
                    + msg.room_id.len()
                    + 100 * clocks.sum::<usize>()
            }
            What::Stripped(stripped) => stripped.entry.weight(),
            _ => 0,
        }
    }

    /// The number of events that are missing without this entry.
    pub fn events(&self) -> u64 {
        match self.what {
            What::Start(_) => 0,
            What::Lost(lost) => lost,
            _ => 1,
        }
    }

    /// Converts the entry to an event, which has no number yet.
    pub(crate) fn into_event(self) -> TraceEvent {
        let Self { node, time_us, what } = self;
        let event = |kind| TraceEvent::new(time_us, node.as_str(), kind);
        match what {
            What::Start(run) => {
                let how = if run.continues { "continues" } else { "starts" };
                let say = format!("{how} as {}", run.life);
                TraceEvent { run: Some(run), say, ..event(Kind::Start) }
            }
            What::Stop => TraceEvent { say: "stops".into(), ..event(Kind::Stop) },
            What::Sent { to, name, frame } => sent(event(Kind::Send), &to, name, &frame),
            What::Received { from, msg } => received(event(Kind::Receive), from, &msg),
            What::Stands(standing, say) => stands(event(Kind::State), &standing, say),
            What::Timer(say) => TraceEvent { say, ..event(Kind::Timer) },
            What::Synced(index) => {
                TraceEvent { say: format!("synced up to {index}"), ..event(Kind::Sync) }
            }
            What::Suffered(kind, peer, say) => {
                let peers = peer.iter().map(NodeId::to_string).collect();
                TraceEvent { peers, say, ..event(kind) }
            }
            What::Lost(lost) => {
                TraceEvent { lost, say: format!("{lost} events were lost"), ..event(Kind::Lost) }
            }
            What::Stripped(stripped) => stripped.event(),
        }
    }
}

fn sent(mut event: TraceEvent, to: &[Who], name: Option<String>, frame: &Frame) -> TraceEvent {
    for who in to {
        meet(&mut event, who);
    }
    event.frame = name;
    // Servers send only valid messages.
    let Ok(msg) = Envelope::decode(frame) else { return event };
    if !event.clients.is_empty() {
        event.kind = match msg.type_name() {
            "CHAT" => Kind::Deliver,
            "ACK" => Kind::Ack,
            _ => Kind::Send,
        };
    }
    // An acknowledgement belongs to its receiver. A delivered message names its author.
    let user = event.clients.first().cloned();
    describe(event, &msg, user.as_deref())
}

fn received(mut event: TraceEvent, from: Who, msg: &Envelope) -> TraceEvent {
    meet(&mut event, &from);
    let mut user = None;
    match from {
        Who::Server(_) => event.frame = msg.trace.as_deref().map(str::to_string),
        Who::Client(name, session) => {
            user = Some(name);
            event.session = session.to_string();
        }
        Who::Unknown => {}
    }
    describe(event, msg, user.as_deref())
}

fn meet(event: &mut TraceEvent, who: &Who) {
    match who {
        Who::Unknown => {}
        Who::Server(node_id) => event.peers.push(node_id.to_string()),
        Who::Client(user, _) => event.clients.push(user.to_string()),
    }
}

fn describe(mut event: TraceEvent, msg: &Envelope, user: Option<&str>) -> TraceEvent {
    event.message_type = Some(msg.type_name().into());
    if msg.room_id.partners().is_some() {
        // Not even an operator learns who talks with whom.
        event.clients.clear();
        event.session.clear();
        event.say = "a private message".into();
        return event;
    }
    let said = words(msg, user);
    (event.say, event.about) = (said.say, said.about);
    event.id.clone_from(&msg.message_id);
    event.room = msg.room_id.to_string();
    event.term = msg.term.as_ref().map_or_default(ToString::to_string);
    event
}

fn stands(event: TraceEvent, standing: &Standing, say: String) -> TraceEvent {
    TraceEvent {
        state: standing.state.to_string(),
        leader: standing.leader.as_ref().map_or_default(ToString::to_string),
        term: standing.term.as_ref().map_or_default(ToString::to_string),
        cluster_id: standing.cluster_id.clone().unwrap_or_default(),
        say,
        ..event
    }
}

/// Numbers the events of each server: 1, 2, 3, … in each incarnation.
#[derive(Clone, Debug, Default)]
pub struct Numbering {
    counts: BTreeMap<String, u64>,
}

impl Numbering {
    /// Converts `entry` to an event with the next number.
    pub fn event(&mut self, entry: Entry) -> TraceEvent {
        let mut event = entry.into_event();
        let count = self.counts.entry(event.node.clone()).or_default();
        *count = match &event.run {
            // The first one may be missing, because it could not be written.
            Some(run) if run.continues => (*count).max(1),
            Some(_) => 1,
            None => *count + 1,
        };
        event.n = *count;
        event
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_does_not_tell_who_talks_privately_with_whom() {
        let msg =
            Envelope::typed("CHAT", "alice").with_id("1").in_room("alice+bob").with_content("psst");
        let (client, frame) = (Who::Client("alice".into(), "s1".into()), msg.to_frame());
        let happened = [
            What::Received { from: client.clone(), msg: msg.into() },
            What::Sent { to: vec![client], name: None, frame },
        ];
        for what in happened {
            let event = Entry { node: "n1".into(), time_us: 1, what }.into_event();
            let told = serde_json::to_string(&event).unwrap();
            assert!(told.contains("a private message"), "{told}");
            for secret in ["alice", "bob", "psst", "s1"] {
                assert!(!told.contains(secret), "{told}");
            }
        }
    }
}
