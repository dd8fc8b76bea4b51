//! Data folders of format 0 that version 0.2.0 has opened. They keep the names that it gave, although it merged those that differ in case.
//!
//! `old_names/` has one folder per design, and one of `raft` with a snapshot. Each has these messages: alice "one", Frank "two" and "Bob
//! Smith" "four" in "lobby"; frank "three" and bob "five" in "Lobby"; Bob "six" in "Team Chat"; bob "seven" in "lobby". Except in `ring`,
//! Frank has the password "first", frank "second", and Bob "bobs".

use std::fs;
use std::path::Path;

use crate::support::cluster::{Server, free_address};
use crate::support::wait_until;
use crate::support::wire::{Framing, RawClient};
use roundtable::protocol::{Envelope, Refusal};
use serde_json::json;

/// Starts the server `n1` on a copy of the folder `name`, and waits until it accepts clients.
fn start(folder: &Path, name: &str, design: &str) -> Server {
    let flags =
        ["--no-discovery", "--server-timeout-ms", "300", "--cluster", "sec", "--design", design];
    let mut server = Server::new(folder, "n1", free_address(), &flags);
    let old = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/old_names").join(name);
    fs::create_dir_all(server.data.join("log")).unwrap();
    fs::copy(old.join("node.json"), server.data.join("node.json")).unwrap();
    for file in fs::read_dir(old.join("log")).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), server.data.join("log").join(file.file_name())).unwrap();
    }
    server.start();
    wait_until("the server takes clients", || {
        server.log().contains("ready, accepts clients").then_some(())
    });
    server
}

/// The messages of `room`, as `sender: text`.
fn history(server: &Server, room: &str, count: usize) -> Vec<String> {
    let mut reader = RawClient::join(server.address, &format!("reader-of-{room}"));
    assert_eq!(reader.join_room(room, 100).history as usize, count, "{room}");
    let said = reader.chats(count);
    assert!(said.iter().all(|msg| msg.room_id == room));
    said.iter().map(|msg| format!("{}: {}", msg.sender_id, msg.content.text())).collect()
}

#[test]
fn users_and_rooms_get_valid_names_and_keep_their_messages() {
    for (name, design) in [("ring", "ring"), ("raft", "raft"), ("snapshot", "raft")] {
        let folder = tempfile::tempdir().unwrap();
        let mut server = start(folder.path(), name, design);
        for start in 1..=2 {
            let mut lobby = history(&server, "lobby", 6);
            if design == "ring" {
                // Two rooms were merged, in any causal order.
                lobby.sort();
                let expected = [
                    "alice: one",
                    "bob-smith-fde0ea30: four",
                    "bob: five",
                    "bob: seven",
                    "frank: three",
                    "frank: two",
                ];
                assert_eq!(lobby, expected);
            } else {
                let expected = [
                    "alice: one",
                    "frank: two",
                    "frank: three",
                    "bob-smith-fde0ea30: four",
                    "bob: five",
                    "bob: seven",
                ];
                assert_eq!(lobby, expected, "{name}, start {start}");
            }
            assert_eq!(history(&server, "team-chat-ed3d5c52", 1), ["bob: six"]);
            let rooms = server.status().unwrap().rooms;
            let rooms: Vec<&str> = rooms.iter().map(|room| room.room_id.as_str()).collect();
            assert_eq!(rooms, ["lobby", "team-chat-ed3d5c52"], "{name}, start {start}");
            let log = server.log();
            for told in [
                r#"the room "Lobby" is called lobby"#,
                r#"the user "Bob Smith" is called bob-smith-"#,
            ] {
                // At the second start, a snapshot may have the new names already.
                let count = log.matches(told).count();
                assert!(count == 1 || (start, count) == (2, 0), "{told}\n{log}");
            }
            server.signal("TERM");
            assert!(
                server.wait_exit(crate::support::DEADLINE).is_some_and(|status| status.success())
            );
            server.start();
            wait_until("it takes clients again", || {
                server.log().contains("ready, accepts clients").then_some(())
            });
        }
    }
}

#[test]
fn of_two_accounts_that_get_one_name_the_first_keeps_its_password() {
    for name in ["raft", "snapshot"] {
        let folder = tempfile::tempdir().unwrap();
        let server = start(folder.path(), name, "raft");
        let told = r#"the accounts "Frank" and "frank" are one now, frank"#;
        wait_until("the leader's term begins", || server.log().contains(told).then_some(()));
        let says = |password: Option<&str>| {
            let mut client = RawClient::connect(server.address, Framing::Lines);
            let content = json!({"password": password});
            client.send(
                &Envelope::typed("CLIENT_JOIN", "Frank").with_id("hello").with_content(&content),
            );
            let answer = client.wait_for("an answer", |msg| msg.message_id == "hello");
            answer
                .content
                .parse::<Refusal>()
                .map_or_else(|_| "welcome".into(), |error| error.code.to_string())
        };
        assert_eq!(says(None), "PASSWORD_NEEDED");
        assert_eq!(says(Some("second")), "WRONG_PASSWORD");
        assert_eq!(says(Some("first")), "welcome");
    }
}
