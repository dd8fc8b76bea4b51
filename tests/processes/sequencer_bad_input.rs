//! The design `sequencer` with servers and data that do not belong to the cluster: duplicate ids, another cluster or design, foreign logs,
//! terms from the future. Each is refused with a sentence that says what to do, and the cluster continues.

use std::fs;

use crate::support::cluster::{Cluster, Server, free_address};
use crate::support::wait_until;
use crate::support::wire::{Framing, RawClient};
use roundtable::domain::Term;
use roundtable::protocol::content::Hello;
use roundtable::protocol::content::raft::{AppendEntries, NewLeader, RequestVote};
use roundtable::protocol::{Envelope, Message, RecordType};

const FLAGS: [&str; 4] = ["--design", "sequencer", "--server-timeout-ms", "800"];

/// A server that is not part of `cluster`, but knows its addresses.
fn stranger(cluster: &Cluster, id: &str, args: &[&str]) -> Server {
    let peers = cluster.connect_list(0);
    let known = ["--no-discovery", "--peers", &peers];
    Server::new(cluster.folder.path(), id, free_address(), &[&known, args].concat())
}

#[test]
fn a_second_server_under_the_same_id_is_refused_by_name() {
    let cluster = Cluster::start(3, &FLAGS);
    for id in ["n1", "n3"] {
        let args = [&FLAGS[..], &["--cluster", &cluster.name]].concat();
        let mut double = stranger(&cluster, id, &args);
        let (code, said) = double.start_in_vain();
        assert_eq!(code, Some(1), "{said}");
        assert!(
            said.contains(&format!("another server with the id {id} is connected (")),
            "{said}"
        );
        assert!(said.contains("choose another --id"), "{said}");
    }
    assert!(cluster.agrees(), "the owners of the ids stay");
    cluster.assert_serves();
}

#[test]
fn servers_of_another_design_or_cluster_are_refused_and_told_why() {
    let cluster = Cluster::start(3, &FLAGS);
    let name = cluster.name.as_str();
    let ring = ["--design", "ring", "--cluster", name, "--server-timeout-ms", "800"];
    let other = [&FLAGS[..], &["--cluster", "other"]].concat();
    for (id, args, wanted) in [
        ("n8", &ring[..], "runs the design \"sequencer\", n8 runs \"ring\""),
        ("n9", &other[..], "belongs to the cluster"),
    ] {
        let mut server = stranger(&cluster, id, args);
        server.start();
        wait_until("it is told why", || {
            let log = server.log();
            let told = log.lines().any(|line| line.contains("refuses") || line.contains("refused"));
            (told && (log.contains(wanted) || log.contains("WRONG_CLUSTER"))).then_some(())
        });
        let known = cluster.servers[0].status().unwrap();
        assert!(known.servers.iter().all(|server| server.id.as_str() != id), "{id} is no server");
    }
    assert!(cluster.agrees());
    cluster.assert_serves();
}

#[test]
fn a_cluster_founded_apart_is_refused_although_it_has_the_same_name() {
    let cluster = Cluster::start(3, &FLAGS);
    // It founds a cluster of its own with the same name, and only then learns the addresses of the others.
    let mut args = [&FLAGS[..], &["--cluster", &cluster.name, "--no-discovery"]].concat();
    let mut loner = Server::new(cluster.folder.path(), "n9", free_address(), &args);
    loner.start();
    wait_until("n9 founds its own cluster", || {
        (loner.status()?.leader?.as_str() == "n9").then_some(())
    });
    loner.kill();
    let peers = cluster.connect_list(0);
    args.extend(["--peers", &peers]);
    loner.args = args.iter().map(ToString::to_string).collect();
    loner.start();
    wait_until("it is told why", || {
        loner.log().contains("belongs to the cluster with id").then_some(())
    });
    wait_until("the remedy is named", || {
        loner.log().contains("give one of them another --data").then_some(())
    });
    let voters = cluster.servers[0].status().unwrap().order.unwrap().voters;
    assert_eq!(voters.len(), 3);
    cluster.assert_serves();
}

#[test]
fn a_log_of_another_cluster_or_design_is_refused_with_the_remedy() {
    let mut cluster = Cluster::start(1, &FLAGS);
    cluster.servers[0].kill();
    let data = cluster.servers[0].data.clone();
    let name = cluster.name.clone();
    for (args, wanted) in [
        (
            ["--design", "ring", "--cluster", &name],
            "belongs to design \"sequencer\", not \"ring\"; start with --design sequencer",
        ),
        (["--design", "sequencer", "--cluster", "other"], "not \"other\"; start with --cluster"),
    ] {
        let args = [&args[..], &["--no-discovery"]].concat();
        let mut server = Server::new(cluster.folder.path(), "n1", free_address(), &args);
        server.data.clone_from(&data);
        let (code, said) = server.start_in_vain();
        assert_eq!(code, Some(1), "{said}");
        assert!(said.contains(wanted) && said.contains("choose another --data"), "{said}");
    }
    cluster.restart(0);
    cluster.assert_serves();
}

