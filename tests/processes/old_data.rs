//! Data folders that the releases wrote open whole.
//!
//! Each archive in `releases/data/` has a folder, and an `expected.json` that says what must be readable from it. The names are made up,
//! and the keys, passwords and tokens protect nothing else.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use roundtable::client::{ChatClient, ClientEvent, ClientSettings};
use roundtable::domain::{SecretText, UserId};
use roundtable::protocol::Envelope;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::store::blocks;
use crate::support::cluster::{Server, free_address};
use crate::support::wire::{Framing, RawClient};
use crate::support::{DEADLINE, output_of, program, wait_until};

/// An unpacked archive.
struct Sample {
    folder: TempDir,
    expected: Value,
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// The names that those of version 0.1 have become.
const CONVERTED: [(&str, &str); 14] = [
    ("Team Room", "team-room-fa3fff63"),
    ("Design", "design"),
    ("café", "caf-98ad42b5"),
    ("会议室", "n-9d901c20"),
    ("2026-plans", "n2026-plans-e59147ed"),
    ("Ops", "ops-62b44a9f"),
    ("design+dev", "design-dev-bb716134"),
    ("Bob Smith", "bob-smith-fde0ea30"),
    ("Carol", "carol"),
    ("José", "jos-ae4e1968"),
    ("李明", "n-4b3879b2"),
    ("7of9", "n7of9-6391d730"),
    ("Dana", "dana-bdeca686"),
    ("erin.lee", "erin-lee-ab55c776"),
];
/// A `ring` cannot know whether another server has the same name in small letters.
const CONVERTED_IN_RING: [(&str, &str); 2] =
    [("Design", "design-cae35f06"), ("Carol", "carol-abffa3c7")];

/// A connection that has logged in.
struct Reader(RawClient);

impl Reader {
    fn join(address: std::net::SocketAddr, name: &str, content: Value) -> Self {
        let mut reader = Self(RawClient::connect(address, Framing::Prefixed));
        reader.0.send(&Envelope::typed("CLIENT_JOIN", name).with_id("j").with_content(&content));
        let welcome = reader.answer("j");
        assert!(welcome["code"].is_null(), "{name}: {welcome}");
        reader
    }

    fn answer(&mut self, id: &str) -> Value {
        let is_notice = |msg: &Envelope| matches!(msg.type_name(), "CHAT" | "DELETE");
        let answer = self.0.wait_for(id, |msg| msg.message_id == id && !is_notice(msg));
        answer.content.parse().unwrap()
    }

    /// Sends a request, and returns the content of the answer.
    fn ask(&mut self, kind: &str, room: &str, content: Value) -> Value {
        let request =
            json!({"type": kind, "message_id": kind, "room_id": room, "content": content});
        self.0.send_frame(&request.to_string());
        self.answer(kind)
    }

    /// Joins `room`, and returns all its messages.
    fn history(&mut self, room: &str) -> Vec<Envelope> {
        let joined = self.ask("JOIN_ROOM", room, json!({"history": 1000}));
        let count = joined["history"].as_u64().unwrap_or_else(|| panic!("{room}: {joined}"));
        let messages = self.0.chats(count as usize);
        assert!(messages.iter().all(|msg| msg.room_id == room), "{messages:?}");
        messages
    }

