//! Clients that try to gain rights with requests that overlap, or that hide behind another one.

use super::accounts::{welcomed, with_password};
use super::*;
use crate::domain::Token;
use crate::network::Batch;
use crate::protocol::Chat;
use crate::protocol::content::{
    AccessChange, AccountContent, ClusterStatus, Mode, ModeChange, NewToken, Rename, Role,
};
use crate::server::replicated_log::login::password::HashMemory;
use crate::server::test_cluster::add_account;

fn request(type_name: &'static str, room_id: &str) -> Envelope {
    Envelope::typed(type_name, "").with_id("r").in_room(room_id)
}

#[test]
fn a_connection_that_leaves_does_not_end_the_session_of_the_next_one() {
    let mut cluster = open();
    let first = cluster.client("n1", "eve");
    cluster.set_syncing("n1", false);
    cluster.say(&first, request("CLIENT_LEAVE", ""));
    let second = cluster.client("n1", "eve");
    cluster.set_syncing("n1", true);
    cluster.member("n1", "bob", "lobby");
    assert_eq!(got(&mut cluster, &second), ["ACK"]);
    let add = request("ACCOUNT", "").with_content(&add_account("root", "sesame", Role::Admin));
    cluster.say(&second, add.clone());
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &second), ["ERROR NOT_ALLOWED"]);
    cluster.say(&first, add);
    cluster.advance(6000);
    assert_eq!(cluster.node("n1").log_engine().unwrap().storage.count_accounts(), 0);
}

#[test]
fn a_join_does_not_overtake_the_leave_before_it() {
    let mut cluster = open();
    let eve = cluster.member("n1", "eve", "lobby");
    cluster.step(&eve.0, |node, step| {
        for type_name in ["LEAVE_ROOM", "JOIN_ROOM"] {
            node.process_message(eve.1, &request(type_name, "lobby"), step);
        }
    });
    cluster.advance(100);
    assert_eq!(tell(&cluster, "n1")[2..4], ["LEAVE_ROOM lobby", "JOIN_ROOM lobby"]);
}

#[test]
fn a_session_that_is_renamed_during_its_login_does_not_keep_its_former_name() {
    let mut cluster = open();
    let first = cluster.client("n1", "alice");
    cluster.set_syncing("n1", false);
    let second = cluster.client("n1", "alice");
    let rename = Rename { name: "eve".parse().unwrap() };
    cluster.say(&first, request("RENAME", "").with_content(&rename));
    cluster.set_syncing("n1", true);
    assert_eq!(got(&mut cluster, &second), ["ERROR SESSION_EXPIRED"]);
}

#[test]
fn only_one_guest_has_a_name_if_its_former_owner_returns_at_the_same_time() {
    let mut cluster = open();
    let eve = hello(&mut cluster, "alice", &joining("eve"));
    cluster.say(&eve, request("CLIENT_LEAVE", ""));
    let bob = cluster.member("n1", "bob", "lobby");
    cluster.set_syncing("n1", false);
    let [eve, alice] =
        ["eve", "alice"].map(|session| hello(&mut cluster, "alice", &joining(session)));
    cluster.set_syncing("n1", true);
    cluster.chat(&bob, "alice+bob", "secret");
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &alice), ["ACK", "CHAT secret"]);
    assert_eq!(got(&mut cluster, &eve), ["ERROR SESSION_EXPIRED"]);
}

#[test]
fn a_topic_cannot_hide_behind_a_message() {
    let mut cluster = open();
    let eve = cluster.member("n1", "eve", "lobby");
    let mut batch = Batch::default();
    for (message_id, text) in [("a", "hi"), ("b", "\u{1}TOPIC x\u{1}")] {
        batch.push_chat(&Chat { message_id, sender_id: "", room_id: "lobby", text });
    }
    cluster.step(&eve.0, |node, step| assert_eq!(node.process_next(eve.1, &batch, 0, step).0, 1));
}

#[test]
fn a_token_that_expires_in_a_quiet_cluster_ends_its_session_within_two_seconds() {
    let mut cluster = open();
    cluster.account("n1", "bot", "sesame");
    let secret = Token::new([1; 16]);
    let token = NewToken { id: secret.id(), lasts_ms: Some(2000) };
    cluster.manage("n1", &AccountContent::Token { name: "bot".parse().unwrap(), token });
    let bot = hello(&mut cluster, "bot", &with_password("s", &secret.reveal()));
    welcomed(&mut cluster, &bot);
    cluster.advance(1000);
    assert!(!cluster.is_closed(&bot));
    cluster.advance(2000);
    assert_eq!(got(&mut cluster, &bot), ["ERROR PASSWORD_NEEDED"]);
}

#[test]
fn keys_and_access_lists_do_not_fill_the_log() {
    let mut cluster = TestCluster::default();
    let mut config = config("n1", &[], 1);
    (config.design, config.limits.rooms_max) = ("raft".into(), 1);
    cluster.start(config);
    cluster.advance(3000);
    let eve = cluster.client("n1", "eve");
    cluster.join(
        &eve,
        "lobby",
        JoinRoom { key: Some("k".repeat(10_000).into()), ..JoinRoom::default() },
    );
    assert!(entries(&cluster, "n1").iter().all(|entry| entry.serialize().len() < 1000));
    let told = ["a", "b", "a"].map(|room| {
        let (room, change) = (room.parse().unwrap(), AccessChange::Private);
        cluster.manage("n1", &AccountContent::Access { room, change }).concat()
    });
    assert_eq!(told, ["ACCOUNT", "ERROR LIMIT_REACHED", "ACCOUNT"]);
}

