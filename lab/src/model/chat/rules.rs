//! Whether a deed is allowed, and what it changes.

use super::deed::Deed;
use super::later::GROUP;
use super::own::Setting;
use super::{Chat, Member, Message, Number, Poll, Promise, Role, Room, Site, partners};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Allowed,
    Refused,
    /// The server may refuse. If it does not, the deed has its usual effect.
    Either,
    /// It names something that does not exist, or the manual does not say what follows. No history has such a deed.
    Undefined,
}

use Verdict::{Allowed, Either, Refused, Undefined};

/// The verdict for a person who `has_right`, or lacks it. The right is enough only if the case `is_plain`.
fn verdict(has_right: bool, is_plain: bool) -> Verdict {
    match (has_right, is_plain) {
        (false, _) => Refused,
        (true, true) => Allowed,
        (true, false) => Either,
    }
}

impl Chat {
    pub(crate) fn allows(&self, who: &str, deed: &Deed) -> Verdict {
        if !self.is_defined(who, deed) {
            return Undefined;
        }
        let place = deed.place(self).map_or("", String::as_str);
        let verdict = if deed.is_talk() {
            self.allows_talk(who, deed, place)
        } else {
            self.allows_managing(who, deed, place)
        };
        // An admin reaches only the private rooms that the own site stores.
        let is_far = !place.is_empty() && !self.stores(self.people[who].home, place);
        if is_far && verdict == Allowed { Either } else { verdict }
    }

    fn is_defined(&self, who: &str, deed: &Deed) -> bool {
        let exists = |name: &str| self.people.contains_key(name);
        let is_place = |it: &String| {
            let is_room = self.rooms.contains_key(it) || self.deleted.contains(it);
            partners(it).map_or(is_room, |both| both.into_iter().all(exists))
        };
        let is_free =
            |name: &String| self.rooms.iter().all(|(id, it)| id != name && it.title != *name);
        let is_invited_in_public = |whom: &str| {
            self.rooms
                .values()
                .any(|it| !it.is_private && it.members.get(whom).is_some_and(|it| it.is_invited))
        };
        let is_clear = match deed {
            Deed::MakeRoom(title, _) | Deed::Rename(_, title) => {
                is_free(title) && !self.deleted.contains(title)
            }
            Deed::Leave(room) | Deed::DeleteRoom(room) => self.rooms.contains_key(room),
            Deed::Vote(number, _) | Deed::ClosePoll(number) => {
                self.messages.get(number).is_some_and(|message| message.poll.is_some())
            }
            Deed::PostByTitle(room, _) => self.rooms.get(room).is_some_and(|it| it.title != *room),
            Deed::Reply(root, _) => self.messages.get(root).is_some_and(|it| it.root.is_none()),
            Deed::CancelTimer(it) | Deed::RepeatTimer(it) | Deed::FireTimer(it, _) => {
                self.is_waiting(*it)
            }
            Deed::Quote(.., old) => {
                self.messages.get(old).is_some_and(|quoted| self.is_told(who, &quoted.place))
            }
            Deed::ForwardCopy(.., old) => self.messages.get(old).is_some_and(|original| {
                original.file.is_some() && self.is_told(who, &original.place)
            }),
            Deed::AddPreview(old, _) => {
                self.messages.get(old).is_some_and(|linked| linked.preview == Some(false))
            }
            Deed::SetGroup(members) => members.iter().all(|it| exists(it)),
            Deed::Uninvite(room, _) => self.is_private(room),
            Deed::Promote(room, whom, _) => self.member(whom, room).is_some(),
            // Which invitations to public rooms count for a person who is restricted later?
            Deed::SetRole(whom, Role::Restricted) => !is_invited_in_public(whom),
            _ => true,
        };
        is_clear
            && exists(who)
            && deed.whom().is_none_or(|whom| exists(whom) && whom != who)
            && deed.target().is_none_or(|it| self.messages.contains_key(&it))
            && deed.place(self).is_none_or(is_place)
    }

