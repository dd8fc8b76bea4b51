//! The people, teams and channels of an export of Mattermost.
//!
//! Roundtable has no teams. So a channel whose name several teams use gets the name of its team in front. And an open channel of a team
//! that others may not join becomes private, or the import would show it to them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::import::json::{Fault, Shape, first, list, text};
use crate::import::records::{ADMINS, FACTORS, Person, PersonKind, Room, RoomKind, Sink};

const PERSON: Shape = Shape {
    used: "username email first_name last_name nickname display_name roles teams delete_at locale auth_service auth_data mfa_active",
    unused: &[
        ("/profile_image", "profile pictures"),
        ("/custom_status/text", "statuses"),
        ("/position", "job titles"),
        ("/notify_props", "settings for notifications"),
    ],
    others: "other fields of people",
};
const MEMBER_OF_TEAM: Shape =
    Shape { used: "name roles channels", unused: &[], others: MEMBER.others };
const MEMBER: Shape = Shape {
    used: "name roles scheme_user scheme_admin scheme_guest",
    unused: &[("/favorite", "marks of favourite rooms")],
    others: "other fields of members",
};
const TEAM: Shape = Shape {
    used: "name display_name type allow_open_invite",
    unused: &[("/description", "descriptions of teams")],
    others: "other fields of teams",
};
const CHANNEL: Shape = Shape {
    used: "team name display_name type header purpose scheme deleted_at delete_at",
    unused: &[],
    others: "other fields of channels",
};
const CONVERSATION: Shape = Shape {
    used: "members participants",
    unused: &[
        ("/header", "topics of conversations"),
        ("/favorited_by", "marks of favourite rooms"),
    ],
    others: CHANNEL.others,
};

#[derive(Default)]
pub(super) struct Directory {
    /// Whether the export has only one team or channel. It then makes up a membership for each author who has left.
    pub(super) is_scoped: bool,
    /// The teams that one joins only by invitation.
    closed: BTreeSet<String>,
    /// What people call each team.
    titles: BTreeMap<String, String>,
    /// The teams of each active person who has any.
    teams_of_people: BTreeSet<BTreeSet<String>>,
    /// Each channel with its team.
    channels: Vec<(String, Room)>,
    /// By the id of their channel.
    members: BTreeMap<String, Vec<String>>,
    admins: BTreeMap<String, Vec<String>>,
}

impl Directory {
    /// Takes the `body` of a line of the type `kind`.
    pub(super) fn add(
        &mut self,
        kind: &str,
        body: Value,
        sink: &mut dyn Sink,
    ) -> Result<(), Fault> {
        match kind {
            "version" if body != 1 => {
                return Err(Fault::Line("only version 1 of the format is known".into()));
            }
            "team" => {
                let (name, is_closed) =
                    (&body["name"], body["type"] == "I" || body["allow_open_invite"] == false);
                self.titles.insert(text(name).into(), first([&body["display_name"], name]).into());
                TEAM.report(&body, text(name), sink);
                self.closed.extend(is_closed.then(|| text(name).into()));
            }
            "channel" => {
                self.add_channel(&body);
                CHANNEL.report(&body, "", sink);
                if !text(&body["scheme"]).is_empty() {
                    sink.lost_right(
                        "permissions of single channels, such as who may post",
                        &format!("#{}", text(&body["name"])),
                    );
                }
            }
            "user" | "bot" => self.add_user(&body, kind == "bot", sink),
            // A conversation is added with its first message, and an emoji in the second pass.
            "direct_channel" => CONVERSATION.report(&body, "", sink),
            "version" | "emoji" => {}
            "role" | "scheme" => sink.left_out("roles and permissions", text(&body["name"])),
            _ => sink.left_out("lines of an unknown type", kind),
        }
        Ok(())
    }

    fn add_channel(&mut self, channel: &Value) {
        let (team, name) = (text(&channel["team"]), text(&channel["name"]));
        let title = text(&channel["display_name"]);
        // Mattermost makes one up for a title without Latin letters.
        let is_random = name.len() >= 26 && name.bytes().all(|it| it.is_ascii_alphanumeric());
        let room = Room {
            id: format!("{team}/{name}"),
            name: if is_random && !title.is_empty() { title } else { name }.into(),
            title: title.into(),
            kind: if channel["type"] == "O" { RoomKind::Public } else { RoomKind::Private },
            topic: text(&channel["header"]).into(),
            description: text(&channel["purpose"]).into(),
            is_default: (name == "town-square").then_some(true),
            is_archived: is_set(&channel["deleted_at"]) || is_set(&channel["delete_at"]),
            ..Room::default()
        };
        self.channels.push((team.into(), room));
    }

