//! Entries about push notifications.

use serde::{Deserialize, Serialize};

use crate::domain::Index;
use crate::protocol::content::Subscription;

/// A PUSH entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum PushEntry {
    /// From the server that was asked for the key. The first one counts.
    Key(PushKey),
    Subscribe(Subscription),
    Unsubscribe {
        endpoint: String,
    },
    /// It changes no state, as in the versions that do not know it. The leader pushes when it applies it.
    Test,
    /// From the leader. `gone` are the subscriptions that their services have ended.
    Sent {
        progress: Progress,
        gone: Vec<Index>,
    },
}

/// The key with which the cluster signs its pushes (RFC 8292). `Debug` never shows it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PushKey {
    #[serde(with = "hex")]
    pub(crate) secret: [u8; 32],
    /// In base64url.
    pub(crate) public: String,
}

/// How far pushes are done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The position of most subscriptions: they are owed no message up to this index.
    pub(crate) up_to: Index,
    /// The ids and positions of the others, by id.
    pub(crate) behind: Vec<(Index, Index)>,
}
