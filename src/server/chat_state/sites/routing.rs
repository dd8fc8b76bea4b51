//! Which entries of this site's own clients need a home.

use super::Sites;
use super::directory::{Class, Subject};
use super::moves::MOVING;
use super::standing::Standing;
use super::views::{Publisher, Router};
use crate::domain::hash::hash_of;
use crate::domain::ids::partners;
use crate::domain::sentence::sentence;
use crate::domain::{Index, UserId};
use crate::protocol::content::home::TeamChange;
use crate::protocol::content::import::ImportItem;
use crate::protocol::content::membership::RoomChange;
use crate::protocol::content::{AccountContent, Follow, Invite, Registration};
use crate::protocol::entry::change::Fallback;
use crate::protocol::{Cause, Change, Entry, Message, RecordType};
use crate::server::chat_state::mail::MailEntry;
use crate::server::chat_state::people::accounts::AccountEntry;
use crate::server::chat_state::people::accounts::logins::LoginEntry;
use crate::server::chat_state::rooms::members::Member;
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_8};
use crate::server::chat_state::{Denial, Now, members_of_entry};

pub(super) const ELSEWHERE: Denial =
    Denial::Site(sentence!("this name belongs to another site; its logins are managed there"));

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
    matches!(
        entry.record_type(),
        RecordType::Chat
            | RecordType::Delete
            | RecordType::Edit
            | RecordType::React
            | RecordType::Pin
    )
}

/// Whether `entry` makes its room, or changes the rules or the members of its room.
fn is_about_room(entry: &Message) -> bool {
    use RecordType::{Create, Invite, Kick, Mode, Room, Topic};
    matches!(entry.record_type(), Topic | Mode | Kick | Create | Invite | Room)
}

/// Whether the sender of `entry` leaves its room.
pub(super) fn leaves(entry: &Entry) -> bool {
    matches!(
        entry.change(),
        Change::Room(RoomChange { leave: true, .. }) | Change::Follow(Follow { remove: true, .. })
    )
}

impl Sites {
    /// Where the search for the name of a new group begins. Two sites that make the same group must claim the same name.
    pub(crate) fn first_group_number(&self, now: Now, entry: &Entry) -> Index {
        if self.is_empty() {
            return now.index;
        }
        let hash = hash_of(&[Vec::from_iter(members_of_entry(entry)).join(" ").as_bytes()]);
        hash[..5].iter().fold(0, |number, byte| number << 8 | Index::from(*byte))
    }

