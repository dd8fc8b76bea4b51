//! Uploads a file with its message, and downloads one.

use std::fs::File;
use std::io::{self, Read, Seek};

use super::bot::Bot;
use super::call::{Call, must_be_single, number_of, unread};
use super::messages::{content, created};
use super::{Answer, ApiError};
use crate::domain::ids::partners;
use crate::domain::input::quantity::size_text;
use crate::gateway::web::request::Length;
use crate::gateway::web::transfer::Refused;
use crate::protocol::Request;
use crate::protocol::content::{FileNumber, FilePath, Upload};
use crate::storage::location::Location;

/// The error for a transfer that the server has refused.
pub(super) fn refused((status, reason): Refused) -> ApiError {
    let code = match status {
        400 => "INVALID_FIELD",
        404 => "NOT_FOUND",
        507 => "STORAGE_FULL",
        _ => "NOT_READY",
    };
    ApiError::new(code, reason)
}

fn full() -> ApiError {
    ApiError::new("STORAGE_FULL", "the server's disk has no room for the file")
}

/// Stores `body` on the disk to learn its size, which the server needs first. Stops beyond `most` bytes.
fn spool(bot: &Bot, body: &mut dyn Read, most: u64) -> Result<(File, u64), ApiError> {
    let mut file = bot.client.server.spool().map_err(|_| full())?;
    // The server makes a copy.
    let room = bot.client.server.free_bytes() / 2;
    let copied = io::copy(&mut body.take(most.min(room).saturating_add(1)), &mut file);
    let size = copied.map_err(|error| match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => full(),
        _ => unread(error),
    })?;
    if size > room || file.rewind().is_err() {
        return Err(full());
    }
    Ok((file, size))
}

pub(super) fn upload(call: &mut Call, room: &str) -> Result<Answer, ApiError> {
    let (name, caption, thread) = (call.text("name")?, call.text("text")?, call.number("thread")?);
    let (key, token, media_type) = (call.key()?, call.token()?, call.media_type());
    let location =
        if call.flag("unchanged")? == Some(true) { Location::Keep } else { Location::Remove };
    let mut bot = call.client.bot(token)?;
    must_be_single(&media_type)?;
    let name = name.ok_or_else(|| ApiError::invalid("the parameter name is missing"))?;
    let (room, most) = (bot.place(room)?, bot.client.facts().file_bytes_max);
    bot.must_know(&room)?;
    if partners(&room).is_none() {
        bot.must_exist(&room)?;
    }
    let thread = thread.map(|root| (root, false));
    let (mut spooled, size) = match call.head.length {
        Length::Absent => (None, 0),
        Length::Bytes(size) => (None, size),
        Length::Chunked => spool(&bot, call.body, most).map(|(file, size)| (Some(file), size))?,
    };
    if size > most {
        let reason = format!("a file has at most {} (--file-bytes-max)", size_text(most));
        return Err(ApiError::new("TOO_LARGE", reason));
    }
    if size > bot.client.server.free_bytes() {
        return Err(full());
    }
    let text = caption.filter(|text| !text.trim().is_empty()).unwrap_or_else(|| name.clone());
    let caption = content(&text, thread, &[]);
    let about = ["file", &room, &name, &size.to_string(), caption.source()];
    let key = key.map(|key| bot.keyed(key, &about));
    let upload = Upload { name, size, ..Upload::default() };
    let FilePath { file, path } = bot.fetch(Request::Upload(upload))?;
    let bytes: &mut dyn Read = match &mut spooled {
        Some(file) => file,
        None => call.body,
    };
    let stored = bot.client.server.files().upload(&path, size, location, bytes).map_err(refused);
    let posted = stored.and_then(|()| bot.post(&room, &content(&text, thread, &[file]), key));
    // A repeat has an earlier message, and that has its own file.
    if !posted.as_ref().is_ok_and(|index| *index > file) {
        // Otherwise the space is free after a day.
        let _ = bot.ask(Request::CancelUpload(FileNumber { file }));
    }
    Ok(created(&mut bot, &room, posted?, &text))
}

pub(super) fn download(call: &mut Call, file: &str) -> Result<Answer, ApiError> {
    let mut bot = call.bot()?;
    let asked = FileNumber { file: number_of("id", file)? };
    bot.catch_up()?;
    let answer = bot.fetch(Request::Download(asked));
    let FilePath { path, .. } = answer.map_err(|error| match error.code() {
        "CHANGE_REFUSED" => {
            ApiError::new("NOT_FOUND", "no message that you may read has this file")
        }
        _ => error,
    })?;

    bot.stand_up();
    bot.client.server.files().download(&path).map(Answer::File).map_err(refused)
}
