//! Raft: one leader, one log, and a majority that remembers (Ongaro and Ousterhout, 2014).
//!
//! ```text
//!              times out: asks whether it would win         a majority would vote for it
//!  ┌──────────┐ ───────────▶ ┌───────────────┐ ───────────▶ ┌───────────┐  a majority   ┌────────┐
//!  │ Follower │              │ Pre-candidate │              │ Candidate │ ────────────▶ │ Leader │
//!  └──────────┘ ◀─────────── └───────────────┘              └───────────┘   voted       └────────┘
//!        ▲            a leader is heard, or a majority says no    │                         │
//!        └───────────────────────── a higher term ◀───────────────┴─────────────────────────┘
//!                                                     or no majority heard for an election timeout
//! ```
//!
//! Time is divided into numbered *terms*. In each term every server votes at most once, so at most one candidate gets a
//! majority of the votes. Only the leader creates entries. It appends them to its log and sends them to the followers,
//! each time with the index and term of the preceding entry. A follower that lacks the preceding entry rejects the
//! request. The leader then steps back until the logs agree, and overwrites what follows. An entry is *committed* once
//! it is on the disks of a majority. Every later leader has it, because a voter rejects a candidate whose log is less
//! up to date than its own.
//!
//! ```text
//!  index      1    2    3    4    5          term of each entry; `│` = committed
//!  n1 leader  1    1    2    2 │  2          n1 has synced 5, n2 4, n3 2: two of three have 4
//!  n2         1    1    2    2 │             n2 gets 5 next
//!  n3         1    1    1    1               n3's 3 and 4 are from a leader that died: they are replaced
//! ```
//!
//! # Promise
//!
//! The five properties of Figure 3, which the simulation in `tests` checks after every event. *Election safety*:
//! at most one leader in a term. *Leader append-only*. *Log matching*: two logs that have the same term at an index are
//! equal up to that index. *Leader completeness*: every later leader has all committed entries. *State machine safety*:
//! no two servers apply different entries at the same index. These properties hold whatever the network and the clocks
//! do, as long as disks keep what they have synced. Progress needs a majority of servers that reach each other faster
//! than the election timeout.
//!
//! # Price
//!
//! A committed entry costs one round trip and one sync on a majority. The leader syncs in parallel with the followers
//! (thesis 10.2.1). When idle, a leader exchanges one small message per server and heartbeat. After the leader dies,
//! the cluster waits one to two election timeouts and two round trips. If the leader's connections broke, as they do
//! when its process is killed, the wait is at most an eighth of an election timeout and the round trips.
//!
//! # Where to read what
//!
//! | file | rule | source |
//! |---|---|---|
//! | `interface` | incoming messages, and the interface to the server | |
//! | `election` | votes, pre-vote, check-quorum | 5.2, 5.4.1; thesis 6.2, 9.6 |
//! | `timer`, `known_leader` | when to campaign, and who leads | 5.2 |
//! | `bully` | who campaigns first in the design `sequencer` | Garcia-Molina (1982) |
//! | `append`, `leader`, `progress` | replication and commitment | 5.3, 5.4.2; thesis 10.2.1 |
//! | `journal` | what waits for the disk | Figure 2, "persistent state" |
//! | `compaction`, `install`, `recovery`, `snapshots` | snapshots | 7, Figure 13; thesis 5 |
//! | `membership`, `configuration` | servers join and leave | thesis 4 |
//! | `contradictions` | one changed data folder harms only its own server | |
//! | `reads` | reading without writing | 8; thesis 6.4 |
//! | `transfer` | leadership transfer | thesis 3.10 |
//!
//! # What we add, and why
//!
//! * **Two leader policies.** The designs `raft` and `sequencer` run on this log. They differ in who campaigns first when
//!   there is no leader: see [`LeaderPolicy`].
//! * **Pre-vote.** A server that was cut off would return with a high term and depose a healthy leader. So it first
//!   asks whether it would win, without raising its term. Servers that hear a leader refuse. The refusal carries the
//!   refusing server's term, so that the server with the lower term adopts the higher one.
//! * **A killed leader.** If the connection to a recently heard leader breaks, its followers campaign within an eighth
//!   of an election timeout. After an election without a winner they retry soon, a few times, with growing delays.
//!   Pre-vote protects a leader that only lost a connection. A server that would vote for another candidate lets that
//!   one go first. If two ask each other, the higher id continues.
//! * **Check-quorum.** A leader that has not heard from a majority for an election timeout steps down, so that its
//!   clients connect to another server.
//! * **Disks have names.** A voter is a server id and a disk id. The same server id with another disk id is a *wiped*
//!   voter: it has forgotten its votes and entries. It gets no vote that counts, and its answers do not count. The
//!   leader replaces it by a learner of the same id in one entry, and makes that learner a voter in another entry once
//!   it has caught up. So a majority of servers with empty disks can never elect a leader.
//! * **Two snapshots.** The disk keeps the newest two snapshots, and the log from the older one on. Memory keeps some
//!   entries before the newest snapshot. A server that cannot restore what it once had starts empty, under another disk
//!   id, as a wiped one.
//! * **Bootstrap.** The first configuration is entry 1 of term 0, the same on all first voters
//!   ([`RaftNode::set_first_members`]; thesis 4.4 gives it to one server only). The first leader commits it with its own
//!   NOOP.
//! * **Sleep.** A server whose own tick came late restarts its timers instead of suspecting others.
//!
//! # What breaks it
//!
//! * A disk that was reset to an older state, if no reachable server
//!   [knows](crate::server::consensus::founding::disks) that it had more.
//! * Servers that send false messages (Byzantine faults).
//! * A disk that is lost for good during a membership change, if no remaining server has both the newest log and enough
//!   votes.
//!
//! Implementations often get one thing wrong: changing members one at a time is safe only after the leader has
//! committed an entry of its own term (Ongaro's note of 2015). This leader refuses changes until then.
//!
//! # Proof that the checks can fail
//!
//! Each of these faults is injected into a server, and the simulation has to detect it. The table shows the median and
//! the maximum number of seeds until detection, over nine runs that start 500 seeds apart, and the checks that usually
//! failed first (`cargo test --release --lib every_planted -- --ignored --nocapture`).
//!
//! | fault | breaks | detected as | seeds (median) | maximum |
//! |---|---|---|---|---|
//! | `VoteTwice` | election safety | log matching, election safety | 3 | 16 |
//! | `VoteBeforeSync` | election safety | log matching | 25 | 66 |
//! | `AppendsWithoutMatch` | log matching | log matching | 2 | 3 |
//! | `VoteWithoutLogCheck` | leader completeness | leader completeness | 1 | 5 |
//! | `OldTermCommitted` (Figure 8) | leader completeness | leader completeness | 33 | 152 |
//! | `WipedVoterVotes` | leader completeness | leader completeness | 11 | 50 |
//! | `ChangeWhileUncommitted` | leader completeness | leader completeness, election safety | 48 | 155 |
//! | `CutWithoutConflict` | state machine safety | state machine safety | 2 | 6 |
//! | `AppendAckBeforeSync` | state machine safety | no agreement, leader completeness | 56 | 168 |
//! | `ReadUnconfirmed` | linearizable reads | stale read | 70 | 226 |
//! | `ReadFromFollower` | linearizable reads | stale read | 1 | 1 |
//!
//! Simulations of whole clusters with clients detect some of these faults, and others: see `lab/src/sim`. The scripts
//! in `tests/scripts/raft` also play Figure 8, with both of its outcomes.
//!
//! Left out: joint consensus (section 6), leases for reads, witnesses.

