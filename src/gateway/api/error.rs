//! Errors: the code and the reason of the server, with the status and the remedy that belong to the code.

use serde_json::{Value, json};

use crate::gateway::web::response::Response;
use crate::protocol::{Cause, Code, Refusal};

/// Why a request has failed.
#[derive(Clone, Debug)]
pub(super) struct ApiError(Refusal);

const TRY_AGAIN: &str = "Repeat the request, here or at another server. \
    A change may have been made: with an Idempotency-Key, a message is stored once.";

impl ApiError {
    pub(super) fn new(code: &str, reason: impl Into<String>) -> Self {
        let retryable =
            matches!(code, "NOT_READY" | "SESSION_ENDED" | "TOO_MANY_REQUESTS" | "STORAGE_FULL");
        Self(Refusal::new(code.into(), reason.into()).retryable_if(retryable))
    }

    pub(super) fn invalid(reason: impl Into<String>) -> Self {
        Self::new("INVALID_FIELD", reason)
    }

    pub(super) fn invalid_token() -> Self {
        Self::new(
            "INVALID_TOKEN",
            "the token is unknown, revoked or expired, is one for IRC and the terminal, or its account is disabled",
        )
    }

    pub(super) fn code(&self) -> &str {
        self.0.code.as_str()
    }

    pub(super) fn reason(&self) -> &str {
        &self.0.reason
    }

    pub(super) fn cause(&self) -> Cause {
        self.0.cause
    }

    /// The page of the site that is the account's home, if that is another site.
    pub(super) fn site_url(&self) -> Option<&str> {
        self.0.site_url.as_deref()
    }

    /// For an error that can pass: the seconds after which to repeat the request.
    pub(super) fn retry_after(&self) -> Option<String> {
        self.0.retryable.then(|| self.0.retry_after_s.unwrap_or(1).to_string())
    }

    pub(super) fn status(&self) -> u16 {
        self.meaning().0
    }

    /// The status and the remedy.
    fn meaning(&self) -> (u16, &'static str) {
        match self.code() {
            "TOKEN_NEEDED" | "INVALID_TOKEN" => (
                401,
                "Send the header `Authorization: Bearer TOKEN`. `roundtable user token NAME` prints a new token.",
            ),
            "TLS_NEEDED" => (403, "Use https:// in the address."),
            "NOT_YOURS" => (403, "Change only messages of this account."),
            "NOT_ALLOWED" if self.cause() == Cause::DeletedRoom => (403, "Use another room."),
            "NOT_ALLOWED" | "BANNED" | "INVITE_NEEDED" | "ROOM_KEY_NEEDED" | "ROOM_FULL" => (
                403,
                "If the reason names a right that this account lacks, ask a moderator or an admin for it.",
            ),
            "UNKNOWN_PATH" => (404, "/api/v1/openapi.json lists the paths."),
            "UNKNOWN_EMOJI" => (404, "Use one emoji, percent-encoded, or its name, such as tada."),
            "UNKNOWN_EVENT" => (404, "Begin a new stream without Last-Event-ID."),
            "NOT_FOUND" | "UNKNOWN_USER" => {
                (404, "Check the name and the id. A private room needs an invitation.")
            }
            "WRONG_METHOD" => (405, "Use a method from the header Allow."),
            "WAITING" => (202, "Do not repeat the request."),
            "CHANGE_REFUSED" if !self.0.retryable => {
                (409, "Do what the reason says. Each new message needs a new Idempotency-Key.")
            }
            "TOO_LARGE" => (413, "Send less, or send a long text as a file."),
            "WRONG_MEDIA_TYPE" => (415, "Send the bytes themselves: curl --data-binary @FILE"),
            "LIMIT_REACHED" | "TOO_MANY_ROOMS" => (
                429,
                "Stay below the limit. If the reason names a setting, the operator can raise that.",
            ),
            "TOO_MANY_LOGINS" | "TOO_MANY_REQUESTS" => {
                (429, "Wait, send fewer requests at once, and keep connections open.")
            }
            "UNSUPPORTED" => {
                (501, "This needs servers with --design raft, and all cargo features.")
            }
            "STORAGE_FULL" => (507, "Use another server, and tell the operator."),
            _ if self.0.retryable => (503, TRY_AGAIN),
            _ => (400, "Correct the request. /api/v1/openapi.json describes it."),
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let Refusal { code, reason, retryable, .. } = &self.0;
        json!({ "code": code, "reason": reason, "remedy": self.meaning().1, "retryable": retryable })
    }

    pub(super) fn to_response(&self) -> Response {
        let (status, _) = self.meaning();
        let response = super::json(status, &self.to_json());
        match (status, self.retry_after()) {
            (401, _) => response.with_header("WWW-Authenticate", "Bearer"),
            (_, Some(seconds)) => response.with_header("Retry-After", &seconds),
            _ => response,
        }
    }
}

impl From<Refusal> for ApiError {
    fn from(mut error: Refusal) -> Self {
        match error.code {
            Code::WrongPassword | Code::PasswordNeeded | Code::ChoosePassword => {
                Self::invalid_token()
            }
            // A visitor needs no membership.
            Code::NotAMember => {
                Self::new("NOT_FOUND", "there is no such room, or this account may not enter it")
            }
            Code::SessionMoved
            | Code::SessionExpired
            | Code::HelloTimeout
            | Code::ClientTimeout => {
                (error.code, error.retryable) = ("SESSION_ENDED".into(), true);
                Self(error)
            }
            // Other clients would repeat it at once, at the next server.
            Code::ChangeRefused if error.cause == Cause::SiteUnavailable => {
                Self(error.retryable_if(true))
            }
            _ => Self(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(reason: &str, cause: &str) -> ApiError {
        let content = json!({ "code": "CHANGE_REFUSED", "reason": reason, "cause": cause });
        serde_json::from_value::<Refusal>(content).unwrap().into()
    }

    #[test]
    fn the_cause_makes_a_refusal_retryable_and_its_words_do_not() {
        let unavailable = refused("any words", "site_unavailable");
        assert_eq!((unavailable.status(), unavailable.retry_after()), (503, Some("1".into())));
        let other = refused("try again later", "other");
        assert_eq!((other.status(), other.retry_after()), (409, None));
    }
}
