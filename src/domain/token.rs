//! Tokens: random texts that log in to an account in place of its password.
//!
//! ```text
//!   token   rt-30313233343536373839616263646566    128 random bits; only its owner has them
//!     │ SHA-256
//!     ▼
//!   id      5d0c…                                   on every server: recognises the token, and does not reveal it
//! ```
//!
//! The creator of a token draws it, and sends only its id. So no server, log or trace contains it before it is used. A token cannot be
//! guessed, so a fast hash is enough.

use std::fmt;

use hex::FromHex;
use serde::{Deserialize, Serialize};

use super::secret::digest;

/// The first characters of each token. They help people and programs that search for leaked secrets.
const PREFIX: &str = "rt-";

/// A random token. It has no `Debug` and no `Display`, so that it cannot appear in a log by accident.
#[derive(Clone, PartialEq, Eq)]
pub struct Token([u8; 16]);

impl Token {
    /// The token `bits`, which must be random.
    pub fn new(bits: [u8; 16]) -> Self {
        Self(bits)
    }

    /// The token in `text`, if it has the form of one.
    pub fn parse(text: &str) -> Option<Self> {
        let text = super::secret::normal_password(text);
        FromHex::from_hex(text.strip_prefix(PREFIX)?).ok().map(Self)
    }

    /// The text that its owner keeps.
    pub fn reveal(&self) -> String {
        format!("{PREFIX}{}", hex::encode(self.0))
    }

    /// The secret itself, to be encrypted.
    pub(crate) fn bits(&self) -> [u8; 16] {
        self.0
    }

    /// The token of a [webhook](crate::protocol::content::webhook) that has this secret and `salt`.
    pub(crate) fn salted(&self, salt: &[u8; 16]) -> Self {
        Self(digest("webhook", &[self.0, *salt].concat()))
    }

    /// The token that stands for `secret`, which cannot be guessed. `use_of` separates the uses.
    pub(crate) fn derived(use_of: &str, secret: &str) -> Self {
        Self(digest(use_of, secret.as_bytes()))
    }

    /// Its public id.
    pub fn id(&self) -> TokenId {
        TokenId(digest("token", &self.0))
    }
}

/// The hash of a [`Token`]: 32 hexadecimal digits on the wire.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
pub struct TokenId(#[serde(with = "hex")] [u8; 16]);

impl TokenId {
    /// The last bytes of the id of a lasting login.
    const LASTING: [u8; 4] = *b"last";

    /// The id under which servers know this token if a browser keeps it in place of the password.
    pub(crate) fn lasting(mut self) -> Self {
        self.0[12..].copy_from_slice(&Self::LASTING);
        self
    }

    /// Whether it is the id of a lasting login.
    pub(crate) fn is_lasting(self) -> bool {
        self.0.ends_with(&Self::LASTING)
    }
}

impl fmt::Display for TokenId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&hex::encode(self.0))
    }
}

impl fmt::Debug for TokenId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_read_back_and_its_id_does_not_reveal_it() {
        let token = Token::new(*b"0123456789abcdef");
        assert_eq!(token.reveal(), "rt-30313233343536373839616263646566");
        assert!(Token::parse(" rt-30313233343536373839616263646566\n") == Some(token.clone()));
        let id = serde_json::to_string(&token.id()).unwrap();
        assert_eq!(serde_json::from_str::<TokenId>(&id).unwrap(), token.id());
        assert!(!id.contains("3031"), "{id}");
        for wrong in
            ["", "rt-", "30313233343536373839616263646566", "rt-3031323334353637383961626364656G"]
        {
            assert!(Token::parse(wrong).is_none(), "{wrong:?}");
        }
    }
}
