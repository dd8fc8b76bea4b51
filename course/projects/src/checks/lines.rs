//! The lines between the simulator and a core. Section 5 of `PROTOCOL.md` describes them.

use serde::{Deserialize, Serialize};

use crate::message::{Body, Entry, Message, Snapshot};

#[derive(Serialize)]
#[serde(tag = "event", rename_all = "lowercase")]
pub(crate) enum Input<'a> {
    Start {
        now: u64,
        id: &'a str,
        peers: Vec<&'a str>,
        seed: u32,
        saved: &'a Saved,
        #[serde(skip_serializing_if = "Option::is_none")]
        keep: Option<usize>,
    },
    Tick {
        now: u64,
    },
    Message {
        now: u64,
        message: &'a Message,
    },
}

#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Output {
    #[serde(default)]
    pub(crate) send: Vec<(String, Body)>,
    pub(crate) save: Option<Saved>,
    pub(crate) commit: usize,
}

/// On a line, `log` begins after the snapshot. Inside the simulator it begins at index 1.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Saved {
    pub(crate) term: u64,
    pub(crate) voted_for: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) snapshot: Option<Snapshot>,
    pub(crate) log: Vec<Entry>,
}

impl Saved {
    /// The last index of the snapshot, or 0.
    pub(crate) fn compacted(&self) -> usize {
        self.snapshot.as_ref().map_or(0, |snapshot| snapshot.last_index)
    }

    pub(crate) fn term_at(&self, index: usize) -> Option<u64> {
        if index == 0 { Some(0) } else { self.log.get(index - 1).map(|entry| entry.term) }
    }

    /// The term and the index of the last entry. The greater pair is more up to date.
    pub(crate) fn last(&self) -> (u64, usize) {
        (self.log.last().map_or(0, |entry| entry.term), self.log.len())
    }
}
