//! Plumtree, with a tree for each home: a site gets the changes of a home from one *parent*, and its other links only offer them.
//!
//! ```text
//!   oslo ══ page ══▶ lyon ══ page ══▶ pune       lyon is the parent of pune for oslo
//!   kobe ·· offer ··················▶ pune       if no page follows, pune asks kobe, which becomes its parent
//! ```
//!
//! Offers give safety: a new link offers everything, so even a lost last message is found. Trees only give speed. A home that is linked
//! directly is its own parent. A site passes on only what it has committed, so it needs no buffer, and sends no deleted text.
//!
//! Source: Leitão, Pereira and Rodrigues (2007), "Epidemic Broadcast Trees". Unlike there, links begin lazy, so no message is flooded.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::inbox::Inbox;
use super::leader::Context;
use super::link::{Packet, all_subjects};
use super::mesh::Mesh;
use crate::domain::Index;
use crate::server::chat_state::sites::Stamp;
use crate::server::chat_state::sites::directory::{Class, Subject, Value};
use crate::server::chat_state::store::{MessageStore, WhichRooms};

/// How long the parent has to send what another link has offered.
const PATIENCE: Duration = Duration::from_millis(300);
/// How long an answer may take before another link is asked.
const ANSWER_MAX: Duration = Duration::from_secs(3);
/// The most questions without an answer. One for rows counts [`ROWS_WEIGHT`] times.
const ASKED_MAX: usize = 1024;
const ROWS_WEIGHT: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Gossip {
    /// The index up to which the rows were passed on.
    spread_to: Index,
    /// The stamp of each room at that index.
    stamps: BTreeMap<Subject, Stamp>,
    /// By home.
    parents: BTreeMap<String, String>,
    missing: BTreeMap<Subject, Missing>,
}

/// A subject of which other sites have more.
#[derive(Debug)]
struct Missing {
    /// The site of the first offer is asked next.
    offers: Vec<Offer>,
    /// The version that has been awaited the longest, and since when.
    oldest: (Stamp, Instant),
    ask_at: Instant,
    is_asked: bool,
}

/// The version of a subject that another site has.
#[derive(Debug)]
struct Offer {
    site: String,
    version: Stamp,
    /// The `after` of the last [`Packet::Want`] to `site`.
    asked_after: Option<Stamp>,
}

impl Gossip {
    /// Offers everything to everybody who may store it.
    pub(super) fn begin(&mut self, mesh: &mut Mesh, cx: &Context) {
        self.spread_to = cx.storage().applied();
        for subject in all_subjects(cx.storage()) {
            need_holders(&subject, mesh, cx);
            mesh.links.values_mut().for_each(|link| _ = link.to_offer.insert(subject.clone()));
            self.stamps.extend(
                (subject.class == Class::Rows)
                    .then(|| (subject.clone(), cx.storage().stamps().version(&subject))),
            );
        }
    }

    /// Passes on the `changed` subjects, and the new rows.
    pub(super) fn spread(&mut self, mut changed: BTreeSet<Subject>, mesh: &mut Mesh, cx: &Context) {
        let after = std::mem::replace(&mut self.spread_to, cx.storage().applied());
        changed.extend(
            cx.storage()
                .messages
                .history()
                .rooms(WhichRooms::Changed { after })
                .map(|it| Class::Rows.of(it)),
        );
        for subject in changed {
            let (directory, version) = (cx.directory(), cx.storage().stamps().version(&subject));
            let after = (subject.class == Class::Rows)
                .then(|| self.stamps.insert(subject.clone(), version))
                .flatten()
                .unwrap_or(0);
            let Some(home) = directory.home(&subject).filter(|_| version > 0) else { continue };
            need_holders(&subject, mesh, cx);
            let holders = directory.holders(&subject);
            let grants =
                directory.value(&subject) == Some(&Value::Granted) && directory.first() == cx.own();
            for (_, link) in mesh
                .links
                .iter_mut()
                .filter(|(site, _)| holders.as_ref().is_none_or(|it| it.contains(site)))
            {
                if after < version
                    && (home == cx.own()
                        || grants
                        || holders.is_none() && link.eager.contains(home))
                {
                    link.to_send.entry(subject.clone()).or_insert((after, None));
                } else {
                    link.to_offer.insert(subject.clone());
                }
            }
        }
    }

    /// Notes that `site` has `version` of `subject`.
    pub(super) fn note_offer(
        &mut self,
        site: &str,
        (subject, version): (&Subject, Stamp),
        mesh: &Mesh,
        cx: &Context,
    ) {
        if version <= cx.storage().stamps().version(subject) {
            return;
        }
        let (now, home) = (cx.step.now, cx.directory().home(subject));
        let parent = home.and_then(|it| {
            if mesh.links.contains_key(it) { Some(it) } else { self.parents.get(it) }
        });
        let ask_at = if parent.is_some_and(|it| it != site) { now + PATIENCE } else { now };
        let new =
            || Missing { offers: Vec::new(), oldest: (version, now), ask_at, is_asked: false };
        let offers = &mut self.missing.entry(subject.clone()).or_insert_with(new).offers;
        match offers.iter_mut().find(|offer| offer.site == site) {
            Some(offer) => offer.version = version.max(offer.version),
            None => offers.push(Offer { site: site.into(), version, asked_after: None }),
        }
    }