#[test]
fn clients_and_strangers_get_no_digest_of_private_messages() {
    let mut cluster = open();
    let eve = cluster.member("n1", "eve", "lobby");
    cluster.say(&eve, request("STATUS", ""));
    let of_client: ClusterStatus = cluster.take(&eve)[0].content.parse().unwrap();
    let of_stranger = cluster.step(&eve.0, |node, step| node.status_without_rooms(step));
    assert_eq!([of_client, of_stranger].map(|status| status.storage.unwrap().digest), ["", ""]);
}

#[test]
fn guesses_that_are_sent_at_once_do_not_pass_the_pause() {
    let mut cluster = open();
    cluster.account("n1", "alice", "sesame");
    cluster.is_hashing_slow = true;
    let passwords = ["a", "b", "c", "d", "e", "f", "sesame", "g", "h", "i", "j", "k", "l"];
    let clients = passwords.map(|guess| hello(&mut cluster, "alice", &with_password(guess, guess)));
    cluster.is_hashing_slow = false;
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &clients[6]), ["ERROR TOO_MANY_LOGINS"]);
}

#[test]
fn a_room_has_only_so_many_moderators() {
    let mut cluster = open();
    let eve = cluster.member("n1", "eve", "den");
    for number in 0..60 {
        let name = format!("m{number}");
        cluster.client("n1", &name);
        let change = ModeChange::Moderator(name.parse().unwrap());
        cluster.say(&eve, request("MODE", "den").with_id(name).with_content(&Mode { change }));
        cluster.advance(10);
    }
    assert_eq!(cluster.node("n1").log_engine().unwrap().storage.moderators("den").count(), 50);
}

#[test]
fn the_status_says_how_long_a_record_has_waited_for_the_disk() {
    let mut cluster = open();
    let eve = cluster.member("n1", "eve", "lobby");
    cluster.set_syncing("n1", false);
    cluster.chat(&eve, "lobby", "a");
    cluster.advance(2000);
    let wait_ms = |cluster: &mut TestCluster| {
        cluster.step(&eve.0, |node, step| node.status_for_operator("", step).disk_wait_ms)
    };
    assert!((1800..=2000).contains(&wait_ms(&mut cluster)));
    cluster.set_syncing("n1", true);
    assert_eq!(wait_ms(&mut cluster), 0);
}

#[test]
fn two_people_log_in_at_once_after_a_quiet_day() {
    let mut cluster = open();
    cluster.set_wall_ahead(SESSION_KEPT_MS + 1000);
    cluster.set_syncing("n1", false);
    let clients = ["alice", "bob"].map(|name| cluster.client("n1", name));
    cluster.set_syncing("n1", true);
    assert_eq!(clients.map(|client| got(&mut cluster, &client)), [["ACK"], ["ACK"]]);
}

#[test]
fn a_client_that_could_only_read_keeps_no_room_when_its_session_comes_online() {
    let mut cluster = three::three();
    let bob = cluster.member("n2", "bob", "lobby");
    cluster.log_of("n1").set_fault(Some("no space"));
    cluster.member("n1", "eve", "lobby");
    cluster.log_of("n1").set_fault(None);
    cluster.client("n2", "eve");
    let eve = cluster.client("n1", "eve");
    cluster.chat(&bob, "lobby", "a");
    cluster.advance(300);
    assert_eq!(got(&mut cluster, &eve), ["ACK"]);
}

/// A second connection of the session `s` of eve. The entry of its login is applied, but its request is paused for a second.
fn paused_login(cluster: &mut TestCluster) -> End {
    cluster.set_syncing("n1", false);
    let paused = hello(cluster, "eve", &with_password("s", "sesame"));
    cluster.step(&paused.0, |node, step| node.charge(paused.1, u64::MAX, step));
    cluster.set_syncing("n1", true);
    paused
}

#[test]
fn a_paused_login_does_not_outlive_its_session_or_its_account() {
    for is_removed in [false, true] {
        let mut cluster = open();
        cluster.account("n1", "eve", "sesame");
        let first = hello(&mut cluster, "eve", &with_password("s", "sesame"));
        welcomed(&mut cluster, &first);
        let paused = paused_login(&mut cluster);
        if is_removed {
            cluster.manage("n1", &AccountContent::Remove { name: "eve".parse().unwrap() });
        } else {
            cluster.say(&first, request("CLIENT_LEAVE", ""));
        }
        cluster.advance(3000);
        let told = got(&mut cluster, &paused);
        assert!(told.last().unwrap().starts_with("ERROR"), "{is_removed}: {told:?}");
        assert!(cluster.node("n1").clients.is_empty());
    }
}

#[test]
fn a_password_that_is_hashed_while_its_account_is_disabled_opens_no_session() {
    let mut cluster = open();
    cluster.account("n1", "eve", "sesame");
    let eve = cluster.connect("n1");
    let join = Envelope::typed("CLIENT_JOIN", "eve").with_content(&with_password("s", "sesame"));
    let job = (0..10).find_map(|_| {
        cluster.step(&eve.0, |node, step| node.process_message(eve.1, &join, step));
        cluster.step(&eve.0, |node, _| node.next_hash_job())
    });
    cluster.manage("n1", &AccountContent::Disable { name: "eve".parse().unwrap(), disabled: true });
    // With a full disk a login has no entry.
    cluster.log_of("n1").set_fault(Some("No space left on device"));
    let hashed = job.unwrap().run(&[1; 16], &mut HashMemory::default());
    cluster.step(&eve.0, |node, step| node.hashed(hashed, step));
    cluster.say(&eve, join);
    assert_eq!(got(&mut cluster, &eve), ["ERROR WRONG_PASSWORD"]);
}
