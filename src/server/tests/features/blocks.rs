//! Old messages in the store: clients notice nothing of it, and a server gets from the others what it lacks.

use super::*;
use crate::domain::NodeId;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::replicated_log::LogEngine;
use crate::server::settings::{NodeConfig, Retain};
use crate::storage::history::{BlockId, BlockSource, MemoryStore};

const IDS: [&str; 3] = ["n1", "n2", "n3"];

fn settings(id: &str, ids: &[&str]) -> NodeConfig {
    let mut config = config(id, ids, 1);
    (config.design, config.compact_after) = ("sequencer".into(), 20);
    config
}

/// Servers with small blocks, of which `n3` leads. Alice has said `m0` to `m59` at `n1`, and the stores have that.
fn with_history(ids: &[&str]) -> (TestCluster, End) {
    let mut cluster = TestCluster::default();
    cluster.history_bytes = Some((150, 0));
    ids.iter().for_each(|id| cluster.start(settings(id, ids)));
    cluster.advance(4000);
    let alice = cluster.member("n1", "alice", "lobby");
    say(&mut cluster, &alice, 0..60);
    assert!(store(&cluster, "n1").ids().len() > 10);
    (cluster, alice)
}

fn say(cluster: &mut TestCluster, client: &End, numbers: std::ops::Range<u32>) {
    for number in numbers {
        cluster.chat(client, "lobby", &format!("m{number}"));
        cluster.advance(100);
    }
    cluster.advance(1200);
    cluster.take(client);
}

fn store(cluster: &TestCluster, id: &str) -> MemoryStore {
    cluster.stores[&NodeId::from(id)].clone()
}

fn engine<'a>(cluster: &'a TestCluster, id: &str) -> &'a LogEngine {
    cluster.node(id).log_engine().unwrap()
}

/// The blocks of the server `id` that contain `text`.
fn blocks_with(cluster: &TestCluster, id: &str, text: &str) -> Vec<BlockId> {
    let store = store(cluster, id);
    let has_it = |id: &BlockId| {
        store.get(*id).unwrap().unpack().windows(text.len()).any(|it| it == text.as_bytes())
    };
    store.ids().into_iter().filter(has_it).collect()
}

/// The ids of the messages that a new client is sent by the server `id`.
fn replayed(cluster: &mut TestCluster, id: &str, name: &str) -> Vec<String> {
    let client = cluster.client(id, name);
    cluster.join(&client, "lobby", JoinRoom { history: Some(1000), ..JoinRoom::default() });
    cluster.advance(3000);
    let chats = cluster.take(&client).into_iter().filter(|it| it.type_name() == "CHAT");
    chats.map(|msg| msg.message_id).collect()
}

fn ids(numbers: impl Iterator<Item = u32>) -> Vec<String> {
    numbers.map(|number| format!("m{number}")).collect()
}