    /// Whether this site takes the free name `subject` without the first one. A group's name follows from its members, so it cannot clash.
    pub(super) fn grants_itself(&self, subject: &Subject, entry: &Message) -> bool {
        self.has_rules(V0_5)
            && self.standing == Standing::Linked
            && subject.class == Class::Room
            && entry.record_type() == RecordType::Create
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
            Standing::Linked if sites.may_lack(subject) => unavailable(sentence!(
                "this site was restored, and another site may have an account with this name; try again when one of them can be reached"
            )),
            _ if home != present && !is_stored() => {
                Denial::Site(sentence!("the site of this room was removed"))
            }
            _ if !sites.unreachable.contains_key(present.unwrap_or_else(|| directory.first())) => {
                return None;
            }
            _ if home.is_none() => unavailable(sentence!(
                "a new name needs the first site, which cannot be reached now; try again later"
            )),
            _ if may_wait => return None,
            _ => unavailable(sentence!(
                "the site that decides this cannot be reached now; try again later"
            )),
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
    /// Where `entry` is decided.
    #[expect(clippy::match_same_arms, reason = "the arms are grouped by topic")]
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(super) fn route_of(self, entry: &Entry) -> Route {
        use Change as C;
        let (user, room_id) = (&entry.sender_id, &entry.room_id);
        let is_public_for = |user: &str| !self.0.rights().needs_invitation(user, room_id);
        match entry.change() {
            // Who has joined a public room stands in the record of that account.
            C::Invite(Invite { user, remove }) if is_public_for(user) => {
                let session = entry.session.as_deref().unwrap_or_default();
                let admits =
                    !remove && self.0.sites.admits(self.0.rights(), session, user, room_id);
                if admits { self.to_room(room_id) } else { self.to_person(user) }
            }
            C::Room(_) | C::Follow(_) if leaves(entry) && is_public_for(user) => {
                self.route_of_leaving(entry)
            }
            C::Create(_) | C::Unreadable(Fallback::Create) if room_id.is_empty() => {
                self.route_of_group(entry)
            }
            C::Chat | C::Delete(_) | C::Edit(_) | C::React(_) | C::Pin(_) => self.to_room(room_id),
            C::Topic(_) | C::Mode(_) | C::Kick(_) => self.to_room(room_id),
            C::Create(_) | C::Invite(_) | C::Room(_) => self.to_room(room_id),
            C::Unreadable(_) if is_talk(entry) || is_about_room(entry) => self.to_room(room_id),
            C::Team(change) => self.route_of_team(change),
            C::Person(naming) => self.to_person(naming.user.as_deref().unwrap_or(user)),
            C::Account(order) => self.route_of_account(order.clone()),
            C::Import(item) => self.route_of_import(item),
            C::Login(change) => self.route_of_login(change),
            C::Register(Registration { verifier: Some(_), .. }, _)
                if !self.0.people.has_account(user) =>
            {
                self.to_new_person(user)
            }
            C::Register(..) | C::SessionProfile(_) | C::Unreadable(_)
                if entry.record_type() == RecordType::ClientJoin
                    && !self.0.people.has_account(user) =>
            {
                Route::Refused(Denial::NotAuthenticated)
            }
            // What an account does for itself.
            C::Register(..) | C::SessionProfile(_) | C::ClientLeave(_) => Route::Local,
            C::JoinRoom(_) | C::LeaveRoom(_) | C::Rename(_) | C::Follow(_) => Route::Local,
            C::Away(_) | C::Read(_) | C::ReadThread(_) | C::Mark(_) | C::Timer(_) => Route::Local,
            C::Delivered(_) | C::Profile(_) | C::Push(_) | C::Mail(_) => Route::Local,
            C::Upload(_) | C::CancelUpload(_) | C::FileSynced(_) => Route::Local,
            // What a site does for itself.
            C::Forget(_) | C::Erase(_) | C::EraseReactions(_) | C::Audit(_) => Route::Local,
            C::Enrol(_) | C::Certificate(_) | C::Settings(_) | C::Site(_) => Route::Local,
            C::Noop(_) | C::Rules(_) => Route::Local,
            C::OutdatedAccount | C::Nothing | C::Unreadable(_) => Route::Local,
        }
    }

    /// The account whose logins or marks `entry` may change.
    pub(super) fn account_of(self, entry: &Entry) -> UserId {
        use AccountContent as A;
        let change = entry.change();
        if let Change::Login(LoginEntry::SignedOn(signed)) = change {
            let known = self.0.people.name_of_subject(&signed.identity.subject).cloned();
            known.or(signed.link.as_ref().map(|(name, _)| name.into())).unwrap_or_default()
        } else if let Change::Login(LoginEntry::Exchange { name, .. })
        | Change::Account(AccountEntry {
            change: A::Reset { name, .. } | A::Token { name, .. } | A::Revoke { name, .. },
            ..
        }) = change
        {
            name.into()
        } else if let Change::Mail(MailEntry::Of(name, _)) = change {
            name.clone()
        } else {
            entry.sender_id.clone()
        }
    }

    /// Refuses what the next home of an account would not learn of. Its sessions can still come, read and go.
    pub(super) fn check_moving(self, entry: &Entry) -> Result<(), Denial> {
        use RecordType::{
            ClientJoin, ClientLeave, Delivered, Erase, JoinRoom, LeaveRoom, Read, ReadThread,
        };
        let (name, sites) = (self.account_of(entry), &self.0.sites);
        let is_harmless = || {
            if entry.record_type() == ClientJoin {
                return matches!(entry.change(), Change::Register(login, _) if login.verifier.is_none());
            }
            matches!(
                entry.record_type(),
                ClientLeave | JoinRoom | LeaveRoom | Delivered | Read | ReadThread | Erase
            ) || entry.session.is_none()
                || self.0.people.has_stored(entry)
                || entry.duplicate_key().is_some_and(|key| sites.is_waiting(key))
        };
        if entry.record_type() == RecordType::Login
            && sites.has_rules(V0_5)
            && sites.is_elsewhere(&name)
        {
            return Err(ELSEWHERE);
        }
        if sites.directory.is_frozen(&Class::Person.of(&name)) && !is_harmless() {
            return Err(MOVING);
        }
        Ok(())
    }

    fn route_of_team(self, change: &TeamChange) -> Route {
        match change {
            TeamChange::Group { .. } | TeamChange::Meeting { .. }
                if !self.0.sites.has_rules(V0_5) =>
            {
                Route::Refused(Denial::SiteBecause((
                    Cause::NeedsUpgrade,
                    sentence!("this needs version 0.5 at all sites"),
                )))
            }
            _ if change.is_for_all() => Route::Home(Class::Team.of("")),
            _ => Route::Local,
        }
    }

    fn route_of_group(self, entry: &Entry) -> Route {
        if self.0.rooms.group_of(&members_of_entry(entry)).is_some() {
            return Route::Local;
        }
        let name = self.0.rights().free_group_name(&self.0.sites, self.0.now, entry);
        name.map_or(Route::Local, |it| self.to_room(&it))
    }

    /// The home of a public room must know when a member with a role leaves it.
    fn route_of_leaving(self, entry: &Message) -> Route {
        let (user, room_id, now) = (&entry.sender_id, &entry.room_id, self.0.now);
        let has_role = self.0.rooms.member(user, room_id).unwrap_or_default() != Member::default();
        // The first attempt has already ended the role at this site.
        let is_repeat = entry.duplicate_key().is_some_and(|key| self.0.sites.is_waiting(key));
        if has_role && now.has_rules(V0_5) || is_repeat && now.has_rules(V0_8) {
            self.to_room(room_id)
        } else {
            Route::Local
        }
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
            return Route::Refused(Denial::Site(sentence!(
                "an account had this name, and sites never use a name again"
            )));
        }
        Route::OnlyHere(subject)
    }

