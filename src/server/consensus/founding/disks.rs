//! Remembers what the disks of other servers have confirmed, to detect a disk that was reset to an older state.
//!
//! ```text
//!   n1, disk a: start 4, 120 records   ── HELLO, HEARTBEAT ──▶  n2 notes that, also on its own disk
//!   an operator puts an older copy of n1's folder in its place
//!   n1, disk a: start 4,  80 records   ── HELLO ──▶  n2: a had 120. OLD_COPY
//!   n1, disk b                          it keeps its log, and counts as wiped
//! ```
//!
//! A disk without its last records lacks promises and entries that others rely on. The cause may be an operator who
//! restored a copy, or a disk that lies about `fdatasync`. Two numbers reveal it. *The start number* is synced before
//! it is used. So if a start number appears twice, or decreases, the folder was copied; the later start then counts.
//! *The record count*: a disk numbers its records from 1 for as long as it exists, and confirms nothing before the
//! record is synced. A copy with many entries that were never committed can have enough records. But its log ends before an entry that
//! the disk had *kept*.
//!
//! If the notes of a server contradict a majority of the voters, it discards the notes: see [`Disks::admit`]. A stranger can cause this, too, if a
//! majority restarts within 10 s: he holds back a HELLO of the earlier start of each.
//!
//! Each note has its own number, and says where the log ended. So a server finds out at its start if records before a note were removed.
//! A note also has the head of the hash chain. With a key, its checksum is this server's signature of that head.
//!
//! The notes themselves are not included in the record count that others see. Otherwise two servers would note each
//! other's notes for ever.
//!
//! Not detected: a whole machine that is reset while the server runs; a copy that is newer than what the others have noted (then the
//! voters only prefer a longer log, if its server is connected); a copy if no reachable server knows of later records, also when that server returns after the copy has written as many and has
//! restarted; copies of all servers from different times, which the operator
//! accepts with `--repair`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::domain::{ChainHead, Index, NodeId};
use crate::protocol::content::{DiskMark, MembersContent, Release};
use crate::protocol::{Message, RecordType};
use crate::server::consensus::majority_of;
use crate::server::consensus::raft::RaftNode;
use crate::server::planted;
use crate::server::step::Step;
use crate::storage::LogIndex;

/// How often changes from heartbeats are written.
const WRITE_AGAIN: Duration = Duration::from_secs(1);
/// At most this many servers are remembered: a cluster has a few, and each takes space in every note.
const KNOWN_MAX: usize = 128;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Disks {
    known: BTreeMap<NodeId, DiskMark>,
    /// Servers that were refused because of their disks, and have not returned with another one.
    refused: BTreeSet<NodeId>,
    /// When `known` was first changed after the last write.
    unwritten_since: Option<Instant>,
    /// Added to a record's index in this incarnation, this gives its number on the disk.
    before: u64,
    /// The unsynced notes and the last synced one, as runs of consecutive records: first and last of each.
    notes: Vec<(LogIndex, LogIndex)>,
    /// Records up to this one are on disk.
    pub(super) synced: LogIndex,
    /// The commit index, which is written with the notes.
    pub(in crate::server) committed: Index,
    /// The index of the last entry, and the current term, which are written with the notes, too. During a replay the index is 0 once
    /// a later record may have replaced that entry.
    pub(in crate::server) log_end: (Index, u64),
    /// The head of the hash chain, which is written with the notes, too.
    head: Option<ChainHead>,
    /// Whether a replay found a note.
    has_note: bool,
    /// Whether a replay found two notes whose numbers differ by more than the records between them.
    has_hole: bool,
    /// The value of [`synced`](Self::synced) when this incarnation of the server began. Other servers compare it with
    /// their notes: an old copy that has run for a while has written new records.
    pub at_start: u64,
}

impl Disks {
    /// Replays the next record of this server's journal.
    pub(in crate::server) fn recover(&mut self, record: &Message) {
        let index = self.synced + 1;
        if record.seq.is_some() || record.record_type() == RecordType::InstallSnapshot {
            self.log_end.0 = 0;
        }
        if record.seq.is_none()
            && let Some(MembersContent::Disks { number, known, committed, last, term, head }) =
                record.members_note()
        {
            (self.known, self.committed, self.log_end) = (known, committed, (last, term));
            self.head = head;
            let before = number.saturating_sub(index);
            self.has_hole |= self.has_note && before != self.before;
            (self.before, self.has_note) = (before, true);
            self.note_at(index);
        }
        self.on_synced(index);
        self.at_start = self.synced();
    }