#[test]
fn a_restarted_server_reads_old_messages_from_its_store_and_a_request_waits_for_that() {
    let (mut cluster, _) = with_history(&["n1"]);
    let (_, snapshot) = cluster.log_of("n1").snapshot().unwrap();
    let text = String::from_utf8(snapshot.state.get(0, usize::MAX)).unwrap();
    assert!(text.contains("\"block\"") && !text.contains("text of m1\""), "{text}");
    cluster.restart("n1");
    cluster.advance(3000);
    let bob = cluster.client("n1", "bob");
    cluster.join(&bob, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
    cluster.advance(300);
    cluster.take(&bob);
    cluster.slow_stores.insert("n1".into());
    let asked = HistoryRequest { before: Some(20), last: Some(3), ..HistoryRequest::default() };
    cluster.say(
        &bob,
        Envelope::typed("HISTORY", "").with_id("h").in_room("lobby").with_content(&asked),
    );
    cluster.advance(500);
    assert_eq!(got(&mut cluster, &bob), ["HEARTBEAT"]);
    cluster.slow_stores.clear();
    cluster.advance(50);
    let page: HistoryPage = cluster.take(&bob)[0].content.parse().unwrap();
    assert_eq!(page.messages.iter().map(|it| it.seq.unwrap()).collect::<Vec<_>>(), [17, 18, 19]);
    assert_eq!(replayed(&mut cluster, "n1", "eve"), ids(0..60));
}

#[test]
fn an_old_message_is_deleted_by_its_id_alone_and_leaves_every_store() {
    let (mut cluster, alice) = with_history(&IDS);
    assert!(IDS.iter().all(|id| blocks_with(&cluster, id, "text of m7").len() == 1));
    for (id, target) in [("d", "m7"), ("e", "m7"), ("f", "none")] {
        delete(&mut cluster, &alice, id, target);
        cluster.advance(300);
    }
    assert_eq!(got(&mut cluster, &alice), ["DELETE", "ACK d", "ACK e", "ERROR NOT_FOUND"]);
    say(&mut cluster, &alice, 100..250);
    for id in IDS {
        assert_eq!(blocks_with(&cluster, id, "text of m7"), []);
        assert_eq!(
            replayed(&mut cluster, id, &format!("at-{id}")),
            ids((0..60).filter(|it| *it != 7).chain(100..250))
        );
    }
}

#[test]
fn a_wiped_server_has_the_leaders_snapshot_only_when_it_has_the_blocks() {
    let (mut cluster, alice) = with_history(&IDS);
    // More than one answer holds.
    let mut rng = fastrand::Rng::with_seed(1);
    let text: String = std::iter::repeat_with(|| rng.alphabetic()).take(600_000).collect();
    let long = Envelope::typed("CHAT", "").with_id("m60").in_room("lobby").with_content(&text);
    cluster.say(&alice, long);
    say(&mut cluster, &alice, 61..130);
    cluster.crash("n2");
    cluster.stores.remove(&NodeId::from("n2"));
    cluster.start(NodeConfig { disk_id: "new".into(), ..settings("n2", &IDS) });
    store(&cluster, "n2").set_full(true);
    cluster.advance(5000);
    assert!(
        cluster.log_of("n2").snapshot().is_none()
            && engine(&cluster, "n2").count_missing_blocks() > 10
    );
    store(&cluster, "n2").set_full(false);
    cluster.advance(5000);
    assert_eq!(engine(&cluster, "n2").snapshots.installed, 1);
    assert_eq!(replayed(&mut cluster, "n2", "bob"), ids(0..130));
}

#[test]
fn damaged_and_lost_blocks_are_fetched_from_whichever_server_has_them() {
    let (mut cluster, _) = with_history(&IDS);
    for (at, block) in store(&cluster, "n1").ids().into_iter().enumerate() {
        if at % 2 == 0 {
            store(&cluster, "n1").damage(block);
        } else {
            store(&cluster, "n1").lose(block);
        }
        store(&cluster, IDS[1 + at % 2]).lose(block);
    }
    IDS.iter().for_each(|id| cluster.restart(id));
    cluster.advance(10_000);
    for id in IDS {
        let store = store(&cluster, id);
        assert!(store.ids().len() > 10 && store.ids().iter().all(|it| store.get(*it).is_some()));
        assert_eq!(engine(&cluster, id).count_missing_blocks(), 0);
        assert_eq!(engine(&cluster, id).storage.messages("lobby").len(), 60);
    }
}

#[test]
fn a_full_store_loses_nothing_because_snapshots_contain_what_it_lacks() {
    let (mut cluster, alice) = with_history(&["n1"]);
    store(&cluster, "n1").set_full(true);
    let before = store(&cluster, "n1").ids();
    say(&mut cluster, &alice, 60..160);
    cluster.restart("n1");
    cluster.advance(3000);
    assert_eq!(
        (replayed(&mut cluster, "n1", "bob"), store(&cluster, "n1").ids()),
        (ids(0..160), before)
    );
    store(&cluster, "n1").set_full(false);
    cluster.advance(4000);
    assert_eq!(blocks_with(&cluster, "n1", "text of m120").len(), 1);
}

#[test]
fn a_block_that_nobody_has_fails_its_readers_and_stops_no_chat() {
    let (mut cluster, alice) = with_history(&["n1"]);
    store(&cluster, "n1").lose(blocks_with(&cluster, "n1", "text of m7")[0]);
    cluster.hang_up(&alice);
    cluster.restart("n1");
    cluster.advance(3000);
    let alice = cluster.client("n1", "alice");
    cluster.join(&alice, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
    cluster.advance(300);
    cluster.take(&alice);
    delete(&mut cluster, &alice, "d", "m7");
    cluster.advance(6000);
    assert_eq!(got(&mut cluster, &alice).last().unwrap(), "ERROR NOT_READY");
    let bob = cluster.client("n1", "bob");
    cluster.join(&bob, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
    cluster.advance(300);
    cluster.chat(&bob, "lobby", "next");
    assert_eq!(got(&mut cluster, &bob), ["ACK", "ACK", "CHAT next", "ACK next"]);
}

#[test]
fn a_server_whose_next_entry_needs_a_block_that_nobody_has_any_more_takes_a_snapshot_and_keeps_its_log()
 {
    let (mut cluster, alice) = with_history(&IDS);
    let block = blocks_with(&cluster, "n2", "text of m7")[0];
    cluster.restart("n2");
    cluster.slow_stores.insert("n2".into());
    store(&cluster, "n2").lose(block);
    cluster.advance(2000);
    delete(&mut cluster, &alice, "d", "m7");
    say(&mut cluster, &alice, 100..200);
    assert!(IDS.iter().all(|id| !store(&cluster, id).ids().contains(&block)));
    assert!(
        engine(&cluster, "n2").storage.applied() + 100 < engine(&cluster, "n2").log.committed()
    );
    cluster.slow_stores.clear();
    cluster.advance(3000);
    assert_eq!((cluster.node("n2").fatal(), engine(&cluster, "n2").snapshots.installed), (None, 1));
    assert_eq!(
        replayed(&mut cluster, "n2", "bob"),
        ids((0..60).filter(|it| *it != 7).chain(100..200))
    );
}

#[test]
fn a_client_whose_replay_waits_is_told_if_a_snapshot_has_dropped_its_messages() {
    let mut cluster = TestCluster::default();
    cluster.history_bytes = Some((150, 0));
    for id in IDS {
        cluster.start(NodeConfig { retain: Retain::Bytes(14_000), ..settings(id, &IDS) });
    }
    cluster.advance(4000);
    let alice = cluster.member("n1", "alice", "lobby");
    say(&mut cluster, &alice, 0..60);
    let bob = cluster.client("n2", "bob");
    cluster.fill(&bob);
    cluster.join(&bob, "lobby", JoinRoom { history: Some(1000), ..JoinRoom::default() });
    cluster.advance(300);
    // n2 applies nothing from here on, so it skips the FORGET. That drops only messages which n2 has applied.
    cluster.cut("n1", "n2");
    cluster.cut("n3", "n2");
    cluster.advance(5000);
    say(&mut cluster, &alice, 60..110);
    // Entries without messages push the last FORGET into a snapshot.
    (0..45).for_each(|number| drop(cluster.client("n1", &format!("guest{number}"))));
    cluster.advance(1000);
    assert!(!cluster.is_closed(&bob));
    cluster.heal();
    cluster.advance(5000);
    let n2 = engine(&cluster, "n2");
    let dropped = n2.storage.forgotten_in("lobby");
    assert!(
        n2.snapshots.installed == 1 && n2.snapshots.forgot == 0 && (1..60).contains(&dropped),
        "{dropped}"
    );
    assert!(cluster.is_closed(&bob), "he learns on his return where the history begins");
}

#[test]
fn a_leader_that_skips_entries_takes_their_repeats() {
    let (mut cluster, alice) = with_history(&IDS);
    let index = engine(&cluster, "n1").storage.applied();
    let react = Envelope::typed("REACT", "alice").with_id("r").in_room("lobby");
    let react = react.with_content(&serde_json::json!({"index": index, "emoji": "👍"}));
    let block = blocks_with(&cluster, "n3", "text of m7")[0];
    cluster.restart("n3");
    cluster.slow_stores.insert("n3".into());
    store(&cluster, "n3").lose(block);
    cluster.advance(8000);
    assert_eq!(engine(&cluster, "n3").log.leader(), Some("n3".into()));
    delete(&mut cluster, &alice, "d", "m7");
    cluster.say(&alice, react.clone());
    say(&mut cluster, &alice, 100..200);
    cluster.slow_stores.clear();
    cluster.advance(3000);
    let leader = engine(&cluster, "n3");
    assert_eq!((leader.log.leader(), leader.snapshots.installed), (Some("n3".into()), 1));
    cluster.say(&alice, react);
    cluster.advance(1000);
    assert!(cluster.take(&alice).iter().any(|msg| msg.message_id == "r"), "no answer");
}

#[test]
fn a_wiped_server_catches_up_although_the_leaders_snapshot_names_a_block_that_nobody_has_any_more()
{
    let (mut cluster, alice) = with_history(&IDS);
    let block = blocks_with(&cluster, "n3", "text of m7")[0];
    cluster.crash("n2");
    cluster.stores.remove(&NodeId::from("n2"));
    delete(&mut cluster, &alice, "d", "m7");
    cluster.advance(1500);
    let (_, snapshot) = cluster.log_of("n3").snapshot().unwrap();
    assert!(ReplicatedStorage::blocks_named_by(&snapshot.state).contains(&block));
    ["n1", "n3"].iter().for_each(|id| store(&cluster, id).lose(block));
    cluster.start(NodeConfig { disk_id: "new".into(), ..settings("n2", &IDS) });
    cluster.advance(10_000);
    assert_eq!(replayed(&mut cluster, "n2", "bob"), ids((0..60).filter(|it| *it != 7)));
}
