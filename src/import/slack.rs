//! Reads an export of Slack.
//!
//! ```text
//!   users.json                                          people and bots
//!   channels.json  groups.json  dms.json  mpims.json    public and private rooms, conversations of two and of more
//!   ROOM/2024-03-01.json                                the messages of one day; ROOM is a name, or the id of a conversation
//!   __uploads/ID/NAME  or  ROOM/attachments/ID-NAME     files; most exports only link to them
//! ```

use std::collections::BTreeMap;
use std::io::Read;
use std::path::Path;

use serde_json::Value;

use super::archive::{Archive, Listing, comparable};
use super::json::{self, first, list, text};
use super::records::{
    Attachment, Export, ImportError, Person, PersonKind, Post, Reaction, Room, RoomKind, Sink,
};
use crate::slack_text::{self, Names};

const PEOPLE: [&str; 2] = ["users.json", "org_users.json"];
const ROOMS: [(&str, RoomKind); 4] = [
    ("channels.json", RoomKind::Public),
    ("groups.json", RoomKind::Private),
    ("dms.json", RoomKind::Conversation),
    ("mpims.json", RoomKind::Conversation),
];
/// Slack's own bot, which no export lists.
const SLACKBOT: &str = "USLACKBOT";

struct Slack {
    archive: Archive,
    /// The files in the export by their ids.
    files: BTreeMap<String, Attachment>,
}

/// Opens the zip archive or the folder at `path`.
pub(crate) fn open(path: &Path) -> Result<Box<dyn Export>, ImportError> {
    let mut archive = Archive::open(path)?;
    if !archive.enter(|name| ROOMS.iter().any(|(list, _)| *list == name))? {
        return Err(ImportError(format!(
            "{} is no export of Slack: it has no channels.json; name the zip archive that Slack made, or its unpacked folder",
            path.display()
        )));
    }
    let file = |number: usize| {
        let (id, name) = file_in(&archive.entries()[number].name)?;
        Some((id.to_string(), Listing(archive.entries()).attachment(number, name)))
    };
    let files = (0..archive.entries().len()).filter_map(file).collect();
    Ok(Box::new(Slack { archive, files }))
}

/// The id and the name of the file that the entry `name` holds.
fn file_in(name: &str) -> Option<(&str, &str)> {
    match name.split_once('/')? {
        ("__uploads", rest) => rest.split_once('/'),
        (_, rest) => rest.strip_prefix("attachments/")?.split_once('-'),
    }
}

impl Export for Slack {
    fn read(&mut self, sink: &mut dyn Sink) -> Result<(), ImportError> {
        for name in PEOPLE {
            self.read_list(name, |user| sink.person(person(&user)))?;
        }
        // The ids of rooms by the names of their folders.
        let mut rooms = BTreeMap::new();
        for (name, kind) in ROOMS {
            self.read_list(name, |channel| {
                let room = room(&channel, kind, sink);
                for folder in [&room.name, &room.id] {
                    rooms.entry(comparable(folder)).or_insert_with(|| room.id.clone());
                }
                sink.room(room);
            })?;
        }
        let total = self.archive.entries().len();
        for number in 0..total {
            let entry = &self.archive.entries()[number];
            let (name, is_empty) = (entry.name.clone(), entry.size < 5);
            let day = name.split_once('/').filter(|(_, day)| {
                !day.contains('/') && Path::new(day).extension().is_some_and(|end| end == "json")
            });
            let is_list = PEOPLE.contains(&&*name) || ROOMS.iter().any(|(list, _)| **list == *name);
            match day.map(|(folder, _)| rooms.get(folder)) {
                Some(Some(room)) => {
                    json::elements(&name, self.archive.read(number).1, |message| {
                        post(&message, room, &self.files, &name, sink)
                            .map_or(Ok(()), |p| sink.post(p))
                    })?;
                }
                Some(None) => sink.left_out("days of rooms that the export does not list", &name),
                None if is_list || is_empty || file_in(&name).is_some() => {}
                None => sink.left_out("parts of the export that hold no messages", &name),
            }
            sink.progress(number as u64 + 1, total as u64);
        }
        Ok(())
    }

