//! Conversations of IRC clients with a [fake server](super::fake).

use super::fake::Fake;
use crate::network::translator::{Translator, notice_in};

/// What a client gets for `lines`, after it has registered as `alice` with `capabilities`.
fn play(capabilities: &str, lines: &str) -> Vec<String> {
    let start = format!(
        "CAP REQ :{capabilities}\nNICK alice\nUSER al * * :Alice A.\nCAP END\nPING start\n"
    );
    let all = Fake::play(format!("{start}{lines}").as_bytes());
    let (_, rest) = all.split_once(":start\r\n").unwrap_or_else(|| panic!("{all}"));
    rest.lines().map(str::to_string).collect()
}

#[test]
fn a_client_that_asks_for_names_again_and_again_is_disconnected() {
    for line in ["NICK taken\r\n", "PING a\r\n", "\r\n"] {
        let all = Fake::play(format!("USER al * * :Alice\r\n{}", line.repeat(1000)).as_bytes());
        assert!(all.lines().count() <= 100, "{}", all.lines().count());
        assert!(all.ends_with("ERROR :Too many lines before the registration\r\n"), "{all}");
    }
}

#[test]
fn a_client_registers_and_is_refused_a_taken_name() {
    let all = Fake::play(b"NICK taken\r\nUSER al * * :Alice\r\nNICK alice\r\n");
    assert!(all.starts_with(":n1.test 433 * taken :"), "{all}");
    assert!(all.contains("\r\n:n1.test 001 alice :Welcome"), "{all}");
    let early = Fake::play(b"JOIN #lobby\nCAP LIST\nQUIT :bye\nNICK alice\n");
    let expected = ":n1.test 451 * JOIN :Register first, with NICK and USER\r\n:n1.test CAP * LIST :\r\nERROR :Closing link: bye\r\n";
    assert_eq!(early, expected);
}

