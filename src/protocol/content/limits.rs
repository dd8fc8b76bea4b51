//! The usage of a server's limits, in STATUS.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{ClusterStatus, PushStatus};

/// One limit of a server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Limit {
    /// The current usage: a count, or bytes if the name ends in `_bytes`.
    pub now: u64,
    /// The limit.
    pub most: u64,
    /// How often the limit caused a refusal, a drop or a closed connection since the server started.
    pub refused: u64,
}

/// The limits of a server by name, such as `clients`.
pub(crate) type Limits = BTreeMap<String, Limit>;

// The JSON of a status has two of its fields among the limits, where released programs read them.
const MISSING_FILES: &str = "missing_files";
const FAILING_PUSHES: &str = "failing_pushes";

impl ClusterStatus {
    /// The limits, and the pushes in the form of one, as all outputs list them.
    pub(crate) fn listed_limits(&self) -> Limits {
        let pushes =
            self.pushes.map(|it| Limit { now: it.failing, most: it.devices, refused: it.failures });
        self.limits
            .clone()
            .into_iter()
            .chain(pushes.map(|it| (FAILING_PUSHES.into(), it)))
            .collect()
    }

    /// Copies those two fields into the limits.
    pub(crate) fn packed(self) -> Self {
        let mut limits = self.listed_limits();
        let files = Limit { now: self.missing_files, ..Limit::default() };
        limits.extend((files.now > 0).then(|| (MISSING_FILES.into(), files)));
        Self { limits, ..self }
    }

    /// Takes them out again.
    pub(crate) fn unpacked(mut self) -> Self {
        let pushes =
            |it: Limit| PushStatus { devices: it.most, failing: it.now, failures: it.refused };
        self.pushes = self.limits.remove(FAILING_PUSHES).map(pushes);
        self.missing_files = self.limits.remove(MISSING_FILES).map_or(0, |it| it.now);
        self
    }
}

impl Serialize for ClusterStatus {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(&self.clone().packed(), serializer)
    }
}

impl<'de> Deserialize<'de> for ClusterStatus {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::deserialize(deserializer).map(Self::unpacked)
    }
}
