//! Finds the chat's own generations that its log does not continue. A rollback of the disks leaves such generations, and so does a second
//! server on a copied disk. The next generation names them, so that a restore prefers it, and so that they expire.

use std::collections::BTreeMap;

use super::super::FileService;
use super::super::orders::now_ms;
use crate::protocol::content::ancestry::copies::CopyRank;
use crate::storage::objects::generations::Generation;
use crate::storage::objects::generations::survey::Survey;

/// The abandoned generations, each with the time at which the chat noticed that.
pub(super) type Abandoned = BTreeMap<Generation, u64>;

impl FileService<'_> {
    /// Whether the applied entries include the end of the copy with this `rank`, as far as the logs tell.
    pub(super) fn continues(&self, rank: &CopyRank) -> bool {
        self.look(|engine, _| {
            let (log, applied) = (engine.log.log(), engine.storage.applied());
            let counter = log.term_at(applied).flatten().map_or(u64::MAX, |term| term.counter);
            let terms = engine.storage.terms.clone();
            let own = CopyRank { end: (counter, applied), terms, ..CopyRank::default() };
            // A virtual machine that is rolled back with its memory goes on in the same term.
            let own_entry = log.read(rank.end.1).filter(|_| rank.log_ms.is_some());
            let is_other_entry = own_entry.is_some_and(|entry| entry.timestamp != rank.log_ms);
            !is_other_entry && own.has_entry_of(rank, rank.end) != Some(false)
        })
    }

    /// Updates `abandoned` for `survey`. Returns false if this server lags, so that it cannot tell.
    pub(super) fn find_abandoned(&self, survey: &Survey, abandoned: &mut Abandoned) -> bool {
        abandoned.retain(|generation, _| survey.contains_key(generation));
        let ranks = survey
            .iter()
            .filter_map(|(generation, condition)| Some((generation, condition.rank.as_ref()?)));
        let unknown: Vec<_> =
            ranks.filter(|(generation, _)| !abandoned.contains_key(*generation)).collect();
        if !unknown.iter().all(|(_, rank)| self.continues(rank)) && !self.catches_up() {
            return false;
        }
        let (own, others): (Vec<_>, Vec<_>) =
            unknown.into_iter().partition(|(_, rank)| self.continues(rank));
        abandoned.extend(others.into_iter().map(|(generation, _)| (generation.clone(), now_ms())));
        // An earlier generation of this log has the time of the first notice.
        for generation in survey.keys() {
            let noticed = own.iter().find_map(|(_, rank)| rank.abandons.get(&generation.name()));
            abandoned.extend(noticed.map(|ms| (generation.clone(), *ms)));
        }
        true
    }
}
