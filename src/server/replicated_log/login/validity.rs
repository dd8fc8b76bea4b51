//! Ends the sessions here whose login, name or rights no longer count.
//!
//! Promise: a session whose password or token no longer counts is closed by its server as soon as that server has applied
//! the change: normally a few milliseconds after its commit. A token expires by log time. So the leader of a quiet cluster appends a
//! NOOP within a second after the expiry.
//!
//! A change costs what it touches: the state records the accounts and rooms that each entry has changed, and only their sessions are
//! checked, before the next entry is applied. A sweep in short parts finds the sessions that only time has ended.

use std::collections::BTreeSet;

use super::{LogEngine, Logins};
use crate::domain::{RoomId, TokenId, UserId};
use crate::protocol::Refusal;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::core::Core;
use crate::server::planted::ChatFault;
use crate::server::replicated_log::queries::feeds::Feeds;
use crate::server::replicated_log::queries::hints::end_forbidden_watches;
use crate::server::replicated_log::refuse_all;
use crate::server::step::Step;

/// Why a browser has to try again instead of forgetting its login.
pub(super) const TIME_IN_DOUBT: &str = "the servers' clock has jumped, so they cannot tell for some minutes whether this login has expired";

/// Whether `id` is a persistent login of `user` that has expired only by a jump of the clock whose wait is not over.
pub(super) fn only_seems_expired(storage: &ReplicatedStorage, user: &str, id: TokenId) -> bool {
    let is_valid_at =
        |ms| storage.account(user).and_then(|account| account.token(&id, ms)).is_some();
    id.is_lasting() && is_valid_at(storage.now.removal_ms()) && !is_valid_at(storage.now.ms)
}

/// How often all sessions are checked. Sessions expire by the wall clock, so a leap of that clock counts here, too.
const SWEEP_INTERVAL_MS: u64 = 60_000;
/// The most sessions that the sweep checks at one tick, because the node is locked meanwhile.
const SWEPT_MAX: usize = 100;

/// How far this server has checked its sessions against the time.
#[derive(Debug, Default)]
pub(super) struct Checked {
    /// The log time up to which expired tokens have ended their sessions.
    expired_ms: u64,
    /// The wall time at which the last sweep began.
    swept_ms: u64,
    /// The number of clients that this sweep has yet to check. It begins with the last one, because that fills the gap if another one goes.
    unswept: usize,
}

impl LogEngine {
    /// After an entry that may have taken a right: ends the sessions here that have lost one, and the watches that are now forbidden.
    pub(crate) fn end_invalid_sessions(&mut self, core: &mut Core, step: &Step) {
        self.logins.end_unseen_sessions(core, step);
        end_forbidden_watches(&self.storage, core);
        self.check_touched_sessions(core, step);
    }

    /// The same when the whole state may have changed.
    pub(crate) fn end_all_invalid_sessions(&mut self, core: &mut Core, step: &Step) {
        self.end_invalid_sessions(core, step);
        self.check_sessions(core, core.clients.keys().cloned().collect(), step);
    }

    /// Checks the sessions of the accounts, members and rooms that the last entry has touched.
    pub(crate) fn check_touched_sessions(&mut self, core: &mut Core, step: &Step) {
        let touched = self.storage.rooms.touched();
        let users = self.storage.people.accounts().touched().chain(&touched.users);
        let of_users = users.flat_map(|user| core.presence.sessions_of(user)).map(String::as_str);
        let in_rooms = touched.rooms.iter().flat_map(|room_id| core.presence.sessions_in(room_id));
        let all = of_users.chain(in_rooms.map(|(session, _)| session));
        let sessions = all.filter(|session| core.clients.contains_key(*session)).map(String::from);
        self.check_sessions(core, sessions.collect(), step);
    }

    /// Whether a token expires by the time `ms`, and has not ended its sessions yet.
    pub(crate) fn has_expiry_by(&self, ms: u64) -> bool {
        let after_ms = self.logins.checked.expired_ms;
        self.storage.people.accounts().next_expiry_after(after_ms).is_some_and(|next| next <= ms)
    }

    /// Checks the sessions of the accounts with a token that has expired since the last call.
    pub(crate) fn end_expired_sessions(&mut self, core: &mut Core, step: &Step) {
        let now_ms = self.storage.log_time_ms();
        let before_ms = std::mem::replace(&mut self.logins.checked.expired_ms, now_ms);
        let users = self.storage.people.accounts().expiring(before_ms + 1..=now_ms);
        if !users.is_empty() {
            self.logins.end_unseen_sessions(core, step);
            let sessions = users.iter().flat_map(|user| core.presence.sessions_of(user));
            self.check_sessions(core, sessions.cloned().collect(), step);
        }
    }

