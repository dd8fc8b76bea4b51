//! Stage 1: terms, votes and heartbeats.

use super::message::Body;
use super::puppets::Puppets;
use super::steps::{FIVE, THREE, leader, start, status, without};
use super::{Run, Stage};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    name: "election",
    scenarios: &[
        ("a server votes once in a term, and refuses old terms", votes),
        ("a candidate needs a majority of different voters in its term", majority),
        ("a leader stays while it lives, and is replaced when it dies", failover),
        ("a leader that was paused or cut off follows its successor", successor),
    ],
};

fn votes(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    require(puppets.vote("n2", 100, (0, 0))?.1, "n1 refuses the first candidate of a new term.")?;
    require(!puppets.vote("n3", 100, (0, 0))?.1, "n1 votes twice in one term.")?;
    require(
        puppets.vote("n2", 100, (0, 0))? != (100, false),
        "n1 refuses a repeated request of the candidate for which it has voted.",
    )?;
    require(puppets.vote("n3", 200, (0, 0))?.1, "n1 refuses n3. A new term frees the vote.")?;
    require(
        puppets.append("n2", 100, (0, 0), &[], 0)?.is_none(),
        "n1 accepts the leader of an old term.",
    )?;
    require(
        puppets.append("n3", 300, (0, 0), &[], 0)?.is_some(),
        "n1 refuses the leader of a new term.",
    )?;
    require(!puppets.vote("n2", 250, (0, 0))?.1, "n1 votes for the candidate of an old term.")
}

fn majority(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &FIVE)?;
    let leads = || status(run, "n1").is_ok_and(|(_, leader)| leader.as_deref() == Some("n1"));
    for (voter, age, granted, complaint) in [
        ("n2", 0, true, "n1 leads with two voters of five. A repeated vote counts once."),
        ("n3", 0, false, "n1 has counted a refusal as a vote."),
        ("n4", 1, true, "n1 has counted a vote of an earlier term."),
    ] {
        let term = puppets.campaign()?;
        puppets.tell("n2", Body::Vote { term, granted: true })?;
        puppets.tell(voter, Body::Vote { term: term.saturating_sub(age), granted })?;
        run.during(500, complaint, || !leads())?;
    }
    let term = puppets.elect(&["n2", "n3"])?;
    puppets
        .tell("n5", Body::Appended { term: term.saturating_add(100), success: false, index: 0 })?;
    run.until(
        "n1 still leads. A higher term in any message ends its own, also in an answer.",
        || !leads(),
    )
}

fn failover(run: &Run) -> Outcome {
    start(run, &THREE, &THREE)?;
    // A busy machine can cause an election, so the cluster has several chances.
    let first = run.eventually(|| {
        let first = leader(run, &THREE)?;
        let before = status(run, first);
        let complaint =
            "The term changes without a fault. Each heartbeat restarts the election timer.";
        run.during(3000, complaint, || status(run, first) == before).map(|()| first)
    })?;
    run.kill(first);
    leader(run, &without(&THREE, first)).map(drop)
}

fn successor(run: &Run) -> Outcome {
    start(run, &THREE, &THREE)?;
    let first = leader(run, &THREE)?;
    run.pause(first, || leader(run, &without(&THREE, first)))?;
    let second = leader(run, &THREE)?;
    run.links.cut(&[second], &without(&THREE, second));
    leader(run, &without(&THREE, second))?;
    run.links.heal();
    leader(run, &THREE).map(drop)
}
