//! The notices that a client gets only if it has [asked for them](Wishes): UPDATE, TYPING, ROOMS, PEOPLE, HOME, PRESENCE, STATUS and COMMAND.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::commands::audit::note_visit;
use super::queries::events::EventReaders;
use super::queries::{hints::Watching, hints::end_forbidden_watches, people::PAGE_MEMBERS};
use super::{LogEngine, keep_while_used};
use crate::domain::content::{Liveness, ServerStatus, Wishes};
use crate::domain::{Frame, Index, Kind, Message, NodeId};
use crate::network::{ConnId, Frames};
use crate::server::chat_state::messages::revisions::as_update;
use crate::server::chat_state::store::Read;
use crate::server::chat_state::{Overview, ReplicatedStorage};
use crate::server::core::{Core, Request};
use crate::server::step::Step;

#[derive(Debug, Default)]
pub(super) struct Listeners {
    /// The connections that accept some of these notices.
    accepted: BTreeMap<ConnId, Vec<Kind>>,
    /// The connections that use rooms without joining them, and so are told nothing of these.
    visitors: BTreeSet<ConnId>,
    /// The connections with each of the [`Wishes`].
    pub(super) of_all_changes: BTreeSet<ConnId>,
    of_context: BTreeSet<ConnId>,
    pub(super) event_readers: EventReaders,
    pub(super) watching: Watching,
    /// The servers, as the last STATUS notice has listed them.
    servers: Vec<ServerStatus>,
    /// The lowest version of the live servers, in that notice.
    oldest_version: String,
}

impl Listeners {
    /// Notes the `wishes` in the CLIENT_JOIN of `conn`.
    pub(super) fn add(&mut self, conn: ConnId, wishes: &Wishes) {
        self.visitors.extend(wishes.visits.then_some(conn));
        self.of_all_changes.extend(wishes.all_changes.then_some(conn));
        self.of_context.extend(wishes.context.then_some(conn));
        if !wishes.accepts.is_empty() {
            let accepted = Kind::ALL.iter().copied().filter(|kind| wishes.accepts(*kind));
            self.accepted.insert(conn, accepted.collect());
        }
    }

    /// `conn` has ended.
    pub(super) fn forget(&mut self, conn: ConnId) {
        self.accepted.remove(&conn);
        self.visitors.remove(&conn);
        self.watching.forget(conn);
        self.of_all_changes.remove(&conn);
        self.of_context.remove(&conn);
        self.event_readers.forget(conn);
    }

    pub(super) fn is_visitor(&self, conn: ConnId) -> bool {
        self.visitors.contains(&conn)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.accepted.is_empty()
    }

    pub(super) fn accepts(&self, conn: ConnId, kind: Kind) -> bool {
        self.accepted.get(&conn).is_some_and(|accepted| accepted.contains(&kind))
    }

    /// Sends `notice` to those of `conns` that accept its type.
    pub(super) fn send(
        &self,
        conns: impl IntoIterator<Item = ConnId>,
        notice: &Message,
        step: &Step,
    ) {
        let kind = notice.kind();
        let conns: Vec<_> = conns.into_iter().filter(|conn| self.accepts(*conn, kind)).collect();
        if !conns.is_empty() {
            let mut frames = Frames::default();
            frames.push(|out| out.extend_from_slice(&notice.to_frame()));
            step.cm.send_to_conns(&conns, frames);
        }
    }

    /// Tells all clients that the answer to a question of `kind` has changed.
    pub(super) fn ask_all_again(&self, core: &Core, kind: Kind, step: &Step) {
        self.send(self.accepted.keys().copied(), &Message::of(kind, core.server_id.as_str()), step);
    }

