//! Sends the [requests](Request) of an order, signed with the cluster's account at the certificate authority (JWS, RFC 7515).
//!
//! The account's key is derived from the cluster's, so every leader finds the same account, and nothing is stored. The requests are
//! written here, so that they use the program's [HTTP client](http_client) and derived keys, and neither an async runtime nor OpenSSL.
//! Leaves out: external account binding, and revocation.

use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use p256::ecdsa::Signature;
use p256::ecdsa::signature::Signer as _;
use parking_lot::Mutex;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use ureq::http::Response;
use ureq::{Agent, Body};

use super::order::Problem;
use super::{AcmeSettings, Orderer, Request, Resource};
use crate::network::http_client::{self, Failure, header, retry_after, time_for};
use crate::network::tls::ordered::{
    DerivedKey, answers_challenge, chain_in, check_issued, renewal_id, signing_request,
};
use crate::protocol::content::certificate::PEM_BYTES_MAX;
use crate::server::chat_state::certificates::Held;
use crate::server::replicated_log::services::certificates::mark_of;
use crate::server::workers::carrier::Client;

const WHO: &str = "the certificate authority";
/// The longest URL of an order, in bytes. It goes into the log.
const URL_BYTES_MAX: usize = 2000;

/// See the module.
pub(super) struct AcmeClient {
    settings: AcmeSettings,
    /// Kept between the requests of an order. A request takes it out.
    session: Mutex<Option<Session>>,
}

struct Session {
    agent: Agent,
    key: DerivedKey,
    directory: Directory,
    /// The URL of the account. `None` until the certificate authority has named it.
    account: Option<String>,
    /// That of the last answer, if it is unused.
    nonce: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Directory {
    new_nonce: String,
    new_account: String,
    new_order: String,
    renewal_info: Option<String>,
}

/// The answer to a request that has succeeded.
struct Answer {
    body: String,
    location: String,
    pause: Duration,
}

impl Answer {
    fn json<T: DeserializeOwned>(&self) -> Result<T, Failure> {
        serde_json::from_str(&self.body)
            .map_err(|error| Failure::permanent(format!("{WHO} does not answer in ACME ({error})")))
    }
}

fn unusable(error: std::io::Error) -> Failure {
    Failure::permanent(format!("the certificate cannot be used: {error}"))
}

impl Client<Orderer> for AcmeClient {
    fn new(settings: &AcmeSettings) -> Self {
        Self { settings: settings.clone(), session: Mutex::default() }
    }

    fn send(&self, request: &Request) -> Result<Resource, Failure> {
        if let Request::RenewalInfo { .. } = request {
            return Session::open(&self.settings)?.exchange(request, &self.settings);
        }
        let kept =
            self.session.lock().take().filter(|_| !matches!(request, Request::NewOrder { .. }));
        let mut session = kept.map_or_else(|| Session::open(&self.settings), Ok)?;
        let answer = session.exchange(request, &self.settings);
        *self.session.lock() = Some(session);
        answer
    }
}

impl Session {
    fn open(AcmeSettings { plan, key, outbound }: &AcmeSettings) -> Result<Self, Failure> {
        let failed = |error: std::io::Error| Failure::permanent(error.to_string());
        let config = match &plan.roots {
            Some(pem) => http_client::config_trusting(outbound, &chain_in(pem).map_err(failed)?),
            None => http_client::config(outbound),
        };
        let agent = config
            .https_only(true)
            .timeout_global(Some(time_for(0, outbound.timeout)))
            .build()
            .into();
        let key = DerivedKey::new(key, "acme account v1").map_err(failed)?;
        let mut session =
            Self { agent, key, directory: Directory::default(), account: None, nonce: None };
        session.directory =
            session.read(&plan.directory, session.agent.get(&plan.directory).call())?.json()?;
        Ok(session)
    }

