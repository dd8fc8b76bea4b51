//! A client of an identity provider: discovery, the code flow with PKCE, and its keys. Its calls block, each attempt for [`TIMEOUT`] at most.
//!
//! The nonce and the PKCE verifier follow from a secret that stays in the browser's tab. So any server can finish a login, and a stolen code
//! is of no use even at a provider that ignores PKCE.

#![expect(clippy::disallowed_methods, reason = "keys and tokens grow old by the real clocks")]

use std::sync::Arc;
use std::time::{Duration, Instant};

use data_encoding::{BASE64, BASE64URL_NOPAD};
use jsonwebtoken::jwk::Jwk;
use parking_lot::Mutex;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use sha2::{Digest, Sha256};
use ureq::http::Response;
use ureq::{Agent, Body};

use self::claims::Purpose;
use super::http_client::{self, Failure, Repeats};
use crate::domain::Secret;
use crate::domain::content::login::SignOn;
use crate::domain::outbound::Outbound;
use crate::domain::provider::{ProviderSettings, Verdict, is_safe_url};

pub(crate) mod claims;

const TIMEOUT: Duration = Duration::from_secs(8);
/// How long after its first failure a request is repeated. A person waits for it.
const PATIENCE: Duration = Duration::from_secs(2);
const ANSWER_BYTES_MAX: u64 = 1 << 20;
/// The keys are fetched this often, so that a withdrawn one stops counting.
const RENEWED: Duration = Duration::from_secs(300);
/// Strangers cause a fetch at most this often.
const FRESH: Duration = Duration::from_secs(5);
/// The most characters of the provider's that an error quotes.
const QUOTED_MAX: usize = 200;

const WRONG_CLIENT: &str = "the provider refuses --oidc-client-id or the client's secret";

/// What the provider has published.
struct Published {
    authorization_endpoint: String,
    token_endpoint: String,
    /// Whether it wants the client's secret in the form, and not in a header.
    wants_form: bool,
    keys: Vec<Jwk>,
}

#[derive(Default)]
struct State {
    /// It stays while the provider does not answer.
    published: Option<Arc<Published>>,
    asked_at: Option<Instant>,
    /// Why the last fetch has failed.
    fault: Option<String>,
    /// `None` until the provider has answered a request with the client's secret.
    refuses_client: Option<bool>,
}

/// See the module.
pub(crate) struct Provider {
    settings: ProviderSettings,
    agent: Agent,
    repeats: Repeats,
    /// A leaf lock.
    state: Mutex<State>,
}

impl Provider {
    pub(crate) fn new(settings: ProviderSettings, outbound: &Outbound) -> Self {
        // A kept connection may be dead, and a code can be sent only once.
        let config = http_client::config(outbound).max_idle_connections(0);
        let agent = config.timeout_global(Some(TIMEOUT)).build().into();
        Self {
            settings,
            agent,
            repeats: Repeats::new(outbound.timeout, PATIENCE),
            state: Mutex::default(),
        }
    }

    /// Why logins fail, as far as that is known.
    pub(crate) fn problem(&self) -> Option<String> {
        let state = self.state.lock();
        state.fault.clone().or((state.refuses_client == Some(true)).then(|| WRONG_CLIENT.into()))
    }

    /// Fetches the keys if that is due. The first time, it also tries the client's secret, with a code that does not exist.
    pub(crate) fn keep_up(&self) {
        let has_failed = self.state.lock().fault.is_some();
        let published = self.published(if has_failed { FRESH } else { RENEWED });
        let is_untried = self.state.lock().refuses_client.is_none();
        if let (Ok(published), true) = (published, is_untried) {
            let _ = self.redeem(&published, "none", "https://localhost/", &Secret::new([0; 16]));
        }
    }

