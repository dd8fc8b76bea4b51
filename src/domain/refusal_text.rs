//! The sentence of a refusal in a form that the chat page can translate: a key, and the values of its placeholders.
//!
//! The key is the English sentence. `scripts/texts.py` finds the keys in the calls of [`text!`] and [`sentence!`].

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Cause, RefusedRequest, RequestError};

/// A [`RefusalText`], written like `format!("a room has at most {count} pins", count = PINS_MAX)`.
///
/// The sentence is whole, and its values are names or numbers, never English words. Call a number `count` if a noun depends on it.
/// A placeholder is `{name}`, or `{name:?}` for quotation marks.
macro_rules! text {
    ($sentence:literal $(, $name:ident $(= $value:expr)?)* $(,)?) => {{
        $($(let $name = &$value;)?)*
        // After `concat!`, `format!` captures no variables. So the compiler checks that the placeholders equal the values.
        let english = format!(concat!($sentence) $(, $name = $name)*);
        let values = vec![$((stringify!($name), serde_json::json!($name))),*];
        $crate::domain::refusal_text::RefusalText::new($sentence, english, values)
    }};
}

/// Marks a sentence without values for translation, where it must stay a `&'static str`. Such a sentence is its own key.
macro_rules! sentence {
    ($sentence:literal) => {
        $sentence
    };
}

pub(crate) use sentence;
pub(crate) use text;

/// The field `text` of an ERROR. It displays as the English sentence.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct RefusalText {
    /// The English sentence, with `{{name}}` for each value.
    pub(crate) key: String,
    pub(crate) values: BTreeMap<String, Value>,
    #[serde(skip)]
    english: String,
}

impl RefusalText {
    /// For [`text!`].
    pub(crate) fn new(sentence: &str, english: String, values: Vec<(&str, Value)>) -> Self {
        let key = values.iter().fold(sentence.to_string(), |key, (name, _)| {
            let placeholder = ["{{", name, "}}"].concat();
            key.replace(&format!("{{{name}}}"), &placeholder)
                .replace(&format!("{{{name}:?}}"), &format!("\"{placeholder}\""))
        });
        let values = values.into_iter().map(|(name, value)| (name.into(), value)).collect();
        Self { key, values, english }
    }

    /// The text of a sentence without values.
    pub(crate) fn fixed(sentence: &'static str) -> Self {
        Self::new(sentence, sentence.into(), Vec::new())
    }

    /// A refusal with this text, whose `error` has the English sentence as its reason.
    pub(crate) fn refusal(self, error: impl FnOnce(String) -> RequestError) -> RefusedRequest {
        error(self.english.clone()).saying(self)
    }

    /// `INVALID_FIELD` for the request `message_id`.
    pub(crate) fn invalid(self, message_id: &str) -> RefusedRequest {
        self.refusal(|reason| RequestError::InvalidField { message_id: message_id.into(), reason })
    }

    /// `CHANGE_REFUSED` for the request `message_id`, which will not succeed later either.
    pub(crate) fn no_change(self, message_id: &str) -> RefusedRequest {
        let message_id = message_id.into();
        self.refusal(|reason| RequestError::ChangeRefused { message_id, reason, later: false })
    }

    /// `LIMIT_REACHED` for the request `message_id`, without the name of a setting.
    pub(crate) fn limit(self, message_id: &str) -> RefusedRequest {
        self.refusal(|reason| RequestError::LimitReached { message_id: message_id.into(), reason })
    }
}

impl fmt::Display for RefusalText {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.english)
    }
}

impl Cause {
    /// The text of all refusals with this cause. Their reasons have details for operators.
    pub(super) fn text(self) -> Option<RefusalText> {
        Some(match self {
            Self::Outdated => text!("something else was changed meanwhile; try again"),
            Self::Unanswered => text!("a server has failed; check whether the change was made"),
            Self::NeedsUpgrade => text!("this needs a newer version on all servers"),
            Self::Removed => text!("this server no longer belongs to the chat"),
            Self::Superseded => text!("this server has an outdated copy of the chat"),
            _ => return None,
        })
    }
}

