//! Topics and moderators of rooms, and what users tell others about themselves: that they are away, and what they have
//! read.
//!
//! ```text
//!   JOIN_ROOM   ──▶ RoomRules: the first user in a room is its first moderator
//!   TOPIC, MODE ──▶ RoomRules: topic, moderators, who may set the topic
//!   KICK        ──▶ allowed or not; each server then removes the user's sessions
//!   AWAY, READ  ──▶ UserNotes: away, read markers
//! ```
//!
//! Rights and notes belong to a name. A guest's name can pass to another guest, and an account can be removed and made
//! again. So each right has the index of its entry, and counts only if the name has had the same owner since.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::removals::Removal;
use super::rules::Verdicts;
use super::store::{MessageStore, Read, Rooms};
use super::{Denial, Effect, ReplicatedStorage};
use crate::domain::content::{
    Away, Entrance, Mode, ModeChange, NewName, ReadMarker, Role, Rule, Topic, TopicChange,
};
use crate::domain::ids::partner;
use crate::domain::{ChatText, Content, Index, Kind, Message, TextKind};

/// With more rooms than this, the rules of rooms without messages are forgotten [`RULES_KEPT`] entries after the room was
/// made.
const RULES_MAX: usize = 10_000;
const RULES_KEPT: Index = 100_000;
/// The room of the marker that says until when a user's clients without positions have received messages.
pub const ALL_ROOMS: &str = "";
/// The most read markers of a user. The oldest one makes room for another.
const MARKERS_MAX: usize = 1000;

/// Whether a note has changed something, or why it is refused.
pub(super) type Noted = Result<bool, Denial>;

/// The effect of a note.
pub(super) fn noted(noted: Noted) -> Effect {
    match noted {
        Ok(true) => Effect::Noted,
        Ok(false) => Effect::Duplicate,
        Err(refusal) => Effect::Refused(refusal),
    }
}

/// The topic, the moderators and the rules of a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomRules {
    /// The topic, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<Topic>,
    /// Each moderator, with the index of the entry that made the user one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) moderators: BTreeMap<String, Index>,
    /// Whether only moderators may set the topic.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_fixed_topic: bool,
    /// Who may join and write, each with the index of the entry that set the rule.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) rules: BTreeSet<(Rule, Index)>,
    /// The index of the entry with which a user made the room; 0 if that is not known.
    #[serde(default)]
    made: Index,
    /// The users who were removed last. A server that loads a snapshot instead of the entries removes them, too.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) removed: BTreeMap<String, Removal>,
    #[serde(skip)]
    pub(super) banned: Verdicts,
}

/// What a user has told others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserNotes {
    /// Why the user is away; empty if that is not so.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub away: String,
    /// For each room and conversation the time of the last message that was read, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub read: BTreeMap<String, u64>,
}

/// The rules of rooms by name, and the notes of users by name. A snapshot shares them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Notes {
    pub(super) rooms: BTreeMap<String, Arc<RoomRules>>,
    pub(super) users: BTreeMap<String, Arc<UserNotes>>,
}

impl ReplicatedStorage {
    /// Why the sender of `entry` may not act under its name, if that is so.
    pub(super) fn fault_of_sender(&self, id: &str, entry: &Message) -> Option<Denial> {
        match self.sessions.get(id).filter(|known| known.user == entry.sender_id) {
            None => Some(Denial::Expired),
            Some(known) if !self.may_stay(id, &known.user) => Some(Denial::NotAuthenticated),
            Some(_) => None,
        }
    }

