//! Founds the cluster: the first voters, and the disk of each.
//!
//! ```text
//!   n1          n2          n3       --bootstrap-expect 3
//!    │◀── JOIN ──│           │       each server introduces itself to every server that it is connected to
//!    │◀──────── JOIN ────────│
//!    │─ MEMBERS proposed ───▶│       n1 has heard two others and has the lowest id: it draws a cluster id
//!    │◀─ MEMBERS taken ──────│       "on my disk": once all three have it, it is valid
//!    │─ MEMBERS valid ──────▶│
//!    │           │           │◀── JOIN ── n4     later: n4 is a learner; ACK names members and leader
//! ```
//!
//! **First voters.** The server with the lowest id proposes the members and a random cluster id. The proposal is valid
//! once all its members have it on disk, and only its proposer can find that out. A server that accepted a proposal may
//! replace it only by one that comes from the same or a lower id and includes the earlier proposer: that one accepted
//! the new proposal, too, and so gave up its own. Therefore the same servers can never form two clusters. The price is
//! that all first voters must run at the same time once. With one voter this happens at once.
//!
//! **Later.** The first voters become the first entry of the log. From then on the log's own
//! [configuration](crate::server::consensus::raft) counts. A server that is missing there sends JOIN again every
//! second.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::domain::{Address, NodeId};
use crate::network::Transport;
use crate::protocol::content::ancestry::Lineage;
use crate::protocol::content::machines::Machines;
use crate::protocol::content::{Join, Member, Members, MembersContent};
use crate::protocol::{Message, PeerMessage, RecordType};
use crate::server::step::Step;
use crate::storage::LogIndex;

mod bootstrap;
pub(crate) mod disks;
mod joining;

use disks::Disks;

/// How often JOIN and proposals are sent again.
const JOIN_AGAIN: Duration = Duration::from_secs(1);

/// The members of the cluster, until there is a log.
#[derive(Debug)]
pub(crate) struct MembershipManager {
    /// This server's id.
    pub node_id: NodeId,
    /// This server's address and disk.
    pub me: Member,
    /// The number of first voters; `None` until it is known.
    founders: Option<usize>,
    rng: fastrand::Rng,
    /// All other servers that have sent JOIN.
    pub peers: BTreeMap<NodeId, Member>,
    /// The connected servers.
    pub links: BTreeSet<NodeId>,
    /// What this server has journalled about the first members: a proposal, or the valid ones.
    founding: Option<MembersContent>,
    /// What this server has journalled about the present members.
    machines: Machines,
    /// What this server has journalled about the relatives of its chat.
    lineage: Lineage,
    /// The record of a proposal that is not on disk yet.
    unsynced: Option<LogIndex>,
    /// The servers that have this server's proposal on disk.
    taken_by: BTreeSet<NodeId>,
    join_at: Option<Instant>,
    /// What this server knows about the disks of other servers, and how far its own has synced.
    pub disks: Disks,
}

impl MembershipManager {
    /// The membership of the server `node_id`, which does not know the other members yet. `founders` is the number of
    /// first voters, at least 1. Without it, [`expect_founders`](Self::expect_founders) must be called later.
    pub(crate) fn new(
        node_id: NodeId,
        me: Member,
        founders: Option<usize>,
        rng: fastrand::Rng,
    ) -> Self {
        Self {
            node_id,
            me,
            founders,
            rng,
            peers: BTreeMap::new(),
            links: BTreeSet::new(),
            founding: None,
            machines: Machines::default(),
            lineage: Lineage::default(),
            unsynced: None,
            taken_by: BTreeSet::new(),
            join_at: None,
            disks: Disks::default(),
        }
    }

    /// Sets how many first voters are needed; `None` if that is not known yet.
    pub(crate) fn expect_founders(&mut self, founders: Option<usize>) {
        if self.founders != founders {
            self.founders = founders;
            // The next tick may propose at once.
            self.join_at = None;
        }
    }

    /// This server's address has changed to `address`.
    pub(crate) fn moved(&mut self, address: &Address, cm: &dyn Transport) {
        self.me.address = address.clone();
        self.bootstrap_join(None, cm);
    }

    /// The first members, from the bootstrap or from another server's answer.
    pub(crate) fn members(&self) -> Option<&Members> {
        match &self.founding {
            Some(MembersContent::Valid { members }) => Some(members),
            _ => None,
        }
    }

    /// The address with which `id` has founded the cluster.
    pub(crate) fn first_address(&self, id: &NodeId) -> Option<&Address> {
        Some(&self.members()?.get(id)?.address)
    }

    /// The latest address of `id` in the journal.
    pub(crate) fn recorded_address(&self, id: &NodeId) -> Option<&Address> {
        self.machines.addresses.get(id).or_else(|| self.first_address(id))
    }

    /// Whether this data folder has ever run with the flag `backup-to`.
    pub(crate) fn has_had_backups(&self) -> bool {
        let place = self.machines.flags.get("backup-to");
        self.machines.had_backups
            || place.is_some_and(|place| place.0 != crate::protocol::content::settings::NONE)
    }

    /// Journals `machines`, unless the journal has the same values.
    pub(crate) fn record_machines(&mut self, machines: Machines, step: &Step) {
        if machines != self.machines {
            step.log.append(&machines.to_record());
            self.machines = machines;
        }
    }

    pub(crate) fn recorded_lineage(&self) -> &Lineage {
        &self.lineage
    }

