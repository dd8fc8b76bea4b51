//! Accounts: who may use a name, and with which password or tokens.
//!
//! ```text
//!   ACCOUNT add alice, invitation i │ CLIENT_JOIN alice: i, new password │ ACCOUNT reset alice │ CHAT of that session
//!     alice has an account            the invitation is used up            its login is over      refused
//! ```
//!
//! One rule decides about every session, `accepts`: it compares what the session logged in with to what the account
//! accepts now. So a change needs no search for sessions. After a change, each server asks this rule about the account's clients,
//! and disconnects those that may not stay.
//!
//! A login is checked on one server, and may be committed only after the password was changed. So its entry says up to
//! which index that server had applied the log. The login counts only if the password has not changed since.

use std::collections::BTreeMap;

use super::People;
use super::keys::Keys;
use super::sessions::Session;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::sentence::sentence;
use crate::domain::{Index, TokenId, UserId};
use crate::protocol::content::{
    AccountContent, AccountStatus, Device, NewLogin, NewToken, Role, TokenStatus,
};
pub use crate::protocol::entry::accounts::Account;
pub(crate) use crate::protocol::entry::accounts::{AccountEntry, KnownToken};
use crate::server::chat_state::upgrade::RulesVersion::V0_4;
use crate::server::chat_state::{Denial, Now};

pub(crate) mod before_0_6;
mod before_0_8;
mod changes;
pub(crate) mod factor;
mod future_times;
pub(crate) mod logins;
mod moving;
pub(crate) mod ways_in;
mod webhooks;
mod withdrawn;

/// The most tokens of an account. Those that have expired do not count.
pub(crate) const TOKENS_MAX: usize = 100;

impl KnownToken {
    fn new(token: NewToken, invites: bool, now_ms: u64) -> Self {
        let end = |lasts_ms| now_ms.saturating_add(lasts_ms).min(NUMBER_MAX);
        Self { expires_ms: token.lasts_ms.map(end), invites, ..Self::default() }
    }

    fn is_over(&self, now_ms: u64) -> bool {
        self.expires_ms.is_some_and(|expires_ms| now_ms >= expires_ms)
    }
}

/// What a session logged in with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Login {
    /// The index up to which the server that checked it had applied the log.
    pub(crate) checked: Index,
    /// The token, or `None` for the password.
    pub(crate) token: Option<TokenId>,
}

impl Login {
    /// The token that was used in place of the password.
    pub(crate) fn token(self) -> Option<TokenId> {
        self.token
    }
}

impl Account {
    pub(crate) fn new(since: Index, role: Role) -> Self {
        let (verifier, tokens) = (None, BTreeMap::new());
        Self {
            verifier,
            since,
            role,
            is_restricted: false,
            is_disabled: false,
            password_since: since,
            tokens,
            card: None,
            timed_status: None,
            sections: None,
            display_name: String::new(),
            language: String::new(),
            browser_language: String::new(),
            keys: Keys::default(),
            linked: None,
            factor: None,
            mail: None,
            needs_factor: false,
            came_as_bot: false,
            has_moved: false,
            delivery: None,
            tokens_before_0_6: None,
            tokens_before_0_8: None,
            settled_as: None,
        }
    }

    /// The hash that passwords are checked against. `None` if there is no password, or logins are refused.
    pub fn password(&self) -> Option<&str> {
        self.verifier.as_deref().filter(|_| !self.is_disabled)
    }

    /// Whether a token of this account is valid at the log time `now_ms`, and whether it is an invitation.
    pub fn token(&self, id: &TokenId, now_ms: u64) -> Option<bool> {
        let token = self.tokens.get(id).filter(|token| !self.is_disabled && !token.is_over(now_ms));
        token.map(|token| token.invites)
    }

    /// The log time at which the token `id` expires, if it does.
    pub(crate) fn expiry_of(&self, id: TokenId) -> Option<u64> {
        self.tokens.get(&id)?.expires_ms
    }

    /// The log times at which its tokens expire, or have expired.
    pub(super) fn expiries(&self) -> impl Iterator<Item = u64> {
        self.tokens.values().filter_map(|token| token.expires_ms)
    }

