//! What an engine does with its data folder at a start.

use crate::protocol::Message;
use crate::server::core::Core;
use crate::storage::snapshot::Contents;

/// Recovers an engine before its server starts.
pub(in crate::server) trait Recovery {
    /// Adds the newest snapshot, which was saved after the entry `index`.
    fn recover_snapshot(&mut self, _core: &mut Core, _index: u64, _saved: &Contents) {}

    /// Adds the next message of the log.
    fn recover(&mut self, core: &mut Core, msg: Message);

    /// Completes the recovery. The error says which data is missing that this server had confirmed to others. The
    /// server must then not be started with this data, but only with an empty folder and a new disk id.
    fn recovered(&mut self, core: &mut Core) -> Result<(), String>;

    /// Accepts the disks of the other servers as they are. Their operator has restored copies on purpose.
    fn trust_disks(&mut self) {}

    /// The highest term in the log.
    fn highest_term(&self) -> u64 {
        0
    }

    /// Whether this server alone is a majority of its cluster, according to its log. Then no other server can restore
    /// what it loses.
    fn decides_alone(&self, _core: &Core) -> bool {
        false
    }
}
