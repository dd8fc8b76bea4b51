//! The methods that list, describe, create, open, rename and archive conversations, and `conversations.setTopic`.

use serde::Serialize;
use serde_json::{Value, json};

use super::failure::{Failure, Outcome};
use super::ids::Ids;
use super::mrkdwn::escaped;
use super::{Method, item};
use crate::domain::UserId;
use crate::domain::ids::{conversation, partner, partners};
use crate::domain::letters::is_letter;
use crate::gateway::api::ApiError;
use crate::gateway::api::rooms::account_name;
use crate::gateway::slack_text::with_names;
use crate::protocol::content::membership::{Listing, RoomChange};
use crate::protocol::content::{
    Create, ListedRoom, Role, RoomList, RoomsRequest, Topic, TopicChange,
};
use crate::protocol::{Cause, Request};

/// The most partners of a conversation. With the bot, a group has 50 members.
const PARTNERS_MAX: usize = 49;
/// The most characters of a channel's name at Slack.
const NAME_CHARS_MAX: usize = 80;
const TYPES: [&str; 4] = ["public_channel", "private_channel", "mpim", "im"];

/// One of the `types` of `conversations.list`.
fn type_of(room: &ListedRoom) -> &'static str {
    match room.room_id.partners() {
        Some(_) => "im",
        None if room.group => "mpim",
        None if room.private => "private_channel",
        None => "public_channel",
    }
}

fn is_archived(room: &ListedRoom) -> bool {
    room.writers.as_deref() == Some("nobody")
}

/// Refuses a `room` in which the bot may not write.
pub(super) fn must_take_messages(room: &ListedRoom) -> Outcome<()> {
    let word = if is_archived(room) { "is_archived" } else { "restricted_action" };
    room.no_writing.as_ref().map_or(Ok(()), |reason| Err(Failure::new(word, reason)))
}

/// People know a room by its title, and a name at Slack has neither spaces nor capitals.
pub(super) fn name_of(room_id: &str, title: &str) -> String {
    if title.is_empty() { room_id } else { title }.to_lowercase().replace(' ', "-")
}

#[derive(Serialize)]
#[serde(untagged)]
enum ChannelView {
    Direct {
        created: u64,
        id: String,
        is_archived: bool,
        is_im: bool,
        is_org_shared: bool,
        user: String,
    },
    Room(RoomView),
}

#[derive(Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "Slack's fields")]
struct RoomView {
    created: u64,
    id: String,
    is_archived: bool,
    is_channel: bool,
    is_ext_shared: bool,
    is_general: bool,
    is_group: bool,
    is_im: bool,
    is_member: bool,
    is_mpim: bool,
    is_org_shared: bool,
    is_private: bool,
    is_shared: bool,
    name: String,
    name_normalized: String,
    num_members: u64,
    purpose: TopicView,
    topic: TopicView,
}

#[derive(Serialize)]
struct TopicView {
    creator: String,
    last_set: u64,
    value: String,
}

fn view(ids: &Ids, room: &ListedRoom, topic: &Topic) -> ChannelView {
    let (id, created, is_org_shared) = (ids.channel(&room.room_id), 0, false);
    if let Some(other) = partner(&room.room_id, &ids.own) {
        let user = ids.user(other);
        return ChannelView::Direct {
            created,
            id,
            is_archived: false,
            is_im: true,
            is_org_shared,
            user,
        };
    }
    let creator = if topic.by.is_empty() { String::new() } else { ids.user(&topic.by) };
    let (name, shown) = (name_of(&room.room_id, &room.title), |text| escaped(&with_names(text)));
    ChannelView::Room(RoomView {
        created,
        id,
        is_archived: is_archived(room),
        is_channel: !room.group,
        is_ext_shared: false,
        is_general: room.default,
        is_group: false,
        is_im: false,
        is_member: room.followed,
        is_mpim: room.group,
        is_org_shared,
        is_private: room.private,
        is_shared: false,
        name: name.clone(),
        name_normalized: name,
        num_members: room.members,
        purpose: TopicView { creator: String::new(), last_set: 0, value: shown(&room.description) },
        topic: TopicView { creator, last_set: topic.at_ms / 1000, value: shown(&topic.text) },
    })
}

impl Method<'_, '_> {
    /// The room or conversation in the argument `field`: an id, or a present name with or without `#`. It may not exist.
    pub(super) fn room(&mut self, field: &str) -> Outcome<String> {
        let missing =
            || Failure::new("channel_not_found", format!("the argument {field} is missing"));
        let text = self.args.text(field).ok_or_else(missing)?;
        self.room_named(&text)
    }

    /// Some tools put `#` or `@` before an id, too.
    pub(super) fn room_named(&mut self, text: &str) -> Outcome<String> {
        match self.ids.room_of(text.strip_prefix(['#', '@']).unwrap_or(text)) {
            Some(room) => Ok(room),
            None if text.starts_with('@') || partners(text).is_some() => {
                Ok(self.bot.place(text)?)
            }
            None => Ok(self.bot.room_shown_as(text.strip_prefix('#').unwrap_or(text))?),
        }
    }

