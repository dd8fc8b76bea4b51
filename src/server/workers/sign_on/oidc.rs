//! A client of an identity provider: discovery, the code flow with PKCE, user info, and its keys. Its calls block, each attempt for [`TIMEOUT`] at most.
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
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};
use ureq::http::Response;
use ureq::{Agent, Body};

use self::claims::Purpose;
use crate::domain::Secret;
use crate::domain::outbound::Outbound;
use crate::domain::provider::{Identity, ProviderSettings, Rejection, Verdict, is_safe_url};
use crate::network::http_client::{self, Failure, Repeats};
use crate::protocol::content::login::SignOn;

pub(crate) mod claims;
mod person;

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
    about: Value,
    keys: Vec<Jwk>,
}

/// The address in a `field` of what the provider says `about` itself.
fn address<'a>(about: &'a Value, field: &str) -> Result<&'a str, String> {
    let url = about[field].as_str().filter(|it| is_safe_url(it));
    url.ok_or_else(|| format!("the provider has no {field} with https"))
}

/// An issuer of tokens.
struct Issuer {
    url: String,
    /// The setting that names it.
    flag: &'static str,
    /// The addresses that it must publish, besides that of its keys.
    endpoints: &'static [&'static str],
    /// A leaf lock.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// It stays while the provider does not answer.
    published: Option<Arc<Published>>,
    asked_at: Option<Instant>,
    /// Why the last fetch has failed.
    fault: Option<String>,
    refuses_client: bool,
    /// Whether it has last taken the client's secret in the form, and not in a header.
    wants_form: Option<bool>,
}

/// See the module.
pub(crate) struct Provider {
    settings: ProviderSettings,
    agent: Agent,
    repeats: Repeats,
    main: Issuer,
    /// The further issuer of programs' JWTs.
    further: Option<Issuer>,
}

impl Provider {
    pub(crate) fn new(settings: ProviderSettings, outbound: &Outbound) -> Self {
        // A kept connection may be dead, and a code can be sent only once.
        let config = http_client::config(outbound).max_idle_connections(0);
        let agent = config.timeout_global(Some(TIMEOUT)).build().into();
        let issuer = |url: &str, flag, endpoints| Issuer {
            url: url.into(),
            flag,
            endpoints,
            state: Mutex::default(),
        };
        let further = settings.programs.as_ref().filter(|(url, _)| *url != settings.issuer);
        Self {
            main: issuer(
                &settings.issuer,
                "--oidc-issuer",
                &["authorization_endpoint", "token_endpoint"][..],
            ),
            further: further.map(|(url, _)| issuer(url, "--oidc-program-issuer", &[])),
            settings,
            agent,
            repeats: Repeats::new(outbound.timeout, PATIENCE),
        }
    }

    /// Why logins fail, as far as that is known.
    pub(crate) fn problem(&self) -> Option<String> {
        let state = self.main.state.lock();
        state.fault.clone().or(state.refuses_client.then(|| WRONG_CLIENT.into()))
    }

    /// Fetches the keys if that is due.
    pub(crate) fn keep_up(&self) {
        for issuer in [&self.main].into_iter().chain(&self.further) {
            let has_failed = issuer.state.lock().fault.is_some();
            let _ = self.published(issuer, if has_failed { FRESH } else { RENEWED });
        }
    }

    pub(crate) fn judge(&self, asked: &SignOn) -> Verdict {
        let judged = match asked {
            SignOn::Begin { secret, redirect } => {
                return self.begin(secret, redirect).unwrap_or_else(Verdict::Failed);
            }
            SignOn::Finish { secret, state, .. } if *state != secret.derive("state") => {
                Err(refused("the state is not that of this login"))
            }
            SignOn::Finish { secret, redirect, code, .. } => self.finish(secret, redirect, code),
            SignOn::Jwt { jwt, .. } => self.bearer(jwt.trim()),
        };
        judged.map_or_else(|verdict| verdict, Verdict::Known)
    }

