//! Every state that can be described, each by the sentence that a person would want to read.

use super::*;
use crate::protocol::content::{
    HeldBack, Limit, Liveness, OrderStatus, RoomStatus, ServerStatus, StorageStatus, TimeState,
};

/// The address of the server `id`.
fn address(id: &str) -> String {
    format!("h:{}", &id[1..])
}

/// `node`'s status in a ring: everyone of `alive` is alive for it, everyone of `dead` dead for 12 s.
fn ring(node: &str, leader: &str, alive: &[&str], dead: &[&str]) -> ClusterStatus {
    let server = |id: &&str, state, heard| ServerStatus {
        id: (**id).into(),
        address: address(id).into(),
        state,
        last_heartbeat_ms: Some(heard),
        healthy: None,
    };
    let mut servers: Vec<ServerStatus> =
        alive.iter().map(|id| server(id, Liveness::Alive, 20)).collect();
    servers.extend(dead.iter().map(|id| server(id, Liveness::Dead, 12_000)));
    ClusterStatus {
        node: node.into(),
        state: if leader == node { "LEADER" } else { "FOLLOWER" }.into(),
        leader: (!leader.is_empty()).then(|| leader.into()),
        term: 4,
        design: "ring".into(),
        cluster: "roundtable".into(),
        servers,
        ring: alive.iter().map(|id| (*id).into()).collect(),
        ..ClusterStatus::default()
    }
}

/// The same in a design with one order, of which n1, n2 and n3 are the voters.
fn ordered(
    node: &str,
    leader: &str,
    alive: &[&str],
    dead: &[&str],
    committed: u64,
) -> ClusterStatus {
    let order = OrderStatus {
        committed,
        last: committed,
        voters: ["n1", "n2", "n3"].map(Into::into).into(),
        ..OrderStatus::default()
    };
    ClusterStatus { design: "raft".into(), order: Some(order), ..ring(node, leader, alive, dead) }
}

fn answers(said: Vec<ClusterStatus>) -> Vec<ServerAnswer> {
    let answer = |status: ClusterStatus| ServerAnswer {
        address: address(status.node.as_str()),
        status: Ok(status),
    };
    said.into_iter().map(answer).collect()
}

/// What is said about `said`, as lines: a mark and the sentence.
fn lines(said: Vec<ClusterStatus>) -> Vec<String> {
    lines_of(&answers(said))
}

fn lines_of(answers: &[ServerAnswer]) -> Vec<String> {
    let mark = |weight| match weight {
        Weight::Fine => '✓',
        Weight::Note => '·',
        Weight::Trouble => '!',
    };
    let findings = diagnose(answers);
    for finding in &findings {
        assert_eq!(finding.remedy.is_none(), finding.weight == Weight::Fine, "{}", finding.what);
        assert!(finding.what.ends_with(['.', ')']), "a sentence: {}", finding.what);
    }
    findings.iter().map(|finding| format!("{} {}", mark(finding.weight), finding.what)).collect()
}

const ALL: [&str; 3] = ["n1", "n2", "n3"];

#[test]
fn all_is_well() {
    let said = ALL.map(|id| ordered(id, "n2", &ALL, &[], 90)).into();
    assert_eq!(lines(said), ["✓ You can write: n2 leads in term 4, all 3 voters are up."]);
    let said = ALL.map(|id| ring(id, "n3", &ALL, &[])).into();
    assert_eq!(lines(said), ["✓ You can write: n3 leads in term 4, 3 servers are up."]);
    let alone = vec![ring("n1", "n1", &["n1"], &[])];
    assert_eq!(lines(alone), ["✓ You can write: n1 leads in term 4, one server is up."]);
}

#[test]
fn nobody_answers() {
    let silent = ServerAnswer { address: "h:1".into(), status: Err("connection refused".into()) };
    assert_eq!(lines_of(&[silent]), ["! No server answers (h:1: connection refused)."]);
    assert_eq!(lines_of(&[]), ["! No server is known."]);
}

