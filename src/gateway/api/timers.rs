//! The reminders and later messages of the token's account, and the team's named groups.

use jiff::Timestamp;
use serde_json::json;

use super::call::Call;
use super::messages::{Change, draft_of};
use super::{Answer, ApiError, json, view};
use crate::protocol::content::home::{HomeAnswer, HomeRequest};
use crate::protocol::content::timer::{TimerList, TimerRequest};
use crate::protocol::{Cause, Request};

pub(super) fn list(call: &mut Call) -> Result<Answer, ApiError> {
    let mut bot = call.bot()?;
    bot.catch_up()?;
    let TimerList { timers } = bot.fetch(Request::Timer(TimerRequest::List))?;
    let shown = timers.into_iter().map(|it| {
        let room = Some(it.room_id).filter(|it| !it.is_empty());
        let mut shown =
            json!({ "id": it.id, "at": view::time(it.at), "text": it.text, "room": room });
        if let Some(repeat) = it.repeat {
            shown["repeat"] = json!(repeat);
        }
        shown
    });
    Ok(json(200, &json!({ "timers": shown.collect::<Vec<_>>() })).into())
}

/// A time that has passed is refused. So a request that is repeated after its timer has fired does not set it again.
pub(super) fn set(call: &mut Call, id: &str) -> Result<Answer, ApiError> {
    let (change, at, room) = (Change::of(call)?, call.text("at")?, call.text("room")?);
    let (mut bot, draft) = draft_of(call, &["text", "mentions", "thread"])?;
    // The + of an offset arrives as a space, unless it was encoded.
    let at = at.and_then(|it| it.parse().or_else(|_| it.replace(' ', "+").parse()).ok());
    let at: Timestamp = at.filter(|it| *it > Timestamp::now()).ok_or_else(|| {
        ApiError::invalid(
            "at must be a future time with its offset, such as 2027-03-29T09:00:00+02:00",
        )
    })?;
    if draft.thread.is_some() {
        return Err(ApiError::invalid("a scheduled message cannot go to a thread"));
    }
    let room = room.map(|it| bot.place(&it)).transpose()?.unwrap_or_default();
    let whole = format!("{at} {room} {}", draft.text);
    let set =
        TimerRequest::set(id.into(), at.as_millisecond().unsigned_abs(), draft.text.clone(), &room);
    change.write(&mut bot, Request::Timer(set).in_room(room), &whole, &draft.text)
}

pub(super) fn cancel(call: &mut Call, id: &str) -> Result<Answer, ApiError> {
    Change::of(call)?
        .make(&mut call.bot()?, Request::Timer(TimerRequest::Cancel { id: id.into() }), "")
        .map_err(|error| match error.cause() {
            Cause::NoTimer => ApiError::new("NOT_FOUND", error.reason()),
            _ => error,
        })
}

pub(super) fn groups(call: &mut Call) -> Result<Answer, ApiError> {
    let mut bot = call.bot()?;
    bot.catch_up()?;
    let home: HomeAnswer = bot.fetch(Request::Home(HomeRequest::default()))?;
    Ok(json(200, &json!({ "groups": home.groups })).into())
}
