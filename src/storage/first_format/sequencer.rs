//! Converts the log of the first release's `sequencer`, which had a protocol of its own, to a log of Raft.
//!
//! | format 0 | format 1 |
//! |---|---|
//! | the highest term, in any record or a PROMISE | the current term and the vote |
//! | the *base*, pieces of a state in SEQ_CHAT records (`--retain`) | a snapshot |
//! | without a base: the NOOP at index 1 | a snapshot of index 1, which names the first members |
//! | the other entries | the same, at the same indexes |
//!
//! Two leaders could have terms with the same counter; the one with the greater id was later. Raft compares only counters. So each counter
//! is multiplied by the number of voters, which never changed, and the rank of the leader among them is added.
//!
//! Each server converts its own log, and equal entries stay equal.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::json;

use crate::domain::Term;
use crate::protocol::content::raft::{RequestVote, SnapshotHead};
use crate::protocol::content::{Members, MembersContent};
use crate::protocol::{Message, RecordType};
use crate::storage::Stored;
use crate::storage::snapshot::{Contents, Snapshot};

/// The types that only this format has, and those under which they are read.
const TYPES: [(&str, RecordType); 2] =
    [("PROMISE", RecordType::RequestVote), ("SEQ_CHAT", RecordType::InstallSnapshot)];

