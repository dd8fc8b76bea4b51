//! Leadership transfer: a clean stop costs one round trip instead of an election timeout (thesis 3.10).
//!
//! ```text
//!   leader: takes no more proposals ─▶ brings n2 up to date ─▶ TIMEOUT_NOW ─▶ n2 campaigns at once, without pre-vote,
//!   and its requests say so, so that the others vote although they heard a leader a moment ago
//! ```

use std::time::Instant;

use super::{RaftNode, Role, Step};
use crate::domain::NodeId;
use crate::protocol::PeerMessage;
use crate::protocol::content::raft::TimeoutNow;

/// A leadership transfer in progress.
#[derive(Debug)]
pub(super) struct Transfer {
    to: NodeId,
    /// When the leader gives up and takes proposals again.
    pub(super) deadline: Instant,
    /// Whether the successor was asked to campaign.
    told: bool,
}

impl RaftNode {
    /// Leader: begins to transfer leadership to `node_id`. Returns false if this server does not lead, if a transfer is
    /// in progress, or if `node_id` is no other voter.
    pub fn transfer_leadership(&mut self, node_id: &NodeId, step: &Step) -> bool {
        let is_voter = self.configuration().voters.contains_key(node_id) && *node_id != self.id;
        let deadline = step.now + self.timer.timeout();
        let Role::Leader(leading) = &mut self.role else { return false };
        if !is_voter || leading.transfer.is_some() {
            return false;
        }
        leading.transfer = Some(Transfer { to: node_id.clone(), deadline, told: false });
        true
    }

    /// The voter that has most of the log, among those heard recently.
    pub(super) fn best_successor(&self, now: Instant) -> Option<NodeId> {
        let Role::Leader(leading) = &self.role else { return None };
        let timeout = self.timer.timeout();
        let voters = self.configuration().voters.keys();
        let others = voters.filter(|node_id| leading.hears(node_id, timeout, now));
        others
            .max_by_key(|node_id| leading.progress.get(*node_id).map(|to| to.match_index))
            .cloned()
    }

    /// Leader: asks the best successor to take over, because this server cannot write to its disk now.
    pub(crate) fn give_up_lead(&mut self, step: &Step) {
        if let Some(node_id) = self.best_successor(step.now) {
            self.transfer_leadership(&node_id, step);
        }
    }

    /// Transfers leadership before a clean stop, if this server leads and another can take over.
    pub fn resign(&mut self, step: &Step) {
        let successor = self.best_successor(step.now);
        if let Some(successor) = &successor {
            log::info!("stops, and asks {successor} to lead");
        }
        self.bully.resign(successor, step.now);
        self.give_up_lead(step);
    }

    /// Whether this leader has resigned, and its successor does not lead yet.
    pub fn hands_over(&self) -> bool {
        self.bully.has_successor() && self.leader.id().is_none_or(|leader| *leader == self.id)
    }

    /// Asks the successor to campaign once it has the whole log.
    pub(super) fn advance_transfer(&mut self, step: &Step) {
        let last = self.log.last();
        let Role::Leader(leading) = &mut self.role else { return };
        let Some(transfer) = leading.transfer.as_mut().filter(|transfer| !transfer.told) else {
            return;
        };
        let has_all = leading.progress.get(&transfer.to).is_some_and(|to| to.match_index == last);
        if has_all {
            transfer.told = true;
            let to = transfer.to.clone();
            self.send_timeout_now(&to, step);
        }
    }

    pub(super) fn send_timeout_now(&self, to: &NodeId, step: &Step) {
        let content = TimeoutNow { term: self.current_term };
        step.cm.send_to_node(to, &self.message(PeerMessage::TimeoutNow(content)));
    }

    pub(super) fn handle_timeout_now(&mut self, request: &TimeoutNow, step: &Step) {
        if self.is_current(request.term, step) && !self.is_leader() && self.is_own_voter() {
            self.start_election(true, step);
        }
    }
}
