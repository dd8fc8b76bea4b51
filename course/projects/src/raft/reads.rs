//! Stage 6: linearizable reads that do not pass through the log.
//!
//! The scenarios offer a leader evidence that must not count. `safety::reads` notices if it answers.

use super::message::Body;
use super::puppets::{Puppets, entry};
use super::steps::{FIVE, THREE, Writer, call, leader, restart_at_rest, send, start, without};
use super::{Actor, Run, Stage, fields};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    number: 6,
    name: "reads",
    scenarios: &[
        ("6.1 and 6.4", "a follower answers probes, and refuses READ_LATEST", follower),
        ("6.2, 6.3 and 6.5", "a read waits for a majority of a new round", rounds),
        ("6.6 and 6.7", "a new leader reads only after its no-op is committed", new_leader),
        ("6.1", "a leader that steps down refuses its waiting reads", deposed),
        ("6.1 to 6.7", "a leader that is cut off shows no stale chat", cut_off),
        ("6.5 to 6.7", "a leader reads anew in its next term, and after a restart", leads_again),
    ],
};

/// How long a leader gets to give an answer that it must not give.
const TEMPTATION_MILLIS: u64 = 300;

fn follower(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    puppets.append("n2", 100, (0, 0), &[entry(100, 1, "a")], 1)?;
    let probe = |id, term, round| {
        puppets.ask(id, Body::Probe { term, round }, |body| match body {
            Body::Probed { round, .. } => Some(round),
            _ => None,
        })
    };
    run.cite("6.4");
    require(probe("n2", 200, 7)? == 7, "n1 must answer with the round of the PROBE.")?;
    require(
        probe("n3", 150, 7)? == 0,
        "n1 must refuse the PROBE of an old term with the round 0.",
    )?;
    fields::refusals(run.cite("6.1"), &puppets, &Body::ReadLatest { after: 0 })
}

/// Sends n1 a `READ_LATEST`, and waits until each follower gets a round above `earlier` in `term`.
fn read(
    run: &Run,
    puppets: &Puppets,
    name: &str,
    (term, earlier): (u64, u64),
) -> Outcome<(Actor, u64)> {
    let client = send(run, name, "n1", Body::ReadLatest { after: 0 })?;
    let complaint = format!("n1 starts no new round of PROBE for {name}'s read.");
    let round = run.cite("6.3").eventually(|| {
        let answers = client.all(|message| Some(matches!(message.body, Body::NotLeader { .. })));
        if answers.contains(&true) {
            run.cite("6.1");
            return Ok(Err(format!(
                "n1 leads, and answers {name} with NOT_LEADER. The read must wait."
            )));
        }
        let round = probes(puppets, term).into_iter().max().filter(|round| *round > earlier);
        round.map(Ok).ok_or_else(|| complaint.clone())
    })??;
    Ok((client, round))
}

fn probes(puppets: &Puppets, since_term: u64) -> Vec<u64> {
    let rounds = puppets.received("n3").into_iter().filter_map(|body| match body {
        Body::Probe { term, round } if term >= since_term => Some(round),
        _ => None,
    });
    rounds.collect()
}

fn gets(run: &Run, client: &Actor, expected: &[&str], reason: &str) -> Outcome {
    let complaint = format!("{} does not get the messages {expected:?}. {reason}", client.name);
    match run.wait(&complaint, || client.take(|_| true))?.body {
        Body::Messages { posts } if posts.iter().map(|post| &post.text).eq(expected) => Ok(()),
        _ => run.require("6.7", false, complaint),
    }
}