#[test]
fn servers_that_do_not_belong_together() {
    let said = vec![ring("n1", "n1", &["n1"], &[]), ordered("n2", "n2", &["n2"], &[], 0)];
    let expected = "! These servers are not one cluster (n2: cluster roundtable, design raft; \
                    n1: cluster roundtable, design ring).";
    assert_eq!(lines(said), [expected]);
}

#[test]
fn one_of_three_is_dead() {
    let said = ["n1", "n2"].map(|id| ordered(id, "n2", &["n1", "n2"], &["n3"], 5)).into();
    assert_eq!(
        lines(said),
        [
            "✓ You can write: n2 leads in term 4, 2 of 3 voters are up (n1 and n2).",
            "! n3 (h:3) is dead according to n1 and n2: last heartbeat 12 s ago.",
        ]
    );
}

#[test]
fn two_of_three_have_lost_their_logs() {
    let all = ["n1", "n2", "n3"];
    let mut said = all.map(|id| ordered(id, "", &all, &[], 5)).to_vec();
    for status in &mut said {
        status.cluster_id = "00000000000000c1".parse().ok();
        status.order.as_mut().unwrap().wiped = ["n1", "n3"].map(Into::into).into();
    }
    let found = &diagnose(&answers(said))[0];
    let lost = "Nobody can write: of 3 voters only n2 still has the log, which is no majority.";
    assert_eq!(found.what, lost);
    let remedy = found.remedy.as_ref().unwrap();
    assert!(remedy.contains("but n2, and run on its machine: roundtable recover"), "{remedy}");
    assert!(remedy.ends_with("roundtable server --recover 00000000000000c1"), "{remedy}");
}

#[test]
fn a_wiped_voter_does_not_hide_the_missing_one() {
    let mut said = ["n2", "n3"].map(|id| ordered(id, "", &["n2", "n3"], &["n1"], 5)).to_vec();
    for status in &mut said {
        status.cluster_id = "00000000000000c1".parse().ok();
        status.order.as_mut().unwrap().wiped = ["n3"].map(Into::into).into();
    }
    said[0].order.as_mut().unwrap().last += 1;
    let found = &diagnose(&answers(said))[0];
    assert!(
        found.what.ends_with(
            "n3 cannot vote with an empty or outdated disk), 2 are needed; missing: n1."
        ),
        "{found:?}"
    );
    let remedy = found.remedy.as_ref().unwrap();
    assert!(
        remedy.starts_with("Restart n1") && remedy.contains("stop all servers but n2"),
        "{remedy}"
    );
}

#[test]
fn no_majority() {
    let mut said = vec![ordered("n1", "", &["n1"], &["n2", "n3"], 5)];
    said[0].cluster_id = "00000000000000c1".parse().ok();
    let findings = diagnose(&answers(said));
    assert_eq!(
        findings[0].what,
        "Nobody can write: there is no majority. 1 of 3 voters is up (n1), 2 are needed; missing: n2 and n3."
    );
    assert_eq!(
        findings[0].remedy.as_deref(),
        Some(
            "Restart at least 1 of the missing servers (n2 and n3) with their data folders, or repair the network to them. If their disks are lost for good, \
             stop all servers but n1, and run on its machine: roundtable recover (add the --dir of init or join, if there was one). \
             If you start n1 by hand, restart it with the same flags as: roundtable server --recover 00000000000000c1"
        )
    );
    assert_eq!(findings.len(), 3);
    assert_eq!(findings[1].remedy.as_deref(), Some("Restart n2 with its data folder."));
}

