//! Limits on the work that one client can cause (`limits`).

use crate::domain::{UserId, VectorClock};
use crate::protocol::content::{
    AccountContent, ClientJoin, ClusterStatus, Deletion, JoinRoom, Limit, Position, Profile,
    Rename, Role, StatusRequest, UsersRequest,
};
use crate::protocol::{Envelope, Message};
use crate::server::settings::ClientLimits;
use crate::server::test_cluster::{End, TestCluster, add_account, config, got};

mod allowance;
mod costs;

/// A server with these `limits`.
fn server(design: &str, limits: ClientLimits) -> TestCluster {
    let mut cluster = TestCluster::default();
    let mut config = config("n1", &[], 1);
    (config.design, config.limits) = (design.into(), limits);
    cluster.start(config);
    cluster.advance(4000);
    cluster
}

fn enter(cluster: &mut TestCluster, client: &End, room_id: &str) -> Vec<String> {
    cluster.join(client, room_id, JoinRoom::default());
    cluster.advance(50);
    got(cluster, client)
}

#[test]
fn nobody_makes_more_rooms_than_the_settings_allow() {
    let limits = ClientLimits { rooms_max: 3, rooms_per_user: 2, ..ClientLimits::default() };
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = server(design, limits);
        let [alice, bob] = ["alice", "bob"].map(|name| cluster.client("n1", name));
        for client in [&alice, &bob] {
            cluster.take(client);
        }
        let full = ["ERROR TOO_MANY_ROOMS"];
        assert_eq!(enter(&mut cluster, &alice, "a"), ["ACK"], "{design}");
        assert_eq!(enter(&mut cluster, &alice, "b"), ["ACK"]);
        assert_eq!(enter(&mut cluster, &alice, "c"), full, "the third one of one user");
        assert_eq!(enter(&mut cluster, &bob, "c"), ["ACK"]);
        assert_eq!(enter(&mut cluster, &bob, "d"), full, "the fourth one of all");
        assert_eq!(enter(&mut cluster, &bob, "a"), ["ACK"], "what is there is open to all");
        assert_eq!(enter(&mut cluster, &bob, "b"), full, "the third one that bob would be in");
        let limits =
            cluster.step(&"n1".into(), |node, step| node.status_for_operator("", step)).limits;
        let Limit { now, most, refused } = limits["rooms"];
        assert_eq!((now, most, refused), (3, 3, 3));
    }
}

/// A CHAT whose text has this length in `bytes`.
fn chat(id: &str, bytes: usize) -> Envelope {
    Envelope::typed("CHAT", "").with_id(id).in_room("lobby").with_content(&"x".repeat(bytes))
}

/// A client on another machine than the others.
fn client_from(cluster: &mut TestCluster, ip: [u8; 4], name: &str, join: &ClientJoin) -> End {
    let client = cluster.connect("n1");
    cluster.step(&client.0, |node, _| {
        node.conns.get_mut(&client.1).unwrap().addr = (ip, 9).into();
    });
    cluster.say(&client, Envelope::typed("CLIENT_JOIN", name).with_id("j").with_content(join));
    client
}

#[test]
fn one_person_with_many_names_leaves_rooms_to_others() {
    let limits = ClientLimits { rooms_max: 500, rooms_per_user: 50, ..ClientLimits::default() };
    for design in ["ring", "raft"] {
        for (ip, least_left) in [([127, 0, 0, 1], 50), ([10, 0, 0, 1], 450)] {
            let mut cluster = server(design, limits);
            for name in 0..10 {
                let join = ClientJoin::default();
                let mallory = client_from(&mut cluster, ip, &format!("m{name}"), &join);
                for room in 0..50 {
                    cluster.join(&mallory, &format!("{name}-{room}"), JoinRoom::default());
                }
            }
            let left = 500 - cluster.node("n1").count_rooms();
            assert!(left >= least_left, "{design}, {ip:?}: {left} are left");
            let bob = cluster.client("n1", "bob");
            cluster.take(&bob);
            assert_eq!(enter(&mut cluster, &bob, "mine"), ["ACK"]);
        }
    }
}

