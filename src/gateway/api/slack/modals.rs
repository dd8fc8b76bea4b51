//! `views.open` and `dialog.open`. The chat has no modals, so the person who waits for one gets a private reply that says so.

use serde_json::Value;

use super::Method;
use super::failure::{Failure, Outcome};
use crate::gateway::api::commands::Reply;

const NO_MODALS: &str =
    "This bot tried to open a form, but this chat cannot show the forms of bots.";

/// The `trigger_id` is the id of the command or the click. The server checks that the bot may reply to it.
pub(super) fn refuse(method: &mut Method) -> Outcome<Value> {
    let reply = Reply { text: NO_MODALS.into(), ..Reply::default() };
    let trigger = method.args.text("trigger_id");
    let is_told = trigger.is_some_and(|id| reply.send(&mut method.bot, &id).is_ok());
    let reason = if is_told {
        "Roundtable has no modals, and has told the person so"
    } else {
        "Roundtable has no modals"
    };
    Err(Failure::new("unknown_method", reason))
}
