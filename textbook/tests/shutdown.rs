//! A stopped node leaves no thread and no port behind.
//!
//! This test counts the threads and the open files of its process, so it is a program of its own.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream, UdpSocket};
use std::time::{Duration, Instant};
use std::{fs, iter, thread};

use crossbeam_channel::{Receiver, Sender, unbounded};
use textbook::domain::{Discovery, Message, MessageType, ServerInfo, names};
use textbook::network::{TCPConnection, UDPHandler};
use textbook::server::{RunningNode, ServerConfig, ServerNode};

const IDS: [&str; 3] = ["n1", "n2", "n3"];
const IP: Ipv4Addr = Ipv4Addr::LOCALHOST;
/// Only a failing test waits this long.
const PATIENCE: Duration = Duration::from_secs(60);

#[test]
fn a_hundred_stops_leave_no_thread_and_no_port() {
    let log = capture_log();
    // Below the ports that the system hands out, so that a port stays free until its node starts.
    let random = || 10_000 + u16::from_str_radix(&names::random_id()[..4], 16).unwrap() % 20_000;
    let (first, mut held) =
        iter::repeat_with(random).find_map(|first| Some((first, hold(first).ok()?))).unwrap();
    let (threads, files) = (count("task"), count("fd"));

    for round in 0..100 {
        // The other discovery ports stay held, so that no broadcast reaches a stranger.
        held.drain(..IDS.len());
        let mut nodes = start_cluster(first, &log);
        let clients = connect_clients(first);

        // Each node gets its turn to stop first, while both of its peers run.
        nodes.rotate_left(round % IDS.len());
        for node in nodes {
            node.stop().unwrap();
            assert_all_joined(&log);
        }

        for mut client in clients {
            let end = client.read_to_end(&mut Vec::new());
            assert!(end.is_ok() || end.unwrap_err().kind() == io::ErrorKind::ConnectionReset);
        }
        drop(held);
        held = hold(first).expect("all ports are free again");
        assert_eq!(count("fd"), files, "open files after round {round}");
        // Linux lists a thread for a moment after it was joined.
        let deadline = Instant::now() + PATIENCE;
        while count("task") != threads {
            assert!(Instant::now() < deadline, "a thread remains after round {round}");
            thread::yield_now();
        }
    }
}

/// Starts the nodes at the ports from `first` on, and waits until each is connected to the others.
fn start_cluster(first: u16, log: &Receiver<String>) -> Vec<RunningNode> {
    let start = |(id, port)| {
        let config = ServerConfig { port, discovery_port: first, ..ServerConfig::new(id) };
        ServerNode::start(config).unwrap()
    };
    let nodes = iter::zip(IDS, first..).map(start).collect();
    // The nodes would announce themselves only after half a second.
    let udp = UDPHandler::bind(IP, 0).unwrap();
    for (id, port) in iter::zip(IDS, first..) {
        let (server_id, ip_address) = (id.to_string(), IP.to_string());
        let info = ServerInfo { server_id, ip_address, port, number_of_rooms: 0 };
        let hello = Message::with_body(MessageType::Discovery, id, &Discovery::Server(info));
        (first..).take(IDS.len()).for_each(|port| udp.send_to(&hello, (IP, port).into()).unwrap());
    }
    let lines = iter::repeat_with(|| log.recv_timeout(PATIENCE).unwrap());
    lines.filter(|line| line == "the ring is n1 n2 n3").nth(IDS.len() - 1);
    nodes
}

/// Gives each node a silent connection, one inside a frame, and a client that has got a message.
fn connect_clients(first: u16) -> Vec<TcpStream> {
    let (mut sockets, mut members) = (Vec::new(), Vec::new());
    for (name, port) in iter::zip(["alice", "bob", "carol"], first..) {
        let connect = || {
            let socket = TcpStream::connect((IP, port)).unwrap();
            socket.set_nodelay(true).unwrap();
            socket.set_read_timeout(Some(PATIENCE)).unwrap();
            socket
        };
        let (silent, mut halfway) = (connect(), connect());
        halfway.write_all(b"\0\0\0\x09{").unwrap();
        sockets.extend([silent, halfway]);
        let member = TCPConnection { socket: connect() };
        member.send(&Message::new(MessageType::ClientJoin, name)).unwrap();
        member.send(&Message::in_room(MessageType::JoinRoom, name, "lobby")).unwrap();
        wait_for(&member, MessageType::JoinRoom);
        members.push(member);
    }
    let mut chat = Message::in_room(MessageType::Chat, "alice", "lobby");
    chat.content = "Lunch?".into();
    chat.vector_clock.increment("alice");
    members[0].send(&chat).unwrap();
    for member in members {
        wait_for(&member, MessageType::Chat);
        sockets.push(member.socket);
    }
    sockets
}

fn wait_for(conn: &TCPConnection, message_type: MessageType) {
    while conn.receive().unwrap().message_type != message_type {}
}

/// A thread that ends a moment after `stop` would escape the count, but not this check of the log.
fn assert_all_joined(log: &Receiver<String>) {
    let lines: Vec<String> = log.try_iter().collect();
    assert!(!lines.iter().any(|line| line.contains("panicked")), "{lines:#?}");
    let joined = lines.iter().filter_map(|line| line.strip_prefix("joined "));
    let (readers, others): (Vec<_>, Vec<_>) = joined.partition(|name| *name == "reader");
    assert!(readers.len() >= 3, "{lines:#?}");
    let expected = "timeout-checker heartbeat-monitor election tcp-accept udp-listener sender";
    assert_eq!(others.join(" "), expected);
}

/// Binds the discovery ports from `first` on, and the TCP ports with the same numbers.
fn hold(first: u16) -> io::Result<Vec<(UdpSocket, TcpListener)>> {
    let bind = |port| Ok((UdpSocket::bind((IP, port))?, TcpListener::bind((IP, port))?));
    (first..first + UDPHandler::PORT_COUNT).map(bind).collect()
}

/// The number of this process's threads (`task`) or open files (`fd`). Only Linux tells.
fn count(kind: &str) -> Option<usize> {
    cfg!(target_os = "linux").then(|| fs::read_dir(format!("/proc/self/{kind}")).unwrap().count())
}

fn capture_log() -> Receiver<String> {
    struct Capture(Sender<String>);

    impl log::Log for Capture {
        fn enabled(&self, _: &log::Metadata) -> bool {
            true
        }

        fn log(&self, record: &log::Record) {
            let _ = self.0.send(record.args().to_string());
        }

        fn flush(&self) {}
    }

    let (sender, lines) = unbounded();
    log::set_logger(Box::leak(Box::new(Capture(sender)))).unwrap();
    log::set_max_level(log::LevelFilter::Info);
    lines
}
