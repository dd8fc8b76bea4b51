//! The thread `time-sync`: asks the time servers for [`TimeSync`](crate::server::TimeSync).

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use rsntp::{Config, KissCode, LeapIndicator, ProtocolError, SntpClient};
use rsntp::{SynchronizationError, SynchronizationResult};

use super::Shell;
use crate::domain::timestamp::AHEAD_MS_MAX;
use crate::network::outgoing::is_timeout;
use crate::server::core::time_sync::TimeAnswer;

/// From an answer to the next query. Doubles when a server asks for fewer queries, up to [`INTERVAL_MAX`].
const INTERVAL: Duration = Duration::from_secs(64);
const INTERVAL_MAX: Duration = Duration::from_secs(1024);
/// From a round without an answer to the next one. RFC 4330 forbids less than 15 s for public servers.
const RETRY_INTERVAL: Duration = Duration::from_secs(16);
/// How long to wait for an answer. One from the other side of the earth takes 300 ms. Tests rely on a slow answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(if cfg!(test) { 20 } else { 1 });

impl Shell {
    /// The body of `time-sync`. The node is locked only to report the outcome of a query.
    pub(super) fn sync_time(self: &Arc<Self>) {
        // The server that answered last comes first.
        let mut servers = VecDeque::from(self.step(|node, _| node.time_sync.servers.clone()));
        let mut interval = INTERVAL;
        let mut failures = 0;
        while let Some(server) = servers.pop_front() {
            let asked = ask(&server);
            let kiss = match &asked {
                Err(SynchronizationError::ProtocolError(ProtocolError::KissODeath(kiss))) => {
                    Some(*kiss)
                }
                _ => None,
            };
            let answer = asked.map_err(|error| in_words(&error)).and_then(|time| check(&time));
            let answers = answer.is_ok();
            self.step(|node, step| {
                node.time_sync.take(match answer {
                    Ok((offset_ms, delay_ms)) => {
                        Ok(TimeAnswer { server: server.clone(), offset_ms, delay_ms, at: step.now })
                    }
                    Err(failure) => Err(format!("{server} {failure}")),
                });
            });
            if kiss == Some(KissCode::AccessDenied) {
                log::warn!("time server {server} denies access: it is no longer used");
                continue;
            }
            let pause = if answers {
                failures = 0;
                servers.push_front(server);
                interval
            } else {
                failures += 1;
                servers.push_back(server);
                if kiss == Some(KissCode::RateExceeded) {
                    interval = (interval * 2).min(INTERVAL_MAX);
                    interval
                } else if failures % servers.len() == 0 {
                    RETRY_INTERVAL
                } else {
                    Duration::ZERO
                }
            };
            if !self.threads.wait(pause) {
                return;
            }
        }
        log::warn!("no time server is left");
    }
}

/// Asks `server` (`host:port`) for the time. Blocks up to [`ANSWER_LIMIT`], and while the system resolves the name.
fn ask(server: &str) -> Result<SynchronizationResult, SynchronizationError> {
    let no_address = || io::Error::new(ErrorKind::NotFound, "the name has no address");
    let address = server.to_socket_addrs()?.next().ok_or_else(no_address)?;
    let any: IpAddr = match address.ip() {
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let config = Config::default().bind_address((any, 0).into()).timeout(ANSWER_LIMIT);
    SntpClient::with_config(config).synchronize(address)
}

/// The offset and the delay in milliseconds, if the answer can be true.
fn check(time: &SynchronizationResult) -> Result<(f64, f64), String> {
    // A short delay may be measured as negative, by the resolution of the two clocks.
    let delay_ms = time.round_trip_delay().as_secs_f64() * 1000.0;
    let offset_ms = time.clock_offset().as_secs_f64() * 1000.0;
    if time.leap_indicator() == LeapIndicator::AlarmCondition || time.stratum() > 15 {
        Err("is not synchronised itself".into())
    } else if !(-1.0..=ANSWER_LIMIT.as_secs_f64() * 1000.0).contains(&delay_ms) {
        Err(format!("sent an invalid answer: the delay is {delay_ms:.3} ms"))
    } else if offset_ms.abs() > AHEAD_MS_MAX as f64 {
        // Anybody on the path can forge an answer, and the time decides when messages are dropped and tokens expire.
        let seconds = offset_ms / 1000.0;
        Err(format!("differs from the system clock by {seconds:.0} s, too much to be believed"))
    } else {
        Ok((offset_ms, delay_ms.max(0.0)))
    }
}

/// The text follows the server's address, as in "127.0.0.1:123 does not answer".
fn in_words(error: &SynchronizationError) -> String {
    match error {
        SynchronizationError::IOError(error) if is_timeout(error) => "does not answer".into(),
        SynchronizationError::IOError(error) => format!("cannot be reached: {error}"),
        // RFC 5905 sends the stratum of a server that is not synchronised as 0, like that of a kiss-o'-death.
        SynchronizationError::ProtocolError(ProtocolError::KissODeath(
            KissCode::Unknown | KissCode::AssociationNotYetSynchronized,
        )) => "is not synchronised itself".into(),
        SynchronizationError::ProtocolError(error) => format!("sent no time: {error}"),
    }
}
