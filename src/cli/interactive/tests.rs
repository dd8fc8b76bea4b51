//! The commands of the terminal client, against fake servers.

use super::*;
use crate::client::ClientSettings;
use crate::client::test_server::{FakeCluster, FakeServer};

fn terminal(server: &FakeServer) -> TerminalClient {
    let client = ChatClient::new(ClientSettings::new("alice")).unwrap();
    client.start_any(std::slice::from_ref(&server.address)).unwrap();
    TerminalClient::new(client.into(), Style::Plain)
}

/// Collects the output until it contains `wanted`.
fn printed_until(terminal: &TerminalClient, wanted: &str) -> String {
    let mut text = String::new();
    while !text.contains(wanted) {
        let event = terminal.client.events().recv_timeout(Duration::from_secs(20));
        text += &terminal.lines_of(&event.unwrap_or_else(|_| panic!("only {text}")));
    }
    text
}

#[test]
fn the_room_joined_last_is_where_the_user_talks() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let terminal = terminal(&server);
    assert_eq!(terminal.window.lock().prompt(), "alice> ");
    terminal.enter("lobby", None);
    assert!(terminal.obey("/join #Kitchen").unwrap());
    assert_eq!(terminal.window.lock().prompt(), "[kitchen] alice> ");
    terminal.obey("tea?").unwrap();
    assert!(terminal.client.wait_acknowledged(Duration::from_secs(20)));
    assert_eq!(cluster.texts("kitchen"), ["tea?"]);
    terminal.obey("/leave").unwrap();
    assert_eq!(terminal.window.lock().prompt(), "[lobby] alice> ");
    printed_until(&terminal, "* you left kitchen");
    terminal.obey("//quit").unwrap();
    assert!(terminal.client.wait_acknowledged(Duration::from_secs(20)));
    assert_eq!(cluster.texts("lobby"), ["/quit"]);
    assert!(!terminal.obey("/quit").unwrap());
}

#[test]
fn a_slip_in_a_private_message_does_not_publish_it() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let terminal = terminal(&server);
    terminal.enter("lobby", None);
    assert!(terminal.obey(" /mgs bob one").is_err());
    for line in [" /Msg bob two", "\n/msg bob three\nfour", "/etc/hosts is wrong"] {
        terminal.obey(line).unwrap();
    }
    assert!(terminal.client.wait_acknowledged(Duration::from_secs(20)));
    assert_eq!(cluster.texts("alice+bob"), ["two", "three\nfour"]);
    assert_eq!(cluster.texts("lobby"), ["/etc/hosts is wrong"]);
}

#[test]
fn a_conversation_is_opened_like_a_room() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let terminal = terminal(&server);
    terminal.enter("lobby", None);
    terminal.obey("/msg Bob lunch?").unwrap();
    assert_eq!(terminal.window.lock().prompt(), "[lobby] alice> ");
    terminal.obey("/msg bob").unwrap();
    terminal.obey("/me waits").unwrap();
    assert!(terminal.client.wait_acknowledged(Duration::from_secs(20)));
    assert_eq!(cluster.texts("alice+bob"), ["lunch?", "\u{1}ACTION waits\u{1}"]);
    for (request, line) in [("TOPIC", "/topic food"), ("JOIN_ROOM", "/join secret")] {
        cluster.refuse_once(request, "INVALID_NAME", false);
        terminal.obey(line).unwrap();
        printed_until(&terminal, "(INVALID_NAME)");
        assert_eq!(terminal.window.lock().prompt(), "[@bob] alice> ", "{line}");
    }
    terminal.obey("/leave").unwrap();
    assert_eq!(terminal.window.lock().prompt(), "[lobby] alice> ");
}

#[test]
fn questions_are_answered_in_tables_and_notices() {
    let cluster = FakeCluster::new();
    cluster.say("bob", "old news", "lobby");
    let server = FakeServer::start(&cluster);
    let terminal = terminal(&server);
    terminal.enter("lobby", Some(0));
    printed_until(&terminal, "* you joined lobby, 1 member");
    terminal.obey("/who").unwrap();
    printed_until(&terminal, "* in lobby: alice");
    terminal.obey("/rooms").unwrap();
    let text = printed_until(&terminal, "lobby");
    assert!(text.starts_with("ROOM "), "{text}");
    terminal.obey("/status").unwrap();
    printed_until(&terminal, "design   ring");
    terminal.obey("/history 5").unwrap();
    let text = printed_until(&terminal, "old news");
    assert!(text.contains("* the last 1 message of lobby:"), "{text}");
}

