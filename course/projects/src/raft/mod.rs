//! The second project: a chat on Raft. Each stage has a file that lists its scenarios.

mod clients;
mod commits;
mod election;
mod fields;
mod framing;
#[path = "../../../programs/raft/src/message.rs"]
pub(crate) mod message;
mod persistence;
mod puppets;
mod reads;
mod replication;
pub(crate) mod simulation;
mod snapshots;
mod steps;
mod timers;
pub(crate) mod watch;

use message::{Body, Entry, Message, Post, Snapshot};

use crate::checks::safety::{FIELDS, Safety};
use crate::harness::{self, Outcome, Protocol, Rule};

type Run = harness::Run<Message>;
pub(crate) type Stage = harness::Stage<Message>;
type Actor = std::sync::Arc<harness::Actor<Message>>;

pub(crate) const STAGES: &[Stage] = &[
    framing::STAGE,
    election::STAGE,
    replication::STAGE,
    persistence::STAGE,
    clients::STAGE,
    simulation::STAGE,
    reads::STAGE,
    snapshots::STAGE,
];

impl Protocol for Message {
    type Observer = Safety;
    const FRAMING: Rule = FIELDS;

    fn sender(&self) -> &str {
        &self.from
    }

    /// `3@2` is the index 3 with the term 2, and `'Hi'@2` an entry of that term.
    fn label(&self) -> Outcome<String> {
        let entry = |entry: &Entry| match &entry.post {
            Some(post) => format!("'{:.12}'@{}", post.text, entry.term),
            None => format!("no-op@{}", entry.term),
        };
        let name = |leader: &Option<String>| leader.clone().unwrap_or("nobody".into());
        Ok(match &self.body {
            Body::RequestVote { term, last_log_index, last_log_term } => {
                format!("REQUEST_VOTE term {term}, last {last_log_index}@{last_log_term}")
            }
            Body::Vote { term, granted } => format!("VOTE term {term}, granted {granted}"),
            Body::AppendEntries(it) => format!(
                "APPEND_ENTRIES term {}, prev {}@{}, {}, commit {}",
                it.term,
                it.prev_log_index,
                it.prev_log_term,
                list(&it.entries, entry),
                it.leader_commit
            ),
            Body::Appended { term, success, index } => {
                format!("APPENDED term {term}, success {success}, index {index}")
            }
            Body::Post { seq, text } => format!("POST #{seq} '{text:.12}'"),
            Body::Posted { seq, position } => format!("POSTED #{seq} at {position}"),
            Body::NotLeader { leader } => format!("NOT_LEADER, {} leads", name(leader)),
            Body::Read { after } => format!("READ after {after}"),
            Body::Messages { posts } => {
                format!("MESSAGES {}", list(posts, |post| format!("'{:.12}'", post.text)))
            }
            Body::GetStatus => "GET_STATUS".into(),
            Body::Status { term, leader } => format!("STATUS term {term}, {} leads", name(leader)),
            Body::Error { reason } => format!("ERROR {reason:.60}"),
            Body::ReadLatest { after } => format!("READ_LATEST after {after}"),
            Body::Probe { term, round } => format!("PROBE term {term}, round {round}"),
            Body::Probed { term, round } => format!("PROBED term {term}, round {round}"),
            Body::InstallSnapshot { term, snapshot } => format!(
                "INSTALL_SNAPSHOT term {term}, last {}@{}",
                snapshot.last_index, snapshot.last_term
            ),
            Body::Forgotten { up_to } => format!("FORGOTTEN up to {up_to}"),
        })
    }

    /// `leader`, `post` and `time` have defaults.
    fn may_hide_a_missing_field(&self) -> bool {
        let is_default = |post: &Post| post.time == 0;
        match &self.body {
            Body::Status { leader, .. } | Body::NotLeader { leader } => leader.is_none(),
            Body::AppendEntries(request) => {
                request.entries.iter().any(|entry| entry.post.as_ref().is_none_or(is_default))
            }
            Body::Messages { posts }
            | Body::InstallSnapshot { snapshot: Snapshot { posts, .. }, .. } => {
                posts.iter().any(is_default)
            }
            _ => false,
        }
    }

    fn is_routine(&self) -> bool {
        !matches!(self.body, Body::Posted { .. } | Body::Vote { granted: true, .. })
    }

    fn sort(&self) -> &'static str {
        match self.body {
            Body::RequestVote { .. } | Body::Vote { .. } => "vote",
            Body::AppendEntries(_) | Body::InstallSnapshot { .. } => "order",
            Body::Appended { .. } | Body::Probed { .. } => "ack",
            Body::Post { .. } | Body::Posted { .. } => "chat",
            _ => "other",
        }
    }

    fn is_unreliable(&self) -> bool {
        true
    }

    fn ping() -> Vec<Message> {
        vec![Message { from: "ping".into(), body: Body::GetStatus }]
    }
}

fn list<T>(items: &[T], show: impl Fn(&T) -> String) -> String {
    let first: Vec<_> = items.iter().take(4).map(show).collect();
    format!("[{}{}]", first.join(" "), if items.len() > 4 { " ..." } else { "" })
}