    /// Ends the replay of `node`, which has got the same records. The error says what is missing of the data that this server once had.
    pub(in crate::server) fn recovered(&self, node: &mut RaftNode) -> Result<(), String> {
        let ((last, term), replayed) = (self.log_end, node.last());
        node.recovered()?;
        if self.has_hole || replayed.max(node.last()) < last {
            return Err("records are missing before the end of the log".into());
        }
        if let Some(index) = node.log().first_misplaced() {
            return Err(format!("the entries before {index} come from an older copy of the log"));
        }
        node.recover_term(term);
        node.recover_commit_index(self.committed);
        Ok(())
    }

    /// All records up to `index` are on this server's disk.
    pub(crate) fn on_synced(&mut self, index: LogIndex) {
        self.synced = self.synced.max(index);
        self.notes.retain(|(_, last)| *last >= self.synced);
    }

    fn note_at(&mut self, index: LogIndex) {
        match self.notes.last_mut() {
            Some((_, last)) if *last + 1 == index => *last = index,
            _ => self.notes.push((index, index)),
        }
    }

    /// How many records this server's disk has synced since it was created, not counting notes at the end.
    pub(crate) fn synced(&self) -> u64 {
        let is_in = |row: &&(LogIndex, LogIndex)| (row.0..=row.1).contains(&self.synced);
        let counted = self.notes.iter().find(is_in).map_or(self.synced, |(first, _)| first - 1);
        self.before.saturating_add(counted)
    }

    /// Checks the disk of `id` against the notes. The error says what it lacks of what it had confirmed.
    pub(crate) fn check(&self, id: &NodeId, now: &DiskMark) -> Result<(), String> {
        let known = self.known.get(id).and_then(|known| known.of_disk(&now.disk_id));
        let Some(known) = known.filter(|_| !planted::trusts_old_copies()) else {
            return Ok(());
        };
        let (last, start) = (known.incarnation.start(), now.incarnation.start());
        if known.incarnation == now.incarnation {
            // A later message on another connection may have arrived before this one.
            return Ok(());
        }
        if start <= last {
            return Err(format!("this is start {start}, and start {last} was seen before"));
        }
        if now.synced < known.synced {
            let (had, has) = (known.synced, now.synced);
            return Err(format!("it had confirmed {had} records, and has {has}"));
        }
        if let (Some(kept), Some(end)) = (known.kept, now.log_end)
            && end < kept
        {
            return Err(format!(
                "it had the committed entry {} of term {}, and has lost it",
                kept.1, kept.0
            ));
        }
        Ok(())
    }

    /// [Checks](Self::check) the disk of `id`, which may be one of `voters`. If a majority of the voters contradicts
    /// the notes, the notes are wrong: this server's data folder was changed, or all folders were restored on purpose.
    /// Then all disks are accepted as they are, so that one folder cannot exclude all other servers.
    pub(crate) fn admit(
        &mut self,
        id: &NodeId,
        now: &DiskMark,
        voters: &[NodeId],
    ) -> Result<(), String> {
        let Err(reason) = self.check(id, now) else {
            self.refused.remove(id);
            return Ok(());
        };
        self.refused.insert(id.clone());
        let refused = voters.iter().filter(|voter| self.refused.contains(*voter)).count();
        if !voters.is_empty() && refused < majority_of(voters.len()) {
            return Err(reason);
        }
        log::error!(
            "most other servers' disks do not match what this server's log has recorded about them ({id}: {reason}): this data folder was changed, or theirs were restored from old copies; this server accepts their disks as they are"
        );
        self.trust_all();
        Ok(())
    }

