//! A terminal client and IRC clients share edits, reactions, replies, names and rooms.

use super::accounts::done;
use super::irc::IrcClient;
use super::support::cluster::Cluster;
use super::support::wire::RawClient;
use super::support::{run, wait_until};
use super::terminal::Terminal;

const PASSWORD: &str = "open sesame";

/// A cluster with an account for each of `names`.
fn team(servers: usize, names: &[&str]) -> Cluster {
    let cluster = Cluster::start(servers, &["--design", "raft"]);
    for name in names {
        done(&cluster, 0, &["add", name], PASSWORD);
    }
    cluster
}

fn terminal(cluster: &Cluster, name: &str) -> Terminal {
    let mut terminal = Terminal::start(&cluster.connect_list(0), name, &[], PASSWORD, true);
    terminal.shows("* you joined lobby");
    terminal
}

/// An IRC client in the lobby, at the last server.
fn irc(cluster: &Cluster, name: &str, capabilities: &str) -> IrcClient {
    let mut client = IrcClient::connect(cluster.address(cluster.servers.len() - 1), name);
    client.ask(&format!("CAP REQ :sasl {capabilities}"));
    assert!(client.log_in(PASSWORD).contains(" 903 "));
    client.ask(&format!("NICK {name}\r\nUSER u 0 * :Some Name\r\nCAP END\r\nJOIN #lobby"));
    client
}

/// The value of the tag `name` in `line`.
fn tag<'a>(line: &'a str, name: &str) -> &'a str {
    let mut tags = line[1..].split(' ').next().unwrap().split(';');
    tags.find_map(|tag| tag.strip_prefix(name)?.strip_prefix('='))
        .unwrap_or_else(|| panic!("{line}"))
}

#[test]
fn a_terminal_and_irc_edit_react_and_reply_to_each_other_while_a_server_dies() {
    let mut cluster = team(3, &["José Müller", "bob"]);
    let mut jose = terminal(&cluster, "jose-muller");
    let mut bob = irc(&cluster, "bob", "message-tags echo-message labeled-response");
    let mut plain = IrcClient::join(cluster.address(1), "carol", "batch");
    plain.ask("JOIN #lobby");

    bob.send("@+typing=active TAGMSG #lobby");
    jose.shows("* bob is typing…");
    jose.types("lunch at non?");
    assert!(bob.wait_for(" :jose-muller!").starts_with("@+typing=active "));
    jose.types("\r");
    let question = tag(&bob.wait_for(" :lunch at non?"), "msgid").to_string();
    // Without a text, the line has the current one: two characters back, and a new end.
    jose.types("/edit\r");
    jose.shows("/edit #1 lunch at non?");
    jose.types("\u{7f}\u{7f}on?\r");
    jose.shows("* José Müller edited #1: lunch at noon?");
    let edited = bob.wait_for(" NOTICE #lobby :[edited] lunch at noon?");
    assert_eq!(tag(&edited, "+draft/reply"), question);

    bob.send(&format!("@label=a;+draft/react=👍;+draft/reply={question} TAGMSG #lobby"));
    assert_eq!(tag(&bob.wait_for("label=a"), "+draft/react"), "👍");
    jose.shows("* bob reacted 👍 to #1 José Müller: lunch at noon?");
    plain.wait_for(":\u{1}ACTION reacted 👍 to jose-muller: lunch at noon?\u{1}");
    bob.send(&format!("@+draft/reply={question} PRIVMSG #lobby :yse"));
    let answer = tag(&bob.wait_for(" :yse"), "msgid").to_string();
    jose.shows(" #2 bob: yse\r\n      ↳ to #1 José Müller: lunch at noon?");
    assert!(plain.wait_for(" #lobby :").ends_with(" PRIVMSG #lobby :yse"));
    bob.send("EDIT #lobby * :yes");
    jose.shows("* bob edited #2: yes");
    let refused = bob.ask(&format!("EDIT #lobby {question} :mine")).concat();
    assert!(refused.contains(" FAIL EDIT "), "{refused}");

    // The terminal's server takes the reaction with it.
    cluster.servers[0].signal("STOP");
    jose.types("/react #2 :tada:\r/edit #2 no\r");
    jose.shows("* #2 is a message of bob");
    cluster.servers[0].kill();
    let reaction = bob.wait_for("+draft/react=🎉");
    assert_eq!(tag(&reaction, "+draft/reply"), answer);
    jose.shows("* José Müller reacted 🎉 to #2 bob: yes");
    jose.types("/reply good\r");
    assert_eq!(tag(&bob.wait_for(" :good"), "+draft/reply"), answer);
    bob.send(&format!("@+draft/unreact=👍;+draft/reply={question} TAGMSG #lobby"));
    jose.shows("* bob took back 👍 from #1");
    jose.types("/thread #2\r");
    let thread = jose.shows("* end of the thread");
    for part in ["lunch at noon?\r\n      2 replies · edited", "🎉 1 · edited", "↳ to #2 bob: yes"]
    {
        assert!(thread.contains(part), "{part}: {thread}");
    }
    plain.wait_for("took back 👍 from jose-muller: lunch at noon?");
    let history = plain.ask("CHATHISTORY LATEST #lobby * 10");
    let at = history.iter().position(|line| line.ends_with(" PRIVMSG #lobby :yes")).unwrap();
    assert!(history[at + 1].contains("ACTION reacted 🎉 to bob: yes"), "{history:?}");
}

