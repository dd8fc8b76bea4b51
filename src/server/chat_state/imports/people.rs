//! The accounts that imports have made.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use serde::{Deserialize, Serialize, Serializer};

use crate::domain::{Index, UserId};

/// By source: the name of the account, and its [`since`](crate::server::chat_state::Account::since).
type BySource = BTreeMap<String, (UserId, Index)>;

/// See the module. A snapshot has only the map.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "BySource")]
pub(super) struct ImportedPeople {
    by_source: BySource,
    /// An index of those. Each message that a program reads asks whether its sender was imported.
    made_by: BTreeSet<Index>,
}

impl From<BySource> for ImportedPeople {
    fn from(by_source: BySource) -> Self {
        Self { made_by: by_source.values().map(|(_, since)| *since).collect(), by_source }
    }
}

impl Serialize for ImportedPeople {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.by_source.serialize(to)
    }
}

impl Deref for ImportedPeople {
    type Target = BySource;

    fn deref(&self) -> &BySource {
        &self.by_source
    }
}

impl ImportedPeople {
    /// Adds a `source` that is not known yet.
    pub(super) fn insert(&mut self, source: String, name: UserId, since: Index) {
        self.by_source.insert(source, (name, since));
        self.made_by.insert(since);
    }

    /// Whether the entry `since` has made one of the accounts.
    pub(super) fn has_account(&self, since: Index) -> bool {
        self.made_by.contains(&since)
    }
}
