//! Sites, in the replicated state: clusters that are one chat, although each has a log of its own.
//!
//! ```text
//!   site lyon                                   site oslo, the home of lobby
//!   41 CHAT in lobby: waits in the outbox ────▶ 907 SITE request: judged, and stored
//!   42 SITE row: stored, and acknowledged ◀──── the row 907, read from the history
//! ```
//!
//! Each room and account has one *home*, which decides its changes. The other sites append the results to their own logs, where these get
//! local indexes. So all that only reads sees one ordinary state.
//!
//! A site sends its current rows, not a log of changes. So a first copy, a catch-up and the news take the same path, and
//! no deleted text waits for a site that is away.
//!
//! | part | what it does |
//! |---|---|
//! | [`directory`] | the records: what there is, and where its home is |
//! | [`routing`], [`deciding`], [`outbox`], [`intake`] | which entries need a home, how they are applied, how they wait for it, and how it takes them once |
//! | [`withdrawal`] | the waiting entries that revoke a right |
//! | [`people`], [`rooms`], [`members`] | make records from the state, and the state from records |
//! | [`rows`], [`mirror`] | the same for the history of a room |
//! | [`grants`] | keeps an invitation from overtaking a deletion |
//! | [`readings`] | keeps a message that is copied again behind the read markers that never saw it |
//! | [`dropped`] | keeps such a message from reaching a client twice |
//! | [`references`] | the indexes and files that a message names |
//! | [`standing`] | how a site joins, is removed, and returns from a backup |
//! | [`epochs`], [`lineage`], [`branches`] | numbers that are never used twice; records and rooms that have forked |
//! | [`moves`], [`parcel`] | the hand-over to another home |
//! | [`survey`] | what operators are told of all this |
//!
//! The module `sites` of the [engine](crate::server::replicated_log) does the talking.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use self::branches::Branches;
use self::directory::{Directory, Subject};
use self::dropped::DroppedCopies;
use self::epochs::Epochs;
use self::intake::Intake;
use self::outbox::Outbox;
use self::readings::Readings;
use self::standing::Standing;
use super::store::{MessageStore, Needs, Read};
use super::upgrade::RulesVersion;
use super::{Denial, Effect, Now, ReplicatedStorage};
use crate::domain::{Index, RoomId};
pub(crate) use crate::protocol::sites::changes::{Change, SiteEntry, Stamp};
use crate::protocol::{Entry, Event, Message, RecordType};

pub(crate) mod branches;
mod deciding;
pub(crate) mod directory;
mod dropped;
mod emoji;
mod epochs;
mod grants;
mod groups;
mod intake;
mod leaving;
mod lineage;
mod members;
mod mirror;
pub(crate) mod moves;
pub(crate) mod outbox;
pub(crate) mod parcel;
mod people;
mod readings;
pub(crate) mod references;
mod rooms;
mod routing;
pub(crate) mod rows;
pub(crate) mod standing;
pub(crate) mod survey;
pub(crate) mod views;
mod withdrawal;

/// What a site knows of itself and of the others.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Sites {
    directory: Directory,
    standing: Standing,
    epochs: Epochs,
    /// For each room: the stamp up to which its rows were copied, and the index of the last entry that has done so.
    cursors: BTreeMap<RoomId, (Stamp, Index)>,
    outbox: Outbox,
    intake: Intake,
    /// The sites that the leader does not reach, each with the log time since which that is known.
    unreachable: BTreeMap<String, u64>,
    /// The sites that were unreachable when this site last caught up. Such a site may have the only copy of a private room's latest
    /// rules, so it stays in the room's audience until this site has caught up with it, too. Only under the rules of version 0.6.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    uncompared: BTreeSet<String>,
    /// Whether this first site has resumed after a restore, and has caught up with no other site since. It then makes no account,
    /// because another person may have got the name after the backup. Only under the rules of version 0.8.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    lacks_names: bool,
    /// Whether all sites run version 0.5, whose rules apply from then on. See [`Turn::Epoch`](crate::protocol::sites::directory::Turn::Epoch).
    #[serde(default, rename = "is_upgraded", skip_serializing_if = "std::ops::Not::not")]
    has_rules_0_5: bool,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    abandoned: Branches,
    /// Only under the rules of version 0.6.
    #[serde(default, skip_serializing_if = "Readings::is_empty")]
    readings: Readings,
    /// Only under the rules of version 0.7.
    #[serde(default, skip_serializing_if = "DroppedCopies::is_empty")]
    dropped: DroppedCopies,
    /// Whether an entry is being decided here. Its result is published even while the site catches up.
    #[serde(skip)]
    is_deciding: bool,
    #[serde(skip)]
    untold: Untold,
}

/// What applied entries have left for the engine. No part of the replicated state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Untold {
    /// What has changed, besides the rooms that have a new row.
    pub(crate) subjects: BTreeSet<Subject>,
    /// The sites that an operator takes for lost.
    pub(crate) doubted: Vec<String>,
    /// Whether a home or a next home has changed, so that sites need other rooms.
    pub(crate) has_moved: bool,
    /// What the last entry means for clients.
    pub(crate) notices: Vec<Notice>,
}

/// What clients are told of a SITE entry.
#[derive(Clone, Debug)]
pub(crate) enum Notice {
    /// The same as for this entry with this effect.
    Like(Entry, Effect),
    /// A message that notifies nobody.
    OldMessage(Entry),
    /// The entry with this number has left the outbox.
    Finished(Stamp, Entry, Effect),
    /// The rights in a room may have changed.
    Rights(RoomId),
    /// The notice that the answer to a question has changed.
    AskAgain(Event),
}

impl Change {
    pub(crate) fn into_entry(self) -> Message {
        Message::entry("", &SiteEntry { change: self })
    }
}

