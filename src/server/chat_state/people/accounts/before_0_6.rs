//! The tokens from before version 0.6, whose requests keep the meaning that they had then.
//!
//! Version 0.6 gave two requests another meaning: `events` without parameters, and a webhook's `link_names`. Programs rely on each meaning,
//! so the age of the token decides. A chat that got the rules of 0.6 from version 0.6 has no record of that age, and keeps the later meaning.

use super::Account;
use crate::server::chat_state::People;
#[cfg(feature = "web")]
use crate::{domain::TokenId, server::chat_state::upgrade::RulesVersion::V0_6};

impl Account {
    /// Whether a program can act as this account, with a token or with a JWT of the identity provider.
    fn admits_programs(&self) -> bool {
        self.linked.is_some() || self.tokens.values().any(|token| !token.invites)
    }
}

impl People {
    pub(crate) fn has_programs(&self) -> bool {
        self.accounts.values().any(Account::admits_programs)
    }

    /// Records the present tokens, when the rules of version 0.6 begin.
    pub(crate) fn record_tokens_before_0_6(&mut self) {
        for account in self.accounts.values_mut().filter(|account| account.admits_programs()) {
            account.tokens_before_0_6 = Some(account.tokens.keys().copied().collect());
        }
    }

    /// Whether `token` of the account `name` is from before version 0.6. `None` is a JWT: those are renewed all the time, so the age of
    /// their account counts.
    #[cfg(feature = "web")]
    pub(crate) fn is_before_0_6(&self, name: &str, token: Option<TokenId>) -> bool {
        let recorded = self.account(name).and_then(|account| account.tokens_before_0_6.as_ref());
        !self.now.has_rules(V0_6)
            || recorded.is_some_and(|ids| token.is_none_or(|id| ids.contains(&id)))
    }
}
