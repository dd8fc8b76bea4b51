//! A data folder that was cut does not pass for one of another cluster.

use std::fs;

use super::old_copies::{IDS, say, start};
use super::tampered::stopped;
use crate::domain::{ClusterId, Key};
use crate::protocol::Message;
use crate::protocol::content::{JoinAck, MembersContent};
use crate::server::ServerNode;
use crate::server::server_node::recovery::LogOpening;
use crate::server::settings::NodeConfig;
use crate::server::test_cluster::{TestCluster, got};
use crate::storage::snapshot::{Contents, Snapshot};
use crate::storage::{DataFolder, LogOptions, Seal, Stored, verify};

fn id_in(record: &Message) -> Option<ClusterId> {
    match record.content.parse() {
        Ok(MembersContent::Valid { members }) => Some(members.cluster_id),
        _ => None,
    }
}

/// Runs n1 alone from `records` until it has a snapshot. Returns the last record with its cluster id, and the snapshot.
fn run_alone(records: Vec<Message>, recover: Option<ClusterId>) -> (Message, (u64, Contents)) {
    let mut cluster = TestCluster::default();
    let config = start("raft", "n1", 1 + u64::from(recover.is_some()), 1);
    let config = NodeConfig { bootstrap_expect: Some(1), compact_after: 5, recover, ..config };
    cluster.start_with_log(config, records);
    cluster.advance(4000);
    ["ONE", "TWO"].into_iter().for_each(|text| say(&mut cluster, "n1", text));
    let log = cluster.log_of("n1");
    (log.records().into_iter().rfind(|it| id_in(it).is_some()).unwrap(), log.snapshot().unwrap())
}

#[test]
fn a_snapshot_counts_only_with_the_id_of_its_cluster_or_of_a_later_one() {
    let (first, of_first) = run_alone(Vec::new(), None);
    let (second, of_second) =
        run_alone(stopped("raft").1, stopped("raft").0.node("n2").cluster_id());
    let recovered = |id: Option<&Message>, (seq, snapshot): &(u64, Contents)| {
        let mut node = ServerNode::new(start("raft", "n1", 3, 1), crate::testing::start());
        node.recover_snapshot(*seq, snapshot);
        id.into_iter().for_each(|record| node.recover(record.clone()));
        node.recovered()
    };
    assert_eq!(recovered(Some(&first), &of_first), Ok(()));
    assert_eq!(recovered(Some(&second), &of_second), Ok(()));
    assert_eq!(recovered(Some(&second), &of_first), Ok(()), "from before --recover");
    assert!(recovered(None, &of_first).unwrap_err().contains("lacks the id"));
    assert!(recovered(Some(&first), &of_second).unwrap_err().contains("belongs to the cluster"));
}

#[test]
fn a_server_with_recover_refuses_its_former_cluster_even_before_its_first_tick() {
    let (mut cluster, records) = stopped("raft");
    let recover = cluster.node("n2").cluster_id();
    cluster.start_with_log(NodeConfig { recover, ..start("raft", "n1", 2, 1) }, records);
    assert_eq!(cluster.node("n1").cluster_id(), recover);
    let end = cluster.connect("n1");
    cluster.say(&end, cluster.node("n2").hello(end.1));
    assert!(got(&mut cluster, &end).concat().contains("WRONG_CLUSTER"));
    cluster.advance(4000);
    assert!(cluster.node("n1").live_others().is_empty());
    say(&mut cluster, "n1", "ALONE");
}

#[test]
fn an_only_voter_that_lost_its_id_is_repaired_as_a_new_cluster() {
    let (first, (seq, contents)) = run_alone(Vec::new(), None);
    let folder = Folder::with(vec![Snapshot { seq, contents }], Vec::new());
    fs::remove_file(folder.0.path().join("log/00000001.jsonl")).unwrap();
    assert!(folder.open(None, false).is_err());
    let (node, _) = folder.open(None, true).unwrap();
    assert!(node.cluster_id().is_some_and(|id| Some(id) != id_in(&first)));
    verify::<()>(folder.0.path(), Some(&key())).unwrap();
}

#[test]
fn no_earlier_file_counts_after_a_server_got_another_cluster_id() {
    let records = stopped("raft").1;
    let at = records.iter().position(|record| id_in(record).is_some()).unwrap();
    let id = id_in(&records[at]);
    for (kept, recover, counts) in
        [(records.len(), None, true), (records.len(), id, false), (at, None, false)]
    {
        let folder = Folder::with(Vec::new(), records[..kept].to_vec());
        let path = folder.0.path().join("log/00000001.jsonl");
        let (earlier, (_, disk)) = (fs::read(&path).unwrap(), folder.open(None, false).unwrap());
        assert_eq!(folder.open(recover, false).unwrap().1 == disk, recover.is_none());
        assert_eq!(verify::<()>(folder.0.path(), Some(&key())).unwrap().0.records, kept as u64);
        fs::write(&path, earlier).unwrap();
        assert_eq!(verify::<()>(folder.0.path(), Some(&key())).is_ok(), counts, "{kept}");
    }
}

#[test]
fn a_voter_with_another_disk_cannot_tell_others_that_they_were_removed() {
    let mut cluster = TestCluster::default();
    IDS.iter().for_each(|id| cluster.start(start("raft", id, 1, 1)));
    cluster.advance(4000);
    IDS[1..].iter().for_each(|id| _ = cluster.crash(id));
    cluster.advance(3000);
    cluster.forged = Some(Box::new(|msg| {
        if msg.type_name() == "ACK" {
            let removed = JoinAck::Joined { members: None, leader: None, removed: true };
            *msg = msg.clone().with_content(&removed);
        }
    }));
    cluster.start(NodeConfig { disk_id: "another".into(), ..start("raft", "n2", 1, 9) });
    cluster.advance(3000);
    assert!(cluster.node("n1").is_ready());
}

fn key() -> Key {
    Key::new([1; 32])
}

/// A data folder of n1, with a key.
struct Folder(tempfile::TempDir);

impl Folder {
    fn with(snapshots: Vec<Snapshot>, records: Vec<Message>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (node_id, cluster, design) = ("n1".into(), "test".into(), "raft".into());
        let stored = Stored { node_id, cluster, design, snapshots, records };
        stored.write(folder.path(), Some(&key())).unwrap();
        Self(folder)
    }

    /// The node after a start, and its disk id.
    fn open(
        &self,
        recover: Option<ClusterId>,
        repair: bool,
    ) -> Result<(ServerNode, String), String> {
        let (config, rng) = (start("raft", "n1", 2, 1), &mut fastrand::Rng::new());
        let opened =
            DataFolder::open(self.0.path(), &config.server_id, &config.cluster, "raft", rng);
        let mut folder = opened.unwrap();
        let seal = Seal::new(Some(&key()), &config.server_id);
        let options = LogOptions { seal, ..LogOptions::default() };
        let how =
            LogOpening { options, repair, can_repair: true, has_one_order: true, wall_ms: 1 << 40 };
        let make = |folder: &DataFolder| {
            let config = NodeConfig { disk_id: folder.disk_id().into(), recover, ..config.clone() };
            ServerNode::new(config, crate::testing::start())
        };
        let (_, node) = how.open(&mut folder, rng, make).map_err(|error| error.to_string())?;
        Ok((node, folder.disk_id().into()))
    }
}
