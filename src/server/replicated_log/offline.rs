//! Reads the log of a data folder without a server: to verify it, to restore a cluster as it was at some time, and to export an account.
//!
//! ```text
//!   backup     snapshot of 80   81 82 … snapshot of 120   121 122 123
//!   --until    the time of 100  ▶ snapshot of 80, 81 … 100
//!   --skip 122                  ▶ snapshot of 120, 121, a NOOP, 123
//! ```
//!
//! The last entries of a log may not be committed. They count here, as they do after `--recover`.

use crate::domain::{ChainHead, ClusterName, Incarnation, Index, NodeId, timestamp};
use crate::protocol::content::MembersContent;
use crate::protocol::content::ancestry::copies::CopyRank;
use crate::protocol::content::ancestry::terms::TermEnds;
use crate::protocol::{Change, Entry, Message, RecordType};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::settings::Choices;
use crate::server::chat_state::upgrade::{OLDEST_SERVED, RulesVersion};
use crate::server::consensus::founding::disks::Disks;
use crate::server::consensus::raft::RaftNode;
use crate::server::settings::RaftTiming;
use crate::storage::backup::NeededFiles;
use crate::storage::snapshot::Snapshot;
use crate::storage::{Reader, Stored};

mod notes;

use notes::Notes;

/// Which entries of a log are wanted. The default is all of them.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    /// Only the entries before the first one that is later than this time, in milliseconds since 1970. An entry whose timestamp the
    /// log marks as wrong has the time of the clock's correction.
    pub until_ms: Option<u64>,
    /// The entries at these indexes become NOOPs.
    pub skip: Vec<Index>,
}

/// Replays a data folder as a starting server does, to find out whether something is missing.
#[derive(Debug)]
pub(crate) struct Replay {
    /// `None` in the design `ring`.
    node: Option<RaftNode>,
    disks: Disks,
    notes: Notes,
    /// Why the last snapshot cannot be read.
    fault: Option<String>,
}

impl Reader for Replay {
    fn new(node_id: &NodeId, _: &ClusterName, design: &str) -> Self {
        let (incarnation, rng) = (Incarnation::new(node_id, 1, 0), fastrand::Rng::with_seed(0));
        let node = RaftNode::new(node_id.clone(), incarnation, "", rng, RaftTiming::default());
        let node = (design != "ring").then_some(node);
        Self { node, disks: Disks::default(), notes: Notes::default(), fault: None }
    }

    fn snapshot(&mut self, snapshot: Snapshot) {
        self.fault =
            self.node.as_mut().and_then(|node| node.recover_snapshot(&snapshot.contents).err());
    }

    fn record(&mut self, record: Message) {
        if let Some(node) = &mut self.node {
            self.disks.recover(&record);
            self.notes.take(&record);
            node.recover(record);
        }
    }

    fn finish(&mut self) -> Result<(), String> {
        self.fault.take().map_or(Ok(()), Err)?;
        let Some(node) = &mut self.node else { return Ok(()) };
        self.disks.recovered(node)?;
        node.check_origin()
    }
}

impl Replay {
    /// `None` if the folder belongs to no chat. `terms` are those that its state has recorded.
    pub(crate) fn rank(&self, terms: TermEnds) -> Option<CopyRank> {
        self.notes.rank(self.node.as_ref()?, terms)
    }

    /// The id of the folder's chat.
    pub(crate) fn cluster(&self) -> Option<crate::domain::ClusterId> {
        Some(self.rank(TermEnds::default())?.cluster)
    }

    /// The addresses of the voters and learners.
    pub(crate) fn member_addresses(&self) -> Vec<String> {
        self.node.iter().flat_map(|node| self.notes.member_addresses(node)).collect()
    }
}

/// Checks all that a restore needs: the [`Replay`], and the [hash chain](check_chain).
#[derive(Debug)]
pub(crate) struct Restorable {
    replay: Replay,
    /// `None` in the design `ring`.
    stored: Option<Stored>,
    files: NeededFiles,
    terms: TermEnds,
    node_id: NodeId,
    rules: RulesVersion,
    /// The chat's own settings.
    pub(crate) choices: Choices,
}

