//! Roundtable is a chat server that keeps working when a machine dies.
//!
//! ```text
//!    alice ── TCP ──▶ n1 ═══════ n2 ◀── TCP ── bob        n1, n2, n3: one process each, with a log on disk
//!                      ║          ║
//!    carol ── TCP ──▶ n3 ═════════╝                       n3 is the leader; if it dies, the others elect a new one
//! ```
//!
//! The servers replicate messages by one of three designs: `ring` (causal order), `sequencer` or `raft` (total order).
//! A team should run `raft`.
//!
//! # The manual
//!
//! This crate is a program, not a library: an item is public only for the laboratory, the fuzzer or a test, and changes freely.
//! The manual is plain Markdown in the folder `docs/` of the source tree:
//!
//! | page | topic |
//! |---|---|
//! | `course/book/README.md` | a course: how a class diagram becomes Rust, with plain OS threads and blocking sockets |
//! | `docs/internals/class-diagram.md` | each class, field and method of the diagram, with its place in this crate |
//! | `docs/integrate/protocol.md` | the protocol, for clients in other languages |
//! | `docs/operate/install.md` | how to run servers for a team |
//!
//! # Where to start
//!
//! | item | what it is |
//! |---|---|
//! | [`ChatClient`](client::ChatClient) | a blocking client, which fails over to another server when its server dies |
//! | [`Message`](protocol::Message) | one JSON object, on the wire and in the log |
//! | [`ServerNode`](server::ServerNode) | one server without its sockets, files and threads |
//! | [`RunningServer`](server::threads::RunningServer) | the sockets, files and threads around it |

// A closed pipe must not end a command with a panic: `cli::output` prints.
#![warn(clippy::print_stdout, clippy::print_stderr)]
#![cfg_attr(
    not(all(feature = "mail", feature = "previews", feature = "search")),
    allow(dead_code, unused_variables, reason = "what only the part that is left out uses")
)]

// The name by which `testkit` knows this crate.
#[cfg(any(test, fuzzing))]
extern crate self as roundtable;

pub mod cli;
pub mod client;
pub mod config;
pub mod domain;
pub mod error;
pub mod gateway;
mod import;
pub mod network;
pub mod protocol;
mod search;
pub mod server;
pub mod storage;
pub mod system;
#[cfg(any(test, fuzzing))]
mod testing;
#[cfg(any(test, fuzzing))]
#[path = "../tests/testkit/mod.rs"]
mod testkit;
pub mod trace;

#[cfg(any(test, fuzzing))]
pub use testing::fuzzing;
