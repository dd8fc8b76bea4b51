//! The program with the options of version 0.1, and with input as people save it.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Output, Stdio};

use roundtable::protocol::content::ClusterStatus;

use crate::accounts::log_in;
use crate::support::cluster::{Cluster, free_address};
use crate::support::wire::RawClient;
use crate::support::{ROOM, output_of, program, run, wait_until};

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn notes(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into()
}

/// Runs a command at the first server, with `input`. Panics unless it succeeds.
fn done(cluster: &Cluster, words: &[&str], input: impl AsRef<[u8]>) -> Output {
    let path = cluster.folder.path().join("input");
    fs::write(&path, input).unwrap();
    let address = format!("https://{}/", cluster.address(0));
    let mut command = program();
    command.args(words).args(["--connect", &address]).stdin(File::open(path).unwrap());
    let output = command.output().unwrap();
    assert!(output.status.success(), "{words:?}: {output:?}");
    output
}

/// A process that ends with its test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn an_old_start_script_keeps_its_folder_and_cannot_open_its_chat() {
    let folder = tempfile::tempdir().unwrap();
    let (data, log) = (folder.path().join("data/büro1"), folder.path().join("log"));
    fs::create_dir_all(&data).unwrap();
    let address = free_address().to_string();
    let mut server = program();
    server.args(["server", "--id", "büro1", "--cluster", "My Team", "--design", "raft"]);
    server.args(["--no-discovery", "--listen", &address]).current_dir(folder.path());
    let stopped = server.env("ROUNDTABLE_AUTH", "required").output().unwrap();
    assert_eq!(stopped.status.code(), Some(2));
    assert!(notes(&stopped).contains("ROUNDTABLE_GUESTS=no"), "{stopped:?}");
    server.env_remove("ROUNDTABLE_AUTH").env("ROUNDTABLE_GUEST", "no");
    let stopped = server.output().unwrap();
    assert_eq!(stopped.status.code(), Some(2));
    assert!(notes(&stopped).contains("rename it to ROUNDTABLE_GUESTS"), "{stopped:?}");
    server
        .env_remove("ROUNDTABLE_GUEST")
        .env("ROUNDTABLE_GUESTS", "no")
        .env("ROUNDTABLE_FLAVOUR", "a");
    let _server =
        Running(server.stdin(Stdio::null()).stderr(File::create(&log).unwrap()).spawn().unwrap());
    let log = wait_until("the server is ready", || {
        fs::read_to_string(&log).ok().filter(|log| log.contains("ready, accepts clients"))
    });
    assert!(log.contains("ROUNDTABLE_FLAVOUR is unknown"), "{log}");
    assert!(data.join("node.json").exists());
    let guest = run(&["client", "--connect", &address, "--name", "stranger"], "hello\n");
    assert!(guest.status.code() == Some(1) && notes(&guest).contains("password"), "{guest:?}");
}

#[test]
fn the_status_has_all_rooms_and_a_pipe_may_have_any_encoding() {
    let rooms: Vec<String> = (100..350).map(|number| format!("r{number}")).collect();
    let cluster = Cluster::start(1, &["--rooms", &rooms.join(",")]);
    wait_until("the status has all rooms", || {
        let json = done(&cluster, &["status", "--format", "JSON"], "").stdout;
        let status: ClusterStatus = serde_json::from_slice(&json).unwrap();
        let names = status.rooms.iter().map(|room| &room.room_id).filter(|name| *name != ROOM);
        (names.eq(&rooms) && status.next.is_none()).then_some(())
    });

    let mut reader = RawClient::join(cluster.address(0), "reader");
    reader.join_room(ROOM, 0);
    let saved = "\u{feff}one\r\ncrème 🙂\r\n";
    for (name, input) in [("@Ann", utf16(saved)), ("erin.lee", saved.into())] {
        let output = done(&cluster, &["client", "--name", name, "--room", "#Lobby"], input);
        assert_eq!(notes(&output).contains("is called erin-lee-"), name == "erin.lee");
        assert_eq!(reader.texts(2), ["one", "crème 🙂"]);
    }
    done(&cluster, &["client", "--name", "hasty", "--wait-ms", "0"], "");
}

