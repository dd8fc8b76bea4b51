//! Which entries of this site's own clients need a home, and what they change for other sites.

use super::Sites;
use super::directory::{Class, Subject, Value};
use super::moves::MOVING;
use super::standing::Standing;
use super::views::{Publisher, Router};
use super::withdrawal::Withdrawal;
use crate::domain::content::home::TeamChange;
use crate::domain::content::import::ImportItem;
use crate::domain::content::membership::RoomChange;
use crate::domain::content::{
    AccountContent, Entrance, Follow, Invite, Naming, Registration, Role,
};
use crate::domain::hash::hash_of;
use crate::domain::ids::partners;
use crate::domain::raft_content::Erase;
use crate::domain::{Cause, Entry, Index, Kind, Message};
use crate::server::chat_state::mail::MailEntry;
use crate::server::chat_state::people::accounts::AccountEntry;
use crate::server::chat_state::people::accounts::logins::LoginEntry;
use crate::server::chat_state::rooms::members::Member;
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_6};
use crate::server::chat_state::{Denial, Effect, Now, ReplicatedStorage, imports, members_of};

pub(super) const ELSEWHERE: Denial =
    Denial::Site("this name belongs to another site; its logins are managed there");

/// Where an entry is decided.
#[derive(Debug)]
pub(crate) enum Route {
    /// Here, and at once.
    Local,
    /// At the home of the subject.
    Home(Subject),
    /// The same, but it is refused unless that is this site: secrets never leave their site.
    OnlyHere(Subject),
    Refused(Denial),
}

/// Whether `entry` changes only the history of its room.
pub(super) fn is_talk(entry: &Message) -> bool {
    matches!(entry.kind(), Kind::Chat | Kind::Delete | Kind::Edit | Kind::React | Kind::Pin)
}

/// Whether the sender of `entry` leaves its room.
pub(super) fn leaves(entry: &Message) -> bool {
    match entry.kind() {
        Kind::Room => entry.content.parse().is_ok_and(|it: RoomChange| it.leave),
        Kind::Follow => entry.content.parse().is_ok_and(|it: Follow| it.remove),
        _ => false,
    }
}

impl Sites {
    /// Where the search for the name of a new group begins. Two sites that make the same group must claim the same name.
    pub(crate) fn first_group_number(&self, now: Now, entry: &Message) -> Index {
        if self.is_empty() {
            return now.index;
        }
        let hash = hash_of(&[Vec::from_iter(members_of(entry)).join(" ").as_bytes()]);
        hash[..5].iter().fold(0, |number, byte| number << 8 | Index::from(*byte))
    }

    /// Whether this site takes the free name `subject` without the first one. A group's name follows from its members, so it cannot clash.
    pub(super) fn grants_itself(&self, subject: &Subject, entry: &Message) -> bool {
        self.has_rules(V0_5)
            && self.standing == Standing::Linked
            && subject.class == Class::Room
            && entry.kind() == Kind::Create
            && entry.room_id.is_empty()
            && self.unreachable.contains_key(self.directory.first())
    }

    /// Whether the entry of this session with this id is in the outbox. Its repeat waits with it, whatever has changed since.
    pub(crate) fn is_waiting(&self, key: (&str, &str)) -> bool {
        self.outbox.queues.values().flatten().any(|(_, (it, _))| it.duplicate_key() == Some(key))
    }

    /// The site for which messages to `room_id` would wait now, if there is one.
    pub(crate) fn awaited_site(&self, room_id: &str) -> Option<String> {
        let sites = Some(self).filter(|it| !it.is_empty())?;
        let subject = Class::Room.of(room_id);
        self.why_no_writes(&subject, false).map(|_| sites.directory.decider(&subject).clone())
    }

