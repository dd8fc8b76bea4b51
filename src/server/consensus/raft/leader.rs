//! The leader's half of replication: what to send, and what is committed (5.3, 5.4.2).
//!
//! ```text
//!   match_index   n1 (itself: synced) 7   n2 7   n3 4   n4 6   n5 2
//!   sorted        7 7 6 4 2               the third of five: a majority has 6
//!                     ▲                   committed, if the entry at 6 is of this leader's own term
//! ```

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use super::bully::LAG_MAX;
use super::progress::{Flow, Progress};
use super::reads::Read;
use super::transfer::Transfer;
use super::{RaftNode, Role, Step};
use crate::domain::{Index, NodeId, Term};
use crate::protocol::content::TermStart;
use crate::protocol::content::raft::{AppendEntries, Configuration};
use crate::protocol::{Content, Frame, Message, PeerMessage, RecordType};
use crate::server::consensus::size_of_entry;
use crate::server::planted;
use crate::server::settings::AckRule;

/// The state that only a leader has (Figure 2, "Volatile state on leaders").
#[derive(Debug, Default)]
pub(super) struct LeaderState {
    /// The index of the term's first entry. Before it is committed, the leader changes no members and answers no reads.
    pub(super) first: Index,
    /// The other servers of the configuration, and those that just left it.
    pub(super) progress: BTreeMap<NodeId, Progress>,
    /// How many voters had its log up to the commit index when it sent last.
    pub(super) holders: u64,
    /// The number of the last round, in which the leader asks all servers whether it still leads.
    pub(super) round: u64,
    /// Read requests that wait for a round.
    pub(super) reads: VecDeque<Read>,
    /// The leadership transfer in progress.
    pub(super) transfer: Option<Transfer>,
    /// Design `sequencer`: whether COORDINATOR was sent, and when the next transfer may begin.
    pub(super) announced: bool,
    pub(super) no_handover_before: Option<Instant>,
    /// The total size of this leader's uncommitted entries, in bytes.
    pub(super) uncommitted_bytes: usize,
}

/// An `APPEND_ENTRIES` request, serialised once for all followers that lack the same entries.
struct Request {
    prev: Index,
    full: bool,
    /// The index of its last entry, or `prev`.
    end: Index,
    /// The size of its entries.
    bytes: usize,
    frame: Frame,
}

impl LeaderState {
    /// Whether `node_id` was heard within `timeout`.
    pub(super) fn hears(&self, node_id: &NodeId, timeout: Duration, now: Instant) -> bool {
        let progress = self.progress.get(node_id);
        progress.is_some_and(|progress| now.duration_since(progress.heard) < timeout)
    }

    /// The highest number that a majority has reached, according to `number`. `own` is this server's id and number.
    pub(super) fn of_majority(
        &self,
        own: (&NodeId, u64),
        configuration: &Configuration,
        number: impl Fn(&Progress) -> u64,
    ) -> Option<u64> {
        let reached = |node_id: &NodeId| match self.progress.get(node_id) {
            _ if node_id == own.0 => own.1,
            progress => progress.map_or(0, &number),
        };
        let mut all: Vec<u64> = configuration.voters.keys().map(reached).collect();
        // LAB raft-commits: `all` has one number for each voter. Find the highest that a majority has reached.
        all.sort_unstable_by(|a, b| b.cmp(a));
        all.get(all.len() / 2).copied()
        // END LAB
    }
}

impl RaftNode {
    /// Appends `msg` as the next entry of the current term. The leader's disk writes it while it is sent to the
    /// followers (thesis 10.2.1).
    pub(super) fn append_own(&mut self, mut msg: Message, step: &Step) -> Index {
        if msg.record_type() == RecordType::Noop {
            let (start, previous_term) = (msg.term_start(), self.log.last_term().cloned());
            msg = msg.with_content(&TermStart { previous_term, ..start.unwrap_or_default() });
        }
        // No follower could read such an entry, and this server could not start again.
        if let Err(fault) = msg.content.check_numbers() {
            log::error!("a {} is left empty: {fault}; please report this", msg.record_type());
            msg.content = Content::empty(msg.record_type());
        }
        let term = Term { counter: self.current_term, leader: self.incarnation.clone() };
        let entry = self.log.append(msg, term);
        self.wrote(&entry, step);
        if let Role::Leader(leading) = &mut self.role {
            leading.uncommitted_bytes += size_of_entry(&entry);
        }
        self.log.last()
    }

    /// Updates the list of servers to send to from the configuration. A removed server stays in the list until its
    /// removal is committed, so that it learns of it (thesis 4.2.2).
    pub(super) fn follow_configuration(&mut self, now: Instant) {
        let (configuration, last) = (self.configurations.latest(), self.log.last());
        let committed = self.membership_is_settled();
        let Role::Leader(leading) = &mut self.role else { return };
        for node_id in configuration.members().filter(|node_id| **node_id != self.id) {
            let disk = configuration.disk_of(node_id).unwrap_or_default();
            if leading.progress.get(node_id).is_none_or(|known| known.disk != disk) {
                leading.progress.insert(node_id.clone(), Progress::new(disk, last, now));
            }
        }
        if committed {
            leading.progress.retain(|node_id, _| configuration.disk_of(node_id).is_some());
        }
    }

