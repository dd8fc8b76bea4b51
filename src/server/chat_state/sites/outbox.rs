//! Entries that wait for their home.
//!
//! Each subject has a queue of its own, so a room that waits holds up no other. A queue is sent in order, and from its beginning on each new
//! link. The home [takes](super::intake) each entry once.
//!
//! An entry that a home may have is never given up: a timeout does not mean that it was not stored. Its id is remembered only when it leaves
//! the outbox, so a repeat waits with it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::directory::{Class, Subject};
use super::references::index_named_by;
use super::routing::{ELSEWHERE, Route, is_talk};
use super::views::{Router, Stamps};
use super::withdrawal::Withdrawal;
use super::{Notice, Stamp};
use crate::domain::Index;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::keyed_id::KeyedId;
use crate::domain::sentence::sentence;
pub(crate) use crate::protocol::sites::changes::RemoteRequest;
use crate::protocol::stamped_chat::for_readers;
use crate::protocol::{Cause, Change, Entry, Message, RecordType};
use crate::server::chat_state::files::HELD;
use crate::server::chat_state::firing::is_fired;
use crate::server::chat_state::rooms::membership::MemberChange;
use crate::server::chat_state::store::{Key, MessageStore, Read};
use crate::server::chat_state::upgrade::NEWEST;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Denial, Effect, ReplicatedStorage};
use crate::server::planted::ChatFault;

/// The most entries that wait for one subject.
const QUEUED_MAX: usize = 2000;
/// The most bytes of all entries that wait.
const BYTES_MAX: usize = 64 << 20;
/// A grant that has waited longer than this must not undo a newer change of rights, in milliseconds.
const TIMELY_MS: u64 = 10_000;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Outbox {
    /// By number: the entry, and the version of the rights that it has seen. No queue is empty.
    pub(crate) queues: BTreeMap<Subject, BTreeMap<Stamp, (Entry, Stamp)>>,
    bytes: usize,
    /// The numbers of the [firm](super::withdrawal) entries.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) firm: BTreeMap<Stamp, Subject>,
}

impl Outbox {
    pub(crate) fn get(&self, subject: &Subject, number: Stamp) -> Option<&Entry> {
        self.queues.get(subject)?.get(&number).map(|(entry, _)| entry)
    }

    pub(super) fn find(&self, subject: &Subject, is_it: impl Fn(&Entry) -> bool) -> Option<Stamp> {
        self.queues
            .get(subject)?
            .iter()
            .find(|(_, (entry, _))| is_it(entry))
            .map(|(number, _)| *number)
    }

    /// The number of the CHAT that has become `msg` at its home.
    pub(super) fn find_chat(&self, subject: &Subject, msg: &Message) -> Option<Stamp> {
        self.find(subject, |entry| entry.is_chat() && entry.duplicate_key() == msg.duplicate_key())
    }

    pub(super) fn remove(&mut self, subject: &Subject, number: Stamp) -> Option<Entry> {
        let queue = self.queues.get_mut(subject)?;
        let (entry, _) = queue.remove(&number)?;
        if queue.is_empty() {
            self.queues.remove(subject);
        }
        self.bytes = self.bytes.saturating_sub(size_of_waiting(&entry));
        Some(entry)
    }
}

fn size_of_waiting(entry: &Message) -> usize {
    1024 + entry.content.as_hashed().1.len()
}

/// The session of the user who has sent `entry`. An operator has none, and a login has none yet.
pub(super) fn session_of(entry: &Message) -> Option<&str> {
    entry
        .session
        .as_deref()
        .filter(|_| !entry.sender_id.is_empty() && entry.record_type() != RecordType::ClientJoin)
}

/// Whether its session remembers the id of `entry`, as it does without sites.
fn is_remembered(entry: &Message) -> bool {
    entry.is_chat() || !entry.content.is_of_0_2()
}

/// The record with the rights that an entry about `subject` may change.
pub(super) fn rights_of(subject: &Subject) -> Subject {
    if subject.class == Class::Room { Class::Rules.of(&subject.name) } else { subject.clone() }
}

