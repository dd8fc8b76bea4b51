//! What is kept about an account, and that what is deleted leaves every disk.

use std::fs;

use roundtable::protocol::Envelope;
use roundtable::protocol::content::{Deletion, Edit};

use crate::accounts::{done, log_in};
use crate::support::cluster::{Cluster, Server};
use crate::support::disks::room_on;
use crate::support::wire::RawClient;
use crate::support::{ROOM, output_of, wait_until};

/// Whether a file in the log of `server` contains `text`.
fn has(server: &Server, text: &str) -> bool {
    // The server may remove a file at this moment. Then look again, because a new one may have its contents.
    wait_until("the files can be read", || {
        let files: Vec<_> = fs::read_dir(server.data.join("log")).unwrap().flatten().collect();
        let texts: Option<String> =
            files.iter().map(|file| fs::read_to_string(file.path()).ok()).collect();
        Some(texts?.contains(text))
    })
}

/// Whether a file of the search index of `server` contains `word`.
#[cfg(feature = "search")]
fn index_has(server: &Server, word: &str) -> bool {
    wait_until("the index can be read", || {
        let files = fs::read_dir(server.data.join("search")).ok()?;
        let files: Option<Vec<_>> = files.map(|file| fs::read(file.ok()?.path()).ok()).collect();
        Some(files?.iter().any(|bytes| String::from_utf8_lossy(bytes).contains(word)))
    })
}

#[test]
fn an_account_is_exported_and_then_leaves_every_disk_of_a_quiet_cluster() {
    let mut cluster = Cluster::start(3, &["--design", "raft", "--erase-within", "4s"]);
    done(&cluster, 0, &["add", "alice"], "open sesame\n");
    let mut alice = log_in(&cluster, 0, "laptop", Some("open sesame")).unwrap();
    let mut bob = RawClient::join(cluster.address(1), "bob");
    alice.join_room(ROOM, 0);
    bob.join_room(ROOM, 0);
    alice.chat_acked(ROOM, "a", "by alice: zanzibar");
    bob.chat_acked("alice+bob", "b", "for alice");
    bob.chat_acked(ROOM, "c", "a mistake: xylophone");
    bob.chat_acked(ROOM, "d", "a typo: quokka");

    let texts = ["by alice", "a mistake", "a typo", "$argon2id$"];
    let all_have = |text| cluster.servers.iter().all(|server| has(server, text));
    wait_until("all disks have it", || texts.into_iter().all(all_have).then_some(()));
    // The index leaves out the beginning that a word shares with the one before it.
    #[cfg(feature = "search")]
    let wait_for_index = |expected: [bool; 4]| {
        let found = |server| ["zibar", "ophone", "okka", "ays"].map(|word| index_has(server, word));
        let all_agree = || cluster.servers.iter().all(|server| found(server) == expected);
        wait_until("the indexes have these words", || all_agree().then_some(()));
    };
    #[cfg(feature = "search")]
    wait_for_index([true, true, true, false]);
    let export = output_of(&["export", cluster.servers[2].data.to_str().unwrap(), "alice"]);
    let kinds: Vec<&str> = export.lines().map(|line| line.split('"').nth(1).unwrap()).collect();
    assert_eq!(kinds, ["account", "session", "room", "message", "message", "audit"], "{export}");
    assert!(
        export.contains("by alice") && export.contains("for alice") && !export.contains("argon2")
    );

    let deletion = Deletion { target: "c".into(), ..Deletion::default() };
    bob.send(&bob.message("DELETE", "e").in_room(ROOM).with_content(&deletion));
    bob.wait_ack("e");
    let typo = alice.wait_for("the typo", |msg| msg.message_id == "d").seq.unwrap();
    let edit = Edit { index: typo, text: "it stays".into() };
    bob.send(&Envelope::typed("EDIT", "").with_id("f").in_room(ROOM).with_content(&edit));
    bob.wait_ack("f");
    done(&cluster, 2, &["remove", "alice", "--messages", "--yes"], "");
    drop(bob);
    for server in &cluster.servers {
        wait_until("it is erased", || (!texts.iter().any(|text| has(server, text))).then_some(()));
    }
    #[cfg(feature = "search")]
    wait_for_index([false, false, false, true]);
    cluster.stop_all();
    cluster.restart_all();
    assert_eq!(room_on(&cluster, 1), ["it stays"]);
}
