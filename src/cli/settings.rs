//! `roundtable settings`: shows the settings of the chat, and changes them for all servers.

use std::collections::BTreeMap;

use clap::Args as _;
use clap::builder::PossibleValuesParser;
use serde::Serialize;

use super::Outcome;
use super::args::{ConnectArgs, Format};
use super::connect::{Servers, named_cluster};
use super::consequences::Consent;
use super::output::{json_line, say, show};
use super::render::columns;
use crate::client::explain::settings::{moved_retentions, waiting};
use crate::config::ServerSettings;
use crate::config::options::choice;
use crate::domain::NodeId;
use crate::domain::SecretText;
use crate::domain::input::keyword;
use crate::domain::input::secret_file;
use crate::domain::visible::{visible, visible_lines};
use crate::error::StartError;
use crate::protocol::content::settings::{
    NONE, RETENTION, Report, Row, Source, WORDS_FOR_NONE, is_secret,
};
use crate::system::text::read_text;

mod change;

pub(super) use change::{Chat, Wanted};

/// No request can be larger.
const SECRET_BYTES_MAX: u64 = 8192;

const EXAMPLES: &str = "\
A setting has the name and the values of its flag in `roundtable server --help`.
The value none turns it off. A list changes by item: ITEM:remove removes one, and in
retain-room ROOM=default does.

Examples:
  roundtable settings
  roundtable settings set retain 90d
  roundtable settings set backup-to=/var/backups/roundtable backup-every=6h
  roundtable settings unset retain";

/// The options of `roundtable settings`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SettingsArgs {
    #[command(subcommand)]
    what: Option<SettingsCommand>,
    /// Output format: text or json
    #[arg(long, global = true, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true)]
    format: Format,
    #[command(flatten)]
    connect: ConnectArgs,
}

