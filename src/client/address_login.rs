//! Finds the user name for a login with an e-mail address.

use super::status_query::{QueryError, connected, exchange, is_safe};
use crate::domain::SecretText;
use crate::domain::email::Email;
use crate::network::tls::ClientTls;
use crate::protocol::content::login::SessionRequest;
use crate::protocol::content::{ClientJoin, Welcome};
use crate::protocol::{Code, Message, Refusal, Request};

/// The user whom `email` and `password` log in at `server`, by a login that ends at once. `None` if they log nobody in, or if the
/// connection is not safe for a password.
pub(crate) fn user_of_address(
    server: &str,
    tls: Option<&ClientTls>,
    email: &Email,
    password: &SecretText,
) -> Result<Option<String>, QueryError> {
    connected(server, tls, |conn| {
        if !is_safe(conn) {
            return Ok(None);
        }
        let join = ClientJoin { password: Some(password.clone()), ..ClientJoin::default() };
        let join = Request::ClientJoin(SessionRequest { join, ..SessionRequest::default() }.into());
        match exchange::<Welcome>(conn, &Message::new(email.as_str(), join).with_id("address")) {
            Err(QueryError::Refused(Refusal {
                code: Code::WrongPassword | Code::InvalidName,
                ..
            })) => Ok(None),
            welcome => Ok(welcome?.user.map(String::from)),
        }
    })
}
