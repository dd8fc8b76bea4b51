//! Stage 1: the accept thread, and a reader thread for each connection.

use serde_json::json;

use super::message::MessageType::{Heartbeat, JoinRoom};
use super::steps::{LOBBY, client, confirmed, entrance, request, start};
use super::{Run, Stage};
use crate::harness::{Outcome, encode};

pub(super) const STAGE: Stage = Stage {
    number: 1,
    name: "connections",
    scenarios: &[
        ("1.3 and 1.4", "several clients are served at the same time", several),
        ("1.1", "frames are read whole, however their bytes arrive", pieces),
        ("1.2", "a bad connection ends alone", bad_connections),
    ],
};

fn several(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    let alice = client(run.cite("1.4"), "alice", "n1")?;
    let answer = alice.take(|m| m.message_type != Heartbeat);
    run.require(
        "1.3",
        answer.is_none(),
        "alice gets more than her confirmation. CLIENT_JOIN has no answer.",
    )?;
    let bob = client(run.cite("1.2"), "bob", "n1")?;
    run.trace.note("carol connects, and sends only two bytes");
    let carol = run.connect("carol", "n1")?;
    carol.send_bytes(&[0, 0]);
    let dave = client(run, "dave", "n1")?;
    let complaint = "n1 has served dave only after it gave up on carol. The accept thread must not read the first message.";
    run.during(200, complaint, || !carol.is_closed())?;
    run.cite("1.4");
    [dave, bob, alice].iter().try_for_each(|client| request(run, client, JoinRoom, "küche"))
}

fn pieces(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    for (name, size) in [("alice", 1000), ("bob", 50)] {
        let (client, messages) = (run.connect(name, "n1")?, entrance(name, LOBBY));
        run.trace.note(format!("{name} writes 2 bytes, and then up to {size} at a time"));
        messages.iter().for_each(|message| run.trace.arrow(name, "n1", message));
        let bytes: Vec<u8> = messages.iter().flat_map(encode).collect();
        for piece in [&bytes[..2]].into_iter().chain(bytes[2..].chunks(size)) {
            client.send_bytes(piece);
            let complaint =
                "n1 has closed the connection. One read may return only part of a frame.";
            run.during(100, complaint, || !client.is_closed())?;
        }
        confirmed(run, &client, JoinRoom, LOBBY)?;
    }
    run.trace.note("carol leaves out her empty fields, and adds an unknown one");
    let carol = run.connect("carol", "n1")?;
    for message in entrance("carol", LOBBY) {
        run.trace.arrow("carol", "n1", &message);
        let mut fields = json!(message).as_object().cloned().unwrap_or_default();
        fields.retain(|_, value| *value != json!("") && *value != json!({}));
        fields.insert("mood".into(), json!([1]));
        carol.send_bytes(&encode(&fields));
    }
    confirmed(run, &carol, JoinRoom, LOBBY)
        .map_err(|error| error + " A message may lack its empty fields, and have unknown ones.")
}

fn bad_connections(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    let alice = client(run, "alice", "n1")?;
    let bob = client(run, "bob", "n1")?;
    run.trace.note("bob dies in the middle of a frame");
    bob.send_bytes(b"\0\0\0\x40{");
    bob.close();
    for (name, what, bytes) in [
        ("carol", "a frame that is no message", &b"\0\0\0\x02{\xff"[..]),
        ("dave", "a length of 2 MiB", b"\0\x20\0\0"),
    ] {
        let client = client(run, name, "n1")?;
        run.trace.note(format!("{name} sends {what}"));
        client.send_bytes(bytes);
        run.until(&format!("n1 does not close a connection after {what}."), || client.is_closed())?;
    }
    client(run, "erin", "n1")?;
    request(run, &alice, JoinRoom, "kitchen")
}
