//! The directory: a record for each site, account and room, which names its home.
//!
//! Only the home writes a record's value. Records may arrive in any order and from any site: a site fetches each higher version, and
//! [merges](super::lineage) it with its own if they have forked. The *first site* grants a name that has no home, or whose home was lost,
//! to the first site that claims it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::grants::Grants;
use super::standing::{Site, Standing};
use super::views::{Publisher, Stamps};
use super::{Notice, Sites, Stamp, epochs};
use crate::domain::checked::NUMBER_MAX;
use crate::domain::ids::partners;
use crate::protocol::Event;
pub(crate) use crate::protocol::sites::directory::{Class, Record, Subject, Value};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::store::{MessageStore, WhichRooms};
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_7, V0_8};

impl Class {
    pub(crate) fn of(self, name: &str) -> Subject {
        Subject { class: self, name: name.into() }
    }
}

impl From<Subject> for String {
    fn from(subject: Subject) -> Self {
        format!("{}:{}", subject.class, subject.name)
    }
}

impl TryFrom<String> for Subject {
    type Error = strum::ParseError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let (class, name) = text.split_once(':').unwrap_or_default();
        Ok(class.parse::<Class>()?.of(name))
    }
}

impl Value {
    pub(super) fn has_fields_0_7(&self) -> bool {
        matches!(self, Self::Room(audience) if !audience.arrivals.is_empty())
            || matches!(self, Self::Rules(rules) if !rules.grants.is_empty())
    }

    fn drop_fields_0_7(&mut self) {
        match self {
            Self::Room(audience) => audience.arrivals.clear(),
            Self::Rules(rules) => rules.grants = Grants::default(),
            _ => {}
        }
    }

    pub(super) fn has_fields_0_8(&self) -> bool {
        matches!(self, Self::Person(person) if !person.left.is_empty() || person.timed_status.is_some())
            || matches!(self, Self::Rules(rules) if !rules.kept.is_empty())
    }

