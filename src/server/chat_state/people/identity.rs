//! Who has sent an entry: the owners of names, the registration of sessions, and the entries that a session has sent before.

use super::People;
use super::accounts::Account;
use super::accounts::factor::FactorProof;
use super::sessions::SESSION_KEPT_MS;
use crate::domain::ids::Name;
use crate::domain::{Index, TokenId};
use crate::protocol::Message;
use crate::protocol::content::{NewName, Registration};
use crate::server::chat_state::marks::notes::ALL_ROOMS;
use crate::server::chat_state::{Denial, Effect, PeopleEditor};
use crate::server::planted;

impl People {
    /// Why the sender of `entry` may not act under its name, if that is so.
    pub(crate) fn fault_of_sender(&self, id: &str, entry: &Message) -> Option<Denial> {
        match self.session(id).filter(|known| known.user == entry.sender_id) {
            None => Some(Denial::Expired),
            Some(known) if !self.may_stay(id, &known.user) => Some(Denial::NotAuthenticated),
            Some(_) => None,
        }
    }

    /// The effect of `entry` of the session `id`, unless that may act, and has certainly not sent this entry before.
    pub(crate) fn unless_new(&self, entry: &Message, id: &str) -> Option<Effect> {
        let message_id = &entry.message_id;
        let known = self.session(id).filter(|known| known.user == entry.sender_id);
        let Some(session) = known else { return Some(Effect::Refused(Denial::Expired)) };
        if !self.is_valid(session) {
            return Some(Effect::Refused(Denial::NotAuthenticated));
        }
        if session.contains(message_id) && !planted::no_duplicate_check() {
            return Some(Effect::Duplicate);
        }
        session.has_forgotten(message_id).then_some(Effect::Refused(Denial::Expired))
    }

    /// Notes that `entry` of the session `id` is applied.
    pub(crate) fn remember(&mut self, entry: &Message, id: &str) {
        if let Some(session) = self.sessions.get_mut(id) {
            session.remember(&entry.message_id, self.now.ms);
        }
    }

    /// Whether the message `message_id` of `session` was applied, as far as that is remembered.
    pub(crate) fn contains(&self, session: &str, message_id: &str) -> bool {
        self.session(session).is_some_and(|known| known.contains(message_id))
    }

    /// Whether `msg` is a CHAT that was applied before.
    pub(crate) fn has_stored(&self, msg: &Message) -> bool {
        let is_known = |(session, message_id)| self.contains(session, message_id);
        msg.is_chat() && msg.duplicate_key().is_some_and(is_known)
    }

    /// The account that `session` is logged in to, and the token that it used.
    pub(crate) fn own_login(&self, session: &str) -> Option<(Name, &Account, Option<TokenId>)> {
        let known = self.session(session)?;
        let login = known.login.filter(|_| self.is_logged_in(session, &known.user))?;
        Some((known.user.parse().ok()?, self.account(&known.user)?, login.token()))
    }

    /// The index since which the name `user` has its present owner: an account, or else a guest.
    pub(crate) fn owner_since(&self, user: &str) -> Option<Index> {
        let account = self.account(user).map(|account| account.since);
        account.or_else(|| self.sessions.guest(user).map(|session| session.since))
    }

    /// Whether the name `user` has had the same owner since the entry `seq`, which gave it a right.
    pub(crate) fn is_still_owned(&self, user: &str, seq: Index) -> bool {
        self.owner_since(user).is_some_and(|owner| owner < seq)
    }

    /// Whether nobody has taken the name `user` after the index `free_at`, at which nobody used it.
    pub(crate) fn is_free(&self, user: &str, free_at: Index) -> bool {
        self.owner_since(user).is_none_or(|since| since <= free_at)
    }

    /// Whether `user` is the name of `session`, and no other guest has taken it. A client chooses the name in its CLIENT_JOIN, but only
    /// this says who it is.
    pub(crate) fn has_name(&self, session: &str, user: &str) -> bool {
        self.session(session).is_some_and(|known| known.user == user)
            && self.sessions.guest(user).is_none_or(|owner| owner.id() == session)
    }

    /// The index after which `session` may read the conversations of its user. `None` if the name is not its own.
    pub(crate) fn reads_since(&self, session: &str) -> Option<Index> {
        let known = self.session(session)?;
        let guest = self.sessions.guest(&known.user);
        let is_owner = known.login.is_some() || guest.is_some_and(|guest| guest.id() == session);
        self.owner_since(&known.user).filter(|_| is_owner && self.may_stay(session, &known.user))
    }

    /// Whether `said`, a message under the name of `user`, belongs to this session or to its account.
    pub(crate) fn is_own(&self, said: &Message, (session, user): (&str, &str)) -> bool {
        let of_user = self.account(user).is_some_and(|account| said.seq > Some(account.since));
        self.may_stay(session, user) && (said.session.as_deref() == Some(session) || of_user)
    }
}

impl PeopleEditor<'_> {
    /// `before_ms` is the log time before this entry. Sessions have expired by that time only. With the entry's own
    /// time, the first registration after a quiet week would expire itself.
    pub(crate) fn register(
        &mut self,
        user: &str,
        (registration, factor): (Registration, Option<FactorProof>),
        seq: Index,
        id: &str,
        before_ms: u64,
    ) -> Effect {
        let known = self.people.session(id);
        let may_be_forgotten = before_ms > registration.since.saturating_add(SESSION_KEPT_MS);
        if known.map_or(may_be_forgotten, |known| known.user != *user) {
            return Effect::Refused(Denial::Expired);
        }
        let former = known.and_then(|known| known.login);
        let (free_at, connects) = (registration.free_at, registration.connection.is_some());
        let login = match self.login_with_factor(user, (registration, factor), seq) {
            Ok(login) => login.or(former),
            Err(refusal) => return Effect::Refused(refusal),
        };
        if !self.people.accepts(user, login, self.now.ms) {
            return Effect::Refused(Denial::NotAuthenticated);
        }
        let is_owner = self.people.sessions.guest(user).is_some_and(|owner| owner.id() == id);
        let needs_name = login.is_none() && free_at > 0 && !is_owner;
        let takes_name = needs_name && self.people.is_free(user, free_at);
        if connects && needs_name && !takes_name {
            return Effect::Refused(Denial::NameInUse);
        }
        self.people.sessions.register(id, user, login, self.now.ms);
        if takes_name {
            let received = self.marks.read_until(user, ALL_ROOMS);
            self.people.sessions.take_name(id, seq);
            self.marks.forget_notes(user);
            // Guests who return have a new session, and want to know what they missed.
            self.marks.set_received(user, received);
        }
        Effect::Registered
    }

    /// Applies a RENAME of a guest.
    pub(crate) fn rename(
        &mut self,
        entry: &Message,
        NewName { name, free_at }: NewName,
        seq: Index,
        id: &str,
    ) -> Effect {
        if self.people.session(id).is_some_and(|known| known.user == *name) {
            return Effect::Duplicate;
        }
        if let Some(refusal) = self.people.fault_of_sender(id, entry) {
            return Effect::Refused(refusal);
        }
        let is_of_account = |name: &str| self.people.has_account(name);
        let is_taken = is_of_account(&name) || !self.people.is_free(&name, free_at);
        if is_taken || is_of_account(&entry.sender_id) {
            return Effect::Refused(Denial::NotAllowed);
        }
        if self.people.reads_since(id).is_some() {
            self.marks.forget_notes(&entry.sender_id);
        }
        self.marks.forget_notes(&name);
        self.people.sessions.rename(id, &name, seq);
        Effect::Noted
    }
}