#[test]
fn a_password_is_the_same_however_it_was_saved() {
    let cluster = Cluster::start(1, &["--design", "raft"]);
    let (path, typed) = (cluster.folder.path().join("password"), "cr\u{e8}me fra\u{ee}che");
    let saved = "\u{feff} cre\u{300}me frai\u{302}che \r\n";
    done(&cluster, &["user", "add", "Alice", "--role", "Admin"], saved);
    log_in(&cluster, 0, "piped", Some(typed)).unwrap();
    for (device, bytes) in [("utf-8", saved.into()), ("utf-16", utf16(saved))] {
        fs::write(&path, bytes).unwrap();
        done(&cluster, &["user", "passwd", "alice", "--new-password-file", text(&path)], "");
        log_in(&cluster, 0, device, Some(typed)).unwrap();
        done(&cluster, &["client", "--name", "alice", "--password-file", text(&path)], "");
    }
    let token = done(&cluster, &["user", "token", "alice", "--for", "6m"], "");
    assert!(notes(&token).contains("--for 6m means minutes"), "{token:?}");
    fs::write(&path, ["\u{feff}".as_bytes(), &token.stdout].concat()).unwrap();
    done(&cluster, &["client", "--name", "alice", "--password-file", text(&path)], "");
}

#[test]
fn a_folder_that_looks_empty_is_empty() {
    let cluster = Cluster::start(1, &["--design", "raft"]);
    let [backup, new] = ["backup", "new"].map(|name| cluster.folder.path().join(name));
    output_of(&["backup", text(&cluster.servers[0].data), text(&backup)]);
    fs::create_dir_all(new.join("lost+found")).unwrap();
    for name in [".DS_Store", "notes.txt"] {
        fs::write(new.join(name), "").unwrap();
    }
    let restore = ["restore", text(&backup), text(&new)];
    assert!(notes(&run(&restore, "")).contains("is not empty"));
    fs::remove_file(new.join("notes.txt")).unwrap();
    output_of(&restore);
    assert_eq!(fs::metadata(&new).unwrap().permissions().mode() & 0o777, 0o700);
}

#[test]
fn what_a_killed_client_left_in_its_outbox_is_sent_once() {
    let cluster = Cluster::start(1, &["--design", "raft"]);
    let (address, outbox) = (cluster.address(0).to_string(), cluster.folder.path().join("outbox"));
    let mut reader = RawClient::join(cluster.address(0), "reader");
    reader.join_room("kitchen", 0);
    let mut client = program();
    client.args(["client", "--name", "ann", "--room", "kitchen", "--connect", &address]);
    client.env("ROUNDTABLE_OUTBOX", &outbox).stdin(Stdio::piped());
    let mut client = Running(client.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    let mut input = client.0.stdin.take().unwrap();
    input.write_all(b"one\n").unwrap();
    assert_eq!(reader.texts(1), ["one"]);
    cluster.servers[0].signal("STOP");
    input.write_all(b"two\nthree\n").unwrap();
    wait_until("the outbox has all lines", || {
        fs::read_to_string(&outbox).unwrap().contains("three").then_some(())
    });
    drop(client);
    cluster.servers[0].signal("CONT");

    let again = ["client", "--name", "ann", "--outbox", text(&outbox)];
    done(&cluster, &again, "");
    done(&cluster, &[&again[..], &["--room", "kitchen"]].concat(), "four\n");
    assert_eq!(reader.texts(3), ["two", "three", "four"]);
    assert_eq!(fs::metadata(&outbox).unwrap().permissions().mode() & 0o777, 0o600);
}