    pub(crate) fn judge(&self, asked: &SignOn) -> Verdict {
        let judged = match asked {
            SignOn::Begin { secret, redirect } => self.begin(secret, redirect),
            SignOn::Finish { secret, state, .. } if *state != secret.derive("state") => {
                Ok(Verdict::Refused("the state is not that of this login".into()))
            }
            SignOn::Finish { secret, redirect, code, .. } => self.finish(secret, redirect, code),
            SignOn::Jwt { jwt } => self.verify(jwt.trim(), Purpose::Access, FRESH),
        };
        judged.unwrap_or_else(Verdict::Failed)
    }

    fn begin(&self, secret: &Secret, redirect: &str) -> Result<Verdict, String> {
        // A dead provider is better named here than by the browser's error page.
        let endpoint = &self.published(FRESH)?.authorization_endpoint;
        self.state.lock().fault.clone().map_or(Ok(()), Err)?;
        let state = secret.derive("state");
        let fields = [
            ("response_type", "code"),
            ("client_id", &self.settings.client_id),
            ("redirect_uri", redirect),
            ("scope", &self.settings.scopes.join(" ")),
            ("state", &state),
            ("nonce", &secret.derive("nonce")),
            ("code_challenge", &BASE64URL_NOPAD.encode(&Sha256::digest(verifier_of(secret)))),
            ("code_challenge_method", "S256"),
        ];
        let query = fields.map(|(name, value)| format!("{name}={}", encoded(value))).join("&");
        let joint = if endpoint.contains('?') { '&' } else { '?' };
        Ok(Verdict::Redirect { url: format!("{endpoint}{joint}{query}"), state })
    }

    fn finish(&self, secret: &Secret, redirect: &str, code: &str) -> Result<Verdict, String> {
        let published = self.published(Duration::MAX).or_else(|_| self.published(FRESH))?;
        let answer = self.redeem(&published, code, redirect, secret)?;
        let reason = match (answer["id_token"].as_str(), answer["error"].as_str()) {
            (Some(jwt), _) => {
                return self.verify(jwt, Purpose::Login(&secret.derive("nonce")), Duration::ZERO);
            }
            (_, Some("invalid_client" | "unauthorized_client")) => WRONG_CLIENT.into(),
            (_, Some(error)) => format!("the provider refuses the code: {}", quoted(error)),
            (_, None) => "the provider has sent no ID token".into(),
        };
        Ok(Verdict::Refused(reason))
    }

