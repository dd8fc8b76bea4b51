//! IRC clients at real servers.

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::time::Instant;

use data_encoding::BASE64;
use roundtable::config::key_file::create_key;

use super::support::cluster::Cluster;
use super::support::wire::RawClient;
use super::support::{DEADLINE, run, wait_until};

/// An IRC client that sends lines, and reads what it gets.
pub(crate) struct IrcClient {
    reader: BufReader<TcpStream>,
    nick: String,
}

impl IrcClient {
    pub(crate) fn connect(address: SocketAddr, nick: &str) -> Self {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        Self { reader: BufReader::new(stream), nick: nick.into() }
    }

    /// Tries SASL PLAIN, and returns the answer.
    pub(crate) fn log_in(&mut self, password: &str) -> String {
        let answer = BASE64.encode(format!("\0{}\0{password}", self.nick).as_bytes());
        self.ask(&format!("AUTHENTICATE PLAIN\r\nAUTHENTICATE {answer}")).join("\n")
    }

    /// Registers as `nick` with `capabilities`.
    pub(crate) fn join(address: SocketAddr, nick: &str, capabilities: &str) -> Self {
        let mut client = Self::connect(address, nick);
        client.send(&format!(
            "CAP REQ :{capabilities}\r\nNICK {nick}\r\nUSER u 0 * :Some Name\r\nCAP END"
        ));
        client.wait_for(" 001 ");
        client.sync();
        client
    }

    pub(crate) fn send(&mut self, line: &str) {
        self.reader.get_mut().write_all(format!("{line}\r\n").as_bytes()).unwrap();
    }

    /// The next line. Panics if there is none. A PING is answered, and its line is empty.
    fn read(&mut self) -> String {
        let mut line = String::new();
        let count =
            self.reader.read_line(&mut line).unwrap_or_else(|e| panic!("{}: {e}", self.nick));
        assert!(count > 0, "{}: the connection is closed", self.nick);
        let Some(token) = line.trim_end().strip_prefix("PING ") else {
            return line.trim_end().into();
        };
        self.send(&format!("PONG {token}"));
        String::new()
    }

    /// The next line that is no PING.
    pub(crate) fn next(&mut self) -> String {
        self.wait_for("")
    }

    pub(crate) fn wait_for(&mut self, part: &str) -> String {
        let (deadline, mut others) = (Instant::now() + DEADLINE, Vec::new());
        while Instant::now() < deadline {
            match self.read() {
                line if !line.is_empty() && line.contains(part) => return line,
                line => others.push(line),
            }
        }
        panic!("{}: no {part:?} in {others:?}", self.nick)
    }

    /// Everything that came before the answer to a new PING.
    fn sync(&mut self) -> Vec<String> {
        self.send("PING :in-sync?");
        let mut lines = Vec::new();
        loop {
            match self.next() {
                line if line.contains(" PONG ") => return lines,
                line => lines.push(line),
            }
        }
    }

    /// The answer to `line`.
    pub(crate) fn ask(&mut self, line: &str) -> Vec<String> {
        self.send(line);
        self.sync()
    }
}

/// Two users at the servers `one` and `other` of a cluster talk, change a room, and part.
fn converse(one: SocketAddr, other: SocketAddr) {
    let mut alice =
        IrcClient::join(one, "alice", "echo-message labeled-response batch message-tags");
    let mut bob = IrcClient::join(other, "bob", "draft/chathistory batch");
    assert!(
        alice.ask("JOIN #lobby").iter().any(|line| line.ends_with("353 alice = #lobby :@alice"))
    );
    assert!(bob.ask("JOIN #lobby").iter().any(|line| line.contains(" 366 bob #lobby ")));
    assert!(alice.wait_for(" JOIN ").starts_with(":bob!"), "alice sees bob");

    let echo = alice.ask("@label=7 PRIVMSG #lobby :hello, bob");
    assert!(
        echo[0].contains("label=7") && echo[0].ends_with(" PRIVMSG #lobby :hello, bob"),
        "{echo:?}"
    );
    // The echo came when the message was committed, so bob has it before the answer to his PING.
    assert!(bob.sync().iter().any(|line| line.ends_with(" PRIVMSG #lobby :hello, bob")));
    assert!(bob.ask("PRIVMSG alice :hello to you").is_empty());
    assert!(alice.sync().iter().any(|line| line.ends_with(" PRIVMSG alice :hello to you")));

    alice.ask("TOPIC #lobby :tea");
    assert!(bob.sync().iter().any(|line| line.ends_with(" TOPIC #lobby :tea")));
    assert!(bob.ask("KICK #lobby alice")[0].contains(" 482 "), "bob is no moderator");
    let history = bob.ask("CHATHISTORY LATEST #lobby * 10");
    assert_eq!(history.len(), 4, "{history:?}");
    assert!(history[1].ends_with(" PRIVMSG #lobby :hello, bob"));
    assert!(history[2].contains(" PRIVMSG #lobby :\u{1}ACTION set the topic: tea"));

    alice.send("QUIT :good night");
    assert!(bob.wait_for(" QUIT ").ends_with(":good night"));
}

