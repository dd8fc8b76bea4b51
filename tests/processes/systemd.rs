//! A server that systemd starts: it reports that it runs, and its log lines have the form that the journal reads.

use std::fs::{File, read_to_string};
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixDatagram;
use std::process::Stdio;

use crate::limits::Ended;
use crate::support::{DEADLINE, program, wait_until};

#[test]
fn a_server_under_systemd_reports_its_start_and_writes_for_the_journal() {
    let folder = tempfile::tempdir().unwrap();
    let [socket, journal, data] = ["notify", "journal", "n1"].map(|name| folder.path().join(name));
    let systemd = UnixDatagram::bind(&socket).unwrap();
    systemd.set_read_timeout(Some(DEADLINE)).unwrap();
    let stderr = File::create(&journal).unwrap();
    let file = stderr.metadata().unwrap();
    let mut command = program();
    command.args(["server", "--id", "n1", "--no-discovery", "--listen", "127.0.0.1:0", "--data"]);
    command.arg(data).env("NOTIFY_SOCKET", socket);
    command.env("JOURNAL_STREAM", format!("{}:{}", file.dev(), file.ino()));
    let _server = Ended(command.stdin(Stdio::null()).stderr(stderr).spawn().unwrap());

    let mut report = [0; 1000];
    let length = systemd.recv(&mut report).unwrap();
    assert!(report[..length].starts_with(b"READY=1\n"));
    let log = wait_until("it logs", || {
        read_to_string(&journal).ok().filter(|log| log.contains("ready, accepts clients"))
    });
    assert!(log.lines().all(|line| line.starts_with("<6>n1 ")), "{log}");
}

/// Starts a server that reports to `socket`, and logs to the file `log` in `folder`.
#[cfg(target_os = "linux")]
fn server_reporting_to(socket: &str, folder: &std::path::Path) -> Ended {
    let mut command = program();
    command.args(["server", "--id", "n1", "--no-discovery", "--listen", "127.0.0.1:0", "--data"]);
    command.arg(folder.join("n1")).env("NOTIFY_SOCKET", socket);
    let log = File::create(folder.join("log")).unwrap();
    Ended(command.stdin(Stdio::null()).stderr(log).spawn().unwrap())
}

#[test]
#[cfg(target_os = "linux")]
fn reports_reach_an_abstract_socket_and_a_missing_one_gets_a_warning() {
    use std::os::linux::net::SocketAddrExt;

    let folder = tempfile::tempdir().unwrap();
    // The name of the folder is one that nobody else uses.
    let name = folder.path().to_str().unwrap();
    let _server = server_reporting_to(&format!("@{name}"), folder.path());
    let warning = format!("cannot report to systemd at @{name}");
    let warnings = || read_to_string(folder.path().join("log")).unwrap().matches(&warning).count();
    wait_until("it warns", || (warnings() > 0).then_some(()));

    let address = std::os::unix::net::SocketAddr::from_abstract_name(name).unwrap();
    let systemd = UnixDatagram::bind_addr(&address).unwrap();
    systemd.set_read_timeout(Some(DEADLINE)).unwrap();
    let mut report = [0; 1000];
    let length = systemd.recv(&mut report).unwrap();
    assert!(report[..length].starts_with(b"READY=1\n"));
    assert_eq!(warnings(), 1);
}
