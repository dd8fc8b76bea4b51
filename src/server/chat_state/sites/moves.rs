//! The hand-over: how an account, a room or a whole site gets another home.
//!
//! ```text
//!   any site     names the next home, which copies rows and files while people write
//!   next home    has all that the first parcel lists: freezes the subject, so that its writes wait in the outboxes
//!   next home    has all that the last parcel lists: takes logins and marks, and is the home
//! ```
//!
//! Each step is one entry that changes the subject's record, and the old home makes each [parcel](super::parcel) anew from its state. So a
//! crash or a cut only delays it. A site that leaves hands over all that it has in this way, and last its own record.

use super::directory::{Class, Directory, Record, Subject, Value};
use super::parcel::Parcel;
use super::standing::Standing;
use super::views::Publisher;
use super::{Notice, Sites};
use crate::domain::sentence::sentence;
use crate::protocol::content::audit;
pub(crate) use crate::protocol::sites::directory::Tenure;
use crate::protocol::{Cause, Event};
use crate::server::chat_state::rooms::members::Rank;
use crate::server::chat_state::upgrade::RulesVersion::{V0_6, V0_7};
use crate::server::chat_state::{Denial, ReplicatedStorage};

pub(super) const MOVING: Denial = Denial::SiteBecause((
    Cause::SiteUnavailable,
    sentence!("this is moving to another site; try again later"),
));

impl Tenure {
    pub(crate) fn is_first(&self) -> bool {
        *self == Self::default()
    }

    /// That of the next home.
    pub(super) fn following(&self) -> Self {
        Self { number: self.number.saturating_add(1), ..Self::default() }
    }
}

impl Record {
    pub(super) fn is_erased(&self) -> bool {
        self.value == Value::Removed { is_erased: true }
    }

    /// Whether its home and tenure count, and not those of a record with a `higher` version.
    pub(super) fn outranks(&self, higher: &Self) -> bool {
        !self.tenure.is_first() && (&self.tenure, &self.home) > (&higher.tenure, &higher.home)
    }
}

impl Directory {
    /// The next home of `subject`, and when that was ordered for it or for its site.
    pub(crate) fn next_home(&self, subject: &Subject) -> Option<(&String, u64)> {
        let record = self.placing(subject)?;
        [record, self.records.get(&Class::Site.of(&record.home))?].into_iter().find_map(|it| {
            let next = it.tenure.next.as_ref().filter(|it| self.site(it).is_some())?;
            Some((next, it.tenure.ordered_ms))
        })
    }

    pub(crate) fn is_frozen(&self, subject: &Subject) -> bool {
        self.placing(subject).is_some_and(|it| it.tenure.is_frozen)
    }

    /// Whether `record` gets no new home when its site is removed. An erased account has nothing left to move, and would only bring the
    /// successor other people's side of its conversations. A site of version 0.6 hands it over nevertheless, which freezes it.
    pub(super) fn stays(&self, record: &Record) -> bool {
        self.has_rules_0_7 && record.is_erased() && !record.tenure.is_frozen
    }

    /// Whether `record` is an erased account of a removed site.
    pub(super) fn is_left_behind(&self, record: &Record) -> bool {
        record.is_erased() && self.is_removed(&Class::Site.of(&record.home))
    }

    /// The subjects that have a home of their own, and can get another one.
    pub(crate) fn placed(&self) -> impl Iterator<Item = (&Subject, &Record)> {
        let is_placed = |it: &Subject| match it.class {
            Class::Site => self.site(&it.name).is_some(),
            Class::Team => it.name.is_empty(),
            class => class < Class::Rules,
        };
        self.records
            .iter()
            .filter(move |(subject, record)| is_placed(subject) && !self.stays(record))
            .map(|(it, record)| (it, &**record))
    }

    /// Whether `subject` is frozen for a site that has been removed since.
    pub(crate) fn is_stranded(&self, subject: &Subject) -> bool {
        let tenure = self.placing(subject).map(|it| &it.tenure).filter(|it| it.is_frozen);
        tenure
            .and_then(|it| it.next.as_ref())
            .is_some_and(|it| self.is_removed(&Class::Site.of(it)))
    }

    /// Whether this site waits for `parcel`.
    pub(crate) fn awaits(&self, parcel: &Parcel) -> bool {
        self.placing(&parcel.subject).is_some_and(|it| it.tenure == parcel.tenure)
            && self.next_home(&parcel.subject).is_some_and(|it| *it.0 == self.own)
    }

    /// The sites that store the private rooms and conversations of the account `name`.
    pub(super) fn sites_of(&self, name: &str) -> impl Iterator<Item = &String> + use<'_> {
        let subject = Class::Person.of(name);
        let stays = self.placing(&subject).is_some_and(|record| self.stays(record));
        let next = self.next_home(&subject).filter(|_| !stays);
        self.home(&subject).into_iter().chain(next.map(|(site, _)| site))
    }
}

impl Sites {
    /// Whether the timers of `user` fire here now. Those in a parcel must not, nor those from a backup before the site has caught up.
    pub(crate) fn fires_timers_of(&self, user: &str) -> bool {
        self.is_empty() || self.publishes(&Class::Person.of(user))
    }

