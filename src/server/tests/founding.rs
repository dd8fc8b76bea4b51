//! Which cluster a server joins, and what discovery may do ([`founding`](crate::server::core::founding), `discovery`).

use std::collections::BTreeSet;

use crate::domain::{ClusterId, Incarnation};
use crate::network::ConnId;
use crate::protocol::content::DiscoveryContent;
use crate::protocol::{Envelope, Message, Refusal};
use crate::server::settings::NodeConfig;
use crate::server::test_cluster::{TestCluster, config, got};

/// A server that draws its own ids.
fn founder(id: &str, peers: &[&str]) -> NodeConfig {
    let seed = id.bytes().fold(7, |seed, byte| seed * 31 + u64::from(byte));
    NodeConfig { seed, discovery: true, ..config(id, peers, 1) }
}

fn ids_of(cluster: &TestCluster, servers: &[&str]) -> BTreeSet<Option<ClusterId>> {
    servers.iter().map(|id| cluster.node(id).cluster_id()).collect()
}

fn ring_of(cluster: &TestCluster, id: &str) -> Vec<String> {
    cluster.node(id).ring().iter().map(ToString::to_string).collect()
}

/// A server announces itself over UDP.
fn datagram(incarnation: &str, cluster_id: Option<ClusterId>, address: &str) -> Envelope {
    Envelope::typed("DISCOVERY", "x").with_content(&DiscoveryContent::Server {
        cluster: "test".into(),
        cluster_id,
        design: "ring".into(),
        incarnation: incarnation.parse().unwrap(),
        address: address.parse().unwrap(),
    })
}

fn receive(cluster: &mut TestCluster, id: &str, msg: &Envelope) {
    let from = ([127, 0, 0, 1], 4242).into();
    cluster.step(&id.parse().unwrap(), |node, step| node.handle_udp_message(msg, from, step));
}

#[test]
fn servers_that_start_at_once_found_one_cluster_in_every_design() {
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = TestCluster::default();
        for id in ["n1", "n2", "n3"] {
            cluster.start(NodeConfig { design: design.into(), ..founder(id, &[]) });
        }
        cluster.advance(5000);
        let ids = ids_of(&cluster, &["n1", "n2", "n3"]);
        assert!(ids.len() == 1 && !ids.contains(&None), "{design}: {ids:?}");
        assert_eq!(ring_of(&cluster, "n1"), ["n1", "n2", "n3"], "{design}");
    }
}

#[test]
fn clusters_of_one_name_leave_each_other_alone() {
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = TestCluster::default();
        let (first, second) = (["a1", "a2", "a3"], ["b1", "b2", "b3"]);
        for servers in [first, second] {
            for id in servers {
                cluster.start(NodeConfig { design: design.into(), ..founder(id, &servers) });
            }
            // The second cluster starts while the first one is running or also starting.
            cluster.advance(if design == "raft" { 3000 } else { 0 });
        }
        cluster.advance(5000);
        assert_eq!(ring_of(&cluster, "a1"), first, "{design}");
        assert_eq!(ring_of(&cluster, "b1"), second, "{design}");
        for servers in [first, second] {
            assert_eq!(ids_of(&cluster, &servers).len(), 1, "{design}");
            assert!(servers.iter().all(|id| cluster.node(id).is_ready()), "{design}");
        }
        assert_eq!(ids_of(&cluster, &["a1", "b1"]).len(), 2, "{design}");
        // A new server without peers joins one of them.
        cluster.start(NodeConfig { design: design.into(), ..founder("n9", &[]) });
        cluster.advance(5000);
        assert_eq!(ring_of(&cluster, "n9").len(), 4, "{design}");
    }
}

