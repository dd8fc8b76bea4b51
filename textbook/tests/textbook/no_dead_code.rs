//! Compiles only if the program uses every type, field, variant and method of the textbook.
//!
//! The compiler takes all that a library exports for used. So this builds the same files as one program,
//! without their tests: then only what `main` can reach is alive.

#![forbid(dead_code)]
#![allow(unreachable_pub, reason = "the files are written for a library")]
#![allow(clippy::pedantic, clippy::upper_case_acronyms, reason = "they are linted as a library")]

#[path = "../../src"]
mod textbook {
    pub mod cli;
    pub mod client;
    pub mod domain;
    pub mod error;
    pub mod network;
    pub mod server;
    pub mod terminal;
    pub mod threads;
}

use textbook::{cli, client, domain, error, network, server, terminal, threads};

fn main() -> std::process::ExitCode {
    cli::main()
}