    /// Journals `lineage`, unless it is empty or the journal has it.
    pub(crate) fn record_lineage(&mut self, lineage: &Lineage, step: &Step) {
        if !lineage.is_empty() && *lineage != self.lineage {
            step.log.append(&lineage.to_record());
            self.lineage.clone_from(lineage);
        }
    }

    /// Stores the address and disk of `id`.
    pub(crate) fn add_peer(&mut self, id: &NodeId, member: Member) {
        if *id != self.node_id {
            self.peers.insert(id.clone(), member);
        }
    }

    /// Sends JOIN to `to`, or to all connected servers.
    pub(crate) fn bootstrap_join(&self, to: Option<&NodeId>, cm: &dyn Transport) {
        let cluster_id = self.members().map(|members| members.cluster_id);
        let join = Join { member: self.me.clone(), cluster_id };
        let msg = Message::new(self.node_id.as_str(), PeerMessage::Join(join));
        let all = self.links.iter().filter(|id| to.is_none_or(|to| to == *id));
        all.for_each(|id| cm.send_to_node(id, &msg));
    }

    /// Replays the next record of the journal. All records are counted; only MEMBERS records without an index matter
    /// here.
    pub(crate) fn recover(&mut self, record: &Message) {
        self.disks.recover(record);
        if record.record_type() != RecordType::Members || record.seq.is_some() {
            return;
        }
        if let Some(machines) = Machines::of_record(record) {
            self.machines = machines;
        } else if let Some(lineage) = Lineage::of_record(record) {
            self.lineage = lineage;
        } else if let Some(content) = record.members_note()
            && !matches!(content, MembersContent::Taken { .. } | MembersContent::Disks { .. })
        {
            // If this server proposed it, its own disk has it now.
            self.taken_by = BTreeSet::from([self.node_id.clone()]);
            self.founding = Some(content);
        }
    }

    /// What this server knows about the first members, as a record for its journal.
    fn founding_record(&self) -> Message {
        Message::of(RecordType::Members, self.node_id.as_str()).with_content(&self.founding)
    }

    /// Sends the same to the server `to`.
    fn send_founding(&self, to: &NodeId, step: &Step) {
        if let Some(founding) = self.founding.clone() {
            step.cm.send_to_node(
                to,
                &Message::new(self.node_id.as_str(), PeerMessage::Members(founding)),
            );
        }
    }

    /// Appends fresh copies of the records that have no index in the log: the first members, or their proposal, the
    /// notes about disks, the machines, and the lineage.
    pub(crate) fn write_again(&mut self, step: &Step) {
        self.disks.write(step);
        if self.founding.is_some() {
            step.log.append(&self.founding_record());
        }
        if self.machines != Machines::default() {
            step.log.append(&self.machines.to_record());
        }
        if !self.lineage.is_empty() {
            step.log.append(&self.lineage.to_record());
        }
    }

    /// A connection to `id` was established.
    pub(crate) fn link_up(&mut self, id: &NodeId, step: &Step) {
        self.links.insert(id.clone());
        if !self.is_settled() {
            self.bootstrap_join(Some(id), step.cm);
        }
    }

    /// Why there is no cluster yet, in a sentence for the operator.
    pub(crate) fn waits_for(&self) -> String {
        let Some(founders) = self.founders else {
            return "this server does not know the members of its cluster yet".into();
        };
        let mut here: Vec<&NodeId> = self.links.iter().chain([&self.node_id]).collect();
        here.sort();
        format!(
            "the cluster is not founded: {} of {founders} first voters are here ({}); start the others, or choose another \
             --bootstrap-expect",
            here.len().min(founders),
            names(here)
        )
    }

    /// Whether the members are known and describe this server correctly.
    pub(crate) fn is_settled(&self) -> bool {
        self.members().is_some_and(|members| members.get(&self.node_id) == Some(&self.me))
    }

    /// Repeats JOIN and the proposal while necessary: the members are not known, they describe this server wrongly, or
    /// there is no leader. With a `leader`, JOIN is sent only to it.
    pub(crate) fn tick(&mut self, leader: Option<&NodeId>, step: &Step) {
        // Without a leader, the other servers may not know this one: the entry that made it a learner may have been
        // removed.
        let settled = self.is_settled() && leader.is_some();
        if settled || self.join_at.is_some_and(|at| step.now < at) {
            return;
        }
        self.join_at = Some(step.now + JOIN_AGAIN);
        self.bootstrap_join(leader, step.cm);
        self.propose(step);
        self.send_proposal(step);
    }

    /// Acts on a proposal that is on disk now: tells its proposer.
    pub(crate) fn settle(&mut self, step: &Step) {
        let synced = self.disks.synced;
        if self.unsynced.take_if(|record| *record <= synced).is_none() {
            return;
        }
        let Some(MembersContent::Proposed { proposer, members }) = &self.founding else { return };
        let (proposer, cluster_id) = (proposer.clone(), members.cluster_id);
        if proposer == self.node_id {
            self.count_taken(&proposer, cluster_id, step);
        } else {
            let taken = MembersContent::Taken { cluster_id };
            step.cm.send_to_node(
                &proposer,
                &Message::new(self.node_id.as_str(), PeerMessage::Members(taken)),
            );
        }
    }
}

/// `n1, n2`.
pub(in crate::server) fn names<'a>(ids: impl IntoIterator<Item = &'a NodeId>) -> String {
    ids.into_iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests;