#[test]
fn the_best_survivor_has_the_last_entry_of_the_latest_term() {
    // The longer log has entries of an old leader that no majority had.
    let said = [("n1", 9, 3), ("n2", 7, 4), ("n3", 6, 4)].map(|(id, last, last_term)| {
        let mut status = ordered(id, "", &["n1", "n2", "n3"], &["n4", "n5", "n6"], 5);
        status.cluster_id = "00000000000000c1".parse().ok();
        let order = status.order.as_mut().unwrap();
        (order.last, order.last_term) = (last, last_term);
        order.voters.extend(["n4", "n5", "n6"].map(Into::into));
        status
    });
    let remedy = diagnose(&answers(said.into())).remove(0).remedy.unwrap();
    assert!(remedy.contains("stop all servers but n2"), "{remedy}");
}

#[test]
fn an_old_leader_without_a_majority_is_not_believed() {
    let said = vec![ordered("n1", "n1", &["n1"], &["n2", "n3"], 5)];
    assert!(lines(said)[0].starts_with("! Nobody can write: there is no majority."));
}

#[test]
fn an_election_is_under_way() {
    let said = ALL.map(|id| ordered(id, "", &ALL, &[], 5)).into();
    let expected =
        "! Nobody can write now: no leader is known after term 4, although all 3 voters are up.";
    assert_eq!(lines(said), [expected]);
    let said = ALL.map(|id| ring(id, "", &ALL, &[])).into();
    let expected =
        "· No room can be made now: no leader is known. The rooms that exist still work.";
    assert_eq!(lines(said), [expected]);
}

#[test]
fn the_cluster_is_not_founded() {
    let mut status = ordered("n1", "", &["n1"], &[], 0);
    let waits_for =
        Some("the cluster is not founded: 1 of 3 first voters are here (n1)".to_string());
    status.order = Some(OrderStatus { waits_for, ..OrderStatus::default() });
    let expected =
        "! Nobody can write yet: the cluster is not founded: 1 of 3 first voters are here (n1).";
    assert_eq!(lines(vec![status]), [expected]);
}

#[test]
fn a_voter_that_lost_its_log() {
    let mut said: Vec<ClusterStatus> = ALL.map(|id| ordered(id, "n2", &ALL, &[], 90)).into();
    let waits_for = Some("this server is a voter that lost its log".to_string());
    said[0].order.as_mut().unwrap().waits_for = waits_for;
    assert_eq!(lines(said)[1..], ["· n1: this server is a voter that lost its log."]);
}

#[test]
fn a_server_lags() {
    let said = vec![
        ordered("n1", "n2", &ALL, &[], 200),
        ordered("n2", "n2", &ALL, &[], 1404),
        ordered("n3", "n2", &ALL, &[], 1400),
    ];
    assert_eq!(lines(said)[1..], ["· n1 lags 1204 entries behind n2 (200 of 1404)."]);
}

#[test]
fn one_still_follows_an_old_leader_and_one_knows_none() {
    let old = ClusterStatus { term: 3, ..ordered("n1", "n3", &ALL, &[], 5) };
    let said = vec![old, ordered("n2", "n2", &ALL, &[], 5), ordered("n3", "", &ALL, &[], 5)];
    assert_eq!(
        lines(said)[1..],
        [
            "· n1 still follows n3 (term 3), but n2 leads in term 4.",
            "· n3 knows no leader, but n2 leads in term 4: its clients wait.",
        ]
    );
}

#[test]
fn a_removed_server_is_not_said_to_wait_for_a_leader() {
    for last_leader in ["", "n2"] {
        let mut removed = ordered("n3", last_leader, &ALL, &[], 5);
        removed.wait_cause = Some(crate::protocol::Cause::Removed);
        removed.order.as_mut().unwrap().waits_for = Some("removed".into());
        let said =
            vec![ordered("n1", "n2", &ALL, &[], 5), ordered("n2", "n2", &ALL, &[], 5), removed];
        for finding in diagnose(&answers(said.clone())) {
            assert!(!finding.remedy.unwrap().contains("leader"));
        }
        assert_eq!(
            lines(said),
            [
                "! New rooms work only on n1 and n2: n3 was removed from the cluster, but still runs.",
                "· n3: removed.",
            ]
        );
    }
}

