//! How a cluster becomes a site, is removed, and returns from a backup.
//!
//! ```text
//!   Linked ── another cluster id ──▶ Restored ── site resume ──▶ CatchingUp ── has all that others have ──▶ Linked
//!   Linked ── takes over from a lost site, or finds itself behind ▶ CatchingUp
//! ```
//!
//! Mirrors may have more of a room than its restored or new home. So the home first copies from them, and only then decides again.
//! A restored site waits for an operator, because it may be a rehearsal beside the real one. A site that such a copy has replaced becomes
//! `Restored`, too, so that it acknowledges no message that the others would never get.

use std::sync::Arc;

use super::directory::{Class, Record, Subject, Value};
use super::views::{Publisher, Router};
use super::{Notice, Sites, moves};
use crate::domain::checked::NUMBER_MAX;
use crate::domain::ids::partners;
use crate::domain::{Index, RoomId};
use crate::protocol::content::audit;
use crate::protocol::{Cause, Event};

use crate::server::chat_state::store::{MessageStore, WhichRooms};
use crate::server::chat_state::upgrade::RulesVersion::{V0_4, V0_5, V0_6, V0_8};
use crate::server::chat_state::{Denial, Now, ReplicatedStorage};

pub(crate) use crate::protocol::content::sites::Standing;
pub(crate) use crate::protocol::sites::directory::{Site, Turn};

/// The most sites of a chat, with the removed ones.
const SITES_MAX: usize = 1000;
const STILL_HEARD: &str = "that site is still heard, here or through another site; remove it without --lost, which loses nothing";

/// The record of a site until that site has sent its own.
fn first_record((name, site): (String, Site)) -> Arc<Record> {
    Record { home: name, version: 1, value: Value::Site(site), ..Record::default() }.into()
}

impl Publisher<'_> {
    pub(crate) fn found(&mut self, (own, site): (String, Site), mut rooms: Vec<RoomId>) {
        self.sites.directory.own.clone_from(&own);
        self.publish(Class::Site.of(&own), Value::Site(site));
        let described = self
            .rooms
            .access()
            .keys()
            .chain(self.rooms.all_members().keys())
            .chain(self.rooms.all_rules().keys());
        rooms.extend(
            self.messages
                .history()
                .rooms(WhichRooms::All)
                .chain(described)
                .chain(self.marks.followers().keys())
                .cloned(),
        );
        let rooms = rooms.iter().filter(|it| partners(it).is_none()).map(|it| Class::Room.of(it));
        let people = self.people.accounts().keys().map(|it| Class::Person.of(it));
        for subject in rooms.chain(people).chain([Class::Team.of("")]).collect::<Vec<_>>() {
            self.publish(subject, Value::Granted);
        }
        self.begin(Standing::Linked);
    }

    /// The same for a cluster that was the first site after its entry `last`, and has used the later indexes for other messages.
    fn found_again(&mut self, first: (String, Site), rooms: Vec<RoomId>, last: Index) {
        let index = self.now.index.min(last.saturating_add(1));
        self.sites.has_rules_0_5 = true;
        self.sites.begin_epoch(Now { index, ..self.now }, self.now.ms);
        self.found(first, rooms);
    }

    pub(super) fn note_removed_site(&mut self, name: &str) {
        self.sites.unreachable.remove(name);
        self.sites.uncompared.remove(name);
        self.sites.intake.forget(name);
        if name == self.sites.directory.own {
            self.begin(Standing::Removed);
        } else if self.sites.has_rules(V0_5) {
            if self.sites.directory.has_rules_0_7 {
                // This site now orders its people's conversations with that site's erased accounts.
                self.sites.begin_epoch(self.now, 0);
            }
            self.follow_tenure(&Class::Site.of(name));
        }
    }

    /// The account or room `subject` has another home now, of which this site had no parcel.
    pub(super) fn note_move(&mut self, subject: &Subject) {
        if self.sites.standing == Standing::Linked && self.sites.directory.is_own(subject) {
            self.begin(Standing::CatchingUp);
        }
        self.follow_tenure(subject);
    }

    /// Another site had more of `subject`. If this is its home, it may lack more, and decides nothing until it has compared.
    pub(super) fn note_behind(&mut self, subject: &Subject) {
        let sites = &mut *self.sites;
        if sites.has_rules(V0_5)
            && sites.standing == Standing::Linked
            && sites.directory.is_own(subject)
        {
            sites.standing = Standing::CatchingUp;
        }
    }

    /// Changes the standing, and begins an epoch.
    pub(crate) fn begin(&mut self, standing: Standing) {
        self.sites.begin_epoch(self.now, 0);
        self.sites.standing = standing;
        self.publish_all();
        self.sites.notify(Notice::AskAgain(Event::RoomsChanged));
    }
}