    /// `site` has answered. If it had nothing, it has dropped rows or is on another branch, and only the home can help.
    pub(super) fn note_answer(
        &mut self,
        site: &str,
        (subject, is_empty): (&Subject, bool),
        mesh: &mut Mesh,
        cx: &Context,
    ) {
        let Some(missing) = self.missing.get_mut(subject) else { return };
        (missing.is_asked, missing.ask_at) = (false, cx.step.now);
        if is_empty {
            // If this site has gone back to a shared row since its question, the offer still holds.
            let version = Some(cx.storage().stamps().version(subject));
            missing.offers.retain(|offer| offer.site != site || offer.asked_after != version);
            cx.directory().home(subject).into_iter().for_each(|home| mesh.need(home, cx));
        }
    }

    /// The link to `site` has ended.
    pub(super) fn forget(&mut self, site: &str) {
        self.parents.retain(|_, parent| parent != site);
        self.missing
            .values_mut()
            .for_each(|missing| missing.offers.retain(|offer| offer.site != site));
    }

    /// Makes `parent` the one link that sends the changes of `home` unasked.
    pub(super) fn graft(&mut self, home: &str, parent: &str, mesh: &Mesh, cx: &Context) {
        let former = self.parents.insert(home.into(), parent.into()).unwrap_or_default();
        for (site, is_eager) in [(&*former, false), (parent, true)] {
            if let Some(link) = mesh.links.get(site).filter(|_| former != parent && site != home) {
                link.send(Packet::Eager(home.into(), is_eager), cx.step);
            }
        }
    }

    /// Asks for what has not come by itself.
    pub(super) fn ask(&mut self, inbox: &Inbox, mesh: &Mesh, cx: &Context) {
        let (now, directory) = (cx.step.now, cx.directory());
        self.forget_arrived(inbox, cx);
        let weight = |it: &Subject| if it.class == Class::Rows { ROWS_WEIGHT } else { 1 };
        let mut asked: usize = self
            .missing
            .iter()
            .filter(|(_, it)| it.is_asked && now < it.ask_at)
            .map(|(it, _)| weight(it))
            .sum();
        let (mut grafts, is_full) = (BTreeMap::new(), inbox.is_full());
        for (subject, missing) in self.missing.iter_mut().filter(|(_, it)| now >= it.ask_at) {
            if asked >= ASKED_MAX || is_full && subject.class == Class::Rows {
                break;
            }
            if inbox.has(subject) || !directory.is_held_by(subject, cx.own()) {
                continue;
            }
            missing.offers.rotate_left(usize::from(missing.is_asked));
            let Offer { site, version: promised, asked_after } = &mut missing.offers[0];
            let Some(link) = mesh.links.get(site) else { continue };
            let after = *asked_after.insert(cx.storage().stamps().version(subject));
            link.send(
                Packet::Want { subject: subject.clone(), after, promised: *promised },
                cx.step,
            );
            (missing.is_asked, missing.ask_at, asked) =
                (true, now + ANSWER_MAX, asked + weight(subject));
            let home = directory
                .home(subject)
                .filter(|it| *it != cx.own() && !mesh.links.contains_key(*it));
            grafts.extend(
                home.filter(|_| directory.holders(subject).is_none())
                    .map(|home| (home, site.clone())),
            );
        }
        grafts.iter().for_each(|(home, parent)| self.graft(home, parent, mesh, cx));
    }

    /// Drops the offers of what this site has now. Those of what it may not store stay while a record is missing that may change this.
    fn forget_arrived(&mut self, inbox: &Inbox, cx: &Context) {
        let lacks_records = self.missing.keys().next().is_some_and(|it| it.class < Class::Rules);
        self.missing.retain(|subject, missing| {
            let version = cx.storage().stamps().version(subject);
            missing.offers.retain(|offer| offer.version > version);
            let Some(next) = missing.offers.iter().map(|offer| offer.version).max() else {
                return false;
            };
            if version >= missing.oldest.0 {
                (missing.oldest, missing.ask_at, missing.is_asked) =
                    ((next, cx.step.now), cx.step.now + PATIENCE, false);
            }
            let may_be_held =
                lacks_records || inbox.has(subject) || cx.step.now < missing.oldest.1 + ANSWER_MAX;
            may_be_held || cx.directory().is_held_by(subject, cx.own())
        });
    }

    /// Whether a record is missing that `site` has offered.
    pub(super) fn lacks_records(&self, site: &str) -> bool {
        let mut records = self.missing.iter().take_while(|(it, _)| it.class < Class::Rows);
        records.any(|(_, missing)| missing.offers.iter().any(|offer| offer.site == site))
    }

    /// Since when each subject has been missing that `site` has offered.
    pub(super) fn owed_by(&self, site: &str) -> impl Iterator<Item = Instant> {
        self.missing
            .values()
            .filter(move |missing| missing.offers.iter().any(|offer| offer.site == site))
            .map(|it| it.oldest.1)
    }
}

/// A private room travels on direct links from its home.
fn need_holders(subject: &Subject, mesh: &mut Mesh, cx: &Context) {
    if cx.directory().is_own(subject) {
        cx.directory().holders(subject).into_iter().flatten().for_each(|site| mesh.need(site, cx));
    } else if !cx.directory().is_held_by(subject, cx.own())
        && cx.storage().stamps().version(subject) > 0
    {
        // Only the home lets a site drop it.
        mesh.need(cx.directory().decider(subject), cx);
    }
}
