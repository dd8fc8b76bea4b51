//! The design `sequencer` with real processes: total order even if servers die; a minority acknowledges nothing.
//!
//! The normal tests have one kill, one partition, clean stops and lost disks. The rest is for `make soak`; `ROUNDS=5 make soak` is shorter
//! than the 20 rounds. `make compare-ack` shows the cost of `--ack leader`.

use std::collections::BTreeSet;
use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::support::cluster::{Cluster, Server, free_address};
use crate::support::disks::{flip_a_bit, room_on, write_some};
use crate::support::faults::{PAUSE, kill_the_leader, rounds};
use crate::support::proxy::{Fronts, Healing, start_cluster};
use crate::support::talk::{Talk, assert_nothing_lost};
use crate::support::wire::{Framing, RawClient};
use crate::support::{DEADLINE, QUIET, ROOM, wait_until};

use roundtable::protocol::{Envelope, Refusal};

const FLAGS: [&str; 6] = ["--design", "sequencer", "--server-timeout-ms", "800", "--rooms", ROOM];

#[test]
fn all_read_one_order_although_the_leader_is_killed() {
    kill_the_leader(&FLAGS, 1, 6);
}

#[test]
#[ignore = "minutes: make soak"]
fn soak_kill_the_leader() {
    kill_the_leader(&FLAGS, rounds(), 12);
}

#[test]
fn only_the_side_with_a_majority_acknowledges() {
    let network = Fronts::open(3).unwrap();
    let cluster = start_cluster(&network, &FLAGS);
    let talk = Talk::start(&cluster, 3, PAUSE);
    sleep(QUIET);
    // The leader, n3, is alone.
    network.split(&[vec![0, 1], vec![2]]);
    wait_until("the others elect a leader", || {
        let status = cluster.servers[0].status()?;
        (status.leader?.as_str() == "n2").then_some(())
    });
    wait_until("n3 follows nobody", || cluster.servers[2].status()?.leader.is_none().then_some(()));
    let before = talk.acked_each();
    sleep(QUIET);
    let after = talk.acked_each();
    assert!(after[0] > before[0] && after[1] > before[1], "{before:?} {after:?}");
    network.heal(Healing::GoOn);
    assert_nothing_lost(&cluster, talk);
}

/// What the server at `index` is waiting for, according to its STATUS.
fn waits_for(cluster: &Cluster, index: usize) -> Option<String> {
    cluster.servers[index].status()?.order?.waits_for
}

#[test]
fn a_leader_that_stops_hands_over_before_it_leaves() {
    let mut cluster = Cluster::start(3, &FLAGS);
    let talk = Talk::start(&cluster, 6, PAUSE);
    sleep(QUIET);
    let since = Instant::now();
    cluster.servers[2].signal("INT");
    let status = cluster.servers[2].wait_exit(DEADLINE);
    assert!(status.is_some_and(|status| status.success()), "{status:?}");
    let log = cluster.servers[2].log();
    let successor =
        ["n1", "n2"].into_iter().find(|id| log.contains(&format!("stops, and asks {id} to lead")));
    let successor = successor.unwrap_or_else(|| panic!("nobody was asked:\n{log}"));
    // On a busy machine, the first election may need several terms.
    let own_term =
        (1..100).rfind(|term| log.contains(&format!("this server leads in term {term}\n")));
    let next_term = own_term.unwrap_or_else(|| panic!("n3 never led:\n{log}")) + 1;
    assert!(log.contains(&format!("{successor} leads in term {next_term}")), "{log}");
    assert!(!log.contains("no server took over"), "{log}");
    sleep(QUIET);
    println!("longest wait for an ACK while the leader stops: {:?}", talk.longest_silence(since));
    cluster.restart(2);
    assert_nothing_lost(&cluster, talk);
}

#[test]
fn all_servers_stop_at_once_without_waiting_for_each_other() {
    let mut cluster = Cluster::start(3, &FLAGS);
    cluster.stop_all();
    let alone = Cluster::start(1, &FLAGS);
    alone.servers[0].signal("INT");
    let mut alone = alone;
    assert!(alone.servers[0].wait_exit(DEADLINE).is_some_and(|status| status.success()));
    assert!(!alone.servers[0].log().contains("no server took over"));
}

#[test]
fn a_cluster_that_is_not_complete_says_who_is_missing() {
    let folder = tempfile::tempdir().unwrap();
    let mut args = FLAGS.to_vec();
    args.extend(["--no-discovery", "--bootstrap-expect", "3"]);
    let mut server = Server::new(folder.path(), "n1", free_address(), &args);
    server.start();
    let missing = "the cluster is not founded: 1 of 3 first voters are here (n1); start the others";
    let told = wait_until("the status says it", || server.status()?.order?.waits_for);
    assert!(told.starts_with(missing), "{told}");
    wait_until("the log says it", || {
        server
            .log()
            .lines()
            .any(|line| line.contains("WARN") && line.contains(missing))
            .then_some(())
    });
    // A client gets an error after it has waited long enough.
    let mut client = RawClient::connect(server.address, Framing::Lines);
    let answer = client.say_join("ann", "ann");
    let error: Refusal = answer.content.parse().unwrap();
    assert!(
        error.code.as_str() == "NOT_READY" && error.reason.contains(missing),
        "{}",
        error.reason
    );
}