    /// Notes the state of the disk of `id`, which was [checked](Self::check). A new start is written at once. The note about the disk
    /// that is `voting` stays: otherwise an old copy of it would pass at the second try.
    pub(crate) fn note(
        &mut self,
        id: &NodeId,
        mut now: DiskMark,
        voting: Option<&str>,
        step: &Step,
    ) {
        let known = self.known.get(id);
        let earlier =
            voting.filter(|disk| *disk != now.disk_id).and_then(|disk| known?.of_disk(disk));
        now.voting = earlier.map(|mark| DiskMark { voting: None, ..mark.clone() }.into());
        if let Some(same) = known.and_then(|known| known.of_disk(&now.disk_id)) {
            (now.synced, now.kept) = (now.synced.max(same.synced), same.kept);
        }
        now.log_end = None;
        if known == Some(&now) || known.is_none() && self.known.len() >= KNOWN_MAX {
            return;
        }
        let is_start = known.is_none_or(|known| known.incarnation != now.incarnation);
        self.known.insert(id.clone(), now);
        self.unwritten_since.get_or_insert(step.now);
        if is_start {
            self.write(step);
        }
    }

    /// `id` has reported how many records its disk has synced, and which committed entry it has `kept`.
    pub(crate) fn note_synced(
        &mut self,
        id: &NodeId,
        synced: u64,
        kept: Option<(u64, Index)>,
        now: Instant,
    ) {
        if let Some(known) =
            self.known.get_mut(id).filter(|it| it.synced < synced || it.kept < kept)
        {
            (known.synced, known.kept) = (known.synced.max(synced), known.kept.max(kept));
            self.unwritten_since.get_or_insert(now);
        }
    }

    /// Notes which committed entries the followers of `node` have confirmed. Their answers are newer than their heartbeats.
    pub(in crate::server) fn note_followers(&mut self, node: &RaftNode, now: Instant) {
        for (id, disk, kept) in node.kept_by_others() {
            if self.known.get(id).is_some_and(|known| known.disk_id == disk) {
                self.note_synced(id, 0, Some(kept), now);
            }
        }
    }

    /// This server has applied the entries up to `head`.
    pub(crate) fn note_head(&mut self, head: Option<ChainHead>, now: Instant) {
        if head.is_some_and(|new| new.index > self.head.map_or(0, |old| old.index)) {
            self.head = head;
            self.unwritten_since.get_or_insert(now);
        }
    }

    /// The release that `id` ran when it was last connected.
    pub(crate) fn release_of(&self, id: &NodeId) -> Release {
        self.known.get(id).map_or_default(|known| known.release)
    }

    /// Writes the notes if they changed a while ago.
    pub(crate) fn write_when_due(&mut self, step: &Step) {
        if self.unwritten_since.is_some_and(|since| step.now >= since + WRITE_AGAIN) {
            self.write(step);
        }
    }

    /// Writes the notes, and the number of records, because earlier records may be removed.
    pub(in crate::server) fn write(&mut self, step: &Step) {
        self.unwritten_since = None;
        let index = step.log.appended() + 1;
        let (number, known) = (self.before.saturating_add(index), self.known.clone());
        let ((last, term), committed, head) = (self.log_end, self.committed, self.head);
        let note = MembersContent::Disks { number, known, committed, last, term, head };
        step.log.append(&Message::of(RecordType::Members, "").with_content(&note));
        self.note_at(index);
    }

