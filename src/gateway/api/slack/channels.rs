//! `conversations.list`, `conversations.info` and `conversations.open`.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use super::ids::Ids;
use super::mrkdwn::escaped;
use crate::domain::content::membership::Listing;
use crate::domain::content::{ListedRoom, RoomList};
use crate::domain::ids::{conversation, partner, partners};
use crate::domain::{Kind, Message};
use crate::gateway::api::bot::content_of;

/// The most partners of a conversation. With the bot, a group has 50 members.
const PARTNERS_MAX: usize = 49;

/// One of the `types` of `conversations.list`.
fn type_of(room: &ListedRoom) -> &'static str {
    match partners(&room.room_id) {
        Some(_) => "im",
        None if room.group => "mpim",
        None if room.private => "private_channel",
        None => "public_channel",
    }
}

fn is_archived(room: &ListedRoom) -> bool {
    room.writers.as_deref() == Some("nobody")
}

fn view(ids: &Ids, room: &ListedRoom, topic: &str) -> Value {
    let id = ids.channel(&room.room_id);
    if let Some(other) = partner(&room.room_id, &ids.own) {
        return json!({ "id": id, "is_im": true, "is_archived": false, "user": ids.user(other) });
    }
    // People know a room by its title, and a name at Slack has neither spaces nor capitals.
    let title = if room.title.is_empty() { &room.room_id } else { &room.title };
    let name = title.to_lowercase().replace(' ', "-");
    json!({
        "id": id,
        "name": name,
        "name_normalized": name,
        "is_channel": !room.group,
        "is_group": false,
        "is_im": false,
        "is_mpim": room.group,
        "is_private": room.private,
        "is_archived": is_archived(room),
        "is_general": room.default,
        "is_member": room.followed,
        "num_members": room.members,
        "topic": { "value": escaped(topic) },
        "purpose": { "value": escaped(&room.description) },
    })
}

impl Method<'_, '_> {
    /// The room or conversation in the argument `field`: an id, or a name with or without `#`. It may not exist.
    pub(super) fn room(&mut self, field: &str) -> Outcome<String> {
        let missing =
            || Failure::new("channel_not_found", format!("the argument {field} is missing"));
        let text = self.args.text(field).ok_or_else(missing)?;
        match self.ids.room_of(&text) {
            Some(room) => Ok(room),
            None => Ok(self.bot.place(text.strip_prefix('#').unwrap_or(&text))?),
        }
    }
}

pub(super) fn info(method: &mut Method) -> Outcome<Value> {
    let room = method.room("channel")?;
    let about = method.bot.outline(&room)?;
    let topic = if partners(&room).is_none() { method.bot.room_status(&room)?.topic } else { None };
    Ok(
        json!({ "channel": view(&method.ids, &about, &topic.map(|topic| topic.text).unwrap_or_default()) }),
    )
}

pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    let (limit, mut types) = (method.args.limit(100)?, method.args.words("types"));
    if types.is_empty() {
        types.push("public_channel".into());
    }
    let skips_archived = method.args.flag("exclude_archived") == Some(true);
    let is_wanted = |room: &ListedRoom| {
        types.iter().any(|wanted| wanted == type_of(room)) && !(skips_archived && is_archived(room))
    };
    method.bot.catch_up()?;
    let mut rooms = BTreeMap::new();
    // The directory has no conversations, and the account's own list has only its rooms.
    let has_conversations = types.iter().any(|wanted| wanted.ends_with("im"));
    for kind in [Kind::Directory].into_iter().chain(has_conversations.then_some(Kind::Rooms)) {
        let (mut after, mut count) = (Some(method.args.text("cursor").unwrap_or_default()), 0);
        while let Some(name) = after.filter(|_| count <= limit) {
            let asked = Listing { after: name, ..Listing::default() };
            let page: RoomList =
                content_of(&method.bot.ask(Message::of(kind, "").with_content(&asked))?)?;
            for room in page.rooms.into_iter().filter(is_wanted) {
                rooms.insert(room.room_id.clone(), room);
                count += 1;
            }
            after = page.next;
        }
    }
    let next =
        rooms.keys().nth(limit - 1).filter(|_| rooms.len() > limit).map_or("", String::as_str);
    let channels: Vec<_> =
        rooms.values().take(limit).map(|room| view(&method.ids, room, "")).collect();
    Ok(json!({ "channels": channels, "response_metadata": { "next_cursor": next } }))
}

pub(super) fn open(method: &mut Method) -> Outcome<Value> {
    let ids = method.args.words("users");
    if ids.len() > PARTNERS_MAX {
        return Err(Failure::new("too_many_users", format!("name at most {PARTNERS_MAX} users")));
    }
    let names: Vec<String> =
        ids.iter().map(|id| Ok(method.person(id)?.name)).collect::<Outcome<_>>()?;
    let room = match &names[..] {
        [] if method.args.text("channel").is_some() => return info(method),
        [] => return Err(Failure::new("users_list_not_supplied", "the argument users is missing")),
        [other] => conversation(&method.ids.own, other),
        _ => {
            method
                .bot
                .ask(Message::of(Kind::Create, "").with_content(&json!({ "members": names })))?
                .room_id
        }
    };
    Ok(json!({ "channel": view(&method.ids, &method.bot.outline(&room)?, "") }))
}