    /// Why a new entry about `subject` is refused instead of waiting. One that `may_wait` does so through a cut.
    pub(super) fn why_no_writes(&self, subject: &Subject, may_wait: bool) -> Option<Denial> {
        let (sites, directory) = (self, &self.directory);
        let home = directory.home(subject);
        // The first site grants a new home in place of a removed one.
        let present = home.filter(|it| !directory.is_removed(&Class::Site.of(it)));
        let is_stored = || {
            subject.class != Class::Room
                || directory.is_held_by(&Class::Rows.of(&subject.name), &directory.own)
        };
        let unavailable = |reason| Denial::SiteBecause((Cause::SiteUnavailable, reason));
        let denial = match sites.standing {
            Standing::Restored | Standing::Removed => Denial::Site(sites.standing.meaning()),
            _ if home != present && !is_stored() => {
                Denial::Site("the site of this room was removed")
            }
            _ if !sites.unreachable.contains_key(present.unwrap_or_else(|| directory.first())) => {
                return None;
            }
            _ if home.is_none() => unavailable(
                "a new name needs the first site, which cannot be reached now; try again later",
            ),
            _ if may_wait => return None,
            _ => unavailable("the site that decides this cannot be reached now; try again later"),
        };
        Some(denial)
    }
}

impl Publisher<'_> {
    /// Brings the record of `subject` up to date, if this site writes it. `cause` is the entry that has changed it.
    pub(super) fn publish_subject(&mut self, subject: &Subject, cause: Option<&Message>) {
        match subject.class {
            Class::Person => self.publish_person(&subject.name),
            Class::Room => self.publish_room(&subject.name, cause),
            Class::Team if subject.name.is_empty() && self.sites.publishes(subject) => {
                self.publish_team();
                self.publish_groups();
            }
            _ => {}
        }
    }
}

