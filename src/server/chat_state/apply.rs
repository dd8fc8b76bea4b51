//! Applies an entry: makes sure that it counts once, and passes it on to the part that it changes.

use std::collections::BTreeSet;

use super::effect::noted;
use super::firing::is_fired;
use super::messages::Conversion;
use super::messages::dropped::needs_of_dropping;
use super::store::{MessageStore, Read};
use super::upgrade::RulesVersion::{V0_3, V0_4, V0_5, V0_6, V0_7};
use super::{Denial, Effect, Noted, ReplicatedStorage, Rights};
use crate::domain::mentions::HERE;
use crate::domain::raft_content::Erase;
use crate::domain::{Entry, Index, Kind, Message, timestamp};

impl ReplicatedStorage {
    /// Makes sure that [applying](Self::apply_entry) `entry` next does not wait for the disk.
    pub(crate) fn prepare(&self, entry: &Entry) -> Read<()> {
        let seq = entry.seq.unwrap_or_default();
        let needs = self
            .messages
            .needs_of_deletion(&self.people, entry)
            .or_else(|| needs_of_dropping(entry, seq));
        let needs = needs.or_else(|| self.messages.needs_of_revision(entry));
        needs.map_or_else(
            || {
                self.imports
                    .prepare_import(&self.messages, entry)
                    .and_then(|()| self.prepare_for_sites(entry))
            },
            |(only, needs)| self.messages.prepare(only, needs),
        )
    }

    /// Applies the next entry, and waits for the disk if that changes an old message. An entry that was applied before changes nothing, and
    /// neither does one that meets a [fault](Self::fault).
    pub(crate) fn apply_entry(&mut self, entry: &Entry) -> Effect {
        let Some(seq) = entry.seq.filter(|seq| *seq > self.now.index) else {
            return Effect::Nothing;
        };
        if self.messages.cache().patiently(|| self.prepare(entry)).is_err() {
            return Effect::Nothing;
        }
        self.now.index = seq;
        let before_ms = self.now.ms;
        self.now.ms = timestamp::after(self.now.ms, entry.timestamp);
        self.people.advance(self.now);
        self.trail.advance(self.now);
        self.rooms.take_changed();
        self.chain.add(seq, entry);
        let applied = if self.now.has_rules(V0_5) && is_fired(entry) {
            self.fire(entry, before_ms)
        } else {
            self.route(entry, before_ms)
        };
        self.files.expire(self.now.ms);
        // Expire sessions only now: a session that is still known when it sends again is safe, however long it was
        // silent.
        for user in self.people.expire_sessions() {
            self.marks.forget_notes(&user);
        }
        applied
    }

    /// [Applies](Self::apply_entry) the next entry on a running server. `present` lists the users in a room, whom `@here` mentions.
    /// Presence also follows from the entries alone, but the server's core keeps it.
    pub(crate) fn apply_among(
        &mut self,
        entry: &Entry,
        present: impl Fn(&str) -> BTreeSet<String>,
    ) -> Effect {
        let applied = self.apply_entry(entry);
        let is_of_sites = entry.kind() == Kind::Site || matches!(applied, Effect::Deferred(_));
        let own = (applied == Effect::Stored && !is_of_sites).then_some(entry);
        let stored = own.into_iter().chain(self.sites.stored_entries().filter(|_| is_of_sites));
        let chats = stored.filter(|msg| msg.kind() == Kind::Chat && self.now.has_rules(V0_3));
        let says_here =
            |msg: &&Entry| self.people.mentioned_in(msg).iter().any(|name| name == HERE);
        for chat in chats.filter(says_here).cloned().collect::<Vec<_>>() {
            self.edit_marks().mention_here(&chat, present(&chat.room_id));
        }
        applied
    }

    /// Makes the change of `entry`, with all that follows from it.
    pub(super) fn carry_out(&mut self, entry: &Entry, before_ms: u64) -> Effect {
        self.trail.act_as(&self.people, &entry.sender_id);
        let applied = self.dispatch(entry, self.now.index, before_ms).unwrap_or(Effect::Nothing);
        if matches!(entry.kind(), Kind::JoinRoom | Kind::Chat) && applied.refusal().is_none() {
            let visit =
                self.trail.visit(self.rights(), &entry.sender_id, &entry.room_id, self.now.ms);
            self.trail.note(visit);
        }
        match applied {
            Effect::Deleted(index) => self.edit_messages().forget_deleted(&entry.room_id, index),
            Effect::Managed => self.pushes.end_subscriptions(&self.people),
            _ => {}
        }
        applied
    }

