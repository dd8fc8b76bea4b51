//! The hosts and networks from which a chat fetches no previews. An intranet may have global addresses, as is usual with IPv6.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use ipnet::IpNet;

use super::host_name::ascii_host;
use super::input::trim;

/// The most items of a list.
const ITEMS_MAX: usize = 200;

/// See the module. Its text is a list with commas, such as `2001:db8::/32,corp.example`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Excluded {
    networks: Vec<IpNet>,
    /// Each stands for all names below it, too.
    domains: Vec<String>,
}

impl Excluded {
    #[cfg(any(test, feature = "previews"))]
    pub(crate) fn has_address(&self, address: IpAddr) -> bool {
        self.networks.iter().any(|network| network.contains(&address))
    }

    /// `host` is in ASCII and in lower case.
    #[cfg(any(test, feature = "previews"))]
    pub(crate) fn has_host(&self, host: &str) -> bool {
        let host = host.trim_end_matches('.');
        let mut fronts = self.domains.iter().filter_map(|domain| host.strip_suffix(domain));
        fronts.any(|front| front.is_empty() || front.ends_with('.'))
    }
}

/// `text` as a domain in ASCII. A last label of digits is a mistyped address.
fn domain_of(text: &str) -> Option<String> {
    let domain = ascii_host(text.trim_start_matches(['*', '.']).trim_end_matches('.'))?;
    let is_label = |label: &str| {
        (1..64).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    let ends_with_word = domain.rsplit('.').next()?.contains(|c: char| !c.is_ascii_digit());
    (domain.split('.').all(is_label) && ends_with_word).then(|| domain.to_ascii_lowercase())
}

impl FromStr for Excluded {
    /// It continues a sentence that begins with the text.
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let items = text.split([',', ' ']).map(trim).filter(|item| !item.is_empty());
        if items.clone().count() > ITEMS_MAX {
            return Err(format!("has more than {ITEMS_MAX} items"));
        }
        let mut excluded = Self::default();
        for item in items {
            let single = item.trim_matches(['[', ']']).parse::<IpAddr>().map(IpNet::from);
            match (single.or_else(|_| item.parse()), domain_of(item)) {
                (Ok(network), _) => excluded.networks.push(network.trunc()),
                (_, Some(domain)) => excluded.domains.push(domain),
                _ => {
                    return Err(format!(
                        "has {item:?}, which is neither a network such as 2001:db8::/32 nor a host name"
                    ));
                }
            }
        }
        Ok(excluded)
    }
}

impl fmt::Display for Excluded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let items = self.networks.iter().map(IpNet::to_string).chain(self.domains.clone());
        f.write_str(&items.collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_networks_and_domains() {
        let excluded: Excluded =
            "*.Corp.example, 2a00:1::5/32 1.2.3.4,müller.example.".parse().unwrap();
        assert_eq!(
            excluded.to_string(),
            "2a00:1::/32,1.2.3.4/32,corp.example,xn--mller-kva.example"
        );
        let hosts = ["corp.example", "wiki.corp.example.", "mycorp.example", "corp.example.org"];
        assert_eq!(hosts.map(|host| excluded.has_host(host)), [true, true, false, false]);
        let addresses = ["2a00:1:ffff::1", "1.2.3.4", "2a00:2::1", "1.2.3.5"];
        assert_eq!(
            addresses.map(|text| excluded.has_address(text.parse().unwrap())),
            [true, true, false, false]
        );
        for wrong in ["1.2.3", "1.2.3.4/33", "https://corp.example", "corp.example:80", "*", "?"] {
            assert!(wrong.parse::<Excluded>().is_err(), "{wrong}");
        }
    }
}