#[test]
fn a_ring_in_two_parts() {
    let said = vec![
        ring("n1", "n2", &["n1", "n2"], &["n3"]),
        ring("n2", "n2", &["n1", "n2"], &["n3"]),
        ring("n3", "n3", &["n3"], &["n1", "n2"]),
    ];
    assert_eq!(
        lines(said),
        [
            "! You can write, but the cluster is split into 2 partitions: n1 and n2 with leader n2; n3 with leader n3. \
             Each partition continues separately.",
            "! n1 cannot reach n3, which answers here: the network between them is down.",
            "! n2 cannot reach n3, which answers here: the network between them is down.",
            "! n3 cannot reach n1 and n2, which answer here: the network between them is down.",
            "· n3 is alone: new messages are on its disk only, and unavailable while it is down.",
        ]
    );
}

/// The link between n1 and n3 is cut, and the servers follow these leaders.
fn one_link_cut(leaders: [&str; 3]) -> Vec<ClusterStatus> {
    vec![
        ring("n1", leaders[0], &["n1", "n2"], &["n3"]),
        ring("n2", leaders[1], &ALL, &[]),
        ring("n3", leaders[2], &["n2", "n3"], &["n1"]),
    ]
}

#[test]
fn with_a_cut_link_you_can_write_once_all_reach_the_leader() {
    let verdicts = [
        (["n3", "n3", "n3"], "! New rooms work only on n2 and n3: n1 cannot reach its leader n3."),
        (["", "n3", "n3"], "! New rooms work only on n2 and n3: n1 knows no leader."),
        (
            ["", "n3", ""],
            "! No room can be made now: n1 knows no leader; n2 follows n3, which does not lead; n3 knows no leader.",
        ),
        (["n2", "n2", "n2"], "✓ You can write: n2 leads in term 4, 3 servers are up."),
    ];
    for (leaders, verdict) in verdicts {
        assert_eq!(lines(one_link_cut(leaders))[0], verdict);
    }
}

#[test]
fn a_follower_is_cut_off_from_its_leader_or_still_starts() {
    let mut said = vec![
        ordered("n1", "", &["n1", "n2"], &["n3"], 5),
        ordered("n2", "n3", &ALL, &[], 5),
        ordered("n3", "n3", &["n2", "n3"], &["n1"], 5),
    ];
    assert_eq!(lines(said.clone())[0], "! New rooms work only on n2 and n3: n1 knows no leader.");
    said[0] = ClusterStatus {
        not_ready: Some("it is starting".into()),
        ..ordered("n1", "n3", &ALL, &[], 5)
    };
    let expected =
        "! New rooms work only on n2 and n3: n1 takes no clients, because it is starting.";
    assert_eq!(lines(said)[0], expected);
}

#[test]
fn the_limit_of_rooms_is_reached() {
    for mut status in [ring("n1", "n1", &["n1"], &[]), ordered("n1", "n1", &ALL, &[], 5)] {
        status.limits.insert("rooms".into(), Limit { now: 49, most: 50, refused: 0 });
        assert!(lines(vec![status.clone()])[0].starts_with("✓ You can write"));
        status.limits.insert("rooms".into(), Limit { now: 50, most: 50, refused: 0 });
        let expected = "! No room can be made: the cluster has reached its limit of 50.";
        assert_eq!(lines(vec![status])[0], expected);
    }
}

#[test]
fn a_server_that_others_hear_and_we_do_not() {
    let said = ["n1", "n2"].map(|id| ring(id, "n2", &ALL, &[])).into();
    let expected =
        "· n3 (h:3) does not answer, but other servers can reach it: last heartbeat 20 ms ago.";
    assert_eq!(lines(said)[1..], [expected]);
}

#[test]
fn an_address_where_nobody_is() {
    let mut answers = answers(vec![ring("n1", "n1", &["n1"], &[])]);
    answers.push(ServerAnswer { address: "h:9".into(), status: Err("connection refused".into()) });
    assert_eq!(lines_of(&answers)[1..], ["· h:9 does not answer: connection refused."]);
}

