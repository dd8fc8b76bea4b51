//! Backups, and what an operator does when most disks are lost.

use std::fs;
use std::path::Path;

use roundtable::cli::render::local;
use roundtable::domain::ChainHead;
use roundtable::protocol::{Envelope, Message};
use roundtable::storage::{copy_folder, record};

use crate::raft_mishaps::{FLAGS, wait_voters};
use crate::support::cluster::{Cluster, Server};
use crate::support::disks::{room_on, write_some};
use crate::support::wire::RawClient;
use crate::support::{ROOM, output_of, run, wait_until};

pub(crate) fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Makes a backup of n1, and returns its path.
pub(crate) fn back_up(cluster: &Cluster) -> String {
    let backup = cluster.folder.path().join("backup");
    output_of(&["backup", text(&cluster.servers[0].data), text(&backup)]);
    text(&backup).into()
}

/// Makes a plain copy of n1, as `roundtable backup` did before version 0.10, and returns its path.
pub(crate) fn plain_backup(cluster: &Cluster) -> String {
    let copy = cluster.folder.path().join("plain");
    let _ = fs::remove_dir_all(&copy);
    copy_folder::<()>(&cluster.servers[0].data, &copy, None).unwrap();
    text(&copy).into()
}

/// Kills all servers and deletes their folders. Then starts a new cluster from `backup`, restored with `options`.
fn restore(cluster: &mut Cluster, backup: &str, options: &[&str]) {
    for server in &mut cluster.servers {
        server.kill();
        fs::remove_dir_all(&server.data).unwrap();
    }
    let told = output_of(&[&["restore", backup, text(&cluster.servers[0].data)], options].concat());
    recover(cluster, told.trim_end().rsplit(' ').next().unwrap());
}

/// Starts n1 with `--recover`, and adds the others, whose folders are empty.
fn recover(cluster: &mut Cluster, cluster_id: &str) {
    cluster.servers[0].args.extend(["--recover".into(), cluster_id.into()]);
    cluster.restart(0);
    let address = cluster.address(0).to_string();
    for index in [1, 2] {
        cluster.restart(index);
        output_of(&["member", "add", &cluster.servers[index].id, "--connect", &address]);
    }
    wait_voters(cluster);
}

/// The messages of the room on n1.
pub(crate) fn messages(cluster: &Cluster) -> Vec<Envelope> {
    let mut reader = RawClient::join(cluster.address(0), "reader");
    let joined = reader.join_room(ROOM, u32::MAX);
    reader.chats(joined.history as usize)
}

#[test]
fn a_backup_of_one_server_restores_the_cluster() {
    let mut cluster = Cluster::start(3, &FLAGS);
    write_some(&cluster, 0, "before", 20);
    // n1 may have applied a message before it has written it.
    let backup = wait_until("the backup has all messages", || {
        let backup = back_up(&cluster);
        output_of(&["backups", "try", &backup]).contains("messages: 20\n").then_some(backup)
    });
    write_some(&cluster, 0, "after", 5);
    restore(&mut cluster, &backup, &[]);
    assert_eq!(room_on(&cluster, 2).len(), 20);
    cluster.restart(0);
    wait_voters(&cluster);
}

#[test]
fn a_cluster_is_restored_as_it_was_at_a_time_and_without_an_entry() {
    let mut cluster = Cluster::start(3, &[&FLAGS[..], &["--compact-after", "40"]].concat());
    write_some(&cluster, 0, "alice", 260);
    let all = messages(&cluster);
    cluster.stop_all();
    let backup = back_up(&cluster);
    let time = |at: usize| local(all[at].timestamp.unwrap()).datetime().to_string();
    let unused = cluster.folder.path().join("unused");
    let too_early = run(&["restore", &backup, text(&unused), "--until", &time(0)], "");
    assert!(String::from_utf8(too_early.stderr).unwrap().contains("use an older backup"));
    assert!(!unused.exists());

    let skipped = all[100].seq.unwrap().to_string();
    restore(&mut cluster, &backup, &["--until", &time(110), "--skip", &skipped]);
    let is_wanted =
        |msg: &&Envelope| msg.timestamp <= all[110].timestamp && msg.seq != all[100].seq;
    let wanted: Vec<&str> = all.iter().filter(is_wanted).map(|msg| msg.content.text()).collect();
    assert!((110..200).contains(&wanted.len()));
    (0..3).for_each(|index| assert_eq!(room_on(&cluster, index), wanted));
    cluster.assert_serves();
}

