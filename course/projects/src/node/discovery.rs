//! Stage 3: servers find each other by UDP, and connect by TCP.

use super::message::{Discovery, NodeType};
use super::steps::{
    AS_TEXT, DISCOVERY_PORTS, Udp, announcement, describes, introduced, keep_alive, mesh, peer,
    silent_peer, start,
};
use super::{Run, Stage};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    number: 3,
    name: "discovery",
    scenarios: &[
        (
            "3.1 and 3.2",
            "a server announces itself again and again, to all discovery ports",
            announces,
        ),
        ("3.1, 3.3, 3.5 and 3.6", "the lower id opens the connection, once", lower_connects),
        ("3.3 to 3.5", "the higher id waits, and answers", higher_answers),
        ("3.3 to 3.6", "three servers connect, and again after each restart", three),
        ("3.6", "an attempt that is refused or gets no answer is made again", failed_attempts),
        ("3.3", "ids compare as text, and each higher one is connected", as_text),
    ],
};

fn announces(run: &Run) -> Outcome {
    run.trace.note("the grader takes the first and the last discovery port");
    let ends =
        [("first", Udp::bind(run, Some(0))?), ("last", Udp::bind(run, Some(DISCOVERY_PORTS - 1))?)];
    start(run.cite("3.1"), &["n1"])?;
    run.cite("3.2");
    let public = run.proxy("n1")?;
    for count in 0..3 {
        for (name, udp) in &ends {
            let complaint = format!(
                "The {name} discovery port has got {count} announcements. Repeat them, to all eight ports."
            );
            let (sender, body) = run.wait(&complaint, || udp.receive(name))?;
            require(sender == "n1", "n1's announcement must have sender_id n1.")?;
            let Discovery::Server(info) = body else {
                return Err("The body of an announcement is `Server`.".into());
            };
            describes(&info, "n1", public, "The announcement")?;
        }
    }
    let listener = run.listen("n2")?;
    run.cite("3.1").until(
        "n1 does not hear n2. Bind the first discovery port that is free.",
        || {
            ends[0].1.broadcast(&announcement(run, "n2"), &["n1"]);
            listener.accept().is_ok()
        },
    )
}

fn lower_connects(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    let (listener, udp) = (run.listen("n2")?, Udp::bind(run, None)?);
    let announce_and_accept = || {
        udp.broadcast(&announcement(run, "n2"), &["n1"]);
        listener.accept().ok()
    };
    for (rule, complaint) in [
        ("3.3", "n1 does not connect to n2, which announces itself."),
        ("3.6", "n1 does not connect to n2 again. Forget a server when its connection ends."),
        ("3.1", "n1 does not connect to n2 again. Keep listening after a bad datagram."),
    ] {
        if rule == "3.1" {
            run.trace.note("a bad datagram arrives");
            udp.broadcast_bytes(b"\xff no message");
        }
        let n2 = run.adopt("n2", "n1", run.cite(rule).wait(complaint, announce_and_accept)?.0);
        introduced(run.cite("3.3"), &n2)?;
        let complaint = "n1 opens a second connection to n2. Remember the servers to which you are connected, or connecting.";
        run.during(200, complaint, || announce_and_accept().is_none())?;
        n2.send(&announcement(run, "n2"));
        keep_alive(&n2, NodeType::Server);
        let is_single = run.during(1000, complaint, || announce_and_accept().is_none());
        let complaint = "n1 closes its new connection to n2. A server is a peer only until its connection ends.";
        run.require("3.5", !n2.is_closed(), complaint)?;
        run.cite("3.3");
        is_single?;

        run.trace.note("a dead n3 is announced, and n2 disconnects");
        udp.broadcast(&announcement(run, "n3"), &["n1"]);
        n2.close();
    }
    Ok(())
}

fn higher_answers(run: &Run) -> Outcome {
    start(run, &["n2"])?;
    let (listener, udp) = (run.listen("n1")?, Udp::bind(run, None)?);
    run.cite("3.3").during(
        2000,
        "n2 connects to n1. Only the lower id connects, or a pair gets two connections.",
        || {
            udp.broadcast(&announcement(run, "n1"), &["n2"]);
            listener.accept().is_err()
        },
    )?;
    run.cite("3.4");
    let first = peer(run, "n1", "n2")?;
    run.trace.note("a second connection claims to be n1");
    let second = run.connect("n1", "n2")?;
    second.send(&announcement(run, "n1"));
    keep_alive(&second, NodeType::Server);
    let complaint = "n2 must keep its old connection to n1, and close the new one.";
    run.until(complaint, || first.is_closed() || second.is_closed())?;
    run.during(300, complaint, || !first.is_closed())?;

    run.cite("3.5").trace.note("n1 disconnects, and connects again");
    first.close();
    let mut again = second;
    run.eventually(|| {
        if again.is_closed() {
            again = run.connect("n1", "n2")?;
            again.send(&announcement(run, "n1"));
            keep_alive(&again, NodeType::Server);
        }
        let complaint =
            "n2 does not take n1 back. A server is a peer only until its connection ends.";
        run.during(500, complaint, || !again.is_closed())?;
        require(again.take(|m| m.body::<Discovery>().is_ok()).is_some(), complaint)
    })
}

fn failed_attempts(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    let udp = Udp::bind(run, None)?;
    let announce = || udp.broadcast(&announcement(run, "n2"), &["n1"]);
    run.trace.note("n2 announces itself, and refuses connections");
    run.during(500, "", || {
        announce();
        true
    })?;
    run.trace.note("n2 accepts connections, and never answers");
    let listener = run.listen("n2")?;
    for what in ["was refused", "got no answer for 10 s"] {
        let complaint = format!("n1 makes no new attempt after one that {what}.");
        let (socket, _) =
            run.wait(&complaint, || listener.accept().inspect_err(|_| announce()).ok())?;
        run.adopt("n2", "n1", socket);
    }
    Ok(())
}

fn as_text(run: &Run) -> Outcome {
    start(run, &["n2"])?;
    let (lower, higher, udp) = (run.listen("n10")?, run.listen("n3")?, Udp::bind(run, None)?);
    run.cite("3.3").during(
        1000,
        "n2 connects to n10. Ids compare as text, so n10 is lower.",
        || {
            udp.broadcast(&announcement(run, "n10"), &["n2"]);
            lower.accept().is_err()
        },
    )?;
    run.trace.note("n3 accepts a connection, and never answers");
    let (socket, _) = run.wait("n2 does not connect to n3, which announces itself.", || {
        higher.accept().inspect_err(|_| udp.broadcast(&announcement(run, "n3"), &["n2"])).ok()
    })?;
    run.adopt("n3", "n2", socket);
    silent_peer(run, "n9", "n2").map(drop)
}

fn three(run: &Run) -> Outcome {
    start(run, &["n2", "n3", "n10"])?;
    mesh(run, &AS_TEXT)?;
    for id in ["n2", "n3"] {
        run.kill(id);
        let complaint =
            format!("{id}'s connections outlive it. A script must start your program with `exec`.");
        run.until(&complaint, || AS_TEXT.iter().all(|other| run.links.count(id, other) == 0))?;
        start(run, &[id])?;
        mesh(run, &AS_TEXT)?;
    }
    Ok(())
}
