//! Describes servers and messages for the scripts.

use super::*;

/// The description of a server: its state and its leader.
pub(super) fn told(node: &RaftNode) -> String {
    let mut text = format!("{} term={}", node.state(), node.current_term());
    if let Some(leader) = node.leader() {
        _ = write!(text, " leader={leader}");
    }
    text
}

pub(super) fn entry_text(entry: &Message) -> String {
    let (seq, term) = (entry.seq.unwrap_or(0), entry.term.as_ref().map_or(0, |term| term.counter));
    let what = match entry.record_type() {
        RecordType::Members => {
            let Configuration { voters, learners, .. } =
                entry.content.parse().expect("members are written by servers");
            let names =
                |ids: Vec<&NodeId>| ids.iter().map(|id| id.as_str()).collect::<Vec<_>>().join(" ");
            let voters = names(voters.keys().collect());
            if learners.is_empty() {
                format!("members {voters}")
            } else {
                format!("members {voters}, {} learns", names(learners.keys().collect()))
            }
        }
        RecordType::Noop => "noop".into(),
        _ => entry.message_id.clone(),
    };
    format!("{seq}@{term} {what}")
}

pub(super) fn describe(msg: &Envelope) -> String {
    match msg.type_name() {
        "REQUEST_VOTE" => describe_vote(msg),
        "ELECTION" => format!("ELECTION: {}", describe_vote(msg)),
        "ELECTION_OK" => "ELECTION_OK: I campaign".into(),
        "COORDINATOR" => {
            let NewLeader { term } = msg.content.parse().expect("readable");
            format!("COORDINATOR term={}", term.counter)
        }
        "APPEND_ENTRIES" => describe_append(msg),
        "INSTALL_SNAPSHOT" => match msg.content.parse().expect("readable") {
            InstallSnapshot::Request { head, offset, data, .. } => format!(
                "snapshot up to {}, bytes {offset} to {} of {}",
                head.last_included_index,
                offset + data.0.len() as u64,
                head.total
            ),
            InstallSnapshot::Answer { offset, .. } => format!("has {offset} bytes of the snapshot"),
            InstallSnapshot::Installed { .. } => "a record".into(),
        },
        "TIMEOUT_NOW" => {
            let TimeoutNow { term } = msg.content.parse().expect("readable");
            format!("timeout now term={term}")
        }
        "READ_INDEX" => match msg.content.parse().expect("readable") {
            ReadIndex::Request { token, .. } => format!("read {token}?"),
            ReadIndex::Answer { token, index, .. } => format!("read {token} at {index}"),
        },
        other => other.to_string(),
    }
}

pub(super) fn describe_vote(msg: &Envelope) -> String {
    match msg.content.parse().expect("readable") {
        RequestVote::Request {
            term, last_log_index, last_log_term, pre_vote, transfer, ..
        } => {
            let what = if pre_vote { "would you vote" } else { "vote" };
            let why = if transfer { " (the leader asked me to)" } else { "" };
            format!("{what}? term={term} last={last_log_index}@{last_log_term}{why}")
        }
        RequestVote::Answer { term, asked, vote_granted, pre_vote } => {
            let would = if pre_vote { "would vote" } else { "vote" };
            let answer = if vote_granted { "yes" } else { "no" };
            let own = if term == asked { String::new() } else { format!(" (term {term} here)") };
            format!("{would} in term {asked}: {answer}{own}")
        }
        RequestVote::Voted { .. } => "a record".into(),
    }
}

pub(super) fn describe_append(msg: &Envelope) -> String {
    match msg.content.parse().expect("readable") {
        AppendEntries::Request {
            term,
            prev_log_index,
            prev_log_term,
            entries,
            leader_commit,
            ..
        } => {
            let entries: Vec<String> = entries.iter().map(|entry| entry_text(entry)).collect();
            format!(
                "append term={term} after {prev_log_index}@{prev_log_term} [{}] commit={leader_commit}",
                entries.join(", ")
            )
        }
        AppendEntries::Accepted { term, match_index, .. } => {
            format!("accepted term={term} match={match_index}")
        }
        AppendEntries::Rejected { term, prev_log_index, conflict_term, conflict_index, .. } => {
            let why = conflict_term.map_or_else(
                || format!("my log goes on at {conflict_index}"),
                |conflict| format!("term {conflict} begins at {conflict_index}"),
            );
            format!("rejected term={term} at {prev_log_index}: {why}")
        }
    }
}
