//! Which users are online, where, and in which rooms. Every server knows this for all servers.
//!
//! Each server announces changes of its own sessions (CLIENT_JOIN, JOIN_ROOM and their opposites) to all others, and sends the whole list when a link
//! comes up. In designs with a log each change is an entry instead (`src/server/replicated_log/commands/presence.rs`). A session gets a higher *epoch* with each
//! connection, so the latest one wins on every server. A session whose connection or server was lost is *away* for a grace time before others are
//! notified that it left. If it reconnects in time, they notice nothing. Some designs allow more time if a server was lost, because its clients may
//! notice that late. The names of its guests are free after the usual time.
//!
//! An account can have many sessions: a laptop and a phone. They share the name, and count as one member of a room. A name
//! without an account belongs to one session at a time.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use std::time::{Duration, Instant};

use indexmap::IndexMap;

use crate::domain::checked::NUMBER_MAX;
use crate::domain::fast_map::FastHash;
use crate::domain::{Incarnation, NodeId, RoomId, UserId};
use crate::protocol::Message;
use crate::protocol::content::{Profile, SessionPresence};
use crate::protocol::peer::contents::Passage;
use crate::server::chat_state::sessions::SESSIONS_MAX;
use crate::server::core::status::first_page;
use crate::server::core::watchers::Watchers;

mod session_info;

pub(crate) use session_info::SessionInfo;

/// How long a lost session may take to reconnect before others are notified that it left.
pub(crate) const GRACE: Duration = Duration::from_secs(4);

/// The greatest connection count accepted from a client. This leaves room for later connections.
const CONNECTION_MAX: u64 = NUMBER_MAX / 2;

/// The sessions of all servers, by session, name and room.
#[derive(Debug, Default)]
pub struct Presence {
    /// How long the sessions of a lost server may take to reconnect, if that is longer than [`GRACE`].
    pub(crate) server_grace: Option<Duration>,
    /// Changes that the log of the design still has to get. `None` if servers announce them to each other instead.
    pub(crate) entries: Option<Vec<Message<(Passage, crate::protocol::content::Presence)>>>,
    /// A hash map, because a join looks up each member of the room. A snapshot shares the sessions while it is written.
    sessions: IndexMap<String, Arc<SessionInfo>, FastHash>,
    /// The sessions of each user name. More than one for an account, or while a clash is being resolved.
    names: BTreeMap<UserId, Vec<String>>,
    /// The sessions that are away, so that a tick need not check all sessions.
    away: BTreeSet<String>,
    /// The sessions in each room.
    rooms: BTreeMap<RoomId, BTreeSet<Arc<str>>>,
    /// How many of them are further sessions of the same users. Rooms without any are absent.
    repeated: BTreeMap<RoomId, usize>,
    /// Who wants to know when a user comes or goes.
    pub watchers: Watchers,
    pub(crate) elsewhere: super::other_sites::Elsewhere,
}

impl Presence {
    /// What is known of `session`.
    pub fn get(&self, session: &str) -> Option<&SessionInfo> {
        self.sessions.get(session).map(AsRef::as_ref)
    }

    fn get_mut(&mut self, session: &str) -> Option<&mut SessionInfo> {
        self.sessions.get_mut(session).map(Arc::make_mut)
    }

    /// A copy of all sessions, in no order.
    pub(crate) fn freeze(&self) -> Vec<Arc<SessionInfo>> {
        self.sessions.values().cloned().collect()
    }

    /// All sessions, in no order.
    pub fn all(&self) -> impl Iterator<Item = (&String, &SessionInfo)> {
        self.sessions.iter().map(|(session, info)| (session, &**info))
    }

