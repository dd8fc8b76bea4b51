//! Failures known from production systems, with the design `raft` as real processes: lost and damaged disks, and harmful messages.
//!
//! The guide's page of the design says which test covers which failure.

use std::fs;
use std::thread::sleep;

use crate::support::cluster::{Cluster, Server};
use crate::support::disks::{flip_a_bit, room_on, write_some};
use crate::support::wire::RawClient;
use crate::support::{QUIET, ROOM, wait_until};
use roundtable::protocol::content::StorageStatus;

pub(crate) const FLAGS: [&str; 6] =
    ["--design", "raft", "--server-timeout-ms", "800", "--rooms", ROOM];

/// Waits until all servers have applied the same entries.
fn wait_equal(cluster: &Cluster) {
    wait_until("all copies are equal", || {
        let copies: Option<Vec<StorageStatus>> =
            cluster.servers.iter().map(|server| server.status()?.storage).collect();
        let copies = copies?;
        copies.iter().all(|copy| *copy == copies[0]).then_some(())
    });
}

/// Waits until the configuration has the servers' current disks as those of voters.
pub(crate) fn wait_voters(cluster: &Cluster) {
    wait_until("three servers vote", || {
        let order = cluster.servers[cluster.leader_index()].status()?.order?;
        (order.voters.len() == 3).then_some(())
    });
    wait_equal(cluster);
}

#[test]
fn an_empty_majority_elects_nobody() {
    let mut cluster = Cluster::start(3, &FLAGS);
    write_some(&cluster, 0, "before", 20);
    let set_aside = |index: usize| cluster.folder.path().join(format!("aside-{index}"));
    let aside = [1, 2].map(set_aside);
    for server in &mut cluster.servers[..3] {
        server.kill();
    }
    for (index, aside) in (1..).zip(&aside) {
        fs::rename(&cluster.servers[index].data, aside).unwrap();
        cluster.servers[index].start();
    }
    let nobody_leads = |cluster: &Cluster| {
        // Long enough for a server to campaign, and to win if that were possible.
        sleep(QUIET * 2);
        let running = cluster.servers.iter().filter(|server| server.runs());
        for status in running.filter_map(Server::status) {
            assert_eq!(status.leader, None, "{} knows a leader", status.node);
        }
    };
    nobody_leads(&cluster);
    // The one server that still has its log is not enough, either.
    cluster.servers[0].start();
    nobody_leads(&cluster);
    // The original disks are restored.
    for (index, aside) in (1..).zip(&aside) {
        cluster.servers[index].kill();
        fs::remove_dir_all(&cluster.servers[index].data).unwrap();
        fs::rename(aside, &cluster.servers[index].data).unwrap();
        cluster.servers[index].start();
    }
    cluster.wait_ready();
    assert_eq!(room_on(&cluster, 0).len(), 20);
    wait_equal(&cluster);
}

#[test]
fn a_flipped_bit_or_a_lost_vote_is_repaired_from_the_others() {
    let mut cluster = Cluster::start(3, &FLAGS);
    // The log contains the vote. Without it the server does not know for whom it voted.
    for (round, lost) in [(1, false), (2, true), (3, false)] {
        let index =
            if round == 3 { cluster.leader_index() } else { (cluster.leader_index() + 1) % 3 };
        write_some(&cluster, index, &format!("round-{round}"), 20);
        cluster.servers[index].kill();
        let name = |cluster: &Cluster| {
            fs::read_to_string(cluster.servers[index].data.join("node.json")).unwrap()
        };
        let before = name(&cluster);
        if lost {
            fs::remove_dir_all(cluster.servers[index].data.join("log")).unwrap();
        } else {
            flip_a_bit(&cluster, index);
        }
        cluster.restart(index);
        let log = cluster.servers[index].log();
        let told = if lost { "is gone, so this server counts as wiped" } else { "is damaged" };
        assert!(log.contains(told), "{log}");
        let disk =
            |text: &str| text.lines().find(|line| line.contains("disk_id")).map(String::from);
        assert_ne!(disk(&before), disk(&name(&cluster)), "it has another disk");
        wait_voters(&cluster);
        cluster.wait_ready();
        assert_eq!(room_on(&cluster, index).len(), 20 * round);
    }
}

