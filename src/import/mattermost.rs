//! Reads a bulk export of Mattermost: JSON lines, and the files under `data/`.
//!
//! The lines are read twice. The first pass collects people and rooms, because the members of a channel are in the lines of its users, and
//! a name depends on what other teams there are. The second pass reads the messages.

mod directory;
mod text;

use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use self::directory::{Directory, conversation};
use super::archive::{Archive, Listing, comparable};
use super::json::{self, Fault, Shape, VALUES_MAX, list, text};
use super::records::{Attachment, Export, ImportError, Opened, Person, Post, Reaction, Sink};
use crate::domain::input::json::{check, count, parse};
use crate::gateway::slack_text;

/// How the name of the file of lines ends, the most likely first.
const ENDINGS: [&str; 3] = ["import.jsonl", ".jsonl", ".json"];

/// As seconds, these times are between 2001 and 2286. As milliseconds, they are early in 1970.
const TIMES_IN_SECONDS: std::ops::Range<u64> = 1_000_000_000..10_000_000_000;
/// The length of Mattermost's ids.
const ID_BYTES: usize = 26;
const POST: Shape = Shape {
    used: "team channel channel_members user type message props create_at edit_at reactions attachments is_pinned",
    unused: &[
        ("/flagged_by", "marks of saved messages"),
        ("/thread_followers", "choices to follow a thread"),
        ("/priority", "priorities of messages"),
    ],
    others: "other fields of messages",
};
const PROPS: Shape = Shape {
    used: "attachments card from_webhook override_username webhook_display_name",
    unused: &[],
    others: POST.others,
};

struct Mattermost {
    archive: Archive,
    /// The number of the entry with the lines.
    lines: usize,
    /// The path, for errors.
    name: String,
}

/// The fields of an object, not parsed yet.
type Fields<'a> = BTreeMap<String, &'a RawValue>;

/// Opens the file of lines, the zip archive or the folder at `path`.
pub(crate) fn open(path: &Path) -> Result<Box<dyn Export>, ImportError> {
    let mut archive = Archive::open(path)?;
    let mut found = Vec::new();
    // Older versions let the operator choose the name.
    archive.enter(|name| ENDINGS.iter().any(|ending| name.ends_with(ending)))?;
    for ending in ENDINGS {
        let is_lines = |name: &str| name.ends_with(ending) && !name.contains('/');
        if found.is_empty() {
            let numbers = 0..archive.entries().len();
            found.extend(numbers.filter(|number| is_lines(&archive.entries()[*number].name)));
        }
    }
    let [lines] = found[..] else {
        return Err(ImportError(format!(
            "{} is no export of Mattermost: it must have one file *.jsonl; name the zip archive of `mmctl export`, or that file",
            path.display()
        )));
    };
    Ok(Box::new(Mattermost { archive, lines, name: path.display().to_string() }))
}

impl Export for Mattermost {
    fn read(&mut self, sink: &mut dyn Sink) -> Result<(), ImportError> {
        let size = self.archive.entries()[self.lines].size;
        let mut directory = Directory::default();
        let mut is_empty = true;
        json::lines(&self.name, self.archive.read(self.lines).1, |line, done| {
            is_empty = false;
            // This pass takes about a fifth of the time.
            sink.progress(done.min(size), size.saturating_mul(5));
            let (kind, body) = parts(line)?;
            if kind == "version" {
                let scope = &parse(line.as_bytes(), VALUES_MAX)?["info"]["additional"];
                directory.is_scoped =
                    ["team_name", "channel_name"].iter().any(|name| !text(&scope[name]).is_empty());
            }
            if is_post(&kind) {
                Ok(())
            } else {
                directory.add(&kind, parse(body.get().as_bytes(), VALUES_MAX)?, sink)
            }
        })?;
        if is_empty {
            return Err(ImportError(format!("{} is empty; make the export again", self.name)));
        }
        directory.finish(sink);
        let (entries, input) = self.archive.read(self.lines);
        let files = &Files::new(entries);
        json::lines(&self.name, input, |line, done| {
            sink.progress(size.saturating_add(4 * done.min(size)), size.saturating_mul(5));
            let (kind, body) = parts(line)?;
            if kind == "emoji" {
                emoji(&Value::deserialize(body)?, files, sink);
            }
            if is_post(&kind) { thread(body, files, sink) } else { Ok(()) }
        })?;
        entries.report_unused(|name| name.contains('/'), sink);
        Ok(())
    }

