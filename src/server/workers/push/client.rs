//! Sends one notification to a push service: encrypted for the browser (RFC 8291), signed (RFC 8292), and posted (RFC 8030).

use std::io::Read;
use std::net::IpAddr;
use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey};
use serde_json::json;
use sha2::{Digest, Sha256};
use ureq::Agent;
use ureq::unversioned::transport::DefaultConnector;

use super::{Attempt, PushSettings, Pusher, encryption};
use crate::network::http_client;
use crate::protocol::content::{Notification, Subscription};
use crate::server::chat_state::push::PushKey;
use crate::server::workers::addresses;
use crate::server::workers::carrier::Client;

/// If this variable is 1, the server pushes to loopback and nowhere else. For tests.
const LOOPBACK_VARIABLE: &str = "ROUNDTABLE_PUSH_TO_LOOPBACK";
/// How long after its message a notification is of use, in milliseconds.
pub(crate) const LASTS_MS: u64 = 24 * 60 * 60 * 1000;
/// The longest time of an attempt.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How much of a refusal is read, in bytes, and how many characters of it are logged.
const REFUSAL_BYTES_MAX: u64 = 8192;
const REASON_CHARS_MAX: usize = 200;
const HOUR_MS: u64 = 60 * 60 * 1000;

/// What became of an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The service has taken the notification.
    Taken,
    /// The subscription has ended, or can never work.
    Gone,
    /// The service wants a shorter one.
    TooLarge,
    /// It has failed for this reason, and may succeed after this time.
    Later(String, Duration),
    /// It has failed for this reason, and would fail again.
    Refused(String),
}

pub(super) fn draw_key() -> std::io::Result<PushKey> {
    loop {
        let mut secret = [0; 32];
        getrandom::fill(&mut secret).map_err(|error| std::io::Error::other(error.to_string()))?;
        if let Ok(key) = SigningKey::from_slice(&secret) {
            return Ok(PushKey { secret, public: public_part(&key) });
        }
    }
}

fn public_part(key: &SigningKey) -> String {
    BASE64URL_NOPAD.encode(key.verifying_key().to_sec1_point(false).as_bytes())
}

/// A client of push services. It reaches only public addresses.
pub(super) struct PushClient {
    agent: Agent,
    /// With a proxy: its agent, and the domains that are reached through it.
    proxied: Option<(Agent, &'static [&'static str])>,
    settings: PushSettings,
}

impl Client<Pusher> for PushClient {
    fn new(settings: &PushSettings) -> Self {
        let loopback = std::env::var_os(LOOPBACK_VARIABLE).is_some_and(|value| value == "1");
        let outbound = &settings.outbound;
        let config =
            || http_client::config(outbound).timeout_global(Some(TIMEOUT)).https_only(true);
        let domains = if loopback { &["localhost"] } else { addresses::OF_BROWSERS };
        let rule: fn(IpAddr) -> bool =
            if loopback { |ip| ip.is_loopback() } else { addresses::is_public };
        let resolver = addresses::Allowed(rule);
        Self {
            agent: Agent::with_parts(
                config().proxy(None).build(),
                DefaultConnector::new(),
                resolver,
            ),
            proxied: outbound.proxy.as_ref().map(|_| (config().build().into(), domains)),
            settings: settings.clone(),
        }
    }

    fn send(&self, attempt: &Attempt) -> Outcome {
        let (to, notification, now_ms) =
            (&attempt.device.to, &attempt.notification, attempt.now_ms);
        let Some(body) = encrypted(to, notification) else { return Outcome::Gone };
        let Some(authorization) = self.authorization(to, now_ms) else {
            return Outcome::Refused("the cluster's key for pushes is damaged".into());
        };
        let left_ms = LASTS_MS.saturating_sub(now_ms.saturating_sub(notification.ms));
        // The service reads the topic, and must not learn the room from it.
        let topic =
            Sha256::new().chain_update(&*to.auth).chain_update(notification.room_id.as_str());
        let agent = match &self.proxied {
            Some((agent, domains)) if addresses::is_within(&to.endpoint, domains) => agent,
            _ => &self.agent,
        };
        let request = (agent.post(&to.endpoint))
            .header("Authorization", authorization)
            .header("Content-Encoding", "aes128gcm")
            .header("Content-Type", "application/octet-stream")
            .header("TTL", left_ms / 1000)
            .header("Topic", BASE64URL_NOPAD.encode(&topic.finalize()[..24]))
            .header("Urgency", if notification.is_urgent { "high" } else { "normal" });
        match request.send(&body[..]) {
            Ok(answer) if answer.status().is_success() => Outcome::Taken,
            Ok(mut answer) => {
                // Microsoft's service sends no body.
                let told = answer.headers().get("x-wns-error-description").cloned();
                let told = told.as_ref().map_or(&[][..], |value| value.as_bytes());
                let words = words_of(told.chain(answer.body_mut().as_reader()), &to.endpoint);
                let wait = http_client::header(&answer, "retry-after");
                outcome_of(answer.status().as_u16(), &words, wait, now_ms)
            }
            Err(ureq::Error::Http(_)) => Outcome::Gone,
            Err(ureq::Error::BadUri(reason)) => Outcome::Refused(reason),
            Err(error) => Outcome::Later(error.to_string(), Duration::ZERO),
        }
    }
}

