//! The cost of a request does not grow with the rooms and messages that other clients created.
//!
//! The cost is the processor time of this thread, so other programs do not affect it. A server with many rooms is
//! compared with one with few, so the speed of the machine does not matter either.

use std::time::Duration;

use crate::domain::{Secret, VectorClock};
use crate::network::ConnId;
use crate::protocol::Envelope;
use crate::protocol::content::{
    AccountContent, ClientJoin, Deletion, DiscoveryContent, HistoryRequest, JoinRoom, Kick,
    MemberContent, Mode, ModeChange, Position, ReadMarker, TopicChange,
};
use crate::server::ServerNode;
use crate::server::settings::ClientLimits;
use crate::server::step::{Flow, Step};
use crate::server::test_cluster::{End, TestCluster, config};
use crate::testing::{message_types, processor_time};

/// The number of rooms, and of messages in one of them. More than fit into one answer or one step.
const FEW: usize = 300;
/// If a cost is proportional to this number, it is ten times as high here.
const MANY: usize = 10 * FEW;
/// How often each request is measured. The fastest one counts.
const TIMES: usize = 7;

/// Handles `msg`, repeatedly if it has to wait, and settles, as a reader does.
fn ask(node: &mut ServerNode, conn: ConnId, msg: &Envelope, step: &Step) {
    for _ in 0..3 {
        let flow = node.process_message(conn, msg, step);
        node.settle(step);
        if flow != Flow::Wait {
            break;
        }
    }
}

/// A server with `count` rooms, and as many messages in another one. Also returns the client that created them.
fn server(design: &str, count: usize) -> (TestCluster, End) {
    let mut cluster = TestCluster::default();
    let mut config = config("n1", &[], 1);
    config.design = design.into();
    config.limits = ClientLimits {
        rooms_max: 10 * count,
        rooms_per_user: 10 * count,
        request_share: 100,
        ..ClientLimits::default()
    };
    cluster.start(config);
    cluster.advance(4000);
    let alice = cluster.member("n1", "alice", "big");
    for number in 0..count {
        cluster.chat(&alice, "big", &format!("m{number}"));
    }
    for first in (0..count).step_by(FEW) {
        for number in first..first + FEW {
            cluster.say(&alice, to_room("JOIN_ROOM", number));
        }
        // Let the client pay off its work.
        cluster.advance(500);
    }
    cluster.take(&alice);
    assert_eq!(cluster.node("n1").count_rooms(), count + 1);
    (cluster, alice)
}

fn to_room(type_name: &'static str, number: usize) -> Envelope {
    let msg = Envelope::typed(type_name, "").with_id(format!("{type_name}{number}"));
    msg.in_room(format!("room{number}"))
}

/// The request `msg`, which changes the rules of its room, or says what the user has read there.
fn note(msg: Envelope, number: usize) -> Envelope {
    match msg.type_name() {
        "TOPIC" => msg.with_content(&TopicChange { text: format!("topic {number}") }),
        "MODE" => {
            let change = [ModeChange::FixedTopic, ModeChange::OpenTopic][number % 2].clone();
            msg.with_content(&Mode { change })
        }
        "KICK" => {
            let (user, reason) = ("nobody".parse().unwrap(), String::new());
            msg.with_content(&Kick { user, reason })
        }
        _ => msg.with_content(&ReadMarker { until: number as u64 }),
    }
}

/// The requests that a client can send; `number` makes them unique.
fn requests(type_name: &'static str, number: usize, is_ring: bool) -> Vec<Envelope> {
    let plain = Envelope::typed(type_name, "").with_id(format!("{type_name}{number}"));
    let big = plain.clone().in_room("big");
    let start = if is_ring { Position::Clock(VectorClock::new()) } else { Position::Sequence(0) };
    match type_name {
        "CLIENT_JOIN" => {
            let secret = Some(Secret::named(&format!("u{number}")));
            let join = ClientJoin { secret, ..ClientJoin::default() };
            let hello = Envelope::typed(type_name, format!("u{number}")).with_id("hello");
            vec![hello.with_content(&join)]
        }
        "JOIN_ROOM" => {
            let whole = JoinRoom { history: Some(u32::MAX), ..JoinRoom::default() };
            let later = JoinRoom { after: Some(start), accept_gap: true, ..JoinRoom::default() };
            let new = plain.in_room(format!("new{number}")).with_content(&JoinRoom::default());
            vec![big.clone().with_content(&whole), big.with_content(&later), new]
        }
        "LEAVE_ROOM" => vec![to_room(type_name, number)],
        "CHAT" => vec![to_room(type_name, TIMES + number).with_content("hello")],
        "DELETE" => {
            // Four entries precede the messages. Without an index the room is searched from its end, at the sender's expense.
            let (target, index) = (format!("m{number}"), Some(number as u64 + 5));
            vec![big.with_content(&Deletion { target, index, session: None })]
        }
        "HISTORY" => vec![big.with_content(&HistoryRequest::default())],
        "STATUS" => vec![plain, big],
        "STATS" | "HEARTBEAT" | "USERS" => vec![plain],
        "DISCOVERY" => {
            let (cluster, padding) = ("test".into(), String::new());
            vec![plain.with_content(&DiscoveryContent::Client { cluster, padding })]
        }
        "TOPIC" | "MODE" | "KICK" | "READ" => {
            vec![note(big, number)]
        }
        "MEMBER" => vec![plain.with_content(&MemberContent::List)],
        "ACCOUNT" => vec![plain.with_content(&AccountContent::List { after: None })],
        // These concern all rooms of the user, end the session, or run in another thread, so they are not measured.
        "AWAY" | "RENAME" | "CLIENT_LEAVE" | "SEARCH" => Vec::new(),
        // These are not for clients, or not in every design.
        kind if !message_types::is_request(kind) || !message_types::is_of_0_2(kind) => Vec::new(),
        kind => panic!("add an example of {kind}"),
    }
}

/// The lowest cost of each request.
fn costs(cluster: &mut TestCluster, client: &End, is_ring: bool) -> Vec<(String, Duration)> {
    let mut costs = Vec::new();
    for type_name in message_types::all() {
        for which in 0..requests(type_name, 0, is_ring).len() {
            let mut quickest = Duration::MAX;
            for number in 0..TIMES {
                let msg = requests(type_name, number, is_ring).swap_remove(which);
                let is_first = matches!(type_name, "CLIENT_JOIN" | "MEMBER" | "ACCOUNT");
                let (id, conn) = if is_first { cluster.connect("n1") } else { client.clone() };
                let taken = cluster.step(&id, |node, step| {
                    let before = processor_time();
                    ask(node, conn, &msg, step);
                    processor_time().saturating_sub(before)
                });
                quickest = quickest.min(taken);
                // Let the log be written, and the debt of work be paid off.
                cluster.advance(100);
            }
            costs.push((format!("{type_name} {which}"), quickest));
        }
    }
    costs
}

#[test]
#[ignore = "slow without optimisation: make soak"]
fn no_request_costs_more_where_others_made_many_rooms_and_messages() {
    for design in ["ring", "sequencer", "raft"] {
        let [few, many] = [FEW, MANY].map(|count| {
            let (mut cluster, client) = server(design, count);
            costs(&mut cluster, &client, design == "ring")
        });
        for ((what, few), (_, many)) in few.into_iter().zip(many) {
            println!("{design} {what}: {few:?} {many:?}");
            // The tree is a little deeper, and a smaller part of it fits into the processor cache.
            let most = 4 * few + Duration::from_micros(100);
            assert!(many < most, "{design}, {what}: {few:?} with few rooms, {many:?} with many");
        }
    }
}
