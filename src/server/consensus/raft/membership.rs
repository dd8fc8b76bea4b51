//! Servers join and leave, one at a time (thesis 4).
//!
//! ```text
//!   {n1 n2 n3}  ──▶  {n1 n2 n3} + n4 learns  ──▶  {n1 n2 n3 n4}      each arrow is one entry of the log,
//!                                                                   and waits until the one before is committed
//!   n1 wiped:  {n1/a n2 n3}  ──▶  {n2 n3} + n1/b learns  ──▶  {n1/b n2 n3}
//! ```
//!
//! Majorities of two configurations that differ by one voter overlap, so two leaders cannot be elected in one term. A
//! configuration takes effect as soon as it is appended. A leader that removed itself continues to lead until that
//! entry is committed, without counting itself (4.2.2).
//!
//! A learner that keeps up becomes a voter automatically, if it was added for that: by an operator, or as the
//! replacement of a wiped voter. The configuration remembers removed servers with their disks, so that they do not
//! rejoin by themselves.

use std::collections::BTreeMap;
use std::time::Instant;

use super::{RaftNode, Role, Step};
use crate::domain::{Index, NodeId};
use crate::protocol::RecordType;
use crate::protocol::content::raft::{Configuration, Learner};
use crate::server::consensus::founding::names;
use crate::server::consensus::majority_of;
use crate::server::planted;

/// At most this many removed servers are remembered. A forgotten one that still runs becomes a learner again, but no
/// voter.
const REMOVED_MAX: usize = 64;

/// One change of the configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembershipChange {
    /// Adds `node_id` with this disk as a learner, which receives the log. It replaces a voter or learner with the same
    /// id and another disk. For a learner with the same disk, only `promote` changes.
    AddLearner {
        /// The server's id.
        node_id: NodeId,
        /// The random name of its data folder.
        disk: String,
        /// Whether it becomes a voter as soon as it has caught up.
        promote: bool,
    },
    /// A learner that has caught up becomes a voter.
    Promote {
        /// The server's id.
        node_id: NodeId,
    },
    /// A voter or learner leaves.
    Remove {
        /// The server's id.
        node_id: NodeId,
    },
}

/// Why a leader refuses to change the configuration, in words for an operator.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeRefused {
    /// The same request can succeed a moment later without further action.
    #[error("{0}")]
    Later(String),
    /// The request makes no sense for this configuration.
    #[error("{0}")]
    Never(String),
    /// The remaining voters would have no majority.
    #[error(
        "the remaining voters would be {}, and {} of {} must be connected; missing: {}; start the missing servers, or remove them first",
        names(.left), majority_of(.left.len()), .left.len(), names(.missing)
    )]
    NoMajority {
        /// The remaining voters.
        left: Vec<NodeId>,
        /// Those of them that the leader does not hear.
        missing: Vec<NodeId>,
    },
}

impl ChangeRefused {
    /// Whether the same request can succeed a moment later without further action.
    pub(crate) fn passes(&self) -> bool {
        matches!(self, Self::Later(_))
    }
}

impl RaftNode {
    /// Leader: changes the configuration, with immediate effect. The change is permanent once the returned index is
    /// committed.
    pub fn change_membership(
        &mut self,
        change: &MembershipChange,
        step: &Step,
    ) -> Result<Index, ChangeRefused> {
        self.may_change()?;
        let next = changed(self.configuration(), change)?;
        self.can_decide(change, &next, step.now)?;
        let seq = self.append_own(self.record(RecordType::Members, &next), step);
        self.follow_configuration(step.now);
        if let MembershipChange::AddLearner { node_id, promote: true, .. } = change
            && let Role::Leader(leading) = &mut self.role
            && let Some(progress) = leading.progress.get_mut(node_id)
        {
            // It must prove again that it keeps up, whatever it did before.
            progress.begin_catch_up(seq, step.now);
        }
        Ok(seq)
    }

