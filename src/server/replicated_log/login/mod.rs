//! Logins: registers sessions, and checks passwords and tokens.
//!
//! ```text
//!   CLIENT_JOIN with a password        with a token      with the secret of a session      without any: a guest
//!        │ waits                            │                       │                             │
//!        ▼                                  │                       │                             │
//!   HashJob: a thread of its own            │                       │                             │
//!        │ correct                          │                       │                             │
//!        ▼                                  ▼                       ▼                             ▼
//!   CLIENT_JOIN in the log: the session is online at this server, and a guest's name is its own
//!        │ applied
//!        ▼
//!   welcome: from here on every server takes the session's secret instead of the password
//! ```
//!
//! A waiting request is retried whenever something changed ([`Flow::Wait`](crate::server::Flow::Wait)). [`Logins`]
//! keeps its progress.
//!
//! Promise: only sessions that logged in can use a name with an account. Only an operator, an admin or an invitation
//! creates accounts ([`account`](super::commands::account)); a password does only with `--registration open`. Where guests are refused, no client can
//! find out which names have an account. Clients that guess
//! passwords or flood the server delay others by only a few checks ([`queue`]).
//!
//! Price: one hash for each new session with a password, and an entry in the log for each connection.

use std::collections::BTreeMap;
use std::mem;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use self::credentials::{has_logged_in, passwords_of, proof_of_token, token_of};
use self::password::{HashJob, Hashed, Proof};
use self::queue::{Guesses, LoginQueue};
use self::registrations::{check_applied_login, registers};
use self::validity::{TIME_IN_DOUBT, only_seems_expired};
use super::LogEngine;
use crate::domain::{Token, UserId};
use crate::network::ConnId;
use crate::network::fairness::source_of;
use crate::protocol::content::{ClientJoin, LoginStatus, Position, Profile};
use crate::protocol::peer::contents::Passage;
use crate::protocol::{Refusal, Wait};
use crate::server::chat_state::sessions::SESSIONS_MAX;
use crate::server::chat_state::{Account, Denial, ReplicatedStorage};
use crate::server::core::connections::{HASH_WAIT_MAX, WAIT_MAX};
use crate::server::core::limits::Writer;
use crate::server::core::{Core, Handled, Incoming, not_ready};
use crate::server::replicated_log::commands::organisation::open_invitation;
use crate::server::step::Step;

pub(crate) mod by_address;
mod credentials;
pub(super) mod factor;
pub(crate) mod move_code;
pub mod password;
pub(super) mod proof;
mod queue;
mod registrations;
pub(super) mod validity;

/// The reason given when the processors cannot keep up.
const CROWDED: &str = "too many people log in at the moment";

/// The reason given when an account has [`SESSIONS_MAX`] sessions.
const MANY_SESSIONS: &str = "this user has too many sessions; end some";

/// The reason given when the sessions of an account have used up its [share](crate::server::core::limits) of the time.
const BUSY_USER: &str = "this user's sessions use too much of the server's time";

/// When a refused login may try again.
const TRY_AGAIN: Duration = Duration::from_secs(5);

/// The login of a connection. A client may try again on the same connection, also with another name.
#[derive(Debug)]
struct Attempt {
    /// Unique on this server.
    number: u64,
    /// The message id of the request, the session and the user. What was proven counts for nothing else.
    request: [String; 3],
    login: Login,
}

/// The progress of an [`Attempt`].
#[derive(Debug, Default)]
enum Login {
    /// Nothing was done yet.
    #[default]
    Begun,
    /// It waits to be hashed, or is being hashed. It came from this source address.
    Hashing(IpAddr),
    /// Its job was dropped in favour of others, or its result does not count.
    Displaced,
    /// It was hashed.
    Hashed(Option<Proof>),
    /// The client may join. The entry of its session, with this id and number of the connection, is not applied yet.
    Placed { id: String, epoch: u64 },
    /// The entry was applied, or refused.
    Applied { epoch: u64, outcome: Result<(), Denial> },
}

/// The password checks of this server.
#[derive(Debug, Default)]
pub(crate) struct Logins {
    by_conn: BTreeMap<ConnId, Attempt>,
    /// When each connection has logged in with the password: see [`proof`].
    password_proven_at: BTreeMap<ConnId, Instant>,
    /// The number of the last attempt.
    last: u64,
    /// Contains only connections in `by_conn`.
    queue: LoginQueue,
    guesses: Guesses,
    refused: u64,
    wrong: u64,
    /// Whether a client here may have logged in without an entry, so that others do not see it.
    has_unseen: bool,
    checked: validity::Checked,
}

