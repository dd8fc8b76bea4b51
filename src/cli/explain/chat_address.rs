//! Tries whether the address that people open leads to the chat. [`address::judge`] says what the outcome means.

use std::io::ErrorKind;
use std::net::{SocketAddr, ToSocketAddrs};

use crate::client::explain::NamedFinding;
use crate::client::explain::address::{self, Met};
use crate::client::fetch_status;
use crate::network::health_check::connect;
use crate::network::tls::ClientTls;
use crate::protocol::content::ClusterStatus;

/// The most IP addresses of a name that are tried. Each may take some seconds.
const TRIES_MAX: usize = 8;

/// `servers` have answered at their addresses. There is no finding if the chat has no address.
pub(super) fn try_it(
    servers: &[(&str, &ClusterStatus)],
    tls: Option<&ClientTls>,
) -> Option<NamedFinding> {
    // A server that lags may have an earlier address.
    let applied = |status: &&ClusterStatus| status.storage.as_ref().map(|storage| storage.applied);
    let status = servers.iter().map(|(_, status)| *status).max_by_key(applied)?;
    let (host, port) = address::opened(status)?;
    let address = format!("{host}:{port}");
    if servers.iter().any(|(answered, _)| answered.eq_ignore_ascii_case(&address)) {
        return None;
    }
    let met = match address::why_not_to_try(&host, status) {
        Some(reason) => Met::Untried(reason.into()),
        None => try_name(&address, status, tls),
    };
    address::judge(&address, met, status)
}

/// Tries the IP addresses of `address` in turn, as a browser does, until one leads to the chat of `status`.
fn try_name(address: &str, status: &ClusterStatus, tls: Option<&ClientTls>) -> Met {
    let mut best = Met::Untried("DNS gives no address for the name".into());
    for socket in address.to_socket_addrs().into_iter().flatten().take(TRIES_MAX) {
        best = match (best, try_socket(socket, status, tls)) {
            (_, Met::ThisChat) => return Met::ThisChat,
            (Met::Untried(_), met) => met,
            (best, met) => best.max(met),
        };
    }
    best
}

fn try_socket(socket: SocketAddr, status: &ClusterStatus, tls: Option<&ClientTls>) -> Met {
    let address = socket.to_string();
    if let Err(error) = connect(&address) {
        return match error.kind() {
            ErrorKind::ConnectionRefused => Met::Refused,
            ErrorKind::TimedOut | ErrorKind::HostUnreachable => Met::Silence,
            _ => Met::Untried(error.to_string()),
        };
    }
    // A proxy passes on only HTTP.
    let found = (!status.operation.has_proxy).then(|| fetch_status(&address, "", tls).ok());
    match found.flatten() {
        None => Met::OtherProgram,
        Some(found) if is_of_chat(&found, status) => Met::ThisChat,
        Some(_) => Met::OtherChat,
    }
}

/// Whether `found` is of the cluster of `status`, or of another site of its chat.
fn is_of_chat(found: &ClusterStatus, status: &ClusterStatus) -> bool {
    let sites = found.operation.sites.as_ref().zip(status.operation.sites.as_ref());
    (&found.cluster, found.cluster_id) == (&status.cluster, status.cluster_id)
        || sites.is_some_and(|(found, own)| found.first == own.first && found.name != own.name)
}
