//! One attempt to get a certificate through ACME (RFC 8555), with the challenge TLS-ALPN-01 (RFC 8737).
//!
//! The status of the order decides what happens next:
//!
//! ```text
//!   pending     ─▶ read the authorization ─▶ spread its challenge to all servers ─▶ ask for the validation
//!   ready       ─▶ finalize
//!   processing  ─▶ read the order again
//!   valid       ─▶ download
//! ```
//!
//! The order's URL is in the log, and the private key follows from that URL. So the next attempt of any leader resumes the order.

use std::fmt;
use std::time::{Duration, Instant};

use serde::Deserialize;

use super::renewal::Window;
use super::{AcmeSettings, Orderer};
use crate::network::http_client::{Failure, Repeats};
use crate::protocol::Message;
use crate::server::chat_state::certificates::{CertificateEntry, Held, Stage};
use crate::server::replicated_log::services::certificates::mark_of;
use crate::server::workers::leader::Leader;

/// How long the certificate authority may work on a validation, or on the certificate.
const WORK_TIME_MAX: Duration = Duration::from_secs(90);
/// The shortest pause between two questions about that work.
const POLL: Duration = Duration::from_millis(500);
/// How long the servers may take to get a challenge. Then the validation is tried without the others.
const SPREAD_TIME: Duration = Duration::from_secs(10);
/// The same for a server that cannot be asked, as when a router does not lead a machine to its own public address.
const UNSEEN_TIME: Duration = Duration::from_secs(2);
/// How much of the reason for a failure is kept.
const REASON_CHARS_MAX: usize = 500;

/// What the [client](super::client) does next. A certificate's private key follows from its `salt`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Request {
    /// It `replaces` a certificate (PEM).
    NewOrder {
        name: String,
        replaces: Option<String>,
    },
    ReadOrder(String),
    ReadAuthorization(String),
    /// Succeeds if the servers at the `addresses` give the `answer` for `name`. Then the challenge at `url` can be validated.
    Probe {
        addresses: Vec<String>,
        name: String,
        answer: String,
        skips_unreachable: bool,
        url: String,
    },
    Validate(String),
    RenewalInfo {
        name: String,
        held: Box<Held>,
    },
    Finalize {
        url: String,
        name: String,
        salt: String,
    },
    Download {
        url: String,
        name: String,
        salt: String,
    },
}

/// An order, an authorization, a challenge, a certificate, or renewal information.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Resource {
    pub(crate) status: String,
    pub(crate) error: Option<Problem>,
    pub(crate) authorizations: Vec<String>,
    pub(crate) finalize: String,
    pub(crate) certificate: String,
    pub(crate) challenges: Vec<Resource>,
    pub(crate) r#type: String,
    /// That of a challenge, or of a new order.
    pub(crate) url: String,
    /// The client completes a challenge's token to the key authorization.
    pub(crate) token: String,
    #[serde(rename = "suggestedWindow")]
    pub(crate) window: Option<Window>,
    #[serde(rename = "explanationURL")]
    pub(crate) explanation: Option<String>,
    /// When to ask again.
    #[serde(skip)]
    pub(crate) pause: Duration,
    /// The certificate, or why it cannot be used.
    #[serde(skip)]
    pub(crate) issued: Option<Result<Held, String>>,
}

/// An error of ACME.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Problem {
    r#type: String,
    #[serde(default)]
    detail: String,
}

impl Problem {
    pub(super) fn kind(&self) -> &str {
        self.r#type.rsplit(':').next().unwrap_or_default()
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the certificate authority says: {} ({})", self.detail, self.kind())
    }
}

/// The next request and the pause before it. `None` when the attempt is over.
type Next = Result<Option<(Request, Duration)>, Failure>;

/// See the module.
pub(super) struct Attempt {
    name: String,
    /// Why the renewal is urgent. It precedes the reason for a failure.
    warning: Option<String>,
    /// The URLs of the order and of its authorization.
    order: String,
    authorization: String,
    /// `None` while a request is under way.
    next: Option<(Request, Instant)>,
    repeats: Repeats,
    /// When the last stage was committed.
    stage_began: Instant,
    validation: Validation,
    /// Whether the certificate has been counted against the weekly limit.
    is_counted: bool,
    /// Whether an earlier attempt has placed the order.
    is_resumed: bool,
    /// Whether the order can never give a certificate.
    is_dead: bool,
}

