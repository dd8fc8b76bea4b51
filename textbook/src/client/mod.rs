//! The client: [`ChatClient`] speaks the protocol, and [`console`] connects it to a terminal.
//!
//! ```text
//!   keyboard thread ── lines ─────┐
//!                                 ├──▶ main thread: owns the ChatClient ──▶ sender thread
//!   reader thread ──── messages ──┘
//! ```
//!
//! The server's threads share their state behind a lock. The client shows the other way: one thread
//! owns all state, the others send it what they read, and there is no lock at all.

mod chat_client;
mod config;
pub mod console;
mod keyboard;

pub use chat_client::ChatClient;
pub use config::ClientConfig;
