//! The thread `time-sync`: asks the time servers for [`TimeSync`](crate::server::core::time_sync::TimeSync).

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use rsntp::{Config, KissCode, LeapIndicator, ProtocolError, SntpClient};
use rsntp::{SynchronizationError, SynchronizationResult};

use super::Shell;
use crate::domain::timestamp::AHEAD_MS_MAX;
use crate::network::backoff::Backoff;
use crate::network::outgoing::is_timeout;
use crate::server::core::time_sync::TimeAnswer;

/// From an answer to the next query. Doubles when a server asks for fewer queries, up to [`INTERVAL_MAX`].
const INTERVAL: Duration = Duration::from_secs(64);
const INTERVAL_MAX: Duration = Duration::from_secs(1024);
/// From a query without an answer to the next one of that server. Doubles each time, up to [`INTERVAL_MAX`]. RFC 4330 forbids less
/// than 15 s for public servers.
const RETRY_INTERVAL: Duration = Duration::from_secs(16);
/// The pause after a server has denied access. It ends, because the refusal may be forged: `rsntp` reports it without
/// comparing its origin timestamp, which RFC 8633 demands.
const DENIED_INTERVAL: Duration = Duration::from_secs(3600);
/// How long to wait for an answer. One from the other side of the earth takes 300 ms. Tests rely on a slow answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(if cfg!(test) { 20 } else { 1 });

impl Shell {
    /// The body of `time-sync`. The node is locked only to report the outcome of a query.
    pub(super) fn sync_time(self: &Arc<Self>) {
        let mut schedule = Schedule::of(self.step(|node, _| node.time_sync.servers.clone()));
        while let Some((pause, source)) = schedule.take_next()
            && self.threads.wait(pause)
        {
            let server = source.address.clone();
            let (outcome, answer) = query(&server);
            if outcome == Outcome::Denied {
                log::warn!("time server {server} denies access: it is not asked for an hour");
            }
            self.step(|node, step| {
                node.time_sync.take(match answer {
                    Ok((offset_ms, delay_ms)) => {
                        Ok(TimeAnswer { server, offset_ms, delay_ms, at: step.now })
                    }
                    Err(failure) => Err(format!("{server} {failure}")),
                });
            });
            schedule.put_back(source, outcome);
        }
    }
}

/// How a query ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Answered,
    Failed,
    /// The kiss-o'-death RATE.
    TooOften,
    /// The kiss-o'-death DENY or RSTR.
    Denied,
}

/// A time server, and how often it may be asked.
#[derive(Debug)]
struct Source {
    address: String,
    /// The time until it may be asked.
    wait: Duration,
    /// The pause after its next answer.
    interval: Backoff,
    /// The pause after its next failure.
    retry: Backoff,
}

/// Which time server is asked when. The one that answered last comes first.
#[derive(Debug)]
struct Schedule(VecDeque<Source>);

impl Schedule {
    fn of(addresses: Vec<String>) -> Self {
        let [interval, retry] =
            [INTERVAL, RETRY_INTERVAL].map(|first| Backoff::new(first, INTERVAL_MAX));
        let source = |address| Source { address, wait: Duration::ZERO, interval, retry };
        Self(addresses.into_iter().map(source).collect())
    }

    /// Removes the server to ask next, and returns it with the pause before that.
    fn take_next(&mut self) -> Option<(Duration, Source)> {
        let (at, _) = self.0.iter().enumerate().min_by_key(|(_, source)| source.wait)?;
        let next = self.0.remove(at)?;
        self.0.iter_mut().for_each(|other| other.wait -= next.wait);
        Some((next.wait, next))
    }

