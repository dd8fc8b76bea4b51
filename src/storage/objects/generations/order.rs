//! Sorts the generations of one chat by their [ranks](CopyRank), and finds the latest one.

use std::collections::BTreeMap;

use super::Generation;
use crate::protocol::content::ancestry::copies::{CopyRank, latest};

/// Generations of one chat, with their ranks.
pub(crate) struct Ranking<'a> {
    /// The abandoned ones first, and the latest last.
    pub(crate) all: Vec<(&'a Generation, CopyRank)>,
    /// How many at the end of `all` have no later generation. Several mean that these have diverged.
    unbeaten: usize,
}

impl<'a> Ranking<'a> {
    /// The generations come in the order of their names.
    ///
    /// A generation without a rank is damaged, or from before version 0.8. It has only its name, so it follows the generation that is named
    /// before it. A name that is later than `now_ms` is certainly wrong, and counts for nothing.
    pub(crate) fn new(
        generations: impl IntoIterator<Item = (&'a Generation, Option<CopyRank>)>,
        now_ms: u64,
    ) -> Self {
        let is_past = |generation: &Generation| generation.ms() <= now_ms;
        let mut all: Vec<(&Generation, CopyRank)> = Vec::new();
        for (generation, rank) in generations {
            let before = all.last().filter(|_| is_past(generation));
            let guessed = before.map(|(_, rank)| CopyRank { log_ms: None, ..rank.clone() });
            let (cluster, name, date_ms) = (generation.cluster, generation.name(), generation.ms());
            let rank = rank.or(guessed).unwrap_or_default();
            all.push((generation, CopyRank { cluster, name, date_ms, ..rank }));
        }
        // Equal ends have the same log, and the later generation may lack fewer files.
        all.sort_by_key(|(generation, rank)| (rank.end, is_past(generation)));
        let backwards: Vec<&CopyRank> = all.iter().rev().map(|(_, rank)| rank).collect();
        let unbeaten: Vec<CopyRank> =
            latest(&backwards).into_iter().map(|at| backwards[at].clone()).collect();
        all.sort_by_key(|(_, rank)| {
            let is_abandoned = unbeaten.iter().any(|last| last.abandons.contains_key(&rank.name));
            (unbeaten.iter().any(|last| last.name == rank.name), !is_abandoned)
        });
        Self { all, unbeaten: unbeaten.len() }
    }

    /// The generations than which none is later. A restore chooses by itself only if this is one generation.
    pub(crate) fn latest(&self) -> &[(&'a Generation, CopyRank)] {
        &self.all[self.all.len() - self.unbeaten..]
    }

    /// The generations that the latest one has abandoned, each with the time at which the chat noticed that.
    pub(crate) fn abandoned(&self) -> BTreeMap<&'a Generation, u64> {
        let [(_, latest)] = self.latest() else { return BTreeMap::new() };
        let noticed = |(generation, rank): &(&'a Generation, CopyRank)| {
            Some((*generation, *latest.abandons.get(&rank.name)?))
        };
        self.all.iter().filter_map(noticed).collect()
    }
}