    fn allows_talk(&self, who: &str, deed: &Deed, place: &str) -> Verdict {
        let (reads, writes) = (self.reads(who, place), self.writes(who, place));
        let is_own = deed.target().is_some_and(|it| self.messages[&it].by == who);
        let mut both = partners(place).into_iter().flatten();
        // A restricted guest begins a conversation only with a person whom it knows.
        let is_stranger = both.clone().any(|it| !self.knows(who, it));
        let is_plain = both.all(|it| self.role(it).is_some());
        let poll = deed.target().and_then(|number| self.messages[&number].poll.as_ref());
        match deed {
            Deed::SetStatus(_)
            | Deed::SetTimedStatus(..)
            | Deed::SetLanguage(_)
            | Deed::SetQuietWeek(_) => verdict(self.role(who).is_some(), true),
            Deed::RepeatTimer(it) if !self.may_repeat(&self.timers[it]) => Refused,
            Deed::CancelTimer(it) | Deed::RepeatTimer(it) | Deed::FireTimer(it, _) => {
                verdict(self.role(who).is_some() && self.timers[it].by == who, true)
            }
            Deed::MarkRead(_) => verdict(reads, self.messages.values().any(|it| it.place == place)),
            Deed::Save(_, true) | Deed::PutInSection(..) => verdict(reads, true),
            Deed::Save(_, false) => verdict(self.role(who).is_some(), reads),
            Deed::Delete(_) => verdict(reads && is_own || self.moderates(who, place), writes),
            Deed::Edit(..) if poll.is_some() => Refused,
            Deed::Vote(..) if poll.is_some_and(|poll| poll.is_closed) => Refused,
            Deed::Edit(..) | Deed::ClosePoll(_) => verdict(writes && is_own, is_plain),
            Deed::AddPreview(..) => verdict(
                writes && is_own && self.previews.contains(&self.people[who].home),
                is_plain,
            ),
            // A title may be refused, but it never leads to another room.
            Deed::PostByTitle(..) => verdict(writes, false),
            _ => verdict(writes && !is_stranger, is_plain),
        }
    }

    fn allows_managing(&self, who: &str, deed: &Deed, room: &str) -> Verdict {
        let (role, moderates) = (self.role(who), self.moderates(who, room));
        let is_member = |name: &str| self.member(name, room).is_some();
        // A restricted guest is promised only that it can talk, even if it was made a moderator.
        let is_colleague = role >= Some(Role::Member);
        let is_open = !self.is_archived(room);
        match deed {
            Deed::InviteByMail(whom, _) => self.allows_invitation(who, whom),
            Deed::RemoveAddress => verdict(role.is_some(), true),
            Deed::MakeRoom(..) => verdict(is_colleague, true),
            Deed::Join(_) => verdict(self.reads(who, room), is_open && self.is_told(who, room)),
            Deed::Leave(_) => verdict(role.is_some(), is_member(who)),
            Deed::Invite(_, whom) => {
                let gives_right =
                    self.is_private(room) || self.people[whom].role == Role::Restricted;
                let is_plain = is_open && self.role(whom).is_some() && is_colleague;
                let has_right = moderates || !gives_right && self.reads(who, room);
                verdict(has_right, is_plain && (moderates || is_member(who)))
            }
            Deed::Uninvite(_, whom) | Deed::Kick(_, whom) => {
                // A room's own moderator cannot shut out those who moderate by their role.
                let is_above =
                    self.people[whom].role >= Role::Moderator && role < Some(Role::Moderator);
                verdict(
                    moderates && !(is_above && self.is_private(room)),
                    is_member(whom) && is_colleague,
                )
            }
            Deed::SetRole(..)
            | Deed::Disable(..)
            | Deed::Erase(_)
            | Deed::SetGroup(_)
            | Deed::SetMeeting(_)
            | Deed::EnablePreviews
            | Deed::DeleteRoom(_)
            | Deed::RequireFactor(..)
            | Deed::AddEmoji(..) => verdict(role == Some(Role::Admin), true),
            _ => verdict(moderates, is_colleague),
        }
    }

