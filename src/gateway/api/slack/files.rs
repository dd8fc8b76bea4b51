//! The three steps of an upload: reserve the file, send its bytes, and share it.

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use crate::domain::content::{FilePath, Upload};
use crate::domain::{Index, Kind, Message};
use crate::gateway::api::Answer;
use crate::gateway::api::bot::content_of;
use crate::gateway::api::call::{Call, must_be_single, number_of};
use crate::gateway::web::request::Length;
use crate::gateway::web::response::Response;
use crate::slack_text::{Imported, of_webhook};

/// The most files of a message.
const FILES_MAX: usize = 10;

pub(super) fn reserve(method: &mut Method) -> Outcome<Value> {
    let (name, size) =
        (method.args.required("filename")?, number_of("length", &method.args.required("length")?)?);
    let request =
        Message::of(Kind::Upload, "").with_content(&Upload { name, size, ..Upload::default() });
    // Waiting does not make a file smaller.
    let answer = method
        .bot
        .ask(request)
        .map_err(Failure::naming("LIMIT_REACHED", "file_upload_size_restricted"))?;
    let FilePath { file, path } = content_of(&answer)?;
    Ok(
        json!({ "file_id": format!("F{file:08}"), "upload_url": format!("{}/api/slack/upload{path}", method.ids.base) }),
    )
}

/// Stores the bytes for `path`, which is its own proof.
pub(super) fn receive(call: &mut Call, path: &str) -> Outcome<Answer> {
    must_be_single(&call.media_type())?;
    let ("POST" | "PUT", Length::Bytes(size)) = (&*call.head.method, call.head.length) else {
        return Err(Failure::new("invalid_arguments", "POST the bytes, with a Content-Length"));
    };
    Ok(match call.client.server.files().upload(&format!("/{path}"), size, call.body) {
        Ok(()) => Response::text(200, format!("OK - {size}")),
        Err((status, reason)) => Response::text(status, reason),
    }
    .into())
}

pub(super) fn share(method: &mut Method) -> Outcome<Value> {
    let (listed, unknown) = (method.args.list("files")?, || {
        Failure::new("file_not_found", "files must list 1 to 10 ids of uploads")
    });
    let number = |file: &Value| file["id"].as_str()?.strip_prefix('F')?.parse().ok();
    let numbers =
        (1..=FILES_MAX).contains(&listed.len()).then(|| listed.iter().map(number).collect());
    let numbers: Vec<Index> = numbers.flatten().ok_or_else(unknown)?;
    // A file exists only in a message, so there must be one channel.
    let room = method.room(if method.args.text("channels").is_some() {
        "channels"
    } else {
        "channel_id"
    })?;
    let comment = method.ids.text(method.bot.client.seats, &method.args, "initial_comment")?;
    let titles = || {
        let titles: Vec<_> =
            listed.iter().map(|file| file["title"].as_str().unwrap_or("file")).collect();
        // A title mentions nobody.
        of_webhook(
            &json!({ "blocks": [{ "type": "plain_text", "text": titles.join(", ") }] }),
            &Imported::new(),
        )
        .0
    };
    let text = if comment.trim().is_empty() { titles() } else { comment };
    let index = method.say(&room, &text, &numbers)?;
    let files = method.read(&room, index)?.1.files;
    Ok(json!({ "files": files.iter().map(|file| method.ids.file(file)).collect::<Vec<_>>() }))
}
