//! `roundtable init` and `roundtable join`: from an installed program to a server that votes.
//!
//! Both write the key and the settings into a [`Installation`], start the server, and then do what an operator would. Each step looks at what is
//! there already, so a command that was interrupted can be repeated.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clock: waiting has a deadline")]

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;

use super::args::offline::{Choice, SourceOptions};
use super::certificates::DomainArgs;
use super::connect::Servers;
use super::join_token::{JoinToken, LASTS, OTHER_LINES, no_tls, random_token, why_unreachable};
use super::output::{quoted, say};
use super::restore::{RestoreArgs, local_ms, restore};
use super::user::{INVITATION_MS, SEND_LINK};
use super::{Outcome, compose, page_link, warn};
use crate::client::explain::RECOVER_FROM_BACKUPS;
use crate::client::status_query::ask;
use crate::client::status_query::refused;
use crate::client::{Operator, QueryError, fetch_status};
use crate::config::given::Given;
use crate::config::key_file::{given_key, random_key};
use crate::config::stores::StoreSettings;
use crate::domain::Key;
use crate::domain::ids::Name;
use crate::domain::input::address::web_url;
use crate::domain::input::name;
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::network::tls::ClientTls;
use crate::protocol::Cause;
use crate::protocol::content::resolve::{Prefer, Resolve, Resolved, Sought};
use crate::protocol::content::{AccountContent, ClusterStatus, NewLogin, NewToken, Role};

mod changes;
mod copies;
pub(super) mod defaults;
mod foreground;
mod founders;
mod installation;
mod join;
mod loan;
mod local;
mod machine;
mod places;
mod reach;
mod recover;
mod relocation;
mod run;
mod service;
mod site;
mod superseded;
mod trust;
mod voters;

use installation::Installation;
pub(crate) use join::JoinArgs;
use join::JoinOptions;
pub(super) use join::join;
pub(super) use local::{
    has_lost_only_folder, remedy_for_stopped, with_installation, with_named_installation,
};
use machine::MachineArgs;
pub(super) use recover::recover;
pub(crate) use recover::{RECOVER_EXAMPLES, RecoverArgs};
pub(crate) use run::RunArgs;
pub(super) use run::run;

/// How long a step may go without success. Catching up has no limit while the server is connected.
const PATIENCE: Duration = Duration::from_secs(60);
const LOOK: Duration = Duration::from_millis(200);
const FIRST_ADMIN: &str = "admin";
/// The `--bootstrap-expect` after the first start. With 1, a server that has lost its disk would found a second cluster.
const FOUNDERS: &str = "3";

/// The options of `roundtable init`.
#[derive(Args, Clone, Debug)]
pub(crate) struct InitArgs {
    #[command(flatten)]
    machine: MachineArgs,
    /// Change the address of an existing server to the one in --advertise; it keeps its id and its data
    #[arg(long = "move", requires = "advertise", conflicts_with = "restore")]
    moves: bool,
    /// User name of the first admin
    #[arg(long, value_name = "NAME", default_value = FIRST_ADMIN, value_parser = name::new_user)]
    admin: Name,
    /// The chat's public address, for invitations, links to messages and webhooks
    #[arg(long, value_name = "URL", value_parser = web_url)]
    chat_url: Option<String>,
    /// Domains or networks of servers that you will add later, so that browsers need not install a new certificate authority then
    #[arg(long, value_name = "DOMAIN,…", value_delimiter = ',')]
    authority_for: Vec<String>,
    /// Restore the newest backup in this folder or bucket
    #[arg(long, value_name = "PLACE", requires = "key_file")]
    restore: Option<PathBuf>,
    /// With --restore: leave out what happened after this time, which is local unless it has an offset
    #[arg(long, value_name = "TIME", value_parser = local_ms, requires = "restore")]
    until: Option<u64>,
    /// With --restore: file with the key of the backup
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    #[command(flatten)]
    choice: Choice,
    #[command(flatten)]
    domain: DomainArgs,
    #[command(flatten)]
    stores: StoreSettings,
    #[arg(skip)]
    pub(crate) given: Given,
}

