//! Fault injection: deliberate bugs that prove that the simulator's checks can fail.
//!
//! Only tests and builds with the feature `planted-faults` have them. Elsewhere [`is_planted`] is the constant `false`,
//! and the compiler removes the fault. A fault is enabled per thread, so that parallel tests do not affect each other.

/// Defines the faults, and a function for each that tells whether it is enabled. The code that the fault breaks calls
/// it.
macro_rules! faults {
    ($($(#[doc = $text:literal])* $name:ident $is_planted:ident,)*) => {
        /// A fault that can be enabled, named after the rule that it breaks.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Planted {
            $($(#[doc = $text])* $name,)*
        }

        $($(#[doc = $text])*
        pub fn $is_planted() -> bool {
            is_planted(Planted::$name)
        })*
    };
}

faults! {
    /// Messages are delivered without waiting for their causal past.
    NoHoldBack no_hold_back,
    /// Messages are acknowledged before they are on disks.
    AckBeforeSync ack_before_sync,
    /// A restarted server stamps messages as the same incarnation, continuing from the end of its disk.
    SameIncarnation same_incarnation,
    /// A lower term is accepted as new.
    StaleTerm stale_term,
    /// A repeated message is stamped and shown twice.
    NoDuplicateCheck no_duplicate_check,
    /// SYNC leaves out the last message.
    ForgottenTail forgotten_tail,
    /// A position includes every stamp of a message that was shown, and so messages before that stamp that were not
    /// shown.
    GreatestStamp greatest_stamp,
    /// If a message has two stamps, only the first one is compared with a client's position.
    FirstStampOnly first_stamp_only,
    /// A repeated message is acknowledged at once.
    DuplicateAckedAtOnce duplicate_acked_at_once,
    /// A suspended server blames the others for its own silence.
    AccusesAfterSleep accuses_after_sleep,
    /// A copy that is no longer needed is dropped, even if no other server has all its messages.
    UnsharedRetired unshared_retired,
    /// An acknowledgement is also sent to a later connection of the session.
    AckOnAnyConnection ack_on_any_connection,
    /// A message is acknowledged when it is forwarded to the leader.
    AckBeforeCommit ack_before_commit,
    /// A leader accepts forwarded messages out of order.
    AnyForwardTaken any_forward_taken,
    /// Messages that have to be forwarded again are sent in reverse order.
    LatestForwardedFirst latest_forwarded_first,
    /// A disk that has less than it had confirmed counts as if nothing had happened.
    TrustsOldCopies trusts_old_copies,
    /// Log: a vote is answered before it is on disk.
    VoteBeforeSync vote_before_sync,
    /// Log: a server votes again in the same term.
    VoteTwice vote_twice,
    /// Raft: entries of earlier terms are committed by counting replicas.
    OldTermCommitted old_term_committed,
    /// Raft: a follower confirms entries before they are on its disk.
    AppendAckBeforeSync append_ack_before_sync,
    /// Raft: a vote is granted without comparing the logs.
    VoteWithoutLogCheck vote_without_log_check,
    /// Raft: a follower truncates its log where the leader's entries begin, even without a conflict.
    CutWithoutConflict cut_without_conflict,
    /// Log: a voter that lost its disk votes as if it had not.
    WipedVoterVotes wiped_voter_votes,
    /// Log: a membership change begins while another one is not committed.
    ChangeWhileUncommitted change_while_uncommitted,
    /// Raft: a leader answers reads without confirming that it still leads.
    ReadUnconfirmed read_unconfirmed,
    /// Raft: a follower answers reads from its own state.
    ReadFromFollower read_from_follower,
    /// Raft: a follower appends entries without having the one before them.
    AppendsWithoutMatch appends_without_match,
}

impl Planted {
    /// The faults of the design `ring`.
    pub const ALL: [Self; 12] = [
        Self::NoHoldBack,
        Self::AckBeforeSync,
        Self::SameIncarnation,
        Self::StaleTerm,
        Self::NoDuplicateCheck,
        Self::ForgottenTail,
        Self::GreatestStamp,
        Self::FirstStampOnly,
        Self::DuplicateAckedAtOnce,
        Self::AccusesAfterSleep,
        Self::UnsharedRetired,
        Self::AckOnAnyConnection,
    ];

    /// The faults of the design `sequencer` that tests with whole clusters detect.
    pub const SEQUENCER: [Self; 5] = [
        Self::AckBeforeCommit,
        Self::AnyForwardTaken,
        Self::LatestForwardedFirst,
        Self::NoDuplicateCheck,
        Self::CutWithoutConflict,
    ];

    /// Those of [`RaftNode`](crate::server::consensus::raft::RaftNode), which its own simulation must catch with both leader policies.
    pub const RAFT: [Self; 11] = [
        Self::VoteBeforeSync,
        Self::VoteTwice,
        Self::OldTermCommitted,
        Self::AppendAckBeforeSync,
        Self::VoteWithoutLogCheck,
        Self::CutWithoutConflict,
        Self::WipedVoterVotes,
        Self::ChangeWhileUncommitted,
        Self::ReadUnconfirmed,
        Self::ReadFromFollower,
        Self::AppendsWithoutMatch,
    ];

    /// The faults of the design `raft` that tests with whole clusters detect.
    pub const RAFT_CLUSTERS: [Self; 4] = [
        Self::AckBeforeCommit,
        Self::NoDuplicateCheck,
        Self::AppendsWithoutMatch,
        Self::ReadFromFollower,
    ];
}

#[cfg(any(test, feature = "planted-faults"))]
thread_local! {
    static PLANTED: std::cell::Cell<Option<Planted>> = const { std::cell::Cell::new(None) };
}

/// Enables `fault` for this thread, or disables the last one.
#[cfg(any(test, feature = "planted-faults"))]
pub fn plant(fault: Option<Planted>) {
    PLANTED.set(fault);
}

/// The fault of the whole process, for tests with real servers.
#[cfg(any(test, feature = "planted-faults"))]
static EVERYWHERE: std::sync::OnceLock<Planted> = std::sync::OnceLock::new();

/// Enables the fault `name` for all threads of this process, permanently. False if there is no such fault.
#[cfg(any(test, feature = "planted-faults"))]
pub fn plant_everywhere(name: &str) -> bool {
    let lists: [&[Planted]; 3] = [&Planted::ALL, &Planted::SEQUENCER, &Planted::RAFT];
    let found = lists.concat().into_iter().find(|fault| format!("{fault:?}") == name);
    found.is_some_and(|fault| EVERYWHERE.set(fault).is_ok())
        || name.parse().is_ok_and(|fault| CHAT_FAULT.set(fault).is_ok())
}

/// Always false: this build has no planted faults.
#[cfg(not(any(test, feature = "planted-faults")))]
pub fn plant_everywhere(_name: &str) -> bool {
    false
}

/// Whether `fault` is enabled for this thread or the whole process.
#[cfg(any(test, feature = "planted-faults"))]
pub(crate) fn is_planted(fault: Planted) -> bool {
    PLANTED.get() == Some(fault) || EVERYWHERE.get() == Some(&fault)
}

/// Always false: this build has no planted faults.
#[cfg(not(any(test, feature = "planted-faults")))]
pub(crate) const fn is_planted(_fault: Planted) -> bool {
    false
}

/// A fault that the laboratory's model must find. Only [`plant_everywhere`] enables these.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumString)]
pub(crate) enum ChatFault {
    /// A message counts as stored when it enters the outbox of a site, so its repeat is acknowledged.
    EarlyAck,
    /// A late message keeps the time of its home, which may be before a read marker.
    BornRead,
    /// A read marker has only a time, as before the rules of 0.9.
    MarkerIsTime,
    /// A row does not wait for the accounts that it names.
    UnknownSender,
    /// A new link does not compare the rooms.
    LostLastMessage,
    /// A home takes each stamp of a mirror to be on its own branch.
    SamePast,
    /// Taking a right away is a change like any other, which a later one can overtake.
    DroppedRemoval,
    /// A hand-over leaves the logins and marks behind.
    EmptyParcel,
    /// A mirror grants a right before it has the room's earlier rows.
    EarlyGrant,
    /// A site applies its own retention to the rooms of other homes.
    MirrorRetains,
    /// The age of an imported message counts from its original time.
    ImportIsOld,
    /// Any session may add a way into an account, without a password or a recent login.
    SessionIsProof,
    // Each of these takes the check of rights out of one way to read.
    OpenLive,
    OpenHistory,
    OpenSearch,
    OpenFiles,
    OpenPins,
    OpenInbox,
    OpenPresence,
    OpenLists,
    OpenExport,
    OpenQuotation,
    /// QUOTATION shows a quoted message to every reader.
    OpenReference,
    OpenEvents,
}

static CHAT_FAULT: std::sync::OnceLock<ChatFault> = std::sync::OnceLock::new();

impl ChatFault {
    pub(crate) fn is_planted(self) -> bool {
        cfg!(any(test, feature = "planted-faults")) && CHAT_FAULT.get() == Some(&self)
    }
}
