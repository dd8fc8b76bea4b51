//! The snapshot format: writes a [`ReplicatedStorage`] as bytes, and reads it back.
//!
//! ```text
//!   {"version":4,"applied":42,"log_time_ms":…,"digest":…,"chain":{…},"accounts":{…}}       the first line
//!   {"session":["5f1c0a9e",{…}]}                                                 one line per session,
//!   {"user":["alice",{…}]}                                                       per user who is away or has read something,
//!   {"account_rooms":["alice",{…}]}                                              per account with a list of rooms or an inbox,
//!   {"file":[33,{…}]}                                                            per file,
//!   {"push":{…}}                                                                 for the key of Web Push, and per subscription,
//!   {"rules":["lobby",{…}]}                                                      per room with a topic, moderators or rules,
//!   {"members":["lobby",{…}]}                                                    per room with members,
//!   {"online":["5f1c0a9e",{…}]}                                                  per session that is online,
//!   {"forgotten":["lobby",12]}                                                   per room with discarded entries,
//!   {"place":["lobby",{"said":{…}}]}                                             and per entry of a room, in order
//!   {"place":["lobby",{"block":["88a1…",{"first":12,…}]}]}                       or per block of them that is in the store
//! ```
//!
//! The format is JSON lines, so that standard tools can read a snapshot. Indexes and counts are not saved, but rebuilt.

mod version;

use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};
use std::io::{BufRead, Read, Write};
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use self::version::VERSION;
use super::audit::Trail;
use super::certificates::Certificates;
use super::chain::{Chain, Link};
use super::enrolment::JoinTokens;
use super::files::KnownFile;
use super::imports::Imports;
use super::jumps::Jumps;
use super::marks::announcements::Announcements;
use super::marks::notes::Notes;
use super::marks::{AccountRooms, Marks};
use super::messages::pins::Pins;
use super::messages::{Cache, FrozenRooms, Loader, Saved, SavedHistory, SavedMarks};
use super::names::OldNames;
use super::people::former::{FormerAccounts, RemovedAccounts};
use super::people::organisation::Team;
use super::people::sessions::SavedSession;
use super::push::SavedPush;
use super::rooms::joins::Joins;
use super::rooms::members::Members;
use super::rooms::{RoomRules, Rooms};
use super::settings::ChatSettings;
use super::sites::Sites;
use super::upgrade::trial::Trial;
use super::{
    Access, Account, Erasure, Now, People, ReplicatedStorage, Session, SharedMap, SharedTable,
};
use crate::domain::checked::from_json;
use crate::domain::{Incarnation, Index, RoomId, UserId};
use crate::protocol::content::SessionPresence;
use crate::protocol::content::ancestry::terms::TermEnds;
use crate::storage::PackedBytes;
use crate::storage::history::BlockIds;

/// The longest line, in bytes. The first one has all accounts, which take some 250 bytes each.
const LINE_BYTES_MAX: u64 = 512 << 20;

/// Why a snapshot cannot be read: it was truncated, changed, or has another version.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line} of the snapshot: {reason}; fetch it again")]
pub struct SnapshotError {
    /// The line with the error, from 1.
    pub line: usize,
    /// What is wrong in that line.
    pub reason: String,
}

