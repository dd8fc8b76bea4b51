//! What servers and clients say. The fields are those of Figure 2 in the Raft paper.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// One JSON object, such as `{"from":"n2","type":"VOTE","term":3,"granted":true}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Message {
    /// The id of the server or client that sends it.
    pub(crate) from: String,
    #[serde(flatten)]
    pub(crate) body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Body {
    /// A candidate asks for a vote.
    RequestVote { term: u64, last_log_index: usize, last_log_term: u64 },
    /// The answer.
    Vote { term: u64, granted: bool },
    /// The leader replicates its log. Without entries, this is a heartbeat.
    AppendEntries(AppendEntries),
    /// The answer. On success the logs agree up to `index`. Otherwise the leader should try that
    /// index as its next `prev_log_index`.
    Appended { term: u64, success: bool, index: usize },

    /// A client writes its message number `seq`.
    Post { seq: u64, text: String },
    /// The message is committed, and has this position in the chat. The first position is 1.
    Posted { seq: u64, position: usize },
    /// The client should repeat its POST at another server.
    NotLeader { leader: Option<String> },
    /// A client asks for the messages after this position.
    Read { after: usize },
    /// The answer.
    Messages { posts: Vec<Post> },
    /// Anybody asks how a server is.
    GetStatus,
    /// The answer. A server that leads names itself.
    Status { term: u64, leader: Option<String> },
    /// The request is refused, and would be refused again.
    Error { reason: String },

    // Only linearizable reads and snapshots need the rest.
    /// As READ, but the answer has every message that was confirmed before the request.
    ReadLatest { after: usize },
    /// The leader asks whether its term is still the latest.
    Probe { term: u64, round: u64 },
    /// The answer. A refusal has the round 0.
    Probed { term: u64, round: u64 },
    /// Replaces entries that the leader has discarded. The answer is APPENDED.
    InstallSnapshot { term: u64, snapshot: Snapshot },
    /// Answers a read: the chat no longer has the messages up to this position.
    Forgotten { up_to: usize },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AppendEntries {
    pub(crate) term: u64,
    /// The entry before `entries`. The first entry of a log has the index 1.
    pub(crate) prev_log_index: usize,
    pub(crate) prev_log_term: u64,
    pub(crate) entries: Vec<Entry>,
    pub(crate) leader_commit: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entry {
    /// The term of the leader that appended it.
    pub(crate) term: u64,
    /// `None` in the no-op with which each leader begins.
    pub(crate) post: Option<Post>,
}

/// A message in the chat. `client` and `seq` identify it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Post {
    pub(crate) client: String,
    pub(crate) seq: u64,
    pub(crate) text: String,
    /// The leader's clock, in milliseconds since 1970. It is for people, and orders nothing.
    #[serde(default)]
    pub(crate) time: i64,
}

/// The chat after applying the entries up to `last_index`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Snapshot {
    pub(crate) last_index: usize,
    /// The term of the entry at `last_index`.
    pub(crate) last_term: u64,
    /// The number of messages before `posts`.
    pub(crate) forgotten: usize,
    pub(crate) posts: Vec<Post>,
    pub(crate) clients: BTreeMap<String, Latest>,
}

/// A client's latest message in the chat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Latest {
    pub(crate) seq: u64,
    pub(crate) position: usize,
}

impl Body {
    /// The sender's term, if this is a message between servers.
    pub(crate) fn term(&self) -> Option<u64> {
        match self {
            Body::RequestVote { term, .. }
            | Body::Vote { term, .. }
            | Body::AppendEntries(AppendEntries { term, .. })
            | Body::Appended { term, .. }
            | Body::Probe { term, .. }
            | Body::Probed { term, .. }
            | Body::InstallSnapshot { term, .. } => Some(*term),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_one_flat_object() {
        let json = r#"{"from":"n1","type":"APPEND_ENTRIES","term":2,"prev_log_index":0,"prev_log_term":0,"entries":[{"term":2,"post":null}],"leader_commit":0}"#;
        let message: Message = serde_json::from_str(json).unwrap();
        assert_eq!(message.body.term(), Some(2));
        assert_eq!(serde_json::to_string(&message).unwrap(), json);
    }
}
