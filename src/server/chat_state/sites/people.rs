//! The records of accounts. Away from its home an account has its name, role, card and public rooms, but no login and no inbox.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::directory::{Class, Directory, Value};
use super::references::FileCopy;
use super::standing::Standing;
use super::views::Publisher;
use super::withdrawal::Withdrawal;
use super::{Notice, Sites};
use crate::domain::ids::partners;
use crate::domain::{RoomId, UserId};
use crate::protocol::content::home::Card;
pub(crate) use crate::protocol::sites::directory::Person;
use crate::protocol::{Entry, Message, RecordType};
use crate::server::chat_state::files::{Files, Owner};
use crate::server::chat_state::rooms::members::Rank;
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_7};
use crate::server::chat_state::{Account, Effect, People, PeopleEditor, ReplicatedStorage, Rights};

impl Directory {
    pub(super) fn person(&self, name: &str) -> Option<&Person> {
        if let Value::Person(it) = self.value(&Class::Person.of(name))? { Some(it) } else { None }
    }

    pub(super) fn is_erased(&self, name: &str) -> bool {
        self.value(&Class::Person.of(name)) == Some(&Value::Removed { is_erased: true })
    }
}

impl Files {
    pub(crate) fn photo_of(&self, people: &People, name: &str) -> Option<FileCopy> {
        self.nameless_copy(people.card(name)?.photo)
    }

    /// Returns the number of the photo, or 0.
    fn install_photo(&mut self, people: &People, name: &str, photo: Option<&FileCopy>) -> u64 {
        match self.photo_of(people, name) {
            Some(old) if photo.is_some_and(|it| it.hash == old.hash) => return old.shared.file,
            Some(old) => self.remove(old.shared.file),
            None => {}
        }
        let Some(photo) = photo.filter(|it| self.is_reserved(it)) else { return 0 };
        self.give_file(photo, Owner::Photo(name.into()));
        photo.shared.file
    }
}

impl Sites {
    /// Whether another site is the home of the account `user`.
    pub(crate) fn is_elsewhere(&self, user: &str) -> bool {
        !self.is_empty() && self.directory.is_foreign(&Class::Person.of(user))
    }

    pub(super) fn tell_of_accounts(&mut self) {
        self.notify(Notice::Like(Message::of(RecordType::Account, "").into(), Effect::Managed));
    }
}

impl Publisher<'_> {
    pub(super) fn publish_person(&mut self, name: &str) {
        self.publish_person_who_left(name, None);
    }

    /// Publishes the record of `name`, with `left_room` among the rooms that the account has left.
    pub(super) fn publish_person_who_left(&mut self, name: &str, left_room: Option<&str>) {
        let subject = Class::Person.of(name);
        let (sites, former) = (&*self.sites, self.sites.directory.person(name));
        // What people do for themselves never waits. It is merged with what this site may lack.
        let merges = sites.has_rules(V0_5) && sites.standing != Standing::Removed;
        if !(sites.publishes(&subject) || merges && sites.directory.is_own(&subject)) {
            return;
        }
        let (was_there, mut rooms) = (former.is_some(), self.rights().public_rooms_of(name));
        rooms.extend(
            former
                .iter()
                .flat_map(|it| &it.rooms)
                .filter(|it| merges && self.may_be_public(name, it))
                .cloned(),
        );
        let kick = |room_id: &RoomId| {
            let known = former.and_then(|it| it.kicks.get(room_id).copied());
            Some((room_id.clone(), sites.directory.last_kick(name, room_id).max(known)?))
        };
        let left = former.iter().flat_map(|person| &person.left).map(RoomId::as_str);
        let left = left.chain(left_room).filter(|room_id| sites.directory.is_kept(name, room_id));
        let value = match self.people.account(name) {
            Some(account) => Value::Person(Box::new(Person {
                role: account.role,
                is_restricted: account.is_restricted,
                is_disabled: account.is_disabled,
                display_name: account.display_name.clone(),
                card: Card { photo: 0, ..account.card.as_deref().cloned().unwrap_or_default() },
                timed_status: account.timed_status.clone(),
                photo: self.files.photo_of(self.people, name),
                away: self.marks.user_notes(name).map_or_default(|it| it.away.clone()),
                kicks: rooms.iter().filter(|_| merges).filter_map(kick).collect(),
                subject: account.linked.as_ref().filter(|_| merges).map(|it| it.subject.clone()),
                rooms,
                left: left.map(RoomId::from).collect(),
            })),
            None if was_there || self.people.is_erasing(name) => {
                Value::Removed { is_erased: self.people.is_erasing(name) }
            }
            None => return,
        };
        self.publish(subject, value);
    }

    /// Whether a room that the record of `name` lists may be private only here: its closing waits in the outbox, or this site is behind.
    fn may_be_public(&self, name: &str, room_id: &str) -> bool {
        let is_public = self.sites.directory.holders(&Class::Rows.of(room_id)).is_none();
        self.rooms.is_private(room_id)
            && if self.marks.follows(name, room_id) {
                is_public
            } else {
                self.sites.standing == Standing::CatchingUp
            }
    }
}

