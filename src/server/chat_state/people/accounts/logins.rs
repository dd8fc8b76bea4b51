//! LOGIN: accounts that belong to a subject of the identity provider, tokens that people make, and what admins do about second factors.
//!
//! A sign-on becomes an ordinary token, so sessions and failovers need no provider. Nothing renews that token. A linked account has no
//! password, and the tokens that its owner makes rest between the end of one sign-on and the next. So nothing but a token from an operator
//! outlasts the removal of a person at the provider.

use super::ways_in::{Audited, WayIn};
use super::{Account, KnownToken, Login};
use crate::domain::ids::Name;
use crate::domain::provider::Subject;
use crate::domain::sentence::sentence;
use crate::domain::{Index, TokenId, UserId};
use crate::protocol::Message;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::login::Passwords;
use crate::protocol::content::{NewToken, Role};
pub(crate) use crate::protocol::entry::accounts::{Linked, LoginEntry, SignedOn, Source};
use crate::server::chat_state::people::People;
use crate::server::chat_state::upgrade::RulesVersion::{V0_4, V0_5, V0_6, V0_8};
use crate::server::chat_state::{Denial, Effect, PeopleEditor, Tag};

/// The most tokens of an account from each [`Source`]. A further sign-on replaces the one that ends first.
const OF_SOURCE_MAX: usize = 25;

const NAME_TAKEN: Denial = Denial::SignOn(sentence!(
    "another account has your name; ask an admin for an invitation, or if you have its password, log in and link it"
));
const FORMER_NAME: Denial = Denial::SignOn(sentence!(
    "a former account had your name; sign on again, and choose another one"
));
const OTHER_ACCOUNT: Denial = Denial::SignOn(sentence!(
    "you have another account here already; an admin must remove that one first"
));
const NO_LINK: Denial =
    Denial::SignOn(sentence!("the invitation or the permission to link that account has ended"));
const HAS_FACTOR: Denial =
    Denial::SignOn(sentence!("an admin must reset the account's second factor first"));
pub(crate) const USED_CODE: Denial =
    Denial::Forbidden(sentence!("this code was used already; log in"));
pub(crate) const REMOVED: Denial =
    Denial::SignOn(sentence!("your account was removed; ask an admin for an invitation"));
const DISABLED: Denial = Denial::SignOn(sentence!("your account is disabled"));

impl Account {
    /// Whether somebody has chosen a password for it, or has signed on to it.
    pub(crate) fn has_owner(&self) -> bool {
        self.verifier.is_some() || self.linked.is_some()
    }

    /// Whether only programs use it: nobody owns it or is invited to it, or only JWTs have signed on.
    pub(crate) fn is_bot(&self) -> bool {
        let is_invited = self.tokens.values().any(|it| it.invites);
        !(self.has_person() || is_invited)
            && (self.came_as_bot || self.linked.is_some() || !self.tokens.is_empty())
    }

    pub(crate) fn token_ids(&self) -> impl Iterator<Item = TokenId> {
        self.tokens.keys().copied()
    }

    /// Whether a person logs in to it.
    pub(crate) fn has_person(&self) -> bool {
        self.verifier.is_some() || self.linked.as_ref().is_some_and(|it| it.until_ms > 0)
    }

    /// Whether it is no person's account, or is becoming a bot's: a new account has an invitation, which the token `id` then replaces.
    pub(crate) fn takes_token_from_admin(&self, id: TokenId, is_imported: bool) -> bool {
        let is_invited = self.tokens.iter().any(|(known, it)| it.invites && *known != id);
        !(self.has_person() || is_invited || is_imported && !self.came_as_bot)
    }

    /// The login with which a leader can act for it at the log time `now_ms`. That with the password would need the second factor.
    pub(crate) fn leaders_login(&self, now_ms: u64) -> Option<Login> {
        let token = self.tokens.keys().copied().find(|id| self.token(id, now_ms) == Some(false));
        let needs_token = self.factor.is_some() || self.needs_factor;
        let is_possible = !self.is_disabled && !self.has_moved && (token.is_some() || !needs_token);
        is_possible.then_some(Login { checked: 0, token: token.filter(|_| needs_token) })
    }

