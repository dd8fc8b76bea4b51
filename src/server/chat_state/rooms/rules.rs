//! The [rules](Rule) of rooms: who may join and write.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::RoomRules;
use crate::domain::ids::Name;
use crate::domain::{Index, UserId};
use crate::protocol::content::{Role, Rule, matches_mask};
use crate::server::chat_state::{Denial, Rights};

/// The most rules of a room.
pub(crate) const RULES_MAX: usize = 200;

/// The most users of a room whose [`Verdicts`] are kept.
const VERDICTS_MAX: usize = 256;

/// Which users are banned, as far as that was asked since the rules changed. Each CHAT asks twice, and a room can have hundreds
/// of masks. This follows from the rules, so it is neither compared nor saved.
#[derive(Debug, Default)]
pub(crate) struct Verdicts(Mutex<BTreeMap<UserId, bool>>);

impl Verdicts {
    /// The verdict about `user`, which `judge` finds if it is not known.
    fn get(&self, user: &str, judge: impl FnOnce() -> bool) -> bool {
        let mut known = self.0.lock();
        if let Some(verdict) = known.get(user) {
            return *verdict;
        }
        if known.len() >= VERDICTS_MAX {
            known.clear();
        }
        let verdict = judge();
        known.insert(user.into(), verdict);
        verdict
    }
}

