//! MEMBER: operators can ask any server, the leader adds and removes servers, and a removed server knows it.

use crate::domain::NodeId;
use crate::protocol::content::{MemberContent, MemberList, MemberRole};
use crate::protocol::{Cause, Envelope, Refusal};
use crate::server::test_cluster::{End, TestCluster, config, got};

const IDS: [&str; 3] = ["n1", "n2", "n3"];

fn start(cluster: &mut TestCluster, design: &str, id: &str, peers: &[&str]) {
    let mut config = config(id, peers, 1);
    config.design = design.into();
    // With the same seed, all would campaign at the same time for ever.
    config.seed = id.bytes().map(u64::from).sum();
    cluster.start(config);
}

fn three(design: &str) -> TestCluster {
    let mut cluster = TestCluster::default();
    for id in IDS {
        start(&mut cluster, design, id, &IDS);
    }
    cluster.advance(4000);
    cluster
}

/// Three servers of the design `raft`, and a fourth that was added as a learner.
fn with_a_learner() -> TestCluster {
    let mut cluster = three("raft");
    start(&mut cluster, "raft", "n4", &["n1", "n2", "n3"]);
    cluster.advance(2000);
    assert_eq!(roles(&list(&mut cluster, "n1"))[3], ("n4".into(), MemberRole::Learner));
    cluster
}

fn leader(cluster: &TestCluster) -> String {
    cluster.nodes.values().find_map(|it| it.node.leader_id()).expect("a leader").to_string()
}

/// A server that is not the leader.
fn follower(cluster: &TestCluster) -> String {
    let leader = leader(cluster);
    IDS.into_iter().find(|id| *id != leader).unwrap().into()
}

fn add(id: &str) -> MemberContent {
    MemberContent::Add { id: id.into(), address: None }
}

fn remove(id: &str) -> MemberContent {
    MemberContent::Remove { id: id.into() }
}

/// Sends a request to `id`, waits for `ms`, and takes the answer.
fn ask(cluster: &mut TestCluster, id: &str, request: &MemberContent, ms: u64) -> Option<Envelope> {
    let operator = cluster.connect(id);
    let msg = Envelope::typed("MEMBER", "").with_id("m").with_content(request);
    cluster.say(&operator, msg);
    cluster.advance(ms);
    let answers = cluster.take(&operator);
    let answer = answers.into_iter().find(|msg| msg.type_name() != "HEARTBEAT");
    if let Some(answer) = &answer {
        assert_eq!((answer.message_id.as_str(), answer.sender_id.as_str()), ("m", id));
    }
    answer
}

fn list_of(answer: &Envelope) -> MemberList {
    match answer.content.parse() {
        Ok(MemberContent::Listed(list)) => list,
        _ => panic!("no list: {answer:?}"),
    }
}

fn list(cluster: &mut TestCluster, id: &str) -> MemberList {
    list_of(&ask(cluster, id, &MemberContent::List, 0).expect("an answer"))
}

fn refusal(cluster: &mut TestCluster, id: &str, request: &MemberContent) -> Refusal {
    ask(cluster, id, request, 6000).expect("an answer").content.parse().expect("an error")
}

fn roles(list: &MemberList) -> Vec<(String, MemberRole)> {
    list.members.iter().map(|member| (member.id.to_string(), member.role)).collect()
}

fn voters(list: &MemberList) -> Vec<String> {
    roles(list).into_iter().filter(|(_, role)| *role == MemberRole::Voter).map(|it| it.0).collect()
}

fn waits_for(cluster: &mut TestCluster, id: &str) -> String {
    let status = cluster.step(&id.into(), |node, step| node.status_for_operator("", step));
    status.order.and_then(|order| order.waits_for).unwrap_or_default()
}

#[test]
fn whoever_is_asked_the_leader_answers() {
    let mut cluster = three("raft");
    let leader = leader(&cluster);
    for id in IDS {
        let list = list(&mut cluster, id);
        assert_eq!((list.node.as_str(), list.leader.as_ref()), (&*leader, Some(&list.node)));
        assert!(list.settled && list.term > 0);
        assert_eq!(voters(&list), IDS);
        for member in &list.members {
            assert!(member.connected && member.behind == Some(0), "{member:?}");
            assert_eq!(member.address, Some(format!("{}:1", member.id).into()));
        }
    }
}

