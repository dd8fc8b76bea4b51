//! The model: the whole chat as one plain value, without servers.
//!
//! It is written from the manual, and imports nothing from the server. This file has the state and the rights, [`deed`] what people can
//! do, [`rules`] whether they may and what follows, and [`sight`] what each person gets to see.

pub(crate) mod deed;
pub(crate) mod later;
pub(crate) mod mail;
pub(crate) mod own;
pub(crate) mod readers;
pub(crate) mod rules;
pub(crate) mod sight;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// A user name.
pub(crate) type Name = String;
/// The id of a room, or a conversation such as `ann+bob`.
pub(crate) type Place = String;
/// The number of a message, or of a version of a text.
pub(crate) type Number = usize;
/// The number of a site. A chat without sites has only the site 0.
pub(crate) type Site = usize;

pub(crate) const LINK: &str = "https://site.test/page";
pub(crate) const OPTIONS: [&str; 2] = ["1️⃣", "2️⃣"];

/// The role of an account, from the weakest to the strongest.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::Display,
)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum Role {
    Restricted,
    Member,
    Moderator,
    Admin,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Person {
    pub(crate) home: Site,
    pub(crate) role: Role,
    pub(crate) is_disabled: bool,
    pub(crate) needs_factor: bool,
    /// The version of the status, and whether it has an end. The model has no clock, so that end is far away.
    pub(crate) status: Option<(Number, bool)>,
    /// The value of each setting. After the restore of a site it may be one of several, or none.
    pub(crate) settings: BTreeMap<(own::Setting, Number), Promise>,
    /// The messages that the person has saved.
    pub(crate) saved: BTreeMap<Number, Promise>,
    /// The messages that have mentioned the person.
    pub(crate) inbox: BTreeMap<Number, Promise>,
}

/// Whether a person must get something, or only may.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Promise {
    May,
    Must,
}

/// A membership. When it ends, nothing of it is left.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Member {
    pub(crate) moderates: bool,
    /// False for a person who has only walked into a public room.
    pub(crate) is_invited: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Room {
    pub(crate) home: Site,
    pub(crate) title: String,
    pub(crate) is_private: bool,
    pub(crate) is_archived: bool,
    pub(crate) members: BTreeMap<Name, Member>,
}

/// A poll with two options, of which each person may choose one.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Poll {
    pub(crate) votes: BTreeMap<Name, usize>,
    pub(crate) is_closed: bool,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Message {
    pub(crate) place: Place,
    pub(crate) by: Name,
    pub(crate) version: Number,
    pub(crate) mentions: Option<Name>,
    /// The first message of its thread.
    pub(crate) root: Option<Number>,
    /// The message that it quotes, and the place of that message.
    pub(crate) quotes: Option<(Number, Place)>,
    /// The message with which the content of its file was first uploaded.
    pub(crate) file: Option<Number>,
    /// If its text has a link: whether the link has a preview. The `file` is then the picture of the preview.
    pub(crate) preview: Option<bool>,
    pub(crate) is_pinned: bool,
    pub(crate) reactions: BTreeSet<Name>,
    pub(crate) poll: Option<Poll>,
}

impl Message {
    /// Whether it has a button, whose value is its present text. Each quoting message has one: both need the rules of 0.7, so a history
    /// without quotations still tests the earlier rules.
    pub(crate) fn has_button(&self) -> bool {
        self.quotes.is_some()
    }