#[test]
fn the_last_of_three_disks_goes_on_and_the_old_ones_are_locked_out() {
    let mut cluster = Cluster::start(3, &FLAGS);
    write_some(&cluster, 0, "before", 20);
    wait_voters(&cluster);
    let old = cluster.folder.path().join("old");
    cluster.servers.iter_mut().for_each(Server::kill);
    fs::remove_dir_all(&cluster.servers[1].data).unwrap();
    fs::rename(&cluster.servers[2].data, &old).unwrap();
    cluster.servers[0].start();
    let address = cluster.address(0).to_string();
    let cluster_id = wait_until("explain names the remedy", || {
        let told = String::from_utf8(run(&["explain", "--connect", &address], "").stdout).unwrap();
        Some(told.split_once("--recover ")?.1[..16].to_string())
    });
    recover(&mut cluster, &cluster_id);
    assert_eq!(room_on(&cluster, 1).len(), 20);

    cluster.servers[2].kill();
    cluster.servers[2].data = old;
    cluster.servers[2].start();
    wait_until("the old folder is refused", || {
        cluster.servers[2].log().contains("belongs to the cluster with id").then_some(())
    });
    write_some(&cluster, 0, "after", 1);
}

/// The error of `roundtable verify` with `args`.
pub(crate) fn refusal_of_verify(args: &[&str]) -> String {
    let output = run(&[&["verify"], args].concat(), "");
    assert!(!output.status.success(), "{output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn the_hash_chain_reveals_a_changed_text_with_a_valid_checksum_and_a_missing_end() {
    let cluster = Cluster::start(3, &FLAGS);
    write_some(&cluster, 1, "alice", 20);
    let head = cluster.servers[1].status().unwrap().storage.unwrap().head.unwrap();
    let (index, head) = (head.index, head.to_string());
    let (backup, lines) = wait_until("n1 has signed the head of n2", || {
        let backup = plain_backup(&cluster);
        let signed = output_of(&["verify", &backup]);
        let signed = signed.split("its head ").nth(1)?.split(':').next()?.parse::<u64>().unwrap();
        let lines = fs::read_to_string(format!("{backup}/log/00000001.jsonl")).unwrap();
        (signed >= index).then_some((backup, lines))
    });
    output_of(&["verify", &backup, "--head", &head]);

    let file = format!("{backup}/log/00000001.jsonl");
    let mut forged = Vec::new();
    for line in lines.lines() {
        let message = Message::read(line.replace("alice-7", "alice-x").as_bytes()).unwrap();
        record::encode(&message, &mut forged);
    }
    fs::write(&file, forged).unwrap();
    assert!(refusal_of_verify(&[&backup]).contains("the first changed entry is one of"));

    let before = lines.split_inclusive('\n').take_while(|line| !line.contains("alice-19"));
    fs::write(&file, before.collect::<String>()).unwrap();
    output_of(&["verify", &backup]);
    assert!(refusal_of_verify(&[&backup, "--head", &head]).contains("are missing at the end"));
}

#[test]
fn the_hash_chain_continues_after_snapshots_and_a_restart() {
    let mut cluster = Cluster::start(1, &["--design", "raft", "--compact-after", "30"]);
    write_some(&cluster, 0, "alice", 5);
    let head = |cluster: &Cluster| cluster.servers[0].status().unwrap().storage.unwrap().head;
    write_some(&cluster, 0, "bob", 260);
    let before = head(&cluster).unwrap().to_string();
    cluster.servers[0].kill();
    cluster.restart(0);
    write_some(&cluster, 0, "carol", 1);
    let after = head(&cluster).unwrap();
    for known in [before, after.to_string()] {
        output_of(&["verify", text(&cluster.servers[0].data), "--head", &known]);
    }
    let wrong = ChainHead { hash: [0; 16], ..after }.to_string();
    let refusal = refusal_of_verify(&[text(&cluster.servers[0].data), "--head", &wrong]);
    assert!(refusal.contains("do not give the head"), "{refusal}");
}