    /// Discards all notes, and so accepts all disks as they are.
    pub(crate) fn trust_all(&mut self) {
        self.known.clear();
        self.refused.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::Incarnation;
    use crate::network::transport::Outbox;
    use crate::storage::{MemoryLog, Storage};
    use crate::testing::start;

    fn mark(disk_id: &str, start: u64, random: u16, synced: u64) -> DiskMark {
        let incarnation = Incarnation::new(&"n1".into(), start, random);
        DiskMark {
            disk_id: disk_id.into(),
            incarnation,
            synced,
            kept: None,
            log_end: None,
            release: Release::default(),
            voting: None,
        }
    }

    fn recovered(records: &[Message]) -> Disks {
        let mut disks = Disks::default();
        records.iter().for_each(|record| disks.recover(record));
        disks
    }

    #[test]
    fn one_of_two_voters_does_not_outvote_the_notes() {
        let (log, cm) = (MemoryLog::new(), Outbox::new());
        let step = Step { now: start(), wall_ms: 0, cm: &cm, log: &log, trace: None };
        let (voters, mut disks) = (["n1".into(), "n2".into()], Disks::default());
        disks.note(&voters[0], mark("a", 4, 7, 100), None, &step);
        assert!(disks.admit(&voters[0], &mark("a", 5, 8, 80), &voters).is_err());
    }

    #[test]
    fn an_old_copy_does_not_pass_after_other_disks() {
        let (log, cm) = (MemoryLog::new(), Outbox::new());
        let step = Step { now: start(), wall_ms: 0, cm: &cm, log: &log, trace: None };
        let (n1, mut disks) = ("n1".into(), Disks::default());
        for disk in ["a", "b", "c"] {
            disks.note(&n1, mark(disk, 4, 7, 100), Some("a"), &step);
        }
        let disks = recovered(&log.records());
        assert!(disks.check(&n1, &mark("a", 5, 8, 80)).is_err());
        assert_eq!(disks.check(&n1, &mark("a", 5, 8, 100)), Ok(()));
    }

    #[test]
    fn a_disk_that_has_less_than_it_had_is_refused_also_after_a_restart() {
        let (log, cm) = (MemoryLog::new(), Outbox::new());
        let step = Step { now: start(), wall_ms: 0, cm: &cm, log: &log, trace: None };
        let (n1, mut disks) = ("n1".into(), Disks::default());
        disks.note(&n1, mark("a", 4, 7, 100), None, &step);
        disks.note_synced(&n1, 120, Some((3, 90)), step.now);
        disks.write_when_due(&step);
        assert_eq!(log.appended(), 1, "a new start at once, the rest with others");
        disks.write_when_due(&Step { now: step.now + WRITE_AGAIN, ..step });
        for disks in [&disks, &recovered(&log.records())] {
            let check = |now| disks.check(&n1, &now).err().unwrap_or_default();
            assert_eq!(check(mark("a", 4, 7, 119)), "", "another connection was slower");
            assert_eq!(check(mark("a", 5, 9, 121)), "");
            assert_eq!(check(mark("b", 1, 9, 0)), "", "another disk promised nothing");
            assert!(check(mark("a", 5, 9, 119)).contains("confirmed 120 records, and has 119"));
            let ending = |end| DiskMark { log_end: Some(end), ..mark("a", 5, 9, 500) };
            assert!(check(ending((2, 400))).contains("committed entry 90 of term 3"));
            assert_eq!(check(ending((3, 90))), "");
            assert!(check(mark("a", 3, 7, 120)).contains("start 3"));
            assert!(check(mark("a", 4, 8, 120)).contains("start 4"), "two copies of one folder");
        }
        disks.trust_all();
        assert_eq!(disks.check(&n1, &mark("a", 1, 1, 0)), Ok(()));
    }

    #[test]
    fn records_are_counted_over_restarts_and_forgotten_ones_and_notes_are_no_news() {
        let (log, cm) = (MemoryLog::new(), Outbox::new());
        let step = Step { now: start(), wall_ms: 0, cm: &cm, log: &log, trace: None };
        let mut disks = Disks::default();
        let say = |disks: &mut Disks| {
            disks.on_synced(log.append(&Message::of(RecordType::Noop, "n1")));
            disks.synced()
        };
        let note = |disks: &mut Disks| {
            disks.write(&step);
            disks.on_synced(log.appended());
            disks.synced()
        };
        assert_eq!([say(&mut disks), say(&mut disks)], [1, 2]);
        assert_eq!([note(&mut disks), note(&mut disks)], [2, 2]);
        assert_eq!([say(&mut disks), note(&mut disks)], [5, 5]);
        // A start reads all records, or only those that were kept. A crash may lose the last ones.
        let records = log.records();
        for first in 0..=5 {
            assert_eq!(recovered(&records[first..]).synced(), 5, "from {first}");
        }
        assert_eq!(recovered(&records[..4]).synced(), 2);
        let numbers: Vec<u64> = (1..=6).map(|end| recovered(&records[..end]).synced()).collect();
        assert!(numbers.is_sorted(), "{numbers:?}");
    }
}