#[test]
fn full_rooms_do_not_hide_who_began_conversations() {
    let limits = ClientLimits { rooms_max: 3, rooms_per_user: 2, ..ClientLimits::default() };
    let mut cluster = server("raft", limits);
    let [alice, bob] = ["alice", "bob"].map(|name| cluster.client("n1", name));
    cluster.advance(100);
    let begin = |cluster: &mut TestCluster, user: &str| {
        cluster.chat(&alice, &format!("alice+{user}"), user);
        got(cluster, &alice).pop().unwrap()
    };
    assert_eq!(begin(&mut cluster, "alice"), "ACK alice");
    assert_eq!(begin(&mut cluster, "bob"), "ACK bob");
    cluster.take(&bob);
    for room_id in ["a", "b"] {
        assert_eq!(enter(&mut cluster, &bob, room_id), ["ACK"]);
    }
    cluster.client("n1", "carol");
    assert_eq!(begin(&mut cluster, "carol"), "ERROR TOO_MANY_ROOMS");
    for _ in 0..15 {
        cluster.advance(10_000);
        assert_eq!(begin(&mut cluster, "alice"), "ACK alice");
    }
    cluster.client("n1", "carol");
    assert_eq!(
        begin(&mut cluster, "carol"),
        "ERROR TOO_MANY_ROOMS",
        "the messages are still there"
    );
}

#[test]
fn with_one_order_a_room_ends_with_its_last_member_unless_something_was_said() {
    let limits = ClientLimits { rooms_max: 2, ..ClientLimits::default() };
    let mut cluster = server("raft", limits);
    let alice = cluster.member("n1", "alice", "a");
    cluster.chat(&alice, "a", "kept");
    enter(&mut cluster, &alice, "b");
    for room_id in ["a", "b"] {
        cluster.say(&alice, Envelope::typed("LEAVE_ROOM", "").in_room(room_id));
    }
    cluster.take(&alice);
    assert_eq!(enter(&mut cluster, &alice, "c"), ["ACK"], "b is gone");
    assert_eq!(enter(&mut cluster, &alice, "d"), ["ERROR TOO_MANY_ROOMS"], "a and c are there");
}

#[test]
#[ignore = "slow without optimisation: make soak"]
fn who_asks_without_pause_waits_and_is_answered_each_time() {
    for design in ["ring", "raft"] {
        let mut cluster = server(design, ClientLimits::default());
        let alice = cluster.member("n1", "alice", "lobby");
        for number in 0..100 {
            enter(&mut cluster, &alice, &format!("room{number}"));
        }
        let asked = 2_000;
        for number in 0..asked {
            let ask = Envelope::typed("STATUS", "").with_id(format!("s{number}"));
            cluster.say(&alice, ask);
        }
        let at_once = cluster.take(&alice).len();
        assert!((500..1_500).contains(&at_once), "{design}: {at_once}");
        // The remaining requests are answered as time passes. A client waits only for its own requests.
        let bob = cluster.member("n1", "bob", "lobby");
        cluster.chat(&bob, "lobby", "hi");
        cluster.advance(50);
        assert_eq!(got(&mut cluster, &bob), ["CHAT hi", "ACK hi"]);
        cluster.advance(1_000);
        // While alice waits, she receives heartbeats and notices of new members.
        let told = got(&mut cluster, &alice);
        let answers = told.iter().filter(|what| *what == "STATUS").count();
        assert!((50..500).contains(&answers), "{design}: {answers} in a second");
        assert!(!told.iter().any(|what| what.starts_with("ERROR")), "nothing is refused");
    }
}

#[test]
fn strangers_from_one_address_share_an_account_and_who_logs_in_does_not_wait_for_it() {
    let mut cluster = server("ring", ClientLimits::default());
    let alice = cluster.member("n1", "alice", "lobby");
    let ask = |cluster: &mut TestCluster, end: &End| {
        cluster.say(end, Envelope::typed("STATUS", ""));
        got(cluster, end)
    };
    let strangers: Vec<End> = (0..10).map(|_| cluster.connect("n1")).collect();
    for stranger in &strangers {
        assert_eq!(ask(&mut cluster, stranger), ["STATUS"]);
        // Each of them alone would be far below the limit.
        cluster.step(&stranger.0, |node, step| node.charge(stranger.1, 60_000, step));
    }
    for stranger in &strangers {
        assert!(ask(&mut cluster, stranger).is_empty());
    }
    let bob = cluster.member("n1", "bob", "lobby");
    for client in [&alice, &bob] {
        assert!(ask(&mut cluster, client).contains(&"STATUS".to_string()));
    }
    cluster.advance(3000);
    for stranger in &strangers {
        assert_eq!(got(&mut cluster, stranger).last().unwrap(), "STATUS", "nothing is refused");
    }
}