    fn begin(&self, secret: &Secret, redirect: &str) -> Result<Verdict, String> {
        // A dead provider is better named here than by the browser's error page.
        let published = self.published(&self.main, FRESH)?;
        let endpoint = address(&published.about, "authorization_endpoint")?;
        self.main.state.lock().fault.clone().map_or(Ok(()), Err)?;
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

    fn bearer(&self, jwt: &str) -> Result<Identity, Verdict> {
        let purpose = Purpose::of_bearer(&self.settings, jwt);
        let claims = self.verify(jwt, purpose, FRESH)?;
        let lasts_ms = claims::lasts_ms(&self.settings, &claims, purpose).map_err(refused)?;
        person::identity_in(&self.settings, &claims, purpose, lasts_ms).map_err(refused)
    }

    fn finish(&self, secret: &Secret, redirect: &str, code: &str) -> Result<Identity, Verdict> {
        let known = self.published(&self.main, Duration::MAX);
        let about =
            &known.or_else(|_| self.published(&self.main, FRESH)).map_err(Verdict::Failed)?.about;
        let verifier = verifier_of(secret);
        let form = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect),
            ("code_verifier", &verifier),
        ];
        let answer = self.redeem(about, &form).map_err(Verdict::Failed)?;
        let jwt = answer["id_token"].as_str().ok_or_else(|| match answer["error"].as_str() {
            Some("invalid_client" | "unauthorized_client") => refused(WRONG_CLIENT),
            Some(error) => refused(format!("the provider refuses the code: {}", quoted(error))),
            None => refused("the provider has sent no ID token"),
        })?;
        let nonce = secret.derive("nonce");
        let purpose = Purpose::Login(&nonce);
        let claims = self.verify(jwt, purpose, Duration::ZERO)?;
        let lasts_ms = claims::lasts_ms(&self.settings, &claims, purpose).map_err(refused)?;
        let identity_in = |claims: &Value| {
            person::identity_in(&self.settings, claims, purpose, lasts_ms).map_err(refused)
        };
        let of_token = identity_in(&claims);
        let suffices = of_token.as_ref().is_ok_and(|it| !it.is_nameless);
        let is_complete =
            suffices && claims["preferred_username"].is_string() && claims["name"].is_string();
        let (false, Ok(url), Some(token)) =
            (is_complete, address(about, "userinfo_endpoint"), answer["access_token"].as_str())
        else {
            return of_token;
        };
        match (self.user_info(url, token), of_token) {
            (Ok(info), of_token) => {
                let all = person::with_info(claims, info).map_err(refused)?;
                identity_in(&all).or_else(|refusal| of_token.or(Err(refusal)))
            }
            // The code is used up, so no other server can do better.
            (Err(fault), Err(Verdict::Refused(Rejection { reason, found, advice, text }))) => {
                let reason =
                    format!("there is no user info ({fault}), and by the ID token {reason}");
                Err(refused(Rejection { reason, found, advice, text }))
            }
            (Err(_), of_token) => of_token,
        }
    }

    fn user_info(&self, url: &str, token: &str) -> Result<Map<String, Value>, String> {
        let info = match self.get(url, Some(token))? {
            Value::String(jwt) => self.verify(jwt.trim(), Purpose::Info, FRESH).unwrap_or_default(),
            info => info,
        };
        serde_json::from_value(info)
            .map_err(|_| format!("{url} answers with neither JSON nor a valid JWT"))
    }

    /// Exchanges the code in `form` for tokens. A provider publishes all ways to send a secret, and not the one for which this client is
    /// registered. So the other way is tried after a refusal.
    fn redeem(&self, about: &Value, form: &[(&str, &str)]) -> Result<Value, String> {
        let url = address(about, "token_endpoint")?;
        let ways = claims::texts(&about["token_endpoint_auth_methods_supported"]);
        let only_form =
            ways.contains(&"client_secret_post") && !ways.contains(&"client_secret_basic");
        let mut in_form = self.main.state.lock().wants_form.unwrap_or(only_form);
        let knows_client =
            |(status, json): &(u16, Value)| *status == 200 || json["error"] == "invalid_grant";
        let mut answer = self.post(url, form, in_form)?;
        if !knows_client(&answer)
            && let Some(other) = self.post(url, form, !in_form).ok().filter(knows_client)
        {
            (answer, in_form) = (other, !in_form);
        }
        let mut state = self.main.state.lock();
        // Some providers blame the client for a wrong redirect address, too, but with another status.
        state.refuses_client = answer.0 == 401;
        if answer.0 == 200 {
            state.wants_form = Some(in_form);
        }
        if state.refuses_client { Err(WRONG_CLIENT.into()) } else { Ok(answer.1) }
    }

    /// Sends `form` with the client's secret.
    fn post(
        &self,
        url: &str,
        form: &[(&str, &str)],
        in_form: bool,
    ) -> Result<(u16, Value), String> {
        let (id, password) = (&*self.settings.client_id, &*self.settings.secret);
        let mut form = form.to_vec();
        let mut authorization = None;
        if in_form {
            form.extend([("client_id", id), ("client_secret", password)]);
        } else {
            let pair = format!("{}:{}", encoded(id), encoded(password));
            authorization = Some(format!("Basic {}", BASE64.encode(pair.as_bytes())));
        }
        let post = || {
            let mut request = self.agent.post(url);
            if let Some(value) = &authorization {
                request = request.header("Authorization", value);
            }
            read(url, request.send_form(form.clone())).map_err(|failure| {
                // After any other failure, the provider may have used the code up.
                let is_unused = matches!(failure.status, Some(408 | 429 | 503));
                Failure { pause: failure.pause.filter(|_| is_unused), ..failure }
            })
        };
        self.repeats.clone().run(post).map_err(|it| it.reason)
    }

    /// The claims of `jwt`. If no key fits, its issuer may have a new one: keys that are older than `fresh` are fetched again.
    fn verify(&self, jwt: &str, purpose: Purpose, fresh: Duration) -> Result<Value, Verdict> {
        let further = self.further.as_ref().filter(|it| it.url == purpose.issuer(&self.settings));
        let issuer = further.unwrap_or(&self.main);
        for age_max in [Duration::MAX, fresh] {
            let keys = &self.published(issuer, age_max).map_err(Verdict::Failed)?.keys;
            if let Some(claims) =
                claims::check(&self.settings, keys, jwt, purpose).map_err(refused)?
            {
                return Ok(claims);
            }
        }
        Err(refused(format!("the token's signature fits no key of the provider ({})", issuer.flag)))
    }

    /// What `issuer` has last published. It is asked first, unless that was done within `age_max`.
    fn published(&self, issuer: &Issuer, age_max: Duration) -> Result<Arc<Published>, String> {
        let mut state = issuer.state.lock();
        let knows_nothing = state.published.is_none() && state.fault.is_none();
        if knows_nothing || state.asked_at.is_none_or(|at| at.elapsed() >= age_max) {
            state.asked_at = Some(Instant::now());
            drop(state);
            let fetched = self.fetch(issuer);
            state = issuer.state.lock();
            state.fault = fetched.map(|it| state.published = Some(it.into())).err();
        }
        state.published.clone().ok_or_else(|| state.fault.clone().unwrap_or_default())
    }

    fn fetch(&self, of: &Issuer) -> Result<Published, String> {
        let Issuer { url: issuer, flag, endpoints, .. } = of;
        let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let about = self.get_json(&url).map_err(|fault| format!("{fault} ({flag})"))?;
        if about["issuer"] != **issuer {
            let own = quoted(about["issuer"].as_str().unwrap_or_default());
            return Err(format!("{flag} is {issuer:?}, but the provider calls itself {own}"));
        }
        endpoints.iter().try_for_each(|field| address(&about, field).map(drop))?;
        let keys = claims::keys_in(&self.get_json(address(&about, "jwks_uri")?)?);
        if keys.is_empty() {
            return Err("the provider has no public key; give its client a signing key".into());
        }
        Ok(Published { about, keys })
    }

    fn get_json(&self, url: &str) -> Result<Value, String> {
        Some(self.get(url, None)?)
            .filter(Value::is_object)
            .ok_or_else(|| format!("{url} does not answer with JSON"))
    }

    fn get(&self, url: &str, bearer: Option<&str>) -> Result<Value, String> {
        let get = || {
            let mut request = self.agent.get(url);
            if let Some(token) = bearer {
                request = request.header("Authorization", format!("Bearer {token}"));
            }
            read(url, request.call())
        };
        match self.repeats.clone().run(get).map_err(|it| it.reason)? {
            (200, answer) => Ok(answer),
            (status, _) => Err(format!("{url} answers with the status {status}")),
        }
    }
}

/// The status of an `answer` from `url`, and its JSON or else its text. A busy or broken provider is a failure.
fn read(url: &str, answer: Result<Response<Body>, ureq::Error>) -> Result<(u16, Value), Failure> {
    let at_url = |it: Failure| Failure { reason: format!("{} at {url}", it.reason), ..it };
    let failed = |error: ureq::Error| at_url(Failure::unanswered("the provider", error));
    let mut answer = answer.map_err(failed)?;
    if matches!(answer.status().as_u16(), 408 | 429 | 500..) {
        return Err(at_url(Failure::refused("the provider", &answer)));
    }
    let body = answer.body_mut().with_config().limit(ANSWER_BYTES_MAX).read_to_vec();
    let body = body.map_err(failed)?;
    let json =
        serde_json::from_slice(&body).unwrap_or_else(|_| String::from_utf8_lossy(&body).into());
    Ok((answer.status().as_u16(), json))
}

fn refused(why: impl Into<Rejection>) -> Verdict {
    Verdict::Refused(why.into())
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
