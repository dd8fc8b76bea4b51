//! The command line: `roundtable server | client | status | explain | …`.
//!
//! Must not know: how chatting works. It parses the arguments, runs the command, prints, and returns an exit code: 0
//! done, 1 failed while running, 2 wrong usage. Each failure is one line on standard error, `roundtable: <sentence>`.
//!
//! Reading order: [`args`], [`filter`], [`interactive`] with `window`, `editor`, [`command`] and [`render`], [`status`], [`member`], [`user`], [`explain`].

pub mod args;

pub mod render;

pub mod status;

pub(crate) mod explain;

pub mod output;

pub mod member;

mod upgrade;
pub mod user;

pub mod lines;

pub mod filter;

pub mod command;

pub(crate) mod interactive;

mod about;
pub(crate) mod archive;
mod audit;
mod authority;
mod backup;
mod backups;
pub(crate) mod certificates;
mod compose;
mod confirm_time;
mod connect;
pub(crate) mod consequences;
mod editor;
mod environment;
mod factor;
pub(crate) mod import;
pub(crate) mod invite;
pub(crate) mod join_token;
pub(crate) mod markdown;
mod names;
mod page_link;
mod password;
pub mod restore;
mod results;
mod room;
mod server;
mod settings;
mod setup;
mod site;
mod slips;
mod source;
mod top;
pub(crate) mod typed_line;
mod window;

use std::ffi::OsString;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::ArgMatches;
use clap::error::ErrorKind;
use crossbeam_channel::{Receiver, bounded};
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::config::key_file::given_key;
use crate::config::{self, key_file};
use crate::domain::visible::visible_lines;
use crate::error::StartError;
use crate::protocol::content::resolve::Prefer;
use crate::storage::{OldKey, change_key};
use crate::system::logging;
use crate::system::threads::Threads;
use args::{ClientOptions, Command, KeyCommand};
use output::{note, show};

/// The result of a command, and the exit code of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// 0: done.
    Done = 0,
    /// 1: failed while running. The reason was printed.
    Failed = 1,
    /// 2: the usage was wrong. The reason was printed.
    WrongUsage = 2,
}

/// Parses `words` (the program's name first), runs the command, and returns the exit code.
pub fn main(words: impl IntoIterator<Item = OsString>) -> ExitCode {
    let words: Vec<OsString> = words.into_iter().collect();
    if let Some(meant) = slips::meant_by(&words) {
        note!("roundtable: did you mean: {}\n", visible_lines(&meant));
    }
    run_parsed(words, args::definition(), Command::read, execute)
}

/// [Parses](parse) `words`, passes the result to `dispatch`, and returns the exit code. Errors are printed.
pub fn run_parsed<C>(
    words: impl IntoIterator<Item = OsString>,
    command: clap::Command,
    read: fn(&ArgMatches) -> Result<C, clap::Error>,
    dispatch: impl FnOnce(C) -> Result<Outcome, StartError>,
) -> ExitCode {
    let command = environment::with_variables(command);
    for warning in environment::warnings(&command, std::env::vars_os()) {
        warn(&warning);
    }
    let words: Vec<OsString> = words.into_iter().collect();
    let command = setup::defaults::without_overridden_variables(command, &words);
    let outcome = match parse(words, command, read) {
        Ok(cli) => dispatch(cli).unwrap_or_else(|error| failure(&error)),
        Err(error) => explain_usage(&error),
    };
    ExitCode::from(outcome as u8)
}

/// Prints `error`, and returns its outcome.
fn failure(error: &StartError) -> Outcome {
    complain(error);
    match error {
        StartError::Usage(_) => Outcome::WrongUsage,
        _ => Outcome::Failed,
    }
}

/// Parses `words` as `command`, and lets `read` make the result. A server also takes the settings in the file that `--config` names.
pub(crate) fn parse<C>(
    words: impl IntoIterator<Item = OsString>,
    mut command: clap::Command,
    read: fn(&ArgMatches) -> Result<C, clap::Error>,
) -> Result<C, clap::Error> {
    let mut words: Vec<OsString> = words.into_iter().collect();
    let matches = command
        .try_get_matches_from_mut(&words)
        .map_err(|error| slips::with_tip(error, &command, &words))?;
    let server = matches.subcommand().filter(|(name, _)| *name == "server").map(|(_, given)| given);
    let file = server.and_then(|given| Some((given, given.get_one::<PathBuf>("config")?)));
    let Some((given, file)) = file else { return read(&matches) };
    let refuse = |problem: String| {
        let problem = format!("the settings file {}: {problem}", file.display());
        clap::Error::raw(ErrorKind::InvalidValue, problem)
    };
    let (flags, warnings) = config::flags_and_warnings(file, given).map_err(refuse)?;
    warnings.iter().for_each(|it| warn(&format!("the settings file {}: {it}", file.display())));
    words.extend(flags);
    let matches = command.try_get_matches_from(words);
    let cli = matches.and_then(|matches| read(&matches));
    cli.map_err(|error| refuse(text_of(&error)))
}

/// The text of a usage error without its first word.
fn text_of(error: &clap::Error) -> String {
    let text = error.render().to_string();
    text.strip_prefix("error: ").unwrap_or(&text).trim_end().into()
}