#[test]
fn a_ring_that_was_founded_in_parts_becomes_one_and_loses_no_message() {
    let servers = ["n1", "n2", "n3", "n4"];
    let mut cluster = TestCluster::default();
    for (a, b) in [("n1", "n3"), ("n1", "n4"), ("n2", "n3"), ("n2", "n4")] {
        cluster.cut(a, b);
    }
    servers.iter().for_each(|id| cluster.start(founder(id, &servers)));
    cluster.advance(3000);
    let parts = ids_of(&cluster, &servers);
    assert_eq!(parts.len(), 2, "{parts:?}");
    for (id, user) in [("n1", "ann"), ("n3", "bob")] {
        let client = cluster.member(id, user, "lobby");
        cluster.chat(&client, "lobby", user);
        cluster.advance(300);
        let told = got(&mut cluster, &client);
        assert!(told.contains(&format!("ACK {user}")), "{told:?}");
    }
    // One server is offline when the parts meet. It is still recognised by its old id.
    cluster.heal();
    let asleep = cluster.node("n4").config.clone();
    let records = cluster.crash("n4");
    cluster.advance(5000);
    let merged = ids_of(&cluster, &["n1", "n2", "n3"]);
    assert_eq!(merged.into_iter().collect::<Vec<_>>(), [*parts.first().unwrap()]);
    let incarnation = Incarnation::new(&asleep.server_id, 2, 0);
    cluster.start_with_log(NodeConfig { incarnation, peers: Vec::new(), ..asleep }, records);
    cluster.advance(5000);
    assert_eq!(ids_of(&cluster, &servers).len(), 1);
    for id in servers {
        assert_eq!(ring_of(&cluster, id), servers);
        if let Some(room) = cluster.node(id).managed_rooms.get("lobby") {
            assert_eq!(room.message_history.len(), 2, "{id}");
        }
    }
    // All servers stop, and restart in another order.
    for id in ["n3", "n1", "n4", "n2"] {
        cluster.restart(id);
    }
    cluster.advance(5000);
    assert_eq!(ids_of(&cluster, &servers).len(), 1);
    assert_eq!(ring_of(&cluster, "n1"), servers);
}

#[test]
fn the_id_is_on_disk_before_any_message_of_the_cluster() {
    let mut cluster = TestCluster::default();
    cluster.start(founder("n1", &[]));
    cluster.start(founder("n2", &["n1"]));
    cluster.advance(2000);
    let ann = cluster.member("n1", "ann", "lobby");
    cluster.chat(&ann, "lobby", "m1");
    cluster.advance(300);
    let id = cluster.node("n1").cluster_id();
    for server in ["n1", "n2"] {
        let types: Vec<_> =
            cluster.log_of(server).records().iter().map(Message::type_name).collect();
        assert_eq!(types, ["MEMBERS", "CHAT"], "{server}");
        // Whatever part of the log survives a crash, the server belongs to this cluster or has none of its messages.
        cluster.restart(server);
        assert_eq!(cluster.node(server).cluster_id(), id, "{server}");
    }
}

#[test]
fn only_an_operator_makes_two_clusters_one() {
    let mut cluster = TestCluster::default();
    cluster.start(founder("n1", &[]));
    cluster.advance(2000);
    // n2 starts while n1 is offline.
    let away = cluster.node("n1").config.clone();
    let records = cluster.crash("n1");
    cluster.start(founder("n2", &[]));
    cluster.advance(2000);
    cluster.start_with_log(NodeConfig { incarnation: "n1.2-0000".into(), ..away }, records);
    cluster.advance(2000);
    let (first, second) = (cluster.node("n1").cluster_id(), cluster.node("n2").cluster_id());
    assert_ne!(first, second);
    for known in [first, second, None] {
        receive(&mut cluster, "n1", &datagram("n2.1-0000", known, "n2:1"));
        cluster.advance(1000);
        assert_eq!(ring_of(&cluster, "n1"), ["n1"], "{known:?}");
    }
    let mut named = cluster.node("n2").config.clone();
    let records = cluster.crash("n2");
    (named.peers, named.incarnation) = (vec!["n1:1".into()], "n2.2-0000".into());
    cluster.start_with_log(named, records);
    cluster.advance(2000);
    assert_eq!(ring_of(&cluster, "n1"), ["n1", "n2"]);
    assert_eq!(ids_of(&cluster, &["n1", "n2"]), BTreeSet::from([first.min(second)]));
}

#[test]
fn datagrams_end_no_server_and_make_no_member() {
    let mut cluster = TestCluster::default();
    cluster.start(founder("n1", &[]));
    for number in 0..1000 {
        receive(&mut cluster, "n1", &datagram("n1.9-0000", None, &format!("x{number}:1")));
        receive(&mut cluster, "n1", &datagram(&format!("v{number}.1-0000"), None, "n5:1"));
    }
    cluster.advance(2000);
    let n1 = cluster.node("n1");
    assert!(n1.fatal().is_none() && n1.is_ready());
    assert!(n1.servers.is_empty(), "{:?}", n1.servers);
}

