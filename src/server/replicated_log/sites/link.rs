//! The connection between the leaders of two sites, and what they send on it. It loses nothing while it lasts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use super::detour::Detour;
use super::leader::Context;
use super::pasts::Pasts;
use crate::domain::UserId;
use crate::domain::ids::partners;
use crate::network::ConnId;
pub(crate) use crate::protocol::sites::packets::{Beat, Packet, SitePacket, Versions};
use crate::protocol::{Message, PeerMessage, RecordType};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::sites::directory::{Class, Subject, Value};
use crate::server::chat_state::sites::moves::Tenure;
use crate::server::chat_state::sites::rows::Body;
use crate::server::chat_state::sites::{Change, Stamp};
use crate::server::chat_state::store::Read;
use crate::server::planted::ChatFault;
use crate::server::step::Step;

/// The most offers in a packet.
const OFFERS_MAX: usize = 2000;
/// A step reads no further page for a link after this many rows and records, because the node is locked meanwhile.
const SERVED_MAX: usize = 256;

impl Packet {
    pub(super) fn into_message(self) -> Message<PeerMessage> {
        Message::new("", PeerMessage::Site(SitePacket { packet: self }.into()))
    }
}

#[derive(Debug)]
pub(super) struct Link {
    /// On a detour, that of the third site.
    pub(super) conn: ConnId,
    pub(super) detour: Option<Detour>,
    pub(super) opened_at: Instant,
    pub(super) heard_at: Instant,
    /// How many bytes of the next packet had arrived at the last beat.
    pub(super) unfinished: Option<usize>,
    /// The last one of the other side.
    pub(super) beat: Beat,
    /// The homes whose changes the other side gets without asking, besides those of this site.
    pub(super) eager: BTreeSet<String>,
    pub(super) to_offer: BTreeSet<Subject>,
    /// This side's last one.
    pub(super) said: Beat,
    /// What this side has said that it seeks, and what the other one has.
    pub(super) sought: [Vec<String>; 2],
    /// Whether both sides have the other's first records. Until then either may know of a right that was taken away, so rows and
    /// requests wait.
    pub(super) has_records: bool,
    pub(super) pasts: Pasts,
    /// The parcels that the other side has been sent.
    pub(super) handed: BTreeMap<Subject, Tenure>,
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
            detour: None,
            sought: Default::default(),
            said: Beat {
                lacks_records: true,
                takes_clicks: true,
                upgrade: Some(cx.engine.site_upgrade()),
                ..Beat::default()
            },
            has_records: ChatFault::UnknownSender.is_planted(),
            pasts: Pasts::default(),
            handed: BTreeMap::new(),
            to_send: BTreeMap::new(),
            requested: Versions::new(),
            unanswered: BTreeSet::new(),
        }
    }

    pub(super) fn send(&self, packet: Packet, step: &Step) {
        let packet = match &self.detour {
            Some(detour) => detour.wrap(packet),
            None => packet,
        };
        step.cm.send_to_conn(self.conn, &packet.into_message().to_frame());
    }

    pub(super) fn has_space(&self, step: &Step) -> bool {
        step.cm.spare_bytes(self.conn) > 0 && self.detour.as_ref().is_none_or(Detour::has_space)
    }

    pub(super) fn send_offers(&mut self, site: &String, cx: &Context) {
        if !self.has_space(cx.step) {
            return;
        }
        let next = std::iter::from_fn(|| self.to_offer.pop_first()).take(OFFERS_MAX);
        let offers = versions(cx.storage(), next.filter(|it| cx.directory().is_held_by(it, site)));

        if !offers.is_empty() {
            self.send(Packet::Offer(offers), cx.step);
        }
    }

    /// Tells the other side how far the first comparison has got. `lacks_records` says whether any that it has offered is missing.
    pub(super) fn begin(&mut self, lacks_records: bool, step: &Step) {
        let is_told =
            self.to_offer.is_empty() && self.to_send.keys().all(|it| it.class == Class::Rows);
        let is_done = self.beat.has_offered && !lacks_records;
        if is_told && (!self.said.has_offered || self.said.lacks_records && is_done) {
            (self.said.has_offered, self.said.lacks_records) = (true, !is_done);
            self.send(Packet::Beat(self.said.clone()), step);
        }
        self.has_records |= is_done && !self.beat.lacks_records;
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
            if !self.has_records
                || self.pasts.is_open(&subject.name) && !cx.directory().is_frozen(subject)
            {
                return true;
            }
            let Some(outcome) = cx.storage().sites.intake().outcome(site, subject, *number) else {
                return true;
            };
            let outcome = Change::Outcome(subject.clone(), *number, outcome.err());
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
            .map(|it| Change::Row(subject.name.as_str().into(), it.into()))
            .collect(),
    })
}

/// The records that must precede `change`. Otherwise a message could overtake its sender, or the closing of its room.
pub(super) fn needs_of(storage: &ReplicatedStorage, change: &Change) -> Vec<Subject> {
    let mentioned = |text: &str| storage.people.mentioned_accounts(&Message::chat("", text));
    let (room_id, mut users, more) = match change {
        Change::Record(subject, record) if let Value::Rules(rules) = &record.value => {
            (subject.name.as_str(), rules.users().map(UserId::from).collect(), Vec::new())
        }
        Change::Record(_, record) if let Value::Site(site) = &record.value => {
            return site
                .withdrawals
                .iter()
                .flat_map(|it| [it.subject.clone(), Class::Person.of(&it.entry.sender_id)])
                .collect();
        }
        Change::Row(room_id, row) => {
            let mut users = mentioned(row.text().0);
            if let Body::Said { msg, marks, .. } = &row.body {
                users.extend_from_slice(&marks.grouped);
                users.push(msg.sender_id.clone());
            }
            users.retain(|_| !ChatFault::UnknownSender.is_planted());
            (room_id.as_str(), users, vec![Class::Rules.of(room_id)])
        }
        Change::Request(request) => {
            // A command names accounts in many fields.
            let (entry, content) = (&request.entry, request.entry.content.text_or_json());
            let named = content
                .split('"')
                .filter(|it| storage.account(it).is_some())
                .chain([&*entry.sender_id]);
            (
                entry.room_id.as_str(),
                named.map(UserId::from).chain(mentioned(content)).collect(),
                // An invitation must not overtake the KICK before it.
                Some(request.subject.clone())
                    .into_iter()
                    .chain(
                        (entry.record_type() == RecordType::Invite)
                            .then(|| Class::Rules.of(&entry.room_id)),
                    )
                    .chain(storage.sites.directory().groups_in(content))
                    .collect(),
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
        .chain(storage.sites.directory().with_withdrawals().cloned())
        .collect()
}
