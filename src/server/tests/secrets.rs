//! Design `ring`: one secret is used at two servers at the same time.

use crate::domain::Secret;
use crate::protocol::Envelope;
use crate::protocol::content::ClientJoin;
use crate::server::test_cluster::{End, TestCluster};

/// Two servers, and a client of each with the same secret. Nothing passes between the servers until [`meet`].
fn apart(connection: u64, names: [&str; 2]) -> (TestCluster, [End; 2]) {
    let mut cluster = TestCluster::of(&["n1", "n2"]);
    cluster.stall("n1", "n2", true);
    cluster.stall("n2", "n1", true);
    let clients = [("n1", names[0], connection), ("n2", names[1], 1)].map(|(id, name, number)| {
        let secret = Some(Secret::named("s"));
        let join = ClientJoin { secret, connection: Some(number), ..ClientJoin::default() };
        let client = cluster.connect(id);
        cluster.say(&client, Envelope::typed("CLIENT_JOIN", name).with_content(&join));
        client
    });
    (cluster, clients)
}

fn meet(cluster: &mut TestCluster) {
    cluster.stall("n1", "n2", false);
    cluster.stall("n2", "n1", false);
    cluster.advance(5000);
}

#[test]
fn a_session_that_has_left_one_server_does_not_stay_online_for_ever() {
    for connection in [1, 100] {
        let (mut cluster, [first, _]) = apart(connection, ["eve", "eve"]);
        cluster.say(&first, Envelope::typed("CLIENT_LEAVE", ""));
        meet(&mut cluster);
        for id in ["n1", "n2"] {
            assert!(!cluster.node(id).presence.is_online("eve"), "{id}, {connection}");
        }
    }
}

#[test]
fn all_servers_know_a_session_under_the_same_name() {
    let (mut cluster, _) = apart(1, ["alice", "other"]);
    meet(&mut cluster);
    for id in ["n1", "n2"] {
        let presence = &cluster.node(id).presence;
        assert!(presence.is_online("alice") && !presence.is_online("other"), "{id}");
    }
}
