//! Entries about the certificates that the cluster orders.

use serde::{Deserialize, Serialize};

use crate::domain::ClusterId;
use crate::protocol::content::certificate::CertificateRequest;

/// CERTIFICATE as an entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum CertificateEntry {
    /// An operator has sent the `request` to a server of the `cluster`.
    Asked {
        cluster: ClusterId,
        request: CertificateRequest,
    },
    Attempt {
        name: String,
        stage: Stage,
    },
    /// The certificate authority suggests to renew the certificate with this `salt` at this time.
    Renewal {
        name: String,
        salt: String,
        at_ms: u64,
    },
}

/// How far an attempt is.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stage {
    Begin,
    /// The URL of a new order, or `None` when the last order can never give a certificate.
    Order(Option<String>),
    Challenge(String),
    /// The certificate authority has issued the certificate, which now counts against the weekly limit.
    #[serde(rename = "finalize")]
    Finalized,
    Issued(Held),
    /// The certificate authority may have asked for a pause.
    Failed {
        reason: String,
        pause_ms: u64,
    },
}

/// A certificate. Times are in milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Held {
    /// PEM.
    pub(crate) chain: String,
    /// With the cluster's key it gives the private key.
    pub(crate) salt: String,
    /// Identifies that key of the cluster.
    pub(crate) key_mark: String,
    /// Where it was ordered.
    pub(crate) directory: String,
    pub(crate) from_ms: u64,
    pub(crate) until_ms: u64,
}
