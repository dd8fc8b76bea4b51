//! `roundtable run`: the one command of a container, which has the same words at its first start and at every later one.
//!
//! | the folder | what comes first |
//! |---|---|
//! | has no data, or its setup has not succeeded | `join` with a token, a joint start with [`founders`], and otherwise `init` |
//! | was set up with other flags | `init` with the flags that have changed |
//! | was set up with these flags | nothing: a restart needs no other server, prints no secret, and undoes no `settings set` |
//!
//! A machine with data runs its server even if the setup fails, because the chat may need its vote.

use std::collections::BTreeMap;
use std::sync::Arc;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args};
use crossbeam_channel::{Receiver, RecvTimeoutError, bounded, select};

use super::foreground::Foreground;
use super::installation::{RUN_FLAGS, unusable, write};
use super::{InitArgs, Installation, JoinArgs, JoinOptions, LOOK, init, join, own_server, start};
use super::{founders, loan};
use crate::cli::args::offline::Choice;
use crate::cli::certificates::DomainArgs;
use crate::cli::connect::Servers;
use crate::cli::environment::variable_of;
use crate::cli::explain::ask_everyone;
use crate::cli::join_token::JoinToken;
use crate::cli::output::say;
use crate::cli::{Outcome, complain, compose, interrupted, warn};
use crate::client::explain::recovered::of_relatives;
use crate::client::fetch_status;
use crate::config::given::Given;
use crate::domain::input::address::TypedAddress;
use crate::domain::input::yes_or_no;
use crate::error::StartError;
use crate::storage::files::if_present;
use crate::system::threads::Threads;

/// The settings of a server that `init` and `join` decide.
const FIXED: [&str; 6] = ["key", "data", "design", "bootstrap-expect", "recover", "config"];

const HOW_TO_JOIN: &str = "to join, stop the server, move that folder away, and start again";

const EXAMPLES: &str = "\
The first start does what init does, or with a token what join does. A later start applies the
flags that have changed. The server also gets the settings in the environment.

Example:
  roundtable run --dir /data/chat --advertise host1 --admin alice";

/// Values by flag.
type Flags = BTreeMap<String, String>;

/// The options of `roundtable run`.
#[derive(Args, Clone, Debug)]
#[command(after_help = EXAMPLES, mut_args = adapt)]
pub(crate) struct RunArgs {
    /// Join the chat that has printed this token, instead of making a new one
    #[arg(long, value_name = "TOKEN")]
    join_token: Option<String>,
    /// Create the chat together with the machines at these addresses, or join it if they already run it; all need the same --key-file
    #[arg(long, value_name = "HOST[:PORT],…", value_delimiter = ',', conflicts_with_all = ["join_token", "restore", "domain"])]
    founders: Vec<String>,
    #[command(flatten)]
    join: JoinOptions,
    #[command(flatten)]
    init: InitArgs,
    /// The flags of `init` that the operator has given.
    #[arg(skip)]
    flags: Flags,
}

fn adapt(flag: Arg) -> Arg {
    match flag.get_long() {
        Some("dir") => flag.required(true).help("Folder for the key, the settings and the data"),
        Some("accept-terms") => {
            flag.env(variable_of("accept-terms")).hide_env(true).value_parser(yes_or_no)
        }
        Some("key-file") => flag.help("With --restore or --founders: file with the cluster key"),
        Some("site" | "replace") => flag.requires("join_token"),
        // A changed `--advertise` implies it.
        Some("move") => flag.hide(true),
        _ => flag,
    }
}

