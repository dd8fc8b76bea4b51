//! Keeps a new right to read a room from overtaking the room's earlier rows.
//!
//! Rules reach a mirror before the rows, so that no message overtakes a removal. But a guest who is invited after a deletion must not see
//! the deleted text. So the rules say after which row each right was granted, and a mirror withholds the right until it has that row.

use std::cmp::Reverse;

use super::Stamp;
use crate::domain::UserId;
pub(crate) use crate::protocol::sites::directory::{Grants, Reader};
use crate::server::chat_state::Access;
use crate::server::chat_state::rooms::Rooms;

/// How many grants a room's record has.
const GRANTS_MAX: usize = 200;

impl Reader {
    fn is_in(&self, access: Option<&Access>) -> bool {
        match self {
            Self::Everybody => access.is_none_or(|access| !access.is_private),
            Self::Invited(user) => access.is_some_and(|access| access.invited.contains(user)),
        }
    }
}

impl Grants {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// At the home: the grants after the `former` access list has become the `present` one, in a room that ends with `last`.
    pub(super) fn after(
        &self,
        former: Option<&Access>,
        present: Option<&Access>,
        last: Stamp,
    ) -> Self {
        let invited =
            present.iter().flat_map(|access| &access.invited).cloned().map(Reader::Invited);
        let new = invited.chain([Reader::Everybody]).filter(|reader| !reader.is_in(former));
        // A grant must not wait for a row of another branch.
        let known = self.0.iter().map(|(reader, stamp)| (reader.clone(), last.min(*stamp)));
        let mut grants: Vec<_> = new.map(|reader| (reader, last)).chain(known).collect();
        grants.retain(|(reader, stamp)| *stamp > 0 && reader.is_in(present));
        grants.sort_by_key(|(_, stamp)| Reverse(*stamp));
        grants.truncate(GRANTS_MAX);
        Self(grants)
    }

    /// Whether a grant takes effect when a mirror's last row changes from `former` to `last`.
    pub(super) fn is_due_between(&self, former: Stamp, last: Stamp) -> bool {
        self.0.iter().take_while(|(_, stamp)| *stamp > former).any(|(_, stamp)| *stamp <= last)
    }

    /// At a mirror whose room ends with `last`: removes the later grants from `access`, unless `rooms` has them already.
    /// Returns the users who have to wait.
    pub(super) fn withhold(
        &self,
        access: &mut Option<Access>,
        rooms: &Rooms,
        room_id: &str,
        last: Stamp,
    ) -> Vec<UserId> {
        let mut users = Vec::new();
        for (reader, _) in self.0.iter().take_while(|(_, stamp)| *stamp > last) {
            match reader {
                Reader::Everybody if rooms.is_private(room_id) => {
                    access.get_or_insert_default().is_private = true;
                }
                Reader::Invited(user) if rooms.member(user, room_id).is_none() => {
                    users.extend(access.as_mut().and_then(|access| access.invited.take(user)));
                }
                Reader::Everybody | Reader::Invited(_) => {}
            }
        }
        users
    }
}
