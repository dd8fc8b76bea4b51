//! One server's replica of the log: [`RaftNode`], and the [`MembershipManager`], which finds the first members.
//!
//! ```text
//!   members unknown              JOIN, MEMBERS ──▶ MembershipManager ──▶ valid: set_first_members
//!   from then on                 the log names the voters; a new server that sends JOIN becomes a learner
//! ```
//!
//! Once there is a log, only its own configuration counts, which changes by entries. A new server that sends JOIN to the
//! leader becomes a learner. It has no vote until an operator [adds](LogReplica::add_member) it. A removed server that
//! sends JOIN is told that it was removed, and stops asking.

use std::ops::{Deref, DerefMut};

use crate::domain::{Address, ClusterId, Index, NodeId};
use crate::protocol::content::raft::Configuration;
use crate::protocol::content::{
    Join, JoinAck, Member, MemberRole, OrderStatus, Release, ServerAddress,
};
use crate::protocol::{Cause, Message, PeerMessage, Refusal};
use crate::server::ServerState;
use crate::server::consensus::founding::{MembershipManager, names};
use crate::server::consensus::raft::{ChangeRefused, LeaderPolicy, MembershipChange, RaftNode};
use crate::server::consensus::{StateMachine, majority_of};
use crate::server::settings::{NodeConfig, RaftTiming};
use crate::server::step::Step;
use crate::storage::LogIndex;

/// This server's replica of the log. Everything that concerns the log alone is in [`RaftNode`].
#[derive(Debug)]
pub struct LogReplica {
    node: RaftNode,
    pub(in crate::server) membership: MembershipManager,
    /// Another server said that this one was removed.
    told_removed: bool,
    /// The cluster whose other servers are lost for good, according to the operator.
    recover: Option<ClusterId>,
    /// Whether the operator accepts that data is lost (`--repair`).
    pub(in crate::server) may_repair: bool,
}

/// A member as the log knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MemberView {
    /// Its id.
    pub id: NodeId,
    /// The random name of the data folder that the configuration names.
    pub disk: String,
    /// The address that it announced.
    pub address: Option<Address>,
    /// What it may do.
    pub role: MemberRole,
    /// The number of entries that it lacks; known on the leader only.
    pub behind: Option<u64>,
}

impl LogReplica {
    /// A server whose log has this leader policy.
    pub(in crate::server) fn new(
        policy: LeaderPolicy,
        config: &NodeConfig,
        machine: StateMachine,
    ) -> Self {
        let mut rng = fastrand::Rng::with_seed(config.seed);
        let me = Member { address: config.address.clone(), disk_id: config.disk_id.clone() };
        let (id, incarnation) = (config.server_id.clone(), config.incarnation.clone());
        let membership =
            MembershipManager::new(id.clone(), me, config.bootstrap_expect, rng.fork());
        let timing = RaftTiming { election_timeout: config.timing.leader_timeout(config.design) };
        let mut node =
            RaftNode::for_machine(machine, id, incarnation, config.disk_id.as_str(), rng, timing)
                .with_rules(policy, config.ack, config.compact_after);
        node.tuning.uncommitted_bytes_max = config.uncommitted_bytes_max;
        Self { node, membership, told_removed: false, recover: config.recover, may_repair: false }
    }

    /// The address and disk that `node_id` has announced.
    fn announced(&self, node_id: &NodeId) -> Option<&Member> {
        let MembershipManager { node_id: own, me, peers, .. } = &self.membership;
        if node_id == own { Some(me) } else { peers.get(node_id) }
    }

    /// Whether the voter `node_id` is known to have another disk than the configuration names. A server that lost its
    /// disk sends JOIN.
    fn is_wiped(&self, node_id: &NodeId) -> bool {
        let disk = self.node.configuration().voters.get(node_id);
        self.announced(node_id).zip(disk).is_some_and(|(found, disk)| found.disk_id != *disk)
    }

    /// What this server waits for, in a sentence for the operator: servers to found the cluster, its own log, or a
    /// majority.
    pub(in crate::server) fn waits_for(&self) -> Option<String> {
        self.obstacle().map(|(_, sentence)| sentence)
    }

