//! Contents about single sign-on and the second factor.

use serde::{Deserialize, Serialize};

use super::{ClientJoin, Wishes};
use crate::domain::ids::Name;
use crate::domain::{Secret, SecretText, Token, TokenId};

/// LOGIN: what a client asks of the identity provider, through any server, before its CLIENT_JOIN.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum SignOn {
    /// Asks where to send the browser. The state, the nonce and the PKCE verifier follow from `secret`, so no server remembers anything.
    Begin { secret: Secret, redirect: String },
    /// Exchanges what the browser has brought back for a token.
    Finish {
        secret: Secret,
        redirect: String,
        state: String,
        code: SecretText,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        device: String,
        /// An existing account that the subject gets, and its invitation or a token from ACCOUNT `link`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        link: Option<(Name, SecretText)>,
        /// The name for a new account. It counts only if the provider has no usable one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
    },
    /// Exchanges an access token of the provider for a token that expires with it.
    Jwt {
        jwt: SecretText,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
    },
}

impl SignOn {
    /// The token that it asks for. A repeated request asks for the same one, and so gets it without the provider.
    pub(crate) fn token(&self) -> Option<Token> {
        match self {
            Self::Begin { .. } => None,
            Self::Finish { secret, code, .. } => {
                Some(Token::derived("sign-on", &(secret.derive("token") + code)))
            }
            Self::Jwt { jwt, .. } => Some(Token::derived("jwt", jwt.trim())),
        }
    }
}

/// LOGIN: a request about how an account logs in.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum LoginRequest {
    /// Asks how an account logs in. Only an admin may name another one than its own.
    Show { name: Name },
    /// Asks for the key and the QR code of a new second factor. It needs no login.
    Qr { name: Name, secret: FactorSecret },
    /// Asks for the display name of the account that has the invitation `token`. It needs no login.
    Invited { name: Name, token: SecretText },
    /// Adds a token for IRC or the terminal to the client's account.
    Token { token: TokenId, device: String },
    /// Sets whether the account must have a second factor.
    Require { name: Name, required: bool },
    /// Removes the second factor.
    Reset { name: Name },
    /// At the former site of an account: asks for the code with which the browser that has `token` follows. It needs no login.
    Depart { name: Name, token: SecretText },
    /// At the new site: exchanges that code for the login with a new `token`. It needs no login.
    Arrive { code: SecretText, token: TokenId },
}

/// The release whose meaning an operator has given to old tokens. Only old logs and snapshots have it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
pub(crate) enum Meaning {
    #[serde(rename = "0.5")]
    #[strum(serialize = "0.5")]
    Of0_5,
    #[serde(rename = "0.6")]
    #[strum(serialize = "0.6")]
    Of0_6,
}

/// CLIENT_JOIN, beside the password: the second factor.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct SecondFactor {
    /// A code of the present one, or a recovery code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) code: Option<SecretText>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) new_factor: Option<NewFactor>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) drop_factor: bool,
}

/// A second factor that the client has drawn.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct NewFactor {
    pub(crate) secret: FactorSecret,
    /// Proves that the app has the secret.
    pub(crate) code: SecretText,
    pub(crate) recovery: Vec<SecretText>,
}

/// What an authenticator app shares with the servers: 40 hexadecimal digits on the wire.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
pub(crate) struct FactorSecret(#[serde(with = "hex")] pub(crate) [u8; 20]);

impl std::fmt::Debug for FactorSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("FactorSecret(…)")
    }
}

/// Whether passwords log in: `--passwords`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
// Its name in the flag.
#[derive(strum::Display, strum::EnumString)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum Passwords {
    #[default]
    Yes,
    /// Only with a second factor.
    WithCode,
    No,
}

/// In a status: how people log in at this server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SignOnStatus {
    pub(crate) passwords: Passwords,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) issuer: Option<String>,
    /// Why the provider cannot be used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) problem: Option<String>,
    /// For operators: the last sign-ons that have failed here, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) refusals: Vec<RefusedSignOn>,
}

/// Sign-ons that have failed in the same way. It has no token and no code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RefusedSignOn {
    /// The time of the last one.
    pub(crate) at_ms: u64,
    pub(crate) count: u32,
    pub(crate) is_jwt: bool,
    pub(crate) reason: String,
    /// What the provider has said about the person.
    pub(crate) found: String,
}

impl RefusedSignOn {
    /// How long a status lists it.
    pub(crate) const SHOWN_MS: u64 = 24 * 60 * 60 * 1000;
}

/// All of CLIENT_JOIN: three groups of fields in one object.
#[derive(Clone, Default, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct SessionRequest {
    #[serde(flatten)]
    pub(crate) join: ClientJoin,
    #[serde(flatten)]
    pub(crate) wishes: Wishes,
    #[serde(flatten)]
    pub(crate) factor: SecondFactor,
}

/// LOGIN, the answer.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum LoginAnswer {
    /// How an account logs in.
    Shown {
        linked: bool,
        has_password: bool,
        has_factor: bool,
        needs_factor: bool,
        recovery_codes: usize,
        passwords: Passwords,
        issuer: Option<String>,
    },
    /// A second factor for an authenticator app. Each of the `rows` of its QR code is a text of `0` and `1`.
    Qr {
        key: SecretText,
        url: SecretText,
        rows: Vec<String>,
    },
    /// The display name of the account that an invitation is for.
    Invited {
        display_name: String,
    },
    /// A sign-on goes on at `url`.
    Begun {
        url: String,
        state: String,
    },
    Granted {
        name: String,
        token: SecretText,
    },
    /// The `code` takes a login to another site. `key` encrypts the page's drafts.
    Departed {
        code: SecretText,
        key: SecretText,
    },
    Arrived {
        key: SecretText,
        logged_in: bool,
    },
    /// The change is made.
    Done,
}
