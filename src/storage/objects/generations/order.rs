//! Sorts the generations of one chat by their [ranks](CopyRank).

use std::cmp::Ordering;

use super::Generation;
use crate::domain::content::ancestry::copies::CopyRank;

/// The generations with their ranks, the latest last. They come in the order of their names.
///
/// A generation without a rank is damaged, or from before version 0.8. It has only its name, so it follows the generation that is named
/// before it. A name that is later than `now_ms` is certainly wrong, and counts for nothing.
pub(crate) fn sorted<'a>(
    generations: impl IntoIterator<Item = (&'a Generation, Option<CopyRank>)>,
    now_ms: u64,
) -> Vec<(&'a Generation, CopyRank)> {
    let is_past = |generation: &Generation| generation.ms() <= now_ms;
    let mut ranked: Vec<(&Generation, CopyRank)> = Vec::new();
    for (generation, rank) in generations {
        let before = ranked.last().filter(|_| is_past(generation));
        let guessed = before.map(|(_, rank)| CopyRank { log_ms: None, ..rank.clone() });
        let rank = rank.or(guessed).unwrap_or_default();
        ranked.push((generation, CopyRank { cluster: generation.cluster, ..rank }));
    }
    // Equal ranks have the same log, and the later generation may lack fewer files.
    ranked.sort_by(|(one, one_rank), (other, other_rank)| {
        let order = one_rank.compare(other_rank).unwrap_or(Ordering::Equal);
        order.then(is_past(one).cmp(&is_past(other)))
    });
    ranked
}