    /// The room in the argument `channel`, which exists and is no conversation of two.
    pub(super) fn channel(&mut self) -> Outcome<ListedRoom> {
        let room_id = self.room("channel")?;
        if partners(&room_id).is_some() {
            return Err(Failure::new(
                "method_not_supported_for_channel_type",
                "this is a private conversation",
            ));
        }
        let outline = self.bot.outline(&room_id)?;
        Ok(ListedRoom { room_id: room_id.into(), ..outline })
    }
}

pub(super) fn info(method: &mut Method) -> Outcome<Value> {
    let room = method.room("channel")?;
    describe(method, &room)
}

fn describe(method: &mut Method, room: &str) -> Outcome<Value> {
    let about = method.bot.outline(room)?;
    let topic = if partners(room).is_none() { method.bot.room_status(room)?.topic } else { None };
    Ok(json!({ "channel": view(&method.ids, &about, &topic.unwrap_or_default()) }))
}

pub(super) fn set_topic(method: &mut Method) -> Outcome<Value> {
    let (room, text) = (method.channel()?.room_id, method.message("topic", false)?.text);
    let request = Request::Topic(TopicChange { text }).in_room(&room);
    // Only a session that is in the room may set its topic.
    method.bot.inside(&room, |bot| bot.ask(request))?;
    info(method)
}

pub(super) fn create(method: &mut Method) -> Outcome<Value> {
    let missing = || Failure::new("invalid_name_required", "the argument name is missing");
    let title = method.args.text("name").ok_or_else(missing)?;
    let private = method.args.flag("is_private");
    let change = RoomChange { title: Some(title), private, ..RoomChange::default() };
    // This server chooses the id, so it must know the rooms that were just made at another one.
    method.bot.catch_up()?;
    let made = method.bot.ask(Request::Room(change));
    let room = method.bot.outline(&made.map_err(failure_of_title)?.room_id)?;
    Ok(json!({ "channel": view(&method.ids, &room, &Topic::default()) }))
}

fn failure_of_title(error: ApiError) -> Failure {
    let word = match (error.cause(), error.code()) {
        (Cause::RoomExists, _) => "name_taken",
        // Waiting does not lower a count.
        (Cause::TooManyRooms, _) => "restricted_action",
        (_, "INVALID_FIELD") => "invalid_name",
        _ => return error.into(),
    };
    Failure::new(word, error.reason())
}

/// Refuses a `name` that no channel at Slack can have. `conversations.create` takes any title, as in each release.
fn check_name(name: &str) -> Outcome<()> {
    let is_allowed = |c: char| (is_letter(c) || c.is_numeric()) && !c.is_uppercase();
    let word = if name.chars().count() > NAME_CHARS_MAX {
        "invalid_name_maxlength"
    } else if !name.chars().all(|c| is_allowed(c) || "-_".contains(c)) {
        "invalid_name_specials"
    } else if !name.contains(is_allowed) {
        "invalid_name_punctuation"
    } else {
        return Ok(());
    };
    let reason = format!("a name has up to {NAME_CHARS_MAX} small letters, digits, - and _");
    Err(Failure::new(word, reason))
}

/// The room in the argument `channel`, for a method that changes the room. `if_archived` is the error for an archived room.
fn to_change(method: &mut Method, if_archived: &'static str) -> Outcome<ListedRoom> {
    method.bot.catch_up()?;
    let room = method.channel()?;
    let (word, reason) = match () {
        () if room.group => ("method_not_supported_for_channel_type", "this is a conversation"),
        () if is_archived(&room) => (if_archived, "the room is archived"),
        () if !room.followed => ("not_in_channel", "join the room first"),
        () => return Ok(room),
    };
    Err(Failure::new(word, reason))
}

pub(super) fn rename(method: &mut Method) -> Outcome<Value> {
    let missing = || Failure::new("invalid_name_required", "the argument name is missing");
    let title = method.args.text("name").ok_or_else(missing)?;
    check_name(&title)?;
    let room = to_change(method, "is_archived")?.room_id;
    let change = RoomChange { title: Some(title), ..RoomChange::default() };
    let request = Request::Room(change).in_room(&room);
    method.bot.ask(request).map_err(|error| match error.code() {
        "NOT_ALLOWED" if error.cause() != Cause::RoomExists => {
            Failure::new("not_authorized", error.reason())
        }
        _ => failure_of_title(error),
    })?;
    describe(method, &room)
}

pub(super) fn archive(method: &mut Method) -> Outcome<Value> {
    let room = to_change(method, "already_archived")?;
    if room.default {
        return Err(Failure::new("cant_archive_general", "each new account joins this room"));
    }
    let change = RoomChange { archived: Some(true), ..RoomChange::default() };
    method.bot.ask(Request::Room(change).in_room(room.room_id))?;
    Ok(json!({}))
}

pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    page(method, None)
}

/// `users.conversations`: those of the bot's visible rooms of which a user is a member.
pub(super) fn of_user(method: &mut Method) -> Outcome<Value> {
    let user = match method.args.text("user") {
        Some(id) => method.person(&id)?.name,
        None => method.ids.own.as_str().into(),
    };
    page(method, Some(user))
}