#[test]
fn rooms_groups_invitations_and_names_reach_every_device() {
    let cluster = team(1, &["alice", "bob", "carol"]);
    let mut alice = terminal(&cluster, "alice");
    let mut bob = irc(&cluster, "bob", "setname");
    assert!(bob.ask("WHOIS alice").concat().contains(" * :alice"));
    alice.types("/name Kim Lee\r");
    assert!(bob.wait_for(" SETNAME :Kim Lee").starts_with(":alice!"));
    bob.ask("SETNAME :Kim Lee");
    alice.types("/people\r");
    alice.shows("bob    Kim Lee  member  online");

    alice.types("/private plans bob\r");
    alice.shows("* you joined plans");
    bob.wait_for(" INVITE bob :#plans");
    bob.ask("JOIN #plans\r\nPRIVMSG #plans :here");
    alice.shows(" Kim Lee (bob): here");
    alice.types("/group bob carol\r");
    alice.shows("* you joined @bob,carol");
    alice.types("the three of us\r");
    let group = bob.wait_for(" :the three of us").split(' ').nth(2).unwrap().to_string();
    bob.ask(&format!("PRIVMSG {group} :indeed"));
    alice.shows("(bob): indeed");
    assert!(
        bob.ask("CREATE alice carol")[0].ends_with(&format!(" JOIN {group}")),
        "the same group"
    );
    assert!(bob.ask("CREATE #plans").concat().contains(" FAIL CREATE "), "the name is taken");
    bob.ask("CREATE #dev\r\nINVITE alice #dev");
    alice.shows("* Kim Lee (bob) invited you to dev: /join dev opens it");
    alice.types("/quit\r");
    alice.wait_exit();

    bob.ask("PRIVMSG #plans :one\r\nPRIVMSG #plans :two, @alice\r\nPART #plans");
    let mut alice = Terminal::start(&cluster.connect_list(0), "alice", &[], PASSWORD, true);
    let rooms = alice.shows("plans (2 new, 1 mention)");
    assert!(rooms.contains("@bob,carol, "), "what was shown is read: {rooms}");
    alice.types("/mentions\r");
    alice.shows("* in plans (unread): ");
    alice.types("/join plans\r");
    alice.shows("(bob): one");
    alice.types("/mute\r");
    alice.shows("* plans is muted");
    alice.types("/join dev\r");
    alice.shows("of dev:");
    alice.types("/leave\r");
    wait_until("the list has changed", || {
        alice.types("/rooms\r");
        let screen = alice.shows(" muted\r\n");
        let rows = screen.rsplit("YOURS").next()?.lines();
        let rows: Vec<String> =
            rows.map(|row| row.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
        let has_dev = rows.iter().any(|row| row.starts_with("dev "));
        (!has_dev && rows.contains(&"plans 0 0 0 private muted".into())).then_some(())
    });
    let mut bob = Terminal::start(&cluster.connect_list(0), "bob", &[], PASSWORD, true);
    bob.shows("* your other rooms: dev, @alice,carol\r\n");
}

#[test]
fn markup_and_control_characters_stay_text() {
    const EVIL: &str = "\u{1b}]0;x\u{7}\u{9b}2J\r\n:eve KICK #lobby bob <b>";
    let cluster = team(1, &["alice", "bob"]);
    let mut alice = Terminal::start(&cluster.connect_list(0), "alice", &[], PASSWORD, false);
    alice.shows("* you joined lobby");
    let mut bob = irc(&cluster, "bob", "batch");
    let mut eve = RawClient::join(cluster.address(0), "eve");
    eve.join_room("lobby", 0);
    eve.chat("lobby", "1", &format!("**bold** {EVIL}"));
    let index = eve.chats(1)[0].seq.unwrap();
    let requests = [
        (
            "EDIT",
            "lobby",
            serde_json::json!({"index": index, "text": format!("\u{1}VERSION\u{1}{EVIL}")}),
        ),
        ("REACT", "lobby", serde_json::json!({"index": index, "emoji": ":tada:"})),
        ("REACT", "lobby", serde_json::json!({"index": index, "emoji": EVIL})),
        ("TOPIC", "lobby", serde_json::json!({"text": EVIL})),
        ("JOIN_ROOM", EVIL, serde_json::json!({})),
    ];
    for (number, (kind, room, content)) in requests.into_iter().enumerate() {
        let id = format!("r{number}");
        let request = serde_json::json!({"message_id": id, "type": kind, "room_id": room, "content": content});
        eve.send_frame(&request.to_string());
        eve.wait_for("an answer", |msg| msg.message_id == id);
    }
    let lines = bob.ask("SETNAME :<i>*Bob*: hi\r\nLIST\r\nPRIVMSG #lobby :the end");
    assert!(lines.iter().any(|line| line.contains(":[edited] VERSION]0;x2J")), "{lines:?}");
    for line in &lines {
        let is_injected = line.starts_with(":eve KICK") || line.contains("\u{1}VERSION");
        assert!(
            !is_injected && !line.contains(|c: char| c.is_control() && c != '\u{1}'),
            "{line:?}"
        );
    }
    let mut screen = alice.shows("the end");
    alice.types("/people\r");
    screen += &alice.shows("bob    <i>*Bob*: hi  member");
    alice.types("/history\r");
    screen += &alice.shows("<i>*Bob*: hi (bob): the end");
    assert!(
        screen.contains("\u{1b}[1mbold\u{1b}[0m \\u{1b}]0;x\\u{7}\\u{9b}2J\\r\r\n      │ :eve"),
        "{screen:?}"
    );
    assert!(
        screen.contains("edited #1:") && screen.contains("reacted 🎉 to #1 eve: "),
        "{screen:?}"
    );
    assert!(screen.contains("eve set the topic of lobby: \\u{1b}]0;x"), "{screen:?}");
    assert!(lines.iter().any(|line| line.contains(" TOPIC #lobby :]0;x2J")), "{lines:?}");
    for raw in ["\u{1b}]", "\u{7}", "\u{9b}", "\n:eve"] {
        assert!(!screen.contains(raw), "{raw:?} in {screen:?}");
    }
}

#[test]
fn a_full_name_becomes_a_user_name_and_a_display_name() {
    let cluster = team(1, &["李雷", "anna.schmidt"]);
    let address = cluster.address(0).to_string();
    let add = |words: &[&str]| {
        let output =
            run(&[&["user", "--connect", &address, "add", "--invite"], words].concat(), "");
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    let (code, told) = add(&["Li Lei"]);
    assert!(
        code == Some(1)
            && told.contains("li-lei is taken")
            && told.contains("--user-name li-lei-2"),
        "{told}"
    );
    assert_eq!(add(&["Li Lei", "--user-name", "li-lei-2"]).0, Some(0));
    assert!(add(&["José"]).1.contains("The user name of José is jose;"));
    assert!(!add(&["Kim", "--display-name", "김"]).1.contains("user name"));
    assert_eq!(add(&["bob"]).0, Some(0));
    assert_eq!(add(&["a\u{1b}[2J"]).0, Some(2));

    let mut anna =
        Terminal::start(&address, "anna-schmidt", &["--change-password"], PASSWORD, true);
    for prompt in ["new password of anna-schmidt: ", "the same again: "] {
        anna.shows(prompt);
        anna.types("another one\n");
    }
    anna.shows("* you joined lobby");
    anna.types("/people\r");
    let people = anna.shows("li-lei-2").split_whitespace().collect::<Vec<_>>().join(" ");
    let expected = "anna-schmidt anna.schmidt member online bob member jose José member kim 김 member li-lei 李雷 member";
    assert!(people.contains(expected), "{people}");
    let mut old = IrcClient::connect(cluster.address(0), "anna-schmidt");
    assert!(old.log_in(PASSWORD).contains(" 904 ") && old.log_in("another one").contains(" 903 "));
}

#[test]
fn a_file_goes_from_terminal_to_terminal_past_a_dead_server_and_irc_gets_a_link() {
    let mut cluster = team(3, &["alice", "bob"]);
    let (folder, bytes) = (tempfile::tempdir().unwrap(), vec![7; 300_000]);
    let path = folder.path().join("my \u{8ba1}.mov");
    std::fs::write(&path, &bytes).unwrap();
    let (mut alice, mut bob_at_irc) =
        (terminal(&cluster, "alice"), irc(&cluster, "bob", "echo-message"));
    alice.types(&format!("/upload '{}'\r", path.display()));
    alice.shows("may contain the location");
    assert!(bob_at_irc.wait_for(" NOTICE #lobby :[file] http://").contains("/#lobby/"));
    let mut bob = Terminal::start(&cluster.connect_list(0), "bob", &[], PASSWORD, true);
    bob.shows("my \u{8ba1}.mov, 293 KiB; /download #1 saves it");
    cluster.servers[0].kill();
    bob.types(&format!("/download #1 {}\r", folder.path().display()));
    bob.shows("* saved ");
    assert!(std::fs::read(folder.path().join("2-my \u{8ba1}.mov")).unwrap() == bytes);
}