    fn put_back(&mut self, mut source: Source, outcome: Outcome) {
        if outcome == Outcome::Answered {
            (source.wait, source.retry.next) = (source.interval.next, RETRY_INTERVAL);
            self.0.iter_mut().for_each(|other| other.wait = other.wait.max(source.wait));
            return self.0.push_front(source);
        }
        if outcome == Outcome::TooOften {
            source.interval.fail();
        }
        if source.interval.has_failed() {
            // It has asked for fewer queries, and that includes retries.
            source.retry.next = source.retry.next.max(source.interval.next);
        }
        let retry = source.retry.fail();
        source.wait = if outcome == Outcome::Denied { DENIED_INTERVAL } else { retry };
        self.0.push_back(source);
    }
}

/// Asks `server`. Returns the offset and the delay in milliseconds, or the failure in words.
fn query(server: &str) -> (Outcome, Result<(f64, f64), String>) {
    let asked = ask(server);
    let answer = asked.as_ref().map_err(in_words).and_then(check);
    let outcome = match asked {
        Err(SynchronizationError::ProtocolError(ProtocolError::KissODeath(kiss))) => match kiss {
            KissCode::AccessDenied => Outcome::Denied,
            KissCode::RateExceeded => Outcome::TooOften,
            _ => Outcome::Failed,
        },
        _ if answer.is_ok() => Outcome::Answered,
        _ => Outcome::Failed,
    };
    (outcome, answer)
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

#[cfg(test)]
mod tests {
    use std::net::UdpSocket;

    use super::Outcome::{Answered, Denied, Failed, TooOften};
    use super::*;

    /// The queries that end with `outcomes`, each as the server and the seconds before it.
    fn queries(servers: &[&str], outcomes: &[Outcome]) -> String {
        let mut schedule = Schedule::of(servers.iter().map(ToString::to_string).collect());
        let queries = outcomes.iter().map(|outcome| {
            let (pause, source) = schedule.take_next().unwrap();
            let query = format!("{}+{}", source.address, pause.as_secs());
            schedule.put_back(source, *outcome);
            query
        });
        queries.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_silent_server_is_asked_less_and_less_often() {
        let expected = "a+0 a+16 a+32 a+64 a+128 a+256 a+512 a+1024 a+1024";
        assert_eq!(queries(&["a"], &[Failed; 9]), expected);
        assert_eq!(queries(&["a", "b"], &[Failed; 6]), "a+0 b+0 a+16 b+0 a+32 b+0");
        let outcomes = [Failed, Failed, Answered, Failed, Failed];
        assert_eq!(queries(&["a"], &outcomes), "a+0 a+16 a+32 a+64 a+16");
    }

    #[test]
    fn the_server_that_answered_is_asked_again() {
        let outcomes = [Failed, Answered, Answered, Failed, Answered];
        assert_eq!(queries(&["a", "b"], &outcomes), "a+0 b+0 b+64 b+64 a+0");
    }

    #[test]
    fn a_server_that_wants_fewer_queries_gets_fewer_retries_too() {
        let outcomes = [TooOften, Answered, Failed, Failed, Failed];
        assert_eq!(queries(&["a"], &outcomes), "a+0 a+128 a+128 a+128 a+256");
    }

    #[test]
    fn a_server_that_denies_access_is_asked_again_after_an_hour() {
        assert_eq!(queries(&["a"], &[Denied, Answered, Answered]), "a+0 a+3600 a+64");
        assert_eq!(queries(&["a", "b"], &[Denied, Failed, Failed]), "a+0 b+0 b+16");
    }

    #[test]
    fn a_kiss_of_death_is_understood() {
        let server = UdpSocket::bind("127.0.0.1:0").unwrap();
        let address = server.local_addr().unwrap().to_string();
        for (code, expected) in [(b"DENY", Denied), (b"RATE", TooOften), (b"INIT", Failed)] {
            std::thread::scope(|scope| {
                scope.spawn(|| {
                    let (_, from) = server.recv_from(&mut [0; 100]).unwrap();
                    let mut kiss = [0; 48];
                    kiss[0] = 4 << 3 | 4; // version 4, mode server
                    kiss[12..16].copy_from_slice(code);
                    server.send_to(&kiss, from).unwrap();
                });
                assert_eq!(query(&address).0, expected);
            });
        }
    }
}
