//! Takes the records of an export, and decides which account and which room each becomes.
//!
//! Promise: a person gets an account that exists only if an earlier import has made it for that person, or the operator says so. A room
//! never gets the name of one that has messages or an access list.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest, Sha256};

use super::names::{Names, readable};
use super::records::{ImportError, Person, PersonKind, Post, Room, RoomKind, Sink};
use super::report::Report;
use super::spool::Spool;
use super::{Options, Progress, Stage, spool_fault};
use crate::domain::content::import::{
    Fact, ImportItem, ImportedPerson, ImportedRoom, Readers, Runs,
};
use crate::domain::content::{Profile, Role};
use crate::domain::ids::{Name, conversation};
use crate::domain::mentions::{CHANNEL, HERE};
use crate::visible::visible;

/// The longest topic, in bytes.
const TOPIC_BYTES_MAX: usize = 1000;
/// The most members of a room, so that it fits into one request.
const MEMBERS_MAX: usize = 25_000;
/// The end of the year 9999, in milliseconds since 1970.
pub(super) const TIME_MAX_MS: u64 = 253_402_300_799_999;

/// What the cluster has, and what is to be added.
#[derive(Debug, Default)]
pub(super) struct Plan {
    /// By their ids in the export.
    pub(super) people: BTreeMap<String, PlannedPerson>,
    /// The number of each room by its id. Two conversations may become one.
    pub(super) numbers: BTreeMap<String, usize>,
    pub(super) rooms: Vec<PlannedRoom>,
    /// The new people and rooms, each before its first use.
    pub(super) items: Vec<ImportItem>,
    pub(super) report: Report,
}

#[derive(Debug)]
pub(super) struct PlannedPerson {
    /// `None` if the account was removed after an earlier import.
    pub(super) name: Option<Name>,
    /// The address for the invitation, which may be empty; `None` if the person gets none.
    pub(super) email: Option<String>,
    pub(super) kind: PersonKind,
    /// Whether the account comes from an earlier import, and not from `--same`.
    pub(super) is_known: bool,
}

#[derive(Debug)]
pub(super) struct PlannedRoom {
    pub(super) source: String,
    pub(super) name: String,
    /// The posts that it has got from earlier imports.
    pub(super) runs: Runs,
    /// The accounts of its members, if an earlier import has made it, and it is a private room or a group in this export.
    pub(super) only_for: Option<BTreeSet<String>>,
}

/// Makes a [`Plan`].
pub(super) struct Planner<'a> {
    plan: Plan,
    spool: Spool,
    options: &'a Options,
    progress: Progress<'a>,
    accounts: BTreeSet<String>,
    user_names: Names,
    room_names: Names,
    /// The rooms that only a public one may take.
    empty_rooms: BTreeSet<String>,
    /// What earlier imports have made, by source.
    known_people: BTreeMap<String, Option<String>>,
    known_rooms: BTreeMap<String, (String, Runs)>,
    /// The number of each planned room by its source.
    by_source: BTreeMap<String, usize>,
    /// Those of [`Options::same`] that no person has matched yet.
    unmatched: Vec<(String, Name)>,
}

impl<'a> Planner<'a> {
    /// For a cluster with these `facts`.
    pub(super) fn new(
        facts: Vec<Fact>,
        options: &'a Options,
        progress: Progress<'a>,
    ) -> Result<Self, ImportError> {
        let (mut accounts, mut empty_rooms, mut room_names) =
            <(BTreeSet<_>, BTreeSet<_>, Names)>::default();
        let (mut known_people, mut known_rooms) = (BTreeMap::new(), BTreeMap::new());
        for fact in facts {
            match fact {
                Fact::Account(name, _) => _ = accounts.insert(name),
                Fact::Room(name, is_empty) => {
                    empty_rooms.extend(is_empty.then(|| name.clone()));
                    room_names.taken.insert(name);
                }
                Fact::ImportedPerson(source, name) => _ = known_people.insert(source, name),
                // These follow the names of rooms.
                Fact::ImportedRoom(source, name, runs) => {
                    empty_rooms.remove(&name);
                    room_names.taken.insert(name.clone());
                    known_rooms.insert(source, (name, runs));
                }
                Fact::Disabled(_) | Fact::Private(_) | Fact::Invited(..) => {}
            }
        }
        if let Some((_, name)) = options.same.iter().find(|(_, name)| !accounts.contains(&**name)) {
            return Err(ImportError(format!("--same: there is no account {name}")));
        }
        let mut user_names = Names::default();
        user_names.taken.extend(accounts.iter().cloned().chain([CHANNEL, HERE].map(String::from)));
        Ok(Self {
            plan: Plan::default(),
            spool: Spool::new().map_err(spool_fault)?,
            options,
            progress,
            accounts,
            user_names,
            room_names,
            empty_rooms,
            known_people,
            known_rooms,
            by_source: BTreeMap::new(),
            unmatched: options.same.clone(),
        })
    }