impl Now {
    /// `msg` with the index and the time of the entry that is being applied.
    fn stamp(self, msg: Message) -> Entry {
        Message { seq: Some(self.index), timestamp: Some(self.ms), ..msg }.into()
    }

    /// The same for an entry that is decoded already.
    fn restamp(self, entry: &Entry) -> Entry {
        entry.at(Some(self.index), Some(self.ms))
    }
}

impl Sites {
    pub(crate) fn directory(&self) -> &Directory {
        &self.directory
    }

    pub(crate) fn standing(&self) -> Standing {
        self.standing
    }

    /// Whether the rules of `version`, or later ones, are in force between the sites.
    pub(crate) fn has_rules(&self, version: RulesVersion) -> bool {
        version <= if self.has_rules_0_5 { RulesVersion::V0_5 } else { RulesVersion::V0_4 }
    }

    pub(crate) fn outbox(&self) -> &Outbox {
        &self.outbox
    }

    pub(crate) fn intake(&self) -> &Intake {
        &self.intake
    }

    pub(crate) fn unreachable(&self) -> &BTreeMap<String, u64> {
        &self.unreachable
    }

    /// The entries that the last applied entry has stored on behalf of other sites, or with their consent.
    pub(super) fn stored_entries(&self) -> impl Iterator<Item = &Entry> {
        self.untold.notices.iter().filter_map(|notice| match notice {
            Notice::Like(entry, Effect::Stored) => Some(entry),
            _ => None,
        })
    }

    /// For the engine, which takes it.
    pub(crate) fn untold(&mut self) -> &mut Untold {
        &mut self.untold
    }

    /// Whether this cluster is no site.
    pub(crate) fn is_empty(&self) -> bool {
        self.directory.own.is_empty()
    }

    fn notify(&mut self, notice: Notice) {
        self.untold.notices.push(notice);
    }
}

impl ReplicatedStorage {
    /// Makes sure that a SITE entry finds its blocks in memory.
    pub(super) fn prepare_for_sites(&self, entry: &SiteEntry) -> Read<()> {
        let prepare = |room_id, index| self.messages.prepare(Some(room_id), Needs::Entry(index));
        match &entry.change {
            Change::Row(room_id, row) => prepare(room_id, row.target),
            Change::Adopt(room_id, stray) => prepare(room_id, stray.row.target),
            Change::Withdraw(room_id, index) => prepare(room_id, *index),
            Change::Request(request) => self.prepare(&request.entry.clone().into()),
            Change::Release(subject, number) => {
                self.sites.outbox.get(subject, *number).map_or(Ok(()), |entry| self.prepare(entry))
            }
            Change::Record(..)
            | Change::Outcome(..)
            | Change::Claim(..)
            | Change::File { .. }
            | Change::Reach(..)
            | Change::Turn(_)
            | Change::Rewind { .. }
            | Change::Parcel(_) => Ok(()),
        }
    }

    /// Carries `entry` out, or lets it wait for its home. `before_ms` is the log time before it.
    pub(crate) fn route(&mut self, entry: &Entry, before_ms: u64) -> Effect {
        let change = if let crate::protocol::Change::Site(site) = entry.change() {
            Some(site.change.clone())
        } else {
            None
        };
        if self.sites.is_empty() && !matches!(change, Some(Change::Turn(_))) {
            return self.carry_out(entry, before_ms);
        }
        self.sites.directory.has_rules_0_7 = self.now.has_rules(RulesVersion::V0_7);
        self.sites.untold.notices.clear();
        self.marks.take_moved();
        let effect = match change {
            Some(change) => {
                self.apply_change(change).map_or_else(Effect::Refused, |()| Effect::Noted)
            }
            None => self.route_own(entry, before_ms),
        };
        for room_id in self.rooms.take_changed() {
            self.publisher().publish_room(&room_id, None);
        }
        for user in self.marks.take_moved() {
            self.publisher().publish_person(&user);
        }
        self.publisher().publish_withdrawals();
        effect
    }

    fn apply_change(&mut self, change: Change) -> Result<(), Denial> {
        match change {
            Change::Turn(turn) => return self.turn(turn),
            Change::Adopt(room_id, stray) => self.mirror().adopt(&room_id, stray.row),
            Change::Rewind { room_id, last, base, tail } => {
                self.mirror().rewind(&room_id, last, base, tail);
            }
            Change::Withdraw(room_id, index) => self.mirror().withdraw(&room_id, index),
            Change::Parcel(parcel) => self.take_parcel(*parcel),
            Change::Record(subject, record) => self.take_record(&subject, &record),
            Change::Row(room_id, row) => self.take_row(&room_id, *row),
            Change::Request(request) => self.take_request(*request),
            Change::Outcome(subject, number, refusal) => self.finish(&subject, number, refusal),
            Change::Release(subject, number) => self.release(&subject, number),
            Change::Claim(subject, site) => self.grant(&subject, site),
            Change::File { user, source, file } => {
                self.files.reserve_copy(self.now, user, source, file);
                self.sites.notify(Notice::Like(
                    Message::of(RecordType::FileSynced, "").into(),
                    Effect::Noted,
                ));
            }
            Change::Reach(site, is_reached) => {
                let must_compare = is_reached && self.sites.uncompared.contains(&site);
                if must_compare && self.sites.standing == Standing::Linked {
                    self.sites.standing = Standing::CatchingUp;
                }
                self.sites.unreachable.remove(&site);
                self.sites.unreachable.extend((!is_reached).then_some((site, self.now.ms)));
                self.sites.notify(Notice::AskAgain(Event::RoomsChanged));
            }
        }
        Ok(())
    }
}