    /// Its tokens that an operator or an admin has made.
    pub(crate) fn given_tokens(&self) -> impl Iterator<Item = TokenId> {
        let given =
            self.known_tokens().filter(|(id, it)| WayIn::of_token(**id, it) == WayIn::AdminToken);
        given.map(|(id, _)| *id)
    }

    /// Sets by the entry `seq` whether it must have a second factor.
    pub(crate) fn require_factor(&mut self, is_required: bool, seq: Index) {
        self.needs_factor = is_required;
        if self.linked.is_none() && !self.takes_password() {
            self.end_logins(seq);
        }
    }

    /// How it logs in, unless with just a password.
    pub(crate) fn way_in(&self) -> Option<&'static str> {
        let with_code = self.factor.is_some() && self.verifier.is_some();
        self.linked.as_ref().map(|_| "sign-on").or(with_code.then_some("password+code"))
    }

    /// Whether it must have a second factor at a server with this setting.
    pub(crate) fn needs_factor(&self, passwords: Passwords) -> bool {
        self.needs_factor || passwords == Passwords::WithCode
    }

    /// Whether a server with this setting honours a login with `token`, or with the password. It may be older than the setting.
    pub(crate) fn is_honoured(&self, token: Option<TokenId>, passwords: Passwords) -> bool {
        let is_from_password = self.linked.is_none() && token.is_none_or(TokenId::is_lasting);
        !is_from_password
            || passwords == Passwords::Yes
            || passwords == Passwords::WithCode && self.factor.is_some()
    }

    pub(crate) fn source_of(&self, token: TokenId) -> Option<Source> {
        self.tokens.get(&token)?.source
    }

    /// Its tokens that sign-ons have made.
    pub(crate) fn sign_on_tokens(&self) -> impl Iterator<Item = TokenId> {
        let tokens = self.tokens.iter();
        tokens
            .filter(|(_, known)| matches!(known.source, Some(Source::Browser | Source::Jwt)))
            .map(|(token, _)| *token)
    }

    /// Whether there can be a login with a password.
    pub(super) fn takes_password(&self) -> bool {
        self.linked.is_none() && (self.factor.is_some() || !self.needs_factor)
    }

    /// Ends all logins by the entry `seq`, except for those with tokens from an admin.
    pub(super) fn end_logins(&mut self, seq: Index) {
        self.tokens.retain(|id, token| !WayIn::of_token(*id, token).ends_with_logins());
        self.password_since = seq;
    }

    /// Whether the account has moved to another site, and `token` was the login of one of its browsers here.
    pub(crate) fn has_moved_with(&self, token: TokenId, now_ms: u64) -> bool {
        let is_of_browser = |known| WayIn::of_token(token, known) == WayIn::BrowserLogin;
        self.has_moved
            && self.token(&token, now_ms).is_some()
            && self.tokens.get(&token).map(Box::as_ref).is_some_and(is_of_browser)
    }

    /// Replaces the token `old` by `new`, which then has the same device and expiry. A repeat succeeds.
    fn exchange(&mut self, old: TokenId, new: Option<TokenId>) -> Result<Effect, Denial> {
        if new.is_some_and(|id| self.tokens.contains_key(&id)) {
            return Ok(Effect::Noted);
        }
        let known = self.tokens.remove(&old).ok_or(USED_CODE)?;
        self.tokens.extend(new.map(|id| (id, known)));
        Ok(Effect::Managed)
    }

    pub(super) fn drop_expired(&mut self, now_ms: u64) {
        self.tokens.retain(|_, it| !it.is_over(now_ms) || it.source == Some(Source::Owner));
    }

    /// The token from `source` that ends first, if there is no room for another.
    fn surplus(&self, source: Source) -> Option<TokenId> {
        let tokens = self.tokens.iter().filter(|(_, it)| it.source == Some(source));
        let is_full = tokens.clone().count() >= OF_SOURCE_MAX;
        tokens.min_by_key(|(_, it)| it.expires_ms).map(|(id, _)| *id).filter(|_| is_full)
    }

    /// Checks that the holder of `token` may link this account.
    pub(crate) fn check_link(&self, token: TokenId, now_ms: u64) -> Result<(), Denial> {
        let of_browser = token.lasting();
        match self.token(&token, now_ms) {
            Some(true) if self.factor.is_some() => Err(HAS_FACTOR),
            Some(true) => Ok(()),
            _ if self.source_of(of_browser).is_some() => Err(NO_LINK),
            _ => self.token(&of_browser, now_ms).map(drop).ok_or(NO_LINK),
        }
    }
}