    /// [`waits_for`](Self::waits_for), with its cause.
    pub(in crate::server) fn obstacle(&self) -> Option<(Cause, String)> {
        let MembershipManager { node_id: me, links, .. } = &self.membership;
        if self.node.last() == 0 {
            return Some((Cause::Other, self.membership.waits_for()));
        }
        if self.is_removed() {
            let sentence = format!(
                "this server was removed from the cluster and takes no clients: stop it, or let it in again: roundtable \
                 member add {me}"
            );
            return Some((Cause::Removed, sentence));
        }
        if self.node.leader().is_some() {
            return None;
        }
        if let Some(contradiction) = self.node.contradiction() {
            return Some((Cause::LogsContradict, contradiction));
        }
        if self.is_wiped(me) {
            let sentence = "this server is a voter that lost its log: it neither votes nor counts for a majority until it has fetched the log \
                 from a leader";
            return Some((Cause::Other, sentence.into()));
        }
        let counts = |id: &&NodeId| (*id == me || links.contains(*id)) && !self.is_wiped(id);
        let voters = self.node.configuration().voters.keys();
        let (here, away): (Vec<&NodeId>, Vec<&NodeId>) = voters.partition(counts);
        let all = here.len() + away.len();
        let majority = majority_of(all);
        (here.len() < majority).then(|| {
            let sentence = format!(
                "no majority: {} of {all} voters can be reached, {majority} are needed; missing: {}",
                here.len(),
                names(away)
            );
            (Cause::NoMajority, sentence)
        })
    }

    /// Handles JOIN. Any server answers; the leader adds an unknown server as a learner.
    fn handle_join(&mut self, from: &NodeId, join: Join, step: &Step) -> Result<(), Refusal> {
        let leader = self.node.leader().and_then(|id| {
            let members = self.membership.members()?;
            let address = members.get(&id)?.address.clone();
            Some(ServerAddress { id, address })
        });
        let member = join.member.clone();
        let removed = self.node.has_removed(from, &member.disk_id);
        self.membership.handle_join(from, join, leader, removed, step)?;
        if self.node.configuration().disk_of(from).is_none() {
            let change = MembershipChange::AddLearner {
                node_id: from.clone(),
                disk: member.disk_id,
                promote: false,
            };
            // If this is refused, for example because this server does not lead, the new server asks again.
            let _ = self.node.change_membership(&change, step);
        }
        Ok(())
    }

    /// Replays the next record of the journal, before the server starts. All replayed records are on disk.
    pub(in crate::server) fn recover(&mut self, record: Message) {
        // Both count all records.
        self.membership.recover(&record);
        self.node.recover(record);
    }

    /// Ends the replay. The error says what is missing of the data that this server has acknowledged to others. It must
    /// then start empty, as a wiped server.
    pub(in crate::server) fn recovered(&mut self) -> Result<(), String> {
        self.membership.disks.recovered(&mut self.node)?;
        let is_alone = self.voters() == [self.membership.node_id.clone()];
        if self.may_repair && is_alone && self.cluster_id().is_none() {
            // No other server has this data. It continues as a new cluster, which no existing one accepts.
            self.recover = Some(self.membership.assume_alone(self.node.snapshot_version()));
        } else {
            self.node.check_origin()?;
        }
        self.note_log_end();
        Ok(())
    }

    /// Updates what the next note about disks says of this log. Call it whenever the log may have become shorter.
    fn note_log_end(&mut self) {
        let disks = &mut self.membership.disks;
        (disks.committed, disks.log_end) =
            (self.node.committed(), (self.node.last(), self.node.current_term()));
    }

    /// Handles another server's message about the log or its members.
    pub(in crate::server) fn handle_message(
        &mut self,
        from: &NodeId,
        content: PeerMessage,
        step: &Step,
    ) -> Result<(), Refusal> {
        match content {
            PeerMessage::Join(join) => self.handle_join(from, join, step)?,
            PeerMessage::Members(members) => self.membership.handle_members(from, members, step)?,
            PeerMessage::JoinAck(JoinAck::Joined { members, removed, .. }) => {
                if let Some(members) = members {
                    self.membership.take_valid(from, members, step)?;
                }
                self.told_removed |=
                    removed && self.node.leader().is_none() && self.has_checked(from);
            }
            // The id of the cluster must be in the journal before any entry. The leader sends them again.
            PeerMessage::AppendEntries(_) | PeerMessage::InstallSnapshot(_)
                if self.cluster_id().is_none() => {}
            content => self.node.handle_message(from, content, step)?,
        }
        self.note_log_end();
        Ok(())
    }

