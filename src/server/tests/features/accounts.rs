//! Passwords, secrets and names.

use super::*;
use crate::domain::Token;
use crate::protocol::Refusal;
use crate::protocol::content::{AccountContent, NewLogin, NewToken, Role};
use crate::server::chat_state::sessions::SESSIONS_MAX;
use crate::server::test_cluster::add_account;

pub(super) fn with_password(session: &str, password: &str) -> ClientJoin {
    ClientJoin { password: Some(password.into()), ..joining(session) }
}

/// A server where `alice` has an account with the password `sesame`.
fn with_alice() -> TestCluster {
    let mut cluster = open();
    cluster.account("n1", "alice", "sesame");
    cluster
}

pub(super) fn token(bits: u8, lasts_ms: Option<u64>) -> (Token, NewToken) {
    let token = Token::new([bits; 16]);
    let id = token.id();
    (token, NewToken { id, lasts_ms })
}

/// The session of `client`, which joined with its password.
pub(super) fn welcomed(cluster: &mut TestCluster, client: &End) -> String {
    let told = cluster.take(client);
    assert_eq!(codes(&told), ["ACK"], "{told:?}");
    let welcome: Welcome = told[0].content.parse().unwrap();
    assert!(welcome.authenticated);
    welcome.session
}

fn answer_heartbeats(cluster: &mut TestCluster, client: &End) {
    if codes(&cluster.take(client)).iter().any(|code| code == "HEARTBEAT") {
        cluster.say(client, Envelope::typed("HEARTBEAT", ""));
    }
}

fn error(cluster: &mut TestCluster, client: &End) -> Refusal {
    let told = cluster.take(client);
    assert!(told.len() == 1 && cluster.is_closed(client), "{told:?}");
    told[0].content.parse().unwrap()
}

#[test]
fn a_wrong_password_creates_no_account_and_the_right_one_is_not_in_the_log() {
    let mut cluster = open();
    let alice = hello(&mut cluster, "alice", &with_password("s", "typo"));
    assert_eq!(error(&mut cluster, &alice).code.as_str(), "WRONG_PASSWORD");
    assert_eq!(tell(&cluster, "n1"), [""; 0]);
    cluster.account("n1", "alice", "sesame");
    let alice = hello(&mut cluster, "alice", &with_password("s", "sesame"));
    assert_eq!(welcomed(&mut cluster, &alice), Secret::named("s").session_id());
    cluster.join(&alice, "lobby", JoinRoom::default());
    cluster.advance(100);
    cluster.chat(&alice, "lobby", "a");
    assert_eq!(got(&mut cluster, &alice), ["ACK", "CHAT a", "ACK a"]);
    cluster.hang_up(&alice);
    let eve = hello(&mut cluster, "alice", &with_password("t", "guess"));
    assert_eq!(error(&mut cluster, &eve).code.as_str(), "WRONG_PASSWORD");
    let eve = hello(&mut cluster, "alice", &joining("t"));
    assert_eq!(error(&mut cluster, &eve).code.as_str(), "PASSWORD_NEEDED");
    let kept = entries(&cluster, "n1").iter().map(|entry| entry.serialize()).collect::<String>();
    assert!(kept.contains("$argon2id$") && !kept.contains("sesame"), "{kept}");
}

#[test]
fn a_password_may_wait_long_for_its_turn_and_then_for_the_others_anew() {
    let mut cluster = with_alice();
    cluster.is_hashing_slow = true;
    let alice = hello(&mut cluster, "alice", &with_password("s", "sesame"));
    cluster.advance(20_000);
    assert!(codes(&cluster.take(&alice)).iter().all(|code| code == "HEARTBEAT"));
    cluster.is_hashing_slow = false;
    cluster.advance(100);
    welcomed(&mut cluster, &alice);
    cluster.is_hashing_slow = true;
    let phone = hello(&mut cluster, "alice", &with_password("t", "sesame"));
    cluster.advance(121_000);
    let told = cluster.take(&phone);
    assert_eq!(codes(&told).last().unwrap(), "ERROR TOO_MANY_LOGINS");
}

