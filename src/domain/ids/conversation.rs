//! Private conversations: rooms that only two users can read.
//!
//! ```text
//!   alice writes to bob ─┐
//!                        ├─▶ room `alice+bob`: history, retention and deletion as in any room
//!   bob writes to alice ─┘
//! ```
//!
//! No [`Name`] contains a `+`, so no ordinary room has such a name.

use super::{Name, RoomId};

/// The name of the conversation between two users: both names in order, joined by `+`.
///
/// ```
/// use roundtable::domain::ids::{conversation, partners};
/// assert_eq!(conversation("bob", "alice"), "alice+bob");
/// assert_eq!(partners("alice+bob"), Some(("alice", "bob")));
/// assert_eq!(partners("lobby"), None);
/// ```
pub fn conversation(one: &str, other: &str) -> RoomId {
    format!("{}+{}", one.min(other), one.max(other)).into()
}

/// The two users of the conversation `room_id`. `None` if that is an ordinary room.
pub fn partners(room_id: &str) -> Option<(&str, &str)> {
    let (first, last) = room_id.split_once('+')?;
    let is_conversation = first <= last && Name::is_valid(first) && Name::is_valid(last);
    is_conversation.then_some((first, last))
}

/// The user with whom `user` talks in `room_id`. `None` if that is not a conversation of `user`.
pub(crate) fn partner<'a>(room_id: &'a str, user: &str) -> Option<&'a str> {
    let (first, last) = partners(room_id)?;
    if first == user { Some(last) } else { (last == user).then_some(first) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_pair_has_one_name_and_strangers_have_no_part_in_it() {
        let room_id = conversation("bob", "al-ice");
        assert_eq!(room_id, conversation("al-ice", "bob"));
        assert_eq!(partner(&room_id, "bob"), Some("al-ice"));
        assert_eq!(partner(&room_id, "al-ice"), Some("bob"));
        assert_eq!(partner(&room_id, "eve"), None);
        assert_eq!(partner("bob+bob", "bob"), Some("bob"), "notes to oneself");
        for other in ["bob+alice", "alice+", "+bob", "a+b+c", "Alice+bob", "alice bob"] {
            assert_eq!(partners(other), None, "{other}");
        }
    }
}
