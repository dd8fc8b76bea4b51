//! Takes the records of an export, and decides which account and which room each becomes.
//!
//! Promise: a person gets an account that exists only if an earlier import has made it for that person, or the operator says so. A room
//! never gets the name of one that has messages or an access list.

mod rooms;

use std::collections::{BTreeMap, BTreeSet};

use super::names::{Names, readable};
use super::posts::Earlier;
use super::records::{Attachment, ImportError, Person, PersonKind, Post, Room, Sink};
use super::report::Report;
use super::spool::Spool;
use super::{Options, Progress, Stage, spool_fault};
use crate::domain::ids::{Name, conversation, partner};
use crate::domain::input::language::check_tag;
use crate::domain::mentions::{CHANNEL, HERE};
use crate::domain::visible::visible;
use crate::domain::{RoomId, UserId};
use crate::protocol::content::archive::ArchivedReferences;
use crate::protocol::content::home::{Groups, TEAM_BYTES_MAX, TeamChange};
use crate::protocol::content::import::{
    Ages, Fact, ImportItem, ImportedPerson, Limit, PostKey, Runs, SLACK_EXPORT, Survey,
};
use crate::protocol::content::personal::Personal;
use crate::protocol::content::timer::Timer;
use crate::protocol::content::{Profile, Role};
use crate::server::chat_state::repeating::times_after;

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
    /// The messages that each timer names, by its account and its id.
    pub(super) timer_references: BTreeMap<(String, String), ArchivedReferences>,
    pub(super) report: Report,
    /// The names of the emoji that the cluster has.
    pub(super) emoji: BTreeSet<String>,
    /// By the source of a room: the number of its imported posts that this run has not met yet.
    pub(super) unmet: BTreeMap<String, u64>,
    /// What earlier imports have brought of each post with files, by the number of its room and its key.
    pub(super) earlier: BTreeMap<(usize, PostKey), Earlier>,
    /// The number of attachments in the spool, without those of the posts that were sent.
    pub(super) spooled_files: usize,
    pub(super) ages: Ages,
    /// The accounts that are no members.
    roles: BTreeMap<UserId, Role>,
    /// A sentence for each account of an earlier import that has a higher role here than in the export.
    pub(super) demoted: Vec<String>,
    /// The emoji of the export.
    pub(super) pictures: Vec<Attachment>,
    /// The time of the last post, in milliseconds since 1970.
    last_ms: u64,
}

#[derive(Debug)]
pub(super) struct PlannedPerson {
    /// `None` if the account was removed after an earlier import.
    pub(super) name: Option<Name>,
    /// The address for the invitation, which may be empty; `None` if the person gets none.
    pub(super) email: Option<String>,
    pub(super) kind: PersonKind,
    pub(super) is_disabled: bool,
    /// See [`Person::is_colleague`].
    is_colleague: bool,
    /// Whether the account comes from an earlier import, and not from `--same`.
    pub(super) is_known: bool,
    /// The number of its rooms.
    rooms: usize,
}

