//! The experiments in which each server is a thread, and the network consists of channels.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use textbook::domain::{Message, MessageType, NodeType, Room, VectorClock};
use textbook::network::Transport;
use textbook::server::{CausalMulticastHandler, ElectionModule, FailureDetector, MetadataStore};
use textbook::server::{RingNeighbor, RingPosition};

/// One server's end of the network.
struct Port {
    id: String,
    inbox: Receiver<Message>,
    servers: BTreeMap<String, Sender<Message>>,
    /// Of the link from n1 to n3.
    delay: Duration,
    started: Instant,
    sent: Cell<usize>,
}

impl Port {
    fn log(&self, text: &str) {
        println!("{:5.2} s  {} {text}", self.started.elapsed().as_secs_f32(), self.id);
    }

    fn receive(&self) -> Message {
        let message = self.inbox.recv_timeout(Duration::from_secs(30));
        message.expect("a server waits in vain; does the lab pass its grading?")
    }
}

impl Transport for Port {
    fn send_to_node(&self, to: &str, msg: &Message) {
        let Some(server) = self.servers.get(to).cloned() else {
            return self.log(&format!("shows {to} {:?}", msg.content));
        };
        self.sent.update(|count| count + 1);
        let (msg, delay) = (msg.clone(), self.delay);
        if (self.id.as_str(), to) == ("n1", "n3") && !delay.is_zero() {
            thread::spawn(move || {
                thread::sleep(delay);
                let _ = server.send(msg);
            });
        } else {
            let _ = server.send(msg);
        }
    }

    fn broadcast_to_all(&self, msg: &Message) {
        for to in self.servers.keys().filter(|to| **to != self.id) {
            self.send_to_node(to, msg);
        }
    }

    fn disconnect(&self, other: &str) {
        self.log(&format!("gives up {other}"));
    }
}

/// Runs `serve` on `count` threads, each with its index, until all have returned.
fn cluster(count: u64, delay_millis: u64, serve: impl Fn(usize, &Port) + Sync) {
    let (senders, inboxes): (Vec<_>, Vec<_>) = (0..count).map(|_| mpsc::channel()).unzip();
    let servers: BTreeMap<_, _> = (1..).map(|number| format!("n{number}")).zip(senders).collect();
    let (delay, started, serve) = (Duration::from_millis(delay_millis), Instant::now(), &serve);
    thread::scope(|scope| {
        for (index, (id, inbox)) in servers.keys().cloned().zip(inboxes).enumerate() {
            let port = Port { id, inbox, servers: servers.clone(), delay, started, sent: 0.into() };
            scope.spawn(move || serve(index, &port));
        }
    });
}

/// The client of each server, and its text. bob waits for alice's question, and the others write at once.
const CONVERSATION: [(&str, &str); 3] = [("alice", "Lunch?"), ("bob", "Yes!"), ("carol", "Hello")];

/// Gives `handle` each of the three messages at each server.
fn converse(delay_millis: u64, handle: fn(Message, &mut Room, &Port)) {
    cluster(3, delay_millis, |index, port| {
        let ((client, text), mut room) = (CONVERSATION[index], Room::new("lobby"));
        room.add_client(client);
        for _ in CONVERSATION {
            let clock = &room.vector_clock;
            let message = if clock.get(client) == 0 && (client != "bob" || clock.get("alice") > 0) {
                write(client, text, clock.copy())
            } else {
                port.receive()
            };
            handle(message, &mut room, port);
        }
    });
}

fn write(client: &str, text: &str, mut vector_clock: VectorClock) -> Message {
    vector_clock.increment(client);
    let chat = Message::in_room(MessageType::Chat, client, "lobby");
    Message { content: text.into(), vector_clock, ..chat }
}

/// These servers have no hold-back queue, and merge every stamp at once.
pub(crate) fn vector_clock(delay_millis: u64) {
    converse(delay_millis, |message, room, port| {
        let (text, stamp, clock) = (&message.content, &message.vector_clock, &room.vector_clock);
        let order = stamp.compare(clock).map_or("Concurrent".into(), |it| format!("{it:?}"));
        let is_ready = clock.is_causally_ready(stamp, &message.sender_id);
        port.log(&format!("at {clock} gets {text:?} {stamp}: {order}, ready: {is_ready}"));
        if room.has_client(&message.sender_id) {
            port.broadcast_to_all(&message);
        }
        room.add_message(message);
    });
}

pub(crate) fn hold_back(delay_millis: u64) {
    converse(delay_millis, |message, room, port| {
        CausalMulticastHandler::new(&port.id).handle_chat_message(message, room, port);
        for held in &room.hold_back_queue {
            port.log(&format!("holds back {:?} {}", held.content, held.vector_clock));
        }
    });
}

pub(crate) fn failure_detector(pause_millis: u64) {
    let (pause, interval) =
        (Duration::from_millis(pause_millis), FailureDetector::HEARTBEAT_INTERVAL);
    cluster(2, 0, |index, port| {
        let (mut detector, other) = (FailureDetector::new(&port.id), ["n2", "n1"][index]);
        detector.start_monitoring(other, NodeType::Server, port.started);
        for round in 1.. {
            detector.send_heartbeat(port, &MetadataStore::new(&port.id));
            if port.id == "n2" && round == 2 {
                port.log("pauses");
                thread::sleep(pause);
                port.log("goes on");
            }
            detector.check_timeouts(port, Instant::now());
            for _ in port.inbox.try_iter() {
                port.log(&format!("hears {other}"));
                detector.reset_timer(other, NodeType::Server, Instant::now());
            }
            if round >= 2 && port.started.elapsed() > pause + 2 * interval {
                break;
            }
            thread::sleep(interval);
        }
    });
}

pub(crate) fn election(count: u64) {
    cluster(count, 0, |index, port| {
        let members: Vec<_> = port.servers.keys().cloned().collect();
        let neighbour =
            |offset: usize| RingNeighbor::new(&members[(index + offset) % members.len()]);
        let (server_id, left, right) =
            (port.id.clone(), neighbour(members.len() - 1), neighbour(1));
        let mut election = ElectionModule::new(RingPosition { server_id, left, right, members });
        election.start_election(port);
        loop {
            let message = port.receive();
            let (_, content) = ElectionModule::parse_message(&message).expect("it is well formed");
            port.log(&format!("gets {content:?}"));
            if let Ok(Some(leader)) = election.handle_message(&message, port) {
                let sent = port.sent.get();
                return port
                    .log(&format!("knows that {leader} leads, and has sent {sent} messages"));
            }
        }
    });
}
