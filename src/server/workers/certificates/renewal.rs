//! Asks the certificate authority when each certificate should be renewed (RFC 9773). That is how it announces a revocation.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::Deserialize;

use super::{Orderer, Request, Resource};
use crate::network::backoff::Backoff;
use crate::network::http_client::Failure;
use crate::protocol::Message;
use crate::server::chat_state::certificates::CertificateEntry;
use crate::server::workers::leader::Leader;

/// The pause between two questions about one certificate, unless the answer names one between the bounds.
const INTERVAL: Duration = Duration::from_hours(6);
const INTERVAL_LEAST: Duration = Duration::from_mins(1);
const INTERVAL_MAX: Duration = Duration::from_hours(24);
/// The pauses after a temporary failure.
const PAUSES: Backoff = Backoff::new(Duration::from_secs(30), INTERVAL);
/// The longest address of an explanation.
const EXPLANATION_BYTES_MAX: usize = 300;
/// The first question about a renewed certificate waits. Otherwise a wrong answer could use up the week's certificates in a minute.
const FIRST_PAUSE: Duration = Duration::from_hours(1);

/// The suggested window, in RFC 3339.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Window {
    start: String,
    end: String,
}

impl Window {
    /// A time in the window that follows from `salt`. So each leader chooses the same time, and other clusters choose other times.
    fn choose_ms(&self, salt: &str) -> Option<u64> {
        let ms =
            |text: &str| u64::try_from(text.parse::<jiff::Timestamp>().ok()?.as_millisecond()).ok();
        let (start, end) = (ms(&self.start)?, ms(&self.end)?);
        Some(
            start
                + end.checked_sub(start)? / 1000
                    * u64::from(crc32fast::hash(salt.as_bytes()) % 1000),
        )
    }
}

/// The questions about one certificate.
struct Inquiry {
    salt: String,
    due: Instant,
    backoff: Backoff,
    /// The address of the page that explains the suggested window.
    explanation: Option<String>,
}

/// By name.
#[derive(Default)]
pub(super) struct Inquiries(BTreeMap<String, Inquiry>);

impl Inquiries {
    /// A warning for the operator, if the certificate authority has explained its window for `name`.
    pub(super) fn warning(&self, name: &str) -> Option<String> {
        let url = self.0.get(name)?.explanation.as_ref()?;
        Some(format!(
            "the certificate authority asks for a renewal, and may revoke the present certificate (see {url})"
        ))
    }

    /// Sends one question, if one is due for any of the `names`.
    pub(super) fn send_next(
        &mut self,
        names: Vec<String>,
        key_mark: &str,
        leader: &mut Leader<Orderer>,
    ) {
        for name in names {
            let Some(held) = leader.state.certificates.current(&name, key_mark) else { continue };
            let due_at =
                |due| Inquiry { salt: held.salt.clone(), due, backoff: PAUSES, explanation: None };
            let inquiry = self.0.entry(name.clone()).or_insert_with(|| due_at(leader.now));
            if inquiry.salt != held.salt {
                *inquiry = due_at(leader.now + FIRST_PAUSE);
            } else if leader.now >= inquiry.due {
                inquiry.due = leader.now + INTERVAL;
                return leader.send(Request::RenewalInfo { name, held: held.clone().into() });
            }
        }
    }

    /// Without an answer the last suggestion holds.
    pub(super) fn answered(
        &mut self,
        name: String,
        salt: String,
        answer: Result<Resource, Failure>,
        leader: &mut Leader<Orderer>,
    ) {
        let Some(inquiry) = self.0.get_mut(&name).filter(|inquiry| inquiry.salt == salt) else {
            return;
        };
        let Resource { window, pause, explanation, .. } = match answer {
            Ok(resource) => resource,
            Err(failure) => {
                log::info!("no renewal information for {name}: {:?}", failure.reason);
                if let Some(asked) = failure.pause {
                    inquiry.due = leader.now + asked.clamp(inquiry.backoff.fail(), INTERVAL_MAX);
                }
                return;
            }
        };
        inquiry.backoff.reset();
        if !pause.is_zero() {
            inquiry.due = leader.now + pause.clamp(INTERVAL_LEAST, INTERVAL_MAX);
        }
        inquiry.explanation = explanation.filter(|url| {
            url.len() <= EXPLANATION_BYTES_MAX && url.bytes().all(|byte| byte.is_ascii_graphic())
        });
        if let Some(warning) = self.warning(&name) {
            log::warn!("{name}: {warning}");
        }
        let at_ms = window.and_then(|window| window.choose_ms(&salt));
        if let Some(at_ms) =
            at_ms.filter(|at_ms| Some(*at_ms) != leader.state.certificates.renew_ms(&name))
        {
            let entry = CertificateEntry::Renewal { name, salt, at_ms };
            leader.commit(Message::entry("", &entry));
        }
    }
}