    fn leave(mut self) {
        self.ask("CLIENT_LEAVE", "", json!({}));
    }
}

impl Sample {
    /// The present name of the user or room that was stored as `name`.
    fn converted<'a>(&self, name: &'a str) -> &'a str {
        let in_ring = CONVERTED_IN_RING.iter().filter(|_| self.expected["design"] == "ring");
        in_ring.chain(&CONVERTED).find(|(old, _)| *old == name).map_or(name, |(_, new)| new)
    }

    fn unpack(name: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let archive = format!("{}/tests/releases/data/{name}.tar.gz", env!("CARGO_MANIFEST_DIR"));
        let mut tar = Command::new("tar");
        assert!(tar.args(["-xzf", &archive, "-C"]).arg(folder.path()).status().unwrap().success());
        let expected = fs::read(folder.path().join("expected.json")).unwrap();
        Self { folder, expected: serde_json::from_slice(&expected).unwrap() }
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).to_str().unwrap().into()
    }

    /// A server on the folder `data`, not started yet.
    fn server(&self, data: &str, flags: &[&str]) -> Server {
        let design = text(&self.expected["design"]);
        let flags = [&["--no-discovery", "--server-timeout-ms", "300", "--design", design], flags];
        let mut server = Server::new(self.folder.path(), "n1", free_address(), &flags.concat());
        server.data = self.path(data).into();
        server
    }

    /// Starts a server on the folder `data`, and compares what it serves.
    fn check(&self, data: &str, flags: &[&str]) -> Server {
        let mut server = self.server(data, flags);
        server.start();
        wait_until("it takes clients", || server.status().filter(|it| it.not_ready.is_none()));
        let log_in = |name: &str| {
            let account = list(&self.expected["accounts"]).iter().find(|it| it["name"] == name);
            let password = account.map(|it| it.get("password").unwrap_or(&it["tokens"][0]));
            Reader::join(server.address, self.converted(name), json!({"password": password}))
        };
        let mut shown = BTreeSet::new();
        for room in list(&self.expected["rooms"]) {
            let mut reader = log_in(room["reader"].as_str().unwrap_or("reader"));
            let found = reader.history(self.converted(text(&room["name"])));
            let wanted = list(&room["messages"]);
            let found_parts =
                found.iter().map(|it| json!([it.message_id, it.content.text(), it.timestamp]));
            let wanted_parts =
                wanted.iter().map(|it| json!([it["id"], it["text"], it["timestamp"]]));
            assert_eq!(found_parts.collect::<Vec<_>>(), wanted_parts.collect::<Vec<_>>());
            shown.extend(
                wanted.iter().zip(found).map(|(it, msg)| (text(&it["sender"]), msg.sender_id)),
            );
            reader.leave();
        }
        let (old, new): (BTreeSet<&str>, BTreeSet<UserId>) = shown.iter().cloned().unzip();
        assert!(old.len() == shown.len() && new.len() == shown.len(), "senders merged: {shown:?}");
        for account in list(&self.expected["accounts"]).iter().filter(|it| it["disabled"] != true) {
            log_in(text(&account["name"])).leave();
        }
        for talk in list(&self.expected["conversations"]) {
            let page = log_in(text(&talk["reader"])).ask("HISTORY", text(&talk["name"]), json!({}));
            let texts = |messages, field| {
                list(messages).iter().map(|it| it[field].clone()).collect::<Vec<_>>()
            };
            assert_eq!(texts(&page["messages"], "content"), texts(&talk["messages"], "text"));
        }
        server
    }
}

/// All files below `folder`, with their contents.
pub(crate) fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let read = |path: PathBuf| {
        if path.is_dir() { files(&path) } else { [(path.clone(), fs::read(path).unwrap())].into() }
    };
    paths.flat_map(read).collect()
}

#[test]
fn format_0_opens_whole_also_after_an_interrupted_conversion() {
    for design in ["ring", "sequencer", "raft"] {
        let sample = Sample::unpack(&format!("07c76bc-{design}"));
        let (node, unfinished) = (sample.path("data/node.json"), sample.path("data/log.converted"));
        let old_node = fs::read(&node).unwrap();
        // A crash before the logs were exchanged.
        fs::create_dir(&unfinished).unwrap();
        fs::write(format!("{unfinished}/00000001.jsonl"), "{\"crc").unwrap();
        sample.check("data", &[]);
        assert!(!Path::new(&unfinished).exists());
        assert!(fs::read_to_string(&node).unwrap().contains("\"format\": 1"));
        // A crash after that, before `node.json` was written.
        fs::write(&node, old_node).unwrap();
        sample.check("data", &[]);
        output_of(&["verify", &sample.path("data")]);
    }
}

#[test]
fn format_0_is_verified_backed_up_restored_and_exported_without_a_change() {
    for design in ["ring", "sequencer", "raft"] {
        let sample = Sample::unpack(&format!("07c76bc-{design}"));
        let [data, backup, restored] = ["data", "backup", "restored"].map(|it| sample.path(it));
        let before = files(data.as_ref());
        output_of(&["verify", &data]);
        output_of(&["backup", &data, &backup]);
        if design == "ring" {
            output_of(&["restore", &backup, &restored]);
            sample.check("restored", &[]);
        } else {
            let told = output_of(&["restore", &backup, &restored]);
            sample.check("restored", &["--recover", told.trim_end().rsplit(' ').next().unwrap()]);
            let all = list(&sample.expected["rooms"]).iter().flat_map(|it| list(&it["messages"]));
            let count = all.filter(|it| it["sender"] == "Bob Smith").count();
            let exported = output_of(&["export", &data, "bob-smith-fde0ea30"]);
            assert_eq!(exported.matches(" of Bob Smith in ").count(), count);
        }
        assert_eq!(files(data.as_ref()), before);
    }
}

