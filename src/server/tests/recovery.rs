//! The disks of a majority are lost for good. The remaining server continues as a new cluster (`--recover`).

use super::old_copies::{IDS, say, start};
use crate::protocol::content::JoinRoom;
use crate::server::test_cluster::{TestCluster, got};

/// What a new member of the lobby at `id` is shown.
fn shown(cluster: &mut TestCluster, id: &str, name: &str) -> Vec<String> {
    let reader = cluster.client(id, name);
    cluster.join(&reader, "lobby", JoinRoom::default());
    cluster.advance(1500);
    got(cluster, &reader).into_iter().filter(|told| told.starts_with("CHAT")).collect()
}

#[test]
fn one_of_three_servers_goes_on_as_a_new_cluster() {
    for design in ["raft", "sequencer"] {
        let mut cluster = TestCluster::default();
        for id in IDS {
            cluster.start(start(design, id, 1, 1));
        }
        cluster.advance(4000);
        say(&mut cluster, "n2", "ONE");
        let lost = cluster.node("n1").cluster_id().expect("a cluster");
        let [of_n1, _, of_n3] = IDS.map(|id| cluster.crash(id));

        let mut alone = start(design, "n1", 2, 1);
        alone.recover = Some(lost);
        cluster.start_with_log(alone.clone(), of_n1);
        cluster.advance(4000);
        say(&mut cluster, "n1", "TWO");
        let new = cluster.node("n1").cluster_id().expect("a cluster");
        assert_ne!(new, lost, "{design}");

        // The setting is still there at the next start, and changes nothing then.
        let of_n1 = cluster.crash("n1");
        alone.incarnation = start(design, "n1", 3, 1).incarnation;
        cluster.start_with_log(alone, of_n1);
        // A lost server returns with its old folder. It is refused.
        cluster.start_with_log(start(design, "n3", 2, 1), of_n3);
        cluster.advance(4000);
        assert_eq!(cluster.node("n1").cluster_id(), Some(new), "{design}");
        assert_eq!(cluster.node("n3").cluster_id(), Some(lost), "{design}");
        assert!(cluster.node("n1").is_ready() && !cluster.node("n3").is_ready(), "{design}");

        // An empty one joins.
        let mut empty = start(design, "n2", 1, 7);
        empty.disk_id = "another".into();
        cluster.start(empty);
        cluster.advance(4000);
        assert_eq!(cluster.node("n2").cluster_id(), Some(new), "{design}");
        assert!(!cluster.node("n2").has_diverged(), "{design}");
        assert_eq!(shown(&mut cluster, "n2", "bob"), ["CHAT ONE", "CHAT TWO"], "{design}");
    }
}