use std::collections::BTreeMap;
use std::time::Instant;

use serde::Serialize;

use crate::domain::{Incarnation, Index, NodeId};
use crate::protocol::content::raft::Configuration;
use crate::protocol::{Entry, Message, PeerMessage, RecordType};
use crate::server::consensus::{EntryLog, StateMachine};
use crate::server::settings::{AckRule, COMPACT_AFTER, UNCOMMITTED_BYTES_MAX};
use crate::server::step::Step;
use crate::server::terms::term_limit;

mod append;
mod bully;
mod compaction;
mod configuration;
mod contradictions;
mod election;
mod install;
mod interface;
mod journal;
mod known_leader;
mod leader;
mod membership;
mod origin;
mod progress;
mod reads;
mod recovery;
mod snapshots;
mod timer;
mod transfer;
mod view;

pub use bully::LeaderPolicy;
pub(crate) use membership::ChangeRefused;
pub use membership::MembershipChange;
pub(crate) use snapshots::Snapshot;

use bully::Bully;
use configuration::Configurations;
use contradictions::Contradictions;
use election::Votes;
use journal::Journal;
use known_leader::KnownLeader;
use leader::LeaderState;
use origin::Origins;
use reads::Reads;
use snapshots::Snapshots;
use timer::ElectionTimer;

