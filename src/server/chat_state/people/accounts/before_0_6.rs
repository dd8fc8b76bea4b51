//! The tokens from before version 0.6, whose requests keep the meaning that they had then.
//!
//! Version 0.6 gave two requests another meaning: `events` without parameters, and a webhook's `link_names`. Programs rely on each meaning,
//! so the age of the token decides. A chat that got the rules of 0.6 from version 0.6 has no record of that age, and keeps the later meaning.
//!
//! Version 0.6 switched its rules on only when it needed them, so a token from before these rules can also be one of version 0.6.
//! `roundtable explain` names such tokens until an operator has settled their meaning.

use super::Account;
use crate::domain::TokenId;
use crate::domain::content::audit::{Act, Record};
use crate::domain::content::login::Meaning;
use crate::domain::content::operation::UnsettledTokens;
use crate::server::chat_state::upgrade::RulesVersion::V0_6;
use crate::server::chat_state::{Denial, Effect, People, PeopleEditor};

/// The most accounts that a status names.
const ACCOUNTS_NAMED: usize = 100;

impl Account {
    /// Whether a program can act as this account, with a token or with a JWT of the identity provider.
    pub(super) fn admits_programs(&self) -> bool {
        self.linked.is_some() || self.tokens.values().any(|token| !token.invites)
    }
}

impl People {
    pub(crate) fn has_programs(&self) -> bool {
        self.accounts.any(Account::admits_programs)
    }

    /// Records the present tokens, when the rules of version 0.6 begin.
    pub(crate) fn record_tokens_before_0_6(&mut self) {
        self.accounts.change_where(Account::admits_programs, |account| {
            account.tokens_before_0_6 = Some(account.tokens.keys().copied().collect());
        });
    }

    /// Whether `token` of the account `name` is from before version 0.6. `None` is a JWT: those are renewed all the time, so the age of
    /// their account counts.
    #[cfg(feature = "web")]
    pub(crate) fn is_before_0_6(&self, name: &str, token: Option<TokenId>) -> bool {
        let account = self.account(name);
        self.predates_rules(account, token)
            && account.is_none_or(|account| account.settled_as != Some(Meaning::Of0_6))
    }

    fn predates_rules(&self, account: Option<&Account>, token: Option<TokenId>) -> bool {
        let recorded = account.and_then(|account| account.tokens_before_0_6.as_ref());
        !self.now.has_rules(V0_6)
            || recorded.is_some_and(|ids| token.is_none_or(|id| ids.contains(&id)))
    }

    /// The tokens and webhooks of programs whose age cannot be told, and whose meaning nobody has settled.
    pub(crate) fn unsettled_tokens(&self) -> Vec<UnsettledTokens> {
        let accounts = self.accounts.iter();
        let open =
            accounts.filter(|(_, account)| account.settled_as.is_none() && !account.has_moved);
        let listed = open.filter_map(|(name, account)| {
            let old = account.known_tokens().filter(|(id, token)| {
                !(id.is_lasting() || token.invites || token.is_over(self.now.ms))
                    && self.predates_rules(Some(account), Some(**id))
            });
            let mut found = UnsettledTokens { account: name.clone(), ..UnsettledTokens::default() };
            for (id, token) in old {
                if token.webhook.is_some() { &mut found.webhooks } else { &mut found.tokens }
                    .push(*id);
            }
            Some(found).filter(|found| !(found.tokens.is_empty() && found.webhooks.is_empty()))
        });
        listed.take(ACCOUNTS_NAMED).collect()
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
