//! Mail: which messages a collected mail may and must have.

use std::collections::BTreeSet;

use super::deed::Deed;
use super::rules::Verdict;
use super::{Chat, Message, Name, Number, Place, Promise, Role, partners};

#[derive(Clone, Debug, Default)]
pub(crate) struct Mail {
    /// The model does not count unread messages. So it promises none where a person has ever acted, or has come or gone.
    visited: BTreeSet<(Name, Place)>,
    /// Nor does it to those whose marks a restore or an import has lost.
    pub(super) unsure: BTreeSet<Name>,
}

/// It only grows, in any order, and is no change of the chat.
impl PartialEq for Mail {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Mail {
    pub(super) fn apply(&mut self, who: &str, deed: &Deed, place: &str) {
        let whom = deed.whom().filter(|_| !deed.is_talk()).map(String::as_str);
        self.visited.extend(whom.into_iter().chain([who]).map(|it| (it.into(), place.into())));
    }
}

impl Chat {
    /// An admin invites an enabled account of the own site. No account of a history has a password.
    pub(super) fn allows_invitation(&self, who: &str, whom: &str) -> Verdict {
        let is_near = self.people[who].home == self.people[whom].home;
        let has_right = self.role(who) == Some(Role::Admin) && self.role(whom).is_some();
        if has_right && is_near { Verdict::Allowed } else { Verdict::Refused }
    }

    /// A mail has mentions, and what the other one has written in a conversation, as long as its reader is told of that place.
    pub(super) fn mails(&self, who: &str, number: Number, message: &Message) -> Option<Promise> {
        let is_private = partners(&message.place).is_some() && message.by != who;
        let promise =
            self.people[who].inbox.get(&number).copied().or(is_private.then_some(Promise::Must));
        let may_be_read = self.mail.unsure.contains(who)
            || self.mail.visited.contains(&(who.into(), message.place.clone()));
        promise
            .filter(|_| self.is_told(who, &message.place))
            .map(|it| if may_be_read { Promise::May } else { it })
    }
}