pub use crate::server::settings::RaftTiming;

/// The current role of a server (Figure 4).
#[derive(Debug)]
enum Role {
    /// Answers requests, and waits for a leader.
    Follower,
    /// Asks whether it would win (thesis 9.6).
    PreCandidate(Votes),
    /// Campaigns in `current_term`.
    Candidate(Votes),
    /// Leads in `current_term`.
    Leader(Box<LeaderState>),
}

/// What a follower has to tell the leader of the term.
#[derive(Debug, Default)]
struct FollowerState {
    /// The log matches the leader's up to this index.
    matched: Index,
    /// The `matched` index that was acknowledged last.
    answered: Index,
    /// The highest round that the leader has started.
    round: u64,
    /// Whether to answer even if nothing new is on disk.
    answer_due: bool,
    /// Entries up to here may be acknowledged before they are committed (`--ack leader`).
    leader_synced: Index,
}

/// The settings of a server, which do not change while it runs. Simulations have smaller sizes.
#[derive(Debug)]
pub(super) struct Tuning {
    machine: StateMachine,
    policy: LeaderPolicy,
    ack: AckRule,
    /// Maximum bytes of entries in one request, and of snapshot data in one.
    batch_bytes: usize,
    chunk_bytes: usize,
    /// How many entries before a snapshot stay in memory.
    entries_kept: u64,
    /// Above this many bytes of uncommitted entries a leader takes no proposals, and clients wait.
    pub(super) uncommitted_bytes_max: usize,
    /// How many bytes of applied entries stay uncompressed.
    unpacked_bytes: usize,
}

/// One server of a Raft cluster. Field names are those of Figure 2 where it has them.
#[derive(Debug)]
pub struct RaftNode {
    id: NodeId,
    incarnation: Incarnation,
    /// The random name of the data folder.
    disk: String,
    pub(super) tuning: Tuning,

    // Persistent: appended to the journal, and reported to other servers once synced.
    current_term: u64,
    voted_for: Option<NodeId>,
    log: EntryLog,
    snapshots: Snapshots,
    configurations: Configurations,
    journal: Journal,
    pub(super) origins: Origins,

    // Volatile.
    commit_index: Index,
    last_applied: Index,
    role: Role,
    leader: KnownLeader,
    following: FollowerState,
    contradictions: Contradictions,
    timer: ElectionTimer,
    bully: Bully,
    reads: Reads,
}

impl RaftNode {
    /// As [`new`](Self::new), for the entries and snapshots of `machine`.
    pub(in crate::server) fn for_machine(
        machine: StateMachine,
        id: NodeId,
        incarnation: Incarnation,
        disk: impl Into<String>,
        rng: fastrand::Rng,
        timing: RaftTiming,
    ) -> Self {
        let tuning = Tuning {
            machine,
            policy: LeaderPolicy::default(),
            ack: AckRule::default(),
            batch_bytes: progress::BATCH_BYTES,
            chunk_bytes: install::CHUNK_BYTES,
            entries_kept: COMPACT_AFTER,
            uncommitted_bytes_max: UNCOMMITTED_BYTES_MAX,
            unpacked_bytes: progress::UNPACKED_BYTES,
        };
        Self {
            id,
            incarnation,
            disk: disk.into(),
            tuning,
            current_term: 0,
            voted_for: None,
            log: EntryLog::new(),
            snapshots: Snapshots::default(),
            configurations: Configurations::default(),
            journal: Journal::default(),
            origins: Origins::default(),
            commit_index: 0,
            last_applied: 0,
            role: Role::Follower,
            leader: KnownLeader::default(),
            following: FollowerState::default(),
            contradictions: Contradictions::default(),
            timer: ElectionTimer::new(timing.election_timeout, rng),
            bully: Bully::default(),
            reads: Reads::default(),
        }
    }

    /// Sets the first configuration: the voters, each with the name of its data folder. All first voters must be given
    /// the same one, which becomes entry 1 of term 0 in each log. Returns false, and does nothing, if there is already
    /// a log, because the others have started first.
    pub fn set_first_members(&mut self, voters: &BTreeMap<NodeId, String>, step: &Step) -> bool {
        if self.log.last() > 0 {
            return false;
        }
        let configuration = Configuration { voters: voters.clone(), ..Configuration::default() };
        let mut first = Message::of(RecordType::Members, "").with_content(&configuration);
        first.seq = Some(1);
        self.insert(first.into(), step);
        true
    }

