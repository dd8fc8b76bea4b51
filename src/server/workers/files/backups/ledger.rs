//! `backups.json` in the data folder: what a server must remember of its backups, because their place cannot tell it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::protocol::content::ancestry::LogEnd;
use crate::storage::files;

const FILE: &str = "backups.json";

/// Times are in milliseconds since 1970. A generation is named by its time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Ledger {
    /// The place and the cluster. The rest says nothing about others.
    about: String,
    /// The generations at the last look that missed none.
    seen: BTreeSet<u64>,
    /// Where their logs end. Versions before 0.8 did not record that.
    ends: BTreeMap<u64, LogEnd>,
    /// Those that are gone, although no server can have pruned them.
    pub(super) vanished: BTreeSet<u64>,
    /// The operator has accepted the damage of earlier generations.
    pub(super) accepted_ms: u64,
    /// A generation has failed, and none from this time on has made up for it.
    pub(super) failure: Option<(u64, String)>,
    /// What STATUS has said last.
    pub(super) last_ms: Option<u64>,
    pub(super) fault: Option<String>,
}

impl Ledger {
    pub(super) fn read(data: &Path, about: String) -> Self {
        let text = files::read(&data.join(FILE)).and_then(io::read_to_string);
        let read = text.and_then(|text| Ok(serde_json::from_str::<Self>(&text)?));
        let read = files::if_present(read).unwrap_or_else(|error| {
            log::warn!("cannot read {FILE}, so backups that have vanished go unnoticed: {error}");
            None
        });
        read.filter(|it| it.about == about).unwrap_or(Self { about, ..Self::default() })
    }

    pub(super) fn write(&self, data: &Path) -> io::Result<()> {
        let new = data.join(FILE).with_extension("new");
        let mut file = files::options().write(true).create(true).truncate(true).open(&new)?;
        file.write_all(&serde_json::to_vec(self)?)?;
        file.sync_all()?;
        std::fs::rename(new, data.join(FILE))
    }

    /// Notes which generations are present, with the `ends` of their logs. New ones do not end a loss: they may be on the disk below a
    /// lost mount. The `abandoned` ones expire by another rule, so they are never missed.
    pub(super) fn see(&mut self, ends: BTreeMap<u64, LogEnd>, abandoned: &[u64], keep: usize) {
        let mut present: BTreeSet<u64> = ends.keys().copied().collect();
        if self.vanished.is_empty() || !self.vanished.is_disjoint(&present) {
            let is_pruned = |ms: &u64| {
                let gone_end = self.ends.get(ms).copied().unwrap_or_default();
                ends.values().filter(|end| **end >= gone_end).count() >= keep
            };
            let gone = self.seen.difference(&present).copied();
            self.vanished = gone.filter(|ms| !is_pruned(ms)).collect();
        }
        if self.vanished.is_empty() {
            present.retain(|ms| !abandoned.contains(ms));
            (self.seen, self.ends) = (present, ends);
        }
    }

    pub(super) fn accept_loss(&mut self, now_ms: u64) {
        self.seen.clear();
        self.vanished.clear();
        self.accepted_ms = now_ms;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_lasts_until_the_generations_return_and_pruning_is_none() {
        let mut ledger = Ledger::default();
        let looks: [(&[u64], usize); 7] =
            [(&[1, 2], 0), (&[4, 5], 0), (&[], 2), (&[6, 7], 2), (&[4, 5], 0), (&[5], 1), (&[], 1)];
        for (present, vanished) in looks {
            ledger.see(present.iter().map(|ms| (*ms, (1, *ms))).collect(), &[], 2);
            assert_eq!(ledger.vanished.len(), vanished, "{present:?}");
        }
    }

    #[test]
    fn a_pruned_generation_with_a_future_date_has_not_vanished() {
        let mut ledger = Ledger::default();
        ledger.see([(999, (1, 1)), (2, (1, 2))].into(), &[], 2);
        ledger.see([(2, (1, 2)), (3, (1, 3))].into(), &[], 2);
        assert_eq!(ledger.vanished.len(), 0);
    }
}
