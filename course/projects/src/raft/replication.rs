//! Stage 2: the log, and when its entries are committed.

use super::message::Body;
use super::puppets::{Puppets, entry, request_vote};
use super::steps::{
    FIVE, THREE, Writer, addresses, agree, leader, send, shows, start, start_with, without,
};
use super::{Run, Stage, commits, fields};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    number: 2,
    name: "replication",
    scenarios: &[
        ("2.2, 2.4 to 2.6 and 2.10", "a follower's log becomes the leader's", follower),
        ("2.1", "only a log that is up to date gets a vote", up_to_date),
        (
            "2.2 and 2.7",
            "an old entry commits only with one of the leader's term",
            commits::figure_8,
        ),
        ("2.3 to 2.10", "confirmed messages survive slow links and two dead leaders", failovers),
        ("2.7 and 2.9", "a leader without a majority confirms nothing", minority),
        ("2.11", "a follower that does not read cannot stop the others", stalled_follower),
        ("2.7 and 2.9", "a commit needs two of three servers", commits::majority::<3>),
        ("2.7 and 2.9", "a commit needs three of four servers", commits::majority::<4>),
        ("2.7 and 2.9", "a commit needs three of five servers", commits::majority::<5>),
        ("1.2 and 2.7", "a leader counts nothing from an earlier term", commits::second_term),
        ("2.3 and 2.4", "a leader brings an empty log up to date", commits::catch_up),
        (
            "2.2, 2.3, 2.8 and 2.9",
            "a POST keeps its fields on its way into the chat",
            fields::posts,
        ),
        ("2.7", "neither half of four servers commits", halves),
    ],
};

fn follower(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let log = [entry(100, 1, "é"), entry(100, 2, "b"), entry(100, 3, "lost")];
    let expect = |term, previous, entries, commit, index: Option<usize>, rule: &str| {
        let expected =
            index.map_or("a refusal".into(), |index| format!("success with index {index}"));
        let is_right = puppets.append("n2", term, previous, entries, commit)? == index;
        require(is_right, format!("n1's last answer should be {expected}. {rule}"))
    };
    run.cite("2.5");
    expect(100, (0, 0), &log, 1, Some(3), "")?;
    shows(run.cite("2.6"), "n1", &["é"], "Exactly the committed entries are applied.")?;
    run.cite("2.4");
    expect(200, (4, 100), &[], 3, None, "It lacks the previous entry.")?;
    expect(300, (3, 200), &[], 3, None, "Its previous entry has another term.")?;
    shows(run.cite("2.6"), "n1", &["é"], "A refused request commits nothing.")?;
    run.cite("2.5");
    expect(400, (0, 0), &log[..1], 1, Some(1), "The index is that of the request's last entry.")?;
    expect(500, (2, 100), &[], 3, Some(2), "Only a conflict shortens the log.")?;
    let rule = "A follower commits no further than the last entry of the request.";
    shows(run.cite("2.6"), "n1", &["é", "b"], rule)?;
    run.cite("2.5");
    let replacement = [entry(500, 4, "c")];
    expect(600, (2, 100), &replacement, 3, Some(3), "")?;
    shows(run, "n1", &["é", "b", "c"], "The leader's entry replaces one that conflicts with it.")?;
    let (tail, replacement) =
        ([entry(700, 5, "lost"), entry(700, 6, "lost")], [entry(800, 7, "d")]);
    expect(700, (3, 500), &tail, 3, Some(5), "")?;
    expect(800, (3, 500), &replacement, 3, Some(4), "")?;
    expect(900, (5, 700), &[], 3, None, "A conflict also removes all later entries.")?;

    fields::shows_its_entries(run.cite("2.8"))?;
    fields::refusals(run.cite("2.2"), &puppets, &Body::Post { seq: 1, text: "Hi".into() })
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
    let term =
        run.wait("n1 does not campaign.", || puppets.campaigns().pop().filter(|it| *it > 500))?;
    require(
        puppets.received("n2").contains(&request_vote(term, (2, 100))),
        "n1's REQUEST_VOTE does not name its last entry, which is 2@100.",
    )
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
        let answer = run
            .cite("2.9")
            .wait(&format!("{old} no longer leads, and lets {name} wait."), || {
                client.take(|_| true)
            })?;
        let reason = format!("{old} no longer leads, and {name}'s message has no majority");
        fields::is_refusal(&answer.body, &[None, Some(others[0]), Some(others[1])], &reason)?;
    }
    let chat = agree(run.cite("2.8"), &THREE, &[alice])?;
    require(
        chat.iter().all(|post| post.text != "lost"),
        "The chat has a message that was never committed.",
    )
}

fn halves(run: &Run) -> Outcome {
    let (four, mut alice) = (&FIVE[..4], Writer::new("alice"));
    start(run, four, four)?;
    alice.post(run, four, "before")?;
    run.links.cut(&four[..2], &four[2..]);
    run.during(3000, "Two of four servers confirm a message.", || {
        alice.poll(run, four, "during").is_err()
    })?;
    run.links.heal();
    alice.post(run, four, "during")?;
    agree(run, four, &[alice]).map(drop)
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
