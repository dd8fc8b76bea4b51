//! Invalid input gets a clear error, causes no loss, and does not affect other clients.

use std::time::{Duration, Instant};

use crate::support::cluster::Cluster;
use crate::support::wire::{Framing, RawClient, framed};
use crate::support::{DEADLINE, wait_until};
use roundtable::domain::ids::Name;
use roundtable::protocol::{Envelope, Refusal};
use serde_json::json;

// ---------------------------------------------------------------- frames

#[test]
fn invalid_json_is_named_and_ends_the_connection_in_both_framings() {
    let cluster = Cluster::start(1, &[]);
    for framing in [Framing::Lines, Framing::Prefixed] {
        for body in
            ["{nonsense", "{\"type\":\"STATUS\"", "{\"type\":\"STATUS\"} {}", "{\"a\":\"\u{1}\"}"]
        {
            let mut client = RawClient::connect(cluster.address(0), framing);
            client.send_frame(body);
            let (_, error) = client.expect_error("INVALID_JSON");
            assert!(error.reason.starts_with("not a JSON message: "), "{}", error.reason);
            client.expect_closed();
        }
        // Also after the first frame of a connection.
        let mut client = RawClient::join_framed(cluster.address(0), "ann", framing);
        client.send_frame("[1, 2]");
        client.expect_error("INVALID_JSON");
        client.expect_closed();
    }
    cluster.assert_serves();
}

#[test]
fn bytes_that_are_not_utf_8_are_invalid_json() {
    let cluster = Cluster::start(1, &[]);
    for framing in [Framing::Lines, Framing::Prefixed] {
        let mut client = RawClient::connect(cluster.address(0), framing);
        client.send_bytes(&framed(framing, b"{\"type\":\"STATUS\",\"sender_id\":\"\xff\xfe\"}"));
        client.expect_error("INVALID_JSON");
        client.expect_closed();
    }
    cluster.assert_serves();
}

#[test]
fn bytes_that_are_neither_framing_are_named_with_the_two_that_are() {
    let cluster = Cluster::start(1, &[]);
    for (bytes, named) in [
        (&b"SELECT 1;\n"[..], "0x53"),
        (&b"hello\n"[..], "0x68"),
        (&b"\xff\xff\xff\xff"[..], "0xff"),
        (&b" {\"type\":\"STATUS\"}\n"[..], "0x20"),
    ] {
        let mut client = RawClient::connect(cluster.address(0), Framing::Lines);
        client.send_bytes(bytes);
        let (_, error) = client.expect_error("INVALID_FRAMING");
        let wanted = format!("the first byte {named} starts no known framing; send JSON lines");
        assert!(error.reason.starts_with(&wanted), "{}", error.reason);
        client.expect_closed();
    }
    cluster.assert_serves();
}

#[test]
fn a_frame_over_the_limit_is_refused_with_both_sizes() {
    let cluster = Cluster::start(1, &["--frame-bytes-max", "5000"]);
    let mut client = RawClient::connect(cluster.address(0), Framing::Prefixed);
    client.send_bytes(&6000_u32.to_be_bytes());
    let (_, error) = client.expect_error("FRAME_TOO_LONG");
    assert_eq!(error.reason, "frame of 6000 bytes exceeds the limit of 5000");
    client.expect_closed();

    // A line is refused as soon as it is too long, whether or not it ends, and however much data follows.
    for size in [6000, 400_000] {
        let mut client = RawClient::join(cluster.address(0), &format!("long-{size}"));
        client.send_bytes(&vec![b'{'; size]);
        let (_, error) = client.expect_error("FRAME_TOO_LONG");
        assert!(error.reason.ends_with("exceeds the limit of 5000"), "{}", error.reason);
        client.end();
        client.expect_closed();
    }
    // A frame within the limit is accepted.
    let mut client = RawClient::join(cluster.address(0), "ann");
    client.join_room("lobby", 0);
    client.chat_acked("lobby", "long", &"x".repeat(4000));
    cluster.assert_serves();
}

