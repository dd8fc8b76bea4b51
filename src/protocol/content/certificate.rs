//! CERTIFICATE: an operator lets the cluster order its certificates through ACME. STATUS says what has come of it.

use serde::{Deserialize, Serialize};

use crate::domain::ClusterId;

/// The longest [`Plan::roots`], and the longest chain of certificates, in bytes.
pub(crate) const PEM_BYTES_MAX: usize = 32 * 1024;
/// The longest [`Plan::directory`], in bytes.
const URL_BYTES_MAX: usize = 500;

/// CERTIFICATE, the requests and their answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum CertificateRequest {
    /// The operator has accepted the terms of the certificate authority.
    Start(Plan),
    /// Ends the pauses after failed attempts.
    Retry,
    /// Replaces all certificates now.
    Renew,
    /// The cluster `from`, which has ordered the certificates before a restore, is gone.
    TakeOver {
        from: ClusterId,
    },
    Stop,
    /// The answer.
    Done,
}

/// What is ordered, and where.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Plan {
    /// The chat's name. Each server gets a certificate for its own name, too.
    pub(crate) domain: String,
    /// The URL of the certificate authority's directory.
    pub(crate) directory: String,
    /// Who vouches for that URL (PEM). Without it, the system's authorities do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) roots: Option<String>,
}

impl Plan {
    /// What is wrong with it.
    pub(crate) fn fault(&self) -> Option<&'static str> {
        let url = &self.directory;
        let is_url = url.starts_with("https://") && url.bytes().all(|it| it.is_ascii_graphic());
        if public_name(&self.domain).as_ref() != Some(&self.domain) {
            Some("the domain is no name such as chat.example.org")
        } else if !is_url || url.len() > URL_BYTES_MAX {
            Some("the directory must begin with https://, and have no space and at most 500 bytes")
        } else {
            let is_long = self.roots.as_ref().is_some_and(|it| it.len() > PEM_BYTES_MAX);
            is_long.then_some("the directory's certificate authorities have more than 32 KiB")
        }
    }
}

/// `host` as a certificate has it. `None` for an IP address, a name without a dot, and all else that is no name in the DNS.
pub(crate) fn public_name(host: &str) -> Option<String> {
    let name = host.strip_suffix('.').unwrap_or(host);
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.trim_matches('-') == label
            && label.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-')
    };
    let ends_in_word = name.rsplit_once('.')?.1.starts_with(char::is_alphabetic);
    (ends_in_word && name.len() <= 253 && name.split('.').all(is_label))
        .then(|| name.to_ascii_lowercase())
}

/// The [`public_name`] of the server at `address`, a `host:port`.
pub(crate) fn name_at(address: &str) -> Option<String> {
    public_name(address.rsplit_once(':')?.0)
}

/// The part of STATUS about ACME.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AcmeStatus {
    pub(crate) domain: String,
    pub(crate) directory: String,
    /// The cluster from whose data this one was restored. Until a take-over nothing is ordered.
    pub(crate) left_to: Option<ClusterId>,
    /// The chat's name, and then those of the live servers.
    pub(crate) names: Vec<NameStatus>,
}

/// A name in [`AcmeStatus`]. Times are in milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NameStatus {
    pub(crate) name: String,
    /// When its certificate expires, if it has one.
    pub(crate) until_ms: Option<u64>,
    /// When the next attempt is due. `None` during an attempt.
    pub(crate) next_ms: Option<u64>,
    /// Why the last attempt has failed.
    pub(crate) fault: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_in_the_dns_gets_a_certificate() {
        assert_eq!(name_at("Host-1.Example.org.:443").as_deref(), Some("host-1.example.org"));
        let long = "a".repeat(64) + ".org";
        for wrong in
            ["", "host1", "10.0.0.1", "[::1]", "*.a.org", "a..org", "-a.org", "é.org", &long]
        {
            assert_eq!(public_name(wrong), None, "{wrong}");
        }
    }
}
