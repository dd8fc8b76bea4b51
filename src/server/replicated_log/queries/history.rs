//! HISTORY: a page of a room's messages, since a time or between two indexes. A request for one message needs no JOIN_ROOM.

use super::{Core, Handled, Incoming, LogEngine};
use crate::domain::Index;
use crate::domain::ids::Name;
use crate::protocol::content::{HistoryPage, HistoryRequest};
use crate::protocol::stamped_chat::as_shown;
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::store::MessageStore;
use crate::server::planted::ChatFault;
use crate::server::replicated_log::notices::send_messages;

/// Maximum bytes of messages in one page of history, because others wait while it is made.
pub(super) const PAGE_BYTES: usize = 32 * 1024;
/// A page that leaves replies out ends when it has read this many bytes of text.
const SKIPPED_BYTES_MAX: usize = 8 * PAGE_BYTES;
/// Maximum entries read for one page. Deleted messages count, too.
const PAGE_PLACES: usize = 1000;
/// The work of decompressing a block of old messages, in microseconds.
pub(crate) const UNPACK_WORK: u64 = 100;
/// The approximate size of a message in a page without its text, in bytes.
const PAGE_ENTRY_BYTES: usize = 200;

/// Waits like JOIN_ROOM, for the same reason.
pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: HistoryRequest,
) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;

    // The page draws a link to a message with the right that a search needs. An admin must join the private room of others first, so
    // that a link alone causes no audited visit.
    let may_quote = |index| {
        index > engine.readable_after(core, session, &msg.room_id)
            && !engine.storage.rights().reads_as_admin(user, &msg.room_id)
            || ChatFault::OpenQuotation.is_planted()
    };
    // A member that is still sent the room's history is not in the list yet. This says nothing about conversations.
    let is_known = || {
        engine.feeds.is_replaying(session, &msg.room_id)
            || single_index(&asked).is_some_and(may_quote)
            || ChatFault::OpenHistory.is_planted()
    };
    if !(Name::is_valid(&msg.room_id) && is_known()) {
        engine.must_be_in(core, request)?;
    }

    engine.must_be_current(session, msg)?;
    let (mut page, mut bytes, mut indexes) = (HistoryPage::default(), 0, Vec::new());
    let (before, mut read, mut places, mut last) = (asked.before.unwrap_or(Index::MAX), 0, 0, 0);
    // Not what an earlier owner of the name has said.
    let since = match msg.room_id.partners() {
        Some(_) => engine.storage.reads_since(session).unwrap_or(Index::MAX),
        None => 0,
    };
    let paged = engine.storage.messages.history_page(&msg.room_id, &asked, since, |seq, said| {
        read += said.as_ref().map_or(0, |said| said.content.text().len());
        if seq >= before {
            return false;
        }
        if bytes >= PAGE_BYTES
            || places >= PAGE_PLACES
            || read >= SKIPPED_BYTES_MAX && places > indexes.len()
        {
            // There is at least one more.
            page.next = Some(last);
            return false;
        }
        (places, last) = (places + 1, seq);
        // The block of this row is being read, so it is in memory.
        let details = || engine.storage.messages.details(&msg.room_id, seq);
        if asked.without_replies
            && details().is_ok_and(|details| details.only_in_thread().is_some())
        {
            return true;
        }
        indexes.push(seq);
        let Some(said) = said else { return true };
        bytes += said.content.text().len() + PAGE_ENTRY_BYTES;
        page.messages.push(as_shown(&said));
        true
    });
    page.earlier = paged.map_err(|_| engine.wait_as_current(request))?;
    let start = engine.storage.messages.history_start([&msg.room_id], since);
    page.starts = start.filter(|start| asked.after.is_none() && start.until >= asked.since);
    let answer = request.answer(core, Event::History(page)).in_room(&msg.room_id);
    let all: Vec<_> = indexes.iter().map(|seq| (msg.room_id.clone(), *seq)).collect();
    send_messages(engine, core, request, answer, &all)
        .map_err(|_| engine.wait_as_current(request))?;
    core.charge_bytes(conn, bytes.max(read).saturating_sub(PAGE_BYTES), step);
    // Reading deleted messages costs work as well.
    core.charge_told(conn, places, step);
    Ok(())
}

impl LogEngine {
    /// Makes `request` wait for a block. It needs no second read index then.
    pub(crate) fn wait_as_current(&mut self, request: Incoming) -> Refusal {
        self.reads
            .waiting
            .insert((request.session.into(), request.msg.room_id.clone()), (0, Some(0)));
        self.blocks.wait(request)
    }
}

/// The index that a request asks for, if it asks for only one.
fn single_index(&HistoryRequest { after, before, .. }: &HistoryRequest) -> Option<Index> {
    after?.checked_add(1).filter(|index| before.is_some_and(|end| end.saturating_sub(*index) == 1))
}

/// Whether the client of `session` could join the room without a key.
pub(crate) fn could_join(
    storage: &ReplicatedStorage,
    core: &Core,
    session: &str,
    room_id: &str,
) -> bool {
    core.clients.get(session).is_some_and(|client| {
        let members = core.presence.count_in(room_id);
        storage.rights().denial_of_join((session, &client.user), room_id, None, members).is_none()
            && storage.may_read(session, room_id)
    })
}
