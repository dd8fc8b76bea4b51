//! The deeds that not every site may know yet.
//!
//! The model does one deed after the other, but sites that are apart do theirs at the same time. So a deed is played only if the model
//! comes to the same result in either order. Then it does not matter when a site hears of it.

use std::collections::BTreeMap;

use super::chat::deed::Deed;
use super::chat::rules::Verdict;
use super::chat::{Chat, Name, Site};
use super::clients::Ticket;

#[derive(Clone, Debug)]
pub(crate) struct Attempt {
    /// Its line in the story.
    pub(super) line: usize,
    pub(super) site: Site,
    pub(super) who: Name,
    pub(super) deed: Deed,
    pub(super) verdict: Verdict,
}

#[derive(Debug, Default)]
pub(crate) struct Backlog {
    /// The chat on which all sites have last agreed.
    pub(super) agreed: Chat,
    /// The deeds that were acknowledged since.
    pub(super) done: Vec<Attempt>,
    /// Those without an answer.
    pub(super) waiting: Vec<(Attempt, Ticket)>,
}

impl Backlog {
    fn replay<'a>(
        &self,
        attempts: impl Iterator<Item = &'a Attempt>,
    ) -> (Chat, BTreeMap<usize, Verdict>) {
        let (mut chat, mut verdicts) = (self.agreed.clone(), BTreeMap::new());
        for Attempt { line, who, deed, .. } in attempts {
            let verdict = chat.allows(who, deed);
            if matches!(verdict, Verdict::Allowed | Verdict::Either) {
                chat.apply(who, deed);
            }
            verdicts.insert(*line, verdict);
        }
        (chat, verdicts)
    }

    /// The chat if all that waits succeeds, and then `next`.
    pub(super) fn with_all(&self, next: &Attempt) -> Chat {
        self.replay(self.done.iter().chain(self.waiting.iter().map(|it| &it.0)).chain([next])).0
    }

    /// The chat after `next`, if its site has heard nothing of the others.
    pub(super) fn at_its_site(&self, next: &Attempt) -> Chat {
        self.replay(self.done.iter().filter(|it| it.site == next.site).chain([next])).0
    }

    /// The chat after `next`, without the deletions at other sites. A site that grants a right during a cut cannot know of them.
    pub(super) fn without_distant_deletions(&self, next: &Attempt) -> Chat {
        let is_known =
            |done: &&Attempt| done.site == next.site || !matches!(done.deed, Deed::Delete(..));
        self.replay(self.done.iter().filter(is_known).chain([next])).0
    }

    /// Whether `next` has the same result, however many of the deeds that its site may lack come before it.
    pub(super) fn commutes_with(&self, next: &Attempt) -> bool {
        // The home of a room has made each acknowledged change of it, and decides about its messages.
        let is_for_home = next.verdict == Verdict::Refused
            && next.deed.new_message().is_some()
            && next.deed.place(&self.agreed).is_some_and(|it| self.agreed.rooms.contains_key(it));
        // Each account is ordered by itself, so a room's home may learn of changes to two accounts in either order.
        let may_be_overtaken = |done: &Attempt| {
            done.deed.changes_account()
                && next.deed.changes_account()
                && done.deed.whom() != next.deed.whom()
        };
        let (known, mut unknown): (Vec<_>, Vec<_>) = self
            .done
            .iter()
            .partition(|done| done.site == next.site && !may_be_overtaken(done) || is_for_home);
        unknown.extend(self.waiting.iter().map(|it| &it.0));
        let after = |count: usize| {
            self.replay(
                [&known, &unknown[..count], &[next], &unknown[count..]].concat().into_iter(),
            )
        };
        let last = after(unknown.len());
        (0..unknown.len()).all(|count| after(count) == last)
    }
}
