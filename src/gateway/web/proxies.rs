//! Reverse proxies: the address of the client behind one, and warnings about their settings.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use ipnet::IpNet;
use parking_lot::Mutex;

/// The least time between two warnings about the same mistake. Anybody can cause them.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The address of the client, if `peer` is one of the `trusted` proxies. Each proxy appends the address of its own client to
/// `forwarded_for`. So the client is the last one that is no trusted proxy; it may have made up those before it.
pub(super) fn client(
    trusted: &[IpNet],
    peer: IpAddr,
    forwarded_for: &[Option<IpAddr>],
) -> Option<IpAddr> {
    let is_trusted =
        |ip: IpAddr| trusted.iter().any(|network| network.contains(&ip.to_canonical()));
    let mut earlier = forwarded_for.iter().rev().map_while(|ip| *ip);
    let mut client = None;
    while is_trusted(client.unwrap_or(peer))
        && let Some(ip) = earlier.next()
    {
        client = Some(ip);
    }
    client
}

/// A request that shows a wrong setting of a proxy or of the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mistake {
    UnknownHost,
    UnknownOrigin,
    NoUpgrade,
    UntrustedProxy,
}

/// When each mistake was last logged.
#[derive(Debug, Default)]
pub(super) struct Warnings(Mutex<BTreeMap<Mistake, Instant>>);

impl Warnings {
    /// Whether `mistake` is to be logged `now`.
    pub(super) fn is_due(&self, mistake: Mistake, now: Instant) -> bool {
        let mut logged = self.0.lock();
        let is_due = logged.get(&mistake).is_none_or(|at| now >= *at + WARN_EVERY);
        if is_due {
            logged.insert(mistake, now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::super::request::Head;
    use super::*;

    #[test]
    fn the_client_is_the_last_address_that_is_no_trusted_proxy() {
        let trusted = ["127.0.0.1/32", "10.0.0.0/8"].map(|network| network.parse().unwrap());
        for (peer, header, expected) in [
            ("127.0.0.1", "192.0.2.1", Some("192.0.2.1")),
            ("::ffff:127.0.0.1", "192.0.2.1:4711", Some("192.0.2.1")),
            ("127.0.0.1", "[2001:db8::1]:4711", Some("2001:db8::1")),
            ("127.0.0.1", "[2001:db8::1]", Some("2001:db8::1")),
            ("127.0.0.1", "192.0.2.9, 192.0.2.1,10.0.0.7", Some("192.0.2.1")),
            ("127.0.0.1", "192.0.2.9\r\nX-Forwarded-For: 192.0.2.1", Some("192.0.2.1")),
            ("127.0.0.1", "10.0.0.8, 10.0.0.7", Some("10.0.0.8")),
            ("127.0.0.1", "192.0.2.9, unknown", None),
            ("127.0.0.1", "", None),
            ("192.0.2.2", "192.0.2.1", None),
        ] {
            let text = format!("GET /ws HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: {header}\r\n\r\n");
            let head = Head::parse(text.as_bytes()).unwrap().0.unwrap();
            let found = client(&trusted, peer.parse().unwrap(), &head.forwarded_for);
            assert_eq!(found, expected.map(|ip| ip.parse().unwrap()), "{peer} {header}");
        }
    }

    #[test]
    fn each_mistake_is_logged_once_a_minute() {
        let (warnings, now) = (Warnings::default(), crate::testing::start());
        let times = [now, now + WARN_EVERY / 2, now + WARN_EVERY];
        assert_eq!(times.map(|at| warnings.is_due(Mistake::NoUpgrade, at)), [true, false, true]);
        assert!(warnings.is_due(Mistake::UnknownHost, now + WARN_EVERY));
    }
}
