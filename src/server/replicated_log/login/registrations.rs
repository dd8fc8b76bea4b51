//! The entry of a [login](super): it is queued, checked again when it was applied, and later renewed.

use std::sync::Arc;

use super::password::Proof;
use super::validity::why_ended;
use super::{LogEngine, Login, Logins};
use crate::domain::secret::password_refusal;
use crate::protocol::content::{ClientJoin, Connection, Registration};
use crate::protocol::{Message, Refusal};
use crate::server::chat_state::accounts::factor::WithFactor;
use crate::server::chat_state::{ReplicatedStorage, SESSION_KEPT_MS};
use crate::server::core::limits::Writer;
use crate::server::core::{Core, Incoming};
use crate::server::replicated_log::forwarding::Outgoing;
use crate::server::replicated_log::pipeline::Answer;
use crate::server::step::Step;

/// A connected session is registered again after this much silence, in milliseconds.
const RENEW_AFTER_MS: u64 = SESSION_KEPT_MS / 2;

impl LogEngine {
    /// The client may join: queues the entry with which its session comes online here.
    pub(super) fn place_login(
        &mut self,
        core: &mut Core,
        request: Incoming,
        join: &ClientJoin,
        proof: Option<Proof>,
    ) {
        let Incoming { conn, session, user, step, .. } = request;
        if self.storage.session(session).is_none() {
            core.note_login(conn, Writer::new(session, user, proof.is_some()), step);
        }
        let (authenticated, proof) = (proof.is_some(), proof.unwrap_or_default());
        let epoch = core.presence.next_epoch(session, join.connection);
        let profile = join.profile.clone().filter(|profile| profile.is_valid_for(user));
        let registration = Registration {
            // Not the log time: after a quiet day, any entry before this one would make the new session look a day old.
            // Not this clock alone either, because the leader's may be far ahead of it.
            since: join.since.unwrap_or_else(|| self.storage.log_time_ms().max(step.wall_ms)),
            authenticated,
            checked: proof.checked,
            token: proof.token,
            verifier: proof.verifier,
            // As far as this server knows, nobody else uses the name of a guest.
            free_at: if authenticated { 0 } else { self.storage.applied() },
            connection: Some(Connection { epoch, profile: profile.map(Arc::new) }),
        };
        let content = WithFactor { registration, factor: proof.factor };
        let entry = Message::entry(user, &content);
        let id = self.change_presence(core, conn, session, entry, step);
        self.logins.set(conn, Login::Placed { id, epoch });
    }

    /// Renews the registration of connected sessions that have been silent for long.
    pub(crate) fn renew_sessions(&mut self, core: &Core, sessions: &[String], step: &Step) {
        if self.log.leader().is_none() {
            // No session expires because of this: half a day is left.
            return;
        }
        let now_ms = self.storage.log_time_ms().max(step.wall_ms);
        for (session, client) in sessions.iter().filter_map(|id| core.clients.get_key_value(id)) {
            let Some(known) = self.storage.session(session) else { continue };
            if now_ms <= known.used_ms.saturating_add(RENEW_AFTER_MS) {
                continue;
            }
            // If it takes a day to commit this, the session counts as used until then, and may expire.
            let renewal = Registration { since: known.used_ms, ..Registration::default() };
            let msg = Message::entry(&*client.user, &renewal);
            let msg = Message { session: Some(session.clone()), ..msg };
            self.forwards.push(session, Outgoing { conn: client.conn, since: step.now, msg });
        }
    }
}

impl Logins {
    /// A CLIENT_JOIN of this server was applied: the login that waits for it goes on.
    pub(crate) fn answer_login(&mut self, core: &mut Core, answer: &Answer, step: &Step) {
        if let Some(attempt) = self.by_conn.get_mut(&answer.conn)
            && let Login::Placed { id, epoch } = &attempt.login
            && *id == answer.entry.message_id
        {
            let outcome = answer.applied.refusal().map_or(Ok(()), Err);
            attempt.login = Login::Applied { epoch: *epoch, outcome };
            step.cm.resume(answer.conn);
        } else if answer.is_connected(core) {
            // The client did not send a renewal itself, so there is no request to name.
            answer.refuse(core, "", step);
        }
    }
}

/// Whether the entry for `request`, a CLIENT_JOIN, still counts. Later entries may have been applied before the request is handled again.
/// `epoch` is the number of its connection. Returns whether `session` has logged in to an account.
pub(crate) fn check_applied_login(
    storage: &ReplicatedStorage,
    core: &Core,
    request: Incoming,
    epoch: u64,
) -> Result<bool, Refusal> {
    let Incoming { session, user, .. } = request;
    let name = user.to_string();
    let online = core.presence.get(session);
    if let Some(later) = online.filter(|it| it.epoch > epoch) {
        // The client has connected again, and that entry is applied too.
        return Err(Refusal::session_moved(&later.node));
    }
    let is_known = storage.is_logged_in(session, &name);
    if !is_known && (storage.account(&name).is_some() || !core.takes_guests()) {
        // The account is newer than the entry, or the login no longer counts.
        return Err(why_ended(storage, core, session, name.into()));
    }
    if !storage.has_name(session, &name) || !storage.may_stay(session, &name) {
        // A later entry has renamed the session, has given its name to another guest, or has removed its account.
        return Err(Refusal::session_expired());
    }
    let here = Some(&core.config.incarnation);
    if !online.is_some_and(|it| it.epoch == epoch && it.server.as_ref() == here) {
        // Nobody would see this client, or could remove it from a room.
        let reason = "the session has ended during the login; connect again";
        return Err(Refusal::not_ready(reason));
    }
    Ok(is_known)
}

/// Whether the `password` in `msg`, a CLIENT_JOIN, creates an account.  
pub(crate) fn registers(
    storage: &ReplicatedStorage,
    core: &Core,
    request: Incoming,
    password: &str,
) -> Result<bool, Refusal> {
    let msg = request.msg;
    let registers = core.settings.is_registration_open
        && !super::by_address::names_address(msg)
        && storage.account(&msg.sender_id).is_none()
        && !storage.is_erasing(&msg.sender_id)
        && storage.count_accounts() < core.config.limits.accounts_max;
    if registers && let Ok(name) = msg.sender_id.parse() {
        storage.people.must_not_be_retired(&name)?;
    }
    match password_refusal(password) {
        Some(fault) if registers => Err(Refusal::invalid(fault)),
        _ => Ok(registers),
    }
}
