//! The notices that a client gets only if it has [asked for them](Receiver): UPDATE, TYPING, ROOMS, PEOPLE, HOME, PRESENCE, STATUS and COMMAND.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::commands::audit::note_visit;
use super::queries::events::EventReaders;
use super::queries::known_people::KnownPeople;
use super::queries::{hints::Watching, hints::end_forbidden_watches, people::PAGE_MEMBERS};
use super::{LogEngine, keep_while_used};
use crate::domain::{Index, RoomId};
use crate::network::{ConnId, Frames};
use crate::protocol::content::{Liveness, OldestVersion, ServerStatus, ServersChanged};
use crate::protocol::{Event, Message, OptIn};
use crate::server::chat_state::messages::revisions::as_update;
use crate::server::chat_state::store::Read;
use crate::server::chat_state::{Overview, ReplicatedStorage};
use crate::server::core::receiver::Receiver;
use crate::server::core::{Core, Incoming};
use crate::server::step::Step;

#[derive(Debug, Default)]
pub(super) struct Listeners {
    pub(super) event_readers: EventReaders,
    pub(super) watching: Watching,
    pub(super) known_people: KnownPeople,
    /// The large rooms that have gained or lost a member since the last [look](Self::tell_changed_counts).
    recounted: BTreeSet<RoomId>,
    /// The servers, as the last STATUS notice has listed them.
    servers: Vec<ServerStatus>,
    /// The lowest version of the live servers, in that notice.
    oldest_version: String,
}

impl Listeners {
    /// `conn` has ended.
    pub(super) fn forget(&mut self, conn: ConnId) {
        self.watching.forget(conn);
        self.known_people.forget(conn);
        self.event_readers.forget(conn);
    }

    /// Sends the list of servers if one has come, gone, moved, failed or recovered, or if their lowest version has changed.
    /// The batches spread these writes.
    pub(super) fn tell_changed_servers(
        &mut self,
        core: &Core,
        servers: Vec<ServerStatus>,
        oldest: &str,
        step: &Step,
    ) {
        let lasting = |server: ServerStatus| {
            let state =
                if server.state == Liveness::Dead { Liveness::Dead } else { Liveness::Alive };
            ServerStatus { state, last_heartbeat_ms: None, healthy: None, ..server }
        };
        let servers: Vec<_> = servers.into_iter().map(lasting).collect();
        if servers == self.servers && oldest == self.oldest_version {
            return;
        }
        let operation = OldestVersion { oldest_version: oldest.into() };
        let notice = core
            .event(Event::ServersChanged(ServersChanged { operation, servers: servers.clone() }));
        (self.servers, self.oldest_version) = (servers, oldest.into());
        let conns = core.conns_where(|receiver| receiver.accepts(OptIn::Status));
        step.cm.send_batched(&conns, Frames::of_one(&notice.to_frame()));
    }

    /// Tells the clients of accounts whose rooms or inbox the applied entries after the index `before` have changed, and those that show all members of a room.
    pub(super) fn tell_changed_accounts(
        &mut self,
        storage: &mut ReplicatedStorage,
        before: Index,
        core: &mut Core,
        step: &Step,
    ) {
        let users = storage.marks.take_changed_accounts();
        let relisted = storage.marks.take_relisted_accounts();
        let rooms = storage.marks.take_redescribed_rooms();
        self.event_readers.note_changed_lists(storage, &relisted, &rooms);
        for conn in self.event_readers.take_due(storage, before, (&users, &rooms)) {
            step.cm.send_event(conn, core.event(Event::MoreEvents));
        }
        if !users.is_empty() || !rooms.is_empty() {
            end_forbidden_watches(storage, core);
        }
        let mut conns: BTreeSet<_> =
            users.iter().flat_map(|it| core.conns_of(core.presence.sessions_of(it))).collect();
        for room_id in &rooms {
            conns.extend(conns_of_followers(storage, core, room_id, |_| true));
        }
        for room_id in storage.marks.take_announced_rooms() {
            let is_unmuted = |user: &str| !storage.marks.has_muted(user, &room_id);
            conns.extend(conns_of_followers(storage, core, &room_id, is_unmuted));
        }
        for room_id in storage.marks.take_changed_rooms() {
            keep_while_used(storage, core, &room_id);
            if storage.rights().members(&room_id).len() <= PAGE_MEMBERS {
                conns.extend(
                    core.conns_in(&room_id)
                        .iter()
                        .filter(|conn| accepts(core, **conn, OptIn::Presence)),
                );
            } else {
                self.recounted.insert(room_id);
            }
        }
        if !conns.is_empty() {
            send(core, conns, &core.event(Event::RoomsChanged), step);
        }
    }

    /// Tells the pages that show a large room that its number of members has changed. One notice covers all joins since the last call.
    pub(super) fn tell_changed_counts(&mut self, core: &Core, step: &Step) {
        for room_id in std::mem::take(&mut self.recounted) {
            let shows = |receiver: &Receiver| receiver.is_page() && receiver.may_show(&room_id);
            let conns =
                core.conns_in(&room_id).into_iter().filter(|conn| core.is_receiver(*conn, shows));
            send(core, conns, &core.event(Event::RoomsChanged), step);
        }
    }
}

