//! Recovery of the design `ring` from its log at startup.

use super::Ring;
use crate::domain::ids::Name;
use crate::protocol::Message;
use crate::protocol::old_names::renewed;
use crate::server::core::Core;
use crate::server::engine::Recovery;

impl Recovery for Ring {
    fn recover(&mut self, core: &mut Core, msg: Message) {
        self.recovered += 1;
        // Only a CHAT has a room.
        if msg.room_id.is_empty() {
            if let Some(news) = msg.cluster_ids() {
                core.recover_cluster(&news.cluster_ids);
            }
            return;
        }
        if !Name::is_valid(&msg.room_id) {
            let name = Name::of_old(&msg.room_id);
            self.log_reads.tell_renamed("room", &msg.room_id, &name);
        }
        let msg = renewed(msg);
        core.create_room(&msg.room_id).recover(&msg, self.recovered);
    }

    fn recovered(&mut self, core: &mut Core) -> Result<(), String> {
        self.causal_multicast_handler.recovered(&mut core.managed_rooms);
        for (room_id, room) in &core.managed_rooms {
            let orphans = room.message_history.orphans();
            if orphans > 0 {
                log::warn!(
                    "{orphans} messages of {room_id} in the log depend on messages that are missing there. They are \
                     skipped and fetched from the other servers. If no server has them, restore this data folder \
                     from a copy"
                );
            }
        }
        Ok(())
    }
}