#[derive(Clone, Debug, clap::Subcommand)]
enum SettingsCommand {
    /// Show each value, and where it comes from (the default)
    #[command(aliases = ["list", "get"])]
    Show {
        /// Only these settings
        names: Vec<String>,
    },
    /// Check new values, and set them for all servers
    #[command(after_help = EXAMPLES)]
    Set {
        /// NAME VALUE or NAME=VALUE, without dashes before the name. Several settings are changed together
        #[arg(required = true, value_name = "NAME VALUE")]
        words: Vec<String>,
        #[command(flatten)]
        consent: Consent,
    },
    /// Remove chat-wide values, so that each machine's own flags, variables and files apply again
    Unset {
        /// The settings
        #[arg(required = true)]
        names: Vec<String>,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(super) fn run(args: &SettingsArgs) -> Result<Outcome, StartError> {
    let chat = Chat::find(Servers::find(&args.connect)?, named_cluster(&args.connect))?;
    let reports = chat.reports()?;
    let known: Vec<&str> = reports[0].1.rows.iter().map(|it| &*it.name).collect();
    let all = |names: &[String]| {
        names.iter().map(|it| name_of(it, &known)).collect::<Result<Vec<_>, _>>()
    };
    let (wanted, consent) =
        match args.what.clone().unwrap_or(SettingsCommand::Show { names: Vec::new() }) {
            SettingsCommand::Show { names } => {
                print(&reports, &all(&names)?, args.format);
                return Ok(Outcome::Done);
            }
            SettingsCommand::Set { words, consent } => (pairs(&words, &known)?, consent),
            SettingsCommand::Unset { names, consent } => {
                (all(&names)?.into_iter().map(|it| (it, None)).collect(), consent)
            }
        };
    chat.change(wanted, consent, args.format).map(|()| Outcome::Done)
}

/// The command `settings` with the names of the settings as possible values. Only for completions: as a parser, it would refuse values.
pub(super) fn with_names(settings: clap::Command) -> clap::Command {
    let names = PossibleValuesParser::new(crate::config::chat::names());
    settings.mut_subcommands(|action| {
        action
            .mut_args(|arg| if arg.is_positional() { arg.value_parser(names.clone()) } else { arg })
    })
}

/// The setting that is `typed` like a flag, a variable or a field of the settings file.
fn name_of(typed: &str, known: &[&str]) -> Result<String, StartError> {
    let name = keyword(typed).replace('_', "-");
    let name = name.trim_start_matches('-').trim_start_matches("roundtable-");
    if known.contains(&name) {
        return Ok(name.into());
    }
    let server = ServerSettings::augment_args(clap::Command::new("server"));
    let nearest = known.iter().map(|it| (strsim::jaro_winkler(it, name), it));
    Err(StartError::Usage(match nearest.max_by(|one, other| one.0.total_cmp(&other.0)) {
        _ if server.get_arguments().any(|it| it.get_long() == Some(name)) => {
            format!(
                "{name} belongs to each machine; change it in that machine's settings, and restart its server"
            )
        }
        Some((0.8.., it)) => format!("there is no setting {typed:?}; did you mean {it}?"),
        _ => format!(
            "there is no setting {typed:?}; roundtable settings lists them, and a value with spaces needs quotes"
        ),
    }))
}

/// The value of the secret setting `name` in the file at `path`. Anything else in that file stays on this machine.
fn secret_in(name: &str, path: &str) -> Result<String, String> {
    let text = read_text(path.as_ref(), SECRET_BYTES_MAX).map_err(|error| error.to_string())?;
    match name {
        "s3-credentials" => secret_file::StoreKeys::parse(&text).map(|keys| keys.to_lines()),
        _ => secret_file::secret(&text),
    }
}

/// Whether `typed` is no path of a file with a secret, but a word such as `off`.
fn turns_secret_off(typed: &str) -> bool {
    let word = keyword(typed);
    word == NONE || WORDS_FOR_NONE.contains(&&*word) && !std::path::Path::new(typed).exists()
}

/// The names and values in `words`. A secret is read from the file that its value names.
fn pairs(words: &[String], known: &[&str]) -> Result<Wanted, StartError> {
    let (mut words, mut wanted) = (words.iter().map(String::as_str), Wanted::new());
    while let Some(word) = words.next() {
        let (name, value) =
            word.split_once('=').map_or_else(|| (word, words.next()), |it| (it.0, Some(it.1)));
        let name = name_of(name, known)?;
        let refuse = |problem: &str| StartError::Usage(format!("{name} {problem}"));
        let mut text = value.ok_or_else(|| refuse("needs a value"))?.to_string();
        if is_secret(&name) && turns_secret_off(&text) {
            text = NONE.into();
        } else if is_secret(&name) {
            // The error does not quote the path, which may be the secret itself.
            text = secret_in(&name, &text)
                .map_err(|error| refuse(&format!("takes a file with the secret: {error}")))?;
        }
        if wanted.insert(name.clone(), Some(SecretText(text))).is_some() {
            return Err(refuse("is given twice; separate the items of a list with commas"));
        }
    }
    Ok(wanted)
}

/// A value, and the servers that use it.
#[derive(Serialize)]
struct Line<'a> {
    name: &'a str,
    value: &'a str,
    source: Source,
    servers: Vec<&'a str>,
    /// The machines whose own value it replaces, by that value.
    overrides: BTreeMap<&'a str, Vec<&'a str>>,
    /// Why it is not in force.
    #[serde(skip_serializing_if = "Option::is_none")]
    overruled: Option<&'a str>,
}

/// Prints the settings with these `names`, or all. One in which the servers differ has several lines.
fn print(reports: &[(NodeId, Report)], names: &[String], format: Format) {
    let mut lines: Vec<Line> = Vec::new();
    for Row { name, .. } in
        reports[0].1.rows.iter().filter(|it| names.is_empty() || names.contains(&it.name))
    {
        for (node, report) in reports {
            let Some(row) = report.rows.iter().find(|it| it.name == *name) else { continue };
            let (value, source) = (&*row.value, row.source);
            let at =
                lines.iter().position(|it| (it.name, it.value, it.source) == (name, value, source));
            let at = at.unwrap_or_else(|| {
                lines.push(Line {
                    name,
                    value,
                    source,
                    servers: Vec::new(),
                    overrides: BTreeMap::new(),
                    overruled: row.overruled.as_deref(),
                });
                lines.len() - 1
            });
            lines[at].servers.push(node.as_str());
            if let Some(own) = &row.overrides {
                lines[at].overrides.entry(own).or_default().push(node.as_str());
            }
        }
    }
    if format == Format::Json {
        return lines.iter().for_each(|it| show!("{}", json_line(it)));
    }
    let mut rows = vec![["SETTING", "VALUE", "FROM"].map(String::from)];
    for Line { name, value, source, servers, overrides, overruled } in lines {
        let mut from = vec![match source {
            Source::Machine => format!("machine {}", servers.join(", ")),
            _ if servers.len() < reports.len() => format!("{source}, on {}", servers.join(", ")),
            _ => source.to_string(),
        }];
        from.extend(
            overrides.iter().map(|(own, nodes)| format!("overrides {own} on {}", nodes.join(", "))),
        );
        let part = if RETENTION.contains(&name) { "in part " } else { "" };
        from.extend(overruled.map(|reason| format!("{part}not in force, because {reason}")));
        rows.push([name.into(), value.into(), from.join("; ")]);
    }
    show!("{}", visible_lines(&columns(&rows)));
    if names.is_empty() {
        say_what_waits(&reports[0].1);
    }
}

pub(super) fn say_what_waits(report: &Report) {
    for finding in [waiting(report), moved_retentions(report)].into_iter().flatten() {
        say!("\n{}\n{}", visible(&finding.what), finding.remedy.unwrap_or_default());
    }
}
