//! Decides which room each channel and conversation of an export becomes.

use std::collections::BTreeSet;

use super::{PlannedRoom, Planner, one_line};
use crate::domain::ids::GROUP_PREFIX;
use crate::domain::ids::{Name, conversation};
use crate::import::names::readable;
use crate::import::records::{Room, RoomKind, Sink};
use crate::protocol::content::import::{
    ImportItem, ImportedRoom, Outline, Readers, RoomRights, Runs,
};
use crate::protocol::content::{Rule, matches_mask};
use crate::server::chat_state::marks::FOLLOWED_MAX;

/// The longest title, in bytes.
const TITLE_BYTES_MAX: usize = 200;
/// The longest topic or description, in bytes.
const TOPIC_BYTES_MAX: usize = 1000;
/// The most members of a room, so that it fits into one request.
const MEMBERS_MAX: usize = 25_000;

impl Planner<'_> {
    pub(super) fn add_room(&mut self, room: &Room) {
        if self.plan.numbers.contains_key(&room.id) {
            return;
        }
        let found = match room.kind {
            RoomKind::Public => Some((Readers::Public, None)),
            RoomKind::Private => Some((Readers::Private, None)),
            RoomKind::Group => Some((Readers::Group, None)),
            RoomKind::Conversation => self.readers_of(room),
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
        let is_conversation = matches!(readers, Readers::Partners | Readers::Group);
        *(if is_conversation { &mut counts.conversations } else { &mut counts.rooms }) += 1;
        counts.moderators += room.moderators.len() as u64;
        let accounts = room.members.iter().filter_map(|id| self.user_name(id)).map(String::from);
        let is_closed = matches!(readers, Readers::Private | Readers::Group);
        let only_for = (known.is_some() && is_closed).then(|| accounts.collect());
        let mut outline = self.outline_of(room, readers);
        let (name, runs) = known.unwrap_or_else(|| {
            let name = partners.unwrap_or_else(|| match room.kind {
                RoomKind::Conversation => self
                    .room_names
                    .take(&Name::resembling(&format!("{GROUP_PREFIX}{}", &source[..8])))
                    .into(),
                _ => self.new_room_name(room),
            });
            self.plan.items.push(ImportItem::Room(ImportedRoom {
                default: outline.default,
                source: source.clone(),
                name: name.clone(),
                readers,
                members: outline.members.iter().cloned().collect(),
                topic: outline.topic.clone(),
                archived: outline.archived,
                slack_id: self.slack_id(&room.id, ['C', 'G']),
            }));
            (name, Runs::default())
        });
        if !is_conversation && (!room.title.is_empty() || room.name != name) {
            outline.title = one_line(
                if room.title.is_empty() { &room.name } else { &room.title },
                TITLE_BYTES_MAX,
            );
        }
        self.plan.items.extend(
            (readers != Readers::Partners).then(|| ImportItem::Outline(source.clone(), outline)),
        );
        self.report_losses(room, &name);
        self.plan.rooms.push(PlannedRoom { source, name, runs, pins: 0, only_for });
    }

    fn report_losses(&mut self, room: &Room, name: &str) {
        for _ in room.members.iter().filter(|id| !self.plan.people.contains_key(*id)) {
            let what = "memberships of people that the export does not list";
            self.plan.report.left_out.add(what, &format!("in #{name}"));
        }
        for _ in [&room.topic, &room.description].iter().filter(|text| text.len() > TOPIC_BYTES_MAX)
        {
            let what = "topics and descriptions that are cut after 1,000 bytes";
            self.plan.report.changed.add(what, &format!("#{name}"));
        }
        let (people, lost) = (&mut self.plan.people, &mut self.plan.report.lost);
        let is_active = |id: &String| people.get(id).is_some_and(|person| person.is_colleague);
        let is_open_channel =
            matches!(room.kind, RoomKind::Public | RoomKind::Private) && !room.is_archived;
        if is_open_channel && room.rights.is_none() && !room.moderators.iter().any(is_active) {
            lost.add(
                "rooms without an active maker or admin, for which an admin can name a moderator",
                &format!("#{name}"),
            );
        }
        for rule in &room.rules {
            let (Rule::Ban(mask) | Rule::BanException(mask) | Rule::InviteException(mask)) = rule
            else {
                continue;
            };
            let renamed = people.iter().filter_map(|(id, it)| Some((id, it.name.as_ref()?)));
            for (_, user) in
                renamed.filter(|(id, user)| matches_mask(mask, id) && !matches_mask(mask, user))
            {
                lost.add(
                    "bans and exceptions of people who have another name here",
                    &format!("{user} in #{name}"),
                );
            }
        }
        for id in room.members.iter().filter(|_| Name::is_valid(name)) {
            let Some(person) = people.get_mut(id) else { continue };
            person.rooms += 1;
            if person.rooms > FOLLOWED_MAX {
                lost.add(
                    "memberships after the first 1,000 of a person",
                    person.name.as_deref().unwrap_or(id),
                );
            }
        }
    }

    /// `rule` with the name that its person has here.
    fn renamed(&self, rule: &Rule) -> Option<Rule> {
        Some(match rule {
            Rule::Voice(id) => Rule::Voice(self.user_name(id)?.parse().ok()?),
            Rule::Invited(id) => Rule::Invited(self.user_name(id)?.parse().ok()?),
            _ => rule.clone(),
        })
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
            report
                .changed
                .add("room names that are not valid in addresses, and stay as titles", &line);
        }
        name.into()
    }

    /// Who reads the conversation `room`, and its name if it has one or two members. `None` if it cannot be imported.
    fn readers_of(&mut self, room: &Room) -> Option<(Readers, Option<String>)> {
        let ids: BTreeSet<&String> = room.members.iter().collect();
        let names: Vec<_> = ids.into_iter().map(|id| self.name_of_any(id)).collect();
        match &names[..] {
            [Some(one)] => Some((Readers::Partners, Some(conversation(one, one).into()))),
            [Some(one), Some(other)] => {
                Some((Readers::Partners, Some(conversation(one, other).into())))
            }
            [_, _, _, ..] => Some((Readers::Group, None)),
            _ => None,
        }
    }

    /// The outline of `room`, without its title and its time.
    fn outline_of(&mut self, room: &Room, readers: Readers) -> Outline {
        let is_open = readers == Readers::Public && !room.is_archived;
        let of_maker = || RoomRights { created: true, ..RoomRights::default() };
        let rights = room.rights.clone().or_else(|| (!room.moderators.is_empty()).then(of_maker));
        Outline {
            description: one_line(&room.description, TOPIC_BYTES_MAX),
            topic: one_line(&room.topic, TOPIC_BYTES_MAX),
            private: readers != Readers::Public,
            archived: room.is_archived && room.kind != RoomKind::Conversation,
            read_only: room.is_read_only,
            default: is_open && room.is_default.unwrap_or_else(|| self.has_everybody(room)),
            members: self.sources_of(&room.members, &room.name),
            invited: self.sources_of(&room.invited, &room.name),
            moderators: self.sources_of(&room.moderators, &room.name),
            rules: room.rules.iter().filter_map(|it| self.renamed(it)).collect(),
            rights: rights.map(|it| RoomRights {
                admitted: self.sources_of(&Vec::from_iter(it.admitted), &room.name),
                ..it
            }),
            ..Outline::default()
        }
    }

    /// The sources of the people `ids` of the room `name`.
    fn sources_of(&mut self, ids: &[String], name: &str) -> BTreeSet<String> {
        let mut members = BTreeSet::new();
        for id in ids.iter().filter(|id| self.plan.people.contains_key(*id)) {
            if members.len() >= MEMBERS_MAX {
                self.plan.report.left_out.add("members of a room after the first 25,000", name);
            } else {
                members.insert(self.source_of("person", id));
            }
        }
        members
    }

    /// Whether all people of the export are in `room`, apart from guests, bots and former colleagues.
    fn has_everybody(&self, room: &Room) -> bool {
        let members: BTreeSet<&String> = room.members.iter().collect();
        let mut colleagues = self.plan.people.iter().filter(|(_, person)| person.is_colleague);
        !members.is_empty() && colleagues.all(|(id, _)| members.contains(id))
    }
}
