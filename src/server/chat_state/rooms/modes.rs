//! JOIN_ROOM, TOPIC and MODE: the first moderator of a room, its topic and its rules.

use super::members::Rank;
use super::membership::MemberChange;
use super::{RoomRules, old_lists};
use crate::domain::Index;
use crate::domain::ids::Name;
use crate::protocol::Message;
use crate::protocol::content::{Entrance, Mode, ModeChange, Topic};
use crate::server::chat_state::audit::acts;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Denial, Effect, Noted, RoomEditor};

/// With more rooms than this, the rules of rooms without messages are forgotten [`RULES_KEPT`] entries after the room was
/// made.
const RULES_MAX: usize = 10_000;

const RULES_KEPT: Index = 100_000;

impl RoomEditor<'_> {
    /// Whether the session `id` may act under its name, and read the room of `entry`.
    pub(crate) fn check_joining(&self, entry: &Message, id: &str) -> Result<(), Denial> {
        self.people.fault_of_sender(id, entry).map_or(Ok(()), Err)?;
        self.rights().check_reading(id, &entry.room_id)
    }

    /// Applies a JOIN_ROOM. A user who enters a room that nobody used becomes its first moderator. What is left of an earlier
    /// room with this name is forgotten. If two users do this at the same time, the first one counts.
    pub(crate) fn make_room(
        &mut self,
        entry: &Message,
        entrance: &Entrance,
        seq: Index,
        id: &str,
    ) -> Effect {
        if let Err(denial) = self.check_joining(entry, id) {
            return Effect::Refused(denial);
        }
        let unused_at = entrance.unused_at;
        if unused_at.is_some()
            && let Err(denial) = self.check_id(&entry.room_id)
        {
            return Effect::Refused(denial);
        }
        // The rules of an earlier room do not count here, but the access list stays. Who may only read makes no room.
        let unused_at =
            unused_at.filter(|_| self.rights().check_writers(id, &entry.room_id).is_ok());
        let Some(unused_at) = unused_at else { return Effect::Duplicate };
        let room_id = &entry.room_id;
        let is_new = self.rooms.rules(room_id).is_none_or(|rules| rules.made <= unused_at);
        let is_created = self.rooms.access.get(room_id).is_some_and(|access| access.is_created);
        if self.messages.has_room(room_id) || !is_new || is_created {
            return Effect::Duplicate;
        }
        if self.rooms.rules.len() >= RULES_MAX {
            let messages = &self.messages;
            let is_recent = |rules: &RoomRules| rules.made + RULES_KEPT > seq;
            for id in self.rooms.rules.names_where(|rules| !is_recent(rules)) {
                if messages.summary(&id).is_none() {
                    self.rooms.rules.remove(&id);
                }
            }
        }

        let removed = self.rooms.rules(room_id).map_or_default(|rules| rules.removed.clone());
        let rules = RoomRules { made: seq, removed, ..RoomRules::default() };
        self.rooms.rules.insert(room_id.clone(), rules.into());
        self.change_unrecorded(&entry.sender_id, room_id, MemberChange::Moderate(true));
        Effect::Duplicate
    }

    /// Returns whether that changed the topic.
    pub(crate) fn set_topic(&mut self, entry: &Message, text: &str, id: &str) -> Noted {
        self.rights().check_writing(id, &entry.sender_id, &entry.room_id)?;
        let rules = self.rooms.rules.get(&entry.room_id);
        if rules.is_some_and(|rules| rules.has_fixed_topic) {
            self.rights().check_managing(id, &entry.room_id)?;
        }
        let known = rules.and_then(|rules| rules.topic.as_ref());
        if known.map_or("", |topic| &topic.text) == text {
            return Ok(false);
        }

        let topic = Topic { text: text.into(), by: entry.sender_id.clone(), at_ms: self.now.ms };
        self.rooms.change_rules(&entry.room_id, |rules| {
            rules.topic = Some(topic).filter(|topic| !topic.text.is_empty());
        });
        Ok(true)
    }

    /// Applies a MODE.
    pub(crate) fn set_mode(&mut self, entry: &Message, Mode { change }: Mode, id: &str) -> Noted {
        old_lists::check_managing(self, entry, id)?;
        let room_id = &entry.room_id;
        self.rights().check_managing(id, room_id)?;
        let mut rules = self.rights().present_rules(room_id);
        let (before, mut role) = (rules.clone(), None);
        let is_unknown = |user: &Name| self.people.owner_since(user).is_none();
        let is_outsider =
            |user: &str| self.now.has_rules(V0_5) && self.rooms.member(user, room_id).is_none();
        match &change {
            ModeChange::Moderator(user) if is_unknown(user) => return Err(Denial::NoUser),
            ModeChange::Moderator(user)
                if is_outsider(user) && self.rights().needs_invitation(user, room_id) =>
            {
                return Err(Denial::NO_MEMBER);
            }
            ModeChange::Moderator(user) => role = Some((user, true)),
            ModeChange::Member(user) => role = Some((user, false)),
            ModeChange::OpenTopic => rules.has_fixed_topic = false,
            ModeChange::FixedTopic => rules.has_fixed_topic = true,
            ModeChange::Rule(rule) if rule.user().is_some_and(is_unknown) => {
                return Err(Denial::NoUser);
            }
            ModeChange::Rule(rule) => rules.add(rule.clone(), self.now.index)?,
            ModeChange::NoRule(rule) => rules.remove(rule),
        }
        // Otherwise no list of members would show the right.
        let joins =
            role.is_some_and(|(user, on)| on && is_outsider(user) && self.people.has_account(user));
        let has_new_rules = rules != before;
        self.rooms.change_rules(room_id, |known| *known = rules);
        let role =
            role.filter(|(user, wanted)| self.rights().is_moderator(user, room_id) != *wanted);
        if let Some((user, moderates)) = role {
            if joins {
                self.change_unrecorded(user, room_id, MemberChange::Admit(Rank::Invited));
                self.tell_invited(user, room_id, entry);
            }
            self.change_member(user, room_id, MemberChange::Moderate(moderates));
        } else if has_new_rules {
            self.trail.note(acts::of_mode(&change, room_id));
            self.marks.note_access_changed(room_id);
        }
        Ok(has_new_rules || role.is_some())
    }
}