#[test]
fn a_folder_that_is_put_back_to_an_old_copy_loses_nothing_that_was_acknowledged() {
    let mut cluster = Cluster::start(3, &FLAGS);
    write_some(&cluster, 1, "before", 20);
    let copy = cluster.folder.path().join("copy");
    let copy_folder = |from: &std::path::Path, to: &std::path::Path| {
        let copied = std::process::Command::new("cp").arg("-r").args([from, to]).status().unwrap();
        assert!(copied.success());
    };
    cluster.servers[0].kill();
    copy_folder(&cluster.servers[0].data, &copy);
    cluster.restart(0);
    cluster.wait_ready();
    wait_equal(&cluster);
    // n3 misses messages that the other two acknowledge. Only n2 has them after n1 is reset to an old copy.
    cluster.servers[2].kill();
    write_some(&cluster, 1, "important", 20);
    cluster.servers[0].kill();
    cluster.servers[1].kill();
    fs::remove_dir_all(&cluster.servers[0].data).unwrap();
    copy_folder(&copy, &cluster.servers[0].data);
    cluster.servers[0].start();
    cluster.servers[2].start();
    wait_until("n1 is told that its disk was further", || {
        let log = cluster.servers[0].log();
        (log.contains("is an old copy") && log.contains("counts as wiped")).then_some(())
    });
    cluster.servers[1].start();
    wait_voters(&cluster);
    cluster.wait_ready();
    for index in 0..3 {
        assert_eq!(room_on(&cluster, index).len(), 40);
    }
}

/// Texts that have broken parsers, terminals or logs elsewhere; all are valid messages.
const UGLY: [&str; 6] = [
    "\0\u{1}\u{1b}[2J\u{7f}\u{85}",
    "\u{202e}\u{2028}\u{feff}\u{fffd}\u{10ffff}",
    "\"}\n{\"type\":\"NOOP\",\"seq\":1,\"term\":{\"counter\":99,\"leader\":\"n9.1-0000\"}}\n",
    "{\"voters\":{}}",
    "💣💣💣\r\n\r\n",
    "\\u0000\\ud800",
];

#[test]
fn no_message_stops_the_servers() {
    // A debug build takes a second for a megabyte, and several on a busy machine. That must not count as silence.
    let flags = ["--design", "raft", "--server-timeout-ms", "10000", "--rooms", ROOM];
    let mut cluster = Cluster::start(3, &flags);
    let mut writer = RawClient::join(cluster.address(0), "writer");
    writer.join_room(ROOM, 0);
    for (number, text) in UGLY.iter().enumerate() {
        writer.chat_acked(ROOM, &format!("ugly-{number}"), text);
    }
    // A frame of the maximum length, once as it is and once with letters that take six bytes each on the wire.
    let room_for = 1024 * 1024 - writer.chat_message(ROOM, "long-0", "").serialize().len();
    writer.chat_acked(ROOM, "long-0", &"x".repeat(room_for));
    writer.chat_acked(ROOM, "long-1", &"\u{1}".repeat(room_for / 6));
    // A message that could not be applied must be refused when it arrives.
    for id in ["", &"i".repeat(1000), "two\nlines\0"] {
        writer.chat(ROOM, id, "an ugly id");
        writer.wait_for("the ERROR", |msg| msg.type_name() == "ERROR");
    }
    for content in ["[[[[]]]]", "{\"target\":7}", "{}", "null"] {
        let delete = format!(
            "{{\"type\":\"DELETE\",\"message_id\":\"d\",\"sender_id\":\"writer\",\"room_id\":\"{ROOM}\",\"content\":{content}}}"
        );
        writer.send_frame(&delete);
        writer.wait_for("the ERROR", |msg| msg.type_name() == "ERROR");
    }
    wait_equal(&cluster);
    // A restart applies everything in the log again.
    cluster.restart_all();
    cluster.wait_ready();
    assert_eq!(room_on(&cluster, 1).len(), UGLY.len() + 2);
    wait_equal(&cluster);
}

#[test]
fn who_was_away_is_sent_all_it_lacks_however_short_the_clients_frames_are() {
    let flags = [&FLAGS[..], &["--frame-bytes-max", "4096"]].concat();
    let mut cluster = Cluster::start(3, &flags);
    let away = (cluster.leader_index() + 1) % 3;
    cluster.servers[away].kill();
    let mut writer = RawClient::join(cluster.address(cluster.leader_index()), "writer");
    writer.join_room(ROOM, 0);
    for number in 0..100 {
        writer.chat_acked(ROOM, &format!("m{number}"), &"x".repeat(3000));
    }
    cluster.restart(away);
    cluster.wait_ready();
    wait_equal(&cluster);
    assert_eq!(room_on(&cluster, away).len(), 100);
}
