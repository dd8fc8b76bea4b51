//! Contents of Raft's messages: the remote procedure calls of the paper, their answers, and records of the server's own log.
//!
//! Terms are plain numbers here, as in the paper; log entries have a whole [`Term`], with the incarnation of their leader. All enums are
//! externally tagged (`{"request": {…}}`), so that the entries in them stay raw JSON.
//!
//! Source: Ongaro and Ousterhout (2014, extended version), Figures 2 and 13; Ongaro (2014), sections 3.10, 4 and 6.4.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::domain::ids::{Incarnation, NodeId, Term};
use crate::protocol::Entry;
use crate::protocol::content::is_zero;

/// `REQUEST_VOTE` (Figure 2; pre-vote: thesis 9.6). In the design `sequencer`, ELECTION asks for a pre-vote, and
/// ELECTION_OK refuses one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RequestVote {
    /// Asks for a vote.
    Request {
        /// The term in which the candidate campaigns, or with `pre_vote` would campaign.
        term: u64,
        /// The index of its last log entry.
        last_log_index: u64,
        /// The term of that entry.
        last_log_term: u64,
        /// The receiver's disk in the candidate's configuration. If the receiver has another disk, it was wiped and is not the voter that
        /// was asked.
        disk: String,
        /// Only asks whether the receiver would vote for the candidate.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pre_vote: bool,
        /// The leader itself asked the candidate to campaign (thesis 3.10), so voters do not protect the leader.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        transfer: bool,
    },
    /// The answer.
    Answer {
        /// The answering server's term.
        term: u64,
        /// The term of the request.
        asked: u64,
        /// Whether the candidate gets the vote.
        vote_granted: bool,
        /// Copied from the request.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pre_vote: bool,
    },
    /// Only as a log record: the current term of this server, and its vote in that term.
    Voted {
        /// `currentTerm` of Figure 2.
        term: u64,
        /// `votedFor` of Figure 2.
        voted_for: Option<NodeId>,
    },
}

/// `APPEND_ENTRIES` (Figure 2).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AppendEntries {
    /// From the leader: the next entries, or none as a heartbeat.
    Request {
        /// The leader's term.
        term: u64,
        /// The leader.
        leader: Incarnation,
        /// The index before the first of `entries`.
        prev_log_index: u64,
        /// The term of the leader's entry there, 0 before the first entry.
        prev_log_term: u64,
        /// The leader of that term, if it is an earlier one. A server that was restored from an old copy can use a term's number again.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        prev_log_leader: Option<Incarnation>,
        /// The entries, in order.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        entries: Vec<Entry>,
        /// The leader's commit index.
        leader_commit: u64,
        /// The number of the leader's last check that it still leads: each check asks all servers (thesis 6.4).
        round: u64,
        /// How many voters have the leader's log up to `leader_commit`, the leader included.
        #[serde(default, skip_serializing_if = "is_zero")]
        holders: u64,
        /// With `--ack leader`: entries up to here are on the leader's disk, which is enough to acknowledge them. Else 0.
        #[serde(default, skip_serializing_if = "is_zero")]
        leader_synced: u64,
    },
    /// The follower's log equals the leader's up to `match_index`, and is on disk.
    Accepted {
        /// The answering server's term.
        term: u64,
        /// The last index up to which its log equals the leader's and is synced.
        match_index: u64,
        /// The highest round that it has received from this leader.
        round: u64,
        /// Its disk. The answer counts only if this is the disk in the configuration.
        disk: String,
    },
    /// The follower has no matching entry at `prev_log_index`, or the leader's term is over.
    Rejected {
        /// The answering server's term.
        term: u64,
        /// The `prev_log_index` of the request.
        prev_log_index: u64,
        /// The term of the follower's entry at that index; absent if its log is too short (5.3, last paragraphs).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        conflict_term: Option<u64>,
        /// The first index of that term, or the index after the end of the log.
        conflict_index: u64,
        /// The highest round that it has received from this leader.
        round: u64,
        /// Its disk.
        disk: String,
    },
}

/// `INSTALL_SNAPSHOT` (section 7, Figure 13).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InstallSnapshot {
    /// From the leader: a piece of its snapshot.
    Request {
        /// The leader's term.
        term: u64,
        /// The leader.
        leader: Incarnation,
        /// The snapshot's metadata.
        head: SnapshotHead,
        /// The offset of the piece, in bytes.
        offset: u64,
        /// The piece.
        data: HexBytes,
    },
    /// Asks for the piece at `offset`; the length of the snapshot if it is complete.
    Answer {
        /// The answering server's term.
        term: u64,
        /// The snapshot, by the index of its last entry.
        last_included_index: u64,
        /// How much of it has arrived, in bytes.
        offset: u64,
        /// The answering server's disk.
        disk: String,
    },
    /// Only as a log record: the log restarts after this snapshot, which came from the leader and is on disk.
    Installed {
        /// The snapshot's metadata.
        head: SnapshotHead,
    },
}

