//! A server as the replay page shows it. `replay.js` describes the fields.

use std::collections::BTreeMap;

use serde::Serialize;

#[derive(Clone, Default, PartialEq, Serialize)]
pub(crate) struct State {
    pub(crate) role: &'static str,
    pub(crate) term: Option<u64>,
    pub(crate) log: Option<Vec<Cell>>,
    pub(crate) skipped: usize,
    pub(crate) commit: Option<usize>,
    pub(crate) clock: Option<BTreeMap<String, u64>>,
    pub(crate) held: Option<Vec<String>>,
    pub(crate) fields: BTreeMap<&'static str, String>,
}

/// An entry of a log.
#[derive(Clone, PartialEq, Serialize)]
pub(crate) struct Cell {
    pub(crate) term: u64,
    pub(crate) text: String,
}