#[test]
fn irc_clients_talk_at_one_server() {
    let cluster = Cluster::start(1, &["--design", "raft"]);
    converse(cluster.address(0), cluster.address(0));
    let mut late = IrcClient::join(cluster.address(0), "carol", "batch");
    assert!(late.ask("PRIVMSG nobody :hello")[0].contains(" 401 carol nobody "));
    assert!(late.ask("JOIN lobby")[0].contains(" 403 "));
}

#[test]
fn irc_clients_talk_at_different_servers_and_continue_when_one_dies() {
    let mut cluster = Cluster::start(3, &["--design", "raft"]);
    converse(cluster.address(0), cluster.address(1));
    let mut dave = IrcClient::join(cluster.address(2), "dave", "echo-message");
    dave.ask("JOIN #lobby");
    cluster.servers[0].kill();
    let said = dave.ask("PRIVMSG #lobby :still there");
    assert!(said.iter().any(|line| line.ends_with(" PRIVMSG #lobby :still there")), "{said:?}");
}

#[test]
fn who_returns_gets_the_missed_messages_with_their_times() {
    let cluster = Cluster::start(3, &["--design", "raft"]);
    let mut alice = IrcClient::join(cluster.address(0), "alice", "batch");
    let mut bob = IrcClient::join(cluster.address(1), "bob", "batch");
    alice.ask("JOIN #lobby");
    bob.ask("JOIN #lobby");
    bob.ask("PRIVMSG #lobby :seen");
    alice.wait_for(" :seen");
    alice.send("QUIT :back soon");
    bob.wait_for(" QUIT ");
    bob.ask("PRIVMSG #lobby :missed");
    for (capabilities, start) in [("multi-prefix", ":bob!"), ("server-time", "@time=2")] {
        let mut alice = IrcClient::join(cluster.address(2), "alice", capabilities);
        let lines = alice.ask("JOIN #lobby");
        let texts: Vec<&String> = lines.iter().filter(|line| line.contains(" PRIVMSG ")).collect();
        assert_eq!(texts.len(), 1, "{lines:?}");
        assert!(texts[0].starts_with(start) && texts[0].ends_with("missed"), "{lines:?}");
        assert_eq!(texts[0].contains(" UTC] missed"), start.starts_with(':'), "{lines:?}");
        let again = alice.ask("PART #lobby\r\nJOIN #lobby");
        assert!(!again.iter().any(|line| line.contains(" PRIVMSG ")), "{again:?}");
        alice.send("QUIT");
        bob.wait_for(" QUIT ");
        bob.ask("PRIVMSG #lobby :missed");
    }
}

#[test]
fn irc_clients_and_others_share_rooms_in_the_design_ring() {
    let cluster = Cluster::start(1, &[]);
    let mut json = RawClient::join(cluster.address(0), "alice");
    json.join_room("lobby", 0);
    let mut irc = IrcClient::join(cluster.address(0), "bob", "echo-message");
    irc.ask("JOIN #lobby");
    json.chat_acked("lobby", "a1", "two\nlines");
    let lines = irc.sync();
    assert!(
        lines[0].ends_with(" PRIVMSG #lobby :two") && lines[1].ends_with(" PRIVMSG #lobby :lines")
    );
    let echo = irc.ask("PRIVMSG #lobby :hello");
    assert!(echo[0].ends_with(" PRIVMSG #lobby :hello"), "{echo:?}");
    assert_eq!(json.texts(1), ["hello"]);
}