/// How far this attempt has got with the challenge.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Validation {
    Unknown,
    Spread,
    Requested,
}

impl Attempt {
    pub(super) fn begin(
        warning: Option<String>,
        name: String,
        settings: &AcmeSettings,
        leader: &mut Leader<Orderer>,
    ) -> Self {
        log::info!("ordering a certificate for {name} from {}", settings.plan.directory);
        let certificates = &leader.state.certificates;
        let open = certificates.order(&name, leader.now_ms);
        let replaces =
            certificates.current(&name, &mark_of(&settings.key)).map(|held| held.chain.clone());
        let first = open.map_or_else(
            || Request::NewOrder { name: name.clone(), replaces },
            |order| Request::ReadOrder(order.url.clone()),
        );
        let mut attempt = Self {
            name,
            warning,
            order: open.map_or_default(|order| order.url.clone()),
            authorization: String::new(),
            next: Some((first, leader.now)),
            repeats: Repeats::new(settings.outbound.timeout, settings.outbound.timeout),
            stage_began: leader.now,
            validation: Validation::Unknown,
            is_counted: open.is_some_and(|order| order.is_issued),
            is_resumed: open.is_some(),
            is_dead: false,
        };
        attempt.commit(Stage::Begin, leader);
        attempt
    }

    pub(super) fn send_when_due(&mut self, leader: &mut Leader<Orderer>) {
        if let Some((request, _)) = self.next.take_if(|(_, at)| leader.now >= *at) {
            leader.send(request);
        }
    }

    /// Returns the attempt unless it is over.
    pub(super) fn answered(
        mut self,
        request: Request,
        answer: Result<Resource, Failure>,
        leader: &mut Leader<Orderer>,
    ) -> Option<Self> {
        let next = match answer {
            Ok(resource) => self.after_success(request, resource, leader),
            Err(failure) => self.after_failure(request, failure, leader.now),
        };
        let (request, pause) = next.map_err(|failure| self.fail(failure, leader)).ok()??;
        Some(Self { next: Some((request, leader.now + pause)), ..self })
    }

    fn fail(&mut self, failure: Failure, leader: &mut Leader<Orderer>) {
        if self.is_dead {
            self.commit(Stage::Order(None), leader);
            if self.is_resumed && self.validation == Validation::Unknown {
                // That order had failed or expired before this attempt. The next attempt is due at once.
                return;
            }
        }
        let mut reason = self.warning.take().map_or_default(|warning| warning + "; ");
        reason.extend(failure.reason.chars().take(REASON_CHARS_MAX));
        log::warn!("no new certificate for {}: {reason:?}", self.name);
        let pause_ms = failure.pause.unwrap_or_default().as_millis().min(u32::MAX.into());
        self.commit(Stage::Failed { reason, pause_ms: pause_ms as u64 }, leader);
    }

    fn commit(&mut self, stage: Stage, leader: &mut Leader<Orderer>) {
        let entry = CertificateEntry::Attempt { name: self.name.clone(), stage };
        leader.commit(Message::entry("", &entry));
        self.stage_began = leader.now;
    }

    fn after_success(
        &mut self,
        request: Request,
        resource: Resource,
        leader: &mut Leader<Orderer>,
    ) -> Next {
        use Request::{
            Download, Finalize, NewOrder, Probe, ReadAuthorization, ReadOrder, Validate,
        };
        if matches!(request, NewOrder { .. }) {
            self.order.clone_from(&resource.url);
            self.commit(Stage::Order(Some(self.order.clone())), leader);
        }
        if !matches!(request, ReadOrder(_) | ReadAuthorization(_)) {
            self.repeats.forget_failures();
        }
        let (name, salt) = (self.name.clone(), format!("{} {}", self.name, self.order));
        let waited = leader.now - self.stage_began;
        let poll = resource.pause.clamp(POLL, WORK_TIME_MAX / 3).max(waited / 4);
        let next = match (request, &*resource.status) {
            (Download { .. }, _) => {
                let issued = resource.issued.unwrap_or_else(|| Err(String::new()));
                self.is_dead = issued.is_err();
                self.commit(Stage::Issued(issued.map_err(Failure::permanent)?), leader);
                log::info!("{name} has a new certificate");
                return Ok(None);
            }
            (Probe { url, .. }, _) => (Validate(url), Duration::ZERO),
            (Validate(_), _) => {
                self.validation = Validation::Requested;
                (ReadAuthorization(self.authorization.clone()), POLL)
            }
            (ReadAuthorization(_), "valid") => (ReadOrder(self.order.clone()), Duration::ZERO),
            (_, "valid") => {
                if !std::mem::replace(&mut self.is_counted, true) {
                    self.commit(Stage::Finalized, leader);
                }
                (Download { url: resource.certificate, name, salt }, Duration::ZERO)
            }
            (_, "pending" | "ready" | "processing") if waited > WORK_TIME_MAX => {
                return Err(failure_of(resource));
            }
            (ReadAuthorization(_), "pending") => self.authorize(&resource, poll, leader)?,
            (NewOrder { .. } | ReadOrder(_), "pending") => {
                let url = resource.authorizations.into_iter().next().unwrap_or_default();
                let is_repeat = std::mem::replace(&mut self.authorization, url.clone()) == url;
                (ReadAuthorization(url), if is_repeat { poll } else { Duration::ZERO })
            }
            (NewOrder { .. } | ReadOrder(_), "ready") => {
                (Finalize { url: resource.finalize, name, salt }, Duration::ZERO)
            }
            (_, "pending" | "ready" | "processing") => (ReadOrder(self.order.clone()), poll),
            _ => {
                self.is_dead = true;
                return Err(failure_of(resource));
            }
        };
        Ok(Some(next))
    }