impl Stamps<'_> {
    /// The entry `number` in the outbox, as its home is sent it at the time `now_ms`.
    pub(crate) fn request_of(
        self,
        subject: &Subject,
        number: Stamp,
        now_ms: u64,
    ) -> Read<RemoteRequest> {
        let (entry, seen) = &self.sites.outbox.queues[subject][&number];
        let is_late = entry.timestamp < Some(now_ms.saturating_sub(TIMELY_MS))
            && matches!(
                entry.record_type(),
                RecordType::Topic
                    | RecordType::Mode
                    | RecordType::Kick
                    | RecordType::Invite
                    | RecordType::Room
                    | RecordType::Account
            );
        let (sent, mut extras) =
            (for_readers(entry, NEWEST.since()).into_owned(), entry.post().extras(NEWEST.since()));
        if let Change::Edit(edit) = entry.change() {
            extras.panel.clone_from(&edit.panel);
        }
        Ok(RemoteRequest {
            from: self.sites.directory.own.clone(),
            subject: subject.clone(),
            number,
            oldest: self.sites.outbox.find(subject, |_| true).unwrap_or(number),
            seen: is_late.then_some(*seen),
            epoch: self.sites.has_rules(V0_5).then(|| self.sites.epochs.of(number)),
            about: self
                .identity_at(&entry.room_id, index_named_by(entry, entry.change()))?
                .filter(|_| self.sites.has_rules(V0_5)),
            is_firm: self.sites.outbox.firm.contains_key(&number),
            target: self.stamp_named_by(entry, entry.change())?,
            files: self.files.uploads_of(self.people, entry),
            entry: Message { seq: None, term: None, position: None, ..sent },
            extras,
        })
    }

    /// The uploads of the CHAT in the outbox that has become `msg` at its home.
    pub(crate) fn originals_of(self, msg: &Message) -> Vec<Index> {
        let (outbox, subject) = (&self.sites.outbox, Class::Room.of(&msg.room_id));
        let entry = outbox.find_chat(&subject, msg).and_then(|number| outbox.get(&subject, number));
        let uploads = entry.into_iter().flat_map(|entry| self.files.uploads_of(self.people, entry));
        uploads.map(|upload| upload.shared.file).collect()
    }

    /// The index of a recent message with this id, which the session of `entry` has sent to its room.
    pub(super) fn last_with_id(self, entry: &Message, message_id: &str) -> Option<u64> {
        let found =
            self.messages.find(&entry.room_id, Key::Id { user: &entry.sender_id, message_id });
        found.ok()?.iter().rfind(|it| it.session == entry.session)?.seq
    }
}

impl Router<'_> {
    /// What this site does with an `entry` in the outbox: make it, or refuse it. `None` if that is up to another site.
    pub(crate) fn verdict(self, subject: &Subject, entry: &Entry) -> Option<Result<(), Denial>> {
        match (self.0.sites.directory.home(subject), self.route_of(entry)) {
            (None, _) if self.0.sites.grants_itself(subject, entry) => Some(Ok(())),
            (None, _) => self.0.sites.why_no_writes(subject, false).map(Err),
            (_, Route::Refused(denial)) => Some(Err(denial)),
            _ if self.0.sites.directory.is_own(subject) => {
                self.0.sites.publishes(subject).then_some(Ok(()))
            }
            (_, Route::OnlyHere(_)) => Some(Err(ELSEWHERE)),
            // It was to make an account, which has arrived from another site since.
            _ => (entry.record_type() == RecordType::ClientJoin).then_some(Err(ELSEWHERE)),
        }
    }
}

impl ReplicatedStorage {
    /// Puts `entry` into the outbox.
    pub(super) fn defer(&mut self, subject: Subject, entry: &Entry) -> Effect {
        let key = KeyedId::parse(&entry.message_id);
        let is_same = |it: &Entry| match key {
            Some(_) => it.sender_id == entry.sender_id && KeyedId::parse(&it.message_id) == key,
            None => {
                it.duplicate_key() == entry.duplicate_key()
                    && (is_remembered(it) || it.content == entry.content)
            }
        };
        if let Some(number) = self.sites.outbox.find(&subject, is_same) {
            return Effect::Deferred(number);
        }
        let known = session_of(entry).and_then(|id| {
            if is_remembered(entry) {
                self.people.unless_new(entry, id)
            } else {
                self.people.fault_of_sender(id, entry).map(Effect::Refused)
            }
        });
        let known = known.or_else(|| self.people.unless_new_key(entry));
        let has_rules_0_5 = self.sites.has_rules(V0_5);
        let withdrawal = Withdrawal::of(entry)
            .filter(|it| has_rules_0_5 && it.lowers(&self.people, &subject.name));
        let may_wait = has_rules_0_5 && is_talk(entry) || withdrawal.is_some();
        if let Some(effect) =
            known.or_else(|| self.sites.why_no_writes(&subject, may_wait).map(Effect::Refused))
        {
            return effect;
        }
        let number = self.sites.epochs.stamp(self.now.index);
        let seen = if withdrawal.is_some() {
            NUMBER_MAX
        } else {
            self.stamps().version(&rights_of(&subject))
        };
        let is_firm =
            withdrawal.is_some_and(|it| it.is_allowed(self.rights(), entry, &subject.name));
        let (waiting, outbox) = (self.now.restamp(entry), &mut self.sites.outbox);
        let is_full = outbox.bytes >= BYTES_MAX
            || outbox.queues.get(&subject).is_some_and(|it| it.len() >= QUEUED_MAX);
        // Messages leave no withdrawal without room.
        if if is_firm { outbox.firm.len() >= QUEUED_MAX } else { is_full } {
            return Effect::Refused(Denial::SiteBecause((
                Cause::SiteUnavailable,
                sentence!("too much waits for another site; try again later"),
            )));
        }
        outbox.bytes += size_of_waiting(entry);
        outbox.queues.entry(subject.clone()).or_default().insert(number, (waiting, seen));
        if is_firm {
            outbox.firm.insert(number, subject);
            self.edit_people().enforce_waiting();
            (entry.record_type() == RecordType::Kick)
                .then(|| self.sites.notify(Notice::Like(entry.clone(), Effect::Noted)));
            self.sites.tell_of_accounts();
        } else if has_rules_0_5 {
            self.files.keep_uploads(&self.people, entry, HELD);
        }
        if ChatFault::EarlyAck.is_planted() {
            session_of(entry).into_iter().for_each(|id| self.people.remember(entry, id));
        }
        Effect::Deferred(number)
    }

