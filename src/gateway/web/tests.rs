//! Requests that are understood, and those that are refused.

use super::request::Request;
use super::*;

fn parse(text: &str) -> Result<Request, Fault> {
    Request::parse(text.as_bytes()).unwrap().0
}

fn get(path: &str, more: &str) -> String {
    format!("GET {path} HTTP/1.1\r\nHost: 127.0.0.1:7001\r\n{more}\r\n")
}

fn status() -> ClusterStatus {
    serde_json::from_str(
        r#"{"node":"n1","state":"LEADER","leader":"n1","term":2,"design":"raft","cluster":"c","ring":[],"rooms":[],
        "hidden_rooms":3,"syncs":7,"leader_changes":1,"heartbeat_lateness":{"last_minute_ms":3,"since_start_ms":41},
        "storage":{"applied":8,"digest":"00000000"},
        "order":{"committed":8,"last":9,"starts_after":0,"voters":["n1","n2"]},
        "limits":{"buffer_bytes":{"now":5,"most":10,"refused":0},"clients":{"now":1,"most":4,"refused":2}},
        "servers":[{"id":"n1","address":"127.0.0.1:7001","state":"alive","last_heartbeat_ms":0},
                   {"id":"n2","address":"chat2.example:7002","state":"dead","last_heartbeat_ms":null}]}"#,
    )
    .unwrap()
}

/// The answer to `request`, with its head and body as text.
fn answer(request: &str) -> String {
    String::from_utf8(answer_bytes(request)).unwrap()
}

fn answer_bytes(request: &str) -> Vec<u8> {
    let gateway = WebGateway::new(vec!["chat.example".into()], true, false);
    let answer = gateway.answer(&Head::parse(request.as_bytes()).unwrap().0.unwrap(), &status());
    answer.to_bytes(false, true)
}

#[test]
fn a_request_is_whole_when_its_head_is() {
    let text = get("/?q=1", "Connection: Keep-Alive\r\n");
    for cut in 0..text.len() {
        assert_eq!(Request::parse(&text.as_bytes()[..cut]), None, "cut at {cut}");
    }
    let (request, length) = Request::parse([&text, "GET"].concat().as_bytes()).unwrap();
    let request = request.unwrap();
    assert_eq!((length, request.method, &*request.path), (text.len(), Method::Get, "/"));
    assert_eq!(request.host.as_deref(), Some("127.0.0.1:7001"));
    assert!(request.keeps_alive);
}

#[test]
fn no_request_follows_on_one_that_says_so_or_has_a_body() {
    for more in ["Connection: close\r\n", "Content-Length: 5\r\n", "Transfer-Encoding: chunked\r\n"]
    {
        assert!(!parse(&get("/", more)).unwrap().keeps_alive, "{more}");
    }
    assert!(!parse("GET / HTTP/1.0\r\n\r\n").unwrap().keeps_alive);
}

#[test]
fn what_is_no_request_is_refused() {
    let no_host = "GET / HTTP/1.1\r\n\r\n";
    let two_hosts = get("/", "Host: localhost\r\n");
    let no_path = get("ftp://chat.example/", "");
    for text in [no_host, &two_hosts, &no_path, "GET nonsense\r\n\r\n", "PASS secret\r\nNICK a\r\n"]
    {
        assert_eq!(parse(text), Err(Fault::Malformed), "{text}");
    }
    let long = get("/", &format!("Cookie: {}", "x".repeat(request::HEAD_BYTES_MAX)));
    assert_eq!(parse(&long), Err(Fault::TooLong));
    assert_eq!(parse(&get("/", &"A: b\r\n".repeat(100))), Err(Fault::TooLong));
}

#[test]
fn only_names_of_this_cluster_are_served() {
    let status = status();
    let hosts = KnownHosts {
        names: &["chat.example".into(), "host3:7003".into()],
        servers: &status.servers,
        needs_tls: false,
    };
    let own = [
        "127.0.0.1:7001",
        "localhost:7001",
        "[::1]:7001",
        "10.0.0.9",
        "chat2.example:99",
        "host3",
        "Chat.Example",
    ];
    for host in own {
        assert_eq!(hosts.check(Some(host), None), Ok(()), "{host}");
    }
    for host in ["evil.example:7001", "", "127.0.0.1.evil.example", "localhost.evil.example:7001"] {
        let refused = hosts.check(Some(host), None).unwrap_err();
        assert!(refused.contains("--web-host"), "{refused}");
    }
    let pages = [
        "http://10.0.0.9:7001",
        "http://localhost:7001",
        "http://127.0.0.1:7001",
        "http://chat2.example:7002",
        "https://chat.example",
        "http://host3:7003",
    ];
    for origin in pages {
        assert_eq!(hosts.check(Some("10.0.0.9:7001"), Some(origin)), Ok(()), "{origin}");
    }
    let others = [
        "http://evil.example",
        "http://localhost:3000",
        "http://10.0.0.9",
        "http://10.0.0.8:7001",
        "http://host3:7001",
        "http://chat2.example",
        "null",
        "",
    ];
    for origin in others {
        assert!(hosts.check(Some("10.0.0.9:7001"), Some(origin)).is_err(), "{origin}");
    }
}

