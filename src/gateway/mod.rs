//! Other protocols for the same sessions.
//!
//! A gateway runs on the reader thread of its connection. It must not depend on the server: the caller passes in what it needs.

pub(crate) mod api;
pub mod irc;
mod period;
pub(crate) mod slack_text;
pub mod web;
