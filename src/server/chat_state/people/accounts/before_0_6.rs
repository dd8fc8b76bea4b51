//! Replays what versions 0.7 to 0.9 have recorded about the tokens from before version 0.6. No request depends on it.
//!
//! The records are in snapshots and in the audit trail, and servers compare both.

use super::Account;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::login::Meaning;
use crate::server::chat_state::{Denial, Effect, People, PeopleEditor};

impl Account {
    /// Whether a program can act as this account, with a token or with a JWT of the identity provider.
    pub(super) fn admits_programs(&self) -> bool {
        self.linked.is_some() || self.tokens.values().any(|token| !token.invites)
    }
}

impl People {
    /// Records the present tokens, when the rules of version 0.6 begin.
    pub(crate) fn record_tokens_before_0_6(&mut self) {
        self.accounts.change_where(Account::admits_programs, |account| {
            account.tokens_before_0_6 = Some(account.tokens.keys().copied().collect());
        });
    }
}

impl PeopleEditor<'_> {
    /// Gives `meaning` to the old tokens of the account `name`, or to those of all accounts that have none yet.
    pub(super) fn settle_tokens(
        &mut self,
        name: Option<&str>,
        meaning: Meaning,
    ) -> Result<Effect, Denial> {
        let act = if let Some(name) = name {
            let account = self.people.account_mut(name)?;
            if account.tokens_before_0_6.is_none() {
                return Err(Denial::Forbidden("the age of this account's tokens is known"));
            }
            account.settled_as = Some(meaning);
            Act::SettledOldTokens
        } else {
            let is_old = |account: &Account| account.tokens_before_0_6.is_some();
            self.people
                .accounts
                .change_where(is_old, |account| _ = account.settled_as.get_or_insert(meaning));
            Act::SettledAllOldTokens
        };
        let act = act.with(&[("version", &meaning)]);
        self.trail.note(Record::new(act, name.unwrap_or_default(), ""));
        Ok(Effect::Managed)
    }
}
