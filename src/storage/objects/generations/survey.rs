//! The condition of a cluster's generations, and which of them stay.
//!
//! Promise: only whole generations push out a whole one, and the latest generation always stays. Extra generations push out none
//! of an earlier period: beside the latest `keep`, the last generation of each of `keep` periods stays.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};

use super::order::Ranking;
use super::{Backups, Generation, Manifest, SERVERS, incomplete, path_in};
use crate::domain::{ClusterId, Index};
use crate::protocol::content::ancestry::copies::CopyRank;

/// What a manifest and the list of objects say about a generation. Only a restore reads all bytes.
#[derive(Debug, Default)]
pub(crate) struct Condition {
    pub(crate) bytes: u64,
    pub(crate) files: usize,
    pub(crate) lacks: BTreeSet<Index>,
    pub(crate) keep: Option<usize>,
    /// This version restores it, and so do all later ones. `None` if its manifest cannot be read.
    pub(crate) version: Option<String>,
    pub(crate) rank: Option<CopyRank>,
    /// Why it cannot be restored as it was written.
    pub(crate) damage: Option<String>,
}

pub(crate) type Survey = BTreeMap<Generation, Condition>;

impl Condition {
    fn new(of: &Generation, manifest: Manifest, stored: &BTreeMap<String, u64>) -> Self {
        let mut bytes = 0_u64;
        let lost = of.parts(&manifest).find(|(name, size)| {
            let found = stored.get(name).filter(|found| size.is_none_or(|it| it == **found));
            found.inspect(|size| bytes = bytes.saturating_add(**size)).is_none()
        });
        let damage = lost.map(|(name, _)| incomplete(&of.path(&name)).to_string());
        let Manifest { data, holds, lacks, keep, version, rank, .. } = manifest;
        // Without a recorded version, the content shows which release has written it. An earlier one may restore it, too.
        let writer = match of.format {
            1 => "0.4",
            _ if data.contains_key(SERVERS) => "0.6",
            _ => "0.5",
        };
        let version = version.or_else(|| Some(format!("<={writer}")));
        Self { bytes, files: holds.len(), lacks, keep, version, rank, damage }
    }

    pub(crate) fn is_whole(&self) -> bool {
        self.lacks.is_empty() && self.damage.is_none()
    }
}

pub(crate) fn ranking_of(survey: &Survey, now_ms: u64) -> Ranking<'_> {
    let ranks = survey.iter().map(|(generation, condition)| (generation, condition.rank.clone()));
    Ranking::new(ranks, now_ms)
}

/// The generations that `keep` later ones push out. An abandoned one also stays unless the chat had noticed it by `expired_ms`.
fn outdated(
    survey: &Survey,
    (keep, every_ms): (usize, u64),
    now_ms: u64,
    expired_ms: u64,
) -> BTreeSet<&Generation> {
    let (mut newer, mut newer_whole, mut outdated) = (0, 0, BTreeSet::new());
    let ranking = ranking_of(survey, now_ms);
    let abandoned = ranking.abandoned();
    for (generation, noticed_ms) in &abandoned {
        let successors = ranking.all.iter().filter(|(other, rank)| {
            survey[*other].is_whole() && rank.abandons.contains_key(&generation.name())
        });
        if successors.count() >= keep && *noticed_ms <= expired_ms {
            outdated.insert(*generation);
        }
    }
    let mut periods = BTreeSet::new();
    let continued = ranking.all.iter().map(|(generation, _)| *generation);
    for generation in continued.rev().filter(|generation| !abandoned.contains_key(generation)) {
        let condition = &survey[generation];
        let is_last_of_period = condition.is_whole()
            && periods.len() < keep
            && periods.insert(generation.ms() / every_ms.max(1));
        if !is_last_of_period && (newer_whole >= keep || newer >= keep && !condition.is_whole()) {
            outdated.insert(generation);
        }
        newer += usize::from(condition.damage.is_none());
        newer_whole += usize::from(condition.is_whole());
    }
    outdated
}