/// The first line.
#[derive(Debug, Serialize, Deserialize)]
struct Head {
    version: u32,
    applied: Index,
    log_time_ms: u64,
    digest: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    chain: Option<Link>,
    accounts: SharedTable<UserId, Account>,
    #[serde(default, skip_serializing_if = "SharedMap::is_empty")]
    access: SharedMap<RoomId, Access>,
    /// The time of the last message that was dropped.
    #[serde(default)]
    forgotten_ms: u64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    erasures: Vec<Erasure>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    former: FormerAccounts,
    #[serde(default, skip_serializing_if = "Oversight::is_empty")]
    oversight: Oversight,
    #[serde(default, skip_serializing_if = "SavedTeam::is_empty")]
    team: SavedTeam,
    /// Absent if there never were any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    old_names: Option<OldNames>,
    /// Absent before the first conversion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    history: Option<SavedHistory>,
    #[serde(default, skip_serializing_if = "Imports::is_empty")]
    imports: Imports,
    #[serde(default, skip_serializing_if = "Certificates::is_empty")]
    certificates: Certificates,
    #[serde(default, skip_serializing_if = "Sites::is_empty")]
    sites: Sites,
    #[serde(default, skip_serializing_if = "ChatSettings::is_empty")]
    settings: ChatSettings,
    #[serde(default, skip_serializing_if = "Joins::is_empty")]
    joins: Joins,
    #[serde(default, skip_serializing_if = "Jumps::is_empty")]
    jumps: Jumps,
    /// Versions before 0.9 ignore this.
    #[serde(default, skip_serializing_if = "TermEnds::is_empty")]
    terms: TermEnds,
    /// The same.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    trial: Option<Trial>,
    /// Versions before 0.10 ignore this.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    removed_subjects: VecDeque<String>,
    #[serde(default, skip_serializing_if = "Announcements::is_empty")]
    announcements: Announcements,
    /// Present while the history has wrong timestamps. It then takes the place of the marks in `history`, which older servers read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    marks: Option<SavedMarks>,
    /// The number of lines that follow, to detect a snapshot that was truncated between two lines.
    lines: usize,
}

/// What the first line has for operators.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Oversight {
    trail: Trail,
    #[serde(default, skip_serializing_if = "JoinTokens::is_empty")]
    tokens: JoinTokens,
}

impl Oversight {
    fn is_empty(&self) -> bool {
        self.trail.is_empty() && self.tokens.is_empty()
    }
}

/// What the first line has of the whole team.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
struct SavedTeam {
    #[serde(flatten)]
    team: Team,
    #[serde(default)]
    pins: Pins,
}

impl SavedTeam {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// A line after the first.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line<'a> {
    Session(String, SavedSession),
    User(UserId, Arc<Notes>),
    AccountRooms(UserId, Arc<AccountRooms>),
    File(Index, Arc<KnownFile>),
    Push(SavedPush),
    Rules(RoomId, Arc<RoomRules>),
    Members(RoomId, Arc<Members>),
    Online(String, Online),
    /// There is one for each message, so the name of the room is borrowed for writing.
    Place(Cow<'a, str>, Saved),
    Forgotten(RoomId, Index),
}

/// A session that is online, or away for a while.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Online {
    /// The server that it connected to.
    pub server: Incarnation,
    /// The number of the last change that this server has requested.
    pub change: u64,
    /// Whether it has lost its connection.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub away: bool,
    /// The user and the rooms.
    pub presence: SessionPresence,
}

/// An immutable copy of the state, to be saved while the original changes. It shares accounts, rooms, messages and sessions with the
/// original, so it is created quickly.
#[derive(Debug)]
pub struct FrozenStorage {
    head: Head,
    /// In no order.
    sessions: Vec<Arc<Session>>,
    notes: SharedTable<UserId, Arc<Notes>>,
    rules: SharedTable<RoomId, Arc<RoomRules>>,
    members: SharedTable<RoomId, Arc<Members>>,
    files: BTreeMap<Index, Arc<KnownFile>>,
    account_rooms: SharedTable<UserId, Arc<AccountRooms>>,
    pushes: Vec<SavedPush>,
    online: BTreeMap<String, Online>,
    rooms: FrozenRooms,
}

impl FrozenStorage {
    /// Adds the sessions that are online.
    #[must_use]
    pub(crate) fn with_online(mut self, online: BTreeMap<String, Online>) -> Self {
        self.head.lines += online.len();
        Self { online, ..self }
    }

    /// Serializes the state as JSON lines. Equal states give equal bytes, if the same blocks of theirs are in the store.
    pub fn to_bytes(&self) -> PackedBytes {
        let mut bytes = PackedBytes::default();
        self.write_to(&mut bytes);
        bytes
    }

