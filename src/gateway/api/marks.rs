//! Pins, saved messages, and the status of the token's account.

use super::call::{Call, number_of};
use super::messages::{Change, draft_of};
use super::{Answer, ApiError, json};
use crate::protocol::Request;
use crate::protocol::content::home::{CardChange, Mark, Marking, Pin};
use crate::protocol::content::{HistoryPage, InboxRequest};

/// The pins of `room`, or without one the saved messages.
pub(super) fn list(call: &mut Call, room: Option<&str>) -> Result<Answer, ApiError> {
    let asked = InboxRequest { before: call.number("before")?, ..InboxRequest::default() };
    let mut bot = call.bot()?;
    let room = room.map(|room| bot.place(room)).transpose()?.unwrap_or_default();
    bot.catch_up()?;
    let page: HistoryPage = bot.fetch(Request::Marked(asked).in_room(room))?;
    Ok(json(200, &bot.list(&page.messages, page.next)).into())
}

/// Sets or removes `what` of a message: `pin` or `saved`.
pub(super) fn set(call: &mut Call, room: &str, id: &str, what: &str) -> Result<Answer, ApiError> {
    let (change, remove) = (Change::of(call)?, call.head.method == "DELETE");
    let (mut bot, index) = (call.bot()?, number_of("id", id)?);
    let request = match what {
        "pin" => Request::Pin(Pin { index, remove }),
        _ => Request::Mark(Mark { mark: Marking::Saved, index, remove }),
    };
    let request = request.in_room(bot.place(room)?);
    change.make(&mut bot, request, "")
}

pub(super) fn status(call: &mut Call) -> Result<Answer, ApiError> {
    let change = Change::of(call)?;
    let (mut bot, text) = if call.head.method == "DELETE" {
        (call.bot()?, String::new())
    } else {
        draft_of(call, &["text"]).map(|(bot, draft)| (bot, draft.text))?
    };
    let card = CardChange { status: Some(text.clone()), ..CardChange::default() };
    change.make(&mut bot, Request::Profile(card.into()), &text)
}
