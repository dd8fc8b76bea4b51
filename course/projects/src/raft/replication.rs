//! Stage 2: the log, and when its entries are committed.

use super::message::Body;
use super::puppets::{Puppets, entry};
use super::steps::{
    FIVE, THREE, Writer, addresses, agree, call, leader, send, shows, start, start_with, texts,
    without,
};
use super::{Run, Stage};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    name: "replication",
    scenarios: &[
        ("a follower's log becomes the leader's", follower),
        ("only a log that is up to date gets a vote", up_to_date),
        ("an old entry commits only with one of the leader's term", figure_8),
        ("confirmed messages survive slow links and two dead leaders", failovers),
        ("a leader without a majority confirms nothing", minority),
        ("a follower that does not read cannot stop the others", stalled_follower),
    ],
};

fn follower(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let log = [entry(100, 1, "a"), entry(100, 2, "b"), entry(100, 3, "lost")];
    let expect = |term, previous, entries, commit, index: Option<usize>, rule: &str| {
        let expected =
            index.map_or("a refusal".into(), |index| format!("success with index {index}"));
        let is_right = puppets.append("n2", term, previous, entries, commit)? == index;
        require(is_right, format!("n1's last answer should be {expected}. {rule}"))
    };
    expect(100, (0, 0), &log, 1, Some(3), "")?;
    shows(run, "n1", &["a"], "Exactly the committed entries are applied.")?;
    expect(200, (4, 100), &[], 1, None, "It lacks the previous entry.")?;
    expect(300, (3, 200), &[], 1, None, "Its previous entry has another term.")?;
    expect(400, (0, 0), &log[..1], 1, Some(1), "The index is that of the request's last entry.")?;
    expect(500, (2, 100), &[], 3, Some(2), "Only a conflict shortens the log.")?;
    let rule = "A follower commits no further than the last entry of the request.";
    shows(run, "n1", &["a", "b"], rule)?;
    let replacement = [entry(500, 4, "c")];
    expect(600, (2, 100), &replacement, 3, Some(3), "")?;
    shows(run, "n1", &["a", "b", "c"], "The leader's entry replaces one that conflicts with it.")?;

    let answer = call(run, "n1", Body::Post { seq: 1, text: "Hi".into() })?;
    require(
        matches!(answer, Body::NotLeader { .. }),
        "n1 does not lead, and must answer POST with NOT_LEADER.",
    )
}

fn up_to_date(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    puppets.append("n2", 100, (0, 0), &[entry(100, 1, "a"), entry(100, 2, "b")], 0)?;
    for (term, last, granted, complaint) in [
        (200, (1, 100), false, "n1 votes for a shorter log with the same last term."),
        (300, (9, 50), false, "n1 votes for a longer log with an older last term."),
        (400, (2, 100), true, "n1 refuses a log that equals its own."),
        (500, (1, 400), true, "n1 refuses a shorter log with a newer last term."),
    ] {
        require(puppets.vote("n3", term, last)?.1 == granted, complaint)?;
    }
    Ok(())
}

fn figure_8(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    puppets.append("n3", 100, (0, 0), &[entry(100, 1, "old")], 0)?;
    let term = puppets.elect(&["n2"])?;
    run.until("The new leader does not send a no-op of its own term.", || {
        let has_no_op = |body: &Body| matches!(body, Body::AppendEntries(it) if it.entries.iter().any(|e| e.term == term));
        // A leader may send entries only after it has found where the logs agree.
        let _ = puppets.tell("n2", Body::Appended { term, success: true, index: 1 });
        puppets.received("n2").iter().any(has_no_op)
    })?;
    let complaint = "n1 commits an entry of an earlier term because a majority has it. See Figure 8 of the paper.";
    run.during(1000, complaint, || texts(run, "n1").unwrap_or_default().is_empty())?;
    puppets.tell("n2", Body::Appended { term, success: true, index: 2 })?;
    shows(run, "n1", &["old"], "The no-op is on a majority, and commits all entries before it.")
}

fn failovers(run: &Run) -> Outcome {
    let (mut alive, mut alice) = (FIVE[..4].to_vec(), Writer::new("alice"));
    start(run, &alive, &FIVE)?;
    run.links.delay("n1", "n2", 150);
    for count in 1..=40 {
        alice.post(run, &alive, &format!("m{count}"))?;
    }
    start(run, &["n5"], &FIVE)?;
    alive.push("n5");
    for text in ["four left", "three left"] {
        let leader = leader(run, &alive)?;
        run.kill(leader);
        alive = without(&alive, leader);
        alice.post(run, &alive, text)?;
    }
    agree(run, &alive, &[alice]).map(drop)
}

fn minority(run: &Run) -> Outcome {
    start(run, &THREE, &THREE)?;
    let mut alice = Writer::new("alice");
    alice.post(run, &THREE, "before")?;
    let old = leader(run, &THREE)?;
    let others = without(&THREE, old);
    run.links.cut(&[old], &others);
    // Two entries, because the next leader's no-op replaces the first.
    let lost = |name| send(run, name, old, Body::Post { seq: 1, text: "lost".into() });
    let stranded = [lost("bob")?, lost("carol")?];
    alice.post(run, &others, "during")?;
    run.links.heal();
    for client in stranded {
        let name = &client.name;
        let answer = run.wait(&format!("{old} no longer leads, and lets {name} wait."), || {
            client.take(|_| true)
        })?;
        let complaint =
            format!("{name}'s message never reached a majority, so the answer must be NOT_LEADER.");
        require(matches!(answer.body, Body::NotLeader { .. }), complaint)?;
    }
    let chat = agree(run, &THREE, &[alice])?;
    require(
        chat.iter().all(|post| post.text != "lost"),
        "The chat has a message that was never committed.",
    )
}

/// The leader sends n3 the same entries again and again, until the system's buffers are full.
fn stalled_follower(run: &Run) -> Outcome {
    run.trace.note("the grader plays n3, which accepts connections and then stops reading");
    let (pair, mut listeners) = (["n1", "n2"], Vec::new());
    // No proxy, because it would read. So each server gets an address of its own for n3.
    for (id, place) in pair.into_iter().zip(["n3", "n4"]) {
        listeners.push((id, run.listen(place)?));
        start_with(run, id, format!("{},n3={}", addresses(run, &pair)?, run.ports.of(place)))?;
    }
    let mut alice = Writer::new("alice");
    for _ in 0..80 {
        alice.post(run, &pair, &"x".repeat(4000))?;
        for (id, listener) in &listeners {
            while let Ok((socket, _)) = listener.accept() {
                run.adopt("n3", id, socket).set_reading(false);
            }
        }
    }
    Ok(())
}
