//! JWTs of the identity provider as bearers. The first request with one exchanges it for a token, which all servers then know.

use super::ApiError;
use super::bot::{Client, new_id};
use crate::protocol::Request;
use crate::protocol::content::login::SignOn;

/// The request that exchanges `bearer`, if that has the three parts of a JWT.
pub(super) fn request_for(bearer: &str) -> Option<SignOn> {
    (bearer.split('.').count() == 3).then(|| SignOn::Jwt { jwt: bearer.into(), name: None })
}

impl Client<'_> {
    /// Waits until the token of `jwt` is valid.
    pub(super) fn sign_on(&mut self, jwt: &SignOn) -> Result<(), ApiError> {
        self.reopen();
        let answer = self.exchange(Request::SignOn(jwt.clone().into()).with_id(new_id()));
        self.log_out();
        answer.map(drop).map_err(|error| match error.code() {
            "NOT_ALLOWED" | "INVALID_FIELD" | "CHANGE_REFUSED" => {
                ApiError::new("INVALID_TOKEN", error.reason())
            }
            _ => error,
        })
    }
}
