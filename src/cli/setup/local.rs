//! Finds the chat that is installed on this machine, for a command that has no address or names a wrong folder.

use std::io::IsTerminal as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Once;

use super::Installation;
use super::installation::PACKAGE_FOLDER;
use crate::cli::args::ConnectArgs;
use crate::cli::connect::named_cluster;
use crate::cli::output::{note, quoted};
use crate::cli::{compose, warn};
use crate::config;
use crate::error::StartError;

/// The `--dir` in the manual.
const USUAL_FOLDER: &str = "chat";

/// `args` with the servers of the installation, its own first, and with its key. The error says where the command has looked.
pub(in crate::cli) fn with_installation(args: &ConnectArgs) -> Result<ConnectArgs, StartError> {
    let install = find()?;
    let differs = |flag, typed: String| install.get(flag) != Some(typed);
    if named_cluster(args).is_some_and(|name| differs("cluster", name.to_string()))
        || (args.discovery_port != config::DISCOVERY_PORT
            && differs("discovery-port", args.discovery_port.to_string()))
    {
        return Err(StartError::Other(format!(
            "the chat in {} has another --cluster or --discovery-port",
            install.folder.display()
        )));
    }
    let mut args = args.clone();
    args.connect = [vec![install.local_address()], install.peers()].concat();
    if args.tls.is_none() && args.key()?.is_none() {
        args.key_file = Some(install.key_file());
    }
    note!("Using the chat in {}.", install.folder.display());
    Ok(args)
}

/// Warns once if the `discovered` servers are not those of the installation. Released scripts rely on discovery coming first.
pub(in crate::cli) fn warn_if_passed_over(discovered: &[String]) {
    static CHECK: Once = Once::new();
    let used = format!("using {}, which has answered UDP discovery", discovered.join(","));
    CHECK.call_once(|| match find() {
        Ok(install) => {
            let mut own = install.peers().into_iter().chain(install.get("advertise"));
            if !own.any(|address| discovered.contains(&address)) {
                warn(&format!(
                    "{used}, and NOT the chat in {}; for that chat, add --connect {} --key-file {}",
                    install.folder.display(),
                    quoted(&install.local_address()),
                    quoted(&install.key_file().to_string_lossy())
                ));
            }
        }
        Err(error) if named_folder().is_some() => warn(&format!("{used}; {error}")),
        Err(_) => {}
    });
}

/// The command that starts the installation's server, if that has one of the `addresses`.
pub(in crate::cli) fn start_command(addresses: &[String]) -> Option<String> {
    let install = find().ok().filter(|install| addresses.contains(&install.local_address()))?;
    Some(if compose::is_used() {
        "docker compose up --detach".into()
    } else if install.is_package {
        "systemctl start roundtable".into()
    } else {
        let command = if install.belongs_to_run() { "run" } else { "init" };
        format!("roundtable {command} --dir {}", quoted(&install.folder.to_string_lossy()))
    })
}

fn named_folder() -> Option<PathBuf> {
    std::env::var_os("ROUNDTABLE_DIR").filter(|dir| !dir.is_empty()).map(PathBuf::from)
}

fn find() -> Result<Installation, StartError> {
    if let Some(named) = named_folder() {
        return Installation::inspect(Some(&named))?.ok_or_else(|| {
            StartError::Other(format!("ROUNDTABLE_DIR is {}, which has no chat", named.display()))
        });
    }
    let current = std::env::current_dir().unwrap_or_else(|_| ".".into());
    let usual = current.join(USUAL_FOLDER);
    let candidates = [Some(&*current), is_own(&usual).then_some(&*usual)];
    Installation::inspect(candidates.into_iter().flatten().find(|dir| is_own_chat(dir)))?.ok_or_else(|| {
        StartError::Other(format!(
            "you have no chat in {}, {} or {PACKAGE_FOLDER}; ROUNDTABLE_DIR names another folder",
            current.display(),
            usual.display()
        ))
    })
}

/// The folder of the chat within which `dir` would become a new one.
pub(super) fn enclosing_chat(dir: &Path) -> Option<PathBuf> {
    let full = std::path::absolute(dir).ok().filter(|dir| !dir.join("settings.json").exists())?;
    let existing = full.ancestors().find_map(|folder| folder.canonicalize().ok())?;
    existing.ancestors().find(|folder| is_own_chat(folder)).map(PathBuf::from)
}

/// Refuses `--dir chat` within the folder `chat`, where it means the existing chat. A script only gets a warning, because released scripts may nest chats.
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
