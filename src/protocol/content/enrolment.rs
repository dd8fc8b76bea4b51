//! ENROL: how a new machine gets the cluster's key and settings.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::domain::{NodeId, SecretText, TokenId};

/// ENROL, the requests and their answers.
#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum Enrolment {
    /// An operator makes the token with this id valid.
    Issue {
        id: TokenId,
        lasts_ms: u64,
    },
    Issued,
    /// A machine uses a token. It may repeat that with the same random `attempt`.
    Redeem {
        token: SecretText,
        attempt: String,
        server: NodeId,
    },
    Admitted {
        key: SecretText,
        settings: Shared,
    },
}

/// The settings that all servers share, by flag.
pub(crate) type Shared = BTreeMap<String, Setting>;

/// The value of a flag.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Setting {
    Value(String),
    /// The text of the file that it names.
    File(String),
}

impl fmt::Debug for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Setting(secret)")
    }
}