    /// Does a deed that is not refused.
    pub(crate) fn apply(&mut self, who: &str, deed: &Deed) {
        let place = deed.place(self).cloned().unwrap_or_default();
        if let Some(number) = deed.new_message() {
            self.post(number, self.message_of(who, deed));
        }
        let before = self.clone();
        self.change_timers_and_team(who, deed);
        self.mail.apply(who, deed, &place);
        self.change_message(who, deed);
        self.change_person(who, deed);
        self.change_room(who, deed, &place);
        if matches!(
            deed,
            Deed::Leave(_)
                | Deed::Kick(..)
                | Deed::Uninvite(..)
                | Deed::SetRole(..)
                | Deed::Disable(..)
                | Deed::Erase(_)
        ) && *self != before
        {
            let name = deed.whom().map_or(who, String::as_str);
            let moderated = before
                .rooms
                .iter()
                .filter(|it| it.1.members.get(name).is_some_and(|it| it.moderates));
            moderated
                .filter(|it| place.is_empty() || *it.0 == place)
                .for_each(|it| self.keep_moderator(it.0));
        }
        self.end_repeats_of_outsiders();
        self.weaken_marks();
    }

    /// If nobody is left to manage a room, its first colleague by name does. An admin who is no member counts only for a public room.
    fn keep_moderator(&mut self, id: &str) {
        let able = |it: &&String| self.role(it) >= Some(Role::Member) && self.is_told(it, id);
        let is_managed = self.people.keys().filter(able).any(|it| self.moderates(it, id));
        let first = self.rooms[id].members.keys().find(able).filter(|_| !is_managed).cloned();
        if let Some(member) = first.and_then(|it| self.rooms.get_mut(id)?.members.get_mut(&it)) {
            member.moderates = true;
        }
    }

    /// The message that `deed` posts.
    pub(crate) fn message_of(&self, who: &str, deed: &Deed) -> Message {
        let has_previews = self.previews.contains(&self.people[who].home);
        Message {
            place: match deed {
                Deed::FireTimer(it, _) => self.destination(*it),
                _ => deed.place(self).cloned().unwrap_or_default(),
            },
            by: who.into(),
            mentions: deed
                .whom()
                .cloned()
                .or(matches!(deed, Deed::MentionGroup(..)).then(|| GROUP.into())),
            root: deed.target().filter(|_| matches!(deed, Deed::Reply(..))),
            quotes: match deed {
                Deed::Quote(.., old) => Some((*old, self.messages[old].place.clone())),
                _ => None,
            },
            file: match deed {
                Deed::Upload(_, new) => Some(*new),
                Deed::PostLink(_, new, true) if has_previews => Some(*new),
                Deed::ForwardCopy(.., old) => self.messages[old].file,
                _ => None,
            },
            preview: match deed {
                Deed::PostLink(..) => Some(has_previews),
                Deed::PostBareLink(..) => Some(false),
                _ => None,
            },
            poll: matches!(deed, Deed::PostPoll(..)).then(Poll::default),
            ..Message::default()
        }
    }

    fn post(&mut self, number: Number, message: Message) {
        let told: Vec<_> = match &message.mentions {
            // Only reminders go there.
            _ if partners(&message.place) == Some([&*message.by; 2]) => vec![message.by.clone()],
            Some(it) if it == GROUP => {
                self.group.iter().filter(|it| **it != message.by).cloned().collect()
            }
            whom => whom.iter().cloned().collect(),
        };
        for whom in &told {
            let promise =
                if self.is_told(whom, &message.place) { Promise::Must } else { Promise::May };
            self.people.entry(whom.clone()).and_modify(|it| _ = it.inbox.insert(number, promise));
        }
        self.conversations.extend(partners(&message.place).map(|_| message.place.clone()));
        self.messages.insert(number, message);
    }

