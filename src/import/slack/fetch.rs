//! Downloads the files that an export of Slack links to.
//!
//! An address in an export has a token of its own. One of the operator is sent as a header, and only to [`WITH_TOKEN`]. Without a valid
//! token Slack redirects to its login page, or answers with it. No error shows an address, because of its token.

use std::io::{self, Read};
use std::time::Duration;

use serde_json::Value;
use ureq::http::Response;
use ureq::{Agent, Body};

use crate::domain::outbound::Outbound;
use crate::import::json::{first, text};
use crate::import::records::{Attachment, ImportError, Opened};
use crate::network::http_client::{self, Download, Failure, Repeats, header, range_from, time_for};

/// How the addresses of files begin. The final slash keeps other hosts out.
const WITH_TOKEN: [&str; 2] = ["https://files.slack.com/", "https://files.slack-gov.com/"];
/// Where these may redirect to.
const WITHOUT_TOKEN: [&str; 3] = [
    "https://files-origin.slack.com/",
    "https://files-edge.slack.com/",
    "https://slack-files.com/",
];
const WHO: &str = "Slack";
/// The most requests of one attempt, with its redirects.
const REQUESTS_MAX: u32 = 8;
/// How long after its first failure a download is repeated. Slack may ask for long pauses.
const PATIENCE: Duration = Duration::from_secs(900);
/// The same for a sample.
const SAMPLE_PATIENCE: Duration = Duration::from_secs(1);
/// The first files are samples, and later ones ever more rarely. With fewer, a failure of all does not count as an outage.
const SAMPLES_LEAST: usize = 5;

/// See the module.
pub(crate) struct Fetcher {
    agent: Agent,
    timeout: Duration,
    token: Option<String>,
    /// For tests: how the addresses of a mock begin. No other host is asked then.
    mock: Option<String>,
    /// Addresses that tell a bad file from a wrong token or an outage.
    samples: Vec<String>,
    /// The number of files so far.
    count: usize,
}

/// The bytes of a file whose download has failed.
struct Failed(Failure);

impl Read for Failed {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(self.0.clone().into())
    }
}

impl Fetcher {
    pub(crate) fn new(token: Option<String>, outbound: &Outbound, mock_port: Option<u16>) -> Self {
        let agent = http_client::config(outbound).build().into();
        let mock = mock_port.map(|port| format!("http://127.0.0.1:{port}/"));
        Self { agent, timeout: outbound.timeout, token, mock, samples: Vec::new(), count: 0 }
    }

    /// How `address` begins, if it may be asked.
    fn origin_of(&self, address: &str) -> Option<&str> {
        let real = WITH_TOKEN.into_iter().chain(WITHOUT_TOKEN).find(|it| address.starts_with(it));
        self.mock.as_deref().or(real).filter(|it| address.starts_with(it))
    }

    /// The address of `file`, if Slack keeps its bytes. A canvas or a file of another service has none.
    pub(super) fn address_of(&mut self, file: &Value) -> Option<String> {
        let address = first([&file["url_private_download"], &file["url_private"]]);
        self.origin_of(address)
            .filter(|_| ["", "hosted", "snippet"].contains(&text(&file["mode"])))?;
        let address = percent_encoding::utf8_percent_encode(address, percent_encoding::CONTROLS)
            .to_string()
            .replace(' ', "%20");
        self.count += 1;
        if self.count <= SAMPLES_LEAST || self.count.is_power_of_two() {
            self.samples.push(address.clone());
        }
        Some(address)
    }

    /// An error means that no other file can be downloaded either.
    pub(super) fn fetch(&self, file: &Attachment) -> Opened<'_> {
        let (address, size) = (file.entry.clone(), file.size);
        let ask = move |offset| self.get(&address, Some(size), offset);
        let failure = match Download::begin(WHO, Repeats::new(self.timeout, PATIENCE), ask) {
            Ok(bytes) => return Ok(Some(Box::new(bytes))),
            Err(Failure { status: Some(404 | 410), .. }) => return Ok(None),
            Err(failure) => failure,
        };
        let is_open = |other: &String| {
            Repeats::new(self.timeout, SAMPLE_PATIENCE).run(|| self.get(other, None, 0)).is_ok()
        };
        let is_refused = matches!(failure.status, Some(401 | 403));
        if !is_refused && self.count < SAMPLES_LEAST || self.samples.iter().any(is_open) {
            return Ok(Some(Box::new(Failed(failure))));
        }
        let problem = if is_refused {
            "Slack asks for a login. Make a new export, or set SLACK_TOKEN to a token with the scope files:read"
        } else {
            &failure.reason
        };
        Err(ImportError(format!("cannot download {:?} or another file: {problem}", file.name)))
    }

    /// Asks once for the bytes from `offset` on of the file at `address`, which should have this `size`.
    fn get(
        &self,
        address: &str,
        size: Option<u64>,
        offset: u64,
    ) -> Result<Response<Body>, Failure> {
        let refused = |reason| Failure { status: Some(403), ..Failure::permanent(reason) };
        let (mut address, limit) = (address.to_string(), time_for(size.unwrap_or(0), self.timeout));
        for _ in 0..REQUESTS_MAX {
            let origin = self
                .origin_of(&address)
                .ok_or_else(|| refused("Slack redirects to an unknown host"))?;
            let mut request = self.agent.get(&address).config().timeout_global(Some(limit)).build();
            if let Some(token) = self.token.as_ref().filter(|_| !WITHOUT_TOKEN.contains(&origin)) {
                request = request.header("Authorization", format!("Bearer {token}"));
            }
            if let Some(range) = range_from(offset) {
                request = request.header("Range", range);
            }
            let answer = request
                .call()
                .map_err(|error| Failure::unreached(WHO, (&self.agent, &address), error))?;
            let is_page = header(&answer, "content-type").starts_with("text/html")
                && !header(&answer, "content-disposition").starts_with("attachment")
                && size.is_none_or(|size| answer.body().content_length() != Some(size));
            match answer.status().as_u16() {
                200 if is_page => return Err(refused("Slack asks for a login")),
                200 => return Ok(answer),
                206 if offset > 0 => return Ok(answer),
                300..=399 => {
                    let next = header(&answer, "location");
                    address = next
                        .strip_prefix('/')
                        .map_or(next.into(), |path| format!("{origin}{path}"));
                }
                _ => return Err(Failure::refused(WHO, &answer)),
            }
        }
        Err(Failure::permanent("Slack redirects without an end"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_hosts_of_slack_count_as_addresses_of_files() {
        let fetcher = Fetcher::new(None, &Outbound::default(), None);
        assert!(fetcher.origin_of("https://files.slack.com/files-pri/T1-F1/a.png").is_some());
        for other in [
            "http://files.slack.com/a",
            "https://files.slack.com.a.example/",
            "https://files.slack.com@a.example/",
        ] {
            assert_eq!(fetcher.origin_of(other), None, "{other}");
        }
    }
}
