//! The usage of a server's limits, in STATUS.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// One limit of a server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limit {
    /// The current usage: a count, or bytes if the name ends in `_bytes`.
    pub now: u64,
    /// The limit.
    pub most: u64,
    /// How often the limit caused a refusal, a drop or a closed connection since the server started.
    pub refused: u64,
}

/// The limits of a server by name, such as `clients`.
pub type Limits = BTreeMap<String, Limit>;

/// Stands among the limits while a server lacks shared files, and is no limit: `now` is their number.
pub(crate) const MISSING_FILES: &str = "missing_files";

impl super::Status {
    /// The number of shared files that the server lacks.
    pub(crate) fn missing_files(&self) -> u64 {
        self.limits.get(MISSING_FILES).map_or(0, |it| it.now)
    }
}