    pub(super) fn finish(self) -> Result<(Plan, Spool), ImportError> {
        match self.unmatched.first() {
            None => Ok((self.plan, self.spool)),
            Some((exported, name)) => Err(ImportError(format!(
                "--same {exported}={name}: the export has no such person, or an earlier import has given that person another account"
            ))),
        }
    }

    /// What the servers know the person or room `id` by. A hash, because an id may be long, or a name that has to be erased one day.
    fn source_of(&self, kind: &str, id: &str) -> String {
        hex::encode(&Sha256::digest(format!("{}\0{kind}\0{id}", self.options.source))[..10])
    }

    /// The name of the person `id`, who is added if the export does not list it.
    fn name_of_any(&mut self, id: &str) -> Option<Name> {
        if !self.plan.people.contains_key(id) {
            self.plan
                .report
                .changed
                .add("people that the export does not list, as disabled accounts", id);
            self.person(Person {
                id: id.into(),
                name: id.into(),
                kind: PersonKind::Former,
                ..Person::default()
            });
        }
        self.plan.people.get(id)?.name.clone()
    }

    /// Chooses the name of a new account for `person`.
    fn new_user_name(&mut self, person: &Person) -> Name {
        let wanted = readable(&[&person.name, &person.display_name]);
        let (name, report) = (self.user_names.take(&wanted), &mut self.plan.report);
        let line = format!("{} is {name}", person.name);
        if self.accounts.contains(&*wanted) {
            report.taken.push(format!(
                "{line}; if it is the same person, add --same {}={wanted} to the first import",
                person.name
            ));
        } else if !name.eq_ignore_ascii_case(&person.name) {
            report.changed.add("user names that are not valid here, or not unique", &line);
        }
        name
    }

    /// Chooses the name of the new `room`, which is no conversation.
    fn new_room_name(&mut self, room: &Room) -> String {
        let wanted = readable(&[&room.name]);
        if room.kind == RoomKind::Public && !room.is_archived && self.empty_rooms.remove(&*wanted) {
            return wanted.into();
        }
        let (name, report) = (self.room_names.take(&wanted), &mut self.plan.report);
        let line = format!("#{} is #{name}", room.name);
        if name != wanted {
            report.taken.push(line);
        } else if !name.eq_ignore_ascii_case(&room.name) {
            report.changed.add("room names that are not valid here", &line);
        }
        name.into()
    }

    /// Who reads the conversation `room`, and its name if it has one or two members. `None` if it cannot be imported.
    fn readers_of(&mut self, room: &Room) -> Option<(Readers, Option<String>)> {
        let ids: BTreeSet<&String> = room.members.iter().collect();
        let names: Vec<_> = ids.into_iter().map(|id| self.name_of_any(id)).collect();
        match &names[..] {
            [Some(one)] => Some((Readers::Partners, Some(conversation(one, one)))),
            [Some(one), Some(other)] => Some((Readers::Partners, Some(conversation(one, other)))),
            [_, _, _, ..] => Some((Readers::Group, None)),
            _ => None,
        }
    }

    /// The sources of the members of the new `room`.
    fn members_of(&mut self, room: &Room, name: &str) -> Vec<String> {
        let mut members = BTreeSet::new();
        for id in room.members.iter().filter(|id| self.plan.people.contains_key(*id)) {
            if members.len() >= MEMBERS_MAX {
                self.plan.report.left_out.add("members of a room after the first 25,000", name);
            } else {
                members.insert(self.source_of("person", id));
            }
        }
        members.into_iter().collect()
    }

    /// Whether all people of the export are in `room`, apart from guests, bots and former colleagues.
    fn has_everybody(&self, room: &Room) -> bool {
        let members: BTreeSet<&String> = room.members.iter().collect();
        let mut colleagues = self.plan.people.iter().filter(|it| it.1.kind == PersonKind::Member);
        !members.is_empty() && colleagues.all(|(id, _)| members.contains(id))
    }
}