    /// Refuses other servers until `--recover` has made a new cluster. A leader of the former one would undo the restore.
    pub(in crate::server) fn check_recovered(&self) -> Result<(), Refusal> {
        let Some(lost) = self.recover.filter(|it| Some(*it) == self.cluster_id()) else {
            return Ok(());
        };
        let reason = format!("the server with --recover is leaving the cluster with id {lost}");
        Err(Refusal::wrong_cluster(reason))
    }

    /// `--recover`: continues as a new cluster with one server. Does nothing if this server's cluster has another id, so the
    /// setting may stay after the first start.
    fn recover_alone(&mut self, lost: ClusterId, step: &Step) {
        if self.cluster_id() != Some(lost) || self.node.last() == 0 {
            log::info!(
                "--recover {lost}: this server is not in that cluster, so there is nothing to recover"
            );
            return;
        }
        let last = self.node.last();
        // In this order: if a crash prevents the second record, the next start does both again.
        self.node.continue_alone(step);
        self.membership.found_anew(step);
        log::warn!(
            "this server continues alone, as a new cluster; it has the entries up to {last}, and those that only the lost \
             servers had are gone; add servers with empty data folders: roundtable member add"
        );
    }

    /// The tick of the timeout checker.
    pub(in crate::server) fn tick(&mut self, step: &Step) {
        if let Some(lost) = self.recover.take() {
            self.recover_alone(lost, step);
        }
        self.membership.disks.note_followers(&self.node, step.now);
        let leader = self.node.leader();
        // A server that follows a leader is a member.
        self.told_removed &= leader.is_none();
        // A server that was removed while it was down hears of no leader, and finds out by asking.
        let MembershipManager { node_id, me, .. } = &self.membership;
        let is_named = self.node.configuration().disk_of(node_id) == Some(me.disk_id.as_str());
        let knows_its_place = is_named && leader.is_some();
        if !knows_its_place && !self.is_removed() {
            self.membership.tick(leader.as_ref(), step);
        }
        self.node.tick(step);
    }

    /// All records up to `index` are on this server's disk.
    pub(in crate::server) fn on_synced(&mut self, index: LogIndex) {
        self.membership.disks.on_synced(index);
        self.node.on_synced(index);
    }

    /// A connection to `node_id`, which has the disk `disk`, is established.
    pub(in crate::server) fn link_up(&mut self, node_id: &NodeId, disk: &str, step: &Step) {
        self.membership.link_up(node_id, step);
        self.node.link_up(node_id);
        self.node.disk_checked(node_id, disk);
    }

    /// The failure detector considers `node_id` dead, or `node_id` announced that it stops.
    pub(in crate::server) fn node_failed(&mut self, node_id: &NodeId, step: &Step) {
        self.membership.links.remove(node_id);
        self.membership.disks.note_followers(&self.node, step.now);
        self.node.node_failed(node_id, step);
    }

    /// Sends what the steps since the last call have gathered.
    pub(in crate::server) fn settle(&mut self, step: &Step) {
        self.membership.settle(step);
        self.node.origins.set_own(self.membership.members());
        // The first members are the first entry of the log.
        if self.node.last() == 0
            && let Some(members) = self.membership.members()
        {
            let disks = members.voters.iter().map(|(id, it)| (id.clone(), it.disk_id.clone()));
            self.node.set_first_members(&disks.collect(), step);
        }
        self.node.settle(step);
        self.note_log_end();
        // A snapshot was saved: old records are removed, after fresh copies of those that must survive were appended.
        if let Some(first) = self.node.renew_journal(step) {
            self.membership.write_again(step);
            step.log.forget_before(first);
        }
    }

