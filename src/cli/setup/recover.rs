//! `roundtable recover`: the way back from a lost majority, on a machine that has survived.
//!
//! ```text
//!   no majority? ─▶ newest copy ─▶ consent ─▶ stop ─▶ restore beside data/ ─▶ keep data/ ─▶ set --recover ─▶ new data/
//!                └▶ a majority with --recover set ─────────────────────────────────────▶ start ─▶ take over ─▶ tokens ─▶ unset
//! ```
//!
//! Promise: the command deletes no copy of the chat, and can be killed and repeated at any point. Until the new folder is in place, a repeat
//! begins again, with the kept folder as a copy. From then on, the setting `recover` says that only the last steps remain.
//!
//! The recovered chat has a new cluster id, so its servers refuse an old machine that returns. That machine then stops serving.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;

use super::copies::{self, ChatCopy, Search};
use super::installation::unusable;
use super::loan::Loan;
use super::{Installation, LOOK, await_clients, conclude, invite_servers, own_server, places};
use super::{changes, local, service, settle, start, trust};
use crate::cli::Outcome;
use crate::cli::args::ConnectArgs;
use crate::cli::backups::take_over_all;
use crate::cli::connect::Servers;
use crate::cli::consequences::{Consent, Plan};
use crate::cli::explain::ask_everyone;
use crate::cli::output::say;
use crate::cli::restore::{RestoreArgs, restore};
use crate::domain::input::address::TypedAddress;
use crate::domain::{ClusterId, Key, NodeId};
use crate::error::StartError;
use crate::protocol::content::certificate::name_at;
use crate::protocol::content::{ClusterStatus, Liveness};
use crate::storage::files::if_present;

/// How long the servers get to form a majority. A running server dials a lost one every two seconds.
const SEARCH: Duration = Duration::from_secs(6);

pub(crate) const RECOVER_EXAMPLES: &str = "\
Run this on a machine that has survived, when most others are lost for good.
It restores the latest of this machine's data folder and the backups, and keeps the old folder.

Examples:
  roundtable recover
  roundtable recover --dir chat --dry-run";

/// The options of `roundtable recover`.
#[derive(Args, Clone, Debug)]
pub(crate) struct RecoverArgs {
    /// The folder that `init` or `join` was given [default: the package, or else the chat in the current folder]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Also consider this backup location, backup or data folder; may be repeated
    #[arg(long, value_name = "PLACE")]
    from: Vec<PathBuf>,
    /// The chat to recover, if the command has listed copies that have diverged
    #[arg(long, value_name = "ID")]
    chat: Option<ClusterId>,
    #[command(flatten)]
    consent: Consent,
}

pub(in crate::cli) fn recover(args: &RecoverArgs) -> Result<Outcome, StartError> {
    let dir = args.dir.clone().or_else(local::folder_without_package);
    let loan = dir.as_deref().map(Loan::take).transpose()?.flatten();
    let (mut install, key) = open(dir.as_deref())?;
    install.loan = loan;
    let (own, id) = (own_server(&install, &key)?, install.id()?);
    let answers = search_majority(&install, &own);
    let working = answers.iter().find(|status| hears_majority(status, &answers));
    if let Some(working) = working {
        let is_own = answers
            .iter()
            .any(|status| status.node == id && status.cluster_id == working.cluster_id);
        let unfinished = install.get("recover").and_then(|id| id.parse().ok()).filter(|_| is_own);
        let original = unfinished.ok_or_else(|| refusal_for_majority(working, is_own))?;
        let mut plan = Plan::default();
        plan.note("An earlier recovery has restored the chat. Its last steps remain.".into());
        return plan.carry_out(args.consent, &own, || finish(&mut install, &key, original));
    }
    must_have_one_key(&install, &own)?;
    must_be_movable(&install)?;
    let newest = Search { install: &install, key: &key, chat: args.chat }.latest(&args.from)?;
    answers
        .iter()
        .filter(|status| status.node != id)
        .try_for_each(|other| must_be_stopped(other, &newest))?;
    plan_for(&newest).carry_out(args.consent, &own, || {
        let authority = trust::fingerprint(&own);
        replace_data(&mut install, &key, &newest)?;
        let finished = finish(&mut install, &key, newest.rank.cluster);
        trust::report_change(authority, &own);
        finished
    })
}

fn open(dir: Option<&Path>) -> Result<(Installation, Key), StartError> {
    let not_set_up = || {
        StartError::Usage(
            "this machine is not set up, so it has nothing to recover; to start from a backup, run: roundtable init --restore PLACE --key-file FILE".into(),
        )
    };
    if dir.is_some_and(|dir| !dir.exists()) {
        return Err(not_set_up());
    }
    let install = Installation::open(dir)?;
    let key = install.key()?.filter(|_| !install.is_new()).ok_or_else(not_set_up)?;
    Ok((install, key))
}

