//! The deeds that not every site may know yet.
//!
//! The model does one deed after the other, but sites that are apart do theirs at the same time. So a deed is played only if the model
//! comes to the same result in either order. Then it does not matter when a site hears of it.

use std::collections::BTreeMap;

use super::chat::deed::{Deed, Verb};
use super::chat::rules::Verdict;
use super::chat::{Chat, Name, Place, Room, Site, partners};
use super::clients::Ticket;

#[derive(Clone, Debug)]
pub(crate) struct Attempt {
    /// Its line in the story.
    pub(super) line: usize,
    pub(super) site: Site,
    pub(super) who: Name,
    pub(super) deed: Deed,
    pub(super) verdict: Verdict,
    place: Option<Place>,
    /// The site that orders it.
    decider: Option<Site>,
}

impl Attempt {
    pub(super) fn new(chat: &Chat, line: usize, who: &str, deed: &Deed) -> Self {
        Self {
            line,
            site: chat.people[who].home,
            who: who.into(),
            deed: deed.clone(),
            verdict: chat.allows(who, deed),
            place: deed.place(chat).cloned(),
            decider: chat.decider_of(deed),
        }
    }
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

    /// The chat if all that waits succeeds.
    pub(super) fn with_waiting(&self) -> Chat {
        self.replay(self.done.iter().chain(self.waiting.iter().map(|(attempt, _)| attempt))).0
    }

    /// The chat after `next`, if its site has heard nothing of the others.
    pub(super) fn at_its_site(&self, next: &Attempt) -> Chat {
        self.replay(self.done.iter().filter(|it| it.site == next.site).chain([next])).0
    }

    /// The chat after `next`, if nothing that waits has arrived.
    pub(super) fn without_waiting(&self, next: &Attempt) -> Chat {
        self.replay(self.done.iter().chain([next])).0
    }

    /// If `next` changes an account: the chats that the account's home may show, because its copy of a room ends before a deletion.
    /// The deleter's site and the room's home have each acknowledged deletion. So a right that the room's home grants needs no excuse.
    pub(super) fn before_distant_deletions(&self, next: &Attempt) -> Vec<Chat> {
        let account = next.deed.whom().filter(|_| next.deed.changes_account());
        let Some(home) = account.and_then(|name| self.agreed.home_of_person(name)) else {
            return Vec::new();
        };
        let is_distant = |done: &&Attempt| {
            matches!(done.deed, Deed::Delete(_)) && done.site != home && done.decider != Some(home)
        };
        let before = |deletion: &Attempt| {
            let is_known = |done: &&Attempt| {
                done.line < deletion.line || done.place != deletion.place || done.site == home
            };
            self.replay(self.done.iter().filter(is_known).chain([next])).0
        };
        self.done.iter().filter(is_distant).map(before).collect()
    }

    /// Whether `next` has the same result, however many of the deeds that its site may lack come before it.
    /// Among changes of accounts, the order may decide [who moderates](Self::successions).
    pub(super) fn commutes_with(&self, next: &Attempt) -> bool {
        // The home of a room has made each acknowledged change of it, and decides about its messages.
        let is_for_home = next.verdict == Verdict::Refused
            && next.deed.new_message().is_some()
            && next.deed.place(&self.agreed).is_some_and(|it| self.agreed.rooms.contains_key(it));
        let (known, mut unknown): (Vec<_>, Vec<_>) =
            self.done.iter().partition(|done| done.site == next.site || is_for_home);
        unknown.extend(self.waiting.iter().map(|it| &it.0));
        let after = |count: usize| {
            self.replay(
                [&known, &unknown[..count], &[next], &unknown[count..]].concat().into_iter(),
            )
        };
        let last = after(unknown.len());
        (0..unknown.len()).all(|count| {
            let (mut chat, verdicts) = after(count);
            let mut passed = unknown[count..].iter().filter(|other| !other.deed.is_talk());
            if next.deed.changes_account() && passed.all(|other| other.deed.changes_account()) {
                last.0.rooms.keys().for_each(|room| chat.copy_moderators(room, &last.0));
            }
            (chat, verdicts) == last
        })
    }

    /// The variants of `chat` in which one room has other moderators, because its home has learned of two changes of accounts in the
    /// other order. Each account has its own home, so nothing orders them. A later record of the same account may also replace a change.
    pub(super) fn successions(&self, chat: &Chat) -> Vec<(Place, Chat)> {
        let all = self.done.iter().chain(self.waiting.iter().map(|(attempt, _)| attempt));
        let deeds: Vec<_> =
            all.filter(|done| !done.deed.is_talk() && done.verdict != Verdict::Refused).collect();
        let changes = || deeds.iter().enumerate().filter(|(_, done)| done.deed.changes_account());
        let pairs = changes().flat_map(|late| changes().map(move |(passing, _)| (late, passing)));
        let mut variants = Vec::new();
        for ((position, late), passing) in pairs.filter(|(late, passing)| late.0 < *passing) {
            let Some(order) = delayed(&deeds, position, passing) else { continue };
            let mut other = self.agreed.clone();
            order.iter().for_each(|done| other.apply(&done.who, &done.deed));
            let is_far = |room: &Room| room.home != late.site || late.decider != Some(room.home);
            for (id, _) in chat.rooms.iter().filter(|(_, room)| is_far(room)) {
                let mut variant = chat.clone();
                variant.copy_moderators(id, &other);
                variants.extend((variant != *chat).then(|| (id.clone(), variant)));
            }
        }
        variants
    }
}

/// `deeds` in the order of a site that learns of the one at `late` only with the one at `passing`. `None` if an account's own order forbids that.
fn delayed<'a>(deeds: &[&'a Attempt], late: usize, passing: usize) -> Option<Vec<&'a Attempt>> {
    let mut order = deeds.to_vec();
    let moved = order.remove(late);
    let is_of_same_account =
        |other: &&&Attempt| other.deed.changes_account() && other.deed.whom() == moved.deed.whom();
    match order[late..passing].iter().find(is_of_same_account) {
        None => order.insert(passing, moved),
        Some(later) if Verb::from(&later.deed) == Verb::from(&moved.deed) => {}
        Some(_) => return None,
    }
    Some(order)
}

impl Chat {
    fn home_of_person(&self, name: &str) -> Option<Site> {
        Some(self.people.get(name)?.home)
    }

    /// The home of the account that `deed` changes, or else that of its room or conversation.
    fn decider_of(&self, deed: &Deed) -> Option<Site> {
        if deed.changes_account() {
            return self.home_of_person(deed.whom()?);
        }
        let place = deed.place(self)?;
        let of_first_name = || self.home_of_person(partners(place)?[0]);
        self.rooms.get(place).map(|room| room.home).or_else(of_first_name)
    }

    /// Gives the members of the room `id` the role that they have in `other`.
    fn copy_moderators(&mut self, id: &str, other: &Self) {
        for (name, member) in self.rooms.get_mut(id).into_iter().flat_map(|room| &mut room.members)
        {
            member.moderates = other.member(name, id).unwrap_or(*member).moderates;
        }
    }
}
