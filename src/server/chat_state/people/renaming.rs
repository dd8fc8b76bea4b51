//! Gives accounts and sessions their [valid names](crate::server::chat_state::names).

use std::collections::BTreeMap;

use super::People;
use super::accounts::Account;
use crate::domain::UserId;
use crate::domain::ids::Name;
use crate::server::chat_state::names::Renamed;

impl People {
    pub(crate) fn rename_all(&mut self, users: &mut Renamed) {
        let owners = self.convert_accounts(users);
        for session in self.sessions.iter_mut() {
            let name = users.name(&session.user);
            if owners.get(&name).is_some_and(|owner| *owner != session.user) {
                // It proved the password of another account, or of none.
                session.login = None;
            }
            if owners.contains_key(&name) {
                session.since = 0;
            }
            session.user = name.into();
        }
        self.sessions.find_guests();
    }

    /// If accounts get the same name, the one that was registered first keeps it, with its password. Returns the old
    /// name of each account's owner.
    fn convert_accounts(&mut self, users: &mut Renamed) -> BTreeMap<Name, UserId> {
        let mut old: Vec<(UserId, Account)> =
            self.accounts.iter().map(|(name, account)| (name.clone(), account.clone())).collect();
        self.accounts = super::AccountMap::default();
        old.sort_by_key(|(_, account)| account.since);
        let mut owners: BTreeMap<Name, UserId> = BTreeMap::new();
        for (user, account) in old {
            let name = users.name(&user);
            let Some(owner) = owners.get(&name) else {
                self.accounts.insert(UserId::from(&name), account);
                owners.insert(name, user);
                continue;
            };
            log::warn!(
                "the accounts {owner:?} and {user:?} are one now, {name}: the password of {owner:?} holds, which was registered first"
            );
            if let Some(kept) = self.accounts.get_mut(&name) {
                // Earlier messages may be those of the other account.
                kept.since = self.now.index;
            }
        }
        owners
    }
}