    /// Up to `most` sessions from the place `*next` on, which then moves behind them, or back to the beginning.
    pub(crate) fn next_turn(
        &self,
        next: &mut usize,
        most: usize,
    ) -> impl Iterator<Item = (&String, &SessionInfo)> + use<'_> {
        let end = self.sessions.len().min(*next + most);
        let start = std::mem::replace(next, if end == self.sessions.len() { 0 } else { end });
        self.sessions[start.min(end)..end].iter().map(|(session, info)| (session, &**info))
    }

    /// Whether `session` is in `room_id`, or another session of its account is. Another guest with the name does not count.
    pub fn is_member(&self, session: &str, room_id: &str) -> bool {
        let has_login = |id: &str| self.get(id).is_some_and(|info| info.logged_in);
        let user = self.get(session).map_or("", |info| &info.user);
        self.is_in(session, room_id)
            || has_login(session)
                && self.sessions_of(user).iter().any(|id| has_login(id) && self.is_in(id, room_id))
    }

    /// The sessions of `user` on all servers.
    pub(crate) fn sessions_of(&self, user: &str) -> &[String] {
        self.names.get(user).map_or(&[], Vec::as_slice)
    }

    /// Whether `user` has a session, which may be [away](GRACE).
    pub fn is_online(&self, user: &str) -> bool {
        self.names.contains_key(user)
    }

    /// Whether `user` has a session that is not away, here or at another site.
    pub fn is_connected(&self, user: &str) -> bool {
        let mut sessions = self.sessions_of(user).iter().filter_map(|session| self.get(session));
        sessions.any(|info| info.away_since.is_none()) || self.elsewhere.has(user)
    }

    /// The other session that has the name `user` for itself, preferably a connected one. During the
    /// [grace time](GRACE) a lost session keeps its name. Otherwise anyone could take the name in that moment.
    pub(crate) fn holder_of_name(
        &self,
        user: &str,
        except: &str,
        now: Instant,
    ) -> Option<(&str, &SessionInfo)> {
        let holds = |info: &SessionInfo| info.away_since.is_none_or(|at| now < at + GRACE);
        let sessions = self.names.get(user)?.iter().filter(|session| *session != except);
        sessions
            .filter_map(|session| self.sessions.get_key_value(session))
            .filter(|(_, info)| !info.logged_in && (holds(info) || !info.has_lost_server))
            .map(|(session, info)| (session.as_str(), &**info))
            .min_by_key(|(_, info)| info.away_since.is_some())
    }

    /// The epoch of the next connection of `session`: higher than the last one, but within the range of numbers that other servers accept.
    /// `connection` is the client's own count.
    pub(crate) fn next_epoch(&self, session: &str, connection: Option<u64>) -> u64 {
        let last = self.get(session).map_or(0, |info| info.epoch);
        let counted = connection.unwrap_or(0).min(CONNECTION_MAX);
        (last + 1).max(counted).min(NUMBER_MAX)
    }

    /// Records that `session` of `user` is now connected to `node`. It stays in its rooms. False if a later connection of it is known.
    pub fn join(&mut self, session: &str, user: &str, node: &NodeId, epoch: u64) -> bool {
        if let Some(info) = self.get_mut(session) {
            if info.is_later_than(node, epoch) {
                return false;
            }
            info.node = node.clone();
            info.epoch = epoch;
            (info.away_since, info.has_lost_server) = (None, false);
            self.away.remove(session);
            return true;
        }
        let info = SessionInfo {
            id: session.into(),
            user: user.into(),
            node: node.clone(),
            server: None,
            change: 0,
            epoch,
            logged_in: false,
            rooms: Vec::new(),
            away_since: None,
            profile: None,
            reason: String::new(),
            has_lost_server: false,
        };
        self.sessions.insert(session.into(), info.into());
        let sessions = self.names.entry(user.into()).or_default();
        if sessions.is_empty() {
            self.watchers.came(user);
        }
        insert_sorted(sessions, session);
        true
    }

    /// Records how the user of `session` wants to be shown.
    pub(crate) fn set_profile(&mut self, session: &str, profile: Option<Arc<Profile>>) {
        if let Some(info) = self.get_mut(session) {
            info.profile = profile;
        }
    }

    /// Records the incarnation of the server of `session`, and the number of its last change.
    pub(crate) fn set_server(&mut self, session: &str, server: Option<Incarnation>, change: u64) {
        if let Some(info) = self.get_mut(session) {
            (info.server, info.change) = (server, change);
        }
    }

    /// Whether `change` is a later change of `session` than all before.
    pub(crate) fn take_change(&mut self, session: &str, change: u64) -> bool {
        let known = self.get_mut(session).filter(|info| info.change < change);
        known.map(|info| info.change = change).is_some()
    }

    /// Records why `session` leaves a room or the chat.
    pub(crate) fn set_reason(&mut self, session: &str, reason: String) {
        if let Some(info) = self.get_mut(session) {
            info.reason = reason;
        }
    }

    /// The users after the name `after` that have a session.
    pub(crate) fn users_after(&self, after: &str) -> impl Iterator<Item = UserId> {
        let names = (Bound::Excluded(after), Bound::Unbounded);
        self.names.range::<str, _>(names).map(|(name, _)| name.clone())
    }

    /// The number of users that have a session.
    pub(crate) fn count_users(&self) -> usize {
        self.names.len()
    }

    /// Gives `session` the name `user`. It stays in its rooms.
    pub fn rename(&mut self, session: &str, user: &str) {
        let Some(info) = self.remove(session) else { return };
        self.join(session, user, &info.node, info.epoch);
        let profile = info.profile.as_deref().cloned();
        let profile = profile.map(|profile| Profile { shown: String::new(), ..profile });
        self.set_profile(session, profile.map(Arc::new));
        self.set_server(session, info.server, info.change);
        for room_id in &info.rooms {
            self.enter(session, room_id);
        }
        match info.away_since {
            Some(since) if info.has_lost_server => self.set_lost(session, since),
            Some(since) => self.set_away(session, since),
            None => {}
        }
    }

    /// Records whether `session` has logged in to an account.
    pub(crate) fn set_logged_in(&mut self, session: &str, logged_in: bool) {
        if let Some(info) = self.get_mut(session) {
            info.logged_in = logged_in;
        }
    }

    /// Adds `session` to `room_id`. False if it is in it already, or unknown.
    pub fn enter(&mut self, session: &str, room_id: &str) -> bool {
        let Some(info) = self.sessions.get_mut(session).map(Arc::make_mut) else { return false };
        if !insert_sorted(&mut info.rooms, room_id) {
            return false;
        }
        self.rooms.entry(room_id.into()).or_default().insert(Arc::clone(&info.id));
        let user = info.user.clone();
        if self.has_other_session(&user, room_id, session) {
            *self.repeated.entry(room_id.into()).or_default() += 1;
        }
        true
    }

    /// Whether `user` is in `room_id` with a session besides `except`.
    pub(crate) fn has_other_session(&self, user: &str, room_id: &str, except: &str) -> bool {
        self.sessions_of(user)
            .iter()
            .any(|session| session != except && self.is_in(session, room_id))
    }

    /// Removes `session` from `room_id`. False if it was not in it.
    pub fn leave(&mut self, session: &str, room_id: &str) -> bool {
        let Some(info) = self.get_mut(session) else { return false };
        let left = remove_sorted(&mut info.rooms, room_id);
        if left {
            let user = info.user.clone();
            self.leave_index(room_id, session, &user);
        }
        left
    }

    /// Removes `session` for good. Returns what was known of it.
    pub fn remove(&mut self, session: &str) -> Option<SessionInfo> {
        let info = Arc::unwrap_or_clone(self.sessions.swap_remove(session)?);
        self.away.remove(session);
        if let Some(sessions) = self.names.get_mut(&info.user) {
            remove_sorted(sessions, session);
            if sessions.is_empty() {
                self.names.remove(&info.user);
                self.watchers.went(info.status());
            }
        }
        for room_id in &info.rooms {
            self.leave_index(room_id, session, &info.user);
        }
        Some(info)
    }

    fn leave_index(&mut self, room_id: &str, session: &str, user: &str) {
        if self.has_other_session(user, room_id, session)
            && let Some(count) = self.repeated.get_mut(room_id)
        {
            *count -= 1;
            if *count == 0 {
                self.repeated.remove(room_id);
            }
        }
        if let Some(sessions) = self.rooms.get_mut(room_id) {
            sessions.remove(session);
            if sessions.is_empty() {
                self.rooms.remove(room_id);
            }
        }
    }

    /// Marks `session` as away since `now`, unless it is already. It stays so if its server was only thought to be lost.
    pub(crate) fn set_away(&mut self, session: &str, now: Instant) {
        if let Some(info) = self.get_mut(session) {
            if info.away_since.is_none() || info.has_lost_server {
                (info.away_since, info.has_lost_server) = (Some(now), false);
            }
            self.away.insert(session.into());
        }
    }

    /// Marks `session` as away since `now`, because its server is lost.
    pub(crate) fn set_lost(&mut self, session: &str, now: Instant) {
        self.set_away(session, now);
        if let Some(info) = self.get_mut(session) {
            info.has_lost_server = true;
        }
    }

    /// Marks all sessions on the lost server `node` as away since `now`.
    pub(crate) fn set_node_away(&mut self, node: &NodeId, now: Instant) {
        self.follow_server(node, None, now);
    }

    /// Marks the sessions on `node` as present if they connected to its incarnation that is `running` now, and all others as away since `now`.
    pub(crate) fn follow_server(
        &mut self,
        node: &NodeId,
        running: Option<&Incarnation>,
        now: Instant,
    ) {
        for (session, info) in self.sessions.iter_mut().filter(|(_, info)| info.node == *node) {
            let info = Arc::make_mut(info);
            let is_running = running.is_some() && info.server.as_ref() == running;
            if !is_running && info.away_since.is_none() {
                (info.away_since, info.has_lost_server) = (Some(now), true);
                self.away.insert(session.clone());
            } else if is_running && info.has_lost_server {
                (info.away_since, info.has_lost_server) = (None, false);
                self.away.remove(session);
            }
        }
    }

    /// The sessions that have been away for too long.
    pub(crate) fn expired(&self, now: Instant) -> Vec<String> {
        let away = self.away.iter().filter_map(|session| self.sessions.get_key_value(session));
        let server_grace = self.server_grace.unwrap_or(GRACE);
        let grace = |info: &SessionInfo| if info.has_lost_server { server_grace } else { GRACE };
        let is_over =
            |info: &SessionInfo| info.away_since.is_some_and(|at| now >= at + grace(info));
        away.filter(|(_, info)| is_over(info)).map(|(session, _)| session.clone()).collect()
    }

    /// Whether `session` is in `room_id`.
    pub fn is_in(&self, session: &str, room_id: &str) -> bool {
        self.rooms.get(room_id).is_some_and(|sessions| sessions.contains(session))
    }

    /// The sessions that are connected to `node`.
    pub(crate) fn connected_to(&self, node: &NodeId) -> Vec<String> {
        let there = |info: &SessionInfo| info.node == *node && info.away_since.is_none();
        let sessions = self.sessions.iter().filter(|(_, info)| there(info));
        sessions.map(|(session, _)| session.clone()).collect()
    }

    /// The sessions of `node`, in the form that is sent to other servers.
    pub(crate) fn of_node(&self, node: &NodeId) -> BTreeMap<String, SessionPresence> {
        let here = self.sessions.iter().filter(|(_, info)| info.node == *node);
        let connected = here.filter(|(_, info)| info.away_since.is_none());
        connected.map(|(session, info)| (session.clone(), info.told())).collect()
    }

    /// The sessions in `room_id`, on all servers.
    pub(crate) fn sessions_in(&self, room_id: &str) -> impl Iterator<Item = (&str, &SessionInfo)> {
        let sessions = self.rooms.get(room_id).into_iter().flatten();
        sessions.filter_map(|session| self.get(session).map(|info| (&**session, info)))
    }

    /// The users of the first `sessions_max` sessions in `room_id` after the session `after`, sorted. A user counts with the
    /// first of several sessions. If there are more sessions, also returns the last of these.
    pub(crate) fn users_in(
        &self,
        room_id: &str,
        after: &str,
        sessions_max: usize,
    ) -> (Vec<UserId>, Option<String>) {
        let behind = (Bound::Excluded(after), Bound::Unbounded);
        let all = self.rooms.get(room_id).into_iter().flat_map(|all| all.range::<str, _>(behind));
        let (sessions, has_more) = first_page(all, sessions_max);
        let users = sessions.iter().filter_map(|session| {
            let user = &self.get(session)?.user;
            let first = self.sessions_of(user).iter().find(|id| self.is_in(id, room_id));
            (first.map(String::as_str) == Some(&***session)).then(|| user.clone())
        });
        let mut users: Vec<UserId> = users.collect();
        users.sort_unstable();
        (users, sessions.last().filter(|_| has_more).map(ToString::to_string))
    }

    /// The number of users in `room_id`.
    pub(crate) fn count_in(&self, room_id: &str) -> usize {
        self.count_sessions_in(room_id) - self.repeated.get(room_id).copied().unwrap_or_default()
    }

    /// The number of sessions in `room_id`. Each is sent what is said there.
    pub(crate) fn count_sessions_in(&self, room_id: &str) -> usize {
        self.rooms.get(room_id).map_or(0, BTreeSet::len)
    }

    /// Whether `session` would be one too many for `user`.
    pub(crate) fn is_one_too_many(&self, session: &str, user: &str) -> bool {
        self.get(session).is_none() && self.sessions_of(user).len() >= SESSIONS_MAX
    }

    /// The rooms with at least one session whose names are in the range `names`, sorted.
    pub(crate) fn rooms_in(
        &self,
        names: (Bound<&str>, Bound<&str>),
    ) -> impl Iterator<Item = &RoomId> {
        self.rooms.range::<str, _>(names).map(|(name, _)| name)
    }

    /// The servers that have a member of `room_id` connected.
    pub(crate) fn nodes_in(&self, room_id: &str) -> BTreeSet<NodeId> {
        let present = self.sessions_in(room_id).filter(|(_, info)| info.away_since.is_none());
        let mut nodes = BTreeSet::new();
        for (_, info) in present {
            // `collect` would copy the server id of each member and sort them, with a buffer of 4 KiB on the stack: one
            // more page for each reader thread that handled a join.
            if !nodes.contains(&info.node) {
                nodes.insert(info.node.clone());
            }
        }
        nodes
    }
}

/// Adds `name` to a sorted list. False if it is there already.
fn insert_sorted<T: Borrow<str> + for<'a> From<&'a str>>(names: &mut Vec<T>, name: &str) -> bool {
    let place = names.binary_search_by(|known| known.borrow().cmp(name));
    if let Err(place) = place {
        names.reserve_exact(1);
        names.insert(place, name.into());
    }
    place.is_err()
}

/// Removes `name` from a sorted list. False if it is not there.
fn remove_sorted<T: Borrow<str>>(names: &mut Vec<T>, name: &str) -> bool {
    let place = names.binary_search_by(|known| known.borrow().cmp(name));
    place.map(|place| names.remove(place)).is_ok()
}

#[cfg(test)]
mod tests;