    fn write_to(&self, to: &mut impl Write) {
        let mut lines = LineWriter { to, line: Vec::new() };
        lines.write(&self.head);
        let mut sessions: Vec<&Session> = self.sessions.iter().map(AsRef::as_ref).collect();
        sessions.sort_unstable_by_key(|session| session.id());
        for session in sessions {
            lines.write(&Line::Session(session.id().into(), session.to_saved()));
        }
        for (user, notes) in self.notes.iter() {
            lines.write(&Line::User(user.clone(), notes.clone()));
        }
        for (user, rooms) in self.account_rooms.iter() {
            lines.write(&Line::AccountRooms(user.clone(), rooms.clone()));
        }
        self.files.iter().for_each(|(number, it)| lines.write(&Line::File(*number, it.clone())));
        self.pushes.iter().for_each(|saved| lines.write(&Line::Push(saved.clone())));
        for (room_id, rules) in self.rules.iter() {
            lines.write(&Line::Rules(room_id.clone(), rules.clone()));
        }
        for (room_id, members) in self.members.iter() {
            lines.write(&Line::Members(room_id.clone(), members.clone()));
        }
        for (session, online) in &self.online {
            lines.write(&Line::Online(session.clone(), online.clone()));
        }
        for (room_id, seq) in self.rooms.forgotten() {
            lines.write(&Line::Forgotten(room_id.clone(), seq));
        }
        self.rooms.visit(|room_id, saved| lines.write(&Line::Place(room_id.into(), saved)));
    }
}

impl ReplicatedStorage {
    /// The number of accounts, sessions and rooms, on which the time for a snapshot mostly depends.
    pub(crate) fn count_items(&self) -> usize {
        self.people.count_accounts() + self.people.sessions().len() + self.messages.count_rooms()
    }

    /// Returns an immutable copy of the current state.
    pub fn freeze(&self) -> FrozenStorage {
        let mut rooms = self.messages.freeze();
        let of_rooms = (self.messages.count_shortened() + self.messages.count_lines()) as usize;
        let notes = self.marks.all_notes().len()
            + self.rooms.all_rules().len()
            + self.rooms.all_members().len()
            + self.marks.by_user().len();
        let history = rooms.history.take();
        let pushes = self.pushes.to_saved();
        let head = Head {
            version: version::of(self, history.is_some()),
            applied: self.now.index,
            log_time_ms: self.now.ms,
            digest: self.chain.digest,
            chain: self.chain.link,
            accounts: SharedTable::clone(self.people.accounts()),
            access: self.rooms.access().clone(),
            forgotten_ms: self.messages.forgotten_ms(),
            erasures: self.people.removed().erasures.clone(),
            former: self.people.removed().former.clone(),
            oversight: Oversight { trail: self.trail.clone(), tokens: self.join_tokens.clone() },
            team: SavedTeam {
                team: self.people.team().clone(),
                pins: self.messages.all_pins().clone(),
            },
            old_names: self.old_names.to_saved(),
            certificates: self.certificates.clone(),
            history,
            imports: self.imports.clone(),
            sites: self.sites.clone(),
            settings: self.settings.clone(),
            joins: self.rooms.joins.to_saved(),
            jumps: self.jumps.clone(),
            terms: self.terms.clone(),
            trial: self.trial,
            removed_subjects: self.people.removed().subjects.clone(),
            announcements: self.marks.all_announcements().clone(),
            marks: self.messages.saved_marks(),
            lines: self.people.sessions().len()
                + notes
                + self.files.by_number().len()
                + pushes.len()
                + of_rooms,
        };
        FrozenStorage {
            head,
            sessions: self.people.sessions().iter().cloned().collect(),
            notes: self.marks.all_notes().clone(),
            rules: self.rooms.all_rules().clone(),
            members: self.rooms.all_members().clone(),
            files: self.files.by_number().clone(),
            account_rooms: self.marks.by_user().clone(),
            pushes,
            online: BTreeMap::new(),
            rooms,
        }
    }

