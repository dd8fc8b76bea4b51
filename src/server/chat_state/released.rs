//! The public questions to the state. Each is passed on to the part that knows the answer.

use std::ops::Bound;

use serde_json::Value;

use super::export::Exporter;
use super::marks::notes::UserNotes;
use super::rooms::RoomRules;
use super::rooms::removals::Removal;
use super::store::{Count, MessageStore, Needs, WhichRooms};
use super::{Account, Erasure, ReplicatedStorage, Session};
use crate::domain::{Index, RoomId, TokenId, UserId};
use crate::protocol::Entry;
use crate::protocol::content::{Rule, Statistics};

/// The memory of a session with its copies in snapshots, in bytes.
const SESSION_BYTES: u64 = 1536;

impl ReplicatedStorage {
    /// The most memory that the messages and sessions need, in bytes.
    pub(crate) fn memory_bytes(&self) -> u64 {
        self.messages.history().count(Count::MemoryBytes)
            + self.people.sessions().len() as u64 * SESSION_BYTES
    }

    /// Drops the messages up to `seq`. Sessions, accounts and the hash chain stay.
    pub fn forget_up_to(&mut self, seq: Index) {
        let messages = &mut self.messages;
        if messages.cache().patiently(|| messages.prepare(None, Needs::Forgetting(seq))).is_ok() {
            messages.forget(None, seq);
        }
    }

    /// The messages of `room_id`, in order, without deleted ones. Returns all at once and waits for the disk, so use it only for small
    /// histories.
    pub fn messages(&self, room_id: &str) -> Vec<Entry> {
        let mut messages = Vec::new();
        self.messages.visit_messages(room_id, 0, |msg| messages.push(msg.into()));
        messages
    }

    /// The rooms with messages, by name.
    pub fn rooms(&self) -> impl Iterator<Item = &RoomId> {
        self.messages.history().rooms(WhichRooms::All)
    }

    /// The rooms with messages whose names are in `names`, without conversations.
    pub(crate) fn rooms_in(
        &self,
        names: (Bound<&str>, Bound<&str>),
    ) -> impl Iterator<Item = &RoomId> {
        self.messages.history().rooms(WhichRooms::Public(names))
    }

    /// Counts of what is stored. The server adds the rooms.
    pub fn statistics(&self) -> Statistics {
        let count = |count| self.messages.history().count(count);
        Statistics {
            messages: count(Count::Kept) - count(Count::Tombstones),
            bytes: count(Count::TextBytes),
            deleted: count(Count::Tombstones),
            sessions: self.people.sessions().len() as u64,
            accounts: self.people.accounts().len() as u64,
            ..Statistics::default()
        }
    }

    /// How many messages of `room_id` are later than `ms`, in milliseconds since 1970. Waits for the disk.
    pub(crate) fn count_after(&self, room_id: &str, ms: u64) -> u64 {
        self.messages.cache().patiently(|| self.messages.count_later(room_id, ms)).unwrap_or(0)
    }

    /// Whether `session` may read `room_id`. An unknown session is a stranger's.
    pub(crate) fn may_read(&self, session: &str, room_id: &str) -> bool {
        self.rights().may_read(session, room_id)
    }

    /// The moderators of `room_id`, by name.
    pub(crate) fn moderators(&self, room_id: &str) -> impl Iterator<Item = &UserId> {
        self.rights().moderators(room_id)
    }

    /// Whether `session` may change the rules of `room_id`.
    pub fn moderates(&self, session: &str, room_id: &str) -> bool {
        self.rights().moderates(session, room_id)
    }

    /// The removal of `user` from `room_id` after the index `after`. That of an earlier owner of the name does not count.
    pub(crate) fn removal(&self, user: &str, room_id: &str, after: Index) -> Option<&Removal> {
        self.rights().removal(user, room_id, after)
    }

    /// The rules of `room_id` as users see them: without the text of the key, and without the rights of names that have other
    /// owners now. The [personal](Rule::is_personal) ones are included if they `are_wanted`.
    pub(crate) fn told_rules(&self, room_id: &str, are_wanted: bool) -> Vec<Rule> {
        self.rights().told_rules(room_id, are_wanted)
    }

    /// Whether `room_id` has an access list, or fewer than `most` rooms have one.
    pub(crate) fn has_space_for_access_list(&self, room_id: &str, most: usize) -> bool {
        self.rooms.has_space_for_access_list(room_id, most)
    }

