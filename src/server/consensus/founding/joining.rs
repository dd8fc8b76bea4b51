//! How a server joins the cluster, and learns its members.

use std::collections::BTreeMap;

use super::MembershipManager;
use crate::domain::{ClusterId, NodeId};
use crate::protocol::content::{Join, JoinAck, Members, MembersContent, ServerAddress};
use crate::protocol::{Message, PeerMessage, Refusal};
use crate::server::step::Step;
use crate::server::terms::check_term;

impl MembershipManager {
    /// Handles JOIN: stores the address of `from`, and answers with the members, the leader, and whether `from` was
    /// `removed`. Refuses servers of another cluster.
    pub(crate) fn handle_join(
        &mut self,
        from: &NodeId,
        join: Join,
        leader: Option<ServerAddress>,
        removed: bool,
        step: &Step,
    ) -> Result<(), Refusal> {
        if let Some(cluster_id) = join.cluster_id {
            self.check_cluster(from, cluster_id)?;
        }
        self.add_peer(from, join.member);
        let members = self.members().cloned();
        let joined = JoinAck::Joined { members, leader, removed };
        step.cm
            .send_to_node(from, &Message::new(self.node_id.as_str(), PeerMessage::JoinAck(joined)));
        self.propose(step);
        Ok(())
    }

    /// Handles MEMBERS.
    pub(crate) fn handle_members(
        &mut self,
        from: &NodeId,
        content: MembersContent,
        step: &Step,
    ) -> Result<(), Refusal> {
        match content {
            MembersContent::Proposed { proposer, members } if proposer == *from => {
                check_term(members.version, step.wall_ms)?;
                self.consider(proposer, members, step);
            }
            // The second is only a record of the journal, never sent.
            MembersContent::Proposed { .. } | MembersContent::Disks { .. } => {}
            MembersContent::Taken { cluster_id } => self.count_taken(from, cluster_id, step),
            MembersContent::Valid { members } => self.take_valid(from, members, step)?,
        }
        Ok(())
    }

    pub(super) fn check_cluster(
        &self,
        from: &NodeId,
        cluster_id: ClusterId,
    ) -> Result<(), Refusal> {
        match self.members() {
            Some(members) if members.cluster_id != cluster_id => {
                Err(Refusal::wrong_cluster(format!(
                    "{from} belongs to the cluster with id {cluster_id}, this one has {}; give it \
                     another data folder, or the addresses of its own cluster",
                    members.cluster_id
                )))
            }
            _ => Ok(()),
        }
    }

    /// Takes the first members from `msg`, another server's message.
    pub(crate) fn take_valid(
        &mut self,
        from: &NodeId,
        members: Members,
        step: &Step,
    ) -> Result<(), Refusal> {
        self.check_cluster(from, members.cluster_id)?;
        check_term(members.version, step.wall_ms)?;
        // Later changes are entries of the log: a single server must not override them.
        if self.members().is_none() {
            self.found(members, step);
        }
        Ok(())
    }

    /// Replaces first members that are lost by this server alone, until [`found_anew`](Self::found_anew) journals them. Returns the id
    /// that the cluster has until then.
    pub(crate) fn assume_alone(&mut self, version: u64) -> ClusterId {
        let cluster_id = ClusterId::draw(&mut self.rng);
        let voters = BTreeMap::from([(self.node_id.clone(), self.me.clone())]);
        let members = Members { cluster_id, version, voters, learners: BTreeMap::new() };
        self.founding = Some(MembersContent::Valid { members });
        cluster_id
    }

    /// Gives the cluster a new id, so that servers with the old one are refused. The first members stay, since they are the
    /// first entry of the log, on each server that joins.
    pub(crate) fn found_anew(&mut self, step: &Step) {
        if let Some(mut members) = self.members().cloned() {
            members.cluster_id = ClusterId::draw(&mut self.rng);
            members.version += 1;
            self.disks.trust_all();
            self.found(members, step);
        }
    }

    /// Journals the first members.
    pub(super) fn found(&mut self, members: Members, step: &Step) {
        self.founding = Some(MembersContent::Valid { members });
        step.log.append(&self.founding_record());
    }
}
