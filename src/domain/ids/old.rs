//! Conversion of names and ids in logs that are older than their present grammar.

use super::{Incarnation, Name, name_fault};
use crate::domain::checked::{Fault, id_fault};
use crate::domain::{Message, VectorClock};

/// What has a [`Name`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Named {
    User,
    Room,
}

/// The id that replaces `old`, if the first version accepted `old` as the id of a node or a cluster. Every server gets the same result.
pub(crate) fn renewed_id(old: &str) -> Option<String> {
    let is_old = name_fault(old).is_none();
    is_old.then(|| if id_fault(old).is_none() { old.into() } else { Name::of_old(old).into() })
}

/// The same for an incarnation of such a node.
pub(super) fn renewed_incarnation(old: &str) -> Option<String> {
    let (node, start) = old.rsplit_once('.')?;
    renewed_id(node).map(|node| format!("{node}.{start}"))
}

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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::NodeId;

    #[test]
    fn what_only_an_earlier_version_took_for_a_node_is_read_under_another_id() {
        let node: NodeId = serde_json::from_str(r#""node 1""#).unwrap();
        assert!(node.as_str().starts_with("node-1-"), "{node}");
        let incarnation: Incarnation = serde_json::from_str(r#""node 1.3-9f2c""#).unwrap();
        assert_eq!((incarnation.node_id(), incarnation.start()), (node, 3));
        assert!("node 1".parse::<NodeId>().is_err(), "a new one is refused");
        for never in [r#""""#, r#""a\u0000""#, r#""node 1.3 9""#] {
            assert!(serde_json::from_str::<Incarnation>(never).is_err(), "{never}");
        }
    }
}