    /// How many of its tokens are valid at the log time `now_ms`.
    pub(crate) fn count_tokens(&self, now_ms: u64) -> usize {
        self.tokens.values().filter(|token| !token.is_over(now_ms)).count()
    }

    /// Its lasting logins, and all tokens of a person, at the log time `now_ms`, for a session that has logged in with the token `used`.
    pub(crate) fn devices(&self, used: Option<TokenId>, now_ms: u64) -> Vec<Device> {
        let is_listed =
            |id: &TokenId, it: &KnownToken| id.is_lasting() || self.has_person() && !it.invites;
        let lasting =
            self.known_tokens().filter(|(id, it)| is_listed(id, it) && !it.is_over(now_ms));
        let device = |(id, known): (&TokenId, &KnownToken)| Device {
            token: *id,
            device: known.device.clone(),
            expires_ms: known.expires_ms.unwrap_or(NUMBER_MAX),
            is_this: used == Some(*id),
            is_given: ways_in::WayIn::of_token(*id, known) == ways_in::WayIn::AdminToken,
        };
        lasting.map(device).collect()
    }

    /// Whether a session with this login may act at the log time `now_ms`.
    fn accepts(&self, login: &Login, now_ms: u64) -> bool {
        match &login.token {
            Some(token) => !self.has_moved && self.token(token, now_ms) == Some(false),
            None => !self.is_disabled && login.checked >= self.password_since,
        }
    }

    /// Whether a login with `token`, or with the password, that was checked at the index `checked` may set the password.
    fn may_choose_password(&self, token: Option<TokenId>, checked: Index, now_ms: u64) -> bool {
        match token {
            Some(token) => !self.has_moved && self.token(&token, now_ms) == Some(true),
            None => checked >= self.since && self.accepts(&Login { checked, token }, now_ms),
        }
    }

    /// Replaces the password, or the link to a provider, by the entry `seq`. Former invitations and the logins of browsers expire.
    fn set_login(&mut self, login: &NewLogin, seq: Index, now_ms: u64) {
        self.tokens.retain(|_, token| !token.invites);
        self.end_logins(seq);
        self.linked = None;
        self.verifier = match login {
            NewLogin::Verifier(verifier) => Some(verifier.clone()),
            NewLogin::Invitation(token) => {
                self.tokens.insert(token.id, KnownToken::new(*token, true, now_ms).into());
                None
            }
        };
    }

    /// Ends the `former` invitation, and adds a `new` one, each with the time at which it expires. The password stays until that is used.
    pub(crate) fn replace_invitation(
        &mut self,
        former: Option<(TokenId, u64)>,
        new: Option<(TokenId, u64)>,
    ) {
        let known =
            |ms| KnownToken { expires_ms: Some(ms), invites: true, ..KnownToken::default() };
        self.tokens.retain(|id, _| former.is_none_or(|it| it.0 != *id));
        self.tokens.extend(new.map(|(id, ms)| (id, known(ms).into())));
    }

    fn known_tokens(&self) -> impl Iterator<Item = (&TokenId, &KnownToken)> {
        self.tokens.iter().map(|(id, token)| (id, &**token))
    }

    /// Adds `token`, or renews it. A lasting one names its `device`.
    fn add_token(&mut self, token: NewToken, device: String, now: Now) -> Result<(), Denial> {
        if token.id.is_lasting() && !self.takes_password() {
            return Err(Denial::Forbidden(sentence!(
                "this account does not log in with a password alone"
            )));
        }
        self.drop_expired(now.removal_ms());
        if self.tokens.len() >= TOKENS_MAX {
            return Err(Denial::TooManyTokens);
        }
        let renewed = self.tokens.remove(&token.id).filter(|_| device.is_empty());
        let device = renewed.map_or(device, |known| known.device);
        self.tokens.insert(
            token.id,
            KnownToken { device, ..KnownToken::new(token, false, now.ms) }.into(),
        );
        Ok(())
    }

    pub(super) fn is_active_guest(&self) -> bool {
        self.is_restricted && !self.is_disabled
    }

    /// Whether an `add` with `login` has created this account, and nobody has logged in since.
    fn was_made_with(&self, login: &NewLogin) -> bool {
        match login {
            NewLogin::Verifier(verifier) => self.verifier.as_ref() == Some(verifier),
            NewLogin::Invitation(token) => self.tokens.contains_key(&token.id),
        }
    }

