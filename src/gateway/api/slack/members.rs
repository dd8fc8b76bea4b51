//! `conversations.members`, `conversations.invite`, `conversations.join` and `conversations.leave`.

use serde_json::{Value, json};

use super::failure::{Failure, Outcome};
use super::{Method, channels, users};
use crate::domain::ids::{LOBBY, partners};
use crate::gateway::api::rooms::invitation;
use crate::protocol::Request;
use crate::protocol::content::membership::RoomChange;
use crate::protocol::content::{Follow, Person};

pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    let room = method.room("channel")?;
    method.bot.outline(&room)?;
    let Some((first, second)) = partners(&room) else {
        return users::page(method, &room, |ids, person| super::item(&ids.user(&person.name)));
    };
    let mut members = vec![method.ids.user(first), method.ids.user(second)];
    members.dedup();
    Ok(json!({ "members": members, "response_metadata": { "next_cursor": "" } }))
}

fn invitees(method: &mut Method) -> Outcome<Vec<Person>> {
    let all = method.people("users");
    let is_unknown = |failure: &Failure| failure.word == "user_not_found";
    if method.args.flag("force") != Some(true) || !all.as_ref().is_err_and(is_unknown) {
        return all;
    }
    let each = method.args.words("users").into_iter().map(|id| method.person(&id));
    let known: Vec<_> =
        each.filter(|person| !person.as_ref().is_err_and(is_unknown)).collect::<Outcome<_>>()?;
    method.warnings.insert("user_not_found".into());
    if known.is_empty() { all } else { Ok(known) }
}

/// Invites those of the `users` who are no members yet. An unknown user fails the whole request, unless that has `force`.
pub(super) fn invite(method: &mut Method) -> Outcome<Value> {
    method.bot.catch_up()?;
    let (room, mut people) = (method.channel()?, invitees(method)?);
    if people.is_empty() {
        return Err(Failure::new("no_user", "the argument users is missing"));
    }
    if people.iter().all(|person| person.name == method.ids.own) {
        return Err(Failure::new("cant_invite_self", "use conversations.join"));
    }
    people.retain(|person| !method.bot.client.server.is_member(&person.name, &room.room_id));
    if people.is_empty() {
        return Err(Failure::new("already_in_channel", "nothing has changed"));
    }
    for person in people {
        let answer = method.bot.ask(invitation(&room.room_id, &person.name)?);
        answer.map_err(Failure::naming("NOT_A_MEMBER", "not_in_channel"))?;
    }
    channels::info(method)
}

pub(super) fn join(method: &mut Method) -> Outcome<Value> {
    let follow = |room_id: &str| Request::Follow(Follow::default()).in_room(room_id);
    let room = match method.channel() {
        Err(failure) if failure.word == "channel_not_found" && method.room("channel")? == LOBBY => {
            method.bot.inside(LOBBY, |bot| bot.ask(follow(LOBBY))).map_err(|_| failure)?;
            return channels::info(method);
        }
        room => room?,
    };
    if room.as_admin {
        return Err(Failure::new(
            "method_not_supported_for_channel_type",
            "a private room needs an invitation",
        ));
    }
    if room.followed {
        method.warnings.insert("already_in_channel".into());
    } else {
        method.bot.ask(follow(&room.room_id))?;
    }
    channels::info(method)
}

pub(super) fn leave(method: &mut Method) -> Outcome<Value> {
    let room = method.channel()?;
    let change = RoomChange { leave: true, ..RoomChange::default() };
    method.bot.ask(Request::Room(change).in_room(room.room_id))?;
    Ok(if room.followed { json!({}) } else { json!({ "not_in_channel": true }) })
}
