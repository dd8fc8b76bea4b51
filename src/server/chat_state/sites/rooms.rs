//! The two records of a room: which sites store it, and its rules.
//!
//! All sites know the name and the titles of a private room, so that none uses them again. Where it has no member it is *closed*: a group without members,
//! which not even an admin reads. It also stays closed until its first copy is complete.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::directory::{Class, Directory, Record, Value};
use super::views::Publisher;
use super::{Notice, Stamp};
use crate::domain::UserId;
use crate::domain::ids::partners;
use crate::protocol::content::{Kick, Rule};
use crate::protocol::stamped_chat::as_shown;
use crate::protocol::{Change, Message, RecordType};
use crate::server::chat_state::rooms::members::Rank;
use crate::server::chat_state::rooms::membership::MemberChange;
use crate::server::chat_state::rooms::{Rooms, old_lists};

use crate::domain::ids::Name;
pub(crate) use crate::protocol::sites::directory::{Audience, Rules};
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_7, V0_8, V0_9};
use crate::server::chat_state::{Access, Effect, ReplicatedStorage};
use crate::server::planted::ChatFault;

/// The most [causes](Rules::causes) of a room.
const CAUSES_MAX: usize = 50;

impl Audience {
    pub(super) fn holders(&self) -> Option<BTreeSet<&String>> {
        self.others.is_none().then(|| self.sites.keys().collect())
    }

    /// The end of the first copy at `site`; `None` if it does not store the room.
    pub(super) fn old_for(&self, site: &str) -> Option<Stamp> {
        self.sites.get(site).copied().or(self.others)
    }
}

impl Rules {
    /// The accounts whose right counts only if they are older than it.
    pub(crate) fn users(&self) -> impl Iterator<Item = &str> {
        self.moderators
            .iter()
            .map(UserId::as_str)
            .chain(self.modes.iter().filter_map(Rule::user).map(|it| &**it))
    }
}

impl Directory {
    /// At the MIGRATE: drops what this server has only if it has run version 0.5 when a record came. All servers must go on alike.
    pub(super) fn forget_writers(&mut self) {
        for record in self.records.values_mut().filter(|it| matches!(it.value, Value::Rules(_))) {
            if let Value::Rules(rules) = &mut Arc::make_mut(record).value {
                rules.writers = None;
            }
        }
    }

    pub(super) fn audience(&self, room_id: &str) -> Option<&Audience> {
        if let Value::Room(it) = self.value(&Class::Room.of(room_id))? { Some(it) } else { None }
    }

    pub(crate) fn rules(&self, room_id: &str) -> Option<&Rules> {
        if let Value::Rules(it) = self.value(&Class::Rules.of(room_id))? { Some(it) } else { None }
    }

    /// The version that the last KICK of `user` out of `room_id` has made.
    pub(super) fn last_kick(&self, user: &str, room_id: &str) -> Option<Stamp> {
        let causes = self.rules(room_id)?.causes.iter();
        causes.rev().find(|(_, it)| kicked_by(it).is_some_and(|name| *name == *user)).map(|it| it.0)
    }

    /// The time before which the messages of `room_id` are no news here: this site was linked then, or was sent a person.
    pub(super) fn stores_since_ms(&self, room_id: &str) -> Option<u64> {
        let people = partners(room_id)
            .into_iter()
            .flat_map(<[&str; 2]>::from)
            .map(|it| Class::Person.of(it));
        let since = |it| {
            self.is_own(&it)
                .then_some(0)
                .or_else(|| Some(self.next_home(&it).filter(|it| *it.0 == self.own)?.1))
        };
        people.filter_map(since).min().max(self.site(&self.own).map(|it| it.since_ms))
    }

    /// The members of `room_id`, if this site copies it because one of them moves here. See [`Audience::arrivals`].
    pub(super) fn members_at_arrival<'a>(&'a self, room_id: &'a str) -> Option<Vec<&'a str>> {
        if let Some((first, last)) = partners(room_id) {
            return Some(vec![first, last]);
        }
        self.audience(room_id).filter(|audience| audience.arrivals.contains(&self.own))?;
        Some(self.rules(room_id)?.access.as_ref()?.invited.iter().map(UserId::as_str).collect())
    }

    /// The stamp at which the first copy of `room_id` ends.
    pub(super) fn end_of_first_copy(&self, room_id: &str) -> Stamp {
        self.audience(room_id).and_then(|it| it.old_for(&self.own)).unwrap_or(0)
    }
}

