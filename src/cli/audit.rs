//! `roundtable audit`: prints who has changed accounts, rights and members.

use super::Outcome;
use super::args::{ConnectArgs, Format};
use super::connect::Servers;
use super::output::{json_line, note, show};
use super::render::{columns, local};
use crate::client::status_query::ask;
use crate::config::options::choice;
use crate::domain::visible::visible_lines;
use crate::error::StartError;
use crate::protocol::Request;
use crate::protocol::content::audit::{AuditPage, AuditRequest};

/// The options of `roundtable audit`.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct AuditArgs {
    /// Show only the records about this user or room
    name: Option<String>,
    /// Output format: text or json
    #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true)]
    format: Format,
    #[command(flatten)]
    connect: ConnectArgs,
}

/// Prints the records, oldest first.
pub(super) fn run(args: &AuditArgs) -> Result<Outcome, StartError> {
    let (servers, mut records) = (Servers::find(&args.connect)?, Vec::new());
    let mut asked =
        AuditRequest { name: args.name.clone().unwrap_or_default(), ..AuditRequest::default() };
    loop {
        let question = Request::Audit(asked.clone()).with_id("audit");
        let page: AuditPage = servers.ask(|address, tls| ask(address, &question, tls))?;
        records.extend(page.records);
        asked.before = page.next;
        if page.next.is_none() {
            break;
        }
    }
    if records.is_empty()
        && let Some(name) = &args.name
    {
        note!("No record names {name:?}. Check the spelling, or leave the name out to see all.");
    }
    records.reverse();
    if args.format == Format::Json {
        records.iter().for_each(|record| show!("{}", json_line(record)));
        return Ok(Outcome::Done);
    }
    let mut rows = vec![["WHEN", "WHO", "WHAT"].map(String::from)];
    for record in records {
        let by = if record.by.is_empty() { "(operator)" } else { &record.by };
        rows.push([
            local(record.ms).strftime("%Y-%m-%d %H:%M:%S").to_string(),
            by.into(),
            record.phrase(),
        ]);
    }
    show!("{}", visible_lines(&columns(&rows)));
    Ok(Outcome::Done)
}