/// The connections of those followers of `room_id` that `are_wanted`. Looks at the followers or at the clients, whichever are fewer.
fn conns_of_followers(
    storage: &ReplicatedStorage,
    core: &Core,
    room_id: &str,
    are_wanted: impl Fn(&str) -> bool,
) -> Vec<ConnId> {
    let followers = storage.marks.followers_of(room_id);
    if followers.len() < core.clients.len() {
        let users = followers.iter().filter(|user| are_wanted(user));
        return users.flat_map(|user| core.conns_of(core.presence.sessions_of(user))).collect();
    }
    let clients = core.clients.values().filter(|client| followers.contains(&*client.user));
    clients.filter(|client| are_wanted(&client.user)).map(|client| client.conn).collect()
}

/// Whether the client of `conn` has asked for the notices of this `kind`.
pub(super) fn accepts(core: &Core, conn: ConnId, notice: OptIn) -> bool {
    core.is_receiver(conn, |receiver| receiver.accepts(notice))
}

/// Whether the client of `conn` uses rooms without joining them.
pub(super) fn is_visitor(core: &Core, conn: ConnId) -> bool {
    core.is_receiver(conn, |receiver| receiver.is_visitor)
}

/// Sends `notice` to those of `conns` that accept its type.
pub(super) fn send(
    core: &Core,
    conns: impl IntoIterator<Item = ConnId>,
    notice: &Message<Event>,
    step: &Step,
) {
    let opt_in = notice.content.opt_in();
    let conns: Vec<_> = conns
        .into_iter()
        .filter(|conn| opt_in.is_none_or(|opt_in| accepts(core, *conn, opt_in)))
        .collect();
    if !conns.is_empty() {
        step.cm.send_to_conns(&conns, Frames::of_one(&notice.to_frame()));
    }
}

/// Sends all clients that accept it the notice that an answer has changed.
pub(super) fn ask_all_again(core: &Core, changed: Event, step: &Step) {
    let conns = core
        .conns_where(|receiver| changed.opt_in().is_some_and(|opt_in| receiver.accepts(opt_in)));
    send(core, conns, &core.event(changed), step);
}

/// An account has changed: tells the clients that have not asked for [names](KnownPeople).
pub(super) fn ask_again_for_people(core: &Core, step: &Step) {
    let conns = core.told_of_all_people.iter().copied();
    send(core, conns, &core.event(Event::PeopleChanged(None)), step);
}

/// Sends the `frames` of a room to its `receivers`. A receiver that `batches` them gets them later, unless the room is a conversation.
/// A mention does not wait either, because the notice ROOMS follows it, and takes the batch along.
pub(super) fn deliver(
    storage: &ReplicatedStorage,
    core: &Core,
    (room_id, mut receivers): (&str, Vec<ConnId>),
    (frames, batches): (Frames, fn(&Receiver, &str) -> bool),
    step: &Step,
) {
    let is_conversation = room_id.contains('+') || storage.rooms.group_members(room_id).is_some();
    let can_wait = |conn: &mut ConnId| {
        !is_conversation && core.is_receiver(*conn, |receiver| batches(receiver, room_id))
    };
    let batched: Vec<_> = receivers.extract_if(.., can_wait).collect();
    match (receivers.is_empty(), batched.is_empty()) {
        (true, true) => {}
        (true, false) => step.cm.send_batched(&batched, frames),
        (false, true) => step.cm.send_to_conns(&receivers, frames),
        (false, false) => {
            step.cm.send_batched(&batched, frames.copy());
            step.cm.send_to_conns(&receivers, frames);
        }
    }
}

/// Sends `request` its `answer`, and before that the details of the messages that this has, each given by room and index. Every answer
/// with messages leaves here, so this is where an admin's reading is recorded.
pub(super) fn send_messages(
    engine: &mut LogEngine,
    core: &Core,
    request: Incoming,
    answer: Message<Event>,
    messages: &[(RoomId, Index)],
) -> Read<usize> {
    let Incoming { conn, user, step, .. } = request;
    let (storage, mut updates) = (&engine.storage, Vec::new());
    let has_context = core.is_receiver(conn, |receiver| receiver.wants_context);
    let wanted = if accepts(core, conn, OptIn::Update) { messages } else { &[] };
    let page = answer.content.messages().iter().filter(|_| has_context);
    let on_page: BTreeMap<_, _> = page.filter_map(|said| Some((said.seq?, said))).collect();
    for of_room in wanted.chunk_by(|(first, _), (second, _)| first == second) {
        let (room_id, indexes) = (&of_room[0].0, of_room.iter().map(|(_, index)| *index));
        if !has_context {
            for index in indexes {
                updates.extend(storage.messages.update_of(room_id, index)?);
            }
            continue;
        }
        let find = |index: Index| match on_page.get(&index) {
            Some(said) => Ok(Some(Cow::Borrowed(*said))),
            None => storage.messages.message(room_id, index).map(|found| found.map(Cow::Owned)),
        };
        let found: Vec<_> =
            indexes.filter_map(|index| find(index).transpose()).collect::<Read<_>>()?;
        let details = Overview(storage).details_in_context(user, room_id, &found)?;
        updates.extend(found.iter().zip(details).map(|(said, details)| as_update(said, details)));
    }
    updates.into_iter().for_each(|update| _ = step.cm.send_event(conn, update));
    let bytes = request.send(answer);
    for room_id in messages.iter().map(|(room_id, _)| room_id.as_str()).collect::<BTreeSet<_>>() {
        note_visit(engine, core, (user, room_id), step);
    }
    Ok(bytes)
}

/// The room and the index of each of `messages`, for [`send_messages`].
pub(super) fn places_of(messages: &[Message]) -> Vec<(RoomId, Index)> {
    messages.iter().filter_map(|msg| Some((msg.room_id.clone(), msg.seq?))).collect()
}
