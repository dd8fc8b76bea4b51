//! Keeps the records of the [`Machines`] and of the lineage current, and chooses the addresses to dial.
//!
//! A server dials the members in its log. It dials its `--peers` only while it looks for its chat or for a member. A leader also dials the
//! machines of the chats from which its chat has taken over, so that they stop serving if they return.

use std::collections::BTreeSet;
use std::time::Instant;

use crate::domain::{Address, NodeId, ServerState};
use crate::protocol::content::ancestry::LogEnd;
use crate::protocol::content::machines::Machines;
use crate::protocol::content::operation::Original;
use crate::protocol::content::settings::Values;
use crate::server::consensus::LogReplica;
use crate::server::core::Core;
use crate::server::replicated_log::settings::InForce;
use crate::server::step::Step;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct MachineKeeper {
    /// This machine's chat-wide flags, which stay the same while the server runs.
    flags: Option<Values>,
    /// The predecessors' addresses that this server dials.
    predecessors: BTreeSet<Address>,
}

fn member_ids(log: &LogReplica) -> impl Iterator<Item = &NodeId> {
    log.configuration().voters.keys().chain(log.configuration().learners.keys())
}

impl MachineKeeper {
    /// Dials the predecessors, and lets the `--peers` rest that are no members.
    pub(super) fn choose_dials(&mut self, log: &LogReplica, core: &mut Core, now: Instant) {
        let Core { cluster, servers, server_id, .. } = core;
        let is_in_use = |address: &str| {
            cluster.unmet_members.iter().any(|member| **member == *address)
                || servers.values().any(|server| *server.address == *address)
        };
        let is_leader = log.state() == ServerState::Leader;
        let predecessors = cluster.lineage.predecessors().iter();
        let sought: BTreeSet<Address> =
            predecessors.filter(|old| is_leader && !is_in_use(old)).cloned().collect();
        let is_connected = |id: &NodeId| {
            id == server_id || servers.get(id).is_some_and(|server| server.conn.is_some())
        };
        let lacks_member = !member_ids(log).all(is_connected);
        let has_chat = log.leader().is_some();
        cluster.dials.rest_seeds(|seed, answered| {
            let may_be_member =
                answered.map_or(lacks_member, |id| member_ids(log).any(|member| member == id));
            let is_sought = is_in_use(seed) || sought.iter().any(|old| **old == *seed);
            has_chat && !may_be_member && !is_sought
        });
        for former in self.predecessors.difference(&sought).filter(|old| !is_in_use(old)) {
            cluster.dials.forget(former);
        }
        sought.iter().for_each(|address| cluster.dials.want(address, now));
        self.predecessors = sought;
    }

    /// Writes a new record if a member has joined, left or moved, or if the machine has other flags.
    pub(super) fn record(
        &mut self,
        log: &mut LogReplica,
        settings: &InForce,
        core: &Core,
        step: &Step,
    ) {
        // Servers recognise an old copy of a folder by its number of records. So nothing is added before a leader has admitted the folder.
        if log.leader().is_none() || !step.log.takes_more() {
            return;
        }
        let addresses = member_ids(log).filter_map(|id| {
            let own = (*id == core.server_id).then_some(&core.config.address);
            let heard = || core.servers.get(id).map(|server| &server.address);
            let address = own.or_else(heard).or_else(|| log.membership.recorded_address(id))?;
            (Some(address) != log.membership.first_address(id))
                .then(|| (id.clone(), address.clone()))
        });
        let flags = self.flags.get_or_insert_with(|| settings.chat_wide_flags(core)).clone();
        let had_backups = log.membership.has_had_backups() && !flags.contains_key("backup-to");
        let machines = Machines { addresses: addresses.collect(), flags, had_backups };
        log.membership.record_machines(machines, step);
    }
}

/// Journals the lineage, and dials the members. If the log has just got a new cluster id, the former cluster's log had `recovered_end`.
pub(super) fn follow_cluster(
    log: &mut LogReplica,
    core: &mut Core,
    recovered_end: LogEnd,
    step: &Step,
) {
    seek_members(log, core, step.now);
    let Some(id) = log.cluster_id() else { return };
    let (lineage, recorded) = (&mut core.cluster.lineage, log.membership.recorded_lineage());
    lineage.belong_to(id, recovered_end);
    if let Some(Original { cluster, seen: Some(seen), .. }) = &core.cluster.original {
        lineage.ancestry.note_seen(*cluster, seen.last);
    }
    // Like the record of the machines, other news waits until a leader has admitted the folder.
    let is_urgent = core.config.recover.is_some() || lineage.successor() != recorded.successor();
    if (is_urgent || log.leader().is_some()) && step.log.takes_more() {
        log.membership.record_lineage(lineage, step);
    }
}

/// Dials the [`unmet_members`]. The core dials the other servers.
fn seek_members(log: &LogReplica, core: &mut Core, now: Instant) {
    let sought = unmet_members(log, core);
    for address in core.cluster.unmet_members.difference(&sought) {
        if core.servers.values().all(|server| server.address != *address) {
            core.cluster.dials.forget(address);
        }
    }
    for address in &sought {
        core.cluster.dials.want(address, now);
    }
    core.cluster.unmet_members = sought;
}

/// The recorded addresses of the members that this server has not heard of since its start.
pub(super) fn unmet_members(log: &LogReplica, core: &Core) -> BTreeSet<Address> {
    let unmet =
        member_ids(log).filter(|id| **id != core.server_id && !core.servers.contains_key(*id));
    unmet.filter_map(|id| log.membership.recorded_address(id).cloned()).collect()
}
