//! The id of a CHAT or a change that its account makes only once, whichever session sends it.
//!
//! ```text
//!   key.5d0c1a9e51d20b7c.1ab29cad.7f3e…       the hash of the sender's key, the hash of the message, and any text
//! ```

use hex::FromHex;
use serde::{Deserialize, Serialize};

const PREFIX: &str = "key.";

/// The two hashes in such an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeyedId {
    #[serde(with = "hex")]
    pub(crate) key: [u8; 8],
    #[serde(with = "hex")]
    pub(crate) message: [u8; 4],
}

impl KeyedId {
    /// The hashes in `message_id`, if it has this form.
    pub(crate) fn parse(message_id: &str) -> Option<Self> {
        let (key, rest) = message_id.strip_prefix(PREFIX)?.split_once('.')?;
        let (message, _) = rest.split_once('.')?;
        Some(Self { key: FromHex::from_hex(key).ok()?, message: FromHex::from_hex(message).ok()? })
    }

    /// The id that ends with `rest`.
    pub(crate) fn with(self, rest: &str) -> String {
        format!("{PREFIX}{}.{}.{rest}", hex::encode(self.key), hex::encode(self.message))
    }
}
