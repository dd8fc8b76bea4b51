//! EDIT: the sender of a message replaces its text. Whether it is the sender is decided when the entry is applied.

use super::mentions::{as_meant, with_fixed_mentions};
use super::{Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN, must_have_rules};
use crate::domain::Index;
use crate::domain::sentence::text;
use crate::protocol::checks::check_id;
use crate::protocol::content::controls::Revision;
use crate::protocol::{Change, Message, Recorded, Refusal};
use crate::server::chat_state::messages::revisions::target_of;
use crate::server::chat_state::upgrade::RulesVersion::V0_10;
use crate::server::core::Incoming;
use crate::server::replicated_log::services::link_previews;

pub(super) const HANDLER: Handler = Handler { append, tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    mut edit: Revision,
) -> Handled {
    if edit.text.trim().is_empty() {
        return Err(Refusal::invalid("the text is empty; DELETE removes a message")
            .saying(text!("the text is empty")));
    }
    if let Some(panel) = &edit.panel {
        panel.check().map_err(Refusal::invalid)?;
    }
    if let Some(preview) = edit.link_preview.take() {
        preview.check().map_err(Refusal::invalid)?;
        let usable = link_previews::usable_card(engine, (request.session, request.user), &preview);
        edit.link_preview =
            Some(usable.ok_or_else(|| link_previews::TURNED_OFF.of(request.msg))?.into());
    }
    if edit.close_poll {
        must_have_rules(V0_10, "closing a poll", &engine.storage)?;
    }
    if !edit.remove_preview
        && !edit.close_poll
        && edit.link_preview.is_none()
        && is_own_poll(engine, request, edit.index)
    {
        let text = text!("a poll cannot be edited; delete it, and start another one");
        return Err(Refusal::invalid(text));
    }
    edit.text =
        as_meant(engine, core, (request.conn, request.user), edit.text.into()).source().into();
    engine.change_message(core, request, edit.index, &edit)
}

/// An edit would change the meaning of the votes. If the message is not in memory, the request waits for it later, and comes here again.
fn is_own_poll(engine: &LogEngine, request: Incoming, index: Index) -> bool {
    let said = engine.storage.messages.message(&request.msg.room_id, index).ok().flatten();
    said.is_some_and(|said| said.sender_id == request.user && said.post().poll().is_some())
}

fn append(engine: &LogEngine, entry: &mut Message, change: &mut Change) -> bool {
    if let Change::Edit(edit) = change
        && let Some(fixed) =
            with_fixed_mentions(engine, &entry.sender_id, &edit.text.as_str().into())
    {
        edit.text = fixed.source().into();
        *entry = Message::clone(entry).with_content(edit);
    }
    true
}

impl LogEngine {
    /// Submits `change` of the message at `index` in the request's room.
    pub(super) fn change_message(
        &mut self,
        core: &mut Core,
        request: Incoming,
        index: Index,
        change: &impl Recorded,
    ) -> Handled {
        check_id(request.msg)?;
        self.must_be_in(core, request)?;
        self.storage
            .messages
            .must_have_target(&request.msg.room_id, index)
            .map_err(|_| self.blocks.wait(request))?;
        self.change_room(core, request, change)?;
        core.charge_rewrite(request.conn, request.step);
        Ok(())
    }
}

/// Tells the room the details of the message that an EDIT or a REACT has changed.
pub(super) fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let entry = done.entry;
    if done.applied == Effect::Noted
        && let Some((of, seq)) = target_of(entry, entry.change()).zip(entry.seq)
        // Its block was just made, and is in memory.
        && let Ok(update) = engine.storage.messages.update_by(&entry.room_id, of, seq)
    {
        done.send_updates(engine, core, update);
    }
}
