//! All accounts by name. The map knows which accounts the last entry has touched, when tokens expire, and who has a [`Tag`].
//!
//! So a server checks only the sessions of those accounts, and no caller can forget to report a change.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::ops::{Deref, RangeInclusive};

use super::accounts::Account;
use super::tags::Tag;
use crate::domain::fragments::{Fragment, FragmentIndex};
use crate::domain::{Index, UserId};
use crate::protocol::content::Role;
use crate::server::chat_state::SharedTable;

/// What the answer to PEOPLE says about an account, without its status and its presence.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Listing {
    since: Index,
    display_name: String,
    role: Role,
    /// Whether it is restricted, disabled, and a bot.
    marks: [bool; 3],
}

impl Listing {
    fn of(account: &Account) -> Self {
        let marks = [account.is_restricted, account.is_disabled, account.is_bot()];
        let Account { since, role, .. } = *account;
        Self { since, display_name: account.display_name.clone(), role, marks }
    }
}

/// Accounts with their names.
type Tagged<'a> = std::vec::IntoIter<(&'a UserId, &'a Account)>;

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct AccountMap {
    by_name: SharedTable<UserId, Account>,
    /// The keys of `by_name`, for listing the accounts page by page.
    names: BTreeSet<UserId>,
    /// The names that the last entry has touched, each with its listing before that. No part of the replicated state.
    touched: BTreeMap<UserId, Option<Listing>>,
    /// An index of the other accounts: the log time at which each of their tokens expires, or has expired.
    expiries: BTreeSet<(u64, UserId)>,
    /// Another one: their tags.
    tags: BTreeSet<(Tag, UserId)>,
    /// Another one: their user names and display names. It has the touched accounts as they were before the entry.
    fragments: FragmentIndex<UserId>,
}

impl Deref for AccountMap {
    type Target = SharedTable<UserId, Account>;

    fn deref(&self) -> &Self::Target {
        &self.by_name
    }
}

impl AccountMap {
    pub(super) fn of(by_name: SharedTable<UserId, Account>) -> Self {
        let expiries = by_name.keys().flat_map(|name| expiries_of(&by_name, name)).collect();
        let tags = by_name.keys().flat_map(|name| tags_of(&by_name, name)).collect();
        let names = by_name.keys().cloned().collect();
        let mut fragments = FragmentIndex::default();
        by_name.iter().for_each(|(name, known)| fragments.set(name, &[name, &known.display_name]));
        Self { by_name, names, touched: BTreeMap::new(), expiries, tags, fragments }
    }

    /// The next entry begins.
    pub(super) fn forget_touched(&mut self) {
        while let Some((name, before)) = self.touched.pop_first() {
            let shown = self.by_name.get(&name).map(|account| &account.display_name);
            if shown != before.as_ref().map(|before| &before.display_name) {
                self.fragments.set(&name, &shown.map_or_default(|shown| [&*name, shown]));
            }
            self.expiries.extend(expiries_of(&self.by_name, &name));
            self.tags.extend(tags_of(&self.by_name, &name));
        }
    }

    /// The rights of the user `name` are about to change, with or without an account.
    pub(super) fn touch(&mut self, name: &str) {
        if !self.touched.contains_key(name) {
            expiries_of(&self.by_name, name).for_each(|expiry| _ = self.expiries.remove(&expiry));
            tags_of(&self.by_name, name).for_each(|tag| _ = self.tags.remove(&tag));
            self.touched.insert(name.into(), self.by_name.get(name).map(Listing::of));
        }
    }

    pub(super) fn get_mut(&mut self, name: &str) -> Option<&mut Account> {
        self.touch(name);
        self.by_name.get_mut(name)
    }

    /// For what each message of a bot changes. The caller must leave the account's rights, tokens, tags and listing alone.
    pub(super) fn get_mut_for_messages(&mut self, name: &str) -> Option<&mut Account> {
        self.by_name.get_mut(name)
    }

    pub(super) fn insert(&mut self, name: UserId, account: Account) {
        self.touch(&name);
        self.names.insert(name.clone());
        self.by_name.insert(name, account);
    }

