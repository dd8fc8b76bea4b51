//! Logins that last, as a browser keeps them.

use serde_json::{Value, json};

use super::accounts::{welcomed, with_password};
use super::*;
use crate::domain::Token;
use crate::protocol::content::{AccountContent, NewLogin, NewToken};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

fn ask(cluster: &mut TestCluster, client: &End, content: Value) -> Vec<String> {
    let id = format!("m{}", entries(cluster, "n1").len());
    cluster.say(client, Envelope::typed("ACCOUNT", "").with_id(id).with_content(&content));
    cluster.advance(100);
    got(cluster, client)
}

/// A server where alice has logged in with her password, and has let the token that is returned last.
fn remembered() -> (TestCluster, String) {
    let mut cluster = open();
    cluster.account("n1", "alice", "sesame");
    let form = hello(&mut cluster, "alice", &with_password("form", "sesame"));
    welcomed(&mut cluster, &form);
    let token = Token::new([7; 16]);
    let told = ask(&mut cluster, &form, json!({ "kind": "remember", "token": token.id() }));
    assert_eq!(told, ["ACCOUNT"]);
    cluster.hang_up(&form);
    (cluster, token.reveal())
}

fn tab(cluster: &mut TestCluster, session: &str, token: &str) -> End {
    let tab = hello(cluster, "alice", &with_password(session, token));
    welcomed(cluster, &tab);
    tab
}

fn assert_refused(cluster: &mut TestCluster, token: &str) {
    let late = hello(cluster, "alice", &with_password("late", token));
    assert_eq!(got(cluster, &late), ["ERROR WRONG_PASSWORD"]);
}

/// Lets the clock jump to `day`, and the log time with it.
fn go_to_day(cluster: &mut TestCluster, day: u64) {
    cluster.set_wall_ahead(day * DAY_MS);
    cluster.account("n1", &format!("day{day}"), "sesame");
}

#[test]
fn a_login_lasts_for_30_days_after_its_last_use() {
    let (mut cluster, token) = remembered();
    let first = tab(&mut cluster, "first", &token);
    let before = entries(&cluster, "n1").len();
    assert_eq!(ask(&mut cluster, &first, json!({ "kind": "remember" })), ["ACCOUNT"]);
    assert_eq!(entries(&cluster, "n1").len(), before, "a fresh login needs no renewal");
    cluster.hang_up(&first);
    for day in [29, 58] {
        go_to_day(&mut cluster, day);
        let later = tab(&mut cluster, &format!("day {day}"), &token);
        assert_eq!(ask(&mut cluster, &later, json!({ "kind": "remember" })), ["ACCOUNT"]);
        cluster.hang_up(&later);
    }
    go_to_day(&mut cluster, 89);
    assert_refused(&mut cluster, &token);
}

#[test]
fn a_logout_ends_the_login_in_all_tabs() {
    let (mut cluster, token) = remembered();
    let [one, other] = ["one", "other"].map(|session| tab(&mut cluster, session, &token));
    ask(&mut cluster, &one, json!({ "kind": "forget" }));
    assert_eq!(got(&mut cluster, &other), ["ERROR PASSWORD_NEEDED"]);
    assert_refused(&mut cluster, &token);
}

#[test]
fn a_reset_and_a_revocation_end_the_login() {
    let name = || "alice".parse().unwrap();
    let login = NewLogin::Invitation(NewToken { id: Token::new([1; 16]).id(), lasts_ms: None });
    for change in [
        AccountContent::Reset { name: name(), login },
        AccountContent::Revoke { name: name(), token: None },
    ] {
        let (mut cluster, token) = remembered();
        let open = tab(&mut cluster, "open", &token);
        assert_eq!(cluster.manage("n1", &change), ["ACCOUNT"]);
        assert_eq!(got(&mut cluster, &open), ["ERROR PASSWORD_NEEDED"]);
        assert_refused(&mut cluster, &token);
    }
}

#[test]
fn neither_a_guest_nor_the_token_of_a_bot_makes_a_login_last() {
    let (mut cluster, _) = remembered();
    let of_bot = Token::new([2; 16]);
    let token = NewToken { id: of_bot.id(), lasts_ms: None };
    cluster.manage("n1", &AccountContent::Token { name: "alice".parse().unwrap(), token });
    let clients = [tab(&mut cluster, "bot", &of_bot.reveal()), cluster.client("n1", "guest")];
    for client in &clients {
        cluster.take(client);
        let remember = json!({ "kind": "remember", "token": Token::new([3; 16]).id() });
        for content in [remember, json!({ "kind": "forget" })] {
            assert_eq!(ask(&mut cluster, client, content), ["ERROR NOT_ALLOWED"]);
        }
    }
}
