//! Stage 5: Hirschberg-Sinclair. First the grader plays the neighbours; then whole rings elect.

use std::collections::BTreeMap;
use std::time::Duration;
use std::{iter, thread};

use super::message::Direction::{self, Left, Right};
use super::message::ElectionMessage::{self, Leader, Probe, Reply};
use super::message::{Discovery, Election, Message, MessageType, ServerInfo};
use super::steps::{AS_TEXT, LOBBY, THREE, Udp, describes, peer, returning_peer, start};
use super::{Actor, Run, Stage};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    number: 5,
    name: "election",
    scenarios: &[
        ("5.1 to 5.5 and 5.7", "a probe is swallowed, passed on or answered", relay),
        (
            "5.5 to 5.9",
            "a candidate advances with a reply from each side, and wins by its own probe",
            candidate,
        ),
        ("5.1 and 5.9", "the highest live id leads, as servers come and die", come_and_die),
        ("5.1 and 5.8", "a paused leader is replaced, and leads again when it resumes", paused),
        (
            "5.1 and 5.8",
            "each side of a partition elects, and one leader remains afterwards",
            partition,
        ),
    ],
};

fn probe(id: &str, k: u32, d: u32, direction: Direction) -> ElectionMessage {
    Probe { id: id.into(), k, d, direction }
}

fn reply(id: &str, k: u32, direction: Direction) -> ElectionMessage {
    Reply { id: id.into(), k, direction }
}

fn tell(peer: &Actor, ring: &[&str], step: ElectionMessage) {
    peer.send(&Message::with_body(MessageType::Election, &peer.name, &(ring, step)));
}

/// Whether the peer has received `step` on the ring of three. Each message counts once.
fn has(peer: &Actor, step: &ElectionMessage) -> bool {
    let is_step = |(ring, own): Election| ring == AS_TEXT && own == *step;
    peer.take(|m| m.message_type == MessageType::Election && m.body().is_ok_and(is_step)).is_some()
}

fn gets(run: &Run, peer: &Actor, step: ElectionMessage, rule: &str) -> Outcome {
    run.until(&format!("{} does not get {step:?}. {rule}", peer.name), || has(peer, &step))
}

fn relay(run: &Run) -> Outcome {
    start(run, &["n2"])?;
    let (n10, n3) = (peer(run, "n10", "n2")?, peer(run, "n3", "n2")?);
    gets(
        run.cite("5.2"),
        &n10,
        probe("n2", 0, 1, Left),
        "Every new ring starts an election. As text, its order is n10 n2 n3.",
    )?;
    gets(run, &n3, probe("n2", 0, 1, Right), "A candidate probes in both directions.")?;

    tell(&n3, &AS_TEXT, probe("n3", 0, 1, Left));
    gets(run.cite("5.4"), &n3, reply("n3", 0, Right), "A probe turns round after 2^k hops.")?;
    tell(&n3, &AS_TEXT, probe("n3", 1, 1, Left));
    gets(run, &n10, probe("n3", 1, 2, Left), "A probe travels 2^k hops.")?;
    tell(&n3, &AS_TEXT, probe("n3", 3, 7, Left));
    gets(run, &n10, probe("n3", 3, 8, Left), "A probe travels 2^k hops.")?;
    tell(&n10, &AS_TEXT, probe("n3", 2, 2, Right));
    gets(run, &n3, probe("n3", 2, 3, Right), "A probe keeps its direction.")?;
    tell(&n10, &AS_TEXT, probe("n3", 1, 2, Right));
    gets(run, &n10, reply("n3", 1, Left), "A reply has the opposite direction of its probe.")?;
    for (from, to, k, direction) in [(&n10, &n3, 1, Right), (&n3, &n10, 2, Left)] {
        let (step, rule) = (reply("n3", k, direction), "Another candidate's reply is passed on.");
        tell(from, &AS_TEXT, step.clone());
        gets(run.cite("5.5"), to, step, rule)?;
    }

    tell(&n10, &AS_TEXT, probe("n10", 0, 1, Right));
    run.cite("5.4").during(
        700,
        "n2 answers n10. The probe of a lower id is swallowed, and ids compare as text.",
        || !has(&n10, &reply("n10", 0, Left)),
    )?;
    tell(&n10, &["n10", "n2", "n3", "n4"], probe("n3", 1, 2, Right));
    run.cite("5.3").during(700, "n2 answers a probe that names another ring.", || {
        n10.take(|m| matches!(m.body::<Election>(), Ok((_, Reply { .. })))).is_none()
    })?;
    tell(&n10, &AS_TEXT, Leader { id: "n3".into() });
    gets(
        run.cite("5.7"),
        &n3,
        Leader { id: "n3".into() },
        "The result is passed on to the right.",
    )?;
    let complaint =
        "n2 answers a client, although n3 leads. After an election, only its winner answers.";
    run.require("5.9", claims(run, &["n2"])?.is_empty(), complaint)?;
    tell(&n3, &AS_TEXT, probe("n3", 2, 4, Left));
    gets(
        run.cite("5.3"),
        &n3,
        reply("n3", 2, Right),
        "A server that knows the leader still answers.",
    )
}

