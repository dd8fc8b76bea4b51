//! SITE between the leaders of two sites.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::domain::{RoomId, UserId};
use crate::protocol::content::bots::CommandStep;
use crate::protocol::content::sites::LinkStatus;
use crate::protocol::content::upgrade::SiteUpgrade;
use crate::protocol::sites::changes::{Change, Stamp, Stray};
use crate::protocol::sites::directory::{Record, Subject};

/// The content of a SITE between servers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SitePacket {
    pub(crate) packet: Packet,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Packet {
    /// The first packet in each direction, with the record of the sender's site.
    Hello {
        to: String,
        record: Arc<Record>,
        #[serde(default)]
        protocol: Protocol,
    },
    /// In its place: the record that has removed the receiver, or replaced it by a restored copy.
    Removed(Arc<Record>),
    Beat(Beat),
    /// Plumtree's IHAVE: the versions that the sender has.
    Offer(Versions),
    /// Asks for what follows the version `after`, which was offered up to `promised`.
    Want {
        subject: Subject,
        after: Stamp,
        promised: Stamp,
    },
    /// Plumtree's GRAFT or PRUNE: whether the sender wants the changes of a home without asking.
    Eager(String, bool),
    /// A record or some rows, and the version of their subject that the sender has.
    Page {
        subject: Subject,
        version: Stamp,
        is_answer: bool,
        needs: Versions,
        changes: Vec<Change>,
    },
    /// A request, an outcome or a claim, to be applied when the receiver has these versions.
    Direct(Versions, Change),
    Typing {
        user: UserId,
        room_id: RoomId,
        thread: Stamp,
    },
    /// A step of a click for this bot, or one of its private replies.
    Click(UserId, CommandStep),
    /// The people who are connected at a site.
    Online(String, BTreeSet<UserId>),
    /// From a leader to its followers.
    Report(Vec<LinkStatus>),
    /// A step in the comparison of a room.
    Past(RoomId, Word),
    /// A packet of a link through a third site.
    Relayed(Box<Relayed>),
    /// The sites that the sender does not reach, from now on.
    Seek(Vec<String>),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Protocol {
    /// The log has no MIGRATE yet.
    #[default]
    Old,
    Ready,
    New,
}

/// Sent each second, and at each step of a link's beginning.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the wire")]
pub(crate) struct Beat {
    /// Whether the sender has offered all that it had when the link began.
    pub(crate) has_offered: bool,
    /// Whether it lacks nothing that the receiver has offered.
    pub(crate) is_current: bool,
    /// Whether it has no use for the link.
    pub(crate) is_spare: bool,
    /// Whether it has yet to take the receiver's first records, and to offer those that it has merged.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) lacks_records: bool,
    /// Always true. Version 0.9 sends no [`Packet::Click`] without it.
    pub(crate) takes_clicks: bool,
    /// The sites that the receiver [seeks](Packet::Seek), and to which the sender has a direct link.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) hears: Vec<String>,
    /// Absent before the first beat of a link. A site whose beat lacks it is too old, and is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) upgrade: Option<SiteUpgrade>,
}

pub(crate) type Versions = BTreeMap<Subject, Stamp>;

/// What is to be done next about a room. The first four are the home's words, and the others the mirror's.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Word {
    /// Asks for the last stamp up to this one.
    Probe(Stamp),
    Read {
        base: Stamp,
        after: Stamp,
    },
    /// The home has all rows up to `last`, and its room ends with `version`.
    Rewind {
        base: Stamp,
        last: Stamp,
        version: Stamp,
    },
    /// The same for a room that the mirror may not store.
    Drop(Stamp),
    Version(Stamp),
    Floor(Stamp),
    /// The rows after `after`, of a room that ends with `last`.
    Rows {
        base: Stamp,
        after: Stamp,
        last: Stamp,
        needs: Versions,
        strays: Vec<Stray>,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Relayed {
    pub(crate) from: String,
    pub(crate) to: String,
    /// Tells it from earlier detours.
    pub(crate) id: u64,
    /// 0 for the packet that asks for the link.
    pub(crate) number: u64,
    /// How many packets the sender has received.
    pub(crate) received: u64,
    pub(crate) packet: Packet,
}