impl RunArgs {
    /// Notes which flags `matches` has from the operator.
    pub(crate) fn note_given(&mut self, matches: &ArgMatches) {
        self.init.given = Given::of(matches);
        let command = InitArgs::augment_args(clap::Command::new("init"));
        let given = command.get_arguments().filter_map(|flag| {
            let id = flag.get_id().as_str();
            matches.value_source(id).filter(|source| *source != ValueSource::DefaultValue)?;
            let values: Vec<_> =
                matches.get_raw(id)?.map(std::ffi::OsStr::to_string_lossy).collect();
            Some((flag.get_long()?.into(), values.join(",")))
        });
        self.flags = given.collect();
        self.flags.extend(
            (!self.founders.is_empty()).then(|| ("founders".into(), self.founders.join(","))),
        );
    }

    fn token(&self) -> Option<JoinToken> {
        self.join_token.as_ref()?.parse().ok()
    }

    /// The options of an `init` that brings `install` from the `applied` flags to the present ones.
    fn changes_since(
        &self,
        applied: &Flags,
        install: &Installation,
    ) -> Result<InitArgs, StartError> {
        let is_changed = |flag: &str| self.flags.get(flag) != applied.get(flag);
        let mut args = InitArgs { restore: None, choice: Choice::default(), ..self.init.clone() };
        let domain = args.domain.plan()?.map(|plan| plan.domain);
        args.machine = args.machine.under(domain.as_deref(), install);
        args.moves =
            self.flags.contains_key("advertise") && args.machine.must_be_at_home(install).is_err();
        let has_new_domain = ["domain", "acme-directory", "acme-ca"].into_iter().any(is_changed);
        if !has_new_domain {
            args.domain = DomainArgs::default();
        }
        args.given.retain(|flag| is_changed(flag) || (has_new_domain && flag == "chat-url"));
        args.stores.backup_to.take_if(|_| !is_changed("backup-to"));
        Ok(args)
    }
}

pub(in crate::cli) fn run(mut args: RunArgs) -> Result<Outcome, StartError> {
    for variable in FIXED.map(variable_of) {
        if std::env::var_os(&variable).is_some() {
            warn(&format!("{variable} has no effect: the folder in --dir has that setting"));
        }
    }
    // `init` has checked and completed its flags, so their variables must not override the settings file.
    let withheld = args.flags.keys().map(String::as_str).chain(FIXED).chain(["join-token"]);
    let server = Arc::new(Foreground::new(withheld.map(variable_of).collect()));
    args.init.machine.foreground = Some(server.clone());
    let supervised = supervise(args, &server, &interrupted()?);
    supervised.and(server.close()).map(|()| Outcome::Done)
}

/// Returns at a signal, or when the server has ended. The setup can be cut off at any point.
fn supervise(args: RunArgs, server: &Foreground, signal: &Receiver<()>) -> Result<(), StartError> {
    let (threads, (sender, started)) = (Threads::new("run"), bounded(1));
    let machine = args.init.machine.clone();
    threads
        .spawn("setup", move || drop(sender.send(bring_up(&args))))
        .map_err(|error| StartError::Other(format!("cannot start a thread: {error}")))?;
    // Its lock keeps `recover` in another container away from the data of the running server.
    let mut install = select! {
        recv(signal) -> _ => return Ok(()),
        recv(started) -> result => result.map_err(|_| StartError::Other("the setup has crashed".into()))??,
    };
    let goes_on = || signal.recv_timeout(LOOK) == Err(RecvTimeoutError::Timeout);
    let folder = install.folder.clone();
    while server.exit_status().is_none() && goes_on() {
        if !loan::is_wanted() {
            continue;
        }
        let mut starts = loan::count_starts();
        drop(install);
        while loan::is_wanted() {
            if !goes_on() {
                return Ok(());
            }
            if std::mem::replace(&mut starts, loan::count_starts()) != starts
                && let Some(lent) = Installation::inspect(Some(&folder))?
            {
                server.start(&lent, || true)?;
            }
        }
        install = Installation::of_machine(&machine)?;
        start_existing(&install)?;
    }
    Ok(())
}

