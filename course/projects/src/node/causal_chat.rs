//! Stage 6: causal multicast, and SYNC.

use super::message::{Message, MessageType};
use super::steps::{
    KITCHEN, LOBBY, THREE, accepted_peer, chat, client, client_of_both, in_kitchen, mesh, peer,
    sees, start, texts,
};
use super::{Run, Stage, resume};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    number: 6,
    name: "causal-chat",
    scenarios: &[
        ("6.2 and 6.3", "each message is delivered once, as soon as its causes are", hold_back),
        ("6.1, 6.4 and 6.5", "peers get new messages at once, and missing ones by SYNC", multicast),
        ("6.2 and 6.3", "each room has its own duplicates and its own queue", two_queues),
        ("6.1, 6.4 and 6.5", "each peer hears of each room", two_peers),
        ("6.6", "a client that resumes gets the room's clock first", resume::clock),
        ("6.7", "a client's SYNC brings what the server lacks", resume::resend),
        ("6.3", "no answer overtakes its question on a slow link", slow_link),
        (
            "6.4 and 6.5",
            "all servers get all messages, after a partition and after a restart",
            repair,
        ),
        ("6.1 to 6.5", "a conversation survives lost, repeated and late messages", conversation),
    ],
};

fn hold_back(run: &Run) -> Outcome {
    start(run, &["n2"])?;
    let (n1, dave) = (peer(run, "n1", "n2")?, client(run, "dave", "n2")?);
    let n3 = peer(run, "n3", "n2")?;
    let question = chat("alice", "Lunch?", &[("alice", 1)]);
    let answer = chat("bob", "Yes", &[("alice", 1), ("bob", 1)]);
    let thanks = chat("alice", "Good", &[("alice", 2), ("bob", 1)]);
    let hello = chat("carol", "Hello", &[("carol", 1)]);
    run.cite("6.3");
    for message in [&thanks, &answer, &answer, &hello] {
        n1.send(message);
    }
    sees(
        run,
        &dave,
        &["Hello"],
        "A message is held back until its causes are delivered, and only then.",
    )?;
    let complaint = "n2 sends no SYNC whose clock counts just the delivered message.";
    run.cite("6.4").wait(complaint, || {
        n3.take(|m| m.message_type == MessageType::Sync && m.vector_clock == hello.vector_clock)
    })?;
    run.cite("6.3");
    n1.send(&question);
    let rule = "Look at the hold-back queue again after every delivery.";
    sees(run, &dave, &["Hello", "Lunch?", "Yes", "Good"], rule)?;
    run.cite("6.2");
    for message in [&question, &thanks, &chat("carol", "Yes", &[("carol", 2)])] {
        n1.send(message);
    }
    let history = ["Hello", "Lunch?", "Yes", "Good", "Yes"];
    sees(run, &dave, &history, "The clock tells what is a duplicate.")?;
    run.cite("6.1")
        .during(300, "n2 passes on a CHAT that came from a peer.", || texts(&n3).is_empty())?;

    let erin = client(run.cite("6.3"), "erin", "n2")?;
    sees(run, &erin, &history, "A message that was held back enters the history too.")?;
    n3.send(&Message::in_room(MessageType::Sync, "n3", LOBBY));
    sees(run.cite("6.5"), &n3, &history, "A SYNC is answered from the history, oldest first.")
}

fn two_queues(run: &Run) -> Outcome {
    start(run, &["n2"])?;
    let (n1, n3) = (peer(run, "n1", "n2")?, peer(run, "n3", "n2")?);
    let dave = client_of_both(run, "dave", "n2")?;
    n1.send(&chat("alice", "Lunch?", &[("alice", 1)]));
    n1.send(&in_kitchen("alice", "Tea?", &[("alice", 1)]));
    sees(
        run.cite("6.2"),
        &dave,
        &["Lunch?", "Tea?"],
        "Only the clock of its own room makes a message a duplicate.",
    )?;

    n1.send(&chat("bob", "Noon", &[("alice", 2), ("bob", 1)]));
    n1.send(&in_kitchen("bob", "Milk", &[("alice", 2), ("bob", 1)]));
    n1.send(&chat("alice", "When?", &[("alice", 2)]));
    let mut seen = vec!["Lunch?", "Tea?", "When?", "Noon"];
    sees(run.cite("6.3"), &dave, &seen, "Each room has its own hold-back queue.")?;
    n3.send(&in_kitchen("alice", "How?", &[("alice", 2)]));
    seen.extend(["How?", "Milk"]);
    sees(run, &dave, &seen, "A message waits for its cause in its own room, from whichever peer.")
}

