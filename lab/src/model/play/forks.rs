//! A site that has gone back to its backup, and goes on before it has met the others.
//!
//! It judges by what it had then. So a deed is played only if it means the same there, and changes nothing that a lost deed has changed.

use super::{Ending, Player};
use crate::model::chat::deed::Deed;
use crate::model::chat::rules::Verdict;
use crate::model::chat::{Chat, Name, Site};
use crate::model::judge::Judge;
use crate::model::story::{Action, Event};

pub(super) struct Fork {
    /// The backup, with the deeds since the return to it.
    chat: Chat,
    lost: Vec<(Name, Deed)>,
}

impl Fork {
    pub(super) fn permits(&self, real: &Chat, who: &str, deed: &Deed) -> bool {
        let outcome = |chat: &Chat| {
            let (verdict, mut after) = (chat.allows(who, deed), chat.clone());
            matches!(verdict, Verdict::Allowed | Verdict::Either).then(|| after.apply(who, deed));
            let moderators = |chat: &Chat| {
                chat.rooms
                    .values()
                    .flat_map(|it| it.members.values())
                    .filter(|it| it.moderates)
                    .count()
            };
            let group = chat.group.iter().filter(|_| matches!(deed, Deed::MentionGroup(..)));
            let is_told: Vec<_> = group
                .chain(deed.whom())
                .map(|whom| deed.place(chat).map(|it| chat.is_told(whom, it)))
                .collect();
            (verdict, after == *chat, moderators(&after).cmp(&moderators(chat)), is_told)
        };
        let clashes = |(by, lost): &(Name, Deed)| match (deed, lost) {
            (Deed::SetGroup(_) | Deed::MentionGroup(..), Deed::SetGroup(_))
            | (Deed::SetMeeting(_), Deed::SetMeeting(_)) => true,
            _ if deed.new_message().or(lost.new_message()).is_some() => false,
            _ if deed.target().or(lost.target()).is_some() => deed.target() == lost.target(),
            (Deed::MakePrivate(..) | Deed::DeleteRoom(_), _)
            | (_, Deed::MakePrivate(..) | Deed::DeleteRoom(_)) => true,
            (Deed::Rename(one, _), Deed::Rename(other, _))
            | (Deed::Archive(one, _), Deed::Archive(other, _)) => one == other,
            _ => deed.whom().map_or(who, |it| it) == lost.whom().unwrap_or(by),
        };
        outcome(&self.chat) == outcome(real) && !self.lost.iter().any(clashes)
    }

    pub(super) fn play(&mut self, who: &str, deed: &Deed, judge: &mut Judge) {
        if matches!(self.chat.allows(who, deed), Verdict::Allowed | Verdict::Either) {
            // It may wait or fail, so a right that it takes stays in this view.
            let mut after = self.chat.clone();
            after.apply(who, deed);
            judge.allow(&after);
            if deed.is_talk() {
                self.chat = after;
            } else {
                self.lost.push((who.into(), deed.clone()));
            }
        }
    }
}

impl Player {
    /// `site` has returned to `backup`.
    pub(super) fn fork(&mut self, site: Site, backup: &Chat) {
        if self.situation.is_whole() {
            return;
        }
        let since =
            self.lines.iter().rev().take_while(|it| it.0 != Action::Event(Event::BackUp(site)));
        let lost = since.filter_map(|it| match it {
            (Action::Deed(who, deed), Ending::Allowed) => Some((who.clone(), deed.clone())),
            _ => None,
        });
        self.forks.push(Fork { chat: backup.clone(), lost: lost.collect() });
        let messages =
            self.situation.chat.messages.keys().filter(|it| !backup.messages.contains_key(it));
        self.judge.lost.push(messages.copied().collect());
    }
}
