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
//! # Start a server and send a message
//!
//! ```
//! use std::net::{TcpListener, TcpStream};
//! use std::{thread, time::Duration};
//!
//! use roundtable::client::{ChatClient, ClientSettings, Event};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! // Run `roundtable server` in a thread, with a free port and an empty data folder.
//! let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?.to_string();
//! let folder = tempfile::tempdir()?;
//! let command = format!("roundtable server --id n1 --design raft --no-discovery --listen {address} --data");
//! let mut words: Vec<_> = command.split(' ').map(Into::into).collect();
//! words.push(folder.path().into());
//! let server = thread::spawn(|| roundtable::cli::main(words));
//! while TcpStream::connect(&address).is_err() && !server.is_finished() {
//!     thread::sleep(Duration::from_millis(10));
//! }
//!
//! // Connect as the guest alice, and write in the room lobby.
//! let client = ChatClient::new(ClientSettings::new("alice"))?;
//! client.start_any(&[address])?;
//! client.join_room("lobby");
//! client.send_message("Hello!", "lobby")?;
//!
//! // The server delivers a message to all members of the room, and so to its sender.
//! let delivered = client.events().iter().find_map(|event| match event {
//!     Event::Delivered(message) => Some(message.text),
//!     _ => None,
//! });
//! assert_eq!(delivered.as_deref(), Some("Hello!"));
//!
//! // Stop the client, and then the server, as systemd would.
//! client.stop();
//! signal_hook::low_level::raise(signal_hook::consts::SIGTERM)?;
//! assert_eq!(server.join().ok(), Some(std::process::ExitCode::SUCCESS));
//! # Ok(()) }
//! ```
//!
//! # The manual
//!
//! These pages describe the API. The manual is plain Markdown in the folder `docs/` of the source tree:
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
//! | [`Message`](domain::Message) | one JSON object, on the wire and in the log |
//! | [`ServerNode`](server::ServerNode) | one server without its sockets, files and threads |
//! | [`RunningServer`](server::threads::RunningServer) | the sockets, files and threads around it |

// A closed pipe must not end a command with a panic: `cli::output` prints.
#![warn(clippy::print_stdout, clippy::print_stderr)]
#![cfg_attr(
    not(all(
        feature = "mail",
        feature = "oidc",
        feature = "previews",
        feature = "push",
        feature = "ring",
        feature = "s3",
        feature = "search",
        feature = "slack"
    )),
    allow(dead_code, unused_variables, reason = "what only the part that is left out uses")
)]
#![cfg_attr(
    not(feature = "tls"),
    allow(unreachable_code, unused_mut, reason = "what only an encrypted connection reaches")
)]

#[cfg(not(any(feature = "ring", feature = "replicated-log")))]
compile_error!("a server needs a design: choose the feature `ring`, `replicated-log` or both");

// The name by which `testkit` knows this crate.
#[cfg(any(test, fuzzing))]
extern crate self as roundtable;

pub mod cli;
pub mod client;
mod compat;
pub mod config;
pub mod domain;
pub mod error;
pub mod gateway;
#[cfg(feature = "import")]
mod import;
pub mod network;
#[cfg(feature = "replicated-log")]
mod search;
pub mod server;
pub mod storage;
mod system;
#[cfg(any(test, fuzzing))]
mod testing;
#[cfg(any(test, fuzzing))]
#[path = "../tests/testkit/mod.rs"]
mod testkit;
pub mod trace;

pub use compat::guide;
pub use compat::paths::root::*;
#[cfg(any(test, fuzzing))]
pub use testing::fuzzing;