#[test]
fn a_deletion_removes_each_line_of_a_long_text_and_of_its_edit() {
    let cluster = Cluster::start(1, &["--design", "raft"]);
    let mut bob = IrcClient::join(
        cluster.address(0),
        "bob",
        "message-tags draft/message-redaction echo-message",
    );
    bob.ask("JOIN #new");
    let mut json = RawClient::join(cluster.address(0), "alice");
    json.join_room("new", 0);
    json.chat_acked("new", "a1", "one\ntwo\nthree");
    let next_name = |bob: &mut IrcClient| {
        bob.wait_for("msgid=")
            .split_once("msgid=")
            .unwrap()
            .1
            .split([' ', ';'])
            .next()
            .unwrap()
            .to_string()
    };
    let long = [(); 3].map(|()| next_name(&mut bob));
    bob.send(&format!("@+draft/reply={} PRIVMSG #new :a reply", long[2]));
    let reply = next_name(&mut bob);
    let history = bob.ask(&format!("CHATHISTORY AFTER #new msgid={} 5", long[1])).concat();
    assert!(history.contains(&format!("+draft/reply={} ", long[0])), "{history}");
    bob.send("EDIT #new * a better reply");
    let edited = [reply, next_name(&mut bob)];
    for names in [&long[..], &edited] {
        bob.send(&format!("REDACT #new {}", names[1]));
        for name in names {
            assert!(bob.wait_for(" REDACT ").ends_with(&format!(" #new {name}")), "{names:?}");
        }
    }
}

#[test]
fn a_number_that_no_server_could_read_does_not_reach_the_log() {
    let mut cluster = Cluster::start(1, &["--design", "raft"]);
    let mut alice = IrcClient::join(cluster.address(0), "alice", "");
    alice.ask("JOIN #new");
    alice.ask(&format!("MODE #new +l {}", u64::MAX));
    alice.ask(&format!("CHATHISTORY BEFORE #new msgid={} 5", u64::MAX));
    cluster.restart(0);
    cluster.assert_serves();
}

#[test]
fn a_ring_offers_only_what_it_has_and_logs_nobody_in() {
    let cluster = Cluster::start(1, &[]);
    let mut zed = IrcClient::connect(cluster.address(0), "zed");
    let offered = zed.ask("CAP LS 302").concat();
    assert!(offered.contains("echo-message") && !offered.contains("sasl"), "{offered}");
    assert!(!offered.contains("draft/"), "{offered}");
    assert!(zed.ask("CAP REQ draft/chathistory")[0].contains(" NAK "));
    let answer = zed.log_in("anything");
    assert!(answer.contains(" 904 ") && !answer.contains(" 900 "), "{answer}");
    // The attempt has left the name free, and the client can go on as a guest.
    IrcClient::join(cluster.address(0), "zed", "batch");
    let welcome = zed.ask("PASS anything\r\nNICK zoe\r\nUSER z 0 * :Zoe\r\nCAP END").concat();
    assert!(welcome.contains(" 001 zoe ") && welcome.contains("you are a guest"), "{welcome}");
    assert!(welcome.contains(" NAMELEN=200 ") && !welcome.contains("CHATHISTORY"), "{welcome}");
    assert!(zed.ask("JOIN #lobby")[0].starts_with(":zoe!"));
}

#[test]
fn a_ring_with_a_key_accepts_only_its_shared_password() {
    let folder = tempfile::tempdir().unwrap();
    let key = folder.path().join("key");
    create_key(&key).unwrap();
    let key = key.to_str().unwrap();
    let cluster = Cluster::start(1, &["--key-file", key, "--guests", "yes"]);
    let password = String::from_utf8(run(&["invite", "--password", "--key-file", key], "").stdout);
    let mut zed = IrcClient::connect(cluster.address(0), "zed");
    assert!(zed.ask("CAP LS 302")[0].contains(" sasl=PLAIN "));
    assert!(zed.log_in("wrong").contains(" 904 "));
    assert!(zed.log_in(password.unwrap().trim()).contains(" 903 "));
    assert!(zed.ask("NICK zed\r\nUSER z 0 * :Zed\r\nCAP END")[0].contains(" 001 zed "));
}

