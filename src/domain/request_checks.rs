//! Checks of the fields of a request, and the errors that they end with.

use crate::domain::ids::Name;
use crate::domain::request_error::RequestError;
use crate::domain::{Kind, Message};

/// The typed content of `msg`.
pub(crate) fn parse<T: serde::de::DeserializeOwned>(msg: &Message) -> Result<T, RequestError> {
    msg.content.parse().map_err(|error| {
        let mut problem = error.to_string();
        // The parser quotes a text of the wrong type, and a faulty client may have put its password there.
        if matches!(msg.kind(), Kind::ClientJoin | Kind::Login) && problem.contains('"') {
            problem = format!("invalid content at byte {}", error.column());
        }
        let reason = format!("content of {}: {problem}", msg.type_name());
        RequestError::InvalidField { message_id: msg.message_id.clone(), reason }
    })
}

/// The field `kind` in the content of `msg`, which says as what type the content is parsed.
pub(crate) fn tag_of(msg: &Message) -> Result<String, RequestError> {
    #[derive(serde::Deserialize)]
    struct Tagged {
        kind: String,
    }
    parse(msg).map(|Tagged { kind }| kind)
}

pub(crate) fn missing(msg: &Message, field: &'static str) -> RequestError {
    RequestError::MissingField { message_id: msg.message_id.clone(), field }
}

/// Refuses a request without an id, which duplicates are recognised by.
pub(crate) fn check_id(msg: &Message) -> Result<(), RequestError> {
    if msg.message_id.is_empty() { Err(missing(msg, "message_id")) } else { Ok(()) }
}

pub(crate) fn invalid(msg: &Message, reason: &str) -> RequestError {
    RequestError::InvalidField { message_id: msg.message_id.clone(), reason: reason.into() }
}

/// Refuses an invalid name of a user or room. Capital letters were already converted to lower case.
pub(crate) fn check_name(
    msg: &Message,
    what: &'static str,
    name: &str,
) -> Result<(), RequestError> {
    if Name::is_valid(name) {
        return Ok(());
    }
    if name.is_empty() {
        return Err(missing(msg, if what == "user name" { "sender_id" } else { "room_id" }));
    }
    let fault = name.parse::<Name>().err().map_or_default(|fault| fault.to_string());
    Err(RequestError::InvalidName { message_id: msg.message_id.clone(), what, fault })
}
