//! What the records without an index say about a data folder: its chat, that chat's ancestry, and the members' addresses.

use crate::protocol::content::ancestry::Lineage;
use crate::protocol::content::ancestry::copies::CopyRank;
use crate::protocol::content::ancestry::terms::TermEnds;
use crate::protocol::content::machines::Machines;
use crate::protocol::content::{Members, MembersContent};
use crate::protocol::{Message, RecordType};
use crate::server::consensus::raft::RaftNode;

/// The last record of each kind.
#[derive(Debug, Default)]
pub(super) struct Notes {
    founders: Option<Members>,
    lineage: Lineage,
    machines: Machines,
}

impl Notes {
    pub(super) fn take(&mut self, record: &Message) {
        if record.record_type() != RecordType::Members || record.seq.is_some() {
            return;
        }
        if let Some(MembersContent::Valid { members }) = record.members_note() {
            self.founders = Some(members);
        } else if let Some(lineage) = Lineage::of_record(record) {
            self.lineage = lineage;
        } else if let Some(machines) = Machines::of_record(record) {
            self.machines = machines;
        }
    }

    /// The rank of the folder whose log is in `node`. `terms` are those that its snapshot has recorded.
    pub(super) fn rank(&self, node: &RaftNode, mut terms: TermEnds) -> Option<CopyRank> {
        let (founders, log) = (self.founders.as_ref()?, node.log());
        let mut lineage = self.lineage.clone();
        lineage.belong_to(founders.cluster_id, (0, 0));
        let is_upkeep = |index: &u64| {
            log.read(*index).is_some_and(|entry| {
                matches!(
                    entry.record_type(),
                    RecordType::Noop
                        | RecordType::Members
                        | RecordType::ClientJoin
                        | RecordType::ClientLeave
                )
            })
        };
        // The snapshot may end with a change.
        let changed = (log.base()..=log.last()).rev().find(|index| !is_upkeep(index)).unwrap_or(0);
        for index in log.base()..=log.last() {
            log.term_at(index).flatten().inspect(|term| terms.note(index, term));
        }
        Some(CopyRank {
            cluster: founders.cluster_id,
            recoveries: founders.version.saturating_sub(1),
            end: node.log_end(),
            last_change: (log.term_at(changed).flatten().map_or(0, |term| term.counter), changed),
            log_ms: log.read(log.last()).and_then(|entry| entry.timestamp),
            terms,
            ancestry: lineage.ancestry,
            ..CopyRank::default()
        })
    }

    pub(super) fn member_addresses(&self, node: &RaftNode) -> Vec<String> {
        let members = node.configuration();
        let ids = members.voters.keys().chain(members.learners.keys());
        let addresses = ids.filter_map(|id| {
            let first = || Some(&self.founders.as_ref()?.get(id)?.address);
            self.machines.addresses.get(id).or_else(first)
        });
        addresses.map(ToString::to_string).collect()
    }
}