    /// The tick of a leader: check-quorum (thesis 6.2), and leadership transfers.
    pub(super) fn lead_on(&mut self, step: &Step) {
        let now = step.now;
        let timeout = self.timer.timeout();
        let configuration = self.configurations.latest();
        let Role::Leader(leading) = &mut self.role else { return };
        // Thesis 3.10: given up after an election timeout.
        leading.transfer.take_if(|transfer| now >= transfer.deadline);
        let hears = |node_id: &NodeId| *node_id == self.id || leading.hears(node_id, timeout, now);
        if !configuration.is_majority(hears) {
            self.become_follower(now);
        }
        self.hand_over_to_higher(step);
    }

    /// 5.3 and 5.4.2: an entry of the leader's own term is committed once a majority has it, and with it all entries
    /// before it. An entry of an earlier term is never committed by counting replicas (Figure 8).
    fn committable(&self, leading: &LeaderState) -> Option<Index> {
        // LAB raft-commits: the highest index that this leader may commit, if there is one.
        let of_own_term = |seq| self.term_number(seq) == Some(self.current_term);
        let own = (&self.id, self.journal.durable());
        let configuration = self.configurations.latest();
        let synced = leading.of_majority(own, configuration, |other| other.match_index);
        synced.filter(|seq| of_own_term(*seq) || planted::old_term_committed())
        // END LAB
    }

    /// Commits what is [`committable`](Self::committable).
    pub(super) fn advance_commit_index(&mut self) {
        let Role::Leader(leading) = &self.role else { return };
        let Some(seq) = self.committable(leading) else { return };
        let Role::Leader(leading) = &mut self.role else { return };
        for own in (self.commit_index + 1).max(leading.first)..=seq {
            leading.uncommitted_bytes -= self.log.get(own).map_or(0, |entry| size_of_entry(entry));
        }
        self.commit_index = self.commit_index.max(seq);
    }

    /// The last index that may be acknowledged before it is committed (`--ack leader`); 0 by default.
    pub fn early_ack_index(&self) -> Index {
        match &self.role {
            Role::Leader(_) if self.tuning.ack == AckRule::Leader => self.journal.durable(),
            Role::Leader(_) => 0,
            _ => self.following.leader_synced,
        }
    }

    /// The leader's last round; 0 if this server does not lead.
    pub(super) fn round(&self) -> u64 {
        if let Role::Leader(leading) = &self.role { leading.round } else { 0 }
    }

    /// The tick of the heartbeat monitor: a leader begins a round, by a request to all servers. It is also the proof of
    /// leadership for reads.
    pub fn heartbeat(&mut self, step: &Step) {
        if let Role::Leader(leading) = &mut self.role {
            leading.round += 1;
            self.send_to_all(true, step);
        }
    }

    /// Sends new entries and commit indexes to all servers; in a new `round` at least one request.
    pub(super) fn send_to_all(&mut self, round: bool, step: &Step) {
        let holders = self.holders();
        let Role::Leader(leading) = &mut self.role else { return };
        leading.holders = holders;
        let mut others = std::mem::take(&mut leading.progress);
        let mut last = None;
        for (node_id, to) in &mut others {
            self.send_to(node_id, to, &mut last, round, step);
        }
        if let Role::Leader(leading) = &mut self.role {
            leading.progress = others;
        }
    }

    fn send_to(
        &self,
        node_id: &NodeId,
        to: &mut Progress,
        last: &mut Option<Request>,
        round: bool,
        step: &Step,
    ) {
        let base = self.log.base();
        let goes_on = matches!(&to.flow, Flow::Snapshot { snapshot, .. } if snapshot.seq() >= base);
        if to.next_index <= base
            && !goes_on
            && let Some(snapshot) = self.snapshots.latest().cloned()
        {
            to.flow = Flow::Snapshot { snapshot, offset: 0, asked: None };
        }
        let asks = to.takes_turn_to_ask(self.round(), round);
        match &to.flow {
            Flow::Probe { .. } if asks => {
                self.send_append(node_id, to.next_index - 1, to, true, last, step);
            }
            Flow::Replicate => {
                let (first, end) = (to.next_index, self.log.last());
                while to.next_index <= end && to.has_room() && (round || !to.gathers(end)) {
                    self.send_append(node_id, to.next_index - 1, to, true, last, step);
                }
                if to.next_index == first && (round || to.told != self.news()) {
                    self.send_append(node_id, first - 1, to, false, last, step);
                }
            }
            Flow::Probe { .. } | Flow::Snapshot { .. } => {
                if asks {
                    self.send_chunk(node_id, &to.flow, step);
                }
                // Every log matches at index 0, so this is a plain heartbeat.
                if round {
                    self.send_append(node_id, 0, to, false, last, step);
                }
            }
        }
    }