fn two_peers(run: &Run) -> Outcome {
    start(run, &["n2"])?;
    let peers = [accepted_peer(run, "n10", "n2")?, accepted_peer(run, "n3", "n2")?];
    let alice = client_of_both(run, "alice", "n2")?;
    alice.send(&chat("alice", "One", &[("alice", 1)]));
    let latest =
        [chat("alice", "Two", &[("alice", 2)]), in_kitchen("alice", "Tea", &[("alice", 1)])];
    latest.iter().for_each(|message| alice.send(message));
    for peer in &peers {
        sees(
            run.cite("6.1"),
            peer,
            &["One", "Two", "Tea"],
            "A message of your own client goes to all peers.",
        )?;
        for Message { room_id, vector_clock, .. } in &latest {
            let complaint = format!("{} gets no SYNC with the clock of the {room_id}.", peer.name);
            run.cite("6.4").wait(&complaint, || {
                peer.take(|m| {
                    (m.message_type, &m.room_id, &m.vector_clock)
                        == (MessageType::Sync, room_id, vector_clock)
                })
            })?;
        }
    }
    // The lobby has two authors now, and each SYNC lacks something else.
    peers[0].send(&chat("bob", "Yes", &[("alice", 2), ("bob", 1)]));
    sees(
        run.cite("6.3"),
        &alice,
        &["One", "Two", "Tea", "Yes"],
        "A peer's message that is ready is delivered.",
    )?;
    let rule =
        "A SYNC is answered to its sender, with what it lacks of its room and of any author.";
    for (peer, room, count, lacking) in
        [(&peers[0], KITCHEN, None, "Tea"), (&peers[1], LOBBY, Some(2), "Yes")]
    {
        let vector_clock = count.map(|count| ("alice".into(), count)).into_iter().collect();
        peer.send(&Message {
            vector_clock,
            ..Message::in_room(MessageType::Sync, &peer.name, room)
        });
        sees(run.cite("6.5"), peer, &["One", "Two", "Tea", lacking], rule)?;
    }
    Ok(())
}

fn multicast(run: &Run) -> Outcome {
    start(run, &["n2"])?;
    let (n1, alice) = (accepted_peer(run, "n1", "n2")?, client(run, "alice", "n2")?);
    let [one, two] =
        [("One", 1), ("Two", 2)].map(|(text, count)| chat("alice", text, &[("alice", count)]));
    alice.send(&one);
    alice.send(&two);
    sees(run.cite("6.1"), &n1, &["One", "Two"], "A message of your own client goes to all peers.")?;
    run.cite("6.4").wait("n2 sends no SYNC with the lobby's clock.", || {
        n1.take(|m| {
            m.message_type == MessageType::Sync
                && m.room_id == LOBBY
                && m.vector_clock == two.vector_clock
        })
    })?;
    run.cite("6.5");
    n1.send(&Message {
        vector_clock: one.vector_clock,
        ..Message::in_room(MessageType::Sync, "n1", LOBBY)
    });
    sees(
        run,
        &n1,
        &["One", "Two", "Two"],
        "A SYNC is answered with exactly what its clock lacks.",
    )?;
    n1.send(&Message::in_room(MessageType::Sync, "n1", "kitchen"));
    run.cite("6.4").until("n2 sends no SYNC for a room that only a peer has named.", || {
        n1.take(|m| m.message_type == MessageType::Sync && m.room_id == "kitchen").is_some()
    })
}

