//! Lists, makes, changes, joins and leaves rooms, and lists and invites their members.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Value, json};

use super::bot::{Bot, new_id};
use super::call::{Call, must_be_among, must_be_single};
use super::messages::Change;
use super::{Answer, ApiError, json};
use crate::domain::RoomId;
use crate::domain::ids::Name;
use crate::domain::input::json::{BODY_VALUES_MAX, parse};
use crate::gateway::web::response::Response;
use crate::protocol::content::membership::{Listing, RoomChange};
use crate::protocol::content::{
    ClusterStatus, Follow, HistoryRequest, Invite, JoinRoom, Leave, ListedRoom, People, RoomList,
    RoomStatus, RoomsRequest, StatusRequest, TOPIC_BYTES_MAX, TopicChange,
};
use crate::protocol::{Message, Request};
use crate::system::text::decode;

/// What a request can set.
const FIELDS: [&str; 6] = ["title", "description", "topic", "private", "archived", "default"];
/// The further fields of a fetched room. A program may send that back with a change.
const OF_FETCHED: [&str; 4] = ["name", "members", "is_member", "messages"];

/// What a request wants a room to be.
pub(super) struct Wanted {
    change: RoomChange,
    topic: Option<String>,
}

impl Wanted {
    /// Takes out what must follow the ROOM: the topic, and with it the archiving, after which nobody could set a topic.
    fn take_topic(&mut self) -> Option<(String, bool)> {
        let topic = self.topic.take()?;
        Some((topic, self.change.archived.take_if(|archived| *archived).is_some()))
    }
}

pub(super) fn list(call: &mut Call) -> Result<Answer, ApiError> {
    let asked = StatusRequest { after: call.text("after")? };
    let mut bot = call.bot()?;
    bot.catch_up()?;
    let mut status: ClusterStatus = bot.fetch(Request::Status(asked.clone()))?;
    let asked = Listing { after: asked.after.unwrap_or_default(), ..Listing::default() };
    let directory: RoomList = bot.fetch(Request::Directory(asked))?;
    // STATUS leaves out a room without messages and connections.
    let lasting = directory.rooms.iter().filter(|it| it.members > 0 || !it.title.is_empty());
    let on_page =
        lasting.filter(|it| status.next.as_ref().is_none_or(|last| *it.room_id <= **last));
    status.rooms.extend(
        on_page.map(|it| RoomStatus { room_id: it.room_id.clone(), ..RoomStatus::default() }),
    );
    status.rooms.sort_by(|a, b| a.room_id.cmp(&b.room_id));
    status.rooms.dedup_by(|a, b| a.room_id == b.room_id);
    let mut listed: BTreeMap<_, _> =
        directory.rooms.into_iter().map(|room| (room.room_id.clone(), room)).collect();
    let mut rooms = Vec::new();
    for room in status.rooms {
        // The directory has no groups, and a room may have been closed since.
        match listed.remove(&room.room_id).map_or_else(|| bot.listed(&room.room_id), Ok) {
            Err(error) if error.code() == "NOT_ALLOWED" => {}
            about => rooms.push(view(room, about?)),
        }
    }
    Ok(json(200, &RoomsView { next: status.next, rooms }).into())
}

#[derive(Serialize)]
struct RoomsView {
    next: Option<String>,
    rooms: Vec<RoomView>,
}

#[derive(Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields of an answer")]
struct RoomView {
    archived: bool,
    default: bool,
    description: String,
    is_member: bool,
    members: u64,
    messages: u64,
    name: RoomId,
    private: bool,
    title: String,
    topic: Option<String>,
}

fn view(room: RoomStatus, about: ListedRoom) -> RoomView {
    RoomView {
        archived: about.writers.as_deref() == Some("nobody"),
        default: about.default,
        description: about.description,
        is_member: about.followed,
        members: about.members,
        messages: room.messages,
        title: if about.title.is_empty() { room.room_id.to_string() } else { about.title },
        name: room.room_id,
        private: about.private,
        topic: room.topic.map(|topic| topic.text),
    }
}

/// The request that enters `room`, without its history.
pub(super) fn entry_to(room: &str) -> Message<Request> {
    Request::JoinRoom(JoinRoom { history: Some(0), ..JoinRoom::default() }).in_room(room)
}

/// The request that invites the account `user` to `room`.
pub(super) fn invitation(room: &str, user: &str) -> Result<Message<Request>, ApiError> {
    Ok(Request::Invite(Invite { user: account_name(user)?, remove: false }).in_room(room))
}

