//! This version beside the previous release. `make upgrade-test` builds that release, and names its program in `PREVIOUS_PROGRAM`.

use std::fs::{self, File};
use std::io::Write;
use std::process::{Child, Stdio};
use std::thread;
use std::time::Duration;

use crate::raft_mishaps::wait_voters;
use crate::support::cluster::Cluster;
use crate::support::disks::room_on;
use crate::support::{DEADLINE, PROGRAM, ROOM, output_of, program, run, wait_until};

const ROUNDS: usize = 10;

/// Stops the server at `index` as systemd does, and starts it with `program`.
fn replace(cluster: &mut Cluster, index: usize, program: &str) {
    let server = &mut cluster.servers[index];
    server.signal("TERM");
    assert!(server.wait_exit(DEADLINE).is_some_and(|status| status.success()));
    server.program = program.into();
    cluster.restart(index);
    cluster.wait_ready();
}

/// Starts the client `c<index>`. It writes its messages and its notices to files.
fn client(cluster: &Cluster, index: usize) -> Child {
    let file = |kind| File::create(cluster.folder.path().join(format!("c{index}.{kind}"))).unwrap();
    let mut command = program();
    command.args(["client", "--room", ROOM, "--name", &format!("c{index}"), "--format", "json"]);
    command.args(["--connect", &cluster.connect_list(index)]);
    command.stdin(Stdio::piped()).stdout(file("out")).stderr(file("err")).spawn().unwrap()
}

#[test]
#[ignore = "needs the program of the previous release: make upgrade-test"]
fn ten_rolling_upgrades_and_downgrades_lose_nothing_and_repeat_nothing() {
    let previous = std::env::var("PREVIOUS_PROGRAM").unwrap();
    let mut cluster = Cluster::start(3, &["--design", "raft", "--compact-after", "200"]);
    let mut clients: Vec<Child> = (0..3).map(|index| client(&cluster, index)).collect();
    cluster.wait_members(ROOM, &["c0", "c1", "c2"]);
    let folder = cluster.folder.path().to_owned();
    let read =
        |index: usize, kind| fs::read_to_string(folder.join(format!("c{index}.{kind}"))).unwrap();
    let sent = thread::scope(|scope| {
        let upgrades = scope.spawn(|| {
            // The messages follow the notices that the clients have joined, which no restart has caused.
            wait_until("each client has shown a message", || {
                (0..3).all(|client| !read(client, "out").is_empty()).then_some(())
            });
            let steps = [&*previous, PROGRAM]
                .into_iter()
                .flat_map(|program| [0, 1, 2].map(|index| (index, program)));
            for (index, program) in steps.cycle().take(6 * ROUNDS) {
                let before = [0, 1, 2].map(|client| read(client, "err").len());
                replace(&mut cluster, index, program);
                // A slow client may only now report the stop of the server before.
                let this_stop = format!("{} is stopping", cluster.address(index));
                let is_late =
                    |line: &str| line.ends_with(" is stopping") && !line.ends_with(&this_stop);
                for (client, before) in before.into_iter().enumerate() {
                    let notices = &read(client, "err")[before..];
                    let lines = notices.lines().filter(|line| !is_late(line));
                    assert!(lines.count() <= 1, "c{client} noticed:\n{notices}");
                }
            }
        });
        let mut sent = 0;
        while !upgrades.is_finished() {
            for (index, client) in clients.iter_mut().enumerate() {
                writeln!(client.stdin.as_ref().unwrap(), "c{index} {sent}").unwrap();
            }
            sent += 1;
            // The load: 150 messages a second.
            thread::sleep(Duration::from_millis(20));
        }
        sent
    });
    for index in 0..3 {
        wait_until("a client has all messages", || {
            (read(index, "out").lines().count() >= 3 * sent).then_some(())
        });
    }
    clients.into_iter().for_each(|mut client| assert!(client.wait().unwrap().success()));
    wait_voters(&cluster);
    let history = room_on(&cluster, 0);
    for index in 0..3 {
        let own = history.iter().filter(|text| text.starts_with(&format!("c{index} "))).cloned();
        assert!(own.eq((0..sent).map(|number| format!("c{index} {number}"))));
        let text_of =
            |line| serde_json::from_str::<serde_json::Value>(line).unwrap()["content"].clone();
        assert!(read(index, "out").lines().map(text_of).eq(history.iter().map(String::as_str)));
    }
    wait_until("all servers have the same head", || {
        let heads: Option<Vec<_>> =
            cluster.servers.iter().map(|server| server.status()?.storage?.head).collect();
        heads.filter(|heads| heads.iter().all(|head| *head == heads[0]))
    });
    for server in &cluster.servers {
        output_of(&["verify", server.data.to_str().unwrap()]);
    }
    println!("{} restarts, {} messages", 6 * ROUNDS, history.len());
}

#[test]
#[ignore = "needs the program of the previous release: make upgrade-test"]
fn a_new_type_of_entry_waits_until_all_servers_know_it() {
    let previous = std::env::var("PROGRAM_WITHOUT_ERASE").unwrap();
    let mut cluster = Cluster::start(3, &["--design", "raft"]);
    replace(&mut cluster, 2, &previous);
    let address = cluster.address(0).to_string();
    output_of(&["user", "add", "alice", "--invite", "--connect", &address]);
    let remove = ["user", "remove", "alice", "--messages", "--connect", &address];
    let at_old = cluster.address(2).to_string();
    assert!(!run(&[&remove[..5], &[&at_old]].concat(), "").status.success());
    // The others remember its release while it is down, and across their own restarts.
    cluster.servers[2].kill();
    replace(&mut cluster, 0, PROGRAM);
    let refusal = String::from_utf8(run(&remove, "").stderr).unwrap();
    assert!(refusal.contains("upgrade n3 first"), "{refusal}");

    cluster.servers[2].program = PROGRAM.into();
    cluster.restart_all();
    output_of(&remove);
    let old = &mut cluster.servers[2];
    let has_erase = || fs::read_to_string(old.log_file()).unwrap().contains("ERASE");
    wait_until("n3 has the new type", || has_erase().then_some(()));
    old.kill();
    let log = fs::read(old.log_file()).unwrap();
    old.program = previous.into();
    let (code, told) = old.start_in_vain();
    assert!(code == Some(1) && told.contains("a later version"), "{told}");
    assert_eq!(fs::read(old.log_file()).unwrap(), log, "it is no damage");
}