impl People {
    /// The name of the account of `subject`.
    pub(crate) fn name_of_subject(&self, subject: &Subject) -> Option<&UserId> {
        let has_it = |it: &Account| it.linked.as_ref().is_some_and(|it| it.subject == *subject);
        let mut tagged = self.accounts.tagged(&Tag::subject(subject));
        tagged.find(|(_, account)| has_it(account)).map(|(name, _)| name)
    }

    /// The name of the account that has `token` from a sign-on, if that is valid at the log time `now_ms`.
    pub(crate) fn signed_on_with(&self, token: TokenId, now_ms: u64) -> Option<&UserId> {
        let mut tagged = self.accounts.tagged(&Tag::SignOn(token));
        tagged.find(|(_, account)| account.token(&token, now_ms).is_some()).map(|(name, _)| name)
    }

    /// The account of `session`, unless that has logged in with the token of a program.
    pub(crate) fn must_be_person(&self, session: &str) -> Result<(Name, &Account), Denial> {
        let (name, account, used) = self.own_login(session).ok_or(Denial::needs(Role::Guest))?;
        if used.is_some_and(|it| !it.is_lasting() || account.source_of(it) == Some(Source::Owner)) {
            return Err(Denial::PROGRAM_TOKEN);
        }
        Ok((name, account))
    }

    fn add_own_token(
        &mut self,
        session: &str,
        id: TokenId,
        device: String,
    ) -> Result<Effect, Denial> {
        // The token of a program must not make one that outlives it.
        let (name, account) = self.must_be_person(session)?;
        let is_full = account.count_tokens(self.now.ms) >= super::TOKENS_MAX - 1;
        if is_full || account.surplus(Source::Owner).is_some() {
            return Err(Denial::TooManyTokens);
        }
        let expires_ms = account.linked.as_ref().map(|it| it.until_ms);
        let token =
            KnownToken { expires_ms, device, source: Some(Source::Owner), ..KnownToken::default() };
        self.account_mut(&name)?.tokens.entry(id.lasting()).or_insert_with(|| token.into());
        Ok(Effect::Noted)
    }
}

