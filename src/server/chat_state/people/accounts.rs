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

use serde::{Deserialize, Serialize};

use super::People;
use super::keys::Keys;
use super::sessions::Session;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::content::bots::Delivery;
use crate::domain::content::home::Card;
use crate::domain::content::login::Meaning;
use crate::domain::content::personal::{Section, TimedStatus};
use crate::domain::content::{
    AccountContent, AccountStatus, Device, NewLogin, NewToken, Role, TokenStatus,
};
use crate::domain::refusal_text::sentence;
use crate::domain::webhook::Webhook;
use crate::domain::{Index, TokenId};
use crate::server::chat_state::mail::Mailbox;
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
const TOKENS_MAX: usize = 100;

/// A user name with a password or tokens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the disk")]
pub struct Account {
    /// The hash that a password is checked against; absent while an invitation waits to be used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verifier: Option<String>,
    /// The index of the entry that created it. Later messages under this name belong to the account.
    pub since: Index,
    /// What it may do. Accounts of version 0.1 are members.
    #[serde(default)]
    pub role: Role,
    /// Whether it is a guest that reads only the rooms to which it is invited.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_restricted: bool,
    /// Whether logins are refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_disabled: bool,
    /// A login with a password counts only if it was checked at this index or later.
    #[serde(default)]
    pub(crate) password_since: Index,
    /// Boxed, because a map with one entry has space for eleven.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    tokens: BTreeMap<TokenId, Box<KnownToken>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) card: Option<std::sync::Arc<Card>>,
    /// It takes the place of the status in the `card`. [`Self::card_at`] says whether it has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) timed_status: Option<Box<TimedStatus>>,
    /// A snapshot shares them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) sections: Option<std::sync::Arc<[Section]>>,
    /// How its owner is shown; empty for the user name.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) display_name: String,
    /// The tag of the language that its owner has chosen, or an empty text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) language: String,
    /// The same for the language that its owner's last browser prefers.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) browser_language: String,
    #[serde(default, skip_serializing_if = "Keys::is_empty")]
    pub(crate) keys: Keys,
    /// Its subject at the identity provider. Then it has no password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) linked: Option<Box<logins::Linked>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) factor: Option<Box<factor::Factor>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) mail: Option<Box<Mailbox>>,
    /// Whether an admin requires a second factor.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    needs_factor: bool,
    /// Whether an import has brought it as a bot.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) came_as_bot: bool,
    /// Whether it has moved to another site, so that its tokens do not count here.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_moved: bool,
    /// How far its bot has handled the events of Socket Mode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) delivery: Option<Box<Delivery>>,
    /// Present if programs could use it [before version 0.6](before_0_6): the tokens that it had then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tokens_before_0_6: Option<Box<[TokenId]>>,
    /// The meaning that an operator has chosen for these tokens.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    settled_as: Option<Meaning>,
    /// Present if programs may have used it [before version 0.8](before_0_8): the tokens that it had when the rules of 0.9 began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tokens_before_0_8: Option<Box<[TokenId]>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct KnownToken {
    /// In milliseconds of log time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    expires_ms: Option<u64>,
    /// Whether it is an invitation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    invites: bool,
    /// For a lasting login: what its client has called it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    device: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    webhook: Option<Webhook>,
    /// Present if a LOGIN has made it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    source: Option<logins::Source>,
}

/// An ACCOUNT entry. That of a lasting login names its device, and that of a webhook its room.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AccountEntry {
    #[serde(flatten)]
    pub(crate) change: AccountContent,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) device: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) webhook: Option<Webhook>,
    /// Beside the role `guest`: whether the account is a restricted guest.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) restricted: bool,
}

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
    ) -> impl Iterator<Item = (&String, &Account)> {
        self.accounts.after(after).take(most)
    }
}

#[cfg(test)]
mod tests;
