//! How much one user may write (`--bytes-per-day`).

use super::*;

#[test]
fn nobody_writes_more_in_a_day_than_the_setting_allows() {
    let limits = ClientLimits { bytes_per_day: 1_000, ..ClientLimits::default() };
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = server(design, limits);
        let alice = cluster.member("n1", "alice", "lobby");
        let bob = cluster.member("n1", "bob", "lobby");
        for number in 0..6 {
            cluster.chat(&alice, "lobby", &format!("a{number}"));
            cluster.advance(50);
        }
        let told = got(&mut cluster, &alice);
        // In the other designs the session's registration is a record, too.
        let expected = if design == "ring" { 2 } else { 3 };
        let refused = told.iter().filter(|what| *what == "ERROR LIMIT_REACHED").count();
        assert_eq!(refused, expected, "{design}: {told:?}");
        cluster.take(&bob);
        cluster.chat(&bob, "lobby", "b");
        cluster.advance(50);
        assert_eq!(got(&mut cluster, &bob), ["CHAT b", "ACK b"], "others go on");
        let limits =
            cluster.step(&"n1".into(), |node, step| node.status_for_operator("", step)).limits;
        let Limit { now, most, refused } = limits["bytes_per_day"];
        assert!(
            (1_000..1_100).contains(&now) && (most, refused) == (1_000, expected as u64),
            "{now}"
        );
        let told = cluster.step(&"n1".into(), |node, step| node.status_without_rooms(step));
        assert_eq!(told.limits["bytes_per_day"].now, 0, "strangers learn no lengths");
    }
}

#[test]
fn a_guest_who_has_written_enough_does_not_silence_the_next_one_with_the_name() {
    let limits = ClientLimits { bytes_per_day: 1_000, ..ClientLimits::default() };
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = server(design, limits);
        let eve = cluster.member("n1", "alice", "lobby");
        for number in 0..6 {
            cluster.chat(&eve, "lobby", &format!("e{number}"));
        }
        cluster.advance(50);
        assert_eq!(got(&mut cluster, &eve).pop().unwrap(), "ERROR LIMIT_REACHED", "{design}");
        cluster.say(&eve, Envelope::typed("CLIENT_LEAVE", ""));
        cluster.advance(100);
        let alice = cluster.connect("n1");
        let hello = Envelope::typed("CLIENT_JOIN", "alice").with_id("hello");
        cluster.say(&alice, hello.with_content(&ClientJoin::default()));
        cluster.advance(100);
        enter(&mut cluster, &alice, "lobby");
        cluster.chat(&alice, "lobby", "a");
        cluster.advance(50);
        assert_eq!(got(&mut cluster, &alice), ["CHAT a", "ACK a"], "{design}");
    }
}

#[test]
fn a_deletion_counts_as_a_message() {
    let limits = ClientLimits { bytes_per_day: 1_000, ..ClientLimits::default() };
    for design in ["sequencer", "raft"] {
        let mut cluster = server(design, limits);
        let alice = cluster.member("n1", "alice", "lobby");
        for number in 0..6 {
            // The message does not have to exist: the deletion is written to all disks anyway.
            let deletion = Deletion { target: "a".into(), ..Deletion::default() };
            let ask = Envelope::typed("DELETE", "").with_id(format!("d{number}"));
            cluster.say(&alice, ask.in_room("lobby").with_content(&deletion));
        }
        cluster.advance(50);
        let told = got(&mut cluster, &alice);
        let refused = told.iter().filter(|what| *what == "ERROR LIMIT_REACHED").count();
        assert_eq!(refused, 3, "{design}: {told:?}");
    }
}

/// A CHAT of 100 kB, which is not compressed.
fn write_long(cluster: &mut TestCluster, client: &End, id: &str) -> String {
    cluster.take(client);
    // It does not compress.
    let mut rng = fastrand::Rng::with_seed(1);
    let text: String = std::iter::repeat_with(|| rng.alphanumeric()).take(100_000).collect();
    cluster.say(client, chat(id, 0).with_content(&text));
    cluster.advance(200);
    got(cluster, client).pop().unwrap()
}

