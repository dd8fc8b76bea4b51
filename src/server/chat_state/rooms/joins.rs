//! Who has lately become a member of which room, for bots that greet newcomers.
//!
//! Each server notes the joins while it applies the log. They are in no snapshot, and no entry's effect depends on them.

use std::collections::VecDeque;

use crate::domain::Index;

/// The most joins that a server remembers.
const JOINS_MAX: usize = 1000;

#[derive(Clone, Debug)]
pub(crate) struct Join {
    pub(crate) index: Index,
    pub(crate) room_id: String,
    pub(crate) user: String,
    pub(crate) inviter: Option<String>,
}

/// The latest joins, by index.
#[derive(Clone, Debug, Default)]
pub(crate) struct Joins(VecDeque<Join>);

impl Joins {
    pub(super) fn note(&mut self, index: Index, room_id: &str, user: &str) {
        if self.0.len() == JOINS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(Join { index, room_id: room_id.into(), user: user.into(), inviter: None });
    }

    /// Names the `inviter`, if the entry at `index` has made `user` a member of `room_id`.
    pub(super) fn note_inviter(&mut self, index: Index, room_id: &str, user: &str, inviter: &str) {
        let mut latest = self.0.iter_mut().rev().take_while(|join| join.index == index);
        if let Some(join) = latest.find(|join| join.room_id == room_id && join.user == user) {
            join.inviter = Some(inviter.into());
        }
    }

    pub(crate) fn after(&self, index: Index) -> impl Iterator<Item = &Join> {
        self.0.range(self.0.partition_point(|join| join.index <= index)..)
    }
}