#[test]
fn a_minority_says_who_is_missing_and_goes_on_when_they_are_back() {
    let mut cluster = Cluster::start(3, &FLAGS);
    write_some(&cluster, 0, "before", 5);
    cluster.servers[1].kill();
    cluster.servers[2].kill();
    let told = wait_until("n1 has nobody", || waits_for(&cluster, 0));
    assert_eq!(told, "no majority: 1 of 3 voters can be reached, 2 are needed; missing: n2, n3");
    cluster.restart(1);
    write_some(&cluster, 0, "after", 5);
    assert_eq!(waits_for(&cluster, 0), None);
    assert_eq!(room_on(&cluster, 1).len(), 10);
}

/// Waits until the server at `index` has all entries and counts as a voter again.
fn wait_whole(cluster: &Cluster, index: usize) {
    wait_until("the server is repaired", || {
        let order = cluster.servers[index].status()?.order?;
        let others = cluster.servers.iter().filter(|server| server.runs());
        let most = others.filter_map(|server| Some(server.status()?.order?.committed)).max()?;
        (order.waits_for.is_none() && order.committed >= most).then_some(())
    });
}

#[test]
fn a_damaged_or_lost_log_is_fetched_again_whoever_lost_it() {
    let mut cluster = Cluster::start(3, &FLAGS);
    let mut expected = 0;
    for (index, deleted) in [(0, false), (1, true), (2, false), (2, true)] {
        write_some(&cluster, index, &format!("round-{index}-{deleted}"), 20);
        expected += 20;
        cluster.servers[index].kill();
        if deleted {
            fs::remove_dir_all(&cluster.servers[index].data).unwrap();
        } else {
            flip_a_bit(&cluster, index);
        }
        cluster.restart(index);
        if !deleted {
            let log = cluster.servers[index].log();
            assert!(log.contains("is damaged") && log.contains("setting it aside"), "{log}");
        }
        wait_whole(&cluster, index);
        let room = room_on(&cluster, index);
        assert_eq!(room.len(), expected, "n{} has all", index + 1);
        cluster.wait_ready();
    }
    let orders: Vec<_> = (0..3).map(|index| room_on(&cluster, index)).collect();
    assert!(orders.iter().all(|order| *order == orders[0]), "one order on all servers");
}

#[test]
fn a_wiped_voter_helps_nobody_to_lead_before_it_is_repaired() {
    let mut cluster = Cluster::start(3, &FLAGS);
    write_some(&cluster, 0, "before", 20);
    cluster.servers[2].kill();
    cluster.servers[1].kill();
    fs::remove_dir_all(&cluster.servers[1].data).unwrap();
    cluster.servers[1].start();
    let told = wait_until("n2 says what it lacks", || {
        // It learns from n1 that it was a voter before.
        waits_for(&cluster, 1).filter(|text| text.contains("lost its log"))
    });
    assert!(told.contains("neither votes nor counts for a majority"), "{told}");
    // Long enough for n1 to campaign, and for n2 to give a promise if it wanted to.
    sleep(QUIET * 2);
    for (number, server) in (1..).zip(&cluster.servers[..2]) {
        assert_eq!(server.status().unwrap().leader, None, "n{number} knows");
    }
    cluster.servers[2].start();
    wait_whole(&cluster, 1);
    cluster.wait_ready();
    write_some(&cluster, 1, "after", 5);
    assert_eq!(room_on(&cluster, 1).len(), 25);
}

/// The leader is cut off while a client writes to it. Then it is killed, and its disk is deleted. Returns how many messages were
/// acknowledged, how many of these by the leader alone, and how many of these are lost.
fn lost_with_the_leader(ack: &str) -> (usize, usize, usize) {
    let network = Fronts::open(3).unwrap();
    let mut cluster = start_cluster(&network, &[&FLAGS[..], &["--ack", ack]].concat());
    let mut writer = RawClient::join(cluster.address(2), "writer");
    writer.join_room(ROOM, 0);
    let mut acked = BTreeSet::new();
    let mut write = |number: usize, limit: Duration| {
        let id = format!("m{number}");
        writer.chat(ROOM, &id, &id);
        let is_ack = |msg: &Envelope| msg.type_name() == "ACK" && msg.message_id == id;
        let deadline = Instant::now() + limit;
        while Instant::now() < deadline {
            match writer.next(deadline.saturating_duration_since(Instant::now())) {
                Ok(msg) if is_ack(&msg) => {
                    acked.insert(id);
                    return;
                }
                Ok(_) => {}
                Err(_) => return,
            }
        }
    };
    (0..50).for_each(|number| write(number, DEADLINE));
    network.split(&[vec![0, 1], vec![2]]);
    // The leader does not know yet that it is cut off.
    (50..150).for_each(|number| write(number, Duration::from_millis(5)));
    cluster.servers[2].kill();
    fs::remove_dir_all(&cluster.servers[2].data).unwrap();
    network.heal(Healing::Reset);
    cluster.restart(2);
    cluster.wait_ready();
    let kept: BTreeSet<String> = room_on(&cluster, 0).into_iter().collect();
    let alone = acked.len().saturating_sub(50);
    (acked.len(), alone, acked.difference(&kept).count())
}

#[test]
#[ignore = "a comparison: make compare-ack"]
fn compare_what_a_dead_leader_takes_along() {
    for ack in ["leader", "majority"] {
        let (acked, alone, lost) = lost_with_the_leader(ack);
        println!(
            "--ack {ack}: {acked} messages acknowledged, {alone} of them while the leader was cut off; {lost} lost"
        );
        assert!(ack == "leader" || lost == 0, "a majority had them");
    }
}