    fn drop_fields_0_8(&mut self) {
        match self {
            Self::Person(person) => (person.left, person.timed_status) = Default::default(),
            Self::Rules(rules) => rules.kept.clear(),
            _ => {}
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Directory {
    /// The name of this site.
    pub(crate) own: String,
    /// A snapshot shares them.
    pub(crate) records: BTreeMap<Subject, Arc<Record>>,
    /// Whether erased accounts [stay](Self::stays) at a site that is removed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_rules_0_7: bool,
}

impl Directory {
    pub(crate) fn value(&self, subject: &Subject) -> Option<&Value> {
        self.records.get(subject).map(|record| &record.value)
    }

    /// The record that names the home of `subject`. A conversation has the home of its first name, unless that account is gone with its site.
    pub(super) fn placing(&self, subject: &Subject) -> Option<&Arc<Record>> {
        match (subject.class, partners(&subject.name)) {
            (_, Some((first, last))) => match self.records.get(&Class::Person.of(first))? {
                record if self.stays(record) && self.is_left_behind(record) => {
                    self.records.get(&Class::Person.of(last))
                }
                record => Some(record),
            },
            (Class::Rules | Class::Rows, _) => self.records.get(&Class::Room.of(&subject.name)),
            (Class::Team, _) => self.records.get(&Class::Team.of("")),
            _ => self.records.get(subject),
        }
    }

    pub(crate) fn home(&self, subject: &Subject) -> Option<&String> {
        self.placing(subject).map(|record| &record.home)
    }

    pub(crate) fn is_own(&self, subject: &Subject) -> bool {
        self.home(subject) == Some(&self.own)
    }

    pub(super) fn is_foreign(&self, subject: &Subject) -> bool {
        self.home(subject).is_some_and(|home| *home != self.own)
    }

    pub(crate) fn first(&self) -> &String {
        self.home(&Class::Team.of("")).unwrap_or(&self.own)
    }

    /// The site that an entry about `subject` waits for.
    pub(crate) fn decider(&self, subject: &Subject) -> &String {
        self.home(subject).unwrap_or_else(|| self.first())
    }

    pub(crate) fn site(&self, name: &str) -> Option<&Site> {
        if let Value::Site(site) = self.value(&Class::Site.of(name))? { Some(site) } else { None }
    }

    /// The names of all sites, also of the removed ones.
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.records.keys().take_while(|it| it.class == Class::Site).map(|it| &it.name)
    }

    /// The sites whose records have [withdrawals](super::withdrawal).
    pub(crate) fn with_withdrawals(&self) -> impl Iterator<Item = &Subject> {
        let sites = self.records.iter().take_while(|it| it.0.class == Class::Site);
        sites
            .filter(|it| matches!(&it.1.value, Value::Site(it) if !it.withdrawals.is_empty()))
            .map(|it| it.0)
    }

    /// The sites besides this one.
    pub(crate) fn others(&self) -> impl Iterator<Item = &String> {
        self.names().filter(|name| **name != self.own && self.site(name).is_some())
    }

    pub(crate) fn is_removed(&self, subject: &Subject) -> bool {
        matches!(self.value(subject), Some(Value::Removed { .. }))
    }

    /// The only sites that store `subject`; `None` if all do.
    pub(crate) fn holders(&self, subject: &Subject) -> Option<BTreeSet<&String>> {
        if subject.class < Class::Rules {
            return None;
        }
        if let Some((one, other)) = partners(&subject.name) {
            // Until an account is known here, the rows under its name are those of an earlier owner.
            let is_known = |it: &&str| self.value(&Class::Person.of(it)) != Some(&Value::Granted);
            return Some(
                [one, other]
                    .into_iter()
                    .filter(is_known)
                    .flat_map(|it| self.sites_of(it))
                    .collect(),
            );
        }
        let Some(audience) = self.audience(&subject.name) else { return Some(BTreeSet::new()) };
        // The list may be that of another branch than the home.
        let home = self.placing(subject).filter(|it| !it.tenure.is_first()).map(|it| &it.home);
        Some(audience.holders()?.into_iter().chain(home).collect())
    }

    pub(crate) fn is_held_by(&self, subject: &Subject, site: &String) -> bool {
        self.holders(subject).is_none_or(|sites| sites.contains(site))
    }

    /// What this site should claim, because its home was removed. The successor takes all that it stores, and any holder the rest.
    pub(crate) fn orphans(&self) -> Vec<Subject> {
        let removed: BTreeSet<_> = self.names().filter(|it| self.site(it).is_none()).collect();
        let is_wanted = |subject: &Subject, home: &String| {
            let next = |site: &&String| self.home(&Class::Site.of(site));
            let successor =
                std::iter::successors(Some(home), next).nth(removed.len()).unwrap_or(home);
            let holds = |site| {
                subject.class == Class::Person
                    || self.audience(&subject.name).is_none_or(|it| it.old_for(site).is_some())
            };
            holds(&self.own) && (*successor == self.own || !holds(successor))
        };
        let records = self.records.iter().take_while(|_| !removed.is_empty());
        let named = records.filter(|(it, _)| matches!(it.class, Class::Person | Class::Room));
        let wanted = named
            .filter(|(_, record)| !self.stays(record))
            .filter(|(it, record)| removed.contains(&record.home) && is_wanted(it, &record.home));
        wanted.map(|(subject, _)| subject.clone()).collect()
    }

    /// Whether this site may give `subject` a home.
    pub(crate) fn may_grant(&self, subject: &Subject) -> bool {
        *self.first() == self.own
            && self.home(subject).is_none_or(|home| self.is_removed(&Class::Site.of(home)))
    }
}

impl Sites {
    /// Whether this site writes the record of `subject` now.
    pub(crate) fn publishes(&self, subject: &Subject) -> bool {
        (self.standing == Standing::Linked || self.is_deciding) && self.is_in_charge(subject)
    }

    /// Whether this site is the home of `subject`, has all of it, and is not giving it away.
    pub(crate) fn is_in_charge(&self, subject: &Subject) -> bool {
        let (directory, name) = (&self.directory, &*subject.name);
        let lacks_room = || {
            directory.audience(name).is_some() && directory.rules(name).is_none()
                || self.is_withdrawing(name)
        };
        directory
            .placing(subject)
            .is_some_and(|it| it.home == directory.own && !it.tenure.is_frozen)
            && !(self.has_rules(V0_5) && subject.class == Class::Room && lacks_room())
    }
}

impl Publisher<'_> {
    /// Writes the record of `subject` as its home, if `value` is new. Returns whether it is.
    pub(crate) fn publish(&mut self, subject: Subject, value: Value) -> bool {
        if self.sites.directory.value(&subject) == Some(&value) {
            return false;
        }
        let (mut record, stamp) =
            (self.stamps().next_record(&subject), self.sites.epochs.stamp(self.now.index));
        if let Some(lineage) = &mut record.lineage {
            lineage.note(&record.value, &value, (self.sites.epochs.of(stamp), stamp));
        }
        let home = self.sites.directory.own.clone();
        self.sites.untold.subjects.insert(subject.clone());
        self.sites.directory.records.insert(subject, Record { home, value, ..record }.into());
        true
    }

    /// Brings all records of this site up to date.
    pub(super) fn publish_all(&mut self) {
        for subject in self.sites.directory.records.keys().cloned().collect::<Vec<_>>() {
            self.publish_subject(&subject, None);
        }
        let messages = self.messages;
        for room_id in messages.history().rooms(WhichRooms::All).filter(|it| partners(it).is_some())
        {
            self.publish_room(room_id, None);
        }
    }
}

impl Stamps<'_> {
    /// The version of `subject` that this site has; 0 if it has none.
    pub(crate) fn version(self, subject: &Subject) -> Stamp {
        match subject.class {
            Class::Rows => self.last_stamp(&subject.name),
            _ => self.sites.directory.records.get(subject).map_or(0, |record| record.version),
        }
    }