#[test]
fn a_frame_of_the_default_limit_is_taken_and_one_byte_more_is_not() {
    let cluster = Cluster::start(1, &[]);
    for framing in [Framing::Lines, Framing::Prefixed] {
        let mut client = RawClient::join_framed(cluster.address(0), "ann", framing);
        client.join_room("lobby", 0);
        let empty = client.chat_message("lobby", "long", "").serialize().len();
        let text = "x".repeat(1024 * 1024 - empty);
        client.chat_acked("lobby", "long", &text);
        client.chat("lobby", "long", &format!("{text}x"));
        let answer = client.wait_for("the ERROR", |msg| msg.type_name() == "ERROR");
        let error: Refusal = answer.content.parse().unwrap();
        let wanted = "frame of 1048577 bytes exceeds the limit of 1048576";
        assert_eq!((error.code.as_str(), error.reason.as_str()), ("FRAME_TOO_LONG", wanted));
        client.expect_closed();
    }
    cluster.assert_serves();
}

#[test]
fn who_has_not_joined_may_send_short_frames_only_and_a_client_long_ones_at_once() {
    let cluster = Cluster::start(1, &[]);
    let mut stranger = RawClient::connect(cluster.address(0), Framing::Prefixed);
    stranger.send_bytes(&16_385_u32.to_be_bytes());
    let (_, error) = stranger.expect_error("FRAME_TOO_LONG");
    assert_eq!(error.reason, "frame of 16385 bytes exceeds the limit of 16384");
    stranger.expect_closed();
    // Without waiting for an answer, so that the server may read the long frame together with the first one.
    for framing in [Framing::Lines, Framing::Prefixed] {
        let mut client = RawClient::connect(cluster.address(0), framing);
        let join = r#"{"type":"CLIENT_JOIN","sender_id":"ann"}"#;
        let room = r#"{"type":"JOIN_ROOM","room_id":"lobby"}"#;
        let text = "x".repeat(200_000);
        let chat = format!(
            r#"{{"type":"CHAT","message_id":"{framing:?}","room_id":"lobby","content":"{text}"}}"#
        );
        let frames = [join, room, &chat].map(|body| framed(framing, body.as_bytes()));
        client.send_bytes(&frames.concat());
        client.wait_ack(&format!("{framing:?}"));
    }
    cluster.assert_serves();
}

#[test]
fn a_connection_that_says_something_and_then_nothing_is_closed_after_ten_seconds() {
    let cluster = Cluster::start(1, &[]);
    let begin = Instant::now();
    let mut asked = RawClient::connect(cluster.address(0), Framing::Lines);
    asked.status();
    let mut half_said = RawClient::connect(cluster.address(0), Framing::Lines);
    half_said.send_bytes(b"{\"type\":\"CLIENT_JO");
    let mut announced = RawClient::connect(cluster.address(0), Framing::Prefixed);
    announced.send_bytes(&[0, 0]);
    let mut spare = RawClient::connect(cluster.address(0), Framing::Lines);
    for client in [&mut asked, &mut half_said, &mut announced] {
        let (_, error) = client.expect_error("HELLO_TIMEOUT");
        let wanted = "no CLIENT_JOIN (from a client) or HELLO (from a server) arrived within 10 s";
        assert!(error.reason.contains(wanted), "{}", error.reason);
        client.expect_closed();
    }
    assert!(begin.elapsed() >= Duration::from_secs(10), "too early: {:?}", begin.elapsed());
    // It may be a browser's, so it gets no message.
    spare.expect_closed();
    cluster.assert_serves();
}

#[test]
fn a_connection_that_closes_without_a_word_is_no_news() {
    let cluster = Cluster::start(1, &[]);
    let before = cluster.servers[0].log();
    for _ in 0..20 {
        drop(RawClient::connect(cluster.address(0), Framing::Lines));
    }
    assert_eq!(cluster.servers[0].log(), before, "a health check leaves no line in the log");
    cluster.assert_serves();
}

// ---------------------------------------------------------------- requests

/// Sends invalid frames to one server, after CLIENT_JOIN or as the first frame of a new connection.
struct Refusals {
    cluster: Cluster,
    joined: RawClient,
}

impl Refusals {
    fn new() -> Self {
        let cluster = Cluster::start(1, &[]);
        let mut joined = RawClient::join(cluster.address(0), "ann");
        joined.join_room("lobby", 0);
        Self { cluster, joined }
    }

    /// Checks that `frame` from a joined client is refused, and that the connection stays open.
    fn of_client(&mut self, frame: &str, code: &str, reason: &str) {
        self.joined.send_frame(frame);
        let (id, error) = self.joined.expect_error(code);
        assert_eq!((id.as_str(), error.reason.as_str()), ("m", reason), "{frame}");
        self.joined.chat_acked("lobby", "good", "still here");
    }