#[test]
fn a_server_founds_no_cluster_while_datagrams_may_be_lost_in_a_flood() {
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = TestCluster::default();
        cluster.start(NodeConfig { design: design.into(), ..founder("n1", &[]) });
        for _ in 0..20 {
            cluster.step(&"n1".into(), |node, step| node.note_udp_flood(step));
            cluster.advance(200);
        }
        assert_eq!(cluster.node("n1").cluster_id(), None, "{design}");
        cluster.advance(3000);
        assert!(cluster.node("n1").cluster_id().is_some(), "{design}");
    }
}

#[test]
fn a_newcomer_whose_id_is_taken_where_discovery_leads_founds_its_own_cluster() {
    let mut cluster = TestCluster::default();
    cluster.start(founder("n1", &[]));
    cluster.advance(2000);
    // This server uses the id n1 at another address.
    let mut second = founder("n2", &[]);
    (second.server_id, second.incarnation) = ("n1".into(), "n1.1-0007".into());
    let (mut node, now) = (crate::server::ServerNode::new(second, cluster.now()), cluster.now());
    let (net, log) = (crate::network::transport::Outbox::new(), crate::storage::MemoryLog::new());
    let step = crate::server::Step { now, wall_ms: 0, cm: &net, log: &log, trace: None };
    let from = ([127, 0, 0, 1], 1).into();
    let first = cluster.node("n1").cluster_id();
    node.handle_udp_message(&datagram("n1.1-0000", first, "n1:1"), from, &step);
    node.tick_timeouts(&step);
    node.handle_join(ConnId(1), from, Some("n1:1".into()), &step);
    let refusal = Refusal::node_id_in_use("n1", "n1:1");
    node.process_message(ConnId(1), &refusal.to_message("n1", "").to_envelope(), &step);
    let later = crate::server::Step { now: now + std::time::Duration::from_secs(2), ..step };
    node.tick_timeouts(&later);
    assert_eq!(node.fatal(), None);
    assert!(node.cluster_id().is_some_and(|id| Some(id) != first));
}

#[test]
fn an_answer_over_udp_is_no_longer_than_the_question_and_few_are_given() {
    let mut cluster = TestCluster::of(&["n1", "n2"]);
    let mut answers = |padding: usize| {
        let ask = DiscoveryContent::Client { cluster: "test".into(), padding: "-".repeat(padding) };
        let ask = Envelope::typed("DISCOVERY", "").with_id("q").with_content(&ask);
        receive(&mut cluster, "n1", &ask);
        let answers = cluster.take(&("n1".into(), ConnId(0)));
        let long = answers.iter().find(|answer| answer.to_frame().len() > ask.to_frame().len());
        assert_eq!(long, None);
        answers.len()
    };
    assert_eq!(answers(0), 0);
    assert_eq!(answers(1000), 1);
    let given: usize = (0..1000).map(|_| answers(1000)).sum();
    assert!((1..1000).contains(&given), "{given}");
}

#[test]
fn servers_that_stand_in_their_own_list_under_another_name_found_a_cluster() {
    for design in ["sequencer", "raft"] {
        let mut cluster = TestCluster::default();
        let servers = ["n1", "n2", "n3"];
        for id in servers {
            let address = format!("address-of-{id}:1").parse().unwrap();
            cluster.start(NodeConfig { design: design.into(), address, ..founder(id, &servers) });
        }
        cluster.advance(5000);
        for id in servers {
            assert!(cluster.node(id).is_ready(), "{design}: {id}");
            let (members, _) = cluster.node(id).log_engine().unwrap().log.members();
            assert_eq!(members.len(), 3, "{design}");
        }
        assert_eq!(ids_of(&cluster, &servers).len(), 1, "{design}");
    }
}

#[test]
fn a_stranger_at_the_addresses_of_others_makes_no_server_found_a_cluster_without_them() {
    for (design, at_n2, at_n3) in
        [("sequencer", "n1", "n1"), ("raft", "n1", "n4"), ("raft", "n4", "n4")]
    {
        let mut cluster = TestCluster::default();
        let servers = ["n1", "n2", "n3", "n4", "n5"];
        cluster.strangers = [("n2:1", at_n2), ("n3:1", at_n3), ("n5:1", at_n2)]
            .map(|(address, to)| (address.into(), to.into()))
            .into();
        let start = |cluster: &mut TestCluster, id: &str| {
            cluster.start(NodeConfig { design: design.into(), ..founder(id, &servers) });
        };
        start(&mut cluster, "n1");
        start(&mut cluster, "n4");
        cluster.advance(5000);
        assert_eq!(ids_of(&cluster, &["n1", "n4"]), [None].into(), "{design}");
        // Without the relay they find each other.
        cluster.strangers.clear();
        ["n2", "n3", "n5"].iter().for_each(|id| start(&mut cluster, id));
        cluster.advance(8000);
        assert!(servers.iter().all(|id| cluster.node(id).is_ready()), "{design}");
        assert_eq!(ids_of(&cluster, &servers).len(), 1, "{design}");
    }
}

