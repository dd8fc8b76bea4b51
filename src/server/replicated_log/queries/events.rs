//! EVENTS: what has happened in the rooms and conversations of an account after an index, in the order of the log.
//!
//! ```text
//!   bot ── EVENTS after 12 ──▶ server ── 15, 16, 21; until 21 ──▶ bot       the bot asks at its own pace
//!   bot ◀── EVENTS, without an id ── server                                once, when one of its rooms has changed again
//! ```
//!
//! A person's client joins each room, and is sent its messages. A bot asks instead. So its rooms follow its memberships, its rights are checked
//! for each page, one index is its whole position, and a bot that does not ask costs nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Core, Handled, Incoming, LogEngine, not_ready};
use crate::domain::ids::partners;
use crate::domain::{Index, RoomId, UserId};
use crate::network::ConnId;
use crate::protocol::content::bots::{
    Deliverer, DeliveryStatus, EventPage, EventsRequest, Located, Moment, OwnRooms,
};
use crate::protocol::{Event, Refusal};
use crate::server::chat_state::marks::FOLLOWED_MAX;
use crate::server::chat_state::store::{MessageStore, Read, WhichRooms};
use crate::server::chat_state::{Overview, ReplicatedStorage};
use crate::server::core::presence::Presence;
use crate::server::core::status::first_page;
use crate::server::planted::ChatFault;
use crate::server::replicated_log::commands::must_have_account;

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: EventsRequest,
) -> Handled {
    let Incoming { conn, session, user, step, .. } = request;
    must_have_account(&engine.storage, request)?;

    if asked.rooms.as_ref().is_some_and(|rooms| rooms.len() > FOLLOWED_MAX) {
        return Err(Refusal::invalid(format!("list at most {FOLLOWED_MAX} rooms")));
    }
    if engine.log.leader().is_none() && !engine.log.reads_alone() {
        // The bot should go on at another server, and not wait here for events that cannot come.
        return Err(not_ready("this server has no leader"));
    }
    let may_read = |room_id: &str| engine.readable_after(core, session, room_id) < Index::MAX;
    let page = page_of(&engine.storage, request, &asked, may_read);
    let mut page = page.map_err(|_| engine.blocks.wait(request))?;
    let (storage, readers) = (&engine.storage, &mut engine.listeners.event_readers);
    if asked.rooms.is_some() {
        readers.informed.remove(&conn);
        page.rooms = Some(OwnRooms::default());
    } else if readers.informed.insert(conn, user.into()).is_none() || !asked.knows_rooms {
        let own = Overview(storage).own_rooms(user).filter(|(id, _)| storage.may_read(session, id));
        page.rooms = Some(Arc::new(own.map(|(room_id, kind)| (room_id.clone(), kind)).collect()));
    }
    if let Some(after) = asked.after.filter(|_| asked.joins && asked.rooms.is_none()) {
        let is_own = |id: &str| storage.marks.follows(user, id) && storage.may_read(session, id);
        Overview(storage).add_joins((user, is_own), after, &mut page);
    }
    page.delivery = delivery_of(storage, &core.presence, request);
    if asked.rooms.is_none() && !page.has_more {
        readers.waiting.insert(conn, user.into());
    }
    let told = page.rooms.as_ref().map_or(0, |rooms| rooms.len()) + 2 * page.events.len();
    core.charge_told(conn, told, step);
    let bytes = request.reply(core, Event::Events(page));
    core.charge_bytes(conn, bytes, step);
    Ok(())
}

/// RESOLVE with a moment.
pub(super) fn locate(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    moment: Moment,
) -> Handled {
    let Incoming { conn, session, msg, step, .. } = request;
    let room_id = &msg.room_id;
    let after = engine.readable_after(core, session, room_id);
    let found = (after < Index::MAX).then(|| engine.storage.messages.index_at(room_id, moment));
    let found = found.transpose().map_err(|_| engine.blocks.wait(request))?.flatten();
    core.charge_told(conn, 1, step);

    let index = found.filter(|index| *index > after);
    let index = index.ok_or_else(|| Refusal::not_found(moment.0))?;
    request.reply(core, Event::Located(Located { index }));
    Ok(())
}

