//! Conversion of the names in messages that are older than the grammar of names.

use super::Message;
use crate::domain::checked::Fault;
use crate::domain::ids::Name;
use crate::domain::{Incarnation, VectorClock};

/// The incarnation that replaces `origin` in the room `old_room`, which was renamed.
///
/// A stamp counts the messages of an incarnation in one room. When two rooms become one, such as "Lobby" and "lobby", two messages would
/// have the same stamp. So each renamed room gives the incarnation another start number.
fn renewed_origin(origin: &str, old_room: &str) -> Result<Incarnation, Fault> {
    let sum = crc32fast::hash(old_room.as_bytes());
    let (node, start) = origin.rsplit_once('.').unwrap_or((origin, ""));
    let (start, random) = start.split_once('-').unwrap_or((start, "0000"));
    format!("{node}.{start}{sum:010}-{random}").parse()
}

/// Converts the names in `msg`, a CHAT of the log. Every server gets the same result.
pub(crate) fn renewed(mut msg: Message) -> Message {
    if !Name::is_valid(&msg.sender_id) {
        msg.sender_id = Name::of_old(&msg.sender_id).into();
    }
    if !Name::is_valid(&msg.room_id) {
        let renew = |origin: &Incarnation| {
            // It fails if the start number is too long, which no server has written.
            renewed_origin(origin.as_str(), &msg.room_id).unwrap_or_else(|_| origin.clone())
        };
        msg.origin = msg.origin.as_ref().map(renew);
        let mut renewed = VectorClock::new();
        for (origin, count) in msg.vector_clock.iter().flat_map(|clock| &clock.timestamps) {
            renewed.raise(&renew(origin), *count);
        }
        msg.vector_clock = msg.vector_clock.is_some().then_some(renewed);
        msg.room_id = Name::of_old(&msg.room_id).into();
    }
    msg
}