#[test]
fn a_join_shows_the_members_and_then_what_others_say() {
    let lines = play("multi-prefix", "JOIN #Lobby\n");
    let expected = [
        ":alice!alice@test JOIN #lobby",
        ":n1.test 353 alice = #lobby :alice @bob",
        ":n1.test 366 alice #lobby :End of /NAMES list",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn a_long_list_of_members_is_complete() {
    let names = |members| format!(":n1.test 353 alice = #crowd :{members}");
    let expected = [
        names("alice @bob"),
        names("carol"),
        ":n1.test 366 alice #crowd :End of /NAMES list".into(),
    ];
    assert_eq!(play("multi-prefix", "NAMES #crowd\n"), expected);
}

#[test]
fn messages_are_echoed_in_order_and_refusals_are_told() {
    let said =
        "PRIVMSG #lobby :one\nPRIVMSG #closed :two\nNOTICE #closed :three\nNOTICE #lobby :four\n";
    assert_eq!(
        play("batch", said),
        [":n1.test 404 alice #closed :not a member of \"closed\"; join it first"]
    );
    let lines = play("echo-message message-tags", said);
    assert_eq!(lines[0], "@msgid=7 :alice!alice@test PRIVMSG #lobby :one");
    assert!(lines[1].contains(" 404 ") && lines.len() == 3, "{lines:?}");
    assert_eq!(lines[2], "@msgid=7 :alice!alice@test NOTICE #lobby :four");
}

#[test]
fn tags_of_clients_are_passed_on_to_those_who_want_them() {
    let said = "@+draft/reply=7;time=x PRIVMSG #lobby :me too\n@+draft/react=:) TAGMSG #lobby\n@+typing=active TAGMSG #lobby\n";
    let expected = [
        "@msgid=7;+draft/reply=7 :alice!alice@test PRIVMSG #lobby :me too",
        "@msgid=7;+draft/react=:) :alice!alice@test TAGMSG #lobby",
    ];
    assert_eq!(play("echo-message message-tags", said), expected);
    assert_eq!(play("echo-message", said), [":alice!alice@test PRIVMSG #lobby :me too"]);
    assert_eq!(
        play("echo-message labeled-response batch", "@label=a;+draft/reply=7 NOTICE #lobby :hi\n"),
        ["@label=a :alice!alice@test NOTICE #lobby :hi"]
    );
}

#[test]
fn a_labelled_command_has_one_answer() {
    let capabilities = "labeled-response batch echo-message";
    let lines = play(
        capabilities,
        "@label=a PING x\n@label=b PONG x\n@label=c PRIVMSG #lobby hi\n@label=d NAMES #lobby\n",
    );
    let expected = [
        "@label=a :n1.test PONG n1.test :x",
        "@label=b :n1.test ACK",
        "@label=c :alice!alice@test PRIVMSG #lobby :hi",
        "@label=d :n1.test BATCH +1 labeled-response",
        "@batch=1 :n1.test 353 alice = #lobby :alice @bob",
        "@batch=1 :n1.test 366 alice #lobby :End of /NAMES list",
        ":n1.test BATCH -1",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn lines_that_are_too_long_or_no_text_are_refused() {
    let lines = play("batch", &format!("PING {}\nPING x\n", "x".repeat(506)));
    assert_eq!(lines, [":n1.test 417 alice :The line is too long", ":n1.test PONG n1.test :x"]);
    let long = format!("@label=a PING {}\n", "x".repeat(506));
    assert_eq!(
        play("labeled-response", &long),
        ["@label=a :n1.test 417 alice :The line is too long"]
    );
    let all = Fake::play(
        b"CAP REQ labeled-response\nNICK al\nUSER al * * :Al\nCAP END\n@label=a PRIVMSG #a :\xff\nQUIT :Tsch\xfcs\n",
    );
    assert!(all.contains("\n@label=a :n1.test FAIL PRIVMSG INVALID_UTF8 :"), "{all}");
    assert!(all.ends_with("\nERROR :Closing link: Tsch\u{fffd}s\r\n"), "{all}");
    assert!(all.contains(" WARN QUIT INVALID_UTF8 :This line is not UTF-8"), "{all}");
}

#[test]
fn no_refusal_leaves_a_registration_hanging() {
    let long = |start: &str| format!("{start}{}\nNICK al\nUSER al 0 * :Al", "x".repeat(600));
    let too_long = "ERROR :Registration failed: The line is too long";
    let table: [(Vec<u8>, &str); 9] = [
        (b"NICK al\nUSER al 0 * :J\xf6rg".into(), " 001 al "),
        (b"NICK al\nUSER j\xf6rg 0 * :Al".into(), " 001 al "),
        (b"PASS gr\xfcn\nNICK al\nUSER al 0 * :Al".into(), " 001 al "),
        (b"NICK j\xf6rg\nUSER al 0 * :Al".into(), " 432 * j\u{fffd}rg "),
        (b"CAP REQ :\xff".into(), " CAP * NAK "),
        (b"NICK al\nUSER al 0 * :".into(), "ERROR :Registration failed: USER needs"),
        (b"NICK al\nAUTHENTICATE PLAIN\nUSER al 0 * :Al".into(), " 906 "),
        (long("USER al 0 * :").into(), too_long),
        (long("PASS ").into(), too_long),
    ];
    for (lines, answer) in table {
        let all = Fake::play(&lines);
        assert!(all.contains(answer), "{}: {all}", lines.escape_ascii());
        assert!(!(all.contains("ERROR ") && all.contains(" 001 ")), "{all}");
    }
}

#[test]
fn who_registers_too_slowly_is_told_what_is_missing() {
    let fake = Fake::new();
    let mut session = fake.session();
    for (line, missing) in [("CAP LS", "NICK"), ("NICK al", "USER"), ("USER al 0 * :Al", "CAP END")]
    {
        session.take_line(line.as_bytes()).unwrap();
        session.time_out();
        let told = format!("ERROR :Registration timed out while waiting for {missing}");
        assert!(fake.take_lines().contains(&told), "{line}");
    }
}

#[test]
fn an_action_needs_no_end() {
    let lines = play("echo-message", "PRIVMSG #a :\u{1}ACTION waves\n");
    assert_eq!(lines, [":alice!alice@test PRIVMSG #a :\u{1}ACTION waves\u{1}"]);
}

#[test]
fn a_long_list_is_whole_in_several_lines() {
    let names: Vec<String> = (100..160).map(|number| format!("somebody-{number}")).collect();
    let adds: Vec<String> =
        names.chunks(20).map(|it| format!("MONITOR + {}", it.join(","))).collect();
    let lines = play("batch", &format!("{}\nMONITOR L\n", adds.join("\n")));
    let listed = lines.iter().filter_map(|line| line.strip_prefix(":n1.test 732 alice :"));
    assert_eq!(listed.collect::<Vec<_>>().join(","), names.join(","));
}

#[test]
fn a_message_that_its_receivers_would_cut_is_refused() {
    let fits = 510 - ":alice!alice@test PRIVMSG #lobby :".len();
    let say = |bytes| play("batch", &format!("PRIVMSG #lobby :{}\n", "x".repeat(bytes)));
    assert!(!say(fits).concat().contains(" 417 "));
    assert_eq!(say(fits + 1), [":n1.test 417 alice :The message is too long"]);
}

#[test]
fn a_user_who_was_in_several_rooms_quits_once() {
    let fake = Fake::new();
    fake.client.set_user("alice");
    let mut told = Vec::new();
    let mut tell = |json: String| {
        fake.client
            .translate(notice_in(json.as_bytes()).unwrap(), &mut |line| told.push(line.to_vec()))
    };
    let quits = |room: &str| {
        format!(
            r#"{{"type":"LEAVE_ROOM","sender_id":"bob","room_id":"{room}","content":{{"reason":"bye","quits":true}}}}"#
        )
    };
    tell(quits("a"));
    tell(quits("b"));
    tell(r#"{"type":"JOIN_ROOM","sender_id":"bob","room_id":"a"}"#.into());
    tell(quits("a"));
    let told: Vec<_> = told.iter().map(|line| String::from_utf8_lossy(line)).collect();
    assert_eq!(
        told,
        [":bob!bob@test QUIT :bye\r", ":bob!bob@test JOIN #a\r", ":bob!bob@test QUIT :bye\r"]
    );
}

#[test]
fn a_channel_without_a_name_is_no_channel() {
    let lines = play("batch", "NAMES #\nWHO #\nMODE # +m\nMARKREAD #\nPRIVMSG # :hi\n");
    let numbers: Vec<_> = lines.iter().filter_map(|line| line.split(' ').nth(1)).collect();
    assert_eq!(numbers, ["366", "315", "403", "FAIL", "404"], "{lines:?}");
}

#[test]
fn a_short_line_gets_no_list_twice() {
    let lines = play("batch", "MODE #lobby bbebb\nNAMES #lobby,#Lobby\n");
    let numbers: Vec<_> = lines.iter().filter_map(|line| line.split(' ').nth(1)).collect();
    assert_eq!(numbers, ["368", "349", "353", "366"], "{lines:?}");
    let modes = format!("MODE #lobby {}\n", "x".repeat(400));
    assert_eq!(play("batch", &modes).len(), super::modes::MODES_MAX);
}

#[test]
fn the_history_in_one_answer_has_a_limit_in_bytes() {
    let lines = play("draft/chathistory", "CHATHISTORY LATEST #long * 100\n");
    assert!((2 << 20..3 << 20).contains(&lines.concat().len()), "{}", lines.concat().len());
    assert!(lines[0].contains("416 alice #long :The history is too long"), "{}", lines[0]);
}
