//! The people: accounts, the sessions of accounts and guests, and the invitations for newcomers.

use std::collections::BTreeSet;

use self::account_map::AccountMap;
use self::accounts::Account;
use self::former::RemovedAccounts;
use self::organisation::Team;
use self::sessions::{SavedSession, Session, Sessions};
use super::{Now, SharedTable};
use crate::domain::UserId;
use crate::domain::shown_names::ShownNames;

mod account_map;
pub mod accounts;
pub(super) mod bots;
pub(crate) mod cards;
pub(super) mod former;
pub(crate) mod groups;
mod identity;
mod keys;
pub(super) mod languages;
mod mentions;
pub(super) mod organisation;
mod renaming;
mod sections;
pub mod sessions;
pub(crate) mod tags;
mod timed_status;

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct People {
    accounts: AccountMap,
    sessions: Sessions,
    removed: RemovedAccounts,
    team: Team,
    /// An index of `accounts`: the restricted guests that are not disabled.
    restricted: BTreeSet<UserId>,
    /// Another one: their display names.
    shown: ShownNames,
    /// Each question about a login depends on it, because tokens expire.
    now: Now,
}

impl People {
    /// Those in the first line of a snapshot. Their sessions [follow](Self::restore_session).
    pub(super) fn restored(
        accounts: SharedTable<UserId, Account>,
        removed: RemovedAccounts,
        team: Team,
        now: Now,
    ) -> Self {
        let restricted =
            accounts.iter().filter(|it| it.1.is_active_guest()).map(|it| it.0.clone()).collect();
        let shown = ShownNames::of(accounts.iter().map(|(name, it)| (name, &it.display_name)));
        let accounts = AccountMap::of(accounts);
        Self { accounts, sessions: Sessions::default(), removed, team, restricted, shown, now }
    }

    pub(crate) fn restricted(&self) -> &BTreeSet<UserId> {
        &self.restricted
    }

    pub(crate) fn shown(&self) -> &ShownNames {
        &self.shown
    }

    /// The account `name` was added, changed or removed.
    fn index(&mut self, name: &str) {
        self.shown.set(name, self.accounts.get(name).map_or("", |it| &it.display_name));
        self.restricted.remove(name);
        self.restricted
            .extend(self.account(name).is_some_and(Account::is_active_guest).then(|| name.into()));
    }

    pub(super) fn restore_session(&mut self, id: String, saved: SavedSession) {
        self.sessions.restore(id, saved);
    }

    pub(super) fn advance(&mut self, now: Now) {
        self.now = now;
    }

    /// The next entry begins.
    pub(super) fn forget_touched(&mut self) {
        self.accounts.forget_touched();
    }

    /// Whether the rules of `version` are in force.
    pub(super) fn has_rules(&self, version: super::upgrade::RulesVersion) -> bool {
        self.now.has_rules(version)
    }

    /// Forgets the sessions that were silent for too long. Returns the names of guests that are free now.
    pub(super) fn expire_sessions(&mut self) -> Vec<UserId> {
        self.sessions.forget(self.now.removal_ms())
    }

    /// For one entry of the account `user`, which has no client here: makes `id` its session, and the only one. Returns the real ones.
    pub(super) fn lend_session(&mut self, id: &str, user: &str) -> Sessions {
        let real = std::mem::take(&mut self.sessions);
        let login = accounts::Login { checked: self.now.index, token: None };
        self.sessions.register(id, user, Some(login), self.now.ms);
        real
    }

    pub(super) fn put_back(&mut self, sessions: Sessions) {
        self.sessions = sessions;
    }

    pub(crate) fn accounts(&self) -> &AccountMap {
        &self.accounts
    }

    pub(super) fn sessions(&self) -> &Sessions {
        &self.sessions
    }

    pub(super) fn removed(&self) -> &RemovedAccounts {
        &self.removed
    }

    pub(super) fn team(&self) -> &Team {
        &self.team
    }

    pub(crate) fn has_account(&self, name: &str) -> bool {
        self.accounts.contains_key(name)
    }

    /// The account of the user `name`.
    pub(crate) fn account(&self, name: &str) -> Option<&Account> {
        self.accounts.get(name)
    }

    /// How many accounts there are.
    pub(crate) fn count_accounts(&self) -> usize {
        self.accounts.len()
    }

    /// The state of `session`, if it is known.
    pub(crate) fn session(&self, session: &str) -> Option<&Session> {
        self.sessions.get(session)
    }

    /// Whether `user` is a restricted guest.
    pub(crate) fn is_restricted(&self, user: &str) -> bool {
        self.account(user).is_some_and(|account| account.is_restricted)
    }
}