impl Logins {
    /// How many passwords are waiting, were refused, and were wrong, for `roundtable status`.
    pub(crate) fn status(&self) -> LoginStatus {
        LoginStatus { waiting: self.queue.len() as u64, refused: self.refused, wrong: self.wrong }
    }

    /// The sessions whose client a connection is about to become.
    pub(crate) fn awaited_sessions(&self) -> impl Iterator<Item = &String> {
        let placed = self
            .by_conn
            .values()
            .filter(|it| matches!(it.login, Login::Placed { .. } | Login::Applied { .. }));
        placed.map(|Attempt { request: [_, session, _], .. }| session)
    }

    fn set(&mut self, conn: ConnId, login: Login) {
        if let Some(attempt) = self.by_conn.get_mut(&conn) {
            attempt.login = login;
        }
    }

    /// Refuses a login for now.
    fn refuse(&mut self, reason: &'static str, pause: Duration) -> Refusal {
        self.refused += 1;
        too_many(reason, pause)
    }

    /// Queues the password of a client for checking, unless too many are waiting or this client is guessing. With an
    /// invitation, queues the new password, which only has to be hashed.
    fn queue_password(
        &mut self,
        storage: &ReplicatedStorage,
        core: &Core,
        request: Incoming,
        join: &ClientJoin,
    ) -> Handled {
        let Incoming { conn, user, msg, step, .. } = request;
        // What the client has typed: the user name or an address.
        let name = &msg.sender_id;
        let invitation = token_of(storage, user, join, step).map(|(id, _)| id);
        let invitation = invitation.or(open_invitation(storage, core, request, join)?);
        let token = join.password.as_deref().and_then(Token::parse);
        if let Some(token) = token.filter(|_| invitation.is_none()) {
            if only_seems_expired(storage, user, token.id().lasting()) {
                return Err(Refusal::not_ready(TIME_IN_DOUBT));
            }
            // A token that is not valid is no password either. Nobody can guess one, so this needs no pause.
            self.wrong += 1;
            return Err(Refusal::wrong_password());
        }
        let (password, new_password) = passwords_of(join, invitation.is_some())?;
        let Some(address) = core.conns.get(&conn).map(|conn| conn.addr.ip()) else { return Ok(()) };
        let Some(attempt) = self.by_conn.get(&conn).map(|known| known.number) else {
            return Ok(());
        };
        let registers = registers(storage, core, request, password)?;
        let (source, logins) = (source_of(address), self);
        // Nobody can guess an invitation.
        if invitation.is_none()
            && let Some(pause) = logins.guesses.pause(source, name, step.now)
        {
            let reason = "too many wrong passwords came from your address";
            return Err(logins.refuse(reason, pause));
        }
        let verifier = match invitation {
            None => storage.account(user).and_then(Account::password).map(Into::into),
            Some(_) => None,
        };
        // Where guests are refused, clients must not find out which names have an account.
        let has_queue =
            verifier.is_some() || !core.takes_guests() || by_address::names_address(msg);
        let account = if has_queue { name.clone() } else { UserId::default() };
        let job = HashJob {
            conn,
            attempt,
            source,
            name: name.to_string(),
            password: password.into(),
            new_password: new_password.map(Into::into),
            verifier,
            proof: Proof {
                checked: storage.applied(),
                token: invitation,
                registers,
                ..Proof::default()
            },
        };
        let (is_taken, displaced) = logins.queue.push(&account, job);
        if let Some(displaced) = displaced {
            logins.set(displaced, Login::Displaced);
            step.cm.resume(displaced);
        }
        if !is_taken {
            let reason = "too many logins from your address are queued";
            return Err(logins.refuse(reason, TRY_AGAIN));
        }
        logins.set(conn, Login::Hashing(source));
        Ok(())
    }
}

fn too_many(reason: &'static str, pause: Duration) -> Refusal {
    let seconds = pause.as_millis().div_ceil(1000) as u64;
    Refusal::too_many_logins(reason, seconds)
}

