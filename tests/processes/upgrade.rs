//! This version beside earlier releases. `make upgrade-test` builds them, and names a program in `PREVIOUS_PROGRAM`: 0.2 for all tests, and
//! each later one for the rolling upgrade.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use roundtable::domain::content::{Edit, ErrorContent, React, Update};
use roundtable::domain::{Index, Message, MessageType, TeamType};
use serde_json::{Value, json};

use crate::old_data::files;
use crate::raft_mishaps::wait_voters;
use crate::store::{blocks, long_text, store_file};
use crate::support::cluster::{Cluster, Server};
use crate::support::disks::room_on;
use crate::support::wire::{Framing, RawClient};
use crate::support::{DEADLINE, PROGRAM, ROOM, clean, output_of, run, wait_until, wait_within};

const ROUNDS: usize = 10;
/// The conversion of so many long texts takes three entries.
const LONG_TEXTS: usize = 280;

/// Stops the server at `index` as systemd does, and starts it with `program`.
fn replace(cluster: &mut Cluster, index: usize, program: &str) {
    let server = &mut cluster.servers[index];
    server.signal("TERM");
    assert!(server.wait_exit(DEADLINE).is_some_and(|status| status.success()));
    server.program = program.into();
    cluster.restart(index);
    cluster.wait_ready();
}

/// Three servers of the previous release, with these `flags`.
fn old_cluster(flags: &[&str]) -> Cluster {
    founded_by(&std::env::var("PREVIOUS_PROGRAM").unwrap(), flags)
}

/// Three servers of `program`. A cluster that this version has founded would admit no older server.
fn founded_by(program: &str, flags: &[&str]) -> Cluster {
    let mut cluster = Cluster::start(3, &[&["--design", "raft"], flags].concat());
    cluster.stop_all();
    for server in &mut cluster.servers {
        fs::remove_dir_all(&server.data).unwrap();
        server.program = program.into();
    }
    cluster.restart_all();
    cluster
}

fn has_store(server: &Server) -> bool {
    server.data.join("history").exists()
}

/// The servers to replace, each with its next program. In each round two go forth and back, and at last all are upgraded.
fn steps(previous: &str) -> Vec<(usize, &str)> {
    let round = |old: usize| {
        [PROGRAM, previous].map(|program| [1, 2].map(|next| ((old + next) % 3, program))).concat()
    };
    (0..ROUNDS).flat_map(round).chain([0, 1, 2].map(|index| (index, PROGRAM))).collect()
}

/// Stops all servers. Their folders must be sound, and the previous release must refuse them without a change.
fn assert_converted(cluster: &mut Cluster) {
    wait_until("all servers have the same head", || {
        let heads: Option<Vec<_>> =
            cluster.servers.iter().map(|server| server.status()?.storage?.head).collect();
        heads.filter(|heads| heads.iter().all(|head| *head == heads[0]))
    });
    cluster.stop_all();
    for server in &mut cluster.servers {
        output_of(&["verify", server.data.to_str().unwrap()]);
        let before = files(&server.data);
        server.program = std::env::var("PREVIOUS_PROGRAM").unwrap().into();
        let (code, told) = server.start_in_vain();
        // Before the first block is stored, it stops at an entry that it does not know.
        let reasons = ["start version 0.3 or later", "is from a later version"];
        assert!(code == Some(1) && reasons.iter().any(|it| told.contains(it)), "{told}");
        assert!(files(&server.data) == before, "{} was changed", server.id);
    }
}

/// Starts the client `c<index>` of `program`. It writes its messages and its notices to files.
fn client(cluster: &Cluster, index: usize, program: &str) -> Child {
    let file = |kind| File::create(cluster.folder.path().join(format!("c{index}.{kind}"))).unwrap();
    let mut command = clean(Command::new(program));
    command.args(["client", "--room", ROOM, "--name", &format!("c{index}"), "--format", "json"]);
    command.args(["--connect", &cluster.connect_list(index)]);
    command.stdin(Stdio::piped()).stdout(file("out")).stderr(file("err")).spawn().unwrap()
}

/// A message of the client `c<index>`. Those of three clients fill a block within two seconds.
fn text(index: usize, number: usize) -> String {
    format!("c{index} {number:0100}")
}

/// Each of the `clients` writes 50 messages a second until the test `is_over`. Returns how many.
fn write_until(clients: &[Child], is_over: impl Fn() -> bool) -> usize {
    let mut sent = 0;
    while !is_over() {
        for (index, client) in clients.iter().enumerate() {
            writeln!(client.stdin.as_ref().unwrap(), "{}", text(index, sent)).unwrap();
        }
        sent += 1;
        thread::sleep(Duration::from_millis(20));
    }
    sent
}

/// The texts in the `output` of a client.
fn texts_in(output: &str) -> Vec<String> {
    let lines = output.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines.map(|line| line["content"].as_str().unwrap().into()).collect()
}

