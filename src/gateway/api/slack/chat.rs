//! `chat.*` and `reactions.*`.

use serde_json::{Value, json};

use super::Method;
use super::arguments::object;
use super::failure::{Failure, Outcome};
use super::ids::{moment_of, ts};
use crate::domain::emoji::as_reaction;
use crate::domain::ids::partners;
use crate::domain::{Index, UserId};
use crate::gateway::api::bot::{Bot, new_id};
use crate::gateway::api::commands::Reply;
use crate::gateway::api::messages::content;
use crate::gateway::slack_text::bot_message::BotMessage;
use crate::gateway::slack_text::emoji;
use crate::protocol::content::bots::{Invocation, Moment, Trigger};
use crate::protocol::content::controls::Revision;
use crate::protocol::content::{React, Update};
use crate::protocol::{Cause, Message, Request};

impl Method<'_, '_> {
    /// The message in the arguments, whose text is in `field`. Only a message that `is_stored` can have controls.
    pub(super) fn message(&mut self, field: &str, is_stored: bool) -> Outcome<BotMessage> {
        let seats = self.bot.client.seats;
        let mut message = self.ids.convert(seats, &self.args, field, is_stored)?;
        self.warnings.append(&mut message.warnings);
        Ok(message)
    }

    /// The same for a message that must show something.
    pub(super) fn text(&mut self, is_stored: bool) -> Outcome<BotMessage> {
        must_show_something(self.message("text", is_stored)?)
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
    pub(super) fn target(&mut self, field: &str) -> Outcome<(String, Index)> {
        let room = self.room("channel")?;
        let index = self.locate(&room, field, "message_not_found")?;
        Ok((room, index))
    }

    /// The same for `timestamp`, with the errors of Slack's methods for reactions and pins.
    pub(super) fn item(&mut self) -> Outcome<(String, Index)> {
        match self.args.text("timestamp").as_deref().map(moment_of) {
            None => Err(Failure::new("no_item_specified", "name a channel and a timestamp")),
            Some(None) => Err(Failure::new("bad_timestamp", "use the ts of a message")),
            Some(Some(_)) => self.target("timestamp"),
        }
    }

    /// Posts `message` and `files`, in the thread of `thread_ts` if there is that argument.
    pub(super) fn say(
        &mut self,
        room: &str,
        message: &BotMessage,
        files: &[Index],
    ) -> Outcome<Index> {
        let has_thread = self.args.text("thread_ts").is_some();
        let root =
            has_thread.then(|| self.locate(room, "thread_ts", "thread_not_found")).transpose()?;
        let thread = root.map(|root| (root, self.args.flag("reply_broadcast") == Some(true)));
        let said = content(&message.text, thread, files).with_panel(message.panel.as_deref());
        let id = || new_id() + &message.end_of_id();
        self.bot.post_with(room, &said, id).map_err(|error| {
            // As at Slack, a private room is unknown to an outsider.
            let is_hidden = error.code() == "NOT_ALLOWED"
                && partners(room).is_none()
                && self.bot.must_exist(room).is_err();
            Failure::naming(
                if is_hidden { "NOT_ALLOWED" } else { "UNKNOWN_USER" },
                "channel_not_found",
            )(error)
        })
    }

    /// Warns if a reply that cannot stand in a thread has `thread_ts`.
    pub(super) fn ignore_thread(&mut self) {
        self.warnings.extend(self.args.text("thread_ts").map(|_| "ignored_thread_ts".into()));
    }

    /// The new form of the message at `index`. Like Slack, it keeps the text and the blocks if the arguments have neither.
    fn revised(&mut self, room: &str, index: Index) -> Outcome<BotMessage> {
        let has = |name: &str| self.args.text(name).is_some();
        if has("text") || has("markdown_text") || has("blocks") || !has("attachments") {
            return self.text(true);
        }
        let (msg, details) = self.read(room, index)?;
        // Only a message with controls has its source.
        let Some(mut former) = details.context.and_then(|it| object(it.source?.as_bytes()).ok())
        else {
            let mut message = self.message("text", true)?;
            message.keep_text_of(&msg, details.edited_ms.is_some());
            return must_show_something(message);
        };
        let is_markdown = former.get("mrkdwn") == Some(&json!(false));
        if let Some(text) = former.remove("text") {
            former.insert(if is_markdown { "markdown_text" } else { "text" }.into(), text);
        }
        self.args.complete(&former.into(), &["text", "markdown_text", "blocks", "link_names"]);
        self.text(true)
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

fn must_show_something(message: BotMessage) -> Outcome<BotMessage> {
    let reason = "the message is empty: text, blocks and attachments have nothing to show";
    Some(message)
        .filter(|message| !message.text.trim().is_empty())
        .ok_or_else(|| Failure::new("no_text", reason))
}

pub(super) fn post(method: &mut Method) -> Outcome<Value> {
    let (room, text) = (method.room("channel")?, method.text(true)?);
    let pictures = method.copy_pictures(&text);
    let index = method.say(&room, &text, &pictures)?;
    method.answer_with(&room, index)
}

pub(super) fn post_ephemeral(method: &mut Method) -> Outcome<Value> {
    let (room_id, text) = (&method.room("channel")?, method.text(false)?.text);
    method.bot.outline(room_id)?;
    let user = &method.person(&method.args.required("user")?)?.name;
    let id = Invocation { user, trigger: Trigger::Unasked, room_id, unique: &new_id() }.id();
    let reply = Reply { text, ..Reply::default() };
    method.ignore_thread();
    match reply.send(&mut method.bot, &id) {
        // Slack does not promise the delivery either.
        Err(error) if error.code() == "UNKNOWN_USER" => {
            _ = method.warnings.insert("user_not_connected".into());
        }
        answer => answer.map_err(Failure::naming("NOT_FOUND", "user_not_in_channel"))?,
    }
    Ok(
        json!({ "message_ts": ts(Moment(jiff::Timestamp::now().as_millisecond().unsigned_abs(), 0)) }),
    )
}

pub(super) fn permalink(method: &mut Method) -> Outcome<Value> {
    let (room, index) = method.target("message_ts")?;
    let (msg, _) = method.read(&room, index)?;
    Ok(json!({ "channel": method.ids.channel(&room), "permalink": method.ids.permalink(&msg) }))
}

pub(super) fn update(method: &mut Method) -> Outcome<Value> {
    let (room, index) = method.target("ts")?;
    let message = method.revised(&room, index)?;
    replace(method, &room, index, message)?;
    method.answer_with(&room, index)
}

/// Puts `message` in the place of the one at `index`.
pub(super) fn replace(
    method: &mut Method,
    room: &str,
    index: Index,
    message: BotMessage,
) -> Outcome<()> {
    let (text, panel) = (message.text_of_edit(), message.panel);
    let (former, _) = method.read(room, index)?;
    if former.post().poll().is_some() {
        return Err(Failure::new("cant_update_message", "a poll cannot be edited"));
    }
    if former.sender_id != method.ids.own {
        return Err(Failure::new(
            "cant_update_message",
            "only the sender of a message can edit it",
        ));
    }
    let request =
        Request::Edit(Revision { index, text, panel, ..Revision::default() }).in_room(room);
    method.bot.ask(request).map_err(Failure::naming("INVALID_FIELD", "msg_too_long"))?;
    Ok(())
}

pub(super) fn delete(method: &mut Method) -> Outcome<Value> {
    let (room, index) = method.target("ts")?;
    remove(method, &room, index)?;
    Ok(json!({ "channel": method.ids.channel(&room), "ts": method.args.text("ts") }))
}

pub(super) fn remove(method: &mut Method, room: &str, index: Index) -> Outcome<()> {
    let request = Bot::deletion(room, index, method.read(room, index)?.0.message_id);
    method.bot.ask(request).map_err(|error| match error.code() {
        "NOT_FOUND" | "NOT_YOURS" => Failure::new(
            "cant_delete_message",
            "only the sender and moderators can delete a message",
        ),
        _ => error.into(),
    })?;
    Ok(())
}

/// `reactions.get`.
pub(super) fn reactions(method: &mut Method) -> Outcome<Value> {
    if let Some(id) = method.args.text("file").filter(|_| method.args.text("timestamp").is_none()) {
        let (shared, msg, details) = method.shared_file(&id)?;
        let mut file = method.ids.file(&shared, &msg, &details);
        if let Some(reactions) = method.ids.message(&msg, &details).get("reactions") {
            file["reactions"] = reactions.clone();
        }
        return Ok(json!({ "type": "file", "file": file }));
    }
    method.bot.catch_up()?;
    let (room, index) = method.item()?;
    let (msg, details) = method.read(&room, index)?;
    let mut message = method.ids.message(&msg, &details);
    message["permalink"] = method.ids.permalink(&msg).into();
    Ok(json!({ "type": "message", "channel": method.ids.channel(&room), "message": message }))
}

pub(super) fn react(method: &mut Method, remove: bool) -> Outcome<Value> {
    let (name, unknown) =
        (method.args.required("name")?, || Failure::new("invalid_name", "there is no such emoji"));
    let name = name.trim_matches(':');
    let emoji = emoji(name)
        .and_then(as_reaction)
        .or_else(|| as_reaction(&format!(":{name}:")))
        .ok_or_else(unknown)?;
    let (room, index) = method.item()?;
    let reactions = method.read(&room, index)?.1.reactions;
    let has_reacted = reactions
        .iter()
        .any(|given| given.emoji == emoji && given.by.contains(&UserId::from(&method.ids.own)));
    if has_reacted != remove {
        return Err(Failure::new(
            if remove { "no_reaction" } else { "already_reacted" },
            "nothing has changed",
        ));
    }
    let request = Request::React(React { index, emoji, remove }).in_room(room);
    method.bot.ask(request).map_err(|error| match error.cause() {
        Cause::UnknownEmoji => unknown(),
        Cause::FixedLimit => Failure::new("too_many_reactions", error.reason()),
        _ => error.into(),
    })?;
    Ok(json!({}))
}
