//! DELETE: a user deletes a message. Whether the user may is decided when the entry is applied.

use std::collections::BTreeMap;

use super::{Committed, Core, Handled, Handler, LogEngine, PLAIN};
use crate::domain::checked::message_id_fault;
use crate::domain::{Index, RoomId};
use crate::network::ConnId;
use crate::protocol::Refusal;
use crate::protocol::checks::{check_id, check_name};
use crate::protocol::content::Deletion;
use crate::protocol::stamped_chat::deleted;
use crate::server::chat_state::Effect;
use crate::server::core::{Incoming, not_ready};

pub(super) const HANDLER: Handler = Handler { tell, ..PLAIN };

/// The searches for a message without an index that wait for a block: the room, the request, and the index that is reached.
pub(crate) type Lookups = BTreeMap<ConnId, (RoomId, Deletion, Index)>;

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    mut deletion: Deletion,
) -> Handled {
    let msg = request.msg;
    check_id(msg)?;
    if msg.room_id.partners().is_none() {
        check_name("room name", &msg.room_id)?;
    }
    engine.must_be_in(core, request)?;

    // Every server stores both ids, even if there is no such message.
    let ids = || std::iter::once(&deletion.target).chain(&deletion.session);
    if let Some(fault) = ids().find_map(|id| message_id_fault(id)) {
        return Err(Refusal::invalid(format!("an id in content {fault}")));
    }
    let bytes = ids().map(String::len).sum();
    // A session that has used the id means its own message, whatever other sessions of its account have sent under it.
    let (session, target) = (request.session, &deletion.target);
    if deletion.index.is_none()
        && (engine.storage.contains(session, target)
            || engine.forwards.since(session, target).is_some())
    {
        deletion.session.get_or_insert_with(|| session.into());
    }
    let deletion = Deletion { index: engine.index_of(core, request, &deletion)?, ..deletion };
    let entry = request.entry(&deletion).in_room(&msg.room_id);
    engine.submit(core, request, entry, bytes)?;
    core.charge_rewrite(request.conn, request.step);
    Ok(())
}

impl LogEngine {
    /// The index of the message that `deletion` means, if there is one. Waits until this server has read its block, because an entry that
    /// needs a lost block would stop all later ones.
    fn index_of(
        &mut self,
        core: &mut Core,
        request: Incoming,
        deletion: &Deletion,
    ) -> Handled<Option<Index>> {
        let Incoming { conn, session, user, msg, step } = request;
        if let Some(index) = deletion.index {
            let found = self.storage.messages.must_have_target(&msg.room_id, index);
            return found.map(|()| deletion.index).map_err(|_| self.blocks.wait(request));
        }
        let is_same =
            |known: &(RoomId, Deletion, Index)| known.0 == msg.room_id && known.1 == *deletion;
        let mut before =
            self.lookups.remove(&conn).filter(is_same).map_or(Index::MAX, |known| known.2);
        match self.storage.messages.find_target(
            &self.storage.people,
            &msg.room_id,
            deletion,
            (session, user),
            &mut before,
        ) {
            Err(_) => {
                self.lookups.insert(conn, (msg.room_id.clone(), deletion.clone(), before));
                core.charge_rewrite(conn, step);
                Err(self.blocks.wait(request))
            }
            // Its message may be in a block when this entry is applied.
            Ok(None) if self.forwards.since(session, &deletion.target).is_some() => {
                Err(not_ready("the message is not committed yet"))
            }
            Ok(index) => Ok(index),
        }
    }
}

/// Tells the room which message is gone.
fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let (Effect::Deleted(index), entry) = (done.applied, done.entry) else { return };
    done.send_updates(
        engine,
        core,
        engine.storage.messages.updates_before(&entry.room_id, index).unwrap_or_default(),
    );
    if let Some(frames) = done.frames_for_room(engine, core)
        // Its block was just made, and is in memory.
        && let Ok(Some(gone)) = engine.storage.messages.message(&entry.room_id, index)
    {
        frames.push(|out| deleted(&gone, entry.seq).serialize_to(out));
    }
}

/// Tells the room what an ERASE has removed: a message, or reactions to one.
pub(super) fn tell_erased(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    tell(engine, core, done);
    super::edit::tell(engine, core, done);
}