fn candidate(run: &Run) -> Outcome {
    start(run, &["n3"])?;
    let (n10, n2) = (peer(run, "n10", "n3")?, peer(run, "n2", "n3")?);
    gets(run.cite("5.2"), &n10, probe("n3", 0, 1, Right), "The ring wraps around.")?;
    gets(
        run.cite("5.8"),
        &n10,
        probe("n3", 0, 1, Right),
        "A candidate repeats its probes each second.",
    )?;
    tell(&n10, &AS_TEXT, reply("n3", 0, Left));
    tell(&n10, &AS_TEXT, reply("n3", 0, Left));
    run.cite("5.5").during(
        700,
        "n3 advances, although both replies came from one side.",
        || !has(&n10, &probe("n3", 1, 1, Right)),
    )?;
    for k in 0..2 {
        // Repeated, because a candidate may forget its replies when it repeats its probes.
        run.until(&format!("n3 has both replies of phase {k}, and does not advance."), || {
            tell(&n10, &AS_TEXT, reply("n3", k, Left));
            tell(&n2, &AS_TEXT, reply("n3", k, Right));
            has(&n10, &probe("n3", k + 1, 1, Right))
        })?;
        tell(&n10, &AS_TEXT, reply("n3", k, Left));
        tell(&n2, &AS_TEXT, reply("n3", k, Right));
        run.during(500, "n3 counts the replies of an earlier phase.", || {
            !has(&n10, &probe("n3", k + 2, 1, Right))
        })?;
    }
    gets(run.cite("5.2"), &n2, probe("n3", 2, 1, Left), "Each phase probes in both directions.")?;
    let rule = "A candidate repeats both probes of its present phase.";
    gets(run.cite("5.8"), &n2, probe("n3", 2, 1, Left), rule)?;
    let won = Leader { id: "n3".into() };
    run.require("5.6", !has(&n10, &won), "n3 says that it leads before its probe has returned.")?;
    tell(&n2, &AS_TEXT, probe("n3", 2, 3, Right));
    gets(run, &n10, won.clone(), "A candidate whose probe returns has won.")?;
    gets(run.cite("5.8"), &n10, won.clone(), "The leader repeats it each second.")?;
    (0..30).for_each(|_| tell(&n2, &AS_TEXT, won.clone()));
    let mut count = 0;
    run.cite("5.7").during(700, "n3 passes its own Leader on, so it circles for ever.", || {
        count += iter::from_fn(|| has(&n10, &won).then_some(())).count();
        count < 30
    })?;
    led(run.cite("5.9"), &[&AS_TEXT])?;

    run.cite("5.1").trace.note("n10 disconnects, and connects again");
    n10.close();
    let (n10, _) = returning_peer(run, "n10", "n3")?;
    gets(run, &n10, probe("n3", 0, 1, Right), "In a new ring, a former leader begins phase 0.")?;
    let complaint = "n3 answers a client, although its second election has only begun.";
    run.require("5.1", claims(run, &["n3"])?.is_empty(), complaint)?;
    run.cite("5.5").until(
        "In its second election, n3 does not advance with both replies.",
        || {
            tell(&n10, &AS_TEXT, reply("n3", 0, Left));
            tell(&n2, &AS_TEXT, reply("n3", 0, Right));
            has(&n10, &probe("n3", 1, 1, Right))
        },
    )?;
    tell(&n2, &AS_TEXT, probe("n3", 2, 3, Right));
    gets(run.cite("5.6"), &n10, won, "The second election ends as the first did.")
}