impl Restorable {
    /// See [`Replay::rank`].
    pub(crate) fn rank(&self) -> Option<CopyRank> {
        self.replay.rank(self.terms.clone())
    }

    /// The oldest version that restores the folder.
    pub(crate) fn oldest_reader(&self) -> &'static str {
        self.rules.max(OLDEST_SERVED).oldest_reader()
    }

    /// An id that depends only on the folder's server.
    pub(crate) fn id_of_server(&self) -> crate::domain::ClusterId {
        let seed = crc32fast::hash(self.node_id.as_str().as_bytes());
        crate::domain::ClusterId::draw(&mut fastrand::Rng::with_seed(seed.into()))
    }
}

impl Reader for Restorable {
    fn new(node_id: &NodeId, cluster: &ClusterName, design: &str) -> Self {
        let replay = Replay::new(node_id, cluster, design);
        let stored = replay.node.is_some().then(|| Stored::new(node_id, cluster, design));
        let (files, terms, rules, choices) = Default::default();
        Self { replay, stored, files, terms, node_id: node_id.clone(), rules, choices }
    }

    fn snapshot(&mut self, snapshot: Snapshot) {
        self.stored.iter_mut().for_each(|stored| stored.snapshot(snapshot.clone()));
        self.replay.snapshot(snapshot);
    }

    fn record(&mut self, record: Message) {
        self.stored.iter_mut().for_each(|stored| stored.record(record.clone()));
        self.replay.record(record);
    }

    fn finish(&mut self) -> Result<(), String> {
        self.replay.finish()?;
        if let Some(stored) = &self.stored {
            let (_, state) = checked_state(stored, None)?;
            (self.rules, self.choices) = (state.now.rules, state.settings.choices().clone());
            (self.files, self.terms) = (state.files.needed_files(), state.terms);
        }
        Ok(())
    }

    fn files(&self) -> NeededFiles {
        self.files.clone()
    }
}

/// Computes the hash chain of `stored` again, from the earliest point that it has. Compares it with the later snapshots, with the heads
/// that its server has signed, and with `known`, a head from elsewhere. Returns the last of these heads. The error names what differs.
pub fn check_chain(stored: &Stored, known: Option<ChainHead>) -> Result<Option<ChainHead>, String> {
    checked_state(stored, known).map(|(head, _)| head)
}

/// Like [`check_chain`], and also returns the state after the last entry.
pub(crate) fn checked_state(
    stored: &Stored,
    known: Option<ChainHead>,
) -> Result<(Option<ChainHead>, ReplicatedStorage), String> {
    let mut starts = [None].into_iter().chain(stored.snapshots.iter().map(Some));
    let newest = stored.snapshots.last().map_or(0, |snapshot| snapshot.seq);
    let is_whole = |log: &OfflineLog| log.last() >= newest;
    let log = starts.find_map(|it| OfflineLog::replay(stored, it).ok().filter(is_whole));
    let OfflineLog { mut state, entries, .. } = log.ok_or("it has no complete log")?;
    let (first, last) = (state.applied(), state.applied() + entries.len() as Index);
    match known {
        Some(ChainHead { index, .. }) if index < first => {
            return Err(format!(
                "its log begins after entry {first}; check this head with an older backup"
            ));
        }
        Some(ChainHead { index, .. }) if index > last => {
            return Err(format!("the entries {} to {index} are missing at the end", last + 1));
        }
        _ => {}
    }
    let mut heads: Vec<ChainHead> = stored.records.iter().filter_map(signed_head).collect();
    heads.retain(|head| head.index >= first);
    heads.extend(known);
    heads.sort_by_key(|head| head.index);
    let (mut heads, mut proven) = (heads.into_iter().peekable(), None::<ChainHead>);
    for entry in [None].into_iter().chain(entries.iter().map(Some)) {
        if let Some(entry) = entry {
            state.apply_entry(entry);
            state.fault().map_or(Ok(()), Err)?;
            check_snapshot(stored, &state)?;
        }
        let index = state.applied();
        while let Some(head) = heads.next_if(|head| head.index == index) {
            let since = (proven.map_or(first, |proven| proven.index) + 1).min(index);
            match state.head() {
                Some(computed) if computed == head => proven = Some(head),
                _ if Some(head) == known => {
                    return Err(format!(
                        "the entries up to {index} do not give the head {head}: they were changed, or those from {since} on were never committed"
                    ));
                }
                // Version 0.1 made the snapshot.
                None => {}
                Some(_) => {
                    return Err(format!("the first changed entry is one of {since} to {index}"));
                }
            }
        }
    }
    Ok((proven, state))
}