    pub(super) fn remove(&mut self, name: &str) -> Option<Account> {
        self.touch(name);
        self.names.remove(name);
        self.by_name.remove(name)
    }

    /// Calls `change` for the accounts for which the condition `holds`. Looks at all accounts.
    pub(super) fn change_where(
        &mut self,
        holds: impl Fn(&Account) -> bool,
        mut change: impl FnMut(&mut Account),
    ) {
        for name in self.by_name.names_where(holds) {
            self.get_mut(&name).into_iter().for_each(&mut change);
        }
    }

    /// The users whose login or role the last entry may have changed.
    pub(crate) fn touched(&self) -> impl Iterator<Item = &UserId> {
        self.touched.keys()
    }

    /// The accounts that the last entry has added or removed, or that PEOPLE now lists differently.
    pub(crate) fn relisted(&self) -> impl Iterator<Item = &UserId> {
        let differs = |(name, before): &(&UserId, &Option<Listing>)| {
            self.by_name.get(name).map(Listing::of) != **before
        };
        self.touched.iter().filter(differs).map(|(name, _)| name)
    }

    /// The first expiry of a token after the log time `ms`.
    pub(crate) fn next_expiry_after(&self, ms: u64) -> Option<u64> {
        let first = ms.saturating_add(1);
        let indexed = self.expiries.range((first, UserId::default())..).next().map(|(ms, _)| *ms);
        self.unindexed().map(|(ms, _)| ms).filter(|ms| *ms >= first).chain(indexed).min()
    }

    /// The accounts with a token that expires at one of these log `times`.
    pub(crate) fn expiring(&self, times: RangeInclusive<u64>) -> BTreeSet<UserId> {
        let later = self.expiries.range((*times.start(), UserId::default())..);
        let indexed = later.take_while(|(ms, _)| times.contains(ms)).cloned();
        let all = indexed.chain(self.unindexed().filter(|(ms, _)| times.contains(ms)));
        all.map(|(_, name)| name).collect()
    }

    /// The accounts after the name `after`, by name.
    pub(crate) fn after(&self, after: &str) -> impl Iterator<Item = (&UserId, &Account)> + use<'_> {
        let names = self.names.range::<str, _>((Excluded(after), Unbounded));
        names.filter_map(|name| Some((name, self.by_name.get(name)?)))
    }

    /// Whether the user name or the display name of the account `name` has `fragment`.
    pub(crate) fn is_called(&self, name: &str, fragment: &Fragment) -> bool {
        if self.touched.contains_key(name) {
            return self
                .get(name)
                .is_some_and(|known| fragment.is_in(&[name, &known.display_name]));
        }
        self.fragments.has(name, fragment)
    }

    /// The first `most` names after `after` of the accounts that [are called](Self::is_called) so, and `are_wanted`.
    pub(crate) fn called(
        &self,
        fragment: &Fragment,
        after: &str,
        most: usize,
        are_wanted: impl Fn(&str) -> bool,
    ) -> Vec<&UserId> {
        let indexed = self.fragments.find(fragment, after);
        let indexed = indexed.filter(|name| !self.touched.contains_key(*name) && are_wanted(name));
        let touched = self.touched().filter(|name| name.as_str() > after && are_wanted(name));
        let touched = touched.filter(|name| self.is_called(name, fragment));
        let mut names: Vec<_> = indexed.take(most).chain(touched).collect();
        names.sort();
        names.truncate(most);
        names
    }

    /// The accounts with `tag`, by name.
    pub(crate) fn tagged(&self, tag: &Tag) -> Tagged<'_> {
        self.tagged_after(tag, "", usize::MAX)
    }

    /// The first `most` accounts with `tag` after the name `after`.
    pub(crate) fn tagged_after(&self, tag: &Tag, after: &str, most: usize) -> Tagged<'_> {
        let later = self.tags.range((Excluded((tag.clone(), after.into())), Unbounded));
        let indexed = later.take_while(|(other, _)| other == tag).take(most).map(|(_, name)| name);
        let has_tag = |name: &&UserId| tags_of(&self.by_name, name).any(|(other, _)| other == *tag);
        let touched = self.touched().filter(|name| name.as_str() > after).filter(has_tag);
        let names: BTreeSet<&UserId> = indexed.chain(touched).collect();
        let accounts = names.into_iter().filter_map(|name| Some((name, self.by_name.get(name)?)));
        accounts.take(most).collect::<Vec<_>>().into_iter()
    }

    fn unindexed(&self) -> impl Iterator<Item = (u64, UserId)> {
        self.touched().flat_map(|name| expiries_of(&self.by_name, name))
    }
}

