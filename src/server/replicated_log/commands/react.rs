//! REACT: a user adds an emoji to a message, or takes it back. Members are told as of an [edit].

use super::{Core, Handled, Handler, LogEngine, edit};
use crate::domain::content::{React, emoji_of};
use crate::domain::request_checks::{invalid, parse};
use crate::server::core::Request;

pub(super) const HANDLER: Handler = Handler { request, ..edit::HANDLER };

/// The entry has the emoji itself: the table of another version may differ.
fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let react: React = parse(request.msg)?;
    let unknown =
        || invalid(request.msg, "content.emoji is not one emoji, or a name such as :tada:");
    let emoji = emoji_of(react.emoji.trim()).ok_or_else(unknown)?.into();
    engine.change_message(core, request, react.index, &React { emoji, ..react })
}
