//! Applies an entry: makes sure that it counts once, and passes it on to the part that it changes.

use std::collections::BTreeSet;

use super::accounts::AccountEntry;
use super::effect::noted;
use super::firing::is_fired;
use super::messages::Conversion;
use super::messages::dropped::{Forgetting, RETENTION_ID, needs_of_forgetting};
use super::messages::parking::Parking;
use super::store::{MessageStore, Needs, Read};
use super::upgrade::RulesVersion::{V0_3, V0_4, V0_5, V0_8, V0_9, V0_10};
use super::{Denial, Effect, Noted, ReplicatedStorage, Rights};
use crate::domain::mentions::HERE;
use crate::domain::{Index, RoomId, UserId, timestamp};
use crate::protocol::content::raft::{Erase, Forget};
use crate::protocol::content::{AccountContent, ReadThread, Role, TopicChange};
use crate::protocol::{Change, Entry, Message, RecordType};

impl ReplicatedStorage {
    /// Makes sure that [applying](Self::apply_among) `entry` next does not wait for the disk.
    #[expect(clippy::match_same_arms, reason = "the arms are grouped by topic")]
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn prepare(&self, entry: &Entry) -> Read<()> {
        use Change as C;
        let (room_id, seq) = (Some(&*entry.room_id), entry.seq.unwrap_or_default());
        let needs = match entry.change() {
            C::Chat | C::Edit(_) | C::React(_) | C::Pin(_) | C::EraseReactions(_) => {
                self.messages.needs_of_revision(entry)
            }
            C::Delete(deletion) => self.messages.needs_of_deletion(&self.people, entry, deletion),
            C::ReadThread(read) if self.is_within_unread(&entry.sender_id, *read) => {
                Some(Needs::Entry(read.index))
            }
            C::Erase(Erase::Message(index)) => Some(Needs::Entry(*index)),
            C::Erase(Erase::Old(forget)) => Some(needs_of_forgetting(forget, seq)),
            C::Forget(Forgetting { forget, .. }) => {
                return self.messages.prepare(None, needs_of_forgetting(forget, seq));
            }
            C::Import(item) => return self.imports.prepare_import(&self.messages, item),
            C::Site(site) => return self.prepare_for_sites(site),
            C::Noop(_) => {
                return Parking::of(entry)
                    .map_or(Ok(()), |parking| self.messages.prepare_parking(parking));
            }
            // These read no old message.
            C::Erase(Erase::Finished(_)) | C::Register(..) | C::SessionProfile(_) => None,
            C::ClientLeave(_) | C::Rename(_) | C::JoinRoom(_) | C::LeaveRoom(_) => None,
            C::Create(_) | C::Room(_) | C::Invite(_) | C::Follow(_) | C::Topic(_) => None,
            C::Mode(_) | C::Kick(_) | C::Away(_) | C::Read(_) | C::ReadThread(_) => None,
            C::Mark(_) | C::Timer(_) | C::Delivered(_) | C::Account(_) => None,
            C::OutdatedAccount | C::Login(_) | C::Person(_) | C::Profile(_) | C::Team(_) => None,
            C::Push(_) | C::Mail(_) | C::Upload(_) | C::CancelUpload(_) | C::FileSynced(_) => None,
            C::Audit(_) | C::Enrol(_) | C::Certificate(_) | C::Settings(_) => None,
            C::Rules(_) | C::Nothing | C::Unreadable(_) => None,
        };
        needs.map_or(Ok(()), |needs| self.messages.prepare(room_id, needs))
    }

    /// Whether `read` ends among the unread replies of `user`, so that the root must tell how many are left.
    pub(crate) fn is_within_unread(&self, user: &str, read: ReadThread) -> bool {
        self.marks
            .thread_marker(user, read.index)
            .is_some_and(|marker| read.up_to < marker.last.index)
    }

    /// [Applies](Self::apply_among) the next entry outside a server, where nobody is online.
    pub fn apply_entry(&mut self, entry: &Entry) -> Effect {
        self.apply_among(&entry.clone(), |_| BTreeSet::new())
    }

