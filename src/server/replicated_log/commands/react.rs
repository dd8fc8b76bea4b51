//! REACT: a user adds an emoji to a message, or takes it back. Members are told as of an [edit](super::edit).

use super::{Core, Handled, LogEngine};
use crate::domain::emoji::{UNKNOWN, as_reaction};
use crate::domain::sentence::text;
use crate::protocol::content::poll::{Poll, options_in};
use crate::protocol::content::{React, Reaction};
use crate::protocol::{Cause, Refusal};
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::upgrade::RulesVersion::V0_10;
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
    let react = React { emoji, ..react };
    if is_second_vote(engine, core, request, &react) {
        let text = text!("this poll allows one choice; take your earlier vote back first");
        return Err(Refusal::no_change(text).because(Cause::NeedsUpgrade));
    }
    engine.change_message(core, request, react.index, &react)
}

/// Whether `react` would void the sender's vote, because no vote replaces another one until the upgrade to 0.10 is finished.
/// If the poll is not in memory, the request waits for it later, and comes here again.
fn is_second_vote(engine: &LogEngine, core: &Core, request: Incoming, react: &React) -> bool {
    // A request that is under way may take the earlier vote back.
    if engine.storage.now.has_rules(V0_10)
        || react.remove
        || engine.forwards.waiting_of(request.session).0 > 0
        || engine.must_be_in(core, request).is_err()
    {
        return false;
    }
    let (messages, room_id) = (&engine.storage.messages, &request.msg.room_id);
    let said = messages.message(room_id, react.index).ok().flatten();
    let poll = said.filter(|said| said.post().poll() == Some(Poll::One));
    let options = poll.map_or(&[][..], |poll| options_in(poll.post().text()));
    let given = messages.details(room_id, react.index).unwrap_or_default().reactions;
    let own = Reaction::of_user(&given, &request.user.into());
    options.contains(&&*react.emoji)
        && own.iter().any(|vote| vote.emoji != react.emoji && options.contains(&&*vote.emoji))
}

/// The emoji for a `:name:` that the page also takes, such as `:thinking_face:`.
fn named_by_slack(name: &str) -> Option<&'static str> {
    crate::gateway::slack_text::emoji(name.trim_matches(':'))
}