    fn route_of_login(self, change: &LoginEntry) -> Route {
        match change {
            LoginEntry::SignedOn(signed)
                if signed.link.is_none()
                    && self.0.people.name_of_subject(&signed.identity.subject).is_none() =>
            {
                self.to_new_person(&signed.identity.name)
            }
            LoginEntry::Require { name, .. } | LoginEntry::Reset { name } => self.to_person(name),
            LoginEntry::SignedOn(_)
            | LoginEntry::Token { .. }
            | LoginEntry::Settle { .. }
            | LoginEntry::Exchange { .. }
            | LoginEntry::Outdated => Route::Local,
        }
    }

    fn route_of_account(self, AccountEntry { change, webhook, .. }: AccountEntry) -> Route {
        use AccountContent as A;
        match change {
            A::Token { name, .. } if let Some(webhook) = webhook => {
                if self.0.sites.directory.is_foreign(&Class::Room.of(&webhook.room)) {
                    return Route::Refused(Denial::Site(sentence!(
                        "a webhook is made at the site that is the home of its room"
                    )));
                }
                self.to_new_person(&name)
            }
            A::Add { name, .. } => self.to_new_person(&name),
            A::Access { room, .. } | A::DeleteRoom { room } => self.to_room(&room),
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
            ImportItem::Timer(user, _) | ImportItem::Personal(user, _) => {
                Some(Class::Person.of(user))
            }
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