    /// Applies the next entry, and waits for the disk if that changes an old message. An entry that was applied before changes nothing, and
    /// neither does one that meets a [fault](Self::fault). Servers and offline commands change the state through this function.
    ///
    /// `present` lists the users in a room, whom `@here` mentions. Presence also follows from the entries alone, but the server's core keeps it.
    pub(crate) fn apply_among(
        &mut self,
        entry: &Entry,
        present: impl Fn(&str) -> BTreeSet<UserId>,
    ) -> Effect {
        let Some(seq) = entry.seq.filter(|seq| *seq > self.now.index) else {
            return Effect::Nothing;
        };
        if self.messages.cache().patiently(|| self.prepare(entry)).is_err() {
            return Effect::Nothing;
        }
        if let Change::Unreadable(_) = entry.change() {
            self.unreadable_entries += 1;
            log::warn!(
                "entry {seq} is not a valid {}; its content is ignored",
                entry.record_type()
            );
        }
        self.now.index = seq;
        entry.term.as_ref().inspect(|term| self.terms.note(seq, term));
        let before_ms = self.now.ms;
        self.now.ms = timestamp::after(self.now.ms, entry.timestamp);
        self.follow_time(entry, before_ms);
        self.follow_trial(entry);
        self.people.advance(self.now);
        self.trail.advance(self.now);
        self.pushes.note_changed_logins(&self.people, before_ms..=self.now.ms);
        self.people.forget_touched();
        self.rooms.forget_touched();
        let starts_chain = matches!(entry.change(), Change::Noop(start) if start.starts_chain);
        self.chain.add(seq, entry, starts_chain);
        let applied = if self.now.has_rules(V0_5) && is_fired(entry) {
            self.fire(entry, before_ms)
        } else {
            self.route(entry, before_ms)
        };
        self.move_statuses_back(before_ms);
        self.files.expire(self.now.removal_ms());
        // Expire sessions only now: a session that is still known when it sends again is safe, however long it was
        // silent.
        for user in self.people.expire_sessions() {
            self.marks.forget_notes(&user);
        }
        self.mention_present(entry, applied, present);
        applied
    }

    /// Notifies the `present` users of the messages with `@here` that `entry` has stored.
    fn mention_present(
        &mut self,
        entry: &Entry,
        applied: Effect,
        present: impl Fn(&str) -> BTreeSet<UserId>,
    ) {
        let is_of_sites =
            entry.record_type() == RecordType::Site || matches!(applied, Effect::Deferred(_));
        let own = (applied == Effect::Stored && !is_of_sites).then_some(entry);
        let stored = own.into_iter().chain(self.sites.stored_entries().filter(|_| is_of_sites));
        let chats = stored.filter(|msg| msg.is_chat() && self.now.has_rules(V0_3));
        let says_here =
            |msg: &&Entry| self.people.mentioned_in(msg).iter().any(|name| name == HERE);
        for chat in chats.filter(says_here).cloned().collect::<Vec<_>>() {
            self.edit_marks().mention_here(&chat, present(&chat.room_id));
        }
    }

