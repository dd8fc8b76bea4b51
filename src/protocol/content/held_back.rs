//! What a message in a hold-back queue waits for, as STATUS reports it.

use serde::{Deserialize, Serialize};

use crate::domain::UserId;
use crate::domain::ids::Incarnation;

/// A message that arrived before a message that it causally depends on (design `ring`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldBack {
    /// The user that sent it.
    pub sender: UserId,
    /// The incarnation that stamped it.
    pub origin: Incarnation,
    /// Its number among the messages of that incarnation, from 1.
    pub count: u64,
    /// The clock entry that it waits for: the incarnation…
    pub awaited: Incarnation,
    /// … and the value that the entry must reach.
    pub awaited_count: u64,
    /// The entry's current value.
    pub here: u64,
}