/// The sender of an answer to a client, and the servers that it lists.
type Claim = (String, BTreeMap<String, ServerInfo>);

/// What these servers answer a client that looks for the leader.
fn claims(run: &Run, servers: &[&str]) -> Outcome<Vec<Claim>> {
    // A new socket gets no late answer to an earlier request.
    let udp = Udp::bind(run, None)?;
    let request = Message::with_body(MessageType::Discovery, "alice", &Discovery::Client);
    udp.broadcast(&Message { room_id: LOBBY.into(), ..request }, servers);
    thread::sleep(Duration::from_millis(400));
    let mut claims = Vec::new();
    for (id, body) in iter::from_fn(|| udp.receive("alice")).take(100) {
        if let Discovery::Rooms { rooms, servers } = body {
            // The textbook lists its rooms, and passes the stage too.
            if !rooms.iter().all(|room| room["room_id"].is_string() && room.get("host").is_some()) {
                run.trace.report(format!("{id} lists rooms. Leave `rooms` empty."));
            }
            claims.push((id, servers));
        }
    }
    claims.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok(claims)
}

/// Waits until the last server of each ring, and no other, answers a client with that ring.
fn led(run: &Run, rings: &[&[&str]]) -> Outcome {
    let text = |id: &str, ring: &[&str]| format!("{id} leads {}", ring.join(" "));
    let expected: Vec<_> = rings.iter().map(|ring| text(ring[ring.len() - 1], ring)).collect();
    let claims = run.eventually(|| {
        let claims = claims(run, &rings.concat())?;
        let told: Vec<_> = claims
            .iter()
            .map(|(id, servers)| text(id, &Vec::from_iter(servers.keys().map(String::as_str))))
            .collect();
        let rule = "Each change of the ring starts a new election, and only its winner answers.";
        require(told == expected, format!("A client is told {told:?}, not {expected:?}. {rule}"))?;
        Ok(claims)
    })?;
    for (leader, servers) in &claims {
        for id in rings.concat().into_iter().filter(|id| servers.contains_key(*id)) {
            // A server that the grader plays has no proxy.
            let public = run.links.proxy_of(id).unwrap_or_else(|| run.ports.of(id));
            describes(&servers[id], id, public, &format!("{leader}'s answer to a client"))
                .inspect_err(|_| _ = run.cite("5.9"))?;
        }
    }
    Ok(())
}

fn come_and_die(run: &Run) -> Outcome {
    start(run, &["n2"])?;
    led(run.cite("5.1"), &[&["n2"]])?;
    start(run, &["n4"])?;
    led(run, &[&["n2", "n4"]])?;
    run.links.delay("n10", "n5", 100);
    start(run, &["n10", "n5", "n3"])?;
    led(run, &[&["n10", "n2", "n3", "n4", "n5"]])?;
    run.kill("n5");
    run.kill("n2");
    led(run, &[&["n10", "n3", "n4"]])
}

fn paused(run: &Run) -> Outcome {
    start(run, &THREE)?;
    led(run, &[&THREE])?;
    // On Windows the server is only cut off, and so leads itself.
    let rings: &[&[&str]] =
        if cfg!(windows) { &[&["n1", "n2"], &["n3"]] } else { &[&["n1", "n2"]] };
    run.pause("n3", || led(run, rings))?;
    led(run, &[&THREE])
}

fn partition(run: &Run) -> Outcome {
    let all = ["n1", "n2", "n3", "n4"];
    start(run, &all)?;
    led(run, &[&all])?;
    run.links.cut(&["n1", "n3"], &["n2", "n4"]);
    led(run, &[&["n1", "n3"], &["n2", "n4"]])?;
    run.links.heal();
    led(run, &[&all])
}
