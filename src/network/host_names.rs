//! The order in which this process dials the IP addresses of a host name.
//!
//! A chat's name leads to all its servers. A caller keeps using the name, which TLS and links need. It stays with one server until that
//! fails, or until the caller [passes it over](pass_over).

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{SocketAddr, ToSocketAddrs as _};

use parking_lot::Mutex;

use super::connection_manager::split_address;

/// By host name and port. Only names with several addresses have an entry.
static ROTATIONS: Mutex<BTreeMap<(String, u16), Rotation>> = Mutex::new(BTreeMap::new());

#[derive(Default)]
struct Rotation {
    /// The address in use comes first.
    order: Vec<SocketAddr>,
    /// The addresses whose last dial has failed.
    unreachable: BTreeSet<SocketAddr>,
}

/// The present addresses of `host`, in the order in which to dial them.
pub(super) fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    let mut found: Vec<_> = (host, port).to_socket_addrs()?.collect();
    let mut rotations = ROTATIONS.lock();
    let Rotation { order, mut unreachable } =
        rotations.remove(&(host.into(), port)).unwrap_or_default();
    if found.len() > 1 {
        let rank = |address: &SocketAddr| order.iter().position(|known| known == address);
        found.sort_by_key(|address| rank(address).unwrap_or(usize::MAX));
        unreachable.retain(|address| found.contains(address));
        rotations.insert((host.into(), port), Rotation { order: found.clone(), unreachable });
    }
    Ok(found)
}

/// Records the result of dialling `host` at `address`.
pub(super) fn record_dial(host: &str, address: SocketAddr, is_connected: bool) {
    let mut rotations = ROTATIONS.lock();
    let Some(rotation) = rotations.get_mut(&(host.into(), address.port())) else { return };
    if is_connected {
        rotation.unreachable.remove(&address);
    } else {
        rotation.unreachable.insert(address);
        rotation.order.sort_by_key(|known| *known == address);
    }
}

/// Makes the address in use the last choice for `name`, a `host:port`, and adds it to `tried`. Returns whether another is worth a try.
pub(crate) fn pass_over(name: &str, tried: &mut Vec<SocketAddr>) -> bool {
    let Ok((host, port)) = split_address(name) else { return false };
    let mut rotations = ROTATIONS.lock();
    let Some(Rotation { order, unreachable }) = rotations.get_mut(&(host.into(), port)) else {
        return false;
    };
    tried.push(order[0]);
    order.rotate_left(1);
    tried.len() < order.len()
        && order.iter().any(|address| !tried.contains(address) && !unreachable.contains(address))
}
