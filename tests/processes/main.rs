//! Tests with real servers: processes, sockets and disks. They are one program, since linking takes long.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
#![allow(clippy::disallowed_methods, reason = "real processes live in real time")]

mod accounts;
mod bad_input;
mod bad_starts_and_disks;
mod catch_up;
mod cluster;
mod command_line;
mod erasure;
mod irc;
mod limits;
mod old_data;
mod old_names;
mod raft_mishaps;
mod raft_snapshots;
mod restore;
mod restore_blocks;
#[cfg(feature = "search")]
mod search;
mod sequencer_bad_input;
mod store;
#[path = "../support/mod.rs"]
mod support;
mod systemd;
mod terminal;
mod time_sync;
mod tls;
mod web;