/// The statuses of the servers that answer, once they have a majority or the time is over.
///
/// Starts this machine's server, which dials the members that its log names. A member that has moved dials this server.
fn search_majority(install: &Installation, own: &Servers) -> Vec<ClusterStatus> {
    let ask = |addresses| -> Vec<ClusterStatus> {
        let answers = ask_everyone(addresses, own.tls.as_ref());
        answers.into_iter().filter_map(|answer| answer.status.ok()).collect()
    };
    say!("Looking for a majority of the servers.");
    if install.has_data()
        && let Err(error) = service::start(install, || !ask(own.addresses.clone()).is_empty())
    {
        say!("This machine's server does not start: {error}");
    }
    let deadline = Instant::now() + SEARCH;
    loop {
        let answers = ask([own.addresses.clone(), install.peers()].concat());
        // A server that has just died still counts as alive for a moment, so only answers end the search early.
        let has_answered = |status: &ClusterStatus, id: &NodeId| {
            answers.iter().any(|other| other.node == *id && other.cluster_id == status.cluster_id)
        };
        let is_certain = |status: &ClusterStatus| {
            hears_majority(status, &answers) && is_majority(status, |id| has_answered(status, id))
        };
        if answers.iter().any(is_certain) || Instant::now() >= deadline {
            return answers;
        }
        std::thread::sleep(LOOK);
    }
}

/// Refuses the recovery while a member runs with another key. That server may have the majority.
fn must_have_one_key(install: &Installation, own: &Servers) -> Result<(), StartError> {
    let mut answers =
        ask_everyone([own.addresses.clone(), install.peers()].concat(), own.tls.as_ref());
    answers.extend(crate::client::servers::unmet_with_other_key(&answers, own.tls.as_ref()));
    answers.iter().find(|answer| answer.has_other_key()).map_or(Ok(()), |answer| {
        Err(StartError::Other(format!(
            "nothing was changed: the server at {} runs, but with another key, so it may not be lost; see roundtable explain. If another chat runs there, stop it first",
            answer.address
        )))
    })
}

/// Whether the voters that are `present` and have their log are a majority, by what `status` knows.
fn is_majority(status: &ClusterStatus, present: impl Fn(&NodeId) -> bool) -> bool {
    status.order.as_ref().is_some_and(|order| {
        let able = order.voters.iter().filter(|id| present(id) && !order.wiped.contains(id));
        able.count() > order.voters.len() / 2
    })
}

/// Only the latest log of a cluster among the `answers` counts. A server with a new disk knows only the founders as voters.
fn hears_majority(status: &ClusterStatus, answers: &[ClusterStatus]) -> bool {
    let end =
        |status: &ClusterStatus| status.order.as_ref().map(|order| (order.last_term, order.last));
    let is_later =
        |other: &ClusterStatus| other.cluster_id == status.cluster_id && end(other) > end(status);
    status.operation.successor.is_none()
        && !answers.iter().any(is_later)
        && is_majority(status, |id| {
            *id == status.node
                || status
                    .servers
                    .iter()
                    .any(|server| server.id == *id && server.state == Liveness::Alive)
        })
}

fn refusal_for_majority(working: &ClusterStatus, is_own: bool) -> StartError {
    let remedy = if is_own {
        "To replace a lost machine, get a token with: roundtable invite --server"
    } else {
        "To make this machine a member again, run roundtable join with a new token. That command offers to move its data folder away"
    };
    StartError::Other(format!(
        "{} has a majority of the servers, so there is nothing to recover. {remedy}",
        working.node
    ))
}

/// Refuses the recovery while `other` runs with a log of the lost cluster.
fn must_be_stopped(other: &ClusterStatus, newest: &ChatCopy) -> Result<(), StartError> {
    let is_old = other.cluster_id == Some(newest.rank.cluster);
    let Some(order) = other.order.as_ref().filter(|_| is_old) else { return Ok(()) };
    let remedy = if (order.last_term, order.last) > newest.rank.end {
        "has more of the chat than this machine; stop this machine's server, and run roundtable recover there"
    } else if other.can_serve_chat() {
        "still runs as a member of the old cluster; stop its server, and repeat this command"
    } else {
        return Ok(());
    };
    Err(StartError::Other(format!("nothing was changed: {} {remedy}", other.node)))
}

