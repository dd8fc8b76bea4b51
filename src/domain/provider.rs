//! The identity provider: how a server uses it, and what it says about a person.

use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::ids::Name;
use crate::domain::sentence::Sentence;

/// The checked values of the flags `--oidc-…`.
#[derive(Clone, Default)]
pub(crate) struct ProviderSettings {
    pub(crate) issuer: String,
    pub(crate) client_id: String,
    pub(crate) secret: String,
    pub(crate) scopes: Vec<String>,
    pub(crate) groups: Vec<String>,
    pub(crate) groups_claim: String,
    pub(crate) domains: Vec<String>,
    pub(crate) audience: Option<String>,
    /// A further issuer and audience of programs' JWTs.
    pub(crate) programs: Option<(String, String)>,
    pub(crate) login_ms: u64,
}

/// Hides the secret.
impl fmt::Debug for ProviderSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProviderSettings").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}

/// Who somebody is at a provider. Unlike a name or an address, it never passes to another person.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Subject {
    pub(crate) issuer: String,
    pub(crate) id: String,
}

/// A person or program for which the provider vouches, and which the operator allows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) subject: Subject,
    /// The two names that a new account gets.
    pub(crate) name: Name,
    pub(crate) display_name: String,
    pub(crate) lasts_ms: u64,
    /// The provider has no usable name. The server replaces `name` before it appends the entry.
    #[serde(skip)]
    pub(crate) is_nameless: bool,
}

/// Why a sign-on is refused.
#[derive(Clone, Debug)]
pub(crate) struct Rejection {
    pub(crate) reason: String,
    /// What the provider has said about the person. Only operators see it.
    pub(crate) found: String,
    /// The parts of the reason that only an operator can act on.
    pub(crate) advice: &'static [&'static str],
    /// What the chat page translates, unless the fault is for an operator to mend.
    pub(crate) text: Option<Box<Sentence>>,
}

impl<T: Into<String>> From<T> for Rejection {
    fn from(reason: T) -> Self {
        Self { reason: reason.into(), found: String::new(), advice: &[], text: None }
    }
}

/// The result of a [`SignOn`](crate::protocol::content::login::SignOn).
#[derive(Clone, Debug)]
pub(crate) enum Verdict {
    /// The browser goes to `url`, and returns with `state`.
    Redirect {
        url: String,
        state: String,
    },
    Known(Identity),
    Refused(Rejection),
    /// The provider cannot be used now. Another server may reach it.
    Failed(String),
}

/// Whether secrets may be sent to `url`: it has TLS, or is on this machine.
pub(crate) fn is_safe_url(url: &str) -> bool {
    let Some((scheme, rest)) = url.split_once("://") else { return false };
    let place = rest.split(['/', '?']).next().unwrap_or_default();
    let with_port = place.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
    let host = with_port.map_or(place, |(host, _)| host).trim_matches(['[', ']']);
    let is_local = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    url.bytes().all(|c| c.is_ascii_graphic() && c != b'#')
        && !host.is_empty()
        && (scheme == "https" || scheme == "http" && is_local)
}

/// Whether `text` begins like the LDAP name of a group.
fn is_ldap_name(text: &str) -> bool {
    text.trim_start().get(..3).is_some_and(|it| it.eq_ignore_ascii_case("cn="))
}

/// The groups in a list that was split at each comma, also within LDAP names such as `cn=staff,dc=example`.
pub(crate) fn rejoin_groups(pieces: impl Iterator<Item = String>) -> Vec<String> {
    let mut groups: Vec<Vec<String>> = Vec::new();
    for piece in pieces {
        // A `cn` can be within another one, as in `cn=staff,cn=users`. After any other part it begins the next name.
        let follows = |last: &String| {
            last.ends_with('\\')
                || piece.contains('=')
                    && (!is_ldap_name(&piece) || is_ldap_name(last) || !last.contains('='))
        };
        match groups.last_mut() {
            Some(parts) if is_ldap_name(&parts[0]) && parts.last().is_some_and(follows) => {
                parts.push(piece);
            }
            _ => groups.push(vec![piece]),
        }
    }
    groups.iter().map(|parts| parts.join(",")).collect()
}

/// Whether two names mean one group. LDAP ignores case, and spaces beside a comma.
pub(crate) fn is_same_group(one: &str, other: &str) -> bool {
    let plain = |part: &str| part.trim().to_lowercase();
    one == other || is_ldap_name(one) && one.split(',').map(plain).eq(other.split(',').map(plain))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ldap_names_keep_their_commas() {
        let groups =
            ["staff", "cn=a,ou=b,dc=c", "CN=a\\,b,CN=Users,DC=c", "Our staff", "role=a", "role=b"];
        assert_eq!(rejoin_groups(groups.join(",").split(',').map(String::from)), groups);
        assert!(is_same_group("cn=a,dc=c", "CN=A, DC=c"));
        for (one, other) in [("cn=a,dc=c", "cn=a,dc=d"), ("a", "cn=a,dc=c"), ("a", "A")] {
            assert!(!is_same_group(one, other));
        }
    }

    #[test]
    fn only_loopback_needs_no_tls() {
        for url in ["https://id.example.org/a", "http://127.0.0.1:80/a", "http://[::1]"] {
            assert!(is_safe_url(url), "{url}");
        }
        let others = "id.example.org https:// http://id.example.org http://localhost:1@example.org javascript://localhost";
        others.split(' ').for_each(|url| assert!(!is_safe_url(url), "{url}"));
    }
}
