//! What happens to a [login](super::logins) after its entry was applied: it is checked again, and later renewed.

use super::LogEngine;
use super::forwarding::Outgoing;
use crate::domain::content::Registration;
use crate::domain::request_checks::invalid;
use crate::domain::secret::password_fault;
use crate::domain::{Message, MessageType};
use crate::error::RequestError;
use crate::network::ConnId;
use crate::server::chat_state::SESSION_KEPT_MS;
use crate::server::core::Core;
use crate::server::step::Step;

/// A connected session is registered again after this much silence, in milliseconds.
const RENEW_AFTER_MS: u64 = SESSION_KEPT_MS / 2;

impl LogEngine {
    /// Whether the entry for `msg`, a CLIENT_JOIN, still counts. Later entries may have been applied before the request is handled again.
    /// `epoch` is the number of its connection. Returns whether `session` has logged in to an account.
    pub(super) fn check_applied_login(
        &self,
        core: &Core,
        msg: &Message,
        session: &str,
        epoch: u64,
    ) -> Result<bool, RequestError> {
        let (message_id, name) = (msg.message_id.clone(), msg.sender_id.clone());
        let online = core.presence.get(session);
        if let Some(later) = online.filter(|it| it.epoch > epoch) {
            // The client has connected again, and that entry is applied too.
            return Err(RequestError::SessionMoved { node: later.node.to_string() });
        }
        let is_known = self.storage.is_logged_in(session, &name);
        if !is_known && (self.storage.account(&name).is_some() || !core.takes_guests()) {
            // The account is newer than the entry, or the login no longer counts.
            return Err(RequestError::PasswordNeeded { message_id, name });
        }
        if !self.storage.has_name(session, &name) || !self.storage.may_stay(session, &name) {
            // A later entry has renamed the session, has given its name to another guest, or has removed its account.
            return Err(RequestError::SessionExpired { message_id });
        }
        let here = Some(&core.config.incarnation);
        if !online.is_some_and(|it| it.epoch == epoch && it.server.as_ref() == here) {
            // Nobody would see this client, or could remove it from a room.
            let reason = "the session has ended during the login; connect again".into();
            return Err(RequestError::NotReady { message_id, reason });
        }
        Ok(is_known)
    }

    /// Whether the `password` in `msg`, a CLIENT_JOIN, creates an account. In the first protocol it may be short.
    pub(super) fn registers(
        &self,
        core: &Core,
        conn: ConnId,
        msg: &Message,
        password: &str,
    ) -> Result<bool, RequestError> {
        let registers = core.limits.is_registration_open
            && self.storage.account(&msg.sender_id).is_none()
            && !self.storage.is_erasing(&msg.sender_id)
            && self.storage.count_accounts() < core.config.limits.accounts_max;
        let may_be_short = !password.is_empty() && core.first_client(conn).is_some();
        match password_fault(password) {
            Some(fault) if registers && !may_be_short => Err(invalid(msg, &fault)),
            _ => Ok(registers),
        }
    }

    /// Renews the registration of connected sessions that have been silent for long.
    pub(super) fn renew_sessions(&mut self, core: &mut Core, step: &Step) {
        if self.log.leader().is_none() {
            // No session expires because of this: half a day is left.
            return;
        }
        for (session, client) in &core.clients {
            let Some(known) = self.storage.session(session) else { continue };
            if step.wall_ms <= known.used_ms.saturating_add(RENEW_AFTER_MS) {
                continue;
            }
            // If it takes a day to commit this, the session counts as used until then, and may expire.
            let renewal = Registration { since: known.used_ms, ..Registration::default() };
            let msg = Message::new(MessageType::ClientJoin, &*client.user).with_content(&renewal);
            let msg = Message { session: Some(session.clone()), ..msg };
            self.forwards.push(session, Outgoing { conn: client.conn, since: step.now, msg });
        }
    }
}