    /// Makes the change of `entry`, with all that follows from it.
    pub(super) fn carry_out(&mut self, entry: &Entry, before_ms: u64) -> Effect {
        self.trail.act_as(&self.people, &entry.sender_id);
        let before =
            entry.change().room_with_new_access(entry).filter(|_| self.now.has_rules(V0_10));
        let before = before.map(|room_id| (room_id, self.rooms.is_private(room_id)));
        let applied = self.dispatch(entry, self.now.index, before_ms).unwrap_or(Effect::Nothing);
        if let Some((room_id, was_private)) = before
            && was_private != self.rooms.is_private(room_id)
        {
            self.edit_messages().tell_readers(entry, room_id);
        }
        if matches!(entry.record_type(), RecordType::JoinRoom | RecordType::Chat)
            && applied.refusal().is_none()
        {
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

    /// Returns `None` for an entry that does not concern the chat, or lacks its session.
    #[expect(clippy::too_many_lines, reason = "one table, with a row for each change")]
    #[deny(clippy::wildcard_enum_match_arm)]
    fn dispatch(&mut self, entry: &Entry, seq: Index, before_ms: u64) -> Option<Effect> {
        use Change as C;
        let (id, user) = (entry.session.as_deref(), &*entry.sender_id);
        Some(match entry.change().clone() {
            C::Chat => self.say(entry, seq, id?),
            C::Delete(deletion) => id.map(|id| {
                self.once_for_key(entry, |state| {
                    state.edit_messages().delete(entry, &deletion, seq, id)
                })
            })?,
            C::Edit(edit) => {
                self.of_user(entry, |state, id| state.edit_messages().edit(entry, edit, seq, id))
            }
            C::React(react) => {
                self.of_user(entry, |state, id| state.edit_messages().react(entry, react, seq, id))
            }
            C::Pin(pin) => {
                self.of_account(entry, |state, id| state.edit_messages().pin(entry, pin, id))
            }
            C::Forget(Forgetting { forget, spared }) => self.drop_old(entry, None, forget, spared),
            C::Erase(Erase::Old(forget)) => {
                self.drop_old(entry, Some(&entry.room_id), forget, [].into())
            }
            C::Erase(Erase::Message(index)) => self
                .messages
                .delete(&entry.room_id, index, seq)
                .then_some(Effect::Deleted(index))?,
            C::Erase(Erase::Finished(removed)) => {
                self.edit_people().finish_erasure(removed);
                Effect::Nothing
            }
            C::EraseReactions(erase) => {
                self.edit_messages().erase_reactions(&entry.room_id, &erase, seq)
            }
            C::Import(item) => self.of_operator(entry, |state| state.import(entry, item, seq)),

            C::Register(registration, factor) => {
                self.edit_people().register(user, (registration, factor), seq, id?, before_ms)
            }
            C::JoinRoom(entrance) => self.edit_rooms().make_room(entry, &entrance, seq, id?),
            C::Rename(name) => self.edit_people().rename(entry, name, seq, id?),

            C::Create(_) => self.of_user(entry, |state, id| state.edit_rooms().create(entry, id)),
            C::Room(change) => {
                self.of_user(entry, |state, id| state.edit_rooms().change_room(entry, change, id))
            }
            C::Invite(invite) => {
                self.of_user(entry, |state, id| state.edit_rooms().invite(entry, invite, id))
            }
            C::Follow(follow) => {
                self.of_user(entry, |state, id| state.edit_rooms().follow(entry, follow, seq, id))
            }
            C::Topic(topic) => {
                let id = id?;
                let set = |state: &mut Self| {
                    state.note(entry, id, |state, id| state.set_topic(entry, &topic, id))
                };
                if self.now.has_rules(V0_8) { self.once_for_key(entry, set) } else { set(self) }
            }
            C::Mode(mode) => {
                self.note(entry, id?, |state, id| state.edit_rooms().set_mode(entry, mode, id))
            }
            C::Kick(kick) => {
                self.note(entry, id?, |state, id| state.edit_rooms().kick(entry, kick, id))
            }

            C::Away(away) => {
                self.note(entry, id?, |state, _| Ok(state.marks.set_away(user, away.text)))
            }
            C::Read(marker) => {
                self.note(entry, id?, |state, _| Ok(state.edit_marks().set_read(entry, marker)))
            }
            C::ReadThread(read) => self.of_user(entry, |state, _| {
                Ok(state.edit_marks().read_thread(user, &entry.room_id, read))
            }),
            C::Mark(mark) => {
                self.of_account(entry, |state, _| state.edit_marks().mark(entry, mark))
            }
            C::Timer(change) => self
                .of_account(entry, |state, _| state.marks.change_timer(entry, change, state.now)),
            C::Delivered(delivered) => {
                self.of_account(entry, |state, id| state.people.note_delivered(user, delivered, id))
            }

            C::Account(AccountEntry { change: AccountContent::DeleteRoom { room }, .. }) => {
                let admin = id.filter(|_| !user.is_empty());
                let right = admin.map_or(Ok(()), |id| self.people.must_be(Role::Admin, id));
                right.map_or_else(Effect::Refused, |()| self.delete_room(&room))
            }
            C::Account(order) => self.edit_people().manage(entry, order),
            C::Login(change) => {
                self.once(entry, |state, id| state.edit_people().change_login(entry, change, id))
            }
            C::Person(naming) => self.once(entry, |state, id| {
                noted(state.edit_people().set_display_name(entry, naming, id))
            }),
            C::Profile(change) => {
                self.of_account(entry, |state, _| state.edit_people().change_card(user, change))
            }
            C::Team(change) => self
                .of_account(entry, |state, id| state.edit_people().change_team(entry, change, id)),
            C::Push(change) => self.once(entry, |state, id| {
                noted(state.pushes.apply_push(&state.people, state.now, entry, change, id))
            }),
            C::Mail(change) => {
                self.once(entry, |state, id| noted(state.edit_people().change_mail(change, id)))
            }

            C::Upload(reservation) => self.of_user(entry, |state, _| {
                state.files.reserve(&state.people, state.now, entry, reservation, seq)
            }),
            C::CancelUpload(number) => self.of_user(entry, |state, _| {
                state.files.cancel_upload(&state.people, user, number.file)
            }),
            C::FileSynced(synced) => self
                .of_operator(entry, |state| noted(Ok(state.files.note_synced(state.now, synced)))),

            C::Audit(record) => self.of_operator(entry, |state| state.trail.note_record(record)),
            C::Enrol(change) => self.of_operator(entry, |state| {
                state.join_tokens.enrol(&mut state.trail, state.now, change)
            }),
            C::Certificate(change) => self.of_operator(entry, |state| {
                state.certificates.apply(&mut state.trail, state.now, change)
            }),
            C::Settings(change) => self.of_operator(entry, |state| {
                state.settings.change(&mut state.trail, state.now, change)
            }),
            C::Noop(start) => self.apply_noop(entry, start.converts_names),
            C::Rules(version) => self.once(entry, |state, id| state.upgrade(version, entry, id)),
            C::Unreadable(fallback) => self.apply_unreadable(entry, fallback)?,
            // The server keeps who is online, and the routing has applied the entries of sites.
            C::SessionProfile(_) | C::ClientLeave(_) | C::LeaveRoom(_) | C::Site(_) => return None,
            C::OutdatedAccount | C::Nothing => Effect::Nothing,
        })
    }

    /// Applies the ERASE that drops the old messages of `room_id`, or the FORGET for all rooms that are not `spared`, and have brought no retention.
    fn drop_old(
        &mut self,
        entry: &Message,
        room_id: Option<&str>,
        forget: Forget,
        mut spared: BTreeSet<RoomId>,
    ) -> Effect {
        let (seq, before) = (self.now.index, self.messages.count_messages());
        spared.retain(|_| self.now.has_rules(V0_9));
        spared.extend(self.settings.retentions.keys().filter(|_| room_id.is_none()).cloned());
        let effect = if spared.is_empty() {
            self.edit_messages().forget(room_id, forget, seq)
        } else {
            self.edit_messages().forget_where(|room_id| !spared.contains(room_id), forget, seq)
        };
        if entry.message_id == RETENTION_ID {
            let deleted = before.saturating_sub(self.messages.count_messages());
            self.trail.note_retention(room_id.unwrap_or_default(), deleted);
        }
        effect
    }

    /// Applies a NOOP, which may convert the history or the names, or park the tails of rooms.
    pub(super) fn apply_noop(&mut self, entry: &Message, converts_names: bool) -> Effect {
        if let Some(conversion) = Conversion::of(entry) {
            self.messages.convert(conversion);
            self.now.note_conversion();
        }
        if let Some(parking) = Parking::of(entry).filter(|_| self.now.has_rules(V0_9)) {
            self.messages.park(parking);
        }
        self.begin_term(entry, converts_names)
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
    pub(super) fn once_for_key(
        &mut self,
        entry: &Message,
        apply: impl FnOnce(&mut Self) -> Effect,
    ) -> Effect {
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
    pub(super) fn of_user(
        &mut self,
        entry: &Message,
        change: impl FnOnce(&mut Self, &str) -> Noted,
    ) -> Effect {
        self.once(entry, |it, id| noted(id.map_or(Err(Denial::NotAllowed), |id| change(it, id))))
    }

    /// Like [`of_user`](Self::of_user), for an entry that needs an account and the [upgrade](super::upgrade).
    pub(super) fn of_account(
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
    pub(super) fn of_operator(
        &mut self,
        entry: &Message,
        change: impl FnOnce(&mut Self) -> Effect,
    ) -> Effect {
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
    fn set_topic(&mut self, entry: &Message, topic: &TopicChange, id: &str) -> Noted {
        let is_news = self.edit_rooms().set_topic(entry, &topic.text, id)?;
        if is_news {
            self.edit_messages().tell_topic(entry, &topic.text);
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
