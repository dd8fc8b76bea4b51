//! Finds the chat that is installed on this machine, for a command that has no address.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::Installation;
use crate::cli::args::ConnectArgs;
use crate::cli::connect::named_cluster;
use crate::cli::output::note;
use crate::config;
use crate::error::StartError;

/// `args` with the servers of the installation, its own first, and with its key. `None` if there is none, or `args` mean another cluster.
pub(in crate::cli) fn with_installation(
    args: &ConnectArgs,
) -> Result<Option<ConnectArgs>, StartError> {
    let named = std::env::var_os("ROUNDTABLE_DIR").filter(|dir| !dir.is_empty()).map(PathBuf::from);
    let dir = named.or_else(|| std::env::current_dir().ok().filter(|dir| is_own_chat(dir)));
    let Some(install) = Installation::inspect(dir.as_deref())? else { return Ok(None) };
    let differs = |flag, typed: String| install.get(flag) != Some(typed);
    if named_cluster(args).is_some_and(|name| differs("cluster", name.to_string()))
        || (args.discovery_port != config::DISCOVERY_PORT
            && differs("discovery-port", args.discovery_port.to_string()))
    {
        return Ok(None);
    }
    let mut args = args.clone();
    args.connect = [vec![install.local_address()], install.peers()].concat();
    if args.tls.is_none() && args.key()?.is_none() {
        args.key_file = Some(install.key_file());
    }
    note!("Using the chat in {}.", install.folder.display());
    Ok(Some(args))
}

/// Files of another user, as in `/tmp`, must not decide where a password is sent.
fn is_own_chat(dir: &Path) -> bool {
    let user = rustix::process::geteuid().as_raw();
    ["settings.json", "cluster.key"]
        .iter()
        .all(|name| dir.join(name).symlink_metadata().is_ok_and(|file| file.uid() == user))
}