#[test]
fn a_page_may_run_its_own_scripts_alone_and_reach_the_whole_cluster() {
    let page = answer(&get("/", ""));
    assert!(page.starts_with("HTTP/1.1 200 OK\r\n"), "{page}");
    let policy =
        page.lines().find_map(|line| line.strip_prefix("Content-Security-Policy: ")).unwrap();
    for part in ["default-src 'none';", "script-src 'self';", "connect-src 'self' ws: wss: "] {
        assert!(policy.contains(part), "{policy}");
    }
    assert!(policy.contains("media-src 'self' blob:;"), "{policy}");
    assert!(answer(&get("/chat/main.js", "")).contains("\r\nContent-Type: text/javascript; "));
    let tag = page.lines().find_map(|line| line.strip_prefix("ETag: ")).unwrap();
    let again = answer(&get("/", &format!("If-None-Match: {tag}\r\n")));
    assert!(again.starts_with("HTTP/1.1 304 ") && again.ends_with("\r\n\r\n"), "{again}");
}

#[test]
fn a_browser_keeps_the_files_that_a_page_names_and_asks_for_the_page_itself() {
    for (path, script) in [("/", "/chat/bundle.js"), ("/cluster", "/cluster/main.js")] {
        let page = answer(&get(path, ""));
        assert!(page.contains("\r\nCache-Control: no-cache\r\n"), "{page}");
        let named = page.split('"').find(|part| part.ends_with(script)).unwrap();
        let kept = answer(&get(&format!("/{named}"), ""));
        assert!(kept.contains("\r\nCache-Control: max-age=31536000, immutable\r\n"), "{kept}");
        assert_eq!(named.len(), "3f2a90c1".len() + script.len());
        assert!(answer(&get(&format!("/00000000{script}"), "")).starts_with("HTTP/1.1 404 "));
    }
}

#[test]
fn a_file_is_compressed_for_a_client_that_accepts_it() {
    let accepting = |codings| get("/chat/main.js", &format!("Accept-Encoding: {codings}\r\n"));
    let script = include_str!("../../../web/chat/main.js");
    for codings in ["gzip, deflate, br", "br;q=1.0, GZIP ; q=0.5"] {
        let bytes = answer_bytes(&accepting(codings));
        let (head, body) =
            bytes.split_at(bytes.windows(4).position(|it| it == b"\r\n\r\n").unwrap() + 4);
        let head = str::from_utf8(head).unwrap();
        assert!(head.contains("Vary: Accept-Encoding\r\nContent-Encoding: gzip\r\n"), "{head}");
        let served = io::read_to_string(flate2::read::GzDecoder::new(body)).unwrap();
        let is_kept = |(line, own): (&str, &str)| {
            line == own || line.is_empty() && own.trim().starts_with(['/', '*'])
        };
        assert!(served.lines().zip(script.lines()).all(is_kept) && served.len() < script.len());
        assert_eq!(served.lines().count(), script.lines().count());
    }
    for codings in ["identity", "br, gzip;q=0.0", ""] {
        assert!(answer(&accepting(codings)).ends_with(script), "{codings}");
    }
}

#[test]
fn the_page_names_its_languages_and_a_browser_keeps_their_compressed_files() {
    let page = answer(&get("/", ""));
    let tags = page.split("data-languages=\"").nth(1).unwrap().split('"').next().unwrap();
    assert!(["de", "en"].iter().all(|tag| tags.split(' ').any(|known| known == *tag)), "{tags}");
    let version = page.split('"').find_map(|part| part.strip_suffix("/chat/bundle.js")).unwrap();
    let request = get(&format!("/{version}/languages/de.json"), "Accept-Encoding: gzip\r\n");
    let bytes = answer_bytes(&request);
    let (head, body) =
        bytes.split_at(bytes.windows(4).position(|end| end == b"\r\n\r\n").unwrap() + 4);
    let head = str::from_utf8(head).unwrap();
    for part in ["Content-Type: application/json", "Content-Encoding: gzip", "immutable"] {
        assert!(head.contains(part), "{head}");
    }
    let texts: serde_json::Value =
        serde_json::from_reader(flate2::read::GzDecoder::new(body)).unwrap();
    assert!(texts["Open the chat"].is_string());
}

