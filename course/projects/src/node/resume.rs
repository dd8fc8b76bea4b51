//! The scenarios of stage 6 in which a client continues at another server, with its id and its clock.

use super::message::MessageType::{ClientJoin, Heartbeat, JoinRoom, Sync};
use super::message::{Message, NodeType, VectorClock};
use super::steps::{
    KITCHEN, LOBBY, accepted_peer, chat, client, confirmed, in_kitchen, keep_alive, sees, start,
    texts,
};
use super::{Actor, Run};
use crate::harness::{Outcome, require};

/// Starts n2 with one message of bob, and connects alice. Returns her, bob and that message.
fn prepare(run: &Run) -> Outcome<(Actor, Actor, Message)> {
    start(run, &["n2"])?;
    let (bob, first) = (client(run, "bob", "n2")?, chat("bob", "Hi", &[("bob", 1)]));
    bob.send(&first);
    sees(run, &bob, &["Hi"], "")?;
    let alice = run.connect("alice", "n2")?;
    alice.send(&Message::new(ClientJoin, "alice"));
    keep_alive(&alice, NodeType::Client);
    Ok((alice, bob, first))
}

/// Asks for a room with the clock that alice has reached at another server.
fn resume(alice: &Actor, room: &str) {
    let vector_clock = [("alice".into(), 1), ("carol".into(), 1)].into();
    alice.send(&Message { vector_clock, ..Message::in_room(JoinRoom, "alice", room) });
}

pub(super) fn clock(run: &Run) -> Outcome {
    let (alice, bob, first) = prepare(run)?;
    let complaint = "bob gets a SYNC, although his JOIN_ROOM has no clock.";
    // Longer than two of the intervals at which peers get SYNC.
    run.during(1200, complaint, || bob.take(|m| m.message_type == Sync).is_none())?;
    for (room, clock) in [(KITCHEN, VectorClock::new()), (LOBBY, first.vector_clock)] {
        resume(&alice, room);
        let answer = run.wait("n2 does not answer a JOIN_ROOM that has a clock.", || {
            alice.take(|m| m.message_type != Heartbeat)
        })?;
        require(
            (answer.message_type, &*answer.room_id, &answer.vector_clock) == (Sync, room, &clock),
            format!(
                "alice resumes. Before the confirmation she must get a SYNC with room_id {room} and the clock {clock:?}."
            ),
        )?;
        confirmed(run, &alice, JoinRoom, room)?;
    }
    sees(run, &alice, &["Hi"], "A client that resumes gets the whole history too.")
}

pub(super) fn resend(run: &Run) -> Outcome {
    let (alice, bob, first) = prepare(run)?;
    let n1 = accepted_peer(run, "n1", "n2")?;
    for room in [LOBBY, KITCHEN] {
        resume(&alice, room);
        confirmed(run.cite("6.6"), &alice, JoinRoom, room)?;
    }
    run.cite("6.7").trace.note("alice resends what she has seen at a dead server");
    for chat in [
        first,
        chat("alice", "Lunch?", &[("alice", 1)]),
        chat("alice", "Good", &[("alice", 2), ("carol", 1)]),
        chat("carol", "Yes", &[("alice", 1), ("carol", 1)]),
        in_kitchen("alice", "Tea", &[("alice", 1)]),
    ] {
        let sync = Message::with_body(Sync, "alice", &chat);
        alice.send(&Message { room_id: chat.room_id, ..sync });
    }
    alice.send(&chat("alice", "Noon", &[("alice", 3), ("carol", 1)]));
    let (lobby, rule) = (
        ["Hi", "Lunch?", "Yes", "Good", "Noon"],
        "The CHAT in a client's SYNC is treated like a peer's, whoever its author is.",
    );
    sees(run, &bob, &lobby, rule)?;
    sees(run, &alice, &["Hi", "Lunch?", "Yes", "Good", "Tea", "Noon"], rule)?;
    require(alice.take(Message::is_error).is_none(), format!("alice gets an error. {rule}"))?;
    sees(run, &client(run, "dave", "n2")?, &lobby, "A resent message enters the history.")?;
    n1.send(&Message::in_room(Sync, "n1", LOBBY));
    run.until("n1 does not get the resent messages by SYNC.", || {
        let received = texts(&n1);
        lobby.iter().all(|text| received.iter().any(|own| own == text))
    })
}
