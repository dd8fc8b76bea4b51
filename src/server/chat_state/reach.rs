//! Whom a message notifies, and whom it misses. Every way of writing reports this result.
//!
//! The [inboxes](super::marks) are filled from the same names, groups and right.

use std::collections::{BTreeMap, BTreeSet};

use super::Rights;
use crate::domain::UserId;
use crate::domain::mentions::{CHANNEL, HERE, Mention, TEXT_BYTES_MAX, names_in};
use crate::protocol::content::reach::{Missed, Reach, Why};

/// The most mentions that are reported as missed, and the most users for each. The answer must fit into a frame.
const MISSED_MAX: usize = 50;
const USERS_MAX: usize = 250;

impl<'a> Rights<'a> {
    /// The result for the `text` that `sender` writes in `room_id`. It names only users of whom the sender may know.
    pub(crate) fn reach(self, sender: &str, room_id: &str, text: &str) -> Reach {
        let mentions = self.people.each_mention(text);
        let names = names_in(&mentions);
        let grouped = self.people.members_of_groups(&names);
        let counted: BTreeSet<&UserId> = names.iter().chain(&grouped).collect();
        let why_missed = |user: &UserId| match self.people.account(user) {
            Some(account) if account.is_disabled => Some(Why::Disabled),
            _ if !self.is_notified(user, room_id) => Some(Why::NotInRoom),
            _ => (!counted.contains(user)).then_some(Why::TooMany),
        };
        let (mut notified, mut missed, mut seen) = (BTreeSet::new(), Vec::new(), BTreeSet::new());
        // Unknown words come last, so that they never push an account out of the report.
        let (unknown, known): (Vec<_>, Vec<_>) =
            mentions.iter().partition(|mention| matches!(mention, Mention::Unknown(_)));
        for mention in known.into_iter().chain(unknown) {
            let typed = mention.text();
            if !seen.insert(typed) || missed.len() >= MISSED_MAX {
                continue;
            }
            let (mut users, mut misses) = (self.users_meant(sender, mention), BTreeMap::new());
            let is_only_sender = users.iter().map(|user| user.as_str()).eq([sender]);
            match mention {
                Mention::Name(name)
                    if [CHANNEL, HERE].contains(&&**name) && counted.contains(name) =>
                {
                    notified.insert(name);
                }
                Mention::Name(name) if is_only_sender && name != sender => {
                    misses.insert(Why::NoOtherMember, Vec::new());
                }
                _ if users.is_empty() => _ = misses.insert(Why::Unknown, Vec::new()),
                Mention::Shared(_) => _ = misses.insert(Why::Ambiguous, users),
                _ => {
                    users.retain(|user| *user != sender);
                    for user in users {
                        match why_missed(user) {
                            Some(why) => misses.entry(why).or_default().push(user),
                            None => _ = notified.insert(user),
                        }
                    }
                }
            }
            missed.extend(misses.into_iter().map(|(why, users)| {
                let users = users.into_iter().take(USERS_MAX).cloned().collect();
                Missed { mention: typed.into(), why, users }
            }));
        }
        let unread = &text[text.floor_char_boundary(TEXT_BYTES_MAX)..];
        if missed.len() >= MISSED_MAX || unread.contains(['@', '＠']) {
            missed.push(Missed { mention: String::new(), why: Why::TooMany, users: Vec::new() });
        }
        Reach { notified: notified.into_iter().cloned().collect(), missed }
    }

    /// The accounts that `mention` can mean, among those of which `sender` may know.
    fn users_meant<'b>(self, sender: &str, mention: &'b Mention) -> Vec<&'b UserId>
    where
        'a: 'b,
    {
        let mut users = match mention {
            Mention::Name(name) => self.people.group(name).map_or(vec![name], Vec::from_iter),
            Mention::Shared(typed) => self.people.shown_as(typed),
            Mention::Unknown(_) => Vec::new(),
        };
        users.retain(|user| self.people.has_account(user) && self.may_know_user(sender, user));
        users
    }
}