    /// Serializes the state as JSON lines. Blocks that are in the store are only named.
    pub fn to_snapshot(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.freeze().write_to(&mut bytes);
        bytes
    }

    /// Whether `other` has the same messages, accounts and access lists, and the same head if both have one.
    pub(crate) fn has_same_chat(&self, other: &Self) -> bool {
        self.head().zip(other.head()).is_none_or(|(own, other)| own == other)
            && **self.people.accounts() == **other.people.accounts()
            && self.rooms.access() == other.rooms.access()
            && self.rooms.all_members() == other.rooms.all_members()
            && self.messages.has_same_messages(&other.messages)
    }

    /// Checks that `state` is a valid snapshot that ends at `seq`.
    pub(crate) fn check_snapshot(state: &PackedBytes, seq: Index) -> Result<(), String> {
        let storage = Self::from_saved(state).map_err(|error| error.to_string())?;
        match storage.applied() {
            applied if applied == seq => Ok(()),
            applied => Err(format!("it is the state after entry {applied}")),
        }
    }

    /// The blocks in the store that the snapshot `state` names; none if it cannot be read.
    pub(crate) fn blocks_named_by(state: &PackedBytes) -> BlockIds {
        let may_have_blocks = state.get(0, 12) != br#"{"version":4"#;
        let storage = may_have_blocks.then(|| Self::from_saved(state).ok()).flatten();
        storage.map_or_default(|storage| storage.messages.block_ids(false))
    }

    /// Reads a state that [`to_snapshot`](Self::to_snapshot) has written, and that names no block in a store.
    pub fn from_snapshot(bytes: impl BufRead) -> Result<Self, SnapshotError> {
        let storage = Self::read(bytes, Arc::default())?;
        let reason =
            "its old messages are in the store of its data folder; read it with from_saved";
        let is_whole = storage.messages.block_ids(false).is_empty();
        is_whole.then_some(storage).ok_or_else(|| SnapshotError { line: 1, reason: reason.into() })
    }

    /// Reads the `state` of a saved snapshot. Its old messages are read from its [store](PackedBytes::blocks) when they are needed.
    pub fn from_saved(state: &PackedBytes) -> Result<Self, SnapshotError> {
        let cache = Cache::default();
        state.blocks().into_iter().for_each(|source| cache.set_source(source.clone()));
        Self::read(state.reader(), cache.into())
    }