pub(super) fn init(args: &InitArgs) -> Result<Outcome, StartError> {
    if args.restore.is_none() && (args.choice.chat.is_some() || args.choice.generation.is_some()) {
        return Err(StartError::Usage("--chat and --generation need --restore".into()));
    }
    let plan = args.domain.plan()?;
    let mut install = Installation::for_setup(&args.machine)?;
    if !install.is_new() && !install.has_data() && args.restore.is_none() {
        say!("{RECOVER_FROM_BACKUPS}");
    }
    let key = key_for(args, &install)?;
    let (mut args, former) = (args.clone(), install.get("advertise"));
    let authority =
        if install.is_new() { None } else { trust::fingerprint(&own_server(&install, &key)?) };
    if args.moves {
        args.machine = relocation::relocate(&mut install, &args.machine, &key)?;
    }
    let args = &match &plan {
        Some(plan) => trust::with_domain(&args, &plan.domain, &mut install, &key)?,
        None => args,
    };
    let typed = places::check(args, &install)?;
    changes::apply_to_machine(&mut install, &args.machine, typed.clone())?;
    if install.is_new() {
        args.machine.describe(&mut install)?;
        install.adopt(typed.clone())?;
        if args.restore.is_none() {
            install.set("bootstrap-expect", "1");
        }
        install.check()?;
    } else if install.changes("advertise") || install.changes("listen") {
        service::stop(&install)?;
        say!("The server moves to {}.", install.get("advertise").unwrap_or_default());
    }
    let waiting = args
        .restore
        .as_ref()
        .map(|from| restore_into(&mut install, from, args, &key))
        .transpose()?;
    let is_founding =
        !install.has_data() && install.get("bootstrap-expect").as_deref() == Some("1");
    let own = start(&install, &key)?;
    if !install.is_new() {
        warn_of_old_server(&own)?;
    }
    settle(&mut install, &key, &own)?;
    if waiting.is_none() && !install.is_package {
        say_which_chat(&install, is_founding);
    }
    if waiting.is_some() || !install.is_new() {
        changes::note_waiting(&own, waiting.unwrap_or_default())?;
        changes::apply_to_chat(&install, &own, typed)?;
    }
    install.summarise(|| {
        places::warn_of_earlier_chat(&install, &own);
        invite_admin(&own, &args.admin)?;
        let trusted = trust::establish(&install, &own, plan, args.moves);
        trust::report_change(authority, &own);
        invite_servers(&install, &own, &key)?;
        let outcome = conclude(&install, &own);
        args.machine.warn_of_dead_address(&install);
        if let Some(former) = former.filter(|_| args.moves && install.changes("advertise")) {
            relocation::check_chat_address(&own, &former);
        }
        let confirmed = places::confirm(&install, &own);
        if args.restore.is_some() {
            changes::offer_take_over(&own);
        }
        confirmed.and(trusted).map(|()| outcome)
    })
}

/// The machine's key, or else that of the backup, or else a new one.
fn key_for(args: &InitArgs, install: &Installation) -> Result<Key, StartError> {
    if args.restore.is_some() && args.key_file.as_ref().is_some_and(|file| !file.exists()) {
        warn("a restore needs your copy of the lost chat's key; put that copy into the key file");
    }
    // The variable of this flag may still name the key of another cluster.
    let of_backup =
        args.restore.as_ref().map(|_| given_key(args.key_file.as_deref())).transpose()?.flatten();
    match (install.key()?, of_backup) {
        (Some(own), Some(other)) if own != other => {
            say!("The backup has another key than this machine. The machine keeps its own.");
            Ok(own)
        }
        (own, other) => own.or(other).map_or_else(random_key, Ok),
    }
}

/// `init --dir` is also the command for a restart, so a wrong folder must not go unnoticed.
fn say_which_chat(install: &Installation, is_new: bool) {
    let folder = install.folder.display();
    if is_new {
        say!("Made a NEW, empty chat, because {folder} had none.");
    } else {
        say!("This is the existing chat in {folder}.");
    }
}

/// Warns if the running server has another version than this command, or a chat that was recovered elsewhere.
fn warn_of_old_server(own: &Servers) -> Result<(), StartError> {
    let status = patiently(|| own.ask(|address, tls| fetch_status(address, "", tls)))?;
    let version = env!("CARGO_PKG_VERSION");
    if let Some(running) = status.operation.version.as_ref().filter(|running| *running != version) {
        warn(&format!(
            "the running server has version {running}; to start {version}, stop the server and repeat this command"
        ));
    }
    if let Some(finding) = super::explain::find_successor(&status, own.tls.as_ref()) {
        warn(&format!("{} {}", finding.what, finding.remedy.unwrap_or_default()));
    }
    Ok(())
}

