//! How the designs with a replicated log restore their state at a start.

use std::time::Duration;

use super::compaction::snapshot_unreadable;
use super::{LogEngine, note_cluster};
use crate::protocol::Message;
use crate::server::core::Core;
use crate::server::core::lifecycle::Stop;
use crate::server::engine::Recovery;
use crate::storage::snapshot::Contents;

/// How long the clients of a lost server stay in their rooms. Some notice the loss only after minutes.
const SERVER_GRACE: Duration = Duration::from_secs(600);

impl Recovery for LogEngine {
    fn recover_snapshot(&mut self, core: &mut Core, index: u64, saved: &Contents) {
        if let Err(reason) = self.log.recover_snapshot(saved) {
            core.fail(Stop::Other, snapshot_unreadable(index, &reason));
        }
    }

    fn recover(&mut self, _core: &mut Core, msg: Message) {
        self.log.recover(msg);
    }

    fn recovered(&mut self, core: &mut Core) -> Result<(), String> {
        self.log.recovered()?;
        core.lifecycle.log_at_start =
            Some((self.log.membership.disks.at_start, self.log.log_end()));
        note_cluster(&self.log, core);
        core.cluster.lineage.clone_from(self.log.membership.recorded_lineage());
        if let Some(id) = self.log.cluster_id() {
            // The record is that of an ancestor if version 0.7 has recovered this folder. What the two share is unknown then.
            core.cluster.lineage.belong_to(id, (0, 0));
        }
        core.cluster.unmet_members = super::machines::unmet_members(&self.log, core);
        core.presence.server_grace = Some(SERVER_GRACE);
        core.presence.entries = Some(Vec::new());
        Ok(())
    }

    fn trust_disks(&mut self) {
        self.log.membership.disks.trust_all();
        self.log.skip_terms();
        self.log.may_repair = true;
    }

    fn highest_term(&self) -> u64 {
        self.log.highest_term()
    }

    fn decides_alone(&self, core: &Core) -> bool {
        let voters = self.log.voters();
        let is_alone = !voters.is_empty() || core.founders() == 1;
        is_alone && voters.iter().all(|id| *id == core.server_id)
    }
}
