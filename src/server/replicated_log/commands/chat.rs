//! CHAT: a message to a room, or a private message. The core has checked it already.

use super::mentions::{as_meant, with_fixed_mentions};
use super::{Committed, Core, Handled, Handler, LogEngine, PLAIN, Step, Urgency};
use crate::domain::ids::{partner, partners};
use crate::domain::keyed_id::KeyedId;
use crate::domain::sentence::text;
use crate::protocol::stamped_chat::push_entry;
use crate::protocol::{Cause, Change, Chat, Message, Post, RecordType, Refusal, TextKind};
use crate::server::chat_state::messages::revisions::REPLIES_MAX;
use crate::server::chat_state::{Denial, Effect, ReplicatedStorage};
use crate::server::core::limits::REQUEST_WORK;
use crate::server::planted;
use crate::server::replicated_log::notices::is_visitor;
use crate::server::replicated_log::services::{files, link_previews};

pub(super) const HANDLER: Handler =
    Handler { urgency: Urgency::Grouped, append, is_certain: true, tell, ..PLAIN };

fn append(engine: &LogEngine, entry: &mut Message, _: &mut Change) -> bool {
    if let Some(fixed) = with_fixed_mentions(engine, &entry.sender_id, entry.post()) {
        entry.content = fixed.into();
    }
    !engine.storage.people.has_stored(entry)
}

impl LogEngine {
    /// Submits a client's CHAT. A message that was committed before is acknowledged at once.
    pub(crate) fn submit_chat(
        &mut self,
        core: &mut Core,
        session: &str,
        chat: &Chat,
        step: &Step,
    ) -> Handled {
        let Chat { message_id, room_id, .. } = *chat;
        let Some(client) = core.clients.get(session) else { return Ok(()) };
        let conn = client.conn;
        let mut entry =
            Message::of(RecordType::Chat, &*client.user).with_id(message_id).in_room(room_id);
        entry.session = Some(session.into());
        if self.storage.people.has_stored(&entry) || has_stored_key(&self.storage, &entry, step)? {
            self.send_ack(core, conn, &entry, step);
            core.charge(conn, REQUEST_WORK, step);
            return Ok(());
        }
        if let Err(denial) = self.storage.rights().check_writing(session, &entry.sender_id, room_id)
            && !self.storage.sites.is_waiting((session, message_id))
        {
            return Err(denial.of(&entry));
        }
        if partners(room_id).is_some() {
            self.check_private(core, session, &entry)?;
        }
        self.may_forward(session)?;
        let post = as_meant(self, core, (conn, &entry.sender_id), Post::from(chat.text));
        files::must_have_files(self, &entry, &post)?;
        post.quote().transpose().map_err(Refusal::invalid)?;
        post.panel().transpose().map_err(Refusal::invalid)?;
        let post = link_previews::with_usable_card(self, (session, &entry.sender_id), post)?;
        if let Some(index) = post.reply_to() {
            let is_full = self.storage.messages.has_full_thread(room_id, index);
            if is_full.map_err(|_| self.blocks.wait_on(conn))? {
                let text = text!(
                    "a thread has at most {limit} replies; start a new one",
                    limit = REPLIES_MAX
                );
                return Err(Refusal::limit(text).because(Cause::FixedLimit));
            }
            // IRC clients put any id into this tag, so only the reply of an API is refused.
            if is_visitor(core, conn) && self.storage.messages.message(room_id, index) == Ok(None) {
                return Err(Denial::NoMessage(index).of(&entry));
            }
            core.charge_rewrite(conn, step);
        }
        if planted::ack_before_commit() {
            self.send_ack(core, conn, &entry, step);
        }
        entry.content = post.without_notice().into();
        self.forward_request(core, conn, session, entry, step);
        Ok(())
    }

    /// Refuses the private message `msg` unless its sender is one of the two users, and the other one exists.
    fn check_private(&mut self, core: &mut Core, session: &str, msg: &Message) -> Handled {
        let room_id = &msg.room_id;
        let Some(other) = partner(room_id, &msg.sender_id) else {
            return Err(Refusal::not_a_member(room_id));
        };
        if self.storage.account(other).is_none() && !core.presence.is_online(other)
            || !self.storage.rights().may_know_user(&msg.sender_id, other)
        {
            // The account may be new.
            self.must_be_current(session, msg)?;
            let text = text!("there is no account and no connected user {name:?}", name = other);
            return Err(Refusal::unknown_user(text));
        }
        if !self.storage.messages.has_room(room_id) {
            core.may_make(session, room_id, usize::MAX)?;
        }
        Ok(())
    }
}

/// Whether the CHAT `msg` repeats one with the same [key](crate::domain::keyed_id).
fn has_stored_key(
    storage: &ReplicatedStorage,
    msg: &Message,
    step: &Step,
) -> Result<bool, Refusal> {
    if KeyedId::parse(&msg.message_id).is_none() {
        return Ok(false);
    }
    // In a quiet cluster the log time stands still.
    let found = storage.people.find_keyed(msg, storage.log_time_ms().max(step.wall_ms));
    Ok(found.transpose().map_err(|it| it.of(msg))?.is_some())
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let entry = done.entry;
    if done.applied != Effect::Stored {
        return;
    }
    // The servers' own messages are actions with details.
    if entry.post().has_tags()
        || entry.post().kind() == TextKind::Action
        || !engine.storage.sites.is_empty()
    {
        // The blocks of a reply and its root were just made, and are in memory.
        let updates =
            engine.storage.messages.updates_before(&entry.room_id, engine.storage.applied());
        done.send_updates(engine, core, updates.unwrap_or_default());
    }
    if let Some(frames) = done.frames_for_room(engine, core) {
        // No reader may get a reference.
        let shown = entry.post().for_readers(engine.storage.now.rules.since());
        frames.push(|out| push_entry(entry, &shown, Some(engine.storage.log_time_ms()), out));
    }
}
