//! A real server and what comes from browsers, load balancers and monitoring, and from those who mean harm.

use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use crate::support::cluster::{Cluster, Server, free_address};
use crate::support::wire::{Framing, RawClient, UPGRADE};
use crate::support::{DEADLINE, wait_until};

/// Sends `bytes` and returns everything that comes until the server closes the connection.
fn exchange(address: SocketAddr, bytes: &[u8]) -> Vec<u8> {
    let mut socket = TcpStream::connect(address).unwrap();
    socket.set_read_timeout(Some(DEADLINE)).unwrap();
    socket.write_all(bytes).unwrap();
    let mut answer = Vec::new();
    match socket.read_to_end(&mut answer) {
        Err(error) if error.kind() != ErrorKind::ConnectionReset => {
            panic!("it stays open: {error}")
        }
        _ => answer,
    }
}

/// The same with HTTP alone.
fn exchange_text(address: SocketAddr, text: &str) -> String {
    String::from_utf8(exchange(address, text.as_bytes())).unwrap()
}

/// A request for `path` with `more` headers, as the last one of its connection.
pub(crate) fn get(address: SocketAddr, path: &str, more: &str) -> String {
    let head = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n{more}\r\n");
    exchange_text(address, &head)
}

#[test]
fn the_page_and_its_files_are_served_one_after_the_other_on_one_connection() {
    let cluster = Cluster::start(1, &[]);
    let address = cluster.address(0);
    let request =
        |method, path, end| format!("{method} {path} HTTP/1.1\r\nHost: {address}\r\n{end}\r\n");
    let all = [
        request("HEAD", "/", ""),
        request("GET", "/", ""),
        request("GET", "/nowhere", ""),
        request("DELETE", "/", "Connection: close\r\n"),
    ];
    let answers = exchange_text(address, &all.concat());
    let heads: Vec<&str> = answers.lines().filter(|line| line.contains("HTTP/1.1 ")).collect();
    assert_eq!(heads.len(), 4, "{answers}");
    for (head, code) in
        heads.iter().zip(["200 OK", "200 OK", "404 Not Found", "405 Method Not Allowed"])
    {
        assert!(head.ends_with(code), "{head}");
    }
    assert_eq!(answers.matches("<!doctype html>").count(), 1, "HEAD has no body");
}

#[test]
fn a_page_and_a_terminal_talk_in_each_design() {
    for design in ["ring", "sequencer", "raft"] {
        let cluster = Cluster::start(1, &["--design", design]);
        let mut page = RawClient::join_framed(cluster.address(0), "page", Framing::WebSocket);
        let mut terminal = RawClient::join(cluster.address(0), "terminal");
        page.join_room("lobby", 0);
        terminal.join_room("lobby", 0);
        // With three lengths of a frame's length.
        let texts = ["hello".to_string(), "x".repeat(300), "ü".repeat(40_000)];
        for (n, text) in texts.iter().enumerate() {
            let (from, to) =
                if n == 1 { (&mut terminal, &mut page) } else { (&mut page, &mut terminal) };
            from.chat("lobby", &n.to_string(), text);
            assert_eq!(to.texts(1), [text.as_str()]);
            from.wait_ack(&n.to_string());
        }
        let answer = page.message("CLIENT_LEAVE", "bye");
        page.send(&answer);
        page.wait_ack("bye");
    }
}

#[test]
fn a_page_moves_to_another_server_when_its_own_dies() {
    let mut cluster = Cluster::start(3, &["--design", "raft"]);
    let mut page = RawClient::join_framed(cluster.address(0), "page", Framing::WebSocket);
    page.join_room("lobby", 0);
    let position = page.chat_acked("lobby", "1", "before").position.unwrap();
    cluster.servers[0].kill();
    // As the browser does: the page is still that of the dead server.
    let origin = format!("Origin: http://{}\r\n", cluster.address(0));
    let answer = get(cluster.address(1), "/health", &origin);
    assert!(!answer.starts_with("HTTP/1.1 403"), "{answer}");
    let mut page = wait_until("the other server takes the page", || {
        let mut page = RawClient::connect(cluster.address(1), Framing::WebSocket);
        (page.say_join("page", "page").type_name() == "ACK").then_some(page)
    });
    page.resume_room("lobby", position);
    page.chat("lobby", "2", "after");
    assert_eq!(page.texts(1), ["after"]);
}

