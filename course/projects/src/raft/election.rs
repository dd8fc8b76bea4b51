//! Stage 1: terms, votes and heartbeats.

use super::message::Body;
use super::puppets::Puppets;
use super::steps::{FIVE, THREE, leader, start, status, without};
use super::{Run, Stage, timers};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    number: 1,
    name: "election",
    scenarios: &[
        ("1.1, 1.2 and 1.5", "a server votes once in a term, and refuses old terms", votes),
        (
            "1.1, 1.6 and 1.8",
            "a candidate needs a majority of different voters in its term",
            majority::<5>,
        ),
        (
            "1.3, 1.4 and 1.7",
            "a leader stays while it lives, and is replaced when it dies",
            failover,
        ),
        ("1.1 and 1.7", "a leader that was paused or cut off follows its successor", successor),
        ("1.6", "two votes of four are no majority", majority::<4>),
        ("1.5 and 1.7", "a candidate follows the winner of its term, and keeps its vote", loser),
        ("1.3 and 1.4", "a refused request does not delay a campaign", timers::refusals),
        ("1.3", "a granted vote delays a campaign", timers::granted_votes),
        ("1.3", "each timeout is random", timers::random),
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
    puppets.append("n2", 100, (0, 0), &[], 0)?;
    require(!puppets.vote("n3", 100, (0, 0))?.1, "n1 forgets its vote when it gets a heartbeat.")?;
    require(puppets.vote("n3", 200, (0, 0))?.1, "n1 refuses n3. A new term frees the vote.")?;
    require(status(run, "n1")?.1.is_none(), "n1 names the leader of an earlier term.")?;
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

fn majority<const SIZE: usize>(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &FIVE[..SIZE])?;
    let leads = || status(run, "n1").is_ok_and(|(_, leader)| leader.as_deref() == Some("n1"));
    for (voter, age, granted, complaint) in [
        ("n2", 0, true, "n1 leads with two voters. A repeated vote counts once."),
        ("n3", 0, false, "n1 has counted a refusal as a vote."),
        ("n4", 1, true, "n1 has counted a vote of an earlier term."),
    ] {
        let term = puppets.campaign()?;
        puppets.tell("n2", Body::Vote { term, granted: true })?;
        puppets.tell(voter, Body::Vote { term: term.saturating_sub(age), granted })?;
        run.during(500, complaint, || !leads())?;
    }
    let earlier = puppets.campaign()?;
    let term = run.wait("n1 does not campaign again.", || {
        puppets.campaigns().pop().filter(|it| *it > earlier)
    })?;
    puppets.tell("n3", Body::Vote { term, granted: true })?;
    run.during(500, "n1 has kept a vote from its earlier campaign.", || !leads())?;

    let term = puppets.elect(&["n2", "n3"])?;
    run.during(3000, "n1 stops leading without having seen a higher term.", leads)?;
    puppets
        .tell("n4", Body::Appended { term: term.saturating_add(100), success: false, index: 0 })?;
    run.until(
        "n1 still leads. A higher term in any message ends its own, also in an answer.",
        || !leads(),
    )
}

fn loser(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let term = run.eventually(|| {
        let term = puppets.campaign()?;
        puppets.append("n2", term, (0, 0), &[], 0)?;
        let follows = status(run, "n1")? == (term, Some("n2".into()));
        require(follows, "n1 does not follow the leader of the term in which it campaigns.")
            .map(|()| term)
    })?;
    // No real n3 would grant this vote. But only a server that still campaigns counts it.
    puppets.tell("n3", Body::Vote { term, granted: true })?;
    require(!puppets.vote("n3", term, (0, 0))?.1, "n1 has forgotten its vote for itself.")?;
    require(
        status(run, "n1")?.1.as_deref() != Some("n1"),
        "n1 counts votes after it has heard the leader of its term.",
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
