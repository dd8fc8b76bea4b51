//! The replicated state machine: messages and rooms, sessions with the ids of their messages, and accounts.
//!
//! ```text
//!   entries in order ─▶ apply ─┬─ CHAT ────────▶ MessageStore: rooms, their messages by index and by id
//!                              ├─ DELETE ──────▶ the message becomes a tombstone without text
//!                              ├─ FORGET ──────▶ the messages up to an index are dropped
//!                              ├─ ERASE ───────▶ like FORGET for one room, or like DELETE for a removed account
//!                              ├─ CLIENT_JOIN ─▶ Sessions: the last 1,024 ids of each, for a day of log time
//!                              ├─ ACCOUNT ─────▶ Accounts: roles, passwords and tokens
//!                              ├─ EDIT, REACT, FOLLOW … ─▶ details of messages, rooms and inboxes of accounts
//!                              └─ TOPIC, MODE, KICK, AWAY, READ ─▶ [`rooms`]: topics, moderators, absence, read markers
//! ```
//!
//! The state depends on the entries alone: not on a clock, randomness, or the server. So servers that applied the same
//! entries have the same state, which [`ReplicatedStorage::head`] verifies. A
//! [snapshot](ReplicatedStorage::to_snapshot) contains the whole state and replaces the entries up to
//! [`applied`](ReplicatedStorage::applied).
//!
//! Messages are reached through one interface, [`store`]. Entries are applied one at a time, each as a whole.
//!
//! **Exactly once.** A client repeats a message that was not acknowledged, so the log may contain it twice. The second
//! entry changes nothing. Message ids expire by *log time*, the timestamps that leaders gave, never by a local clock:
//! otherwise servers would forget them at different entries. A message whose id may have been forgotten is refused, see
//! [`sessions`].
//!
//! Source: Ongaro (2014), section 6.3.

use std::collections::BTreeMap;
use std::mem::replace;
use std::ops::Bound;

use crate::domain::content::{Registration, Statistics};
use crate::domain::{Entry, Index, Kind, Message, timestamp};
use crate::server::planted;

mod access;
mod account_rooms;
pub mod accounts;
#[cfg(feature = "import")]
pub(crate) mod archive;
mod audit;
mod chain;
mod deletion;
mod details;
mod dropped;
mod effect;
mod export;
pub(crate) mod files;
pub(crate) mod former;
pub(crate) mod imports;
mod inbox;
mod invitations;
mod keys;
mod lasting;
mod marks;
mod members;
pub mod messages;
mod names;
mod organisation;
pub(crate) mod oversight;
pub(crate) mod people;
pub(crate) mod pins;
mod posting;
pub(crate) mod push;
mod questions;
mod removals;
pub(crate) mod revisions;
pub mod rooms;
mod rules;
pub mod sessions;
#[cfg_attr(feature = "sites", path = "../sites/state/mod.rs")]
#[cfg_attr(not(feature = "sites"), path = "../sites/no_state.rs")]
pub(crate) mod sites;
mod snapshot;
pub(crate) mod store;
pub(crate) mod upgrade;

pub use crate::compat::effect::{Applied, Refusal};
pub use access::Access;
use access::AccessLists;
use account_rooms::AllAccountRooms;
pub use accounts::{Account, Login};
use chain::Chain;
pub use dropped::{Erasure, dropped_by};
pub(crate) use effect::{Denial, Effect, not_allowed};
pub(crate) use invitations::members_of;
#[doc(hidden)]
pub use messages::Room;
pub use messages::{MessageStorage, RoomEntry};
pub(super) use names::KEEPS_APART;
use names::OldNames;
use rooms::{ALL_ROOMS, Noted, Notes, noted};
pub use sessions::{SESSION_IDS_MAX, SESSION_KEPT_MS, Session, Sessions};
pub use snapshot::{FrozenStorage, Online, SnapshotError};
use store::{Count, Key, MessageStore, Needs, Read, Rooms};

