//! Finds the user name for a login with an e-mail address.

use serde::Deserialize;

use super::Password;
use super::status_query::{QueryError, connected, is_safe, wait_for};
use crate::domain::content::ClientJoin;
use crate::domain::content::mail::Email;
use crate::domain::{Kind, Message};
use crate::network::tls::ClientTls;

/// The field of a welcome that names the account.
#[derive(Deserialize)]
struct NamedWelcome {
    user: Option<String>,
}

/// The user whom `email` and `password` log in at `server`, by a login that ends at once. `None` if they log nobody in, or if the
/// connection is not safe for a password.
pub(crate) fn user_of_address(
    server: &str,
    tls: Option<&ClientTls>,
    email: &Email,
    password: &Password,
) -> Result<Option<String>, QueryError> {
    connected(server, tls, |conn| {
        if !is_safe(conn) {
            return Ok(None);
        }
        let join = ClientJoin { password: Some(password.text().into()), ..ClientJoin::default() };
        conn.send(
            &Message::of(Kind::ClientJoin, email.as_str()).with_id("address").with_content(&join),
        );
        match wait_for(conn, Kind::Ack) {
            Err(QueryError::Refused(refusal))
                if ["WRONG_PASSWORD", "INVALID_NAME"].contains(&&*refusal.code) =>
            {
                Ok(None)
            }
            welcome => Ok(welcome?.content.parse().ok().and_then(|named: NamedWelcome| named.user)),
        }
    })
}
