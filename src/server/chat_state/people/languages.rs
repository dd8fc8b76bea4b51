//! The language of each account and of the team. They begin with the rules of version 0.8, because older servers would drop them.
//!
//! Only a choice switches these rules on. The language of a browser is sent without its user's doing, so it is dropped until then.

use std::sync::Arc;

use super::People;
use crate::protocol::content::home::CardChange;
use crate::server::chat_state::upgrade::RulesVersion::V0_8;
use crate::server::chat_state::{Account, Now};
use crate::system::languages::Language;

impl People {
    /// The language of the mails and notifications for `user`.
    pub(crate) fn language_for(&self, user: &str) -> Arc<Language> {
        Language::best(self.tags_for(user))
    }

    /// The tag of the language that `user` prefers, also if the page has no translation into it.
    pub(crate) fn preferred_tag(&self, user: &str) -> Option<&str> {
        self.tags_for(user).find(|tag| !tag.is_empty())
    }

    /// The choice of `user`, the language of the user's browser, and that of the team. Each may be empty.
    fn tags_for(&self, user: &str) -> impl Iterator<Item = &str> + use<'_> {
        let own = self.account(user).map(|account| [&*account.language, &account.browser_language]);
        own.into_iter().flatten().chain([self.team_language()])
    }
}

impl Account {
    /// Applies the languages of a PROFILE. Returns whether one has changed.
    pub(super) fn change_languages(&mut self, change: &CardChange, now: Now) -> bool {
        let mut is_news = false;
        for (known, wanted) in [
            (&mut self.language, &change.language),
            (&mut self.browser_language, &change.browser_language),
        ] {
            if let Some(wanted) = wanted.as_ref().filter(|_| now.has_rules(V0_8)) {
                is_news |= known != wanted;
                known.clone_from(wanted);
            }
        }
        is_news
    }
}