    /// Makes this server the only voter, because the disks of the others are lost for good. Only an operator can know that:
    /// the others may have committed entries that this log lacks. All entries of this log stay, and will be committed.
    pub(crate) fn continue_alone(&mut self, step: &Step) {
        let Configuration { voters, learners, mut removed } = self.configuration().clone();
        removed.extend(learners.into_iter().map(|(id, learner)| (id, learner.disk)));
        removed.extend(voters);
        removed.remove(&self.id);
        let voters = BTreeMap::from([(self.id.clone(), self.disk.clone())]);
        let alone = Configuration { voters, removed, ..Configuration::default() };
        (self.current_term, self.voted_for) = (self.current_term + 1, Some(self.id.clone()));
        self.write_vote(step);
        self.append_own(self.record(RecordType::Members, &alone), step);
    }

    /// Whether the configuration may be changed now.
    fn may_change(&self) -> Result<(), ChangeRefused> {
        let later = |reason: &str| Err(ChangeRefused::Later(reason.into()));
        let Role::Leader(leading) = &self.role else {
            return later("this server does not lead; ask the leader");
        };
        if leading.transfer.is_some() {
            return later(
                "the leader is handing over leadership; repeat the command when another server leads",
            );
        }
        if planted::change_while_uncommitted() {
            return Ok(());
        }
        // Without this rule, changes one at a time are unsafe (Ongaro, 2015).
        if leading.first > self.commit_index {
            return later(
                "the leader is new and has not committed an entry of its own term yet; repeat the command in a moment",
            );
        }
        if !self.membership_is_settled() {
            let seq = self.configurations.latest_seq();
            return later(&format!(
                "the change at index {seq} is not committed yet, and only one is made at a time; repeat the command in a moment"
            ));
        }
        Ok(())
    }

    /// Whether the voters of `next` that the leader hears can commit `change` and later entries.
    fn can_decide(
        &self,
        change: &MembershipChange,
        next: &Configuration,
        now: Instant,
    ) -> Result<(), ChangeRefused> {
        let Role::Leader(leading) = &self.role else { return Ok(()) };
        let timeout = self.timer.timeout();
        // A voter that has just died is still heard. So a wiped one is replaced only if the others have answered since it appeared.
        let since = match change {
            MembershipChange::AddLearner { node_id, .. } => {
                leading.progress.get(node_id).and_then(|it| Some(it.other_disk.as_ref()?.1))
            }
            _ => None,
        };
        let has_answered =
            |node_id: &NodeId| leading.progress.get(node_id).map(|it| it.heard) >= since;
        let is_there = |node_id: &NodeId| {
            *node_id == self.id || leading.hears(node_id, timeout, now) && has_answered(node_id)
        };
        match change {
            MembershipChange::Promote { node_id } => {
                let caught_up = leading.progress.get(node_id).is_some_and(|known| known.caught_up);
                let is_in_time = caught_up && is_there(node_id);
                is_in_time.then_some(()).ok_or_else(|| {
                    ChangeRefused::Later(format!(
                        "{node_id} has not caught up; it becomes a voter by itself when it has"
                    ))
                })
            }
            // A learner changes no majority, unless it replaces a wiped voter. That voter may still return with its true disk.
            _ if next.voters == self.configuration().voters || next.is_majority(is_there) => Ok(()),
            _ => {
                let left: Vec<NodeId> = next.voters.keys().cloned().collect();
                let missing = left.iter().filter(|node_id| !is_there(node_id)).cloned().collect();
                Err(ChangeRefused::NoMajority { left, missing })
            }
        }
    }

    /// Makes the changes that need no operator: replaces wiped members, promotes learners that have caught up, and
    /// steps down if this leader was removed.
    pub(super) fn advance_membership(&mut self, step: &Step) {
        if !self.membership_is_settled() {
            return;
        }
        // Tells a removed server about its removal before the leader stops sending to it.
        self.send_to_all(false, step);
        self.follow_configuration(step.now);
        if !self.is_own_voter() {
            // Its removal is committed: it asks another server to campaign at once, and steps down (thesis 4.2.2).
            if let Some(to) = self.best_successor(step.now) {
                self.send_timeout_now(&to, step);
            }
            return self.become_follower(step.now);
        }
        // A change that fails because its server is silent must not block the others.
        for change in self.due_changes() {
            if self.change_membership(&change, step).is_ok() {
                return;
            }
        }
    }

