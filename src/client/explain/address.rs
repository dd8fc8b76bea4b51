//! Findings about the chat's address, which people open.

use std::net::IpAddr;

use url::Url;

use super::{Condition, NamedFinding};
use crate::domain::input::address::TypedAddress;
use crate::protocol::content::ClusterStatus;

/// The domains of RFC 2606, which the public DNS never leads to a chat.
const RESERVED: [&str; 6] =
    ["test", "example", "invalid", "example.com", "example.net", "example.org"];

/// What a try of the chat's address has met. Of a name with several IP addresses, the greatest counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Met {
    /// This computer could not try, for this reason.
    Untried(String),
    /// The machine has refused the connection.
    Refused,
    /// No reply came, as behind a firewall.
    Silence,
    /// A program accepts connections, but gives no status.
    OtherProgram,
    OtherChat,
    ThisChat,
}

/// The host and port of the chat's address, unless a proxy answers there.
pub(crate) fn of_chat(status: &ClusterStatus) -> Option<(String, u16)> {
    opened(status).filter(|_| !status.operation.has_proxy)
}

/// The host and port that people open.
pub(crate) fn opened(status: &ClusterStatus) -> Option<(String, u16)> {
    let url = status.operation.chat_url.as_ref()?;
    let TypedAddress { host, port, .. } = TypedAddress::parse(url).ok()?;
    Some((host, port.unwrap_or(if url.starts_with("https:") { 443 } else { 80 })))
}

/// A chat that orders its certificates answers at its own name, so a server must have that name's port.
pub(crate) fn wrong_port(status: &ClusterStatus) -> Option<NamedFinding> {
    let (domain, (host, port)) = (&status.operation.acme.as_ref()?.domain, of_chat(status)?);
    let ending = format!(":{port}");
    let is_served = status.servers.iter().any(|server| server.address.ends_with(&ending));
    (host.eq_ignore_ascii_case(domain) && !is_served).then(|| {
        Condition::AddressPortUnserved.trouble(
            format!("The chat's address {host} has the port {port}, but no server has that port."),
            format!("Give a machine that port: roundtable init --move --advertise NAME:{port}. Or change the address: roundtable settings set chat-url URL"),
        )
    })
}

/// The chat's `address` is known not to lead to this chat.
pub(crate) fn unserved(address: &str, status: &ClusterStatus) -> NamedFinding {
    Condition::AddressUnserved.trouble(
        format!("The chat's address leads to {address}, where this chat does not answer."),
        remedy_for_unserved(status),
    )
}

/// Proposes the address of the server of `status`. Only the operator knows the address of a proxy.
pub(crate) fn remedy_for_unserved(status: &ClusterStatus) -> String {
    let own = status.servers.iter().find(|server| server.id == status.node);
    let present = status.operation.chat_url.as_ref().and_then(|url| Url::parse(url).ok());
    let url = match own.zip(present).filter(|_| !status.operation.has_proxy) {
        Some((own, present)) => format!("{}://{}/", present.scheme(), own.address),
        None => "URL".into(),
    };
    format!(
        "Let a server of this chat answer there, or change the address: roundtable settings set chat-url {url}"
    )
}

/// Why a try of `host` from this computer would prove nothing about the chat of `status`.
pub(crate) fn why_not_to_try(host: &str, status: &ClusterStatus) -> Option<&'static str> {
    let name = format!(".{}", host.trim_end_matches('.').to_ascii_lowercase());
    if RESERVED.iter().any(|domain| name.ends_with(&format!(".{domain}"))) {
        return Some("the name is reserved for examples and tests");
    }
    // As with a tunnel, or with the published port of a container.
    let mut hosts = status.servers.iter().filter_map(|server| server.address.rsplit_once(':'));
    (is_loopback(host) && !hosts.all(|(host, _)| is_loopback(host)))
        .then_some("it means another machine on each computer")
}

fn is_loopback(host: &str) -> bool {
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    ip.map_or(host.eq_ignore_ascii_case("localhost"), |ip| ip.is_loopback())
}

/// The finding after a try of the chat's `address` has `met` something. Only a definite answer makes the check fail.
pub(crate) fn judge(address: &str, met: Met, status: &ClusterStatus) -> Option<NamedFinding> {
    let reason = match met {
        Met::ThisChat => return None,
        Met::OtherProgram if status.operation.has_proxy => return None,
        Met::Refused | Met::OtherChat => return Some(unserved(address, status)),
        Met::Untried(reason) => reason,
        Met::Silence => "no reply comes".into(),
        Met::OtherProgram => "a program answers there, but not as a server of this chat".into(),
    };
    Some(Condition::AddressUnchecked.note(
        format!("This computer cannot tell whether the chat opens at {address}: {reason}."),
        "Open it in a browser. If the address is wrong: roundtable settings set chat-url URL",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::{Liveness, ServerStatus};

    #[test]
    fn reserved_names_and_the_loopback_of_another_computer_are_not_tried() {
        for (host, server, is_tried) in [
            ("chat.example.org", "10.0.0.1:443", false),
            ("Example.COM.", "10.0.0.1:443", false),
            ("chat.test", "10.0.0.1:443", false),
            ("a.example", "10.0.0.1:443", false),
            ("a.invalid", "10.0.0.1:443", false),
            ("chat.latest", "10.0.0.1:443", true),
            ("my-example.org", "10.0.0.1:443", true),
            ("localhost", "127.0.0.2:7001", true),
            ("localhost", "n1:7001", false),
            ("[::1]", "10.0.0.1:443", false),
        ] {
            let servers = vec![ServerStatus {
                id: "n1".into(),
                address: server.into(),
                state: Liveness::Alive,
                last_heartbeat_ms: None,
                healthy: None,
            }];
            let status = ClusterStatus { servers, ..ClusterStatus::default() };
            assert_eq!(why_not_to_try(host, &status).is_none(), is_tried, "{host} {server}");
        }
    }

    #[test]
    fn only_a_definite_answer_needs_action() {
        for (met, has_proxy, needs_action) in [
            (Met::ThisChat, false, None),
            (Met::OtherProgram, true, None),
            (Met::OtherProgram, false, Some(false)),
            (Met::Silence, false, Some(false)),
            (Met::Untried("the name is unknown".into()), false, Some(false)),
            (Met::Refused.max(Met::Silence), false, Some(false)),
            (Met::Refused, true, Some(true)),
            (Met::OtherChat, false, Some(true)),
        ] {
            let mut status = ClusterStatus::default();
            status.operation.has_proxy = has_proxy;
            let finding = judge("h:443", met.clone(), &status);
            assert_eq!(finding.map(|finding| finding.needs_action()), needs_action, "{met:?}");
        }
    }
}
