//! What the textbook promises, shown with real processes.

use std::io::Write;
use std::net::{TcpStream, UdpSocket};
use std::time::{Duration, Instant};

use textbook::domain::{Message, MessageType};
use textbook::network::{TCPConnection, UDPHandler};

use crate::cluster::{Cluster, PATIENCE, Process};
use crate::proxy::Link;

#[test]
fn a_reply_waits_for_its_cause_and_the_chat_outlives_the_leader() {
    let mut cluster = Cluster::start(&["n1", "n2", "n3"]);
    let mut alice = cluster.client("alice", None);
    let mut bob = cluster.client("bob", Some("n2"));
    let mut carol = cluster.client("carol", Some("n1"));
    alice.sees("you are in lobby, on n3");

    // The question is slow on its way to carol's server, so the reply gets there first.
    cluster.links.set("n1", "n3", Link::Delayed);
    alice.say("Lunch?");
    bob.sees("alice: Lunch?");
    bob.say("Yes!");
    cluster.server("n1").process.sees("n1 holds back");
    cluster.links.set("n1", "n3", Link::Open);
    assert_eq!(carol.chat_until("Yes!"), ["alice: Lunch?", "bob: Yes!"]);

    // n3 is the leader, the room's host, and alice's server.
    cluster.kill("n3");
    cluster.agrees_on("n2 leads n1 n2");
    alice.sees("you are in lobby, on n2");
    alice.say("Where?");
    bob.sees("alice: Where?");
    bob.say("Outside.");
    let chat = ["alice: Lunch?", "bob: Yes!", "alice: Where?", "bob: Outside."];
    for client in [&mut alice, &mut bob, &mut carol] {
        assert_eq!(client.chat_until("Outside."), chat);
    }

    // n3 returns empty, leads again, and gets the history from the others.
    cluster.start_server("n3");
    cluster.agrees_on("n3 leads n1 n2 n3");
    assert_eq!(cluster.client("dave", Some("n3")).chat_until("Outside."), chat);
}

#[test]
fn a_server_that_dies_in_silence_is_replaced_and_its_last_message_reaches_all() {
    let mut cluster = Cluster::start(&["n1", "n2", "n3"]);
    let mut alice = cluster.client("alice", None);
    let mut bob = cluster.client("bob", Some("n2"));
    let mut carol = cluster.client("carol", Some("n1"));
    cluster.links.set("n1", "n3", Link::Delayed);
    alice.say("Only n2 gets this.");
    bob.sees("Only n2");

    // As if the machine had lost power: no connection of n3 is closed.
    cluster.links.set("n2", "n3", Link::Delayed);
    cluster.links.set("alice", "n3", Link::Delayed);
    cluster.kill("n3");
    cluster.server("n2").process.sees("n3 has been silent");
    alice.sees("you are in lobby, on n2");
    carol.sees("alice: Only n2 gets this.");
    carol.say("So did I.");
    alice.sees("carol: So did I.");
}

#[test]
fn a_line_that_is_typed_into_a_partition_arrives_once_and_in_order() {
    let cluster = Cluster::start(&["n1", "n2"]);
    let mut alice = cluster.client("alice", Some("n1"));
    let mut bob = cluster.client("bob", None);
    cluster.links.set("alice", "n1", Link::Delayed);
    alice.say("First.");
    alice.sees("you are in lobby, on n2");
    alice.say("Second.");
    bob.sees("alice: Second.");

    // Now n1 gets the first copy of the first line.
    cluster.links.set("alice", "n1", Link::Open);
    let mut carol = cluster.client("carol", Some("n1"));
    carol.sees("alice: Second.");
    carol.say("Third.");
    for client in [&mut alice, &mut bob, &mut carol] {
        assert_eq!(
            client.chat_until("Third."),
            ["alice: First.", "alice: Second.", "carol: Third."]
        );
    }
}

#[test]
fn a_reader_saves_a_line_that_only_the_dead_server_had() {
    let mut cluster = Cluster::start(&["n1", "n2"]);
    let (mut alice, mut bob) = (cluster.client("alice", None), cluster.client("bob", None));
    cluster.links.set("n1", "n2", Link::Delayed);
    alice.say("The exam is today.");
    bob.sees("alice: The exam is today.");
    assert!(alice.finish());
    cluster.kill("n2");
    cluster.links.set("n1", "n2", Link::Cut);

    bob.sees("you are in lobby, on n1");
    bob.say("Good luck!");
    let chat = cluster.client("carol", None).chat_until("luck!");
    assert_eq!(chat, ["alice: The exam is today.", "bob: Good luck!"]);
}

#[test]
fn a_client_waits_until_its_server_has_given_up_the_old_connection() {
    let mut cluster = Cluster::start(&["n1"]);
    let mut alice = cluster.client("alice", None);
    alice.say("First.");
    alice.sees("alice: First.");
    // Only alice learns that the connection has ended, and n1 waits for its timeout.
    cluster.links.set("alice", "n1", Link::HalfCut);
    alice.sees("the server is gone");
    alice.say("Second.");
    assert_eq!(alice.chat_until("Second."), ["alice: First.", "alice: Second."]);
    cluster.server("n1").process.sees("has been silent");
}

#[test]
fn quit_waits_until_the_last_line_has_reached_a_live_server() {
    let cluster = Cluster::start(&["n1", "n2"]);
    let mut alice = cluster.client("alice", Some("n1"));
    cluster.links.set("alice", "n1", Link::Delayed);
    alice.say("Bye.\n/quit");
    assert!(alice.finish());
    assert_eq!(alice.chat_until("Bye."), ["alice: Bye."]);
    cluster.client("bob", None).sees("alice: Bye.");
}

