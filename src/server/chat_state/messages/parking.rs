//! *Parking* moves the tail of a quiet room to the store, although it is shorter than a block.
//!
//! A company has far more conversations than people, and few of them ever fill a block. So the leader appends a [`Parking`] when all
//! tails together are too large, and each server then parks the oldest tails. A short last block takes the tail, so that a room with one
//! message a week does not get a block for each message.
//!
//! Why an entry of its own: that merge reads a block, and applying a message must never wait for the disk.

use std::collections::BTreeSet;

use super::{BLOCK_BYTES, MessageStorage, Room};
use crate::domain::{Index, RoomId};
use crate::protocol::Message;
use crate::server::chat_state::store::Read;
use crate::storage::history::BlockId;

/// The most rooms that one entry parks, which takes some milliseconds.
pub(crate) const PARKED_MAX: usize = 64;
/// A tail counts as quiet when its first message is this old. So a busy room is parked at most once in this time.
const QUIET_MS: u64 = 10 * 60_000;
/// Other tails are parked only when all tails take this many times their limit. That bound does not depend on a clock.
const BUSY_FACTOR: u64 = 8;

/// The NOOP that parks tails, under the rules of 0.9. Its id says so, such as `park-4711`, because consensus writes its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Parking {
    /// The tails that begin up to this index are parked.
    pub(crate) up_to: Index,
    /// False if the leader lacks blocks. An entry that needs a lost block would stop all later ones.
    pub(crate) merges: bool,
}

impl Parking {
    /// The parking that the NOOP `entry` is, if any.
    pub(in crate::server::chat_state) fn of(entry: &Message) -> Option<Self> {
        let rest = entry.message_id.strip_prefix("park-")?;
        let apart = rest.strip_prefix("apart-");
        Some(Self { up_to: apart.unwrap_or(rest).parse().ok()?, merges: apart.is_none() })
    }

    /// The id of its entry.
    pub(crate) fn id(self) -> String {
        format!("park-{}{}", if self.merges { "" } else { "apart-" }, self.up_to)
    }
}

impl MessageStorage {
    /// The size of all tails, in bytes.
    pub(crate) fn tail_bytes(&self) -> u64 {
        self.amount.tail_bytes
    }

    /// The next parking that brings the tails towards `bytes_max` at the log time `now_ms`, and its number of rooms.
    /// It ends before the first room whose block is not in the cache. Such blocks are wanted from now on.
    pub(crate) fn due_parking(
        &self,
        bytes_max: u64,
        now_ms: u64,
        merges: bool,
    ) -> Option<(Parking, usize)> {
        let (mut left, mut due, mut is_prepared) = (self.tail_bytes(), None, true);
        let all = Parking { up_to: Index::MAX, merges };
        for ((_, room), count) in self.parked_by(all).zip(1..) {
            let is_quiet = room.tail().head.ms.0.saturating_add(QUIET_MS) <= now_ms;
            if left <= bytes_max.saturating_mul(if is_quiet { 1 } else { BUSY_FACTOR }) {
                break;
            }
            left -= room.tail().amount().tail_bytes;
            is_prepared &= self.read_by(all, room).is_none_or(|id| self.cache.get(id).is_ok());
            if is_prepared {
                due = Some((Parking { up_to: room.tail().head.first, merges }, count));
            }
        }
        due
    }

    /// Makes sure that `parking` finds its blocks in memory.
    pub(in crate::server::chat_state) fn prepare_parking(&self, parking: Parking) -> Read<()> {
        let rooms = self.parked_by(parking);
        self.pin(
            &rooms.filter_map(|(_, room)| self.read_by(parking, room)).collect::<BTreeSet<_>>(),
        )
    }

    /// Applies a parking.
    pub(in crate::server::chat_state) fn park(&mut self, parking: Parking) {
        let block_bytes = self.block_bytes.unwrap_or(BLOCK_BYTES);
        for room_id in self.parked_by(parking).map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            self.change(&room_id, |room| {
                room.park(parking.merges && room.short_block(block_bytes).is_some());
            });
        }
    }

    /// The rooms that `parking` parks, the oldest tail first. There are none until all servers have the same tails.
    fn parked_by(&self, parking: Parking) -> impl Iterator<Item = (&RoomId, &Room)> {
        let most =
            if self.has_shared_blocks() && self.unconverted.is_empty() { PARKED_MAX } else { 0 };
        let tails =
            self.tails.iter().take(most).take_while(move |(first, _)| *first <= parking.up_to);
        tails.filter_map(|(_, room_id)| self.rooms.get_key_value(room_id))
    }

    /// The block in the store that `parking` reads in `room`.
    fn read_by(&self, parking: Parking, room: &Room) -> Option<BlockId> {
        let short = room.short_block(self.block_bytes?).filter(|_| parking.merges)?;
        short.packed().is_none().then_some(short.id)
    }
}
