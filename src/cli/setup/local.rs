//! Finds the chat that is installed on this machine, for a command that has no address or names a wrong folder.

use std::io::IsTerminal as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::Installation;
use super::installation::PACKAGE_FOLDER;
use crate::cli::args::ConnectArgs;
use crate::cli::compose;
use crate::cli::connect::{NO_ROOM, named_cluster};
use crate::cli::output::{note, quoted};
use crate::client::explain::RECOVER_FROM_BACKUPS;
use crate::client::fetch_status_of_room;
use crate::client::servers::ask_everyone;
use crate::config;
use crate::domain::ClusterId;
use crate::error::StartError;
use crate::network::tls::ClientTls;
use crate::protocol::content::Liveness;
use crate::server::replicated_log::offline::Replay;
use crate::storage::backup::read_without_blocks;

/// The `--dir` in the manual.
const USUAL_FOLDER: &str = "chat";

/// The `--dir` that the operator has typed.
static TYPED_FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// `args` with the servers of the installation, its own first, and with its key. The error says where the command has looked.
pub(in crate::cli) fn with_installation(args: &ConnectArgs) -> Result<ConnectArgs, StartError> {
    let install = find()?;
    if means_other_chat(args, &install) {
        return Err(StartError::Other(format!(
            "the chat in {} has another --cluster or --discovery-port",
            install.folder.display()
        )));
    }
    let mut args = with_key_of(&install, args)?;
    args.connect = member_addresses(&install, args.tls()?.as_ref());
    note!("Using the chat in {}.", install.folder.display());
    Ok(args)
}

/// `args` completed from the installation in `--dir` or `ROUNDTABLE_DIR`. `None` if there is none, or if `args` mean another chat.
pub(in crate::cli) fn with_named_installation(
    args: &ConnectArgs,
) -> Result<Option<ConnectArgs>, StartError> {
    let typed = args.addresses()?;
    if named_folder().is_none() {
        return Ok(None);
    }
    if typed.is_empty() {
        // Only `--cluster` and `--discovery-port` that differ from the installation's lead back to discovery.
        let is_overridden = find().map_or_else(
            |_| named_cluster(args).is_some() || args.discovery_port != config::DISCOVERY_PORT,
            |install| means_other_chat(args, &install),
        );
        return (!is_overridden || TYPED_FOLDER.get().is_some())
            .then(|| with_installation(args))
            .transpose();
    }
    let Ok(install) = find() else { return Ok(None) };
    let known: Vec<_> = [install.local_address()]
        .into_iter()
        .chain(install.get("advertise"))
        .chain(install.peers())
        .collect();
    let completed =
        typed.iter().all(|address| known.contains(address)).then(|| with_key_of(&install, args));
    Ok(completed.transpose()?.filter(|completed| completed != args))
}

fn means_other_chat(args: &ConnectArgs, install: &Installation) -> bool {
    let differs = |flag, typed: String| install.get(flag) != Some(typed);
    named_cluster(args).is_some_and(|name| differs("cluster", name.to_string()))
        || (args.discovery_port != config::DISCOVERY_PORT
            && differs("discovery-port", args.discovery_port.to_string()))
}

fn with_key_of(install: &Installation, args: &ConnectArgs) -> Result<ConnectArgs, StartError> {
    let mut args = args.clone();
    if args.tls.is_none() && args.key()?.is_none() {
        args.key_file = Some(install.key_file());
    }
    Ok(args)
}

/// This machine's server, and then the other servers of its chat. Another chat may run at the address of a former member.
fn member_addresses(install: &Installation, tls: Option<&ClientTls>) -> Vec<String> {
    let own = install.local_address();
    let status =
        fetch_status_of_room(&own, NO_ROOM, tls).ok().filter(|status| status.cluster_id.is_some());
    let mut members: Vec<String> = match &status {
        Some(status) if status.not_ready.is_none() => {
            let connected = status.servers.iter().filter(|server| server.state == Liveness::Alive);
            connected.map(|server| server.address.to_string()).collect()
        }
        Some(status) => without_other_chats(
            status.addresses().map(ToString::to_string).collect(),
            status.cluster_id,
            tls,
        ),
        None => recorded_members(install, tls).unwrap_or_else(|| install.peers()),
    };
    members.retain(|address| *address != own && Some(address) != install.get("advertise").as_ref());
    members.insert(0, own);
    members
}

/// The members that the data folder names. The `peers` of a machine may be outdated.
fn recorded_members(install: &Installation, tls: Option<&ClientTls>) -> Option<Vec<String>> {
    let folder =
        read_without_blocks::<Replay>(&install.data(), install.key().ok()?.as_ref()).ok()?;
    Some(without_other_chats(folder.member_addresses(), Some(folder.cluster()?), tls))
}

fn without_other_chats(
    mut addresses: Vec<String>,
    chat: Option<ClusterId>,
    tls: Option<&ClientTls>,
) -> Vec<String> {
    for answer in ask_everyone(addresses.clone(), tls) {
        if answer.status.is_ok_and(|status| status.cluster_id.is_some_and(|id| Some(id) != chat)) {
            addresses.retain(|address| *address != answer.address);
        }
    }
    addresses
}

