//! The textbook from the outside: against the diagram, as real processes, and at its limits.

// Not `expect`: Clippy reports this lint here only while the textbook is a part of a workspace.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::disallowed_methods, reason = "these tests run threads and processes")]

mod chat;
mod cluster;
mod diagram;
mod discovery;
#[cfg(unix)]
mod failover;
mod left_out;
mod proxy;
