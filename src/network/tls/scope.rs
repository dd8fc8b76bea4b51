//! The names and addresses for which the authority may vouch in a browser.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use ipnet::IpNet;
use rcgen::{CidrSubnet, GeneralSubtree, NameConstraints};

/// One entry of a [`Scope`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Site {
    /// One name, in lower case.
    Name(String),
    /// A name, and all names below it.
    Domain(String),
    /// One address, or a network.
    Network(IpNet),
}

impl Site {
    /// The name or address `host`. `None` if no certificate can name it.
    pub(super) fn of_host(host: &str) -> Option<Self> {
        match host.trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(ip) => Some(Self::Network(ip.into())),
            Err(_) => dns_name(host).map(Self::Name),
        }
    }

    /// The domain or network in `text`, such as `chat.example.org` or `10.0.0.0/24`.
    pub(crate) fn range(text: &str) -> Option<Self> {
        if let Ok(network) = text.parse::<IpNet>() {
            return Some(Self::Network(network.trunc()));
        }
        Some(match Self::of_host(text.trim_start_matches("*.").trim_start_matches('.'))? {
            Self::Name(name) => Self::Domain(name),
            address => address,
        })
    }

    fn name(&self) -> Option<&str> {
        match self {
            Self::Name(name) | Self::Domain(name) => Some(name),
            Self::Network(_) => None,
        }
    }

    fn is_below(&self, domain: &str) -> bool {
        self.name().and_then(|name| name.strip_suffix(domain)).is_some_and(|it| it.ends_with('.'))
    }

    fn covers(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Network(network), Self::Network(other)) => network.contains(other),
            (Self::Domain(domain), _) => other.name() == Some(domain) || other.is_below(domain),
            _ => self == other,
        }
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(name) => f.write_str(name),
            Self::Domain(name) => write!(f, "{name} and the names below it"),
            Self::Network(it) if it.prefix_len() == it.max_prefix_len() => it.addr().fmt(f),
            Self::Network(network) => network.fmt(f),
        }
    }
}

fn dns_name(text: &str) -> Option<String> {
    let name = text.strip_suffix('.').unwrap_or(text);
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    let is_label = |label: &str| !label.is_empty() && label.bytes().all(is_allowed);
    name.split('.').all(is_label).then(|| name.to_ascii_lowercase())
}

/// Sites of which none covers another. So their order and repetitions do not change the certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Scope(pub(super) Vec<Site>);

impl Scope {
    pub(super) fn new(sites: impl IntoIterator<Item = Site>) -> Self {
        let given: Vec<Site> = sites.into_iter().collect();
        // Name constraints cannot permit a name and only some of the names below it.
        let widened = given.iter().map(|site| match site {
            Site::Name(name) if given.iter().any(|other| other.is_below(name)) => {
                Site::Domain(name.clone())
            }
            site => site.clone(),
        });
        let all: BTreeSet<Site> = widened.collect();
        let is_needed = |site: &&Site| !all.iter().any(|it| it != *site && it.covers(site));
        Self(all.iter().filter(is_needed).cloned().collect())
    }

    /// The scope in the terms of RFC 5280, section 4.2.1.10.
    pub(super) fn constraints(&self) -> NameConstraints {
        let subnet = |ip, bits| GeneralSubtree::IpAddress(CidrSubnet::from_addr_prefix(ip, bits));
        let (mut permitted, mut excluded) = (Vec::new(), Vec::new());
        for site in &self.0 {
            permitted.push(match site {
                Site::Name(name) | Site::Domain(name) => GeneralSubtree::DnsName(name.clone()),
                Site::Network(network) => subnet(network.addr(), network.prefix_len()),
            });
            // A permitted name includes those below it. A machine called `chat` must not open the top-level domain of that name.
            if let Site::Name(name) = site {
                excluded.push(GeneralSubtree::DnsName(format!(".{name}")));
            }
        }
        // A kind of name that the constraints do not mention has no limit.
        if self.0.iter().all(|site| site.name().is_none()) {
            permitted.push(GeneralSubtree::DnsName("invalid".into()));
        }
        if self.0.iter().all(|site| site.name().is_some()) {
            excluded.extend([subnet([0_u8; 4].into(), 0), subnet([0_u8; 16].into(), 0)]);
        }
        NameConstraints { permitted_subtrees: permitted, excluded_subtrees: excluded }
    }
}