#[test]
fn who_connects_anew_has_the_same_account_whatever_the_name() {
    let mut cluster = server("ring", ClientLimits::default());
    for name in ["alice", "bob"] {
        let guest = cluster.client("n1", name);
        cluster.step(&guest.0, |node, step| node.charge(guest.1, 300_000, step));
        cluster.say(&guest, Envelope::typed("CLIENT_LEAVE", ""));
    }
    let carol = cluster.client("n1", "carol");
    let dave = client_from(&mut cluster, [10, 0, 0, 1], "dave", &ClientJoin::default());
    for (client, expected) in [(&carol, &["ACK"][..]), (&dave, &["ACK j", "STATUS"])] {
        cluster.say(client, Envelope::typed("STATUS", ""));
        assert_eq!(got(&mut cluster, client), expected);
    }
}

#[test]
fn a_school_behind_one_address_connects_again_and_again_and_is_not_slowed_down() {
    let mut cluster = server("ring", ClientLimits::default());
    for _ in 0..3 {
        let pupils: Vec<End> = (0..30).map(|it| cluster.client("n1", &format!("p{it}"))).collect();
        for pupil in &pupils {
            cluster.step(&pupil.0, |node, step| node.charge(pupil.1, 100_000, step));
            cluster.say(pupil, Envelope::typed("STATUS", ""));
            assert_eq!(got(&mut cluster, pupil), ["ACK", "STATUS"]);
        }
        pupils.iter().for_each(|pupil| cluster.hang_up(pupil));
    }
}

#[test]
fn what_was_said_counts_by_its_bytes_for_who_asks_for_it() {
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = server(design, ClientLimits::default());
        let alice = cluster.member("n1", "alice", "lobby");
        for number in 0..10 {
            cluster.say(&alice, chat(&format!("m{number}"), 200_000));
        }
        let bob = cluster.client("n1", "bob");
        cluster.step(&bob.0, |node, step| node.charge(bob.1, 499_000, step));
        cluster.join(&bob, "lobby", JoinRoom::default());
        cluster.say(&bob, Envelope::typed("STATUS", ""));
        let told = got(&mut cluster, &bob);
        let is_told = |what: &str| told.iter().any(|told| told == what);
        assert!(is_told("CHAT m0") && !is_told("CHAT m9"), "{design}: {told:?}");
        assert!(!is_told("STATUS"), "{design}: {told:?}");
        cluster.advance(2_000);
        let told = got(&mut cluster, &bob);
        let is_told = |what: &str| told.iter().any(|told| told == what);
        assert!(
            is_told("CHAT m9") && is_told("STATUS"),
            "{design}: all comes in the end: {told:?}"
        );
    }
}

#[test]
fn long_texts_wait_for_those_before_them_and_short_ones_do_not() {
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = server(design, ClientLimits::default());
        let alice = cluster.member("n1", "alice", "lobby");
        for (bytes, said, taken) in [(100_000, 10, 2), (100, 180, 180)] {
            cluster.set_syncing("n1", false);
            for number in 0..said {
                cluster.say(&alice, chat(&format!("{bytes}-{number}"), bytes));
            }
            let written = cluster.log_of("n1").kept();
            let is_long_as = |msg: &&Message| msg.content.text().len() == bytes;
            assert_eq!(written.iter().filter(is_long_as).count(), taken, "{design}, {bytes}");
            cluster.take(&alice);
            cluster.set_syncing("n1", true);
            cluster.advance(500);
            let told = got(&mut cluster, &alice);
            let acks = told.iter().filter(|what| what.starts_with("ACK")).count();
            assert_eq!(acks, said, "{design}, {bytes}: all are taken in the end");
        }
    }
}

