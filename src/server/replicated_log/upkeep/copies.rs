//! Compares the applied entries with those of other servers, to detect a data folder that was changed.
//!
//! ```text
//!   n1   … 118 119 120           head after 119: 5f0c…          n1 differs from two of three voters: its log is not the cluster's
//!   n2   … 118 119               ── HEARTBEAT 119, 88a1… ──▶ n1
//!   n3   … 118 119 120 121       ── HEARTBEAT 121, 07be… ──▶ n1, which compares once it has applied 121, too
//! ```
//!
//! Raft compares the terms of entries, not their contents. So it does not notice a log with changed texts and valid
//! checksums. Each server sends the [head](ReplicatedStorage::head) of its hash chain in its heartbeats. A server that has lost its chain sends a CRC.
//! A server that differs from a majority of the voters discards its log and fetches theirs.
//!
//! Price: 24 bytes per entry, for the last [`KEPT`] entries.
//!
//! Not detected: a changed snapshot, which contains its own head. With a key, its [seal](crate::storage::seal) reveals that.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::Appender;
use crate::domain::{Index, NodeId};
use crate::protocol::Message;
use crate::protocol::content::{StorageStatus, TermStart};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::core::Core;
use crate::server::step::Step;

/// The number of hashes kept: a follower that lags by fewer entries can still be compared.
const KEPT: usize = 1 << 16;

/// The hashes of the entries up to some index.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hashes {
    digest: u32,
    head: Option<[u8; 16]>,
}

impl Hashes {
    /// The hashes of the entries that `storage` has applied.
    pub(crate) fn of(storage: &ReplicatedStorage) -> Self {
        Self { digest: storage.digest(), head: storage.head().map(|head| head.hash) }
    }
}

/// Compares hashes with other servers; see the module.
#[derive(Debug, Default)]
pub(crate) struct Copies {
    /// The hashes after each of the last entries, up to `last`.
    hashes: VecDeque<Hashes>,
    last: Index,
    /// The last report of each server.
    said: BTreeMap<NodeId, StorageStatus>,
    /// The servers that have applied other entries.
    differing: BTreeSet<NodeId>,
    /// Leader: the index of the last entry that it appended to start the chain again.
    restarted: Index,
}

impl Copies {
    /// The entry at `seq` was applied, or a snapshot up to it was loaded. `hashes` cover everything up to `seq`.
    pub(crate) fn applied(&mut self, seq: Index, hashes: Hashes) {
        if seq == self.last {
            return;
        }
        if seq != self.last + 1 {
            self.hashes.clear();
        }
        if self.hashes.len() == KEPT {
            self.hashes.pop_front();
        }
        self.hashes.push_back(hashes);
        self.last = seq;
    }

    /// The last index that `node_id` had applied at its last heartbeat.
    pub(crate) fn applied_by(&self, node_id: &NodeId) -> Option<Index> {
        self.said.get(node_id).map(|said| said.applied)
    }

    /// Whether `said` matches what was applied here; `None` if that is not known.
    fn is_same(&self, said: &StorageStatus) -> Option<bool> {
        let back = usize::try_from(self.last.checked_sub(said.applied)?).ok()?;
        let own = self.hashes.get(self.hashes.len().checked_sub(back + 1)?)?;
        Some(match own.head.zip(said.head) {
            Some((own, other)) => own == other.hash,
            None => format!("{:08x}", own.digest) == said.digest,
        })
    }

