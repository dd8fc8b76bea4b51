//! The decoder: an entry's JSON becomes a [`Change`] here, once. Preparing, routing, applying and answering take that value.
//!
//! A log keeps the JSON, because the hash chain covers it and an entry may have fields that this version does not know.
//!
//! Servers only append contents that they have encoded themselves, so an [unreadable](Change::Unreadable) entry is a fault of some version.
//! All versions must still give it the same effect, or their states would diverge. Its [`Fallback`] names that effect.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::accounts::AccountEntry;
use super::accounts::factor::FactorProof;
use super::accounts::logins::LoginEntry;
use super::certificates::CertificateEntry;
use super::enrolment::EnrolEntry;
use super::files::Reservation;
use super::mail::MailEntry;
use super::messages::dropped::{EraseReactions, Forgetting};
use super::push::PushEntry;
use super::settings::SettingsEntry;
use super::sites::SiteEntry;
use super::upgrade::RulesVersion::{self, V0_4, V0_5, V0_6, V0_7, V0_8, V0_9};
use crate::domain::content::audit::Record;
use crate::domain::content::bots::Delivered;
use crate::domain::content::controls::Revision;
use crate::domain::content::home::{CardChange, Mark, Pin, TeamChange};
use crate::domain::content::import::{Import, ImportItem};
use crate::domain::content::membership::RoomChange;
use crate::domain::content::timer::TimerRequest;
use crate::domain::content::{
    Away, Create, Deletion, Entrance, FileNumber, FileSynced, Follow, Invite, Kick, Mode, Naming,
    NewName, Presence, React, ReadPosition, ReadThread, Registration, TermStart, TopicChange,
};
use crate::domain::raft_content::Erase;
use crate::domain::{Entry, Kind, Message};

/// What an entry asks of the state. The sender, the session and the room are fields of the entry.
#[derive(Clone)]
pub(crate) enum Change {
    /// The text is the entry's content.
    Chat,
    Delete(Deletion),
    Edit(Revision),
    React(React),
    Pin(Pin),
    Forget(Forgetting),
    Erase(Erase),
    EraseReactions(EraseReactions),
    Import(ImportItem),

    /// A CLIENT_JOIN that opens or renews a session.
    Register(Registration, Option<FactorProof>),
    /// A CLIENT_JOIN with a new profile for a session that is online.
    SessionProfile(Presence),
    ClientLeave(Presence),
    JoinRoom(Entrance),
    LeaveRoom(Presence),
    Rename(NewName),

    Create(Create),
    Room(RoomChange),
    Invite(Invite),
    Follow(Follow),
    Topic(TopicChange),
    Mode(Mode),
    Kick(Kick),

    Away(Away),
    Read(ReadPosition),
    ReadThread(ReadThread),
    Mark(Mark),
    Timer(TimerRequest),
    Delivered(Delivered),

    Account(AccountEntry),
    /// An ACCOUNT whose content the leader has removed, because a later change has overtaken it.
    OutdatedAccount,
    Login(LoginEntry),
    Person(Naming),
    Profile(CardChange),
    Team(TeamChange),
    Push(PushEntry),
    Mail(MailEntry),

    Upload(Reservation),
    CancelUpload(FileNumber),
    FileSynced(FileSynced),

    Audit(Record),
    Enrol(EnrolEntry),
    Certificate(CertificateEntry),
    Settings(SettingsEntry),
    Site(SiteEntry),
    Noop(TermStart),
    /// The rules of this version are in force from here on.
    Rules(RulesVersion),

    /// A change of the cluster's members, or a type that is never appended.
    Nothing,
    /// The content does not fit the entry's type.
    Unreadable(Fallback),
}

/// The [effect](super::unreadable) of an unreadable entry. A new type takes one of the first two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fallback {
    /// The entry does nothing.
    Skipped,
    /// The entry is refused, unless it is a repeat.
    Refused,
    // These entries are checked for their sender, and use up their id.
    OfSession,
    OfAnybody,
    OfUser,
    OfAccount,
    OfOperator,
    // Each of these types has an effect of its own.
    Create,
    Delete,
    FileSynced,
    JoinRoom,
    Kick,
    Login,
    Mode,
    Noop,
    Topic,
}

