//! The records of accounts. Away from its home an account has its name, role, card and public rooms, but no login and no inbox.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::directory::{Class, Value};
use super::references::FileCopy;
use super::{Effect, Notice, ReplicatedStorage};
use crate::domain::content::home::Card;
use crate::domain::content::{Away, Role};
use crate::domain::ids::partners;
use crate::domain::{Entry, Kind, Message};
use crate::server::chat_state::Account;
use crate::server::chat_state::files::Owner;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Person {
    role: Role,
    is_restricted: bool,
    is_disabled: bool,
    display_name: String,
    /// Without the number of the photo.
    card: Card,
    pub(crate) photo: Option<FileCopy>,
    away: String,
    rooms: BTreeSet<String>,
}

impl ReplicatedStorage {
    /// Whether another site is the home of the account `user`.
    pub(crate) fn is_elsewhere(&self, user: &str) -> bool {
        !self.sites.is_empty() && self.sites.directory.is_foreign(&Class::Person.of(user))
    }

    pub(super) fn publish_person(&mut self, name: &str) {
        let subject = Class::Person.of(name);
        if !self.publishes(&subject) {
            return;
        }
        let was_there = matches!(self.sites.directory.value(&subject), Some(Value::Person(_)));
        let value = match self.accounts.get(name) {
            Some(account) => Value::Person(Box::new(Person {
                role: account.role,
                is_restricted: account.is_restricted,
                is_disabled: account.is_disabled,
                display_name: account.display_name.clone(),
                card: Card { photo: 0, ..account.card.as_deref().cloned().unwrap_or_default() },
                photo: self.photo_of(name),
                away: self.user_notes(name).map(|it| it.away.clone()).unwrap_or_default(),
                rooms: self.public_rooms_of(name),
            })),
            None if was_there || self.is_erasing(name) => {
                Value::Removed { is_erased: self.is_erasing(name) }
            }
            None => return,
        };
        self.publish(subject, value);
    }

    pub(crate) fn photo_of(&self, name: &str) -> Option<FileCopy> {
        self.nameless_copy(self.card(name)?.photo)
    }

    fn public_rooms_of(&self, name: &str) -> BTreeSet<String> {
        self.followed_by(name)
            .filter(|it| partners(it).is_none() && self.may_read("", it))
            .cloned()
            .collect()
    }

    pub(super) fn install_person(&mut self, name: &str, person: &Person) {
        let former = self.accounts.get(name).cloned();
        let mut account = former.clone().unwrap_or_else(|| Account::new(self.applied, person.role));
        (account.role, account.is_restricted, account.is_disabled) =
            (person.role, person.is_restricted, person.is_disabled);
        account.display_name.clone_from(&person.display_name);
        if former.as_ref() != Some(&account) {
            self.tell_of_accounts();
        }
        let card =
            Card { photo: self.install_photo(name, person.photo.as_ref()), ..person.card.clone() };
        account.card = (card != Card::default()).then(|| Arc::new(card));
        match self.accounts.get_mut(name) {
            Some(known) => *known = account,
            None => self.add_account(name, account),
        }
        self.set_away(
            &Message::of(Kind::Away, name).with_content(&Away { text: person.away.clone() }),
        );
        self.public_rooms_of(name).difference(&person.rooms).for_each(|it| self.unfollow(name, it));
        person.rooms.iter().for_each(|it| _ = self.add_to_list(name, it, self.applied));
    }

    /// Returns the number of the photo, or 0.
    fn install_photo(&mut self, name: &str, photo: Option<&FileCopy>) -> u64 {
        match self.photo_of(name) {
            Some(old) if photo.is_some_and(|it| it.hash == old.hash) => return old.shared.file,
            Some(old) => self.files.remove(old.shared.file),
            None => {}
        }
        let Some(photo) = photo.filter(|it| self.is_reserved(it)) else { return 0 };
        self.give_file(photo, Owner::Photo(name.into()));
        photo.shared.file
    }

    /// Each site erases its own copies, so that needs no link to the homes of the rooms.
    pub(super) fn remove_person(&mut self, name: &str, is_erased: bool) {
        // This site may never have known the account.
        if is_erased {
            _ = self.erase_account(name, self.applied);
            self.erase_from_trail(name);
        } else {
            _ = self.remove_account(name, self.applied);
        }
        self.note_removed_account();
        self.tell_of_accounts();
    }

    /// An account has left all access lists. Its texts leave the outbox, too.
    pub(super) fn note_removed_account(&mut self) {
        let sites = &mut self.sites;
        let is_gone = |it: &Entry| sites.directory.is_removed(&Class::Person.of(&it.sender_id));
        for subject in sites.outbox.queues.keys().cloned().collect::<Vec<_>>() {
            while let Some(number) = sites.outbox.find(&subject, is_gone) {
                sites.outbox.remove(&subject, number);
            }
        }
        self.end_subscriptions();
        self.publish_all();
    }

    fn tell_of_accounts(&mut self) {
        self.notify(Notice::Like(Message::of(Kind::Account, "").into(), Effect::Managed));
    }
}