    /// Whether this site changes the members of `room_id` now.
    pub(crate) fn decides_about(&self, room_id: &str) -> bool {
        self.is_empty() || self.publishes(&Class::Room.of(room_id))
    }

    /// Whether an account or a room is on its way to this site. Until it has arrived with its retention, the site drops no messages.
    pub(crate) fn is_receiving(&self) -> bool {
        let directory = &self.directory;
        let mut next_homes =
            directory.placed().filter_map(|(subject, _)| directory.next_home(subject));
        next_homes.any(|(site, _)| *site == directory.own)
    }

    /// Whether this site keeps an inbox for the account `user`.
    pub(crate) fn has_inbox_of(&self, user: &str) -> bool {
        !self.is_elsewhere(user)
            || self.directory.sites_of(user).any(|it| *it == self.directory.own)
    }
}

impl Publisher<'_> {
    /// Makes the site `to` the next home of `subject`. Its present home calls a move off.
    pub(super) fn order_move(&mut self, subject: &Subject, to: &str) -> Result<(), Denial> {
        let directory = &self.sites.directory;
        let missing = Denial::Site(match subject.class {
            Class::Site => "there is no site with this name",
            Class::Person => "there is no account with this name",
            _ => "there is no room with this name; a conversation moves with its people",
        });
        let record = directory.records.get(subject).filter(|_| !directory.is_removed(subject));
        let Record { home, tenure, .. } = &**record.ok_or(missing)?;
        directory.site(to).ok_or(Denial::Site("there is no site with this name"))?;
        let next = (home != to).then(|| to.to_string());
        let tenure = if directory.is_stranded(subject) {
            Tenure { next, ..tenure.following() }
        } else if *subject != Class::Site.of(to)
            && directory.next_home(&Class::Site.of(to)).is_some()
        {
            return Err(Denial::Site("that site is being removed, and takes nothing over"));
        } else if next == tenure.next {
            return Ok(());
        } else if tenure.is_frozen {
            return Err(MOVING);
        } else {
            Tenure { next, ordered_ms: self.now.ms.max(tenure.ordered_ms + 1), ..tenure.clone() }
        };
        self.place(subject, home.clone(), tenure);
        Ok(())
    }

    fn place(&mut self, subject: &Subject, home: String, tenure: Tenure) {
        let record = Record { home, tenure, ..self.stamps().next_record(subject) };
        self.sites.directory.records.insert(subject.clone(), record.into());
        self.sites.untold.subjects.insert(subject.clone());
        self.follow_tenure(subject);
    }

    /// The home or the next home of `subject` has changed, so other sites may need its private rooms.
    pub(super) fn follow_tenure(&mut self, subject: &Subject) {
        self.sites.untold.has_moved = true;
        self.sites.notify(Notice::AskAgain(Event::RoomsChanged));
        match subject.class {
            Class::Site => self.publish_all(),
            _ => self.publish_subject(subject, None),
        }
        for room_id in self.rooms.rooms_of(&subject.name, Rank::Invited) {
            self.publish_room(&room_id, None);
        }
    }
}

/// What the audit trail has of an order to move `subject`.
pub(super) fn act_of(subject: &Subject, to: &str) -> audit::Record {
    let name = &*subject.name;
    match subject.class {
        Class::Site if name == to => audit::Act::KeptSite.with(&[("site", &name)]),
        Class::Site => audit::Act::BeganRemovingSite.with(&[("site", &name)]),
        Class::Person => {
            audit::Record::new(audit::Act::MovedAccount.with(&[("site", &to)]), name, "")
        }
        _ => audit::Record::new(audit::Act::MovedRoom.with(&[("site", &to)]), "", name),
    }
}

impl ReplicatedStorage {
    /// At the next home, which has all that `parcel` lists.
    pub(super) fn take_parcel(&mut self, parcel: Parcel) {
        let directory = &self.sites.directory;
        if !directory.awaits(&parcel) || self.sites.standing == Standing::Removed {
            return;
        }
        let Parcel { subject, tenure, intake, logins, mut marks, threads, retentions } = parcel;
        marks.extend(threads.into_iter().filter(|_| self.now.has_rules(V0_7)));
        let (own, home) = (directory.own.clone(), directory.decider(&subject).clone());
        if !tenure.is_frozen {
            let ordered_ms = directory.next_home(&subject).map_or(0, |it| it.1);
            let frozen =
                Tenure { next: Some(own), ordered_ms, is_frozen: true, ..tenure.following() };
            return self.publisher().place(&subject, home, frozen);
        }
        if subject.class == Class::Site {
            _ = self.remove_site(&subject.name, false);
            return;
        }
        if let (Some(logins), Ok(account)) = (logins, self.people.account_mut(&subject.name)) {
            account.take_logins(*logins, self.now);
            self.edit_marks().unpack(&subject.name, marks);
            self.sites.tell_of_accounts();
        }
        self.sites.intake.extend(intake);
        if self.now.has_rules(V0_6) {
            self.settings.retentions.extend(retentions);
        }
        if self.sites.cursors.values().any(|it| it.0 >= self.sites.epochs.stamp(self.now.index)) {
            self.sites.begin_epoch(self.now, 0);
        }
        self.publisher().place(&subject, own, tenure.following());
    }
}
