//! The addresses among the settings.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs};

use super::usage;
use crate::domain::Address;
use crate::domain::input::address::{TypedAddress, each_of};
use crate::domain::input::trim;
use crate::error::StartError;
use crate::network::interfaces::outward_ip;

/// Splits `host:port`; the host may be a name that only others can resolve.
pub fn check_address(flag: &str, address: &str) -> Result<(String, u16), StartError> {
    let split = address.rsplit_once(':').filter(|(host, _)| !host.is_empty());
    match split.and_then(|(host, port)| Some((host.to_string(), port.parse::<u16>().ok()?))) {
        Some((_, 0)) => {
            usage(format!("{flag} {address}: nobody can connect to port 0; give the real port"))
        }
        Some(parts) => Ok(parts),
        None => usage(format!("{flag} {address:?} is not HOST:PORT, such as 127.0.0.1:7001")),
    }
}

/// Removes empty items from a list. A trailing comma or an empty variable creates them.
pub fn listed(items: &[String]) -> Vec<String> {
    items.iter().map(|item| trim(item).to_string()).filter(|item| !item.is_empty()).collect()
}

/// `text` as `host:port`, with `usual_port` if it has none.
pub(super) fn clean_address(
    flag: &str,
    text: &str,
    usual_port: Option<u16>,
) -> Result<String, StartError> {
    let address = TypedAddress::parse(text).and_then(|address| address.with_port(usual_port));
    address.or_else(|problem| usage(format!("{flag} {text:?} {problem}")))
}

/// The addresses of a list as `host:port`, to connect to.
pub(crate) fn listed_addresses(
    flag: &str,
    said: &[String],
    usual_port: u16,
) -> Result<Vec<String>, StartError> {
    let checked = |text| {
        let address = clean_address(flag, text, Some(usual_port))?;
        check_address(flag, &address).map(|_| address)
    };
    each_of(said).map(checked).collect()
}

/// Whether `address`, a `host:port`, is on this machine alone. A name other than `localhost` can be anything.
pub(crate) fn is_loopback(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    ip.map_or(host.eq_ignore_ascii_case("localhost"), |ip| ip.is_loopback())
}

/// Parses the value of `--advertise`.
pub(crate) fn check_advertise(address: &str) -> Result<Address, StartError> {
    let address = &clean_address("--advertise", address, None)?;
    let (host, _) = check_address("--advertise", address)?;
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    if ip.is_ok_and(|ip| ip.is_unspecified()) {
        return usage(format!(
            "--advertise {address} is not an address that others can connect to; give this machine's address in \
             their network"
        ));
    }
    address.parse().or_else(|fault| usage(format!("--advertise: {fault}")))
}

/// The hosts of the addresses that were said. Refuses what cannot be a host in the address bar of a browser.
pub(super) fn listed_web_hosts(said: &[String]) -> Result<Vec<String>, StartError> {
    let host = |text| match TypedAddress::parse(text) {
        Ok(TypedAddress { host, .. }) if host.is_ascii() && !host.contains('%') => Ok(host),
        _ => usage(format!("--web-host {text:?} is not a name such as chat.example.org")),
    };
    each_of(said).map(host).collect()
}

pub(super) fn resolve_listen(flag: &str, address: &str) -> Result<SocketAddr, StartError> {
    let refuse = |reason: String| usage(format!("{flag} {address:?} {reason}"));
    match address.to_socket_addrs().map(|mut addresses| addresses.next()) {
        Ok(Some(found)) => Ok(found),
        Ok(None) => refuse("has no address".into()),
        Err(error) => refuse(format!("is not HOST:PORT, such as 127.0.0.1:7001 ({error})")),
    }
}

/// Parses the value of `--listen-irc`.
pub(crate) fn resolve_listen_irc(address: &str) -> Result<SocketAddr, StartError> {
    resolve_listen("--listen-irc", &clean_address("--listen-irc", address, None)?)
}

/// What to tell others: where we listen, or for a wildcard the address that [`outward_ip`] chooses.
pub(super) fn advertised_ip(listen: IpAddr, advertise_given: bool) -> Result<IpAddr, StartError> {
    if advertise_given || !listen.is_unspecified() {
        return Ok(listen);
    }
    let none = || {
        usage(format!(
            "--listen {listen} means every address of this machine, but it has only loopback; give its address with \
             --advertise HOST:PORT"
        ))
    };
    outward_ip(listen).map_or_else(none, Ok)
}