    /// Applies a JOIN_ROOM. A user who enters a room that nobody used becomes its first moderator. What is left of an earlier
    /// room with this name is forgotten. If two users do this at the same time, the first one counts.
    pub(super) fn make_room(&mut self, entry: &Message, seq: Index, id: &str) -> Effect {
        if let Some(refusal) = self.fault_of_sender(id, entry) {
            return Effect::Refused(refusal);
        }
        if !self.may_read(id, &entry.room_id) {
            return Effect::Refused(Denial::NotAllowed);
        }
        let Ok(Entrance { unused_at, .. }) = entry.content.parse() else { return Effect::Nothing };
        // The rules of an earlier room do not count here, but the access list stays. Who may only read makes no room.
        let unused_at = unused_at.filter(|_| self.may_write(id, &entry.room_id));
        let Some(unused_at) = unused_at else { return Effect::Duplicate };
        let room_id = &entry.room_id;
        let is_new = self.rules(room_id).is_none_or(|rules| rules.made <= unused_at);
        let is_created = self.access.get(room_id).is_some_and(|access| access.is_created);
        if self.has_room(room_id) || !is_new || is_created {
            return Effect::Duplicate;
        }
        if self.notes.rooms.len() >= RULES_MAX {
            let messages = &self.messages;
            let is_recent = |rules: &RoomRules| rules.made + RULES_KEPT > seq;
            self.notes.rooms.retain(|id, rules| messages.summary(id).is_some() || is_recent(rules));
        }
        let moderators = BTreeMap::from([(entry.sender_id.clone(), seq)]);
        let removed = self.rules(room_id).map(|rules| rules.removed.clone()).unwrap_or_default();
        let rules = RoomRules { moderators, made: seq, removed, ..RoomRules::default() };
        self.notes.rooms.insert(room_id.clone(), rules.into());
        Effect::Duplicate
    }

    /// Applies a note of the session `id`, if it may act under its name. `change` returns whether it has changed something.
    pub(super) fn note(
        &mut self,
        entry: &Message,
        id: &str,
        change: impl FnOnce(&mut Self) -> Noted,
    ) -> Effect {
        noted(self.fault_of_sender(id, entry).map_or_else(|| change(self), Err))
    }

    /// Applies a note about a room in which the sender may speak. `change` is told whether the sender moderates it.
    pub(super) fn note_in_room(
        &mut self,
        entry: &Message,
        seq: Index,
        id: &str,
        change: fn(&mut Self, &Message, bool, Index) -> Noted,
    ) -> Effect {
        self.note(entry, id, |state| {
            if !state.may_speak(id, &entry.sender_id, &entry.room_id) {
                return Err(Denial::NotAllowed);
            }
            change(state, entry, state.moderates(id, &entry.room_id), seq)
        })
    }

    /// Applies a RENAME of a guest.
    pub(super) fn rename(&mut self, entry: &Message, seq: Index, id: &str) -> Effect {
        let Ok(NewName { name, free_at }) = entry.content.parse() else { return Effect::Nothing };
        if self.sessions.get(id).is_some_and(|known| known.user == *name) {
            return Effect::Duplicate;
        }
        if let Some(refusal) = self.fault_of_sender(id, entry) {
            return Effect::Refused(refusal);
        }
        let is_of_account = |name: &str| self.accounts.contains_key(name);
        let is_taken = is_of_account(&name) || !self.is_free(&name, free_at);
        if is_taken || is_of_account(&entry.sender_id) {
            return Effect::Refused(Denial::NotAllowed);
        }
        if self.reads_since(id).is_some() {
            self.forget_notes(&entry.sender_id);
        }
        self.forget_notes(&name);
        self.sessions.rename(id, &name, seq);
        Effect::Noted
    }

    /// Returns whether that changed the topic. The history of the room then tells of it.
    pub(super) fn set_topic(&mut self, entry: &Message, moderates: bool, seq: Index) -> Noted {
        let Ok(change) = entry.content.parse::<TopicChange>() else { return Ok(false) };
        let rules = self.notes.rooms.get(&entry.room_id);
        if rules.is_some_and(|rules| rules.has_fixed_topic) && !moderates {
            return Err(Denial::NotAllowed);
        }
        let known = rules.and_then(|rules| rules.topic.as_ref());
        if known.map_or("", |topic| &topic.text) == change.text {
            return Ok(false);
        }
        let text = ChatText::new(TextKind::Topic, &change.text).to_string();
        let mut said = entry.clone();
        said.set(Kind::Chat, Content::Text(text));
        self.messages.store(seq, &said, self.log_time_ms);
        let topic =
            Topic { text: change.text, by: entry.sender_id.clone(), at_ms: self.log_time_ms };
        self.change_rules(&entry.room_id, |rules| {
            rules.topic = Some(topic).filter(|topic| !topic.text.is_empty());
        });
        Ok(true)
    }

