//! Contents about Web Push: what a browser tells the servers, and what it is sent through its push service.

use serde::{Deserialize, Serialize};

use crate::domain::{Index, RoomId, SecretText};

/// The longest address in a [`Subscription`], in bytes.
const ADDRESS_BYTES_MAX: usize = 2048;

/// PUSH.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Push {
    /// Asks for the public key with which browsers subscribe, and the answer.
    Key {
        /// In the answer: a point of P-256, in base64url.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        key: String,
    },
    /// The device of this login wants notifications.
    Subscribe(Subscription),
    /// A device wants them no longer.
    Unsubscribe {
        /// That of its subscription.
        endpoint: String,
    },
    /// Asks for a notification on each device of the account.
    Test,
}

/// How a browser is reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Subscription {
    /// Its address at the push service.
    pub endpoint: String,
    /// Its public key, in base64url.
    pub p256dh: String,
    /// Its secret, in base64url.
    pub auth: SecretText,
    /// The address of the chat, which the push service gets as the sender's contact. Some services need one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub origin: String,
}

impl Subscription {
    /// The host of the push service, perhaps with a port. Unlike the rest of the endpoint it is no secret.
    pub(crate) fn service(&self) -> &str {
        host_of(&self.endpoint)
    }

    /// Why servers do not take it.
    pub(crate) fn fault(&self) -> Option<String> {
        let is_address = |text: &str| {
            text.len() <= ADDRESS_BYTES_MAX
                && text.bytes().all(|byte| byte.is_ascii_graphic())
                && !host_of(text).is_empty()
                && !host_of(text).contains('@')
        };
        let has_bytes = |text: &str, bytes: usize| {
            text.len() == (4 * bytes).div_ceil(3)
                && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
        };
        if !is_address(&self.endpoint) || !(self.origin.is_empty() || is_address(&self.origin)) {
            let most = ADDRESS_BYTES_MAX;
            return Some(format!(
                "endpoint and origin are https addresses of at most {most} bytes"
            ));
        }
        let has_keys = has_bytes(&self.p256dh, 65) && has_bytes(&self.auth, 16);
        (!has_keys).then(|| "p256dh has 65 bytes and auth 16, in base64url without padding".into())
    }
}

/// Empty unless `address` is one of HTTPS.
fn host_of(address: &str) -> &str {
    let rest = address.strip_prefix("https://").unwrap_or_default();
    rest.split(['/', '?', '#']).next().unwrap_or_default()
}

/// What a browser decrypts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Notification {
    pub(crate) room_id: RoomId,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) title: String,
    /// The sender and the room, in the language of the account. Empty if the room is private.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) heading: String,
    /// The index of the message.
    pub(crate) index: Index,
    /// Its time, in milliseconds since 1970.
    pub(crate) ms: u64,
    /// The display name of its sender, or else the user name.
    pub(crate) by: String,
    /// The beginning of its text.
    pub(crate) text: String,
    /// Whether the room is a conversation or a group, whose name means nothing to people.
    pub(crate) is_private: bool,
    /// Whether it is meant for this account in particular.
    #[serde(skip)]
    pub(crate) is_urgent: bool,
}
