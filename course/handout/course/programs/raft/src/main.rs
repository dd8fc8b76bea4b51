//! The client of the small Raft. Its server is the second project, so the handout has that only compiled.

#![allow(dead_code, reason = "only the server uses some parts")]

mod cli;
mod client;
mod failover;
mod message;
mod time_sync;

mod server {
    use textbook::error::{Error, Result};

    pub(crate) struct Config {
        pub(crate) id: String,
        pub(crate) address: std::net::SocketAddr,
        pub(crate) peers: textbook_wire::Addresses,
        pub(crate) data: std::path::PathBuf,
        pub(crate) keep: Option<usize>,
        pub(crate) time_servers: Vec<String>,
        pub(crate) clock_skew_seconds: i16,
    }

    pub(crate) fn start(_: Config) -> Result<()> {
        let remedy = "ours is only in bin/, and `make raft1` runs yours";
        Err(Error::Invalid(format!("this server is the second project: {remedy}")))
    }
}

fn main() -> std::process::ExitCode {
    cli::main()
}
