//! The decoder: an entry's JSON becomes a [`Change`] here, once. Preparing, routing, applying and answering take that value.
//!
//! A log keeps the JSON, because the hash chain covers it and an entry may have fields that this version does not know.
//!
//! Servers only append contents that they have encoded themselves, so an [unreadable](Change::Unreadable) entry is a fault of some version.
//! All versions must still give it the same effect, or their states would diverge. Its [`Fallback`] names that effect.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::accounts::{AccountEntry, FactorProof, LoginEntry, WithFactor};
use super::certificates::CertificateEntry;
use super::mail::MailEntry;
use super::push::PushEntry;
use super::rooms::{EraseReactions, Forgetting, Reservation};
use super::rules::RulesVersion::{self, V0_4, V0_5, V0_6, V0_7, V0_8, V0_9, V0_10};
use super::settings::{EnrolEntry, SettingsEntry};
use crate::domain::Index;
use crate::protocol::content::audit::Record;
use crate::protocol::content::bots::Delivered;
use crate::protocol::content::controls::Revision;
use crate::protocol::content::home::{CardChange, Mark, Pin, TeamChange};
use crate::protocol::content::import::{Import, ImportItem};
use crate::protocol::content::membership::RoomChange;
use crate::protocol::content::raft::Erase;
use crate::protocol::content::timer::TimerRequest;
use crate::protocol::content::{
    AccountContent, Away, Create, Deletion, Edit, Entrance, FileNumber, FileSynced, Follow, Invite,
    Kick, Mode, Naming, NewName, Presence, React, ReadPosition, ReadThread, Registration,
    TermStart, TopicChange,
};
use crate::protocol::sites::changes::SiteEntry;
use crate::protocol::{Message, RecordType};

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

    /// A change of the cluster's members, or a record that is no entry.
    Nothing,
    /// The content does not fit the entry's type.
    Unreadable(Fallback),
}

/// The effect of an unreadable entry. A new type takes one of the first two.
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
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn of(entry: &Message) -> Self {
        use Fallback::{OfAccount, OfAnybody, OfOperator, OfSession, OfUser, Refused, Skipped};
        use RecordType as T;
        let (change, fallback) = match entry.record_type() {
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
            T::Rules0_10 => return Self::Rules(V0_10),

            // Consensus applies these.
            T::Members | T::RequestVote | T::InstallSnapshot => return Self::Nothing,
        };
        change.unwrap_or(Self::Unreadable(fallback))
    }

    /// The room that this change of `entry` may make public or private.
    pub(crate) fn room_with_new_access<'a>(&'a self, entry: &'a Message) -> Option<&'a str> {
        match self {
            Self::Room(change) if !change.is_new => Some(&entry.room_id),
            Self::Account(AccountEntry { change: AccountContent::Access { room, .. }, .. }) => {
                Some(room)
            }
            _ => None,
        }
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
pub(crate) fn with_index(entry: Message, index: Index) -> Message {
    let mut content: serde_json::Map<_, _> = read(&entry).unwrap_or_default();
    content.insert("index".into(), index.into());
    entry.with_content(&content)
}

/// A content that is written to the log. [`Change::of`] reads it again.
pub(crate) trait Recorded: Serialize {
    const TYPE: RecordType;
}

macro_rules! recorded {
    ($($record_type:ident: $($content:ty),+;)*) => {
        $($(impl Recorded for $content {
            const TYPE: RecordType = RecordType::$record_type;
        })+)*
    };
}

recorded! {
    Delete: Deletion;
    Edit: Revision, Edit;
    React: React;
    Pin: Pin;
    Forget: Forgetting;
    Erase: Erase, EraseReactions;
    Import: Import;
    ClientJoin: Registration, WithFactor;
    JoinRoom: Entrance;
    Rename: NewName;
    Create: Create;
    Room: RoomChange;
    Invite: Invite;
    Follow: Follow;
    Topic: TopicChange;
    Mode: Mode;
    Kick: Kick;
    Away: Away;
    Read: ReadPosition;
    ReadThread: ReadThread;
    Mark: Mark;
    Timer: TimerRequest;
    Delivered: Delivered;
    Account: AccountEntry, AccountContent;
    Login: LoginEntry;
    Person: Naming;
    Profile: CardChange;
    Team: TeamChange;
    Push: PushEntry;
    Mail: MailEntry;
    Upload: Reservation;
    CancelUpload: FileNumber;
    FileSynced: FileSynced;
    Audit: Record;
    Enrol: EnrolEntry;
    Certificate: CertificateEntry;
    Settings: SettingsEntry;
    Site: SiteEntry;
    Noop: TermStart;
}