fn restore_into(
    install: &mut Installation,
    from: &Path,
    args: &InitArgs,
    key: &Key,
) -> Result<changes::Waiting, StartError> {
    if install.has_data() {
        let problem =
            "has data, so nothing was restored; stop the server, and move this folder away first"
                .into();
        let refusal = StartError::Data { path: install.data(), problem, source: None };
        return install.get("recover").map(|_| changes::Waiting::default()).ok_or(refusal);
    }
    service::prepare_data(install, &install.data())?;
    let what = RestoreArgs {
        from: from.into(),
        to: install.data(),
        until_ms: args.until,
        skip: Vec::new(),
        key_file: args.key_file.clone(),
    };
    let options = SourceOptions {
        choice: args.choice.clone(),
        bucket: places::for_restore(args, from, install)?,
    };
    let restored = restore(&what, &options, Some((install.id()?, key)), |state, of_machine| {
        trust::follow_restored_domain(install, &args.machine, state, of_machine)
    })?;
    restored.announce(&what.to);
    install.set("cluster", &restored.cluster);
    install.set("design", &restored.design);
    let original = restored.verified.cluster_id.unwrap_or_default();
    install.set("recover", &original.to_string());
    Ok((changes::inherit(install, restored.of_machine)?, original))
}

/// Prints a token for each server that is lacking to three.
fn invite_servers(install: &Installation, own: &Servers, key: &Key) -> Result<(), StartError> {
    let lacking = 3_usize.saturating_sub(voters::tell(own)?);
    if lacking == 0 {
        return Ok(());
    }
    let unreachable =
        why_unreachable(&patiently(|| own.ask(|address, tls| fetch_status(address, "", tls)))?);
    match &unreachable {
        // Outside containers, further servers can share this machine's loopback.
        Some(reason) if !compose::is_used() => say!(
            "{reason}\nTo try three servers on this machine, run each of these with its own --dir, --id and --advertise. Each works once, within an hour:\n"
        ),
        None if !compose::is_used() => {
            say!("Run one of these on each further machine. Each works once, within an hour:\n");
        }
        None => say!(
            "Write one of these lines into .env on each further machine. Each works once, within an hour.\n{OTHER_LINES}\n"
        ),
        Some(reason) => {
            say!("{reason}");
            return Ok(());
        }
    }
    for _ in 0..lacking {
        say!("  {}", JoinToken::issue(own, key, LASTS)?.line());
    }
    if unreachable.is_none() && !install.is_package && !compose::is_used() {
        say!("\nOn a machine without the package, add --dir DIR.");
    }
    Ok(())
}

/// Repeats `step` until it succeeds, is refused for good, or has failed for too long.
fn patiently<T>(mut step: impl FnMut() -> Result<T, QueryError>) -> Result<T, QueryError> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match step() {
            Err(QueryError::Refused(it)) if !it.retryable => return Err(QueryError::Refused(it)),
            Err(_) if Instant::now() < deadline && !loan::is_wanted() => std::thread::sleep(LOOK),
            done => return done,
        }
    }
}

fn not_yet(reason: String) -> QueryError {
    std::io::Error::other(reason).into()
}

fn own_server(install: &Installation, key: &Key) -> Result<Servers, StartError> {
    Ok(Servers {
        addresses: vec![install.local_address()],
        tls: Some(ClientTls::with_key(key).map_err(no_tls)?),
    })
}

/// Saves `install`, and starts its server unless that runs. Returns how to reach it.
fn start(install: &Installation, key: &Key) -> Result<Servers, StartError> {
    install.save(key)?;
    let own = own_server(install, key)?;
    service::start(install, || own.ask(|address, tls| fetch_status(address, "", tls)).is_ok())?;
    Ok(own)
}

/// Ends a wait for a server whose chat was recovered elsewhere.
fn must_be_current(status: &ClusterStatus) -> Result<(), QueryError> {
    let successor = status.operation.successor.as_ref();
    successor.map_or(Ok(()), |successor| Err(refused("SUPERSEDED".into(), &successor.reason())))
}

