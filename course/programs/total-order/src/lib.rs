//! A chat with a total order: one leader gives each message its sequence number.
//!
//! ```text
//!   n1 ── CHAT ──▶ n3, the leader         seq_no = last_seq + 1, write to the log, display
//!   n1, n2 ◀── SEQ_CHAT 42 ── n3          42 is next: display. 43 is not: buffer it until 42 is here
//!   n2 ── CATCHUP_REQ 40 ──▶ n3           send everything after 40
//!   n2 ── ELECTION ──▶ n3                 no ELECTION_OK in time: n2 leads, and sends COORDINATOR
//! ```
//!
//! Each of the seven components is a file: `transport`, `membership`, `failure`, `election`,
//! `ordering`, `storage` and `node`. `server` runs them on threads, and `client` is the other end.
//!
//! The protocol is naive on purpose. `tests/failures.rs` shows where it loses a message or splits,
//! and `course/book/textbook-total-order.md` is the guided tour.

mod cli;
mod client;
mod election;
mod failure;
mod membership;
mod message;
mod node;
mod ordering;
mod server;
mod storage;
mod transport;

pub use cli::main;
pub use election::ELECTION_TIMEOUT_MS;
pub use failure::{HEARTBEAT_INTERVAL_MS, LEADER_TIMEOUT_MS};
pub use message::{Entry, Id, Message};
pub use node::Node;