fn bring_up(args: &RunArgs) -> Result<Installation, StartError> {
    let install = Installation::of_machine(&args.init.machine)?;
    if let Some(key) = install.key()?.filter(|_| !install.is_new())
        && own_server(&install, &key)?.ask(|address, tls| fetch_status(address, "", tls)).is_ok()
    {
        return Err(StartError::Other("this machine's server runs already; stop it first".into()));
    }
    loan::offer(&install.folder);
    let set_up = set_up(args, install);
    let install = Installation::of_machine(&args.init.machine)?;
    if let Some(port) =
        install.get("advertise").and_then(|address| TypedAddress::parse(&address).ok()?.port)
    {
        compose::warn_if_unpublished(port);
    }
    if let Err(error) = set_up {
        if !install.has_data() {
            return Err(error);
        }
        complain(&error);
        warn("the setup is not complete; the next start repeats it");
    }
    let own = start_existing(&install)?;
    if args.token().is_some_and(|token| is_of_successor(&token, &own)) {
        warn(&format!(
            "the join token is NOT used, because {} has the chat from before a recovery; {HOW_TO_JOIN}",
            install.folder.display()
        ));
    }
    Ok(install)
}

/// Whether the servers in `token` have restored or recovered the chat of the `own` server. Both chats have the same key.
fn is_of_successor(token: &JoinToken, own: &Servers) -> bool {
    let status = own.ask(|address, tls| fetch_status(address, "", tls));
    let (Ok(old), Ok(others)) = (status, token.servers()) else { return false };
    let answers = ask_everyone(others.addresses, own.tls.as_ref());
    answers.iter().flat_map(|answer| &answer.status).any(|new| of_relatives(&old, new).is_some())
}

fn start_existing(install: &Installation) -> Result<Servers, StartError> {
    let missing = || unusable(&install.key_file())(std::io::ErrorKind::NotFound.into());
    start(install, &install.key()?.ok_or_else(missing)?)
}

/// Runs `init` or `join` if the table of the module asks for it. Both lock the folder themselves.
fn set_up(args: &RunArgs, install: Installation) -> Result<(), StartError> {
    let record = install.folder.join(RUN_FLAGS);
    let read =
        || -> std::io::Result<Flags> { Ok(serde_json::from_slice(&std::fs::read(&record)?)?) };
    if !install.has_data() {
        if_present(std::fs::remove_file(&record)).map_err(unusable(&record))?;
    }
    if args.token().zip(install.key()?).is_some_and(|(token, key)| !token.is_of(&key)) {
        return Err(StartError::Usage(format!(
            "the join token does not fit the key of the chat in {}, so this machine has NOT joined; to keep that chat, remove the token; {HOW_TO_JOIN}",
            install.folder.display()
        )));
    }
    match (if_present(read()).map_err(unusable(&record))?, &args.join_token) {
        (Some(applied), _) if applied == args.flags => {
            say!("Starting the existing chat in {}.", install.folder.display());
            return Ok(());
        }
        (None, None) if !args.founders.is_empty() => {
            founders::set_up(&args.init, &args.founders, install)?;
        }
        (None, Some(token)) => {
            drop(install);
            let (options, machine) = (args.join.clone(), args.init.machine.clone());
            join(&JoinArgs { token: token.clone(), yes: false, options, machine })?;
        }
        (applied, _) if install.has_data() => {
            let applied = applied.unwrap_or_default();
            for flag in applied.keys().filter(|flag| !args.flags.contains_key(*flag)) {
                warn(&format!("--{flag} is no longer given, which does not undo it"));
            }
            let changes = args.changes_since(&applied, &install)?;
            // `init` asks the running server before it follows a new domain. If the start fails, the new flags may be the remedy.
            if let Err(error) = start_existing(&install) {
                warn(&error.to_string());
            }
            drop(install);
            init(&changes)?;
        }
        _ => {
            drop(install);
            init(&args.init)?;
        }
    }
    write(&record, &format!("{:#}\n", serde_json::json!(args.flags)))?;
    say!("The setup is complete.");
    Ok(())
}