impl Sites {
    fn has_compared_with_nobody(&self) -> bool {
        !self.uncompared.is_empty()
            && self.directory.others().all(|site| self.uncompared.contains(site))
    }

    /// Whether `subject` is an account that this site does not know, although another site may have it.
    pub(super) fn may_lack(&self, subject: &Subject) -> bool {
        self.lacks_names && subject.class == Class::Person && self.directory.home(subject).is_none()
    }
}

impl Router<'_> {
    /// Refuses a cluster whose names could clash with those of a chat.
    pub(crate) fn must_be_blank(self) -> Result<(), Denial> {
        let is_blank = self.0.people.accounts().is_empty()
            && self.0.rooms.access().is_empty()
            && self.0.rooms().next().is_none();
        match (self.0.sites.is_empty(), is_blank) {
            (false, _) => Err(Denial::Site("this cluster is a site already")),
            (_, false) => Err(Denial::Site("a new site must have no accounts and no messages")),
            _ => Ok(()),
        }
    }
}

impl ReplicatedStorage {
    pub(super) fn turn(&mut self, turn: Turn) -> Result<(), Denial> {
        let own = Class::Site.of(&self.sites.directory.own);
        match (turn, self.sites.standing) {
            _ if !self.now.has_rules(V0_4) => return Err(Denial::NotAllowed),
            (Turn::Admit { name, site, first, rooms }, Standing::Linked) => {
                if self.sites.is_empty() && name != first.0 {
                    let (own, site) = *first;
                    self.publisher().found((own, Site { chat: site.cluster, ..site }), rooms);
                }
                return self.admit(&name, site);
            }
            (Turn::Join { name, .. }, _) if name == own.name => {}
            (Turn::Join { name, records }, _) => {
                Router(self).must_be_blank()?;
                self.sites.directory.own = name;
                records.iter().for_each(|(subject, record)| self.take_record(subject, record));
                self.publisher().begin(Standing::Linked);
            }
            (Turn::Rejoin { first, other, rooms, last }, _)
                if self.sites.is_empty() && self.now.has_rules(V0_6) =>
            {
                self.publisher().found_again(*first, rooms, last);
                self.take_record(&Class::Site.of(&other.0), &first_record(*other));
                self.publisher().begin(Standing::CatchingUp);
                self.trail.note_always(audit::Act::ResumedLinks.into());
            }
            _ if self.sites.is_empty() => return Err(Denial::Site("this cluster is not a site")),
            (Turn::Describe(site), Standing::Linked | Standing::CatchingUp) => {
                _ = self.publisher().publish(own, Value::Site(site));
            }
            (Turn::Remove(name), Standing::Linked | Standing::CatchingUp) => {
                self.remove_site(&name, true)?;
            }
            (Turn::Epoch(salt), _) if self.now.has_rules(V0_5) => {
                let was_upgraded = std::mem::replace(&mut self.sites.has_rules_0_5, true);
                self.sites.begin_epoch(self.now, salt);
                (!was_upgraded).then(|| self.publisher().publish_all());
            }
            (Turn::Move(subject, to), Standing::Linked | Standing::CatchingUp)
                if self.sites.has_rules(V0_5) =>
            {
                self.publisher().order_move(&subject, &to)?;
                self.trail.note_always(moves::act_of(&subject, &to));
            }
            (Turn::Restored, Standing::Linked | Standing::CatchingUp) => {
                self.publisher().begin(Standing::Restored);
            }
            (Turn::Resume(site), Standing::Restored) => {
                self.publisher().publish(own, Value::Site(site));
                self.sites.unreachable.clear();
                let directory = &self.sites.directory;
                self.sites.lacks_names =
                    self.now.has_rules(V0_8) && *directory.first() == directory.own;
                self.publisher().begin(Standing::CatchingUp);
                self.trail.note_always(audit::Act::ResumedLinks.into());
            }
            (Turn::Resume(_) | Turn::Rejoin { .. }, Standing::Linked | Standing::CatchingUp) => {}
            (Turn::CaughtUp, Standing::CatchingUp) => {
                if self.now.has_rules(V0_6) {
                    self.sites.uncompared = self.sites.unreachable.keys().cloned().collect();
                }
                self.sites.lacks_names &= self.sites.has_compared_with_nobody();
                self.reopen_lost_rooms();
                self.publisher().begin(Standing::Linked);
            }
            (_, standing) => return Err(Denial::Site(standing.meaning())),
        }
        Ok(())
    }