impl PeopleEditor<'_> {
    /// Applies a LOGIN of `session`, or of a server or an operator. The effect is `Noted` if it has only added a token.
    pub(crate) fn change_login(
        &mut self,
        entry: &Message,
        change: LoginEntry,
        session: Option<&str>,
    ) -> Effect {
        let is_admin = session.is_none_or(|it| self.people.account_of(it).1 == Some(Role::Admin));
        let seq = self.now.index;
        let changed = match (change, session) {
            _ if !self.now.has_rules(V0_4) => Ok(Effect::Nothing),
            (LoginEntry::Outdated, _) => Ok(Effect::Nothing),
            (LoginEntry::SignedOn(signed), None) => self.sign_on(signed),
            (LoginEntry::Token { token, device }, Some(session)) => {
                let added = self.people.add_own_token(session, token, device);
                added.inspect(|_| self.audit_way_in(Audited::OwnTokenMade, &entry.sender_id))
            }
            (LoginEntry::Exchange { name, old, new }, None) if self.now.has_rules(V0_6) => {
                self.people.account_mut(&name).and_then(|account| account.exchange(old, new))
            }
            (LoginEntry::Require { name, required }, _) if is_admin => {
                self.people.account_mut(&name).map(|account| {
                    account.require_factor(required, seq);
                    let act = if required {
                        Act::RequiredSecondFactor
                    } else {
                        Act::MadeSecondFactorOptional
                    };
                    self.trail.note(Record::new(act, &name, ""));
                    Effect::Managed
                })
            }
            (LoginEntry::Reset { name }, _) if is_admin => {
                self.people.account_mut(&name).map(|account| {
                    self.trail.note(Record::new(Act::ResetSecondFactor, &name, ""));
                    // The lost phone may be logged in.
                    if account.factor.take().is_some() {
                        account.end_logins(seq);
                    }
                    Effect::Managed
                })
            }
            (LoginEntry::Settle { name, meaning }, _) if is_admin && self.now.has_rules(V0_8) => {
                self.settle_tokens(name.as_deref(), meaning)
            }
            _ => Err(Denial::needs(Role::Admin)),
        };
        changed.unwrap_or_else(Effect::Refused)
    }

    pub(crate) fn sign_on(&mut self, signed: SignedOn) -> Result<Effect, Denial> {
        let known = self.people.name_of_subject(&signed.identity.subject).cloned();
        let (is_new, now_ms) = (known.is_none(), self.now.ms);
        let name = match (known, &signed.link) {
            (Some(name), Some((other, _))) if name != **other => return Err(OTHER_ACCOUNT),
            (Some(name), _) => name,
            (None, _) => self.link(&signed)?,
        };
        let SignedOn { identity, token: id, source, device, .. } = signed;
        let account = self.people.account_mut(&name)?;
        if account.is_disabled {
            return Err(DISABLED);
        }
        account.drop_expired(self.now.removal_ms());
        account.tokens.remove(&id);
        let replaced = account.surplus(source).and_then(|first| account.tokens.remove(&first));
        let token =
            KnownToken::new(NewToken { id, lasts_ms: Some(identity.lasts_ms) }, false, now_ms);
        if let (Source::Browser, Some(linked)) = (source, &mut account.linked) {
            linked.until_ms = token.expires_ms.unwrap_or_default();
            let own = account.tokens.values_mut().filter(|it| it.source == Some(Source::Owner));
            own.for_each(|it| it.expires_ms = token.expires_ms);
        }
        account.tokens.insert(id, KnownToken { device, source: Some(source), ..token }.into());
        Ok(if is_new || replaced.is_some() { Effect::Managed } else { Effect::Noted })
    }

    /// Gives a new subject its account, and returns the name.
    pub(crate) fn link(&mut self, signed: &SignedOn) -> Result<UserId, Denial> {
        let (SignedOn { identity, link, .. }, seq) = (signed, self.now.index);
        let name = link.as_ref().map_or(&identity.name, |(name, _)| name);
        self.trail.act_as(self.people, name);
        if let Some((_, proof)) = link {
            self.people.account(name).ok_or(NO_LINK)?.check_link(*proof, self.now.ms)?;
            self.note(Act::LinkedIdentityProvider, name);
        } else if self.people.account(name).is_some() || self.people.is_erasing(name) {
            return Err(NAME_TAKEN);
        } else if self.now.has_rules(V0_5) && !self.people.is_for_newcomers(name) {
            return Err(FORMER_NAME);
        } else {
            self.add_account(
                name,
                Account::new(seq, Role::Member),
                Some(Act::AddedAccountBySigningOn),
            );
            self.edit_rooms().enter_default_rooms(name);
        }
        let account = self.people.account_mut(name)?;
        account.tokens.retain(|_, token| !token.invites);
        account.end_logins(seq);
        (account.verifier, account.factor) = (None, None);
        account.note_new_login(link.as_ref().map(|it| it.1), self.now);
        let subject = identity.subject.clone();
        account.linked = Some(Linked { subject, salt: signed.token, until_ms: 0 }.into());
        if account.display_name.is_empty() {
            account.display_name.clone_from(&identity.display_name);
            self.people.index(name);
        }
        Ok(name.into())
    }
}
