//! `pins.add`, `pins.remove` and `pins.list`.

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use crate::protocol::Request;
use crate::protocol::content::home::Pin;
use crate::protocol::content::{HistoryPage, InboxRequest};

pub(super) fn set(method: &mut Method, remove: bool) -> Outcome<Value> {
    method.bot.catch_up()?;
    let (room, index) = method.item()?;
    if method.read(&room, index)?.1.pinned != remove {
        let word = if remove { "no_pin" } else { "already_pinned" };
        return Err(Failure::new(word, "nothing has changed"));
    }
    method.bot.ask(Request::Pin(Pin { index, remove }).in_room(room))?;
    Ok(json!({}))
}

/// The chat records neither who has pinned a message, nor when.
pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    method.bot.catch_up()?;
    let room = method.room("channel")?;
    method.bot.outline(&room)?;
    let (mut items, mut asked) =
        (Vec::new(), InboxRequest { before: None, ..InboxRequest::default() });
    loop {
        let request = Request::Marked(asked).in_room(&room);
        let page: HistoryPage = method.bot.fetch(request)?;
        for msg in &page.messages {
            let details = method.details_of(msg);
            let mut message = method.ids.message(msg, &details);
            message["permalink"] = method.ids.permalink(msg).into();
            let channel = method.ids.channel(&room);
            items.push(
                json!({ "type": "message", "channel": channel, "created": 0, "message": message }),
            );
        }
        asked.before = page.next;
        if page.next.is_none() {
            return Ok(json!({ "items": items }));
        }
    }
}
