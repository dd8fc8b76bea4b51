//! `roundtable confirm-time`: ends the wait after a jump of the clock.

use super::Outcome;
use super::args::ConnectArgs;
use super::connect::Servers;
use super::consequences::{Consent, Plan};
use super::output::{note, say};
use super::render::local;
use crate::client::explain::clocks::describe;
use crate::client::fetch_status;
use crate::client::status_query::ask;
use crate::domain::timestamp::is_jump;
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::protocol::Request;
use crate::protocol::content::audit::{AuditPage, AuditRequest};
use crate::protocol::content::operation::ClockJump;

/// The options of `roundtable confirm-time`.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct ConfirmTimeArgs {
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    connect: ConnectArgs,
}

pub(super) fn run(args: &ConfirmTimeArgs) -> Result<Outcome, StartError> {
    let servers = Servers::find(&args.connect)?;
    let status = servers.ask(|address, tls| fetch_status(address, "", tls))?;
    let Some(jump) = status.operation.clock_jump else {
        say!("No jump of the clock waits for a confirmation.");
        return Ok(Outcome::Done);
    };
    // In a quiet chat the log time is some minutes old.
    let time_ms = status.clock_ms.filter(|ms| !is_jump(*ms, jump.time_ms)).unwrap_or(jump.time_ms);
    note!("{}", visible(&describe(&jump)));
    note!("The chat's time is {}.", local(time_ms).strftime("%Y-%m-%d %H:%M %Z"));
    plan_of(&jump).carry_out(args.consent, &servers, || confirm(time_ms, &servers))
}

fn plan_of(jump: &ClockJump) -> Plan {
    let losses = [
        (jump.old_messages, "This deletes old messages now: up to"),
        (jump.due_timers, "This sends scheduled messages and reminders now:"),
    ];
    let losses = losses.into_iter().filter(|(count, _)| *count > 0);
    Plan {
        losses: losses.map(|(count, words)| format!("{words} {count}.")).collect(),
        ..Plan::default()
    }
}

fn confirm(time_ms: u64, servers: &Servers) -> Result<Outcome, StartError> {
    let request = AuditRequest { confirmed_ms: Some(time_ms), ..AuditRequest::default() };
    let msg = Request::Audit(request).with_id("confirm-time");
    // The server that answers has applied the confirmation.
    let status = servers.ask(|address, tls| {
        ask::<AuditPage>(address, &msg, tls).and_then(|_| fetch_status(address, "", tls))
    })?;
    if status.operation.clock_jump.is_some() {
        let reason =
            "the chat's time has changed meanwhile, so it is not confirmed; repeat the command";
        return Err(StartError::Other(reason.into()));
    }
    say!("The time is confirmed.");
    Ok(Outcome::Done)
}
