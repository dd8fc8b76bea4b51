//! `roundtable upgrade finish`: ends the trial of an upgrade.

use super::Outcome;
use super::args::ConnectArgs;
use super::connect::Servers;
use super::consequences::{Consent, Plan};
use super::output::say;
use crate::client::status_query::ask;
use crate::error::StartError;
use crate::protocol::Request;
use crate::protocol::content::Release;
use crate::protocol::content::operation::Operation;
use crate::protocol::content::upgrade::UpgradeStatus;

/// The commands of `roundtable upgrade`.
#[derive(clap::Subcommand, Clone, Debug)]
pub(crate) enum UpgradeCommand {
    /// Turn on the new version's features now; the servers can then no longer go back to the previous version
    Finish {
        #[command(flatten)]
        consent: Consent,
        #[command(flatten)]
        connect: ConnectArgs,
    },
}

pub(super) fn run(command: &UpgradeCommand) -> Result<Outcome, StartError> {
    let UpgradeCommand::Finish { consent, connect } = command;
    let servers = Servers::find(connect)?;
    let status = servers.status()?;
    let Some(upgrade) = &status.operation.upgrade else {
        say!("{}", without_upgrade(&status.operation, status.node.as_str())?);
        return Ok(Outcome::Done);
    };
    if let Some(obstacle) = &upgrade.obstacle {
        return Err(StartError::Other(format!("nothing was changed: {obstacle}")));
    }
    plan_of(upgrade).carry_out(*consent, &servers, || {
        let request = Request::FinishUpgrade.with_id("finish");
        servers.ask(|address, tls| ask::<()>(address, &request, tls))?;
        say!("The upgrade to {} is finished.", upgrade.version);
        if status.operation.sites.is_some() {
            say!("Each other site follows within seconds; roundtable status shows that there.");
        }
        Ok(Outcome::Done)
    })
}

/// What it means that the server `node` reports no upgrade.
fn without_upgrade(operation: &Operation, node: &str) -> Result<String, StartError> {
    let own = env!("CARGO_PKG_VERSION");
    match &operation.data_version {
        _ if operation.version.as_deref().map(Release::of) < Some(Release::of(own)) => {
            Err(StartError::Other(format!(
                "nothing was changed: the server {node} does not run version {own} yet"
            )))
        }
        Some(version) => Ok(format!(
            "There is no upgrade to finish: the chat has the features of version {version}."
        )),
        None => Ok("There is no upgrade to finish: the design ring has none.".into()),
    }
}

fn plan_of(upgrade: &UpgradeStatus) -> Plan {
    let mut plan = Plan::default();
    plan.lose(format!(
        "This ends the way back: versions before {} can then open neither the chat's data nor its later backups.",
        upgrade.version
    ));
    plan.note(format!("It turns on: {}.", upgrade.held_back.join("; ")));
    plan
}
