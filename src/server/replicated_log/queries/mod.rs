//! The requests that only read, and the histories that sessions are sent.

use std::collections::BTreeMap;

use super::LogEngine;
use crate::domain::{Index, RoomId};
use crate::protocol::content::{RoomStatus, UserStatus, UsersRequest};
use crate::protocol::{Message, Refusal, Wait};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::consensus::LogReplica;
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::engine::{Engine, Reader};

pub(super) mod account_rooms;
pub(super) mod directory;
pub(super) mod events;
pub(super) mod feeds;
mod followed_threads;
pub(super) mod hints;
pub(super) mod history;
pub(super) mod home;
pub(super) mod known_people;
pub(super) mod names;
pub(super) mod people;
mod private;
pub(super) mod quotation;
mod reach;
pub(super) mod replay;
pub(super) mod resume;
pub(super) mod stats;
pub(super) mod thread;

/// The requests that wait for a read index.
#[derive(Debug, Default)]
pub(super) struct Reads {
    /// By reader and room: the request's token, and its answer.
    waiting: BTreeMap<(String, RoomId), (u64, Option<Index>)>,
    last_token: u64,
}

impl Reads {
    /// Takes the log's answer. Returns true if there was one.
    pub(super) fn take_answer(&mut self, log: &mut LogReplica) -> bool {
        let Some((up_to, answer)) = log.take_read() else { return false };
        for (_, index) in self.waiting.values_mut().filter(|(token, _)| *token <= up_to) {
            index.get_or_insert(answer);
        }
        true
    }

    /// Ends the requests of `reader`.
    pub(super) fn forget(&mut self, reader: &str) {
        self.waiting.retain(|(its, _), _| its != reader);
    }
}

/// HEARTBEAT with `latest`: waits until this server has applied all earlier requests, of all clients.
pub(super) fn latest(engine: &mut LogEngine, core: &mut Core, request: Incoming) -> Handled {
    let Incoming { session, msg, .. } = request;
    // Its requests may have changed what others see of it. Others may have left in the entries that were applied last.
    if engine.forwards.waiting_of(session).0 > 0 || core.agenda.count_departures() > 0 {
        return Err(not_ready("earlier requests are not committed yet"));
    }
    engine.must_be_current(session, msg)
}

/// USERS: who is connected, in which rooms that the client may know of, and who is away.
pub(crate) fn users(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: UsersRequest,
) -> Handled {
    let Incoming { session, .. } = request;
    if asked.profile.is_some() {
        // It becomes an entry.
        engine.may_queue(session)?;
    }
    let complete = |core: &Core, user: &mut UserStatus| {
        user.rooms.retain(|room_id| engine.may_know(core, Reader::Session(session), room_id));
        let away = engine.storage.user_notes(&user.name).map(|notes| notes.away.clone());
        user.away = away.filter(|text| !text.is_empty());
    };
    core.answer_users(
        request,
        asked,
        |other| engine.storage.rights().may_see_online(request.user, other),
        complete,
    );
    Ok(())
}

impl LogEngine {
    /// Waits until this server has applied the entry `seen`, which the sender of `msg` has got from another server.
    pub(crate) fn must_have_applied(&self, seen: Index) -> Handled {
        let applied = self.storage.applied();
        if seen <= applied {
            return Ok(());
        }
        let missing = format!("{} to {seen}", applied + 1);
        Err(Refusal::behind(missing).after(Wait::Change))
    }

    /// Waits until this server has applied everything that was committed when `msg` arrived, so that its answer is
    /// linearizable.
    pub(crate) fn must_be_current<C>(&mut self, session: &str, msg: &Message<C>) -> Handled {
        let key = (session.to_string(), msg.room_id.clone());
        if self.log.leader().is_some() || self.log.reads_alone() {
            match self.reads.waiting.get(&key) {
                Some((_, Some(index))) if self.storage.applied() >= *index => {
                    self.reads.waiting.remove(&key);
                    return Ok(());
                }
                Some(_) => {}
                None => {
                    self.reads.last_token += 1;
                    self.log.read_index(self.reads.last_token);
                    self.reads.waiting.insert(key, (self.reads.last_token, None));
                }
            }
        }
        Err(not_ready("this server does not know the latest entries yet"))
    }
}

/// Adds to `room` its topic, its moderators, its rules, and who of the listed members is away. A room can have hundreds of
/// rules for some users, so these are only told if the room `is_alone` in the status.
pub(crate) fn describe_room(
    storage: &ReplicatedStorage,
    core: &Core,
    room: &mut RoomStatus,
    is_alone: bool,
) {
    room.moderators = storage.moderators(&room.room_id).cloned().collect();
    room.rules = storage.told_rules(&room.room_id, is_alone);
    room.topic = storage.rules(&room.room_id).and_then(|rules| rules.topic.clone());
    let away = room.members.iter().filter_map(|user| {
        let said = storage.user_notes(user).map_or("", |notes| &notes.away);
        (!said.is_empty() || !core.presence.is_connected(user)).then(|| (user.clone(), said.into()))
    });
    room.away = away.collect();
}
