//! Display names, one's own password, and devices.

use super::*;
use crate::domain::Token;

#[test]
fn an_account_names_itself_an_admin_anybody_and_only_members_list_all() {
    let mut team = Team::new();
    let [alice, bob, _] = team.users.clone();
    let (guest, operator) = (team.cluster.member("n1", "eve", "lobby"), team.cluster.connect("n2"));
    team.done(&bob, "PERSON", "", json!({"display_name": " Jose\u{301}\n Müller"}));
    assert!(team.take(&alice).contains(&json!({"type": "PEOPLE", "sender_id": "n1"})));
    team.done(&alice, "PERSON", "", json!({"user": "carol", "display_name": "李雷"}));
    team.done(&operator, "PERSON", "", json!({"user": "alice", "display_name": "<b>"}));
    for user in [&bob, &guest] {
        let naming = json!({"user": "carol", "display_name": "x"});
        assert_eq!(team.refused(user, "PERSON", "", naming), "NOT_ALLOWED");
    }
    for bad in ["\u{1b}[2J".into(), "a\u{202e}b".into(), "x".repeat(201)] {
        assert_eq!(team.refused(&bob, "PERSON", "", json!({"display_name": bad})), "INVALID_FIELD");
    }
    let people = team.done(&bob, "PEOPLE", "", json!({}))["people"].clone();
    assert_eq!(
        [0, 1, 2].map(|at| people[at]["display_name"].clone()),
        ["<b>", "José Müller", "李雷"]
    );
    assert_eq!(team.refused(&guest, "PEOPLE", "", json!({})), "NOT_ALLOWED");
    let asked = team.done(&guest, "PEOPLE", "", json!({"names": ["carol", "eve"]}));
    assert_eq!(asked["people"], json!([{"name": "carol", "display_name": "李雷"}]));
    team.check_states();
}

#[test]
fn a_new_password_needs_the_old_one_and_ends_the_other_logins() {
    let mut team = Team::new();
    let log_in = |team: &mut Team, join| {
        let user = team.cluster.connect("n1");
        team.log_in(&user, "bob", join)
    };
    let change = |old| json!({"password": old, "new_password": "a much longer one"});
    assert_eq!(log_in(&mut team, change("wrong")), ["ERROR WRONG_PASSWORD"]);
    assert!(!team.cluster.is_closed(&team.users[1]));
    assert_eq!(log_in(&mut team, change("sesame")), ["ACK"]);
    assert!(team.cluster.is_closed(&team.users[1]));
    assert_eq!(log_in(&mut team, json!({"password": "sesame"})), ["ERROR WRONG_PASSWORD"]);
    assert_eq!(log_in(&mut team, json!({"password": "a much longer one"})), ["ACK"]);
}

#[test]
fn an_account_ends_the_login_of_its_own_device_and_of_no_other() {
    let mut team = Team::new();
    let [_, bob, carol] = team.users.clone();
    let token = Token::new([7; 16]);
    team.done(
        &bob,
        "ACCOUNT",
        "",
        json!({"kind": "remember", "token": token.id(), "device": "Phone"}),
    );
    let phone = team.cluster.connect("n1");
    assert_eq!(team.log_in(&phone, "bob", json!({"password": token.reveal()})), ["ACK"]);
    let device = team.done(&phone, "ACCOUNT", "", json!({"kind": "devices"}))["devices"][0].clone();
    assert_eq!((&device["device"], &device["is_this"]), (&json!("Phone"), &json!(true)));
    let forget = json!({"kind": "forget", "token": device["token"]});
    assert_eq!(team.refused(&carol, "ACCOUNT", "", forget.clone()), "CHANGE_REFUSED");
    assert!(!team.cluster.is_closed(&phone));
    team.done(&bob, "ACCOUNT", "", forget);
    assert!(team.cluster.is_closed(&phone) && !team.cluster.is_closed(&bob));
}
