//! Who has lately become a member of which room, for bots that greet newcomers.
//!
//! Each server notes the joins while it applies the log. No entry's effect depends on them.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use crate::domain::{Index, RoomId, UserId};
use crate::server::chat_state::Now;
use crate::server::chat_state::upgrade::RulesVersion::V0_7;

/// The most joins that a server remembers.
const JOINS_MAX: usize = 1000;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Join {
    pub(crate) index: Index,
    pub(crate) room_id: RoomId,
    pub(crate) user: UserId,
    pub(crate) inviter: Option<UserId>,
    /// Whether snapshots leave the join out, because version 0.6 may have applied its entry at another server.
    #[serde(skip)]
    is_transient: bool,
}

/// The latest joins, by index.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Joins(VecDeque<Join>);

impl Joins {
    pub(super) fn note(&mut self, now: Now, room_id: &str, user: &str) {
        if self.0.len() == JOINS_MAX {
            self.0.pop_front();
        }
        let (index, is_transient) = (now.index, !now.has_rules(V0_7));
        self.0.push_back(Join {
            index,
            room_id: room_id.into(),
            user: user.into(),
            inviter: None,
            is_transient,
        });
    }

    /// Names the `inviter`, if the entry at `index` has made `user` a member of `room_id`.
    pub(super) fn note_inviter(&mut self, index: Index, room_id: &str, user: &str, inviter: &str) {
        let mut latest = self.0.iter_mut().rev().take_while(|join| join.index == index);
        if let Some(join) = latest.find(|join| join.room_id == room_id && join.user == user) {
            join.inviter = Some(inviter.into());
        }
    }

    pub(crate) fn forget(&mut self, user: &str) {
        self.0.retain(|join| join.user != user);
        for join in &mut self.0 {
            join.inviter.take_if(|inviter| inviter == user);
        }
    }

    pub(crate) fn to_saved(&self) -> Self {
        Self(self.0.iter().filter(|join| !join.is_transient).cloned().collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn after(&self, index: Index) -> impl Iterator<Item = &Join> {
        self.0.range(self.0.partition_point(|join| join.index <= index)..)
    }
}