    fn open(&mut self, attachment: &Attachment) -> Result<Box<dyn Read + '_>, ImportError> {
        self.archive.read_attachment(attachment)
    }
}

impl Slack {
    /// Passes each element with an id of the list `name` to `each`. A small workspace lacks some of the lists.
    fn read_list(&mut self, name: &str, mut each: impl FnMut(Value)) -> Result<(), ImportError> {
        let Some(number) = Listing(self.archive.entries()).find(name) else { return Ok(()) };
        json::elements(name, self.archive.read(number).1, |element| {
            if text(&element["id"]).is_empty() {
                return Err(ImportError(format!("{name:?} is damaged: an element has no id")));
            }
            each(element);
            Ok(())
        })
    }
}

impl Names for &mut dyn Sink {
    fn user(&self, id: &str) -> Option<&str> {
        self.user_name(id).or((id == SLACKBOT).then_some("slackbot"))
    }

    fn room(&self, id: &str) -> Option<&str> {
        self.room_name(id)
    }
}

fn person(user: &Value) -> Person {
    let is = |flag: &str| user[flag] == true;
    let kind = if is("is_bot") || is("is_app_user") || user["id"] == SLACKBOT {
        PersonKind::Bot
    } else if is("deleted") || is("is_stranger") {
        PersonKind::Former
    } else if is("is_restricted") || is("is_ultra_restricted") {
        PersonKind::Guest
    } else {
        PersonKind::Member
    };
    let profile = &user["profile"];
    let display_name = first([&profile["real_name"], &user["real_name"], &profile["display_name"]]);
    Person {
        id: text(&user["id"]).into(),
        name: first([&user["name"], &profile["display_name"], &user["id"]]).into(),
        display_name: display_name.into(),
        email: text(&profile["email"]).into(),
        kind,
    }
}

/// Somebody whom `users.json` does not list, such as a member of another organisation in a shared channel.
fn stranger(id: &str, profile: &Value) -> Person {
    let name = first([&profile["name"], &profile["display_name"], &profile["real_name"]]);
    let (name, kind) = match id {
        SLACKBOT => ("slackbot", PersonKind::Bot),
        _ => (if name.is_empty() { id } else { name }, PersonKind::Former),
    };
    let display_name = text(&profile["real_name"]).into();
    Person { id: id.into(), name: name.into(), display_name, email: String::new(), kind }
}

fn room(channel: &Value, listed_as: RoomKind, sink: &mut dyn Sink) -> Room {
    let kind = match listed_as {
        _ if channel["is_mpim"] == true || channel["is_im"] == true => RoomKind::Conversation,
        RoomKind::Public if channel["is_private"] == true => RoomKind::Private,
        kind => kind,
    };
    let members: Vec<String> = list(&channel["members"]).iter().map(|id| text(id).into()).collect();
    if kind == RoomKind::Conversation {
        // Without one of its members it would be another conversation.
        members.iter().for_each(|id| sink.person(stranger(id, &Value::Null)));
    }
    let topic = first([&channel["topic"]["value"], &channel["purpose"]["value"]]);
    Room {
        id: text(&channel["id"]).into(),
        name: first([&channel["name"], &channel["id"]]).into(),
        kind,
        topic: slack_text::from_mrkdwn(topic, &sink),
        members,
        is_archived: channel["is_archived"] == true,
    }
}

/// Why `message` is not imported, if its subtype says so.
fn unwanted(message: &Value) -> Option<&'static str> {
    match text(&message["subtype"]) {
        "message_changed" | "message_deleted" | "message_replied" => {
            Some("earlier versions of edited or deleted messages")
        }
        "bot_message" => None,
        subtype => {
            let notices = ["channel_", "group_", "bot_", "pinned_", "unpinned_", "reminder_"];
            let is_notice = notices.iter().any(|start| subtype.starts_with(start));
            is_notice.then_some("notices of joins, topics and other changes")
        }
    }
}