/// The answers to STATUS about `room_id`, or about all rooms, one for each page.
fn pages(cluster: &mut TestCluster, client: &End, room_id: &str) -> Vec<ClusterStatus> {
    let (mut pages, mut after) = (Vec::new(), None);
    loop {
        let ask = Envelope::typed("STATUS", "").in_room(room_id);
        cluster.say(client, ask.with_content(&StatusRequest { after }));
        let mut status: ClusterStatus =
            cluster.take(client).pop().unwrap().content.parse().unwrap();
        after = status.next.take();
        pages.push(status);
        if after.is_none() {
            return pages;
        }
    }
}

#[test]
fn a_status_tells_of_all_members_in_pages() {
    let mut cluster = server("ring", ClientLimits::default());
    let names: Vec<String> = (0..501).map(|number| format!("m{number:03}")).collect();
    for name in &names {
        let member = cluster.client("n1", name);
        cluster.join(&member, "lobby", JoinRoom::default());
    }
    let alice = cluster.client("n1", "alice");
    let told = pages(&mut cluster, &alice, "lobby");
    let count = |page: &ClusterStatus| (page.rooms[0].members.len(), page.rooms[0].more_members);
    assert_eq!(told.iter().map(count).collect::<Vec<_>>(), [(500, 1), (1, 500)]);
    let mut found: Vec<&UserId> = told.iter().flat_map(|page| &page.rooms[0].members).collect();
    found.sort();
    assert!(found.into_iter().eq(&names));
}

#[test]
fn a_status_tells_of_all_rooms_in_pages() {
    for design in ["ring", "raft"] {
        let mut cluster = server(design, ClientLimits::default());
        let alice = cluster.client("n1", "alice");
        let names: Vec<String> = (0..250).map(|number| format!("room{number:03}")).collect();
        names.iter().for_each(|room_id| drop(enter(&mut cluster, &alice, room_id)));
        let told = pages(&mut cluster, &alice, "");
        let found = told.iter().flat_map(|page| &page.rooms).map(|room| &room.room_id);
        assert!(found.eq(&names) && told.len() == 3, "{design}");
    }
}

#[test]
fn a_position_that_no_server_gave_is_refused() {
    let mut cluster = server("ring", ClientLimits::default());
    let alice = cluster.client("n1", "alice");
    cluster.take(&alice);
    for (servers, code) in
        [(60, "ACK"), (100, "ERROR INVALID_FIELD"), (9_000, "ERROR INVALID_FIELD")]
    {
        let mut clock = VectorClock::new();
        (0..servers)
            .for_each(|number| clock.raise(&format!("q{number}.1-0000").as_str().into(), 1));
        let after = Some(Position::Clock(clock));
        let join = JoinRoom { after, accept_gap: true, ..JoinRoom::default() };
        cluster.join(&alice, "lobby", join);
        assert_eq!(got(&mut cluster, &alice), [code], "{servers}");
    }
}

#[test]
fn positions_that_no_server_gave_add_up_to_no_more_than_one_may_have() {
    let mut cluster = server("ring", ClientLimits::default());
    let alice = cluster.client("n1", "alice");
    cluster.take(&alice);
    let mut told = Vec::new();
    for request in 0..4 {
        let mut clock = VectorClock::new();
        (0..30).for_each(|number| {
            clock.raise(&format!("q{request}{number:02}.1-0000").as_str().into(), 1);
        });
        let after = Some(Position::Clock(clock));
        cluster.join(&alice, "lobby", JoinRoom { after, accept_gap: true, ..JoinRoom::default() });
        told.extend(got(&mut cluster, &alice));
    }
    assert_eq!(told, ["ACK", "ACK", "ERROR INVALID_FIELD", "ERROR INVALID_FIELD"]);
}

#[test]
fn there_are_no_more_accounts_than_the_setting_allows() {
    let limits = ClientLimits { accounts_max: 1, ..ClientLimits::default() };
    let mut cluster = server("raft", limits);
    let add = |name| add_account(name, "sesame", Role::Member);
    assert_eq!(cluster.manage("n1", &add("alice")), ["ACCOUNT"]);
    assert_eq!(cluster.manage("n1", &add("bob")), ["ERROR LIMIT_REACHED"]);
    let reset = AccountContent::Role { name: "alice".parse().unwrap(), role: Role::Guest };
    assert_eq!(cluster.manage("n1", &reset), ["ACCOUNT"]);
}

