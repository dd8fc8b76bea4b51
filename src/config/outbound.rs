//! The settings for requests to object stores, identity providers, push services and Slack.

use std::net::Ipv6Addr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;

use super::usage;
use crate::domain::input::trim;
use crate::domain::outbound::{HttpProxy, Outbound};
use crate::error::StartError;
use crate::system::text::read_text;

const HEADING: &str = "Outgoing requests";

// A doc comment would become the description of each command.
#[derive(Args, Clone, Debug, Default)]
#[expect(clippy::struct_field_names, reason = "they are the names of the flags")]
pub(crate) struct OutboundSettings {
    /// Proxy for object stores, certificate authorities, identity providers, push services and Slack, such as `http://proxy.example.org:3128`
    #[arg(long, value_name = "URL", help_heading = HEADING)]
    http_proxy: Option<String>,
    /// File with the user and the password for that proxy, on a line each
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    http_proxy_credentials: Option<PathBuf>,
    /// Hosts and domains that are reached without that proxy
    #[arg(long, value_name = "HOST,…", value_delimiter = ',', help_heading = HEADING)]
    http_proxy_except: Vec<String>,
    /// Idle time after which an outgoing request counts as stalled [default: 10000]
    #[arg(long, value_name = "MS", value_parser = clap::value_parser!(u64).range(10..=600_000), help_heading = HEADING)]
    http_timeout_ms: Option<u64>,
}

impl OutboundSettings {
    /// Checks them, and reads the credentials.
    pub(crate) fn read(&self) -> Result<Outbound, StartError> {
        let timeout =
            self.http_timeout_ms.map_or(Outbound::default().timeout, Duration::from_millis);
        let url = self.http_proxy.as_deref().map(trim).filter(|it| !it.is_empty());
        Ok(Outbound { proxy: url.map(|url| self.proxy(url)).transpose()?, timeout })
    }

    fn proxy(&self, url: &str) -> Result<HttpProxy, StartError> {
        // No error quotes the address, which may have a password.
        let Some((has_tls, host, port)) = parts_of(&url.to_ascii_lowercase()) else {
            return usage(
                "--http-proxy is http://HOST:PORT or https://HOST:PORT; a password belongs in --http-proxy-credentials".into(),
            );
        };
        let except = self.http_proxy_except.iter().map(|it| trim(it)).filter(|it| !it.is_empty());
        let except = except.map(|given| {
            host_of(given.trim_start_matches(['*', '.'])).ok_or_else(|| {
                StartError::Usage(format!(
                    "--http-proxy-except {given:?}: give a host or a domain, without a port or a mask"
                ))
            })
        });
        let login = self.http_proxy_credentials.as_deref().map(login_in).transpose()?;
        Ok(HttpProxy { has_tls, host, port, login, except: except.collect::<Result<_, _>>()? })
    }
}

/// Whether `url` asks for TLS, its host, and its port.
fn parts_of(url: &str) -> Option<(bool, String, u16)> {
    let (scheme, rest) = url.split_once("://").unwrap_or(("http", url));
    let (host, port) = rest.trim_end_matches('/').rsplit_once(':')?;
    let parts = (scheme == "https", host_of(host)?, port.parse().ok()?);
    ["http", "https"].contains(&scheme).then_some(parts)
}

/// `text` as the host of a URL.
fn host_of(text: &str) -> Option<String> {
    if let Ok(ip) = text.trim_matches(['[', ']']).parse::<Ipv6Addr>() {
        return Some(format!("[{ip}]"));
    }
    let is_plain = text.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_.".contains(&c));
    (is_plain && (1..=253).contains(&text.len())).then(|| text.into())
}

fn login_in(file: &Path) -> Result<(String, String), StartError> {
    let refuse = |problem: &str| {
        StartError::Usage(format!("--http-proxy-credentials {}: {problem}", file.display()))
    };
    let text = read_text(file, 4096).map_err(|error| refuse(&error.to_string()))?;
    crate::domain::input::secret_file::login(&text).map_err(|problem| refuse(&problem))
}

#[cfg(test)]
mod tests {
    use super::parts_of;

    #[test]
    fn a_proxy_has_a_host_and_a_port_and_nothing_else() {
        assert_eq!(parts_of("proxy:3128"), Some((false, "proxy".into(), 3128)));
        assert_eq!(parts_of("https://[::1]:443/"), Some((true, "[::1]".into(), 443)));
        for wrong in ["proxy", ":1", "socks5://a:1", "http://a:b@c:1", "a:1/b", "a:65536", "é:1"] {
            assert_eq!(parts_of(wrong), None, "{wrong}");
        }
    }
}
