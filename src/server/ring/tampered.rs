//! Detects a modified log. The server stops before it shows or forwards false messages.

use crate::domain::{Incarnation, NodeId};
use crate::protocol::content::RoomClock;
use crate::server::core::Core;
use crate::server::core::lifecycle::Stop;
use crate::server::ring::Ring;
use crate::server::ring::replication::Texts;

/// The most incarnations in a room that only one log may know. A partitioned server would have to restart more often,
/// and stamp messages each time.
const ALONE_MAX: usize = 500;

impl Ring {
    /// Whether this server's log was modified: more than [`ALONE_MAX`] incarnations have messages in `room_id` that no
    /// other server knows, not even `from`, whose copy is complete. Clocks never forget an incarnation, and each
    /// message carries the clock. The server then stops before it forwards the messages. With a key the checksums
    /// prove this log, so it is the other copy that lacks something.
    pub(crate) fn has_false_incarnations(
        &mut self,
        core: &mut Core,
        from: &NodeId,
        room_id: &str,
    ) -> bool {
        let Some(room) = core.managed_rooms.get(room_id) else { return false };
        let incarnations = &room.clock.timestamps;
        let Some(known) = self.causal_multicast_handler.replication_of(room_id) else {
            return false;
        };
        if incarnations.len() <= ALONE_MAX || core.config.key.is_some() {
            return false;
        }
        let clocks = &known.held;
        let is_unknown = |one: &&Incarnation| clocks.values().all(|clock| clock.get(one) == 0);
        let unknown = incarnations.keys().filter(is_unknown).count();
        if unknown > ALONE_MAX {
            core.fail(Stop::Other, format!(
                "the log has messages in {room_id} from {unknown} server incarnations that {from}, which has a \
                 complete copy, does not know: this data folder was changed, or that of {from} was cut. Set the wrong \
                 one aside, but keep it, and start its server with an empty one"
            ));
        }
        unknown > ALONE_MAX
    }

    /// Whether this server's log was modified: both servers have the same messages in `room_id` with different texts,
    /// and only those of `from` are confirmed. The server then stops before it shows or forwards its texts. If both
    /// copies were read from a log, only a third server can decide which one is right.
    pub(crate) fn has_false_texts(
        &mut self,
        core: &mut Core,
        from: &NodeId,
        room_id: &str,
        mine: &RoomClock,
        theirs: &RoomClock,
    ) -> bool {
        if theirs.checksum.is_none() || mine.checksum.is_none() || mine.held != theirs.held {
            return false;
        }
        let texts = &mut self.causal_multicast_handler.replication(room_id).texts;
        if mine.checksum == theirs.checksum {
            *texts = Texts::Confirmed;
            return false;
        }
        let remedy = "set that folder aside, and start its server with an empty one: the other servers have all \
                      messages";
        if *texts == Texts::Confirmed {
            log::warn!(
                "{from} has different texts in {room_id}: its data folder was changed; {remedy}"
            );
            return false;
        }
        if !theirs.unconfirmed {
            core.fail(Stop::Other, format!(
                "{from} has different texts in {room_id}: this data folder was changed; {remedy}"
            ));
        } else if *texts == Texts::Read {
            *texts = Texts::Disputed;
            log::warn!(
                "{from} has different texts in {room_id}: its data folder or that of this server was changed; {remedy}"
            );
        }
        !theirs.unconfirmed
    }
}