fn expiries_of(
    accounts: &SharedTable<UserId, Account>,
    name: &str,
) -> impl Iterator<Item = (u64, UserId)> {
    accounts.get(name).into_iter().flat_map(Account::expiries).map(move |ms| (ms, name.into()))
}

fn tags_of(
    accounts: &SharedTable<UserId, Account>,
    name: &str,
) -> impl Iterator<Item = (Tag, UserId)> {
    accounts.get(name).into_iter().flat_map(Tag::all_of).map(move |tag| (tag, name.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_follow_each_change_and_are_listed_by_name() {
        let staff = |map: &AccountMap, after, most| -> Vec<String> {
            map.tagged_after(&Tag::Staff, after, most).map(|(name, _)| name.into()).collect()
        };
        let mut map = AccountMap::default();
        for (name, role) in [("ann", Role::Member), ("bob", Role::Admin), ("cem", Role::Admin)] {
            map.insert(name.into(), Account::new(1, role));
        }
        map.insert("dan".into(), Account::new(1, Role::Moderator));
        map.forget_touched();
        map.get_mut("ann").unwrap().role = Role::Moderator;
        map.get_mut("cem").unwrap().is_disabled = true;
        for _ in 0..2 {
            assert_eq!(staff(&map, "", 9), ["ann", "bob", "dan"]);
            assert_eq!([staff(&map, "", 1), staff(&map, "ann", 1)], [["ann"], ["bob"]]);
            map.forget_touched();
        }
        assert_eq!(AccountMap::of(map.by_name.clone()).tags, map.tags);
    }

    #[test]
    fn a_new_display_name_is_found_during_its_entry_and_afterwards() {
        let mut map = AccountMap::default();
        map.insert("ann".into(), Account::new(1, Role::Member));
        for (shown, former) in [("Berg", "Lund"), ("Lund", "Berg")] {
            map.get_mut("ann").unwrap().display_name = shown.into();
            for _ in 0..2 {
                let found = |query| map.called(&Fragment::anywhere(query), "", 9, |_| true).len();
                assert_eq!([shown, former, "an"].map(found), [1, 0, 1]);
                map.forget_touched();
            }
        }
    }

    #[test]
    fn expiries_and_listings_follow_each_change() {
        let id: crate::domain::TokenId = serde_json::from_value("0".repeat(32).into()).unwrap();
        let mut map = AccountMap::default();
        for name in ["ann", "bob"] {
            map.insert(name.into(), Account::new(1, Role::Member));
        }
        assert!(map.relisted().eq(["ann", "bob"]));
        for ms in [50, 70] {
            map.forget_touched();
            map.get_mut("ann").unwrap().replace_invitation(None, Some((id, ms)));
            map.get_mut("bob").unwrap().display_name = ms.to_string();
            assert!(map.touched().eq(["ann", "bob"]) && map.relisted().eq(["bob"]));
            for _ in 0..2 {
                assert_eq!([0, ms].map(|after| map.next_expiry_after(after)), [Some(ms), None]);
                assert_eq!([0..=ms - 1, ms..=ms].map(|times| map.expiring(times).len()), [0, 1]);
                map.forget_touched();
            }
        }
        assert_eq!(AccountMap::of(map.by_name.clone()).expiries, map.expiries);
        map.remove("ann");
        assert_eq!((map.next_expiry_after(0), map.relisted().count()), (None, 1));
    }
}
