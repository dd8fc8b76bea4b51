//! EDIT: the sender of a message replaces its text. Whether it is the sender is decided when the entry is applied.

use std::borrow::Cow;

use serde::Serialize;

use super::{Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN};
use crate::domain::content::controls::Revision;
use crate::domain::content::poll::Poll;
use crate::domain::refusal_text::text;
use crate::domain::request_checks::{check_id, invalid, parse};
use crate::domain::{ChatText, Index, Message};
use crate::server::chat_state::Change;
use crate::server::chat_state::messages::revisions::target_of;
use crate::server::core::Request;
use crate::server::core::limits::REWRITE_WORK;
use crate::server::replicated_log::services::link_previews;

pub(super) const HANDLER: Handler = Handler { request, append, tell, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let mut edit: Revision = parse(request.msg)?;
    if edit.text.trim().is_empty() {
        return Err(invalid(request.msg, "the text is empty; DELETE removes a message")
            .saying(text!("the text is empty"))
            .into());
    }
    if let Some(panel) = &edit.panel {
        panel.check().map_err(|reason| invalid(request.msg, &reason))?;
    }
    if let Some(preview) = edit.link_preview.take() {
        preview.check().map_err(|reason| invalid(request.msg, &reason))?;
        let usable = link_previews::usable_card(engine, (request.session, request.user), &preview);
        edit.link_preview =
            Some(usable.ok_or_else(|| link_previews::TURNED_OFF.of(request.msg))?.into());
    }
    if !edit.remove_preview
        && edit.link_preview.is_none()
        && is_own_poll(engine, request, edit.index)
    {
        let text = text!("a poll cannot be edited; delete it, and start another one");
        return Err(text.invalid(&request.msg.message_id).into());
    }
    engine.change_message(core, request, edit.index, &edit)
}

/// An edit would change the meaning of the votes. If the message is not in memory, the request waits for it later, and comes here again.
fn is_own_poll(engine: &LogEngine, request: Request, index: Index) -> bool {
    let said = engine.storage.messages.message(&request.msg.room_id, index).ok().flatten();
    said.is_some_and(|said| {
        said.sender_id == request.user && Poll::of(&ChatText::parse(said.content.text())).is_some()
    })
}

fn append(engine: &LogEngine, entry: &mut Cow<Message>, change: &mut Change) -> bool {
    if let Change::Edit(edit) = change
        && let Some(text) = super::chat::without_needless_marks(engine, &edit.text)
    {
        edit.text = text;
        *entry = Cow::Owned(Message::clone(entry).with_content(edit));
    }
    true
}

impl LogEngine {
    /// Submits `change` of the message at `index` in the request's room.
    pub(super) fn change_message(
        &mut self,
        core: &mut Core,
        request: Request,
        index: Index,
        change: &impl Serialize,
    ) -> Handled {
        check_id(request.msg)?;
        self.must_be_in(core, request)?;
        self.storage
            .messages
            .must_have_target(&request.msg.room_id, index)
            .map_err(|_| self.blocks.wait(request))?;
        self.change_room(core, request, change)?;
        core.charge(request.conn, REWRITE_WORK, request.step);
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
