//! The `response_url` of a slash command or a click.

use serde_json::{Value, json};

use super::arguments::{Arguments, object};
use super::failure::{Failure, Outcome};
use super::socket::redeem;
use super::{Method, base_of, chat};
use crate::gateway::api::call::Call;
use crate::gateway::api::commands::Reply;
use crate::gateway::api::{Answer, json};
use crate::protocol::content::bots::{Invocation, Trigger};

/// Whether a reply is for the whole room.
pub(super) fn is_public(args: &Arguments) -> bool {
    args.text("response_type").as_deref() == Some("in_channel")
}

pub(super) fn respond(call: &mut Call, ticket: &str) -> Outcome<Answer> {
    let ((token, id), base) = (redeem(call, ticket)?, base_of(call));
    let (bot, body) = call.bot_and_body(token)?;
    let args = bot.client.seats.parse(&body, object)?.into();
    let answer = Method::new(bot, args, base).run(|method| reply(method, id))?;
    Ok(json(200, &answer).into())
}

fn reply(method: &mut Method, id: &str) -> Outcome<Value> {
    let unknown = || Failure::new("channel_not_found", "no command has this id");
    let Invocation { trigger, room_id, .. } = Invocation::parse(id).ok_or_else(unknown)?;
    let (public, deletes) =
        (is_public(&method.args), method.args.flag("delete_original") == Some(true));
    let clicked = if let Trigger::Click(index) = trigger { Some(index) } else { None };
    // The response to a click replaces the message by default, but never with words that are meant for one person.
    let by_default = clicked.is_some() && (public || method.args.text("response_type").is_none());
    let replaces = !deletes && method.args.flag("replace_original").unwrap_or(by_default);
    if let Some(index) = clicked.filter(|_| replaces) {
        Reply::default().send(&mut method.bot, id)?;
        let message = method.text(true)?;
        return chat::replace(method, room_id, index, message).map(|()| json!({}));
    }
    let message = method.message("text", public)?;
    if let Some(index) = clicked.filter(|_| deletes) {
        chat::remove(method, room_id, index)?;
    }
    // The original of a command is its private reply.
    let replaces = clicked.is_none() && (replaces || deletes);
    let is_posted = public && clicked.is_some();
    let text = if is_posted { String::new() } else { message.text.clone() };
    Reply { text, public, replaces, panel: message.panel.clone() }.send(&mut method.bot, id)?;
    if is_posted && !message.text.trim().is_empty() {
        let pictures = method.copy_pictures(&message);
        method.say(room_id, &message, &pictures)?;
    } else {
        method.ignore_thread();
    }
    Ok(json!({}))
}
