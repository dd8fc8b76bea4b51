//! Resources that clients can exhaust: each has a limit, and the server continues when it is reached.

use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};

use crate::support::cluster::{Cluster, free_address};
use crate::support::wire::{Framing, RawClient, ask_status};
use crate::support::{DEADLINE, program, wait_until, wait_within};

use roundtable::protocol::Refusal;

/// Kills its process when the test ends.
pub(crate) struct Ended(pub(crate) Child);

impl Drop for Ended {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn a_server_whose_log_nobody_reads_serves_and_can_be_stopped() {
    let folder = tempfile::tempdir().unwrap();
    let address = free_address();
    let mut command = program();
    command.args(["server", "--id", "n1", "--no-discovery", "--log", "trace", "--listen"]);
    command.arg(address.to_string()).arg("--data").arg(folder.path().join("n1"));
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut server = Ended(command.spawn().unwrap());
    wait_until("it takes clients", || {
        ask_status(address).filter(|status| status.not_ready.is_none())
    });
    let mut client = RawClient::join(address, "alice");
    client.join_room("lobby", 0);
    // Each text is logged when it arrives and when it is sent: 4 MB, of which a pipe holds 64 KiB and the server 1 MiB.
    let text = "x".repeat(50_000);
    (0..40).for_each(|n| drop(client.chat_acked("lobby", &n.to_string(), &text)));

    // When the pipe is read again, the log continues, and says that something is missing.
    let mut lines = BufReader::new(server.0.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains(" log lines are missing since the start")));
    // The pipe is not read any more, but the server still stops.
    (0..40).for_each(|n| drop(client.chat_acked("lobby", &format!("again-{n}"), &text)));
    let pid = server.0.id().to_string();
    assert!(std::process::Command::new("kill").arg(&pid).status().unwrap().success());
    let ended = wait_within(DEADLINE, || server.0.try_wait().unwrap());
    assert!(ended.is_some_and(|status| status.success()), "{ended:?}");
    drop(lines);
}

#[test]
fn a_full_server_says_so_and_still_answers_operators() {
    let cluster = Cluster::start(1, &["--connections-max", "2"]);
    let address = cluster.address(0);
    let mut clients = ["ann", "bob"].map(|name| RawClient::join(address, name));
    // Silent connections take all remaining slots, and more.
    let silent: Vec<RawClient> =
        (0..600).map(|_| RawClient::connect(address, Framing::Lines)).collect();
    let mut late = RawClient::connect(address, Framing::Prefixed);
    let refused = late.say_join("cleo", "cleo");
    let error: Refusal = refused.content.parse().unwrap();
    assert_eq!((error.code.as_str(), error.retryable), ("TOO_MANY_CONNECTIONS", true));
    assert!(error.reason.contains("--connections-max"), "{}", error.reason);
    late.expect_closed();

    let limits = cluster.servers[0].status().unwrap().limits;
    assert_eq!((limits["clients"].now, limits["clients"].most), (2, 2));
    assert_eq!(limits["clients"].refused, 1);
    assert!(limits["connections"].now <= limits["connections"].most, "{limits:?}");
    assert!(limits["connections"].refused > 0, "{limits:?}");
    drop(silent);
    // After one client has left, another one is accepted.
    let goodbye = clients[0].message("CLIENT_LEAVE", "bye");
    clients[0].send(&goodbye);
    clients[0].wait_ack("bye");
    wait_until("there is room again", || {
        let mut late = RawClient::connect(address, Framing::Lines);
        (late.say_join("cleo", "cleo").type_name() == "ACK").then_some(())
    });
}
