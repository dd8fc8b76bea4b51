//! THREAD with `followed`: the roots of the latest threads of a room that an account follows.
//!
//! No part of the state lists an account's threads. They are found in its inbox, and at the end of the room's history.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::history::{PAGE_BYTES, UNPACK_WORK};
use super::{Core, Handled, Incoming, LogEngine};
use crate::domain::Index;
use crate::protocol::Event;
use crate::protocol::content::HistoryPage;
use crate::protocol::stamped_chat::as_shown;
use crate::server::chat_state::store::Read;
use crate::server::chat_state::{Overview, ReplicatedStorage};
use crate::server::replicated_log::commands::must_have_account;
use crate::server::replicated_log::notices::{places_of, send_messages};

/// The most threads of an answer. Each may be in a block of its own.
const THREADS_MAX: usize = 20;
/// How many blocks at the end of the history are searched.
const BLOCKS: usize = 4;

/// The sender of `request` is in its room. Like INBOX, this waits for no read index.
pub(super) fn request(engine: &mut LogEngine, core: &mut Core, request: Incoming) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    must_have_account(&engine.storage, request)?;
    let after = engine.readable_after(core, session, &msg.room_id);
    let sent = roots(&engine.storage, user, &msg.room_id, after).and_then(|page| {
        let shown = places_of(&page.messages);
        let answer = request.answer(core, Event::Thread(page)).in_room(&msg.room_id);
        Ok((shown.len(), send_messages(engine, core, request, answer, &shown)?))
    });
    let (count, bytes) = sent.map_err(|_| engine.blocks.wait(request))?;
    core.charge(conn, BLOCKS as u64 * UNPACK_WORK, step);
    core.charge_told(conn, 2 * count, step);
    core.charge_bytes(conn, bytes, step);
    Ok(())
}

/// The roots after the index `after`, that of the latest reply first.
fn roots(storage: &ReplicatedStorage, user: &str, room: &str, after: Index) -> Read<HistoryPage> {
    let choice = |root| storage.marks.choice_of_thread(user, root);
    let told = Overview(storage).inbox_rows(user).filter(|(item, _)| item.room_id == room);
    let mut found: Vec<_> = told.filter_map(|(item, _)| Some((item.index, item.thread?))).collect();
    storage.messages.visit_end(room, BLOCKS, |row, details| {
        let root = details.thread.unwrap_or(row.seq);
        let is_in_thread = details.thread.is_some() || !details.replies.is_empty();
        let is_own = || is_in_thread && row.without_text().is_some_and(|it| it.sender_id == user);
        if choice(root).unwrap_or_else(is_own) {
            found.push((row.seq, root));
        }
    })?;
    found.retain(|(_, root)| *root > after && choice(*root) != Some(false));
    found.sort_by_key(|(seq, _)| Reverse(*seq));
    let (mut page, mut bytes, mut seen) = (HistoryPage::default(), 0, BTreeSet::new());
    let roots = found.into_iter().map(|(_, root)| root);
    for root in roots.filter(|root| seen.insert(*root)).take(THREADS_MAX) {
        if bytes >= PAGE_BYTES {
            break;
        }
        if let Some(said) = storage.messages.message(room, root)?
            && said.is_chat()
        {
            bytes += said.content.text().len();
            page.messages.push(as_shown(&said));
        }
    }
    Ok(page)
}