#[test]
fn a_learner_is_added_through_any_server() {
    let mut cluster = with_a_learner();
    let asked = follower(&cluster);
    let answer = ask(&mut cluster, &asked, &add("n4"), 0).expect("an answer");
    assert_eq!(answer.type_name(), "MEMBER");
    cluster.advance(1000);
    let list = list(&mut cluster, "n4");
    assert!(list.settled);
    assert_eq!(voters(&list), ["n1", "n2", "n3", "n4"]);
    let refusal = refusal(&mut cluster, &asked, &add("n4"));
    assert_eq!((refusal.code.as_str(), refusal.retryable), ("CHANGE_REFUSED", false));
    assert_eq!(refusal.reason, "n4 is a voter already");
    // The new voter counts: with two of four offline there is no majority, and the others report this.
    let leader = leader(&cluster);
    let others: Vec<&str> = IDS.into_iter().filter(|id| *id != leader).collect();
    cluster.crash(others[0]);
    cluster.crash(others[1]);
    cluster.advance(4000);
    let missing = others.join(", ");
    let expected =
        format!("no majority: 2 of 4 voters can be reached, 3 are needed; missing: {missing}");
    assert_eq!(waits_for(&mut cluster, "n4"), expected);
    assert_eq!(waits_for(&mut cluster, &leader), expected);
    let status = cluster.step(&"n4".into(), |node, step| node.status_for_operator("", step));
    assert_eq!(status.wait_cause, Some(Cause::NoMajority));
}

#[test]
fn a_server_that_nobody_knows_is_refused_or_dialled() {
    let mut cluster = three("raft");
    let (asked, leader) = (follower(&cluster), leader(&cluster));
    let refused = refusal(&mut cluster, &asked, &add("n4"));
    assert_eq!((refused.retryable, refused.cause), (false, Cause::NotConnected));
    assert_eq!(
        refused.reason,
        format!(
            "n4 is not connected to the leader {leader}: start it with --peers {leader}:1, or name its address: member \
             add n4 HOST:PORT"
        )
    );
    // The server runs without peers. It does not found a cluster of its own, because it expects three servers.
    let mut config = config("n4", &[], 1);
    (config.design, config.bootstrap_expect) = ("raft".into(), Some(3));
    cluster.start(config);
    cluster.advance(500);
    let request = MemberContent::Add { id: "n4".into(), address: Some("n4:1".into()) };
    let answer = ask(&mut cluster, &asked, &request, 0).expect("an answer");
    let refused: Refusal = answer.content.parse().expect("an error");
    assert!(refused.retryable && refused.reason.contains("n4:1 is dialled now"), "{refused:?}");
    cluster.advance(1000);
    assert_eq!(ask(&mut cluster, &asked, &request, 0).expect("an answer").type_name(), "MEMBER");
    cluster.advance(1000);
    assert_eq!(voters(&list(&mut cluster, &asked)), ["n1", "n2", "n3", "n4"]);
    let elsewhere = MemberContent::Add { id: "n4".into(), address: Some("n9:1".into()) };
    assert!(
        refusal(&mut cluster, &asked, &elsewhere).reason.contains("n4 is at n4:1, not at n9:1")
    );
}

#[test]
fn a_removed_server_knows_it_and_sends_its_clients_away() {
    let mut cluster = with_a_learner();
    let out = follower(&cluster);
    let alice = cluster.member(&out, "alice", "lobby");
    ask(&mut cluster, &out, &remove(&out), 0).expect("an answer");
    cluster.advance(1500);
    assert_eq!(got(&mut cluster, &alice), ["ERROR NOT_READY"]);
    assert!(cluster.is_closed(&alice));
    assert!(waits_for(&mut cluster, &out).starts_with("this server was removed from the cluster"));
    assert!(!cluster.node(&out).is_ready());
    // It does not rejoin by itself, not even after a restart. The other servers tell it that it was removed.
    let left: Vec<&str> = IDS.into_iter().filter(|id| *id != out).collect();
    cluster.restart(&out);
    cluster.advance(6000);
    assert_eq!(voters(&list(&mut cluster, "n4")), left);
    assert_eq!(roles(&list(&mut cluster, "n4")).len(), 3, "two voters and a learner");
    assert!(waits_for(&mut cluster, &out).starts_with("this server was removed from the cluster"));
    // An operator adds it again, with its existing data.
    ask(&mut cluster, "n4", &add(&out), 2000).expect("an answer");
    assert_eq!(voters(&list(&mut cluster, &out)), IDS);
    assert!(cluster.node(&out).is_ready());
    assert_eq!(waits_for(&mut cluster, &out), "");
}