#[test]
fn a_deletion_names_a_message_by_an_id() {
    let mut cluster = server("raft", ClientLimits::default());
    let alice = cluster.member("n1", "alice", "lobby");
    cluster.take(&alice);
    let long = Deletion { target: "x".repeat(10_000), ..Deletion::default() };
    let ask = Envelope::typed("DELETE", "").with_id("d").in_room("lobby").with_content(&long);
    cluster.say(&alice, ask);
    assert_eq!(got(&mut cluster, &alice), ["ERROR INVALID_FIELD"]);
}

#[test]
#[ignore = "slow without optimisation: make soak"]
fn however_many_are_lost_at_once_their_rooms_are_told_in_short_steps() {
    for design in ["ring", "raft"] {
        let mut cluster = server(design, ClientLimits::default());
        let bob = cluster.member("n1", "bob", "room00");
        let lost: Vec<End> = (0..50).map(|it| cluster.client("n1", &format!("m{it}"))).collect();
        for client in &lost {
            for room in 0..50 {
                cluster.join(client, &format!("room{room:02}"), JoinRoom::default());
            }
        }
        cluster.advance(2_000);
        cluster.take(&bob);
        let untold = cluster.step(&"n1".into(), |node, step| {
            for session in node.presence.connected_to(&"n1".into()) {
                if node.presence.get(&session).is_some_and(|info| info.user != "bob") {
                    node.session_left(&session, step);
                }
            }
            node.settle(step);
            node.agenda.count_departures()
        });
        // In the other designs others are told when the entries are committed.
        assert!(untold > 0 || design == "raft", "{design}: not all in one step");
        cluster.advance(100);
        let told = got(&mut cluster, &bob);
        let left = told.iter().filter(|what| what.starts_with("LEAVE_ROOM")).count();
        assert_eq!(left, 50, "{design}: but soon");
    }
}

#[test]
fn a_new_real_name_costs_the_notices_about_it() {
    let mut cluster = server("ring", ClientLimits::default());
    for number in 0..20 {
        cluster.member("n1", &format!("m{number}"), "lobby");
    }
    let bob = cluster.member("n1", "bob", "lobby");
    cluster.step(&bob.0, |node, step| node.charge(bob.1, 470_000, step));
    let profile = |real_name: usize| {
        let real_name = format!("Bob {real_name}");
        let profile = Some(Profile { real_name, ..Profile::default() });
        let request = UsersRequest { names: Some(Vec::new()), profile, ..UsersRequest::default() };
        Envelope::typed("USERS", "").with_content(&request)
    };
    let answers = |cluster: &mut TestCluster| {
        let told = cluster.take(&bob);
        let is_answer = |msg: &&Envelope| msg.type_name() == "USERS" && msg.sender_id == "n1";
        told.iter().filter(is_answer).count()
    };
    for _ in 0..50 {
        cluster.say(&bob, profile(0));
    }
    assert_eq!(answers(&mut cluster), 50, "the same name again tells nobody anything");
    for number in 1..=50 {
        cluster.say(&bob, profile(number));
    }
    assert!((1..40).contains(&answers(&mut cluster)));
}

#[test]
fn a_new_name_costs_the_notices_to_those_who_watch_the_old_or_the_new_one() {
    let mut cluster = server("sequencer", ClientLimits::default());
    for number in 0..20 {
        let client = cluster.client("n1", &format!("m{number}"));
        let names = Some(vec![["bob", "bobby"][number % 2].into()]);
        let request = UsersRequest { names, watch: true, ..UsersRequest::default() };
        cluster.say(&client, Envelope::typed("USERS", "").with_content(&request));
    }
    let bob = cluster.client("n1", "bob");
    cluster.advance(1_000);
    let is_free = |cluster: &mut TestCluster| {
        cluster.step(&bob.0, |node, step| node.may_be_told(bob.1, true, step))
    };
    cluster.step(&bob.0, |node, step| node.charge(bob.1, 499_300, step));
    assert!(is_free(&mut cluster));
    let rename = Rename { name: "bobby".parse().unwrap() };
    cluster.say(&bob, Envelope::typed("RENAME", "").with_id("r").with_content(&rename));
    // The answer waits until the client has paid off the notices.
    assert_eq!(got(&mut cluster, &bob).last().unwrap(), "RENAME");
    assert!(!is_free(&mut cluster));
}