#[test]
fn one_user_takes_only_a_part_of_the_memory_that_is_left() {
    let limits = ClientLimits { history_memory_max: 32 << 20, ..ClientLimits::default() };
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = server(design, limits);
        let [eve, bob] = ["eve", "bob"].map(|name| cluster.member("n1", name, "lobby"));
        let is_taken =
            |n: &u32| write_long(&mut cluster, &eve, &format!("e{n}")).starts_with("ACK");
        let taken = (0..20).take_while(is_taken).count();
        assert!((9..=11).contains(&taken), "{design}: {taken}");
        assert_eq!(write_long(&mut cluster, &bob, "b"), "ACK b");
    }
}

#[test]
fn guests_fill_only_half_of_the_memory_until_a_message_is_deleted() {
    let limits = ClientLimits { history_memory_max: 2 << 20, ..ClientLimits::default() };
    for design in ["sequencer", "raft"] {
        let mut cluster = server(design, limits);
        // So the messages stay in memory.
        cluster.slow_stores.insert("n1".into());
        let [alice, bob] = ["alice", "bob"].map(|name| cluster.member("n1", name, "lobby"));
        for (client, id) in [(&alice, "a"), (&bob, "b"), (&bob, "c")] {
            assert_eq!(write_long(&mut cluster, client, id), format!("ACK {id}"));
        }
        assert_eq!(write_long(&mut cluster, &alice, "d"), "ERROR LIMIT_REACHED", "{design}");
        cluster.account("n1", "eve", "sesame");
        let eve = costs::log_in(&mut cluster);
        enter(&mut cluster, &eve, "lobby");
        cluster.chat(&eve, "lobby", "c");
        cluster.advance(50);
        assert_eq!(got(&mut cluster, &eve), ["CHAT c", "ACK c"], "an account may use the rest");
        let limits =
            cluster.step(&"n1".into(), |node, step| node.status_for_operator("", step)).limits;
        assert_eq!(
            limits["history_memory_bytes"],
            Limit { now: 1 << 20, most: 2 << 20, refused: 1 }
        );
        let deletion = Deletion { target: "a".into(), ..Deletion::default() };
        let ask = Envelope::typed("DELETE", "").with_id("x").in_room("lobby");
        cluster.say(&alice, ask.with_content(&deletion));
        cluster.advance(200);
        assert_eq!(write_long(&mut cluster, &alice, "d"), "ACK d", "{design}");
    }
}

#[test]
fn deleted_texts_do_not_pile_up_in_the_log() {
    let limits = ClientLimits { history_memory_max: 2 << 20, ..ClientLimits::default() };
    let mut cluster = server("raft", limits);
    for number in 0..30 {
        let guest = cluster.member("n1", &format!("g{number}"), "lobby");
        assert_eq!(write_long(&mut cluster, &guest, "a"), "ACK a");
        let deletion = Deletion { target: "a".into(), ..Deletion::default() };
        let ask = Envelope::typed("DELETE", "").with_id("x").in_room("lobby");
        cluster.say(&guest, ask.with_content(&deletion));
        cluster.advance(200);
    }
    let texts = cluster.step(&"n1".into(), |node, _| {
        let log = node.log_engine().unwrap().log.log();
        let entries = (log.base() + 1..=log.last()).filter_map(|seq| log.read(seq));
        entries.filter(|entry| entry.type_name() == "CHAT").count()
    });
    assert!(texts <= 6, "{texts}");
}

#[test]
fn a_new_session_gives_an_account_no_new_allowance() {
    let limits = ClientLimits { bytes_per_day: 50_000, ..ClientLimits::default() };
    let mut cluster = server("raft", limits);
    cluster.account("n1", "eve", "sesame");
    let first = costs::log_in(&mut cluster);
    enter(&mut cluster, &first, "lobby");
    assert_eq!(write_long(&mut cluster, &first, "a"), "ACK a");
    // The allowance is used up, except for what has been paid off since.
    write_long(&mut cluster, &first, "b");
    let unseen = costs::log_in(&mut cluster);
    enter(&mut cluster, &unseen, "lobby");
    assert_eq!(write_long(&mut cluster, &unseen, "d"), "ERROR LIMIT_REACHED");
    assert!(cluster.log_of("n1").records().iter().all(|record| record.message_id != "d"));
}
