//! The lines between the simulator and a core. Section 5 of `PROTOCOL.md` describes them.

use serde::{Deserialize, Serialize};

use super::super::message::{Body, Entry, Message};

#[derive(Serialize)]
#[serde(tag = "event", rename_all = "lowercase")]
pub(crate) enum Input<'a> {
    Start { now: u64, id: &'a str, peers: Vec<&'a str>, seed: u32, saved: &'a Saved },
    Tick { now: u64 },
    Message { now: u64, message: &'a Message },
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Output {
    #[serde(default)]
    pub(crate) send: Vec<(String, Body)>,
    pub(crate) save: Option<Saved>,
    pub(crate) commit: usize,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Saved {
    pub(crate) term: u64,
    pub(crate) voted_for: Option<String>,
    pub(crate) log: Vec<Entry>,
}

impl Saved {
    pub(crate) fn term_at(&self, index: usize) -> Option<u64> {
        if index == 0 { Some(0) } else { self.log.get(index - 1).map(|entry| entry.term) }
    }

    /// The term and the index of the last entry. The greater pair is more up to date.
    pub(crate) fn last(&self) -> (u64, usize) {
        (self.log.last().map_or(0, |entry| entry.term), self.log.len())
    }
}
