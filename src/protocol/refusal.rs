//! [`Refusal`], the content of an ERROR. Programs act on its [`Code`] and [`Cause`]; the reason is only for people.
//!
//! A handler returns a refusal without the id of the request. [`Refusal::to_message`] adds that. `reasons.rs` has a constructor for each code.

mod code;
mod reasons;

use std::fmt;
use std::time::Duration;

pub(crate) use code::Cause;
pub use code::Code;
pub(crate) use reasons::Reason;
use serde::{Deserialize, Serialize};

use super::{Event, Message};
use crate::domain::UserId;
use crate::domain::sentence::Sentence;

/// Why a request was not carried out, or why a connection ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Refusal {
    /// What is wrong. It is stable.
    pub code: Code,
    /// A sentence that says what was wrong and what to do.
    pub reason: String,
    /// Whether the same request can succeed elsewhere or later.
    #[serde(default)]
    pub retryable: bool,
    /// How long to wait before a retry, in seconds; absent where the client may choose.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after_s: Option<u64>,
    #[serde(default)]
    pub(crate) cause: Cause,
    /// For [`Cause::AccountElsewhere`]: the address of the account's site. For [`Cause::Superseded`]: that of the successor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) site_url: Option<Box<str>>,
    /// The reason without its advice for operators, if it has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) plain_reason: Option<Box<str>>,
    /// The reason in a form that the chat page translates, if a person can meet this refusal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) text: Option<Box<Sentence>>,
    /// Present if the server retries the request by itself. The client gets the refusal only when that has taken too long.
    #[serde(skip)]
    pub(crate) wait: Option<Box<Wait>>,
}

/// What a server waits for before it retries a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Wait {
    /// Any change, such as a new leader or an applied entry.
    Change,
    /// A specific answer, which resumes the connection. It may take this long.
    Answer(Duration),
    /// That this user name becomes free.
    Name(UserId),
}

impl Refusal {
    /// A refusal with `reason` as it is.
    pub(crate) fn new(code: Code, reason: impl Reason) -> Self {
        let (reason, text) = reason.into_parts();
        Self {
            retryable: code.is_retryable(),
            code,
            reason,
            retry_after_s: None,
            cause: Cause::Other,
            site_url: None,
            plain_reason: None,
            text: text.map(Box::new),
            wait: None,
        }
    }

    /// Sets the cause, and the text that all refusals with this cause have.
    #[must_use]
    pub(crate) fn because(self, cause: Cause) -> Self {
        Self { cause, text: cause.text().map(Box::new).or(self.text), ..self }
    }

    /// Sets the text for the chat page, and keeps the reason. `text` must reveal nothing that the reason does not.
    #[must_use]
    pub(crate) fn saying(self, text: Sentence) -> Self {
        Self { text: Some(text.into()), ..self }
    }

    /// Marks the parts of the reason that only an operator can act on, such as the name of a flag.
    #[must_use]
    pub(crate) fn advising(self, advice: &[&str]) -> Self {
        let plain = advice.iter().fold(self.reason.clone(), |text, part| text.replace(part, ""));
        Self { plain_reason: (plain != self.reason).then(|| plain.into()), ..self }
    }

    /// Sets whether the same request can succeed elsewhere or later.
    #[must_use]
    pub(crate) fn retryable_if(self, retryable: bool) -> Self {
        Self { retryable, ..self }
    }

    /// Lets the server retry the request first.
    #[must_use]
    pub(crate) fn after(self, wait: Wait) -> Self {
        Self { wait: Some(wait.into()), ..self }
    }

    /// The ERROR of `sender_id` for the request `message_id`. A refusal of the whole connection names no request.
    pub(crate) fn to_message(&self, sender_id: &str, message_id: &str) -> Message<Event> {
        let message_id = if self.code.is_of_connection() { "" } else { message_id };
        Message::new(sender_id, Event::Error(self.clone())).with_id(message_id)
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.reason)
    }
}

impl std::error::Error for Refusal {}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::domain::sentence::text;
    use crate::protocol::content::OUTDATED;
    use crate::protocol::{Envelope, Request};

    fn received(refusal: &Refusal) -> Refusal {
        serde_json::from_value(json!(refusal)).unwrap()
    }

    #[test]
    fn an_error_carries_code_reason_and_the_id_that_it_answers() {
        let frame = Refusal::not_a_member("lobby").to_message("n1", "m1").serialize();
        let expected = json!({"message_id": "m1", "type": "ERROR", "sender_id": "n1", "content": {
            "code": "NOT_A_MEMBER", "reason": "not a member of \"lobby\"; join it first", "retryable": false, "cause": "other",
            "text": {"key": "not a member of \"{{room_id}}\"; join it first", "values": {"room_id": "lobby"}},
        }});
        assert_eq!(serde_json::from_str::<serde_json::Value>(&frame).unwrap(), expected);
        assert_eq!(Refusal::server_stopping().to_message("n1", "m1").message_id, "");
    }

    #[test]
    fn the_cause_arrives_whatever_the_words_are() {
        let refusal = Refusal::not_ready("nein").because(Cause::Outdated);
        assert_eq!(received(&refusal).cause, Cause::Outdated);
    }

    #[test]
    fn the_plain_reason_lacks_only_the_advice_for_operators() {
        let plain = |refusal: Refusal| received(&refusal).plain_reason.map(String::from);
        let limit =
            Refusal::limit_of(text!("there are {count} accounts", count = 2), "--accounts-max");
        assert_eq!(
            limit.reason,
            "there are 2 accounts (--accounts-max); ask the operator to raise the limit"
        );
        assert_eq!(plain(limit).unwrap(), "there are 2 accounts");
        let rooms = Refusal::too_many_rooms("--rooms-max", 3);
        assert_eq!(plain(rooms).unwrap(), "the limit of 3 rooms is reached");

        let full = Refusal::not_ready("full (--most)");
        assert_eq!(
            plain(full.clone().advising(&[" (--most)"])).unwrap(),
            "full; try another server"
        );
        assert_eq!(plain(full.advising(&[" (--other)"])), None);
    }

    #[test]
    fn a_missing_feature_names_no_flag_in_its_plain_reason() {
        for what in Envelope::type_names().filter_map(Request::feature_of) {
            let refusal = Refusal::unsupported(what, "ring").advising(&[Request::NEEDS_RAFT]);
            assert!(!refusal.plain_reason.as_deref().unwrap_or(what).contains("--"), "{what}");
        }
    }

    #[test]
    fn a_code_and_a_cause_of_a_later_version_are_harmless() {
        let content = json!({"code": "FULL_MOON", "reason": OUTDATED, "cause": "full_moon"});
        let refusal: Refusal = serde_json::from_value(content).unwrap();
        assert_eq!((refusal.code.as_str(), refusal.cause), ("FULL_MOON", Cause::Other));
    }
}