    fn change_message(&mut self, who: &str, deed: &Deed) {
        let Some(message) = deed.target().and_then(|it| self.messages.get_mut(&it)) else { return };
        match deed {
            Deed::Edit(_, version) => message.version = *version,
            Deed::AddPreview(number, has_picture) => {
                (message.preview, message.file) = (Some(true), has_picture.then_some(*number));
            }
            Deed::React(_, true) => _ = message.reactions.insert(who.into()),
            Deed::React(_, false) => _ = message.reactions.remove(who),
            Deed::Vote(_, option) => {
                _ = message.poll.get_or_insert_default().votes.insert(who.into(), *option);
            }
            Deed::ClosePoll(_) => message.poll.get_or_insert_default().is_closed = true,
            Deed::Pin(_, on) => message.is_pinned = *on,
            Deed::Delete(number) => _ = self.messages.remove(number),
            _ => {}
        }
    }

    fn change_person(&mut self, who: &str, deed: &Deed) {
        let name = deed.whom().map_or(who, String::as_str);
        let Some(person) = self.people.get_mut(name) else { return };
        match deed {
            Deed::Save(number, true) => _ = person.saved.insert(*number, Promise::Must),
            Deed::Save(number, false) => _ = person.saved.remove(number),
            Deed::SetStatus(version) => person.status = Some((*version, false)),
            Deed::SetTimedStatus(version, lasts) => {
                person.status = lasts.then_some((*version, true));
            }
            Deed::SetLanguage(version) => person.choose(&Setting::Language, Some(*version)),
            Deed::SetQuietWeek(version) => person.choose(&Setting::QuietWeek, Some(*version)),
            Deed::InviteByMail(_, number) => person.choose(&Setting::Address, Some(*number)),
            Deed::RemoveAddress => person.choose(&Setting::Address, None),
            Deed::PutInSection(room, section) => {
                person.choose(&Setting::Section(room.clone()), Some(*section));
            }
            Deed::EnablePreviews => _ = self.previews.insert(person.home),
            Deed::RequireFactor(_, on) => person.needs_factor = *on,
            Deed::AddEmoji(emoji, true) => _ = self.emoji.insert(emoji.clone()),
            Deed::AddEmoji(emoji, false) => _ = self.emoji.remove(emoji),
            Deed::Disable(_, on) => person.is_disabled = *on,
            Deed::SetRole(_, role) => {
                person.role = *role;
                for room in self.rooms.values_mut().filter(|_| *role == Role::Restricted) {
                    room.members.retain(|member, it| member != name || it.is_invited);
                }
            }
            Deed::Erase(_) => {
                self.people.remove(name);
                self.erased.insert(name.into());
                self.rooms.values_mut().for_each(|it| _ = it.members.remove(name));
                self.messages.retain(|_, it| it.by != name);
                for message in self.messages.values_mut() {
                    message.reactions.remove(name);
                    message.poll.iter_mut().for_each(|poll| _ = poll.votes.remove(name));
                }
                let lines = self.readers.all.iter_mut().filter(|(_, by, _)| by == name);
                lines.for_each(|(.., promise)| *promise = Promise::May);
            }
            _ => {}
        }
    }

    fn change_room(&mut self, who: &str, deed: &Deed, place: &str) {
        if let Deed::MakeRoom(id, is_private) = deed {
            let members = [(who.into(), Member { moderates: true, is_invited: true })].into();
            let (home, title) = (self.people[who].home, id.clone());
            let room = Room { home, title, is_private: *is_private, is_archived: false, members };
            self.rooms.insert(id.clone(), room);
        }
        let Some(room) = self.rooms.get_mut(place) else { return };
        let name = deed.whom().map_or(who, String::as_str).to_string();
        match deed {
            // An admin who opens a private room is no member by that.
            Deed::Join(_) if !room.is_private => _ = room.members.entry(name).or_default(),
            Deed::Invite(..) => room.members.entry(name).or_default().is_invited = true,
            Deed::Leave(_) | Deed::Uninvite(..) | Deed::Kick(..) => _ = room.members.remove(&name),
            Deed::Promote(.., on) => {
                _ = room.members.entry(name).and_modify(|it| it.moderates = *on);
            }
            Deed::Rename(_, title) => room.title.clone_from(title),
            Deed::Archive(_, on) => room.is_archived = *on,
            // It changes who else may read, and never who is a member.
            Deed::MakePrivate(_, on) => {
                room.members.values_mut().for_each(|it| it.is_invited |= on);
                if std::mem::replace(&mut room.is_private, *on) != *on {
                    self.tell_readers(who, place);
                }
            }
            Deed::DeleteRoom(_) => {
                self.rooms.remove(place);
                self.deleted.insert(place.into());
                self.messages.retain(|_, message| message.place != place);
                self.timers.retain(|_, timer| timer.place != place);
                self.readers.all.retain(|(id, ..)| id != place);
            }
            _ => {}
        }
    }