    /// The account as an operator sees it.
    pub fn status(&self, name: &str) -> AccountStatus {
        let told = |(id, token): (&TokenId, &KnownToken)| TokenStatus {
            id: *id,
            expires_ms: token.expires_ms,
            invites: token.invites,
        };
        AccountStatus {
            name: name.into(),
            role: self.role,
            disabled: self.is_disabled,
            has_password: self.verifier.is_some(),
            tokens: self.known_tokens().filter(|_| !self.has_moved).map(told).collect(),
        }
    }
}

impl People {
    /// Whether a session with this login may act under the name `user`. A name with an account needs a login that still
    /// counts; a name without one needs none. A login to an account that was removed does not count either.
    pub(crate) fn accepts(&self, user: &str, login: Option<Login>, now_ms: u64) -> bool {
        match (self.account(user), login) {
            (Some(account), Some(login)) => account.accepts(&login, now_ms),
            (None, None) => !(self.now.has_rules(V0_4) && self.is_erasing(user)),
            _ => false,
        }
    }

    pub(crate) fn is_valid(&self, session: &Session) -> bool {
        self.accepts(&session.user, session.login, self.now.ms)
    }

    /// Whether a login to the account `user` still counts. Its password or `token` was checked at the index `checked`.
    pub(crate) fn accepts_login(&self, user: &str, checked: Index, token: Option<TokenId>) -> bool {
        self.accepts(user, Some(Login { checked, token }), self.now.ms)
    }

    /// Whether `session` may act as `user`, now that it is connected under this name.
    pub(crate) fn may_stay(&self, session: &str, user: &str) -> bool {
        match self.session(session) {
            Some(known) => known.user == user && self.is_valid(known),
            None => !self.has_account(user),
        }
    }

    /// Whether `session` has logged in to the account of `user`, and that login still counts.
    pub(crate) fn is_logged_in(&self, session: &str, user: &str) -> bool {
        let known = self.session(session).filter(|known| known.user == user);
        known.is_some_and(|known| known.login.is_some() && self.is_valid(known))
    }

    /// Whether the login of `session` counts now, but not at the log time `later_ms`.
    pub(crate) fn is_logged_out_by(&self, session: &str, later_ms: u64) -> bool {
        let known = self.session(session).filter(|known| self.is_valid(known));
        known.is_some_and(|it| !self.accepts(&it.user, it.login, later_ms))
    }

    /// The name and the role of the account of `session`. The role is `None` if it has not logged in.
    pub(crate) fn account_of(&self, session: &str) -> (&str, Option<Role>) {
        let known = self.session(session).filter(|known| self.is_valid(known));
        known.map_or(("", None), |known| {
            (&known.user, self.account(&known.user).map(|account| account.role))
        })
    }

    /// Refuses `change` unless the role of `session` is enough for it.
    pub(crate) fn check_request(
        &self,
        session: &str,
        change: &AccountContent,
    ) -> Result<(), Denial> {
        let least = match change {
            AccountContent::Access { .. } => Role::Moderator,
            _ => Role::Admin,
        };
        self.must_be(least, session)
    }

    /// Refuses `session` unless it has logged in to an account with at `least` this role.
    pub(crate) fn must_be(&self, least: Role, session: &str) -> Result<(), Denial> {
        (self.account_of(session).1 >= Some(least)).then_some(()).ok_or(Denial::needs(least))
    }

    /// The role of the account `user`, unless that is disabled.
    pub(crate) fn active_role(&self, user: &str) -> Option<Role> {
        self.account(user).filter(|it| !it.is_disabled).map(|it| it.role)
    }

    pub(crate) fn account_mut(&mut self, name: &str) -> Result<&mut Account, Denial> {
        self.accounts.get_mut(name).ok_or(Denial::NoAccount)
    }

    /// The first `most` accounts after the name `after`.
    pub(crate) fn accounts_after(
        &self,
        after: &str,
        most: usize,
    ) -> impl Iterator<Item = (&UserId, &Account)> {
        self.accounts.after(after).take(most)
    }
}

#[cfg(test)]
mod tests;