#[test]
fn a_password_that_waits_is_not_woken_by_what_others_say() {
    let mut cluster = with_alice();
    cluster.is_hashing_slow = true;
    hello(&mut cluster, "alice", &with_password("s", "sesame"));
    let bob = hello(&mut cluster, "bob", &joining("t"));
    cluster.join(&bob, "lobby", JoinRoom::default());
    cluster.advance(100);
    let before = cluster.resumes;
    cluster.chat(&bob, "lobby", "a");
    assert_eq!(got(&mut cluster, &bob), ["ACK", "ACK", "CHAT a", "ACK a"]);
    assert_eq!(cluster.resumes, before);
}

#[test]
fn without_guests_everyone_needs_an_account_and_nobody_learns_who_has_one() {
    let mut cluster = server(Admission::Accounts);
    cluster.account("n1", "alice", "sesame");
    for name in ["alice", "mallory"] {
        let without = hello(&mut cluster, name, &joining("t"));
        assert_eq!(error(&mut cluster, &without).code.as_str(), "PASSWORD_NEEDED", "{name}");
    }
    let wrong = hello(&mut cluster, "alice", &with_password("t", "guess"));
    let wrong = error(&mut cluster, &wrong);
    let unknown = hello(&mut cluster, "mallory", &with_password("t", "guess"));
    assert_eq!(wrong, error(&mut cluster, &unknown));
    assert_eq!(wrong.reason, "the user name or the password is wrong");
    let alice = hello(&mut cluster, "alice", &with_password("u", "sesame"));
    welcomed(&mut cluster, &alice);
}

#[test]
fn without_guests_the_pause_of_an_address_is_the_same_for_all_names() {
    let mut cluster = server(Admission::Accounts);
    cluster.account("n1", "alice", "sesame");
    let mut log_in = |name: &str, session: &str, password: &str| {
        let (id, conn) = cluster.connect("n1");
        let addr = ([192, 0, 2, 1], 1).into();
        cluster.step(&id, |node, step| node.handle_join(conn, addr, None, step));
        let join = Envelope::typed("CLIENT_JOIN", name).with_id("hello");
        cluster.say(&(id.clone(), conn), join.with_content(&with_password(session, password)));
        got(&mut cluster, &(id, conn))
    };
    assert_eq!(log_in("alice", "s", "sesame"), ["ACK"]);
    for number in 0..60 {
        log_in(&format!("name{number}"), "t", "guess");
    }
    for name in ["alice", "nobody"] {
        assert_eq!(log_in(name, "t", "guess"), ["ERROR TOO_MANY_LOGINS"], "{name}");
    }
}

#[test]
fn a_password_in_a_wrong_field_is_not_quoted() {
    let mut cluster = open();
    let client = cluster.connect("n1");
    let content = serde_json::json!({ "since": "sesame" });
    cluster.say(&client, Envelope::typed("CLIENT_JOIN", "alice").with_content(&content));
    let told: String = cluster.take(&client).iter().map(Envelope::serialize).collect();
    assert!(told.contains("INVALID_FIELD") && !told.contains("sesame"), "{told}");
}

#[test]
fn a_session_that_showed_the_password_comes_back_with_its_secret_alone() {
    let mut cluster = with_alice();
    let alice = hello(&mut cluster, "alice", &with_password("s", "sesame"));
    let session = welcomed(&mut cluster, &alice);
    cluster.hang_up(&alice);
    let alice = hello(&mut cluster, "alice", &joining("s"));
    assert_eq!(welcomed(&mut cluster, &alice), session);
    let told = tell(&cluster, "n1");
    assert_eq!(told[told.len() - 3..], ["CLIENT_JOIN", "CLIENT_LEAVE", "CLIENT_JOIN"]);
    cluster.hang_up(&alice);
    // Another session needs the password, even for the same user. So does this one under another name.
    let eve = hello(&mut cluster, "alice", &joining("t"));
    assert_eq!(error(&mut cluster, &eve).code.as_str(), "PASSWORD_NEEDED");
    let eve = hello(&mut cluster, "eve", &joining("s"));
    assert_eq!(error(&mut cluster, &eve).code.as_str(), "SESSION_EXPIRED");
}