#[test]
fn a_server_that_was_away_when_it_was_removed_is_told() {
    let mut cluster = with_a_learner();
    let (out, leader) = (follower(&cluster), leader(&cluster));
    let records = cluster.crash(&out);
    cluster.advance(3000);
    ask(&mut cluster, "n4", &remove(&out), 1000).expect("an answer");
    assert_eq!(voters(&list(&mut cluster, "n4")).len(), 2);
    assert!(!cluster.node(&leader).servers.contains_key(&NodeId::from(&*out)), "it is forgotten");
    let mut config = config(&out, &IDS, 7);
    config.design = "raft".into();
    cluster.start_with_log(config, records);
    cluster.advance(6000);
    assert!(waits_for(&mut cluster, &out).starts_with("this server was removed from the cluster"));
    assert_eq!(roles(&list(&mut cluster, "n4")).len(), 3, "it is not even a learner");
    assert_eq!(
        cluster.node(&leader).leader_id(),
        Some(NodeId::from(&*leader)),
        "nobody is deposed"
    );
}

#[test]
fn the_leader_is_removed_through_itself() {
    let mut cluster = with_a_learner();
    let out = leader(&cluster);
    ask(&mut cluster, &out, &add("n4"), 1000).expect("an answer");
    let answer = ask(&mut cluster, &out, &remove(&out), 0).expect("an answer");
    assert!(list_of(&answer).get(&NodeId::from(&*out)).is_none());
    cluster.advance(2000);
    let list = list(&mut cluster, "n4");
    assert!(list.settled && list.leader.as_ref().is_some_and(|leader| leader.as_str() != out));
    assert_eq!(voters(&list).len(), 3);
    assert!(!cluster.node(&out).is_ready());
}

#[test]
fn without_a_leader_the_members_are_listed_and_not_changed() {
    let mut cluster = three("raft");
    cluster.crash("n1");
    cluster.crash("n2");
    cluster.advance(4000);
    let list = list(&mut cluster, "n3");
    assert_eq!((list.node.as_str(), list.leader.as_ref()), ("n3", None));
    assert_eq!(voters(&list), IDS);
    let connected: Vec<bool> = list.members.iter().map(|member| member.connected).collect();
    assert_eq!(connected, [false, false, true]);
    let refused = refusal(&mut cluster, "n3", &remove("n1"));
    assert_eq!((refused.code.as_str(), refused.retryable), ("NOT_READY", true));
    assert!(refused.reason.contains("missing: n1, n2"), "{}", refused.reason);
}

#[test]
fn a_leader_that_dies_with_the_question_is_not_waited_for() {
    let mut cluster = three("raft");
    let (asked, leader) = (follower(&cluster), leader(&cluster));
    // The asked server misses some entries, so the third server will lead.
    cluster.stall(&leader, &asked, true);
    cluster.member(&leader, "alice", "lobby");
    cluster.stall(&asked, &leader, true);
    let operator = cluster.connect(&asked);
    let msg = Envelope::typed("MEMBER", "").with_id("m").with_content(&remove(&leader));
    cluster.say(&operator, msg);
    cluster.crash(&leader);
    cluster.advance(4000);
    let mut told = cluster.take(&operator);
    told.retain(|msg| msg.type_name() != "HEARTBEAT");
    let refused: Refusal = told[0].content.parse().unwrap();
    assert_eq!((refused.code.as_str(), refused.retryable), ("CHANGE_REFUSED", true));
    assert_eq!(refused.cause, Cause::Unanswered, "{}", refused.reason);
    assert!(refused.reason.starts_with("the leader changed"), "{}", refused.reason);
    assert_eq!(voters(&list(&mut cluster, &asked)), IDS);
}

