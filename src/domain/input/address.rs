//! Addresses as people type or paste them: `host:port`, `host`, or the address bar of a browser.

use std::net::Ipv6Addr;

use super::{keyword, trim};
use crate::domain::email::Email;
use crate::domain::host_name::ascii_host;

/// The port of a server, if none is given.
pub(crate) const SERVER_PORT: u16 = 7001;

/// An address in its parts. The host is not resolved: it may be a name that only others know.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TypedAddress {
    /// A name, an IPv4 address, or an IPv6 address in brackets.
    pub(crate) host: String,
    /// The port that was given, or else that of the scheme.
    pub(crate) port: Option<u16>,
    /// Whether the scheme asks for TLS.
    pub(crate) is_encrypted: bool,
}

const WRONG: &str = "is not HOST:PORT, such as 127.0.0.1:7001 or [::1]:7001";

impl TypedAddress {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let (scheme, rest) = match trim(text).split_once("://") {
            Some((scheme, rest)) => (scheme, rest.split(['/', '?', '#']).next().unwrap_or(rest)),
            None => ("", trim(text).trim_end_matches('/')),
        };
        let (usual_port, is_encrypted) = match keyword(scheme).as_str() {
            "" | "tcp" => (None, false),
            "http" | "ws" => (Some(80), false),
            "https" | "wss" => (Some(443), true),
            _ => return Err(format!("has the scheme {scheme:?}; give HOST:PORT alone")),
        };
        let (host, port) = match rest.rsplit_once(':').filter(|_| !rest.ends_with(']')) {
            Some((host, port)) => (host, Some(port.parse().map_err(|_| WRONG)?)),
            None => (rest, usual_port),
        };
        Ok(Self { host: checked_host(host, port.is_some()).ok_or(WRONG)?, port, is_encrypted })
    }

    /// `host:port`, with `usual` if no port was given.
    pub(crate) fn with_port(&self, usual: Option<u16>) -> Result<String, String> {
        Ok(format!("{}:{}", self.host, self.port.or(usual).ok_or(WRONG)?))
    }
}

fn checked_host(host: &str, has_port: bool) -> Option<String> {
    if host.contains([':', '[', ']']) {
        let ip = host.strip_prefix('[').and_then(|ip| ip.strip_suffix(']')).unwrap_or(host);
        let without_zone = ip.split_once('%').map_or(ip, |(ip, _)| ip);
        return without_zone.parse::<Ipv6Addr>().is_ok().then(|| format!("[{ip}]"));
    }
    let host = ascii_host(host)?;
    let is_name = host.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_'));
    // A number alone is a port without its host.
    let is_missing = host.is_empty() || (!has_port && host.bytes().all(|c| c.is_ascii_digit()));
    (is_name && !is_missing).then_some(host)
}

/// The addresses in `lists`, which commas, semicolons or white space separate.
pub(crate) fn each_of(lists: &[String]) -> impl Iterator<Item = &str> {
    let is_separator = |c: char| matches!(c, ',' | ';') || c.is_whitespace();
    lists.iter().flat_map(move |list| list.split(is_separator)).map(trim).filter(|a| !a.is_empty())
}

/// An address as a browser shows it, with a slash at its end. Without a scheme it is `https`.
pub(crate) fn web_url(text: &str) -> Result<String, String> {
    let url = trim(text).split(['#', '?']).next().unwrap_or_default().trim_end_matches('/');
    let (scheme, rest) = url.split_once("://").unwrap_or(("https", url));
    let scheme = scheme.to_ascii_lowercase();
    if !["http", "https"].contains(&&*scheme)
        || rest.is_empty()
        || rest.contains(char::is_whitespace)
    {
        return Err("give an address such as https://example.org/".into());
    }
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    if authority.contains('@') {
        return Err("give an address without a user or a password before an @".into());
    }
    let after_ipv6 = authority.find(']').unwrap_or(0);
    let port_at = authority[after_ipv6..].find(':').map_or(authority.len(), |at| after_ipv6 + at);
    let (host, port) = authority.split_at(port_at);
    // Browsers read an empty port as the default one.
    let port = if port == ":" { "" } else { port };
    let is_slip = ["http", "https"].contains(&&*host.to_ascii_lowercase()) && !path.is_empty();
    if is_slip || !port.is_empty() && port[1..].parse::<u16>().is_err() {
        return Err(
            "give an address such as https://example.org/ or https://example.org:8443/".into()
        );
    }
    let is_host = |host: &String| match host.strip_prefix('[') {
        Some(address) => address.ends_with(']'),
        None => {
            !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c))
        }
    };
    let host = ascii_host(host)
        .filter(is_host)
        .ok_or("give an address whose host has only letters, digits, dots and hyphens")?;
    Ok(format!("{scheme}://{host}{port}{path}/"))
}