fn slow_link(run: &Run) -> Outcome {
    start(run, &THREE)?;
    mesh(run, &THREE)?;
    let (alice, bob, carol) =
        (client(run, "alice", "n1")?, client(run, "bob", "n2")?, client(run, "carol", "n3")?);
    run.links.delay("n1", "n3", 1000);
    alice.send(&chat("alice", "Lunch?", &[("alice", 1)]));
    sees(run, &bob, &["Lunch?"], "")?;
    bob.send(&chat("bob", "Yes", &[("alice", 1), ("bob", 1)]));
    sees(run, &carol, &["Lunch?", "Yes"], "The answer must wait for the question.")?;
    run.during(1500, "A client gets a message twice.", || {
        [&alice, &bob, &carol].iter().all(|c| texts(c).len() <= 2)
    })
}

/// In each round all three write at once, and refer to the round before. `Watch` checks the order.
fn conversation(run: &Run) -> Outcome {
    const NAMES: [&str; 3] = ["alice", "bob", "carol"];
    start(run, &THREE)?;
    mesh(run, &THREE)?;
    let clients = NAMES.iter().zip(THREE).map(|(name, id)| client(run, name, id));
    let clients = clients.collect::<Outcome<Vec<_>>>()?;
    for before in (0..20).step_by(4) {
        for (name, writer) in NAMES.into_iter().zip(&clients) {
            for own in before + 1..=before + 4 {
                let mut clock =
                    NAMES.map(|id| (id, if id == name { own } else { before })).to_vec();
                clock.retain(|(_, count)| *count > 0);
                writer.send(&chat(name, &format!("{name} {own}"), &clock));
            }
        }
        for reader in &clients {
            let complaint = format!("{} misses a message. SYNC brings what was lost.", reader.name);
            run.until(&complaint, || texts(reader).len() as u64 >= 3 * (before + 4))?;
        }
    }
    Ok(())
}

fn repair(run: &Run) -> Outcome {
    start(run, &THREE)?;
    mesh(run, &THREE)?;
    let (alice, bob, carol) =
        (client(run, "alice", "n1")?, client(run, "bob", "n2")?, client(run, "carol", "n3")?);
    run.links.cut(&["n1", "n2"], &["n3"]);
    alice.send(&chat("alice", "West", &[("alice", 1)]));
    carol.send(&chat("carol", "East", &[("carol", 1)]));
    sees(run, &bob, &["West"], "Each side of a partition continues.")?;
    sees(run, &carol, &["East"], "Each side of a partition continues.")?;
    run.kill("n1");
    run.links.heal();
    sees(run, &bob, &["West", "East"], "SYNC brings what was lost.")?;
    sees(run, &carol, &["East", "West"], "SYNC also brings the messages of a dead server.")?;

    bob.send(&chat("bob", "Both", &[("alice", 1), ("bob", 1), ("carol", 1)]));
    start(run, &["n1"])?;
    let dave = client(run, "dave", "n1")?;
    run.eventually(|| {
        let seen = texts(&dave);
        let is_right = seen == ["West", "East", "Both"] || seen == ["East", "West", "Both"];
        require(
            is_right,
            format!("dave has received {seen:?}. A restarted server gets the history by SYNC."),
        )
    })?;

    run.cite("6.1").trace.note("alice returns to the restarted n1, and counts on");
    let back = chat("alice", "Back", &[("alice", 2), ("bob", 1), ("carol", 1)]);
    client(run, "alice", "n1")?.send(&back);
    let rule = "A client's next count follows the room's clock, wherever that came from.";
    sees(run, &bob, &["West", "East", "Both", "Back"], rule)?;

    run.kill("n3");
    start(run, &["n3"])?;
    let erin = client(run, "erin", "n3")?;
    let complaint =
        "erin does not get all four messages. Each restarted server gets the history by SYNC.";
    run.cite("6.5").until(complaint, || texts(&erin).len() == 4)
}
