//! The options of the commands that show or change a running cluster.

use clap::{Args, ValueEnum};

use super::{ConnectArgs, Format};
use crate::config::options::{choice, millis};
use crate::domain::input::address::{SERVER_PORT, TypedAddress};
use crate::domain::input::name;
use crate::domain::{Address, NodeId};

/// The options of `roundtable status`.
#[derive(Args, Clone, Debug)]
pub struct StatusArgs {
    /// Where the servers are.
    #[command(flatten)]
    pub connect: ConnectArgs,
    /// Output format: text or json
    #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true)]
    pub format: Format,
    /// Show only the rooms after NAME
    #[arg(long, value_name = "NAME", default_value = "", hide_default_value = true)]
    pub after: String,
    /// Print one line; exit with 0 if a server answers (alive) or accepts clients (ready), else with 1
    #[arg(long, value_enum, value_parser = choice::<Check>(), value_name = "WHAT", hide_possible_values = true)]
    #[arg(conflicts_with = "format")]
    pub check: Option<Check>,
}

/// What `roundtable status --check` wants of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Check {
    /// It answers. One that waits for a majority does, too: starting it again would not help.
    Alive,
    /// It takes clients.
    Ready,
}

/// The options of `roundtable explain`.
#[derive(Args, Clone, Debug)]
pub(crate) struct ExplainArgs {
    /// Where the servers are.
    #[command(flatten)]
    pub connect: ConnectArgs,
    /// Output format: text or json
    #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true)]
    pub format: Format,
}

/// What `roundtable member` can do.
#[derive(Clone, Debug, clap::Subcommand)]
pub enum MemberCommand {
    /// Add a server; it becomes a voter when it has caught up
    Add {
        /// The server's id
        #[arg(value_parser = name::server::<NodeId>)]
        id: NodeId,
        /// Its address, if the others are not connected to it
        #[arg(value_name = "HOST:PORT", value_parser = address)]
        address: Option<Address>,
    },
    /// Remove a voter or learner, even the leader
    ///
    /// The command first waits until the other members have copied that server's files.
    Remove {
        /// The server's id
        #[arg(value_parser = name::server::<NodeId>)]
        id: NodeId,
    },
    /// List voters and learners, and how far each lags
    List,
}

fn address(text: &str) -> Result<Address, String> {
    let address = TypedAddress::parse(text)?.with_port(Some(SERVER_PORT))?;
    address.parse().map_err(|fault| format!("{fault}"))
}

/// The options of `roundtable member`.
#[derive(Args, Clone, Debug)]
pub struct MemberArgs {
    /// Where the servers are.
    #[command(flatten)]
    pub connect: ConnectArgs,
    /// Maximum wait until the change is committed; 0: do not wait
    #[arg(long, value_name = "MS", value_parser = millis(0), default_value_t = 30_000, global = true)]
    pub wait_ms: u64,
    /// Output format: text or json
    #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true, global = true)]
    pub format: Format,
}
