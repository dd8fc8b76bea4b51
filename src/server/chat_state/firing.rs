//! How a [timer](super::marks::timers) fires, once.
//!
//! The leader appends an ordinary CHAT for each timer that is due. Applying it removes the timer, so the same entry of the next leader
//! does nothing, and neither does one that a change has overtaken. Then it is judged like any message of its owner. If it is refused, it
//! comes back as a reminder. A reminder is a message in the conversation of its owner with itself.
//!
//! A timer that [repeats](super::repeating) stays, until one of its messages is refused, or its owner leaves the room.

use super::repeating::plan_of;
use super::store::{Key, MessageStore};
use super::upgrade::RulesVersion::{V0_6, V0_9};
use super::{Denial, Effect, MarkEditor, Overview, ReplicatedStorage, Rights};
use crate::domain::UserId;
use crate::domain::hash::hash_of;
use crate::domain::ids::{conversation, partner};
use crate::domain::timestamp::AHEAD_MS_MAX;
use crate::protocol::content::notice::{Notice, missed_in_english};
use crate::protocol::content::repeat::Repeat;
use crate::protocol::content::timer::Timer;
use crate::protocol::{Change, Draft, Entry, Message};

/// The session of these entries. Those of clients are hashes.
pub(super) const TIMER_SESSION: &str = "timer";

/// Whether a timer has sent `entry`.
pub(super) fn is_fired(entry: &Message) -> bool {
    entry.session.as_deref() == Some(TIMER_SESSION)
}

pub(super) fn is_reminder(entry: &Message) -> bool {
    is_fired(entry) && partner(&entry.room_id, &entry.sender_id) == Some(&entry.sender_id)
}

/// What the id of each message of `timer` begins with.
fn stem_of(user: &str, timer: &Timer) -> String {
    let hash = hash_of(&[format!("{user} {} {}", timer.id, timer.set_ms).as_bytes()]);
    format!("timer-{}", hex::encode(&hash[..8]))
}

/// Its id is the same at each site, and after a restore.
fn chat_of(user: &str, timer: &Timer) -> Message {
    let stem = stem_of(user, timer);
    let id = if timer.repeat.is_some() { format!("{stem}-{}", timer.at) } else { stem };
    let draft = Draft::words(&timer.text);
    let (room_id, draft) = match &*timer.room_id {
        "" => (conversation(user, user), draft.reminding(timer.notice.as_deref())),
        room_id => (room_id.into(), draft),
    };
    let post = draft
        .post()
        .with_link_preview(timer.link_preview.as_deref())
        .with_quote(timer.quote.as_ref());
    Message {
        session: Some(TIMER_SESSION.into()),
        ..Message::chat(user, post).with_id(id).in_room(room_id)
    }
}

impl Overview<'_> {
    /// The entries for the timers that are due at `now_ms`, except those that `waits` holds. Before the rules of version 0.9, such a
    /// timer also holds the later ones of its account.
    pub(crate) fn due_timers(
        self,
        now_ms: u64,
        waits: impl Fn(&UserId, &Timer) -> bool + Copy,
    ) -> impl Iterator<Item = Message> {
        let ReplicatedStorage { marks, sites, now, .. } = self.0;
        marks.due_accounts(now_ms).filter(|user| sites.fires_timers_of(user)).flat_map(
            move |user| {
                let due = marks.timers(user).iter().take_while(move |timer| {
                    timer.at <= now_ms && (now.has_rules(V0_9) || !waits(user, timer))
                });
                due.filter_map(move |timer| {
                    let plan = timer.is_spent().then(|| plan_of(user, timer, now_ms));
                    plan.or_else(|| (!waits(user, timer)).then(|| chat_of(user, timer)))
                })
            },
        )
    }
}