impl Publisher<'_> {
    pub(super) fn publish_room(&mut self, room_id: &str, cause: Option<&Message>) {
        if !self.sites.publishes(&Class::Room.of(room_id)) {
            return;
        }
        let (subject, dropped) = (Class::Rules.of(room_id), self.dropped_now(room_id));
        if partners(room_id).is_some() {
            if self.sites.has_rules(V0_5) && dropped.0 > 0 {
                self.publish(subject, Value::Rules(Rules { dropped, ..Rules::default() }.into()));
            }
            return;
        }
        if self.publish(Class::Room.of(room_id), Value::Room(self.audience_now(room_id))) {
            self.note_audience(room_id);
        }
        let mut causes = self.sites.directory.rules(room_id).map_or_default(|it| it.causes.clone());
        causes.extend(
            cause
                .filter(|it| it.record_type() != RecordType::Topic)
                .map(|it| (self.stamps().next_version(&subject), without_texts(it))),
        );
        for (_, cause) in causes
            .iter_mut()
            .filter(|it| self.sites.has_rules(V0_5) && !self.people.has_account(&it.1.sender_id))
        {
            // A KICK outlasts its sender, without that name and text: the site of its user may not have it yet.
            if let Some(user) = kicked_by(cause) {
                *cause = Message::of(RecordType::Kick, &*user)
                    .in_room(room_id)
                    .with_content(&serde_json::json!({ "user": user }));
            }
        }
        causes.retain(|(_, it)| {
            self.people.has_account(&it.sender_id) && !self.rooms.is_deleted(room_id)
        });
        causes.drain(..causes.len().saturating_sub(CAUSES_MAX));
        let known = self.rights().present_rules(room_id);
        let mut access = self.rooms.access().get(room_id).cloned();
        for user in self.rooms.with_rank(room_id, Rank::Invited) {
            access.get_or_insert_default().invited.insert(user);
        }
        let writers = BTreeSet::from_iter(self.rooms.with_rank(room_id, Rank::Writer));
        let former = self.sites.directory.rules(room_id).filter(|_| self.now.has_rules(V0_7));
        let last = self.stamps().last_stamp(room_id);
        let grants =
            former.map(|former| former.grants.after(former.access.as_ref(), access.as_ref(), last));
        let kept = self
            .now
            .has_rules(V0_8)
            .then(|| self.sites.kept_members(room_id, access.as_ref(), self.now.has_rules(V0_9)));
        let rules = Rules {
            access,
            kept: kept.unwrap_or_default(),
            grants: grants.unwrap_or_default(),
            writers: self.now.has_rules(V0_5).then_some(writers),
            topic: known.topic,
            has_fixed_topic: known.has_fixed_topic,
            moderators: self.rights().moderators(room_id).cloned().collect(),
            modes: known.rules.into_iter().map(|(rule, _)| rule).collect(),
            dropped,
            causes,
        };
        self.publish(subject, Value::Rules(rules.into()));
    }

    fn dropped_now(&self, room_id: &str) -> (Stamp, u64) {
        let known = self.sites.directory.rules(room_id).map_or_default(|it| it.dropped);
        let forgotten = self.messages.forgotten_in(room_id);
        let stamp = self.sites.epochs.stamp(forgotten);
        if forgotten > self.sites.cursor(room_id).1 && stamp > known.0 {
            (stamp, self.messages.forgotten_ms())
        } else {
            known
        }
    }

    fn audience_now(&self, room_id: &str) -> Audience {
        let (directory, last) = (&self.sites.directory, self.stamps().last_stamp(room_id));
        let mut former = directory
            .audience(room_id)
            .cloned()
            .unwrap_or(Audience { others: Some(0), ..Audience::default() });
        // A first copy must not wait for a row of another branch.
        let ends = former.sites.values_mut().chain(&mut former.others);
        ends.filter(|_| self.sites.has_rules(V0_5)).for_each(|it| *it = last.min(*it));
        if self.rooms.is_deleted(room_id) {
            let homes = [&directory.own]
                .into_iter()
                .chain(directory.next_home(&Class::Room.of(room_id)).map(|(site, _)| site));
            let sites = homes.map(|site| (site.clone(), 0)).collect();
            return Audience { sites, is_deleted: true, ..Audience::default() };
        }
        if self.rights().may_read("", room_id) {
            return Audience { others: former.others.or(Some(last)), ..former };
        }
        let homes = self.rights().members(room_id).iter().flat_map(|it| directory.sites_of(it));
        let holders = directory.audience(room_id).and_then(Audience::holders).unwrap_or_default();
        let sites = homes
            .chain(holders.into_iter().filter(|site| self.sites.uncompared.contains(*site)))
            .chain([&directory.own])
            .chain(directory.next_home(&Class::Room.of(room_id)).map(|it| it.0))
            .map(|it| (it.clone(), former.old_for(it).unwrap_or(last)));
        let about = self.rooms.about(room_id);
        let titles = about
            .former
            .iter()
            .chain([&about.title])
            .filter(|it| self.sites.has_rules(V0_5) && !it.is_empty());
        let sites: BTreeMap<_, _> = sites.collect();
        let is_arrival = |site: &&String| match former.old_for(site) {
            Some(_) => former.arrivals.contains(*site),
            None => self.now.has_rules(V0_7) && self.has_earlier_member(room_id, site),
        };
        let arrivals = sites.keys().filter(is_arrival).cloned().collect();
        Audience {
            sites,
            others: None,
            titles: titles.cloned().collect(),
            arrivals,
            is_deleted: false,
        }
    }

    /// Whether a person of `site` was already a member when the last row of `room_id` was written.
    fn has_earlier_member(&self, room_id: &str, site: &String) -> bool {
        let last = self.messages.summary(room_id).map_or(0, |room| room.last);
        self.rights().members(room_id).iter().any(|user| {
            self.marks.followed(user, room_id).is_some_and(|listed| listed.since < last)
                && self.sites.directory.sites_of(user).any(|home| home == site)
        })
    }

    /// Other sites may need `room_id` now, and its followers name it only while it is public.
    fn note_audience(&mut self, room_id: &str) {
        self.sites.untold.subjects.extend([Class::Rules.of(room_id), Class::Rows.of(room_id)]);
        self.marks.note_moved(room_id);
    }
}