impl Sink for Planner<'_> {
    fn person(&mut self, person: Person) {
        if self.plan.people.contains_key(&person.id) {
            return;
        }
        let source = self.source_of("person", &person.id);
        let known = self.known_people.get(&source).cloned();
        let is_meant = |(exported, name): &(String, Name)| {
            let is_named =
                person.kind != PersonKind::Bot && exported.eq_ignore_ascii_case(&person.name);
            (is_named || *exported == person.id)
                && known.as_ref().is_none_or(|it| it.as_deref() == Some(name))
        };
        let same = self.unmatched.iter().position(is_meant).map(|at| self.unmatched.remove(at).1);
        let (exists, is_guest) = (same.is_some(), person.kind == PersonKind::Guest);
        let is_known = known.is_some() && !exists;
        let name = if let Some(known) = known {
            self.plan.report.known.people += 1;
            known.and_then(|name| name.parse().ok())
        } else {
            let name = same.unwrap_or_else(|| self.new_user_name(&person));
            self.plan.report.added.people += 1;
            if is_guest && !exists {
                let what = "guests, as disabled accounts (once enabled, they see only their own rooms, unless a server runs 0.3)";
                self.plan.report.changed.add(what, &name);
            }
            self.plan.items.push(ImportItem::Person(ImportedPerson {
                source,
                name: name.clone(),
                exists,
                display_name: one_line(&person.display_name, Profile::TEXT_BYTES_MAX),
                role: if is_guest { Role::Guest } else { Role::Member },
                disabled: is_guest || person.kind == PersonKind::Former,
            }));
            Some(name)
        };
        let is_invited = !exists && (is_guest || person.kind == PersonKind::Member);
        let email = is_invited.then_some(person.email);
        self.plan
            .people
            .insert(person.id, PlannedPerson { name, email, kind: person.kind, is_known });
    }

    fn room(&mut self, room: Room) {
        if self.plan.numbers.contains_key(&room.id) {
            return;
        }
        let found = match room.kind {
            RoomKind::Public => Some((Readers::Public, None)),
            RoomKind::Private => Some((Readers::Private, None)),
            RoomKind::Conversation => self.readers_of(&room),
        };
        let Some((readers, partners)) = found else {
            return self
                .left_out("conversations without members, or with a removed account", &room.id);
        };
        let source = self.source_of("room", partners.as_ref().unwrap_or(&room.id));
        let number = *self.by_source.entry(source.clone()).or_insert(self.plan.rooms.len());
        self.plan.numbers.insert(room.id.clone(), number);
        if number < self.plan.rooms.len() {
            return;
        }
        let (known, report) = (self.known_rooms.remove(&source), &mut self.plan.report);
        let counts = if known.is_some() { &mut report.known } else { &mut report.added };
        let is_conversation = room.kind == RoomKind::Conversation;
        *(if is_conversation { &mut counts.conversations } else { &mut counts.rooms }) += 1;
        let accounts = room.members.iter().filter_map(|id| self.user_name(id)).map(String::from);
        let is_closed = matches!(readers, Readers::Private | Readers::Group);
        let only_for = (known.is_some() && is_closed).then(|| accounts.collect());
        let (name, runs) = known.unwrap_or_else(|| {
            let name = partners.unwrap_or_else(|| match readers {
                Readers::Group => self
                    .room_names
                    .take(&Name::resembling(&format!("group-{}", &source[..8])))
                    .into(),
                _ => self.new_room_name(&room),
            });
            let members = self.members_of(&room, &name);
            let (topic, archived) =
                (one_line(&room.topic, TOPIC_BYTES_MAX), room.is_archived && !is_conversation);
            let default =
                readers == Readers::Public && !room.is_archived && self.has_everybody(&room);
            let room = ImportedRoom {
                default,
                source: source.clone(),
                name: name.clone(),
                readers,
                members,
                topic,
                archived,
            };
            self.plan.items.push(ImportItem::Room(room));
            (name, Runs::default())
        });
        self.plan.rooms.push(PlannedRoom { source, name, runs, only_for });
    }

    fn post(&mut self, post: Post) -> Result<(), ImportError> {
        match self.plan.numbers.get(&post.room).copied() {
            None => self.left_out("messages of rooms that are not imported", &post.room),
            Some(_) if post.time_ms > TIME_MAX_MS => {
                self.left_out("messages with an impossible time", &post.id);
            }
            Some(number) => {
                self.name_of_any(&post.sender);
                self.spool.add(&post, number as u32).map_err(spool_fault)?;
            }
        }
        Ok(())
    }

    fn left_out(&mut self, what: &'static str, example: &str) {
        self.plan.report.left_out.add(what, example);
    }

    fn progress(&mut self, done: u64, total: u64) {
        (self.progress)(Stage::Reading, done, total);
    }

    fn user_name(&self, id: &str) -> Option<&str> {
        self.plan.people.get(id)?.name.as_deref()
    }

    fn room_name(&self, id: &str) -> Option<&str> {
        Some(&self.plan.rooms[*self.plan.numbers.get(id)?].name)
    }
}

/// The words of `text` that fit into `bytes_max`, without characters that a reader cannot see.
fn one_line(text: &str, bytes_max: usize) -> String {
    let is_shown = |text: &str| visible(text) == text;
    // A joiner is fine in an emoji, but not alone.
    let clean = |word: &str| -> String {
        let is_fine = is_shown(word);
        word.chars().filter(|c| is_fine || is_shown(&c.to_string())).collect()
    };
    let line = text.split_whitespace().map(clean).collect::<Vec<_>>().join(" ");
    line[..line.floor_char_boundary(bytes_max)].trim().into()
}
