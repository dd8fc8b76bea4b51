//! `roundtable user` with real servers: one account on two devices, a stolen token, and a forgotten password.

use std::time::Duration;

use roundtable::domain::Secret;
use roundtable::protocol::content::{ClientJoin, Position};
use roundtable::protocol::{Envelope, Refusal};

use crate::support::cluster::Cluster;
use crate::support::wire::{End, Framing, RawClient};
use crate::support::{ROOM, run};

/// Runs `roundtable user` at the server at `index`, with `typed` as its standard input. Returns the exit code, standard
/// output and standard error.
fn user(
    cluster: &Cluster,
    index: usize,
    words: &[&str],
    typed: &str,
) -> (Option<i32>, String, String) {
    let address = cluster.address(index).to_string();
    let output = run(&[&["user"], words, &["--connect", &address]].concat(), typed);
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code(), text(output.stdout), text(output.stderr))
}

/// The same; panics unless the command succeeds. Returns standard output.
pub(crate) fn done(cluster: &Cluster, index: usize, words: &[&str], typed: &str) -> String {
    let (code, out, err) = user(cluster, index, words, typed);
    assert_eq!(code, Some(0), "{words:?}: {out}{err}");
    out
}

/// Connects as `alice` with a session of her device. Returns the error code if the server refuses.
pub(crate) fn log_in(
    cluster: &Cluster,
    index: usize,
    device: &str,
    password: Option<&str>,
) -> Result<RawClient, String> {
    let mut client = RawClient::connect(cluster.address(index), Framing::Lines);
    let secret = Some(Secret::named(device));
    let password = password.map(Into::into);
    let join = ClientJoin { secret, password, ..ClientJoin::default() };
    client.name = "alice".into();
    client.send(&client.message("CLIENT_JOIN", "hello").with_content(&join));
    let answer = client.expect("an answer to CLIENT_JOIN");
    match answer.content.parse::<Refusal>() {
        Ok(error) => Err(error.code.to_string()),
        Err(_) => Ok(client),
    }
}

/// Waits until the server closes the connection of a session whose login is over.
fn wait_logged_out(client: &mut RawClient) {
    let error = client.wait_for("the end of the login", |msg| msg.type_name() == "ERROR");
    assert_eq!(error.content.parse::<Refusal>().unwrap().code.as_str(), "PASSWORD_NEEDED");
    client.expect_closed();
}

fn position(chat: &Envelope) -> Position {
    chat.position.clone().unwrap()
}

#[test]
fn an_account_has_many_devices_and_an_operator_takes_back_what_was_stolen() {
    let cluster = Cluster::start(3, &["--design", "raft", "--log", "trace"]);
    done(&cluster, 0, &["add", "alice", "--role", "admin"], "open sesame\n");
    let (code, _, err) = user(&cluster, 1, &["add", "alice"], "another one\n");
    assert_eq!(code, Some(1));
    assert!(err.contains("there is an account with this name already"), "{err}");

    // A laptop and a phone, on two servers: each sees every message once, and resumes on a third one.
    let mut laptop = log_in(&cluster, 0, "laptop", Some("open sesame")).unwrap();
    let mut phone = log_in(&cluster, 1, "phone", Some("open sesame")).unwrap();
    laptop.join_room(ROOM, 0);
    phone.join_room(ROOM, 0);
    laptop.chat(ROOM, "a", "from the laptop");
    assert_eq!(phone.texts(1), ["from the laptop"]);
    phone.chat(ROOM, "b", "from the phone");
    assert_eq!(laptop.texts(2), ["from the laptop", "from the phone"]);
    let seen = position(&phone.chats(1)[0]);
    drop(phone);
    laptop.chat_acked(ROOM, "c", "later");
    let mut phone = log_in(&cluster, 2, "phone", None).unwrap();
    phone.resume_room(ROOM, seen);
    assert_eq!(phone.texts(1), ["later"]);
    phone.expect_no_chat();

    // A stolen token stops working on every server.
    let token = done(&cluster, 2, &["token", "alice", "--for", "30d"], "");
    let token = token.trim();
    let mut thieves: Vec<RawClient> = (0..3)
        .map(|index| log_in(&cluster, index, &format!("thief {index}"), Some(token)).unwrap())
        .collect();
    done(&cluster, 1, &["revoke", "alice"], "");
    thieves.iter_mut().for_each(wait_logged_out);
    for index in 0..3 {
        let refused = log_in(&cluster, index, "thief", Some(token)).err();
        assert_eq!(refused.as_deref(), Some("WRONG_PASSWORD"));
        let refused = log_in(&cluster, index, "thief 0", None).err();
        assert_eq!(refused.as_deref(), Some("PASSWORD_NEEDED"), "the session is over, too");
    }
    assert_eq!(laptop.next(Duration::from_millis(100)).err(), Some(End::Silent), "she stays");

    // An admin resets a forgotten password.
    done(&cluster, 0, &["passwd", "alice"], "a new one\n");
    wait_logged_out(&mut laptop);
    wait_logged_out(&mut phone);
    assert_eq!(log_in(&cluster, 1, "x", Some("open sesame")).err().unwrap(), "WRONG_PASSWORD");
    log_in(&cluster, 1, "x", Some("a new one")).unwrap();

    let list = done(&cluster, 2, &["list"], "");
    assert!(list.contains("alice    admin  password  -"), "{list}");
    for server in &cluster.servers {
        let log = server.log();
        for secret in ["open sesame", "a new one", token] {
            assert!(!log.contains(secret), "{secret} is in the log of {}", server.id);
        }
    }
}

#[test]
fn the_design_ring_says_that_it_has_no_accounts() {
    let cluster = Cluster::start(1, &[]);
    let (code, _, err) = user(&cluster, 0, &["add", "alice", "--invite"], "");
    assert_eq!(code, Some(1));
    assert!(err.contains("has no accounts; start all servers with --design raft"), "{err}");
}
