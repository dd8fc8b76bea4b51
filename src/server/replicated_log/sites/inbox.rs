//! The changes that have arrived from other sites, until the leader can append them.
//!
//! Applying an entry must never wait for another site. So all waiting happens here: for the records that a change needs, for the blocks
//! that turn its stamps into indexes, and for its files. Each *lane* keeps its order, and holds up no other one. Only a message that
//! waits for the bytes of its files is overtaken, by those of other sessions.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::handover::awaited_files;
use super::leader::Context;
use super::link::Versions;
use super::localiser::{Localised, Localiser, Progress};
use super::mesh::Mesh;
use crate::domain::Index;
use crate::protocol::RecordType;
use crate::server::chat_state::sites::directory::{Class, Subject};
use crate::server::chat_state::sites::standing::Standing;
use crate::server::chat_state::sites::{Change, Stamp};
use crate::server::replicated_log::upkeep::is_due;

/// With this many bytes of rows waiting, no more are asked for. With twice as many, none are taken.
const WAITING_BYTES_MAX: usize = 16 << 20;
/// The leader appends nothing of other sites while this many entries are not applied. So its own clients never wait behind a long copy.
const UNAPPLIED_MAX: Index = 512;
/// How often parcels look whether their files have come. That reads all files.
const FILES_LOOK: Duration = Duration::from_millis(200);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum LaneId {
    Outcomes(Subject),
    /// The requests and claims of a site.
    Requests(Subject, String),
    Copy(Subject),
    Parcel(Subject),
}

#[derive(Debug, Default)]
struct Lane {
    waiting: VecDeque<Arrival>,
    /// The index of its last entry.
    proposed: Index,
    /// For a copy: the version after all that waits or was proposed.
    version: Stamp,
}

#[derive(Debug)]
pub(super) struct Arrival {
    pub(super) from: String,
    pub(super) at: Instant,
    needs: Arc<Versions>,
    pub(super) change: Change,
    pub(super) progress: Progress,
}

#[derive(Debug, Default)]
pub(super) struct Inbox {
    lanes: BTreeMap<LaneId, Lane>,
    bytes: usize,
    /// The index of the last entry that reserves or uses a file.
    files_proposed: Index,
    files_look_at: Option<Instant>,
}

fn size_of_change(change: &Change) -> usize {
    if let Change::Row(_, row) = change { 1024 + row.text().1 } else { 0 }
}

impl Inbox {
    /// Whether something of `subject` is on its way into the state.
    pub(super) fn has(&self, subject: &Subject) -> bool {
        self.lanes.contains_key(&LaneId::Copy(subject.clone()))
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes >= WAITING_BYTES_MAX
    }

    /// Takes `change`, unless it is a copy that is known or does not follow.
    pub(super) fn push(&mut self, from: &str, needs: &Arc<Versions>, change: Change, cx: &Context) {
        let id = match &change {
            Change::Record(subject, _) => LaneId::Copy(subject.clone()),
            Change::Row(room_id, _) if self.bytes < 2 * WAITING_BYTES_MAX => {
                LaneId::Copy(Class::Rows.of(room_id))
            }
            Change::Request(request) => LaneId::Requests(request.subject.clone(), from.into()),
            Change::Claim(subject, _) => LaneId::Requests(subject.clone(), from.into()),
            Change::Adopt(room_id, _) => LaneId::Copy(Class::Rows.of(room_id)),
            Change::Parcel(parcel) => LaneId::Parcel(parcel.subject.clone()),
            Change::Outcome(subject, ..) => LaneId::Outcomes(subject.clone()),
            _ => return,
        };
        let stored = if let LaneId::Copy(subject) = &id {
            cx.storage().stamps().version(subject)
        } else {
            0
        };
        let lane = self.lanes.entry(id).or_default();
        lane.version = match (&change, lane.version.max(stored)) {
            (Change::Record(_, record), known) if record.version > known => record.version,
            (Change::Row(_, row), known) if row.continues(known, &cx.storage().sites) => row.stamp,
            (Change::Record(..) | Change::Row(..), _) => return,
            (Change::Request(new), _)
                if lane.waiting.iter().rev().any(
                    |it| matches!(&it.change, Change::Request(it) if it.number == new.number),
                ) =>
            {
                return;
            }
            _ => 0,
        };
        self.bytes += size_of_change(&change);
        lane.waiting.push_back(Arrival {
            from: from.into(),
            at: cx.step.now,
            needs: needs.clone(),
            progress: Progress::default(),
            change,
        });
    }

