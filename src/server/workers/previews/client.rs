//! Sends one GET to a site that a member has named. It has no cookie, no credentials and no `Referer`.
//!
//! Like a push to an endpoint that a member has chosen, it never goes through `--http-proxy`: see [`addresses`].

use std::io::Read;
use std::net::IpAddr;
use std::time::Duration;

use ureq::Agent;
use ureq::unversioned::transport::DefaultConnector;
use url::Url;

use super::visit::{Answer, Wanted};
use crate::domain::outbound::Outbound;
use crate::network::http_client::{self, header};
use crate::server::workers::addresses;

/// If this variable is 1, the server fetches from any port of 127.0.0.1, and from nowhere else. For tests.
const LOOPBACK_VARIABLE: &str = "ROUNDTABLE_PREVIEWS_FROM_LOOPBACK";

/// A client that reaches only the ports of the web, at public addresses.
#[derive(Clone)]
pub(super) struct PageClient {
    agent: Agent,
    is_for_tests: bool,
}

impl PageClient {
    pub(super) fn new() -> Self {
        let is_for_tests = std::env::var_os(LOOPBACK_VARIABLE).is_some_and(|value| value == "1");
        let rule: fn(IpAddr) -> bool = if is_for_tests {
            |ip| ip == IpAddr::from([127, 0, 0, 1])
        } else {
            addresses::is_public
        };
        let config = http_client::config(&Outbound::default())
            .max_idle_connections(0)
            .user_agent("roundtable (link preview bot)");
        let agent =
            Agent::with_parts(config.build(), DefaultConnector::new(), addresses::Allowed(rule));
        Self { agent, is_for_tests }
    }

    /// `None` if `url` is not allowed, or gives no usable answer within `time`.
    pub(super) fn get(&self, url: &Url, wanted: Wanted, time: Duration) -> Option<Answer> {
        let is_allowed = if self.is_for_tests { needs_no_dns(url) } else { has_port_of_web(url) };
        if !is_allowed {
            return None;
        }
        let request = self.agent.get(url.as_str()).header("Accept", wanted.media_types());
        let answer = request.config().timeout_global(Some(time)).build().call();
        // The error may quote the link, which is a part of a draft.
        let mut answer =
            answer.inspect_err(|_| log::debug!("the site of a link gives no answer")).ok()?;
        if answer.status().is_redirection() {
            let location = answer.headers().get("location")?.as_bytes();
            return Some(Answer::Redirect(String::from_utf8_lossy(location).into()));
        }
        let (content_type, mut body) = (header(&answer, "content-type").to_string(), Vec::new());
        if answer.status() != 200 || !wanted.may_be(&content_type) {
            return None;
        }
        answer
            .body_mut()
            .as_reader()
            .take(wanted.bytes_max() as u64)
            .read_to_end(&mut body)
            .ok()?;
        Some(Answer::Body { content_type, body })
    }
}

/// Other ports of a public address may be open only to this server.
fn has_port_of_web(url: &Url) -> bool {
    matches!(url.port_or_known_default(), Some(80 | 443))
}

/// In a test, even the question to a name server must not leave the machine.
fn needs_no_dns(url: &Url) -> bool {
    matches!(url.domain(), None | Some("localhost"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_asks_no_name_server() {
        let urls = ["http://127.0.0.1:8000", "http://localhost:8000", "https://a.example"];
        assert_eq!(urls.map(|url| needs_no_dns(&url.parse().unwrap())), [true, true, false]);
    }

    #[test]
    fn only_the_ports_of_the_web_are_allowed() {
        let urls = [
            "http://a.example",
            "https://a.example",
            "https://a.example:443",
            "http://a.example:25",
        ];
        assert_eq!(
            urls.map(|url| has_port_of_web(&url.parse().unwrap())),
            [true, true, true, false]
        );
    }
}