/// The name of an account that the server has listed.
pub(super) fn account_name(user: &str) -> Result<Name, ApiError> {
    user.parse().map_err(|fault| ApiError::invalid(format!("the user name {fault}")))
}

impl Bot<'_, '_> {
    /// How the bot sees a room or a conversation that it may read.
    pub(super) fn outline(&mut self, room: &str) -> Result<ListedRoom, ApiError> {
        self.page(room, &HistoryRequest { before: Some(0), ..HistoryRequest::default() })?;
        self.listed(room)
    }

    /// The same for a room that may not exist.
    pub(super) fn listed(&mut self, room: &str) -> Result<ListedRoom, ApiError> {
        let asked = RoomsRequest { without_members: true, ..RoomsRequest::default() };
        let mut list: RoomList = self.fetch(Request::Rooms(asked).in_room(room))?;
        Ok(list.rooms.pop().unwrap_or_default())
    }

    /// Does `work` while the bot's session is in `room`. Entering makes the room if there is none.
    pub(super) fn inside<T>(
        &mut self,
        room: &str,
        work: impl FnOnce(&mut Self) -> Result<T, ApiError>,
    ) -> Result<T, ApiError> {
        self.ask(entry_to(room))?;
        let outcome = work(self);
        if self.ask(Request::LeaveRoom(Leave::default()).in_room(room)).is_err() {
            self.client.log_out();
        }
        outcome
    }

    /// The topic of `room`, and the number of its messages.
    pub(super) fn room_status(&mut self, room: &str) -> Result<RoomStatus, ApiError> {
        let status: ClusterStatus =
            self.fetch(Request::Status(StatusRequest::default()).in_room(room))?;
        let found = status.rooms.into_iter().find(|found| found.room_id == room);
        Ok(found.unwrap_or_else(|| RoomStatus { room_id: room.into(), ..RoomStatus::default() }))
    }
}

pub(super) fn one(call: &mut Call, room: &str) -> Result<Answer, ApiError> {
    let mut bot = call.bot()?;
    let room = bot.room(room)?;
    let about = bot.outline(&room)?;
    Ok(json(200, &view(bot.room_status(&room)?, about)).into())
}

/// The change in `body`, which is JSON whatever its media type.
pub(super) fn parse_change(body: &[u8]) -> Result<Wanted, ApiError> {
    let text = decode(body).map_err(|_| ApiError::invalid("the body is no text in UTF-8"))?;
    let body = parse(text.as_bytes(), BODY_VALUES_MAX)
        .map_err(|error| ApiError::new("INVALID_JSON", format!("in the body: {error}")))?;
    let Value::Object(mut fields) = body else {
        return Err(ApiError::invalid("the body must be an object"));
    };
    if fields.contains_key("name") && fields.contains_key("is_member") {
        fields.retain(|name, _| !OF_FETCHED.contains(&&**name));
    }
    must_be_among("field", fields.keys().map(String::as_str), &FIELDS)?;
    let mistyped = |_| {
        ApiError::invalid(
            "title, description and topic are strings; private, archived and default are booleans",
        )
    };
    let topic: Option<String> =
        serde_json::from_value(fields.remove("topic").unwrap_or_default()).map_err(mistyped)?;
    if topic.as_ref().is_some_and(|topic| topic.len() > TOPIC_BYTES_MAX) {
        return Err(ApiError::invalid(format!("a topic has at most {TOPIC_BYTES_MAX} bytes")));
    }
    Ok(Wanted { change: serde_json::from_value(fields.into()).map_err(mistyped)?, topic })
}

/// The bot of `call`, and its body.
fn change_of<'a, 'b>(call: &'b mut Call<'a, '_, '_>) -> Result<(Bot<'a, 'b>, Wanted), ApiError> {
    let media_type = call.media_type();
    let (bot, body) = call.bot_and_body(call.token()?)?;
    must_be_single(&media_type)?;
    let change = bot.client.seats.parse(&body, parse_change)?;
    Ok((bot, change))
}

