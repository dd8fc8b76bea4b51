//! The leader ends what has lost its ground:
//!
//! | after | it ends |
//! |---|---|
//! | a ban from a private room | the membership, and with it every way of reading the room |
//! | leaving a room, or a removal | the repeating messages for that room. Each becomes a reminder for its next time |
//! | a new password | the tokens that an operator has made for the person |
//!
//! Each is an ordinary entry, so servers of an earlier version agree with it. A new leader looks at all rooms and timers once.

use std::collections::BTreeSet;

use super::Appender;
use crate::domain::content::timer::{Timer, TimerRequest};
use crate::domain::content::{AccessChange, AccountContent, Registration};
use crate::domain::ids::Name;
use crate::domain::{Index, Kind, Message};
use crate::server::chat_state::accounts::AccountEntry;
use crate::server::chat_state::accounts::logins::{LoginEntry, SignedOn};
use crate::server::chat_state::{Account, Change, Decoded, Overview, ReplicatedStorage};
use crate::server::step::Step;

/// What the leader still has to look at.
#[derive(Debug, Default)]
pub(super) struct Lapses {
    has_seen_all: bool,
    rooms: BTreeSet<String>,
    users: BTreeSet<String>,
    /// The last entry that it has appended for them.
    appended: Index,
}

impl Lapses {
    /// `entry` was just applied to `storage`.
    pub(super) fn note(&mut self, storage: &ReplicatedStorage, entry: &Decoded) {
        if !self.has_seen_all {
            return;
        }
        let touched = storage.rooms.touched();
        self.rooms.extend(touched.rooms.iter().cloned());
        self.users.extend(touched.users.iter().cloned());
        match entry.change() {
            Change::Mode(_) | Change::Invite(_) | Change::Room(_) => {
                self.rooms.insert(entry.room_id.clone());
            }
            // Both may leave a room. A login lets the leader act for an account with a second factor.
            Change::Follow(_) | Change::Register(..)
                if !storage.marks.timers(&entry.sender_id).is_empty() =>
            {
                self.users.insert(entry.sender_id.clone());
            }
            // It may have been made at another site.
            Change::Site(_) => {
                self.users.extend(storage.marks.due_accounts(storage.log_time_ms()).cloned());
            }
            _ => {}
        }
    }

    /// Leader: appends what is due.
    pub(super) fn end(&mut self, appender: &mut Appender, step: &Step) {
        let storage = appender.storage;
        if storage.applied() < self.appended || !storage.now.is_served() {
            return;
        }
        if !std::mem::replace(&mut self.has_seen_all, true) {
            self.rooms.extend(storage.rooms.with_rules().cloned());
            self.users.extend(storage.marks.due_accounts(u64::MAX).cloned());
        }
        while let Some(room) = self.rooms.first() {
            for change in exclusions(storage, room) {
                let Some(index) = appender.append_change(change, step) else { return };
                self.appended = index;
            }
            self.rooms.pop_first();
        }
        while let Some(user) = self.users.first() {
            let entries = endings(storage, user);
            let can_act =
                storage.account(user).and_then(|it| it.leaders_login(storage.log_time_ms()));
            if !entries.is_empty() && can_act.is_some() {
                let Some(index) = appender.append_as(user, entries, step) else { return };
                self.appended = index;
            }
            self.users.pop_first();
        }
    }
}

/// The changes that take the banned members out of `room_id`.
fn exclusions(storage: &ReplicatedStorage, room_id: &str) -> Vec<AccountContent> {
    let exclusion = |user: &String| {
        let change = AccessChange::Exclude(user.parse().ok()?);
        Some(AccountContent::Access { room: room_id.parse().ok()?, change })
    };
    let banned = storage.rights().banned_readers(room_id);
    banned.filter(|_| storage.sites.decides_about(room_id)).filter_map(exclusion).collect()
}

/// The entries that turn each repeating message of `user` for a room that it has left into a reminder.
fn endings(storage: &ReplicatedStorage, user: &str) -> Vec<Message> {
    let timers = storage.marks.timers(user).iter();
    let left = timers.filter(|it| {
        storage.rights().is_repeat_of_outsider(user, it) && storage.sites.fires_timers_of(user)
    });
    let requests = |timer: &Timer| {
        let reminder = Overview(storage).last_reminder(user, timer);
        [TimerRequest::Cancel { id: timer.id.clone() }, TimerRequest::Set(reminder)]
    };
    left.flat_map(requests).map(|it| Message::of(Kind::Timer, user).with_content(&it)).collect()
}

impl Appender<'_> {
    /// Revokes the given tokens of the account whose password the next entry, a `change` by `sender`, replaces.
    pub(in crate::server::replicated_log) fn revoke_given_tokens(
        &mut self,
        sender: &str,
        change: &Change,
        step: &Step,
    ) {
        let (people, now_ms) = (&self.storage.people, self.storage.log_time_ms());
        let name = match change {
            Change::Register(Registration { verifier: Some(_), .. }, _) => sender,
            Change::Account(AccountEntry {
                change: AccountContent::Reset { name, .. }, ..
            }) if people.account(name).is_some_and(Account::has_person) => name,
            Change::Login(LoginEntry::SignedOn(SignedOn {
                link: Some((name, proof)),
                identity,
                ..
            })) if people.name_of_subject(&identity.subject).is_none()
                && people.account(name).is_some_and(|it| it.check_link(*proof, now_ms).is_ok()) =>
            {
                name
            }
            _ => return,
        };
        let (Some(account), Ok(name)) = (people.account(name), name.parse::<Name>()) else {
            return;
        };
        for token in account.given_tokens() {
            let revocation =
                AccountContent::Revoke { name: name.clone(), token: Some(token.to_string()) };
            self.append_change(revocation, step);
        }
    }
}
