//! ACCOUNT: how admins and operators manage accounts through any server.
//!
//! ```text
//!   roundtable user add bob      n2                                leader
//!          │─ ACCOUNT add bob ──▶│─ ACCOUNT add bob, forwarded ───▶│ an entry of the log
//!          │◀─ ACCOUNT done ─────│◀─ committed ────────────────────│
//!                                └ every server applies it, and ends the sessions that may not stay
//! ```
//!
//! An operator proves the cluster's key. Where there is none, it must be on the same machine as the server. An admin is
//! a client whose account has that role. Whether an admin may make a change is decided when the entry is applied, so a
//! change that was committed before counts.
//!
//! Promise: a session whose password or token no longer counts is closed by its server as soon as that server has applied
//! the change: normally a few milliseconds after its commit. A token expires by log time. So the leader of a quiet cluster appends a
//! NOOP within a second after the expiry.

use super::LogEngine;
use super::password::is_verifier;
use crate::domain::content::{AccessChange, AccountContent, AccountStatus, NewLogin, Position};
use crate::domain::ids::Name;
use crate::domain::request_checks::{check_id, invalid, parse};
use crate::domain::timestamp::not_before;
use crate::domain::{Entry, Message, MessageType, Secret};
use crate::error::RequestError;
use crate::network::ConnId;
use crate::server::core::Core;
use crate::server::core::connections::Blocked;
use crate::server::core::limits::{ClientLimits, REQUEST_WORK, TELL_WORK};
use crate::server::step::Step;

/// The most accounts in one answer.
const ACCOUNTS_TOLD: usize = 100;

impl LogEngine {
    /// Handles ACCOUNT of the client `session`, or of an operator without a session.
    pub(super) fn handle_account_request(
        &mut self,
        core: &mut Core,
        conn: ConnId,
        session: &str,
        msg: &Message,
        trusted: bool,
        step: &Step,
    ) -> Result<(), Blocked> {
        if let Ok(asked) = msg.content.parse() {
            return self.handle_own_login(core, (conn, session), msg, asked, step);
        }
        let asked: AccountContent = parse(msg)?;
        let (session, user) = match core.clients.get(session) {
            Some(client) => (session.to_string(), client.user.to_string()),
            None if core.is_operator(conn, trusted) => {
                (operator_session(core, conn), String::new())
            }
            None => return Err(RequestError::KeyNeeded.into()),
        };
        let message_id = msg.message_id.clone();
        if !user.is_empty() && !self.storage.may_request(&session, &asked) {
            return Err(not_allowed(message_id).into());
        }
        if let AccountContent::List { after } = asked {
            // On a server that lags, the list would be old, and the admin's rights may have ended.
            self.must_be_current(&conn.to_string(), msg)?;
            self.list_accounts(core, conn, msg, after.as_deref().unwrap_or_default(), step);
            return Ok(());
        }
        self.check_change(core, msg, &asked)?;
        // Others at the same address can use up the allowance. That must not stop an admin, or the closing of a room.
        if let AccountContent::Access { change: AccessChange::Invite(_), .. } = asked {
            core.may_write(&session, &message_id, step)?;
        }
        self.may_forward(&session, &message_id)?;
        core.note_written(&session, 1, 0, step);
        let mut entry =
            Message::new(MessageType::Account, user).with_id(message_id).with_content(&asked);
        entry.position = msg.position.clone().filter(|it| matches!(it, Position::Sequence(_)));
        self.forward(conn, &session, entry, step);
        // Each server then checks all its clients.
        core.charge(conn, REQUEST_WORK + core.presence.count_users() as u64 * TELL_WORK, step);
        Ok(())
    }

    /// Leader: whether `entry` names a position in the log, and accounts were changed after it. A stranger who relays an operator's
    /// encrypted request can hold it back, and deliver it after the operator has repeated it and has changed the account again.
    pub(super) fn is_outdated(&self, entry: &Message) -> bool {
        let Some(Position::Sequence(known)) = entry.position else { return false };
        let is_change =
            |it: &Entry| it.message_type == MessageType::Account && !it.content.is_empty();
        let mut waiting = self.storage.applied().max(known) + 1..=self.log.last();
        self.managed_at > known
            || waiting.any(|seq| self.log.log().read(seq).is_none_or(|it| is_change(&it)))
    }

