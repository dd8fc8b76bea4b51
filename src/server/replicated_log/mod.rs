//! The replicated log of the designs `sequencer` and `raft`.
//!
//! ```text
//!   CHAT ─▶ any server ─▶ leader: propose ─▶ entry 42 ─▶ journals of a majority ─▶ committed
//!                                                              │
//!            every server: take_committed ─▶ 40 41 42 in order ┘─▶ shown to members, acknowledged
//! ```
//!
//! Both designs keep a log of *entries* that all servers agree on. An entry is a [`Message`] with its index (`seq`,
//! from 1) and the `term` of the leader that appended it. The designs differ only in who campaigns first when there is
//! no leader: see [`LeaderPolicy`](raft::LeaderPolicy).
//!
//! | part | what it does |
//! |---|---|
//! | [`raft`] | the log: append, replicate, commit, snapshot, change members |
//! | `replica`, [`membership`] | the log with its founding, and the disks of other servers |
//! | `log_engine`, `chat` | the [engine](crate::server::engine): passes messages from clients to the log and back |
//! | [`replicated`] | the state machine: rooms, messages, sessions, accounts |
//! | [`logins`], `accounts`, `rename` | who may use a name |
//! | `presence` | who is online, and in which rooms |
//! | `notes`, `private`, `missed` | topics, rules of rooms, absence, read markers; private messages; what users have missed |
//! | `compaction`, `retention`, `erasure` | snapshots; which messages are dropped; when they leave the disks |
//! | `clocks`, `copies` | what the heartbeats of others reveal: a wrong clock, a changed log |
//! | [`offline`] | reads a log without a server, to restore a cluster or to export an account |

mod accounts;
mod changes;
mod chat;
mod clocks;
mod compaction;
mod copies;
mod engine;
mod erasure;
pub mod forwarding;
mod history;
mod lasting;
mod log_engine;
mod login_queue;
pub mod logins;
mod members;
mod missed;
mod node;
mod notes;
pub mod offline;
pub mod password;
mod presence;
mod private;
mod recovery;
mod registrations;
mod rename;
mod replay;
mod retention;
pub(super) mod state_machine;

#[doc(hidden)]
pub use crate::old_paths::replicated_log::*;
pub use compaction::SnapshotCounts;
pub use log_engine::LogEngine;