#[test]
fn ones_own_messages_are_deleted_by_number_or_id_and_the_past_is_found_by_time() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let terminal = terminal(&server);
    terminal.enter("lobby", None);
    assert!(terminal.window.lock().own_message("lobby", 1).is_none());
    for text in ["one", "two", "three"] {
        terminal.obey(text).unwrap();
    }
    assert!(terminal.client.wait_acknowledged(Duration::from_secs(20)));
    while terminal.window.lock().own_message("lobby", 3).is_none() {
        let event = terminal.client.events().recv_timeout(Duration::from_secs(20)).unwrap();
        terminal.lines_of(&event);
    }
    terminal.obey("/delete 2").unwrap();
    printed_until(&terminal, "* a message of alice in lobby was deleted");
    assert_eq!(cluster.texts("lobby"), ["one", "three"]);
    terminal.obey("/delete").unwrap();
    printed_until(&terminal, "* a message of alice in lobby was deleted");
    assert_eq!(cluster.texts("lobby"), ["one"]);
    terminal.obey("/delete nothing").unwrap();
    printed_until(&terminal, "(NOT_FOUND)");
    assert_eq!(terminal.room().as_deref(), Some("lobby"), "the user still talks there");
    terminal.obey("/history since 99999d").unwrap();
    let text = printed_until(&terminal, "alice: one");
    assert!(text.contains("* 1 message of lobby since then:"), "{text}");
    terminal.obey("/stats").unwrap();
    printed_until(&terminal, "1 message of 0 bytes");
}

#[test]
fn a_search_goes_on_with_more() {
    let cluster = FakeCluster::new();
    for text in ["green tea", "coffee", "black tea"] {
        cluster.say("bob", text, "lobby");
    }
    let server = FakeServer::start(&cluster);
    let terminal = terminal(&server);
    for (line, ending) in [
        ("/search tea", "#lobby bob: black tea\n* /more shows older results\n"),
        ("/more", "#lobby bob: green tea\n"),
    ] {
        terminal.obey(line).unwrap();
        let text = printed_until(&terminal, "tea");
        assert!(text.ends_with(ending), "{text}");
    }
    assert!(terminal.obey("/more").is_err());
}

#[test]
fn what_is_no_command_gets_a_hint() {
    let server = FakeServer::start(&FakeCluster::new());
    let terminal = terminal(&server);
    for line in ["hello", "/who", "/delete", "/history"] {
        assert!(terminal.obey(line).unwrap_err().contains("use /join ROOM"), "{line:?}");
    }
    terminal.enter("lobby", None);
    for line in [
        "/join",
        "/me",
        "/msg",
        "/msg Bob+Eve hi",
        "/kick",
        "/op bob eve",
        "/join #",
        "/who lob\u{7}by",
        "/history many",
        "/history -1",
        "/history since",
        "/history since noon",
        "/history since 15m lobby",
        "/search",
        "/delete 0",
        "/stats x",
        "/access",
        "/access secret",
        "/access invite",
        "/shout",
        "/",
        "/quit now",
        "/rooms x",
    ] {
        assert!(terminal.obey(line).is_err(), "{line:?}");
    }
    for word in crate::cli::command::words("raft").filter(|it| it != "/quit" && it != "/more") {
        if let Some(refusal) = terminal.obey_request(&word[1..], "") {
            assert!(
                refusal.unwrap_err().contains("needs a cluster with the design raft"),
                "{word}"
            );
            continue;
        }
        let argument = match word.as_str() {
            "/join" | "/leave" => "kitchen",
            "/access" => "private",
            "/me" | "/nick" | "/kick" | "/op" | "/search" => "bob",
            "/msg" => "bob hi",
            "/user" => "list",
            "/delete" => "1-1",
            _ => "",
        };
        assert_eq!(terminal.obey(&format!("{word} {argument}")), Ok(true), "{word}");
    }
}
