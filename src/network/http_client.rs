//! The client for all requests of this program to the HTTP servers of others.
//!
//! ```text
//!   config     authorities, the operator's proxy, and when a connection counts as stalled
//!   Failure    why an attempt has failed, and whether another may succeed
//!   Repeats    the pauses between attempts, and their bound
//!   Download   a body that goes on where it was cut
//! ```
//!
//! An attempt includes reading its answer. The caller says what is safe to repeat. Push repeats through its schedule, which holds no thread.

use std::io::{self, ErrorKind};
use std::time::Duration;

use rustls::pki_types::CertificateDer;
use ureq::config::ConfigBuilder;
use ureq::http::Response;
use ureq::tls::{Certificate, TlsConfig};
use ureq::typestate::AgentScope;
use ureq::{Agent, Body, Error, Proxy, ProxyProtocol};

pub(crate) use self::download::{Download, range_from};
pub(crate) use self::repeats::{Repeats, stop_with};
use crate::domain::outbound::{HttpProxy, Outbound};

mod download;
mod repeats;

/// An attempt that is slower is given up.
const BYTES_PER_SECOND_LEAST: u64 = 32 * 1024;

/// The settings of a client that trusts the system's authorities. No status counts as an error.
pub(crate) fn config(outbound: &Outbound) -> ConfigBuilder<AgentScope> {
    let roots = rustls_native_certs::load_native_certs().certs;
    if roots.is_empty() {
        log::warn!("this system trusts no certificate authority; install ca-certificates");
    }
    config_trusting(outbound, &roots)
}

/// [`config`] for a client that trusts only the `roots`.
pub(crate) fn config_trusting(
    outbound: &Outbound,
    roots: &[CertificateDer],
) -> ConfigBuilder<AgentScope> {
    let roots = roots.iter().map(|der| Certificate::from_der(der).to_owned());
    let tls = TlsConfig::builder()
        .unversioned_rustls_crypto_provider(super::tls::usual_provider().into())
        .root_certs(roots.into());
    let timeout = Some(outbound.timeout);
    Agent::config_builder()
        .tls_config(tls.build())
        // Neither the environment nor a redirect chooses the address.
        .proxy(outbound.proxy.as_ref().map(proxy_of))
        .max_redirects(0)
        .http_status_as_error(false)
        .timeout_resolve(timeout)
        .timeout_connect(timeout)
        .timeout_per_read(timeout)
        .timeout_per_write(timeout)
        .user_agent("roundtable")
}

fn proxy_of(given: &HttpProxy) -> Proxy {
    let protocol = if given.has_tls { ProxyProtocol::Https } else { ProxyProtocol::Http };
    // Also for plain HTTP: a proxy that forwards a request may change what was signed.
    let mut proxy = Proxy::builder(protocol).host(&given.host).port(given.port).force_tunnel(true);
    if let Some((user, password)) = &given.login {
        proxy = proxy.username(user).password(password);
    }
    for host in given.except.iter().map(|it| it.trim_end_matches('.')) {
        proxy = proxy.no_proxy(host).no_proxy(&format!(".{host}"));
    }
    proxy.build().expect("the settings have checked the host")
}

/// The time limit of an attempt that moves this number of `bytes`. It ends one that trickles, and so never reaches its `timeout`.
pub(crate) fn time_for(bytes: u64, timeout: Duration) -> Duration {
    3 * timeout + Duration::from_secs(bytes / BYTES_PER_SECOND_LEAST)
}

/// The header `name` of `answer`, or an empty text.
pub(crate) fn header<'a>(answer: &'a Response<Body>, name: &str) -> &'a str {
    answer.headers().get(name).and_then(|it| it.to_str().ok()).unwrap_or_default()
}

/// The pause that a `Retry-After` with this `text` asks for: a number of seconds, or a date. `now_ms` is the time since 1970.
pub(crate) fn retry_after(text: &str, now_ms: u64) -> Duration {
    let date = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text).ok();
    match date.and_then(|date| u64::try_from(date.as_millisecond()).ok()) {
        Some(until_ms) => Duration::from_millis(until_ms.saturating_sub(now_ms)),
        None => Duration::from_secs(text.parse().unwrap_or(0)),
    }
}

/// Why an attempt has failed.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) reason: String,
    /// That of a refusal.
    pub(crate) status: Option<u16>,
    /// The least pause before another attempt. `None` if that would fail, too.
    pub(crate) pause: Option<Duration>,
}

impl Failure {
    pub(crate) fn permanent(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), status: None, pause: None }
    }

    pub(crate) fn temporary(reason: impl Into<String>) -> Self {
        Self { pause: Some(Duration::ZERO), ..Self::permanent(reason) }
    }

    /// The server `who` has sent `answer`, whose status is not the wanted one.
    pub(crate) fn refused(who: &str, answer: &Response<Body>) -> Self {
        let status = answer.status().as_u16();
        let now_ms = jiff::Timestamp::now().as_millisecond().unsigned_abs();
        let may_pass = matches!(status, 408 | 429 | 500 | 502..=504 | 509 | 520..);
        Self {
            reason: format!("{who} answers {}", answer.status()),
            status: Some(status),
            pause: may_pass.then(|| retry_after(header(answer, "retry-after"), now_ms)),
        }
    }

    /// Like [`unanswered`](Self::unanswered), for a request of `agent` to `url`. If no connection came about, a proxy on the way is named.
    pub(crate) fn unreached(who: &str, (agent, url): (&Agent, &str), error: Error) -> Self {
        let is_proxied = agent
            .config()
            .proxy()
            .is_some_and(|proxy| !proxy.is_no_proxy(&url.parse().unwrap_or_default()));
        let is_unconnected = match &error {
            Error::Io(error) => matches!(
                error.kind(),
                ErrorKind::ConnectionRefused
                    | ErrorKind::HostUnreachable
                    | ErrorKind::NetworkUnreachable
            ),
            other => matches!(other, Error::HostNotFound | Error::ConnectionFailed),
        };
        let proxy = format!("the proxy (--http-proxy) for {who}");
        Self::unanswered(if is_proxied && is_unconnected { &proxy } else { who }, error)
    }

    /// The server `who` has sent no answer, or only a part.
    pub(crate) fn unanswered(who: &str, error: impl Into<Error>) -> Self {
        let (may_pass, words) = match error.into() {
            // This is how TLS refuses a certificate.
            Error::Io(it) => (it.kind() != ErrorKind::InvalidData, it.to_string()),
            Error::Timeout(_) => (true, "timeout".into()),
            Error::ConnectProxyFailed(it) => {
                (!it.contains("responded 4"), format!("--http-proxy: {it}"))
            }
            it @ (Error::HostNotFound
            | Error::ConnectionFailed
            | Error::Protocol(_)
            | Error::BodyStalled) => (true, it.to_string()),
            it => (false, it.to_string()),
        };
        // Some errors quote the address, whose query may have a signature or a token.
        let reason =
            format!("{who} does not answer ({})", words.split('?').next().unwrap_or_default());
        if may_pass { Self::temporary(reason) } else { Self::permanent(reason) }
    }
}

impl From<Failure> for io::Error {
    fn from(failure: Failure) -> Self {
        let kind = if failure.status == Some(404) { ErrorKind::NotFound } else { ErrorKind::Other };
        Self::new(kind, failure.reason)
    }
}