#[test]
fn one_that_was_welcomed_elsewhere_may_wait_for_what_is_committed() {
    let mut cluster = with_alice();
    let other = hello(&mut cluster, "alice", &ClientJoin { since: Some(5), ..joining("t") });
    cluster.advance(4000);
    assert!(codes(&cluster.take(&other)).iter().all(|code| code == "HEARTBEAT"));
    cluster.advance(2000);
    assert_eq!(codes(&cluster.take(&other)).last().unwrap(), "ERROR PASSWORD_NEEDED");
}

#[test]
fn a_name_without_an_account_belongs_to_one_session() {
    let mut cluster = open();
    let alice = hello(&mut cluster, "alice", &joining("s"));
    cluster.take(&alice);
    let eve = hello(&mut cluster, "alice", &joining("t"));
    for _ in 0..30 {
        cluster.advance(100);
        answer_heartbeats(&mut cluster, &alice);
    }
    assert_eq!(codes(&cluster.take(&eve)).last().unwrap(), "ERROR NAME_IN_USE");
    assert!(!cluster.is_closed(&alice));
}

#[test]
fn who_guesses_has_to_pause_and_is_told_how_long() {
    let mut cluster = with_alice();
    cluster.account("n1", "bob", "bobs own");
    let alice = hello(&mut cluster, "alice", &with_password("s", "sesame"));
    welcomed(&mut cluster, &alice);
    let guess = |cluster: &mut TestCluster| {
        let eve = hello(cluster, "alice", &with_password("t", "guess"));
        error(cluster, &eve)
    };
    for _ in 0..4 {
        assert_eq!(guess(&mut cluster).code.as_str(), "WRONG_PASSWORD");
    }
    let refused = guess(&mut cluster);
    assert_eq!((refused.code.as_str(), refused.retry_after_s), ("TOO_MANY_LOGINS", Some(1)));
    assert!(refused.retryable && refused.reason.ends_with("try again in 1 s"), "{refused:?}");
    // Other users are not affected. Neither is she when her session resumes, or if she has a token.
    let bob = hello(&mut cluster, "bob", &with_password("b", "bobs own"));
    welcomed(&mut cluster, &bob);
    cluster.hang_up(&alice);
    let alice = hello(&mut cluster, "alice", &joining("s"));
    welcomed(&mut cluster, &alice);
    cluster.advance(1000);
    assert_eq!(guess(&mut cluster).code.as_str(), "WRONG_PASSWORD");
    let status = cluster.step(&"n1".into(), |node, step| node.status_for_operator("", step));
    let logins = status.logins.unwrap();
    assert_eq!((logins.waiting, logins.refused, logins.wrong), (0, 1, 5));
    let (token, content) = token(1, None);
    let content = AccountContent::Token { name: "alice".parse().unwrap(), token: content };
    assert_eq!(cluster.manage("n1", &content), ["ACCOUNT"]);
    let bot = hello(&mut cluster, "alice", &with_password("v", &token.reveal()));
    welcomed(&mut cluster, &bot);
}

#[test]
fn a_crowd_that_logs_in_delays_the_owner_of_an_account_by_one_check() {
    let mut cluster = with_alice();
    cluster.is_hashing_slow = true;
    let alice = hello(&mut cluster, "alice", &with_password("t", "sesame"));
    for n in 0..50 {
        hello(&mut cluster, &format!("new{n}"), &with_password(&format!("x{n}"), "p"));
    }
    let id = "n1".into();
    for _ in 0..2 {
        let job = cluster.step(&id, |node, _| node.next_hash_job()).unwrap();
        let hashed = job.run(
            &[1; 16],
            &mut crate::server::replicated_log::login::password::HashMemory::default(),
        );
        cluster.step(&id, |node, step| node.hashed(hashed, step));
    }
    cluster.advance(100);
    welcomed(&mut cluster, &alice);
}

