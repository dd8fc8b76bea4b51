//! A distributed chat, written to be read: each class of the class diagram has a file of its name.
//!
//! ```text
//!   alice ── n1 ────── n2 ── bob     Servers find each other by UDP and connect by TCP.
//!              ╲      ╱              They elect a leader, which gives each room a host.
//!                 n3 ── carol        Each server delivers a room's messages in causal order.
//! ```
//!
//! Read the folders in this order. Each uses only those before it.
//!
//! 1. [`domain`]: the values, such as messages, clocks and rooms.
//! 2. [`network`]: sockets that carry messages.
//! 3. [`server`]: four algorithms, and the node that runs them on threads.
//! 4. [`client`]: the other end.
//!
//! `README.md` is the guide. The comments `LAB` and `END LAB` enclose code that you can delete and
//! write yourself, as an exercise.

pub mod cli;
pub mod client;
pub mod domain;
pub mod error;
pub mod network;
pub mod server;
pub mod threads;