    /// Checks and renews the next few sessions. The replicated state forgets sessions that were silent for a day.
    pub(crate) fn sweep_sessions(&mut self, core: &mut Core, step: &Step) {
        if self.logins.checked.unswept == 0
            && step.wall_ms.abs_diff(self.logins.checked.swept_ms) >= SWEEP_INTERVAL_MS
        {
            (self.logins.checked.swept_ms, self.logins.checked.unswept) =
                (step.wall_ms, usize::MAX);
            self.end_invalid_sessions(core, step);
        }
        let end = self.logins.checked.unswept.min(core.clients.len());
        self.logins.checked.unswept = end.saturating_sub(SWEPT_MAX);
        let part: Vec<String> =
            core.clients[self.logins.checked.unswept..end].keys().cloned().collect();
        self.check_sessions(core, part.iter().cloned().collect(), step);
        self.renew_sessions(core, &part, step);
    }

    /// Ends those `sessions` here that may no longer use their name.
    /// Disconnects clients that are in a room which they may no longer read. They reconnect without it.
    fn check_sessions(&self, core: &mut Core, sessions: BTreeSet<String>, step: &Step) {
        for session in sessions {
            let Some(client) = core.clients.get(&session) else { continue };
            let (conn, name) = (client.conn, client.user.to_string());
            if self.storage.account(&name).is_none() {
                end_former_owners(&self.storage, core, &name, step);
            }
            if !core.clients.contains_key(&session) {
                continue;
            }
            let token = self.storage.session(&session).and_then(|known| known.login?.token());
            if self.storage.sites.is_elsewhere(&name) {
                // Its next login is told where.
                core.session_left(&session, step);
                refuse_all(core, [conn], "your account has moved to another site", step);
            } else if token.is_some_and(|id| only_seems_expired(&self.storage, &name, id)) {
                core.session_left(&session, step);
                refuse_all(core, [conn], TIME_IN_DOUBT, step);
            } else if !self.storage.may_stay(&session, &name)
                || has_outlived_token(&self.storage, &session, step)
            {
                log::info!("the login of {name} no longer counts: its session ends");
                let error = why_ended(&self.storage, core, &session, name.into());
                // Its name is free at once, and its memberships end.
                core.session_left(&session, step);
                core.refuse(conn, "", &error, step);
            } else if is_in_closed_room(&self.storage, &self.feeds, core, &session) {
                refuse_all(core, [conn], "you may no longer read one of your rooms", step);
            }
        }
    }
}

/// The error for a `session` that may no longer use `name`. If only the session has expired, as after a jump of the clock, the client's
/// token is still valid. So the client must start a new session, and not ask its user for a password.
pub(super) fn why_ended(
    storage: &ReplicatedStorage,
    core: &Core,
    session: &str,
    name: UserId,
) -> Refusal {
    let had_login = core.presence.get(session).is_some_and(|info| info.logged_in);
    if had_login && storage.session(session).is_none() {
        Refusal::session_expired()
    } else {
        Refusal::password_needed(&name)
    }
}

/// The time by which tokens expire. It is the log time, unless that may stand still because the disk is full.
pub(crate) fn token_time_ms(storage: &ReplicatedStorage, step: &Step) -> u64 {
    let log_time_ms = storage.log_time_ms();
    step.log.fault().map_or(log_time_ms, |_| log_time_ms.max(step.wall_ms))
}

/// Whether the token of `session` has expired, although the log does not say so yet.
pub(crate) fn has_outlived_token(storage: &ReplicatedStorage, session: &str, step: &Step) -> bool {
    storage.is_logged_out_by(session, token_time_ms(storage, step))
}

/// Whether `session` is sent the messages of a room that it may not read.
fn is_in_closed_room(
    storage: &ReplicatedStorage,
    feeds: &Feeds,
    core: &Core,
    session: &str,
) -> bool {
    let info = core.presence.get(session);
    let rooms = info.map_or(&[] as &[RoomId], |info| info.rooms.as_slice());
    rooms.iter().any(|room_id| {
        let is_told = core.is_member_here(session, room_id) || feeds.is_replaying(session, room_id);
        is_told && !storage.may_read(session, room_id) && !ChatFault::OpenLive.is_planted()
    })
}

/// A guest may have taken the name `user`: ends the sessions here that had it before. One of them may have returned while the entry
/// was on its way.
pub(crate) fn end_former_owners(
    storage: &ReplicatedStorage,
    core: &mut Core,
    user: &str,
    step: &Step,
) {
    let sessions = core.presence.sessions_of(user).iter();
    let former = sessions.filter(|session| !storage.has_name(session, user));
    let here =
        former.filter_map(|session| Some((session.clone(), core.clients.get(session)?.conn)));
    for (session, conn) in here.collect::<Vec<_>>() {
        core.session_left(&session, step);
        core.refuse(conn, "", &Refusal::session_expired(), step);
    }
}

impl Logins {
    /// Disconnects clients that can only read, because the entry of their login could not be written. Nobody sees them or can remove
    /// them from a room. When they return, their rights are checked again.
    pub(crate) fn end_unseen_sessions(&mut self, core: &mut Core, step: &Step) {
        if !std::mem::take(&mut self.has_unseen) {
            return;
        }
        let unseen =
            core.conns_of(core.clients.keys().filter(|it| core.presence.get(it).is_none()));
        refuse_all(
            core,
            unseen,
            "your rights have changed, so others no longer see you online; connect again",
            step,
        );
    }
}