#[test]
fn a_ping_is_answered_with_its_content_and_a_close_with_a_close() {
    let cluster = Cluster::start(1, &[]);
    let address = cluster.address(0);
    let head = format!("GET /ws HTTP/1.1\r\nHost: {address}\r\n{UPGRADE}\r\n");
    // Masked with zeros.
    let frames = b"\x89\x81\0\0\0\0x\x88\x80\0\0\0\0";
    let answer = exchange(address, &[head.as_bytes(), frames].concat());
    assert!(answer.ends_with(b"\r\n\r\n\x8a\x01x\x88\x02\x03\xe8"), "{}", answer.escape_ascii());
}

#[test]
fn the_stream_of_events_answers_a_ping_and_a_close() {
    let cluster = Cluster::start(1, &[]);
    let head = format!("GET /ws/trace HTTP/1.1\r\nHost: localhost\r\n{UPGRADE}\r\n");
    let frames = b"\x89\x81\0\0\0\0x\x88\x80\0\0\0\0";
    let answer = exchange(cluster.address(0), &[head.as_bytes(), frames].concat());
    assert!(answer.ends_with(b"\x8a\x01x\x88\x02\x03\xe8"), "{answer:?}");
}

#[test]
fn the_log_names_each_wrong_setting_of_a_proxy_once() {
    let cluster = Cluster::start(1, &[]);
    let address = cluster.address(0);
    let untrusted = format!(
        "GET /ws HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 192.0.2.1\r\n{UPGRADE}\r\n"
    );
    for _ in 0..2 {
        get(address, "/ws", &format!("{UPGRADE}Origin: https://team.example\r\n"));
        get(address, "/ws", "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n");
        exchange(address, &[untrusted.as_bytes(), b"\x88\x80\0\0\0\0"].concat());
    }
    exchange_text(address, "GET / HTTP/1.0\r\nHost: last.example\r\n\r\n");
    let log = wait_until("the last warning is logged", || {
        Some(cluster.servers[0].log()).filter(|log| log.contains("--web-host last.example"))
    });
    for remedy in ["--web-host team.example", "the headers Upgrade", "--trusted-proxy 127.0.0.1"] {
        assert_eq!(log.matches(remedy).count(), 1, "{remedy}: {log}");
    }
}