#[test]
fn a_voters_folder_with_the_log_of_another_cluster_is_refused() {
    let mut cluster = Cluster::start(3, &FLAGS);
    let mut other = Cluster::start(1, &FLAGS);
    cluster.servers[0].kill();
    other.servers[0].kill();
    fs::remove_dir_all(cluster.servers[0].data.join("log")).unwrap();
    fs::rename(other.servers[0].data.join("log"), cluster.servers[0].data.join("log")).unwrap();
    cluster.servers[0].start();
    wait_until("n1 is told why", || {
        cluster.servers[0].log().contains("belongs to the cluster with id").then_some(())
    });
    // The other two are a majority and continue.
    let mut client = RawClient::join(cluster.address(2), "ann");
    client.join_room("lobby", 0);
    client.chat_acked("lobby", "1", "still here");
}

#[test]
fn a_term_from_the_future_does_not_stick() {
    let cluster = Cluster::start(3, &FLAGS);
    let hello = Hello {
        cluster: cluster.name.parse().unwrap(),
        design: "sequencer".into(),
        election: "hs".into(),
        id: "n9".into(),
        disk_id: "d".into(),
        incarnation: "n9.1-0000".into(),
        address: "127.0.0.1:1".into(),
        version: env!("CARGO_PKG_VERSION").into(),
        term: Some(term(1 << 50)),
        cluster_id: None,
        synced: None,
        log_end: None,
        merged: std::collections::BTreeSet::new(),
        named: false,
        seen_at: None,
        reached_at: None,
        dialled: None,
        refuses_guests: false,
    };
    let mut entry = Message::of(RecordType::Chat, "n9").with_id("x").in_room("lobby");
    (entry.seq, entry.term, entry.session) = (Some(1), Some(term(1 << 50)), Some("s".into()));
    let append = AppendEntries::Request {
        term: 1 << 50,
        leader: "n9.1-0000".into(),
        prev_log_index: 0,
        prev_log_term: 0,
        prev_log_leader: None,
        entries: vec![entry.into()],
        leader_commit: 1,
        round: 1,
        holders: 1,
        leader_synced: 0,
    };
    let vote =
        RequestVote::Answer { term: 1 << 50, asked: 1 << 50, vote_granted: true, pre_vote: false };
    let mut peer = RawClient::connect(cluster.address(0), Framing::Prefixed);
    peer.send(&Envelope::typed("HELLO", "n9").with_content(&hello));
    let future = |type_name| Envelope::typed(type_name, "n9").with_id("future");
    peer.send(&future("APPEND_ENTRIES").with_content(&append));
    peer.send(&future("REQUEST_VOTE").with_content(&vote));
    peer.send(&future("ELECTION_OK").with_content(&vote));
    peer.send(&future("COORDINATOR").with_content(&NewLeader { term: term(1 << 50) }));
    wait_until("n1 says what is wrong", || {
        let log = cluster.servers[0].log();
        let told =
            log.matches("is not possible yet").count() + log.matches("has another entry 1").count();
        (told >= 4).then_some(())
    });
    drop(peer);
    wait_until("the cluster agrees", || cluster.agrees().then_some(()));
    cluster.assert_serves();
    for server in &cluster.servers {
        let status = server.status().unwrap();
        assert!(status.term < 100, "{} is in term {}", server.id, status.term);
        let order = status.order.unwrap();
        assert!(order.committed < 1000 && order.starts_after == 0, "{order:?}");
    }
}

fn term(counter: u64) -> Term {
    Term { counter, leader: "n9.1-0000".into() }
}

#[test]
fn a_wrong_setting_is_named_and_exits_with_2() {
    let folder = tempfile::tempdir().unwrap();
    for (args, wanted) in
        [(["--ack", "nonsense"], "--ack"), (["--bootstrap-expect", "0"], "0 is not in 1..=")]
    {
        let args = [&FLAGS[..], &["--no-discovery"], &args].concat();
        let mut server = Server::new(folder.path(), "n1", free_address(), &args);
        let (code, said) = server.start_in_vain();
        assert_eq!(code, Some(2), "{args:?}: {said}");
        assert!(said.contains(wanted), "{args:?}: {said}");
        assert!(!said.contains("nonsense") || said.contains("majority"), "the choices: {said}");
    }
}
