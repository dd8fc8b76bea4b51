//! The bootstrap: how the first members are proposed and accepted.

use std::collections::BTreeMap;

use super::MembershipManager;
use crate::domain::{ClusterId, NodeId};
use crate::protocol::content::{Member, Members, MembersContent};
use crate::server::step::Step;

impl MembershipManager {
    /// Proposes the members once all expected servers were heard and this server has the lowest id. Replaces its
    /// proposal if it would choose other members by now, because it heard of a lower id, or a server has another disk.
    /// That is safe: only the proposer could have found the earlier proposal valid, and it has not.
    pub(super) fn propose(&mut self, step: &Step) {
        let proposed = match &self.founding {
            None => None,
            Some(MembersContent::Proposed { proposer, members }) if *proposer == self.node_id => {
                Some(&members.voters)
            }
            Some(_) => return,
        };
        let Some(founders) = self.founders else { return };
        let known = proposed.into_iter().flatten().chain(&self.peers);
        let everyone = known.chain([(&self.node_id, &self.me)]);
        let everyone: BTreeMap<NodeId, Member> =
            everyone.map(|(id, member)| (id.clone(), member.clone())).collect();
        let lowest = everyone.keys().next() == Some(&self.node_id);
        if !lowest || everyone.len() < founders {
            return;
        }
        let voters = everyone.into_iter().take(founders).collect();
        if proposed == Some(&voters) {
            return;
        }
        let cluster_id = ClusterId::draw(&mut self.rng);
        let members = Members { cluster_id, version: 1, voters, learners: BTreeMap::new() };
        self.take(self.node_id.clone(), members, step);
        self.send_proposal(step);
    }

    pub(super) fn send_proposal(&self, step: &Step) {
        let Some(MembersContent::Proposed { proposer, members }) = &self.founding else { return };
        if *proposer == self.node_id {
            let others = members.voters.keys().filter(|id| **id != self.node_id);
            let missing = others.filter(|id| !self.taken_by.contains(*id));
            missing.for_each(|id| self.send_founding(id, step));
        }
    }

    /// Handles another server's proposal.
    pub(super) fn consider(&mut self, proposer: NodeId, members: Members, step: &Step) {
        if self.members().is_some() {
            return self.send_founding(&proposer, step);
        }
        let replaces = match &self.founding {
            // A repeated proposal: the answer may have been lost. The disk may not have it yet, so it is written again.
            Some(MembersContent::Proposed { proposer: first, members: known }) => {
                known.cluster_id == members.cluster_id
                    || proposer <= *first && members.voters.contains_key(first)
            }
            _ => true,
        };
        if replaces && members.voters.get(&self.node_id) == Some(&self.me) {
            self.take(proposer, members, step);
        }
    }

    /// Journals a proposal. The answer follows once it is on disk.
    fn take(&mut self, proposer: NodeId, members: Members, step: &Step) {
        self.founding = Some(MembersContent::Proposed { proposer, members });
        self.unsynced = Some(step.log.append(&self.founding_record()));
        self.taken_by.clear();
    }

    /// Proposer: `from` has the proposal on disk. Once all its members have it, it is valid.
    pub(super) fn count_taken(&mut self, from: &NodeId, cluster_id: ClusterId, step: &Step) {
        let Some(MembersContent::Proposed { proposer, members }) = &self.founding else { return };
        if *proposer != self.node_id || members.cluster_id != cluster_id {
            return;
        }
        self.taken_by.insert(from.clone());
        if members.voters.keys().all(|id| self.taken_by.contains(id)) {
            let members = members.clone();
            let others: Vec<NodeId> =
                members.voters.keys().filter(|id| **id != self.node_id).cloned().collect();
            self.found(members, step);
            others.iter().for_each(|id| self.send_founding(id, step));
        }
    }
}