#[test]
fn names_that_only_their_case_told_apart_stay_apart() {
    let sample = Sample::unpack("07c76bc-raft");
    let mut server = sample.server("data", &[]);
    server.start();
    wait_until("it takes clients", || server.status().filter(|it| it.not_ready.is_none()));
    let named = |field: &str, name: &str| {
        list(&sample.expected[field]).iter().find(|it| it["name"] == name).unwrap()
    };
    for (user, room) in [("Dana", "Ops"), ("dana", "ops")] {
        let (new_user, new_room) = (sample.converted(user), sample.converted(room));
        let password = Some(SecretText::new(text(&named("accounts", user)["password"])));
        let client =
            ChatClient::new(ClientSettings { password, ..ClientSettings::new(new_user) }).unwrap();
        client.start_any(&[server.address.to_string()]).unwrap();
        client.join_room(new_room);
        client.send_message("new", new_room).unwrap();
        let events = std::iter::from_fn(|| client.events().recv_timeout(DEADLINE).ok());
        let shown = events.take_while(|event| !matches!(event, ClientEvent::Acked { .. }));
        let shown = shown.filter_map(|event| {
            let ClientEvent::Delivered(delivery) = event else { return None };
            Some((delivery.text.source().to_string(), delivery.own))
        });
        let old = list(&named("rooms", room)["messages"])
            .iter()
            .map(|it| (text(&it["text"]).into(), false));
        assert_eq!(
            shown.collect::<Vec<_>>(),
            old.chain([("new".into(), true)]).collect::<Vec<_>>()
        );

        let mut command = program();
        command.args([
            "client",
            "--name",
            new_user,
            "--room",
            &format!("#{new_room}"),
            "--connect",
        ]);
        command.env("ROUNDTABLE_PASSWORD", text(&named("accounts", user)["password"]));
        let output = command.arg(server.address.to_string()).output().unwrap();
        let printed = String::from_utf8(output.stdout).unwrap();
        let old = list(&named("rooms", room)["messages"]);
        assert_eq!(printed.lines().count(), old.len() + 1, "{printed}");
        assert!(printed.contains(text(&old[0]["text"]).lines().next().unwrap()), "{printed}");
    }
}

#[test]
fn a_conversion_that_fails_changes_nothing() {
    for (design, lost) in [("ring", "2.jsonl"), ("sequencer", "2.jsonl"), ("raft", "0.snapshot")] {
        let sample = Sample::unpack(&format!("07c76bc-{design}"));
        let mut server = sample.server("data", &["--peers", "127.0.0.1:9"]);
        for path in files(&server.data).keys().filter(|it| it.to_str().unwrap().ends_with(lost)) {
            fs::remove_file(path).unwrap();
        }
        let before = files(&server.data);
        let (code, told) = server.start_in_vain();
        assert!(code == Some(1) && told.contains("nothing was converted"), "{told}");
        assert_eq!(files(&server.data), before);
    }
}

#[test]
fn format_0_gets_a_key_before_its_first_start() {
    let sample = Sample::unpack("07c76bc-sequencer");
    let key = sample.path("key");
    fs::copy(Sample::unpack("e7d39548-raft-key").path("throw-away.key"), &key).unwrap();
    output_of(&["key", "seal", &sample.path("data"), "--key-file", &key]);
    sample.check("data", &["--key-file", &key]);
    output_of(&["verify", &sample.path("data"), "--key-file", &key]);
}

#[test]
fn format_1_opens_whole() {
    check_release("e7d39548");
}

#[test]
fn the_folders_of_version_0_3_open_whole() {
    check_release("db16485d");
}

#[test]
fn the_folders_of_version_0_4_open_whole() {
    check_release("f02c3316");
}

#[test]
fn the_folders_of_version_0_5_open_whole() {
    check_release("dcf98994");
}

#[test]
fn the_folders_of_version_0_6_open_whole() {
    check_release("23a963bd");
}

