//! Checks of the fields of a request.

use super::{Message, Refusal};
use crate::domain::ids::Name;

/// Refuses a request without an id, by which duplicates are recognised.
pub(crate) fn check_id<C>(msg: &Message<C>) -> Result<(), Refusal> {
    if msg.message_id.is_empty() { Err(Refusal::missing("message_id")) } else { Ok(()) }
}

/// Refuses an invalid name of a user or room. Capital letters were already converted to lower case.
pub(crate) fn check_name(what: &'static str, name: &str) -> Result<(), Refusal> {
    if Name::is_valid(name) {
        return Ok(());
    }
    if name.is_empty() {
        return Err(Refusal::missing(if what == "user name" { "sender_id" } else { "room_id" }));
    }
    Err(Refusal::invalid_name(
        what,
        name.parse::<Name>().err().map_or_default(|fault| fault.to_string()),
    ))
}
