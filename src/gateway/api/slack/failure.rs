//! Errors in Slack's words.

use serde_json::json;

use crate::gateway::api::{ApiError, json};
use crate::gateway::web::response::Response;
use crate::protocol::Cause;

pub(super) type Outcome<T> = Result<T, Failure>;

#[derive(Debug)]
pub(super) struct Failure {
    pub(super) word: &'static str,
    pub(super) reason: String,
    /// The seconds after which a repeat can succeed.
    retry_after: Option<String>,
}

impl Failure {
    pub(super) fn new(word: &'static str, reason: impl Into<String>) -> Self {
        Self { word, reason: reason.into(), retry_after: None }
    }

    /// `error`, with a `word` of its own if its code is `code`.
    pub(super) fn naming(code: &'static str, word: &'static str) -> impl Fn(ApiError) -> Self {
        move |error| {
            if error.code() == code { Self::new(word, error.reason()) } else { error.into() }
        }
    }

    /// The status for a client that does not read the body.
    pub(super) fn own_status(&self) -> u16 {
        match self.word {
            "invalid_auth" | "restricted_action" => 403,
            "expired_url" | "channel_not_found" | "user_not_found" | "file_not_found" => 404,
            _ => 400,
        }
    }

    /// The answer has `status`, unless the client should wait.
    pub(super) fn to_response(&self, status: u16) -> Response {
        let messages = [format!("[ERROR] {}", self.reason)];
        let body = json!({ "ok": false, "error": self.word, "response_metadata": { "messages": messages } });
        match &self.retry_after {
            Some(seconds) => json(if self.word == "ratelimited" { 429 } else { 503 }, &body)
                .with_header("Retry-After", seconds),
            None => json(status, &body),
        }
    }
}

impl From<ApiError> for Failure {
    fn from(error: ApiError) -> Self {
        let word = match (error.code(), error.status()) {
            (_, 401) => "invalid_auth",
            // Slack's libraries repeat a request that is rate limited.
            (_, 429) if matches!(error.cause(), Cause::FixedLimit | Cause::TooManyRooms) => {
                "restricted_action"
            }
            (_, 429) => "ratelimited",
            (_, 503 | 507) => "service_unavailable",
            ("WAITING", _) => "request_timeout",
            ("UNKNOWN_USER", _) => "user_not_found",
            ("NOT_FOUND" | "INVALID_NAME", _) => "channel_not_found",
            ("TOO_LARGE", _) => "msg_too_long",
            (_, 403) if error.cause() == Cause::Archived => "is_archived",
            (_, 403 | 409) => "restricted_action",
            _ => "invalid_arguments",
        };
        // A limit such as the bytes of a day says no time.
        let retry_after = error.retry_after().or((word == "ratelimited").then(|| "60".into()));
        Self { word, reason: error.reason().into(), retry_after }
    }
}
