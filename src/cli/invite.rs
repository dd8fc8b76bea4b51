//! `roundtable invite`: prints a command that another person pastes into a terminal to join the chat.

use std::time::Duration;

use super::args::ConnectArgs;
use super::connect::{Servers, operator_key};
use super::join_token::{JoinToken, LASTS, OTHER_LINES, why_unreachable};
use super::output::{note, say};
use super::{Outcome, compose};
use crate::client::fetch_status;
use crate::domain::Key;
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::network::tls::{Authority, Fingerprint};
use crate::protocol::content::Liveness;
use crate::server::Design;

/// The options of `roundtable invite`.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct InviteArgs {
    /// Print the secret password that all users of the design ring share, with --guests no
    #[arg(long)]
    password: bool,
    /// Print where people download the certificate authority for their browsers, and its fingerprint
    #[arg(long, conflicts_with = "password")]
    authority: bool,
    /// Print the command with which one more machine becomes a server; it works once
    #[arg(long, conflicts_with = "password")]
    server: bool,
    /// How long that command works [default: 1h]
    #[arg(long, value_name = "TIME", value_parser = crate::server::settings::parse_age)]
    valid_for: Option<Duration>,
    #[command(flatten)]
    connect: ConnectArgs,
}

/// Asks a server for the addresses of all of them, and prints the invitation.
pub(super) fn run(invite: &InviteArgs) -> Result<Outcome, StartError> {
    let args = &invite.connect;
    let Some(key) = operator_key(args)? else {
        let problem = "an invitation needs the key of the cluster: --key-file FILE";
        return Err(StartError::Usage(problem.into()));
    };
    if invite.server {
        return invite_server(&Servers::find(args)?, &key, invite.valid_for.unwrap_or(LASTS));
    }
    if invite.password {
        say!("{}", key.shared_password());
        return Ok(Outcome::Done);
    }
    if invite.authority {
        return super::authority::run(&Servers::find(args)?);
    }
    let failed = |error| StartError::Other(format!("cannot use the key: {error}"));
    let fingerprint = Authority::new(&key).map_err(failed)?.fingerprint();
    let status = Servers::find(args)?.ask(|address, tls| fetch_status(address, "", tls))?;
    let servers: Vec<&str> = status.addresses().map(|address| &**address).collect();
    say!("{}", visible(&invitation(&servers, fingerprint)));
    if let Some(own) = status.servers.iter().find(|it| it.id == status.node) {
        let own = super::page_link::page_of(&own.address, true);
        note!("In a browser: {}", visible(status.operation.chat_url.as_ref().unwrap_or(&own)));
    }
    if status.design == Design::Ring.name() {
        note!("With --guests no, people also need what `roundtable invite --password` prints.");
    }
    Ok(Outcome::Done)
}

fn invite_server(servers: &Servers, key: &Key, lasts: Duration) -> Result<Outcome, StartError> {
    let token = JoinToken::issue(servers, key, lasts)?;
    let status = servers.ask(|address, tls| fetch_status(address, "", tls))?;
    let (task, replace) = if compose::is_used() {
        if let Some(reason) = why_unreachable(&status) {
            return Err(StartError::Other(reason));
        }
        (
            format!("Write this line into .env on the new machine. {OTHER_LINES}\nKeep the token"),
            "ROUNDTABLE_REPLACE=",
        )
    } else {
        ("Run this on the new machine. Keep it".into(), "--replace ")
    };
    note!("{task} secret: it gives the cluster's key to the first who uses it.");
    for dead in status.servers.iter().filter(|server| server.state == Liveness::Dead) {
        note!("{0} is down. If the new machine takes its place, add: {replace}{0}", dead.id);
    }
    for address in &status.operation.unmet_members {
        note!(
            "The server at {} is down. If the new machine takes its place, add {replace}ID with the id that `roundtable explain` shows.",
            visible(address)
        );
    }
    say!("{}", token.line());
    Ok(Outcome::Done)
}

/// The command with which a client finds the `servers` of a cluster, and recognises them.
fn invitation(servers: &[&str], fingerprint: Fingerprint) -> String {
    format!("roundtable client --connect {} --tls {fingerprint}", servers.join(","))
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::cli::args::Command;
    use crate::network::tls::Trust;

    #[test]
    fn the_printed_line_is_a_command_that_trusts_the_cluster() {
        let fingerprint = "3f".repeat(32).parse().unwrap();
        let servers = ["10.0.0.1:7001", "[::1]:7002"];
        let line = invitation(&servers, fingerprint);
        let Command::Client(args) = Command::parse_from(line.split(' ')) else { panic!("{line}") };
        assert_eq!(args.connect.addresses().unwrap(), servers);
        assert_eq!(args.connect.tls, Some(Trust::Cluster(fingerprint)));
    }
}