#[test]
fn the_folders_of_version_0_7_open_whole() {
    check_release("2de7ab6d");
}

#[test]
fn the_folders_of_version_0_8_open_whole() {
    check_release("6d22a646");
}

#[test]
fn the_folders_of_version_0_9_open_whole() {
    check_release("b1966bda");
}

fn check_release(commit: &str) {
    for design in ["ring", "sequencer", "raft"] {
        Sample::unpack(&format!("{commit}-{design}")).check("data", &[]);
    }
    let backup = Sample::unpack(&format!("{commit}-raft-backup"));
    let key_file = backup.expected["key_file"].as_str().map(|name| backup.path(name));
    let key: Vec<&str> = key_file.iter().flat_map(|file| ["--key-file", file]).collect();
    let run = |words: &[&str]| output_of(&[words, &key].concat());
    run(&["verify", &backup.path("backup"), "--head", text(&backup.expected["head"])]);
    run(&["restore", &backup.path("backup"), &backup.path("data")]);
    backup.check("data", &[&["--recover", text(&backup.expected["cluster_id"])], &*key].concat());
    let sealed = Sample::unpack(&format!("{commit}-raft-key"));
    sealed.check("data", &["--key-file", &sealed.path(text(&sealed.expected["key_file"]))]);
}

#[test]
fn a_long_history_of_format_0_or_1_moves_to_the_store() {
    for name in ["07c76bc-sequencer-long", "e7d39548-raft-long"] {
        let sample = Sample::unpack(name);
        let server = sample.check("data", &[]);
        wait_until("it has blocks", || blocks(&server).filter(|it| it.len() >= 2));
        drop(server);
        let node = fs::read_to_string(sample.path("data/node.json")).unwrap();
        assert!(node.contains("\"format\": 2"), "{node}");
        // Earlier versions ignore the format. They refuse the folder because this is no number.
        assert!(serde_json::from_str::<Value>(&node).unwrap()["starts"].is_string(), "{node}");
        sample.check("data", &[]);
        output_of(&["verify", &sample.path("data")]);
    }
}

#[test]
fn format_2_opens_whole() {
    let sample = Sample::unpack("format-2-raft");
    output_of(&["verify", &sample.path("data")]);
    sample.check("data", &[]);
}

#[test]
fn snapshot_version_6_opens_whole() {
    let sample = Sample::unpack("snapshot-6-raft");
    output_of(&["verify", &sample.path("data")]);
    let export = output_of(&["export", &sample.path("data"), "removed"]);
    assert!(
        export.contains("of the removed account")
            && export.contains('🎉')
            && !export.contains("of a guest"),
        "{export}"
    );
    sample.check("data", &[]);
}

#[test]
fn snapshot_version_9_opens_whole() {
    let sample = Sample::unpack("snapshot-9-raft");
    output_of(&["verify", &sample.path("data")]);
    let server = sample.check("data", &[]);
    // The address was set with the password, so it stays confirmed under a new one.
    let old = &sample.expected["accounts"][0]["password"];
    let login = json!({"password": old, "new_password": "another long phrase"});
    let own =
        &Reader::join(server.address, "bob", login).ask("MAIL", "", json!({"kind": "show"}))["own"];
    assert_eq!(json!([own["email"], own["confirmed"]]), json!(["bob@example.org", true]));
}

#[test]
fn snapshot_version_8_opens_whole() {
    let sample = Sample::unpack("snapshot-8-raft");
    output_of(&["verify", &sample.path("data")]);
    let server = sample.check("data", &[]);
    let login = json!({"password": sample.expected["accounts"][0]["password"]});
    let mut bob = Reader::join(server.address, "bob", login);
    let room = &bob.ask("ROOMS", "board", json!({}))["rooms"][0];
    assert_eq!(
        json!([room["invited"], room["writing"], room["moderates"]]),
        json!([["ann", "bob"], ["ann"], true])
    );
}

#[test]
fn snapshot_version_7_opens_whole() {
    let sample = Sample::unpack("snapshot-7-raft");
    output_of(&["verify", &sample.path("data")]);
    let server = sample.check("data", &["--guests", "no"]);
    let list = ["site", "list", "--format", "json", "--connect", &server.address.to_string()];
    wait_until("its outbox is there", || output_of(&list).contains(r#""outbox":1"#).then_some(()));
}