    /// Leader: appends a change of an operator. If the log cannot take it now, it is lost.
    pub(super) fn change_accounts(&mut self, change: &AccountContent, step: &Step) {
        let mut entry = Message::new(MessageType::Account, "").with_content(change);
        entry.session = Some("operator".into());
        entry.timestamp =
            Some(not_before(self.storage.log_time_ms(), self.clocks.corrected(step).wall_ms));
        self.log.propose(entry, step);
    }

    /// Refuses a change that no server should apply.
    fn check_change(
        &self,
        core: &Core,
        msg: &Message,
        change: &AccountContent,
    ) -> Result<(), RequestError> {
        check_id(msg)?;
        if let AccountContent::Add { login, .. } | AccountContent::Reset { login, .. } = change
            && matches!(login, NewLogin::Verifier(verifier) if !is_verifier(verifier))
        {
            return Err(invalid(msg, "the verifier is not an Argon2id hash of the usual cost"));
        }
        let ClientLimits { accounts_max, rooms_max, .. } = core.config.limits;
        match change {
            AccountContent::Add { .. } if self.storage.count_accounts() >= accounts_max => {
                let reason = format!("there are {accounts_max} accounts (--accounts-max)");
                Err(RequestError::LimitReached { message_id: msg.message_id.clone(), reason })
            }
            AccountContent::Access { room, .. }
                if !self.storage.has_space_for_access_list(room, rooms_max) =>
            {
                let reason = format!("{rooms_max} rooms have an access list (--rooms-max)");
                Err(RequestError::LimitReached { message_id: msg.message_id.clone(), reason })
            }
            AccountContent::Revoke { token: Some(digits), .. } if digits.len() > 32 => {
                Err(invalid(msg, "the id of a token has 32 digits"))
            }
            AccountContent::Add { name, .. } if self.storage.is_erasing(name) => Err(invalid(
                msg,
                "the messages of this name are still being deleted; try again soon",
            )),
            AccountContent::Erase { .. } => {
                self.why_not_erase().map_or(Ok(()), |reason| Err(invalid(msg, &reason)))
            }
            AccountContent::Listed { .. } | AccountContent::Done => {
                Err(invalid(msg, "this is an answer, and nothing was asked"))
            }
            _ => Ok(()),
        }
    }

    fn list_accounts(
        &self,
        core: &mut Core,
        conn: ConnId,
        msg: &Message,
        after: &str,
        step: &Step,
    ) {
        let found = self.storage.accounts_after(after, ACCOUNTS_TOLD + 1);
        let mut accounts: Vec<AccountStatus> =
            found.map(|(name, account)| account.status(name)).collect();
        let has_more = accounts.len() > ACCOUNTS_TOLD;
        accounts.truncate(ACCOUNTS_TOLD);
        let last = accounts.last().filter(|_| has_more);
        let next = last.and_then(|account| account.name.parse::<Name>().ok());
        core.charge_told(conn, accounts.len(), step);
        reply(core, conn, &msg.message_id, &AccountContent::Listed { accounts, next }, step);
    }

    /// After a change of accounts or access lists: ends the sessions here that may no longer use their name.
    /// Disconnects clients that are in a room which they may no longer read. They reconnect without it.
    pub(super) fn end_invalid_sessions(&mut self, core: &mut Core, step: &Step) {
        self.next_expiry_ms = self.storage.next_expiry_ms();
        let clients: Vec<(String, ConnId, String)> = core
            .clients
            .iter()
            .map(|(session, client)| (session.clone(), client.conn, client.user.to_string()))
            .collect();
        self.end_unseen_sessions(core, step);
        for (session, conn, name) in clients {
            if self.storage.account(&name).is_none() {
                self.end_former_owners(core, &name, step);
            }
            if !core.clients.contains_key(&session) {
                continue;
            }
            if !self.storage.may_stay(&session, &name) || self.has_outlived_token(&session, step) {
                log::info!("the login of {name} no longer counts: its session ends");
                // Its name is free at once, and its memberships end.
                core.session_left(&session, step);
                let message_id = String::new();
                core.refuse(conn, &RequestError::PasswordNeeded { message_id, name }, step);
            } else if self.is_in_closed_room(core, &session) {
                let reason = "you may no longer read one of your rooms".into();
                let message_id = String::new();
                core.refuse(conn, &RequestError::NotReady { message_id, reason }, step);
            }
        }
    }