    /// The same node with these rules. `ack` never changes what is committed. `entries_kept` is how many entries before
    /// each snapshot stay in memory, for followers that lag a little: a good value is at least the number of entries
    /// applied between two snapshots.
    #[must_use]
    pub fn with_rules(self, policy: LeaderPolicy, ack: AckRule, entries_kept: u64) -> Self {
        Self { tuning: Tuning { policy, ack, entries_kept, ..self.tuning }, ..self }
    }

    /// `currentTerm` of Figure 2: the highest term heard of.
    pub fn current_term(&self) -> u64 {
        self.current_term
    }

    /// The higher of `current_term` and the term of the last entry.
    pub(crate) fn highest_term(&self) -> u64 {
        self.current_term.max(self.log_end().0)
    }

    /// Why this server cannot continue with its log.
    pub fn lost(&self) -> Option<&str> {
        self.journal.lost()
    }

    /// The latest configuration in this log, committed or not.
    pub(crate) fn configuration(&self) -> &Configuration {
        self.configurations.latest()
    }

    /// The log, for tests and checks.
    pub fn log(&self) -> &EntryLog {
        &self.log
    }

    /// The term number of the entry at `seq`, 0 for index 0; `None` if it is not known.
    fn term_number(&self, seq: Index) -> Option<u64> {
        self.log.term_at(seq).map(|term| term.map_or(0, |term| term.counter))
    }

    /// The term and index of the last entry. 5.4.1: a log is more up to date by the term, then by its length.
    pub(in crate::server) fn log_end(&self) -> (u64, Index) {
        (self.log.last_term().map_or(0, |term| term.counter), self.log.last())
    }

    /// Appends an entry to the journal that was just added to the log.
    fn wrote(&mut self, entry: &Entry, step: &Step) {
        self.write_due_marker(step);
        let record = match entry.known_json() {
            Some(json) => step.log.append_json(json.get().as_bytes()),
            None => step.log.append(entry),
        };
        self.journal.records.wrote(self.log.last(), record);
        self.configurations.appended(entry);
    }

    /// Inserts an entry of the leader at its index. A conflicting entry there is removed, with all after it.
    fn insert(&mut self, entry: Entry, step: &Step) {
        if self.log.insert(entry.clone()) {
            self.wrote(&entry, step);
        }
    }

    fn message(&self, content: PeerMessage) -> Message<PeerMessage> {
        Message::new(self.id.as_str(), content)
    }

    /// A record for this server's journal.
    fn record(&self, record_type: RecordType, content: &impl Serialize) -> Message {
        Message::of(record_type, self.id.as_str()).with_content(content)
    }

    /// Sends a message once the current term and vote are on disk.
    fn send_when_durable(&mut self, to: &NodeId, content: PeerMessage) {
        self.journal.send_when_durable(to, self.message(content));
    }

    /// Rules for all servers (Figure 2): adopts a higher term; a leader or candidate of the old one becomes a follower.
    /// Journalled.
    fn adopt_term(&mut self, term: u64, step: &Step) {
        self.current_term = term;
        self.voted_for = None;
        self.leader.forget();
        self.following = FollowerState::default();
        self.write_vote(step);
        self.become_follower(step.now);
    }

    /// Adopts `term` from another server's message, if it is higher and [possible](term_limit). Returns whether it was
    /// adopted.
    fn adopt_higher(&mut self, term: u64, step: &Step) -> bool {
        let limit = term_limit(step.wall_ms);
        if term > limit {
            log::warn!("a term of {term} is not possible yet, the limit is {limit}");
        }
        let is_higher = (self.current_term + 1..=limit).contains(&term);
        if is_higher {
            self.adopt_term(term, step);
        }
        is_higher
    }

    /// Whether `term` is the current one, after adopting it if it is higher.
    fn is_current(&mut self, term: u64, step: &Step) -> bool {
        self.adopt_higher(term, step);
        term == self.current_term
    }

    /// Makes this server a follower without a leader. It stays one while it gets no tick and no message.
    pub(in crate::server) fn retire(&mut self, now: Instant) {
        self.become_follower(now);
        self.leader.lose();
    }

    fn become_follower(&mut self, now: Instant) {
        if let Role::Leader(_) = std::mem::replace(&mut self.role, Role::Follower) {
            self.leader.forget();
            self.reset_election_timer(now);
        }
    }

    fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }
}

#[cfg(test)]
mod tests;