impl Router<'_> {
    /// The `match` has no default, so a new type does not compile until it says where it is decided.
    #[expect(clippy::match_same_arms, reason = "the arms are grouped by topic")]
    pub(super) fn route_of(self, entry: &Message) -> Route {
        use Kind as T;
        let (room_id, content) = (&entry.room_id, &entry.content);
        let is_public_for = |user: &str| !self.0.rights().needs_invitation(user, room_id);
        match entry.kind() {
            // Who has joined a public room stands in the record of that account.
            T::Invite
                if let Ok(Invite { user, remove }) = content.parse()
                    && is_public_for(&user) =>
            {
                let session = entry.session.as_deref().unwrap_or_default();
                let admits =
                    !remove && self.0.sites.admits(self.0.rights(), session, &user, room_id);
                if admits { self.to_room(room_id) } else { self.to_person(&user) }
            }
            T::Room | T::Follow if leaves(entry) && is_public_for(&entry.sender_id) => {
                self.route_of_leaving(entry)
            }
            T::Create if room_id.is_empty() => self.route_of_group(entry),
            T::Chat | T::Delete | T::Edit | T::React | T::Pin => self.to_room(room_id),
            T::Topic | T::Mode | T::Kick | T::Create | T::Invite | T::Room => self.to_room(room_id),
            T::Team => content.parse().map_or(Route::Local, |it| self.route_of_team(&it)),
            T::Person if let Ok(Naming { user, .. }) = content.parse() => {
                self.to_person(user.as_deref().unwrap_or(&entry.sender_id))
            }
            T::Account => content.parse().map_or(Route::Local, |it| self.route_of_account(it)),
            T::Import => {
                imports::item_of(entry).map_or(Route::Local, |it| self.route_of_import(&it))
            }
            T::Login => self.route_of_login(entry),
            T::ClientJoin if !self.0.people.has_account(&entry.sender_id) => {
                match content.parse() {
                    Ok(Registration { verifier: Some(_), .. }) => {
                        self.to_new_person(&entry.sender_id)
                    }
                    _ => Route::Refused(Denial::NotAuthenticated),
                }
            }
            // What an account does for itself, and what a site does for itself.
            T::ClientJoin | T::ClientLeave | T::JoinRoom | T::LeaveRoom | T::Rename | T::Away => {
                Route::Local
            }
            T::Read | T::ReadThread | T::Follow | T::Mark | T::Profile | T::Person | T::Push => {
                Route::Local
            }
            T::Upload | T::CancelUpload | T::FileSynced | T::Timer | T::Audit => Route::Local,
            T::Delivered => Route::Local,
            T::Noop | T::Forget | T::Erase | T::Upgrade | T::Migrate | T::Members | T::Site => {
                Route::Local
            }
            T::Certificate | T::Enrol | T::Mail | T::Settings => Route::Local,
            T::Rules0_6 | T::Rules0_7 | T::Quotation => Route::Local,
            // Never appended.
            T::Heartbeat | T::Status | T::Discovery | T::Member | T::Users | T::History => {
                Route::Local
            }
            T::Search | T::Stats | T::Thread | T::Rooms | T::Marked | T::Home | T::Inbox => {
                Route::Local
            }
            T::People | T::Download | T::Typing | T::Update => Route::Local,
            T::Directory | T::Roster | T::Resolve | T::Events | T::Command => Route::Local,
            T::Presence | T::Resume | T::Hello | T::Ack | T::Error | T::Join | T::Sync => {
                Route::Local
            }
            T::MetadataUpdate | T::Election | T::ElectionOk | T::Coordinator => Route::Local,
            T::RequestVote | T::AppendEntries | T::InstallSnapshot => Route::Local,
            T::TimeoutNow | T::ReadIndex => Route::Local,
        }
    }

    /// The account whose logins or marks `entry` may change.
    fn account_of(self, entry: &Message) -> String {
        use AccountContent as A;
        match entry.kind() {
            Kind::Account
                if let Ok(
                    A::Reset { name, .. } | A::Token { name, .. } | A::Revoke { name, .. },
                ) = entry.content.parse() =>
            {
                name.into()
            }
            Kind::Login if let Ok(LoginEntry::SignedOn(it)) = entry.content.parse() => {
                let known = self.0.people.name_of_subject(&it.identity.subject).cloned();
                known.or(it.link.map(|it| it.0.into())).unwrap_or_default()
            }
            Kind::Login if let Ok(LoginEntry::Exchange { name, .. }) = entry.content.parse() => {
                name.into()
            }
            Kind::Mail if let Ok(MailEntry::Of(name, _)) = entry.content.parse() => name,
            _ => entry.sender_id.clone(),
        }
    }

    /// Refuses what the next home of an account would not learn of. Its sessions can still come, read and go.
    fn check_moving(self, entry: &Message) -> Result<(), Denial> {
        let (name, sites) = (self.account_of(entry), &self.0.sites);
        let is_harmless = || match entry.kind() {
            Kind::ClientJoin => {
                entry.content.parse().is_ok_and(|it: Registration| it.verifier.is_none())
            }
            Kind::ClientLeave
            | Kind::JoinRoom
            | Kind::LeaveRoom
            | Kind::Delivered
            | Kind::Read
            | Kind::ReadThread => true,
            _ => {
                entry.session.is_none()
                    || entry.kind() == Kind::Erase
                    || self.0.people.has_stored(entry)
                    || entry.duplicate_key().is_some_and(|it| sites.is_waiting(it))
            }
        };
        match entry.kind() {
            Kind::Login if sites.has_rules(V0_5) && sites.is_elsewhere(&name) => Err(ELSEWHERE),
            _ if sites.directory.is_frozen(&Class::Person.of(&name)) && !is_harmless() => {
                Err(MOVING)
            }
            _ => Ok(()),
        }
    }

    fn route_of_team(self, change: &TeamChange) -> Route {
        match change {
            TeamChange::Group { .. } | TeamChange::Meeting { .. }
                if !self.0.sites.has_rules(V0_5) =>
            {
                Route::Refused(Denial::SiteBecause((
                    Cause::NeedsUpgrade,
                    "this needs version 0.5 at all sites",
                )))
            }
            _ if change.is_for_all() => Route::Home(Class::Team.of("")),
            _ => Route::Local,
        }
    }

    fn route_of_group(self, entry: &Message) -> Route {
        if self.0.rooms.group_of(&members_of(entry)).is_some() {
            return Route::Local;
        }
        let name = self.0.rights().free_group_name(&self.0.sites, self.0.now, entry);
        name.map_or(Route::Local, |it| self.to_room(&it))
    }

    /// The home of a public room must know when a member with a role leaves it.
    fn route_of_leaving(self, Message { sender_id: user, room_id, .. }: &Message) -> Route {
        let has_role = self.0.rooms.member(user, room_id).unwrap_or_default() != Member::default();
        if has_role && self.0.now.has_rules(V0_5) { self.to_room(room_id) } else { Route::Local }
    }

    pub(crate) fn to_room(self, room_id: &str) -> Route {
        let subject = Class::Room.of(room_id);
        let is_with_guest =
            partners(room_id).is_some() && self.0.sites.directory.home(&subject).is_none();
        if is_with_guest { Route::Local } else { Route::Home(subject) }
    }

    fn to_person(self, name: &str) -> Route {
        let subject = Class::Person.of(name);
        if self.0.stamps().version(&subject) > 0 { Route::Home(subject) } else { Route::Local }
    }

    fn to_new_person(self, name: &str) -> Route {
        let subject = Class::Person.of(name);
        if self.0.sites.directory.is_removed(&subject) {
            return Route::Refused(Denial::Site(
                "an account had this name, and sites never use a name again",
            ));
        }
        Route::OnlyHere(subject)
    }

    fn route_of_login(self, entry: &Message) -> Route {
        match entry.content.parse() {
            Ok(LoginEntry::SignedOn(it))
                if it.link.is_none()
                    && self.0.people.name_of_subject(&it.identity.subject).is_none() =>
            {
                self.to_new_person(&it.identity.name)
            }
            Ok(LoginEntry::Require { name, .. } | LoginEntry::Reset { name }) => {
                self.to_person(&name)
            }
            _ => Route::Local,
        }
    }

    fn route_of_account(self, AccountEntry { change, webhook, .. }: AccountEntry) -> Route {
        use AccountContent as A;
        match change {
            A::Token { name, .. } if let Some(webhook) = webhook => {
                if self.0.sites.directory.is_foreign(&Class::Room.of(&webhook.room)) {
                    return Route::Refused(Denial::Site(
                        "a webhook is made at the site that is the home of its room",
                    ));
                }
                self.to_new_person(&name)
            }
            A::Add { name, .. } => self.to_new_person(&name),
            A::Access { room, .. } => self.to_room(&room),
            // It is older than the sites.
            A::Erase { name } if self.0.stamps().version(&Class::Person.of(&name)) == 0 => {
                Route::Home(Class::Team.of(""))
            }
            A::Role { name, .. }
            | A::Disable { name, .. }
            | A::Remove { name }
            | A::Erase { name } => self.to_person(&name),
            A::Reset { name, .. } | A::Token { name, .. } | A::Revoke { name, .. }
                if self.0.sites.is_elsewhere(&name) =>
            {
                Route::Refused(ELSEWHERE)
            }
            _ => Route::Local,
        }
    }

    /// Later items need the earlier ones, so none may wait for a name.
    fn route_of_import(self, item: &ImportItem) -> Route {
        if !self.0.sites.publishes(&Class::Team.of("")) {
            return Route::Refused(Denial::Site("only the first site imports"));
        }
        let subject = match item {
            ImportItem::Person(it) if !it.exists => return self.to_new_person(&it.name),
            ImportItem::Room(it) if let Route::Home(room) = self.to_room(&it.name) => Some(room),
            ImportItem::Timer(user, _) => Some(Class::Person.of(user)),
            ImportItem::Change(_) | ImportItem::Team(_) | ImportItem::Emoji(..) => {
                Some(Class::Team.of(""))
            }
            ImportItem::Outline(source, _) => {
                self.0.imports.room_name(source).map(|it| Class::Room.of(it))
            }
            ImportItem::Limit(source, _) => {
                self.0.imports.imported_name(&self.0.people, source).map(|it| Class::Person.of(it))
            }
            _ => None,
        };
        subject.map_or(Route::Local, Route::OnlyHere)
    }
}