    /// The rules of `room_id`, if somebody has set any.
    pub fn rules(&self, room_id: &str) -> Option<&RoomRules> {
        self.rooms.rules(room_id)
    }

    /// What `user` has told others.
    pub(crate) fn user_notes(&self, user: &str) -> Option<&UserNotes> {
        self.marks.user_notes(user)
    }

    /// Up to when `user` has read `room_id`, in milliseconds since 1970.
    pub fn read_until(&self, user: &str, room_id: &str) -> Option<u64> {
        self.marks.read_until(user, room_id)
    }

    /// The client of `session`, which keeps no positions, has received messages until the log time `until`.
    pub(crate) fn note_received(&mut self, session: &str, until: Option<u64>) {
        self.edit_marks().note_received(session, until);
    }

    /// Passes `write` one JSON object for the account `name`, for its notes, for each of its sessions, for each room in which it has
    /// rights or restrictions, for each message that it has sent, or received in private, for each of its reactions and for each of its
    /// files. Leaves out the hash of the password, and what other owners of the name have written.
    ///
    /// If the account was removed, only its messages, reactions and files are left. If no account with this name is known, it passes all
    /// under the name, and returns false if that has no message either.
    pub fn export(&self, name: &str, write: impl FnMut(Value)) -> bool {
        Exporter { state: self, former: None }.export(name, write)
    }

    /// Whether a login to the account `user` still counts. Its password or `token` was checked at the index `checked`.
    pub(crate) fn accepts_login(&self, user: &str, checked: Index, token: Option<TokenId>) -> bool {
        self.people.accepts_login(user, checked, token)
    }

    /// Whether `session` may act as `user`, now that it is connected under this name.
    pub(crate) fn may_stay(&self, session: &str, user: &str) -> bool {
        self.people.may_stay(session, user)
    }

    /// Whether `session` has logged in to the account of `user`, and that login still counts.
    pub(crate) fn is_logged_in(&self, session: &str, user: &str) -> bool {
        self.people.is_logged_in(session, user)
    }

    /// Whether the login of `session` counts now, but not at the log time `later_ms`.
    pub(crate) fn is_logged_out_by(&self, session: &str, later_ms: u64) -> bool {
        self.people.is_logged_out_by(session, later_ms)
    }

    /// The first `most` accounts after the name `after`.
    pub(crate) fn accounts_after(
        &self,
        after: &str,
        most: usize,
    ) -> impl Iterator<Item = (&UserId, &Account)> {
        self.people.accounts_after(after, most)
    }

    /// The account of the user `name`.
    pub fn account(&self, name: &str) -> Option<&Account> {
        self.people.account(name)
    }

    /// How many accounts there are.
    pub(crate) fn count_accounts(&self) -> usize {
        self.people.count_accounts()
    }

    /// The state of `session`, if it is known.
    pub fn session(&self, session: &str) -> Option<&Session> {
        self.people.session(session)
    }

    /// Whether messages of `user` are being deleted. Nobody may take the name then: the deletions would show with whom the account has
    /// talked.
    pub(crate) fn is_erasing(&self, user: &str) -> bool {
        self.people.is_erasing(user)
    }

    /// The removed account whose messages are deleted next.
    pub(crate) fn next_erasure(&self) -> Option<&Erasure> {
        self.people.next_erasure()
    }

    /// Whether the message `message_id` of `session` was applied, as far as that is remembered.
    pub fn contains(&self, session: &str, message_id: &str) -> bool {
        self.people.contains(session, message_id)
    }

    /// The index since which the name `user` has its present owner: an account, or else a guest.
    pub fn owner_since(&self, user: &str) -> Option<Index> {
        self.people.owner_since(user)
    }

    /// Whether `user` is the name of `session`, and no other guest has taken it. A client chooses the name in its CLIENT_JOIN, but only
    /// this says who it is.
    pub(crate) fn has_name(&self, session: &str, user: &str) -> bool {
        self.people.has_name(session, user)
    }

    /// The index after which `session` may read the conversations of its user. `None` if the name is not its own.
    pub(crate) fn reads_since(&self, session: &str) -> Option<Index> {
        self.people.reads_since(session)
    }

    /// The time of the last message that was dropped, in milliseconds since 1970.
    pub(crate) fn forgotten_ms(&self) -> u64 {
        self.messages.forgotten_ms()
    }

    /// The last index that retention has dropped in `room_id`.
    pub fn forgotten_in(&self, room_id: &str) -> Index {
        self.messages.forgotten_in(room_id)
    }
}
