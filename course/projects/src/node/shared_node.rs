//! Stage 2: rooms that all reader threads share.

use super::message::MessageType::{JoinRoom, LeaveRoom};
use super::message::{Message, NodeType};
use super::steps::{
    LOBBY, chat, client, confirmed, keep_alive, knock, request, sees, start, texts,
};
use super::{Run, Stage};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    number: 2,
    name: "shared-node",
    scenarios: &[
        ("2.1, 2.2 and 2.4", "the members of a room, and only they, get its messages", rooms),
        ("2.3 and 2.5", "a refused message gets an error, and changes nothing", refusals),
        ("2.1 and 2.4", "all clients of one server see one order, whenever they join", one_order),
        ("2.6 and 2.7", "an id is in use exactly as long as its connection", ids),
        ("2.8", "a client that does not read cannot stop the others", stalled_client),
    ],
};

fn rooms(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    let (alice, bob) = (client(run, "alice", "n1")?, client(run, "bob", "n1")?);
    let first = chat("alice", "Café?", &[("alice", 1)]);
    alice.send(&first);
    sees(run.cite("2.4"), &bob, &["Café?"], "Every member gets a message.")?;
    sees(run, &alice, &["Café?"], "The author gets its message too.")?;
    require(bob.take(|m| *m == first).is_some(), "A CHAT must keep all its fields.")?;

    request(run.cite("2.2"), &bob, LeaveRoom, LOBBY)?;
    request(run, &bob, JoinRoom, "kitchen")?;
    alice.send(&chat("alice", "Bob?", &[("alice", 2)]));
    sees(run, &alice, &["Café?", "Bob?"], "")?;
    bob.send(&Message { room_id: "kitchen".into(), ..chat("bob", "Tea", &[("bob", 1)]) });
    sees(run, &bob, &["Tea"], "He has left the lobby for the kitchen.")?;

    request(run, &alice, LeaveRoom, LOBBY)?;
    let carol = knock(run, "carol", "n1", LOBBY)?;
    keep_alive(&carol, NodeType::Client);
    sees(run.cite("2.1"), &carol, &["Café?", "Bob?"], "A new member gets the history.")?;
    let kinds = carol.all(|m| (m.room_id == LOBBY).then_some(m.message_type));
    require(kinds.first() == Some(&JoinRoom), "carol gets the history before the confirmation.")?;
    run.cite("2.7").trace.note("carol, the last member, dies");
    carol.close();
    run.during(500, "n1 closes the connection of bob.", || !bob.is_closed())?;
    sees(run, &client(run, "dave", "n1")?, &["Café?", "Bob?"], "An empty room keeps its history.")?;

    run.cite("2.3").trace.note("alice returns, and counts on");
    request(run, &alice, JoinRoom, LOBBY)?;
    let third = chat("alice", "Back", &[("alice", 3)]);
    alice.send(&third);
    let complaint =
        "alice's third message is not delivered. The room's clock outlives its members.";
    run.wait(complaint, || alice.take(|m| *m == third)).map(drop)
}

fn refusals(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    let alice = client(run, "alice", "n1")?;
    for (rule, what, message) in [
        (
            "2.5",
            "is for a room that she has not joined",
            Message { room_id: "kitchen".into(), ..chat("alice", "a", &[("alice", 1)]) },
        ),
        ("2.5", "has another sender_id", chat("bob", "b", &[("bob", 1)])),
        ("2.3", "skips a count", chat("alice", "c", &[("alice", 2)])),
        ("2.3", "has an unknown cause", chat("alice", "d", &[("alice", 1), ("bob", 1)])),
        ("2.5", "has 4,097 bytes", chat("alice", &("é".repeat(2048) + "e"), &[("alice", 1)])),
    ] {
        alice.send(&message);
        run.cite(rule).wait(&format!("alice gets no error for a CHAT that {what}."), || {
            alice.take(Message::is_error)
        })?;
    }
    alice.send(&chat("alice", "Sorry", &[("alice", 1)]));
    sees(
        run.cite("2.5"),
        &alice,
        &["Sorry"],
        "A refused message is neither delivered nor counted.",
    )?;
    alice.send(&chat("alice", "Again", &[("alice", 1)]));
    let complaint = "alice gets no error for a CHAT that repeats a count.";
    run.cite("2.3").wait(complaint, || alice.take(Message::is_error)).map(drop)
}

fn one_order(run: &Run) -> Outcome {
    const WRITERS: [&str; 4] = ["alice", "bob", "carol", "dave"];
    const ROUNDS: u64 = 60;
    start(run, &["n1"])?;
    let mut clients =
        WRITERS.iter().map(|name| client(run, name, "n1")).collect::<Outcome<Vec<_>>>()?;
    for round in 1..=ROUNDS {
        for (name, writer) in WRITERS.iter().zip(&clients) {
            writer.send(&chat(name, &format!("{name} {round}"), &[(name, round)]));
        }
        if round % 12 == 0 {
            let late = knock(run, &format!("late{round}"), "n1", LOBBY)?;
            keep_alive(&late, NodeType::Client);
            clients.push(late);
        }
    }
    let rule = "Change the room and queue what you send in one step, under the lock.";
    let all = WRITERS.len() * ROUNDS as usize;
    for client in &clients {
        run.eventually(|| {
            let count = texts(client).len();
            require(count == all, format!("{} has {count} of {all} messages. {rule}", client.name))
        })?;
        if let Some((a, b)) = texts(&clients[0]).iter().zip(&texts(client)).find(|(a, b)| a != b) {
            return Err(format!("Where alice sees {a:?}, {} sees {b:?}. {rule}", client.name));
        }
    }
    Ok(())
}

fn ids(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    let (alice, bob) = (client(run, "alice", "n1")?, client(run, "bob", "n1")?);
    run.cite("2.6").trace.note("a second connection claims to be bob");
    let second = knock(run, "bob", "n1", LOBBY)?;
    keep_alive(&second, NodeType::Client);
    run.until("n1 does not close the second connection of bob.", || second.is_closed())?;
    alice.send(&chat("alice", "One", &[("alice", 1)]));
    sees(run, &bob, &["One"], "The end of a refused connection must not remove the first one.")?;

    run.cite("2.7").trace.note("bob dies, and connects again");
    bob.close();
    let mut bob = bob;
    run.eventually(|| {
        if bob.is_closed() {
            bob = knock(run, "bob", "n1", "kitchen")?;
        }
        let complaint = "n1 does not let bob in again. A reader that dies with its client must first remove that client from the node.";
        require(bob.all(|m| Some(m.message_type)).contains(&JoinRoom), complaint)
    })?;
    confirmed(run, &bob, JoinRoom, "kitchen")?;
    alice.send(&chat("alice", "Two", &[("alice", 2)]));
    sees(run, &alice, &["One", "Two"], "")?;
    request(run, &bob, LeaveRoom, "kitchen")?;
    sees(run, &bob, &[], "A client leaves its rooms when its connection ends.")
}

/// Sends 8 MB, which is more than the system buffers for one connection.
fn stalled_client(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    let (alice, bob) = (client(run, "alice", "n1")?, client(run, "bob", "n1")?);
    run.trace.note("bob stops reading, and alice writes 2,000 messages of 4,000 bytes");
    bob.set_reading(false);
    for count in 1..=2000 {
        let message = chat("alice", &"x".repeat(4000), &[("alice", count)]);
        alice.send(&message);
        if count % 20 == 0 {
            let complaint = format!("alice's message {count} does not come back.");
            run.wait(&complaint, || alice.take(|m| m.message_id == message.message_id))?;
        }
    }
    Ok(())
}
