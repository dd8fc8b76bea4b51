//! ACCOUNT, and the login that sets a password: the entries that make and change accounts.

use super::{Account, AccountEntry, KnownToken, Login, TOKENS_MAX};
use crate::domain::content::{AccessChange, AccountContent, NewLogin, Registration, Role};
use crate::domain::{Index, Message};
use crate::server::chat_state::{Denial, Effect, PeopleEditor};

impl PeopleEditor<'_> {
    /// The login of a new registration of `user`. It may have used an invitation to choose a password. The error says
    /// that the login does not count.
    pub(crate) fn login_of(
        &mut self,
        user: &str,
        registration: Registration,
        seq: Index,
    ) -> Result<Option<Login>, Denial> {
        let Registration { authenticated, checked, token, .. } = registration;
        let login = authenticated.then_some(Login { checked, token });
        let Some(verifier) = registration.verifier else { return Ok(login) };
        let now_ms = self.now.ms;
        let token = token.filter(|id| !self.people.use_open_invitation(user, id));
        match (self.people.accounts.get_mut(user), token) {
            // With an invitation for many, or `--registration open`, the first password of a name creates its account.
            (None, None) => {
                // Logins to a removed account of this name must not count. Those of data format 0 were all checked at index 0.
                let password_since = if checked == 0 { 0 } else { seq };
                let login = login.map(|_| Login { checked: password_since, token });
                let account = Account::new(seq, Role::default());
                let account = Account { verifier: Some(verifier), password_since, ..account };
                self.add_account(user, account);
                self.edit_rooms().enter_default_rooms(user);
                Ok(login)
            }
            // With the invitation, or with the password that is replaced.
            (Some(account), token) if account.may_choose_password(token, checked, now_ms) => {
                account.set_login(&NewLogin::Verifier(verifier), seq, now_ms);
                Ok(Some(Login { checked: seq, token: None }))
            }
            _ => Err(Denial::NotAuthenticated),
        }
    }

    /// Applies an ACCOUNT entry. One without a sender is an operator's.
    pub(crate) fn manage(&mut self, entry: &Message) -> Effect {
        let (Some(seq), Ok(AccountEntry { change, device, webhook, restricted })) =
            (entry.seq, entry.content.parse())
        else {
            return Effect::Nothing;
        };
        let session = entry.session.as_deref().filter(|_| !entry.sender_id.is_empty());
        if session.is_some_and(|session| !self.people.may_request(session, &change)) {
            return Effect::Refused(Denial::NotAllowed);
        }
        let changed = match change {
            AccountContent::Access { room, change } => self
                .edit_rooms()
                .change_access(session, &room, change.clone())
                .map(|()| match change {
                    _ if !self.messages.has_teams() => {}
                    AccessChange::Invite(user) => {
                        self.edit_rooms().tell_invited(&user, &room, entry)
                    }
                    _ => self.marks.note_access_changed(&room),
                }),
            AccountContent::Add { ref name, .. } | AccountContent::Role { ref name, .. }
                if self.now.is_upgraded && webhook.is_none() =>
            {
                self.change_account(change.clone(), device, seq)
                    .and_then(|()| self.restrict(name, restricted))
            }
            change => match webhook {
                Some(webhook) => self.add_webhook(change, webhook, seq),
                None => self.change_account(change, device, seq),
            },
        };
        changed.map_or_else(Effect::Refused, |()| Effect::Managed)
    }

    pub(crate) fn restrict(&mut self, name: &str, is_restricted: bool) -> Result<(), Denial> {
        let account = self.people.account_mut(name)?;
        account.is_restricted = is_restricted && account.role == Role::Guest;
        self.edit_rooms().confine(name);
        Ok(())
    }

    pub(crate) fn change_account(
        &mut self,
        change: AccountContent,
        device: String,
        seq: Index,
    ) -> Result<(), Denial> {
        let now_ms = self.now.ms;
        match change {
            AccountContent::Add { name, role, login } => match self.people.account(&*name) {
                Some(account) if !account.was_made_with(&login) => Err(Denial::AccountExists),
                Some(_) => Ok(()),
                None => {
                    let mut account = Account::new(seq, role);
                    account.set_login(&login, seq, now_ms);
                    self.add_account(&name, account);
                    self.edit_rooms().enter_default_rooms(&name);
                    Ok(())
                }
            },
            AccountContent::Reset { name, login } => {
                self.people.account_mut(&name).map(|account| account.set_login(&login, seq, now_ms))
            }
            AccountContent::Role { name, role } => {
                self.people.account_mut(&name).map(|account| account.role = role)
            }
            AccountContent::Disable { name, disabled } => {
                self.people.account_mut(&name).map(|account| {
                    account.is_disabled = disabled;
                    account.password_since = seq;
                })
            }
            AccountContent::Remove { name } => self.remove_account(&name, seq).map(drop),
            AccountContent::Erase { name } => self.erase_account(&name, seq),
            AccountContent::Token { name, token } => {
                let account = self.people.account_mut(&name)?;
                if token.id.is_lasting() && !account.takes_password() {
                    return Err(Denial::NotAllowed);
                }
                account.drop_expired(now_ms);
                if account.tokens.len() >= TOKENS_MAX {
                    return Err(Denial::TooManyTokens);
                }
                let renewed = account.tokens.remove(&token.id).filter(|_| device.is_empty());
                let device = renewed.map_or(device, |known| known.device);
                account.tokens.insert(
                    token.id,
                    KnownToken { device, ..KnownToken::new(token, false, now_ms) },
                );
                Ok(())
            }
            AccountContent::Revoke { name, token } => {
                let rooms = self.people.rooms_of_webhooks(&name);
                let tokens = &mut self.people.account_mut(&name)?.tokens;
                let before = tokens.len();
                let digits = token.unwrap_or_default();
                tokens.retain(|id, _| !id.to_string().starts_with(&digits));
                let is_revoked = tokens.len() < before;
                self.leave_rooms_of_webhooks(&name, &rooms);
                if is_revoked { Ok(()) } else { Err(Denial::NoToken) }
            }
            AccountContent::Access { .. }
            | AccountContent::List { .. }
            | AccountContent::Listed { .. }
            | AccountContent::Done => Ok(()),
        }
    }

    /// The free `name` belongs to `account` from now on, and no longer to a guest.
    pub(crate) fn add_account(&mut self, name: &str, account: Account) {
        self.marks.forget_notes(name);
        self.people.sessions.free_name(name);
        self.people.accounts.insert(name.into(), account);
    }
}