/// A snapshot's metadata: the entries that it replaces, and its length and checksum.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SnapshotHead {
    /// The index of the last entry that it replaces.
    pub last_included_index: u64,
    /// The term of that entry.
    pub last_included_term: Option<Term>,
    /// The configuration as of that entry (thesis 5).
    pub configuration: Configuration,
    /// The length of the snapshot, in bytes.
    pub total: u64,
    /// CRC-32 (IEEE) of the snapshot.
    pub checksum: u32,
}

/// `TIMEOUT_NOW` (thesis 3.10): the receiver campaigns at once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimeoutNow {
    /// The term of the leader that hands over.
    pub term: u64,
}

/// `COORDINATOR` (design `sequencer`): a new leader has committed its first entry.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NewLeader {
    /// Its term.
    pub term: Term,
}

/// `FORGET` as an entry of the log (`--retain`): all servers drop the messages up to an index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Forget {
    /// The last of these messages.
    pub up_to: u64,
    /// Its time, in milliseconds since 1970.
    pub until_ms: u64,
}

/// `ERASE` as an entry of the log. The leader appends it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Erase {
    /// Drops the old messages of the entry's room (`--retain-room`).
    Old(Forget),
    /// Deletes the message at this index of the entry's room, because its account was removed, or a later export lacks it.
    Message(u64),
    /// All messages are deleted of the account that the entry at this index has removed.
    Finished(u64),
}

/// `READ_INDEX` (thesis 6.4): how far must I be to read?
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReadIndex {
    /// The request to the leader.
    Request {
        /// The asking incarnation, so that an answer to an earlier one is ignored.
        reader: Incarnation,
        /// The number of the request, unique for this reader.
        token: u64,
    },
    /// The leader's answer.
    Answer {
        /// The incarnation that asked.
        reader: Incarnation,
        /// The number of the request.
        token: u64,
        /// The reader may read once it has applied this index.
        index: u64,
    },
}

/// MEMBERS as a log entry: the members, by node id. A server is identified by its id *and* its disk: the same id with another disk is
/// another server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Configuration {
    /// The voters, each with the random name of its data folder.
    pub voters: BTreeMap<NodeId, String>,
    /// Servers that only receive the log (thesis 4.2.1).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub learners: BTreeMap<NodeId, Learner>,
    /// Removed servers, each with its disk at that time. Only an operator can add one again, unless it has another disk.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub removed: BTreeMap<NodeId, String>,
}

/// A server that receives the log and does not vote.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Learner {
    /// The random name of its data folder.
    pub disk: String,
    /// Whether it becomes a voter as soon as it has caught up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub promote: bool,
}

impl Configuration {
    /// The disk of a voter or learner.
    pub(crate) fn disk_of(&self, node_id: &NodeId) -> Option<&str> {
        let learner = || self.learners.get(node_id).map(|learner| learner.disk.as_str());
        self.voters.get(node_id).map(String::as_str).or_else(learner)
    }

    /// Voters and learners.
    pub fn members(&self) -> impl Iterator<Item = &NodeId> {
        self.voters.keys().chain(self.learners.keys())
    }

    /// Whether the voters for which `says_yes` holds are a majority. There is no majority without voters.
    pub(crate) fn is_majority(&self, says_yes: impl Fn(&NodeId) -> bool) -> bool {
        let yes = self.voters.keys().filter(|node_id| says_yes(node_id)).count();
        2 * yes > self.voters.len()
    }
}

/// Bytes that are serialised as hexadecimal digits, so that JSON can carry any bytes, split anywhere.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct HexBytes(#[serde(with = "hex")] pub Vec<u8>);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_travel_as_hex_digits() {
        let bytes = HexBytes(vec![0, 0x9f, 0xff]);
        assert_eq!(serde_json::to_string(&bytes).unwrap(), r#""009fff""#);
        assert_eq!(serde_json::from_str::<HexBytes>(r#""009fff""#).unwrap(), bytes);
        for wrong in [r#""0""#, r#""0g""#, r#""+1""#, "7"] {
            assert!(serde_json::from_str::<HexBytes>(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_empty_configuration_has_no_majority() {
        assert!(!Configuration::default().is_majority(|_| true));
        let mut two = Configuration::default();
        two.voters.insert("n1".into(), "a".into());
        two.voters.insert("n2".into(), "b".into());
        assert!(!two.is_majority(|node_id| node_id.as_str() == "n1"));
        assert!(two.is_majority(|_| true));
    }
}