    /// Decides the first entry in the queue of `subject` here.
    pub(crate) fn release(&mut self, subject: &Subject, number: Stamp) {
        let outbox = &self.sites.outbox;
        let first =
            outbox.get(subject, number).filter(|_| outbox.find(subject, |_| true) == Some(number));
        let Some(verdict) = first.and_then(|it| Router(self).verdict(subject, it)) else { return };
        if let Some(outcome) = self.sites.intake.outcome(&self.sites.directory.own, subject, number)
        {
            // The former home has taken it.
            return self.finish(subject, number, outcome.err());
        }
        if verdict.is_ok() && self.sites.directory.home(subject).is_none() {
            self.move_home(subject, self.sites.directory.own.clone());
        }
        let Some(entry) = self.sites.outbox.remove(subject, number) else { return };
        let is_firm = self.end_waiting(subject, number, &entry);
        let (written_ms, entry) = (entry.timestamp, self.now.restamp(&entry));
        let effect = match verdict {
            Err(denial) => Effect::Refused(denial),
            // Its session may have ended while it has waited.
            Ok(()) if self.sites.has_rules(V0_5) || is_fired(&entry) => {
                self.decide_for_sender(subject, &entry, written_ms, is_firm)
            }
            Ok(()) => self.decide(subject, &entry, self.now.ms),
        };
        if let Some(id) = session_of(&entry)
            && self.sites.has_rules(V0_5)
            && is_remembered(&entry)
            && effect.refusal().is_none()
        {
            self.people.remember(&entry, id);
        }
        self.edit_marks().give_back(&entry, effect.refusal());
        self.sites.notify(Notice::Like(entry.clone(), effect));
        self.sites.notify(Notice::Finished(number, entry, effect));
    }

    /// The home has made or refused the entry `number`, and this site has the result.
    pub(crate) fn finish(&mut self, subject: &Subject, number: Stamp, refusal: Option<Denial>) {
        let Some(entry) = self.sites.outbox.remove(subject, number) else { return };
        self.end_waiting(subject, number, &entry);
        if entry.record_type() == RecordType::Edit {
            // A card's picture comes back from the home as a copy.
            self.files.drop_uploads_in(&self.people, &entry);
        }
        if let Some(id) = session_of(&entry).filter(|_| refusal.is_none()) {
            if is_remembered(&entry) {
                self.people.remember(&entry, id);
            }
            self.people.remember_key(&entry, self.now.index);
            // The sender's list of rooms is kept here.
            let leaves = matches!(entry.change(), Change::Room(room) if room.leave);
            let is_new = matches!(entry.change(), Change::Room(room) if room.is_new);
            if leaves || entry.record_type() == RecordType::Follow {
                self.edit_rooms().change_unrecorded(
                    &entry.sender_id,
                    &subject.name,
                    MemberChange::Unfollow,
                );
            } else if is_new || entry.record_type() == RecordType::Create {
                self.edit_rooms().enter(&entry.sender_id, &subject.name);
            }
        }
        // Sites do not send the cause. This one has the same rules, and mostly finds it.
        let cause = session_of(&entry)
            .filter(|_| refusal == Some(Denial::NotAllowed) && subject.class == Class::Room)
            .and_then(|id| {
                if matches!(
                    entry.record_type(),
                    RecordType::Mode | RecordType::Kick | RecordType::Invite | RecordType::Room
                ) {
                    self.rights().check_managing(id, &subject.name).err()
                } else {
                    self.rights().check_writing(id, &entry.sender_id, &subject.name).err()
                }
            });
        let (entry, refusal) = (self.now.restamp(&entry), cause.or(refusal));
        self.edit_marks().give_back(&entry, refusal);
        self.sites.notify(Notice::Finished(
            number,
            entry,
            refusal.map_or(Effect::Noted, Effect::Refused),
        ));
    }
}
