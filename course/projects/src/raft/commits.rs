//! The scenarios of stage 2 in which n1 leads followers that the grader plays.

use super::message::Body;
use super::puppets::{Puppets, entry};
use super::steps::{FIVE, THREE, confirms, shows, texts};
use super::{Run, fields};
use crate::harness::Outcome;

fn commits_nothing(run: &Run, complaint: &str) -> Outcome {
    run.during(1000, complaint, || texts(run, "n1").unwrap_or_default().is_empty())
}

/// The entry is one copy short of a majority, and gets all answers that must not count.
pub(super) fn majority<const SIZE: usize>(run: &Run) -> Outcome {
    let (puppets, followers) = (Puppets::start(run, &FIVE[..SIZE])?, &FIVE[1..=SIZE / 2]);
    let term = puppets.elect(followers)?;
    run.trace.note("a vote arrives after the election");
    puppets.tell(followers[0], Body::Vote { term, granted: true })?;
    run.cite("2.3");
    let alice = puppets.propose(followers, term)?;
    run.cite("2.7");
    let (last, others) = (followers[0], &followers[1..]);
    others.iter().chain(others).try_for_each(|id| puppets.acknowledge(id, term, 2))?;
    puppets.acknowledge(last, term, 1)?;
    commits_nothing(run, "n1 commits an entry that no majority has.")?;
    puppets.acknowledge(last, term, 2)?;
    shows(run, "n1", &["Hi"], "A majority has the entry, with the leader.")?;
    confirms(run.cite("2.9"), &alice, "n1 has applied the entry.")
}

pub(super) fn second_term(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &FIVE)?;
    let first = puppets.elect(&["n2", "n3"])?;
    run.cite("2.3");
    let alice = puppets.propose(&["n2"], first)?;
    run.cite("2.7");
    puppets.acknowledge("n2", first, 2)?;
    commits_nothing(run, "n1 commits an entry that no majority has.")?;
    let between = first.saturating_add(100);
    puppets.append("n3", between, (0, 0), &[entry(between, 2, "other")], 0)?;
    let answer = run
        .cite("2.9")
        .wait("n1 no longer leads, and lets alice wait.", || alice.take(|_| true))?;
    fields::is_refusal(&answer.body, &[None, Some("n3")], "n1 no longer leads")?;
    run.cite("2.7");

    let second = puppets.elect(&["n4", "n5"])?;
    puppets.follow("n4", second, 1, 2)?;
    puppets.acknowledge("n4", second, 2)?;
    run.trace.note("an answer from n1's first term arrives again");
    puppets.acknowledge("n2", first, 2)?;
    commits_nothing(run, "n1 counts what n2 had in an earlier term.")?;
    puppets.follow("n5", second, 1, 2)?;
    puppets.acknowledge("n5", second, 2)?;
    shows(run, "n1", &["other"], "Three of five servers have the no-op.")
}

pub(super) fn catch_up(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let log: Vec<_> = (1..=34).map(|seq| entry(100, seq, "a")).collect();
    puppets.append("n3", 100, (0, 0), &log[..17], 0)?;
    puppets.append("n3", 200, (17, 100), &log[17..], 0)?;
    let term = puppets.elect(&["n2"])?;
    run.cite("2.4");
    puppets.follow("n2", term, 0, 35)?;
    run.cite("2.7");
    puppets.acknowledge("n2", term, 35)?;
    shows(run, "n1", &["a"; 34], "The no-op is on a majority.")
}

pub(super) fn figure_8(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    puppets.append("n3", 100, (0, 0), &[entry(100, 1, "old")], 0)?;
    let term = puppets.elect(&["n2"])?;
    run.cite("2.2").until("The new leader does not send a no-op of its own term.", || {
        let has_no_op = |body: &Body| matches!(body, Body::AppendEntries(it) if it.entries.iter().any(|e| e.term == term));
        // A leader may send entries only after it has found where the logs agree.
        let _ = puppets.tell("n2", Body::Appended { term, success: true, index: 1 });
        puppets.received("n2").iter().any(has_no_op)
    })?;
    let complaint = "n1 commits an entry of an earlier term because a majority has it. See Figure 8 of the paper.";
    commits_nothing(run.cite("2.7"), complaint)?;
    puppets.tell("n2", Body::Appended { term, success: true, index: 2 })?;
    shows(run, "n1", &["old"], "The no-op is on a majority, and commits all entries before it.")
}
