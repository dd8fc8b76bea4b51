//! UPGRADE: the entry from which on the rules of version 0.4 apply.
//!
//! These rules give some entries another effect than they have in version 0.3: a [key](super::keys) counts for each change, and a
//! [removed account](super::former) is remembered and erased more fully. All servers must switch at the same index, and old logs must
//! replay as before. So the leader appends an UPGRADE before the first entry that needs it, once all members run 0.4.
//!
//! Version 0.3 knows neither this type nor the snapshots after it. It refuses them, and so cannot diverge.

use super::ReplicatedStorage;
use crate::domain::content::{AccountContent, Release};
use crate::domain::keyed_id::KeyedId;
use crate::domain::{Message, MessageType};

/// The first release that knows UPGRADE.
pub(crate) const UPGRADE_SINCE: Release = Release(0, 4);

impl ReplicatedStorage {
    /// Whether an UPGRADE was applied.
    pub(crate) fn is_upgraded(&self) -> bool {
        self.is_upgraded
    }

    /// Whether an UPGRADE should precede `entry`.
    pub(crate) fn needs_upgrade(&self, entry: &Message) -> bool {
        use AccountContent::{Erase, Remove};
        match entry.message_type {
            _ if self.is_upgraded => false,
            MessageType::Chat => false,
            MessageType::Account => {
                matches!(entry.content.parse(), Ok(Remove { .. } | Erase { .. }))
            }
            _ => KeyedId::parse(&entry.message_id).is_some(),
        }
    }
}
