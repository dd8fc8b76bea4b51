//! The three steps of an upload: reserve the file, send its bytes, and share it. Also `files.info`, `files.delete`, and the uploaded pictures of blocks.

use std::io::{self, Read};

use serde_json::{Value, json};

use super::exactly::Exactly;
use super::failure::{Failure, Outcome};
use super::{Method, channels, chat};
use crate::domain::Index;
use crate::domain::ids::conversation;
use crate::gateway::api::Answer;
use crate::gateway::api::call::{Call, number_of};
use crate::gateway::api::files::refused;
use crate::gateway::api::form::Form;
use crate::gateway::slack_text::bot_message::{BotMessage, PICTURE_IGNORED, own_lines_of};
use crate::gateway::slack_text::{Imported, of_webhook};
use crate::gateway::web::request::Length;
use crate::gateway::web::response::Response;
use crate::gateway::web::transfer::Refused;
use crate::protocol::content::{FileNumber, FilePath, SharedFile, Update, Upload};
use crate::protocol::{Message, Request};
use crate::storage::location::Location;

/// The most files of a message.
const FILES_MAX: usize = 10;
/// The most channels to which files are shared at once.
const CHANNELS_MAX: usize = 10;

pub(super) fn reserve(method: &mut Method) -> Outcome<Value> {
    let (name, size) =
        (method.args.required("filename")?, number_of("length", &method.args.required("length")?)?);
    let request = Request::Upload(Upload { name, size, ..Upload::default() });
    // Waiting does not make a file smaller.
    let FilePath { file, path } = method
        .bot
        .fetch(request)
        .map_err(Failure::naming("LIMIT_REACHED", "file_upload_size_restricted"))?;

    Ok(
        json!({ "file_id": format!("F{file:08}"), "upload_url": format!("{}/api/slack/upload{path}", method.ids.base) }),
    )
}

/// Stores the bytes for `path`, which is its own proof.
pub(super) fn receive(call: &mut Call, path: &str) -> Outcome<Answer> {
    if !matches!(&*call.head.method, "POST" | "PUT") {
        return Err(Failure::new("invalid_arguments", "POST the bytes, or a form with the file"));
    }
    Ok(match store(call, &format!("/{path}")) {
        Ok(size) => Response::text(200, format!("OK - {size}")),
        Err((status, reason)) => Response::text(status, reason),
    }
    .into())
}

/// Returns the size of the file.
fn store(call: &mut Call, path: &str) -> Result<u64, Refused> {
    let (files, unreadable) =
        (call.client.server.files(), |error: io::Error| (400, error.to_string()));
    let (is_form, content_type) = (call.media_type() == "multipart/form-data", call.content_type());
    let size = files.reserved(path)?;
    let source: &mut dyn Read = match call.head.length {
        _ if is_form => &mut Form::at_file(&mut *call.body, content_type).map_err(unreadable)?,
        Length::Bytes(length) => {
            return files.upload(path, length, Location::Remove, call.body).map(|()| length);
        }
        Length::Absent | Length::Chunked => &mut *call.body,
    };
    let mut file = Exactly::new(source, size).map_err(unreadable)?;
    let stored = files.upload(path, size, Location::Remove, &mut file);
    stored.map(|()| size).map_err(|refusal| file.fault.map_or(refusal, |fault| (400, fault)))
}

impl Method<'_, '_> {
    /// The rooms that get the files. A file exists only in a message, so without a channel it goes to the bot's own notes.
    fn rooms_for_files(&mut self) -> Outcome<Vec<String>> {
        let field = if self.args.text("channels").is_some() { "channels" } else { "channel_id" };
        let names = self.args.words(field);
        if names.is_empty() {
            return Ok(vec![conversation(&self.ids.own, &self.ids.own).into()]);
        }
        // A title may have commas.
        if let Ok(room) = self.room(field) {
            return Ok(vec![room]);
        }
        if names.len() > CHANNELS_MAX {
            return Err(Failure::new(
                "invalid_arguments",
                format!("name at most {CHANNELS_MAX} channels"),
            ));
        }
        let readable = names.iter().map(|name| {
            let room = self.room_named(name)?;
            // No room gets the files unless all take them.
            channels::must_take_messages(&self.bot.outline(&room)?).map(|()| room)
        });
        readable.collect()
    }

    /// The file with this id or `url_private`, and its message, if the bot may read that.
    pub(super) fn shared_file(&mut self, name: &str) -> Outcome<(SharedFile, Message, Update)> {
        let unknown =
            || Failure::new("file_not_found", "no message that the bot may read has this file");
        let digits = name.strip_prefix('F').or_else(|| Some(name.split_once("/api/v1/files/")?.1));
        let number: Index = digits.and_then(|digits| digits.parse().ok()).ok_or_else(unknown)?;
        self.bot.catch_up()?;
        let (room, index) = self.bot.client.server.message_with(number).ok_or_else(unknown)?;
        let (msg, details) = self.read(&room, index).map_err(|failure| match failure.word {
            "message_not_found" | "restricted_action" => unknown(),
            _ => failure,
        })?;
        let file = details.files.iter().find(|file| file.file == number).ok_or_else(unknown)?;
        Ok((file.clone(), msg, details))
    }

