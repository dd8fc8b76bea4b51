//! The people and channels of an export of Slack, and the names that only its messages have.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::gateway::slack_text::{self, Names};
use crate::import::json::{Unused, first, list, report_unused, text};
use crate::import::records::{ADMINS, FACTORS, Person, PersonKind, Room, RoomKind, Sink};

/// Slack's own bot, which no export lists.
pub(super) const SLACKBOT: &str = "USLACKBOT";
/// The most labels, and the most bytes of each.
const LABELS_MAX: usize = 200_000;
const LABEL_BYTES_MAX: usize = 400;

const UNUSED_OF_PERSON: [Unused; 5] = [
    ("/profile/is_custom_image", "profile pictures"),
    ("/profile/status_text", "statuses"),
    ("/profile/title", "job titles"),
    ("/profile/phone", "phone numbers"),
    ("/profile/fields", "further fields of profiles"),
];
const UNUSED_OF_ROOM: [Unused; 2] = [
    ("/properties/canvas/file_id", "canvases of channels"),
    ("/properties/tabs", "tabs of channels, such as bookmarks"),
];

/// The name and the full name of people, bots, channels and groups, by their ids.
#[derive(Default)]
pub(super) struct Labels(BTreeMap<String, (String, String)>);

impl Labels {
    pub(super) fn add(&mut self, id: &str, name: &str, full: &str) {
        let is_better =
            self.0.get(id).is_none_or(|(_, known)| known.is_empty() && !full.is_empty());
        let fits =
            self.0.len() < LABELS_MAX && id.len() + name.len() + full.len() <= LABEL_BYTES_MAX;
        if is_better && fits && !id.is_empty() && !name.is_empty() {
            self.0.insert(id.into(), (name.into(), full.into()));
        }
    }

    /// Takes the names of the sender of `message`, and those in references such as `<#C1|plans>`.
    pub(super) fn learn(&mut self, message: &Value) {
        let profile = &message["user_profile"];
        let name = first([&profile["name"], &profile["display_name"], &profile["real_name"]]);
        self.add(text(&message["user"]), name, text(&profile["real_name"]));
        self.add(
            text(&message["bot_id"]),
            first([&message["bot_profile"]["name"], &message["username"]]),
            "",
        );
        let is_of_bot = text(&message["subtype"]).starts_with("bot_");
        for (id, name) in [&message["text"], &message["bot_link"]]
            .into_iter()
            .flat_map(|it| text(it).split('<').skip(1))
            .filter_map(|it| it.split_once('>')?.0.split_once('|'))
        {
            // The notice of a new integration links to its settings.
            let service = id.rsplit_once("/services/").filter(|_| is_of_bot).map(|it| it.1);
            let id =
                id.strip_prefix(['@', '#']).or_else(|| id.strip_prefix("!subteam^")).or(service);
            self.add(id.unwrap_or_default(), name.trim_start_matches('@'), "");
        }
    }

    pub(super) fn name(&self, id: &str) -> Option<&str> {
        (id == SLACKBOT).then_some("slackbot").or_else(|| Some(&self.0.get(id)?.0))
    }

    /// Somebody whom `users.json` does not list, such as a member of another organisation in a shared channel.
    pub(super) fn stranger(&self, id: &str) -> Person {
        let slackbot = || Person { id: id.into(), is_bot: true, ..Person::default() };
        Person {
            name: self.name(id).unwrap_or(id).into(),
            display_name: self.0.get(id).map_or_default(|(_, full)| full.clone()),
            ..if id == SLACKBOT { slackbot() } else { Person::unlisted(id) }
        }
    }
}

/// The final names, or else the labels.
pub(super) struct Known<'a>(pub(super) &'a dyn Sink, pub(super) &'a Labels);

impl Names for Known<'_> {
    fn user(&self, id: &str) -> Option<&str> {
        self.0.user_name(id).or_else(|| self.1.name(id))
    }

    fn room(&self, id: &str) -> Option<&str> {
        self.0.room_name(id).or_else(|| self.1.name(id))
    }

    fn group(&self, id: &str) -> Option<&str> {
        self.1.name(id)
    }
}