    fn due_changes(&self) -> Vec<MembershipChange> {
        let Role::Leader(leading) = &self.role else { return Vec::new() };
        let configuration = self.configurations.latest();
        let due = leading.progress.iter().filter_map(|(node_id, progress)| {
            let learner = configuration.learners.get(node_id);
            let promote = learner.is_none_or(|learner| learner.promote);
            let node_id = node_id.clone();
            if let Some((disk, _)) = progress.other_disk.clone() {
                return Some(MembershipChange::AddLearner { node_id, disk, promote });
            }
            (learner.is_some() && promote && progress.caught_up)
                .then_some(MembershipChange::Promote { node_id })
        });
        due.collect()
    }

    /// How many entries each other member lacks, according to its last answer. Empty if this server does not lead.
    pub fn lags(&self) -> BTreeMap<NodeId, Index> {
        let Role::Leader(leading) = &self.role else { return BTreeMap::new() };
        let lag = |match_index| self.log.last().saturating_sub(match_index);
        leading.progress.iter().map(|(id, known)| (id.clone(), lag(known.match_index))).collect()
    }

    /// Whether `node_id` with `disk` was removed by a committed entry.
    pub(crate) fn has_removed(&self, node_id: &NodeId, disk: &str) -> bool {
        let committed = self.configurations.at(self.commit_index);
        committed.removed.get(node_id).is_some_and(|removed| removed == disk)
    }

    /// Whether the latest configuration is known to be committed.
    pub(crate) fn membership_is_settled(&self) -> bool {
        self.configurations.latest_seq() <= self.commit_index
    }

    /// Whether the latest configuration is committed, and may be later than the entry `index`.
    pub(crate) fn has_changed_members_after(&self, index: Index) -> bool {
        self.membership_is_settled() && self.configurations.latest_seq() > index
    }
}

/// Returns `configuration` after `change`. Refuses a change that changes nothing, or that leaves no voter.
fn changed(
    configuration: &Configuration,
    change: &MembershipChange,
) -> Result<Configuration, ChangeRefused> {
    let never = |reason: String| Err(ChangeRefused::Never(reason));
    let no_member = |id| {
        ChangeRefused::Never(format!("{id} is no member; roundtable member list shows the members"))
    };
    let mut next = configuration.clone();
    match change {
        MembershipChange::AddLearner { node_id, disk, promote } => {
            let is_removed = configuration.removed.get(node_id) == Some(disk);
            let learner = configuration.learners.get(node_id).filter(|it| it.disk == *disk);
            if configuration.voters.get(node_id) == Some(disk) {
                return never(format!("{node_id} is a voter already"));
            }
            if learner.is_some_and(|learner| learner.promote || !promote) {
                return never(format!("{node_id} learns already"));
            }
            if is_removed && !promote {
                return never(format!(
                    "{node_id} was removed; an operator can let it in again: member add {node_id}"
                ));
            }
            next.voters.remove(node_id);
            next.removed.remove(node_id);
            let learner = Learner { disk: disk.clone(), promote: *promote };
            next.learners.insert(node_id.clone(), learner);
        }
        MembershipChange::Promote { node_id } => {
            let learner = next.learners.remove(node_id).ok_or_else(|| no_member(node_id))?;
            next.voters.insert(node_id.clone(), learner.disk);
        }
        MembershipChange::Remove { node_id } => {
            let disk = configuration.disk_of(node_id).ok_or_else(|| no_member(node_id))?;
            next.voters.remove(node_id);
            next.learners.remove(node_id);
            if next.removed.len() >= REMOVED_MAX {
                next.removed.pop_first();
            }
            next.removed.insert(node_id.clone(), disk.into());
        }
    }
    if next.voters.is_empty() {
        let last = names(configuration.voters.keys());
        return never(format!("{last} is the only voter; add another one first"));
    }
    Ok(next)
}