    /// The time by which tokens expire. It is the log time, unless that may stand still because the disk is full.
    pub(super) fn token_time_ms(&self, step: &Step) -> u64 {
        let log_time_ms = self.storage.log_time_ms();
        step.log.fault().map_or(log_time_ms, |_| log_time_ms.max(step.wall_ms))
    }

    /// Whether the token of `session` has expired, although the log does not say so yet.
    pub(super) fn has_outlived_token(&self, session: &str, step: &Step) -> bool {
        self.storage.is_logged_out_by(session, self.token_time_ms(step))
    }

    /// Disconnects clients that can only read, because the entry of their login could not be written. Nobody sees them or can remove
    /// them from a room. When they return, their rights are checked again.
    pub(super) fn end_unseen_sessions(&mut self, core: &mut Core, step: &Step) {
        if !std::mem::take(&mut self.has_unseen) {
            return;
        }
        let is_unseen = |session: &String| core.presence.get(session).is_none();
        let clients = core.clients.iter().filter(|(session, _)| is_unseen(session));
        let unseen: Vec<ConnId> = clients.map(|(_, client)| client.conn).collect();
        for conn in unseen {
            let reason = "rights have changed, and others do not see you; connect again".into();
            let message_id = String::new();
            core.refuse(conn, &RequestError::NotReady { message_id, reason }, step);
        }
    }

    /// Whether `session` is sent the messages of a room that it may not read.
    fn is_in_closed_room(&self, core: &Core, session: &str) -> bool {
        let info = core.presence.get(session);
        let rooms = info.map_or(&[] as &[String], |info| info.rooms.as_slice());
        self.storage.has_access_lists()
            && rooms.iter().any(|room_id| {
                let is_told =
                    core.is_member_here(session, room_id) || self.is_replaying(session, room_id);
                is_told && !self.storage.may_read(session, room_id)
            })
    }

    /// The connection `conn` has closed. Changes that its operator requested are not forwarded again.
    pub(super) fn forget_changes(&mut self, core: &Core, conn: ConnId) {
        self.forwards.drop_session(&operator_session(core, conn));
    }
}

impl Core {
    /// Whether the sender of the first message on `conn` may manage accounts. `trusted` says that it has proven the
    /// cluster's key, or that there is none.
    fn is_operator(&self, conn: ConnId, trusted: bool) -> bool {
        let addr = self.conns.get(&conn).map(|conn| conn.addr.ip().to_canonical());
        trusted && (self.config.key.is_some() || addr.is_some_and(|addr| addr.is_loopback()))
    }
}

/// The session under which the changes of an operator are forwarded. No client can have it.
pub(super) fn operator_session(core: &Core, conn: ConnId) -> String {
    Secret::id_without(&format!("operator {} {}", core.config.incarnation, conn.0))
}

/// The error for a client whose role is too low, or that a room does not let in.
pub(super) fn not_allowed(message_id: String) -> RequestError {
    let reason = "your role, the access list or the rules of the room do not allow this".into();
    RequestError::NotAllowed { message_id, reason }
}

/// A change was applied: answers the admin or operator who requested it.
pub(super) fn answer_change(core: &Core, conn: ConnId, message_id: &str, step: &Step) {
    reply(core, conn, message_id, &AccountContent::Done, step);
}

fn reply(core: &Core, conn: ConnId, message_id: &str, content: &AccountContent, step: &Step) {
    let answer = Message::new(MessageType::Account, core.server_id.as_str())
        .with_id(message_id)
        .with_content(content);
    step.cm.send_to_conn(conn, &answer.to_frame());
}