    fn add_user(&mut self, user: &Value, is_bot: bool, sink: &mut dyn Sink) {
        let id = text(&user["username"]).to_lowercase();
        let teams = list(&user["teams"]);
        let is_scoped = self.is_scoped && !is_bot;
        let is_made_up = |channel: &&Value| is_scoped && channel["notify_props"].is_null();
        let mut channels = teams.iter().flat_map(|team| list(&team["channels"])).peekable();
        let has_left = channels.peek().is_some() && channels.all(|it| is_made_up(&it));
        let is_disabled = is_set(&user["delete_at"]) || has_left;
        let lacks = |closed: &String| teams.iter().all(|team| team["name"] != **closed);
        let is_outside = !is_bot && self.closed.iter().any(lacks);
        let kind = match text(&user["roles"]) {
            roles if roles.contains("system_guest") => PersonKind::Guest,
            _ if has_left => PersonKind::Unknown,
            // These people do not make the channels of a closed team private, and must not read them.
            _ if is_outside && teams.is_empty() => PersonKind::Guest,
            _ if is_outside && is_disabled => PersonKind::Unknown,
            _ => PersonKind::Member,
        };
        PERSON.report(user, &id, sink);
        for team in teams {
            MEMBER_OF_TEAM.report(team, "", sink);
            for channel in list(&team["channels"]).iter().filter(|it| !is_made_up(it)) {
                let room = format!("{}/{}", text(&team["name"]), text(&channel["name"]));
                MEMBER.report(channel, &room, sink);
                if has_role(channel, "channel_admin") {
                    self.admins.entry(room.clone()).or_default().push(id.clone());
                }
                self.members.entry(room).or_default().push(id.clone());
            }
        }
        let full = format!("{} {}", text(&user["first_name"]), text(&user["last_name"])).into();
        let display_name: String =
            first([&full, &user["display_name"], &user["nickname"]]).trim().into();
        if !["", &display_name].contains(&text(&user["nickname"]).trim()) {
            sink.left_out("nicknames of people who have a full name", &id);
        }
        let email = text(&user["email"]).into();
        let person = Person {
            name: id.clone(),
            id: id.clone(),
            display_name,
            email,
            language: text(&user["locale"]).into(),
            kind,
            is_bot,
            is_disabled,
            is_only_author: has_left && !is_set(&user["delete_at"]),
            ..Person::default()
        };
        if person.is_colleague() && !teams.is_empty() {
            self.teams_of_people
                .insert(teams.iter().map(|team| text(&team["name"]).into()).collect());
        }
        sink.person(person);
        report_rights(user, &id, has_left, sink);
    }

    /// Passes on the channels.
    pub(super) fn finish(mut self, sink: &mut dyn Sink) {
        if let [only] = self.titles.values().collect::<Vec<_>>()[..] {
            sink.team(only);
        }
        let mut uses = BTreeMap::<String, usize>::new();
        self.channels.iter().for_each(|(_, room)| *uses.entry(room.name.clone()).or_default() += 1);
        self.closed.retain(|team| self.teams_of_people.iter().any(|teams| !teams.contains(team)));
        for (team, mut room) in self.channels {
            if uses[&room.name] > 1 {
                room.name = format!("{team}-{}", room.name);
                if !room.title.is_empty() {
                    room.title =
                        format!("{} ({})", room.title, self.titles.get(&team).unwrap_or(&team));
                }
            }
            for words in [&mut room.topic, &mut room.description] {
                *words = super::text::convert(words, &team, sink);
            }
            if room.kind == RoomKind::Public && self.closed.contains(&team) {
                room.kind = RoomKind::Private;
                sink.left_out(
                    "open access to channels of closed teams (they are private)",
                    &room.id,
                );
            }
            room.members = self.members.remove(&room.id).unwrap_or_default();
            room.moderators = self.admins.remove(&room.id).unwrap_or_default();
            sink.room(room);
        }
    }
}

/// Notes what the `user` with this `id` does not keep. One who `has_left` is only an author.
fn report_rights(user: &Value, id: &str, has_left: bool, sink: &mut dyn Sink) {
    let is_admin = has_role(user, "system_admin");
    let manages = list(&user["teams"]).iter().any(|it| has_role(it, "team_admin"))
        || text(&user["roles"])
            .split(' ')
            .any(|it| it.ends_with("_manager") || it.ends_with("_admin"));
    let signs_on = !["", "email"].contains(&text(&user["auth_service"]));
    for (what, has_it) in [
        (ADMINS, is_admin),
        (
            "authors who have left the exported channels, and are disabled until `roundtable user enable NAME`",
            has_left,
        ),
        ("admins of a team and other managers, who are members", manages && !is_admin),
        ("links to an identity provider, which an invitation makes again", signs_on),
        (FACTORS, user["mfa_active"] == true),
    ] {
        if has_it {
            sink.lost_right(what, id);
        }
    }
}

/// Whether a user, or its membership in a team or a channel, has the `role` of an admin there.
fn has_role(holder: &Value, role: &str) -> bool {
    holder["scheme_admin"] == true || text(&holder["roles"]).split(' ').any(|it| it == role)
}

/// Whether `time` is one: Mattermost writes 0 for never.
fn is_set(time: &Value) -> bool {
    time.as_u64().is_some_and(|time| time > 0)
}

/// Adds the conversation of `members`, and returns its id.
pub(super) fn conversation<'a>(
    members: impl Iterator<Item = &'a str>,
    sink: &mut dyn Sink,
) -> String {
    let members = Vec::from_iter(members.map(str::to_lowercase).collect::<BTreeSet<_>>());
    members.iter().for_each(|member| sink.person(Person::unlisted(member)));
    let id = members.join(",");
    sink.room(Room { id: id.clone(), kind: RoomKind::Conversation, members, ..Room::default() });
    id
}
