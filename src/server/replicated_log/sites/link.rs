//! The connection between the leaders of two sites, and what they send on it. It loses nothing while it lasts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use serde::{Deserialize, Serialize};

use super::leader::Context;
use crate::domain::content::sites::LinkStatus;
use crate::domain::ids::partners;
use crate::domain::{Kind, Message};
use crate::network::ConnId;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::sites::directory::{Class, Record, Subject, Value};
use crate::server::chat_state::sites::rows::Body;
use crate::server::chat_state::sites::{Change, Stamp};
use crate::server::chat_state::store::Read;
use crate::server::planted::ChatFault;
use crate::server::step::Step;

/// The most offers in a packet.
const OFFERS_MAX: usize = 2000;
/// A step reads no further page for a link after this many rows and records, because the node is locked meanwhile.
const SERVED_MAX: usize = 256;

pub(super) type Versions = BTreeMap<Subject, Stamp>;

/// The content of a SITE between servers.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Envelope {
    pub(super) packet: Packet,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Packet {
    /// The first packet in each direction, with the record of the sender's site.
    Hello {
        to: String,
        record: Arc<Record>,
    },
    /// In its place: the record that has removed the receiver.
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
        user: String,
        room_id: String,
        thread: Stamp,
    },
    /// The people who are connected at a site.
    Online(String, BTreeSet<String>),
    /// From a leader to its followers.
    Report(Vec<LinkStatus>),
}

impl Packet {
    pub(super) fn into_message(self) -> Message {
        Message::of(Kind::Site, "").with_content(&Envelope { packet: self })
    }
}

/// Sent each second.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Beat {
    /// Whether the sender has offered all that it had when the link began.
    pub(super) has_offered: bool,
    /// Whether it lacks nothing that the receiver has offered.
    pub(super) is_current: bool,
    /// Whether it has no use for the link.
    pub(super) is_spare: bool,
}

#[derive(Debug)]
pub(super) struct Link {
    pub(super) conn: ConnId,
    pub(super) opened_at: Instant,
    pub(super) heard_at: Instant,
    /// How many bytes of the next packet had arrived at the last beat.
    pub(super) unfinished: Option<usize>,
    /// The last one of the other side.
    pub(super) beat: Beat,
    /// The homes whose changes the other side gets without asking, besides those of this site.
    pub(super) eager: BTreeSet<String>,
    pub(super) to_offer: BTreeSet<Subject>,
    pub(super) has_offered: bool,
    /// The version after which each is to be sent, and the promised one if that was asked for.
    pub(super) to_send: BTreeMap<Subject, (Stamp, Option<Stamp>)>,
    /// The number of the last request that was sent for each subject.
    pub(super) requested: Versions,
    /// The requests of the other side whose outcome it has not been sent.
    pub(super) unanswered: BTreeSet<(Subject, Stamp)>,
}

impl Link {
    pub(super) fn new(conn: ConnId, cx: &Context) -> Self {
        let compared = all_subjects(cx.storage())
            .filter(|it| it.class != Class::Rows || !ChatFault::LostLastMessage.is_planted());
        Self {
            conn,
            opened_at: cx.step.now,
            heard_at: cx.step.now,
            unfinished: None,
            beat: Beat::default(),
            eager: BTreeSet::new(),
            to_offer: compared.collect(),
            has_offered: false,
            to_send: BTreeMap::new(),
            requested: Versions::new(),
            unanswered: BTreeSet::new(),
        }
    }

    pub(super) fn send(&self, packet: Packet, step: &Step) {
        step.cm.send_to_conn(self.conn, &packet.into_message().to_frame());
    }

    pub(super) fn has_space(&self, step: &Step) -> bool {
        step.cm.spare_bytes(self.conn) > 0
    }

    pub(super) fn send_offers(&mut self, site: &String, cx: &Context) {
        if !self.has_space(cx.step) {
            return;
        }
        let next = std::iter::from_fn(|| self.to_offer.pop_first()).take(OFFERS_MAX);
        let offers = versions(cx.storage(), next.filter(|it| cx.directory().is_held_by(it, site)));
        self.has_offered |= self.to_offer.is_empty();
        if !offers.is_empty() {
            self.send(Packet::Offer(offers), cx.step);
        }
    }

