//! Named groups, such as `@support`. A mention of one is a mention of each member, so it gives no right to read.

use std::collections::BTreeSet;

use super::People;
use crate::domain::UserId;
use crate::protocol::Message;
use crate::protocol::content::home::Groups;
use crate::server::chat_state::{Denial, Rights};

/// The most groups of a team.
pub(crate) const GROUPS_MAX: usize = 100;
/// The most members of one. All groups must fit into one frame.
pub(crate) const GROUP_MEMBERS_MAX: usize = 250;
/// The most people whom the groups of one message mention.
const GROUPED_MAX: usize = 1000;

impl People {
    pub(crate) fn groups(&self) -> &Groups {
        &self.team.groups
    }

    /// The members that `@name` mentions. An account with that name comes first.
    pub(crate) fn group(&self, name: &str) -> Option<&BTreeSet<UserId>> {
        self.team.groups.get(name).filter(|_| !self.has_account(name))
    }

    /// The members of the groups that the CHAT `msg` mentions.
    pub(crate) fn grouped_in(&self, msg: &Message) -> Vec<UserId> {
        if self.team.groups.is_empty() {
            return Vec::new();
        }
        self.members_of_groups(&self.mentioned_in(msg))
    }

    /// The members of the groups among `names`, up to the limit of one message.
    pub(crate) fn members_of_groups(&self, names: &[UserId]) -> Vec<UserId> {
        let members: BTreeSet<_> =
            names.iter().filter_map(|name| self.group(name)).flatten().collect();
        members.into_iter().take(GROUPED_MAX).cloned().collect()
    }

    /// Makes, changes or ends a group, if that is possible.
    pub(crate) fn change_group(
        &mut self,
        name: &str,
        members: BTreeSet<UserId>,
    ) -> Result<(), Denial> {
        let is_new = !members.is_empty() && !self.team.groups.contains_key(name);
        if is_new && self.has_account(name) {
            Err(Denial::AccountExists)
        } else if is_new && self.team.groups.len() >= GROUPS_MAX {
            Err(Denial::TooManyGroups)
        } else if !members.iter().all(|it| self.has_account(it)) {
            Err(Denial::NoAccount)
        } else {
            self.set_group(name, members);
            Ok(())
        }
    }

    pub(crate) fn set_group(&mut self, name: &str, members: BTreeSet<UserId>) {
        self.team.groups.insert(name.into(), members);
        self.team.groups.retain(|_, it| !it.is_empty());
    }

    pub(super) fn leave_groups(&mut self, user: &str) {
        self.team.groups.retain(|_, members| {
            members.remove(user);
            !members.is_empty()
        });
    }
}

impl Rights<'_> {
    /// The groups with the members of whom `user` may know.
    pub(crate) fn known_groups(self, user: &str) -> Groups {
        let mut groups = self.people.groups().clone();
        groups.retain(|_, members| {
            members.retain(|it| self.people.has_account(it) && self.may_know_user(user, it));
            !members.is_empty()
        });
        groups
    }
}
