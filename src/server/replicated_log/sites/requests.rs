//! Empties the outbox: claims the names that have no home, sends entries to their homes, and releases those that this site decides.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};

use super::leader::Context;
use super::link::{Link, Packet, Versions, needs_of, versions};
use super::mesh::Mesh;
use crate::domain::Index;
use crate::server::chat_state::sites::Change;
use crate::server::chat_state::sites::directory::Subject;
use crate::server::chat_state::sites::views::Router;

#[derive(Debug, Default)]
pub(super) struct Requests {
    /// The index of the last release of each subject.
    released: BTreeMap<Subject, Index>,
    /// What was claimed in this second. A claim has no answer but the record, so it is repeated.
    pub(super) claimed: BTreeSet<Subject>,
}

impl Requests {
    pub(super) fn send(&mut self, mesh: &mut Mesh, cx: &mut Context) {
        self.released.retain(|_, index| *index > cx.storage().applied());
        for subject in cx.storage().sites.outbox().queues.keys().cloned().collect::<Vec<_>>() {
            self.release(&subject, cx);
            let Some(home) = cx.directory().home(&subject) else {
                self.claim(subject, mesh, cx);
                continue;
            };
            mesh.need(home, cx);
            if let Some(link) = mesh.links.get_mut(home) {
                send_queue(&subject, link, cx);
            }
        }
    }

    fn release(&mut self, subject: &Subject, cx: &mut Context) {
        let storage = cx.storage();
        let decided =
            storage.sites.outbox().queues[subject].iter().take_while(|(_, (entry, _))| {
                !self.released.contains_key(subject)
                    && Router(storage).verdict(subject, entry).is_some()
                    && storage.stamps().stamp_named_by(entry, entry.change()).is_ok()
            });
        for number in decided.map(|(number, _)| *number).collect::<Vec<_>>() {
            self.released.extend(
                cx.append(Change::Release(subject.clone(), number))
                    .map(|index| (subject.clone(), index)),
            );
        }
    }

    pub(super) fn claim(&mut self, subject: Subject, mesh: &mut Mesh, cx: &mut Context) {
        let (first, claim) =
            (cx.directory().first(), Change::Claim(subject.clone(), cx.own().clone()));
        mesh.need(first, cx);
        match mesh.links.get(first) {
            Some(link) if self.claimed.insert(subject.clone()) => {
                link.send(Packet::Direct(Versions::new(), claim), cx.step);
            }
            None if first == cx.own() && self.claimed.insert(subject) => _ = cx.append(claim),
            _ => {}
        }
    }
}

/// Sends the entries for `subject` that `link` has not carried yet.
fn send_queue(subject: &Subject, link: &mut Link, cx: &Context) {
    let (storage, sent) = (cx.storage(), link.requested.get(subject).copied().unwrap_or(0));
    for (number, (entry, _)) in
        storage.sites.outbox().queues[subject].range((Excluded(sent), Unbounded))
    {
        if !link.has_space(cx.step) || Router(storage).verdict(subject, entry).is_some() {
            return;
        }
        let Ok(request) = storage.stamps().request_of(subject, *number, cx.step.wall_ms) else {
            return;
        };
        let request = Change::Request(request.into());
        link.send(Packet::Direct(versions(storage, needs_of(storage, &request)), request), cx.step);
        link.requested.insert(subject.clone(), *number);
    }
}
