//! Raft's messages and logs as the page shows them, for the small Raft and for a student's.

use serde_json::Value;

use super::node::{Packet, id_of, with_log};
use crate::checks::Event;
use crate::message::{AppendEntries, Body, Entry, Message};

pub(crate) const NODES: usize = 5;
pub(crate) const READ_WAITS: &str = "read waits";

/// `is_routine` says that a timer or a heartbeat has caused the message.
///
/// `event` is that cause, and `vote` the sender's vote. They tell the reason for a refusal.
pub(crate) fn packet(
    to: &str,
    body: Body,
    is_routine: bool,
    event: &Event,
    vote: Option<&str>,
) -> Packet {
    let ((mut text, sort, _), mut label) = (describe(&body), label(&body));
    if let Event::Message(request, _) = event
        && let Some(reason) = refusal(request, &body, vote)
    {
        (text, label) = (format!("{text}: {reason}"), format!("{label}\n{reason}"));
    }
    let is_routine = is_routine && !matches!(body, Body::Appended { success: false, .. });
    Packet { to: id_of(to), text, label, sort, is_routine, body: Box::new(body) }
}

/// Why `answer` refuses `request`, if it does.
fn refusal(request: &Message, answer: &Body, vote: Option<&str>) -> Option<String> {
    let (Body::Vote { term, granted: false }
    | Body::Appended { term, success: false, .. }
    | Body::Probed { term, round: 0 }) = answer
    else {
        return None;
    };
    Some(match (&request.body, vote.filter(|candidate| *candidate != request.from)) {
        (body, _) if body.term()? < *term => format!("old term {}", body.term()?),
        (Body::AppendEntries(append), _) => format!("lacks {}", previous(append)),
        (Body::RequestVote { .. }, Some(other)) => format!("voted for {other}"),
        (Body::RequestVote { .. }, None) => "log too old".into(),
        _ => return None,
    })
}

/// The entry that the consistency check compares.
fn previous(append: &AppendEntries) -> String {
    format!("#{} t{}", append.prev_log_index, append.prev_log_term)
}

pub(crate) fn is_heartbeat(body: &Body) -> bool {
    matches!(body, Body::AppendEntries(request) if request.entries.is_empty())
}

/// What stands beside a server that has given this answer to a read.
pub(crate) fn read_note(answer: &Body) -> String {
    match answer {
        Body::Messages { posts } => {
            format!("read: {:.8}", posts.last().map_or("nothing", |post| &post.text))
        }
        Body::Forgotten { .. } => "read: too old".into(),
        _ => "read refused".into(),
    }
}

/// `state` with a snapshot up to the index `compacted`, and the entries after it.
pub(crate) fn with_entries<'a>(
    state: Value,
    compacted: usize,
    entries: impl Iterator<Item = &'a Entry>,
) -> Value {
    let mut state = with_log(state, entries.map(|entry| (Some(entry.term), text_of(entry))));
    if compacted > 0 {
        let skipped = state["skipped"].as_u64().unwrap_or(0).saturating_add(compacted as u64);
        (state["skipped"], state["snapshot"]) = (skipped.into(), compacted.into());
    }
    state
}

fn text_of(entry: &Entry) -> &str {
    entry.post.as_ref().map_or("no-op", |post| &post.text)
}

fn label(body: &Body) -> String {
    match body {
        Body::RequestVote { term, .. } => format!("Vote?\nterm {term}"),
        Body::Vote { granted, .. } => if *granted { "Yes" } else { "No" }.into(),
        Body::AppendEntries(request) => match request.entries.first() {
            Some(entry) => {
                let index = request.prev_log_index.saturating_add(1);
                format!("Append #{index}\n{}\nprev {}", text_of(entry), previous(request))
            }
            None => "♥".into(),
        },
        Body::Appended { success: true, index, .. } => format!("OK #{index}"),
        Body::Probe { round, .. } => format!("Probe\nround {round}"),
        Body::Appended { .. } | Body::Probed { round: 0, .. } => "Refused".into(),
        Body::Probed { round, .. } => format!("OK\nround {round}"),
        Body::InstallSnapshot { snapshot, .. } => format!("Snapshot\nto #{}", snapshot.last_index),
        _ => unreachable!("the other messages are for clients"),
    }
}

/// The words, the colour and the handler of a message.
pub(crate) fn describe(body: &Body) -> (String, &'static str, &'static str) {
    match body {
        Body::RequestVote { term, last_log_index, last_log_term } => {
            let text = format!("REQUEST_VOTE term {term}, last #{last_log_index} t{last_log_term}");
            (text, "vote", "election.rs: handle_request_vote")
        }
        Body::Vote { term, granted: true } => {
            (format!("VOTE term {term}, granted"), "vote", "election.rs: count_vote")
        }
        Body::Vote { term, .. } => (format!("VOTE term {term}, refused"), "error", DISPATCH),
        Body::AppendEntries(request) => {
            let (term, index, commit) =
                (request.term, request.prev_log_index, request.leader_commit);
            let (what, sort) = match request.entries.first() {
                Some(entry) => (
                    format!("#{} t{} “{}”", index.saturating_add(1), entry.term, text_of(entry)),
                    "order",
                ),
                None => ("no entry".into(), "beat"),
            };
            let previous = previous(request);
            let text =
                format!("APPEND_ENTRIES term {term}, {what}, prev {previous}, commit {commit}");
            (text, sort, "replication.rs: handle_append_entries")
        }
        Body::Appended { term, success, index } => {
            let (verb, sort) =
                if *success { ("OK up to", "ack") } else { ("refused, go back to", "error") };
            (
                format!("APPENDED term {term}, {verb} #{index}"),
                sort,
                "replication.rs: handle_appended",
            )
        }
        Body::Probe { term, round } => {
            (format!("PROBE term {term}, round {round}"), "vote", DISPATCH)
        }
        Body::Probed { term, round } => {
            let sort = if *round == 0 { "error" } else { "ack" };
            (format!("PROBED term {term}, round {round}"), sort, "reads.rs: handle_probed")
        }
        Body::InstallSnapshot { term, snapshot } => {
            let (index, last_term) = (snapshot.last_index, snapshot.last_term);
            let text = format!("INSTALL_SNAPSHOT term {term}, up to #{index} t{last_term}");
            (text, "order", "snapshots.rs: handle_install_snapshot")
        }
        _ => unreachable!("the other messages are for clients"),
    }
}

pub(crate) const DISPATCH: &str = "mod.rs: receive";
