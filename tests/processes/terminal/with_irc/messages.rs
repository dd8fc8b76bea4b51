//! Edits, reactions, replies and markup.

use super::*;

#[test]
fn a_terminal_and_irc_edit_react_and_reply_to_each_other_while_a_server_dies() {
    let mut cluster = cluster_with(3, &["José Müller", "bob"]);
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
    plain.wait_for(" NOTICE #lobby :[replaces] jose-muller: lunch at non?");

    bob.send(&format!("@label=a;+draft/react=👍;+draft/reply={question} TAGMSG #lobby"));
    assert_eq!(tag(&bob.wait_for("label=a"), "+draft/react"), "👍");
    jose.shows("* bob reacted 👍 to #1 José Müller: lunch at noon?");
    plain.wait_for(":\u{1}ACTION reacted 👍 to jose-muller: lunch at noon?\u{1}");
    bob.send(&format!("@+draft/reply={question} PRIVMSG #lobby :yse"));
    let answer = tag(&bob.wait_for(" :yse"), "msgid").to_string();
    jose.shows(" #2 bob: yse\r\n      ↳ to #1 José Müller: lunch at noon?");
    assert!(plain.wait_for(" #lobby :").ends_with(" PRIVMSG #lobby :yse"));
    plain.wait_for(" NOTICE #lobby :[replies to] jose-muller: lunch at noon?");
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
    assert!(history[at + 1].ends_with("[replies to] jose-muller: lunch at noon?"), "{history:?}");
    assert!(history[at + 2].contains("ACTION reacted 🎉 to bob: yes"), "{history:?}");
}

#[test]
fn markup_and_control_characters_stay_text() {
    const EVIL: &str = "\u{1b}]0;x\u{7}\u{9b}2J\r\n:eve KICK #lobby bob <b>";
    let cluster = cluster_with(1, &["alice", "bob"]);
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
fn a_terminal_pins_saves_and_sets_a_status() {
    let cluster = cluster_with(1, &["ann"]);
    let mut ann = terminal(&cluster, "ann");
    for (typed, shown) in [
        ("a draft\r/edit the plan", "edited #1: the plan"),
        ("/pin #1", "* pinned: #1 ann: the plan"),
        ("/pins", "the plan\r\n      edited · pinned"),
        ("/save #1", "* done"),
        ("/saved", "pinned\r\n* no more saved messages"),
        ("/also #1 yes\r/edit agreed", "edited #2: agreed"),
        ("/thread #1", "↳ to #1 ann: the plan"),
        ("/unfollow #1", "* done"),
        ("/unread #1", "* done"),
        ("/favourite", "* done"),
        ("/quiet soon", "use /quiet 2h"),
        ("/quiet 22:00-07:00 Mars", "a zone such as"),
        ("/quiet 22:00-07:00 America/Port-au-Prince", "* done"),
        ("/quiet 2h", "* done"),
        ("/doing tea", "* done"),
        ("/people", "online  tea"),
    ] {
        ann.types(&format!("{typed}\r"));
        ann.shows(shown);
    }
}

#[test]
fn alt_enter_starts_a_new_line_of_the_same_message() {
    let cluster = cluster_with(1, &["alice", "bob"]);
    let mut alice = terminal(&cluster, "alice");
    let mut bob = irc(&cluster, "bob", "message-tags");
    alice.types("first\u{1b}\rsecond\r");
    assert!(bob.wait_for(" :first").contains("msgid="));
    assert!(!bob.wait_for(" :second").contains("msgid="), "only a message's first line has an id");
}
