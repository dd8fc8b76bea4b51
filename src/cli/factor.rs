//! `roundtable factor`: an operator requires or resets the second factor of an account.

use super::Outcome;
use super::args::ConnectArgs;
use super::connect::{Servers, failure, operator};
use crate::config::options::choice;
use crate::domain::ids::Name;
use crate::domain::input::name;
use crate::error::StartError;
use crate::protocol::content::login::LoginRequest;

/// The options of `roundtable factor`.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct FactorOptions {
    /// require, optional or reset
    #[arg(value_parser = choice::<Change>(), hide_possible_values = true)]
    change: Change,
    /// The user name, or the display name
    #[arg(value_parser = name::user)]
    name: Name,
    /// That as it was typed.
    #[arg(skip)]
    pub(super) typed: String,
    #[command(flatten)]
    connect: ConnectArgs,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Change {
    Require,
    Optional,
    Reset,
}

pub(super) fn run(options: FactorOptions) -> Result<Outcome, StartError> {
    let FactorOptions { change, mut name, typed, connect } = options;
    let (servers, mut operator) = (Servers::find(&connect)?, operator(&connect));
    super::names::find_account(&mut name, &typed, &servers)?;
    let request = match change {
        Change::Require => LoginRequest::Require { name, required: true },
        Change::Optional => LoginRequest::Require { name, required: false },
        Change::Reset => LoginRequest::Reset { name },
    };
    let answer = servers.ask(|address, tls| operator.change_login(address, &request, tls));
    answer.map(|_| Outcome::Done).map_err(|error| failure(&error, &operator, "user list"))
}