    fn exchange(
        &mut self,
        request: &Request,
        settings: &AcmeSettings,
    ) -> Result<Resource, Failure> {
        let answer = match request {
            Request::Probe { addresses, name, answer, skips_unreachable, .. } => {
                let has_it = |address: &String| {
                    answers_challenge(address, name, answer).unwrap_or(*skips_unreachable)
                };
                return addresses
                    .iter()
                    .all(has_it)
                    .then(Resource::default)
                    .ok_or_else(|| Failure::temporary("a server lacks the challenge"));
            }
            Request::NewOrder { name, replaces } => {
                let mut order = json!({"identifiers": [{"type": "dns", "value": name}]});
                if let Some((_, id)) =
                    replaces.as_ref().and_then(|chain| self.renewal_address(chain))
                {
                    order["replaces"] = id.into();
                }
                let placed = self.post(&self.directory.new_order.clone(), Some(&order))?;
                let has_url = (1..=URL_BYTES_MAX).contains(&placed.location.len());
                has_url.then_some(placed).ok_or_else(|| {
                    Failure::permanent(format!(
                        "{WHO} does not answer in ACME (the order has no URL)"
                    ))
                })?
            }
            Request::RenewalInfo { held, .. } => {
                let Some((base, id)) = self.renewal_address(&held.chain) else {
                    return Ok(Resource::default());
                };
                let url = format!("{}/{id}", base.trim_end_matches('/'));
                self.read(&url, self.agent.get(&url).call())?
            }
            Request::ReadOrder(url) | Request::ReadAuthorization(url) => self.post(url, None)?,
            Request::Validate(url) => self.post(url, Some(&json!({})))?,
            Request::Finalize { url, name, salt } => {
                let csr = signing_request(&settings.key, name, salt).map_err(unusable)?;
                self.post(url, Some(&json!({"csr": BASE64URL_NOPAD.encode(&csr)})))?
            }
            Request::Download { url, name, salt } => {
                let (chain, salt) = (self.post(url, None)?.body, salt.clone());
                let (key_mark, directory) =
                    (mark_of(&settings.key), settings.plan.directory.clone());
                let issued = check_issued(&settings.key, name, (&chain, &salt)).map(|valid| Held {
                    chain,
                    salt,
                    key_mark,
                    directory,
                    from_ms: valid.start,
                    until_ms: valid.end,
                });
                let issued = Some(issued.map_err(|error| unusable(error).reason));
                return Ok(Resource { issued, ..Resource::default() });
            }
        };
        let mut resource: Resource = answer.json()?;
        let thumbprint = BASE64URL_NOPAD.encode(&Sha256::digest(self.public_key().to_string()));
        resource
            .challenges
            .iter_mut()
            .for_each(|challenge| challenge.token.extend([".", &thumbprint]));
        Ok(Resource { url: answer.location, pause: answer.pause, ..resource })
    }

    /// Where the certificate authority gives renewal information, and the id of `chain` there.
    fn renewal_address(&self, chain: &str) -> Option<(String, String)> {
        Some((self.directory.renewal_info.clone()?, renewal_id(&chain_in(chain).ok()?[0])?))
    }

    /// Sends `payload`, or without one reads `url`. First finds or creates the account.
    fn post(&mut self, url: &str, payload: Option<&Value>) -> Result<Answer, Failure> {
        if self.account.is_none() {
            let (url, agreement) =
                (self.directory.new_account.clone(), json!({"termsOfServiceAgreed": true}));
            self.account = Some(self.post_signed(&url, Some(&agreement))?.location);
        }
        self.post_signed(url, payload)
    }

    fn post_signed(&mut self, url: &str, payload: Option<&Value>) -> Result<Answer, Failure> {
        if self.nonce.is_none() {
            self.read(url, self.agent.head(&self.directory.new_nonce).call())?;
        }
        let mut head = json!({"alg": "ES256", "nonce": self.nonce.take(), "url": url});
        match &self.account {
            Some(account) => head["kid"] = account.as_str().into(),
            None => head["jwk"] = self.public_key(),
        }
        let encoded = |value: &Value| BASE64URL_NOPAD.encode(value.to_string().as_bytes());
        let (head, payload) = (encoded(&head), payload.map_or_default(encoded));
        let signature: Signature = self.key.signer.sign(format!("{head}.{payload}").as_bytes());
        let signature = BASE64URL_NOPAD.encode(&signature.to_bytes());
        let body = json!({"protected": head, "payload": payload, "signature": signature});
        self.read(
            url,
            self.agent.post(url).content_type("application/jose+json").send(body.to_string()),
        )
    }

    /// The members are in the order that a thumbprint needs (RFC 7638).
    fn public_key(&self) -> Value {
        let (x, y) = self.key.pair.public_key_raw()[1..].split_at(32);
        let [x, y] = [x, y].map(|number| BASE64URL_NOPAD.encode(number));
        json!({"crv": "P-256", "kty": "EC", "x": x, "y": y})
    }

    fn read(
        &mut self,
        url: &str,
        answer: Result<Response<Body>, ureq::Error>,
    ) -> Result<Answer, Failure> {
        let mut answer =
            answer.map_err(|error| Failure::unreached(WHO, (&self.agent, url), error))?;
        self.nonce =
            Some(header(&answer, "replay-nonce").to_string()).filter(|nonce| !nonce.is_empty());
        let body = answer.body_mut().with_config().limit(PEM_BYTES_MAX as u64).read_to_string();
        let now_ms = jiff::Timestamp::now().as_millisecond().unsigned_abs();
        let pause = retry_after(header(&answer, "retry-after"), now_ms);
        if answer.status().is_success() {
            let body = body.map_err(|error| Failure::unanswered(WHO, error))?;
            return Ok(Answer { body, location: header(&answer, "location").into(), pause });
        }
        let mut failure = Failure::refused(WHO, &answer);
        if failure.status == Some(404) && self.account.is_some() {
            // Let's Encrypt reads from replicas, which may not have a new order or certificate yet.
            failure.pause = Some(pause);
        }
        if let Ok(problem) = serde_json::from_str::<Problem>(&body.unwrap_or_default()) {
            failure.reason = problem.to_string();
            match problem.kind() {
                "badNonce" | "orderNotReady" => failure.pause = Some(Duration::ZERO),
                "rateLimited" if pause.is_zero() => failure.pause = Some(Duration::from_secs(3600)),
                _ => {}
            }
        }
        Err(failure)
    }
}
