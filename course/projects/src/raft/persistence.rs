//! Stage 3: what a server keeps across a kill.

use std::slice;

use super::puppets::{Puppets, entry};
use super::steps::{THREE, Writer, agree, leader, restart, shows, start, status, without};
use super::{Run, Stage};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    name: "persistence",
    scenarios: &[
        ("the term and the vote survive a restart", vote),
        ("the log survives a restart, without its replaced entries", log),
        ("confirmed messages survive the death of all servers", blackout),
        ("one server that has a confirmed message is enough to keep it", one_witness),
    ],
};

fn vote(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    require(puppets.vote("n2", 100, (0, 0))?.1, "n1 refuses the first candidate of a new term.")?;
    restart(run, &["n1"], &THREE)?;
    require(status(run, "n1")?.0 >= 100, "n1 has forgotten its term.")?;
    require(
        !puppets.vote("n3", 100, (0, 0))?.1,
        "n1 has forgotten its vote, and votes twice in one term.",
    )?;

    puppets.append("n2", 200, (0, 0), &[], 0)?;
    restart(run, &["n1"], &THREE)?;
    require(
        status(run, "n1")?.0 >= 200,
        "n1 has forgotten a term that it learned from a heartbeat.",
    )?;
    let term =
        run.wait("n1 does not campaign.", || puppets.campaign().ok().filter(|term| *term > 200))?;
    restart(run, &["n1"], &THREE)?;
    require(!puppets.vote("n3", term, (0, 0))?.1, "n1 has forgotten its vote for itself.")
}

fn log(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    puppets.append(
        "n2",
        100,
        (0, 0),
        &[entry(100, 1, "a"), entry(100, 2, "lost"), entry(100, 3, "lost")],
        0,
    )?;
    restart(run, &["n1"], &THREE)?;
    let complaint = "n1 has forgotten entries that it had acknowledged.";
    require(puppets.append("n2", 200, (3, 100), &[], 0)?.is_some(), complaint)?;
    shows(run, "n1", &[], "An entry on disk is not yet a committed one.")?;

    puppets.append("n3", 300, (1, 100), &[entry(300, 4, "b")], 0)?;
    restart(run, &["n1"], &THREE)?;
    let returned = "A replaced entry has come back. The removal must reach the disk too.";
    require(puppets.append("n3", 400, (3, 100), &[], 0)?.is_none(), returned)?;
    require(puppets.append("n3", 500, (2, 300), &[], 2)?.is_some(), complaint)?;
    shows(run, "n1", &["a", "b"], "A restarted server applies its committed entries again.")
}

fn blackout(run: &Run) -> Outcome {
    start(run, &THREE, &THREE)?;
    let mut alice = Writer::new("alice");
    for round in 1..=3 {
        for count in 1..=3 {
            alice.post(run, &THREE, &format!("\"é\" {round}.{count}"))?;
        }
        restart(run, &THREE, &THREE)?;
        agree(run, &THREE, slice::from_ref(&alice))?;
    }
    Ok(())
}

fn one_witness(run: &Run) -> Outcome {
    start(run, &THREE, &THREE)?;
    let (first, mut alice) = (leader(run, &THREE)?, Writer::new("alice"));
    let followers = without(&THREE, first);
    run.kill(followers[0]);
    alice.post(run, &[first, followers[1]], "on two")?;
    run.kill(followers[1]);
    run.kill(first);
    start(run, &followers, &THREE)?;
    alice.post(run, &followers, "later")?;
    start(run, &[first], &THREE)?;
    agree(run, &THREE, &[alice]).map(drop)
}