/// The messages, sessions and accounts after the applied entries.
#[derive(Clone, Debug, Default)]
pub struct ReplicatedStorage {
    messages: MessageStorage,
    sessions: Sessions,
    /// By user name.
    accounts: BTreeMap<String, Account>,
    access: AccessLists,
    notes: Notes,
    account_rooms: AllAccountRooms,
    files: files::Files,
    pushes: push::Pushes,
    team: organisation::Team,
    imports: imports::Imports,
    oversight: oversight::Oversight,
    pub(super) sites: sites::Sites,
    applied: Index,
    /// The log time: the [timestamp] of the last entry that was applied, in milliseconds since 1970.
    log_time_ms: u64,
    /// The time of the last message that was dropped, in milliseconds since 1970.
    forgotten_ms: u64,
    removed: former::RemovedAccounts,
    is_upgraded: bool,
    chain: Chain,
    old_names: OldNames,
    /// The online sessions in the snapshot from which this state was loaded. The server takes them.
    pub(super) online: BTreeMap<String, Online>,
}

/// The memory of a session with its copies in snapshots, in bytes.
const SESSION_BYTES: u64 = 1536;

impl ReplicatedStorage {
    /// The most memory that the messages and sessions need, in bytes.
    pub fn memory_bytes(&self) -> u64 {
        self.history().count(Count::MemoryBytes) + self.sessions.len() as u64 * SESSION_BYTES
    }

    /// The state before the first entry.
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes sure that [applying](Self::apply_entry) `entry` next does not wait for the disk.
    pub(crate) fn prepare(&self, entry: &Entry) -> Read<()> {
        let seq = entry.seq.unwrap_or_default();
        let needs = self.needs_of_deletion(entry).or_else(|| dropped::needs(entry, seq));
        let needs = needs.or_else(|| self.needs_of_revision(entry));
        needs.map_or_else(
            || self.prepare_import(entry).and_then(|()| self.prepare_for_sites(entry)),
            |(only, needs)| self.messages.prepare(only, needs),
        )
    }

    /// Why the messages that this state has returned may be incomplete, or an entry was not applied: a block in the store could not be read.
    pub fn fault(&self) -> Option<String> {
        let id = self.messages.cache().unreadable()?;
        Some(format!("the block {id} of the history is missing or damaged"))
    }

    /// Applies the next entry, and waits for the disk if that changes an old message. An entry that was applied before changes nothing, and
    /// neither does one that meets a [fault](Self::fault).
    pub(crate) fn apply_entry(&mut self, entry: &Entry) -> Effect {
        let Some(seq) = entry.seq.filter(|seq| *seq > self.applied) else {
            return Effect::Nothing;
        };
        if self.messages.cache().patiently(|| self.prepare(entry)).is_err() {
            return Effect::Nothing;
        }
        self.applied = seq;
        let before_ms = self.log_time_ms;
        self.log_time_ms = timestamp::after(self.log_time_ms, entry.timestamp);
        self.chain.add(seq, entry);
        let applied = self.route(entry, before_ms);
        self.files.expire(self.log_time_ms);
        // Expire sessions only now: a session that is still known when it sends again is safe, however long it was
        // silent.
        for user in self.sessions.forget(self.log_time_ms) {
            self.forget_notes(&user);
        }
        applied
    }

    /// Makes the change of `entry`, with all that follows from it.
    fn carry_out(&mut self, entry: &Entry, before_ms: u64) -> Effect {
        let applied = self.dispatch(entry, self.applied, before_ms).unwrap_or(Effect::Nothing);
        self.audit(entry, applied);
        match applied {
            Effect::Deleted(index) => self.forget_deleted(&entry.room_id, index),
            Effect::Managed => self.end_subscriptions(),
            _ => {}
        }
        applied
    }

