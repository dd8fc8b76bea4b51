//! Checks that a request names this server, and that it comes from a page of this cluster.
//!
//! A website can make a browser send requests to any address, also to 127.0.0.1. Two headers, which the website cannot change, reveal this:
//!
//! * Host: the name under which the browser reached the server. `evil.example` can resolve to 127.0.0.1, and its pages then have the same
//!   origin as this server (DNS rebinding). So only known names are accepted. An IP address is safe: no website can take it over.
//! * Origin: the server whose page sent the request. It must be this one, or another one of the cluster: a page connects there when its own server
//!   dies.

use std::net::IpAddr;

use crate::domain::visible::visible;
use crate::protocol::content::ServerStatus;

/// The names of a server and of its cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KnownHosts<'a> {
    /// The operator's names for the servers, with or without a port.
    pub(crate) names: &'a [String],
    /// Where the servers of the cluster can be reached.
    pub(crate) servers: &'a [ServerStatus],
    /// Whether the servers take clients of other machines only with TLS.
    pub(crate) needs_tls: bool,
}

impl KnownHosts<'_> {
    /// Refuses a request that names another server, or that comes from another server's page. The error names the remedy.
    pub(crate) fn check(&self, host: Option<&str>, origin: Option<&str>) -> Result<(), String> {
        if let Some(host) = host
            && !self.is_own(host)
        {
            let (shown, name) = (visible(host), visible(split(host).0));
            return Err(format!(
                "This server is not known as {shown}. If that is its name, start it with --web-host {name}"
            ));
        }
        let Some(origin) = origin else { return Ok(()) };
        let Some((scheme, authority)) = origin.split_once("://") else {
            return Err("A page without an address may not use this server. Open the chat at http://ADDRESS/".into());
        };
        if Some(authority) == host || self.is_of_cluster(scheme, authority) {
            return Ok(());
        }
        let (shown, name) = (visible(origin), visible(split(authority).0));
        Err(format!(
            "The page of {shown} may not use this server. If the chat has left that address, people must open a new one. \
             If a proxy is in front of the server, the proxy must pass on the header Host. \
             If {name} is a name of these servers, start all with --web-host {name}"
        ))
    }

    /// Names and addresses of the servers. One without a port matches all ports.
    fn known(&self) -> impl Iterator<Item = &str> {
        let addresses = self.servers.iter().map(|server| &*server.address);
        self.names.iter().map(String::as_str).chain(addresses)
    }

    /// Whether `host`, with or without a port, can only be this server.
    fn is_own(&self, host: &str) -> bool {
        let (name, _) = split(host);
        ip(name).is_some()
            || name.eq_ignore_ascii_case("localhost")
            || self.known().any(|known| split(known).0.eq_ignore_ascii_case(name))
    }

    /// Whether a page from `authority` belongs to this cluster.
    fn is_of_cluster(&self, scheme: &str, authority: &str) -> bool {
        let (name, port) = match split(authority) {
            (name, "") => (name, if scheme == "https" { "443" } else { "80" }),
            parts => parts,
        };
        self.known().map(split).any(|(known, known_port)| {
            let is_same =
                known.eq_ignore_ascii_case(name) || (is_loopback(known) && is_loopback(name));
            is_same && (known_port.is_empty() || known_port == port)
        })
    }

    /// Where a page may open a WebSocket, for its `Content-Security-Policy`. The policy is fixed when the page loads, and has no way to
    /// write an IPv6 address. So it cannot list the servers.
    pub(super) fn web_sockets(&self) -> String {
        if !self.needs_tls {
            return " ws: wss:".into();
        }
        // Elsewhere only an impostor would answer without TLS, and the page would send it the password.
        let local = self.known().map(split).filter(|(name, _)| is_loopback(name));
        local.fold(" wss:".into(), |sources, (name, _)| format!("{sources} ws://{name}:*"))
    }
}

/// The host and the port of `authority`. The port is empty if there is none. `[::1]:7001` has the host `[::1]`.
pub(super) fn split(authority: &str) -> (&str, &str) {
    match authority.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|c| c.is_ascii_digit()) => (host, port),
        _ => (authority, ""),
    }
}

/// The host of `url`.
pub(super) fn name_in(url: &str) -> &str {
    split(url.split('/').nth(2).unwrap_or_default()).0
}

fn ip(host: &str) -> Option<IpAddr> {
    host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host).parse().ok()
}

pub(super) fn is_loopback(host: &str) -> bool {
    ip(host).map_or(host.eq_ignore_ascii_case("localhost"), |ip| ip.is_loopback())
}