    /// Returns `None` for an entry that does not concern the chat, or lacks its session. The `match` has no default, so a new type does
    /// not compile until it stands here.
    #[expect(clippy::match_same_arms, reason = "the arms are grouped by topic")]
    #[expect(clippy::too_many_lines, reason = "one table, with a row for each type")]
    pub(crate) fn dispatch(&mut self, entry: &Entry, seq: Index, before_ms: u64) -> Option<Effect> {
        use Kind as T;
        let id = entry.session.as_deref();
        Some(match entry.kind() {
            T::Noop => {
                if let Some(conversion) = Conversion::of(entry) {
                    self.messages.convert(conversion);
                    self.now.note_conversion();
                }
                self.begin_term(entry)
            }
            T::Erase if let Ok(Erase::Finished(removed)) = entry.content.parse() => {
                self.edit_people().finish_erasure(removed);
                Effect::Nothing
            }
            T::Forget if !self.settings.retentions.is_empty() => {
                let spared = self.settings.retentions.clone();
                self.edit_messages().drop_all_but(&spared, entry, seq)
            }
            T::Forget | T::Erase => self.edit_messages().drop_messages(entry, seq),
            T::Account => self.edit_people().manage(entry),
            T::Login => self.once(entry, |it, id| it.edit_people().change_login(entry, id)),
            T::Chat => self.say(entry, seq, id?),
            T::Delete => id.map(|id| {
                self.once_for_key(entry, |it| it.edit_messages().delete(entry, seq, id))
            })?,
            T::ClientJoin => self.edit_people().register(entry, seq, id?, before_ms),
            T::JoinRoom => self.edit_rooms().make_room(entry, seq, id?),
            T::Rename => self.edit_people().rename(entry, seq, id?),
            T::Topic => self.note(entry, id?, |it, id| it.set_topic(entry, id)),
            T::Mode => self.note(entry, id?, |it, id| it.edit_rooms().set_mode(entry, id)),
            T::Kick => self.note(entry, id?, |it, id| it.edit_rooms().kick(entry, id)),
            T::Away => self.note(entry, id?, |it, _| Ok(it.marks.set_away(entry))),
            T::Read => self.note(entry, id?, |it, _| Ok(it.edit_marks().set_read(entry))),
            T::Edit => self.of_user(entry, |it, id| it.edit_messages().edit(entry, seq, id)),
            T::React => self.of_user(entry, |it, id| it.edit_messages().react(entry, seq, id)),
            T::ReadThread => self.of_user(entry, |it, _| Ok(it.marks.read_thread(entry))),
            T::Follow => self.of_user(entry, |it, id| it.edit_rooms().follow(entry, seq, id)),
            T::Create => self.of_user(entry, |it, id| it.edit_rooms().create(entry, id)),
            T::Invite => self.of_user(entry, |it, id| it.edit_rooms().invite(entry, id)),
            T::Room => self.of_user(entry, |it, id| it.edit_rooms().change_room(entry, id)),
            T::Pin => self.of_account(entry, |it, id| it.edit_messages().pin(entry, id)),
            T::Mark => self.of_account(entry, |it, _| it.edit_marks().mark(entry)),
            T::Delivered => self.of_account(entry, |it, id| it.people.note_delivered(entry, id)),
            T::Timer => self.of_account(entry, |it, _| it.marks.change_timer(entry, it.now.ms)),
            T::Profile => self.of_account(entry, |it, _| it.edit_people().change_card(entry)),
            T::Team => self.of_account(entry, |it, id| it.edit_people().change_team(entry, id)),
            T::Upload => {
                self.of_user(entry, |it, _| it.files.reserve(&it.people, it.now, entry, seq))
            }
            T::CancelUpload => {
                self.of_user(entry, |it, _| it.files.cancel_upload(&it.people, entry))
            }
            T::FileSynced => {
                self.of_operator(entry, |it| noted(Ok(it.files.note_synced(it.now, entry))))
            }
            T::Audit => self.of_operator(entry, |it| it.trail.note_record(entry)),
            kind @ (T::Enrol | T::Certificate | T::Settings) => {
                self.of_operator(entry, |it| match kind {
                    T::Enrol => it.join_tokens.enrol(&mut it.trail, it.now, entry),
                    T::Certificate => it.certificates.apply(&mut it.trail, it.now, entry),
                    _ => it.settings.change(&mut it.trail, it.now, entry),
                })
            }
            T::Import => self.of_operator(entry, |it| it.import(entry, seq)),
            T::Person => {
                self.once(entry, |it, id| noted(it.edit_people().set_display_name(entry, id)))
            }
            T::Push => self
                .once(entry, |it, id| noted(it.pushes.apply_push(&it.people, it.now, entry, id))),
            T::Mail => self.once(entry, |it, id| noted(it.edit_people().change_mail(entry, id))),
            T::Upgrade => self.once(entry, |state, _| state.upgrade(V0_4)),
            T::Migrate => self.once(entry, |state, _| state.upgrade(V0_5)),
            T::Rules0_6 => self.once(entry, |state, _| state.upgrade(V0_6)),
            T::Rules0_7 => self.once(entry, |state, _| state.upgrade(V0_7)),
            // Entries about who is online, the members of the cluster, and other sites.
            T::ClientLeave | T::LeaveRoom | T::Members | T::Site => return None,
            // Requests and notices that are never appended.
            T::Heartbeat | T::Status | T::Discovery | T::Member | T::Marked => return None,
            T::Quotation => return None,
            T::Users | T::History | T::Search | T::Stats | T::Thread | T::Rooms => return None,
            T::Home | T::Inbox | T::People | T::Download | T::Typing | T::Update => return None,
            T::Directory | T::Roster | T::Presence | T::Resume | T::Resolve => return None,
            T::Events | T::Command => return None,
            // Links, elections and replication.
            T::Hello | T::Ack | T::Error | T::Join | T::Sync | T::MetadataUpdate => return None,
            T::Election | T::ElectionOk | T::Coordinator | T::RequestVote => return None,
            T::AppendEntries | T::InstallSnapshot | T::TimeoutNow | T::ReadIndex => return None,
        })
    }

