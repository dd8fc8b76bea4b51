//! `chat.*` and `reactions.*`.

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use crate::domain::content::{Edit, React, Update};
use crate::domain::emoji::as_reaction;
use crate::domain::{Cause, Index, Kind, Message};
use crate::gateway::api::bot::Bot;
use crate::gateway::api::messages::content;
use crate::slack_text::emoji;

impl Method<'_, '_> {
    /// The text of a new or changed message.
    fn text(&self) -> Outcome<String> {
        let text = self.ids.text(self.bot.client.seats, &self.args, "text")?;
        let empty = || {
            Failure::new(
                "no_text",
                "the message is empty: text, blocks and attachments have nothing to show",
            )
        };
        Some(text).filter(|text| !text.trim().is_empty()).ok_or_else(empty)
    }

    pub(super) fn read(&mut self, room: &str, index: Index) -> Outcome<(Message, Update)> {
        let msg = self
            .bot
            .message(room, index)
            .map_err(Failure::naming("NOT_FOUND", "message_not_found"))?;
        let details = self.details_of(&msg);
        Ok((msg, details))
    }

    /// The room and the index of the message in the arguments `channel` and `field`.
    fn target(&mut self, field: &str) -> Outcome<(String, Index)> {
        let room = self.room("channel")?;
        let index = self.locate(&room, field, "message_not_found")?;
        Ok((room, index))
    }

    /// Posts `text` and `files`, in the thread of `thread_ts` if there is that argument. A mistyped channel makes no room.
    pub(super) fn say(&mut self, room: &str, text: &str, files: &[Index]) -> Outcome<Index> {
        let has_thread = self.args.text("thread_ts").is_some();
        let root =
            has_thread.then(|| self.locate(room, "thread_ts", "thread_not_found")).transpose()?;
        let thread = root.map(|root| (root, self.args.flag("reply_broadcast") == Some(true)));
        let index = self.bot.say(room, &content(text, thread, files), None);
        index.map_err(Failure::naming("UNKNOWN_USER", "channel_not_found"))
    }

    /// The answer that has the message at `index`.
    fn answer_with(&mut self, room: &str, index: Index) -> Outcome<Value> {
        let (msg, details) = self.read(room, index)?;
        let message = self.ids.message(&msg, &details);
        Ok(
            json!({ "channel": self.ids.channel(room), "ts": message["ts"], "text": message["text"], "message": message }),
        )
    }
}

pub(super) fn post(method: &mut Method) -> Outcome<Value> {
    let (room, text) = (method.room("channel")?, method.text()?);
    let index = method.say(&room, &text, &[])?;
    method.answer_with(&room, index)
}

pub(super) fn update(method: &mut Method) -> Outcome<Value> {
    let ((room, index), text) = (method.target("ts")?, method.text()?);
    if method.read(&room, index)?.0.sender_id != method.ids.own {
        return Err(Failure::new(
            "cant_update_message",
            "only the sender of a message can edit it",
        ));
    }
    let request = Message::of(Kind::Edit, "").in_room(&room).with_content(&Edit { index, text });
    method.bot.ask(request).map_err(Failure::naming("INVALID_FIELD", "msg_too_long"))?;
    method.answer_with(&room, index)
}

pub(super) fn delete(method: &mut Method) -> Outcome<Value> {
    let (room, index) = method.target("ts")?;
    let request = Bot::deletion(&room, index, method.read(&room, index)?.0.message_id);
    method.bot.ask(request).map_err(|error| match error.code() {
        "NOT_FOUND" | "NOT_YOURS" => Failure::new(
            "cant_delete_message",
            "only the sender and moderators can delete a message",
        ),
        _ => error.into(),
    })?;
    Ok(json!({ "channel": method.ids.channel(&room), "ts": method.args.text("ts") }))
}

pub(super) fn react(method: &mut Method, remove: bool) -> Outcome<Value> {
    let (name, unknown) =
        (method.args.required("name")?, || Failure::new("invalid_name", "there is no such emoji"));
    let name = name.trim_matches(':');
    let emoji = emoji(name)
        .and_then(as_reaction)
        .or_else(|| as_reaction(&format!(":{name}:")))
        .ok_or_else(unknown)?;
    let (room, index) = method.target("timestamp")?;
    let reactions = method.read(&room, index)?.1.reactions;
    let has_reacted =
        reactions.iter().any(|given| given.emoji == emoji && given.by.contains(&method.ids.own));
    if has_reacted != remove {
        return Err(Failure::new(
            if remove { "no_reaction" } else { "already_reacted" },
            "nothing has changed",
        ));
    }
    let request =
        Message::of(Kind::React, "").in_room(room).with_content(&React { index, emoji, remove });
    method.bot.ask(request).map_err(|error| {
        if error.cause() == Cause::UnknownEmoji { unknown() } else { error.into() }
    })?;
    Ok(json!({}))
}
