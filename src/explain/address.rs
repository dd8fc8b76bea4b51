//! Findings about the chat's address, which people open.

use super::{Condition, NamedFinding};
use crate::domain::content::ClusterStatus;
use crate::input::address::TypedAddress;

/// The host and port of the chat's address, unless a proxy answers there.
pub(crate) fn of_chat(status: &ClusterStatus) -> Option<(String, u16)> {
    let url = status.operation.chat_url.as_ref().filter(|_| !status.operation.has_proxy)?;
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
            format!("Set the machine up with --advertise NAME:{port}, or change the address: roundtable settings set chat-url URL"),
        )
    })
}

/// The chat's address is that of a server of the original chat, and does not lead to this chat.
pub(crate) fn of_original(address: &str) -> NamedFinding {
    Condition::AddressUnserved.trouble(
        format!("The chat's address leads to {address}, where this chat does not answer."),
        "Let that name lead to a server of this chat, or change the address: roundtable settings set chat-url URL",
    )
}
