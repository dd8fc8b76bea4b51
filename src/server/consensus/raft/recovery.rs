//! How a server restores its log at a start, from the snapshot and the records that it finds on disk.
//!
//! ```text
//!   snapshot of 80, records   76 77 78 79 80 81 vote 82 83     the log begins after 76; 81 to 83 wait to be committed again
//!   no valid snapshot           76 77 78 …                      all before 76 is lost
//!   snapshot of 80            … 61  log begins anew at 120  121 122      snapshot 120 is lost, and the entries that it replaced
//! ```
//!
//! Old records are removed, so the journal may begin at any record. Its first entry only tells the term at its index,
//! because the entries before it may be missing. As always, an entry with the index of an earlier one replaces that one
//! and all after it.
//!
//! A server that has lost data that it acknowledged must not count as the server that acknowledged it. It has to start
//! empty, as a *wiped* one: see [`RaftNode::recovered`].

use super::{RaftNode, Snapshot};
use crate::domain::Index;
use crate::domain::ids::renewed_id;
use crate::protocol::content::MembersContent;
use crate::protocol::content::raft::{InstallSnapshot, RequestVote, SnapshotHead};
use crate::protocol::{Entry, Message, RecordType};
use crate::storage::LogIndex;
use crate::storage::snapshot::Contents;

/// At most this many terms are [skipped](RaftNode::skip_terms).
const SKIPPED_MAX: u64 = 1 << 20;

impl RaftNode {
    /// Loads the newest valid snapshot, before any record is replayed. The error says why it cannot be read.
    pub fn recover_snapshot(&mut self, saved: &Contents) -> Result<(), String> {
        let (snapshot, origin) = Snapshot::read(saved)?;
        self.snapshots.replace(snapshot);
        self.origins.set_of_snapshot(origin);
        Ok(())
    }

    /// Replays the next record of the journal, before the server starts. All replayed records are on disk.
    pub fn recover(&mut self, record: Message) {
        let index = self.journal.replay();
        match record.record_type() {
            RecordType::RequestVote => {
                let is_own = |id: &str| id == self.id.as_str();
                if !is_own(&record.sender_id)
                    && !renewed_id(&record.sender_id).is_some_and(|id| is_own(&id))
                {
                    self.journal.mark_lost(format!("this is the log of {}", record.sender_id));
                }
                if let Some(RequestVote::Voted { term, voted_for }) = record.vote() {
                    (self.current_term, self.voted_for) = (term, voted_for);
                }
            }
            RecordType::InstallSnapshot => {
                if let Some(InstallSnapshot::Installed { head }) = record.installation() {
                    self.recover_installed(head, index);
                }
            }
            RecordType::Members if record.seq.is_none() => {
                if let Some(MembersContent::Valid { members }) = record.members_note() {
                    self.origins.set_own(Some(&members));
                }
            }
            _ => {
                let Some(seq) = record.seq.filter(|seq| *seq > 0) else { return };
                let entry = Entry::from(record);
                if self.recover_entry(seq, &entry) {
                    self.configurations.appended(&entry);
                    self.journal.records.wrote(seq, index);
                }
            }
        }
    }

    /// Returns whether the log ends with `entry` now, and did not before.
    fn recover_entry(&mut self, seq: Index, entry: &Entry) -> bool {
        let replaced = self.snapshots.replaced();
        let (base, last) = (self.log.base(), self.log.last());
        let has_gap = last == 0 && seq > 1 || seq > last + 1;
        if has_gap && seq == replaced + 1 {
            let term = self.snapshots.latest().and_then(|snapshot| snapshot.term().cloned());
            self.log.reset_to(replaced, term);
        } else if has_gap || seq <= base {
            if has_gap && last > 0 && seq > replaced {
                let gap = format!("the log has nothing between the entries {last} and {seq}");
                self.journal.mark_lost(gap);
            }
            // Everything before the entry is unknown, and everything after it is dropped.
            self.log.reset_to(seq, entry.term.clone());
            return true;
        }
        let is_new = self.log.insert(entry.clone());
        if is_new {
            // Entries that the snapshot replaces are discarded soon, and the rest waits until it is committed again.
            self.log.pack(seq, self.tuning.unpacked_bytes);
        }
        is_new
    }

    /// Replays the record that the leader's snapshot `head` replaced the log.
    fn recover_installed(&mut self, head: SnapshotHead, record: LogIndex) {
        let seq = head.last_included_index;
        if !self.has_last_of(&head) {
            if self.snapshots.latest().is_none_or(|snapshot| snapshot.seq() < seq) {
                self.journal.mark_lost(format!(
                    "there is no snapshot of entry {seq}, which the log goes on from"
                ));
            }
            self.log.reset_to(seq, head.last_included_term);
            self.configurations.starts_at(seq, head.configuration);
            self.configurations.cut_after(seq);
            self.journal.records.wrote(seq, record);
        }
    }

    /// Continues in a random higher term, which is very likely unused. Otherwise two leaders could share a term, and a
    /// log restored from a copy could not be told from the one that went on. This needs no record: the term is
    /// journalled before any message of it is sent.
    pub(crate) fn skip_terms(&mut self) {
        self.current_term += self.timer.rng().u64(1..=SKIPPED_MAX);
        self.voted_for = None;
    }

    /// Ends the replay: combines the log with the snapshot. The error says what is missing of the data that this server
    /// once had. It must then start empty, with another disk id.
    pub fn recovered(&mut self) -> Result<(), String> {
        let base = self.log.base();
        if let Some(snapshot) = self.snapshots.latest().cloned() {
            let seq = snapshot.seq();
            if base > seq {
                self.journal.mark_lost(format!(
                    "the log begins after entry {base}, and the newest sound snapshot is of entry {seq}"
                ));
            } else if !self.has_last_of(&snapshot.head) {
                // The snapshot was durable, but not yet the record that says so: the server crashed between the two.
                self.restart_log_at(&snapshot, 0);
            }
            self.configurations.cut_after(self.log.last());
            self.configurations.starts_at(seq, snapshot.head.configuration);
            (self.commit_index, self.last_applied) = (seq, seq);
            self.snapshots.must_load();
            self.forget_entries();
        } else if base > 0 {
            self.journal.mark_lost(format!(
                "the log begins after entry {base}, and no snapshot of that is sound"
            ));
        }
        self.recover_term(self.log_end().0);
        self.lost().map_or(Ok(()), |reason| Err(reason.into()))
    }

    /// Another record shows that this server has been in `term`. If its record of term and vote is older, this folder was changed. The
    /// server may have voted in that term, so it votes for nobody else.
    pub(crate) fn recover_term(&mut self, term: u64) {
        if term > self.current_term {
            (self.current_term, self.voted_for) = (term, Some(self.id.clone()));
        }
    }

    /// Restores the commit index from before the restart. In Figure 2 a server forgets it, and learns it again from the
    /// next leader. But a leader whose data folder was changed must not replace committed entries.
    pub(crate) fn recover_commit_index(&mut self, seq: Index) {
        self.commit_index = self.commit_index.max(seq.min(self.log.last()));
    }
}