#[test]
fn an_invitation_lets_its_owner_choose_a_password_once() {
    let mut cluster = open();
    let (invitation, content) = token(1, Some(60_000));
    let add = |name: &str| AccountContent::Add {
        name: name.parse().unwrap(),
        role: Role::Member,
        login: NewLogin::Invitation(content),
    };
    assert_eq!(cluster.manage("n1", &add("alice")), ["ACCOUNT"]);
    assert_eq!(cluster.manage("n1", &add("alice")), ["ACCOUNT"], "the same request again");
    let choose = |session: &str, new_password: Option<&str>| ClientJoin {
        new_password: new_password.map(Into::into),
        ..with_password(session, &invitation.reveal())
    };
    let alice = hello(&mut cluster, "alice", &choose("s", None));
    assert_eq!(error(&mut cluster, &alice).code.as_str(), "CHOOSE_PASSWORD");
    let alice = hello(&mut cluster, "alice", &choose("s", Some("short")));
    assert_eq!(got(&mut cluster, &alice), ["ERROR INVALID_FIELD"]);
    let alice = hello(&mut cluster, "alice", &choose("s", Some("open sesame")));
    welcomed(&mut cluster, &alice);
    let eve = hello(&mut cluster, "alice", &choose("t", Some("my password")));
    assert_eq!(error(&mut cluster, &eve).code.as_str(), "WRONG_PASSWORD", "it is used up");
    let phone = hello(&mut cluster, "alice", &with_password("u", "open sesame"));
    welcomed(&mut cluster, &phone);
    assert_eq!(cluster.manage("n1", &add("bob")), ["ACCOUNT"]);
    cluster.set_wall_ahead(61_000);
    let carol = cluster.member("n1", "carol", "lobby");
    cluster.chat(&carol, "lobby", "time passes");
    let late = hello(&mut cluster, "bob", &choose("v", Some("open sesame")));
    assert_eq!(error(&mut cluster, &late).code.as_str(), "WRONG_PASSWORD", "it has expired");
}

#[test]
fn what_an_operator_takes_back_ends_the_sessions_that_used_it_and_no_others() {
    let name = || "alice".parse().unwrap();
    let (stolen, content) = token(1, None);
    let (kept, other) = token(2, None);
    let verifier = |password| match add_account("alice", password, Role::Member) {
        AccountContent::Add { login, .. } => login,
        _ => unreachable!("an account is added"),
    };
    // For each change: whether the sessions with the password, the stolen token and the other one stay.
    let table = [
        (
            AccountContent::Revoke { name: name(), token: Some(content.id.to_string()) },
            [true, false, true],
        ),
        (AccountContent::Revoke { name: name(), token: None }, [true, false, false]),
        (AccountContent::Reset { name: name(), login: verifier("another") }, [false; 3]),
        (AccountContent::Disable { name: name(), disabled: true }, [false; 3]),
        (AccountContent::Remove { name: name() }, [false; 3]),
        (AccountContent::Role { name: name(), role: Role::Guest }, [true; 3]),
    ];
    for (change, stay) in table {
        let mut cluster = with_alice();
        for token in [content, other] {
            let add = AccountContent::Token { name: name(), token };
            assert_eq!(cluster.manage("n1", &add), ["ACCOUNT"]);
        }
        let proofs = ["sesame".to_string(), stolen.reveal(), kept.reveal()];
        let logins: Vec<ClientJoin> =
            ["s", "t", "u"].iter().zip(&proofs).map(|(s, proof)| with_password(s, proof)).collect();
        let clients: Vec<End> =
            logins.iter().map(|join| hello(&mut cluster, "alice", join)).collect();
        clients.iter().for_each(|client| _ = welcomed(&mut cluster, client));
        assert_eq!(cluster.manage("n1", &change), ["ACCOUNT"], "{change:?}");
        let stayed: Vec<bool> = clients.iter().map(|client| !cluster.is_closed(client)).collect();
        assert_eq!(stayed, stay, "{change:?}");
        for (join, stays) in logins.iter().zip(stay) {
            let again = hello(&mut cluster, "alice", join);
            let welcome = codes(&cluster.take(&again)) == ["ACK"];
            assert_eq!(welcome, stays, "{change:?}: {join:?}");
        }
    }
}