/// If `stored` has a snapshot at the last entry of `state`, checks that it has the same chat.
fn check_snapshot(stored: &Stored, state: &ReplicatedStorage) -> Result<(), String> {
    let seq = state.applied();
    let Some(snapshot) = stored.snapshots.iter().find(|it| it.seq == seq) else { return Ok(()) };
    let saved = ReplicatedStorage::from_saved(&snapshot.contents.state);
    let saved = saved.map_err(|error| error.to_string())?;
    let is_same = saved.has_same_chat(state);
    saved.fault().or_else(|| state.fault()).map_or(Ok(()), Err)?;
    is_same
        .then_some(())
        .ok_or_else(|| format!("the snapshot of entry {seq} does not match the log"))
}

/// The head in `record`, if that is a note of its server.
fn signed_head(record: &Message) -> Option<ChainHead> {
    match record.members_note().filter(|_| record.seq.is_none())? {
        MembersContent::Disks { head, .. } => head,
        _ => None,
    }
}

/// A snapshot and the entries after it.
#[derive(Debug)]
pub struct OfflineLog {
    snapshot: Option<Snapshot>,
    /// The state in the snapshot.
    state: ReplicatedStorage,
    entries: Vec<Entry>,
    /// That of the whole folder.
    rank: Option<CopyRank>,
}

impl OfflineLog {
    /// The `wanted` part of `stored`, from the newest snapshot that allows it. The error says why there is none.
    pub fn read(stored: &Stored, wanted: &Wanted) -> Result<Self, String> {
        // Only the end of the log knows which timestamps were wrong.
        let whole = Wanted { until_ms: None, skip: wanted.skip.clone() };
        let last_state = wanted.until_ms.and_then(|_| Self::read(stored, &whole).ok());
        let last_state = last_state.map(Self::into_state);
        let is_late = |index: Index, log_time_ms: u64| {
            let corrected = last_state.as_ref().and_then(|state| state.corrected_time_of(index));
            wanted.until_ms.is_some_and(|ms| corrected.unwrap_or(log_time_ms) > ms)
        };
        let is_early = |state: &ReplicatedStorage| {
            (state.applied() == 0 || !is_late(state.applied(), state.log_time_ms()))
                && wanted.skip.iter().all(|seq| *seq > state.applied())
        };
        let mut problem = None;
        for snapshot in stored.snapshots.iter().rev().map(Some).chain([None]) {
            match Self::replay(stored, snapshot) {
                Ok(log) if is_early(&log.state) => return log.cut(is_late, &wanted.skip),
                Ok(Self { state, .. }) => {
                    let since = jiff::Timestamp::from_second(
                        (state.log_time_ms() / 1000 + 1).cast_signed(),
                    );
                    problem = Some(format!(
                        "its log reaches back only to {} (entry {}); use an older backup",
                        since.unwrap_or_default(),
                        state.applied()
                    ));
                }
                Err(fault) => _ = problem.get_or_insert(fault),
            }
        }
        Err(problem.unwrap_or_default())
    }

