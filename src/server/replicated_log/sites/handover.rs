//! The old home's part of a [hand-over](crate::server::chat_state::sites::moves): it sends the next home a parcel for each step.

use std::collections::{BTreeMap, BTreeSet};

use super::leader::Context;
use super::link::{Link, Packet, versions};
use super::mesh::Mesh;
use crate::domain::RoomId;
use crate::domain::ids::partners;
use crate::server::chat_state::files::Owner;
use crate::server::chat_state::retention::Retentions;
use crate::server::chat_state::sites::Change;
use crate::server::chat_state::sites::directory::{Class, Subject};
use crate::server::chat_state::sites::parcel::Packing;
use crate::server::chat_state::sites::standing::{Standing, Turn};
use crate::server::chat_state::sites::views::Router;
use crate::server::replicated_log::LogEngine;
use crate::server::replicated_log::services::files::is_on_its_way;

/// The most parcels on their way to one site.
const PARCELS_MAX: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Handover {
    /// What this site is giving away, as of the last look.
    moving: Vec<Subject>,
    /// The parcels whose marks wait for a block.
    packing: BTreeMap<Subject, Packing>,
}

impl Handover {
    /// Looks for what is to move, and takes back what was frozen for a site that is lost.
    pub(super) fn look(&mut self, cx: &mut Context) {
        let directory = cx.directory();
        let own = directory.placed().filter(|(_, it)| it.home == directory.own).map(|it| it.0);
        let due = own.filter(|it| directory.next_home(it).is_some() || directory.is_frozen(it));
        let (stranded, moving): (Vec<_>, _) =
            due.cloned().partition(|it| directory.is_stranded(it));
        self.moving = moving;
        self.packing.retain(|it, _| self.moving.contains(it));
        for subject in stranded {
            cx.append(Change::Turn(Turn::Move(subject, cx.own().clone())));
        }
    }

    pub(super) fn send(&mut self, mesh: &mut Mesh, cx: &Context) {
        let (directory, storage) = (cx.directory(), cx.storage());
        self.moving.retain(|it| directory.is_own(it));
        for link in mesh.links.values_mut() {
            link.handed.retain(|it, tenure| {
                directory.next_home(it).is_some() && directory.records[it].tenure == *tenure
            });
        }
        for subject in self.moving.iter().filter(|_| storage.sites.standing() == Standing::Linked) {
            let Some((next, _)) = directory.next_home(subject) else { continue };
            mesh.need(next, cx);
            let is_free = |it: &&mut Link| {
                it.has_records && it.handed.len() < PARCELS_MAX && !it.handed.contains_key(subject)
            };
            let Some(link) =
                mesh.links.get_mut(next).filter(is_free).filter(|it| it.has_space(cx.step))
            else {
                continue;
            };
            let Some(mut needs) = needs_of(subject, (next, link), cx) else { continue };
            let tenure = &directory.records[subject].tenure;
            let begun = self.packing.remove(subject).filter(|begun| begun.parcel.tenure == *tenure);
            let mut packing =
                begun.unwrap_or_else(|| Router(storage).packing(subject, tenure.clone()));
            let Ok(rooms_of_threads) = packing.finish(storage.stamps()) else {
                self.packing.insert(subject.clone(), packing);
                continue;
            };
            needs.extend(rooms_of_threads);
            let mut parcel = packing.parcel;
            if tenure.is_frozen {
                parcel.retentions = retentions_of(subject, next, cx);
            }
            link.send(
                Packet::Direct(versions(storage, needs), Change::Parcel(parcel.into())),
                cx.step,
            );
            link.handed.insert(subject.clone(), tenure.clone());
        }
    }
}

/// What this site keeps of the room `subject`, or of the conversations of that account. One whose home is `next` has its retention there.
fn retentions_of(subject: &Subject, next: &String, cx: &Context) -> Retentions {
    let (by_settings, brought) = (cx.retention_by_settings(), &cx.storage().settings.retentions);
    let moves = |room_id: &RoomId| {
        (subject.class == Class::Room || partners(room_id).is_some())
            && cx.directory().home(&Class::Room.of(room_id)) != Some(next)
    };
    let with_retention = |room_id: RoomId| {
        let retention = brought.get(&room_id).copied().unwrap_or_else(|| by_settings(&room_id));
        (room_id, retention)
    };
    Router(cx.storage()).rooms_of(subject).into_iter().filter(moves).map(with_retention).collect()
}

/// What the site `next` must have before its next step with `subject`. `None` if this site is not ready for that.
fn needs_of(
    subject: &Subject,
    (next, link): (&String, &Link),
    cx: &Context,
) -> Option<Vec<Subject>> {
    let (sites, directory) = (&cx.storage().sites, cx.directory());
    let (is_frozen, mut queues) = (directory.is_frozen(subject), sites.outbox().queues.iter());
    if subject.class < Class::Person {
        let has_more = || {
            queues.len() > 0
                || directory.placed().any(|(it, record)| record.home == *cx.own() && it != subject)
        };
        let is_ready = subject.class != Class::Site || !has_more();
        return is_ready.then(|| {
            directory.records.keys().filter(|it| it.class < Class::Rules).cloned().collect()
        });
    }
    // A person is answered here for what it has sent here. It is not frozen while that would take long.
    let waits = subject.class == Class::Person
        && queues.any(|(it, queue)| {
            let is_part =
                it == subject || partners(&it.name).is_some_and(|it| it.0 == subject.name);
            !is_part
                && (is_frozen || sites.unreachable().contains_key(directory.decider(it)))
                && queue.values().any(|(it, _)| it.sender_id == subject.name)
        });
    let mut needs = vec![subject.clone(), Class::Site.of(cx.own())];
    for room_id in (!waits).then(|| Router(cx.storage()).rooms_of(subject))? {
        let parts = [Class::Room, Class::Rules, Class::Rows].map(|it| it.of(&room_id));
        let is_withheld =
            directory.is_held_by(&parts[2], cx.own()) && !directory.is_held_by(&parts[2], next);
        if is_withheld || !is_frozen && link.pasts.is_open(&room_id) {
            return None;
        }
        needs.extend(parts);
    }
    Some(needs)
}

/// The rooms and accounts with files of other sites that are not safe here yet, and the number of those files.
pub(super) fn awaited_files(engine: &LogEngine) -> (BTreeSet<Subject>, usize) {
    let awaited = engine.storage.files.files_after(0).filter(|(_, it)| is_on_its_way(engine, it));
    let owners = awaited.filter_map(|(_, it)| match &it.owner {
        Owner::Message(room_id, _) => Some(Class::Rows.of(room_id)),
        Owner::Photo(name) => Some(Class::Person.of(name)),
        Owner::Emoji(_) => Some(Class::Team.of("")),
        Owner::Waiting(_) => None,
    });
    let owners: Vec<_> = owners.collect();
    (owners.iter().cloned().collect(), owners.len())
}
