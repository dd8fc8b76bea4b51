//! The faults that the servers are known to have. Each has a short history that shows it, as `json: include_str!("NAME.json")`.

use super::Known;

pub(crate) const KNOWN: &[Known] = &[];

/// The names that `--allow` has taken in a release, and still accepts.
pub(crate) const FIXED: [&str; 3] =
    ["mention-crosses-a-move", "successor-gets-a-conversation", "deleted-message-comes-again"];