    /// A mention, a saved message or the section of a room need not come back with a right that was lost.
    fn weaken_marks(&mut self) {
        let chat = self.clone();
        for (name, person) in &mut self.people {
            for (number, promise) in person.saved.iter_mut().chain(&mut person.inbox) {
                if !chat.messages.get(number).is_some_and(|it| chat.is_told(name, &it.place)) {
                    *promise = Promise::May;
                }
            }
            for ((setting, _), promise) in &mut person.settings {
                if matches!(setting, Setting::Section(room) if !chat.reads(name, room)) {
                    *promise = Promise::May;
                }
            }
        }
    }

    /// `site` returns to a backup, and copies back what the other sites have. Only it had its people's marks, and knew of the
    /// conversations among them.
    pub(crate) fn restore_site(&mut self, site: Site, backup: &Self) {
        let lives_elsewhere =
            |name: &str| self.people.get(name).is_some_and(|person| person.home != site);
        self.conversations.retain(|place| {
            backup.conversations.contains(place)
                || partners(place).into_iter().flatten().any(lives_elsewhere)
        });
        self.restore_timers(site, backup);
        self.readers.all.iter_mut().for_each(|(.., promise)| *promise = Promise::May);
        self.previews.retain(|other| *other != site || backup.previews.contains(other));
        for (name, person) in self.people.iter_mut().filter(|it| it.1.home == site) {
            self.mail.unsure.insert(name.clone());
            let former = backup.people.get(name);
            person.restore_settings(former);
            person.saved.extend(former.into_iter().flat_map(|former| &former.saved));
            person
                .saved
                .values_mut()
                .chain(person.inbox.values_mut())
                .for_each(|it| *it = Promise::May);
        }
    }

    /// `successor` becomes the home of the people and rooms of `site`.
    pub(crate) fn remove_site(&mut self, site: Site, successor: Site) {
        let people = self.people.values_mut().map(|it| &mut it.home);
        let homes = people.chain(self.rooms.values_mut().map(|it| &mut it.home));
        homes.filter(|home| **home == site).for_each(|home| *home = successor);
    }

    /// `site` hands nothing over. A room of which its successor has no copy goes to a site that has one.
    pub(crate) fn lose_site(&mut self, site: Site, successor: Site) {
        self.restore_site(site, &Self::default());
        let before = self.clone();
        for (id, room) in self.rooms.iter_mut().filter(|it| it.1.home == site) {
            let mut sites = [successor].into_iter().chain(before.people.values().map(|it| it.home));
            room.home = sites.find(|it| *it != site && before.stores(*it, id)).unwrap_or(successor);
        }
    }

    /// An archive lacks people's marks, and the setting for previews. An import notifies nobody, and uses addresses only to mail invitations.
    pub(crate) fn export_and_import(&mut self) {
        for person in self.people.values_mut() {
            person.saved.clear();
            // An archive has the unread items of an inbox, and the model does not know which these are.
            person.inbox.values_mut().for_each(|promise| *promise = Promise::May);
            person.choose(&Setting::Address, None);
        }
        self.conversations.retain(|place| self.messages.values().any(|it| it.place == *place));
        self.mail.unsure = self.people.keys().cloned().collect();
        self.previews.clear();
        self.deleted.clear();
        self.former.clone_from(&self.erased);
    }
}