    /// Checks that `frame` as the first frame of a connection is refused, and that CLIENT_JOIN still works after it.
    fn of_stranger(&mut self, frame: &str, code: &str, reason: &str) {
        let mut stranger = RawClient::connect(self.cluster.address(0), Framing::Lines);
        stranger.send_frame(frame);
        let (id, error) = stranger.expect_error(code);
        assert_eq!((id.as_str(), error.reason.as_str()), ("m", reason), "{frame}");
        let answer = stranger.say_join("eve", "eve's-session");
        assert_eq!(answer.type_name(), "ACK", "{}", answer.serialize());
    }
}

#[test]
fn an_unknown_type_is_named_and_the_connection_goes_on() {
    let mut refusals = Refusals::new();
    let frame = r#"{"message_id":"m","type":"SHOUT"}"#;
    refusals.of_client(frame, "UNKNOWN_TYPE", "unknown type \"SHOUT\"");
    refusals.of_stranger(frame, "UNKNOWN_TYPE", "unknown type \"SHOUT\"");
    let frame = r#"{"message_id":"m","type":["CHAT"]}"#;
    refusals.of_client(frame, "UNKNOWN_TYPE", "unknown type \"[\\\"CHAT\\\"]\"");
    refusals.cluster.assert_serves();
}

#[test]
fn a_known_type_in_the_wrong_place_is_refused() {
    let mut refusals = Refusals::new();
    for name in ["HELLO", "ELECTION", "SYNC", "METADATA_UPDATE", "CLIENT_JOIN", "ACK", "ERROR"] {
        let frame = format!(r#"{{"message_id":"m","type":"{name}","content":{{}}}}"#);
        // In memory, this type also carries those for teams.
        let shown = if name == "METADATA_UPDATE" { "METADATA_UPDATE" } else { name };
        let reason = format!("clients cannot send {shown}");
        refusals.of_client(&frame, "UNEXPECTED_TYPE", &reason);
    }
    for name in ["CHAT", "JOIN_ROOM", "LEAVE_ROOM", "ELECTION", "SYNC", "ACK"] {
        let frame = format!(r#"{{"message_id":"m","type":"{name}"}}"#);
        let reason = format!("{name} came before CLIENT_JOIN; send CLIENT_JOIN first");
        refusals.of_stranger(&frame, "JOIN_FIRST", &reason);
    }
    refusals.cluster.assert_serves();
}

#[test]
fn a_missing_field_is_named() {
    let mut refusals = Refusals::new();
    let missing = |field: &str| format!("the field {field:?} is missing");
    for (frame, field) in [
        (r#"{"message_id":"m"}"#, "type"),
        (r#"{"message_id":"m","type":"CHAT","content":"x"}"#, "room_id"),
        (r#"{"message_id":"m","type":"CHAT","room_id":"lobby"}"#, "content"),
        (r#"{"message_id":"m","type":"JOIN_ROOM"}"#, "room_id"),
        (r#"{"message_id":"m","type":"LEAVE_ROOM"}"#, "room_id"),
    ] {
        refusals.of_client(frame, "MISSING_FIELD", &missing(field));
    }
    for (frame, field) in [
        (r#"{"message_id":"m"}"#, "type"),
        (r#"{"message_id":"m","type":"CLIENT_JOIN"}"#, "sender_id"),
    ] {
        refusals.of_stranger(frame, "MISSING_FIELD", &missing(field));
    }
    // Without the id of the request, the answer has none either.
    refusals.joined.send_frame(r#"{"type":"CHAT","room_id":"lobby","content":"x"}"#);
    let (id, error) = refusals.joined.expect_error("MISSING_FIELD");
    assert_eq!((id, error.reason), (String::new(), missing("message_id")));
    refusals.cluster.assert_serves();
}

#[test]
fn a_field_of_the_wrong_kind_is_named() {
    let mut refusals = Refusals::new();
    for (frame, named) in [
        (r#"{"message_id":"m","type":"CHAT","room_id":7,"content":"x"}"#, "expected a string"),
        (r#"{"message_id":"m","type":"CHAT","room_id":"lobby","content":[1]}"#, "content must be"),
        (r#"{"message_id":"m","type":"JOIN_ROOM","room_id":"a","content":{"history":-1}}"#, "-1"),
        (
            r#"{"message_id":"m","type":"JOIN_ROOM","room_id":"a","content":{"after":"x"}}"#,
            "content",
        ),
        (r#"{"message_id":"m","type":"JOIN_ROOM","room_id":"a","content":{"after":3}}"#, "design"),
    ] {
        refusals.joined.send_frame(frame);
        let (id, error) = refusals.joined.expect_error("INVALID_FIELD");
        assert_eq!(id, "m");
        assert!(error.reason.starts_with("a field is invalid: "), "{}", error.reason);
        assert!(error.reason.contains(named), "{frame}: {}", error.reason);
        refusals.joined.chat_acked("lobby", "good", "still here");
    }
    refusals.cluster.assert_serves();
}

#[test]
fn what_is_no_name_is_refused_with_a_valid_form() {
    let mut refusals = Refusals::new();
    let long = "a".repeat(33);
    for name in [
        "al ice",
        " ",
        "alice\n",
        "alice\u{200b}",
        "\u{430}lice",
        "2nd",
        "-a",
        "a.b",
        "a/b",
        "ä",
        &long,
    ] {
        let fault = name.parse::<Name>().unwrap_err();
        for name_of in ["JOIN_ROOM", "LEAVE_ROOM", "CHAT"] {
            let content = if name_of == "CHAT" { json!("x") } else { json!({}) };
            let frame =
                json!({"message_id": "m", "type": name_of, "room_id": name, "content": content});
            let reason = format!("the room name {fault}");
            refusals.of_client(&frame.to_string(), "INVALID_NAME", &reason);
        }
        let join = json!({"message_id": "m", "type": "CLIENT_JOIN", "sender_id": name});
        let reason = format!("the user name {fault}");
        refusals.of_stranger(&join.to_string(), "INVALID_NAME", &reason);
    }
    refusals.cluster.assert_serves();
}

#[test]
fn a_malformed_message_id_is_refused_and_not_repeated() {
    let mut refusals = Refusals::new();
    for id in [r"a\u0000b", "a b", "ä", &"x".repeat(129)] {
        let chat =
            format!(r#"{{"message_id":"{id}","type":"CHAT","room_id":"lobby","content":"x"}}"#);
        refusals.joined.send_frame(&chat);
        let (answered, error) = refusals.joined.expect_error("INVALID_FIELD");
        assert!(error.reason.contains("the message id"), "{}", error.reason);
        assert_eq!(answered, "");
        refusals.joined.chat_acked("lobby", "good", "still here");
    }
    refusals.cluster.assert_serves();
}

#[test]
fn capital_letters_are_small_ones_in_every_request() {
    let cluster = Cluster::start(2, &["--rooms", "Lobby"]);
    let mut alice = RawClient::join(cluster.address(0), "Alice");
    alice.join_room("LOBBY", 0);
    let mut bob = RawClient::join(cluster.address(1), "bob");
    bob.join_room("lobby", 0);
    alice.chat_acked("Lobby", "m", "hello");
    let heard = &bob.chats(1)[0];
    assert_eq!((&*heard.sender_id, &*heard.room_id), ("alice", "lobby"));
    cluster.wait_members("lobby", &["alice", "bob"]);
}

#[test]
fn a_chat_into_a_room_that_was_not_joined_is_refused_and_not_delivered() {
    let mut refusals = Refusals::new();
    let mut other = RawClient::join(refusals.cluster.address(0), "other");
    other.join_room("den", 0);
    for room in ["den", "nowhere"] {
        let frame = format!(
            r#"{{"message_id":"m","type":"CHAT","room_id":"{room}","content":"let me in"}}"#
        );
        let reason = format!("not a member of {room:?}; join it first");
        refusals.of_client(&frame, "NOT_A_MEMBER", &reason);
        let frame = format!(r#"{{"message_id":"m","type":"LEAVE_ROOM","room_id":"{room}"}}"#);
        refusals.of_client(&frame, "NOT_A_MEMBER", &reason);
    }
    other.expect_no_chat();
    refusals.cluster.assert_serves();
}

#[test]
fn a_name_in_use_is_refused_on_every_server_and_is_free_again_when_its_owner_leaves() {
    let cluster = Cluster::start(3, &[]);
    let mut ann = RawClient::join(cluster.address(0), "ann");
    ann.join_room("lobby", 0);
    cluster.wait_members("lobby", &["ann"]);
    for server in 0..3 {
        let mut double = RawClient::connect(cluster.address(server), Framing::Lines);
        double.send(&Envelope::typed("CLIENT_JOIN", "ann").with_id("hello"));
        let answer = wait_until("the name is refused", || {
            // Ann must answer the server's HEARTBEAT to stay connected.
            let _ = ann.next(Duration::from_millis(20));
            double.next(Duration::from_millis(20)).ok()
        });
        let error: Refusal = answer.content.parse().unwrap();
        assert_eq!((answer.message_id.as_str(), error.code.as_str()), ("hello", "NAME_IN_USE"));
        assert_eq!(error.reason, "the name \"ann\" is in use on n1; choose another");
        double.expect_closed();
    }
    ann.chat_acked("lobby", "m", "I am the one");
    ann.send(&ann.message("CLIENT_LEAVE", "bye"));
    ann.wait_for("the ACK of CLIENT_LEAVE", |msg| msg.message_id == "bye");
    cluster.wait_members("lobby", &[]);
    for server in 0..3 {
        let mut next = wait_until("the name is free", || {
            let mut next = RawClient::connect(cluster.address(server), Framing::Lines);
            let answer = next.say_join("ann", &format!("session-{server}"));
            (answer.type_name() == "ACK").then_some(next)
        });
        next.send(&next.message("CLIENT_LEAVE", "bye"));
        next.expect("the ACK of CLIENT_LEAVE");
    }
    cluster.assert_serves();
}

// ---------------------------------------------------------------- clients that do not behave

#[test]
fn a_client_that_stops_reading_is_cut_off_and_nobody_waits_for_it() {
    let bounds = ["--frame-bytes-max", "65536", "--client-queue-bytes", "65536"];
    let cluster = Cluster::start(2, &bounds);
    let mut slow = RawClient::connect_narrow(cluster.address(0), Framing::Lines);
    slow.say_join("slow", "slow");
    slow.join_room("lobby", 0);
    let mut reader = RawClient::join(cluster.address(0), "reader");
    reader.join_room("lobby", 0);
    let mut writer = RawClient::join(cluster.address(1), "writer");
    writer.join_room("lobby", 0);
    cluster.wait_members("lobby", &["reader", "slow", "writer"]);

    let text = "x".repeat(20_000);
    let is_cut = || cluster.servers[0].log().contains("reads too slowly");
    let mut written = 0;
    while !is_cut() {
        assert!(written < 5000, "100 MB wait for a client that does not read");
        // Each message is acknowledged and received by the other client. The slow client delays neither.
        writer.chat_acked("lobby", &written.to_string(), &text);
        assert_eq!(reader.chats(1)[0].message_id, written.to_string());
        written += 1;
    }
    let mut read = 0;
    let last = loop {
        match slow.next(DEADLINE) {
            Ok(msg) if msg.type_name() == "CHAT" => {
                assert_eq!(msg.message_id, read.to_string(), "what is read has no gap");
                read += 1;
            }
            Ok(msg) if msg.type_name() == "JOIN_ROOM" => {}
            Ok(msg) => break msg,
            Err(end) => panic!("{end:?} before the ERROR, after {read} of {written}"),
        }
    };
    let error: Refusal = last.content.parse().unwrap();
    assert_eq!((error.code.as_str(), error.retryable), ("SLOW_CONSUMER", true), "{}", error.reason);
    assert_eq!(error.reason, "more than 65536 bytes are unread; read faster");
    slow.expect_closed();
    assert!(read < written, "{read} of {written} were read");
    cluster.assert_serves();
}

#[test]
fn a_client_that_stops_reading_for_ever_is_closed_all_the_same() {
    let bounds = ["--frame-bytes-max", "65536", "--client-queue-bytes", "65536"];
    let cluster = Cluster::start(1, &bounds);
    let mut deaf = RawClient::connect_narrow(cluster.address(0), Framing::Lines);
    deaf.say_join("deaf", "deaf");
    deaf.join_room("lobby", 0);
    let mut writer = RawClient::join(cluster.address(0), "writer");
    writer.join_room("lobby", 0);
    let text = "x".repeat(20_000);
    let mut written = 0;
    while !cluster.servers[0].log().contains("reads too slowly") {
        writer.chat_acked("lobby", &written.to_string(), &text);
        written += 1;
    }
    // The members are notified only after the grace time of a lost connection.
    writer.wait_for("the notice that it left", |msg| msg.type_name() == "LEAVE_ROOM");
    cluster.assert_serves();
}