impl ReplicatedStorage {
    /// Applies an entry of this site's own clients or servers.
    pub(super) fn route_own(&mut self, entry: &Entry, before_ms: u64) -> Effect {
        if let Err(denial) = Router(self).check_moving(entry) {
            return Effect::Refused(denial);
        }
        let subject = match Router(self).route_of(entry) {
            Route::Local => return self.decide_locally(entry, before_ms),
            Route::Refused(denial) => return Effect::Refused(denial),
            Route::OnlyHere(subject) if self.sites.directory.is_foreign(&subject) => {
                return Effect::Refused(ELSEWHERE);
            }
            Route::Home(subject) | Route::OnlyHere(subject) => subject,
        };
        if self.sites.directory.home(&subject).is_none() {
            // A room that is not made gets no home.
            if self.sites.has_rules(V0_5)
                && matches!(entry.kind(), Kind::Room | Kind::Create)
                && !leaves(entry)
                && let Some(Err(denial)) =
                    entry.session.as_ref().map(|it| self.people.must_be(Role::Member, it))
            {
                return Effect::Refused(denial);
            }
            let own = self.sites.directory.own.clone();
            if self.sites.grants_itself(&subject, entry) {
                self.move_home(&subject, own);
            } else {
                self.grant(&subject, own);
            }
        }
        let is_urgent = self.sites.has_rules(V0_5)
            && self.sites.standing == Standing::CatchingUp
            && self.sites.is_in_charge(&subject)
            && Withdrawal::of(entry).is_some_and(|it| {
                it.lowers(&self.people, &subject.name)
                    && it.is_allowed(self.rights(), entry, &subject.name)
            });
        if (self.sites.publishes(&subject) || is_urgent)
            && !self.sites.outbox.queues.contains_key(&subject)
        {
            self.decide(&subject, entry, before_ms)
        } else {
            self.defer(subject, entry)
        }
    }