    /// The next request for a pending `authorization`.
    fn authorize(
        &mut self,
        authorization: &Resource,
        poll: Duration,
        leader: &mut Leader<Orderer>,
    ) -> Result<(Request, Duration), Failure> {
        let challenge =
            authorization.challenges.iter().find(|challenge| challenge.r#type == "tls-alpn-01");
        let Resource { status, url, token, .. } = challenge
            .cloned()
            .ok_or_else(|| Failure::permanent("the certificate authority offers no TLS-ALPN-01"))?;
        let is_new = self.validation == Validation::Unknown;
        if is_new {
            self.validation = Validation::Spread;
            self.commit(Stage::Challenge(token.clone()), leader);
        }
        // A former leader may have begun the validation.
        Ok(if self.validation == Validation::Requested || status != "pending" {
            (Request::ReadAuthorization(self.authorization.clone()), poll)
        } else if is_new {
            let addresses = leader
                .core
                .live_addresses()
                .into_iter()
                .map(|server| server.address.to_string())
                .collect();
            (
                Request::Probe {
                    addresses,
                    name: self.name.clone(),
                    answer: token,
                    skips_unreachable: false,
                    url,
                },
                POLL,
            )
        } else {
            (Request::Validate(url), Duration::ZERO)
        })
    }

    /// A validation or a finalization without a clear answer may have had its effect. So its status is read before it is repeated.
    fn after_failure(&mut self, mut request: Request, failure: Failure, now: Instant) -> Next {
        let waited = now - self.stage_began;
        let is_refused = matches!(failure.status, Some(400..=404 | 409 | 410));
        let may_be_stale = self.is_resumed && !matches!(request, Request::Download { .. });
        match &mut request {
            Request::Probe { url, .. } if waited > SPREAD_TIME => {
                return Ok(Some((Request::Validate(url.clone()), Duration::ZERO)));
            }
            Request::Probe { skips_unreachable, .. } => {
                *skips_unreachable = waited > UNSEEN_TIME;
                return Ok(Some((request, POLL)));
            }
            // For example, an earlier order has named the same certificate.
            Request::NewOrder { replaces, .. }
                if is_refused && replaces.is_some() && failure.pause.is_none() =>
            {
                *replaces = None;
                return Ok(Some((request, Duration::ZERO)));
            }
            Request::Validate(_) => {
                request = Request::ReadAuthorization(self.authorization.clone());
            }
            Request::Finalize { .. } => request = Request::ReadOrder(self.order.clone()),
            _ => {}
        }
        let pause = failure.pause.and_then(|asked| self.repeats.pause(asked, now, 1.0));
        self.is_dead = pause.is_none() && is_refused && may_be_stale;
        Ok(Some((request, pause.ok_or(failure)?)))
    }
}

/// Why an order or an authorization has not become valid.
fn failure_of(Resource { status, error, challenges, .. }: Resource) -> Failure {
    let problem = error.or_else(|| challenges.into_iter().find_map(|challenge| challenge.error));
    let unexplained = || format!("the certificate authority leaves the order {status}");
    Failure::permanent(problem.map_or_else(unexplained, |problem| problem.to_string()))
}
