//! Posts, edits and deletes messages, and reacts to them.

use serde_json::{Value, json};

use super::bot::{Bot, new_id};
use super::call::{Call, decoded, must_be_among, must_be_single, number_of};
use super::{Answer, ApiError, json};
use super::{controls, mentions};
use crate::domain::Index;
use crate::domain::emoji::as_reaction;
use crate::domain::ids::{LOBBY, partners};
use crate::domain::input::json::{BODY_VALUES_MAX, parse};
use crate::domain::input::name::ID_MARK;
use crate::domain::keyed_id::KeyedId;
use crate::gateway::web::request::Head;
use crate::gateway::web::response::Response;
use crate::protocol::content::controls::{Panel, Revision};
use crate::protocol::content::resolve::Sought;
use crate::protocol::content::{Deletion, React};
use crate::protocol::{self, Cause, Message, Post, Request};
use crate::system::text::decode;

/// The fields of a new message.
pub(super) const OF_POST: &[&str] = &["text", "mentions", "controls", "thread", "in_room"];
/// The further fields of a fetched message. A program may send that back with a new text.
const OF_FETCHED: [&str; 18] = [
    "id",
    "room",
    "sender",
    "is_bot",
    "similar",
    "mentions",
    "time",
    "kind",
    "edited",
    "thread",
    "in_room",
    "controls",
    "quotation",
    "pinned",
    "replies",
    "reactions",
    "poll",
    "files",
];

/// The body of a new message, or of an edit.
#[derive(Debug)]
pub(super) struct Draft {
    pub(super) text: String,
    pub(super) thread: Option<Index>,
    in_room: bool,
    panel: Option<Box<Panel>>,
}

impl Draft {
    /// Unless the body `is_json`, it is the text. `curl -d` calls that a form, but does not encode it. JSON may have these `fields`.
    pub(super) fn parse(body: &[u8], is_json: bool, fields: &[&str]) -> Result<Self, ApiError> {
        let text = decode(body).map_err(|_| ApiError::invalid("the body is no text in UTF-8"))?;
        let draft = if is_json {
            Self::of_json(&text, fields)?
        } else {
            Self {
                text: text.trim_end_matches('\n').into(),
                thread: None,
                in_room: false,
                panel: None,
            }
        };
        if draft.text.trim().is_empty() {
            Err(ApiError::invalid("the text is empty"))
        } else {
            Ok(draft)
        }
    }

    fn of_json(body: &str, fields: &[&str]) -> Result<Self, ApiError> {
        let body: Value = parse(body.as_bytes(), BODY_VALUES_MAX)
            .map_err(|error| ApiError::new("INVALID_JSON", format!("in the body: {error}")))?;
        let is_fetched = body["id"].is_number() && body["sender"].is_string();
        let names = body.as_object().into_iter().flatten().map(|(name, _)| name.as_str());
        must_be_among(
            "field",
            names.filter(|name| !(is_fetched && OF_FETCHED.contains(name))),
            fields,
        )?;
        let text =
            body["text"].as_str().ok_or_else(|| ApiError::invalid("text must be a string"))?;
        let thread = Some(&body["thread"]).filter(|it| !it.is_null());
        // Some languages write 12 as 12.0.
        let thread = thread.map(|it| number_of("thread", it.to_string().trim_end_matches(".0")));
        let in_room = body["in_room"].as_bool().or(body["in_room"].is_null().then_some(false));
        let in_room = in_room.ok_or_else(|| ApiError::invalid("in_room must be a boolean"))?;
        let mut text = mentions::exact(text, &body["mentions"]);
        let panel = controls::panel_of(&body["controls"], &mut text)?;
        Ok(Self { text, panel, thread: thread.transpose()?, in_room })
    }
}

/// The bot of `call`, and its body, which may have these `fields`.
pub(super) fn draft_of<'a, 'b>(
    call: &'b mut Call<'a, '_, '_>,
    fields: &[&str],
) -> Result<(Bot<'a, 'b>, Draft), ApiError> {
    let media_type = call.media_type();
    let (bot, body) = call.bot_and_body(call.token()?)?;
    must_be_single(&media_type)?;
    let is_json = media_type == "application/json";
    let draft = bot.client.seats.parse(&body, |body| Draft::parse(body, is_json, fields))?;
    Ok((bot, draft))
}

/// The content of a CHAT with `text` and `files`. A reply has its root, and whether it also goes to the room.
pub(super) fn content(text: &str, thread: Option<(Index, bool)>, files: &[Index]) -> Post {
    let draft = protocol::Draft::words(text);
    let draft = match thread {
        Some((root, in_room)) => draft.replying_to(root, in_room),
        None => draft,
    };
    draft.with_files(files).post()
}