    /// Returns `None` for an entry that does not concern the chat, or lacks its session. The `match` has no default, so a new type does
    /// not compile until it stands here.
    #[expect(clippy::match_same_arms, reason = "the arms are grouped by topic")]
    fn dispatch(&mut self, entry: &Entry, seq: Index, before_ms: u64) -> Option<Effect> {
        use Kind as T;
        let id = entry.session.as_deref();
        Some(match entry.kind() {
            T::Noop => {
                messages::Conversion::of(entry)
                    .into_iter()
                    .for_each(|it| self.messages.convert(it));
                self.begin_term(entry)
            }
            T::Forget | T::Erase => self.drop_messages(entry, seq),
            T::Account => self.manage(entry),
            T::Login => self.once(entry, seq, |it, id| it.change_login(entry, id)),
            T::Chat => self.say(entry, seq, id?),
            T::Delete => {
                id.map(|id| self.once_for_key(entry, seq, |it| it.delete(entry, seq, id)))?
            }
            T::ClientJoin => self.register(entry, seq, id?, before_ms),
            T::JoinRoom => self.make_room(entry, seq, id?),
            T::Rename => self.rename(entry, seq, id?),
            T::Topic => self.note_in_room(entry, seq, id?, Self::set_topic),
            T::Mode => self.note_in_room(entry, seq, id?, Self::set_mode),
            T::Kick => self.note_in_room(entry, seq, id?, Self::remove_user),
            T::Away => self.note(entry, id?, |state| Ok(state.set_away(entry))),
            T::Read => self.note(entry, id?, |state| Ok(state.set_read(entry))),
            T::Edit => self.of_user(entry, seq, |it, id| it.edit(entry, seq, id)),
            T::React => self.of_user(entry, seq, |it, id| it.react(entry, seq, id)),
            T::ReadThread => self.of_user(entry, seq, |it, _| Ok(it.read_thread(entry))),
            T::Follow => self.of_user(entry, seq, |it, id| it.follow(entry, seq, id)),
            T::Create => self.of_user(entry, seq, |it, id| it.create(entry, seq, id)),
            T::Invite => self.of_user(entry, seq, |it, id| it.invite(entry, id)),
            T::Room => self.of_user(entry, seq, |it, id| it.change_room(entry, id)),
            T::Pin => self.of_account(entry, seq, Self::pin),
            T::Mark => self.of_account(entry, seq, |it, entry, _| it.mark(entry)),
            T::Profile => self.of_account(entry, seq, |it, entry, _| it.change_card(entry)),
            T::Team => self.of_account(entry, seq, Self::change_team),
            T::Upload => self.of_user(entry, seq, |it, _| it.reserve(entry, seq)),
            T::CancelUpload => self.of_user(entry, seq, |it, _| it.cancel_upload(entry)),
            T::FileSynced => self.of_operator(entry, seq, |it| noted(Ok(it.note_synced(entry)))),
            T::Audit => self.of_operator(entry, seq, |it| it.note_record(entry)),
            T::Enrol => self.of_operator(entry, seq, |it| it.enrol(entry)),
            T::Import => self.of_operator(entry, seq, |it| it.import(entry, seq)),
            T::Person => self.once(entry, seq, |it, id| noted(it.set_display_name(entry, id))),
            T::Push => self.once(entry, seq, |it, id| noted(it.apply_push(entry, id))),
            T::Upgrade => {
                self.once(entry, seq, |it, _| noted(Ok(!replace(&mut it.is_upgraded, true))))
            }
            // Entries about who is online, the members of the cluster, and other sites.
            T::ClientLeave | T::LeaveRoom | T::Members | T::Site => return None,
            // Requests and notices that are never appended.
            T::Heartbeat | T::Status | T::Discovery | T::Member => return None,
            T::Users | T::History | T::Search | T::Stats | T::Thread | T::Rooms => return None,
            T::Marked | T::Home => return None,
            T::Inbox | T::People | T::Download | T::Typing | T::Update => return None,
            T::Directory | T::Roster | T::Presence | T::Resume => return None,
            // Links, elections and replication.
            T::Hello | T::Ack | T::Error | T::Join | T::Sync | T::MetadataUpdate => return None,
            T::Election | T::ElectionOk | T::Coordinator | T::RequestVote => return None,
            T::AppendEntries | T::InstallSnapshot | T::TimeoutNow | T::ReadIndex => return None,
        })
    }