    /// What followers are told even if there are no new entries: the commit index, and [`early_ack_index`].
    ///
    /// [`early_ack_index`]: Self::early_ack_index
    fn news(&self) -> (Index, Index) {
        (self.commit_index, self.early_ack_index())
    }

    /// Sends one `APPEND_ENTRIES` request: the entries after `prev`, or none if `full` is false. `last` is the last one that was made in
    /// this step.
    fn send_append(
        &self,
        node_id: &NodeId,
        prev: Index,
        to: &mut Progress,
        full: bool,
        last: &mut Option<Request>,
        step: &Step,
    ) {
        if last.as_ref().is_none_or(|last| (last.prev, last.full) != (prev, full)) {
            *last = self.request(prev, full);
        }
        let Some(Request { end, bytes, frame, .. }) = last else { return };
        match &mut to.flow {
            Flow::Probe { up_to, .. } if full => *up_to = *end,
            Flow::Replicate if *end > prev => to.sent(*end, *bytes),
            Flow::Probe { .. } | Flow::Replicate | Flow::Snapshot { .. } => {}
        }
        to.told = self.news();
        step.cm.send_frame_to_node(node_id, frame);
    }

    /// `None` if the log does not begin before `prev`.
    fn request(&self, prev: Index, full: bool) -> Option<Request> {
        let prev_log_term = self.term_number(prev).or((prev == 0).then_some(0))?;
        let earlier =
            self.log.term_at(prev).flatten().filter(|term| term.counter < self.current_term);
        let last = if full { Index::MAX } else { prev };
        let entries = self.log.between(prev + 1, last, self.tuning.batch_bytes);
        let end = prev + entries.len() as Index;
        let bytes = entries.iter().map(|entry| size_of_entry(entry)).sum();
        let (leader_commit, leader_synced) = self.news();
        let content = AppendEntries::Request {
            term: self.current_term,
            leader: self.incarnation.clone(),
            prev_log_index: prev,
            prev_log_term,
            prev_log_leader: earlier.map(|term| term.leader.clone()),
            entries,
            leader_commit,
            round: self.round(),
            holders: if let Role::Leader(leading) = &self.role { leading.holders } else { 0 },
            leader_synced,
        };
        let frame = self.message(PeerMessage::AppendEntries(content)).to_frame();
        Some(Request { prev, full, end, bytes, frame })
    }

    /// Notes an answer of `node_id` to `round` of the current term, which shows that it is alive. Returns `None` if the
    /// answer comes from a disk that the configuration does not name, so that it does not count.
    pub(super) fn answered(
        &mut self,
        node_id: &NodeId,
        disk: &str,
        round: u64,
        now: Instant,
    ) -> Option<&mut Progress> {
        let Role::Leader(leading) = &mut self.role else { return None };
        let progress = leading.progress.get_mut(node_id)?;
        if progress.disk != disk {
            progress.other_disk.take_if(|(known, _)| known != disk);
            progress.other_disk.get_or_insert_with(|| (disk.into(), now));
            return None;
        }
        (progress.heard, progress.round) = (now, progress.round.max(round));
        Some(progress)
    }

    /// Handles the answer to a request with entries.
    pub(super) fn handle_append_answer(
        &mut self,
        from: &NodeId,
        answer: AppendEntries,
        step: &Step,
    ) {
        let (base, last) = (self.log.base(), self.log.last());
        match answer {
            AppendEntries::Accepted { term, match_index, round, disk }
                if self.is_current(term, step) =>
            {
                let timeout = self.timer.timeout();
                let Some(progress) = self.answered(from, &disk, round, step.now) else { return };
                progress.accepted(match_index.min(last), base);
                progress.judge_catch_up(last, timeout, step.now);
                if progress.match_index + LAG_MAX < last {
                    progress.caught_up_since = None;
                } else {
                    progress.caught_up_since.get_or_insert(step.now);
                }
            }
            AppendEntries::Rejected {
                term,
                prev_log_index,
                conflict_term,
                conflict_index,
                round,
                disk,
            } if self.is_current(term, step) => {
                // 5.3, last paragraphs: steps back by whole terms rather than by single entries. If this log has the
                // conflicting term too, the logs agree at most up to the end of that term here.
                let shared = conflict_term.and_then(|term| {
                    let mut places = (base + 1..=prev_log_index.min(last)).rev();
                    let end = places.find(|seq| self.term_number(*seq) <= Some(term))?;
                    (self.term_number(end) == Some(term)).then_some(end + 1)
                });
                let next_index = shared.unwrap_or(conflict_index).max(1);
                let Some(progress) = self.answered(from, &disk, round, step.now) else { return };
                if progress.rejected(prev_log_index, next_index, round) {
                    log::warn!("{from} lacks entries that it had confirmed: it gets them again");
                }
            }
            _ => {}
        }
    }
}