    pub(super) fn set_mode(&mut self, entry: &Message, moderates: bool, seq: Index) -> Noted {
        let Ok(Mode { change }) = entry.content.parse() else { return Ok(false) };
        if !moderates {
            return Err(Denial::NotAllowed);
        }
        let room_id = &entry.room_id;
        let mut rules = self.present_rules(room_id);
        let before = rules.clone();
        match change {
            ModeChange::Moderator(name) if self.owner_since(&name).is_none() => {
                return Err(Denial::NoUser);
            }
            ModeChange::Moderator(name) => {
                rules.moderators.entry(name.into()).or_insert(seq);
            }
            ModeChange::Member(name) => _ = rules.moderators.remove(&*name),
            ModeChange::OpenTopic => rules.has_fixed_topic = false,
            ModeChange::FixedTopic => rules.has_fixed_topic = true,
            ModeChange::Rule(rule) => {
                if rule.user().is_some_and(|user| self.owner_since(user).is_none()) {
                    return Err(Denial::NoUser);
                }
                rules.add(rule, seq)?;
            }
            ModeChange::NoRule(rule) => rules.remove(&rule),
        }
        let is_news = rules != before;
        self.change_rules(room_id, |known| *known = rules);
        Ok(is_news)
    }

    pub(super) fn set_away(&mut self, entry: &Message) -> bool {
        let Ok(Away { text }) = entry.content.parse() else { return false };
        let known = self.user_notes(&entry.sender_id).map_or("", |notes| &notes.away);
        let is_news = known != text;
        if is_news {
            self.change_notes(&entry.sender_id, |notes| notes.away = text);
        }
        is_news
    }

    pub(super) fn set_read(&mut self, entry: &Message) -> bool {
        let Ok(ReadMarker { until }) = entry.content.parse() else { return false };
        self.end_unread_mark(&entry.sender_id, &entry.room_id);
        // Otherwise later messages would never count as unread.
        let until = until.min(self.log_time_ms);
        self.mark_read(&entry.sender_id, |item| {
            item.room_id == entry.room_id && item.thread.is_none() && item.ms <= until
        });
        let is_news = self.read_until(&entry.sender_id, &entry.room_id) < Some(until);
        if is_news {
            self.change_notes(&entry.sender_id, |notes| {
                notes.read.insert(entry.room_id.clone(), until);
                if notes.read.len() > MARKERS_MAX
                    && let Some((oldest, _)) = notes.read.iter().min_by_key(|(_, until)| **until)
                {
                    let oldest = oldest.clone();
                    notes.read.remove(&oldest);
                }
            });
        }
        is_news
    }

    /// The client of `session`, which keeps no positions, has received messages until the log time `until`.
    pub fn note_received(&mut self, session: &str, until: Option<u64>) {
        let until = until.map(|until| until.min(self.log_time_ms));
        let owner = self.sessions.get(session).filter(|_| self.reads_since(session).is_some());
        if let Some(user) = owner.map(|known| known.user.clone()) {
            self.set_received(&user, until);
        }
    }

    /// Raises the time until which the clients of `user` that keep no positions have received messages.
    pub(super) fn set_received(&mut self, user: &str, until: Option<u64>) {
        if let Some(until) = until.filter(|until| self.read_until(user, ALL_ROOMS) < Some(*until)) {
            self.change_notes(user, |notes| _ = notes.read.insert(ALL_ROOMS.into(), until));
        }
    }

    pub(super) fn change_rules(&mut self, room_id: &str, change: impl FnOnce(&mut RoomRules)) {
        let rules = self.notes.rooms.entry(room_id.into()).or_default();
        let changed = Arc::make_mut(rules);
        let before = changed.rules.clone();
        change(changed);
        if changed.rules != before {
            changed.banned = Verdicts::default();
        }
        if **rules == RoomRules::default() {
            self.notes.rooms.remove(room_id);
        }
    }

    fn change_notes(&mut self, user: &str, change: impl FnOnce(&mut UserNotes)) {
        let notes = self.notes.users.entry(user.into()).or_default();
        change(Arc::make_mut(notes));
        if **notes == UserNotes::default() {
            self.notes.users.remove(user);
        }
    }

    /// The name `user` has another owner from now on.
    pub(super) fn forget_notes(&mut self, user: &str) {
        self.notes.users.remove(user);
        self.account_rooms.replace(user, None);
    }

