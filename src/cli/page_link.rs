//! Links to the chat page, for invitations.

use crate::client::fetch_status;
use crate::config::is_loopback;
use crate::domain::Token;
use crate::domain::input::address::web_url;
use crate::network::tls::ClientTls;

/// The address of the page of the server at `address`, a `host:port`.
pub(super) fn page_of(address: &str, has_tls: bool) -> String {
    let (scheme, usual_port) = if has_tls { ("https", ":443") } else { ("http", ":80") };
    format!("{scheme}://{}/", address.strip_suffix(usual_port).unwrap_or(address))
}

/// Parses `--page-url`: an address as a browser shows it. Without a scheme it is `https`.
pub(crate) fn page_url(text: &str) -> Result<String, String> {
    web_url(text)
        .map_err(|_| "give the address of the chat page, such as https://example.org/chat/".into())
}

/// The address of the chat, or else the page of the server at `address`. For a loopback address it is the one that the server advertises.
pub(super) fn page_at(address: &str, tls: Option<&ClientTls>) -> String {
    let Ok(status) = fetch_status(address, "", tls) else { return page_of(address, tls.is_some()) };
    let own = status.servers.iter().find(|server| is_loopback(address) && server.id == status.node);
    let own = page_of(own.map_or(address, |own| &own.address), tls.is_some());
    status.operation.chat_url.unwrap_or(own)
}

/// The link with which `name` chooses a password at `page`. Browsers send nothing after `#` to a server or a proxy.
pub(super) fn invitation(page: &str, name: &str, code: &Token) -> String {
    format!("{page}#invitation={name}:{}", code.reveal())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_names_a_port_only_if_it_must() {
        assert_eq!(page_of("chat.example:443", true), "https://chat.example/");
        assert_eq!(page_of("[::1]:443", false), "http://[::1]:443/");
        assert!(is_loopback("[::1]:443") && is_loopback("localhost:1"));
        assert!(!is_loopback("chat.example:443"));
    }

    #[test]
    fn the_page_is_named_as_people_copy_it() {
        for text in ["example.org/chat", " HTTPS://example.org/chat/#lobby"] {
            assert_eq!(page_url(text).unwrap(), "https://example.org/chat/");
        }
        for wrong in ["", "ftp://example.org", "two words"] {
            assert!(page_url(wrong).is_err(), "{wrong}");
        }
    }
}
