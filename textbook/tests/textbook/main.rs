//! The textbook from the outside: against the diagram, as real processes, and at its limits.

mod chat;
mod cluster;
mod diagram;
mod discovery;
#[cfg(unix)]
mod failover;
mod left_out;
mod proxy;
