//! Web Push: the subscriptions of devices, the key that signs for them, and how far the leader has got.
//!
//! A subscription belongs to the login that made it, and ends with that. No message changes this state: what a device is owed
//! [follows](news) from the history after its position.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Denial, Login, Noted, Now, People, Relation};
use crate::domain::{Index, TokenId, UserId};
use crate::protocol::Message;
use crate::protocol::content::Subscription;
use crate::protocol::content::login::Passwords;
pub(crate) use crate::protocol::entry::push::{Progress, PushEntry, PushKey};

mod news;
mod wording;

/// The most subscriptions of an account.
pub(super) const SUBSCRIPTIONS_MAX: usize = 20;

impl fmt::Debug for PushKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PushKey(…)")
    }
}

/// A subscription with its owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Subscribed {
    /// The index of the entry that made it. Earlier messages are not pushed.
    pub(crate) id: Index,
    pub(crate) user: UserId,
    /// `checked` and `token` are its [`Login`].
    checked: Index,
    token: Option<TokenId>,
    pub(crate) to: Subscription,
}

/// A line of a snapshot.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum SavedPush {
    Sender(PushKey, Progress),
    Subscribed(Arc<Subscribed>),
}

/// The replicated state of Web Push. Without a key the rest is empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pushes {
    pub(crate) key: Option<PushKey>,
    pub(crate) progress: Progress,
    /// By id. The login of some may be over.
    pub(crate) subscribed: BTreeMap<Index, Arc<Subscribed>>,
    /// An index of `subscribed`.
    by_user: Relation<UserId, Index>,
    /// The users whose logins may have ended since their subscriptions were checked. No part of the replicated state.
    unchecked: BTreeSet<UserId>,
}

impl Pushes {
    /// The index up to which the subscription `id` is owed nothing.
    pub(crate) fn position_of(&self, id: Index) -> Index {
        let Progress { up_to, behind } = &self.progress;
        let found = behind.binary_search_by_key(&id, |it| it.0);
        found.map_or(*up_to, |at| behind[at].1).max(id)
    }

    pub(crate) fn of<'a>(&'a self, user: &'a str) -> impl Iterator<Item = &'a Arc<Subscribed>> {
        self.by_user.of(user.into()).filter_map(|id| self.subscribed.get(id))
    }

    fn insert(&mut self, device: Arc<Subscribed>) {
        self.remove(device.id);
        self.by_user.set(device.user.clone(), device.id, true);
        self.unchecked.insert(device.user.clone());
        self.subscribed.insert(device.id, device);
    }

    fn remove(&mut self, id: Index) {
        if let Some(device) = self.subscribed.remove(&id) {
            self.by_user.set(device.user.clone(), id, false);
        }
    }

    /// Removes the subscriptions of `user` for which the condition `holds`.
    fn remove_where(&mut self, user: &str, holds: impl Fn(&Subscribed) -> bool) {
        let ids: Vec<Index> =
            self.of(user).filter(|device| holds(device)).map(|device| device.id).collect();
        ids.into_iter().for_each(|id| self.remove(id));
    }

    pub(super) fn to_saved(&self) -> Vec<SavedPush> {
        let sender = self.key.clone().map(|key| SavedPush::Sender(key, self.progress.clone()));
        sender
            .into_iter()
            .chain(self.subscribed.values().cloned().map(SavedPush::Subscribed))
            .collect()
    }

    pub(super) fn restore(&mut self, saved: SavedPush) {
        match saved {
            SavedPush::Sender(key, progress) => (self.key, self.progress) = (Some(key), progress),
            SavedPush::Subscribed(device) => self.insert(device),
        }
    }

    /// Applies a PUSH of the session `id`, or of the leader.
    pub(super) fn apply_push(
        &mut self,
        people: &People,
        now: Now,
        entry: &Message,
        change: PushEntry,
        id: Option<&str>,
    ) -> Noted {
        let (user, login) = (&entry.sender_id, id.and_then(|id| people.session(id)?.login));
        if matches!(change, PushEntry::Test) {
            return Ok(true);
        }
        self.end_subscriptions(people);
        match (change, login) {
            (PushEntry::Key(key), Some(_)) => _ = self.key.get_or_insert(key),
            _ if self.key.is_none() => return Err(Denial::NotAllowed),
            (PushEntry::Subscribe(to), Some(login)) => self.subscribe(now, user, login, to)?,
            (PushEntry::Unsubscribe { endpoint }, Some(_)) => {
                self.remove_where(user, |device| device.to.endpoint == endpoint);
            }
            (PushEntry::Sent { progress, gone }, _) if id.is_none() => {
                self.progress = progress;
                gone.into_iter().for_each(|id| self.remove(id));
            }
            _ => return Err(Denial::NotAllowed),
        }
        Ok(true)
    }

    /// Adds a subscription in place of the former one of its device.
    pub(crate) fn subscribe(
        &mut self,
        now: Now,
        user: &str,
        login: Login,
        to: Subscription,
    ) -> Result<(), Denial> {
        let Login { checked, token } = login;
        let device = token.filter(|token| token.is_lasting());
        let (former, others): (Vec<_>, Vec<_>) = self.of(user).cloned().partition(|it| {
            it.to.endpoint == to.endpoint || device.is_some() && it.token == device
        });
        if others.len() >= SUBSCRIPTIONS_MAX {
            return Err(Denial::TooManyDevices);
        }
        // With another login the same subscription keeps its position.
        let id = former.iter().find(|it| it.to == to).map_or(now.index, |it| it.id);
        former.iter().for_each(|known| self.remove(known.id));
        let subscribed = Subscribed { id, user: user.into(), checked, token, to };
        self.insert(subscribed.into());
        Ok(())
    }

    /// Notes the accounts that the last entry has touched, and those with a token that expires at one of these log `times`.
    pub(super) fn note_changed_logins(&mut self, people: &People, times: RangeInclusive<u64>) {
        if !self.subscribed.is_empty() {
            self.unchecked.extend(people.accounts().touched().cloned());
            self.unchecked.extend(people.accounts().expiring(times));
        }
    }

    /// Drops the subscriptions whose login is over.
    pub(super) fn end_subscriptions(&mut self, people: &People) {
        for user in std::mem::take(&mut self.unchecked).iter().chain(people.accounts().touched()) {
            self.remove_where(user, |device| !Self::is_in_force(people, device));
        }
        debug_assert!(self.subscribed.values().all(|device| Self::is_in_force(people, device)));
    }

    pub(crate) fn is_in_force(people: &People, subscribed: &Subscribed) -> bool {
        people.accepts_login(&subscribed.user, subscribed.checked, subscribed.token)
    }

    /// Whether the setting `passwords` allows the login of the subscription `id`.
    pub(crate) fn is_honoured(&self, people: &People, id: Index, passwords: Passwords) -> bool {
        self.subscribed.get(&id).is_some_and(|device| {
            people
                .account(&device.user)
                .is_some_and(|account| account.is_honoured(device.token, passwords))
        })
    }

    /// Whether the login of `session` has the subscription `to` already.
    pub(crate) fn is_subscribed(&self, people: &People, session: &str, to: &Subscription) -> bool {
        let Some(known) = people.session(session) else { return false };
        let token = known.login.and_then(Login::token);
        self.of(&known.user)
            .any(|it| it.to == *to && it.token == token && Self::is_in_force(people, it))
    }
}