    /// The text of the message `number`, or the last line of a poll. No two are equal.
    pub(crate) fn text(&self, number: Number) -> String {
        let mention = self.mentions.as_ref().map_or_default(|name| format!(" @{name}"));
        let link = self.preview.map_or_default(|_| format!(" {LINK}"));
        let option = self.poll.as_ref().map_or_default(|_| format!("{} ", OPTIONS[1]));
        format!("{option}note m{number} v{}{mention}{link}", self.version)
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Chat {
    pub(crate) people: BTreeMap<Name, Person>,
    pub(crate) erased: BTreeSet<Name>,
    pub(crate) mail: mail::Mail,
    /// Those who were erased before an export. The import may list them as disabled, for the conversations that name them.
    pub(crate) former: BTreeSet<Name>,
    pub(crate) rooms: BTreeMap<Place, Room>,
    /// The ids of the deleted rooms.
    pub(crate) deleted: BTreeSet<Place>,
    pub(crate) readers: readers::Lines,
    /// The conversations that have begun.
    pub(crate) conversations: BTreeSet<Place>,
    /// The timers that wait.
    pub(crate) timers: BTreeMap<Number, later::Timer>,
    /// The members of the one named group, [`later::GROUP`].
    pub(crate) group: BTreeSet<Name>,
    /// The version of the meeting service's address.
    pub(crate) meeting: Option<Number>,
    /// The messages that are not deleted.
    pub(crate) messages: BTreeMap<Number, Message>,
    /// The team's own emoji.
    pub(crate) emoji: BTreeSet<Name>,
    /// The sites at which an admin has turned on the previews of links.
    pub(crate) previews: BTreeSet<Site>,
}

pub(crate) fn conversation(one: &str, other: &str) -> Place {
    format!("{}+{}", one.min(other), one.max(other))
}

/// The two people of a conversation; `None` for a room.
pub(crate) fn partners(place: &str) -> Option<[&str; 2]> {
    place.split_once('+').map(Into::into)
}

impl Chat {
    pub(crate) fn add_person(&mut self, name: &str, role: Role, home: Site) {
        let (is_disabled, needs_factor, status, settings, saved, inbox) = Default::default();
        let person =
            Person { home, role, is_disabled, needs_factor, status, settings, saved, inbox };
        self.people.insert(name.into(), person);
    }

    /// The role with which `who` acts. A disabled or erased account has none, and so has no right.
    pub(crate) fn role(&self, who: &str) -> Option<Role> {
        self.people.get(who).filter(|it| !it.is_disabled).map(|it| it.role)
    }

    pub(crate) fn member(&self, who: &str, room: &str) -> Option<Member> {
        self.rooms.get(room)?.members.get(who).copied()
    }

    pub(crate) fn is_private(&self, room: &str) -> bool {
        self.rooms.get(room).is_some_and(|it| it.is_private)
    }

    pub(crate) fn is_archived(&self, room: &str) -> bool {
        self.rooms.get(room).is_some_and(|it| it.is_archived)
    }

    /// Members read their rooms, and admins all rooms. Everybody but a restricted guest reads the public ones.
    /// A conversation belongs to its two people alone.
    pub(crate) fn reads(&self, who: &str, place: &str) -> bool {
        match (self.role(who), self.rooms.get(place)) {
            (None, _) => false,
            (_, None) => partners(place).is_some_and(|both| both.contains(&who)),
            (Some(Role::Admin), _) => true,
            (Some(role), Some(room)) => {
                room.members.contains_key(who) || !room.is_private && role != Role::Restricted
            }
        }
    }

    pub(crate) fn writes(&self, who: &str, place: &str) -> bool {
        self.reads(who, place) && !self.is_archived(place)
    }

    pub(crate) fn moderates(&self, who: &str, room: &str) -> bool {
        let by_role = self.role(who) >= Some(Role::Moderator) && self.rooms.contains_key(room);
        self.reads(who, room) && (by_role || self.member(who, room).is_some_and(|it| it.moderates))
    }

    /// In a private room only members are notified, so an admin who merely reads it is not.
    pub(crate) fn is_told(&self, who: &str, place: &str) -> bool {
        self.reads(who, place) && (!self.is_private(place) || self.member(who, place).is_some())
    }

    /// A restricted guest knows only the members of its rooms, and the partners of its conversations.
    pub(crate) fn knows(&self, who: &str, other: &str) -> bool {
        let has_both = |room: &Room| [who, other].iter().all(|it| room.members.contains_key(*it));
        let is_near = who == other
            || self.rooms.values().any(has_both)
            || self.conversations.contains(&conversation(who, other));
        self.people.contains_key(other)
            && self.role(who).is_some_and(|it| it != Role::Restricted || is_near)
    }

    /// Whether `site` keeps the messages of `place`. Private ones stay at the room's home and at the sites of its members.
    pub(crate) fn stores(&self, site: Site, place: &str) -> bool {
        let lives_there = |name: &str| self.people.get(name).is_some_and(|it| it.home == site);
        match self.rooms.get(place) {
            Some(room) => {
                !room.is_private
                    || room.home == site
                    || room.members.keys().any(|it| lives_there(it))
            }
            None => partners(place).into_iter().flatten().any(lives_there),
        }
    }

    /// All rooms and conversations.
    pub(crate) fn places(&self) -> BTreeSet<&Place> {
        self.rooms.keys().chain(&self.conversations).collect()
    }
}