#[test]
fn a_disk_is_full() {
    let mut said: Vec<ClusterStatus> = ALL.map(|id| ordered(id, "n2", &ALL, &[], 90)).into();
    said[1].disk_fault = Some("No space left on device (os error 28)".into());
    let expected = "! n2 cannot write its log (No space left on device (os error 28)): it acknowledges no messages.";
    assert_eq!(lines(said)[1..], [expected]);
}

#[test]
fn messages_wait() {
    let held = HeldBack {
        sender: "bob".into(),
        origin: "n1.3-9f2c".into(),
        count: 7,
        awaited: "n3.1-77aa".into(),
        awaited_count: 4,
        here: 3,
    };
    let room = RoomStatus {
        room_id: "lobby".into(),
        held_back: vec![held.clone(), held],
        unacknowledged: Some(2),
        ..RoomStatus::default()
    };
    let mut status = ring("n2", "n2", &["n2"], &[]);
    status.rooms = vec![room];
    assert_eq!(
        lines(vec![status])[1..],
        [
            "· In room lobby on n2, message 7 of n1.3-9f2c (from bob) waits for message 4 of n3.1-77aa; 3 have \
             arrived; others wait as well.",
            "· In room lobby, 2 messages are not yet acknowledged by n2.",
        ]
    );
}

#[test]
fn a_replica_of_a_room_lags() {
    let room = |messages| RoomStatus {
        room_id: "lobby".into(),
        replicas: vec!["n1".into(), "n2".into()],
        messages,
        ..RoomStatus::default()
    };
    let mut said: Vec<ClusterStatus> =
        ["n1", "n2", "n3"].map(|id| ring(id, "n3", &ALL, &[])).into();
    for (status, messages) in said.iter_mut().zip([900, 1000, 0]) {
        status.rooms = vec![room(messages)];
    }
    assert_eq!(lines(said)[1..], ["· In room lobby, n1 has 900 of the 1000 messages of n2."]);
}

#[test]
fn two_states_differ() {
    let mut said: Vec<ClusterStatus> = ALL.map(|id| ordered(id, "n2", &ALL, &[], 90)).into();
    for (status, digest) in said.iter_mut().zip(["aa", "bb", "aa"]) {
        status.storage = Some(StorageStatus { applied: 90, digest: digest.into(), head: None });
    }
    assert_eq!(
        lines(said)[1..],
        ["! The state after entry 90 differs: aa on n1 and n3, bb on n2."]
    );
}

#[test]
fn a_port_takes_no_connection_and_a_clock_stands_alone() {
    let mut said: Vec<ClusterStatus> = ALL.map(|id| ordered(id, "n2", &ALL, &[], 90)).into();
    said[0].servers[2].healthy = Some(false);
    let reason = "t:123 does not answer".to_string();
    said[1].time = Some(TimeState::Unsynchronised { reason });
    assert_eq!(
        lines(said)[1..],
        [
            "· n3 accepts no new connections from n1.",
            "· n2 uses only its own clock: t:123 does not answer.",
        ]
    );
}

#[test]
fn whoever_is_named_and_was_not_asked_is_asked_next() {
    let status = ring("n1", "n2", &["n1", "n2"], &["n3"]);
    let asked = vec![
        ServerAnswer { address: "other-name:1".into(), status: Ok(status) },
        ServerAnswer { address: "h:3".into(), status: Err("connection refused".into()) },
    ];
    assert_eq!(still_to_ask(&asked), ["h:2"]);
}

#[test]
fn two_disks_of_three_take_no_messages() {
    let mut said: Vec<ClusterStatus> = ALL.map(|id| ordered(id, "n3", &ALL, &[], 90)).into();
    said[0].disk_wait_ms = 7000;
    assert!(lines(said.clone())[0].starts_with("✓ You can write"));
    said[1].disk_fault = Some("no space".into());
    let expected = [
        "! Nobody can write now: all 3 voters are up, but n1 and n2 cannot store messages.",
        "! n1 has been waiting for its disk for 7 s.",
    ];
    assert_eq!(lines(said)[..2], expected);
}

