//! One line of a trace.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The version of the format. A start line with another version is refused.
pub const FORMAT: u32 = 1;

/// The kind of an event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// A server started. [`TraceEvent::run`] names its cluster and incarnation.
    #[default]
    Start,
    /// The server shut down normally.
    Stop,
    /// A message was sent to servers or clients.
    Send,
    /// A message was received.
    Receive,
    /// A message was delivered to members of its room.
    Deliver,
    /// A message or another request of a client was acknowledged.
    Ack,
    /// The state, the leader, the term or the list of dead servers changed.
    State,
    /// A timer fired and had an effect.
    Timer,
    /// The appended log records are on disk.
    Sync,
    /// The server crashed. Only the simulator reports this. In a trace of real processes it follows from silence.
    Crash,
    /// The server is suspended (simulator).
    Pause,
    /// The server resumes (simulator).
    Wake,
    /// The link to another server is cut (simulator).
    Cut,
    /// The link works again (simulator).
    Heal,
    /// Events were lost because the channel or the disk was full.
    Lost,
}

/// The run of a server that begins with a start line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// The format version of the following lines, [`FORMAT`].
    pub format: u32,
    /// The server's incarnation, such as `n1.3-9f2c`. The names of its frames begin with it.
    pub life: String,
    /// The cluster's name.
    pub cluster: String,
    /// The design.
    pub design: String,
    /// The election algorithm.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub election: String,
    /// The version of the program.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version: String,
    /// Whether the run began in an earlier file, which was full. Then this line continues the run in a new file, and
    /// has the number of the event before it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub continues: bool,
}

/// One event of one process. Fields that do not apply are omitted from the line.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TraceEvent {
    /// The time in microseconds: since 1970 by the server's clock, or virtual time of the simulator.
    pub time_us: u64,
    /// The server.
    pub node: String,
    /// The number of the event in this incarnation of the server: 1, 2, 3, …
    pub n: u64,
    /// The kind of the event.
    pub kind: Kind,
    /// The servers that sent or received the message.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peers: Vec<String>,
    /// The clients that sent or received the message, by user name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<String>,
    /// The name of the frame, the same for sender and receiver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub frame: Option<String>,
    /// The message's type, such as `CHAT`.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    pub message_type: Option<String>,
    /// The message's id, chosen by its sender.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub id: String,
    /// The session that sent the message, if a client did.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub session: String,
    /// The room.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub room: String,
    /// The term of the message, or the new term after a state change: `3@n2`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub term: String,
    /// The chat messages that the message contains or refers to, as `user/id`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub about: Vec<String>,
    /// The new state, for a state change.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub state: String,
    /// The new leader, for a state change, if one is known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub leader: String,
    /// The random id of the cluster, for a state change, in the designs that have one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cluster_id: String,
    /// A description of the event.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub say: String,
    /// The run, for a start line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<Run>,
    /// The number of events that were lost here.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub lost: u64,
    /// The trace's own vector clock: for each process the number of events up to and including this one. Only a merged
    /// trace has it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub clock: BTreeMap<String, u64>,
}

impl TraceEvent {
    /// An event with no further fields yet.
    pub fn new(time_us: u64, node: &str, kind: Kind) -> Self {
        Self { time_us, node: node.into(), kind, ..Self::default() }
    }

    /// The event as a line, without the newline.
    pub fn to_line(&self) -> String {
        // Cannot fail: it has only strings, numbers and maps with string keys.
        serde_json::to_string(self).expect("an event serialises")
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it so")]
fn is_zero(count: &u64) -> bool {
    *count == 0
}
