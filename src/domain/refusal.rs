//! A refusal with its typed cause. Programs act on the code and the [`Cause`]; the reason is only for people.
//!
//! A server keeps the cause beside the error in a [`RefusedRequest`],
//! and sends an [`ErrorReply`].

use std::fmt;

use serde::{Deserialize, Serialize};

use super::content::ErrorContent;
use super::refusal_text::{RefusalText, rooms_reached};
use super::{Kind, Message, RequestError};

/// What has led to a refusal, or what a server waits for, where the code alone does not say what to do next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(strum::EnumIter))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Cause {
    /// The accounts or members were changed after the `position` of the request.
    Outdated,
    /// The leader changed before it answered, so the change may have been made.
    Unanswered,
    /// The server that is to become a member is not connected to the leader.
    NotConnected,
    /// A server runs a version that lacks the feature.
    NeedsUpgrade,
    /// Another message has the request's idempotency key.
    KeyInUse,
    NoTimer,
    UnknownEmoji,
    /// Another room has the name or the title.
    RoomExists,
    /// A limit on the number of rooms is reached, so waiting does not help.
    TooManyRooms,
    /// The room is archived.
    Archived,
    /// The account logs in at another site.
    AccountElsewhere,
    /// The site that decides the request cannot take it now. No other server of this site would do better.
    SiteUnavailable,
    /// The site that is to be given up as lost still answers.
    SiteStillHeard,
    /// The sites refuse the request for another reason, such as a site that was restored or removed.
    Sites,
    /// The request would displace a chat or a site that still runs.
    StillRuns,
    /// The server has no place for backups.
    NoBackupPlace,
    /// The server was removed from the cluster.
    Removed,
    /// Another chat has taken over from the server's chat.
    Superseded,
    /// The server cannot reach a majority of the voters.
    NoMajority,
    /// A leader's log contradicts an entry that the server has committed.
    LogsContradict,
    /// The code says all that a program needs, or a later version has sent a cause that this one does not know.
    #[default]
    #[serde(other)]
    Other,
}

/// A refused request, at the server that refuses it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RefusedRequest {
    pub(crate) error: RequestError,
    pub(crate) cause: Cause,
    /// For [`Cause::AccountElsewhere`]: the address of the account's site. For [`Cause::Superseded`]: that of the successor.
    pub(crate) site_url: Option<Box<str>>,
    /// The reason without its advice for operators, if it has any.
    pub(crate) plain_reason: Option<Box<str>>,
    /// What the chat page translates.
    pub(crate) text: Option<Box<RefusalText>>,
}

impl RequestError {
    /// This error as a refusal with `cause`.
    pub(crate) fn because(self, cause: Cause) -> RefusedRequest {
        let plain_reason = match &self {
            Self::LimitReached { reason, .. } => Some(reason.as_str().into()),
            Self::TooManyRooms { rooms, .. } => Some(rooms_reached(*rooms).to_string().into()),
            _ => None,
        };
        let text = cause.text().or_else(|| self.text()).map(Box::new);
        RefusedRequest { error: self, cause, site_url: None, plain_reason, text }
    }

    /// This error as a refusal, for which the chat page translates `text`.
    pub(crate) fn saying(self, text: RefusalText) -> RefusedRequest {
        RefusedRequest::from(self).saying(text)
    }

    /// This error as a refusal. `advice` has the parts of the reason that only an operator can act on, such as the name of a flag.
    pub(crate) fn advising(self, advice: &[&str]) -> RefusedRequest {
        let reason = self.to_string();
        let plain = advice.iter().fold(reason.clone(), |text, part| text.replace(part, ""));
        RefusedRequest { plain_reason: (plain != reason).then(|| plain.into()), ..self.into() }
    }
}

impl From<RequestError> for RefusedRequest {
    fn from(error: RequestError) -> Self {
        let is_count = matches!(error, RequestError::TooManyRooms { .. });
        error.because(if is_count { Cause::TooManyRooms } else { Cause::Other })
    }
}

impl From<&RequestError> for RefusedRequest {
    fn from(error: &RequestError) -> Self {
        error.clone().into()
    }
}

impl fmt::Display for RefusedRequest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.error.fmt(formatter)
    }
}

impl RefusedRequest {
    /// This refusal with another text for the chat page, and the same reason. `text` must reveal nothing that the reason does not.
    pub(crate) fn saying(self, text: RefusalText) -> Self {
        Self { text: Some(text.into()), ..self }
    }

    /// `LIMIT_REACHED` for the request `message_id`. An operator can raise the limit with `setting`.
    pub(crate) fn limit(message_id: &str, text: RefusalText, setting: &str) -> Self {
        let plain_reason = Some(text.to_string().into());
        let refusal = text.refusal(|reason| RequestError::LimitReached {
            message_id: message_id.into(),
            reason: format!("{reason} ({setting})"),
        });
        Self { plain_reason, ..refusal }
    }

