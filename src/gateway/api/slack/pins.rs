//! `pins.add` and `pins.remove`.

use serde_json::{Value, json};

use super::Method;
use super::failure::{Failure, Outcome};
use crate::domain::content::home::Pin;
use crate::domain::{Kind, Message};

pub(super) fn set(method: &mut Method, remove: bool) -> Outcome<Value> {
    method.bot.catch_up()?;
    let (room, index) = method.target("timestamp")?;
    if method.read(&room, index)?.1.pinned != remove {
        let word = if remove { "no_pin" } else { "already_pinned" };
        return Err(Failure::new(word, "nothing has changed"));
    }
    method
        .bot
        .ask(Message::of(Kind::Pin, "").in_room(room).with_content(&Pin { index, remove }))?;
    Ok(json!({}))
}
