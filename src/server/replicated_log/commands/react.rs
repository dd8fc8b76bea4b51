//! REACT: a user adds an emoji to a message, or takes it back. Members are told as of an [edit](super::edit).

use super::{Core, Handled, LogEngine};
use crate::domain::emoji::{UNKNOWN, as_reaction};
use crate::protocol::content::React;
use crate::protocol::{Cause, Refusal};
use crate::server::chat_state::store::MessageStore;
use crate::server::core::Incoming;

/// The entry has the emoji itself: the table of another version may differ. A name without a picture counts where the message has it already.
pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    react: React,
) -> Handled {
    let unknown = || Refusal::invalid(UNKNOWN).because(Cause::UnknownEmoji);
    let mut emoji = as_reaction(react.emoji.trim()).ok_or_else(unknown)?;
    if emoji.starts_with(':') && engine.storage.files.emoji_named(emoji.trim_matches(':')).is_none()
    {
        engine.must_be_in(core, request)?;
        let details = engine.storage.messages.details(&request.msg.room_id, react.index);
        let given = details.map_err(|_| engine.blocks.wait(request))?.reactions;
        if given.iter().all(|reaction| reaction.emoji != emoji) {
            emoji = named_by_slack(&emoji).ok_or_else(unknown)?.into();
        }
    }
    engine.change_message(core, request, react.index, &React { emoji, ..react })
}

/// The emoji for a `:name:` that the page also takes, such as `:thinking_face:`.
fn named_by_slack(name: &str) -> Option<&'static str> {
    crate::gateway::slack_text::emoji(name.trim_matches(':'))
}
