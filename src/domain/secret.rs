//! Values that no log may show. [`Secret`] is the one with which a client proves that a session is its own.
//!
//! ```text
//!   secret      128 random bits    the client has it, and says it in CLIENT_JOIN alone
//!     │ SHA-256
//!     ▼
//!   session id  32 digits          public: it begins the ids of the session's messages, and stands in every log
//! ```
//!
//! A server computes the session id from the secret. So any server can check any session without stored state, even one that it has never
//! seen. The session id, which others see, does not reveal the secret.

use std::fmt;
use std::ops::Deref;

use crate::domain::sentence::{Sentence, text};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use unicode_normalization::UnicodeNormalization as _;

/// A password, a token, a key or a hash of one. It has no `Display`, and `Debug` hides it, so no log or error can quote it by accident.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(transparent)]
pub struct SecretText(pub String);

impl SecretText {
    /// The secret `text`.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }
}

impl From<String> for SecretText {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl From<&str> for SecretText {
    fn from(text: &str) -> Self {
        Self(text.into())
    }
}

impl Deref for SecretText {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for SecretText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretText(…)")
    }
}

/// The secret of a session: 32 hexadecimal digits on the wire. `Debug` never shows it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(transparent)]
pub struct Secret(#[serde(with = "hex")] [u8; 16]);

impl Secret {
    /// The secret `bits`, which must be random.
    pub fn new(bits: [u8; 16]) -> Self {
        Self(bits)
    }

    /// Derives a secret from `name`, which anyone can repeat: for simulations and tests only.
    pub fn named(name: &str) -> Self {
        Self(digest("name", name.as_bytes()))
    }

    /// The id of the session that has this secret: 32 hexadecimal digits.
    pub(crate) fn session_id(&self) -> String {
        hex::encode(digest("session id", &self.0))
    }

    /// 32 hexadecimal digits for `use_of`, which do not reveal the secret.
    pub(crate) fn derive(&self, use_of: &str) -> String {
        hex::encode(digest(use_of, &self.0))
    }

    /// The id of a session without a secret, derived from the `name` of its connection. No secret gives this id.
    pub(crate) fn id_without(name: &str) -> String {
        hex::encode(digest("no secret", name.as_bytes()))
    }

    /// The secret of the next session, after servers have forgotten this one for the `count`th time.
    #[must_use]
    pub(crate) fn renewed(&self, count: u64) -> Self {
        Self(digest("renewal", &[&self.0[..], &count.to_be_bytes()].concat()))
    }
}

/// The shortest password that may be chosen, in characters. Existing ones may be shorter.
const PASSWORD_CHARS_MIN: usize = 8;

/// Says why nobody may choose this password; `None` if it is allowed.
pub(crate) fn password_fault(password: &str) -> Option<String> {
    password_refusal(password).map(|text| text.to_string())
}

/// The same, in a form that the chat page translates.
pub(crate) fn password_refusal(password: &str) -> Option<Sentence> {
    is_short(&stored_password(password))
        .then(|| text!("a password has at least {count} characters", count = PASSWORD_CHARS_MIN))
}

fn is_short(password: &str) -> bool {
    password.chars().count() < PASSWORD_CHARS_MIN
}

/// Whether only the bytes as they were typed make `password` long enough. Its shorter normal form must not log in then.
pub(crate) fn needs_exact_form(password: &str) -> bool {
    is_short(&normal_password(password)) && !is_short(password)
}

/// The form in which a new password is hashed.
pub(crate) fn stored_password(password: &str) -> String {
    if needs_exact_form(password) { password.into() } else { normal_password(password) }
}

/// `password` as it is compared: without white space or a byte order mark around it, and with composed accents (NFC, as in RFC 8265).
pub(crate) fn normal_password(password: &str) -> String {
    password.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}').nfc().collect()
}

/// The first 128 bits of a hash; `use_of` separates the uses.
pub(crate) fn digest(use_of: &str, bytes: &[u8]) -> [u8; 16] {
    let hash = Sha256::new()
        .chain_update("roundtable session secret, ")
        .chain_update(use_of)
        .chain_update([0])
        .chain_update(bytes)
        .finalize();
    std::array::from_fn(|at| hash[at])
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_text_is_a_string_in_json_and_does_not_show() {
        let password: SecretText = serde_json::from_str(r#""hunter2""#).unwrap();
        assert_eq!(&*password, "hunter2");
        assert_eq!(serde_json::to_string(&password).unwrap(), r#""hunter2""#);
        assert_eq!(format!("{password:?}"), "SecretText(…)");
    }

    #[test]
    fn a_secret_has_one_session_id_and_does_not_show() {
        let secret = Secret::new(*b"0123456789abcdef");
        let text = serde_json::to_string(&secret).unwrap();
        assert_eq!(text, r#""30313233343536373839616263646566""#);
        assert_eq!(serde_json::from_str::<Secret>(&text).unwrap(), secret);
        // Any client can compute the same value: see `wire`.
        assert_eq!(secret.session_id(), "b00cd687b2dafc121ded1f27a0d64450");
        assert_eq!(format!("{secret:?}"), "Secret(…)");
        let others = [secret.renewed(1), secret.renewed(2), Secret::named("a"), Secret::named("b")];
        let mut ids: Vec<String> = others.iter().map(Secret::session_id).collect();
        ids.push(secret.session_id());
        ids.sort();
        ids.dedup();
        assert_eq!(ids.len(), 5);
    }

    #[test]
    fn what_is_no_secret_is_refused_without_being_repeated() {
        for wrong in
            ["", "hunter2", "3031323334353637383961626364656", "3031323334353637383961626364656G"]
        {
            let error = serde_json::from_str::<Secret>(&format!("{wrong:?}")).unwrap_err();
            assert!(wrong.is_empty() || !error.to_string().contains(wrong), "{error}");
        }
    }
}