    /// Copies of the uploaded pictures that the blocks of `message` show, for its readers. The warning stays unless all are copied.
    pub(super) fn copy_pictures(&mut self, message: &BotMessage) -> Vec<Index> {
        let copy = |name: &String| {
            let (file, ..) = self.shared_file(name).ok()?;
            self.copy_of(&file).ok()
        };
        let copies: Vec<_> = message.pictures.iter().take(FILES_MAX).filter_map(copy).collect();
        if copies.len() == message.pictures.len() {
            self.warnings.remove(PICTURE_IGNORED);
        }
        copies
    }

    /// A new upload with the bytes of `shared`, for one more message.
    fn copy_of(&mut self, shared: &SharedFile) -> Outcome<Index> {
        let download = Request::Download(FileNumber { file: shared.file });
        let from: FilePath = self.bot.fetch(download)?;
        // A preview belongs to the original.
        let upload = Upload { preview: None, ..shared.upload.clone() };
        let to: FilePath = self.bot.fetch(Request::Upload(upload))?;
        let files = self.bot.client.server.files();
        let mut original = files.download(&from.path).map_err(refused)?;
        files
            .upload(&to.path, shared.upload.size, Location::Keep, &mut original.file)
            .map_err(refused)?;
        Ok(to.file)
    }
}

pub(super) fn info(method: &mut Method) -> Outcome<Value> {
    let (file, msg, details) = method.shared_file(&method.args.required("file")?)?;
    Ok(
        json!({ "file": method.ids.file(&file, &msg, &details), "comments": [], "response_metadata": { "next_cursor": "" } }),
    )
}

/// `title` as the text of a message, which mentions nobody.
fn as_text(title: &str) -> String {
    let payload = json!({ "blocks": [{ "type": "plain_text", "text": title }] });
    of_webhook(&payload, &Imported::new()).0
}

/// A file exists only in its message, so that message is deleted too, unless it has a text of its own.
pub(super) fn delete(method: &mut Method) -> Outcome<Value> {
    let (_, msg, details) = method.shared_file(&method.args.required("file")?)?;
    let refusal = |reason: &str| Failure::new("cant_delete_file", reason);
    if details.files.len() > 1 {
        return Err(refusal("its message has other files; chat.delete deletes them all"));
    }
    let text = msg.post().text();
    // A message without a comment shows the name of its file.
    let is_name =
        |file: &SharedFile| [&*file.upload.name, &*as_text(&file.upload.name)].contains(&text);
    let is_title =
        own_lines_of(&msg) == Some(0) && !text.starts_with('>') && details.edited_ms.is_none();
    if !(text.is_empty() || is_title || details.files.iter().any(is_name)) {
        return Err(refusal("its message has a text; chat.delete deletes both"));
    }
    chat::remove(method, &msg.room_id, msg.seq.unwrap_or_default()).map_err(|failure| {
        if failure.word == "cant_delete_message" { refusal(&failure.reason) } else { failure }
    })?;
    Ok(json!({}))
}

pub(super) fn share(method: &mut Method) -> Outcome<Value> {
    let (listed, unknown) = (method.args.list("files")?, || {
        Failure::new("file_not_found", "files must list 1 to 10 ids of uploads")
    });
    let number = |file: &Value| file["id"].as_str()?.strip_prefix('F')?.parse().ok();
    let numbers =
        (1..=FILES_MAX).contains(&listed.len()).then(|| listed.iter().map(number).collect());
    let numbers: Vec<Index> = numbers.flatten().ok_or_else(unknown)?;
    let (rooms, mut comment) =
        (method.rooms_for_files()?, method.message("initial_comment", true)?);
    let titles = || {
        let titles: Vec<_> =
            listed.iter().map(|file| file["title"].as_str().unwrap_or("file")).collect();
        as_text(&titles.join(", "))
    };
    let has_comment = !comment.text.trim().is_empty();
    if !has_comment {
        (comment.text, comment.own_lines) = (titles(), Some(0));
    }
    let index = method.say(&rooms[0], &comment, &numbers)?;
    let (msg, details) = method.read(&rooms[0], index)?;
    for room in &rooms[1..] {
        let copies: Vec<_> =
            details.files.iter().map(|file| method.copy_of(file)).collect::<Outcome<_>>()?;
        method.say(room, &comment, &copies)?;
    }
    let has_title = |(given, file): (&Value, &SharedFile)| {
        given["title"].as_str().is_some_and(|title| title != file.upload.name)
    };
    if has_comment && listed.iter().zip(&details.files).any(has_title) {
        method.warnings.insert("ignored_title".into());
    }
    Ok(
        json!({ "files": details.files.iter().map(|file| method.ids.file(file, &msg, &details)).collect::<Vec<_>>() }),
    )
}