    /// The index since which the name `user` has its present owner: an account, or else a guest.
    pub fn owner_since(&self, user: &str) -> Option<Index> {
        let account = self.accounts.get(user).map(|account| account.since);
        account.or_else(|| self.sessions.guest(user).map(|session| session.since))
    }

    /// Whether the name `user` has had the same owner since the entry `seq`, which gave it a right.
    pub(super) fn is_still_owned(&self, user: &str, seq: Index) -> bool {
        self.owner_since(user).is_some_and(|owner| owner < seq)
    }

    /// Whether nobody has taken the name `user` after the index `free_at`, at which nobody used it.
    pub(super) fn is_free(&self, user: &str, free_at: Index) -> bool {
        self.owner_since(user).is_none_or(|since| since <= free_at)
    }

    /// Whether `user` is the name of `session`, and no other guest has taken it. A client chooses the name in its CLIENT_JOIN, but only
    /// this says who it is.
    pub fn has_name(&self, session: &str, user: &str) -> bool {
        self.sessions.get(session).is_some_and(|known| known.user == user)
            && self.sessions.guest(user).is_none_or(|owner| owner.id() == session)
    }

    /// The index after which `session` may read the conversations of its user. `None` if the name is not its own.
    pub fn reads_since(&self, session: &str) -> Option<Index> {
        let known = self.sessions.get(session)?;
        let guest = self.sessions.guest(&known.user);
        let is_owner = known.login.is_some() || guest.is_some_and(|guest| guest.id() == session);
        self.owner_since(&known.user).filter(|_| is_owner && self.may_stay(session, &known.user))
    }

    /// The conversations with an entry after the index `after` that `session` may read, and the index after which it may
    /// read them: `after`, or a later one.
    pub(crate) fn readable_conversations(
        &self,
        session: &str,
        after: Index,
    ) -> (Index, impl Iterator<Item = &String> + use<'_>) {
        let user = self.sessions.get(session).map_or("", |known| &known.user);
        let after = after.max(self.reads_since(session).unwrap_or(Index::MAX));
        (after, self.history().rooms(Rooms::Conversations { user, after }))
    }

    /// Whether `session` may change the rules of `room_id`.
    pub fn moderates(&self, session: &str, room_id: &str) -> bool {
        let name = self.sessions.get(session).map_or("", |known| &known.user);
        self.account_of(session).1 >= Some(Role::Moderator) && self.group_members(room_id).is_none()
            || self.reads_since(session).is_some()
                && self.moderators(room_id).any(|known| known == name)
    }

    /// The moderators of `room_id`, by name.
    pub fn moderators(&self, room_id: &str) -> impl Iterator<Item = &String> {
        let all = self.rules(room_id).into_iter().flat_map(|rules| &rules.moderators);
        all.filter(|(name, since)| self.is_still_owned(name, **since)).map(|(name, _)| name)
    }

    /// The rules of `room_id`, if somebody has set any.
    pub fn rules(&self, room_id: &str) -> Option<&RoomRules> {
        self.notes.rooms.get(room_id).map(AsRef::as_ref)
    }

    /// What `user` has told others.
    pub fn user_notes(&self, user: &str) -> Option<&UserNotes> {
        self.notes.users.get(user).map(AsRef::as_ref)
    }

    /// Up to when `user` has read `room_id`, in milliseconds since 1970.
    pub fn read_until(&self, user: &str, room_id: &str) -> Option<u64> {
        self.user_notes(user)?.read.get(room_id).copied()
    }

    /// How many messages of `room_id` are later than `ms`, in milliseconds since 1970. Waits for the disk.
    pub fn count_after(&self, room_id: &str, ms: u64) -> u64 {
        self.messages.cache().patiently(|| self.count_later(room_id, ms)).unwrap_or(0)
    }

    /// The same without waiting.
    pub(crate) fn count_later(&self, room_id: &str, ms: u64) -> Read<u64> {
        let read = self.history().last_before(room_id, ms.saturating_add(1))?;
        Ok(self.history().following(room_id, read)?.messages)
    }

    /// Whether `room_id` is a conversation in which `user` has no part.
    pub(super) fn is_of_others(room_id: &str, user: &str) -> bool {
        room_id.contains('+') && partner(room_id, user).is_none()
    }
}