#[test]
fn others_dial_a_server_where_it_has_moved() {
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = TestCluster::default();
        for id in ["n1", "n2"] {
            cluster.start(NodeConfig { design: design.into(), ..founder(id, &["n1", "n2"]) });
        }
        cluster.advance(3000);
        cluster.step(&"n2".into(), |node, step| node.moved(&"elsewhere:1".into(), step));
        cluster.run();
        assert_eq!(
            cluster.node("n1").servers[&"n2".into()].address,
            "elsewhere:1".into(),
            "{design}"
        );
        assert_eq!(cluster.node("n2").config.address, "elsewhere:1".into());
    }
}

#[test]
fn a_relay_at_the_address_of_a_stopped_server_gets_no_link_and_does_not_keep_it_out() {
    for design in ["ring", "sequencer", "raft"] {
        let (mut cluster, ids) = (TestCluster::default(), ["n1", "n2", "n3"]);
        for id in ids {
            cluster.start(NodeConfig { design: design.into(), ..founder(id, &ids) });
        }
        cluster.advance(4000);
        let link = |cluster: &TestCluster, to: &str| cluster.node("n1").servers[&to.into()].conn;
        let direct = link(&cluster, "n3");
        cluster.strangers.insert("n2:1".into(), "n3".into());
        let records = cluster.crash("n2");
        cluster.advance(8000);
        assert_eq!(link(&cluster, "n3"), direct, "{design}");
        cluster.strangers.clear();
        // It names no peers, so the others have to dial it.
        cluster
            .start_with_log(NodeConfig { design: design.into(), ..config("n2", &[], 2) }, records);
        cluster.advance(8000);
        assert!(link(&cluster, "n2").is_some(), "{design}");
    }
}

#[test]
fn a_server_refuses_guests_if_another_one_does() {
    let (mut cluster, ids) = (TestCluster::default(), ["n1", "n2"]);
    cluster.start(NodeConfig { design: "raft".into(), ..founder("n1", &ids) });
    assert!(cluster.node("n1").takes_guests());
    let admission = crate::server::settings::Admission::Accounts;
    cluster.start(NodeConfig { design: "raft".into(), admission, ..founder("n2", &ids) });
    cluster.advance(4000);
    assert!(!cluster.node("n1").takes_guests());
}

#[test]
fn guests_leave_when_a_server_refuses_them_and_may_return_when_it_no_longer_does() {
    let mut cluster = TestCluster::default();
    cluster.start(config("n1", &[], 1));
    cluster.advance(4000);
    let eve = cluster.member("n1", "eve", "lobby");
    let admission = crate::server::settings::Admission::Accounts;
    cluster.start(NodeConfig { admission, ..config("n2", &["n1"], 1) });
    cluster.advance(1000);
    assert!(got(&mut cluster, &eve).contains(&"ERROR PASSWORD_NEEDED".into()));
    assert!(cluster.node("n1").clients.is_empty());
    let records = cluster.crash("n2");
    cluster.advance(8000);
    assert!(!cluster.node("n1").takes_guests());
    cluster.start_with_log(config("n2", &["n1"], 2), records);
    cluster.advance(1000);
    assert!(cluster.node("n1").takes_guests());
}

#[test]
fn a_router_that_changes_only_destinations_makes_no_servers_found_a_cluster_without_the_others() {
    let (mut cluster, ids) = (TestCluster::default(), ["n1", "n2", "n3"]);
    cluster.strangers = [("n3:1".into(), "n2".into())].into();
    cluster.relays_keep_source = true;
    for id in ["n1", "n2"] {
        cluster.start(NodeConfig { design: "raft".into(), ..founder(id, &ids) });
    }
    cluster.advance(8000);
    assert_eq!(ids_of(&cluster, &["n1", "n2"]), [None].into());
}