#[test]
fn the_table_of_emoji_has_all_of_them_in_their_groups() {
    let table = answer(&get("/emoji/table.txt", ""));
    assert_eq!(table.matches("\n\n").count(), 9, "picker.js names the groups");
    for line in [
        "\n🎉\ttada\tparty popper\n",
        "\n🚀\trocket\n",
        "\n👍\t+1 thumbsup thumbsup_all\tthumbs up\n",
    ] {
        assert!(table.contains(line), "{line}");
    }
    assert!(emojis::iter().all(|emoji| table.contains(&format!("\n{emoji}\t"))));
}

#[test]
fn a_user_name_is_proposed_for_a_full_name_in_any_script() {
    let proposed = |full: &[u8]| answer(&get(&format!("/user-name/{}", hex::encode(full)), ""));
    for (full, name) in [("José Müller", "jose-muller"), ("李雷", "li-lei"), ("Ольга", "olga")]
    {
        assert!(proposed(full.as_bytes()).ends_with(&format!("\r\n\r\n{name}\n")), "{full}");
    }
    for wrong in [proposed(&[0xff]), proposed(&[b'a'; 201]), answer(&get("/user-name/x", ""))] {
        assert!(wrong.starts_with("HTTP/1.1 400 "), "{wrong}");
    }
}

#[test]
fn an_upgrade_needs_the_headers_of_one() {
    let upgrade = "Upgrade: websocket\r\nConnection: keep-alive, Upgrade\r\n\
        Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
    let accepted = answer(&get("/ws", upgrade));
    // The example of RFC 6455.
    assert!(accepted.contains("\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"));
    assert!(answer(&get("/ws", "")).starts_with("HTTP/1.1 426 "));
    let post = get("/ws", upgrade).replace("GET", "POST");
    assert!(answer(&post).starts_with("HTTP/1.1 426 "));
    let of_other_page = answer(&get("/ws", &format!("{upgrade}Origin: http://evil.example\r\n")));
    assert!(of_other_page.starts_with("HTTP/1.1 403 "), "{of_other_page}");
}

#[test]
fn the_page_of_the_cluster_finds_all_servers_and_no_other_page_may_watch() {
    let servers = answer(&get("/cluster/servers", ""));
    let body = servers.split("\r\n\r\n").nth(1).unwrap();
    let body: serde_json::Value = serde_json::from_str(body).unwrap();
    assert_eq!(body["node"], "n1");
    assert_eq!(body["servers"][1]["address"], "chat2.example:7002");
    let upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n\
        Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
    assert!(answer(&get("/ws/trace", upgrade)).starts_with("HTTP/1.1 101 "));
    let of_other_page = format!("{upgrade}Origin: http://evil.example\r\n");
    assert!(answer(&get("/ws/trace", &of_other_page)).starts_with("HTTP/1.1 403 "));
}

#[test]
fn a_whole_url_names_the_host() {
    assert!(answer(&get("HTTP://chat.example:7001/health?a=b", "")).ends_with("\r\n\r\nready\n"));
    assert_eq!(parse(&get("https://chat.example?a=/b", "")).unwrap().path, "/");
    assert!(answer(&get("http://evil.example/", "")).starts_with("HTTP/1.1 403 "));
}

#[test]
fn what_browsers_proxies_and_load_balancers_send_is_served() {
    let cookies = format!("Cookie: {}\r\n", "x".repeat(30_000));
    let page = answer(&get("/", &cookies));
    let header = |name| page.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    assert!(header("Date: ").ends_with(" GMT"), "{page}");
    let tag = header("ETag: ");
    for (known, code) in
        [(format!("\"a\", W/{tag}"), "304"), ("*".into(), "304"), ("\"a\"".into(), "200")]
    {
        assert_eq!(
            &answer(&get("/", &format!("If-None-Match: {known}\r\n")))[9..12],
            code,
            "{known}"
        );
    }
    assert!(answer("OPTIONS /health HTTP/1.0\r\n\r\n").starts_with("HTTP/1.1 200 "));
    assert!(answer("OPTIONS /metrics HTTP/1.0\r\n\r\n").starts_with("HTTP/1.1 405 "));
}

#[test]
fn a_page_behind_a_wrong_proxy_gets_its_scripts_and_can_ask_what_is_wrong() {
    let script = answer(&get("/chat/main.js", "Origin: https://team.example\r\n"));
    assert!(script.starts_with("HTTP/1.1 200 "), "{script}");
    let unknown = answer(&get("/ws", "X-Page-Origin: https://team.example\r\n"));
    assert!(unknown.starts_with("HTTP/1.1 403 ") && unknown.contains("--web-host team.example"));
    let known = answer(&get("/ws", "X-Page-Origin: https://chat.example\r\n"));
    assert!(known.starts_with("HTTP/1.1 426 ") && known.contains("pass on the headers Upgrade"));
    let irc = "Origin: https://team.example\r\nSec-WebSocket-Protocol: text.ircv3.net\r\n";
    assert!(answer(&get("/", irc)).starts_with("HTTP/1.1 403 "));
}

