//! What accounts are found by, apart from their names. The [map of accounts](super::account_map) keeps an index of these tags.

use super::accounts::Account;
use crate::domain::TokenId;
use crate::domain::email::Email;
use crate::domain::provider::Subject;
use crate::protocol::content::Role;
use crate::server::chat_state::mail::Mailbox;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tag {
    /// Its e-mail address or its former one, in lower case. The address need not be confirmed.
    Address(Box<str>),
    /// The id of its subject at an identity provider.
    Subject(Box<str>),
    /// A token from a sign-on, which may have expired.
    SignOn(TokenId),
    /// Any token or invitation, which may have expired.
    Token(TokenId),
    /// An enabled moderator or admin.
    Staff,
    /// An enabled account with queued mail.
    QueuedMail,
    /// An enabled account whose address has refused a mail.
    RefusedMail,
    /// An enabled account that gets its unread mentions by mail.
    CollectedMail,
}

impl Tag {
    pub(crate) fn address(email: &Email) -> Self {
        Self::Address(email.as_str().to_ascii_lowercase().into())
    }

    pub(super) fn subject(subject: &Subject) -> Self {
        Self::Subject(subject.id.as_str().into())
    }

    /// The tags of `account`.
    pub(super) fn all_of(account: &Account) -> impl Iterator<Item = Self> {
        let mailbox = account.mail.as_deref();
        let addresses = mailbox.into_iter().flat_map(Mailbox::addresses);
        let states = [
            (Self::Staff, account.role >= Role::Moderator),
            (Self::QueuedMail, mailbox.is_some_and(|mailbox| mailbox.count_letters() > 0)),
            (Self::RefusedMail, account.own_address().is_some_and(|own| own.refusal.is_some())),
            (Self::CollectedMail, mailbox.is_some_and(Mailbox::collects)),
        ];
        let states = states.into_iter().filter(|(_, holds)| *holds && !account.is_disabled);
        addresses
            .map(Self::address)
            .chain(account.linked.iter().map(|linked| Self::subject(&linked.subject)))
            .chain(account.sign_on_tokens().map(Self::SignOn))
            .chain(account.token_ids().map(Self::Token))
            .chain(states.map(|(tag, _)| tag))
    }
}