impl ReplicatedStorage {
    /// Closes a private room whose rules this site lacks. The rows of a room that it may not store go [when the home has them](super::branches).
    pub(super) fn install_audience(&mut self, room_id: &str) {
        let (directory, rules) = (&self.sites.directory, Class::Rules.of(room_id));
        self.sites.untold.subjects.extend([rules.clone(), Class::Rows.of(room_id)]);
        if !directory.is_held_by(&rules, &directory.own) {
            self.sites.directory.records.remove(&rules);
            (!self.sites.has_rules(V0_5)).then(|| self.mirror().drop_room(room_id));
        } else if self.sites.has_rules(V0_5) && self.rooms.is_closed(room_id) {
            self.install_rules(room_id);
        }
        if self.sites.directory.audience(room_id).is_some_and(|audience| audience.is_deleted) {
            if !self.rooms.is_deleted(room_id) {
                self.remove_room(room_id);
                self.mirror().drop_room(room_id);
                self.sites.notify(Notice::Rights(room_id.into()));
            }
        } else if self.stamps().version(&rules) == 0
            && self.sites.directory.holders(&rules).is_some()
        {
            self.marks
                .followers_of(room_id)
                .clone()
                .iter()
                .for_each(|it| self.marks.unfollow(it, room_id));
            let mut closed = Access::created(true);
            closed.about.former =
                self.sites.directory.audience(room_id).map_or_default(|it| it.titles.clone());
            self.edit_rooms().found_room(room_id, closed, None);
            self.sites.notify(Notice::Rights(room_id.into()));
        }
    }

    /// After catching up: a room of this site whose rules no site can have any more begins anew, without members. An admin can invite them.
    pub(super) fn reopen_lost_rooms(&mut self) {
        let (sites, directory) = (&self.sites, &self.sites.directory);
        let lacks_rules =
            |name: &str| directory.audience(name).is_some() && directory.rules(name).is_none();
        let own = directory.placed().filter(|(it, record)| {
            it.class == Class::Room && record.home == directory.own && lacks_rules(&it.name)
        });
        let lost = own.map(|(it, _)| Class::Rules.of(&it.name)).filter(|it| {
            sites.has_rules(V0_5)
                && !sites.unreachable.keys().any(|site| directory.is_held_by(it, site))
        });
        for subject in lost.collect::<Vec<_>>() {
            let deleted =
                self.rooms.access().get(&*subject.name).filter(|access| access.is_deleted);
            let access = self.sites.directory.holders(&subject).map(|_| Access::created(false));
            let access = deleted.cloned().or(access);
            let rules = Rules { access, writers: Some(BTreeSet::new()), ..Rules::default() };
            self.publisher().publish(subject.clone(), Value::Rules(rules.into()));
            self.install_rules(&subject.name);
        }
    }