/// Prints a failure in the format of all commands.
pub fn complain(problem: &dyn std::fmt::Display) {
    // The text may contain words of a server, so escape it.
    let problem = visible_lines(&compose::adapted(&problem.to_string()));
    if !logging::finish(Some(&problem)) {
        note!("roundtable: {problem}");
    }
}

/// Prints a remark on the input, with which the command goes on.
fn warn(remark: &str) {
    note!("roundtable: warning: {}", visible_lines(&compose::adapted(remark)));
}

/// A channel that is disconnected on ctrl-c or SIGTERM.
pub fn interrupted() -> Result<Receiver<()>, StartError> {
    let (give, interrupted) = bounded(0);
    on_signal(&Threads::new("signals"), &[SIGINT, SIGTERM], move |_| drop(give))?;
    Ok(interrupted)
}

/// Starts a thread that calls `then` with the first of `signals` that arrives.
fn on_signal(
    threads: &Threads,
    signals: &[i32],
    then: impl FnOnce(i32) + Send + 'static,
) -> Result<(), StartError> {
    let failed = |error| StartError::Other(format!("cannot listen for signals: {error}"));
    let mut signals = Signals::new(signals).map_err(failed)?;
    let wait = move || {
        if let Some(signal) = signals.forever().next() {
            then(signal);
        }
    };
    threads.spawn("signals", wait).map_err(failed)
}

/// Prints the requested help, or the usage error.
fn explain_usage(error: &clap::Error) -> Outcome {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
            let _ = error.print();
            Outcome::Done
        }
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            let _ = error.print();
            Outcome::WrongUsage
        }
        _ => {
            complain(&text_of(error));
            Outcome::WrongUsage
        }
    }
}

/// Runs `command`, if the operator accepts its consequences.
pub(crate) fn execute(command: Command) -> Result<Outcome, StartError> {
    environment::must_be_spelt_right(&command)?;
    let command = setup::defaults::completed(command)?;
    match consequences::table::row_of(&command)? {
        Some((plan, consent, servers)) => plan.carry_out(consent, &servers, || perform(command)),
        None => perform(command),
    }
}

fn perform(command: Command) -> Result<Outcome, StartError> {
    match command {
        Command::Server(settings) => {
            server::run(settings.resolve()?)?;
            logging::finish(None);
            Ok(Outcome::Done)
        }
        Command::About(command) => about::run(command),
        Command::Client(args) => client(args),
        Command::Status(args) => status::run(&args),
        Command::Explain { args, check } => explain::report(&args, check),
        Command::Audit(args) => audit::run(&args),
        Command::ConfirmTime(args) => confirm_time::run(&args),
        Command::Upgrade(command) => upgrade::run(&command),
        Command::Site(args) => site::run(&args),
        Command::Room(args) => room::run(&args),
        Command::Init(args) => setup::init(&args),
        Command::Join(args) => setup::join(&args),
        Command::Run(args) => setup::run(*args),
        Command::Recover(args) => setup::recover(&args),
        Command::Certificates(args) => certificates::run(&args),
        Command::Settings(args) => settings::run(&args),
        Command::Top(args) => top::run(&args),
        Command::Member { what, args, .. } => member::run(what, &args),
        Command::User(args) => user::manage(args),
        Command::Invite(args) => invite::run(&args),
        Command::Factor(options) => factor::run(options),
        Command::Backup(args) => backup::run(&args),
        Command::Backups(command) => backups::run(command),
        Command::Restore { args, source } => restore::run(&args, &source),
        Command::Export(args) => restore::run_export(&args),
        Command::Import(args) => import::run(&args),
        Command::Verify { args, source } => backup::run_verify(&args, &source),
        Command::Key { what: KeyCommand::Create { file } } => create_key(file.as_deref()),
        Command::Key {
            what: KeyCommand::Seal { data, key_file, old_key_file, old_key_lost, consent },
        } => {
            let old = old_key_file.map(|path| given_key(Some(&path))).transpose()?.flatten();
            let old = if old_key_lost { OldKey::Lost } else { OldKey::Known(old.as_ref()) };
            let (new, mut plan) = (given_key(key_file.as_deref())?, consequences::Plan::default());
            if new.is_none() {
                plan.lose("Without --key-file, this removes the folder's key. Its server then notices no changed log, and can listen only on this machine.".into());
            }
            if plan.confirm(consent)? {
                source::choice::check_folder(&config::stores::Place::Folder(data.clone()))?;
                change_key(&data, old, new.as_ref())?;
                let key = if new.is_some() { "the new key" } else { "no key" };
                output::say!("{} has {key} now. Start its server with {key}.", data.display());
            }
            Ok(Outcome::Done)
        }
    }
}

fn create_key(file: Option<&Path>) -> Result<Outcome, StartError> {
    match file {
        Some(path) => key_file::create_key(path)?,
        None => show!("{}\n", key_file::random_key()?.reveal()),
    }
    Ok(Outcome::Done)
}

fn client(mut args: ClientOptions) -> Result<Outcome, StartError> {
    logging::init_quiet();
    let is_terminal = std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
    let client = connect::client(&args, is_terminal)?;
    names::find_first_room(
        &client,
        &mut args,
        if is_terminal { Prefer::Title } else { Prefer::Neither },
    )?;
    if is_terminal && !args.one_message {
        interactive::chat(client.into(), &args)
    } else {
        filter::pipe(client.into(), args)
    }
}

#[cfg(test)]
mod tests;