    /// Leader: adds `node_id`, whose data folder is named `disk`. It becomes a voter once it has caught up. Returns the
    /// index of the change.
    pub(in crate::server) fn add_member(
        &mut self,
        node_id: &NodeId,
        disk: &str,
        step: &Step,
    ) -> Result<Index, ChangeRefused> {
        let (node_id, disk) = (node_id.clone(), disk.into());
        let change = MembershipChange::AddLearner { node_id, disk, promote: true };
        self.node.change_membership(&change, step)
    }

    /// The members that this server knows of, and whether that list is committed.
    pub(in crate::server) fn members(&self) -> (Vec<MemberView>, bool) {
        let Configuration { voters, learners, .. } = self.node.configuration();
        let lags = self.node.lags();
        let leads = self.state() == ServerState::Leader;
        let view = |node_id: &NodeId, disk: &str, role| {
            let own = (leads && *node_id == self.membership.node_id).then_some(0);
            let announced = self.announced(node_id).map(|member| &member.address);
            let address = announced.or_else(|| self.membership.recorded_address(node_id)).cloned();
            let behind = lags.get(node_id).copied().or(own);
            MemberView { id: node_id.clone(), disk: disk.into(), address, role, behind }
        };
        let voters = voters.iter().map(|(id, disk)| view(id, disk, MemberRole::Voter));
        let learners = learners.iter().map(|(id, learner)| {
            let role = if learner.promote { MemberRole::Joining } else { MemberRole::Learner };
            view(id, &learner.disk, role)
        });
        let mut all: Vec<MemberView> = voters.chain(learners).collect();
        all.sort_by(|a, b| a.id.cmp(&b.id));
        (all, self.node.membership_is_settled())
    }

    /// Whether this server was removed from the cluster: it then receives no more entries.
    pub(in crate::server) fn is_removed(&self) -> bool {
        let MembershipManager { node_id, me, .. } = &self.membership;
        (self.told_removed && self.node.leader().is_none())
            || self.node.has_removed(node_id, &me.disk_id)
    }

    /// The random id of this server's cluster, once it is known. Servers with another cluster id are no peers, even if
    /// the cluster name is the same.
    pub(in crate::server) fn cluster_id(&self) -> Option<ClusterId> {
        self.membership.members().map(|members| members.cluster_id)
    }

    /// A voter or learner that is not known to run `release` or a later one. While there is one, the leader appends no entry of a
    /// type that came with `release`. The releases are in the notes about disks, so a server that is down stops nothing.
    pub(in crate::server) fn member_before(&self, release: Release) -> Option<&NodeId> {
        let MembershipManager { node_id: me, disks, .. } = &self.membership;
        let Configuration { voters, learners, .. } = self.node.configuration();
        voters.keys().chain(learners.keys()).find(|id| *id != me && disks.release_of(id) < release)
    }

    /// The other voters and learners, each with the release that it last ran, if this server has ever been connected to it.
    pub(in crate::server) fn member_releases(
        &self,
    ) -> impl Iterator<Item = (&NodeId, Option<Release>)> {
        let (me, disks) = (&self.membership.node_id, &self.membership.disks);
        let Configuration { voters, learners, .. } = self.node.configuration();
        let others = voters.keys().chain(learners.keys()).filter(move |id| *id != me);
        others
            .map(|id| (id, Some(disks.release_of(id)).filter(|known| *known > Release::default())))
    }

    /// The voters, according to the latest configuration.
    pub(in crate::server) fn voters(&self) -> Vec<NodeId> {
        self.node.configuration().voters.keys().cloned().collect()
    }

    /// The state of the log, for `roundtable status`.
    pub(in crate::server) fn status(&self) -> OrderStatus {
        let configuration = self.node.configuration();
        let (last_term, last) = self.node.log_end();
        let wiped = configuration.voters.keys().filter(|node_id| self.is_wiped(node_id));
        OrderStatus {
            committed: self.node.committed(),
            last,
            last_term,
            starts_after: self.node.log().base(),
            voters: self.voters(),
            learners: configuration.learners.keys().cloned().collect(),
            wiped: wiped.cloned().collect(),
            waits_for: self.waits_for(),
        }
    }
}

impl Deref for LogReplica {
    type Target = RaftNode;

    fn deref(&self) -> &RaftNode {
        &self.node
    }
}

impl DerefMut for LogReplica {
    fn deref_mut(&mut self) -> &mut RaftNode {
        &mut self.node
    }
}
