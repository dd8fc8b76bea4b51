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
use crate::domain::content::MembersContent;
use crate::domain::ids::renewed_id;
use crate::domain::raft_content::{InstallSnapshot, RequestVote, SnapshotHead};
use crate::domain::{Entry, Index, Message, MessageType};
use crate::storage::snapshot::Contents;

/// At most this many terms are [skipped](RaftNode::skip_terms).
const SKIPPED_MAX: u64 = 1 << 20;

impl RaftNode {
    /// Loads the newest valid snapshot, before any record is replayed. The error says why it cannot be read.
    pub fn recover_snapshot(&mut self, saved: &Contents) -> Result<(), String> {
        let (snapshot, origin) = Snapshot::read(saved)?;
        (self.snapshot, self.snapshot_origin) = (Some(snapshot), origin);
        Ok(())
    }

    /// Replays the next record of the journal, before the server starts. All replayed records are on disk.
    pub fn recover(&mut self, record: Message) {
        self.journal.synced += 1;
        match record.message_type {
            MessageType::RequestVote => {
                let is_own = |id: &str| id == self.id.as_str();
                if !is_own(&record.sender_id)
                    && !renewed_id(&record.sender_id).is_some_and(|id| is_own(&id))
                {
                    self.mark_log_lost(format!("this is the log of {}", record.sender_id));
                }
                if let Ok(RequestVote::Voted { term, voted_for }) = record.content.parse() {
                    (self.current_term, self.voted_for) = (term, voted_for);
                }
            }
            MessageType::InstallSnapshot => {
                if let Ok(InstallSnapshot::Installed { head }) = record.content.parse() {
                    self.recover_installed(head);
                }
            }
            MessageType::Members if record.seq.is_none() => {
                if let Ok(MembersContent::Valid { members }) = record.content.parse() {
                    self.origin = Some((&members).into());
                }
            }
            _ => {
                if let Some(seq) = record.seq.filter(|seq| *seq > 0) {
                    self.recover_entry(seq, record.into());
                }
            }
        }
    }

    fn recover_entry(&mut self, seq: Index, entry: Entry) {
        let replaced = self.snapshot.as_ref().map_or(0, Snapshot::seq);
        let (base, last) = (self.log.base(), self.log.last());
        if last == 0 && seq > 1 || seq > last + 1 {
            if seq == replaced + 1 {
                let term = self.snapshot.as_ref().and_then(|snapshot| snapshot.term().cloned());
                self.log.reset_to(replaced, term);
            } else {
                if last > 0 && seq > replaced {
                    self.mark_log_lost(format!(
                        "the log has nothing between the entries {last} and {seq}"
                    ));
                }
                return self.begin_at(seq, &entry);
            }
        } else if seq <= base && base > 0 {
            return self.begin_at(seq, &entry);
        }
        if self.log.insert(entry.clone()) {
            self.recovered_entry(seq, &entry);
            // Entries that the snapshot replaces are discarded soon, and the rest waits until it is committed again.
            self.log.pack(seq, self.unpacked_bytes);
        }
    }

    /// Restarts the log at `entry`: everything before it is unknown, and everything after it is dropped.
    fn begin_at(&mut self, seq: Index, entry: &Entry) {
        self.log.reset_to(seq, entry.term.clone());
        self.recovered_entry(seq, entry);
    }

    fn recovered_entry(&mut self, seq: Index, entry: &Entry) {
        self.configurations.appended(entry);
        self.journal.records.wrote(seq, self.journal.synced);
    }

    /// Replays the record that the leader's snapshot `head` replaced the log.
    fn recover_installed(&mut self, head: SnapshotHead) {
        let seq = head.last_included_index;
        if self.log.term_at(seq) != Some(head.last_included_term.as_ref()) {
            if self.snapshot.as_ref().is_none_or(|snapshot| snapshot.seq() < seq) {
                self.mark_log_lost(format!(
                    "there is no snapshot of entry {seq}, which the log goes on from"
                ));
            }
            self.log.reset_to(seq, head.last_included_term);
            self.configurations.starts_at(seq, head.configuration);
            self.configurations.cut_after(seq);
            self.journal.records.wrote(seq, self.journal.synced);
        }
    }

    /// Continues in a random higher term, which is very likely unused. Otherwise two leaders could share a term, and a
    /// log restored from a copy could not be told from the one that went on. This needs no record: the term is
    /// journalled before any message of it is sent.
    pub fn skip_terms(&mut self) {
        (self.current_term, self.voted_for) =
            (self.current_term + self.rng.u64(1..=SKIPPED_MAX), None);
    }

    pub(super) fn mark_log_lost(&mut self, what: String) {
        self.lost.get_or_insert(what);
    }

    /// Ends the replay: combines the log with the snapshot. The error says what is missing of the data that this server
    /// once had. It must then start empty, with another disk id.
    pub fn recovered(&mut self) -> Result<(), String> {
        if let Some(snapshot) = self.snapshot.clone() {
            let seq = snapshot.seq();
            let begins_later = self.log.base() > seq;
            if begins_later {
                let base = self.log.base();
                self.mark_log_lost(format!(
                    "the log begins after entry {base}, and the newest sound snapshot is of entry {seq}"
                ));
            } else if self.log.term_at(seq) != Some(snapshot.term()) {
                // The snapshot was durable, but not yet the record that says so: the server crashed between the two.
                self.log.reset_to(seq, snapshot.term().cloned());
                self.marker_due = true;
            }
            self.configurations.cut_after(self.log.last());
            self.configurations.starts_at(seq, snapshot.head.configuration.clone());
            self.commit_index = seq;
            self.last_applied = seq;
            self.snapshot_due = true;
            self.forget_entries();
        } else if self.log.base() > 0 {
            let base = self.log.base();
            self.mark_log_lost(format!(
                "the log begins after entry {base}, and no snapshot of that is sound"
            ));
        }
        if self.marker_due {
            self.journal.records.cut_after(0);
        }
        self.recover_term(self.log_end().0);
        self.lost.clone().map_or(Ok(()), Err)
    }

    /// Another record shows that this server has been in `term`. If its record of term and vote is older, this folder was changed. The
    /// server may have voted in that term, so it votes for nobody else.
    pub fn recover_term(&mut self, term: u64) {
        if term > self.current_term {
            (self.current_term, self.voted_for) = (term, Some(self.id.clone()));
        }
    }

    /// Restores the commit index from before the restart. In Figure 2 a server forgets it, and learns it again from the
    /// next leader. But a leader whose data folder was changed must not replace committed entries.
    pub fn recover_commit_index(&mut self, seq: Index) {
        self.commit_index = self.commit_index.max(seq.min(self.log.last()));
    }
}