impl LogEngine {
    /// Whether a client may join as `session`. It waits until all servers know that the session is online here. Returns true
    /// if it has logged in, now or before, and false if it is a guest.
    pub(crate) fn check_login(
        &mut self,
        core: &mut Core,
        request: Incoming,
        join: &ClientJoin,
    ) -> Handled<bool> {
        let Incoming { conn, session, user, step, .. } = request;
        let reason = "the login is not committed yet";
        let waits = Refusal::not_ready(reason);
        match self.attempt(core, request) {
            Login::Placed { .. } => return Err(waits.after(Wait::Answer(WAIT_MAX))),
            &mut Login::Applied { outcome: Ok(()), epoch } => {
                let is_known = check_applied_login(&self.storage, core, request, epoch)?;
                self.logins.by_conn.remove(&conn);
                return Ok(is_known);
            }
            Login::Applied { outcome: Err(Denial::Expired), .. } => {
                return Err(Refusal::session_expired());
            }
            // If it was refused, the account or the owner of the name has changed since the check.
            _ => {}
        }
        self.logins.password_proven_at.remove(&conn);
        // The id of a session without a secret proves nothing: it may repeat after a disk was replaced.
        let is_known = join.secret.is_some() && has_logged_in(&self.storage, core, request);
        let proof = if !is_known && join.password.is_some() {
            Some(self.check_password(core, request, join)?)
        } else {
            None
        };
        if !is_known && proof.is_none() {
            check_guest(&self.storage, core, request, join)?;
        }
        let is_new = self.storage.session(session).is_none();
        let writer = Writer::new(session, user, is_known || proof.is_some());
        if step.log.fault().is_some() || is_new && !core.may_log_in(conn, writer, step) {
            if is_new
                && core.clients.values().filter(|it| *it.user == *user).count() >= SESSIONS_MAX
            {
                return Err(self.logins.refuse(MANY_SESSIONS, TRY_AGAIN));
            }
            // No entry will check whether the account has changed while the password was hashed.
            if proof
                .as_ref()
                .is_some_and(|it| !self.storage.accepts_login(user, it.checked, it.token))
            {
                return Err(Refusal::wrong_password());
            }
            let has_code = proof.as_ref().is_some_and(|it| it.factor.is_some());
            if has_code || !is_known && self.storage.people.is_restricted(user) {
                // Only an entry decides about a code. Without one, a restricted guest would read what a stranger reads.
                return Err(waits.after(Wait::Change));
            }
            // Without an entry, this server may be behind the client, and would repeat private messages.
            if let Some(Position::Sequence(after)) = join.after {
                self.must_have_applied(after)?;
            }
            // The client can still read. Others do not see it.
            self.logins.has_unseen = true;
            return Ok(is_known || proof.is_some());
        }
        core.check_session(request, join.connection)?;
        // Only who has logged in learns this. Without the check an entry would be written for each attempt.
        if core.presence.is_one_too_many(session, user) {
            return Err(self.logins.refuse(MANY_SESSIONS, TRY_AGAIN));
        }
        let real_name = |profile: Option<&Profile>| profile.map(|it| it.real_name.clone());
        let known = real_name(core.presence.get(session).and_then(|it| it.profile.as_deref()));
        let is_changed = known.is_some() && known != real_name(join.profile.as_ref());
        let told = if is_changed { core.count_acquaintances(session) } else { 0 };
        if (is_known || proof.is_some()) && !core.may_pay_login(user, told, step) {
            return Err(self.logins.refuse(BUSY_USER, Duration::from_secs(1)));
        }
        if proof.as_ref().is_some_and(|proof| proof.token.is_none() || proof.verifier.is_some()) {
            self.logins.password_proven_at.insert(conn, step.now);
        }
        self.place_login(core, request, join, proof);
        Err(waits.after(Wait::Answer(WAIT_MAX)))
    }

    /// The progress of the login that `conn` requests: message id, session and user. Ends another one of the same connection.
    fn attempt(&mut self, core: &mut Core, request: Incoming) -> &mut Login {
        let Incoming { conn, session, user, msg, step } = request;
        let request = [&msg.message_id, session, user];
        if self.logins.by_conn.get(&conn).is_none_or(|known| known.request != request) {
            self.forget_login(core, conn, step);
            self.logins.last += 1;
        }
        let number = self.logins.last;
        let begin = || Attempt { number, request: request.map(String::from), login: Login::Begun };
        &mut self.logins.by_conn.entry(conn).or_insert_with(begin).login
    }