/// Adds the wanted rooms from the pages of `request` to `rooms`, until these are more than `limit`.
fn read_pages(
    method: &mut Method,
    request: impl Fn(String) -> Request,
    (is_wanted, limit): (impl Fn(&ListedRoom) -> bool, usize),
    rooms: &mut Vec<ListedRoom>,
) -> Outcome<()> {
    let (mut after, most) =
        (Some(method.args.text("cursor").unwrap_or_default()), rooms.len() + limit);
    while let Some(name) = after.filter(|_| rooms.len() <= most) {
        let page: RoomList = method.bot.fetch(request(name))?;
        rooms.extend(page.rooms.into_iter().filter(&is_wanted));
        after = page.next;
    }
    Ok(())
}

/// The same for the rooms of the member `user`, without conversations.
fn read_memberships(
    method: &mut Method,
    user: &str,
    (is_wanted, limit): (impl Fn(&ListedRoom) -> bool, usize),
    rooms: &mut Vec<ListedRoom>,
) -> Outcome<()> {
    let after = method.args.text("cursor").unwrap_or_default();
    for room_id in
        method.bot.client.server.rooms_of(user).iter().filter(|id| id.as_str() > after.as_str())
    {
        match method.bot.listed(room_id) {
            Err(error) if error.code() == "NOT_ALLOWED" => {}
            room => rooms.extend(Some(room?).filter(|room| !room.group && is_wanted(room))),
        }
        if rooms.len() > limit {
            break;
        }
    }
    Ok(())
}

/// A page of the rooms that the bot can list. With a `member`, only that user's.
fn page(method: &mut Method, member: Option<UserId>) -> Outcome<Value> {
    let (limit, mut types) = (method.args.limit(100)?, method.args.words("types"));
    if types.is_empty() {
        types.push("public_channel".into());
    }
    // Released programs get a list, where Slack has an error.
    if types.iter().any(|wanted| !TYPES.contains(&wanted.as_str())) {
        method.warnings.insert("invalid_types".into());
    }
    let skips_archived = method.args.flag("exclude_archived") == Some(true);
    let is_wanted = |room: &ListedRoom| {
        types.iter().any(|wanted| wanted == type_of(room)) && !(skips_archived && is_archived(room))
    };
    method.bot.catch_up()?;
    let (mut rooms, own, server) = (Vec::new(), method.ids.own.clone(), method.bot.client.server);
    let has = |name: &str| types.iter().any(|wanted| wanted == name);
    if has("public_channel") || has("private_channel") {
        // Only an admin sees the private rooms of others.
        if member.is_none()
            && (has("public_channel") || method.bot.person(&own)?.role == Some(Role::Admin))
        {
            let request = |after| Request::Directory(Listing { after, ..Listing::default() });
            read_pages(method, request, (is_wanted, limit), &mut rooms)?;
        } else {
            read_memberships(
                method,
                member.as_deref().unwrap_or(&own),
                (is_wanted, limit),
                &mut rooms,
            )?;
        }
    }
    if has("im") || has("mpim") {
        let only_groups = !has("im");
        let request = |after| {
            Request::Rooms(RoomsRequest { after: Some(after), only_groups, without_members: false })
        };
        let is_in = |user: &UserId, room: &str| {
            partner(room, user).is_some() || server.is_member(user, room)
        };
        let is_conversation = |room: &ListedRoom| {
            type_of(room).ends_with("im")
                && is_wanted(room)
                && member.iter().all(|user| is_in(user, &room.room_id))
        };
        read_pages(method, request, (is_conversation, limit), &mut rooms)?;
    }
    rooms.sort_by(|first, second| first.room_id.cmp(&second.room_id));
    let next = if rooms.len() > limit { rooms[limit - 1].room_id.as_str() } else { "" };
    let shown = |room| item(&view(&method.ids, room, &Topic::default()));
    method.lists.insert("channels", rooms.iter().take(limit).map(shown).collect());
    Ok(json!({ "response_metadata": { "next_cursor": next } }))
}

pub(super) fn open(method: &mut Method) -> Outcome<Value> {
    let ids = method.args.words("users");
    if ids.len() > PARTNERS_MAX {
        return Err(Failure::new("too_many_users", format!("name at most {PARTNERS_MAX} users")));
    }
    let names: Vec<UserId> =
        ids.iter().map(|id| Ok(method.person(id)?.name)).collect::<Outcome<_>>()?;
    let room = match &names[..] {
        [] if method.args.text("channel").is_some() => return info(method),
        [] => return Err(Failure::new("users_list_not_supplied", "the argument users is missing")),
        [other] => conversation(&method.ids.own, other),
        _ => {
            let members = names.iter().map(|name| account_name(name)).collect::<Result<_, _>>()?;
            method.bot.ask(Request::Create(Create { members }))?.room_id
        }
    };
    Ok(json!({ "channel": view(&method.ids, &method.bot.outline(&room)?, &Topic::default()) }))
}