/// `text` as the URI that RFC 8292 asks for.
pub(crate) fn contact(text: &str) -> Result<String, String> {
    let text = trim(text);
    let mail = text.strip_prefix("mailto:").unwrap_or(text).trim_start();
    let is_word =
        |it: &str| (1..=255).contains(&it.len()) && it.bytes().all(|c| c.is_ascii_graphic());
    let is_part = |it: &str| is_word(it) && !it.contains([':', '<', '@']);
    if text.strip_prefix("https://").is_some_and(is_word) {
        Ok(text.into())
    } else if mail.split_once('@').is_some_and(|(name, host)| is_part(name) && is_part(host)) {
        Ok(format!("mailto:{mail}"))
    } else if let Ok(pasted) = Email::parse(text) {
        Ok(format!("mailto:{}", pasted.as_str()))
    } else {
        Err("is no address such as ops@example.org or https://example.org".into())
    }
}

/// The address of a meeting service, so that the name of a meeting can be appended. An empty one stays empty.
pub(crate) fn meeting_url(text: &str) -> Result<String, String> {
    let text = trim(text);
    if text.is_empty() {
        return Ok(String::new());
    }
    let (scheme, rest) = text.split_once("://").unwrap_or(("https", text));
    let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
    let is_of = |text: &str, signs: &str| {
        text.chars().all(|it| it.is_ascii_alphanumeric() || signs.contains(it))
    };
    let (name, port) = host.split_at(host.find(':').unwrap_or(host.len()));
    let name = ascii_host(name).unwrap_or_default().to_ascii_lowercase();
    let is_host = !name.is_empty()
        && is_of(&name, "-.")
        && port.strip_prefix(':').is_none_or(|number| number.parse::<u16>().is_ok());
    if !scheme.eq_ignore_ascii_case("https")
        || !is_host
        || !is_of(path, "-._/?#=&%")
        || text.len() > 200
    {
        return Err(
            "needs an address such as https://meet.example.org, of at most 200 characters".into()
        );
    }
    if path.contains(['?', '#']) && !path.ends_with(['?', '#', '=', '/', '-', '_']) {
        return Err("gets the name of a meeting appended, so it cannot have a query or a fragment; leave out the part from ? or # on, or end it with =".into());
    }
    let end = if path.ends_with(|it: char| it.is_ascii_alphanumeric()) { "/" } else { "" };
    Ok(format!("https://{name}{port}/{path}{end}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_meeting_can_follow_its_service() {
        for (typed, url) in [
            (" Meet.Example.org ", "https://meet.example.org/"),
            ("HTTPS://m.test:8443/team", "https://m.test:8443/team/"),
            ("https://m.test/join?room=", "https://m.test/join?room="),
            ("m.test/acme-", "https://m.test/acme-"),
            ("", ""),
        ] {
            assert_eq!(meeting_url(typed).unwrap(), url);
        }
        for typed in
            ["http://m.test", "javascript:x", "https://a@m.test", "https://m.test/a b", "https://"]
        {
            assert!(meeting_url(typed).is_err(), "{typed}");
        }
    }

    fn address(text: &str) -> Result<String, String> {
        TypedAddress::parse(text)?.with_port(Some(SERVER_PORT))
    }

    #[test]
    fn the_usual_spellings_give_host_and_port() {
        for (text, clean) in [
            (" chat.example:7002\r", "chat.example:7002"),
            ("chat.example", "chat.example:7001"),
            ("chat.example:7002/", "chat.example:7002"),
            ("HTTPS://chat.example:7002/#lobby", "chat.example:7002"),
            ("https://chat.example/", "chat.example:443"),
            ("http://10.0.0.1", "10.0.0.1:80"),
            ("[::1]", "[::1]:7001"),
            ("::1:7002", "[::1]:7002"),
            ("https://[fe80::1%2]:7002", "[fe80::1%2]:7002"),
        ] {
            assert_eq!(address(text).as_deref(), Ok(clean));
        }
    }

    #[test]
    fn what_is_no_address_is_refused() {
        for text in ["", "7001", ":7001", "a:", "a:70000", "a:b", "::1", "[::", "a b:1", "me@a:1"] {
            assert_eq!(address(text), Err(WRONG.into()), "{text:?}");
        }
        assert!(address("ftp://a:1").unwrap_err().contains("the scheme \"ftp\""));
    }

    #[test]
    fn a_url_is_understood_whole_or_refused() {
        assert_eq!(
            web_url("https://müller.example:8443/chat").unwrap(),
            "https://xn--mller-kva.example:8443/chat/"
        );
        assert_eq!(TypedAddress::parse("müller.example:1").unwrap().host, "xn--mller-kva.example");
        assert_eq!(contact("Ops <ops@example.org>").unwrap(), "mailto:ops@example.org");
        for slip in [
            "https//a.example",
            "https:/a.example",
            "https://https://a.example",
            "https://a.example,",
            "a.example:80x",
        ] {
            assert!(web_url(slip).is_err(), "{slip}");
        }
        assert_eq!(web_url("https://a.example:").unwrap(), "https://a.example/");
        assert_eq!(web_url("http://[::1]:7001").unwrap(), "http://[::1]:7001/");
        assert!(!web_url("https://key:secret@s3.example.org").unwrap_err().contains("secret"));
        assert_eq!(
            meeting_url("meet.example.org/?room=").unwrap(),
            "https://meet.example.org/?room="
        );
        for pasted in
            ["https://meet.example.org/?lang=de", "https://meet.example.org/#config.muted=true"]
        {
            assert!(meeting_url(pasted).unwrap_err().contains("appended"), "{pasted}");
        }
    }
}