/// The page for `asked`. `may_read` says whether the session may read a room now.
fn page_of(
    storage: &ReplicatedStorage,
    Incoming { session, user, .. }: Incoming,
    asked: &EventsRequest,
    may_read: impl Fn(&str) -> bool,
) -> Read<EventPage> {
    let (state, after) = (Overview(storage), asked.after.unwrap_or(storage.applied()));
    let own = if asked.rooms.is_none() { own_with_news(storage, user, after) } else { Vec::new() };
    let invitations = state.invitations(user);
    let since = |room_id| invitations.get(room_id).map_or(after, |invited| after.max(*invited));
    let mut rooms: Vec<(&RoomId, Index)> = own.into_iter().map(|id| (id, since(id))).collect();
    let listed = asked.rooms.iter().flatten().filter(|(id, _)| partners(id).is_none());
    rooms.extend(listed.map(|(room_id, after)| (room_id, *after)));
    let (private_after, conversations) = storage.rights().readable_conversations(session, after);
    rooms.extend(conversations.map(|room_id| (room_id, private_after)));
    rooms.retain(|(room_id, after)| {
        storage.messages.summary(room_id).is_some_and(|room| room.last > *after)
            && (may_read(room_id) || ChatFault::OpenEvents.is_planted())
    });
    state.events(user, &rooms)
}

/// At least those rooms of `user` that have an entry after the index `after`. Looks at the changed rooms or at the user's, whichever are fewer.
fn own_with_news<'a>(storage: &'a ReplicatedStorage, user: &str, after: Index) -> Vec<&'a RoomId> {
    let changed = storage.messages.history().rooms(WhichRooms::Changed { after });
    let (mut rooms, has_more) = first_page(changed, storage.marks.count_followed(user));
    if has_more {
        rooms = storage.marks.followed_after(user, "").collect();
    }
    rooms.retain(|room_id| partners(room_id).is_none() && storage.marks.follows(user, room_id));
    rooms
}

fn delivery_of(
    storage: &ReplicatedStorage,
    presence: &Presence,
    Incoming { session, user, .. }: Incoming,
) -> Option<DeliveryStatus> {
    let delivery = storage.account(user)?.delivery.as_ref()?;
    let by = match presence.get(&delivery.session) {
        _ if delivery.session == session => Deliverer::ThisSession,
        Some(other) if other.away_since.is_none() => Deliverer::OtherSession,
        _ => Deliverer::Nobody,
    };
    Some(DeliveryStatus { index: delivery.index, by })
}

/// The connections that read the events of their account's rooms, each with that account.
#[derive(Debug, Default)]
pub(crate) struct EventReaders {
    /// Those that have read all events.
    waiting: BTreeMap<ConnId, UserId>,
    /// Those whose last list of rooms is still right.
    informed: BTreeMap<ConnId, UserId>,
}

impl EventReaders {
    pub(crate) fn forget(&mut self, conn: ConnId) {
        self.waiting.remove(&conn);
        self.informed.remove(&conn);
    }

    /// The lists of these `users`, and of the followers of these `rooms`, may have changed.
    pub(crate) fn note_changed_lists(
        &mut self,
        storage: &ReplicatedStorage,
        users: &BTreeSet<UserId>,
        rooms: &BTreeSet<RoomId>,
    ) {
        if !users.is_empty() || !rooms.is_empty() {
            let follows = |user: &str| rooms.iter().any(|id| storage.marks.follows(user, id));
            self.informed.retain(|_, user| !users.contains(user) && !follows(user));
        }
    }

    /// Removes and returns the readers that should ask again: their rooms have entries or new members after the index `before`, or are
    /// `redescribed`, or the readers are among the `changed` accounts. A conversation needs no notice, because its messages are sent to all sessions of its users.
    pub(crate) fn take_due(
        &mut self,
        storage: &ReplicatedStorage,
        before: Index,
        (changed, redescribed): (&BTreeSet<UserId>, &BTreeSet<RoomId>),
    ) -> Vec<ConnId> {
        if self.waiting.is_empty() || storage.applied() == before {
            return Vec::new();
        }
        let rooms = storage.messages.history().rooms(WhichRooms::Changed { after: before });
        let rooms = rooms.chain(storage.rooms.joins.after(before).map(|join| &join.room_id));
        let rooms = rooms.chain(redescribed);
        let followers: Vec<_> = rooms.map(|room_id| storage.marks.followers_of(room_id)).collect();
        if followers.is_empty() && changed.is_empty() {
            return Vec::new();
        }
        let is_due = |user: &UserId| followers.iter().any(|users| users.contains(user));
        let due = self.waiting.extract_if(.., |_, user| changed.contains(user) || is_due(user));
        due.map(|(conn, _)| conn).collect()
    }
}
