//! `roundtable import`: its options, its progress, and the invitations of the imported people.

#![expect(clippy::disallowed_methods, reason = "progress is shown by the clock")]

use std::fs::File;
use std::io::{IsTerminal, Write, stderr};
use std::mem::discriminant;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Parser, ValueEnum};

use super::args::ConnectArgs;
use super::connect::{Servers, failure, named_cluster, operator};
use super::consequences::Consent;
use super::output::{note_down, say, show};
use super::{Outcome, page_link, user};
use crate::config::outbound::OutboundSettings;
use crate::domain::email::Email;
use crate::domain::ids::Name;
use crate::domain::outbound::Outbound;
use crate::domain::visible::visible_lines;
use crate::error::StartError;
use crate::import::records::{Export, ImportError};
use crate::import::slack::Fetcher;
use crate::import::{self, Imported, Link, Options, Stage};
use crate::protocol::content::plan::Plan;

const EXAMPLES: &str = "\
Examples:
  roundtable import slack export.zip --dry-run                    see what would happen
  roundtable import slack export.zip --invitations links.csv      import, and make a link for each person
  roundtable import mattermost export.zip --same anna.berg=anna   anna.berg has the account anna already

Running it again creates no duplicates, and applies the edits and deletions of a later export.";

/// Import a team's history from Slack, Mattermost or Roundtable into a running cluster
#[derive(Clone, Debug, Parser)]
#[command(name = "import", after_help = EXAMPLES)]
#[expect(clippy::struct_excessive_bools, reason = "they are flags")]
pub(crate) struct ImportArgs {
    /// Where the export comes from
    format: Source,
    /// The export: a zip file, or for Mattermost also its JSON lines
    export: PathBuf,
    /// Report what would be imported, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Download the files that an export of Slack links to. If that needs a token, set `SLACK_TOKEN`
    #[arg(long)]
    fetch_files: bool,
    /// For tests: the port on 127.0.0.1 that stands for Slack's file hosts
    #[arg(long, hide = true)]
    mock_port: Option<u16>,
    /// In a repeated import, add messages even if more people can read them here than in the export
    #[arg(long)]
    allow_more_readers: bool,
    /// In a repeated import, keep the messages that the other chat has deleted since
    #[arg(long)]
    keep_deleted: bool,
    /// In a repeated import, delete those messages without asking
    #[arg(long, conflicts_with = "keep_deleted")]
    yes: bool,
    /// The export comes from the same Mattermost or Roundtable server as an earlier one, although they share no message
    #[arg(long)]
    same_chat: bool,
    /// Map a person of the export to an existing account, which then gets the person's private messages
    #[arg(long, value_name = "PERSON[=ACCOUNT],…", value_delimiter = ',', value_parser = same)]
    same: Vec<(String, Name)>,
    /// Write a new invitation for each person without a password to this new CSV file
    #[arg(long, value_name = "FILE")]
    invitations: Option<PathBuf>,
    /// Mail a new invitation to each person without a password, at the address in the export
    #[arg(long)]
    mail_invitations: bool,
    /// Address of the chat page in invitations, such as that of a proxy [default: the server's]
    #[arg(long, value_name = "URL", value_parser = page_link::page_url)]
    page_url: Option<String>,
    /// Any name for the server that the export comes from, if you import from several Mattermost or Roundtable servers
    #[arg(long, value_name = "NAME", default_value = "", hide_default_value = true)]
    source: String,
    #[command(flatten)]
    connect: ConnectArgs,
    #[command(flatten)]
    outbound: OutboundSettings,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Source {
    Slack,
    Mattermost,
    Roundtable,
}

fn same(text: &str) -> Result<(String, Name), String> {
    let text = text.trim().trim_start_matches('@');
    let (person, account) = text.split_once('=').unwrap_or((text, text));
    Ok((
        person.into(),
        crate::domain::input::name::new_user(account)
            .map_err(|fault| format!("the account {fault}"))?,
    ))
}

/// The export, and the name of its format.
fn open(
    args: &ImportArgs,
    outbound: &Outbound,
) -> (Result<Box<dyn Export>, ImportError>, &'static str) {
    let token = std::env::var("SLACK_TOKEN")
        .ok()
        .map(|it| it.trim().to_string())
        .filter(|it| !it.is_empty());
    let fetcher = args.fetch_files.then(|| Fetcher::new(token, outbound, args.mock_port));
    match args.format {
        Source::Slack => (import::slack::open(&args.export, fetcher), "slack"),
        Source::Mattermost => (import::mattermost::open(&args.export), "mattermost"),
        Source::Roundtable => (import::roundtable::open(&args.export), "roundtable"),
    }
}

pub(super) fn run(args: &ImportArgs) -> Result<Outcome, StartError> {
    let failed = |error: ImportError| StartError::Other(error.0);
    if let Some(path) = args.invitations.as_ref().filter(|path| path.exists()) {
        return Err(StartError::Usage(format!(
            "{} exists; name a new file for the invitations",
            path.display()
        )));
    }
    let (export, format) = open(args, &args.outbound.read()?);
    let (mut export, servers) = (export.map_err(failed)?, Servers::find(&args.connect)?);
    args.mail_invitations.then(|| user::mail::check(&servers)).transpose()?;
    let mut link =
        Link::new(servers.addresses.clone(), servers.tls.clone(), named_cluster(&args.connect));
    let source = format!("{format} {}", args.source);
    let options = Options {
        source,
        same: args.same.clone(),
        is_dry: args.dry_run,
        allows_more_readers: args.allow_more_readers,
        keeps_deleted: args.keep_deleted,
        is_same_chat: args.same_chat
            || !args.source.is_empty()
            || matches!(args.format, Source::Slack),
        now_ms: jiff::Timestamp::now().as_millisecond().unsigned_abs(),
    };
    let mut meter = Meter { is_terminal: stderr().is_terminal(), shown: None };
    let may_delete = |count| confirm_deletions(count, args.yes, &servers);
    let progress = &mut |stage, done, total| meter.show(stage, done, total);
    let imported = import::run(&mut *export, &mut link, &options, progress, &may_delete);
    meter.clear();
    let Imported { report, waiting } = imported.map_err(failed)?;
    show!("{}", visible_lines(&report.to_string()));
    let servers = Servers { addresses: link.addresses().to_vec(), ..servers };
    if args.dry_run {
        announce_invitations(args, &waiting);
    } else if let Some(path) = &args.invitations {
        let unwritten =
            |error| StartError::Other(format!("cannot write {}: {error}", path.display()));
        let mut file = File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(path)
            .map_err(unwritten)?;
        writeln!(file, "user,email,link").map_err(unwritten)?;
        let (mut page, mut operator) = (args.page_url.clone(), operator(&args.connect));
        for (name, email) in &waiting {
            let link = user::invite(name, &servers, &mut operator, &mut page);
            let link = link.map_err(|error| failure(&error, &operator, "user list"))?;
            writeln!(file, "{name},{},{link}", cell(email)).map_err(unwritten)?;
        }
        say!(
            "\nInvitations: {} in {}. Send each person the link. It works once, within 7 days.",
            waiting.len(),
            path.display()
        );
    } else if !waiting.is_empty() && !args.mail_invitations {
        say!(
            "\nAccounts that wait for an invitation: {}. For their links, repeat this command with --invitations FILE.",
            waiting.len()
        );
        say!("For one link: roundtable user passwd NAME --invite");
    }
    (args.mail_invitations && !args.dry_run).then(|| mail_all(&servers, &waiting)).transpose()?;
    report.lack().map_or(Ok(Outcome::Done), |part| {
        Err(StartError::Other(format!("the import is incomplete: see {part:?} in the report")))
    })
}

fn confirm_deletions(count: usize, yes: bool, servers: &Servers) -> Result<(), ImportError> {
    let loss = format!(
        "This deletes messages that an earlier import has brought, and that this export lacks: {count}."
    );
    let notes = ["--dry-run names some of them, and --keep-deleted keeps them.".into()].into();
    let plan = Plan { losses: vec![loss], notes, ..Plan::default() };
    let accepted = plan.carry_out(Consent::given(yes), servers, || Ok(Outcome::Done));
    accepted.map(drop).map_err(|error| ImportError(error.to_string()))
}

fn announce_invitations(args: &ImportArgs, waiting: &[(Name, String)]) {
    if let Some(path) = &args.invitations {
        say!("\nWould write invitations to {}: {}", path.display(), waiting.len());
    }
    if args.mail_invitations {
        let addressed = waiting.iter().filter(|(_, email)| Email::parse(email).is_ok());
        say!("\nWould mail invitations: {}", addressed.count());
    }
}

fn mail_all(servers: &Servers, waiting: &[(Name, String)]) -> Result<(), StartError> {
    let (mut count, mut operator) = (0, crate::client::Operator::default());
    for (name, email) in waiting {
        if let Ok(email) = Email::parse(email) {
            user::mail::invite(servers, &mut operator, name, email)?;
            count += 1;
        } else {
            say!(
                "The export has no usable address of {name}: roundtable user passwd {name} --mail ADDRESS"
            );
        }
    }
    say!(
        "\nInvitations that the servers mail: {count}. If that fails, roundtable explain says why."
    );
    Ok(())
}

/// `email` as a cell of the CSV file: empty if a spreadsheet could take it for a formula, or for several cells.
fn cell(email: &str) -> &str {
    let is_plain = |c: char| c.is_alphanumeric() || "@.-_+'".contains(c);
    if email.starts_with(char::is_alphanumeric) && email.chars().all(is_plain) { email } else { "" }
}

/// Shows the progress on standard error: at a terminal in one line, else in a new one every few seconds.
struct Meter {
    is_terminal: bool,
    shown: Option<(Stage, Instant)>,
}

impl Meter {
    fn show(&mut self, stage: Stage, done: u64, total: u64) {
        let pause = Duration::from_millis(if self.is_terminal { 200 } else { 2000 });
        if self.shown.is_some_and(|(shown, at)| {
            discriminant(&shown) == discriminant(&stage) && at.elapsed() < pause
        }) {
            return;
        }
        self.shown = Some((stage, Instant::now()));
        let percent = (u128::from(done) * 100 / u128::from(total.max(1))).min(100);
        let line = match stage {
            Stage::Reading => format!("reading the export: {percent} %"),
            Stage::Sending(files) => {
                format!("message {done} of {total}: {percent} %, files {files}")
            }
        };
        self.clear();
        note_down(format_args!("{line}{}", if self.is_terminal { "" } else { "\n" }));
    }

    fn clear(&self) {
        if self.is_terminal {
            note_down(format_args!("\r\x1b[K"));
        }
    }
}