    /// Compares with the report of `from`. If a majority of `voters` differs, returns why this server's log is not the
    /// cluster's. A voter whose disk is not `is_checked` does not count: it may be an old copy.
    pub(crate) fn compare(
        &mut self,
        from: &NodeId,
        said: StorageStatus,
        voters: impl FnOnce() -> Vec<NodeId>,
        is_checked: impl Fn(&NodeId) -> bool,
    ) -> Option<String> {
        let seq = said.applied;
        // Earlier reports that could not be compared when they arrived usually can be compared now.
        let before = self.said.insert(from.clone(), said.clone());
        let is_same = self.is_same(&said).or_else(|| self.is_same(&before?))?;
        if is_same {
            self.differing.remove(from);
            return None;
        }
        if self.differing.insert(from.clone()) {
            log::warn!(
                "{from} has applied other entries up to {seq} than this server: one of the two data folders was changed. The one that \
                 differs from most servers is fetched again"
            );
        }
        let voters = voters();
        let differs = |voter: &&NodeId| self.differing.contains(*voter) && is_checked(voter);
        // One server is never enough: its own log may have made it the only voter.
        let is_outvoted = voters.iter().filter(differs).count() > (voters.len() / 2).max(1);
        is_outvoted.then(|| format!("most servers have applied other entries up to {seq}"))
    }

    /// Leader: starts the hash chain again if a server has lost it in version 0.1.
    pub(crate) fn start_chain_if_lost(
        &mut self,
        appender: &mut Appender,
        core: &Core,
        step: &Step,
    ) {
        let (storage, log) = (appender.storage, &appender.log);
        let is_lost = storage.chain_start().is_none_or(|since| {
            self.said.values().any(|said| said.head.is_none() && said.applied >= since)
        });
        let is_under_way = (storage.applied() + 1..=log.last()).contains(&self.restarted);
        if !is_lost || is_under_way {
            return;
        }
        let start = TermStart { starts_chain: true, ..TermStart::default() };
        let entry = Message::entry(core.server_id.as_str(), &start);
        if let Some(index) = appender.append_own(entry, step) {
            self.restarted = index;
            log::info!("the hash chain starts at entry {index}: all servers have it now");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::ChainHead;

    fn crc(digest: u32) -> Hashes {
        Hashes { digest, head: None }
    }

    #[test]
    fn a_forged_checksum_does_not_hide_another_head() {
        let mut copies = Copies::default();
        copies.applied(9, Hashes { digest: 7, head: Some([1; 16]) });
        let said = |hash: Option<[u8; 16]>| {
            let head = hash.map(|hash| ChainHead { index: 9, hash });
            copies.is_same(&StorageStatus { applied: 9, digest: "00000007".into(), head })
        };
        assert_eq!([Some([1; 16]), Some([2; 16]), None].map(said), [true, false, true].map(Some));
    }

    fn say(copies: &mut Copies, from: &str, applied: Index, digest: u32) -> bool {
        let said = StorageStatus { applied, digest: format!("{digest:08x}"), head: None };
        let voters = || ["n1", "n2", "n3"].map(Into::into).into();
        copies.compare(&from.into(), said, voters, |_| true).is_some()
    }

    #[test]
    fn who_differs_from_a_majority_is_told() {
        let mut copies = Copies::default();
        (1..=9).for_each(|seq| copies.applied(seq, crc(seq as u32 * 7)));
        assert!(!say(&mut copies, "n2", 8, 1), "one of two is wrong, and nobody knows which");
        assert!(!say(&mut copies, "n4", 8, 1), "it has no vote");
        assert!(!say(&mut copies, "n3", 9, 63));
        assert!(!say(&mut copies, "n2", 5, 35), "it was fetched again");
        assert!(!say(&mut copies, "n3", 9, 1));
        assert!(say(&mut copies, "n2", 9, 1));
    }

    #[test]
    fn what_is_not_applied_here_yet_is_compared_later() {
        let mut copies = Copies::default();
        copies.applied(100, crc(1));
        assert!(!say(&mut copies, "n2", 99, 5), "not known here");
        assert!(!say(&mut copies, "n2", 101, 5) && !say(&mut copies, "n3", 101, 5));
        copies.applied(101, crc(2));
        assert!(!say(&mut copies, "n2", 102, 6) && say(&mut copies, "n3", 102, 6));
        (102..102 + KEPT as Index).for_each(|seq| copies.applied(seq, crc(3)));
        assert_eq!(copies.hashes.len(), KEPT);
    }
}
