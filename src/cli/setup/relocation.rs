//! `roundtable init --move`: a member gets another address. Its server then dials the members that its log names, and announces the address.

use super::{Installation, MachineArgs, own_server, reach, service};
use crate::cli::connect::Servers;
use crate::cli::explain::ask_everyone;
use crate::cli::restore::{addresses_in, members_in};
use crate::cli::warn;
use crate::client::explain::address;
use crate::client::fetch_status;
use crate::domain::Key;
use crate::error::StartError;
use crate::storage::{Stored, verify};

/// Stops the server, and gives `install` the address in `machine`. If the other servers do not reach that address, the server returns to
/// its former one. Returns `machine` with a complete address.
pub(super) fn relocate(
    install: &mut Installation,
    machine: &MachineArgs,
    key: &Key,
) -> Result<MachineArgs, StartError> {
    if install.is_new() || !install.has_data() {
        return Err(StartError::Usage(format!(
            "--move: {} has no server with data; check --dir",
            install.folder.display()
        )));
    }
    let (machine, former) = (machine.of_member(install)?, own_server(install, key)?);
    let answers = || former.ask(|address, tls| fetch_status(address, "", tls)).is_ok();
    let was_running = answers();
    service::stop(install)?;
    let moved = machine.correct(install).and_then(|()| check(install, key, &former));
    // The settings file is still unchanged.
    if moved.is_err()
        && was_running
        && let Err(error) = service::start(install, answers)
    {
        warn(&error.to_string());
    }
    moved.map(|()| machine)
}

/// Lets the running members try the new address of `install`.
fn check(install: &mut Installation, key: &Key, own: &Servers) -> Result<(), StartError> {
    let (verified, stored) = verify::<Stored>(&install.data(), Some(key))?;
    let mut addresses = addresses_in(&stored);
    addresses.extend(install.peers());
    let answers = ask_everyone(Vec::from_iter(addresses), own.tls.as_ref());
    let mut statuses = answers.into_iter().filter_map(|answer| answer.status.ok());
    let Some(cluster) = statuses.find(|status| status.cluster_id == verified.cluster_id) else {
        let own_id = install.id()?;
        if members_in(&stored).iter().any(|(id, _)| *id != own_id) {
            warn("no other server of this cluster answers, so the new address is not checked");
        }
        return Ok(());
    };
    install.set_peers(&cluster);
    reach::check(install, own, &cluster, reach::NOT_MOVED)
}

/// Warns if the chat's address still names the server's `former` address.
pub(super) fn check_chat_address(own: &Servers, former: &str) {
    let Ok(status) = own.ask(|address, tls| fetch_status(address, "", tls)) else { return };
    // The end of `init` has already warned about an address from before a restore.
    let is_told =
        status.operation.original.iter().any(|original| original.addresses.contains(former));
    if !is_told
        && address::of_chat(&status).is_some_and(|(host, port)| format!("{host}:{port}") == former)
    {
        warn(&format!(
            "the chat's address is still {former}. {}",
            address::remedy_for_unserved(&status)
        ));
    }
}