pub(super) fn make(call: &mut Call) -> Result<Answer, ApiError> {
    let (key, change) = (call.key()?, Change::of(call)?);
    let (mut bot, mut wanted) = change_of(call)?;
    let key = key.map(|key| bot.keyed(key, &["room", &json!(wanted.change).to_string()]));
    let id = key.map_or_else(new_id, |key| key.with(&new_id()));
    wanted.topic.take_if(|topic| topic.is_empty());
    let topic = wanted.take_topic();
    // This server chooses the name, so it must know the rooms that were just made at another one.
    bot.catch_up()?;
    let room = bot.ask(Request::Room(wanted.change).with_id(id))?.room_id;
    if let Some(topic) = topic {
        set_topic(&change, &mut bot, &room, topic)?;
    }
    Ok(json(201, &json!({ "name": room })).into())
}

pub(super) fn change(call: &mut Call, room: &str) -> Result<Answer, ApiError> {
    let change = Change::of(call)?;
    let (mut bot, mut wanted) = change_of(call)?;
    let room = bot.room(room)?;
    // A member who is no moderator may set the topic, and nothing else.
    let is_only_topic = wanted.change == RoomChange::default();
    let whole = wanted.change.clone();
    let Some(topic) = wanted.take_topic() else {
        return send(&change, &mut bot, &room, &wanted.change);
    };
    if !is_only_topic {
        // The request takes several entries. A part that will be refused goes first, so that nothing else is stored.
        bot.catch_up()?;
        let present = bot.outline(&room)?;
        if present.no_writing.is_some() && whole.archived != Some(false) {
            set_topic(&change, &mut bot, &room, (topic.0.clone(), false))?;
        }
        let first = if present.only_describes { &whole } else { &wanted.change };
        send(&change, &mut bot, &room, first)?;
    }
    set_topic(&change, &mut bot, &room, topic)?;
    Ok(Response::empty().into())
}

fn send(
    change: &Change,
    bot: &mut Bot,
    room: &str,
    wanted: &RoomChange,
) -> Result<Answer, ApiError> {
    let request = Request::Room(wanted.clone()).in_room(room);
    change.make(bot, request, &json!(wanted).to_string())
}

/// Sets the topic of `room` to `text` if that is a change, and then `archives` the room.
fn set_topic(
    change: &Change,
    bot: &mut Bot,
    room: &str,
    (text, archives): (String, bool),
) -> Result<(), ApiError> {
    bot.catch_up()?;
    // Entering would make a room that does not exist.
    bot.outline(room)?;
    // A fetched room has its topic, also where nobody may set one.
    if bot.room_status(room)?.topic.unwrap_or_default().text != text {
        let about = json!({ "topic": text }).to_string();
        let request = Request::Topic(TopicChange { text }).in_room(room);
        bot.inside(room, |bot| change.make(bot, request, &about))?;
    }
    if archives {
        send(change, bot, room, &RoomChange { archived: Some(true), ..RoomChange::default() })?;
    }
    Ok(())
}

pub(super) fn join(call: &mut Call, room: &str) -> Result<Answer, ApiError> {
    let change = Change::of(call)?;
    let mut bot = call.bot()?;
    let room = bot.room(room)?;
    // A FOLLOW of such a room is acknowledged, and has no effect.
    if bot.outline(&room)?.as_admin {
        return Err(ApiError::new(
            "INVITE_NEEDED",
            "as an admin you can read this room, but you need an invitation to join it",
        ));
    }
    let request = Request::Follow(Follow::default()).in_room(room);
    change.make(&mut bot, request, "")
}

pub(super) fn invite(call: &mut Call, room: &str, name: &str) -> Result<Answer, ApiError> {
    let change = Change::of(call)?;
    let mut bot = call.bot()?;
    let (room, user) = (bot.room(room)?, bot.person(name)?.name);
    let request = invitation(&room, &user)?;
    change.make(&mut bot, request, "")
}

pub(super) fn leave(call: &mut Call, room: &str) -> Result<Answer, ApiError> {
    let change = Change::of(call)?;
    let mut bot = call.bot()?;
    let request =
        Request::Room(RoomChange { leave: true, ..RoomChange::default() }).in_room(bot.room(room)?);
    change.make(&mut bot, request, "")
}

pub(super) fn members(call: &mut Call, room: &str) -> Result<Answer, ApiError> {
    let asked = Listing { after: call.text("after")?.unwrap_or_default(), ..Listing::default() };
    let mut bot = call.bot()?;
    let request = Request::Roster(asked).in_room(bot.room(room)?);
    bot.catch_up()?;
    let People { people, next, .. } = bot.fetch(request)?;
    let members =
        people.iter().map(|it| json!({ "name": it.name, "display_name": it.display_name }));
    Ok(json(200, &json!({ "members": members.collect::<Vec<_>>(), "next": next })).into())
}