impl Backups {
    /// Looks at the `listed` generations of one cluster. Leaves out those that were removed meanwhile.
    pub(crate) fn survey(&self, listed: &BTreeSet<Generation>) -> io::Result<Survey> {
        let mut survey = Survey::new();
        let Some(first) = listed.first() else { return Ok(survey) };
        // In this order: if a manifest is still there after this list, none of its parts was pruned before.
        let stored = self.store.list(&first.path(""))?;
        for generation in listed {
            let condition = match self.manifest(generation) {
                Ok(manifest) => Condition::new(generation, manifest, &stored),
                Err(error) => match error.kind() {
                    ErrorKind::NotFound => continue,
                    ErrorKind::InvalidData | ErrorKind::Unsupported => {
                        Condition { damage: Some(error.to_string()), ..Condition::default() }
                    }
                    _ => return Err(error),
                },
            };
            survey.insert(generation.clone(), condition);
        }
        Ok(survey)
    }

    /// Removes the outdated generations of a `survey`, and all that no remaining one needs.
    ///
    /// Abandoned backups and those of a replaced chat expire by `safe_ms`, a time that has not followed a jump of the clock.
    pub(crate) fn prune(
        &self,
        survey: &Survey,
        (keep, every_ms): (usize, u64),
        (now_ms, safe_ms): (u64, u64),
    ) -> io::Result<()> {
        let Some(newest) = survey.keys().rfind(|it| it.ms() <= now_ms) else { return Ok(()) };
        let expired_ms = safe_ms.saturating_sub(every_ms.saturating_mul(keep as u64));
        let outdated = outdated(survey, (keep, every_ms), now_ms, expired_ms);
        let known = outdated.into_iter().filter(|old| old.format <= super::FORMAT);
        self.remove(&Vec::from_iter(known.cloned()), newest)?;
        if survey.values().filter(|it| it.is_whole()).count() >= keep {
            self.remove_replaced(newest.cluster, expired_ms)?;
        }
        Ok(())
    }

    /// Removes the `outdated` generations, and all that no remaining one of the cluster of `newest` needs.
    pub(crate) fn remove(&self, outdated: &[Generation], newest: &Generation) -> io::Result<()> {
        for old in outdated {
            self.store.delete(&old.manifest_path())?;
            // One with a wrong clock may be named after `newest`.
            let data = old.path(&format!("data/{}/", old.name()));
            self.store
                .list(&data)?
                .keys()
                .try_for_each(|name| self.store.delete(&format!("{data}{name}")))?;
        }
        let mut unused = self.remove_unfinished(newest)?;
        unused.retain(|name, _| name.starts_with("files/") || name.starts_with("done/.tmp"));
        for generation in self.of_cluster(newest.cluster)? {
            match self.manifest(&generation) {
                Ok(manifest) => unused.retain(|name, _| !manifest.holds.contains_key(name)),
                // It may need any file.
                Err(error) if error.kind() == ErrorKind::InvalidData => unused.clear(),
                Err(error) => return Err(error),
            }
        }
        unused.keys().try_for_each(|name| self.store.delete(&newest.path(name)))
    }

    /// Removes the data of the generations before `next` that have no manifest. Returns the objects that its cluster had.
    pub(crate) fn remove_unfinished(&self, next: &Generation) -> io::Result<BTreeMap<String, u64>> {
        let stored = self.store.list(&next.path(""))?;
        let is_unfinished = |name: &&String| match name.split('/').collect::<Vec<_>>()[..] {
            ["data", of, ..] => {
                !stored.contains_key(&format!("done/{of}"))
                    && Generation::parse(next.cluster, of).is_some_and(|it| it < *next)
            }
            _ => false,
        };
        stored.keys().filter(is_unfinished).try_for_each(|it| self.store.delete(&next.path(it)))?;
        Ok(stored)
    }

    /// Removes the backups of the clusters that `own` replaces, and that were gone by `latest_ms`. One that still runs has shown it since.
    fn remove_replaced(&self, own: ClusterId, latest_ms: u64) -> io::Result<()> {
        if self.store.list(&path_in(own, "replaces/"))?.is_empty() {
            return Ok(());
        }
        let chats = self.chats()?;
        // The earliest first, because only its successor names it.
        for old in
            chats.replaced_by(own).into_iter().rev().filter(|it| chats.gone[it].0 <= latest_ms)
        {
            for folder in ["done/", ""].map(|it| path_in(old, it)) {
                let mut names = self.store.list(&folder)?.into_keys();
                names.try_for_each(|name| self.store.delete(&format!("{folder}{name}")))?;
            }
        }
        Ok(())
    }
}
