//! Which addresses a server pushes to, and fetches previews from.
//!
//! Any member chooses an endpoint or a link, and must not reach the server's own network with it. The rule is applied to the resolved addresses
//! that are then connected to, so a name cannot pass the check and lead elsewhere. A proxy resolves names by itself, so it is used only for
//! [`OF_BROWSERS`], whose addresses no member controls.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::LazyLock;

use ipnet::IpNet;
use ureq::config::Config;
use ureq::http::Uri;
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;

/// Networks for special purposes: private, local, multicast, tunnels, examples. For IPv6, all outside of `2000::/3` too.
static SPECIAL: LazyLock<Vec<IpNet>> = LazyLock::new(|| {
    let all = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 \
               192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/3 \
               ::/3 4000::/2 8000::/1 2001::/23 2001:db8::/32 2002::/16 3fff::/20";
    all.split(' ').map(|network| network.parse().expect("these are networks")).collect()
});

/// The domains of the push services of Chrome, its beta and Chromium builds, Firefox, Safari and Edge.
pub(super) const OF_BROWSERS: &[&str] = &[
    "fcm.googleapis.com",
    "jmt17.google.com",
    "push.services.mozilla.com",
    "push.apple.com",
    "notify.windows.com",
];

/// Whether the host of `endpoint` is one of `domains`, or below one.
pub(super) fn is_within(endpoint: &str, domains: &[&str]) -> bool {
    let uri = endpoint.parse::<Uri>().unwrap_or_default();
    let mut fronts = domains.iter().filter_map(|domain| uri.host()?.strip_suffix(domain));
    fronts.any(|front| front.is_empty() || front.ends_with('.'))
}

/// The address that a connection to `address` reaches in the end.
pub(super) fn untranslated(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        // Machines without IPv4 reach such an address through a translator (RFC 6052).
        IpAddr::V6(ip) if ip.segments()[..6] == [0x64, 0xff9b, 0, 0, 0, 0] => {
            Ipv4Addr::from_bits(ip.to_bits() as u32).into()
        }
        ip => ip,
    }
}

/// Whether `address` is on the public internet.
pub(super) fn is_public(address: IpAddr) -> bool {
    !SPECIAL.iter().any(|network| network.contains(&untranslated(address)))
}

/// Resolves a name to those of its addresses that a rule allows.
pub(super) struct Allowed<Rule>(pub(super) Rule);

impl<Rule> fmt::Debug for Allowed<Rule> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Allowed")
    }
}

impl<Rule: Fn(IpAddr) -> bool + Send + Sync + 'static> Resolver for Allowed<Rule> {
    fn resolve(
        &self,
        uri: &Uri,
        config: &Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let (found, mut allowed) =
            (DefaultResolver::default().resolve(uri, config, timeout)?, self.empty());
        found.iter().filter(|it| self.0(it.ip())).for_each(|it| allowed.push(*it));
        if allowed.is_empty() {
            return Err(ureq::Error::BadUri("its address is not public".into()));
        }
        Ok(allowed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_only_resembles_a_service_gets_no_proxy() {
        let is_known = |rest| is_within(&format!("https://{rest}"), &["push.example"]);
        assert!(is_known("push.example/a") && is_known("web.push.example:443/a"));
        for other in [
            "mypush.example",
            "push.example.test",
            "push.example@a.test",
            "a.test/.push.example",
            " ",
        ] {
            assert!(!is_known(other), "{other}");
        }
    }

    #[test]
    fn only_addresses_of_the_internet_are_public() {
        let public = "1.2.3.4 172.32.0.1 100.128.0.1 223.255.255.255 2a00::1 ::ffff:1.2.3.4 64:ff9b::102:304";
        let others = "0.0.0.0 10.1.2.3 100.64.0.1 127.9.9.9 169.254.1.1 172.31.255.255 192.168.0.1 198.19.0.1 224.0.0.1 \
                      255.255.255.255 :: ::1 ::10.0.0.1 ::ffff:127.0.0.1 64:ff9b::a00:1 64:ff9b:1::1 2001::1 2002:a00:1:: \
                      fd00::1 fe80::1 ff02::1 192.0.0.9 192.0.2.1 192.88.99.1 198.51.100.1 203.0.113.1 4000::1 \
                      2001:db8::1 3fff::1";
        for (addresses, expected) in [(public, true), (others, false)] {
            for address in addresses.split(' ') {
                assert_eq!(is_public(address.parse().unwrap()), expected, "{address}");
            }
        }
    }
}