fn rounds(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &FIVE)?;
    let term = puppets.lead(&["n2", "n3"])?;
    let answer = |id, round| puppets.tell(id, Body::Probed { term, round });
    let (bob, first) = read(run, &puppets, "bob", (term, 0))?;
    run.until("n1 does not repeat a PROBE that has no answer.", || {
        probes(&puppets, term).len() > 1
    })?;
    ["n2", "n2"].into_iter().try_for_each(|id| answer(id, first))?;
    answer("n3", 0)?;
    puppets.tell("n4", Body::Probed { term: term - 1, round: first })?;
    ["n2", "n3"].into_iter().try_for_each(|id| puppets.acknowledge(id, term, 2))?;
    run.cite("6.5").idle(TEMPTATION_MILLIS)?;

    let (carol, second) = read(run, &puppets, "carol", (term, first))?;
    answer("n3", first)?;
    gets(run.cite("6.5"), &bob, &["Hi"], "Three of five servers have answered his round.")?;
    run.idle(TEMPTATION_MILLIS)?;

    let (dave, third) = read(run, &puppets, "dave", (term, second))?;
    for (id, round) in [("n2", third), ("n2", first), ("n5", third)] {
        answer(id, round)?;
        run.cite("6.5").idle(100)?;
    }
    gets(run, &dave, &["Hi"], "A late answer must not undo the answer to a later round.")?;
    gets(run, &carol, &["Hi"], "The answer to a later round counts too.")?;
    run.require("6.2", puppets.last_sent("n2") == 2, "n1 has appended an entry for a read.")
}

fn new_leader(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    puppets.append("n3", 100, (0, 0), &[entry(100, 1, "a"), entry(100, 2, "b")], 1)?;
    let term = puppets.elect(&["n2"])?;
    puppets.follow("n2", term, 2, 3)?;
    let (bob, round) = read(run, &puppets, "bob", (term, 0))?;
    puppets.tell("n2", Body::Probed { term, round })?;
    run.cite("6.6").idle(TEMPTATION_MILLIS)?;
    puppets.acknowledge("n2", term, 3)?;
    gets(
        run.cite("6.7"),
        &bob,
        &["a", "b"],
        "His round is answered, and now the no-op is committed.",
    )
}

fn is_refused(run: &Run, client: &Actor, leaders: &[Option<&str>]) -> Outcome {
    let (name, server) = (&client.name, &client.server);
    let complaint = format!("{server} no longer leads, and must answer {name} with NOT_LEADER.");
    let answer = run.cite("6.1").wait(&complaint, || client.take(|_| true))?;
    fields::is_refusal(&answer.body, leaders, &format!("{server} no longer leads"))
}

fn deposed(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let term = puppets.lead(&["n2"])?;
    let (bob, _) = read(run, &puppets, "bob", (term, 0))?;
    puppets.tell("n2", Body::Probed { term: term.saturating_add(100), round: 0 })?;
    is_refused(run, &bob, &[None])
}

fn leads_again(run: &Run) -> Outcome {
    let puppets = Puppets::start(run, &THREE)?;
    let mut term = puppets.lead(&["n2"])?;
    for (name, last) in [("bob", 2), ("carol", 3), ("dave", 4)] {
        if last > 2 {
            let between = term.saturating_add(100);
            puppets.append("n3", between, (last - 1, term), &[], 0)?;
            if last == 4 {
                restart_at_rest(run)?;
            }
            term = puppets.elect(&["n2"])?;
            puppets.follow("n2", term, last - 1, last)?;
            puppets.acknowledge("n2", term, last)?;
        }
        let (client, round) = read(run, &puppets, name, (term, 0))?;
        run.cite("6.5").idle(TEMPTATION_MILLIS)?;
        puppets.tell("n2", Body::Probed { term, round })?;
        gets(run, &client, &["Hi"], "Two of three servers have answered the round.")?;
    }
    Ok(())
}

fn cut_off(run: &Run) -> Outcome {
    start(run, &THREE, &THREE)?;
    let mut alice = Writer::new("alice");
    // The observer checks that each answer has all confirmed messages.
    let read_at = |servers: &[&str]| {
        run.eventually(|| {
            let answer = call(run, leader(run, servers)?, Body::ReadLatest { after: 0 })?;
            require(matches!(answer, Body::Messages { .. }), "The leader refuses READ_LATEST.")
        })
    };
    alice.post(run, &THREE, "before")?;
    read_at(&THREE)?;
    let old = leader(run, &THREE)?;
    let others = without(&THREE, old);
    run.links.cut(&[old], &others);
    alice.post(run, &others, "during")?;
    let bob = send(run, "bob", old, Body::ReadLatest { after: 0 })?;
    read_at(&others)?;
    run.idle(TEMPTATION_MILLIS)?;
    run.links.heal();
    is_refused(run, &bob, &[None, Some(others[0]), Some(others[1])])
}
