//! Checks that a machine and the live servers reach each other, before its server starts at a new address.
//!
//! The command listens where the server will, and greets with a random number. So an address that leads to another machine fails, too.

use std::io::Write as _;
use std::sync::atomic::{AtomicBool, Ordering};

use super::{Installation, LOOK};
use crate::cli::backups::order;
use crate::cli::connect::Servers;
use crate::cli::warn;
use crate::client::fetch_status;
use crate::config::is_loopback;
use crate::error::StartError;
use crate::network::bind_listener;
use crate::protocol::content::operation::{Progress, Task};
use crate::protocol::content::{ClusterStatus, Liveness};

/// The ends of the error for an address that is not reached.
pub(super) const NOT_JOINED: &str = "it has not joined. Check the DNS record and the firewall, or give another --advertise. Then repeat this command here, with the same token";
pub(super) const NOT_MOVED: &str = "it keeps its former address. Check the DNS record and the firewall, or give another --advertise";

/// `cluster` is the status of one of the `others`.
pub(super) fn check(
    install: &Installation,
    others: &Servers,
    cluster: &ClusterStatus,
    consequence: &str,
) -> Result<(), StartError> {
    let address = install.get("advertise").and_then(|it| it.parse::<crate::domain::Address>().ok());
    let Some((address, listen)) = address.zip(install.get("listen")) else {
        warn(
            "these settings lack --advertise or --listen, so the machine's address is not checked",
        );
        return Ok(());
    };
    let id = install.id()?;
    let live = || cluster.servers.iter().filter(|it| it.state == Liveness::Alive && it.id != id);
    for server in live() {
        fetch_status(&server.address, "", others.tls.as_ref()).map_err(|error| StartError::Other(format!(
            "this machine does not reach {} at {}: {error}; check that name and port, and repeat this command",
            server.id, server.address
        )))?;
    }
    let addresses = live().map(|it| it.address.to_string()).collect();
    let (servers, greeting) =
        (Servers { addresses, tls: others.tls.clone() }, fastrand::Rng::new().u32(..));
    let task = Task::Reach { address: address.clone(), greeting };
    let mut faults = Vec::new();
    for (server, progress) in live().zip(greeting_at(&listen, greeting, || order(&servers, task))?)
    {
        match progress {
            Progress::Failed(why) => faults.push(format!("{}: {why}", server.id)),
            Progress::Skipped(skip) => {
                warn(&format!("{} has not tried {address}: {}", server.id, skip.reason));
            }
            Progress::Done(_) | Progress::Working => {}
        }
    }
    if faults.is_empty() {
        return Ok(());
    }
    if is_loopback(&address) && !live().all(|server| is_loopback(&server.address)) {
        warn(&format!(
            "no other machine can connect to {address}; set --advertise to this machine's host name or IP address"
        ));
    }
    Err(StartError::Other(format!(
        "this machine is not reached at {address} ({}), so {consequence}",
        faults.join("; ")
    )))
}

/// Sends `greeting` to all who connect to `listen` during `work`.
fn greeting_at<T>(listen: &str, greeting: u32, work: impl FnOnce() -> T) -> Result<T, StartError> {
    let (listener, is_over) = (bind_listener(listen)?, AtomicBool::new(false));
    let failed = |source| StartError::Listen { address: listen.into(), source };
    listener.set_nonblocking(true).map_err(failed)?;
    let greet = || {
        while !is_over.load(Ordering::Relaxed) {
            match listener.accept() {
                Ok((mut socket, _)) => _ = socket.write_all(&greeting.to_be_bytes()),
                Err(_) => std::thread::sleep(LOOK / 10),
            }
        }
    };
    std::thread::scope(|scope| {
        std::thread::Builder::new()
            .name("greets".into())
            .spawn_scoped(scope, greet)
            .map_err(failed)?;
        scopeguard::defer!(is_over.store(true, Ordering::Relaxed));
        Ok(work())
    })
}
