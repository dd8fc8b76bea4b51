//! The access that an account has lost between two states of a chat. A restore to the earlier state withdraws it again.

use super::{Account, AccountEntry};
use crate::domain::Token;
use crate::domain::ids::Name;
use crate::protocol::content::{AccountContent, NewLogin, NewToken, Role};
use crate::server::chat_state::People;

impl Account {
    /// The changes that leave this account, `name`, no way in that it lacks `later`. A removed account is only disabled, because
    /// the restore may be meant to undo the removal.
    fn withdrawn_by(&self, later: Option<&Self>, name: &Name) -> Vec<AccountContent> {
        let name = || name.clone();
        let disable = AccountContent::Disable { name: name(), disabled: true };
        let Some(later) = later.filter(|later| later.since == self.since) else {
            return vec![disable];
        };
        let lost = self.tokens.keys().filter(|id| !later.tokens.contains_key(*id));
        let mut changes: Vec<AccountContent> = lost
            .map(|id| AccountContent::Revoke { name: name(), token: Some(id.to_string()) })
            .collect();
        let has_lost_sign_on = self.linked.is_some() && later.linked.is_none();
        if later.verifier != self.verifier || has_lost_sign_on {
            let expired = NewToken { id: Token::new([0; 16]).id(), lasts_ms: Some(0) };
            let login =
                later.verifier.clone().map_or(NewLogin::Invitation(expired), NewLogin::Verifier);
            changes.push(AccountContent::Reset { name: name(), login });
        }
        if (later.role, !later.is_restricted) < (self.role, !self.is_restricted) {
            changes.push(AccountContent::Role { name: name(), role: later.role });
        }
        changes.extend((later.is_disabled && !self.is_disabled).then_some(disable));
        changes
    }
}

impl People {
    /// An operator's entries that withdraw all logins and roles that these accounts have lost `later`.
    pub(crate) fn withdrawn_by(&self, later: &Self) -> Vec<AccountEntry> {
        let mut entries = Vec::new();
        for (name, account) in self.accounts().iter() {
            let (Ok(name), later) = (name.parse::<Name>(), later.account(name)) else { continue };
            let is_restricted = later.is_some_and(|later| later.is_restricted);
            entries.extend(account.withdrawn_by(later, &name).into_iter().map(|change| {
                AccountEntry {
                    restricted: is_restricted
                        && matches!(change, AccountContent::Role { role: Role::Guest, .. }),
                    change,
                    device: String::new(),
                    webhook: None,
                }
            }));
        }
        entries
    }
}