#[test]
fn a_login_that_was_checked_before_a_reset_does_not_count_after_it() {
    let mut cluster = with_alice();
    cluster.is_hashing_slow = true;
    let eve = hello(&mut cluster, "alice", &with_password("t", "sesame"));
    let job = cluster.step(&"n1".into(), |node, _| node.next_hash_job()).unwrap();
    let AccountContent::Add { name, login, .. } = add_account("alice", "another", Role::Member)
    else {
        unreachable!("an account is added")
    };
    assert_eq!(cluster.manage("n1", &AccountContent::Reset { name, login }), ["ACCOUNT"]);
    let hashed = job
        .run(&[1; 16], &mut crate::server::replicated_log::login::password::HashMemory::default());
    cluster.step(&"n1".into(), |node, step| node.hashed(hashed, step));
    cluster.is_hashing_slow = false;
    cluster.advance(300);
    let told = cluster.take(&eve);
    assert_eq!(codes(&told).last().unwrap(), "ERROR WRONG_PASSWORD");
}

#[test]
fn a_password_counts_for_no_other_name_on_the_same_connection() {
    let mut cluster = with_alice();
    cluster.account("n1", "eve", "of eve");
    cluster.is_hashing_slow = true;
    let eve = hello(&mut cluster, "eve", &with_password("e", "of eve"));
    let job = cluster.step(&"n1".into(), |node, _| node.next_hash_job()).unwrap();
    cluster.advance(121_000);
    assert_eq!(got(&mut cluster, &eve).last().unwrap(), "ERROR TOO_MANY_LOGINS");
    cluster.open(&eve);
    let join = with_password("a", "a guess");
    let join = Envelope::typed("CLIENT_JOIN", "alice").with_id("hello").with_content(&join);
    cluster.say(&eve, join);
    let hashed = job
        .run(&[1; 16], &mut crate::server::replicated_log::login::password::HashMemory::default());
    cluster.step(&"n1".into(), |node, step| node.hashed(hashed, step));
    cluster.is_hashing_slow = false;
    cluster.advance(300);
    assert_eq!(got(&mut cluster, &eve).last().unwrap(), "ERROR WRONG_PASSWORD");
}

#[test]
fn only_admins_and_operators_manage_accounts() {
    let mut cluster = with_alice();
    assert_eq!(cluster.manage("n1", &add_account("root", "sesame", Role::Admin)), ["ACCOUNT"]);
    assert_eq!(
        cluster.manage("n1", &add_account("root", "x", Role::Admin)),
        ["ERROR CHANGE_REFUSED"]
    );
    let ask = |cluster: &mut TestCluster, client: &End, content: &AccountContent| {
        let msg = Envelope::typed("ACCOUNT", "").with_id("m").with_content(content);
        cluster.say(client, msg);
        cluster.advance(100);
        cluster.take(client)
    };
    let list = AccountContent::List { after: None };
    let alice = hello(&mut cluster, "alice", &with_password("s", "sesame"));
    welcomed(&mut cluster, &alice);
    for content in [&list, &add_account("bob", "sesame", Role::Admin)] {
        let told = ask(&mut cluster, &alice, content);
        assert_eq!(codes(&told), ["ERROR NOT_ALLOWED"]);
    }
    let root = hello(&mut cluster, "root", &with_password("r", "sesame"));
    welcomed(&mut cluster, &root);
    let told = ask(&mut cluster, &root, &add_account("bob", "sesame", Role::Moderator));
    assert_eq!(told[0].content.parse::<AccountContent>().unwrap(), AccountContent::Done);
    let told = ask(&mut cluster, &root, &list);
    let AccountContent::Listed { accounts, next: None } = told[0].content.parse().unwrap() else {
        panic!("{told:?}")
    };
    let accounts: Vec<_> = accounts.iter().map(|it| (it.name.as_str(), it.role)).collect();
    let expected = [("alice", Role::Member), ("bob", Role::Moderator), ("root", Role::Admin)];
    assert_eq!(accounts, expected);
    // Without a key, an operator has to be on the same machine.
    let far = (crate::domain::NodeId::from("n1"), crate::network::ConnId(999));
    cluster.step(&far.0, |node, step| {
        node.handle_join(far.1, ([10, 0, 0, 1], 9).into(), None, step);
    });
    let told = ask(&mut cluster, &far, &list);
    assert_eq!(codes(&told), ["ERROR KEY_NEEDED"]);
}