    fn redeem(
        &self,
        at: &Published,
        code: &str,
        redirect: &str,
        secret: &Secret,
    ) -> Result<Value, String> {
        let (id, password) = (&*self.settings.client_id, &*self.settings.secret);
        let verifier = verifier_of(secret);
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect),
            ("code_verifier", &verifier),
        ];
        let mut authorization = None;
        if at.wants_form {
            form.extend([("client_id", id), ("client_secret", password)]);
        } else {
            let pair = format!("{}:{}", encoded(id), encoded(password));
            authorization = Some(format!("Basic {}", BASE64.encode(pair.as_bytes())));
        }
        let post = || {
            let mut request = self.agent.post(&at.token_endpoint);
            if let Some(value) = &authorization {
                request = request.header("Authorization", value);
            }
            read(&at.token_endpoint, request.send_form(form.clone())).map_err(|failure| {
                // After any other failure, the provider may have used the code up.
                let is_unused = matches!(failure.status, Some(408 | 429 | 503));
                Failure { pause: failure.pause.filter(|_| is_unused), ..failure }
            })
        };
        let answer = self.repeats.clone().run(post);
        let status = answer.as_ref().map_or_else(|it| it.status, |it| Some(it.0));
        // Some providers blame the client for a wrong redirect address, too, but with another status.
        if let Some(status) = status {
            self.state.lock().refuses_client = Some(status == 401);
        }
        match answer.map_err(|it| it.reason)? {
            (401, _) => Err(WRONG_CLIENT.into()),
            (_, answer) => Ok(answer),
        }
    }

    /// Checks `jwt`. If no key fits, the provider may have a new one: keys that are older than `fresh` are fetched again.
    fn verify(&self, jwt: &str, purpose: Purpose, fresh: Duration) -> Result<Verdict, String> {
        for age_max in [Duration::MAX, fresh] {
            match claims::check(&self.settings, &self.published(age_max)?.keys, jwt, purpose) {
                Ok(Some(identity)) => return Ok(Verdict::Known(identity)),
                Ok(None) => {}
                Err(reason) => return Ok(Verdict::Refused(reason)),
            }
        }
        Ok(Verdict::Refused("the token's signature fits no key of the provider".into()))
    }

    /// What the provider has last published. It is asked first, unless that was done within `age_max`.
    fn published(&self, age_max: Duration) -> Result<Arc<Published>, String> {
        let mut state = self.state.lock();
        let knows_nothing = state.published.is_none() && state.fault.is_none();
        if knows_nothing || state.asked_at.is_none_or(|at| at.elapsed() >= age_max) {
            state.asked_at = Some(Instant::now());
            drop(state);
            let fetched = self.fetch();
            state = self.state.lock();
            state.fault = fetched.map(|it| state.published = Some(it.into())).err();
        }
        state.published.clone().ok_or_else(|| state.fault.clone().unwrap_or_default())
    }

    fn fetch(&self) -> Result<Published, String> {
        let issuer = &self.settings.issuer;
        let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let about = self.get(&url).map_err(|fault| format!("{fault} (--oidc-issuer)"))?;
        if about["issuer"] != **issuer {
            let own = quoted(about["issuer"].as_str().unwrap_or_default());
            return Err(format!(
                "--oidc-issuer is {issuer:?}, but the provider calls itself {own}"
            ));
        }
        let address = |field: &str| {
            let url = about[field].as_str().filter(|it| is_safe_url(it));
            url.map(String::from).ok_or(format!("the provider has no {field} with https"))
        };
        let keys = claims::keys_in(&self.get(&address("jwks_uri")?)?);
        if keys.is_empty() {
            return Err("the provider has no public key; give its client a signing key".into());
        }
        let methods = claims::texts(&about["token_endpoint_auth_methods_supported"]);
        Ok(Published {
            authorization_endpoint: address("authorization_endpoint")?,
            token_endpoint: address("token_endpoint")?,
            wants_form: methods.contains(&"client_secret_post")
                && !methods.contains(&"client_secret_basic"),
            keys,
        })
    }

    fn get(&self, url: &str) -> Result<Value, String> {
        let answer = self.repeats.clone().run(|| read(url, self.agent.get(url).call()));
        match answer.map_err(|it| it.reason)? {
            (200, json @ Value::Object(_)) => Ok(json),
            (200, _) => Err(format!("{url} does not answer with JSON")),
            (status, _) => Err(format!("{url} answers with the status {status}")),
        }
    }
}

/// The status of an `answer` from `url`, and its JSON or null. A busy or broken provider is a failure.
fn read(url: &str, answer: Result<Response<Body>, ureq::Error>) -> Result<(u16, Value), Failure> {
    let at_url = |it: Failure| Failure { reason: format!("{} at {url}", it.reason), ..it };
    let failed = |error: ureq::Error| at_url(Failure::unanswered("the provider", error));
    let mut answer = answer.map_err(failed)?;
    if matches!(answer.status().as_u16(), 408 | 429 | 500..) {
        return Err(at_url(Failure::refused("the provider", &answer)));
    }
    let body = answer.body_mut().with_config().limit(ANSWER_BYTES_MAX).read_to_vec();
    Ok((
        answer.status().as_u16(),
        serde_json::from_slice(&body.map_err(failed)?).unwrap_or_default(),
    ))
}

/// A PKCE verifier has at least 43 characters.
fn verifier_of(secret: &Secret) -> String {
    secret.derive("verifier 1") + &secret.derive("verifier 2")
}

fn encoded(text: &str) -> String {
    const RESERVED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

fn quoted(text: &str) -> String {
    format!("{:?}", &text[..text.floor_char_boundary(QUOTED_MAX)])
}