#[derive(Debug)]
pub(super) struct PlannedRoom {
    pub(super) source: String,
    pub(super) name: String,
    /// The posts that it has got from earlier imports.
    pub(super) runs: Runs,
    /// The number of its pins in this run.
    pub(super) pins: usize,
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
    /// The named groups that the cluster has.
    groups: BTreeSet<String>,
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
    /// For a cluster with this `survey`, whose facts it takes.
    pub(super) fn new(
        survey: &mut Survey,
        options: &'a Options,
        progress: Progress<'a>,
    ) -> Result<Self, ImportError> {
        let (mut accounts, mut empty_rooms, mut room_names) =
            <(BTreeSet<_>, BTreeSet<_>, Names)>::default();
        let (mut known_people, mut known_rooms) = (BTreeMap::new(), BTreeMap::new());
        for fact in std::mem::take(&mut survey.facts) {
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
                Fact::Disabled(_) | Fact::Restricted(_) | Fact::Private(_) | Fact::Invited(..) => {}
            }
        }
        if let Some((_, name)) = options.same.iter().find(|(_, name)| !accounts.contains(&**name)) {
            return Err(ImportError(format!("--same: there is no account {name}")));
        }
        let mut user_names = Names::default();
        user_names.taken.extend(accounts.iter().cloned().chain([CHANNEL, HERE].map(String::from)));
        Ok(Self {
            plan: Plan {
                ages: std::mem::take(&mut survey.ages),
                emoji: std::mem::take(&mut survey.emoji),
                unmet: std::mem::take(&mut survey.posts),
                roles: std::mem::take(&mut survey.roles),
                ..Plan::default()
            },
            spool: Spool::new().map_err(spool_fault)?,
            options,
            progress,
            accounts,
            groups: std::mem::take(&mut survey.groups),
            user_names,
            room_names,
            empty_rooms,
            known_people,
            known_rooms,
            by_source: BTreeMap::new(),
            unmatched: options.same.clone(),
        })
    }

    pub(super) fn finish(mut self) -> Result<(Plan, Spool), ImportError> {
        let Plan { items, last_ms, .. } = &mut self.plan;
        // An account's list of rooms has a limit, and archived rooms must not fill it.
        items.sort_by_key(|item| match item {
            ImportItem::Room(room) => room.archived,
            ImportItem::Outline(_, outline) => outline.archived,
            _ => false,
        });
        for item in &mut *items {
            if let ImportItem::Outline(_, outline) = item {
                outline.as_of_ms = *last_ms;
            }
        }
        match self.unmatched.first() {
            None => Ok((self.plan, self.spool)),
            Some((exported, name)) => Err(ImportError(format!(
                "--same {exported}={name}: the export has no such person, or an earlier import has given that person another account"
            ))),
        }
    }

    /// What the servers know the person or room `id` by.
    /// `id`, if it is one of Slack with one of these first letters.
    fn slack_id(&self, id: &str, initials: [char; 2]) -> Option<String> {
        let has_form = id.starts_with(initials)
            && id.len() <= 32
            && id.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit());
        (has_form && self.options.source == SLACK_EXPORT).then(|| id.into())
    }

    fn source_of(&self, kind: &str, id: &str) -> String {
        crate::protocol::content::import::source_of(&self.options.source, kind, id)
    }

    /// The name of the person `id`, who is added if the export does not list it.
    fn name_of_any(&mut self, id: &str) -> Option<Name> {
        if !self.plan.people.contains_key(id) {
            self.plan
                .report
                .changed
                .add("people that the export does not list, as disabled accounts", id);
            self.person(Person::unlisted(id));
        }
        self.plan.people.get(id)?.name.clone()
    }

    /// Plans what `person` is, other than a member. An account that `exists` does not change.
    fn limit(&mut self, person: &Person, source: &str, name: &str, exists: bool) {
        let facts = [
            (Limit::Restricted, person.kind == PersonKind::Guest),
            (Limit::Disabled, person.is_disabled),
            (Limit::Bot, person.is_bot),
            (Limit::Factor, person.needs_factor),
        ];
        let limits = facts.into_iter().filter_map(|(limit, holds)| holds.then_some(limit));
        let Plan { items, report, roles, demoted, .. } = &mut self.plan;
        let here = roles.get(name).copied().unwrap_or(Role::Member);
        // Of the roles, only that of a restricted guest follows a later export.
        if let Some((role, false)) = person.role
            && role != here
            && self.accounts.contains(name)
        {
            let what =
                "roles that an account does not have here, until `roundtable user role NAME ROLE`";
            report.lost.add(what, &format!("{name} as {role}"));
            if role < here && !exists {
                demoted.push(format!("{name} has the role {role} in the export, and {here} here"));
            }
        }
        if !exists {
            items.extend(limits.map(|it| ImportItem::Limit(source.into(), it)));
        } else if limits.count() > 0 {
            report.lost.add(
                "restrictions and required factors of the accounts of --same, which keep their own",
                name,
            );
        }
        if person.is_bot && !exists {
            report.lost.add(
                "logins of bots, which get no invitation, but `roundtable user token NAME`",
                name,
            );
        }
    }

    /// `tag` if the chat can store it, or else an empty text. `whose` is for the report.
    fn storable_language(&mut self, tag: &str, whose: &str) -> String {
        if tag.is_empty() || check_tag(tag).is_ok() {
            return tag.into();
        }
        let what = "languages without a valid tag";
        self.plan.report.left_out.add(what, whose);
        String::new()
    }

    /// The id here of the room `id`, or of that conversation of the person `by`.
    fn place_here(&self, id: &str, by: &str) -> Option<String> {
        match partner(id, by) {
            Some(other) => Some(conversation(self.user_name(by)?, self.user_name(other)?).into()),
            None => self.room_name(id).map(String::from),
        }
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
        if self.groups.contains(&*name) {
            report.taken.push(format!("a group is called {name}, too; after the import, @{name} mentions the account, and no longer the group's members"));
        }
        name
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
            let is_named = !person.is_bot && exported.eq_ignore_ascii_case(&person.name);
            (is_named || *exported == person.id)
                && known.as_ref().is_none_or(|it| it.as_deref() == Some(name))
        };
        let same = self.unmatched.iter().position(is_meant).map(|at| self.unmatched.remove(at).1);
        let (exists, is_guest) = (same.is_some(), person.kind != PersonKind::Member);
        let (role, is_restricted) =
            person.role.unwrap_or((if is_guest { Role::Guest } else { Role::Member }, is_guest));
        let is_known = known.is_some() && !exists;
        let name = if let Some(known) = known {
            self.plan.report.known.people += 1;
            known.and_then(|name| name.parse().ok())
        } else {
            let name = same.unwrap_or_else(|| self.new_user_name(&person));
            self.plan.report.added.people += 1;
            if person.kind == PersonKind::Unknown && !exists {
                let what = "disabled accounts of unknown role, which are restricted guests until `roundtable user role NAME member`";
                self.plan.report.lost.add(what, &name);
            } else if is_guest && !exists {
                let what = "guests, who see only their own rooms";
                self.plan.report.changed.add(what, &name);
            }
            let language = self.storable_language(&person.language, &name);
            self.plan.items.push(ImportItem::Person(ImportedPerson {
                source: source.clone(),
                name: name.clone(),
                exists,
                display_name: one_line(&person.display_name, Profile::TEXT_BYTES_MAX),
                language,
                role,
                unrestricted: role == Role::Guest && !is_restricted,
                slack_id: self.slack_id(&person.id, ['U', 'W']),
                disabled: person.is_disabled,
            }));
            Some(name)
        };
        if !(is_known && person.is_only_author) {
            self.limit(&person, &source, name.as_deref().unwrap_or_default(), exists);
        }
        let (kind, is_disabled, is_colleague) =
            (person.kind, person.is_disabled, person.is_colleague());
        let email = (!exists && !person.is_bot && !is_disabled).then_some(person.email);
        self.plan.people.insert(
            person.id,
            PlannedPerson { name, email, kind, is_disabled, is_colleague, is_known, rooms: 0 },
        );
    }

    fn room(&mut self, room: Room) {
        self.add_room(&room);
    }

    fn post(&mut self, post: Post) -> Result<(), ImportError> {
        match self.plan.numbers.get(&post.room).copied() {
            None => self.skipped("messages of rooms that are not imported", &post.room),
            Some(_) if post.time_ms > TIME_MAX_MS => {
                self.skipped("messages with an impossible time", &post.id);
            }
            Some(number) => {
                self.plan.last_ms = self.plan.last_ms.max(post.time_ms);
                self.name_of_any(&post.sender);
                self.plan.spooled_files += post.attachments.len();
                return self.spool.add(&post, number as u32).map_err(spool_fault);
            }
        }
        self.left_out_files(post.attachments.len());
        Ok(())
    }

    fn team(&mut self, name: &str) {
        let name = Some(one_line(name, TEAM_BYTES_MAX)).filter(|it| !it.is_empty());
        self.plan.items.extend(name.map(ImportItem::Team));
    }

    fn team_language(&mut self, tag: String) {
        let language = self.storable_language(&tag, "the team");
        if !language.is_empty() {
            self.plan.items.push(ImportItem::Change(TeamChange::Language { language }));
        }
    }

    fn groups(&mut self, groups: Groups, url: String) {
        for (name, ids) in groups {
            if self.user_names.taken.contains(&name) {
                self.left_out("named groups whose names belong to accounts here", &name);
                continue;
            }
            let members =
                ids.iter().filter_map(|it| self.user_name(it)).map(UserId::from).collect();
            self.plan.items.push(ImportItem::Change(TeamChange::Group { name, members }));
        }
        self.plan
            .items
            .extend((!url.is_empty()).then_some(ImportItem::Change(TeamChange::Meeting { url })));
    }

    fn timer(&mut self, by: &str, mut timer: Timer, references: ArchivedReferences) {
        let Some(user) = self.user_name(by).map(String::from) else {
            return self.left_out("timers of people without an account", by);
        };
        match self.place_here(&timer.room_id, by) {
            Some(it) => timer.room_id = it.into(),
            None if timer.room_id.is_empty() => {}
            None => timer.give_back_unimported(timer.room_id.clone()),
        }
        if timer.repeat.take_if(|rule| times_after(rule, 0).next().is_none()).is_some() {
            self.left_out("repetitions of timers that are not valid", &user);
        }
        self.plan.timer_references.insert((user.clone(), timer.id.clone()), references);
        self.plan.items.push(ImportItem::Timer(user, timer));
    }

    fn personal(&mut self, of: &str, mut personal: Personal) {
        let Some(user) = self.user_name(of).filter(|_| !personal.is_empty()).map(String::from)
        else {
            return;
        };
        for section in &mut personal.sections {
            section.rooms = section
                .rooms
                .iter()
                .filter_map(|id| self.place_here(id, of))
                .map(RoomId::from)
                .collect();
        }
        if personal.is_valid() {
            self.plan.items.push(ImportItem::Personal(user, personal));
        } else {
            let what = "statuses and sections that are not valid";
            self.left_out(what, &user);
        }
    }

    fn emoji(&mut self, picture: Attachment) {
        self.plan.pictures.push(picture);
    }

    fn lost_right(&mut self, what: &str, whose: &str) {
        let name = self.user_name(whose).unwrap_or(whose).to_string();
        self.plan.report.lost.add(one_line(what, 200), &name);
    }

    fn left_out(&mut self, what: &'static str, example: &str) {
        self.plan.report.left_out.add(what, example);
    }

    fn skipped(&mut self, what: &'static str, example: &str) {
        self.plan.report.skipped.add(what, example);
    }

    fn found(&mut self, messages: usize, files: usize) {
        let found = &mut self.plan.report.found;
        found.messages += messages as u64;
        found.files += files as u64;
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
