//! Sends one GET to a site that a member has named. It has no cookie, no credentials and no `Referer`.
//!
//! Like a push to an endpoint that a member has chosen, it never goes through `--http-proxy`: see [`addresses`].

use std::io::Read;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use ureq::Agent;
use ureq::unversioned::transport::DefaultConnector;
use url::Url;

use super::codings;
use super::visit::{Answer, Wanted};
use crate::domain::excluded::Excluded;
use crate::domain::outbound::Outbound;
use crate::network::http_client::{self, header};
use crate::server::workers::addresses;

/// If this variable is 1, the server fetches from any port of 127.0.0.1, and from nowhere else. For tests.
const LOOPBACK_VARIABLE: &str = "ROUNDTABLE_PREVIEWS_FROM_LOOPBACK";

/// A client that reaches only the ports of the web, at public addresses that the operator has not excluded.
#[derive(Clone)]
pub(super) struct PageClient {
    agent: Agent,
    pub(super) excluded: Excluded,
    is_for_tests: bool,
}

impl PageClient {
    pub(super) fn new(excluded: Excluded) -> Self {
        let is_for_tests = std::env::var_os(LOOPBACK_VARIABLE).is_some_and(|value| value == "1");
        let networks = excluded.clone();
        let rule = move |address| may_connect(address, &networks, is_for_tests);
        let config = http_client::config(&Outbound::default())
            .max_idle_connections(0)
            .user_agent("roundtable (link preview bot)");
        let agent =
            Agent::with_parts(config.build(), DefaultConnector::new(), addresses::Allowed(rule));
        Self { agent, excluded, is_for_tests }
    }

    /// `None` if `url` is not allowed, or gives no usable answer within `time`.
    pub(super) fn get(&self, url: &Url, wanted: Wanted, time: Duration) -> Option<Answer> {
        let is_allowed = if self.is_for_tests { needs_no_dns(url) } else { has_port_of_web(url) };
        if !is_allowed || self.excluded.has_host(url.host_str()?) {
            return None;
        }
        let request = self.agent.get(url.as_str()).header("Accept", wanted.media_types());
        let request = request.header("Accept-Encoding", codings::ACCEPTED);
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
        let bytes_max = wanted.for_type(&content_type).bytes_max();
        let read = answer.body_mut().as_reader().take(bytes_max as u64).read_to_end(&mut body);
        let coding = header(&answer, "content-encoding");
        let (body, is_whole) = codings::decoded(coding, body, bytes_max)?;
        // The beginning of a page is enough.
        if wanted.for_type(&content_type) == Wanted::Picture && !(is_whole && read.is_ok()) {
            return None;
        }
        Some(Answer::Body { content_type, body })
    }
}

fn may_connect(address: IpAddr, excluded: &Excluded, is_for_tests: bool) -> bool {
    let is_open =
        if is_for_tests { address == Ipv4Addr::LOCALHOST } else { addresses::is_public(address) };
    is_open
        && !excluded.has_address(address)
        && !excluded.has_address(addresses::untranslated(address))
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
    fn an_excluded_address_is_refused_in_each_of_its_forms() {
        let excluded = "1.2.3.0/24,2a00:1::/32".parse().unwrap();
        let allows = |text: &str| may_connect(text.parse().unwrap(), &excluded, false);
        for refused in ["1.2.3.4", "::ffff:1.2.3.4", "64:ff9b::102:304", "2a00:1::1", "10.0.0.1"] {
            assert!(!allows(refused), "{refused}");
        }
        assert!(allows("1.2.4.4") && allows("2a00:2::1"));
    }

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
