//! Stage 3: servers find each other by UDP, and connect by TCP.

use super::message::{Discovery, NodeType};
use super::steps::{
    DISCOVERY_PORTS, THREE, Udp, announcement, introduced, keep_alive, mesh, peer, start,
};
use super::{Run, Stage};
use crate::harness::{Outcome, require};

pub(super) const STAGE: Stage = Stage {
    name: "discovery",
    scenarios: &[
        ("a server announces itself again and again, to all discovery ports", announces),
        ("the lower id opens the connection, once", lower_connects),
        ("the higher id waits, and answers", higher_answers),
        ("three servers connect, and again after a restart", three),
    ],
};

fn announces(run: &Run) -> Outcome {
    run.trace.note("the grader takes the first and the last discovery port");
    let ends =
        [("first", Udp::bind(run, Some(0))?), ("last", Udp::bind(run, Some(DISCOVERY_PORTS - 1))?)];
    start(run, &["n1"])?;
    let public = run.proxy("n1")?.port();
    for count in 0..3 {
        for (name, udp) in &ends {
            let complaint = format!(
                "The {name} discovery port has got {count} announcements. Repeat them, to all eight ports."
            );
            let (_, body) = run.wait(&complaint, || udp.receive(name))?;
            let is_right = matches!(body, Discovery::Server(info) if (&*info.server_id, &*info.ip_address, info.port) == ("n1", "127.0.0.1", public));
            require(
                is_right,
                format!("n1 must announce its id, 127.0.0.1 and its --public-port, {public}."),
            )?;
        }
    }
    Ok(())
}

fn lower_connects(run: &Run) -> Outcome {
    start(run, &["n1"])?;
    let (listener, udp) = (run.listen("n2")?, Udp::bind(run, None)?);
    let announce_and_accept = || {
        udp.broadcast(&announcement(run, "n2"), &["n1"]);
        listener.accept().ok()
    };
    for complaint in [
        "n1 does not connect to n2, which announces itself.",
        "n1 does not connect to n2 again. Forget a server when its connection ends, and keep listening after a bad datagram.",
    ] {
        let n2 = run.adopt("n2", "n1", run.wait(complaint, announce_and_accept)?.0);
        introduced(run, &n2)?;
        let complaint = "n1 opens a second connection to n2. Remember the servers to which you are connected, or connecting.";
        run.during(200, complaint, || announce_and_accept().is_none())?;
        n2.send(&announcement(run, "n2"));
        keep_alive(&n2, NodeType::Server);
        run.during(1000, complaint, || announce_and_accept().is_none())?;

        run.trace.note("a bad datagram arrives, a dead n3 is announced, and n2 disconnects");
        udp.broadcast_bytes(b"\xff no message");
        udp.broadcast(&announcement(run, "n3"), &["n1"]);
        n2.close();
    }
    Ok(())
}

fn higher_answers(run: &Run) -> Outcome {
    start(run, &["n2"])?;
    let (listener, udp) = (run.listen("n1")?, Udp::bind(run, None)?);
    run.during(
        2000,
        "n2 connects to n1. Only the lower id connects, or a pair gets two connections.",
        || {
            udp.broadcast(&announcement(run, "n1"), &["n2"]);
            listener.accept().is_err()
        },
    )?;
    peer(run, "n1", "n2").map(drop)
}

fn three(run: &Run) -> Outcome {
    start(run, &["n2", "n3", "n1"])?;
    mesh(run, &THREE)?;
    run.kill("n2");
    let complaint = "n2's connections outlive it. A script must start your program with `exec`.";
    run.until(complaint, || run.links.count("n1", "n2") + run.links.count("n2", "n3") == 0)?;
    start(run, &["n2"])?;
    mesh(run, &THREE)
}
