//! The logins of an account whose home is another [site](crate::server::chat_state::sites), or becomes one.

use super::Account;
use super::logins::Linked;
use crate::domain::provider::Subject;
use crate::domain::{Index, Token};
use crate::protocol::content::bots::Delivery;
use crate::server::chat_state::Now;
use crate::server::chat_state::upgrade::RulesVersion::{V0_7, V0_8};

impl Account {
    /// Takes the logins that it had at its `former` home, by the entry that is being applied.
    pub(crate) fn take_logins(&mut self, mut former: Self, now: Now) {
        if let Some(mailbox) = &mut former.mail {
            mailbox.drop_later_fields(now);
        }
        if !now.has_rules(V0_8) {
            (former.language, former.browser_language) = Default::default();
            (former.sections, former.timed_status) = Default::default();
        }
        let Self { since, role, is_restricted, is_disabled, card, display_name, .. } = self.clone();
        let keys = former.keys.without_indexes();
        // The former site's index means nothing here, so a bot's events continue at the move.
        let delivery = (former.delivery.is_some() && now.has_rules(V0_7))
            .then(|| Delivery { session: String::new(), index: now.index }.into());
        *self = Self {
            since,
            role,
            is_restricted,
            is_disabled,
            password_since: now.index,
            card,
            display_name,
            keys,
            delivery,
            ..former
        };
    }

    /// Ends its logins by the entry `seq`, because it has moved. The ids of its tokens stay, so that their holders learn where it is.
    pub(crate) fn give_up_logins(&mut self, seq: Index) {
        (self.verifier, self.factor, self.mail, self.keys) = Default::default();
        (self.language, self.browser_language, self.sections) = Default::default();
        (self.password_since, self.has_moved) = (seq, true);
    }

    /// It comes from a site that is lost, which may have revoked the tokens that it once had here.
    pub(crate) fn return_without_logins(&mut self) {
        if std::mem::take(&mut self.has_moved) {
            self.tokens.clear();
        }
    }

    /// Notes who it is at the provider, as its home says.
    pub(crate) fn copy_subject(&mut self, subject: Option<&Subject>) {
        if self.linked.as_ref().map(|it| &it.subject) != subject {
            let salt = Token::new([0; 16]).id();
            self.linked =
                subject.map(|it| Linked { subject: it.clone(), salt, until_ms: 0 }.into());
            self.verifier.take_if(|_| subject.is_some());
        }
    }
}