impl RequestError {
    /// The text of all errors of this kind.
    pub(super) fn text(&self) -> Option<RefusalText> {
        Some(match self {
            // These sentences are also the reasons.
            Self::NameInUse { name, node, .. } => {
                text!("the name {name:?} is in use on {node}; choose another", name, node)
            }
            Self::NotAMember { room_id, .. } => {
                text!("not a member of {room_id:?}; join it first", room_id)
            }
            Self::Banned { room_id, .. } => text!("you are banned from {room_id:?}", room_id),
            Self::InviteNeeded { room_id, .. } => {
                text!("only invited users may join {room_id:?}", room_id)
            }
            Self::RoomKeyNeeded { room_id, .. } => {
                text!("{room_id:?} needs a key, and yours is missing or wrong", room_id)
            }
            Self::RoomFull { room_id, .. } => text!("{room_id:?} is full", room_id),
            Self::SessionExpired { .. } => text!("this session has expired; start a new one"),
            Self::PasswordNeeded { name, .. } => {
                text!("the name {name:?} needs a password here; give it, or choose another name", name)
            }
            Self::WrongPassword { .. } => text!("the user name or the password is wrong"),
            Self::ChoosePassword { .. } => {
                text!("this invitation is valid; choose a password to use from now on")
            }
            Self::ServerStopping => text!("this server is stopping; connect to another"),

            // The reasons of these are put together from parts, or have details for programmers and operators.
            Self::FrameTooLong { .. } => text!("the message is too long"),
            Self::InvalidName { .. } => {
                text!("a name has 1 to 32 of the characters a-z 0-9 - _ and begins with a letter")
            }
            Self::SessionMoved { .. } => text!("this session is now connected elsewhere"),
            Self::TooManyRooms { rooms, .. } => rooms_reached(*rooms),
            Self::NotFound { .. } => {
                text!("you have no such message in this room, or it was deleted")
            }
            Self::NotYours { .. } => {
                text!("another session sent this message under your name; log in with the password to delete it")
            }
            Self::Unsupported { .. } => text!("the servers of this chat do not have this feature"),
            Self::TooManyLogins { seconds, .. } => {
                text!("there are too many logins, or attempts to log in; try again in {seconds} s", seconds)
            }
            Self::NotReady { .. } => text!("this server cannot answer now; try again in a moment"),
            Self::Behind { .. } => text!("this server lacks messages that you have seen"),
            Self::StorageFull { .. } => text!("this server cannot store messages"),
            Self::ClientTimeout | Self::SlowConsumer { .. } | Self::BuffersFull { .. } => {
                text!("the connection to the server is too slow")
            }
            Self::TooManyConnections { .. } => text!("this server has too many connections"),
            Self::TlsNeeded => text!("this server accepts only encrypted connections"),

            // These get their text where they are made, if a person can meet them.
            Self::InvalidField { .. }
            | Self::LimitReached { .. }
            | Self::UnknownUser { .. }
            | Self::NotAllowed { .. }
            | Self::ChangeRefused { .. }
            // Only programs and other servers meet these.
            | Self::InvalidJson { .. }
            | Self::InvalidFraming { .. }
            | Self::UnknownType { .. }
            | Self::MissingField { .. }
            | Self::JoinFirst { .. }
            | Self::UnexpectedType { .. }
            | Self::HelloTimeout { .. }
            | Self::WrongCluster { .. }
            | Self::KeyNeeded
            | Self::NodeIdInUse { .. }
            | Self::OldCopy { .. } => return None,
        })
    }
}

/// The text of a request that has waited too long for a leader or for a majority.
pub(crate) fn no_majority() -> RefusalText {
    text!("too few servers can be reached, or they are still electing a leader")
}

/// The beginning of the reason of [`RequestError::TooManyRooms`].
pub(super) fn rooms_reached(count: usize) -> RefusalText {
    text!("the limit of {count} rooms is reached", count)
}

#[cfg(test)]
impl RefusalText {
    /// Panics unless the key's placeholders are the names of the values.
    pub(crate) fn assert_complete(&self) {
        let rest = self.values.keys().fold(self.key.clone(), |rest, name| {
            let placeholder = ["{{", name, "}}"].concat();
            assert!(rest.contains(&placeholder), "{self:?}");
            rest.replace(&placeholder, "")
        });
        assert!(!rest.contains(['{', '}']), "{self:?}");
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::domain::RequestError;
    use crate::domain::message::without_secrets;

    #[test]
    fn a_trace_does_not_take_the_key_of_a_text_for_a_secret() {
        let frame = RequestError::ServerStopping.to_message("n1").serialize();
        assert_eq!(without_secrets(&frame), frame);
        assert!(!without_secrets(r#"{"text":{"key":"a"},"key":"sesame"}"#).contains("sesame"));
    }

    #[test]
    fn a_text_has_its_key_its_values_and_its_english() {
        let name = "{count}";
        let text = text!("{name:?} has {count} pins, {name} says", name, count = 1 + 2);
        assert_eq!(text.to_string(), "\"{count}\" has 3 pins, {count} says");
        let key = "\"{{name}}\" has {{count}} pins, {{name}} says";
        assert_eq!(json!(text), json!({"key": key, "values": {"name": "{count}", "count": 3}}));
    }
}