/// Whether the installation's server has one of the `addresses`, and knows no other server from which it could get the chat.
pub(in crate::cli) fn has_lost_only_folder(addresses: &[String]) -> bool {
    find().is_ok_and(|install| {
        addresses.contains(&install.local_address()) && install.peers().is_empty()
    })
}

/// What to do if no server answers, and the installation's server has one of the `addresses`.
pub(in crate::cli) fn remedy_for_stopped(addresses: &[String]) -> Option<String> {
    let install = find().ok().filter(|install| addresses.contains(&install.local_address()))?;
    let command = if compose::is_used() {
        "docker compose up --detach".into()
    } else if install.is_package {
        "systemctl start roundtable".into()
    } else {
        let command = if install.belongs_to_run() { "run" } else { "init" };
        format!("roundtable {command} --dir {}", quoted(&install.folder.to_string_lossy()))
    };
    let remedy = format!("Start this machine's server: {command}");
    Some(if install.has_data() {
        remedy
    } else {
        format!(
            "This machine has no data folder. {RECOVER_FROM_BACKUPS}. If other servers have the chat, start those first. {remedy}"
        )
    })
}

/// Makes `folder` the installation of this command.
pub(super) fn name_folder(folder: &Path) {
    TYPED_FOLDER.get_or_init(|| folder.into());
}

fn named_folder() -> Option<PathBuf> {
    let variable =
        || std::env::var_os("ROUNDTABLE_DIR").filter(|dir| !dir.is_empty()).map(PathBuf::from);
    TYPED_FOLDER.get().cloned().or_else(variable)
}

/// The current folder, or else the usual one in it, if that has a chat.
fn nearby_folder(current: &Path) -> Option<PathBuf> {
    let usual = current.join(USUAL_FOLDER);
    let candidates = [Some(current.into()), is_own(&usual).then_some(usual)];
    candidates.into_iter().flatten().find(|dir| is_own_chat(dir))
}

/// The folder for `recover` without `--dir`, which has always meant the package, if that is set up.
pub(super) fn folder_without_package() -> Option<PathBuf> {
    let has_package = Installation::inspect(None).is_ok_and(|package| package.is_some());
    nearby_folder(&std::env::current_dir().ok()?).filter(|_| !has_package)
}

/// The installation that the operator has named, or else a nearby one, or else that of the package.
pub(super) fn find() -> Result<Installation, StartError> {
    if let Some(named) = named_folder() {
        let source = if TYPED_FOLDER.get().is_some() { "--dir" } else { "ROUNDTABLE_DIR" };
        let dir = Some(&*named)
            .filter(|dir| *dir != Path::new(PACKAGE_FOLDER) || dir.join("settings.json").exists());
        return Installation::inspect(dir)?.ok_or_else(|| {
            StartError::Other(format!("{source} is {}, which has no chat", named.display()))
        });
    }
    let current = std::env::current_dir().unwrap_or_else(|_| ".".into());
    Installation::inspect(nearby_folder(&current).as_deref())?.ok_or_else(|| {
        StartError::Other(format!(
            "you have no chat in {}, {} or {PACKAGE_FOLDER}; --dir or ROUNDTABLE_DIR names another folder",
            current.display(),
            current.join(USUAL_FOLDER).display()
        ))
    })
}

/// The folder of the chat within which `dir` would become a new one.
pub(super) fn enclosing_chat(dir: &Path) -> Option<PathBuf> {
    let full = std::path::absolute(dir).ok().filter(|dir| !dir.join("settings.json").exists())?;
    let existing = full.ancestors().find_map(|folder| folder.canonicalize().ok())?;
    existing.ancestors().find(|folder| is_own_chat(folder)).map(PathBuf::from)
}

/// Refuses `--dir chat` within the folder `chat`, where it means the existing chat. A script may nest chats, and only gets a warning.
pub(super) fn must_not_repeat_folder(dir: &Path) -> Result<(), StartError> {
    let is_meant = |outer: &PathBuf| {
        outer.ends_with(dir.strip_prefix(".").unwrap_or(dir))
            && std::io::stdin().is_terminal()
            && dir.file_name().is_some()
            && std::env::current_dir().is_ok_and(|current| current.starts_with(outer))
    };
    let Some(outer) = enclosing_chat(dir).filter(is_meant) else { return Ok(()) };
    Err(StartError::Usage(format!(
        "you are in a chat's folder, so --dir {} would make a second chat inside it; nothing was changed. For the existing chat, give --dir {}",
        dir.display(),
        quoted(&outer.to_string_lossy())
    )))
}

/// Files of another user, as in `/tmp`, must not decide where a password is sent.
fn is_own_chat(dir: &Path) -> bool {
    ["settings.json", "cluster.key"].iter().all(|name| is_own(&dir.join(name)))
}

fn is_own(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|file| file.uid() == rustix::process::geteuid().as_raw())
}
