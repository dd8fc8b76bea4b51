//! The replicated state machine: messages and rooms, sessions with the ids of their messages, and accounts.
//!
//! The state is made of parts, each a type with private fields. [`Change`](crate::protocol::Change) decodes an entry. [`apply`] passes it on to one of the [`editors`],
//! which may change only some of the parts. [`rights`] answers who may do what.
//!
//! | part | has | is changed by |
//! |---|---|---|
//! | [`people`] | accounts, sessions with the last 1,024 ids of each, invitation links | CLIENT_JOIN, ACCOUNT, LOGIN, PROFILE |
//! | [`rooms`] | access, members, titles, topics and rules | ROOM, INVITE, KICK, TOPIC, MODE |
//! | [`messages`] | the history of each room, and its pins | CHAT, EDIT, REACT, DELETE, FORGET, ERASE |
//! | [`files`] | which files there are | UPLOAD, FILE_SYNCED |
//! | [`marks`] | each person's list of rooms, read markers, inbox and timers | FOLLOW, READ, MARK, TIMER |
//! | [`mail`] | the address of each account, and the mails that it is owed | MAIL |
//! | [`certificates`] | what was ordered through ACME | CERTIFICATE |
//! | [`settings`] | the chat's own settings | SETTINGS |
//! | [`audit`] | the audit trail | changes of rights |
//! | [`jumps`] | the jumps of the log time that are not confirmed | NOOP, AUDIT |
//! | [`sites`] | the homes of rooms and accounts, and what waits for them | SITE |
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

use crate::domain::Index;
use crate::protocol::content::ancestry::terms::TermEnds;

mod apply;
pub(crate) mod archive;
pub(crate) mod audit;
pub(crate) mod certificates;
mod chain;

mod editors;
mod effect;
pub(crate) mod enrolment;
mod events;
pub(crate) mod export;
pub(crate) mod files;
mod firing;
pub(crate) mod imports;
mod inbox_view;
pub(crate) mod jumps;
pub(crate) mod mail;
pub(crate) mod marks;
pub mod messages;
mod names;
mod overview;
pub(crate) mod people;
pub(crate) mod push;
pub(crate) mod quotations;
mod reach;
mod refusals;
mod relation;
mod released;
pub(crate) mod repeating;
mod resolver;
pub(crate) mod retention;
pub(crate) mod rights;
pub mod rooms;
pub(crate) mod settings;
mod shared_map;
mod shared_table;
pub(crate) mod sites;
mod snapshot;
pub(crate) mod store;
mod unreadable;
pub(crate) mod upgrade;

pub use accounts::{Account, Login};
pub(crate) use editors::{MarkEditor, MessageEditor, PeopleEditor, RoomEditor};
pub(crate) use effect::Denial;
pub use effect::Effect;
pub(crate) use effect::Noted;
pub(crate) use messages::MessageStorage;
#[doc(hidden)]
pub use messages::Room;
pub(super) use names::KEEPS_APART;
pub(crate) use overview::Overview;
pub(crate) use people::People;
pub(crate) use people::former::Erasure;
pub(crate) use people::tags::Tag;
pub use people::{accounts, sessions};
use relation::Relation;
pub(crate) use rights::Rights;
pub use rooms::access::Access;
pub(crate) use rooms::invitations::{members_of, members_of_entry};
pub use sessions::Session;
pub(crate) use sessions::{SESSION_IDS_MAX, SESSION_KEPT_MS};
use shared_map::SharedMap;
use shared_table::SharedTable;
pub(crate) use snapshot::Online;

/// The last applied entry, and the rules that hold from there on.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Now {
    pub(crate) index: Index,
    /// The log time: its [timestamp](crate::domain::timestamp), in milliseconds since 1970.
    pub(crate) ms: u64,
    /// How far [`removal_ms`](Self::removal_ms) lags behind the log time.
    held_ms: u64,
    pub(crate) rules: upgrade::RulesVersion,
}

/// The messages, sessions and accounts after the applied entries.
#[derive(Clone, Debug, Default)]
pub struct ReplicatedStorage {
    pub(crate) now: Now,
    pub(crate) jumps: jumps::Jumps,
    /// Only the order of copies reads this, so it may begin at another entry on each server.
    pub(crate) terms: TermEnds,
    trial: Option<upgrade::trial::Trial>,
    pub(crate) people: People,
    pub(crate) rooms: rooms::Rooms,
    pub(crate) messages: MessageStorage,
    pub(crate) files: files::Files,
    pub(crate) marks: marks::Marks,
    pub(crate) settings: settings::ChatSettings,
    pub(crate) trail: audit::Trail,
    pub(crate) sites: sites::Sites,
    pub(crate) pushes: push::Pushes,
    pub(crate) imports: imports::Imports,
    pub(crate) certificates: certificates::Certificates,
    pub(crate) join_tokens: enrolment::JoinTokens,
    pub(crate) old_names: names::OldNames,
    chain: chain::Chain,
    /// How many entries could not be decoded since this state was made or loaded. It is not replicated.
    pub(crate) unreadable_entries: u64,
    /// The online sessions in the snapshot from which this state was loaded. The server takes them.
    pub(super) online: BTreeMap<String, Online>,
}

impl ReplicatedStorage {
    /// The state before the first entry.
    pub fn new() -> Self {
        Self::default()
    }

    /// Why the messages that this state has returned may be incomplete, or an entry was not applied: a block in the store could not be read.
    pub fn fault(&self) -> Option<String> {
        let id = self.messages.cache().unreadable()?;
        Some(format!("the block {id} of the history is missing or damaged"))
    }

    /// The index of the last applied entry.
    pub fn applied(&self) -> Index {
        self.now.index
    }

    /// The log time, in milliseconds since 1970.
    pub fn log_time_ms(&self) -> u64 {
        self.now.ms
    }
}

#[cfg(test)]
mod tests;
