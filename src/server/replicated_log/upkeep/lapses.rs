//! The leader ends what has lost its ground:
//!
//! | after | it ends |
//! |---|---|
//! | a ban from a private room | the membership, and with it every way of reading the room |
//! | leaving a room, or a removal | the repeating messages for that room. Each becomes a reminder for its next time |
//! | a new password | the tokens that an operator has made for the person |
//!
//! Each is an ordinary entry, so servers of an earlier version agree with it. A new leader looks at all rooms once. Every server notes
//! who has left a room, because the state does not tell that from never having been a member.

use std::collections::BTreeSet;

use super::Appender;
use crate::domain::ids::Name;
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::timer::{Timer, TimerRequest};
use crate::protocol::content::{AccessChange, AccountContent, Registration};
use crate::protocol::{Change, Entry, Message};
use crate::server::chat_state::accounts::AccountEntry;
use crate::server::chat_state::accounts::logins::{LoginEntry, SignedOn};
use crate::server::chat_state::{Account, Overview, ReplicatedStorage};
use crate::server::step::Step;

/// What the leader still has to look at.
#[derive(Debug, Default)]
pub(super) struct Lapses {
    has_seen_all: bool,
    rooms: BTreeSet<RoomId>,
    /// Each user who has left a room while a message of theirs repeats there, with that room.
    left: BTreeSet<(UserId, RoomId)>,
    /// The last entry that it has appended for them.
    appended: Index,
}

fn repeats_in<'a>(
    storage: &'a ReplicatedStorage,
    (user, room_id): &'a (UserId, RoomId),
) -> impl Iterator<Item = &'a Timer> {
    storage
        .marks
        .timers(user)
        .iter()
        .filter(move |timer| timer.repeat.is_some() && timer.room_id == *room_id)
}

impl Lapses {
    /// `entry` was just applied to `storage`.
    pub(super) fn note(&mut self, storage: &ReplicatedStorage, entry: &Entry) {
        let touched = storage.rooms.touched();
        if !touched.memberships.is_empty() || matches!(entry.change(), Change::Timer(_)) {
            let has_ended = |(user, room_id): &&(UserId, RoomId)| {
                !storage.rights().may_repeat_in(user, room_id)
            };
            self.left.extend(touched.memberships.iter().filter(has_ended).cloned());
            self.left.retain(|it| repeats_in(storage, it).next().is_some());
        }
        if self.has_seen_all {
            self.rooms.extend(touched.rooms.iter().cloned());
            if matches!(entry.change(), Change::Mode(_) | Change::Invite(_) | Change::Room(_)) {
                self.rooms.insert(entry.room_id.clone());
            }
        }
    }

    /// Entries of the former leader may be lost.
    pub(super) fn follow_leader(&mut self) {
        *self = Self { left: std::mem::take(&mut self.left), ..Self::default() };
    }

    /// Whether `timer` of `user` is about to end, and must not fire.
    pub(super) fn holds(&self, user: &str, timer: &Timer) -> bool {
        timer.repeat.is_some() && self.left.contains(&(user.into(), timer.room_id.clone()))
    }

    /// Leader: appends what is due.
    pub(super) fn end(&mut self, appender: &mut Appender, step: &Step) {
        let storage = appender.storage;
        if storage.applied() < self.appended || !storage.now.is_served() {
            return;
        }
        if !std::mem::replace(&mut self.has_seen_all, true) {
            self.rooms.extend(storage.rooms.with_rules().cloned());
        }
        while let Some(room) = self.rooms.first() {
            for change in exclusions(storage, room) {
                let Some(index) = appender.append_change(change, step) else { return };
                self.appended = index;
            }
            self.rooms.pop_first();
        }
        for membership in self.left.iter().filter(|(user, _)| storage.sites.fires_timers_of(user)) {
            let entries = endings(storage, membership);
            if !entries.is_empty()
                && let Some(index) = appender.append_as(&membership.0, entries, step)
            {
                self.appended = index;
            }
        }
    }
}

/// The changes that take the banned members out of `room_id`.
fn exclusions(storage: &ReplicatedStorage, room_id: &str) -> Vec<AccountContent> {
    let exclusion = |user: &UserId| {
        let change = AccessChange::Exclude(user.parse().ok()?);
        Some(AccountContent::Access { room: room_id.parse().ok()?, change })
    };
    let banned = storage.rights().banned_readers(room_id);
    banned.filter(|_| storage.sites.decides_about(room_id)).filter_map(exclusion).collect()
}

/// The entries that turn each repeating message of a former `membership` into a reminder.
fn endings(storage: &ReplicatedStorage, membership @ (user, _): &(UserId, RoomId)) -> Vec<Message> {
    let left = repeats_in(storage, membership);
    let requests = |timer: &Timer| {
        let reminder = Overview(storage).last_reminder(user, timer);
        [TimerRequest::Cancel { id: timer.id.clone() }, TimerRequest::Set(reminder)]
    };
    left.flat_map(requests).map(|it| Message::entry(user, &it)).collect()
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