impl PeopleEditor<'_> {
    /// The home of the account `name` is no longer the site `former`.
    pub(super) fn follow_home(&mut self, name: &str, former: &str) {
        let Ok(account) = self.people.account_mut(name) else { return };
        if !self.sites.is_elsewhere(name) {
            account.return_without_logins();
            if self.now.has_rules(V0_7) {
                self.accept_invitations(name);
            }
        } else if former == self.sites.directory.own {
            account.give_up_logins(self.now.index);
            self.edit_rooms().edit_marks().keep_list_only(name);
        }
    }

    /// Lists the public rooms whose homes have admitted `name`. The account's lost site may never have heard of these invitations.
    fn accept_invitations(&mut self, name: &str) {
        let mut editor = self.edit_rooms();
        for room_id in editor.rooms.rooms_of(name, Rank::Invited) {
            if !editor.rooms.is_private(&room_id) {
                editor.enter(name, &room_id);
            }
        }
    }
}

impl Rights<'_> {
    fn public_rooms_of(self, name: &str) -> BTreeSet<RoomId> {
        self.marks
            .followed_by(name)
            .filter(|it| partners(it).is_none() && self.may_read("", it))
            .cloned()
            .collect()
    }
}

impl ReplicatedStorage {
    /// Updates the records of these accounts.
    pub(in crate::server::chat_state) fn publish_people(&mut self, names: &[UserId]) {
        if !self.sites.is_empty() {
            names.iter().for_each(|name| self.publisher().publish_person(name));
        }
    }

    pub(super) fn install_person(&mut self, name: &str, person: &Person) {
        let former = self.people.account(name).cloned();
        let mut account =
            former.clone().unwrap_or_else(|| Account::new(self.now.index, person.role));
        (account.role, account.is_restricted, account.is_disabled) =
            (person.role, person.is_restricted, person.is_disabled);
        account.display_name.clone_from(&person.display_name);
        if self.sites.has_rules(V0_5) && (person.subject.is_some() || self.sites.is_elsewhere(name))
        {
            account.copy_subject(person.subject.as_ref());
        }
        let is_changed = former.as_ref() != Some(&account);
        if is_changed {
            self.sites.tell_of_accounts();
        }
        let card = Card {
            photo: self.files.install_photo(&self.people, name, person.photo.as_ref()),
            ..person.card.clone()
        };
        account.card = (card != Card::default()).then(|| Arc::new(card));
        account.timed_status.clone_from(&person.timed_status);
        match self.people.account_mut(name) {
            Ok(known) => *known = account,
            Err(_) => self.edit_people().add_account(name, account, None),
        }
        if is_changed {
            self.edit_people().follow_rights(name);
        }
        self.marks.set_away(name, person.away.clone());
        self.rights()
            .public_rooms_of(name)
            .difference(&person.rooms)
            .for_each(|it| self.edit_rooms().copy_leaving(name, it));
        for room_id in &person.rooms {
            let kick = self
                .sites
                .directory
                .last_kick(name, room_id)
                .filter(|_| self.sites.has_rules(V0_5));
            if kick.as_ref() <= person.kicks.get(room_id) {
                self.edit_rooms().enter(name, room_id);
            }
        }
        self.end_kept_memberships(name, &person.left);
        self.edit_people().enforce_waiting();
    }

    /// Each site erases its own copies, so that needs no link to the homes of the rooms.
    pub(super) fn remove_person(&mut self, name: &str, is_erased: bool) {
        let seq = self.now.index;
        // This site may never have known the account.
        if is_erased {
            _ = self.edit_people().erase_account(name, seq);
            self.trail.erase_from_trail(name);
        } else {
            _ = self.edit_people().remove_account(name, seq);
        }
        self.note_removed_account();
        self.sites.tell_of_accounts();
    }

    /// An account has left all access lists. Its texts leave the outbox, too.
    pub(super) fn note_removed_account(&mut self) {
        let (has_withdrawals, sites) = (self.sites.has_rules(V0_5), &mut self.sites);
        let is_gone = |it: &Entry| {
            sites.directory.is_removed(&Class::Person.of(&it.sender_id))
                && !(has_withdrawals && Withdrawal::of(it).is_some())
        };
        for subject in sites.outbox.queues.keys().cloned().collect::<Vec<_>>() {
            while let Some(number) = sites.outbox.find(&subject, is_gone) {
                sites.outbox.remove(&subject, number);
            }
        }
        self.pushes.end_subscriptions(&self.people);
        self.publisher().publish_all();
    }
}
