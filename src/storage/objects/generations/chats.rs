//! The chats that have backups in one place. Each restore founds a cluster with a new id, which counts as another chat until the
//! operator lets it replace the former one.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};

use super::{Backups, Generation, path_in};
use crate::domain::{ClusterId, Index};
use crate::protocol::content::ancestry::copies::CopyRank;

/// The longest list of given-up generations, in bytes: over 20,000 names.
const LIST_BYTES_MAX: u64 = 1 << 20;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Chats {
    pub(crate) generations: BTreeMap<ClusterId, BTreeSet<Generation>>,
    /// For each cluster that is gone: since when, in milliseconds since 1970, and the one that replaces it.
    pub(super) gone: BTreeMap<ClusterId, (u64, ClusterId)>,
    /// The names of the generations that such a cluster had then. Versions before 0.8 did not record them.
    given_up: BTreeMap<ClusterId, BTreeSet<String>>,
}

impl Chats {
    /// Takes the `name` of an object below `backups/`.
    pub(crate) fn add(&mut self, name: &str) -> Option<()> {
        let (cluster, rest) = name.split_once('/')?;
        let cluster = cluster.parse().ok()?;
        if let Some(name) = rest.strip_prefix("done/") {
            let generation = Generation::parse(cluster, name)?;
            self.generations.entry(cluster).or_default().insert(generation);
        } else {
            let (old, ms) = rest.strip_prefix("replaces/")?.split_once('_')?;
            let said = (ms.parse().ok()?, cluster);
            let last = self.gone.entry(old.parse().ok()?).or_insert(said);
            *last = said.max(*last);
        }
        Some(())
    }

    /// The cluster that replaces `old`. If that has made a backup since, or has replaced its successor in turn, it was not gone.
    pub(crate) fn successor(&self, old: ClusterId) -> Option<ClusterId> {
        let (ms, new) = *self.gone.get(&old)?;
        let is_later = |generation: &Generation| match self.given_up.get(&old) {
            Some(names) => !names.contains(&generation.name()),
            None => generation.ms() > ms,
        };
        let has_backed_up = self.generations.get(&old).into_iter().flatten().any(is_later);
        let has_returned = self.gone.get(&new).is_some_and(|it| it.1 == old && it.0 >= ms);
        (!has_backed_up && !has_returned).then_some(new)
    }

    /// Whether a take-over from `old` was ever recorded here.
    pub(crate) fn records_take_over_from(&self, old: ClusterId) -> bool {
        self.gone.contains_key(&old)
    }

    /// The clusters that `own` replaces, and then those that these had replaced.
    pub(crate) fn replaced_by(&self, own: ClusterId) -> Vec<ClusterId> {
        let (mut line, mut at) = (vec![own], 0);
        while let Some(&new) = line.get(at) {
            line.extend(
                self.gone.keys().filter(|it| **it != own && self.successor(**it) == Some(new)),
            );
            at += 1;
        }
        line.split_off(1)
    }

    /// Adds to the `rank` of a generation the take-overs that this place records. They may be later than the generation.
    pub(crate) fn add_take_overs(&self, rank: &mut CopyRank) {
        rank.ancestry
            .replaced
            .extend(self.replaced_by(rank.cluster).iter().map(|old| (*old, u64::MAX)));
        rank.is_given_up = self.successor(rank.cluster).is_some();
    }

    /// The chats that a restore with the key of `backups` could mean.
    pub(crate) fn candidates(&self, backups: &Backups) -> Vec<ClusterId> {
        let mut all: Vec<_> = self.generations.keys().copied().collect();
        all.retain(|id| self.is_readable(*id, backups));
        let replaced: Vec<_> = all.iter().flat_map(|id| self.replaced_by(*id)).collect();
        let current: Vec<_> = all.iter().copied().filter(|id| !replaced.contains(id)).collect();
        if current.is_empty() { all } else { current }
    }

    /// The chats of which the key of `backups` opens no generation.
    pub(crate) fn with_other_key(&self, backups: &Backups) -> Vec<ClusterId> {
        self.generations.keys().copied().filter(|id| !self.is_readable(*id, backups)).collect()
    }

    fn is_readable(&self, chat: ClusterId, backups: &Backups) -> bool {
        self.generations[&chat].iter().any(|generation| backups.has_key_of(generation))
    }
}

impl Backups {
    pub(crate) fn chats(&self) -> io::Result<Chats> {
        let mut chats = Chats::default();
        self.store.list("backups/")?.keys().for_each(|name| _ = chats.add(name));
        for (old, (ms, new)) in &chats.gone {
            let (name, mut bytes) = (path_in(*new, &format!("replaces/{old}_{ms}")), Vec::new());
            if let Some(size) = self.store.size(&name)? {
                self.store.get(&name, size)?.take(LIST_BYTES_MAX).read_to_end(&mut bytes)?;
            }
            chats.given_up.extend(serde_json::from_slice(&bytes).ok().map(|names| (*old, names)));
        }
        Ok(chats)
    }

    /// Records that the cluster `own` replaces `old` from `now_ms` on. Whatever the clock says, this record follows the earlier ones.
    ///
    /// Returns the number of generations that it does not give up, because they have changes after the index `seen`. They keep all of `old`.
    pub(crate) fn replace(
        &self,
        own: ClusterId,
        (old, seen): (ClusterId, Option<Index>),
        now_ms: u64,
    ) -> io::Result<usize> {
        let chats = self.chats()?;
        let earlier = [own, old].into_iter().filter_map(|id| chats.gone.get(&id));
        let ms = earlier.map(|(ms, _)| ms.saturating_add(1)).fold(now_ms, u64::max);
        let (mut names, mut later, mut abandoned) = (Vec::new(), Vec::new(), BTreeSet::new());
        for generation in chats.generations.get(&old).into_iter().flatten() {
            let rank = match self.manifest(generation) {
                Err(error) if error.kind() == io::ErrorKind::InvalidData => None,
                read => read?.rank,
            };
            if rank.as_ref().zip(seen).is_some_and(|(rank, seen)| rank.last_change.1 > seen) {
                later.push(generation.name());
            } else {
                names.push(generation.name());
                abandoned.extend(rank.into_iter().flat_map(|rank| rank.abandons.into_keys()));
            }
        }
        // A generation that its own chat has abandoned may have a higher index, and expires like the others.
        names.extend(later.extract_if(.., |name| abandoned.contains(name)));
        let list = serde_json::to_vec(&names)?;
        let name = path_in(own, &format!("replaces/{old}_{ms}"));
        self.store.put(&name, list.len() as u64, &mut &list[..]).map(|()| later.len())
    }
}