    /// The ERROR message, with this `code` and `reason`.
    pub(crate) fn in_words(&self, code: &str, reason: String, sender_id: &str) -> Message {
        let reply = ErrorReply {
            code: code.into(),
            reason,
            retryable: self.error.retryable(),
            retry_after_s: match self.error {
                RequestError::TooManyLogins { seconds, .. } => Some(seconds),
                _ => None,
            },
            cause: self.cause,
            site_url: self.site_url.clone(),
            plain_reason: self.plain_reason.clone(),
            text: self.text.clone(),
        };
        Message::of(Kind::Error, sender_id).with_id(self.error.message_id()).with_content(&reply)
    }
}

/// ERROR: the fields of [`ErrorContent`], and the cause.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ErrorReply {
    pub(crate) code: String,
    pub(crate) reason: String,
    #[serde(default)]
    pub(crate) retryable: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) retry_after_s: Option<u64>,
    #[serde(default)]
    cause: Cause,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) site_url: Option<Box<str>>,
    /// The reason for a user who is no operator, if that differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    plain_reason: Option<Box<str>>,
    /// The reason in a form that can be translated, if a person can meet this refusal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) text: Option<Box<RefusalText>>,
}

impl ErrorReply {
    /// An error that a client or a gateway has found itself.
    pub(crate) fn new(code: &str, reason: impl Into<String>, retryable: bool) -> Self {
        let (code, reason, cause) = (code.into(), reason.into(), Cause::Other);
        Self {
            code,
            reason,
            retryable,
            retry_after_s: None,
            cause,
            site_url: None,
            plain_reason: None,
            text: None,
        }
    }

    pub(crate) fn cause(&self) -> Cause {
        self.cause
    }
}

impl From<ErrorReply> for ErrorContent {
    fn from(ErrorReply { code, reason, retryable, retry_after_s, .. }: ErrorReply) -> Self {
        Self { code, reason, retryable, retry_after_s }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::domain::content::OUTDATED;
    use crate::domain::refusal_text::text;

    fn cause_of(content: serde_json::Value) -> Cause {
        serde_json::from_value::<ErrorReply>(content).unwrap().cause()
    }

    #[test]
    fn the_cause_arrives_whatever_the_words_are() {
        let error = RequestError::NotReady { message_id: "m1".into(), reason: String::new() };
        let message = error.because(Cause::Outdated).in_words("NOT_READY", "nein".into(), "n1");
        let reply: ErrorReply = message.content.parse().unwrap();
        assert_eq!(reply.cause(), Cause::Outdated);
        assert_eq!(message.content.parse::<ErrorContent>().unwrap(), reply.into());
    }

    #[test]
    fn the_plain_reason_lacks_only_the_advice_for_operators() {
        let reasons = |refusal: RefusedRequest| {
            let message = refusal.in_words(refusal.error.code(), refusal.to_string(), "n1");
            let reply: ErrorReply = message.content.parse().unwrap();
            (reply.reason, reply.plain_reason.map(String::from))
        };
        let limit = RefusedRequest::limit(
            "m1",
            text!("there are {count} accounts", count = 2),
            "--accounts-max",
        );
        let whole = "there are 2 accounts (--accounts-max); ask the operator to raise the limit";
        assert_eq!(reasons(limit), (whole.into(), Some("there are 2 accounts".into())));

        let message_id = String::new;
        let rooms = RequestError::TooManyRooms {
            message_id: message_id(),
            setting: "--rooms-max",
            rooms: 3,
        };
        assert_eq!(reasons(rooms.into()).1.unwrap(), "the limit of 3 rooms is reached");

        let full =
            RequestError::NotReady { message_id: message_id(), reason: "full (--most)".into() };
        assert_eq!(
            reasons(full.clone().advising(&[" (--most)"])).1.unwrap(),
            "full; try another server"
        );
        assert_eq!(reasons(full.advising(&[" (--other)"])).1, None);
    }

    #[test]
    fn a_missing_feature_names_no_flag_in_its_plain_reason() {
        for kind in Kind::ALL {
            let (what, design) = (kind.rules().feature, "ring".into());
            let refusal = RequestError::Unsupported { message_id: String::new(), what, design }
                .advising(&[Kind::NEEDS_RAFT]);
            assert!(!refusal.plain_reason.as_deref().unwrap_or(what).contains("--"), "{kind}");
        }
    }

    #[test]
    fn a_cause_of_a_later_version_is_harmless() {
        let content = json!({"code": "NOT_READY", "reason": OUTDATED, "cause": "full_moon"});
        assert_eq!(cause_of(content), Cause::Other);
    }
}