/// `message` of the entry `day`, unless it is left out.
fn post(
    message: &Value,
    room: &str,
    files: &BTreeMap<String, Attachment>,
    day: &str,
    sink: &mut dyn Sink,
) -> Option<Post> {
    let stamped = stamp(&message["ts"]).ok_or("messages without a time");
    let (id, time_ms) =
        unwanted(message).map_or(stamped, Err).map_err(|what| sink.left_out(what, day)).ok()?;
    let sender = sender(message, sink);
    let mut post = Post {
        room: room.into(),
        sender,
        time_ms,
        text: slack_text::markdown(message, &sink),
        is_action: message["subtype"] == "me_message",
        thread: stamp(&message["thread_ts"]).map(|(root, _)| root).filter(|root| *root != id),
        edited_ms: stamp(&message["edited"]["ts"]).map(|(_, time_ms)| time_ms),
        reactions: reactions(message, day, sink),
        attachments: Vec::new(),
        id,
    };
    // Until 2018 a message had one `file`. A comment names the file that it is about.
    let old =
        Some(&message["file"]).filter(|file| file.is_object() && message["comment"].is_null());
    for file in list(&message["files"]).iter().chain(old) {
        attach(file, files, &mut post, sink);
    }
    if !list(&message["pinned_to"]).is_empty() {
        sink.left_out("pins (their messages are imported)", day);
    }
    if post.text.is_empty() && post.attachments.is_empty() {
        sink.left_out("messages without a text or a file", day);
        return None;
    }
    Some(post)
}

/// A time such as `"1700000000.000100"`, which is also an id, and its milliseconds.
fn stamp(ts: &Value) -> Option<(String, u64)> {
    let id = if ts.is_number() { ts.to_string() } else { ts.as_str()?.into() };
    let (seconds, fraction) = id.split_once('.').unwrap_or((&id, ""));
    let time_ms = format!("{seconds}{fraction:0<3.3}").parse().ok().filter(|time| *time > 0)?;
    Some((id, time_ms))
}

/// The id of the sender, which is added if it is new.
fn sender(message: &Value, sink: &mut dyn Sink) -> String {
    let (user, bot) = (first([&message["user"], &message["comment"]["user"]]), &message["bot_id"]);
    if sink.user_name(user).is_some() {
        return user.into();
    }
    let person = if user.is_empty() || bot.is_string() && user != SLACKBOT {
        // One webhook may post under many names.
        let name = first([&message["username"], &message["bot_profile"]["name"]]);
        Person {
            id: if user.is_empty() { format!("{}:{name}", text(bot)) } else { user.into() },
            name: if name.is_empty() { "bot" } else { name }.into(),
            display_name: name.into(),
            email: String::new(),
            kind: PersonKind::Bot,
        }
    } else {
        stranger(user, &message["user_profile"])
    };
    let id = person.id.clone();
    sink.person(person);
    id
}

fn reactions(message: &Value, day: &str, sink: &mut dyn Sink) -> Vec<Reaction> {
    let mut all = Vec::new();
    for reaction in list(&message["reactions"]) {
        let (name, users) = (text(&reaction["name"]), list(&reaction["users"]));
        let emoji = slack_text::emoji(name).map_or_else(|| format!(":{name}:"), String::from);
        all.extend(users.iter().map(|by| Reaction { emoji: emoji.clone(), by: text(by).into() }));
        if reaction["count"].as_u64().is_some_and(|count| count > users.len() as u64) {
            sink.left_out("reactions of which the export names only some people", day);
        }
    }
    all
}

/// Adds `file` to `post`: its bytes if the export has them, or else a line with its name.
fn attach(
    file: &Value,
    files: &BTreeMap<String, Attachment>,
    post: &mut Post,
    sink: &mut dyn Sink,
) {
    let name = first([&file["name"], &file["title"]]);
    if let Some(found) = files.get(text(&file["id"])) {
        let name = if name.is_empty() { &found.name } else { name };
        return post.attachments.push(Attachment { name: name.into(), ..found.clone() });
    }
    // Never `url_private`: it contains a token that opens all files of the export.
    let address = first([&file["external_url"], &file["permalink"]]);
    let line = if name.is_empty() && address.is_empty() {
        sink.left_out("files that Slack has deleted or hidden", text(&file["id"]));
        "(a file that is no longer available)".into()
    } else {
        sink.left_out("files that the export only links to", name);
        slack_text::link(name, address)
    };
    if address.is_empty() || !post.text.contains(address) {
        post.text = format!("{}\n📎 {line}", post.text).trim_start_matches('\n').into();
    }
}