/// Waits until the server takes clients.
fn await_clients(own: &Servers) -> Result<ClusterStatus, QueryError> {
    let (began, mut has_said) = (Instant::now(), false);
    patiently(|| {
        let status = own.ask(|address, tls| fetch_status(address, "", tls))?;
        if let Some((Cause::Removed, reason)) = status.obstacle()
            && status.leader.is_none()
        {
            return Err(refused("REMOVED".into(), reason));
        }
        must_be_current(&status)?;
        let Some(reason) = &status.not_ready else { return Ok(status) };
        if !matches!(status.obstacle(), Some((Cause::NoMajority, _))) {
            return Err(not_yet(format!(
                "the server runs, but takes no clients yet: {reason}; see roundtable explain"
            )));
        }
        if began.elapsed() > PATIENCE / 12 && !std::mem::replace(&mut has_said, true) {
            say!(
                "The server runs, and waits for the other machines. Start their servers. If they run, see roundtable explain."
            );
        }
        Err(not_yet("the server runs, and serves as soon as most machines of the chat do; start their servers, or see roundtable explain".into()))
    })
}

/// Waits until the server takes clients. Then replaces the settings that only its first start needs.
fn settle(install: &mut Installation, key: &Key, own: &Servers) -> Result<(), StartError> {
    let status = await_clients(own)?;
    install.unset("recover");
    install.set("bootstrap-expect", FOUNDERS);
    install.set_peers(&status);
    install.save(key)?;
    say!("The server {} runs.", status.node);
    Ok(())
}

/// Whether `name` has an account, or had one that was removed.
fn knows_account(own: &Servers, name: &Name) -> Result<bool, QueryError> {
    let question = Resolve::one(Sought::Person, name, Prefer::Id).with_id("resolve");
    let Resolved { found } = patiently(|| own.ask(|address, tls| ask(address, &question, tls)))?;
    Ok(found
        .iter()
        .any(|meaning| meaning.was_removed || meaning.ids.iter().any(|id| **id == **name)))
}

/// Prints a link for the first admin, unless somebody has used one.
fn invite_admin(own: &Servers, name: &Name) -> Result<(), StartError> {
    let (code, page) = (random_token()?, page_link::page_at(&own.addresses[0], own.tls.as_ref()));
    let login = NewLogin::Invitation(NewToken { id: code.id(), lasts_ms: Some(INVITATION_MS) });
    // A further site may not have copied the accounts yet.
    let status = patiently(|| own.ask(|address, tls| fetch_status(address, "", tls)))?;
    let is_first_site = status.operation.sites.is_none_or(|sites| sites.name == sites.first);
    let request = match &patiently(|| {
        own.ask(|address, tls| Operator::default().list_accounts(address, None, tls))
    })?
    .accounts[..]
    {
        [] if is_first_site => AccountContent::Add { name: name.clone(), role: Role::Admin, login },
        [only]
            if *only.name == **name
                && !only.has_password
                && only.tokens.iter().any(|it| it.invites) =>
        {
            AccountContent::Reset { name: name.clone(), login }
        }
        _ if **name != *FIRST_ADMIN && !knows_account(own, name)? => {
            return Err(StartError::Usage(format!(
                "the server runs, but --admin names only the first account; add another with: roundtable user add {name} --role admin"
            )));
        }
        _ => {
            say!("The chat is at {}", visible(&page));
            return Ok(());
        }
    };
    patiently(|| own.ask(|address, tls| Operator::default().accounts(address, &request, tls)))?;
    say!(
        "\nThe first admin is {name}. {SEND_LINK}\n\n  {}",
        visible(&page_link::invitation(&page, name, &code))
    );
    Ok(())
}

fn conclude(install: &Installation, own: &Servers) -> Outcome {
    let key_file = quoted(&install.key_file().to_string_lossy());
    say!(
        "\nKeep a copy of {key_file} elsewhere: a backup needs it. For the operator's commands:\n"
    );
    if compose::is_used() {
        say!("  docker compose exec chat roundtable help\n");
    } else {
        say!(
            "  export ROUNDTABLE_KEY_FILE={key_file} ROUNDTABLE_CONNECT={}\n",
            quoted(&own.addresses[0])
        );
    }

    say!(
        "This machine's settings are in {}. For those of the chat: roundtable settings",
        install.edited_file().display()
    );
    changes::remind(own);
    if !install.is_package && !install.belongs_to_run() {
        say!(
            "After a reboot, run: roundtable init --dir {}",
            quoted(&install.folder.to_string_lossy())
        );
    }
    Outcome::Done
}
