//! ROOMS and INBOX: the rooms of an account with what is unread there, and what concerns it.
//!
//! Neither waits for a read index: a client asks after its login was applied here, and is told when to ask again.

use std::collections::{BTreeMap, BTreeSet};

use super::history::PAGE_BYTES;
use super::{Core, Handled, Incoming, LogEngine};
use crate::domain::RoomId;
use crate::domain::ids::partner;
use crate::protocol::Event;
use crate::protocol::content::{
    InboxItem, InboxPage, InboxRequest, Reason, RoomList, RoomsRequest,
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
const COUNT_WORK: u64 = 5;

pub(crate) fn rooms(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: RoomsRequest,
) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    must_have_account(&engine.storage, request)?;
    let (storage, after) = (&engine.storage, asked.after.unwrap_or_default());
    let mut unread = BTreeMap::<&RoomId, Vec<&InboxItem>>::new();
    let items = Overview(storage).unread_items(user, 0);
    for of_room in items.chunk_by(|first, second| first.room_id == second.room_id) {
        unread.entry(&of_room[0].room_id).or_default().extend(of_room);
    }
    unread.retain(|room_id, items| {
        let is_wanted = msg.room_id.is_empty() || **room_id == msg.room_id;
        let may_see = is_wanted.then(|| engine.may_see_items(core, request, room_id));
        items.retain(|item| may_see.as_ref().is_some_and(|may_see| may_see(item)));
        !items.is_empty()
    });
    let names: BTreeSet<&RoomId> = if asked.only_groups {
        Overview(storage).listed_groups(session, &after, PAGE_ROOMS + 1).into_iter().collect()
    } else if msg.room_id.is_empty() {
        let listed = Overview(storage).listed_rooms(session, &after, PAGE_ROOMS + 1);
        listed.into_iter().chain(unread.keys().copied()).collect()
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
    let listed = |room_id: &&RoomId| {
        Overview(storage).listed_room(
            session,
            room_id,
            unread.get(room_id).map_or(&[], Vec::as_slice),
        )
    };
    let rooms: Vec<_> = names.iter().map(listed).collect();
    let next = names.last().filter(|_| has_more).map(|name| (*name).clone());
    let Ok(mut rooms) = rooms.into_iter().collect::<Read<Vec<_>>>() else {
        return Err(engine.blocks.wait(request));
    };
    if let [room] = &mut rooms[..]
        && !asked.without_members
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
    let items = rows.filter(|(item, is_read)| {
        asked.before.is_none_or(|before| item.index < before)
            && (!asked.unread_mentions || !is_read && item.reason != Reason::Reply)
            && engine.may_see_items(core, request, &item.room_id)(item)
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
    core.charge_told(request.conn, 2 * count, request.step);
    core.charge_bytes(request.conn, bytes, request.step);
    Ok(())
}

impl LogEngine {
    /// Tells whether the sender of `request` may read an item of `room_id` in its inbox now.
    fn may_see_items(
        &self,
        core: &Core,
        Incoming { session, user, .. }: Incoming,
        room_id: &str,
    ) -> impl Fn(&InboxItem) -> bool + use<> {
        let may_read = self.storage.may_read(session, room_id);
        let is_notified = self.storage.rights().is_notified(user, room_id);
        let after = self.readable_after(core, session, room_id);
        move |item| match item.reason {
            _ if ChatFault::OpenInbox.is_planted() => true,
            Reason::Invitation => may_read,
            _ => is_notified && item.index > after,
        }
    }
}

/// The page that begins with `items`, with their messages.
fn fill(
    storage: &ReplicatedStorage,
    items: &[(&InboxItem, bool)],
    has_more: bool,
) -> Read<InboxPage> {
    let (mut page, mut bytes) = (InboxPage::default(), 0);
    for (item, is_read) in items {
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
                is_read: *is_read,
                added_ms: None,
                added_index: None,
                ..(*item).clone()
            });
        }
    }
    let has_more = has_more || page.items.len() < items.len();
    Ok(InboxPage { next: page.items.last().filter(|_| has_more).map(|it| it.index), ..page })
}