    /// Replays the records of `stored` after `snapshot`.
    fn replay(stored: &Stored, snapshot: Option<&Snapshot>) -> Result<Self, String> {
        let mut replay = Replay::new(&stored.node_id, &stored.cluster, &stored.design);
        let mut state = ReplicatedStorage::new();
        if let Some(snapshot) = snapshot {
            replay.snapshot(snapshot.clone());
            let read = ReplicatedStorage::from_saved(&snapshot.contents.state);
            state = read.map_err(|error| error.to_string())?;
        }
        stored.records.iter().for_each(|record| replay.record(record.clone()));
        replay.finish()?;
        let rank = replay.rank(state.terms.clone());
        let node = replay
            .node
            .ok_or("the design ring has no accounts and no order of entries, so its data can only be restored whole")?;
        let mut entries = Vec::new();
        loop {
            let next = state.applied() + 1 + entries.len() as Index;
            let part = node.log().between(next, node.last(), usize::MAX);
            if part.is_empty() {
                return Ok(Self { snapshot: snapshot.cloned(), state, entries, rank });
            }
            entries.extend(part);
        }
    }

    /// `is_late` takes the index of an entry, and the log time after that entry.
    fn cut(mut self, is_late: impl Fn(Index, u64) -> bool, skip: &[Index]) -> Result<Self, String> {
        let mut log_time_ms = self.state.log_time_ms();
        let first_late = self.entries.iter().position(|entry| {
            log_time_ms = timestamp::after(log_time_ms, entry.timestamp);
            is_late(entry.seq.unwrap_or(0), log_time_ms)
        });
        self.entries.truncate(first_late.unwrap_or(usize::MAX));
        for seq in skip {
            let entry = self.entries.iter_mut().find(|entry| entry.seq == Some(*seq));
            let entry = entry.ok_or_else(|| format!("it has no entry {seq}"))?;
            let (seq, term, timestamp) = (entry.seq, entry.term.clone(), entry.timestamp);
            *entry = Message { seq, term, timestamp, ..Message::of(RecordType::Noop, "") }.into();
        }
        Ok(self)
    }

    pub(crate) fn rank(&self) -> Option<&CopyRank> {
        self.rank.as_ref()
    }

    /// The index of the last entry.
    pub(crate) fn last(&self) -> Index {
        self.state.applied() + self.entries.len() as Index
    }

    /// The files of the snapshot, and those that were synced later, without their messages. It applies no entry.
    pub(crate) fn named_files(&self) -> NeededFiles {
        let synced = self.entries.iter().filter_map(|entry| {
            let Change::FileSynced(synced) = Change::of(entry) else { return None };
            Some(synced)
        });
        let ids =
            self.state.files.needed_files().into_keys().chain(synced.map(|it| (it.file, it.hash)));
        ids.map(|id| (id, None)).collect()
    }

    /// The contents of a data folder that has this log instead of the one in `stored`.
    pub(crate) fn replace_log_of(self, stored: Stored) -> Stored {
        // The term, the vote and the first members stay. The notes about the disks of the old cluster do not.
        let stays = |record: &Message| {
            if record.seq.is_some() {
                record.record_type() == RecordType::RequestVote
            } else if record.record_type() == RecordType::Members {
                !matches!(record.members_note(), Some(MembersContent::Disks { .. }))
            } else {
                record.record_type() == RecordType::RequestVote
                    || matches!(Change::of(record), Change::Rules(_))
            }
        };
        let entries = self.entries.iter().map(|entry| Message::clone(entry));
        let records = stored.records.into_iter().filter(stays).chain(entries).collect();
        Stored { snapshots: self.snapshot.into_iter().collect(), records, ..stored }
    }

    /// The state after the last entry, with the names that a server would give it. Ask for its [fault](ReplicatedStorage::fault) after
    /// reading it: old messages come from the data folder, whose server may have removed them.
    pub fn into_state(mut self) -> ReplicatedStorage {
        self.entries.iter().for_each(|entry| _ = self.state.apply_entry(entry));
        self.state.convert_names(true);
        self.state
    }
}