    /// Applies `entry` with `change`, unless it is a repeat. `change` gets the sender's session; an operator has none.
    pub(crate) fn once(
        &mut self,
        entry: &Message,
        change: impl FnOnce(&mut Self, Option<&str>) -> Effect,
    ) -> Effect {
        let id = entry.session.as_deref().filter(|_| !entry.sender_id.is_empty());
        self.once_for_key(entry, |it| {
            if let Some(applied) = id.and_then(|id| it.people.unless_new(entry, id)) {
                return applied;
            }
            if !it.now.has_rules(V0_3) {
                return Effect::Refused(Denial::NotAllowed);
            }
            let applied = change(it, id);
            if let Some(id) = id.filter(|_| applied.refusal().is_none()) {
                it.people.remember(entry, id);
            }
            applied
        })
    }

    /// Lets `apply` make the change `entry`, unless its key is used. A change without an effect uses its key, too: its repeat
    /// could have one.
    fn once_for_key(&mut self, entry: &Message, apply: impl FnOnce(&mut Self) -> Effect) -> Effect {
        if !self.now.has_rules(V0_4) {
            return apply(self);
        }
        self.people.unless_new_key(entry).unwrap_or_else(|| {
            let applied = apply(self);
            if applied.refusal().is_none() {
                self.people.remember_key(entry, self.now.index);
            }
            applied
        })
    }

    /// Like [`once`](Self::once), for an entry that only a user may send.
    fn of_user(
        &mut self,
        entry: &Message,
        change: impl FnOnce(&mut Self, &str) -> Noted,
    ) -> Effect {
        self.once(entry, |it, id| noted(id.map_or(Err(Denial::NotAllowed), |id| change(it, id))))
    }

    /// Like [`of_user`](Self::of_user), for an entry that needs an account and the [upgrade](super::upgrade).
    fn of_account(
        &mut self,
        entry: &Message,
        change: impl FnOnce(&mut Self, &str) -> Noted,
    ) -> Effect {
        self.of_user(entry, |it, id| {
            let is_allowed = it.now.has_rules(V0_4) && it.people.account_of(id).1.is_some();
            if is_allowed { change(it, id) } else { Err(Denial::NotAllowed) }
        })
    }

    /// Like [`once`](Self::once), for an entry that only an operator or a server may send.
    fn of_operator(&mut self, entry: &Message, change: impl FnOnce(&mut Self) -> Effect) -> Effect {
        self.once(entry, |it, id| {
            id.map_or_else(|| change(it), |_| Effect::Refused(Denial::NotAllowed))
        })
    }

    /// Applies a note of the session `id`, if it may act under its name. `change` returns whether it has changed something.
    pub(crate) fn note(
        &mut self,
        entry: &Message,
        id: &str,
        change: impl FnOnce(&mut Self, &str) -> Noted,
    ) -> Effect {
        noted(self.people.fault_of_sender(id, entry).map_or_else(|| change(self, id), Err))
    }

    /// Applies a TOPIC, of which the room's history tells.
    fn set_topic(&mut self, entry: &Entry, id: &str) -> Noted {
        let is_news = self.edit_rooms().set_topic(entry, id)?;
        if is_news {
            self.edit_messages().tell_topic(entry);
        }
        Ok(is_news)
    }

    /// Applies the CHAT at `seq` of the session `id`, unless it is a repeat.
    fn say(&mut self, entry: &Entry, seq: Index, id: &str) -> Effect {
        let people = &self.people;
        if let Some(known) = people.unless_new(entry, id).or_else(|| people.unless_new_key(entry)) {
            return known;
        }
        if Rights::is_of_others(&entry.room_id, &entry.sender_id) && !self.old_names.are_in_use() {
            return Effect::Refused(Denial::OF_OTHERS);
        }
        let effect = self.edit_messages().say(entry, seq, id);
        if effect == Effect::Stored {
            self.people.remember(entry, id);
            if self.now.has_rules(V0_3) {
                self.people.remember_key(entry, seq);
            }
        }
        effect
    }
}