    /// Reads a snapshot. The state uses `cache` for the blocks in the store.
    pub(crate) fn read(bytes: impl BufRead, cache: Arc<Cache>) -> Result<Self, SnapshotError> {
        let mut lines =
            LineReader { bytes, line: Vec::new(), number: 0, bytes_max: LINE_BYTES_MAX };
        let head: Head = lines.read()?.ok_or_else(|| lines.fault("it is empty"))?;
        if !(1..=VERSION).contains(&head.version) {
            let reason = format!("version {}; this program reads up to {VERSION}", head.version);
            return Err(lines.fault(reason));
        }
        let held_ms = head.jumps.removal_held_ms(head.log_time_ms);
        let rules = version::rules_of(head.version);
        let now = Now { index: head.applied, ms: head.log_time_ms, held_ms, rules };
        let removed = RemovedAccounts {
            former: head.former,
            erasures: head.erasures,
            subjects: head.removed_subjects,
        };
        let mut storage = Self {
            now,
            jumps: head.jumps,
            terms: head.terms,
            trial: head.trial,
            people: People::restored(head.accounts, removed, head.team.team, now),
            rooms: Rooms::restored(head.access, head.joins),
            marks: Marks::with_announcements(head.announcements),
            trail: head.oversight.trail,
            join_tokens: head.oversight.tokens,
            old_names: head.old_names.unwrap_or_else(|| OldNames::of_version(head.version)),
            chain: Chain::new(head.chain, head.digest),
            settings: head.settings,
            imports: head.imports,
            certificates: head.certificates,
            sites: head.sites,
            ..Self::default()
        };
        let (mut count, mut rooms) = (0, Loader::new(head.history, cache));
        while let Some(line) = lines.read()? {
            let mut seq = 0;
            match line {
                Line::Session(id, session) => storage.people.restore_session(id, session),
                Line::User(user, notes) => storage.marks.restore_notes(user, notes),
                Line::AccountRooms(user, it) => storage.marks.replace(&user, Some(it)),
                Line::File(number, file) => storage.files.insert(number, file),
                Line::Push(saved) => storage.pushes.restore(saved),
                Line::Rules(room_id, it) => storage.rooms.restore_rules(room_id, it),
                Line::Members(room_id, it) => storage.rooms.restore_members(room_id, it),
                Line::Online(session, online) => _ = storage.online.insert(session, online),
                Line::Forgotten(room_id, up_to) => {
                    rooms.forgotten(&room_id, up_to);
                    seq = up_to;
                }
                Line::Place(room_id, saved) => {
                    seq = rooms.line(&room_id, saved).map_err(|reason| lines.fault(reason))?;
                }
            }
            if seq > head.applied {
                let applied = head.applied;
                return Err(lines.fault(format!("the place {seq} stands behind {applied}")));
            }
            count += 1;
        }
        if count != head.lines {
            let reason = format!("{count} lines follow, {} should", head.lines);
            return Err(SnapshotError { line: 1, reason });
        }
        let messages = rooms.finish().map_err(|reason| SnapshotError { line: 1, reason })?;
        storage.messages = messages.with_notes(head.team.pins, head.forgotten_ms);
        storage.messages.restore_marks(head.marks, now.ms, storage.jumps.latest_ms(now.ms));
        storage.messages.has_shared_blocks().then(|| storage.now.note_conversion());
        Ok(storage)
    }
}

/// Writes values as lines into memory.
struct LineWriter<'a, W> {
    to: &'a mut W,
    line: Vec<u8>,
}

impl<W: Write> LineWriter<'_, W> {
    fn write(&mut self, value: &impl Serialize) {
        self.line.clear();
        // Cannot fail: all keys are strings, and no serializer returns errors.
        serde_json::to_writer(&mut self.line, value).expect("a snapshot serialises");
        self.line.push(b'\n');
        self.to.write_all(&self.line).expect("memory takes all");
    }
}

/// Reads lines as values.
struct LineReader<R> {
    bytes: R,
    line: Vec<u8>,
    /// The number of `line`; 0 before the first.
    number: usize,
    /// See [`LINE_BYTES_MAX`].
    bytes_max: u64,
}

impl<R: BufRead> LineReader<R> {
    /// Reads the next line; `None` after the last one.
    fn read<T: DeserializeOwned>(&mut self) -> Result<Option<T>, SnapshotError> {
        self.line.clear();
        self.number += 1;
        let read = self.bytes.by_ref().take(self.bytes_max).read_until(b'\n', &mut self.line);
        let read = read.map_err(|error| self.fault(error))?;
        if read == 0 {
            return Ok(None);
        }
        if read as u64 == self.bytes_max {
            return Err(self.fault(format!("it is longer than {} bytes", self.bytes_max)));
        }
        let text = self.line.strip_suffix(b"\n").ok_or_else(|| self.fault("it has no end"))?;
        from_json(text).map(Some).map_err(|error| self.fault(error))
    }

    fn fault(&self, reason: impl ToString) -> SnapshotError {
        SnapshotError { line: self.number, reason: reason.to_string() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_line_is_not_read_to_its_end() {
        let mut bytes = &b"[1234]\n[12345678]\n"[..];
        let mut lines = LineReader { bytes: &mut bytes, line: Vec::new(), number: 0, bytes_max: 8 };
        assert_eq!(lines.read::<Vec<u64>>(), Ok(Some(vec![1234])));
        let error = lines.read::<Vec<u64>>().unwrap_err();
        assert_eq!((error.line, &*error.reason), (2, "it is longer than 8 bytes"));
        assert_eq!(bytes, b"8]\n");
    }
}