/// Refuses a data folder that is a mount point. Only a rename replaces a folder in one step, and a mount point cannot be renamed.
pub(super) fn must_be_movable(install: &Installation) -> Result<(), StartError> {
    let data = install.data();
    // Linux compares the mounts before it looks for the file. Device numbers would miss a bind mount.
    let probe = fs::rename(data.join("no-such-file"), copies::beside(install, "no-such-file"));
    if data.is_symlink() || !probe.is_err_and(|error| error.kind() == ErrorKind::CrossesDevices) {
        return Ok(());
    }
    let problem = format!(
        "is a mount point, which cannot be renamed, so nothing was changed; stop the server, move the contents into a new folder {} with the same owner, set {} to that folder in {}, and repeat this command",
        data.join("data").display(),
        if install.is_package { "ROUNDTABLE_DATA" } else { "\"data\"" },
        install.settings_file().display()
    );
    Err(StartError::Data { path: data, problem, source: None })
}

fn plan_for(newest: &ChatCopy) -> Plan {
    let mut plan = Plan::default();
    plan.lose(format!(
        "The chat goes on from its copy of {}. Later messages and changes of accounts, which only the lost servers had, are gone.",
        newest.time()
    ));
    plan.note(
        "This machine takes over the chat's backups, bucket, certificates and mail, and the other machines stop serving if they return. Go on only if these are lost for good.".into(),
    );
    plan
}

/// Restores `copy` as the data folder, and keeps the former one beside it.
fn replace_data(install: &mut Installation, key: &Key, copy: &ChatCopy) -> Result<(), StartError> {
    let (data, unfinished) = (install.data(), copies::beside(install, copies::UNFINISHED));
    service::stop(install)?;
    if_present(fs::remove_dir_all(&unfinished)).map_err(unusable(&unfinished))?;
    service::prepare_data(install, &unfinished)?;
    let what = RestoreArgs {
        from: copy.path.clone(),
        to: unfinished.clone(),
        until_ms: None,
        skip: Vec::new(),
        key_file: Some(install.key_file()),
    };
    let restored = restore(&what, &copy.options, Some((install.id()?, key)), |_, _| Ok(()))?;
    if copy.path != data {
        changes::inherit_missing(install, restored.of_machine)?;
    }
    if data.exists() {
        let kept = copies::name_for_kept(install);
        rename(&data, &kept)?;
        say!(
            "The old data folder is now {}. Delete it once you have checked the chat, and have exported any message that only this folder has.",
            kept.display()
        );
    }
    // Only now: with this setting, the old folder would found the new cluster.
    install.set("recover", &copy.rank.cluster.to_string());
    if !install.has_founders() {
        install.unset("peers");
    }
    install.save(key)?;
    rename(&unfinished, &data)
}

pub(super) fn rename(from: &Path, to: &Path) -> Result<(), StartError> {
    let synced = |()| File::open(to.parent().unwrap_or(to))?.sync_all();
    fs::rename(from, to).and_then(synced).map_err(|error| StartError::Data {
        path: from.into(),
        problem: format!("cannot be renamed to {}", to.display()),
        source: Some(error),
    })
}

/// Starts the restored server, and gives it what the cluster `original` has owned.
fn finish(
    install: &mut Installation,
    key: &Key,
    original: ClusterId,
) -> Result<Outcome, StartError> {
    let own = start(install, key)?;
    await_clients(&own)?;
    // The chat works without its places, so the operator gets the tokens anyway.
    let taken = take_over_all(original, &ConnectArgs::to(own.addresses.clone(), install.key_file())).map_err(|error| {
        StartError::Other(format!(
            "the chat runs, but has not taken over: {error}; fix that, and run: roundtable backups take-over {original}"
        ))
    });
    let trusted = trust::await_held(&own).map(drop).map_err(StartError::from);
    settle(install, key, &own)?;
    if install.has_founders() {
        say!("\nEach other founder joins by itself, once it runs with an empty data folder.");
    } else {
        invite_servers(install, &own, key)?;
        say!(
            "\nIf you can, give the new machines the ids and addresses of the lost ones. Otherwise, people who open the chat at a lost address need a new one."
        );
        advise_on_dns(install, &own);
    }
    let outcome = conclude(install, &own);
    taken.and(trusted).and_then(|()| places::confirm(install, &own)).map(|()| outcome)
}

/// The chat's name may lead to the lost machines.
fn advise_on_dns(install: &Installation, own: &Servers) {
    let host_in =
        |address: &str| name_at(&TypedAddress::parse(address).ok()?.with_port(Some(443)).ok()?);
    let url = own.status().ok().and_then(|status| status.operation.chat_url);
    let own_name = install.get("advertise").and_then(|address| host_in(&address));
    if let Some(name) =
        url.and_then(|url| host_in(&url)).filter(|name| Some(name) != own_name.as_ref())
    {
        say!(
            "Check the DNS record of {name}: it must lead to this machine, and no longer to the lost ones."
        );
    }
}