    /// The link to `site` has ended. What its changes need may never come, and the next link repeats them.
    pub(super) fn forget(&mut self, site: &str) {
        for (id, lane) in &mut self.lanes {
            if lane.waiting.iter().any(|it| it.from == site) {
                self.bytes -=
                    lane.waiting.iter().map(|it| size_of_change(&it.change)).sum::<usize>();
                lane.waiting.retain(|it| {
                    it.from != site
                        && (!matches!(id, LaneId::Copy(_))
                            || matches!(it.change, Change::Adopt(..)))
                });
                lane.version = 0;
            }
        }
    }

    /// Appends what is ready.
    pub(super) fn append_ready(&mut self, mesh: &Mesh, cx: &mut Context) {
        let applied = cx.storage().applied();
        let has_parcels = matches!(self.lanes.keys().next_back(), Some(LaneId::Parcel(_)));
        let looks = has_parcels && is_due(&mut self.files_look_at, FILES_LOOK, cx.step.now);
        let awaited = looks.then(|| awaited_files(cx.engine).0);
        for lane in self.lanes.values_mut() {
            // The session of each message that is passed over.
            let mut passed = Vec::new();
            while let Some(arrival) = lane.waiting.get_mut(passed.len())
                && (cx.engine.log.last() < applied + UNAPPLIED_MAX || lane.proposed <= applied)
                && has_all(&arrival.needs, cx)
            {
                let (session, is_settled) = (arrival.session(), lane.proposed <= applied);
                let files_proposed = &mut self.files_proposed;
                let local = match () {
                    () if is_obsolete(&arrival.change, cx) => Some(Localised::Known),
                    () if !arrival.is_due(mesh, awaited.as_ref(), cx) => None,
                    () if session.is_some() && passed.contains(&session) => {
                        Some(Localised::LacksFiles)
                    }
                    () => Localiser { cx, arrival, is_settled, files_proposed }.change(),
                };
                match local {
                    Some(Localised::LacksFiles) => {
                        passed.push(session);
                        continue;
                    }
                    Some(Localised::Ready(change)) => {
                        let Some(index) = cx.append(*change) else { break };
                        lane.proposed = index;
                    }
                    Some(Localised::Known) => {}
                    None => break,
                }
                self.bytes -= size_of_change(&arrival.change);
                lane.waiting.remove(passed.len());
            }
        }
        self.lanes.retain(|_, lane| !lane.waiting.is_empty() || lane.proposed > applied);
    }
}

impl Arrival {
    /// The session in whose order it must stay.
    fn session(&self) -> Option<String> {
        let Change::Request(request) = &self.change else { return None };
        request.entry.session.clone().filter(|_| {
            matches!(request.entry.record_type(), RecordType::Chat | RecordType::Delete)
        })
    }

    /// Whether its link and this site are ready for it. `awaited` is what lacks files, if that is known now.
    fn is_due(&self, mesh: &Mesh, awaited: Option<&BTreeSet<Subject>>, cx: &Context) -> bool {
        let (sites, link) =
            (&cx.storage().sites, mesh.links.get(&self.from).filter(|it| it.has_records));
        match &self.change {
            Change::Row(room_id, _) => link.is_some() && !sites.is_withdrawing(room_id),
            Change::Request(it) => {
                sites.publishes(&it.subject)
                    && link.is_some_and(|link| !link.pasts.is_open(&it.subject.name))
            }
            Change::Parcel(it) => {
                let stays = it.tenure.is_frozen
                    || cx.directory().next_home(&Class::Site.of(cx.own())).is_none();
                // A site that leaves may be the only one that has a file of any room.
                let lacks = |owner: &Subject| {
                    it.subject.class == Class::Site || self.needs.contains_key(owner)
                };
                stays
                    && sites.standing() == Standing::Linked
                    && awaited.is_some_and(|it| !it.iter().any(lacks))
            }
            _ => true,
        }
    }
}

fn has_all(needs: &Versions, cx: &Context) -> bool {
    needs.iter().all(|(it, version)| {
        cx.storage().stamps().version(it) >= *version || !cx.directory().is_held_by(it, cx.own())
    })
}

/// Whether the entry would do nothing.
fn is_obsolete(change: &Change, cx: &Context) -> bool {
    let sites = &cx.storage().sites;
    match change {
        Change::Row(room_id, _) => {
            !sites.directory().is_held_by(&Class::Rows.of(room_id), cx.own())
        }
        Change::Record(subject, _) => !sites.directory().is_held_by(subject, cx.own()),
        Change::Outcome(subject, number, _) => sites.outbox().get(subject, *number).is_none(),
        Change::Claim(subject, _) => !sites.directory().may_grant(subject),
        Change::Request(it) => {
            sites.intake().outcome(&it.from, &it.subject, it.number).is_some()
                || !sites.directory().is_own(&it.subject)
        }
        Change::Parcel(parcel) => !sites.directory().awaits(parcel),
        _ => false,
    }
}