impl Change {
    /// Decodes `entry`.
    #[expect(clippy::match_same_arms, reason = "the rows are grouped by topic")]
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn of(entry: &Message) -> Self {
        use Fallback::{OfAccount, OfAnybody, OfOperator, OfSession, OfUser, Refused, Skipped};
        use Kind as T;
        let (change, fallback) = match entry.kind() {
            T::Chat => return Self::Chat,
            T::Delete => (read(entry).map(Self::Delete), Fallback::Delete),
            T::Edit => (read(entry).map(Self::Edit), OfUser),
            T::React => (read(entry).map(Self::React), OfUser),
            T::Pin => (read(entry).map(Self::Pin), OfAccount),
            T::Forget => (read(entry).map(Self::Forget), Skipped),
            T::Erase => (erasure(entry), Skipped),
            T::Import => (imported_item(entry).map(Self::Import), OfOperator),

            T::ClientJoin => (client_join(entry), Skipped),
            T::ClientLeave => (read(entry).map(Self::ClientLeave), Skipped),
            T::JoinRoom => (read(entry).map(Self::JoinRoom), Fallback::JoinRoom),
            T::LeaveRoom => (read(entry).map(Self::LeaveRoom), Skipped),
            T::Rename => (read(entry).map(Self::Rename), Skipped),

            T::Create => (read(entry).map(Self::Create), Fallback::Create),
            T::Room => (read(entry).map(Self::Room), OfUser),
            T::Invite => (read(entry).map(Self::Invite), OfUser),
            T::Follow => (read(entry).map(Self::Follow), OfUser),
            T::Topic => (read(entry).map(Self::Topic), Fallback::Topic),
            T::Mode => (read(entry).map(Self::Mode), Fallback::Mode),
            T::Kick => (read(entry).map(Self::Kick), Fallback::Kick),

            T::Away => (read(entry).map(Self::Away), OfSession),
            T::Read => (read(entry).map(Self::Read), OfSession),
            T::ReadThread => (read(entry).map(Self::ReadThread), OfUser),
            T::Mark => (read(entry).map(Self::Mark), OfAccount),
            T::Timer => (read(entry).map(Self::Timer), OfAccount),
            T::Delivered => (read(entry).map(Self::Delivered), OfAccount),

            T::Account if entry.content.is_empty() => return Self::OutdatedAccount,
            T::Account => (read(entry).map(Self::Account), Skipped),
            T::Login => (read(entry).map(Self::Login), Fallback::Login),
            T::Person => (read(entry).map(Self::Person), OfAnybody),
            T::Profile => (read(entry).map(Self::Profile), OfAccount),
            T::Team => (read(entry).map(Self::Team), OfAccount),
            T::Push => (read(entry).map(Self::Push), OfAnybody),
            T::Mail => (read(entry).map(Self::Mail), Refused),

            T::Upload => (read(entry).map(Self::Upload), OfUser),
            T::CancelUpload => (read(entry).map(Self::CancelUpload), OfUser),
            T::FileSynced => (read(entry).map(Self::FileSynced), Fallback::FileSynced),

            T::Audit => (read(entry).map(Self::Audit), OfOperator),
            T::Enrol => (read(entry).map(Self::Enrol), Refused),
            T::Certificate => (read(entry).map(Self::Certificate), Refused),
            T::Settings => (read(entry).map(Self::Settings), Refused),
            T::Site => (read(entry).map(Self::Site), Skipped),
            T::Noop => (read(entry).map(Self::Noop), Fallback::Noop),
            T::Upgrade => return Self::Rules(V0_4),
            T::Migrate => return Self::Rules(V0_5),
            T::Rules0_6 => return Self::Rules(V0_6),
            T::Rules0_7 => return Self::Rules(V0_7),
            T::Rules0_8 => return Self::Rules(V0_8),
            T::Rules0_9 => return Self::Rules(V0_9),

            // Consensus applies it.
            T::Members => return Self::Nothing,
            // Requests and notices that are never appended.
            T::Heartbeat | T::Status | T::Discovery | T::Member | T::Marked => {
                return Self::Nothing;
            }
            T::Users | T::History | T::Search | T::Stats | T::Thread => return Self::Nothing,
            T::FinishUpgrade => return Self::Nothing,
            T::Rooms | T::Home | T::Inbox | T::People | T::Download => return Self::Nothing,
            T::Typing | T::Update | T::Directory | T::Roster | T::Presence => return Self::Nothing,
            T::Resume | T::Resolve | T::Events | T::Command | T::Quotation | T::LinkPreview => {
                return Self::Nothing;
            }
            // Links, elections and replication.
            T::Hello | T::Ack | T::Error | T::Join | T::Sync => return Self::Nothing,
            T::MetadataUpdate | T::Election | T::ElectionOk => return Self::Nothing,
            T::Coordinator | T::RequestVote | T::AppendEntries => return Self::Nothing,
            T::InstallSnapshot | T::TimeoutNow | T::ReadIndex => return Self::Nothing,
        };
        change.unwrap_or(Self::Unreadable(fallback))
    }
}

