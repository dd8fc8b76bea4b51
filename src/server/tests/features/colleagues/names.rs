//! Titles and display names, where servers could disagree about them.

use super::*;

#[test]
fn a_server_that_lacks_a_new_title_makes_no_twin() {
    for (kind, room, content) in [
        ("ROOM", "", json!({"title": "payroll"})),
        ("ROOM", "lobby", json!({"title": "PAYROLL"})),
        ("JOIN_ROOM", "payroll", json!({})),
        ("CREATE", "payroll", json!({"members": []})),
        ("ACCOUNT", "", json!({"kind": "access", "room": "payroll", "change": "read_only"})),
    ] {
        let mut team = Team::new();
        let [alice, _, carol] = team.users.clone();
        team.done(&carol, "ROOM", "", json!({"title": "money", "private": true}));
        team.cluster.stall("n3", "n1", true);
        let rename = Envelope::typed("ROOM", "").with_id("rename").in_room("money");
        team.cluster.say(&carol, rename.with_content(&json!({"title": "Payroll"})));
        team.cluster.advance(20);
        let early = team.send_as(&alice, "twin", (kind, room, content));
        assert!(early.iter().all(|it| it["message_id"] != "twin"), "{kind}: {early:?}");
        team.cluster.stall("n3", "n1", false);
        team.cluster.advance(300);
        let told = team.take(&alice);
        assert!(
            told.iter().any(|it| it["message_id"] == "twin" && it["type"] == "ERROR"),
            "{kind}: {told:?}"
        );
        let asked = json!({"of": "room", "names": ["payroll"], "prefer": "neither"});
        assert_eq!(team.done(&alice, "RESOLVE", "", asked)["found"], json!([{"ids": ["money"]}]));
    }
}

#[test]
fn a_server_that_starts_from_a_snapshot_finds_the_same_mentions() {
    let mut team = Team::new();
    let [alice, _, carol] = team.users.clone();
    team.done(&carol, "PERSON", "", json!({"display_name": "Bob Ross"}));
    (0..3).for_each(|_| team.fill(&alice));
    let index = team.say(&alice, "lobby", "@Bob Ross, please");
    assert_eq!(team.done(&carol, "INBOX", "", json!({}))["items"][0]["index"], index);
    team.check_states();
    let state = &team.cluster.node("n2").log_engine().unwrap().storage;
    assert_eq!(state.people.named("bob ross", |_| true), ["carol"]);
    assert!(state.marks.inbox("bob").is_empty());
}
