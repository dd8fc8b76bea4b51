//! Traces of what a server did, event by event. `roundtable-lab trace` merges and draws them.
//!
//! ```text
//!   n1 ──●──────────────●─────▶ n1.jsonl ─┐
//!         \ n1.1-cb0f:7 ↗ n2.1-c3cf:4     ├─▶ roundtable-lab trace merge | draw
//!   n2 ────●───●───────●──────▶ n2.jsonl ─┘
//! ```
//!
//! `--trace FILE` makes a server write one JSON object per line for each event: a message sent or received, a message
//! delivered to a member, an acknowledgement, a state change, a timer that fired, a disk sync. The simulator writes the
//! same lines in virtual time, and also the faults that it causes.
//!
//! # Matching senders and receivers
//!
//! A tracing server adds a field to each frame for another server, such as `"trace":"n1.1-cb0f:7"`: the seventh frame of this
//! incarnation of n1. The receiver records that name with its own event, and `roundtable-lab trace` pairs the two. The vector
//! clocks are computed afterwards from these pairs. They are not sent, for two reasons: a name is smaller than a clock of sixteen
//! entries, and a lost event (on a full disk) only leaves a pair incomplete, while a sent clock would count an event that no
//! trace contains. So for each process the trace's clock counts the logged events without a gap. Servers that do not trace ignore
//! the field. It is never written to a log or forwarded ([`Message::trace`](crate::protocol::Message::trace)).
//!
//! # Live
//!
//! Pages in a browser can watch the events of a server while they happen ([`live`]). The first page switches tracing on, and the last one
//! switches it off, unless there is a file. A page may also ask for the server's state (`view`).
//!
//! # Promise and price
//!
//! When tracing is off, it costs one branch per message and one per step. When it is on, a step copies its events into
//! a bounded channel, and a separate thread formats and writes them. A server never waits for its trace: when the
//! channel or the disk is full, events are lost, and a line reports how many ([`writer`]).
//!
//! Leaves out: datagrams of discovery; the internal events of clients, which appear only in events of servers;
//! passwords, secrets and everything else that [`words`] does not list.
//!
//! Reading order: [`event`], [`entry`], [`tracer`], [`words`], [`queue`], [`writer`], [`live`].

pub mod event;

pub mod entry;

pub mod tracer;

pub mod network;

pub mod words;

pub(crate) mod queue;

pub mod writer;

pub mod live;

pub(crate) mod view;

pub use event::{Kind, TraceEvent};
pub(crate) use tracer::Standing;
pub use tracer::Tracer;
pub(crate) use writer::TraceFile;