    /// Applies `entry` with `change`, unless it is a repeat. `change` gets the sender's session; an operator has none.
    fn once(
        &mut self,
        entry: &Message,
        seq: Index,
        change: impl FnOnce(&mut Self, Option<&str>) -> Effect,
    ) -> Effect {
        let id = entry.session.as_deref().filter(|_| !entry.sender_id.is_empty());
        self.once_for_key(entry, seq, |it| {
            if let Some(applied) = id.and_then(|id| it.unless_new(entry, id)) {
                return applied;
            }
            if !it.has_teams() {
                return Effect::Refused(Denial::NotAllowed);
            }
            let applied = change(it, id);
            if let Some(id) = id.filter(|_| applied.refusal().is_none()) {
                it.remember(entry, id);
            }
            applied
        })
    }

    /// Like [`once`](Self::once), for an entry that only a user may send.
    fn of_user(
        &mut self,
        entry: &Message,
        seq: Index,
        change: impl FnOnce(&mut Self, &str) -> Noted,
    ) -> Effect {
        self.once(entry, seq, |it, id| {
            noted(id.map_or(Err(Denial::NotAllowed), |id| change(it, id)))
        })
    }

    /// Like [`of_user`](Self::of_user), for an entry that needs an account and the [upgrade].
    fn of_account(
        &mut self,
        entry: &Message,
        seq: Index,
        change: fn(&mut Self, &Message, &str) -> Noted,
    ) -> Effect {
        self.of_user(entry, seq, |it, id| {
            let is_allowed = it.is_upgraded && it.account_of(id).1.is_some();
            if is_allowed { change(it, entry, id) } else { Err(Denial::NotAllowed) }
        })
    }

    /// Like [`once`](Self::once), for an entry that only an operator or a server may send.
    fn of_operator(
        &mut self,
        entry: &Message,
        seq: Index,
        change: impl FnOnce(&mut Self) -> Effect,
    ) -> Effect {
        self.once(entry, seq, |it, id| {
            id.map_or_else(|| change(it), |_| Effect::Refused(Denial::NotAllowed))
        })
    }

    /// The effect of `entry` of the session `id`, unless that may act, and has certainly not sent this entry before.
    fn unless_new(&self, entry: &Message, id: &str) -> Option<Effect> {
        let message_id = &entry.message_id;
        let known = self.sessions.get(id).filter(|known| known.user == entry.sender_id);
        let Some(session) = known else { return Some(Effect::Refused(Denial::Expired)) };
        if !self.is_valid(session) {
            return Some(Effect::Refused(Denial::NotAuthenticated));
        }
        if session.contains(message_id) && !planted::no_duplicate_check() {
            return Some(Effect::Duplicate);
        }
        session.has_forgotten(message_id).then_some(Effect::Refused(Denial::Expired))
    }

    /// Notes that `entry` of the session `id` is applied.
    fn remember(&mut self, entry: &Message, id: &str) {
        if let Some(session) = self.sessions.get_mut(id) {
            session.remember(&entry.message_id, self.log_time_ms);
        }
    }

    /// `before_ms` is the log time before this entry. Sessions have expired by that time only. With the entry's own
    /// time, the first registration after a quiet week would expire itself.
    fn register(&mut self, entry: &Entry, seq: Index, id: &str, before_ms: u64) -> Effect {
        let Ok(registration) = entry.content.parse::<Registration>() else {
            return Effect::Nothing;
        };
        let user = &entry.sender_id;
        let known = self.sessions.get(id);
        let may_be_forgotten = before_ms > registration.since.saturating_add(SESSION_KEPT_MS);
        if known.map_or(may_be_forgotten, |known| known.user != *user) {
            return Effect::Refused(Denial::Expired);
        }
        let former = known.and_then(|known| known.login);
        let (free_at, connects) = (registration.free_at, registration.connection.is_some());
        let login = match self.login_with_factor(entry, registration, seq) {
            Ok(login) => login.or(former),
            Err(refusal) => return Effect::Refused(refusal),
        };
        if !self.accepts(user, login, self.log_time_ms) {
            return Effect::Refused(Denial::NotAuthenticated);
        }
        let is_owner = self.sessions.guest(user).is_some_and(|owner| owner.id() == id);
        let needs_name = login.is_none() && free_at > 0 && !is_owner;
        let takes_name = needs_name && self.is_free(user, free_at);
        if connects && needs_name && !takes_name {
            return Effect::Refused(Denial::NameInUse);
        }
        self.sessions.register(id, user, login, self.log_time_ms);
        if takes_name {
            let received = self.read_until(user, ALL_ROOMS);
            self.sessions.take_name(id, seq);
            self.forget_notes(user);
            // Guests who return have a new session, and want to know what they missed.
            self.set_received(user, received);
        }
        Effect::Registered
    }

