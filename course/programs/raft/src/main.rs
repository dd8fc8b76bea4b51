//! A chat on Raft, written to be read. `course/book/textbook-raft.md` is the guided tour.
//!
//! Read the modules in this order. The first four have no socket, file, clock or thread.
//!
//! 1. [`message`]: what servers and clients say.
//! 2. [`consensus`]: Raft, which makes the logs of all servers agree.
//! 3. [`message_storage`]: the chat that the committed entries add up to.
//! 4. [`node`]: both together, and the answers to clients.
//! 5. [`disk`] and [`textbook_wire`]: the log file, and frames.
//! 6. [`server`]: the threads, with [`failover`] and [`time_sync`] beside them.
//! 7. [`client`]: the other end.
//!
//! Files named `reads`, `snapshots` and `compaction` are extensions: skip them at first.
//! [`simulate`] and [`simulated_node`] connect a node to the simulator of the course's grader.

mod cli;
mod client;
mod consensus;
mod disk;
mod failover;
mod message;
mod message_storage;
mod node;
mod server;
mod simulate;
mod simulated_node;
#[cfg(test)]
mod simulation;
mod time_sync;

use std::process::ExitCode;

fn main() -> ExitCode {
    if std::env::args_os().skip(1).eq(["simulate"]) {
        let Err(error) = simulate::run(simulated_node::start) else { return ExitCode::SUCCESS };
        eprintln!("textbook-raft: {error}");
        return ExitCode::FAILURE;
    }
    cli::main()
}