    fn open(&mut self, attachment: &Attachment) -> Opened<'_> {
        self.archive.read_attachment(attachment)
    }
}

/// The entries of an export, by the paths in its lines.
struct Files<'a> {
    entries: Listing<'a>,
    by_id: BTreeMap<&'a str, usize>,
}

/// The end `ID/NAME` of the `path` of a file. Any other end could also be that of another file.
fn id_in(path: &str) -> Option<&str> {
    let (folders, name) = path.rsplit_once('/')?;
    let id = folders.rsplit('/').next()?;
    let is_id = id.len() == ID_BYTES && id.bytes().all(|byte| byte.is_ascii_alphanumeric());
    is_id.then(|| &path[path.len() - name.len() - 1 - ID_BYTES..])
}

impl<'a> Files<'a> {
    fn new(entries: Listing<'a>) -> Self {
        let ids = entries.0.iter().map(|entry| id_in(&entry.name)).zip(0..);
        Self { entries, by_id: ids.filter_map(|(id, number)| Some((id?, number))).collect() }
    }

    /// The file at `path`, or with the same id in another folder. People see it as `name`.
    fn find(&self, path: &str, name: &str) -> Option<Attachment> {
        let exact = self.entries.find(&format!("data/{path}")).or_else(|| self.entries.find(path));
        let number = exact.or_else(|| self.by_id.get(id_in(&comparable(path))?).copied())?;
        Some(self.entries.attachment(number, name))
    }
}

fn emoji(line: &Value, files: &Files, sink: &mut dyn Sink) {
    match files.find(text(&line["image"]), text(&line["name"])) {
        Some(picture) => sink.emoji(picture),
        None => sink.left_out("emoji whose pictures the export lacks", text(&line["name"])),
    }
}

fn is_post(kind: &str) -> bool {
    matches!(kind, "post" | "direct_post")
}

/// The type of a line, and the field of that name.
fn parts(line: &str) -> Result<(String, &RawValue), Fault> {
    // These levels are in memory together: the line, its message, and the list of replies.
    check(count(line.as_bytes(), 3), VALUES_MAX)?;
    let fields: Fields = serde_json::from_str(line)?;
    let kind = fields.get("type").and_then(|kind| String::deserialize(*kind).ok());
    let kind =
        kind.ok_or_else(|| Fault::Line("it has no type, as Mattermost's lines do".into()))?;
    let body = fields.get(&kind).copied().unwrap_or(RawValue::NULL);
    Ok((kind, body))
}

/// Passes on a message and its replies, which are parsed one at a time.
fn thread(body: &RawValue, files: &Files, sink: &mut dyn Sink) -> Result<(), Fault> {
    let mut fields = Fields::deserialize(body)?;
    let replies =
        fields.remove("replies").map(Option::<Vec<&RawValue>>::deserialize).transpose()?;
    check(fields.values().map(|it| count(it.get().as_bytes(), usize::MAX)).sum(), VALUES_MAX)?;
    let parsed = fields.into_iter().map(|(name, value)| Ok((name, Value::deserialize(value)?)));
    let root: Value = parsed.collect::<Result<_, serde_json::Error>>()?;
    let team = text(&root["team"]);
    let room = match list(&root["channel_members"]) {
        [] => format!("{team}/{}", text(&root["channel"])),
        members => conversation(members.iter().map(text), sink),
    };
    let mut add = |message: &Value, thread: Option<String>| {
        let Some(post) = post(message, team, &room, files, sink) else { return Ok(None) };
        let id = post.id.clone();
        sink.post(Post { thread, ..post }).map(|()| Some(id)).map_err(Fault::Other)
    };
    let root = add(&root, None)?;
    for reply in replies.flatten().unwrap_or_default() {
        add(&parse(reply.get().as_bytes(), VALUES_MAX)?, root.clone())?;
    }
    Ok(())
}

