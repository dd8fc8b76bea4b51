//! `pins.add`, `pins.remove` and `pins.list`.

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use crate::domain::content::home::Pin;
use crate::domain::content::{HistoryPage, InboxRequest};
use crate::domain::{Kind, Message};
use crate::gateway::api::bot::content_of;

pub(super) fn set(method: &mut Method, remove: bool) -> Outcome<Value> {
    method.bot.catch_up()?;
    let (room, index) = method.item()?;
    if method.read(&room, index)?.1.pinned != remove {
        let word = if remove { "no_pin" } else { "already_pinned" };
        return Err(Failure::new(word, "nothing has changed"));
    }
    method
        .bot
        .ask(Message::of(Kind::Pin, "").in_room(room).with_content(&Pin { index, remove }))?;
    Ok(json!({}))
}

/// The chat records neither who has pinned a message, nor when.
pub(super) fn list(method: &mut Method) -> Outcome<Value> {
    method.bot.catch_up()?;
    let room = method.room("channel")?;
    method.bot.outline(&room)?;
    let (mut items, mut asked) = (Vec::new(), InboxRequest { before: None });
    loop {
        let request = Message::of(Kind::Marked, "").in_room(&room).with_content(&asked);
        let page: HistoryPage = content_of(&method.bot.ask(request)?)?;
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