impl PushClient {
    /// The signed token for the service of `to`. It stays the same for an hour, so that the service can remember its check.
    fn authorization(&self, to: &Subscription, now_ms: u64) -> Option<String> {
        let key = SigningKey::from_slice(&self.settings.secret).ok()?;
        let host = to.service().strip_suffix(":443").unwrap_or(to.service());
        let expires = (now_ms / HOUR_MS + 12) * HOUR_MS / 1000;
        let mut claims = json!({ "aud": format!("https://{host}"), "exp": expires });
        let contact = self.settings.contact.as_deref().unwrap_or(&to.origin);
        if !contact.is_empty() {
            claims["sub"] = contact.into();
        }
        let parts = [json!({ "typ": "JWT", "alg": "ES256" }), claims];
        let signed = parts.map(|it| BASE64URL_NOPAD.encode(it.to_string().as_bytes())).join(".");
        let signature: Signature = key.sign(signed.as_bytes());
        let signature = BASE64URL_NOPAD.encode(&signature.to_bytes());
        Some(format!("vapid t={signed}.{signature}, k={}", public_part(&key)))
    }
}

/// `None` if the keys of the browser are none.
fn encrypted(to: &Subscription, notification: &Notification) -> Option<Vec<u8>> {
    let bytes = |text: &str| BASE64URL_NOPAD.decode(text.as_bytes()).ok();
    let auth: [u8; 16] = bytes(&to.auth)?.try_into().ok()?;
    encryption::encrypt(&serde_json::to_vec(notification).ok()?, &bytes(&to.p256dh)?, &auth)
}

/// The beginning of the `body` of a refusal, as one line for the log. The secret end of `endpoint` is left out.
fn words_of(body: impl Read, endpoint: &str) -> String {
    let mut bytes = Vec::new();
    // The status counts without it.
    let _ = body.take(REFUSAL_BYTES_MAX).read_to_end(&mut bytes);
    let secret = endpoint.rsplit(['/', '=']).find(|it| !it.is_empty()).unwrap_or(endpoint);
    let text = String::from_utf8_lossy(&bytes).replace(secret, "…").replace(char::is_control, " ");
    text.trim().chars().take(REASON_CHARS_MAX).collect()
}

/// What a refusal with this `status` and these `words` means. `retry_after` is a number of seconds, a date, or empty.
fn outcome_of(status: u16, words: &str, retry_after: &str, now_ms: u64) -> Outcome {
    let colon = if words.is_empty() { "" } else { ": " };
    let reason = format!("it answers with the status {status}{colon}{words}");
    match status {
        404 | 410 => Outcome::Gone,
        413 => Outcome::TooLarge,
        // Microsoft's service throttles with 406.
        406 | 408 | 429 | 500.. => {
            let pause = http_client::retry_after(retry_after, now_ms);
            Outcome::Later(reason, pause.min(Duration::from_millis(LASTS_MS)))
        }
        _ => Outcome::Refused(reason),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_names_a_pause_in_seconds_or_by_a_date() {
        let date = "Thu, 01 Jan 1970 00:02:00 GMT";
        for (text, seconds) in [("7", 7), (date, 100), ("", 0), ("-1", 0), ("99999999999", 86_400)]
        {
            let Outcome::Later(_, pause) = outcome_of(429, "", text, 20_000) else {
                panic!("{text}")
            };
            assert_eq!(pause, Duration::from_secs(seconds), "{text}");
        }
        assert!(matches!(outcome_of(307, "", "", 0), Outcome::Refused(_)));
        assert!(matches!(outcome_of(406, "", "1", 0), Outcome::Later(..)));
    }

    #[test]
    fn a_refusal_has_the_reason_of_the_service_but_not_the_endpoint() {
        let words = words_of(&b"BadJwtToken\nfor /a1b2\n"[..], "https://push.example/a1b2");
        let reason = "it answers with the status 403: BadJwtToken for /…";
        assert_eq!(outcome_of(403, &words, "", 0), Outcome::Refused(reason.into()));
        assert_eq!(words_of(std::io::repeat(b'x'), "/a").len(), REASON_CHARS_MAX);
    }
}