#[test]
fn a_guest_loses_a_name_that_becomes_an_account() {
    let mut cluster = open();
    let early = cluster.member("n1", "alice", "lobby");
    cluster.chat(&early, "lobby", "a");
    cluster.take(&early);
    cluster.account("n1", "alice", "sesame");
    assert_eq!(got(&mut cluster, &early), ["ERROR PASSWORD_NEEDED"]);
    assert!(cluster.is_closed(&early));
    let alice = hello(&mut cluster, "alice", &with_password("s", "sesame"));
    welcomed(&mut cluster, &alice);
}

#[test]
fn an_account_has_only_so_many_sessions_even_if_they_log_in_at_once() {
    let mut cluster = with_alice();
    let (token, content) = token(1, None);
    let content = AccountContent::Token { name: "alice".parse().unwrap(), token: content };
    assert_eq!(cluster.manage("n1", &content), ["ACCOUNT"]);
    let log_in = |cluster: &mut TestCluster, n: usize| {
        hello(cluster, "alice", &with_password(&format!("s{n}"), &token.reveal()))
    };
    cluster.set_syncing("n1", false);
    let many: Vec<End> = (0..SESSIONS_MAX + 5).map(|n| log_in(&mut cluster, n)).collect();
    cluster.set_syncing("n1", true);
    cluster.advance(100);
    let told: Vec<_> = many.iter().map(|client| got(&mut cluster, client)).collect();
    let count = |wanted: &str| told.iter().filter(|codes| **codes == [wanted]).count();
    assert_eq!((count("ACK"), count("ERROR TOO_MANY_LOGINS")), (SESSIONS_MAX, 5), "{told:?}");
    let late = log_in(&mut cluster, SESSIONS_MAX + 5);
    assert_eq!(error(&mut cluster, &late).code.as_str(), "TOO_MANY_LOGINS");
    let status = cluster.step(&"n1".into(), |node, step| node.status_for_operator("", step));
    assert_eq!(status.logins.unwrap().refused, 6);
    let known = told.iter().position(|codes| *codes == ["ACK"]).unwrap();
    cluster.hang_up(&many[known]);
    let again = log_in(&mut cluster, known);
    welcomed(&mut cluster, &again);
}

#[test]
fn a_notice_about_a_user_counts_for_each_session_in_each_room_once() {
    let mut cluster = with_alice();
    let mut sessions = Vec::new();
    for session in ["s", "t", "u"] {
        let alice = hello(&mut cluster, "alice", &with_password(session, "sesame"));
        sessions.push(welcomed(&mut cluster, &alice));
        for room_id in ["lobby", "kitchen"] {
            cluster.join(&alice, room_id, JoinRoom::default());
        }
    }
    cluster.member("n1", "bob", "lobby");
    cluster.advance(100);
    let told = cluster.step(&"n1".into(), |node, _| node.count_acquaintances(&sessions[0]));
    assert_eq!(told, 4 + 3);
}

#[test]
fn a_change_that_arrives_after_a_later_one_does_nothing() {
    let mut cluster = with_alice();
    let applied =
        |cluster: &TestCluster| cluster.node("n1").log_engine().unwrap().storage.applied();
    let set = |cluster: &mut TestCluster, role, known| {
        let change = AccountContent::Role { name: "alice".parse().unwrap(), role };
        let mut msg = Envelope::typed("ACCOUNT", "").with_id("a").with_content(&change);
        msg.position = Some(Position::Sequence(known));
        let operator = cluster.connect("n1");
        cluster.say(&operator, msg);
        cluster.advance(300);
        got(cluster, &operator).concat()
    };
    let first = applied(&cluster);
    assert_eq!(set(&mut cluster, Role::Admin, first), "ACCOUNT");
    let second = applied(&cluster);
    assert_eq!(set(&mut cluster, Role::Member, second), "ACCOUNT");
    assert_eq!(set(&mut cluster, Role::Admin, first), "ERROR NOT_READY");
    let alice = cluster.node("n1").log_engine().unwrap().storage.account("alice").unwrap();
    assert_eq!(alice.role, Role::Member);
}
