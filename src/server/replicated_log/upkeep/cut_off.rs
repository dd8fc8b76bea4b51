//! A server that is cut off from the leader alone sends its clients to other servers.
//!
//! ```text
//!   alice ── n1 ──── n2 ──── n3, the leader
//!             └────── ✂ ──────┘
//! ```
//!
//! n1 gets no entries, but answers alice's heartbeats. So alice would notice nothing until she writes. The heartbeats of n2 say that n2
//! has a leader. While no server has one, the clients stay, because no other server would do better.

use std::time::Instant;

use crate::server::consensus::LogReplica;
use crate::server::core::Core;
use crate::server::core::connections::WAIT_MAX;
use crate::server::replicated_log::refuse_all;
use crate::server::step::Step;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct CutOff {
    /// Since when this server has known no leader, or when it last sent its clients away.
    since: Option<Instant>,
}

impl CutOff {
    /// Notes whether this server knows a leader.
    pub(super) fn watch(&mut self, log: &LogReplica, now: Instant) {
        self.since = log.leader().is_none().then(|| self.since.unwrap_or(now));
    }

    /// Another server has reported that it has a leader.
    pub(crate) fn hear_of_leader(&mut self, core: &mut Core, step: &Step) {
        if self.since.take_if(|since| step.now >= *since + WAIT_MAX).is_some() {
            let reason = "this server cannot reach the leader, and other servers can";
            refuse_all(core, core.conns_of(core.clients.keys()), reason, step);
        }
    }
}
