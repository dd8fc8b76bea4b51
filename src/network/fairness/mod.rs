//! The mechanisms with which a server shares its resources among clients. The limits themselves are set by their users.
//!
//! Must not know: sockets, rooms, clocks. It is told the time.
//!
//! | mechanism | answers | used for |
//! |---|---|---|
//! | [`source_of`] | which addresses count as one | all limits per address |
//! | [`Bucket`] | how much a client has used lately | the server's time, and the bytes written per day |
//! | [`FairQueue`] | which client is next | the readers of strangers, and passwords to check |

use std::net::{IpAddr, Ipv6Addr};

mod bucket;
mod queue;

pub(crate) use bucket::{Bucket, Buckets, Drain};
pub(crate) use queue::FairQueue;

/// The source that an address belongs to. For IPv6 that is its network, because a single customer has 2^64 addresses.
pub(crate) fn source_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(v6) if !v6.is_loopback() => Ipv6Addr::from_bits(v6.to_bits() >> 64 << 64).into(),
        single => single,
    }
}

/// Like [`source_of`], but `None` for this machine, where a proxy may stand for many clients.
pub(crate) fn remote_source(address: IpAddr) -> Option<IpAddr> {
    (!address.to_canonical().is_loopback()).then(|| source_of(address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_of_ipv6_is_one_source() {
        let source = |text: &str| source_of(text.parse().unwrap());
        assert_eq!(source("2001:db8:1:2:3::4"), source("2001:db8:1:2::"));
        assert_ne!(source("2001:db8:1:3::"), source("2001:db8:1:2::"));
        assert_eq!(source("::ffff:10.0.0.1"), source("10.0.0.1"));
        assert_ne!(source("10.0.0.2"), source("10.0.0.1"));
        assert!(source("::1").is_loopback(), "a proxy on this machine stands for many clients");
    }
}
