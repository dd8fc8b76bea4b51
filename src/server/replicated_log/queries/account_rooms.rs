//! ROOMS and INBOX: the rooms of an account with what is unread there, and what concerns it.
//!
//! Neither waits for a read index: a client asks after its login was applied here, and is told when to ask again.

use std::collections::BTreeSet;

use super::history::{PAGE_BYTES, UNPACK_WORK};
use super::{Core, Handled, Incoming, LogEngine};
use crate::domain::RoomId;
use crate::domain::ids::partner;
use crate::protocol::Event;
use crate::protocol::content::{
    InboxItem, InboxPage, InboxRequest, Reason, RoomList, StatusRequest,
};
use crate::protocol::stamped_chat::as_shown;
use crate::server::chat_state::Overview;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::rooms::members::Rank;
use crate::server::chat_state::store::Read;
use crate::server::core::status::first_page;
use crate::server::engine::{Engine, Reader};
use crate::server::planted::ChatFault;
use crate::server::replicated_log::commands::must_have_account;
use crate::server::replicated_log::notices::send_messages;

/// The most rooms of a page. Each may need a block of the history.
const PAGE_ROOMS: usize = 100;
/// The most items of a page.
const PAGE_ITEMS: usize = 20;
/// The work of counting what is unread in a room, in microseconds.
const COUNT_WORK: u64 = 30;

pub(crate) fn rooms(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: StatusRequest,
) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    must_have_account(&engine.storage, request)?;
    let (storage, after) = (&engine.storage, asked.after.unwrap_or_default());
    let mut unread = Overview(storage).unread_items(user, 0);
    unread.retain(|item| engine.may_see_item(core, request, item));
    let names: BTreeSet<&RoomId> = if msg.room_id.is_empty() {
        Overview(storage)
            .listed_rooms(session)
            .chain(unread.iter().map(|item| &item.room_id))
            .collect()
    } else if partner(&msg.room_id, user).is_some()
        || engine.may_know(core, Reader::Session(session), &msg.room_id)
    {
        [&msg.room_id].into()
    } else {
        return Err(storage.rooms.why_closed(&msg.room_id).of(msg));
    };
    let (names, has_more) =
        first_page(names.into_iter().filter(|it| it.as_str() > after.as_str()), PAGE_ROOMS);
    // A vector first, so that all missing blocks are read at once.
    let rooms: Vec<_> =
        names.iter().map(|it| Overview(storage).listed_room(session, it, &unread)).collect();
    let next = names.last().filter(|_| has_more).map(|name| (*name).clone());
    let Ok(mut rooms) = rooms.into_iter().collect::<Read<Vec<_>>>() else {
        return Err(engine.blocks.wait(request));
    };
    if let [room] = &mut rooms[..]
        && !msg.room_id.is_empty()
        && msg.room_id.partners().is_none()
    {
        room.invited = storage.rooms.with_rank(&msg.room_id, Rank::Invited);
        room.writing = storage.rooms.with_rank(&msg.room_id, Rank::Writer);
    }
    core.charge(conn, (1 + rooms.len() as u64) * COUNT_WORK, step);
    request.send(
        request
            .answer(core, Event::Rooms(RoomList { rooms, next: next.map(String::from) }))
            .in_room(&msg.room_id),
    );
    Ok(())
}

pub(crate) fn inbox(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: InboxRequest,
) -> Handled {
    must_have_account(&engine.storage, request)?;

    let rows = Overview(&engine.storage).inbox_rows(request.user);
    let items = rows.iter().filter(|item| {
        asked.before.is_none_or(|before| item.index < before)
            && (!asked.unread_mentions || !item.is_read && item.reason != Reason::Reply)
            && engine.may_see_item(core, request, item)
    });
    let (items, has_more) = first_page(items, PAGE_ITEMS);
    let sent = fill(&engine.storage, &items, has_more).and_then(|page| {
        let all: Vec<_> =
            page.items.iter().map(|item| (item.room_id.clone(), item.index)).collect();
        Ok((
            all.len(),
            send_messages(engine, core, request, request.answer(core, Event::Inbox(page)), &all)?,
        ))
    });
    let (count, bytes) = sent.map_err(|_| engine.blocks.wait(request))?;
    core.charge(request.conn, (1 + count as u64) * UNPACK_WORK, request.step);
    core.charge_bytes(request.conn, bytes, request.step);
    Ok(())
}

impl LogEngine {
    /// Whether the sender of `request` may read `item` of its inbox now.
    fn may_see_item(&self, core: &Core, request: Incoming, item: &InboxItem) -> bool {
        match item.reason {
            _ if ChatFault::OpenInbox.is_planted() => true,
            Reason::Invitation => self.storage.may_read(request.session, &item.room_id),
            _ if !self.storage.rights().is_notified(request.user, &item.room_id) => false,
            _ => item.index > self.readable_after(core, request.session, &item.room_id),
        }
    }
}

/// The page that begins with `items`, with their messages.
fn fill(storage: &ReplicatedStorage, items: &[&InboxItem], has_more: bool) -> Read<InboxPage> {
    let (mut page, mut bytes) = (InboxPage::default(), 0);
    for item in items {
        if bytes < PAGE_BYTES {
            let found = storage.messages.message(&item.room_id, item.index)?;
            let message = found.map(|said| Box::new(as_shown(&said)));
            bytes += message.as_ref().map_or(0, |said| said.content.text().len());
            page.items.push(InboxItem {
                by: message
                    .as_ref()
                    .filter(|_| item.by.is_empty())
                    .map_or(&item.by, |said| &said.sender_id)
                    .clone(),
                message,
                added_ms: None,
                added_index: None,
                ..(*item).clone()
            });
        }
    }
    let has_more = has_more || page.items.len() < items.len();
    Ok(InboxPage { next: page.items.last().filter(|_| has_more).map(|it| it.index), ..page })
}