    /// Carries out `entry` as the home of `subject`.
    pub(super) fn decide(&mut self, subject: &Subject, entry: &Entry, before_ms: u64) -> Effect {
        let (accounts, is_new) = (
            self.people.accounts().len(),
            self.sites.directory.value(subject) == Some(&Value::Granted),
        );
        self.sites.is_deciding = self.sites.has_rules(V0_5);
        let effect = self.carry_out(entry, before_ms);
        if is_new || !is_talk(entry) {
            self.publisher().publish_subject(subject, (effect == Effect::Noted).then_some(entry));
        }
        self.sites.is_deciding = false;
        if self.people.accounts().len() < accounts {
            self.note_removed_account();
        } else if entry.kind() == Kind::Account
            && let Ok(AccountEntry { webhook: Some(webhook), .. }) = entry.content.parse()
        {
            self.publisher().publish_room(&webhook.room, None);
        }
        effect
    }

    fn decide_locally(&mut self, entry: &Entry, before_ms: u64) -> Effect {
        let (room_id, content) = (&entry.room_id, &entry.content);
        let founds_room = entry.kind() == Kind::JoinRoom
            && content.parse().is_ok_and(|it: Entrance| it.unused_at.is_some());
        if founds_room && self.sites.directory.is_foreign(&Class::Room.of(room_id)) {
            let plain =
                Message::clone(entry).with_content(&Entrance { unused_at: None, key: None });
            return self.carry_out(&plain.into(), before_ms);
        }
        let hooked = match (entry.kind() == Kind::Account).then(|| content.parse()) {
            Some(Ok(AccountContent::Revoke { name, .. })) => self.people.rooms_of_webhooks(&name),
            _ => Vec::new(),
        };
        let last = if entry.kind() == Kind::Erase { self.stamps().last_stamp(room_id) } else { 0 };
        let effect = self.carry_out(entry, before_ms);
        hooked.iter().for_each(|room_id| self.publisher().publish_room(room_id, None));
        match entry.kind() {
            Kind::JoinRoom if founds_room => self.publisher().publish_room(room_id, None),
            Kind::Away | Kind::Profile | Kind::ClientJoin => {
                self.publisher().publish_person(&entry.sender_id);
            }
            Kind::Login | Kind::Account if self.sites.has_rules(V0_5) => {
                let name = Router(self).account_of(entry);
                self.publisher().publish_person(&name);
            }
            Kind::Migrate if effect == Effect::Noted => {
                self.sites.directory.forget_writers();
                self.publisher().publish_all();
            }
            Kind::Read
                if self.now.has_rules(V0_6)
                    && partners(room_id).is_none()
                    && effect == Effect::Noted =>
            {
                let marker_ms = self.marks.read_until(&entry.sender_id, room_id).unwrap_or(0);
                let last = self.stamps().last_stamp(room_id);
                self.sites.readings.note(room_id, last, marker_ms);
            }
            Kind::Forget => self.publisher().publish_all(),
            Kind::Erase => match content.parse() {
                Ok(Erase::Finished(_)) => self.publisher().publish_all(),
                Ok(Erase::Old(_)) => self.publisher().publish_room(room_id, None),
                _ => self.mirror().keep_row_local(room_id, last),
            },
            _ => {}
        }
        effect
    }
}