impl MarkEditor<'_> {
    /// Removes or spends the timer for which the leader has appended `entry`. Returns whether its message is to be sent.
    fn take_timer(&mut self, entry: &Message) -> bool {
        let Message { sender_id: user, message_id, room_id, content, .. } = entry;
        let is_sent = |timer: &Timer| {
            let chat = chat_of(user, timer);
            !timer.is_spent()
                && (&chat.message_id, &chat.room_id, chat.content.text())
                    == (message_id, room_id, content.text())
        };
        let timers = self.marks.timers(user);
        let candidates = if self.now.has_rules(V0_9) { timers.len() } else { 1 };
        let mut due = timers.iter().take(candidates).take_while(|timer| timer.at <= self.now.ms);
        let Some(position) = due.position(is_sent).filter(|_| self.sites.fires_timers_of(user))
        else {
            return false;
        };
        let mut rest = timers.to_vec();
        match rest[position].repeat {
            Some(_) => rest[position].planned_ms = 0,
            None => _ = rest.remove(position),
        }
        self.marks.set_timers(user, rest);
        // A restored site has got the message back from the others.
        let sent = self.messages.find(room_id, Key::Id { user, message_id });
        sent.unwrap_or_default().is_empty()
    }

    /// What a client's server checks before it forwards the CHAT `entry`.
    fn check_entering(
        &self,
        Message { sender_id: user, room_id, .. }: &Message,
    ) -> Result<(), Denial> {
        let rights = self.rights();
        match partner(room_id, user) {
            Some(other)
                if !self.people.has_account(other) || !rights.may_know_user(user, other) =>
            {
                Err(Denial::NoUser)
            }
            None if !self.marks.follows(user, room_id) && !rights.is_open_to(user, room_id) => {
                Err(Denial::NO_READER)
            }
            _ => Ok(()),
        }
    }

    /// Removes the repeating timer that has sent `entry`, if there is one. Returns its rule.
    fn end_repeat(&mut self, entry: &Message) -> Option<Box<Repeat>> {
        let user = &entry.sender_id;
        let position = self.marks.timers(user).iter().position(|timer| {
            timer.repeat.is_some() && entry.message_id.starts_with(&stem_of(user, timer))
        })?;
        let mut rest = self.marks.timers(user).to_vec();
        let ended = rest.remove(position);
        self.marks.set_timers(user, rest);
        ended.repeat
    }

    /// If a timer has sent `entry` and it was refused, the timer ends, and its owner is reminded of that now.
    pub(super) fn give_back(&mut self, entry: &Message, refusal: Option<Denial>) {
        let Message { sender_id: user, room_id, .. } = entry;
        let Some(refusal) = refusal.filter(|_| is_fired(entry)) else { return };
        let repeat = self.end_repeat(entry);
        if is_reminder(entry) || !self.people.has_account(user) {
            return;
        }
        let mut timer = self.due_reminder(entry, entry.post().text().into());
        timer.quote = entry.post().quote().and_then(Result::ok).cloned();
        let (room, refusal) = (self.rights().place_for(user, room_id), refusal.of(entry));
        timer.repeat = repeat;
        let ends_repeat = timer.give_back(&room, &refusal.to_string());
        timer.notice = self
            .now
            .has_rules(V0_9)
            .then(|| Notice::not_sent(room.into(), refusal, ends_repeat).into());
        self.marks.add_timer(user, timer);
    }

    /// Reminds the owner of the timer that has sent `entry` of the accounts that its mentions have missed.
    fn report_missed(&mut self, entry: &Message) {
        let Message { sender_id: user, room_id, .. } = entry;
        let mut missed = self.rights().reach(user, room_id, entry.post().text()).missed;
        // Which words are unknown depends on the tables of Unicode, which the replicated state must not.
        missed.retain(|missed| !missed.users.is_empty());
        if !missed.is_empty() {
            let room = self.rights().place_for(user, room_id);
            let mut timer = self.due_reminder(entry, missed_in_english(&room, &missed));
            timer.notice = self
                .now
                .has_rules(V0_9)
                .then(|| Notice::MissedMentions { room: room.into(), missed }.into());
            self.marks.add_timer(user, timer);
        }
    }

    /// A reminder with `text` about `entry`, which is due at once.
    fn due_reminder(&self, entry: &Message, text: String) -> Timer {
        // The log time may be ahead of the leader's clock.
        let at = self.now.ms.saturating_sub(AHEAD_MS_MAX);
        Timer { id: entry.message_id.clone(), at, text, ..Timer::default() }
    }
}

impl Rights<'_> {
    /// How a reminder for `user` names the room or conversation `room_id`.
    pub(super) fn place_for(self, user: &str, room_id: &str) -> String {
        // The title may have changed since the owner could read the room.
        let title = Some(self.rooms.about(room_id).title.as_str())
            .filter(|title| !title.is_empty() && self.is_reader(user, room_id));
        partner(room_id, user)
            .map_or_else(|| format!("#{}", title.unwrap_or(room_id)), |other| format!("@{other}"))
    }
}

impl ReplicatedStorage {
    /// Applies an entry that [is fired](is_fired).
    pub(super) fn fire(&mut self, entry: &Entry, before_ms: u64) -> Effect {
        if let Change::Timer(plan) = entry.change() {
            return self.marks.plan_timer(entry, plan, self.now);
        }
        if !self.edit_marks().take_timer(entry) {
            return Effect::Nothing;
        }
        let effect = self.edit_marks().check_entering(entry).map_or_else(Effect::Refused, |()| {
            let sessions = self.people.lend_session(TIMER_SESSION, &entry.sender_id);
            let effect = self.route(entry, before_ms);
            self.people.put_back(sessions);
            effect
        });
        self.edit_marks().give_back(entry, effect.refusal());
        if self.now.has_rules(V0_6) && effect.refusal().is_none() && !is_reminder(entry) {
            self.edit_marks().report_missed(entry);
        }
        effect
    }
}
