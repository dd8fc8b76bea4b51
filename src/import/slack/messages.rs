//! A message of Slack as a post.

use serde_json::{Value, json};

use super::Context;
use super::directory::{Known, Labels, SLACKBOT};
use super::files::file_in;
use crate::gateway::slack_text;
use crate::import::archive::Listing;
use crate::import::json::{first, list, text};
use crate::import::records::{Attachment, Person, Post, Reaction, Sink};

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

/// The files that `message` names, each with its bytes if the export has them. Counts the message and the files.
fn files_of<'a>(
    message: &'a Value,
    context: &Context,
    entries: Listing,
    sink: &mut dyn Sink,
) -> Vec<(&'a Value, Option<Attachment>)> {
    // Until 2018 a message had one `file`. A comment names the file that it is about.
    let old =
        Some(&message["file"]).filter(|file| file.is_object() && message["comment"].is_null());
    let find = |file: &Value| {
        let number = *context.files.get(text(&file["id"]))?;
        let (name, stored) =
            (first([&file["name"], &file["title"]]), file_in(&entries.0[number].name)?.1);
        Some(entries.attachment(number, if name.is_empty() { stored } else { name }))
    };
    let named = list(&message["files"]).iter().chain(old);
    let files: Vec<_> = named.map(|file| (file, find(file))).collect();
    sink.found(1, files.len());
    files
}

/// Reports a `message` of the entry `day`, whose room the export does not list, or which `is_comment` on a canvas or a list.
pub(super) fn skip(
    message: &Value,
    (day, is_comment): (&str, bool),
    context: &Context,
    entries: Listing,
    sink: &mut dyn Sink,
) {
    let count = files_of(message, context, entries, sink).len();
    if is_comment {
        sink.left_out("messages that comment on a canvas or a list", day);
    } else {
        sink.skipped("messages of rooms that are not imported", day);
    }
    sink.left_out_files(count);
}

/// Removes Slack's `&amp;` from the addresses in `value`. An export has it also in fields that are no `mrkdwn`.
pub(super) fn unescape_links(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(unescape_links),
        Value::Object(fields) => {
            // The label of a bare link is its address.
            let is_bare = fields.get("text") == fields.get("url");
            for (name, field) in fields {
                let is_address = name.ends_with("url") || name.ends_with("link");
                match field {
                    Value::String(text) if is_address || is_bare && name == "text" => {
                        *text = text.replace("&amp;", "&");
                    }
                    _ => unescape_links(field),
                }
            }
        }
        _ => {}
    }
}

/// Reports the blocks of `message` that show nothing as text, and the files of the messages that it shares.
fn report_parts(message: &Value, day: &str, sink: &mut dyn Sink) {
    let attachments = list(&message["attachments"]);
    let holders = std::iter::once(message).chain(attachments);
    let blocks = holders.flat_map(|holder| [&holder["blocks"], &holder["actions"]]).flat_map(list);
    for block in blocks.filter(|block| block["type"] != "rich_text") {
        let parts = match list(&block["elements"]) {
            [] => std::slice::from_ref(block),
            elements => elements,
        };
        for part in parts.iter().chain(block.get("accessory")) {
            if slack_text::markdown(&json!({"blocks": [part]}), &()).is_empty() {
                sink.left_out("buttons, menus and other parts of messages", text(&part["type"]));
            }
        }
    }
    for _ in attachments.iter().flat_map(|shared| list(&shared["files"])) {
        sink.left_out("previews of the files of shared messages", day);
    }
}

/// `message` of the entry `day`, unless it is left out.
pub(super) fn post(
    message: &Value,
    (room, day): (&str, &str),
    context: &mut Context,
    entries: Listing,
    sink: &mut dyn Sink,
) -> Option<Post> {
    let files = files_of(message, context, entries, sink);
    if let Some(what) = unwanted(message) {
        sink.left_out(what, day);
        sink.left_out_files(files.len());
        return None;
    }
    let Some((id, time_ms)) = stamp(&message["ts"]) else {
        sink.skipped("messages without a time", day);
        sink.left_out_files(files.len());
        return None;
    };
    report_parts(message, day, sink);
    let sender = sender(message, &context.labels, sink);
    let (thread, thread_ms) = stamp(&message["thread_ts"]).filter(|(root, _)| *root != id).unzip();
    let mut post = Post {
        room: room.into(),
        sender,
        time_ms,
        text: slack_text::markdown(message, &Known(sink, &context.labels)),
        is_action: message["subtype"] == "me_message",
        thread,
        thread_ms,
        is_in_room: message["subtype"] == "thread_broadcast",
        is_tombstone: message["subtype"] == "tombstone",
        is_pinned: !list(&message["pinned_to"]).is_empty()
            || context.pins.get(room).is_some_and(|it| it.contains(&id)),
        edited_ms: stamp(&message["edited"]["ts"]).map(|(_, time_ms)| time_ms),
        reactions: reactions(message, day, sink),
        id,
        ..Post::default()
    };
    for (file, found) in files {
        match found {
            Some(attachment) => post.attachments.push(attachment),
            None => link_to(file, context, &mut post, sink),
        }
    }
    if post.text.is_empty() && post.attachments.is_empty() {
        let is_huddle = message["subtype"] == "huddle_thread";
        let what =
            if is_huddle { "notices of huddles" } else { "messages without a text or a file" };
        sink.left_out(what, day);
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
fn sender(message: &Value, labels: &Labels, sink: &mut dyn Sink) -> String {
    let (user, bot) = (first([&message["user"], &message["comment"]["user"]]), &message["bot_id"]);
    // An app may post under a name of its own, with the token of a person.
    let has_own_name = message["subtype"] == "bot_message" && message["username"].is_string();
    let user = if has_own_name { "" } else { user };
    if sink.user_name(user).is_some() {
        return user.into();
    }
    let person = if user.is_empty() || bot.is_string() && user != SLACKBOT {
        // One webhook may post under many names.
        let name = first([&message["username"], &message["bot_profile"]["name"]]);
        let name = labels.name(text(bot)).filter(|_| name.is_empty()).unwrap_or(name);
        Person {
            id: if user.is_empty() { format!("{}:{name}", text(bot)) } else { user.into() },
            name: if name.is_empty() { "bot" } else { name }.into(),
            display_name: name.into(),
            is_bot: true,
            ..Person::default()
        }
    } else {
        labels.stranger(user)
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

/// Adds a `file` that the export lacks to `post`: as a download, or else as a line with its name.
fn link_to(file: &Value, context: &mut Context, post: &mut Post, sink: &mut dyn Sink) {
    let name = first([&file["name"], &file["title"]]);
    if let Some(entry) = context.fetcher.as_mut().and_then(|it| it.address_of(file)) {
        let size = file["size"].as_u64().unwrap_or(0);
        return post.attachments.push(Attachment {
            name: name.into(),
            size,
            entry,
            is_remote: true,
        });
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