#[test]
fn clients_behind_a_trusted_proxy_count_under_their_own_addresses() {
    let cluster =
        Cluster::start(1, &["--trusted-proxy", "127.0.0.0/8", "--connections-per-address", "1"]);
    let join = |name: &str, ip: &str| {
        let head = format!(
            "GET /ws HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: {ip}\r\n{UPGRADE}\r\n"
        );
        let join = format!(r#"{{"message_id":"1","type":"CLIENT_JOIN","sender_id":"{name}"}}"#);
        let frame = [0x81, 0x80 | join.len() as u8, 0, 0, 0, 0];
        let mut socket = TcpStream::connect(cluster.address(0)).unwrap();
        socket.set_read_timeout(Some(DEADLINE)).unwrap();
        socket.write_all(&[head.as_bytes(), &frame, join.as_bytes()].concat()).unwrap();
        let mut answer = Vec::new();
        BufReader::new(&socket).read_until(b'}', &mut answer).unwrap();
        (socket, String::from_utf8_lossy(&answer).into_owned())
    };
    let [first, second, third] =
        [join("a", "192.0.2.1"), join("b", "192.0.2.2"), join("c", "192.0.2.1")];
    assert!(first.1.contains("\"ACK\"") && second.1.contains("\"ACK\""), "{first:?} {second:?}");
    assert!(third.1.contains("connected from 192.0.2.1"), "{third:?}");
}

#[test]
fn websites_can_neither_read_nor_speak() {
    let cluster = Cluster::start(1, &["--web-host", "chat.example"]);
    let address = cluster.address(0);
    for (host, origin, remedy) in [
        ("evil.example", "http://evil.example", "start it with --web-host evil.example"),
        ("localhost", "http://evil.example", "start all with --web-host evil.example"),
        ("localhost", "null", "Open the chat"),
    ] {
        for path in ["/", "/ws", "/metrics"] {
            let head = format!("Host: {host}\r\nOrigin: {origin}\r\n{UPGRADE}");
            let answer = exchange_text(address, &format!("GET {path} HTTP/1.1\r\n{head}\r\n"));
            assert!(answer.starts_with("HTTP/1.1 403 ") && answer.contains(remedy), "{answer}");
        }
    }
    let named = "GET / HTTP/1.1\r\nHost: chat.example\r\nOrigin: https://chat.example\r\nConnection: close\r\n\r\n";
    assert!(exchange_text(address, named).starts_with("HTTP/1.1 200 "));
}

#[test]
fn a_client_that_sends_a_head_slowly_or_too_much_of_it_is_let_go() {
    let cluster = Cluster::start(1, &[]);
    let address = cluster.address(0);
    let began = Instant::now();
    let mut slow = TcpStream::connect(address).unwrap();
    slow.set_read_timeout(Some(DEADLINE)).unwrap();
    let long = format!("GET / HTTP/1.1\r\nHost: {address}\r\nCookie: {}", "x".repeat(33_000));
    assert!(exchange_text(address, &long).starts_with("HTTP/1.1 431 "));
    assert!(exchange_text(address, "GET nonsense\r\n\r\n").starts_with("HTTP/1.1 400 "));
    // One byte a quarter of a second: no read ever times out.
    let mut head = b"GET / HTTP/1.1\r\nX: ".iter().copied().chain(std::iter::repeat(b'y'));
    slow.set_read_timeout(Some(Duration::from_millis(250))).unwrap();
    let closed = loop {
        let sent = slow.write_all(&[head.next().unwrap()]);
        match slow.read(&mut [0; 100]) {
            Err(error) if sent.is_ok() && error.kind() == ErrorKind::WouldBlock => {}
            _ => break began.elapsed(),
        }
        assert!(began.elapsed() < DEADLINE, "it is still served");
    };
    assert!(closed > Duration::from_secs(9), "closed after {closed:?}");
    cluster.assert_serves();
}

#[test]
fn health_and_metrics_tell_whether_it_takes_clients() {
    let cluster = Cluster::start(1, &[]);
    let answer = get(cluster.address(0), "/health", "");
    assert!(answer.starts_with("HTTP/1.1 200 ") && answer.ends_with("\r\n\r\nready\n"), "{answer}");
    let mut alice = RawClient::join(cluster.address(0), "alice");
    alice.join_room("secret-room", 0);
    let metrics = wait_until("it counts the client", || {
        let metrics = get(cluster.address(0), "/metrics", "");
        metrics.contains("\nroundtable_clients 1\n").then_some(metrics)
    });
    assert!(metrics.contains("\nroundtable_ready 1\n"), "{metrics}");
    assert!(!metrics.contains("alice") && !metrics.contains("secret"), "{metrics}");

    // Its other voters never come.
    let args = ["--design", "raft", "--no-discovery", "--bootstrap-expect", "3"];
    let mut alone = Server::new(cluster.folder.path(), "n9", free_address(), &args);
    alone.start();
    wait_until("it answers", || alone.status());
    let answer = get(alone.address, "/health", "");
    assert!(answer.starts_with("HTTP/1.1 503 ") && answer.contains("\nnot ready: "), "{answer}");

    // The alerts and the dashboard use no metric that does not exist. Without a certificate, a bucket, backups, mail, sites or a jump of
    // the clock, there is none for them.
    let metrics = wait_until("it has looked at its disk", || {
        Some(get(alone.address, "/metrics", "")).filter(|it| it.contains("disk_free"))
    }) + "# TYPE roundtable_certificate_expiry_timestamp_seconds # TYPE roundtable_bucket_usable # TYPE roundtable_site_unreachable \
        # TYPE roundtable_backup_age_seconds # TYPE roundtable_backup_interval_seconds # TYPE roundtable_backup_failing \
        # TYPE roundtable_mail_failing # TYPE roundtable_clock_jump_seconds ";
    let used = include_str!("../../deploy/alerts.yml").to_string()
        + include_str!("../../deploy/grafana.json");
    let words = used.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    for name in words.filter(|word| word.starts_with("roundtable_")) {
        assert!(metrics.contains(&format!("# TYPE {name} ")), "{name}");
    }
}

#[test]
fn a_connection_without_a_byte_is_no_news() {
    let cluster = Cluster::start(1, &[]);
    (0..20).for_each(|_| drop(TcpStream::connect(cluster.address(0)).unwrap()));
    cluster.assert_serves();
    let log = cluster.servers[0].log();
    assert!(!log.contains("WARN") && !log.contains("ERROR"), "{log}");
}
