//! The ids of users and rooms, as the protocol and the state have them.
//!
//! Each message is looked up, copied and compared by these ids many times. An id of up to 23 bytes lies inline, and a longer one is shared,
//! so a copy never allocates.
//!
//! An id is not checked: version 0.1.0 has stored any text as a name. A [`Name`] is an id that a person may choose today.

use std::borrow::Borrow;
use std::fmt;
use std::hash::Hash;
use std::ops::Deref;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use super::Name;

/// A key of the state. It compares and hashes like its text, so a map can be searched with a `&str`.
pub(crate) trait Id:
    Borrow<str> + Clone + Hash + Ord + Serialize + DeserializeOwned + for<'a> From<&'a str>
{
}

macro_rules! id {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
        #[serde(transparent)]
        pub struct $name(SmolStr);

        impl Id for $name {}

        impl $name {
            /// The text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl Deref for $name {
            type Target = str;

            fn deref(&self) -> &str {
                &self.0
            }
        }

        impl Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }

        impl AsRef<str> for $name {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }

        impl From<&Self> for $name {
            fn from(id: &Self) -> Self {
                id.clone()
            }
        }

        impl From<$name> for String {
            fn from(id: $name) -> Self {
                id.0.into()
            }
        }

        impl From<&$name> for String {
            fn from(id: &$name) -> Self {
                id.as_str().into()
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        id!($name from &str, String, &String, Name, &Name);
        id!($name equals str, &str, String);
    };
    ($name:ident from $($text:ty),+) => {$(
        impl From<$text> for $name {
            fn from(text: $text) -> Self {
                Self(SmolStr::new(&text[..]))
            }
        }
    )+};
    ($name:ident equals $($text:ty),+) => {$(
        impl PartialEq<$text> for $name {
            fn eq(&self, text: &$text) -> bool {
                self[..] == text[..]
            }
        }

        impl PartialEq<$name> for $text {
            fn eq(&self, id: &$name) -> bool {
                self[..] == id[..]
            }
        }
    )+};
}

id! {
    /// The user name of an account or a guest. As the sender of a message it can also be the id of a server, or empty for an operator.
    UserId
}

id! {
    /// The id of a room, such as `lobby`, or of a [conversation](super::conversation()), such as `alice+bob`. Empty for no room.
    RoomId
}

impl RoomId {
    /// The two users of this conversation. `None` if it is an ordinary room.
    pub fn partners(&self) -> Option<(&str, &str)> {
        super::partners(self)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::domain::fast_map::FastSet;

    #[test]
    fn an_id_of_any_length_is_stored_sorted_and_found_as_its_text() {
        let texts = ["", "Bob \"Smith\"", "a", "alice+bob", &"b".repeat(23), &"b".repeat(24), "c"];
        let json = serde_json::to_string(&texts).unwrap();
        let sorted: BTreeSet<RoomId> = serde_json::from_str(&json).unwrap();
        assert_eq!(serde_json::to_string(&sorted).unwrap(), json);
        let hashed: FastSet<RoomId> = sorted.iter().cloned().collect();
        assert!(texts.iter().all(|text| sorted.contains(*text) && hashed.contains(*text)));
    }
}