fn person(user: &Value, is_grid: bool) -> Person {
    let is = |flag: &str| user[flag] == true;
    let kind = if is("is_restricted") || is("is_ultra_restricted") || is("is_stranger") {
        PersonKind::Guest
    } else if is("deleted") && (user["is_restricted"].is_null() || is_grid) {
        // In a Grid, only the active people decide which channels are public.
        PersonKind::Unknown
    } else {
        PersonKind::Member
    };
    let profile = &user["profile"];
    let display_name = first([&profile["real_name"], &user["real_name"], &profile["display_name"]]);
    Person {
        id: text(&user["id"]).into(),
        name: first([
            &user["name"],
            &profile["display_name"],
            &profile["real_name"],
            &user["real_name"],
            &user["id"],
        ])
        .into(),
        display_name: display_name.into(),
        email: text(&profile["email"]).into(),
        kind,
        is_bot: is("is_bot") || is("is_app_user") || user["id"] == SLACKBOT,
        is_disabled: is("deleted") || is("is_stranger"),
        ..Person::default()
    }
}

/// Passes on a person of `users.json`, and adds it to the `admins` if it is one. Returns its id if it is a full member.
pub(super) fn add_person(
    user: &Value,
    is_grid: bool,
    labels: &mut Labels,
    admins: &mut Vec<String>,
    sink: &mut dyn Sink,
) -> Option<String> {
    let person = person(user, is_grid);
    let (id, is_colleague) = (person.id.clone(), person.is_colleague());
    labels.add(text(&user["profile"]["bot_id"]), &person.name, "");
    let is_news = sink.user_name(&id).is_none();
    is_news.then(|| report_unused(user, &UNUSED_OF_PERSON, &person.name, sink));
    sink.person(person);
    if is_news && (user["is_admin"] == true || user["is_owner"] == true) {
        sink.lost_right(ADMINS, &id);
        admins.push(id.clone());
    }
    if is_news && user["has_2fa"] == true {
        sink.lost_right(FACTORS, &id);
    }
    is_colleague.then_some(id)
}

pub(super) fn room(
    channel: &Value,
    listed_as: RoomKind,
    labels: &Labels,
    admins: &[String],
    sink: &mut dyn Sink,
) -> Room {
    let kind = match listed_as {
        _ if channel["is_mpim"] == true || channel["is_im"] == true => RoomKind::Conversation,
        RoomKind::Public if channel["is_private"] == true => RoomKind::Private,
        kind => kind,
    };
    let members: Vec<String> = list(&channel["members"]).iter().map(|id| text(id).into()).collect();
    if kind == RoomKind::Conversation {
        // Without one of its members it would be another conversation.
        members.iter().for_each(|id| sink.person(labels.stranger(id)));
    }
    report_unused(channel, &UNUSED_OF_ROOM, text(&channel["name"]), sink);
    let words =
        |field: &str| slack_text::from_mrkdwn(text(&channel[field]["value"]), &Known(sink, labels));
    let is_member = |id: &&str| {
        kind != RoomKind::Conversation
            && sink.user_name(id).is_some()
            && members.iter().any(|it| it == id)
    };
    let posters = &channel["properties"]["posting_restricted_to"];
    let (kinds, named) = (list(&posters["type"]), list(&posters["user"]));
    let is_read_only = channel["is_read_only"] == true
        || kinds.len() + named.len() > 0 && kinds.iter().all(|it| it == "admin" || it == "owner");
    let writers = named.iter().map(text).chain(admins.iter().map(String::as_str));
    Room {
        moderators: Vec::from_iter(
            Some(text(&channel["creator"])).filter(is_member).map(String::from),
        ),
        is_read_only,
        invited: writers.filter(|id| is_read_only && is_member(id)).map(String::from).collect(),
        id: text(&channel["id"]).into(),
        name: first([&channel["name"], &channel["id"]]).into(),
        kind,
        topic: words("topic"),
        // That of a conversation only lists its people.
        description: if kind == RoomKind::Conversation { String::new() } else { words("purpose") },
        members,
        is_archived: channel["is_archived"] == true,
        is_default: (channel["is_general"] == true).then_some(true),
        ..Room::default()
    }
}