#[test]
fn rooms_are_spread_over_the_servers_and_keep_their_own_history() {
    let cluster = Cluster::start(&["n1", "n2"]);
    let mut alice = cluster.client("alice", None);
    for line in ["in the lobby", "/join rust", "in rust", "/rooms", "/join lobby", "back", "/quit"]
    {
        alice.say(line);
    }
    assert!(alice.finish());
    alice.sees("* lobby is hosted by n2");
    alice.sees("* rust is hosted by n1");
    let lobby = cluster.client("bob", None).chat_until("back");
    assert_eq!(lobby, ["alice: in the lobby", "alice: back"]);
}

#[test]
fn a_client_says_who_it_is_and_that_a_refused_join_has_left_its_room() {
    let cluster = Cluster::start(&["n1"]);
    let mut alice = cluster.client("alice", None);
    alice.sees("as alice");
    (1..=32).for_each(|number| alice.say(format!("/join room{number}")));
    alice.sees("! you are now in no room: there are 32 rooms");
    alice.say("/join lobby\nBack.");
    alice.sees("alice: Back.");
}

#[test]
fn bad_input_gets_an_error_and_the_chat_goes_on() {
    let mut cluster = Cluster::start(&["n1"]);
    let mut socket = TcpStream::connect(cluster.server("n1").addr).unwrap();
    socket.write_all(b"GET ").unwrap();
    assert!(TCPConnection { socket }.receive().unwrap().content.contains("exceeds 1048576"));
    let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
    for port in cluster.discovery_port..cluster.discovery_port + UDPHandler::PORT_COUNT {
        udp.send_to(b"\xff{", ("127.0.0.1", port)).unwrap();
    }

    let mut alice = cluster.client("alice", None);
    alice.say("x".repeat(5000));
    alice.say(format!("/join {}", "x".repeat(33)));
    alice.say("/dance");
    alice.say(b"caf\xe9\r");
    assert!(alice.finish());
    let lines = alice.chat_until("alice: caf\u{fffd}");
    let starts = ["! a text has at most", "! a name must be", "! type a message", "alice"];
    assert!(
        lines.len() == 4 && lines.iter().zip(starts).all(|(l, s)| l.starts_with(s)),
        "{lines:?}"
    );

    let (port, discovery_port) = (cluster.server("n1").addr.port(), cluster.discovery_port);
    let mut second =
        Process::start(&format!("server n2 --port {port} --discovery-port {discovery_port}"));
    second.sees("cannot listen on");
    assert!(!second.finish());
}

#[test]
fn a_script_that_ends_with_quit_waits_for_a_server() {
    let mut cluster = Cluster::start(&["n1"]);
    cluster.kill("n1");
    let port = cluster.discovery_port;
    let mut script = Process::start(&format!("client alice --discovery-port {port}"));
    script.say("Lunch?\n/quit");
    script.close_input();
    // The second request shows that the client has gone on after a failed attempt.
    let mut bytes = [0; 1000];
    let socket = &cluster.spare_ports[0];
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    let datagrams = std::iter::repeat_with(|| {
        let length = socket.recv(&mut bytes).unwrap();
        String::from_utf8_lossy(&bytes[..length]).into_owned()
    });
    datagrams.filter(|datagram| datagram.contains("alice")).nth(1);
    cluster.start_server("n1");
    script.sees("alice: Lunch?");
    assert!(script.finish());
}

#[test]
fn a_student_can_delay_a_link_and_see_a_reply_held_back() {
    let mut cluster = Cluster::start(&["n2", "n3"]);
    let (mut alice, mut bob) = (cluster.client("alice", None), cluster.client("bob", Some("n2")));
    cluster.start_server_with("n1", "--delay n3:255");
    cluster.agrees_on("n3 leads n1 n2 n3");
    // Until n1 knows the host, it would also ask n2 for what it lacks.
    let watcher = TCPConnection { socket: TcpStream::connect(cluster.server("n1").addr).unwrap() };
    watcher.send(&Message::new(MessageType::ClientJoin, "watcher")).unwrap();
    let heard = std::iter::repeat_with(|| watcher.receive().unwrap());
    heard.filter(|heartbeat| heartbeat.content.contains("n3")).nth(1);
    alice.say("Lunch?");
    bob.sees("alice: Lunch?");
    bob.say("Yes!");
    cluster.server("n1").process.sees("n1 holds back");
}

#[test]
fn a_delayed_message_arrives_in_the_end() {
    let mut cluster = Cluster::start(&["n2"]);
    let mut alice = cluster.client("alice", None);
    cluster.start_server_with("n1", "--delay n2:1");
    let mut bob = cluster.client("bob", Some("n1"));
    let start = Instant::now();
    alice.say("Lunch?");
    bob.sees("alice: Lunch?");
    assert!(start.elapsed() >= Duration::from_secs(1));
}

#[test]
fn quit_stops_a_server_and_the_end_of_its_input_does_not() {
    let mut cluster = Cluster::start(&["n1", "n2"]);
    cluster.server("n1").process.close_input();
    let mut alice = cluster.client("alice", None);
    let n2 = &mut cluster.server("n2").process;
    n2.say(b"exit\xff");
    n2.sees("only one command: quit");
    n2.say(" quit\r");
    n2.sees("n2 has stopped");
    assert!(n2.ends_by_itself());
    cluster.kill("n2");
    alice.sees("you are in lobby, on n1");
    alice.say("Still there?");
    alice.sees("alice: Still there?");
}