#[test]
fn without_tls_only_the_page_of_the_certificate_is_served() {
    let key = crate::domain::Key::new([1; 32]);
    let private = PrivateCertificates::new(&key, "n1", &["127.0.0.1".into()], Vec::new()).unwrap();
    let gateway = WebGateway { private: Some(private.into()), ..WebGateway::default() };
    let plain = |request: &str| {
        let head = Head::parse(request.as_bytes()).unwrap().0.unwrap();
        String::from_utf8(gateway.answer_plain(&head, &status).to_bytes(false, true)).unwrap()
    };
    let page = plain(&get("/certificate", ""));
    for part in ["<li>chat2.example</li><li>127.0.0.1</li>", "href=\"https://127.0.0.1:7001/\""] {
        assert!(page.contains(part), "{page}");
    }
    assert!(!page.contains("--web-host") && !page.contains("href=\"/"), "{page}");
    let arabic = plain(&get("/certificate", "Accept-Language: tlh, en;q=0.5, ar-EG;q=0.8\r\n"));
    for part in ["Vary: Accept-Language", r#"<html lang="ar" dir="rtl">"#] {
        assert!(arabic.contains(part) && !arabic.contains("Open the chat"), "{arabic}");
    }
    let other_name = plain(&get("/certificate", "").replace("127.0.0.1", "localhost"));
    assert!(other_name.contains("--web-host localhost"), "{other_name}");
    assert!(plain(&get("/certificate/authority.crt", "")).ends_with("-----END CERTIFICATE-----\n"));
    let irc = get("/certificate", "Sec-WebSocket-Protocol: text.ircv3.net\r\n");
    for request in [get("/", ""), get("/ws", ""), get("/metrics", ""), irc] {
        assert!(plain(&request).starts_with("HTTP/1.1 403 "), "{request}");
    }
    assert!(answer(&get("/certificate", "")).contains("nothing to install"));
}

#[test]
fn metrics_have_a_help_a_type_and_a_unit() {
    let text = metrics::text(&status());
    for line in [
        concat!(
            "roundtable_info{node=\"n1\",design=\"raft\",version=\"",
            env!("CARGO_PKG_VERSION"),
            "\"} 1"
        ),
        "roundtable_known_servers{state=\"dead\"} 1",
        "# TYPE roundtable_clients_refused_total counter",
        "roundtable_clients_refused_total 2",
        "roundtable_buffer_limit_bytes 10",
        "roundtable_heartbeat_lateness_seconds 0.003",
        "roundtable_log_committed_index 8",
    ] {
        assert!(text.lines().any(|it| it == line), "{line} in\n{text}");
    }
    for value in text.lines().filter(|line| !line.starts_with('#')) {
        let name = value.split(['{', ' ']).next().unwrap();
        for word in ["HELP", "TYPE"] {
            assert_eq!(text.matches(&format!("# {word} {name} ")).count(), 1, "{name}");
        }
    }
}

#[test]
fn a_page_may_not_leave_this_machine_without_tls_if_the_servers_need_it() {
    let sources =
        KnownHosts { names: &[], servers: &status().servers, needs_tls: true }.web_sockets();
    assert_eq!(sources, " wss: ws://127.0.0.1:*");
}

#[test]
fn requests_that_come_at_once_are_answered_one_after_the_other() {
    let (gateway, now) = (WebGateway::default(), crate::testing::start());
    assert_eq!([now; 3].map(|now| gateway.take_turn(now)), [Duration::ZERO, TURN, 2 * TURN]);
    assert_eq!(gateway.take_turn(now + 5 * TURN), Duration::ZERO);
}

#[test]
fn browsers_keep_to_https_only_at_the_chats_own_name_and_the_default_port() {
    for (url, host, insists) in [
        ("https://chat.example/", "chat.example", true),
        ("https://Chat.Example:443/", "chat.example", true),
        ("https://chat.example/team/", "chat.example", false),
        ("https://chat.example/", "127.0.0.1:7001", false),
        ("https://chat.example:7001/", "chat.example:7001", false),
        ("http://chat.example/", "chat.example", false),
        ("https://localhost/", "localhost", false),
    ] {
        let mut status = status();
        status.operation.chat_url = Some(url.into());
        let request = format!("GET / HTTP/1.1\r\nHost: {host}\r\n\r\n");
        let mut head = Head::parse(request.as_bytes()).unwrap().0.unwrap();
        for is_encrypted in [true, false] {
            head.is_encrypted = is_encrypted;
            let answer = WebGateway::default().answer(&head, &status).to_bytes(true, true);
            let answer = String::from_utf8(answer).unwrap();
            assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
            let has_header = answer.contains("Strict-Transport-Security: max-age=");
            assert_eq!(has_header, insists && is_encrypted, "{url} {host}");
        }
    }
}