#[test]
fn a_wiped_voter_is_shown_until_it_votes_again() {
    let mut cluster = three("raft");
    let (wiped, leader) = (follower(&cluster), leader(&cluster));
    let third = IDS.into_iter().find(|id| *id != wiped && *id != leader).unwrap();
    cluster.crash(&leader);
    cluster.crash(&wiped);
    cluster.advance(4000);
    let mut config = config(&wiped, &IDS, 9);
    (config.design, config.disk_id) = ("raft".into(), "another".into());
    cluster.start(config);
    cluster.advance(4000);
    // The third server and the wiped one are no majority.
    let status =
        cluster.step(&third.into(), |node, step| node.status_for_operator("", step)).order.unwrap();
    assert_eq!(status.wiped, [NodeId::from(&*wiped)]);
    assert!(status.waits_for.unwrap().starts_with("no majority: 1 of 3 voters"));
    let list = list(&mut cluster, third);
    assert!(roles(&list).contains(&(wiped, MemberRole::Wiped)));
}

#[test]
fn the_sequencer_changes_its_voters_too_and_the_ring_has_none() {
    let mut cluster = three("sequencer");
    let asked = list(&mut cluster, "n1");
    assert_eq!((voters(&asked), asked.settled), (IDS.map(String::from).to_vec(), true));
    assert_eq!(asked.get(&"n3".into()).and_then(|member| member.behind), Some(0));
    list_of(&ask(&mut cluster, "n1", &remove("n2"), 3000).expect("an answer"));
    cluster.advance(1000);
    assert_eq!(voters(&list(&mut cluster, "n3")), ["n1", "n3"]);
    let mut ring = TestCluster::of(&["n1"]);
    let refused = refusal(&mut ring, "n1", &MemberContent::List);
    assert_eq!(refused.code.as_str(), "UNSUPPORTED");
    assert_eq!(refused.reason, "the design \"ring\" of this cluster has no voters");
}

#[test]
fn what_is_no_request_is_refused() {
    let mut cluster = three("raft");
    let operator = cluster.connect("n1");
    let mut say = |text: &str| {
        let msg = Envelope::deserialize(text).unwrap();
        cluster.say(&operator, msg);
        got(&mut cluster, &operator)
    };
    for content in [r#"{"kind":"promote","id":"n4"}"#, r#"{"kind":"add"}"#, r#""n4""#] {
        let text = format!(r#"{{"message_id":"m","type":"MEMBER","content":{content}}}"#);
        assert_eq!(say(&text), ["ERROR INVALID_FIELD"], "{content}");
    }
    // An answer is not a valid request.
    let refused = r#"{"type":"MEMBER","content":{"kind":"refused","reason":"","retryable":true}}"#;
    assert_eq!(say(refused), ["ERROR INVALID_FIELD"]);
    // Clients that have joined a room may not use MEMBER.
    let alice = cluster.member("n1", "alice", "lobby");
    cluster.say(&alice, Envelope::typed("MEMBER", "").with_content(&MemberContent::List));
    assert_eq!(got(&mut cluster, &alice), ["ERROR UNEXPECTED_TYPE"]);
}

#[test]
fn the_answer_of_the_leader_wakes_who_asked_and_nobody_else() {
    let mut cluster = three("raft");
    let (leader, follower) = (leader(&cluster), follower(&cluster));
    cluster.stall(&leader, &follower, true);
    let operators: Vec<End> = (0..50)
        .map(|_| {
            let operator = cluster.connect(&follower);
            let list = Envelope::typed("MEMBER", "").with_content(&MemberContent::List);
            cluster.say(&operator, list);
            operator
        })
        .collect();
    let before = cluster.resumes;
    cluster.stall(&leader, &follower, false);
    for operator in &operators {
        assert_eq!(got(&mut cluster, operator), ["MEMBER"]);
    }
    assert_eq!(cluster.resumes - before, operators.len() as u64);
}
