//! What a command deletes, displaces or leaves unprotected, and the operator's consent to that.
//!
//! ```text
//!   table ─▶ plan ─▶ printed ─▶ --dry-run: end
//!                            └▶ no loss, --yes or a typed yes ─▶ the command ─▶ each loss goes to the audit trail
//! ```
//!
//! Promise: a plan changes nothing, and a command whose plan has no loss asks nothing. A missing terminal is no consent.
//! Leaves out: what changes between the plan and the command. The servers ask no program for consent.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};

use clap::ArgMatches;

use super::connect::Servers;
use super::output::note;
use super::{Outcome, warn};
use crate::client::status_query::ask;
use crate::domain::content::audit::{AuditPage, AuditRequest};
use crate::domain::{Kind, Message};
use crate::error::StartError;
use crate::input::yes_or_no;
use crate::visible::visible;

mod removals;
#[cfg(feature = "sites")]
mod sites;
pub(super) mod table;
#[cfg(feature = "replicated-log")]
pub(super) mod take_over;

// A doc comment would become the description of each command.
#[derive(clap::Args, Clone, Copy, Debug, Default)]
pub(crate) struct Consent {
    /// Go on without asking, also if that deletes data or ends a protection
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
    /// The flags in `given`, whose command may lack them.
    pub(super) fn of(given: &ArgMatches) -> Self {
        let flag = |id| given.try_get_one::<bool>(id).is_ok_and(|value| value == Some(&true));
        Self { yes: flag("yes"), dry_run: flag("dry_run"), other_command: None }
    }

    /// For a command whose own words name the loss.
    fn named(self) -> Self {
        Self { yes: true, ..self }
    }

    /// The same, but a person at a terminal is still asked.
    #[cfg(feature = "replicated-log")]
    fn named_by_script(self) -> Self {
        if has_terminal() { self } else { self.named() }
    }
}

/// The consequences of one command, as sentences.
#[derive(Debug, Default)]
pub(super) struct Plan {
    /// These need consent, and are recorded. They name no account and no room, because the audit trail outlasts those.
    losses: Vec<String>,
    notes: BTreeSet<String>,
    /// Why the command would do nothing. A dry run fails with this; otherwise the command gives its own answer.
    obstacle: Option<String>,
}

impl Plan {
    #[cfg(feature = "replicated-log")]
    fn blocked(obstacle: String) -> Self {
        Self { obstacle: Some(obstacle), ..Self::default() }
    }

    /// Whether the command would do nothing.
    #[cfg(all(feature = "replicated-log", feature = "tls"))]
    pub(super) fn is_blocked(&self) -> bool {
        self.obstacle.is_some()
    }

    pub(super) fn lose(&mut self, loss: String) {
        if !self.losses.contains(&loss) {
            self.losses.push(loss);
        }
    }

    pub(super) fn note(&mut self, note: String) {
        self.notes.insert(note);
    }

    /// Prints the plan, and runs `command` if `consent` or the operator allows that. `servers` record the losses.
    pub(super) fn carry_out(
        &self,
        consent: Consent,
        servers: &Servers,
        command: impl FnOnce() -> Result<Outcome, StartError>,
    ) -> Result<Outcome, StartError> {
        self.losses.iter().chain(&self.notes).for_each(|sentence| note!("{}", visible(sentence)));
        if consent.dry_run {
            self.obstacle.clone().map_or(Ok(()), |obstacle| Err(StartError::Other(obstacle)))?;
            let harmless = if self.losses.is_empty() { "This needs no confirmation. " } else { "" };
            note!("{harmless}Nothing was changed.");
            return Ok(Outcome::Done);
        }
        if !(self.losses.is_empty() || consent.yes || agrees()) {
            let remedy = consent
                .other_command
                .map_or("add --yes".into(), |command| format!("give --yes to {command}"));
            return Err(StartError::Other(format!("nothing was changed; to go on, {remedy}")));
        }
        let outcome = command()?;
        self.losses.iter().for_each(|loss| record(loss, servers));
        Ok(outcome)
    }
}

fn has_terminal() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks the operator, if there is a terminal.
fn agrees() -> bool {
    if !has_terminal() {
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
    let msg = Message::of(Kind::Audit, "").with_id("accepted").with_content(&request);
    if let Err(error) = servers.ask(|address, tls| ask::<AuditPage>(address, &msg, tls)) {
        warn(&format!("the audit trail lacks this consequence: {error}"));
    }
}
