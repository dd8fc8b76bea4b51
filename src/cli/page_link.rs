//! Links to the chat page, for invitations.

use crate::domain::Token;

/// The address of the page of the server at `address`, a `host:port`.
pub(super) fn page_of(address: &str, has_tls: bool) -> String {
    let (scheme, usual_port) = if has_tls { ("https", ":443") } else { ("http", ":80") };
    format!("{scheme}://{}/", address.strip_suffix(usual_port).unwrap_or(address))
}

/// Parses `--page-url`: an address as a browser shows it. Without a scheme it is `https`.
pub(crate) fn page_url(text: &str) -> Result<String, String> {
    let url = text.trim().split(['#', '?']).next().unwrap_or_default().trim_end_matches('/');
    let (scheme, rest) = url.split_once("://").unwrap_or(("https", url));
    let scheme = scheme.to_ascii_lowercase();
    if !["http", "https"].contains(&&*scheme)
        || rest.is_empty()
        || rest.contains(char::is_whitespace)
    {
        return Err("give the address of the chat page, such as https://example.org/chat/".into());
    }
    Ok(format!("{scheme}://{rest}/"))
}

/// The link with which `name` chooses a password at `page`. Browsers send nothing after `#` to a server or a proxy.
pub(super) fn invitation(page: &str, name: &str, code: &Token) -> String {
    format!("{page}#invitation={name}:{}", code.reveal())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::is_loopback;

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