#[test]
fn a_join_names_the_account_and_the_real_name() {
    let cluster = Cluster::start(1, &["--design", "raft"]);
    let (address, file) = (cluster.address(0), cluster.folder.path().join("password"));
    std::fs::write(&file, "open sesame now").unwrap();
    std::fs::set_permissions(&file, PermissionsExt::from_mode(0o600)).unwrap();
    let add = ["user", "add", "eve", "--connect", &address.to_string(), "--new-password-file"];
    let added = run(&[&add[..], &[file.to_str().unwrap()]].concat(), "");
    assert!(added.status.success(), "{added:?}");
    let mut bob = IrcClient::join(address, "bob", "extended-join");
    assert!(bob.ask("JOIN #lobby")[0].ends_with(" JOIN #lobby * :Some Name"));

    let mut eve = IrcClient::connect(address, "eve");
    eve.ask("CAP REQ :sasl extended-join");
    assert!(eve.log_in("open sesame now").contains(" 903 "));
    // The name is not UTF-8, partly bold, and too long.
    let user = [b"USER e 0 * :\x02\xc8ve\x02 ", &[b'x'; 300][..], b"\r\n"].concat();
    eve.reader.get_mut().write_all(&user).unwrap();
    eve.ask("NICK eve\r\nCAP END");
    let joined = format!(" JOIN #lobby eve :\u{fffd}ve {}", "x".repeat(194));
    assert!(eve.ask("JOIN #lobby")[0].ends_with(&joined));
    assert!(bob.wait_for(" JOIN ").ends_with(&joined));
    let refused = eve.ask(&format!("SETNAME :{}", "x".repeat(201)));
    assert!(refused[0].contains(" FAIL SETNAME INVALID_REALNAME "), "{refused:?}");
}

#[test]
fn history_is_counted_from_the_first_place_also_backwards() {
    let cluster = Cluster::start(1, &["--design", "raft"]);
    let capabilities = "draft/chathistory batch echo-message message-tags server-time";
    let mut bob = IrcClient::join(cluster.address(0), "bob", capabilities);
    bob.ask("JOIN #a,#b,#c");
    let mut say = |target: &str, text: &str| {
        let echo = bob.ask(&format!("PRIVMSG {target} :{text}")).remove(0);
        let (time, id) = echo.split(' ').next().unwrap().split_once(';').unwrap();
        (time.replace("@time", "timestamp"), id.to_string())
    };
    let ids = ["1", "2", "3", "4"].map(|text| say("#a", text).1);
    let (in_a, _) = say("#a", "5");
    wait_until("the time goes on", || (say("#b", "later").0 > in_a).then_some(()));
    say("#c", "last");
    let (past, future) =
        ("timestamp=2020-01-01T00:00:00.000Z", "timestamp=2999-01-01T00:00:00.000Z");
    let table = [
        (format!("BETWEEN #a {past} {}", ids[3]), ["1", "2"]),
        (format!("BETWEEN #a {} {past}", ids[3]), ["2", "3"]),
        (format!("BETWEEN #a {} {future}", ids[0]), ["2", "3"]),
        (format!("BETWEEN #a {future} {}", ids[0]), ["4", "5"]),
        (format!("BETWEEN #a {} {}", ids[3], ids[0]), ["2", "3"]),
        (format!("BETWEEN #a {future} {past}"), ["4", "5"]),
        (format!("TARGETS {past} {future}"), ["#a", "#b"]),
        (format!("TARGETS {future} {past}"), ["#b", "#c"]),
    ];
    for (asked, expected) in table {
        let lines = bob.ask(&format!("CHATHISTORY {asked} 2"));
        let found = lines.iter().filter_map(|line| {
            let (_, rest) = line.split_once(" #a :").or(line.split_once(" TARGETS "))?;
            rest.split(' ').next()
        });
        assert_eq!(found.collect::<Vec<_>>(), expected, "{asked}");
    }
}