    /// Drops the messages up to `seq`. Sessions, accounts and the hash chain stay.
    pub fn forget_up_to(&mut self, seq: Index) {
        let messages = &mut self.messages;
        if messages.cache().patiently(|| messages.prepare(None, Needs::Forgetting(seq))).is_ok() {
            messages.forget(None, seq);
        }
    }

    /// Whether the message `message_id` of `session` was applied, as far as that is remembered.
    pub fn contains(&self, session: &str, message_id: &str) -> bool {
        self.sessions.get(session).is_some_and(|known| known.contains(message_id))
    }

    /// The state of `session`, if it is known.
    pub fn session(&self, session: &str) -> Option<&Session> {
        self.sessions.get(session)
    }

    /// The account of the user `name`.
    pub fn account(&self, name: &str) -> Option<&Account> {
        self.accounts.get(name)
    }

    /// How many accounts there are.
    pub fn count_accounts(&self) -> usize {
        self.accounts.len()
    }

    /// The index of the last applied entry.
    pub fn applied(&self) -> Index {
        self.applied
    }

    /// The log time, in milliseconds since 1970.
    pub fn log_time_ms(&self) -> u64 {
        self.log_time_ms
    }

    /// The time of the last message that was dropped, in milliseconds since 1970.
    pub fn forgotten_ms(&self) -> u64 {
        self.forgotten_ms
    }

    /// The stored messages.
    pub(crate) fn history(&self) -> &impl MessageStore {
        &self.messages
    }

    /// The same, for the way of their blocks to the store and back.
    pub(crate) fn blocks(&self) -> &MessageStorage {
        &self.messages
    }

    /// The same, to note what the store has.
    pub(crate) fn blocks_mut(&mut self) -> &mut MessageStorage {
        &mut self.messages
    }

    /// The message at the index `seq` of `room_id`, or its tombstone.
    pub(crate) fn message(&self, room_id: &str, seq: Index) -> Read<Option<Message>> {
        Ok(self.history().find(room_id, Key::Index(seq))?.pop())
    }

    /// Whether `room_id` has or had messages.
    pub(crate) fn has_room(&self, room_id: &str) -> bool {
        self.history().summary(room_id).is_some()
    }

    /// The messages of `room_id`, in order, without deleted ones. Returns all at once and waits for the disk, so use it only for small
    /// histories.
    pub fn messages(&self, room_id: &str) -> Vec<Entry> {
        let mut messages = Vec::new();
        self.visit_messages(room_id, 0, |msg| messages.push(msg.into()));
        messages
    }

    /// Calls `visit` for the messages of `room_id` after the index `after`, and waits for the disk. See [`fault`](Self::fault).
    fn visit_messages(&self, room_id: &str, mut after: Index, mut visit: impl FnMut(Message)) {
        let _ = self.messages.cache().patiently(|| {
            self.history().page(room_id, after, |seq, msg| {
                after = seq;
                msg.into_iter().for_each(&mut visit);
                true
            })
        });
    }

    /// The rooms with messages, by name.
    pub fn rooms(&self) -> impl Iterator<Item = &String> {
        self.history().rooms(Rooms::All)
    }

    /// The rooms with messages whose names are in `names`, without conversations.
    pub fn rooms_in(&self, names: (Bound<&str>, Bound<&str>)) -> impl Iterator<Item = &String> {
        self.history().rooms(Rooms::Public(names))
    }

    /// Counts of what is stored. The server adds the rooms.
    pub fn statistics(&self) -> Statistics {
        let count = |count| self.history().count(count);
        Statistics {
            messages: count(Count::Kept) - count(Count::Tombstones),
            bytes: count(Count::TextBytes),
            deleted: count(Count::Tombstones),
            sessions: self.sessions.len() as u64,
            accounts: self.accounts.len() as u64,
            ..Statistics::default()
        }
    }
}

#[cfg(test)]
mod tests;
