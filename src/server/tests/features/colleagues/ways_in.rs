//! The proof that each way into an account needs.

use super::*;
use crate::domain::Token;

const MINUTE_MS: u64 = 60_000;

fn id(bits: u8) -> Value {
    json!(Token::new([bits; 16]).id())
}

/// alice's session in a browser that has just logged in.
fn browser(team: &mut Team) -> End {
    let alice = team.users[0].clone();
    team.done(&alice, "ACCOUNT", "", json!({"kind": "remember", "token": id(1)}));
    let browser = team.cluster.connect("n2");
    let login =
        json!({"password": Token::new([1; 16]).reveal(), "secret": Secret::named("browser")});
    assert_eq!(team.log_in(&browser, "alice", login), ["ACK"]);
    browser
}

fn changes_of_own_account() -> [(&'static str, Value); 6] {
    [
        ("MAIL", json!({"kind": "set", "email": "a@example.org"})),
        ("MAIL", json!({"kind": "remove"})),
        ("LOGIN", json!({"kind": "token", "token": id(2), "device": "IRC"})),
        ("ACCOUNT", json!({"kind": "link", "token": id(3)})),
        ("LOGIN", json!({"kind": "require", "name": "alice", "required": false})),
        (
            "ACCOUNT",
            json!({"kind": "reset", "name": "alice", "login": {"invitation": {"id": id(5)}}}),
        ),
    ]
}

fn changes_of_other_accounts() -> [(&'static str, Value); 6] {
    let invitation = json!({"invitation": {"id": id(6)}});
    [
        ("ACCOUNT", json!({"kind": "add", "name": "dora", "role": "member", "login": invitation})),
        ("ACCOUNT", json!({"kind": "token", "name": "dora", "token": {"id": id(6)}})),
        ("ACCOUNT", json!({"kind": "role", "name": "bob", "role": "admin"})),
        ("ACCOUNT", json!({"kind": "disable", "name": "bob", "disabled": false})),
        ("ACCOUNT", json!({"kind": "reset", "name": "carol", "login": invitation})),
        ("TEAM", json!({"kind": "invite", "id": id(8), "lasts_ms": 86_400_000, "uses": 5})),
    ]
}

#[test]
fn the_own_account_changes_only_on_a_connection_that_has_given_the_password() {
    let mut team = Team::new();
    let (browser, alice) = (browser(&mut team), team.users[0].clone());
    let resumed = team.cluster.connect("n3");
    team.log_in(&resumed, "alice", json!({"password": "sesame", "secret": Secret::named("phone")}));
    let again = team.cluster.connect("n2");
    team.log_in(&again, "alice", json!({"secret": Secret::named("phone"), "connection": 2}));
    for (kind, content) in changes_of_own_account() {
        for session in [&browser, &again] {
            assert_eq!(
                team.refused(session, kind, "", content.clone()),
                "PROOF_NEEDED",
                "{content}"
            );
        }
        // A reset ends the session that has asked for it, before its answer.
        let frames = team.send(&alice, kind, "", content.clone());
        let code = if content["kind"] == "reset" { json!("PASSWORD_NEEDED") } else { Value::Null };
        assert_eq!(frames[0]["content"]["code"], code, "{content}");
    }
}

#[test]
fn a_browser_opens_other_accounts_only_for_ten_minutes_and_a_renewal_is_no_login() {
    let mut team = Team::new();
    let browser = browser(&mut team);
    team.leap(9 * MINUTE_MS);
    for (kind, content) in changes_of_other_accounts() {
        team.done(&browser, kind, "", content);
    }
    for minutes in [11, 13 * 60] {
        team.leap(minutes * MINUTE_MS);
        team.done(&browser, "ACCOUNT", "", json!({"kind": "remember"}));
        for (kind, content) in changes_of_other_accounts() {
            assert_eq!(
                team.refused(&browser, kind, "", content.clone()),
                "PROOF_NEEDED",
                "{content}"
            );
        }
    }
    team.done(&browser, "ACCOUNT", "", json!({"kind": "disable", "name": "bob", "disabled": true}));
    team.check_states();
}