    /// A version above `known`. Its random part tells two branches apart.
    fn version_after(self, known: Stamp) -> Stamp {
        let chance = if self.sites.has_rules(V0_5) {
            self.sites.epochs.draw(self.now.index, 0, 1 << 20)
        } else {
            0
        };
        epochs::above(known.saturating_add(1), self.now.ms, chance)
    }

    pub(super) fn next_version(self, subject: &Subject) -> Stamp {
        self.version_after(self.version(subject))
    }

    /// The record of `subject` with its next version.
    pub(super) fn next_record(self, subject: &Subject) -> Record {
        let known =
            self.sites.directory.records.get(subject).map_or_default(|it| Record::clone(it));
        let lineage = self.sites.has_rules(V0_5).then(|| known.lineage());
        Record { version: self.next_version(subject), lineage, ..known }
    }

    /// `record`, with what only this site's record of `subject` has.
    fn joined(self, subject: &Subject, record: &Arc<Record>) -> Arc<Record> {
        let known = self.sites.directory.records.get(subject);
        // An emoji or a group has no fields, and may return after its removal.
        let is_emoji = subject.class == Class::Team && !subject.name.is_empty();
        let known = known
            .filter(|_| self.sites.has_rules(V0_5) && !is_emoji && record.version < NUMBER_MAX);
        let Some(both) = known.map(|it| record.joined(it)).filter(|it| *it != **record) else {
            return record.clone();
        };
        Record {
            version: self.version_after(record.version),
            lineage: Some(both.lineage()),
            ..both
        }
        .into()
    }
}

impl ReplicatedStorage {
    /// Makes `site` the home of `subject`, if this is the first site and the name is free. While it catches up, a name may only seem new.
    pub(crate) fn grant(&mut self, subject: &Subject, site: String) {
        if self.sites.directory.may_grant(subject)
            && !self.sites.may_lack(subject)
            && (self.sites.standing == Standing::Linked || self.stamps().version(subject) > 0)
        {
            self.move_home(subject, site);
        }
    }

    pub(super) fn move_home(&mut self, subject: &Subject, home: String) {
        let mut record = Record { home, ..self.stamps().next_record(subject) };
        if self.sites.has_rules(V0_5) {
            record.tenure = record.tenure.following();
        }
        self.take_record(subject, &record.into());
    }

    /// Stores `record` unless it is outdated, and makes the state agree with it.
    pub(super) fn take_record(&mut self, subject: &Subject, record: &Arc<Record>) {
        let (directory, name) = (&self.sites.directory, &*subject.name);
        if record.version <= self.stamps().version(subject)
            || !directory.is_held_by(subject, &directory.own)
        {
            return;
        }
        self.sites.untold.subjects.insert(subject.clone());
        let record = &mut self.stamps().joined(subject, record);
        // A server of version 0.6 drops these fields, and all servers must have the same state.
        if !self.now.has_rules(V0_7) && record.value.has_fields_0_7() {
            Arc::make_mut(record).value.drop_fields_0_7();
        }
        // The same holds for version 0.7 and these.
        if !self.now.has_rules(V0_8) && record.value.has_fields_0_8() {
            Arc::make_mut(record).value.drop_fields_0_8();
        }
        let former = self.sites.directory.records.insert(subject.clone(), record.clone());
        let is_news = former.as_ref().is_none_or(|it| it.value != record.value);
        if is_news && record.value != Value::Granted && subject.class > Class::Site {
            self.publisher().note_behind(subject);
        }
        match &record.value {
            value
                if let Some((emoji, _)) =
                    super::emoji::emoji_in(name).filter(|_| self.now.has_rules(V0_5)) =>
            {
                self.files.install_emoji(&self.people, name, emoji, value);
                self.sites.notify(Notice::AskAgain(Event::HomeChanged));
            }
            Value::Granted => {}
            Value::Site(site) => {
                site.withdrawals.iter().for_each(|it| self.take_request(it.clone()));
            }
            Value::Removed { .. } if subject.class == Class::Site => {
                self.publisher().note_removed_site(name);
            }
            Value::Removed { is_erased } => self.remove_person(name, *is_erased),
            Value::Person(person) => self.install_person(name, person),
            Value::Room(_) => self.install_audience(name),
            Value::Rules(rules) => {
                self.take_rules(name, rules, former.as_deref());
            }
            Value::Team(team) => {
                self.people.install_team(&self.sites.directory, name, team);
                self.sites.notify(Notice::AskAgain(Event::HomeChanged));
            }
        }
        let Some(former) = former.filter(|_| subject.class < Class::Rules) else { return };
        if former.home != record.home && matches!(subject.class, Class::Person | Class::Room) {
            if subject.class == Class::Person && self.sites.has_rules(V0_5) {
                self.edit_people().follow_home(name, &former.home);
                self.pushes.end_subscriptions(&self.people);
                self.sites.tell_of_accounts();
            }
            self.publisher().note_move(subject);
        } else if former.tenure != record.tenure {
            self.publisher().follow_tenure(subject);
        }
    }
}