impl Clone for Verdicts {
    /// The copy is going to change, or is only saved.
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for Verdicts {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Verdicts {}

impl RoomRules {
    /// The number of rules.
    pub fn count(&self) -> usize {
        self.rules.len()
    }

    /// Whether the room has `rule`.
    pub(crate) fn has(&self, rule: &Rule) -> bool {
        let from = self.rules.range((rule.clone(), 0)..).next();
        from.is_some_and(|(known, _)| known == rule)
    }

    fn any(&self, is_wanted: impl Fn(&Rule) -> bool) -> bool {
        self.rules.iter().any(|(rule, _)| is_wanted(rule))
    }

    /// Adds a rule with the entry `seq`. If there are too many, the oldest invitation makes room for it.
    pub(crate) fn add(&mut self, rule: Rule, seq: Index) -> Result<(), Denial> {
        if self.has(&rule) {
            return Ok(());
        }
        self.remove(&rule);
        if let Rule::Ban(mask) = &rule {
            let is_banned =
                |rule: &Rule| matches!(rule, Rule::Invited(user) if matches_mask(mask, user));
            self.rules.retain(|(known, _)| !is_banned(known));
        }
        if self.rules.len() >= RULES_MAX {
            let invited = self.rules.iter().filter(|(rule, _)| matches!(rule, Rule::Invited(_)));
            let oldest = invited.min_by_key(|(_, since)| *since).cloned();
            self.rules.remove(&oldest.ok_or(Denial::TooManyRules)?);
        }
        self.rules.insert((rule, seq));
        Ok(())
    }

    /// Removes a rule, if the room has it.
    pub(crate) fn remove(&mut self, rule: &Rule) {
        self.rules.retain(|(known, _)| !rule.replaces(known));
    }

    pub(crate) fn bans(&self, user: &str) -> bool {
        self.banned.get(user, || {
            self.any(|rule| matches!(rule, Rule::Ban(mask) if matches_mask(mask, user)))
                && !self.any(
                    |rule| matches!(rule, Rule::BanException(mask) if matches_mask(mask, user)),
                )
        })
    }

    fn admits(&self, user: &str) -> bool {
        let is_exempt =
            |rule: &Rule| matches!(rule, Rule::InviteException(mask) if matches_mask(mask, user));
        !self.has(&Rule::InviteOnly) || self.any(is_exempt)
    }
}

impl<'a> Rights<'a> {
    /// The members of `room_id` whom a ban keeps from joining it, if it is a private room.
    pub(crate) fn banned_readers(self, room_id: &'a str) -> impl Iterator<Item = &'a UserId> {
        let is_private =
            self.rooms.is_private(room_id) && self.rooms.group_members(room_id).is_none();
        let has_ban =
            |rules: &&RoomRules| is_private && rules.any(|rule| matches!(rule, Rule::Ban(_)));
        self.rooms.rules(room_id).filter(has_ban).into_iter().flat_map(move |rules| {
            let members = self.rooms.records(room_id).map(|(user, _)| user);
            members.filter(move |user| {
                rules.bans(user)
                    && !self.is_invited(user, rules)
                    && !self.may_moderate(user, room_id)
            })
        })
    }

    fn is_invited(self, user: &str, rules: &RoomRules) -> bool {
        rules.rules.iter().any(|(rule, since)| {
            matches!(rule, Rule::Invited(name) if **name == *user)
                && self.people.is_still_owned(user, *since)
        })
    }

    fn may_moderate(self, user: &str, room_id: &str) -> bool {
        self.people.account(user).is_some_and(|it| it.role >= Role::Moderator)
            || self.is_moderator(user, room_id)
    }

    /// The rules and moderators of `room_id`, without the rights of names that have other owners now.
    pub(crate) fn present_rules(self, room_id: &str) -> RoomRules {
        let mut rules = self.rooms.rules(room_id).cloned().unwrap_or_default();
        rules.moderators.retain(|user, since| self.people.is_still_owned(user, *since));
        rules.rules.retain(|(rule, since)| {
            rule.user().is_none_or(|user| self.people.is_still_owned(user, *since))
        });
        rules
    }

    /// The rules of `room_id` as users see them: without the text of the key, and without the rights of names that have other
    /// owners now. The [personal](Rule::is_personal) ones are included if they `are_wanted`.
    pub(crate) fn told_rules(self, room_id: &str, are_wanted: bool) -> Vec<Rule> {
        let rules = self.rooms.rules(room_id).into_iter().flat_map(|rules| &rules.rules);
        let told = rules.filter(|(rule, since)| {
            (are_wanted || !rule.is_personal())
                && rule.user().is_none_or(|user| self.people.is_still_owned(user, *since))
        });
        let told = told.map(|(rule, _)| match rule {
            Rule::Key(_) => Rule::Key(String::new()),
            rule => rule.clone(),
        });
        told.collect()
    }

    /// Whether the owner of a name, with `session`, has a right of its own in a room, such as an invitation.
    pub(crate) fn has_right(
        self,
        session: &str,
        rules: &RoomRules,
        right: impl Fn(Name) -> Rule,
    ) -> bool {
        let Some(known) = self.people.session(session) else { return false };
        let right = known.user.parse().map(right);
        let mut given = rules.rules.iter().filter(|(rule, _)| right.as_ref() == Ok(rule));
        self.people.reads_since(session).is_some_and(|owner| given.any(|(_, since)| owner < *since))
    }

    /// Why `session` of `user` may not join `room_id`, which has `members` users. `key` is the one that it names.
    pub(crate) fn denial_of_join(
        self,
        (session, user): (&str, &str),
        room_id: &str,
        key: Option<&str>,
        members: usize,
    ) -> Option<Denial> {
        let rules = self.rooms.rules(room_id).filter(|rules| !rules.rules.is_empty())?;
        if self.moderates(session, room_id) {
            return None;
        }
        let is_invited = self.has_right(session, rules, Rule::Invited);
        let is_wrong = |rule: &Rule| matches!(rule, Rule::Key(wanted) if key != Some(wanted));
        let is_full = |rule: &Rule| matches!(rule, Rule::Limit(most) if members as u64 >= *most);
        if rules.bans(user) && !is_invited {
            Some(Denial::Banned)
        } else if !rules.admits(user) && !is_invited {
            Some(Denial::InviteNeeded)
        } else if rules.any(is_wrong) {
            Some(Denial::KeyNeeded)
        } else if rules.any(is_full) && !is_invited {
            Some(Denial::RoomFull)
        } else {
            None
        }
    }

    /// Whether the rules of `room_id` let the account `user` find and join it without a key.
    pub(crate) fn is_open_to(self, user: &str, room_id: &str) -> bool {
        let Some(rules) = self.rooms.rules(room_id) else { return true };
        let (is_invited, moderates) =
            (self.is_invited(user, rules), self.may_moderate(user, room_id));
        let is_let_in = (is_invited || !rules.bans(user) && rules.admits(user))
            && !rules.any(|rule| matches!(rule, Rule::Key(_)));
        (moderates || is_let_in) && (!rules.has(&Rule::Secret) || self.marks.follows(user, room_id))
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rooms;
    use super::*;

    #[test]
    fn masks_are_compared_once_for_each_user_until_the_rules_change() {
        let (verdicts, mut judged) = (Verdicts::default(), 0);
        for user in ["alice", "bob", "alice", "bob"] {
            let mut judge = || {
                judged += 1;
                user == "bob"
            };
            assert_eq!(verdicts.get(user, &mut judge), user == "bob");
        }
        assert_eq!(judged, 2);
        (0..2 * VERDICTS_MAX).for_each(|user| _ = verdicts.get(&user.to_string(), || false));
        assert!(verdicts.0.lock().len() <= VERDICTS_MAX);

        let mut rooms = Rooms::default();
        let ban = Rule::Ban("b*".into());
        for _ in 0..2 {
            rooms.change_rules("lobby", |rules| rules.add(ban.clone(), 1).unwrap());
            assert!(rooms.rules("lobby").unwrap().bans("bob"));
            rooms.change_rules("lobby", |rules| {
                rules.add(Rule::BanException("bob".into()), 2).unwrap();
            });
            assert!(!rooms.rules("lobby").unwrap().bans("bob"));
            rooms.change_rules("lobby", |rules| {
                rules.remove(&Rule::BanException("bob".into()));
            });
            assert!(rooms.rules("lobby").unwrap().bans("bob"));
        }
    }

    #[test]
    fn the_oldest_invitation_makes_room_for_a_ban_and_then_rules_are_refused() {
        let mut rules = RoomRules::default();
        let invited = |n: usize| Rule::Invited(format!("u{n}").parse().unwrap());
        let ban = |n: usize| Rule::Ban(format!("b{n}"));
        for n in 0..RULES_MAX {
            assert_eq!(rules.add(invited(n), n as Index), Ok(()));
        }
        for n in 0..RULES_MAX {
            assert!(rules.has(&invited(n)));
            assert_eq!(rules.add(ban(n), 1000), Ok(()));
            assert!(rules.has(&ban(n)) && !rules.has(&invited(n)));
        }
        assert_eq!(rules.add(Rule::Secret, 1000), Err(Denial::TooManyRules));
        assert_eq!(rules.add(ban(0), 1000), Ok(()), "known already");
        rules.remove(&ban(0));
        assert_eq!(rules.add(Rule::Secret, 1000), Ok(()));
        let saved = serde_json::to_string(&rules).unwrap();
        assert_eq!(serde_json::from_str::<RoomRules>(&saved).unwrap(), rules);
    }

    #[test]
    fn a_ban_ends_an_invitation_and_a_later_one_counts() {
        let mut rules = RoomRules::default();
        let invited = Rule::Invited("eve".parse().unwrap());
        rules.add(invited.clone(), 1).unwrap();
        rules.add(Rule::Ban("e*".into()), 2).unwrap();
        assert!(!rules.has(&invited));
        rules.add(invited.clone(), 3).unwrap();
        assert!(rules.has(&invited));
    }
}
