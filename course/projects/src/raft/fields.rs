//! The steps that compare what clients send and get with its source, field by field.

use std::time::{SystemTime, UNIX_EPOCH};

use super::Run;
use super::message::{Body, Post};
use super::puppets::Puppets;
use super::steps::{THREE, call, difference, kept, send, status};
use crate::harness::{Outcome, require};

/// The longest text that a server must accept.
const TEXT_BYTES_MAX: usize = 4096;
const DAY_MILLIS: u128 = 86_400_000;

/// Checks that `answer` is a `NOT_LEADER` that names one of `leaders`. `reason` says why.
pub(super) fn is_refusal(answer: &Body, leaders: &[Option<&str>], reason: &str) -> Outcome {
    let Body::NotLeader { leader } = answer else {
        return Err(format!("{reason}, so the answer must be NOT_LEADER."));
    };
    let names: Vec<_> = leaders.iter().map(|leader| leader.unwrap_or("null")).collect();
    require(
        leaders.contains(&leader.as_deref()),
        format!(
            "{reason}. The `leader` of its NOT_LEADER is {:.64}, and must be {}: the leader of its present term, if it knows one.",
            leader.as_deref().unwrap_or("null"),
            names.join(" or ")
        ),
    )
}

/// Checks whom n1 names when it refuses `request`: as a voter, as a follower, and as a candidate.
/// The script's earlier terms must be below 10,000.
pub(super) fn refusals(run: &Run, puppets: &Puppets, request: &Body) -> Outcome {
    let mut term = 10_000;
    // If n1 campaigns in between, it rightly forgets n2. Then the attempt says nothing.
    run.eventually(|| {
        term += 100;
        puppets.vote("n3", term, (1, term - 1))?;
        let as_voter = call(run, "n1", request.clone())?;
        puppets.append("n2", term, (0, 0), &[], 0)?;
        let as_follower = call(run, "n1", request.clone())?;
        require(status(run, "n1")?.0 == term, "n1 campaigns although it hears its leader.")?;
        Ok(is_refusal(&as_voter, &[None], "n1 has only voted in its term")
            .and_then(|()| is_refusal(&as_follower, &[Some("n2")], "n1 follows n2")))
    })??;
    run.until("n1 does not campaign.", || puppets.campaigns().last() > Some(&term))?;
    is_refusal(&call(run, "n1", request.clone())?, &[None], "n1 campaigns")
}

/// Checks that n1 shows each message as its committed entry has it.
pub(super) fn shows_its_entries(run: &Run) -> Outcome {
    let committed = run.trace.observer.lock().history.committed.clone();
    let posts: Vec<_> = committed.into_iter().filter_map(|(entry, _)| entry.post).collect();
    for shown in kept(run, "n1")?.1 {
        let original =
            posts.iter().find(|post| post.client == shown.client && post.seq == shown.seq);
        if let Some(difference) = original.and_then(|original| difference(&shown, original)) {
            return Err(format!(
                "n1 shows another message than its entry has: {difference}. A post never changes, not even its `time`."
            ));
        }
    }
    Ok(())
}

/// Follows each POST into its entry, its confirmation and the chat. No two of its numbers agree.
pub(super) fn posts(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let term = puppets.elect(&["n2"])?;
    run.cite("2.2");
    puppets.follow("n2", term, 0, 1)?;
    let no_op = run.trace.observer.lock().history.entry((1, term)).cloned();
    let complaint = format!("n1 leads term {term}, and its first entry is no no-op of that term.");
    run.require("2.2", no_op.is_some_and(|entry| entry.post.is_none()), complaint)?;
    names_previous_terms(run, &puppets, term)?;

    let longest = "é".repeat(TEXT_BYTES_MAX / 2);
    let written =
        [("alice", 1, " a, b; \"É\" \\n 🦀 "), ("Zoë", 1, longest.as_str()), ("Zoë", 2, "Hi")];
    for (position, (name, seq, text)) in (1..).zip(written) {
        let client = send(run, name, "n1", Body::Post { seq, text: text.into() })?;
        let index = position + 1;
        run.cite("2.2");
        puppets.follow("n2", term, position, index)?;
        let entry = run.trace.observer.lock().history.entry((index, term)).cloned();
        let Some(post) = entry.and_then(|entry| entry.post) else {
            return Err(format!("n1 has no entry {index}@{term} with the POST of {name}."));
        };
        let expected = Post { client: name.into(), seq, text: text.into(), time: post.time };
        if let Some(difference) = difference(&post, &expected) {
            return Err(format!("The entry differs from the POST of {name}: {difference}."));
        }
        let complaint = "is neither 0 nor the milliseconds since 1970";
        require(is_time(post.time), format!("The `time` {} {complaint}.", post.time))?;

        puppets.acknowledge("n2", term, index)?;
        let complaint = format!("{name} does not get POSTED #{seq} at position {position}.");
        // Once n1 has confirmed a message, what is left to get wrong is the position.
        run.cite(if position == 1 { "2.9" } else { "2.8" });
        let answer = run.wait(&complaint, || client.take(|_| true))?.body;
        let has_seq = matches!(answer, Body::Posted { seq: own, .. } if own == seq);
        run.require("2.9", has_seq, &complaint)?;
        run.require("2.8", answer == Body::Posted { seq, position }, complaint)?;
    }
    shows_its_entries(run.cite("2.8"))?;
    run.cite("2.3").until(
        "n1 has committed index 4, and does not send that as leader_commit.",
        || {
            let has_it =
                |body: &Body| matches!(body, Body::AppendEntries(sent) if sent.leader_commit == 4);
            puppets.received("n2").iter().any(has_it)
        },
    )?;

    names_previous_terms(run, &puppets, term)?;

    // A server may refuse this text. The reader of frames then checks the fields of its ERROR.
    let client = send(run, "bob", "n1", Body::Post { seq: 1, text: longest + "e" })?;
    run.cite("2.2").until("n1 neither appends nor refuses a text of 4,097 bytes.", || {
        let is_refused = client.take(|m| matches!(m.body, Body::Error { .. })).is_some();
        is_refused || puppets.last_sent("n2") > 4
    })
}

/// Checks `prev_log_term` in the requests of a leader whose whole log is of `term`.
fn names_previous_terms(run: &Run, puppets: &Puppets, term: u64) -> Outcome {
    puppets.received("n2").iter().try_for_each(|body| {
        let Body::AppendEntries(request) = body else { return Ok(()) };
        let (index, named) = (request.prev_log_index, request.prev_log_term);
        let own = if index == 0 { 0 } else { term };
        let complaint =
            format!("n1 sends the prev_log_term {named}, and has {own} at index {index}.");
        run.require("2.3", named == own, complaint)
    })
}

fn is_time(millis: i64) -> bool {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    millis == 0 || u128::try_from(millis).is_ok_and(|millis| millis.abs_diff(now) < DAY_MILLIS)
}