/// The answer for the message at `index`, which is stored with `text`.
pub(super) fn created(bot: &mut Bot, room: &str, index: Index, text: &str) -> Answer {
    let (mut body, missed) = (json!({ "id": index, "room": room }), bot.missed_by(text, room));
    if !missed.is_empty() {
        body["missed"] = json!(missed);
    }
    mentions::with_header(json(201, &body), &missed).into()
}

impl Bot<'_, '_> {
    /// The id for the Idempotency-Key `key` of the request that consists of `parts`.
    pub(super) fn keyed(&self, key: &str, parts: &[&str]) -> KeyedId {
        KeyedId { key: self.digest(&["key", key]), message: self.digest(parts) }
    }

    /// Sends a CHAT with `content` to a room that exists, and returns its index when it is acknowledged.
    fn say(&mut self, room: &str, content: &Post, id: &str) -> Result<Index, ApiError> {
        let chat = Message::new(&self.name, Request::Chat(content.clone()));
        let ack = self.ask(chat.with_id(id).in_room(room))?;
        ack.seq
            .ok_or_else(|| ApiError::new("NOT_READY", "the message is stored, but its id is lost"))
    }

    /// Refuses a room that does not exist, or that the bot may not know.
    pub(super) fn must_exist(&mut self, room: &str) -> Result<(), ApiError> {
        // The answer says why the bot may not enter a room.
        self.listed(room)?;
        if room == LOBBY || self.resolve(Sought::Room, &format!("{ID_MARK}{room}"))?.is_some() {
            return Ok(());
        }
        let reason = format!("this account can see no room {room}; POST rooms makes one");
        Err(ApiError::new("NOT_FOUND", reason))
    }

    /// Like `say`, also if the room has no message and no member yet, like the lobby of a new chat. It makes no other room.
    pub(super) fn post(
        &mut self,
        room: &str,
        content: &Post,
        key: Option<KeyedId>,
    ) -> Result<Index, ApiError> {
        self.post_with(room, content, || key.map_or_else(new_id, |key| key.with(&new_id())))
    }

    /// The same with a message id from `new_id`.
    pub(super) fn post_with(
        &mut self,
        room: &str,
        content: &Post,
        new_id: impl Fn() -> String,
    ) -> Result<Index, ApiError> {
        match self.say(room, content, &new_id()) {
            Err(error) if error.code() == "NOT_FOUND" && partners(room).is_none() => {
                self.must_exist(room)?;
                self.inside(room, |bot| bot.say(room, content, &new_id()))
            }
            index => index,
        }
    }

    /// The request that deletes the message with this index and id.
    pub(super) fn deletion(room: &str, index: Index, message_id: String) -> Message<Request> {
        let deletion = Deletion { target: message_id, session: None, index: Some(index) };
        Request::Delete(deletion).in_room(room)
    }
}

pub(super) fn post(call: &mut Call, room: &str) -> Result<Answer, ApiError> {
    let (key, thread) = (call.key()?, call.number("thread")?);
    let (mut bot, draft) = draft_of(call, OF_POST)?;
    if draft.thread.zip(thread).is_some_and(|(field, parameter)| field != parameter) {
        return Err(ApiError::invalid("the field thread and the parameter thread differ"));
    }
    let room = bot.place(room)?;
    let thread = draft.thread.or(thread);
    let content = content(&draft.text, thread.map(|root| (root, draft.in_room)), &[]);
    let content = content.with_panel(draft.panel.as_deref());
    let key = key.map(|key| bot.keyed(key, &["message", &room, content.source()]));
    let index = bot.post(&room, &content, key)?;
    Ok(created(&mut bot, &room, index, &draft.text))
}

/// What the head of a request says about its change of a message or a room.
pub(super) struct Change<'a> {
    head: &'a Head,
    key: Option<&'a str>,
}

impl<'a> Change<'a> {
    pub(super) fn of(call: &Call<'_, 'a, '_>) -> Result<Self, ApiError> {
        Ok(Self { head: call.head, key: call.key()? })
    }

    /// Like [`make`](Self::make), for a `request` that writes `words` into its room. The answer says whom their mentions miss.
    pub(super) fn write(
        &self,
        bot: &mut Bot,
        request: Message<Request>,
        text: &str,
        words: &str,
    ) -> Result<Answer, ApiError> {
        let room = request.room_id.clone();
        self.make(bot, request, text)?;
        let missed = if room.is_empty() { Vec::new() } else { bot.missed_by(words, &room) };
        Ok(mentions::with_header(Response::empty(), &missed).into())
    }