#[test]
fn a_jump_of_the_clock_needs_action_only_if_it_goes_back() {
    use crate::protocol::content::operation::ClockJump;
    let (server, day_ms) = ("n2".to_string(), 86_400_000);
    let quiet =
        ClockJump { server, time_ms: 365 * day_ms, former_ms: 9000, ..ClockJump::default() };
    let waiting = ClockJump { old_messages: 20, ..quiet.clone() };
    let back = ClockJump { time_ms: 0, former_ms: day_ms / 8, ..quiet.clone() };
    let found = [quiet, waiting, back].map(|jump| {
        let mut said: Vec<ClusterStatus> = ALL.map(|id| ordered(id, "n3", &ALL, &[], 90)).into();
        said.iter_mut().for_each(|status| status.operation.clock_jump = Some(jump.clone()));
        lines(said).remove(1)
    });
    let ahead = "The clock of n2 has jumped 365 days ahead, or the chat was off for that long.";
    assert_eq!(found[0], format!("· {ahead}"));
    assert_eq!(
        found[1],
        format!(
            "· {ahead} Until the date is confirmed, retention counts only running time, and so keeps old messages: up to 20."
        )
    );
    assert_eq!(
        found[2],
        "! The clock of n2 has jumped 3 hours back, so new messages get an earlier date."
    );
}

#[test]
fn a_clock_is_wrong() {
    let mut said: Vec<ClusterStatus> = ALL.map(|id| ordered(id, "n3", &ALL, &[], 90)).into();
    (said[0].clock_ms, said[1].clock_ms) = (Some(7_200_000), Some(0));
    assert_eq!(lines(said)[1], "! The clock of n1 is 2 hours ahead of that of n2.");
}

#[test]
fn two_clusters_have_the_same_name() {
    let mut said: Vec<ClusterStatus> = ALL.map(|id| ordered(id, "n3", &ALL, &[], 90)).into();
    for (status, digit) in said.iter_mut().zip(["a", "b"]) {
        status.cluster_id = digit.repeat(16).parse().ok();
    }
    assert!(lines(said)[0].starts_with("! These servers are not one cluster, but have the same"));
}

/// The findings of a server for its metrics, as `name` or, if action is needed, `name!`.
fn own(status: &ClusterStatus) -> Vec<String> {
    let marked = |(name, needs_action): (String, bool)| name + if needs_action { "!" } else { "" };
    own_findings(status).into_iter().map(marked).collect()
}

#[test]
fn a_server_names_the_findings_of_its_own_status() {
    let mut status = ordered("n1", "n2", &ALL, &[], 5);
    assert_eq!(own(&status), [""; 0], "nobody has asked n2 and n3");
    status.time = Some(TimeState::Unsynchronised { reason: "t:123 does not answer".into() });
    status.missing_files = 1;
    assert_eq!(own(&status), ["files_missing!", "time_unsynchronised"]);
    assert_eq!(
        own(&ordered("n1", "", &["n1"], &["n2", "n3"], 5)),
        ["no_majority!", "server_dead!"]
    );
}

#[test]
fn a_server_knows_of_an_unfinished_upgrade_without_asking() {
    let mut status = ordered("n1", "n2", &ALL, &[], 5);
    status.operation.version = Some("0.7.0".into());
    status.operation.oldest_version = Some("0.7.0".into());
    assert_eq!(own(&status), [""; 0]);
    status.operation.oldest_version = Some("0.6.0".into());
    assert_eq!(own(&status), ["upgrade_unfinished!"]);
    let expected = "· An upgrade is not finished: 0.7.0 on n1; 0.6.0 on another server.";
    assert_eq!(lines(vec![status]).last().unwrap(), expected);
}
