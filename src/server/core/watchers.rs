//! Who wants to know when a user comes or goes, and the last users that went.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::domain::UserId;
use crate::protocol::content::UserStatus;

/// How many users that went are remembered.
const FORMER_MAX: usize = 500;

/// The watched names, and what happened to them.
#[derive(Debug, Default)]
pub struct Watchers {
    /// The sessions here that watch each name.
    by_name: BTreeMap<UserId, BTreeSet<String>>,
    /// The names that each session watches.
    by_session: BTreeMap<String, BTreeSet<UserId>>,
    /// The sessions here that are told whenever an account enters or leaves one of their rooms: all that do not ask for PRESENCE.
    pub(crate) of_everybody: BTreeSet<String>,
    /// The watched names that came or went.
    news: BTreeSet<UserId>,
    /// The last users that went, the latest first.
    former: VecDeque<UserStatus>,
}

impl Watchers {
    /// From now on `session` watches `names`, and no others.
    pub fn watch(&mut self, session: &str, names: BTreeSet<UserId>) {
        for name in self.by_session.remove(session).unwrap_or_default() {
            if let Some(sessions) = self.by_name.get_mut(&name) {
                sessions.remove(session);
                if sessions.is_empty() {
                    self.by_name.remove(&name);
                }
            }
        }
        for name in &names {
            self.by_name.entry(name.clone()).or_default().insert(session.into());
        }
        if !names.is_empty() {
            self.by_session.insert(session.into(), names);
        }
    }

    /// The names that `session` watches.
    pub(crate) fn watched_by(&self, session: &str) -> Option<&BTreeSet<UserId>> {
        self.by_session.get(session)
    }

    /// The sessions that watch `user`.
    pub fn of(&self, user: &str) -> impl Iterator<Item = &String> {
        self.by_name.get(user).into_iter().flatten()
    }

    /// The first session of `user` came.
    pub(crate) fn came(&mut self, user: &str) {
        if self.by_name.contains_key(user) {
            self.news.insert(user.into());
        }
    }

    /// The last session of `user` went.
    pub(crate) fn went(&mut self, user: UserStatus) {
        self.came(&user.name);
        self.former.truncate(FORMER_MAX - 1);
        self.former.push_front(user);
    }

    /// Takes the next name that came or went, with the sessions that watch it.
    pub(crate) fn take_news(&mut self) -> Option<(UserId, Vec<String>)> {
        let name = self.news.pop_first()?;
        let sessions = self.by_name.get(&name).into_iter().flatten().cloned().collect();
        Some((name, sessions))
    }

    /// The former users with this name, the latest first.
    pub fn former(&self, name: &str) -> impl Iterator<Item = &UserStatus> {
        self.former.iter().filter(move |user| user.name == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_watched_names_are_news() {
        let mut watchers = Watchers::default();
        watchers.watch("s1", BTreeSet::from(["bob".into(), "eve".into()]));
        watchers.watch("s2", BTreeSet::from(["bob".into()]));
        watchers.came("alice");
        watchers.came("bob");
        let both = vec!["s1".to_string(), "s2".into()];
        assert_eq!(watchers.take_news(), Some(("bob".into(), both)));
        watchers.watch("s1", BTreeSet::new());
        watchers.came("eve");
        assert_eq!(watchers.take_news(), None);
        watchers.watch("s2", BTreeSet::new());
        assert!(watchers.by_name.is_empty() && watchers.by_session.is_empty());
    }
}