    /// Sends the pages that are due. One that waits for a block stays due.
    pub(super) fn send_pages(&mut self, site: &String, cx: &Context) {
        let (mut due, mut served, storage) = (std::mem::take(&mut self.to_send), 0, cx.storage());
        due.retain(|subject, (after, promised)| {
            if served >= SERVED_MAX || !self.has_space(cx.step) {
                return true;
            }
            let version = if cx.directory().is_held_by(subject, site) {
                storage.stamps().version(subject)
            } else {
                0
            };
            let page = if version > 0 {
                page_of(storage, subject, *after, promised.unwrap_or(0))
            } else {
                Ok(Vec::new())
            };
            let Ok(changes) = page else { return true };
            served += changes.len();
            let needs = versions(storage, changes.iter().flat_map(|it| needs_of(storage, it)));
            self.send(
                Packet::Page {
                    subject: subject.clone(),
                    version,
                    is_answer: promised.is_some(),
                    needs,
                    changes,
                },
                cx.step,
            );
            false
        });
        self.to_send = due;
    }

    /// Tells the other side what has become of its requests.
    pub(super) fn send_outcomes(&mut self, site: &String, cx: &Context) {
        let mut open = std::mem::take(&mut self.unanswered);
        open.retain(|(subject, number)| {
            let Some(taken) =
                cx.storage().sites.intake().get(site, subject).filter(|it| it.last >= *number)
            else {
                return true;
            };
            let outcome =
                Change::Outcome(subject.clone(), *number, taken.refusals.get(number).copied());
            let results = [Class::Rules, Class::Rows].map(|it| it.of(&subject.name));
            let results = results
                .into_iter()
                .filter(|it| subject.class == Class::Room && cx.directory().is_held_by(it, site));
            self.send(
                Packet::Direct(versions(cx.storage(), results.chain([subject.clone()])), outcome),
                cx.step,
            );
            false
        });
        self.unanswered = open;
    }
}

pub(super) fn all_subjects(storage: &ReplicatedStorage) -> impl Iterator<Item = Subject> {
    storage
        .sites
        .directory()
        .records
        .keys()
        .cloned()
        .chain(storage.rooms().map(|it| Class::Rows.of(it)))
}

/// The versions of those `subjects` that this site has.
pub(super) fn versions(
    storage: &ReplicatedStorage,
    subjects: impl IntoIterator<Item = Subject>,
) -> Versions {
    subjects
        .into_iter()
        .map(|it| (storage.stamps().version(&it), it))
        .filter(|it| it.0 > 0)
        .map(|(version, it)| (it, version))
        .collect()
}

fn page_of(
    storage: &ReplicatedStorage,
    subject: &Subject,
    after: Stamp,
    promised: Stamp,
) -> Read<Vec<Change>> {
    Ok(match storage.sites.directory().records.get(subject) {
        Some(record) => vec![Change::Record(subject.clone(), record.clone())],
        None => storage
            .stamps()
            .rows_after(&subject.name, after, promised)?
            .into_iter()
            .map(|it| Change::Row(subject.name.clone(), it.into()))
            .collect(),
    })
}

/// The records that must precede `change`. Otherwise a message could overtake its sender, or the closing of its room.
pub(super) fn needs_of(storage: &ReplicatedStorage, change: &Change) -> Vec<Subject> {
    let mentioned = |text: &str| {
        storage
            .people
            .mentioned_accounts(&Message { content: text.into(), ..Message::of(Kind::Chat, "") })
    };
    let (room_id, mut users, more) = match change {
        Change::Record(subject, record) if let Value::Rules(rules) = &record.value => {
            (&subject.name, rules.users().map(String::from).collect(), None)
        }
        Change::Row(room_id, row) => {
            let mut users = mentioned(row.text().0);
            if let Body::Said { msg, .. } = &row.body {
                users.push(msg.sender_id.clone());
            }
            users.retain(|_| !ChatFault::UnknownSender.is_planted());
            (room_id, users, Some(Class::Rules.of(room_id)))
        }
        Change::Request(request) => {
            // A command names accounts in many fields.
            let (entry, content) = (&request.entry, request.entry.content.text_or_json());
            let named = content
                .split('"')
                .filter(|it| storage.account(it).is_some())
                .chain([&*entry.sender_id]);
            (
                &entry.room_id,
                named.map(String::from).chain(mentioned(content)).collect(),
                Some(request.subject.clone()),
            )
        }
        _ => return Vec::new(),
    };
    users.extend(partners(room_id).into_iter().flat_map(|(one, other)| [one.into(), other.into()]));
    users
        .iter()
        .map(|it| Class::Person.of(it))
        .chain([Class::Room.of(room_id)])
        .chain(more)
        .collect()
}
