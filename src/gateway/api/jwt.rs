//! JWTs of the identity provider as bearers. The first request with one exchanges it for a token, which all servers then know.

use super::ApiError;
use super::bot::{Client, new_id};
use crate::domain::content::login::SignOn;
use crate::domain::{Kind, Message};

/// The request that exchanges `bearer`, if that has the three parts of a JWT.
pub(super) fn request_for(bearer: &str) -> Option<SignOn> {
    (bearer.split('.').count() == 3).then(|| SignOn::Jwt { jwt: bearer.into(), name: None })
}

impl Client<'_> {
    /// Waits until the token of `jwt` is valid.
    pub(super) fn sign_on(&mut self, jwt: &SignOn) -> Result<(), ApiError> {
        self.reopen();
        let answer =
            self.exchange(&Message::of(Kind::Login, "").with_id(new_id()).with_content(jwt));
        self.log_out();
        answer.map(drop).map_err(|error| match error.code() {
            "NOT_ALLOWED" | "INVALID_FIELD" | "CHANGE_REFUSED" => {
                ApiError::new("INVALID_TOKEN", error.reason())
            }
            _ => error,
        })
    }
}
