//! A cluster with a key: a client with an invitation connects to it over TLS.

use std::path::Path;

use roundtable::config::key_file::{create_key, given_key};
use roundtable::network::tls::{Authority, ClientTls, Trust};
use roundtable::network::{ConnectionManager, ConnectionSettings, TCPConnection};
use roundtable::system::threads::Threads;

use crate::support::cluster::Cluster;
use crate::support::wire::UPGRADE;
use crate::support::{DEADLINE, run, wait_until};

fn start(folder: &Path, count: usize, args: &[&str]) -> (Cluster, String) {
    let key = folder.join("cluster.key");
    create_key(&key).unwrap();
    let key = key.to_str().unwrap().to_string();
    (Cluster::start(count, &[&["--key-file", &key], args].concat()), key)
}

#[test]
fn a_pasted_invitation_is_all_that_a_client_needs() {
    let folder = tempfile::tempdir().unwrap();
    let (mut cluster, key) = start(folder.path(), 3, &["--design", "raft"]);
    let first = cluster.address(0).to_string();
    let printed = run(&["invite", "--key-file", &key, "--connect", &first], "");
    let line = String::from_utf8(printed.stdout).unwrap();
    let words: Vec<&str> = line.split_whitespace().skip(1).collect();
    let say = |name, text| run(&[&words[..], &["--name", name]].concat(), text);
    let alice = say("alice", "hello\n");
    assert!(alice.status.success(), "{line} {alice:?}");
    // One line is valid for all servers.
    cluster.servers[0].kill();
    let bob = say("bob", "and good bye\n");
    assert!(bob.status.success(), "{line} {bob:?}");
    let seen = String::from_utf8(bob.stdout).unwrap();
    assert!(seen.contains("hello") && seen.contains("and good bye"), "{seen}");
    let stranger = words.last().unwrap().chars().rev().collect::<String>();
    let other = cluster.address(1).to_string();
    let refused = run(&["client", "--connect", &other, "--tls", &stranger, "--name", "eve"], "");
    let why = String::from_utf8(refused.stderr).unwrap();
    assert!(!refused.status.success() && why.contains("another cluster"), "{why}");
}

/// The first line of the answer to a request for `path`, over TLS.
fn get(conn: &TCPConnection, path: &str, more: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n{more}\r\n");
    conn.write_raw(request.as_bytes(), DEADLINE).unwrap();
    let line = |bytes: &[u8]| {
        let end = bytes.windows(2).position(|end| end == b"\r\n")?;
        Some((String::from_utf8_lossy(&bytes[..end]).into_owned(), bytes.len()))
    };
    conn.receive_raw(line).unwrap().expect("an answer")
}

#[test]
fn the_same_port_serves_https_and_web_sockets() {
    let folder = tempfile::tempdir().unwrap();
    let (cluster, key) = start(folder.path(), 1, &[]);
    let authority = Authority::new(&given_key(Some(Path::new(&key))).unwrap().unwrap()).unwrap();
    let threads = Threads::new("browser");
    let mut settings = ConnectionSettings::new("browser");
    let trust = Trust::Cluster(authority.fingerprint());
    settings.tls.dials = Some(ClientTls::new(trust).unwrap());
    let manager = ConnectionManager::new(settings, threads.clone());
    for (path, more, expected) in
        [("/health", "", "200"), ("/", "", "200"), ("/ws", UPGRADE, "101")]
    {
        let conn = manager.connect_to_address(&cluster.address(0).to_string()).unwrap();
        conn.set_read_timeout(Some(DEADLINE)).unwrap();
        let line = get(&conn, path, more);
        assert_eq!(line.split(' ').nth(1), Some(expected), "{path}: {line}");
    }
    manager.close_all();
    threads.stop();
}

#[test]
fn the_operator_sees_the_fingerprint_of_the_authority_that_all_servers_offer() {
    use sha2::{Digest, Sha256};

    use crate::web::get;

    let folder = tempfile::tempdir().unwrap();
    let (mut cluster, key) = start(folder.path(), 2, &["--authority-for", "chat.test"]);
    let address = cluster.address(0);
    let file = get(address, "/certificate/authority.crt", "");
    let der = data_encoding::BASE64
        .decode(file.split("-----").nth(2).unwrap().replace('\n', "").as_bytes());
    let pairs: Vec<String> =
        Sha256::digest(der.unwrap()).iter().map(|it| format!("{it:02X}")).collect();
    let fingerprint = pairs.join(":");
    let page = get(cluster.address(1), "/certificate", "");
    assert!(
        page.contains(&fingerprint) && page.contains("chat.test and the names below it"),
        "{page}"
    );
    let ask = || {
        run(&["invite", "--authority", "--key-file", &key, "--connect", &address.to_string()], "")
    };
    let printed = ask();
    assert!(printed.status.success(), "{printed:?}");
    assert_eq!(String::from_utf8_lossy(&printed.stdout).matches(&fingerprint).count(), 2);
    let server = &mut cluster.servers[1];
    server.kill();
    server.args.extend(["--web-host", "other.test"].map(String::from));
    server.start();
    wait_until("the operator is told of the difference", || {
        String::from_utf8_lossy(&ask().stderr).contains("different authorities").then_some(())
    });
}

#[test]
fn a_ring_without_guests_asks_for_the_password_of_the_invitation() {
    let folder = tempfile::tempdir().unwrap();
    let (cluster, key) = start(folder.path(), 1, &["--design", "ring", "--guests", "no"]);
    let address = cluster.address(0).to_string();
    let printed = run(&["invite", "--key-file", &key, "--connect", &address], "");
    let asked = run(&["invite", "--password", "--key-file", &key], "");
    let password = std::str::from_utf8(&asked.stdout).unwrap().trim();
    assert!(!format!("{printed:?}").contains(password), "it would end up in logs: {printed:?}");
    let client = ["client", "--connect", &address, "--name", "alice"];
    let with_password = |password: &str| {
        let file = folder.path().join("password");
        std::fs::write(&file, password).unwrap();
        run(&[&client[..], &["--password-file", file.to_str().unwrap()]].concat(), "hello\n")
    };
    let alice = with_password(password);
    assert!(alice.status.success(), "{alice:?}");
    for refused in [run(&client, ""), with_password(&password[1..])] {
        assert!(!refused.status.success() && refused.stdout.is_empty(), "{refused:?}");
        assert!(String::from_utf8_lossy(&refused.stderr).contains("password"), "{refused:?}");
    }
}

#[test]
fn a_server_without_the_flag_refuses_guests_after_a_restart_alone() {
    let folder = tempfile::tempdir().unwrap();
    let (mut cluster, _) = start(folder.path(), 2, &["--design", "ring", "--guests", "no"]);
    let note = cluster.servers[1].data.join("no-guests").join("n1");
    wait_until("n2 has noted n1", || note.exists().then_some(()));
    for server in &mut cluster.servers {
        server.kill();
    }
    let server = &mut cluster.servers[1];
    server.args.retain(|word| word != "--guests" && word != "no");
    server.start();
    wait_until("n2 is ready", || server.status()?.not_ready.is_none().then_some(()));
    let eve = run(&["client", "--connect", &server.address.to_string(), "--name", "eve"], "hi\n");
    assert!(String::from_utf8_lossy(&eve.stderr).contains("password"), "{eve:?}");
    assert!(server.log().contains("refuses guests because n1 does"));
}