fn read<T: DeserializeOwned>(entry: &Message) -> Option<T> {
    entry.content.parse().ok()
}

/// ERASE has two stored forms, without a tag that tells them apart.
fn erasure(entry: &Message) -> Option<Change> {
    read(entry).map(Change::Erase).or_else(|| read(entry).map(Change::EraseReactions))
}

/// Decodes CLIENT_JOIN, which has two stored forms: a registration, or a session's profile. The second factor stands beside the fields of [`Registration`].
fn client_join(entry: &Message) -> Option<Change> {
    #[derive(Deserialize)]
    struct Beside {
        factor: Option<FactorProof>,
    }
    let Some(registration) = read(entry) else { return read(entry).map(Change::SessionProfile) };
    Some(Change::Register(registration, read(entry).and_then(|Beside { factor }| factor)))
}

/// A request has many items, and each becomes an entry.
fn imported_item(entry: &Message) -> Option<ImportItem> {
    read::<Import>(entry)?.items.pop()
}

/// `entry`, an EDIT, REACT, PIN or DELETE, with another `index` of its message. Fields that this version does not know are kept.
pub(super) fn with_index(entry: Message, index: crate::domain::Index) -> Message {
    let mut content: serde_json::Map<_, _> = read(&entry).unwrap_or_default();
    content.retain(|name, _| name != "$");
    content.insert("index".into(), index.into());
    entry.with_content(&content)
}

/// An entry with its change. Clones share both, and it is stored as the entry alone.
#[derive(Clone)]
pub(crate) struct Decoded {
    entry: Entry,
    /// `None` for a CHAT, the most frequent entry, which so needs no allocation.
    change: Option<Arc<Change>>,
}

impl Decoded {
    pub(crate) fn change(&self) -> &Change {
        self.change.as_deref().unwrap_or(&Change::Chat)
    }

    /// The same change, as the entry at `seq` with this `timestamp`.
    pub(crate) fn at(&self, seq: Option<crate::domain::Index>, timestamp: Option<u64>) -> Self {
        let entry = Message { seq, timestamp, ..Message::clone(&self.entry) }.into();
        Self { entry, change: self.change.clone() }
    }

    /// The sender of a CREATE, and the accounts that it names.
    pub(crate) fn members(&self) -> BTreeSet<String> {
        let named = if let Change::Create(create) = self.change() { &*create.members } else { &[] };
        super::members_of(&self.sender_id, named)
    }
}

impl From<Entry> for Decoded {
    fn from(entry: Entry) -> Self {
        let change = (entry.kind() != Kind::Chat).then(|| Change::of(&entry).into());
        Self { entry, change }
    }
}

impl From<Message> for Decoded {
    fn from(msg: Message) -> Self {
        Entry::from(msg).into()
    }
}

/// Shows only the entry, which hides a content with a secret.
impl fmt::Debug for Decoded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.entry.fmt(f)
    }
}

impl Deref for Decoded {
    type Target = Entry;

    fn deref(&self) -> &Entry {
        &self.entry
    }
}

impl Serialize for Decoded {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Serialize::serialize(&self.entry, serializer)
    }
}

impl<'de> Deserialize<'de> for Decoded {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        <Entry as Deserialize>::deserialize(deserializer).map(Self::from)
    }
}