    /// Sends `request`, which sets `text`, unless its client has given up. A key counts for one method, path and text.
    pub(super) fn make(
        &self,
        bot: &mut Bot,
        request: impl Into<Message<Request>>,
        text: &str,
    ) -> Result<Answer, ApiError> {
        // A server that was suspended or cut off waits here, and then finds that the client has gone on elsewhere.
        bot.catch_up()?;
        if self.head.is_new && bot.client.conn.is_abandoned() {
            return Err(ApiError::new("NOT_READY", "the client has closed the connection"));
        }
        let (request, path) = (request.into(), decoded(&self.head.request.path)?);
        let mut send = |scope: &[&str]| {
            let keyed = self.key.map(|key| KeyedId {
                key: bot.digest(&[&["key", key, &self.head.method], scope].concat()),
                message: bot.digest(&[text]),
            });
            bot.ask(request.clone().with_id(keyed.map_or_else(new_id, |key| key.with(&new_id()))))
        };
        // The first text under a key is stored under the key alone. Another text makes the key longer.
        match send(&[&path]) {
            Err(error) if error.cause() == Cause::KeyInUse => send(&[&path, text]),
            answer => answer,
        }?;
        Ok(Response::empty().into())
    }
}

pub(super) fn edit(call: &mut Call, room: &str, id: &str) -> Result<Answer, ApiError> {
    let change = Change::of(call)?;
    let (mut bot, Draft { text, panel, .. }) = draft_of(call, &["text", "mentions", "controls"])?;
    let room = bot.place(room)?;
    let whole = Post::from(text.as_str()).with_panel(panel.as_deref());
    let edit =
        Revision { index: number_of("id", id)?, text: text.clone(), panel, ..Revision::default() };
    change.write(&mut bot, Request::Edit(edit).in_room(room), whole.source(), &text)
}

pub(super) fn delete(call: &mut Call, room: &str, id: &str) -> Result<Answer, ApiError> {
    let change = Change::of(call)?;
    let mut bot = call.bot()?;
    let room = bot.place(room)?;
    let index = number_of("id", id)?;
    let (target, is_of_other) = match bot.message(&room, index) {
        // If this is a repeat, the server knows its key. Otherwise it finds no message either.
        Err(error) if error.code() == "NOT_FOUND" && change.key.is_some() => (new_id(), false),
        said => said.map(|said| (said.message_id, said.sender_id != bot.name))?,
    };
    match change.make(&mut bot, Bot::deletion(&room, index, target), "") {
        Err(error) if error.code() == "NOT_FOUND" && is_of_other => {
            Err(ApiError::new("NOT_YOURS", "only the sender and moderators can delete a message"))
        }
        done => done,
    }
}

pub(super) fn react(
    call: &mut Call,
    room: &str,
    id: &str,
    emoji: &str,
) -> Result<Answer, ApiError> {
    let remove = call.head.method == "DELETE";
    let change = Change::of(call)?;
    let mut bot = call.bot()?;
    let known = as_reaction(emoji).or_else(|| as_reaction(&format!(":{emoji}:")));
    let unknown = || ApiError::new("UNKNOWN_EMOJI", "there is no such emoji");
    let react = React { index: number_of("id", id)?, emoji: known.ok_or_else(unknown)?, remove };
    let request = Request::React(react).in_room(bot.place(room)?);
    change
        .make(&mut bot, request, "")
        .map_err(|error| if error.cause() == Cause::UnknownEmoji { unknown() } else { error })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::text::tests::as_saved;

    #[test]
    fn a_body_is_read_as_editors_save_it() {
        let text = "100% = a+b&c\n  grüß";
        for body in as_saved(&format!("{text}\n")) {
            assert_eq!(Draft::parse(&body, false, OF_POST).unwrap().text, text);
        }
        for body in as_saved(&format!("{}\n", json!({ "text": text, "thread": null }))) {
            assert_eq!(Draft::parse(&body, true, OF_POST).unwrap().text, text);
        }
        for wrong in [r#"["text"]"#, r#"{"text":" "}"#, r#"{"text":"a","thread":-1}"#, "{"] {
            assert!(Draft::parse(wrong.as_bytes(), true, OF_POST).is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_unknown_field_is_refused_unless_it_is_one_of_a_fetched_message() {
        let parse = |body: Value| Draft::parse(body.to_string().as_bytes(), true, OF_POST);
        assert!(parse(json!({ "text": "a", "id": 3, "sender": "ci", "room": "b" })).is_ok());
        for name in ["thread_ts", "room", "id"] {
            let error = parse(json!({ "text": "a", name: 3 })).unwrap_err();
            assert!(error.reason().starts_with(&format!("there is no field {name:?}")));
        }
    }
}