#[test]
#[ignore = "needs the program of the previous release: make upgrade-test"]
fn ten_rolling_upgrades_and_downgrades_lose_nothing_and_repeat_nothing() {
    let previous = std::env::var("PREVIOUS_PROGRAM").unwrap();
    let mut cluster = old_cluster(&["--compact-after", "200"]);
    let version = Command::new(&previous).arg("--version").output().unwrap().stdout;
    let knows_store = !String::from_utf8(version).unwrap().contains(" 0.2.");
    let clients: Vec<Child> = (0..3).map(|index| client(&cluster, index, PROGRAM)).collect();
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
            for (index, program) in steps(&previous) {
                assert!(
                    knows_store || !cluster.servers.iter().any(has_store),
                    "a member is still old"
                );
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
            wait_until("all have a store", || cluster.servers.iter().all(has_store).then_some(()));
        });
        write_until(&clients, || upgrades.is_finished())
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
        assert!(own.eq((0..sent).map(|number| text(index, number))));
        assert!(texts_in(&read(index, "out")) == history);
    }
    if knows_store {
        // Plain messages need no new type of entry, so all servers can still go back.
        (0..3).for_each(|index| replace(&mut cluster, index, &previous));
        assert!(room_on(&cluster, 0) == history);
    } else {
        assert_converted(&mut cluster);
    }
    println!("{} restarts, {} messages", steps(&previous).len(), history.len());
}

/// A new user `name` at the server at `index`, who has written `text`; and the index of that message.
fn author(cluster: &Cluster, index: usize, name: &str, text: &str) -> (RawClient, Index) {
    let mut user = RawClient::join(cluster.address(index), name);
    user.join_room(ROOM, 0);
    user.chat(ROOM, name, text);
    let own = user.wait_for("its message", |it| it.message_id == name && it.seq.is_some());
    (user, own.seq.unwrap())
}

/// Edits the message at `index` and reacts to it, with new ids. Returns the code of each refusal.
fn edit_and_react(user: &mut RawClient, index: Index) -> [Option<String>; 2] {
    let request = |team_type| Message::team(team_type, &user.name).in_room(ROOM);
    let edit = request(TeamType::Edit).with_content(&Edit { index, text: "hello".into() });
    let react = React { index, emoji: "🎉".into(), remove: false };
    [edit, request(TeamType::React).with_content(&react)].map(|request| {
        let id = fastrand::Rng::new().u64(..).to_string();
        user.send(&request.with_id(&id));
        let answer = user.wait_for("the answer", |it| it.message_id == id);
        let is_refusal = answer.message_type != MessageType::Ack;
        is_refusal.then(|| answer.content.parse::<ErrorContent>().unwrap().code)
    })
}

/// Upgrades the servers one after the other, and tries the new requests after each. Returns the index of the message that they changed.
fn upgrade_and_change(cluster: &mut Cluster) -> Index {
    for index in 0..2 {
        replace(cluster, index, PROGRAM);
        let (mut user, own) = author(cluster, index, &format!("early{index}"), "too early");
        assert_eq!(edit_and_react(&mut user, own), [0, 1].map(|_| Some("CHANGE_REFUSED".into())));
    }
    replace(cluster, 2, PROGRAM);
    let (mut ann, root) = author(cluster, 0, "ann", "helo");
    wait_until("the new requests work", || {
        (edit_and_react(&mut ann, root) == [None, None]).then_some(())
    });
    author(cluster, 1, "ben", &format!("\u{1}TAGS +draft/reply={root}\u{1}me too"));
    // Wherever the old client is, it now resumes in a room that has the new entries.
    (0..3).for_each(|index| replace(cluster, index, PROGRAM));
    root
}

/// The details of the message at `index`, as a new client at `server` gets them.
fn details_of(server: &Server, index: Index) -> Update {
    let mut reader = RawClient::connect(server.address, Framing::Lines);
    let join = Message::new(MessageType::ClientJoin, format!("details-{}", server.id));
    reader.send(&join.with_id("hello").with_content(&json!({"accepts": ["UPDATE"]})));
    reader.wait_ack("hello");
    reader.join_room(ROOM, u32::MAX);
    let is_wanted =
        |it: &Message| it.team_type() == Some(TeamType::Update) && it.seq == Some(index);
    reader.wait_for("the details", is_wanted).content.parse().unwrap()
}