/// Reports the parts of `message` that are not imported.
fn report_parts(message: &Value, room: &str, sink: &mut dyn Sink) {
    POST.report(message, room, sink);
    PROPS.report(&message["props"], room, sink);
    for action in
        list(&message["props"]["attachments"]).iter().flat_map(|card| list(&card["actions"]))
    {
        sink.left_out("buttons, menus and other parts of messages", text(&action["name"]));
    }
}

/// `message`, unless it is left out.
fn post(
    message: &Value,
    team: &str,
    room: &str,
    files: &Files,
    sink: &mut dyn Sink,
) -> Option<Post> {
    let (kind, source) = (text(&message["type"]), text(&message["message"]));
    let user = text(&message["user"]).to_lowercase();
    let shared = list(&message["attachments"]).iter().map(|file| {
        let path = text(&file["path"]);
        let name = path.rsplit('/').next().unwrap_or_default();
        (path, name, files.find(path, name))
    });
    let shared: Vec<_> = shared.collect();
    sink.found(1, shared.len());
    if kind.starts_with("system_") {
        sink.left_out("notices of joins, topics and other changes", room);
        sink.left_out_files(shared.len());
        return None;
    }
    let Some(time_ms) = message["create_at"].as_u64().filter(|_| !user.is_empty()) else {
        sink.skipped("messages without a time or a sender", room);
        sink.left_out_files(shared.len());
        return None;
    };
    if TIMES_IN_SECONDS.contains(&time_ms) {
        sink.skipped("messages whose time is in seconds, and not in milliseconds", room);
        sink.left_out_files(shared.len());
        return None;
    }
    report_parts(message, room, sink);
    let person = webhook_of(&message["props"]).unwrap_or_else(|| Person::unlisted(&user));
    let sender = person.id.clone();
    sink.person(person);
    // `/me` puts marks around its text.
    let action = source.strip_prefix('*').and_then(|rest| rest.strip_suffix('*'));
    let mut lines =
        vec![text::convert(action.filter(|_| kind == "me").unwrap_or(source), team, sink)];
    // What a webhook has sent, in Slack's format.
    let cards = serde_json::json!({"attachments": message["props"]["attachments"]});
    lines.push(text::convert(&slack_text::markdown(&cards, &text::Cards), team, sink));
    // Mattermost shows this text beside the message.
    lines.push(text::convert(text(&message["props"]["card"]), team, sink));
    let (mut attachments, mut checksum) = (Vec::new(), crc32fast::Hasher::new());
    checksum.update(source.as_bytes());
    checksum.update(cards.to_string().as_bytes());
    for (path, name, found) in shared {
        if let Some(attachment) = found {
            attachments.push(attachment);
        } else {
            sink.left_out("files that the export names but does not contain", name);
            lines.push(format!("📎 {name}"));
        }
        checksum.update(path.as_bytes());
    }
    lines.retain(|line| !line.trim().is_empty());
    if lines.is_empty() && attachments.is_empty() {
        sink.left_out("messages without a text or a file", room);
        return None;
    }
    Some(Post {
        room: room.into(),
        id: format!("{time_ms}-{sender}-{:08x}", checksum.finalize()),
        sender,
        time_ms,
        text: lines.join("\n"),
        is_action: kind == "me",
        is_pinned: message["is_pinned"] == true,
        edited_ms: message["edit_at"].as_u64().filter(|time| *time > 0),
        reactions: list(&message["reactions"]).iter().map(reaction).collect(),
        attachments,
        ..Post::default()
    })
}

/// The bot that people see as the sender of a message with these `props`. The export names the person who made the webhook.
fn webhook_of(props: &Value) -> Option<Person> {
    let name = json::first([&props["override_username"], &props["webhook_display_name"]]);
    let is_webhook = props["from_webhook"] == "true" || props["from_webhook"] == true;
    (is_webhook && !name.is_empty()).then(|| Person {
        id: format!("webhook:{name}"),
        name: name.into(),
        display_name: name.into(),
        is_bot: true,
        ..Person::default()
    })
}

fn reaction(reaction: &Value) -> Reaction {
    let name = text(&reaction["emoji_name"]);
    let emoji = slack_text::emoji(name).map_or_else(|| format!(":{name}:"), String::from);
    Reaction { emoji, by: text(&reaction["user"]).to_lowercase() }
}
