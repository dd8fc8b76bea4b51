//! Long histories are sent in portions: no step is long, and every session gets a turn.

use crate::domain::{NodeId, Secret};
use crate::network::ConnId;
use crate::protocol::Envelope;
use crate::server::ServerNode;
use crate::server::core::replays::{STEP_BYTES, STEP_MESSAGES};
use crate::server::ring::Ring;
use crate::server::test_cluster::{TestCluster, codes};

/// Two sessions, in the order of their turns, which follows the ids of their sessions.
const READERS: [&str; 2] = ["bob", "carol"];

fn sessions() -> [String; 2] {
    READERS.map(|name| Secret::named(name).session_id())
}

/// A room with `count` messages of `bytes` bytes each, and two clients that have not joined it yet.
fn play(count: usize, bytes: usize) -> (TestCluster, [(NodeId, ConnId); 2]) {
    let mut cluster = TestCluster::of(&["n1"]);
    let alice = cluster.member("n1", "alice", "lobby");
    for number in 0..count {
        let id = format!("m{number}");
        let chat = Envelope::typed("CHAT", "").with_id(id).in_room("lobby");
        cluster.say(&alice, chat.with_content(&"x".repeat(bytes)));
    }
    let readers = READERS.map(|name| cluster.client("n1", name));
    for reader in &readers {
        cluster.take(reader);
    }
    (cluster, readers)
}

/// The number of messages that each client has yet to be shown.
fn left(node: &ServerNode) -> [usize; 2] {
    let shown = node.managed_rooms["lobby"].message_history.len();
    sessions().map(|session| {
        let replays = &node.ring_engine().unwrap().replays;
        let replay = replays.get(&(session, "lobby".into()));
        replay.map_or(0, |replay| shown - replay.next)
    })
}

/// Both clients join at once. Returns the number of messages that each of them is sent in each step, until none are
/// left.
fn join(cluster: &mut TestCluster) -> Vec<[usize; 2]> {
    cluster.step(&"n1".into(), |node, step| {
        for session in sessions() {
            let (ring, core) = node.parts::<Ring>().unwrap();
            ring.start_replay(core, &session, "lobby", 5000, None);
        }
        let mut sent = Vec::new();
        let mut before = left(node);
        while before != [0, 0] {
            node.settle(step);
            let after = left(node);
            assert_eq!(node.has_more_to_do(), after != [0, 0], "{after:?}");
            sent.push([before[0] - after[0], before[1] - after[1]]);
            before = after;
        }
        sent
    })
}

#[test]
fn a_step_sends_a_portion_and_everyone_gets_a_turn() {
    let (mut cluster, readers) = play(1000, 10);
    let sent = join(&mut cluster);
    // bob, carol, bob, …: each uses a full portion, and leaves the rest to the other at the end.
    let full = STEP_MESSAGES;
    assert_eq!(sent[..4], [[full, 0], [0, full], [full, 0], [0, full]]);
    assert!(sent.iter().all(|[bob, carol]| bob + carol <= full), "{sent:?}");
    assert_eq!(sent.len(), (2 * 1000_usize).div_ceil(full));
    let wanted: Vec<String> = (0..1000).map(|number| format!("CHAT m{number}")).collect();
    for reader in &readers {
        assert_eq!(codes(&cluster.take(reader)), wanted);
    }
}

#[test]
fn acknowledgements_wait_for_the_past_and_cost_nothing_meanwhile() {
    let mut cluster = TestCluster::of(&["n1"]);
    let alice = cluster.member("n1", "alice", "lobby");
    cluster.set_syncing("n1", false);
    ["m0", "m1"].iter().for_each(|id| cluster.chat(&alice, "lobby", id));
    assert_eq!(codes(&cluster.take(&alice)), ["CHAT m0", "CHAT m1"]);
    cluster.step(&alice.0, |node, step| {
        // Its rate limit is used up for a second.
        node.charge(alice.1, 600_000, step);
        let (ring, core) = node.parts::<Ring>().unwrap();
        ring.start_replay(core, &Secret::named("alice").session_id(), "lobby", 5000, None);
        ring.replays.values_mut().for_each(|replay| replay.is_long = true);
    });
    cluster.set_syncing("n1", true);
    assert!(cluster.take(&alice).is_empty());
    let handler = cluster.node("n1").causal_multicast_handler().unwrap();
    assert_eq!(handler.count_pending_acks("lobby"), 0, "no settling looks at them");
    cluster.advance(1_500);
    let told = codes(&cluster.take(&alice));
    assert_eq!(told, ["CHAT m0", "CHAT m1", "ACK m0", "ACK m1"]);
}

#[test]
fn long_messages_make_a_portion_of_few() {
    let (mut cluster, _) = play(10, STEP_BYTES / 3);
    let sent = join(&mut cluster);
    assert_eq!(sent[..2], [[3, 0], [0, 3]]);
    assert!(sent.iter().all(|[bob, carol]| bob + carol <= 3), "{sent:?}");
}
