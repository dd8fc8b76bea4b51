//! The laboratory: programs that demonstrate, break, simulate and measure clusters of [`roundtable`]. The chat does not need it.
//!
//! | module | what it does | command |
//! |---|---|---|
//! | [`demo`] | a leader dies while two people talk | `make demo` |
//! | [`classroom`] | a cluster to break in front of a class, with a live diagram | `make classroom` |
//! | [`sim`] | whole clusters in one thread, in virtual time, with every fault, decided by a seed | `make sim` |
//! | [`torture`] | real servers are killed, paused, cut off and wiped under load; users judge | `make torture` |
//! | [`model`] | what the chat must do, as one value; random histories hold the servers to it | `make model` |
//! | [`mod@bench`] | how fast servers are, at what price | `make bench` |
//! | [`compare`] | the three designs side by side | `make compare` |
//! | [`by_the_book`] | a naive sequencer, and how it breaks | `cargo test` |
//! | [`trace`] | what servers wrote down, in one causal order, as a picture | `roundtable-lab trace` |
//!
//! [`local_cluster`] starts the servers for all of them.

pub mod bench;
pub mod by_the_book;
pub mod classroom;
pub mod cli;
pub mod compare;
pub mod demo;
pub mod local_cluster;
mod model;
pub mod sim;
#[path = "../../tests/testkit/mod.rs"]
mod testkit;
pub mod torture;
pub mod trace;