#[test]
#[ignore = "needs the program of the previous release: make upgrade-test"]
fn the_previous_client_misses_nothing_while_others_begin_to_edit_react_and_reply() {
    let previous = std::env::var("PREVIOUS_PROGRAM").unwrap();
    let mut cluster = old_cluster(&["--compact-after", "200"]);
    let clients: Vec<Child> = (0..3).map(|index| client(&cluster, index, &previous)).collect();
    cluster.wait_members(ROOM, &["c0", "c1", "c2"]);
    let folder = cluster.folder.path().to_owned();
    let shown = |index: usize| fs::read_to_string(folder.join(format!("c{index}.out"))).unwrap();
    let (sent, root) = thread::scope(|scope| {
        let upgrade = scope.spawn(|| upgrade_and_change(&mut cluster));
        (write_until(&clients, || upgrade.is_finished()), upgrade.join().unwrap())
    });
    wait_until("the clients have all messages", || {
        (0..3).all(|index| shown(index).lines().count() >= 3 * sent + 4).then_some(())
    });
    clients.into_iter().for_each(|mut client| assert!(client.wait().unwrap().success()));
    let history = room_on(&cluster, 0);
    let others: Vec<_> = history.iter().filter(|it| !it.starts_with('c')).collect();
    let reply = format!("\u{1}TAGS +draft/reply={root}\u{1}me too");
    assert_eq!(others, ["too early", "too early", "hello", &reply]);
    for (index, server) in cluster.servers.iter().enumerate() {
        let own = history.iter().filter(|text| text.starts_with(&format!("c{index} "))).cloned();
        assert!(own.eq((0..sent).map(|number| text(index, number))));
        // An old client is not told of the edit.
        assert!(texts_in(&shown(index).replace("helo", "hello")) == history, "c{index} differs");
        let Update { edited_ms, reactions, repliers, .. } = details_of(server, root);
        assert!(edited_ms.is_some() && reactions[0].by == ["ann"] && repliers == ["ben"]);
    }
    assert_converted(&mut cluster);
    println!("{} messages", history.len());
}

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
}

/// Starts the servers that do not run, and kills some of them at a random time of the conversion. Returns the sizes of their stores.
fn kill_some(cluster: &mut Cluster) -> Vec<u64> {
    let size = |server: &Server| fs::metadata(store_file(server)).map_or(0, |it| it.len());
    cluster.servers.iter_mut().filter(|it| !it.runs()).for_each(Server::start);
    wait_until("the conversion has begun", || {
        let has_begun = |it: &Server| has_store(it) || it.log().contains("move to the store");
        cluster.servers.iter().any(has_begun).then_some(())
    });
    // Mostly after the next write to a store, so that a slow machine gets past the first entry, too.
    let sizes = |cluster: &Cluster| cluster.servers.iter().map(size).collect::<Vec<_>>();
    let (before, limit) = (sizes(cluster), fastrand::Rng::new().u64(..20_000));
    wait_within(Duration::from_millis(limit), || (sizes(cluster) != before).then_some(()));
    thread::sleep(Duration::from_millis(fastrand::Rng::new().u64(..300)));
    let chosen = fastrand::Rng::new().usize(1..8);
    let victims = || (0..3).filter(|index| chosen & (1 << index) != 0);
    victims().for_each(|index| cluster.servers[index].kill());
    victims().map(|index| size(&cluster.servers[index])).collect()
}

#[test]
#[ignore = "needs the program of the previous release: make upgrade-test"]
fn kills_at_any_time_of_the_conversion_lose_nothing() {
    let mut cluster = old_cluster(&["--request-share", "100", "--server-timeout-ms", "5000"]);
    let texts = (0..LONG_TEXTS).flat_map(|number| [long_text(number), format!("short {number}")]);
    let texts: Vec<String> = texts.collect();
    let mut writer = RawClient::join(cluster.address(0), "writer");
    writer.join_room(ROOM, 0);
    texts.iter().enumerate().for_each(|(id, it)| _ = writer.chat_acked(ROOM, &id.to_string(), it));
    drop(writer);
    cluster.stop_all();
    for server in &mut cluster.servers {
        copy(&server.data, &server.data.with_extension("old"));
        // Frequent snapshots, so that some have a part of the conversion.
        server.args.extend(["--erase-within".into(), "2s".into()]);
    }
    for _ in 0..2 {
        for server in &mut cluster.servers {
            fs::remove_dir_all(&server.data).unwrap();
            copy(&server.data.with_extension("old"), &server.data);
            server.program = PROGRAM.into();
        }
        let had: Vec<_> = (0..5).map(|_| kill_some(&mut cluster)).collect();
        println!("the stores of the killed servers had {had:?} bytes");
        cluster.restart_all();
        for (index, server) in cluster.servers.iter().enumerate() {
            // The last short text is the room's tail.
            wait_until("all is converted", || {
                blocks(server).filter(|it| it.len() == texts.len() - 1)
            });
            assert!(room_on(&cluster, index) == texts, "{} has another history", server.id);
        }
        assert_converted(&mut cluster);
    }
}

#[test]
#[ignore = "needs the program of the previous release: make upgrade-test"]
fn a_new_type_of_entry_waits_until_all_servers_know_it() {
    let previous = std::env::var("PROGRAM_WITHOUT_ERASE").unwrap();
    let mut cluster = founded_by(&previous, &[]);
    (0..2).for_each(|index| replace(&mut cluster, index, PROGRAM));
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
