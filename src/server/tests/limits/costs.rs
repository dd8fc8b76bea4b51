//! Requests that cost more than their length suggests.

use super::*;

/// The work that `client` is charged for `msg`, in microseconds.
fn work_for(cluster: &mut TestCluster, client: &End, msg: Envelope) -> u64 {
    let work = |cluster: &TestCluster| cluster.node("n1").conns[&client.1].work.last_level();
    cluster.advance(2000);
    // This request brings the account up to date.
    cluster.say(client, Envelope::typed("STATUS", ""));
    let before = work(cluster);
    cluster.say(client, msg);
    work(cluster).saturating_sub(before)
}

#[test]
fn line_breaks_and_escaped_characters_are_charged() {
    let mut cluster = server("raft", ClientLimits::default());
    let alice = cluster.member("n1", "alice", "lobby");
    let mut work = |id: &str, text: String| {
        let msg = chat(id, 0).with_content(&text);
        work_for(&mut cluster, &alice, msg)
    };
    assert_eq!(work("plain", "a".repeat(4000)), 0);
    let lines = work("lines", "a\r".repeat(100));
    assert!(lines > 2000, "{lines}");
    assert!(work("escaped", "\u{1}".repeat(4000)) > lines + 1000);
}

#[test]
fn the_watch_list_of_an_unseen_session_ends_with_its_connection() {
    let mut cluster = server("raft", ClientLimits::default());
    cluster.log_of("n1").set_fault(Some("No space left on device"));
    let alice = cluster.client("n1", "alice");
    let watch =
        UsersRequest { names: Some(vec!["bob".into()]), watch: true, ..UsersRequest::default() };
    cluster.say(&alice, Envelope::typed("USERS", "").with_id("w").with_content(&watch));
    let watchers = |cluster: &TestCluster| cluster.node("n1").presence.watchers.of("bob").count();
    assert_eq!(watchers(&cluster), 1);
    cluster.hang_up(&alice);
    assert_eq!(watchers(&cluster), 0);
}

/// A new session of the account eve.
pub(super) fn log_in(cluster: &mut TestCluster) -> End {
    let session = cluster.connect("n1");
    let join = ClientJoin { password: Some("sesame".into()), ..ClientJoin::default() };
    let hello = Envelope::typed("CLIENT_JOIN", "eve").with_id("hello");
    cluster.say(&session, hello.with_content(&join));
    cluster.advance(100);
    session
}

#[test]
fn the_sessions_of_one_user_have_one_share_of_the_time() {
    let mut cluster = server("raft", ClientLimits::default());
    cluster.account("n1", "eve", "sesame");
    let (busy, idle) = (log_in(&mut cluster), log_in(&mut cluster));
    let guest = cluster.client("n1", "bob");
    let is_answered = |cluster: &mut TestCluster, client: &End| {
        cluster.take(client);
        cluster.say(client, Envelope::typed("HEARTBEAT", "").with_id("ping"));
        got(cluster, client) == ["ACK ping"]
    };
    assert!(is_answered(&mut cluster, &idle));
    cluster.step(&"n1".into(), |node, step| node.charge(busy.1, u64::MAX, step));
    assert!(!is_answered(&mut cluster, &idle));
    assert!(is_answered(&mut cluster, &guest));
    cluster.advance(1500);
    assert!(got(&mut cluster, &idle).contains(&"ACK ping".to_string()));
}

#[test]
fn a_user_who_floods_with_short_messages_waits_and_cannot_go_on_with_new_sessions() {
    let mut cluster = server("raft", ClientLimits::default());
    cluster.account("n1", "eve", "sesame");
    let eve = log_in(&mut cluster);
    enter(&mut cluster, &eve, "lobby");
    cluster.take(&eve);
    let is_taken = |number: &u32| {
        cluster.chat(&eve, "lobby", &format!("m{number}"));
        !cluster.take(&eve).is_empty()
    };
    // A message costs a single server a third of what it costs three.
    let taken = (0..12_000).take_while(is_taken).count();
    assert!((9000..11_000).contains(&taken), "{taken}");
    cluster.step(&eve.0, |node, step| node.charge(eve.1, u64::MAX, step));
    let next = log_in(&mut cluster);
    assert_eq!(got(&mut cluster, &next), ["ERROR TOO_MANY_LOGINS"]);
    cluster.advance(1000);
    let next = log_in(&mut cluster);
    assert_eq!(got(&mut cluster, &next), ["ACK"]);
}

#[test]
fn a_client_leave_is_free_only_if_it_ends_the_connection() {
    let mut cluster = server("raft", ClientLimits::default());
    let eve = cluster.member("n1", "eve", "lobby");
    let leave = |bytes| {
        let content = serde_json::json!({ "quits": "x".repeat(bytes) });
        Envelope::typed("CLIENT_LEAVE", "").with_content(&content)
    };
    assert!(work_for(&mut cluster, &eve, leave(1 << 20)) > 50_000);
    cluster.say(&eve, leave(10));
    cluster.advance(100);
    assert!(cluster.is_closed(&eve));
}

#[test]
fn a_paused_request_goes_on_before_a_history_of_the_same_user() {
    let mut cluster = server("raft", ClientLimits::default());
    cluster.account("n1", "eve", "sesame");
    let (laptop, phone) = (log_in(&mut cluster), log_in(&mut cluster));
    cluster.step(&laptop.0, |node, step| node.charge_user(laptop.1, u64::MAX, step));
    cluster.take(&phone);
    cluster.say(&phone, Envelope::typed("HEARTBEAT", "").with_id("ping"));
    while !cluster.step(&laptop.0, |node, step| node.may_be_told(laptop.1, false, step)) {
        cluster.advance(50);
    }
    assert!(got(&mut cluster, &phone).contains(&"ACK ping".to_string()));
}

#[test]
#[ignore = "slow without optimisation: make soak"]
fn guests_who_flood_from_one_address_wait_but_one_who_types_there_does_not() {
    for design in ["ring", "raft"] {
        let mut cluster = server(design, ClientLimits::default());
        let [eve, mallory, bob] = ["eve", "mallory", "bob"].map(|name| {
            let guest = client_from(&mut cluster, [10, 0, 0, 1], name, &ClientJoin::default());
            cluster.advance(50);
            enter(&mut cluster, &guest, name);
            (guest, name)
        });
        let mut count_taken = |(guest, room): &(End, &str), most: u32| {
            let is_taken = |number: &u32| {
                cluster.chat(guest, room, &format!("m{number}"));
                !cluster.take(guest).is_empty()
            };
            (0..most).take_while(is_taken).count()
        };
        assert!((3000..4000).contains(&count_taken(&eve, 5000)), "{design}");
        assert!(count_taken(&mallory, 5000) < 10, "a new name does not help");
        assert_eq!(count_taken(&bob, 3), 3);
    }
}

#[test]
fn made_up_gaps_in_many_rooms_are_limited_together() {
    let mut cluster = server("ring", ClientLimits::default());
    let eve = cluster.client("n1", "eve");
    let mut clock = VectorClock::new();
    (0..64).for_each(|number| clock.raise(&format!("q{number}.1-0000").as_str().into(), 1));
    for room in 0..12 {
        let after = Some(Position::Clock(clock.clone()));
        let join = JoinRoom { after, accept_gap: true, ..JoinRoom::default() };
        cluster.join(&eve, &format!("r{room}"), join);
        cluster.advance(100);
    }
    assert_eq!(cluster.node("n1").clients.values().next().unwrap().gaps.len(), 8);
}