/// The record with these JSON `fields`, which lack the opening brace, if its type exists only in this format.
pub(in crate::storage) fn record(fields: &[u8]) -> Option<Message> {
    let rest = fields.strip_prefix(br#""type":""#)?;
    TYPES.iter().find_map(|(old, new)| {
        let rest = rest.strip_prefix(old.as_bytes())?;
        Message::read(&[br#"{"type":""#, new.to_string().as_bytes(), rest].concat()).ok()
    })
}

/// A piece of the state after the entry `prev`.
#[derive(Deserialize)]
struct Base {
    prev: Place,
    /// Whether the entries so far are void, since the base came from another server.
    #[serde(default)]
    history_starts: bool,
    state: Piece,
    members: Option<Members>,
}

#[derive(Default, Deserialize, PartialEq)]
struct Place {
    term: Option<Term>,
    seq: u64,
}

#[derive(Deserialize)]
struct Piece {
    number: u32,
    of: u32,
    text: String,
}

/// A log as the first release recovered it.
#[derive(Default)]
struct OldLog {
    /// The last whole base.
    base: Option<Base>,
    /// The pieces so far of the next one.
    unfinished: Option<Base>,
    entries: BTreeMap<u64, Message>,
    promised: Option<Term>,
    /// The last record about the first members: the valid ones, or else a proposal.
    founding: Option<Message>,
    members: Option<Members>,
}

impl OldLog {
    fn take(&mut self, record: Message) {
        self.promised = self.promised.take().max(record.term.clone());
        if let Some(seq) = record.seq {
            let is_known = self.entries.get(&seq).is_some_and(|known| known.term == record.term);
            if seq > self.base_seq() && !is_known {
                self.entries.split_off(&seq);
                self.entries.insert(seq, record);
            }
        } else if let Ok(content) = record.content.parse::<MembersContent>() {
            match content {
                MembersContent::Valid { members } => self.members = Some(members),
                _ if self.members.is_some() => return,
                _ => {}
            }
            self.founding = Some(record);
        } else if let Ok(piece) = record.content.parse() {
            self.take_piece(piece);
        }
    }

    fn base_seq(&self) -> u64 {
        self.base.as_ref().map_or(0, |base| base.prev.seq)
    }

    fn take_piece(&mut self, piece: Base) {
        match &mut self.unfinished {
            _ if piece.state.number == 0 => self.unfinished = Some(piece),
            Some(base)
                if base.prev == piece.prev && base.state.number + 1 == piece.state.number =>
            {
                base.state.number += 1;
                base.state.text += &piece.state.text;
            }
            _ => {}
        }
        let whole = self.unfinished.take_if(|base| base.state.number + 1 >= base.state.of);
        let Some(base) = whole.filter(|it| it.history_starts || it.prev.seq >= self.base_seq())
        else {
            return;
        };
        let last = self.entries.get(&base.prev.seq);
        if last.map_or(base.history_starts, |last| last.term != base.prev.term) {
            self.entries.clear();
        }
        self.entries.retain(|seq, _| *seq > base.prev.seq);
        self.base = Some(base);
    }

    /// Removes the base, or else the first entry, and returns it with the state after it. `None` if no entry is certainly committed.
    fn take_start(&mut self) -> Option<(Place, String)> {
        if let Some(base) = self.base.take() {
            self.members = base.members.or(self.members.take());
            return Some((base.prev, base.state.text));
        }
        // A leader appended other entries only after its NOOP was committed.
        if self.entries.values().all(|entry| entry.record_type() == RecordType::Noop) {
            self.entries.clear();
        }
        let first = self.entries.remove(&1)?;
        let ms = first.timestamp.unwrap_or_default();
        // As the first release computed it. Servers compare it until the hash chain starts.
        let fields = format!("{}\0\0\0{}\0\0\0", first.record_type(), first.sender_id);
        let digest =
            crc32fast::hash(&[&1u64.to_le_bytes(), &ms.to_le_bytes(), fields.as_bytes()].concat());
        let state = json!({"version": 1, "applied": 1, "log_time_ms": ms, "digest": digest, "accounts": {}, "lines": 0});
        Some((Place { term: first.term, seq: 1 }, format!("{state}\n")))
    }
}

/// Converts `stored`, unless it is converted already. The error says what is missing.
pub(super) fn convert(stored: &mut Stored) -> Result<(), String> {
    if stored
        .records
        .iter()
        .any(|record| matches!(record.content.parse(), Ok(RequestVote::Voted { .. })))
    {
        return Ok(());
    }
    let mut log = OldLog::default();
    stored.records.drain(..).for_each(|record| log.take(record));
    let start = log.take_start();
    let first = start.as_ref().map_or(1, |(place, _)| place.seq + 1);
    if let Some((missing, _)) = (first..).zip(log.entries.keys()).find(|(due, seq)| due != *seq) {
        return Err(format!("the log lacks the entry {missing}"));
    }
    // Terms compared the bytes of incarnations, in which a dot follows the id.
    let voters = log.members.iter().flat_map(|members| members.voters.keys());
    let voters: Vec<String> = voters.map(|id| format!("{id}.")).collect();
    let renewed = |Term { counter, leader }: Term| {
        let own = format!("{}.", leader.node_id());
        let rank = voters.iter().filter(|voter| **voter < own).count() as u64;
        Term { counter: counter.saturating_mul(voters.len() as u64).saturating_add(rank), leader }
    };
    if let Some((place, state)) = start {
        let members = log.members.as_ref().ok_or("the log lacks the id of its cluster")?;
        let head = SnapshotHead {
            last_included_index: place.seq,
            last_included_term: place.term.map(renewed),
            configuration: members.configuration(),
            total: state.len() as u64,
            checksum: crc32fast::hash(state.as_bytes()),
        };
        let contents = Contents::new(&json!(head).to_string(), state.as_bytes());
        stored.snapshots = vec![Snapshot { seq: place.seq, contents }];
    }
    let promised = log.promised.map(renewed);
    let voted = RequestVote::Voted {
        term: promised.as_ref().map_or(0, |term| term.counter),
        voted_for: promised.map(|term| term.leader.node_id()),
    };
    let vote = Message::of(RecordType::RequestVote, stored.node_id.as_str()).with_content(&voted);
    let entries = log.entries.into_values().map(|it| Message { term: it.term.map(renewed), ..it });
    stored.records = log.founding.into_iter().chain([vote]).chain(entries).collect();
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBERS: &str = r#""type":"MEMBERS","content":{"kind":"valid","members":{"cluster_id":"282e0e4e04125d7c","version":1,"learners":{},
        "voters":{"n1":{"address":"a:1","disk_id":"1"},"n2":{"address":"a:2","disk_id":"2"},"n3":{"address":"a:3","disk_id":"3"}}}}}"#;

    fn term(counter: u64, leader: &str) -> String {
        format!(r#"{{"counter":{counter},"leader":"{leader}.1-0000"}}"#)
    }

    fn entry(kind: &str, seq: u64, term: &str) -> String {
        format!(r#""type":"{kind}","seq":{seq},"term":{term}}}"#)
    }

    fn piece(seq: u64, term: &str, number: u32, text: &str) -> String {
        let state = json!({"number": number, "of": 2, "text": text});
        format!(
            r#""type":"SEQ_CHAT","content":{{"prev":{{"seq":{seq},"term":{term}}},"state":{state}}}}}"#
        )
    }

    fn converted(lines: &[String]) -> Result<Stored, String> {
        let read = |fields: &str| {
            record(fields.as_bytes())
                .unwrap_or_else(|| Message::read(format!("{{{fields}").as_bytes()).unwrap())
        };
        let records =
            [MEMBERS].into_iter().chain(lines.iter().map(String::as_str)).map(read).collect();
        let (node_id, cluster, design) = ("n1".into(), "c".into(), "sequencer".into());
        let mut stored = Stored { node_id, cluster, design, snapshots: Vec::new(), records };
        convert(&mut stored)?;
        let once = (stored.snapshots.clone(), stored.records.clone());
        convert(&mut stored)?;
        assert_eq!((&stored.snapshots, &stored.records), (&once.0, &once.1), "converted twice");
        Ok(stored)
    }

    /// The index and the counter of each entry.
    fn entries(stored: &Stored) -> Vec<(u64, u64)> {
        let of = |entry: &Message| Some((entry.seq?, entry.term.as_ref()?.counter));
        stored.records.iter().filter_map(of).collect()
    }

    #[test]
    fn terms_with_one_counter_keep_their_order_and_a_replaced_tail_is_gone() {
        let (early, late) = (term(5, "n1"), term(5, "n2"));
        let promise =
            format!(r#""type":"PROMISE","content":{{"kind":"kept"}},"term":{}}}"#, term(5, "n3"));
        let chats = (2..=4).map(|seq| entry("CHAT", seq, &early));
        let lines = [entry("NOOP", 1, &early)].into_iter().chain(chats);
        let stored =
            converted(&lines.chain([entry("NOOP", 3, &late), promise]).collect::<Vec<_>>())
                .unwrap();
        assert_eq!((stored.snapshots[0].seq, entries(&stored)), (1, vec![(2, 15), (3, 16)]));
        let vote = RequestVote::Voted { term: 17, voted_for: Some("n3".into()) };
        assert_eq!(stored.records[1].content.parse::<RequestVote>().unwrap(), vote);
    }

    #[test]
    fn only_a_whole_base_becomes_a_snapshot() {
        let term = &term(1, "n1");
        let mut lines: Vec<String> = (7..=9).map(|seq| entry("CHAT", seq, term)).collect();
        lines.push(piece(7, term, 0, "sta"));
        assert_eq!(converted(&lines).unwrap_err(), "the log lacks the entry 1");
        lines.extend([piece(7, term, 1, "te"), piece(8, term, 0, "torn")]);
        let stored = converted(&lines).unwrap();
        assert_eq!((stored.snapshots[0].seq, entries(&stored)), (7, vec![(8, 3), (9, 3)]));
        assert_eq!(stored.snapshots[0].contents.state, Contents::new("", b"state").state);
    }

    #[test]
    fn a_first_entry_that_may_be_uncommitted_gets_no_snapshot() {
        let stored = converted(&[entry("NOOP", 1, &term(1, "n1"))]).unwrap();
        assert_eq!((stored.snapshots.len(), entries(&stored)), (0, vec![]));
    }
}
