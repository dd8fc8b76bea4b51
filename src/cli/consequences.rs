//! Shows the consequences that the servers have [computed](plans) for a command, and gets the operator's consent.
//!
//! ```text
//!   table ─▶ plan ─▶ printed ─▶ --dry-run: end
//!                            └▶ no loss, --yes or a typed yes ─▶ the command ─▶ each loss goes to the audit trail
//! ```
//!
//! Promise: a plan changes nothing, and a command whose plan has no loss asks nothing. A missing terminal is no consent.
//! Leaves out: what changes between the plan and the command. The servers enforce a veto, but take the request itself as the
//! consent to a loss, because a command sends the same request with and without `--yes`.

use std::io::{self, IsTerminal as _};

use clap::ArgMatches;

use super::connect::Servers;
use super::output::note;
use super::{Outcome, warn};
use crate::client::status_query::ask;
use crate::domain::input::yes_or_no;
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::protocol::Request;
use crate::protocol::content::audit::{AuditPage, AuditRequest};
pub(super) use crate::protocol::content::plan::Plan;
use crate::protocol::content::plan::{Intent, PlanAnswer, PlanRequest};
use crate::server::plans;

pub(super) mod table;

// A doc comment would become the description of each command.
#[derive(clap::Args, Clone, Copy, Debug, Default)]
pub(crate) struct Consent {
    /// Do not ask for confirmation, even if the change deletes data or removes a protection
    #[arg(long, short)]
    pub(crate) yes: bool,
    /// Only print the consequences, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// For a command without these flags: another command that has them, and makes the same change.
    #[arg(skip)]
    pub(crate) other_command: Option<&'static str>,
}

impl Consent {
    /// For a command that has a dry run of its own.
    pub(super) fn given(yes: bool) -> Self {
        Self { yes, dry_run: false, other_command: None }
    }

    /// The flags in `given`, whose command may lack them.
    pub(super) fn of(given: &ArgMatches) -> Self {
        let flag = |id| given.try_get_one::<bool>(id).is_ok_and(|value| value == Some(&true));
        Self { yes: flag("yes"), dry_run: flag("dry_run"), other_command: None }
    }
}

/// Asks `servers` for the plan of `intent`, and fails if it has a veto.
///
/// The command computes a plan only in place of a server that does not answer, or does not reach another site.
pub(super) fn fetch_plan(intent: &Intent, servers: &Servers) -> Result<Plan, StartError> {
    let request = PlanRequest { intent: intent.clone() };
    let question = Request::Plan(request).with_id("plan");
    let answer = servers.ask(|address, tls| ask::<PlanAnswer>(address, &question, tls));
    let mut plan = match answer.ok().and_then(|answer| answer.plan) {
        None => plans::make(intent, servers)?,
        Some(plan) if plan.is_partial => {
            plans::make(intent, servers).ok().filter(|own| !own.is_partial).unwrap_or(plan)
        }
        Some(plan) if plan.veto.is_some() => plan,
        // A rehearsal may run in an isolated network, so that only the operator's computer reaches the original.
        Some(plan) => Plan { veto: plans::veto(intent, servers).unwrap_or_default(), ..plan },
    };
    plan.veto.take().map_or(Ok(plan), |veto| Err(StartError::Other(veto)))
}

impl Plan {
    /// Prints the plan, and runs `command` if `consent` or the operator allows that. `servers` record the losses.
    pub(super) fn carry_out(
        &self,
        consent: Consent,
        servers: &Servers,
        command: impl FnOnce() -> Result<Outcome, StartError>,
    ) -> Result<Outcome, StartError> {
        if !self.confirm(consent)? {
            return Ok(Outcome::Done);
        }
        let outcome = command()?;
        self.losses.iter().for_each(|loss| record(loss, servers));
        Ok(outcome)
    }

    /// Prints the plan, and fails unless `consent` or the operator accepts its losses. Returns false after a dry run.
    pub(super) fn confirm(&self, consent: Consent) -> Result<bool, StartError> {
        self.losses.iter().chain(&self.notes).for_each(|sentence| note!("{}", visible(sentence)));
        if consent.dry_run {
            self.obstacle.clone().map_or(Ok(()), |obstacle| Err(StartError::Other(obstacle)))?;
            let harmless = if self.losses.is_empty() { "This needs no confirmation. " } else { "" };
            note!("{harmless}Nothing was changed.");
            return Ok(false);
        }
        if !(self.losses.is_empty() || consent.yes || agrees()) {
            let remedy = consent
                .other_command
                .map_or("add --yes".into(), |command| format!("give --yes to {command}"));
            return Err(StartError::Other(format!("nothing was changed; to go on, {remedy}")));
        }
        Ok(true)
    }
}

/// Asks the operator, if there is a terminal.
fn agrees() -> bool {
    if !(io::stdin().is_terminal() && io::stderr().is_terminal()) {
        return false;
    }
    note!("Go on? Type yes or no.");
    io::stdin()
        .lines()
        .next()
        .is_some_and(|line| line.is_ok_and(|typed| yes_or_no(&typed) == Ok(true)))
}

fn record(loss: &str, servers: &Servers) {
    let request = AuditRequest { accepted: loss.into(), ..AuditRequest::default() };
    let msg = Request::Audit(request).with_id("accepted");
    if let Err(error) = servers.ask(|address, tls| ask::<AuditPage>(address, &msg, tls)) {
        warn(&format!("the audit trail lacks this consequence: {error}"));
    }
}
