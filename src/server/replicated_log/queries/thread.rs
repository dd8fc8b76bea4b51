//! THREAD: a page of a message and its replies.

use std::iter;

use super::history::PAGE_BYTES;
use super::{Core, Handled, Incoming, LogEngine, followed_threads};
use crate::domain::Index;
use crate::protocol::content::{HistoryPage, ThreadRequest};
use crate::protocol::stamped_chat::as_shown;
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::store::{MessageStore, Read};
use crate::server::replicated_log::notices::send_messages;

/// The most messages of a page. Each may be in a block of its own.
const PAGE_MESSAGES: usize = 50;

/// Waits like HISTORY.
pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: ThreadRequest,
) -> Handled {
    let Incoming { conn, session, msg, step, .. } = request;
    let room_id = &msg.room_id;
    must_be_reader(engine, core, request)?;
    engine.must_be_current(session, msg)?;
    let found = read_thread(&engine.storage, room_id, asked)
        .map_err(|_| engine.wait_as_current(request))?;
    let is_readable =
        |(root, _): &(Index, _)| *root > engine.readable_after(core, session, room_id);
    let Some((root, page)) = found.filter(is_readable) else {
        return Err(Refusal::not_found(asked.index));
    };
    let replies = page.messages.iter().filter_map(|it| it.seq).filter(|seq| *seq != root);
    let all: Vec<_> = iter::once(root).chain(replies).map(|seq| (room_id.clone(), seq)).collect();
    let count = page.messages.len();
    let answer = request.answer(core, Event::Thread(page)).in_room(room_id);
    let bytes = send_messages(engine, core, request, answer, &all)
        .map_err(|_| engine.wait_as_current(request))?;
    core.charge_told(conn, 2 * count, step);
    core.charge_bytes(conn, bytes, step);
    Ok(())
}

/// The root of the thread that is `asked` for, and the page. `None` if the room has no such message.
fn read_thread(
    storage: &ReplicatedStorage,
    room_id: &str,
    asked: ThreadRequest,
) -> Read<Option<(Index, HistoryPage)>> {
    let history = storage.messages.history();
    let root = history.details(room_id, asked.index)?.thread.unwrap_or(asked.index);
    let all: Vec<Index> = iter::once(root).chain(history.details(room_id, root)?.replies).collect();
    let after = asked.after.unwrap_or(asked.lead.map_or(0, |_| Index::MAX));
    let start =
        all.partition_point(|seq| *seq <= after).saturating_sub(asked.lead.unwrap_or(0) as usize);
    let rest = &all[start..];
    let earlier = rest.first().copied().filter(|_| start > 0 && asked.lead.is_some());
    let (mut page, mut bytes) = (HistoryPage { earlier, ..HistoryPage::default() }, 0);
    // One block after the other, because the cache cannot hold many long messages.
    for seq in rest.iter().take(PAGE_MESSAGES) {
        let found = storage.messages.message(room_id, *seq)?;
        if let Some(said) = found.filter(crate::protocol::Message::is_chat) {
            bytes += said.content.text().len();
            page.messages.push(as_shown(&said));
        }
        page.next = Some(*seq).filter(|_| rest.last() != Some(seq));
        if bytes >= PAGE_BYTES {
            break;
        }
    }
    Ok(storage.messages.message(room_id, root)?.map(|_| (root, page)))
}

/// THREAD with `followed`.
pub(crate) fn followed(engine: &mut LogEngine, core: &mut Core, request: Incoming) -> Handled {
    must_be_reader(engine, core, request)?;
    followed_threads::request(engine, core, request)
}

fn must_be_reader(engine: &LogEngine, core: &Core, request: Incoming) -> Handled {
    let (session, room_id) = (request.session, &request.msg.room_id);
    if !engine.feeds.is_replaying(session, room_id) || room_id.contains('+') {
        engine.must_be_in(core, request)?;
    }
    Ok(())
}