    pub(crate) fn admit(&mut self, name: &str, site: Site) -> Result<(), Denial> {
        let (directory, subject) = (&self.sites.directory, Class::Site.of(name));
        let known = directory
            .names()
            .find(|it| directory.site(it).is_some_and(|it| it.cluster == site.cluster));
        let reason = match directory.site(&directory.own) {
            _ if *directory.first() != directory.own => {
                "only the first site links others; roundtable site list names it"
            }
            _ if known.is_some_and(|known| known == name) => return Ok(()),
            _ if known.is_some() => "that cluster is a site under another name",
            _ if directory.names().count() >= SITES_MAX => "a chat has at most 1,000 sites",
            Some(own) if self.stamps().version(&subject) == 0 => {
                let site = Site { chat: own.chat, since_ms: self.now.ms, ..site };
                self.take_record(&subject, &first_record((name.into(), site)));
                self.trail.note_always(audit::Act::LinkedSite.with(&[("site", &name)]));
                return Ok(());
            }
            _ => "a site has or had this name; choose another one",
        };
        Err(Denial::Site(reason))
    }

    /// This site becomes the successor of the site `name`.
    pub(super) fn remove_site(&mut self, name: &str, is_lost: bool) -> Result<(), Denial> {
        let (subject, own) = (Class::Site.of(name), self.sites.directory.own.clone());
        if self.sites.directory.is_removed(&subject) {
            return Ok(());
        }
        if name == own {
            return Err(Denial::Site(
                "ask the site that is to take over, not the one that is removed",
            ));
        }
        self.sites.directory.site(name).ok_or(Denial::Site("there is no site with this name"))?;
        if is_lost && self.sites.has_rules(V0_5) && !self.sites.unreachable.contains_key(name) {
            self.sites.untold.doubted.push(name.into());
            return Err(Denial::SiteBecause((Cause::SiteStillHeard, STILL_HEARD)));
        }
        if self.sites.directory.first() == name {
            self.move_home(&Class::Team.of(""), own.clone());
        }
        // Nothing that the site writes about itself can undo this.
        let record = Record {
            home: own,
            version: NUMBER_MAX,
            value: Value::Removed { is_erased: false },
            ..Record::default()
        };
        self.take_record(&subject, &record.into());
        is_lost.then(|| self.publisher().begin(Standing::CatchingUp));
        self.trail.note_always(audit::Act::RemovedSite.with(&[("site", &name)]));
        Ok(())
    }
}