    /// Advances the password check of `msg` by one step. Returns the proof once the password is known to be correct.
    fn check_password(
        &mut self,
        core: &mut Core,
        request: Incoming,
        join: &ClientJoin,
    ) -> Handled<Proof> {
        let Incoming { conn, msg, .. } = request;
        let busy = too_many(CROWDED, TRY_AGAIN).after(Wait::Answer(HASH_WAIT_MAX));
        let Some(attempt) = self.logins.by_conn.get_mut(&conn) else { return Err(busy) };
        match mem::take(&mut attempt.login) {
            Login::Hashed(Some(proof)) => {
                let factor = factor::check(&self.storage, core.settings.passwords, request)?;
                return Ok(Proof { factor, ..proof });
            }
            Login::Applied { outcome: Err(Denial::WrongCode), .. } => {
                self.logins.wrong += 1;
                return Err(factor::wrong_code());
            }
            Login::Hashed(None) => return Err(Refusal::wrong_password()),
            Login::Displaced => return Err(self.logins.refuse(CROWDED, TRY_AGAIN)),
            hashing @ Login::Hashing(_) => attempt.login = hashing,
            Login::Begun | Login::Placed { .. } | Login::Applied { .. } => {
                // This server must know the accounts and tokens that were committed before.
                self.must_be_current(&conn.to_string(), msg)?;
                if let Some(proof) =
                    proof_of_token(&self.storage, core.settings.passwords, request, join)?
                {
                    return Ok(proof);
                }
                self.logins.queue_password(&self.storage, core, request, join)?;
            }
        }
        Err(busy)
    }

    /// The next password to check, on a worker thread, which then calls [`hashed`](Self::hashed).
    pub fn next_hash_job(&mut self) -> Option<HashJob> {
        self.logins.queue.pop()
    }

    /// Whether a password waits to be checked.
    pub(crate) fn has_hash_job(&self) -> bool {
        self.logins.queue.len() > 0
    }

    /// A password was checked.
    pub fn hashed(&mut self, core: &mut Core, hashed: Hashed, step: &Step) {
        let Hashed { conn, attempt, source, name, proof } = hashed;
        let logins = &mut self.logins;
        // Guesses that were queued at the same time must not pass the pause that the first ones have earned.
        let is_invited = proof.as_ref().is_some_and(|proof| proof.token.is_some());
        let login = if !is_invited && logins.guesses.pause(source, &name, step.now).is_some() {
            Login::Displaced
        } else {
            logins.wrong += u64::from(proof.is_none());
            logins.guesses.note(source, name, proof.is_some(), step.now);
            if !core.takes_guests() {
                logins.guesses.forget_users();
            }
            Login::Hashed(proof)
        };
        let known = logins.by_conn.get_mut(&conn);
        // The connection may have gone on to another name.
        if let Some(known) = known.filter(|known| known.number == attempt) {
            known.login = login;
            // It now waits for the log, with a new timeout.
            let known = core.conns.get_mut(&conn);
            if let Some(waiting) = known.and_then(|conn| conn.waiting.as_mut()) {
                waiting.since = step.now;
            }
            step.cm.resume(conn);
        }
    }

    /// Ends the login of `conn`, because the connection has closed.
    pub(crate) fn forget_login(&mut self, core: &mut Core, conn: ConnId, step: &Step) {
        self.reads.forget(&conn.to_string());
        self.logins.password_proven_at.remove(&conn);
        let Some(Attempt { request: [_, session, _], login, .. }) =
            self.logins.by_conn.remove(&conn)
        else {
            return;
        };
        match login {
            Login::Hashing(source) => self.logins.queue.forget(source, conn),
            Login::Placed { id, .. } => _ = self.forwards.done(&session, &id),
            // All servers believe that the client is here.
            Login::Applied { outcome: Ok(()), .. } if !core.clients.contains_key(&session) => {
                core.announce_as(Passage::ClientLeave, &session, "", true, step);
            }
            _ => {}
        }
    }
}

/// Whether a client without a password may join as `session`, which has not logged in as far as this server knows.
fn check_guest(
    storage: &ReplicatedStorage,
    core: &mut Core,
    request: Incoming,
    join: &ClientJoin,
) -> Handled {
    let Incoming { session, user, step, .. } = request;
    if storage.is_erasing(user) && storage.account(user).is_none() && core.takes_guests() {
        return Err(not_ready("this name is not free yet"));
    }
    let known = storage.session(session);
    if core.takes_guests() && storage.account(user).is_none() {
        if known.is_some_and(|known| known.login.is_some()) {
            // The account of this session was removed. Its client starts a new session as a guest.
            return Err(Refusal::session_expired());
        }
        // A server that has restarted counts sessions of the past as present for a grace time. The log knows who owns the name.
        if storage.has_name(session, user) && storage.owner_since(user).is_some() {
            return Ok(());
        }
        let holder = core.presence.holder_of_name(user, session, step.now);
        return match holder.map(|(holder, info)| (holder.to_string(), info.node.clone())) {
            Some((holder, node)) => Err(core.await_name(request, &holder, &node)),
            None => Ok(()),
        };
    }
    let error = Refusal::password_needed(user);
    // The session may have logged in on another server, and that entry may not be applied here yet.
    let may_follow = known.is_none() && join.since.is_some();
    Err(if may_follow { error.after(Wait::Change) } else { error })
}
