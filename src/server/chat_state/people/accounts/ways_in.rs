//! The ways into an account: everything through which somebody can log in to it, or read its messages.
//!
//! Promise: a stolen session is not a stolen account. A session alone adds only ways that end with the next password.
//!
//! | way | adding or changing it needs | it ends with | who is informed | audited |
//! |---|---|---|---|---|
//! | password | the present password, or a link | a new one, a reset, or linking a sign-on | other devices are logged out | yes |
//! | sign-on | the password, or a link | a reset | other devices are logged out | yes |
//! | e-mail address | the password | removal; a reset unconfirms it, and so does a new password if 0.5 stored it | the former address | yes |
//! | second factor, recovery codes | the password and the present factor | a new factor, or an admin's reset | other devices are logged out | yes |
//! | login of a browser | a login with the password, or a sign-on | a new password or factor, a logout, or expiry | the list of devices has it | no |
//! | token of the owner | the password | a new password or factor, or a logout | the list of devices has it | yes |
//! | token of a bot, webhook | an admin's recent login | revocation or expiry | `user list` has it | yes |
//! | token that is given to a person | an operator | a new password, a reset, linking a sign-on, or a logout | the list of devices has it | yes |
//! | link that sets a password | an admin's recent login, or a confirmed address | its use, a new password, or expiry | its recipient | yes |
//! | role `admin`, enabling, lifting a factor | an admin's recent login | the opposite change | the lists of people show it | yes |
//! | code for a move between sites | the login of a browser | its use, that login, or 2 minutes | nobody | no |
//! | subscription to pushes | any login | that login | nobody | no |
//!
//! An account without a password proves a recent sign-on in place of the password. The entries of a login carry the proofs for the
//! password and the second factor. The client's server checks the other proofs, in `replicated_log::login::proof`.

use super::KnownToken;
use super::logins::Source;
use crate::domain::TokenId;
use crate::protocol::content::audit::Act;
use crate::server::chat_state::PeopleEditor;
use crate::server::chat_state::upgrade::RulesVersion::V0_6;

/// The rows of the module's table that are tokens, or that a request other than a login changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WayIn {
    SignOn,
    Address,
    BrowserLogin,
    OwnToken,
    AdminToken,
    Link,
    /// A change that lets somebody past a barrier: the role `admin`, enabling an account, or lifting its second factor.
    Privilege,
    Subscription,
}

/// What a request has to prove, from the weakest to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Proof {
    /// Any valid login.
    Session,
    /// A browser must have logged in within the last minutes. For the admin's own account, this means [`Self::Password`].
    RecentLogin,
    /// The connection must have logged in with the password within the last minutes.
    Password,
}

impl WayIn {
    pub(crate) fn proof(self) -> Proof {
        match self {
            Self::SignOn | Self::Address | Self::OwnToken => Proof::Password,
            Self::AdminToken | Self::Link | Self::Privilege => Proof::RecentLogin,
            // Only a session that has logged in with the password can add the login of a browser.
            Self::BrowserLogin | Self::Subscription => Proof::Session,
        }
    }

    /// Whether a change of the password or the second factor ends it, because a session of the account may have added it.
    pub(super) fn ends_with_logins(self) -> bool {
        match self {
            Self::BrowserLogin | Self::OwnToken | Self::Subscription => true,
            Self::SignOn | Self::Address | Self::AdminToken | Self::Link | Self::Privilege => false,
        }
    }

    /// The way that the token `id` is.
    pub(super) fn of_token(id: TokenId, token: &KnownToken) -> Self {
        match token.source {
            Some(Source::Owner) => Self::OwnToken,
            Some(Source::Browser | Source::Jwt) => Self::BrowserLogin,
            None if id.is_lasting() => Self::BrowserLogin,
            None if token.invites => Self::Link,
            None => Self::AdminToken,
        }
    }
}

/// The changes of a way in that the audit trail records from version 0.6 on.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Audited {
    PasswordChanged,
    PasswordChosenWithLink,
    AddressRemoved,
    OwnTokenMade,
}

impl PeopleEditor<'_> {
    /// Records `change` of the account `name`.
    pub(crate) fn audit_way_in(&mut self, change: Audited, name: &str) {
        let act = match change {
            Audited::PasswordChanged => Act::ChangedPassword,
            Audited::PasswordChosenWithLink => Act::ChosePasswordWithLink,
            Audited::AddressRemoved => Act::RemovedEmailAddress,
            Audited::OwnTokenMade => Act::MadeToken,
        };
        if self.now.has_rules(V0_6) {
            self.note(act, name);
        }
    }
}