    /// The record `rules` has replaced the `former` one.
    pub(super) fn take_rules(&mut self, room_id: &str, rules: &Rules, former: Option<&Record>) {
        if self.stamps().last_stamp(room_id) < rules.dropped.0 {
            self.sites.cursors.insert(room_id.into(), (rules.dropped.0, self.now.index));
        }
        let has_rules_0_5 = self.sites.has_rules(V0_5);
        let is_news = |version: Stamp| match former {
            Some(Record { value: Value::Rules(it), .. }) if has_rules_0_5 => {
                it.causes.iter().all(|it| it.0 != version)
            }
            _ => former.is_some_and(|it| it.version < version),
        };
        for (version, cause) in rules.causes.iter().filter(|it| is_news(it.0)) {
            let cause = self.now.stamp(cause.clone());
            if let Change::Kick(Kick { user, .. }) = cause.change() {
                let person = self.sites.directory.person(user);
                if person.is_some_and(|person| person.kicks.get(room_id) >= Some(version)) {
                    continue;
                }
                self.edit_rooms().remove_user(&cause, user.clone());
            } else if !matches!(cause.record_type(), RecordType::Kick | RecordType::Mode) {
                continue;
            }
            self.sites.notify(Notice::Like(cause, Effect::Noted));
        }
        if let Some(Record { value: Value::Rules(former), .. }) = former {
            self.publisher().report_leavers(room_id, rules, former);
        }
        self.install_rules(room_id);
    }

    /// Makes the state agree with the rules of `room_id`, unless it is closed for its first copy.
    pub(super) fn install_rules(&mut self, room_id: &str) {
        let is_home =
            self.sites.has_rules(V0_5) && self.sites.directory.is_own(&Class::Room.of(room_id));
        let waits = self.rooms.is_closed(room_id)
            && !is_home
            && self.stamps().last_stamp(room_id) < self.sites.directory.end_of_first_copy(room_id);
        let Some(mut rules) = self
            .sites
            .directory
            .rules(room_id)
            .filter(|_| !waits && partners(room_id).is_none() && !self.rooms.is_deleted(room_id))
            .cloned()
        else {
            return;
        };
        for user in rules.kept.keys().filter(|user| self.sites.directory.has_left(user, room_id)) {
            rules.access.as_mut().map(|access| access.invited.remove(user));
            rules.moderators.remove(user);
        }
        if !is_home && !ChatFault::EarlyGrant.is_planted() {
            let last = self.stamps().last_stamp(room_id);
            for user in rules.grants.withhold(&mut rules.access, &self.rooms, room_id, last) {
                rules.moderators.remove(&user);
            }
        }
        let was_private = self.rooms.is_private(room_id);
        let cause = rules
            .causes
            .last()
            .map_or_else(|| Message::of(RecordType::Invite, ""), |(_, it)| it.clone());
        if self.now.has_rules(V0_5) {
            self.edit_rooms().copy_members(room_id, &rules, &cause);
        } else {
            old_lists::copy_lists(&mut self.edit_rooms(), room_id, rules.access, &cause);
        }
        let seq = self.now.index;
        self.rooms.change_rules(room_id, |known| {
            (known.topic, known.has_fixed_topic) = (rules.topic, rules.has_fixed_topic);
            known.moderators.clear();
            known.rules = rules.modes.into_iter().map(|it| (it, seq)).collect();
        });
        for user in rules.moderators {
            self.edit_rooms().change_unrecorded(&user, room_id, MemberChange::Moderate(true));
        }
        if self.rooms.is_private(room_id) != was_private {
            self.publisher().note_audience(room_id);
        }
        self.edit_people().enforce_waiting();
        self.marks.note_access_changed(room_id);
        self.sites.notify(Notice::Rights(room_id.into()));
    }
}

/// Of a cause that clients are not told of, only the sender counts.
fn without_texts(cause: &Message) -> Message {
    let is_told = matches!(cause.record_type(), RecordType::Kick | RecordType::Mode);
    if is_told { as_shown(cause) } else { Message::of(cause.record_type(), &*cause.sender_id) }
}

fn kicked_by(cause: &Message) -> Option<Name> {
    let Change::Kick(kick) = Change::of(cause) else { return None };
    Some(kick.user)
}

impl Rooms {
    fn is_closed(&self, room_id: &str) -> bool {
        self.group_members(room_id).is_some_and(|it| it.len() == 0)
    }
}
