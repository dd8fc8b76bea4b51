//! ACCOUNT, and the login that sets a password: the entries that make and change accounts.

use super::ways_in::Audited;
use super::{Account, AccountEntry, Login};
use crate::domain::ids::Name;
use crate::domain::{Index, TokenId};
use crate::protocol::Message;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::{AccessChange, AccountContent, NewLogin, Registration, Role};
use crate::server::chat_state::audit::acts;
use crate::server::chat_state::rooms::old_lists;
use crate::server::chat_state::upgrade::RulesVersion::{V0_3, V0_4, V0_5};
use crate::server::chat_state::{Denial, Effect, PeopleEditor};

impl PeopleEditor<'_> {
    /// The login of a new registration of `user`. It may have used an invitation to choose a password. The error says
    /// that the login does not count.
    pub(super) fn login_of(
        &mut self,
        user: &str,
        registration: Registration,
        seq: Index,
    ) -> Result<Option<Login>, Denial> {
        let Registration { authenticated, checked, token, .. } = registration;
        let login = authenticated.then_some(Login { checked, token });
        let Some(verifier) = registration.verifier else { return Ok(login) };
        let now_ms = self.now.ms;
        let is_invited = token.is_some();
        let token = token.filter(|id| !self.people.use_open_invitation(user, id));
        match (self.people.accounts.get_mut(user), token) {
            // With an invitation for many, or `--registration open`, the first password of a name creates its account.
            (None, None) => {
                // Logins to a removed account of this name must not count. Those of data format 0 were all checked at index 0.
                let password_since = if checked == 0 { 0 } else { seq };
                let login = login.map(|_| Login { checked: password_since, token });
                let account = Account::new(seq, Role::default());
                let account = Account { verifier: Some(verifier), password_since, ..account };
                self.add_account(
                    user,
                    account,
                    Some(if is_invited {
                        Act::AddedAccountByInvitation
                    } else {
                        Act::AddedAccountByRegistering
                    }),
                );
                self.edit_rooms().enter_default_rooms(user);
                Ok(login)
            }
            // With the invitation, or with the password that is replaced.
            (Some(account), token) if account.may_choose_password(token, checked, now_ms) => {
                account.set_login(&NewLogin::Verifier(verifier), seq, now_ms);
                account.note_new_login(token, self.now);
                let change =
                    token.map_or(Audited::PasswordChanged, |_| Audited::PasswordChosenWithLink);
                self.audit_way_in(change, user);
                Ok(Some(Login { checked: seq, token: None }))
            }
            _ => Err(Denial::NotAuthenticated),
        }
    }

    /// Applies an ACCOUNT entry. One without a sender is an operator's.
    pub(crate) fn manage(&mut self, entry: &Message, asked: AccountEntry) -> Effect {
        let session = entry.session.as_deref().filter(|_| !entry.sender_id.is_empty());
        if let Some(Err(denial)) = session.map(|it| self.people.check_request(it, &asked.change)) {
            return Effect::Refused(denial);
        }
        let changed = match (&asked.change, &asked.webhook) {
            (AccountContent::Access { room, change }, _) => {
                let mut rooms = self.edit_rooms();
                rooms.change_access(session, room, change).map(|()| match change {
                    _ if !rooms.now.has_rules(V0_3) => {}
                    AccessChange::Invite(user) => rooms.tell_invited(user, room, entry),
                    _ => rooms.marks.note_access_changed(room),
                })
            }
            (AccountContent::Token { name, token }, Some(webhook)) => {
                self.add_webhook(name, *token, webhook)
            }
            (_, Some(_)) => Err(Denial::NotAllowed),
            (_, None) => self.change_account(asked, session.is_none()),
        };
        changed.map_or_else(Effect::Refused, |()| Effect::Managed)
    }

    /// A server appends the logins and logouts of browsers as an operator would. They are not recorded.
    fn change_account(&mut self, asked: AccountEntry, is_of_operator: bool) -> Result<(), Denial> {
        use AccountContent as A;
        let (seq, now_ms, restricts) =
            (self.now.index, self.now.ms, asked.restricted && self.now.has_rules(V0_4));
        match asked.change {
            A::Add { name, role, login } => match self.people.accounts.get_mut(&name) {
                Some(account) if !account.was_made_with(&login) => {
                    return Err(Denial::AccountExists);
                }
                Some(account) => {
                    account.is_restricted = restricts && account.role == Role::Guest;
                    self.follow_role(&name);
                }
                None => {
                    let mut account = Account::new(seq, role);
                    account.set_login(&login, seq, now_ms);
                    account.is_restricted = restricts && role == Role::Guest;
                    self.add_account(&name, account, None);
                    self.edit_rooms().enter_default_rooms(&name);
                    old_lists::confine(&mut self.edit_rooms(), &name);
                }
            },
            A::Reset { name, login } => {
                let account = self.people.account_mut(&name)?;
                account.set_login(&login, seq, now_ms);
                account.doubt_address();
                self.note(Act::ResetPassword, &name);
            }
            A::Role { name, role } => {
                let account = self.people.account_mut(&name)?;
                let new = (role, restricts && role == Role::Guest);
                let is_news = (account.role, account.is_restricted) != new;
                (account.role, account.is_restricted) = new;
                let (_, act) = acts::of_role(account);
                self.note(act, &name);
                (is_news || !self.now.has_rules(V0_5)).then(|| self.follow_role(&name));
            }
            A::Disable { name, disabled } => {
                let account = self.people.account_mut(&name)?;
                let is_news = account.is_disabled != disabled;
                (account.is_disabled, account.password_since) = (disabled, seq);
                self.note(if disabled { Act::DisabledAccount } else { Act::EnabledAccount }, &name);
                is_news.then(|| self.follow_rights(&name));
            }
            A::Remove { name } => {
                self.remove_account(&name, seq)?;
                self.note(Act::RemovedAccount, &name);
            }
            A::Erase { name } => {
                self.erase_account(&name, seq)?;
                self.trail.erase_from_trail(&name);
                self.note(Act::ErasedAccount, &name);
            }
            A::EraseFormer { name } => {
                self.erase_former(&name)?;
                self.note(Act::ErasedFormerAccount, &name);
            }
            A::Token { name, token } => {
                self.people.account_mut(&name)?.add_token(token, asked.device, self.now)?;
                if !is_of_operator || !token.id.is_lasting() {
                    self.note(Act::MadeToken, &name);
                }
            }
            A::Revoke { name, token } => self.revoke(&name, token.as_deref(), is_of_operator)?,
            A::Access { .. }
            | A::DeleteRoom { .. }
            | A::List { .. }
            | A::Listed { .. }
            | A::Done => {}
        }
        Ok(())
    }

    /// Revokes the tokens of `name` whose ids begin with `digits`, or all.
    fn revoke(
        &mut self,
        name: &Name,
        digits: Option<&str>,
        is_of_operator: bool,
    ) -> Result<(), Denial> {
        let rooms = self.people.rooms_of_webhooks(name);
        let tokens = &mut self.people.account_mut(name)?.tokens;
        let before = tokens.len();
        tokens.retain(|id, _| !id.to_string().starts_with(digits.unwrap_or_default()));
        if tokens.len() == before {
            return Err(Denial::NoToken);
        }
        self.leave_rooms_of_webhooks(name, &rooms);
        let is_lasting =
            |it: &str| serde_json::from_value(it.into()).is_ok_and(TokenId::is_lasting);
        match digits {
            Some(digits) if is_of_operator && is_lasting(digits) => {}
            Some(_) => self.note(Act::RevokedToken, name),
            None => self.note(Act::RevokedAllTokens, name),
        }
        Ok(())
    }

    /// The free `name` belongs to `account` from now on, and no longer to a guest. Without an `act`, its record names its role.
    pub(crate) fn add_account(&mut self, name: &str, account: Account, act: Option<Act>) {
        self.note(act.unwrap_or(acts::of_role(&account).0), name);
        self.marks.forget_notes(name);
        self.people.sessions.free_name(name);
        self.people.accounts.insert(name.into(), account);
        self.people.index(name);
    }

    fn follow_role(&mut self, name: &str) {
        self.follow_rights(name);
        old_lists::confine(&mut self.edit_rooms(), name);
    }

    /// The account `name` has another role, or was disabled or removed: ends what has depended on its rights.
    pub(crate) fn follow_rights(&mut self, name: &str) {
        self.people.index(name);
        self.people.end_invitations_of(name);
        self.people.end_commands_if_removed(name);
        self.edit_rooms().follow_account(name);
    }

    /// Records an `act` that concerns the account `name`.
    pub(crate) fn note(&mut self, act: impl Into<Record>, name: &str) {
        self.trail.note(Record::new(act, name, ""));
    }
}