    /// Sends the list of servers if one has come, gone, moved, failed or recovered, or if their lowest version has changed.
    /// The batches spread these writes.
    pub(super) fn tell_changed_servers(
        &mut self,
        own: &NodeId,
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
        let content = json!({ "servers": servers, "operation": { "oldest_version": oldest } });
        let notice = Message::of(Kind::Status, own.as_str()).with_content(&content);
        (self.servers, self.oldest_version) = (servers, oldest.into());
        let conns = self.accepted.keys().copied().filter(|conn| self.accepts(*conn, Kind::Status));
        let conns: Vec<_> = conns.collect();
        if !conns.is_empty() {
            let mut frames = Frames::default();
            frames.push(|out| out.extend_from_slice(&notice.to_frame()));
            step.cm.send_batched(&conns, frames);
        }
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
        for conn in self.event_readers.take_due(storage, before, &users) {
            let notice = Message::of(Kind::Events, core.server_id.as_str());
            step.cm.send_to_conn(conn, &notice.to_frame());
        }
        if !users.is_empty() {
            end_forbidden_watches(storage, core);
        }
        let mut conns: BTreeSet<_> =
            users.iter().flat_map(|it| core.conns_of(core.presence.sessions_of(it))).collect();
        for room_id in storage.marks.take_changed_rooms() {
            keep_while_used(storage, core, &room_id);
            if storage.rights().members(&room_id).len() <= PAGE_MEMBERS {
                conns.extend(
                    core.conns_in(&room_id).iter().filter(|it| self.accepts(**it, Kind::Presence)),
                );
            }
        }
        if !conns.is_empty() {
            self.send(conns, &Message::of(Kind::Rooms, core.server_id.as_str()), step);
        }
    }
}

/// Sends the `frames` of a room to its `receivers`. Hidden pages of accounts get them in batches, unless they are private messages.
/// A mention does not wait either, because the notice ROOMS follows it, and takes the batch along.
pub(super) fn deliver(
    engine: &LogEngine,
    core: &Core,
    (room_id, mut receivers): (&str, Vec<ConnId>),
    frames: Frames,
    step: &Step,
) {
    let can_wait = |conn: &mut ConnId| {
        core.presence.attention.is_hidden(*conn)
            && engine.listeners.accepts(*conn, Kind::Rooms)
            && core.conns.get(conn).is_some_and(|it| it.login.is_some())
    };
    if core.presence.attention.conns().len() > 0
        && !room_id.contains('+')
        && engine.storage.rooms.group_members(room_id).is_none()
    {
        let hidden: Vec<_> = receivers.extract_if(.., can_wait).collect();
        if !hidden.is_empty() {
            let mut copy = Frames::default();
            frames.iter().for_each(|frame| copy.push(|out| out.extend_from_slice(frame)));
            step.cm.send_batched(&hidden, copy);
        }
    }
    step.cm.send_to_conns(&receivers, frames);
}

/// Sends `request` its `answer`, and before that the details of the messages that this has, each given by room and index. Every answer
/// with messages leaves here, so this is where an admin's reading is recorded.
pub(super) fn send_messages<'a>(
    engine: &mut LogEngine,
    core: &Core,
    request: Request,
    answer: &Frame,
    messages: impl Iterator<Item = (&'a str, Index)> + Clone,
) -> Read<()> {
    let Request { conn, user, step, .. } = request;
    let wanted = engine.listeners.accepts(conn, Kind::Update).then(|| messages.clone());
    let (storage, has_context) = (&engine.storage, engine.listeners.of_context.contains(&conn));
    let updates = wanted.into_iter().flatten().map(|(room_id, at)| {
        if !has_context {
            return storage.messages.update_of(room_id, at);
        }
        let Some(said) = storage.messages.message(room_id, at)? else { return Ok(None) };
        Ok(Some(as_update(&said, Overview(storage).details_in_context(user, &said)?)))
    });
    for update in updates.collect::<Read<Vec<_>>>()?.into_iter().flatten() {
        step.cm.send_to_conn(conn, &update.to_frame());
    }
    step.cm.send_to_conn(conn, answer);
    for room_id in messages.map(|it| it.0).collect::<BTreeSet<_>>() {
        note_visit(engine, core, (user, room_id), step);
    }
    Ok(())
}
