//! Servers that ask time servers: simulated ones, and a real one if it is installed.

use std::fs;
use std::net::UdpSocket;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::support::cluster::{Cluster, Server};
use crate::support::wire::RawClient;
use crate::support::{DEADLINE, program, wait_until};
use roundtable::protocol::content::TimeState;
use tempfile::TempDir;

const MINUTE: Duration = Duration::from_secs(60);

/// Starts a time server whose clock is `ahead` of this machine's. Its thread ends with the test process.
fn time_server(ahead: Duration) -> String {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        let mut question = [0; 100];
        while let Ok((_, from)) = socket.recv_from(&mut question) {
            let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap() + ahead;
            let since_1900 = since_1970 + Duration::from_secs(2_208_988_800);
            // 32 bits of seconds, 32 bits of their fraction.
            let now = u64::try_from((since_1900.as_nanos() << 32) / 1_000_000_000).unwrap();
            let now = now.to_be_bytes();
            let mut answer = [0; 48];
            answer[0] = 4 << 3 | 4; // version 4, mode server
            answer[1] = 1; // stratum
            answer[24..32].copy_from_slice(&question[40..48]);
            answer[32..40].copy_from_slice(&now);
            answer[40..48].copy_from_slice(&now);
            let _ = socket.send_to(&answer, from);
        }
    });
    address
}

/// A server that asks the time servers `servers`.
fn server_with(servers: &str) -> Cluster {
    Cluster::start(1, &["--ntp", servers])
}

fn wait_synchronised(server: &Server) -> TimeState {
    wait_until("the server knows the time", || {
        let time = server.status()?.time?;
        matches!(time, TimeState::Synchronised { .. }).then_some(time)
    })
}

fn unix_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    u64::try_from(since.as_millis()).unwrap()
}

#[test]
fn messages_are_stamped_with_the_time_of_the_time_server() {
    let cluster = server_with(&time_server(MINUTE));
    wait_synchronised(&cluster.servers[0]);
    let mut alice = RawClient::join(cluster.address(0), "alice");
    alice.join_room("lobby", 0);
    let before = unix_ms();
    alice.chat("lobby", "1", "what time is it?");
    let stamped = alice.chats(1)[0].timestamp.unwrap();
    let ahead = u64::try_from(MINUTE.as_millis()).unwrap();
    // The error is half of the delay on loopback, plus a millisecond of rounding; a second is plenty.
    let limits = before + ahead - 1000..=unix_ms() + ahead + 1000;
    assert!(limits.contains(&stamped), "{stamped} is not in {limits:?}");
}

#[test]
fn an_answer_that_is_far_from_the_system_clock_is_ignored() {
    let (forged, good) = (time_server(6 * MINUTE), time_server(MINUTE));
    let cluster = server_with(&format!("{forged},{good}"));
    let time = wait_synchronised(&cluster.servers[0]);
    assert!(matches!(&time, TimeState::Synchronised { server, .. } if *server == good), "{time}");
}

#[test]
fn the_first_server_that_answers_serves_and_the_status_shows_it() {
    // The first port is open and silent, the second one is closed.
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let silent = silent.local_addr().unwrap().to_string();
    let closed = UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let good = time_server(MINUTE);
    let cluster = server_with(&format!("{silent},{closed},{good}"));
    let time = wait_synchronised(&cluster.servers[0]);
    let TimeState::Synchronised { server, offset_ms, delay_ms, .. } = time else {
        panic!("{time}");
    };
    assert_eq!(server, good);
    // The error is at most half of the delay, plus a millisecond for the resolution of the clocks.
    let error_ms = (offset_ms - 60_000.0).abs();
    assert!(error_ms <= delay_ms / 2.0 + 1.0, "offset {offset_ms} ms, delay {delay_ms} ms");
    let text = status_text(&cluster);
    let line = text.lines().find(|line| line.starts_with("time ")).unwrap_or_default();
    assert!(line.starts_with(&format!("time     {good}, offset +")), "{text}");
}

#[test]
fn without_an_answer_the_system_clock_serves_and_the_status_says_so() {
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let mut cluster = server_with(&address);
    let expected =
        format!("time     not synchronised, using the system clock: {address} does not answer");
    wait_until("the status says so", || status_text(&cluster).contains(&expected).then_some(()));
    let mut alice = RawClient::join(cluster.address(0), "alice");
    alice.join_room("lobby", 0);
    let before = unix_ms();
    alice.chat("lobby", "1", "what time is it?");
    let stamped = alice.chats(1)[0].timestamp.unwrap();
    assert!((before..=unix_ms()).contains(&stamped), "{stamped}, asked at {before}");
    // It stops although the answer never comes.
    cluster.interrupt_all();
    let status = cluster.servers[0].wait_exit(DEADLINE);
    assert!(status.is_some_and(|status| status.success()), "{status:?}");
}

#[test]
fn without_time_servers_the_status_says_nothing_about_time() {
    let cluster = Cluster::start(1, &[]);
    assert_eq!(cluster.servers[0].status().unwrap().time, None);
    assert!(!status_text(&cluster).lines().any(|line| line.starts_with("time")));
}

fn status_text(cluster: &Cluster) -> String {
    let mut command = program();
    command.args(["status", "--connect", &cluster.address(0).to_string()]);
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

// ---------------------------------------------------------------- a real time server

/// A `chronyd` that serves this machine's clock on loopback, and does not change the clock.
struct Chrony {
    child: Child,
    address: String,
    folder: TempDir,
}

impl Chrony {
    /// Returns `None`, and prints a note, if it is not installed.
    fn start() -> Option<Self> {
        let found = ["/usr/sbin/chronyd", "/usr/bin/chronyd", "/usr/local/sbin/chronyd"];
        let Some(program) = found.into_iter().find(|path| fs::exists(path).unwrap_or(false)) else {
            eprintln!("SKIPPED: chronyd is not installed (Debian: apt-get install chrony)");
            return None;
        };
        let user = Command::new("id").arg("-un").output().unwrap();
        let user = String::from_utf8(user.stdout).unwrap();
        // Another program may take the port between the choice and the start.
        (0..5).find_map(|_| Self::start_once(program, user.trim())).or_else(|| {
            panic!("chronyd does not serve");
        })
    }

    fn start_once(program: &str, user: &str) -> Option<Self> {
        let folder = tempfile::tempdir().unwrap();
        let free = UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let config = folder.path().join("chrony.conf");
        let pid = folder.path().join("pid");
        let settings = format!(
            "port {}\nbindaddress 127.0.0.1\nallow 127.0.0.1\nlocal stratum 8\n\
             cmdport 0\nbindcmdaddress /\npidfile {}\n",
            free.port(),
            pid.display()
        );
        fs::write(&config, settings).unwrap();
        let log = fs::File::create(folder.path().join("log")).unwrap();
        // -x: does not change the clock; -d: in the foreground; -U: does not need root.
        let child = Command::new(program)
            .args(["-x", "-d", "-U", "-u", user, "-f"])
            .arg(&config)
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        let mut chrony = Self { child, address: free.to_string(), folder };
        let serves = wait_until("chronyd serves or ends", || {
            if chrony.child.try_wait().unwrap().is_some() {
                return Some(false);
            }
            rsntp::SntpClient::new().synchronize(&*chrony.address).is_ok().then_some(true)
        });
        serves.then_some(chrony)
    }
}

impl Drop for Chrony {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            let log = fs::read_to_string(self.folder.path().join("log")).unwrap_or_default();
            eprintln!("---- log of chronyd:\n{log}");
        }
    }
}

#[test]
fn a_server_synchronises_with_a_real_time_server() {
    let Some(chrony) = Chrony::start() else { return };
    let closed = UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let mut cluster = server_with(&format!("{closed},{}", chrony.address));
    let time = wait_synchronised(&cluster.servers[0]);
    let TimeState::Synchronised { server, offset_ms, delay_ms, .. } = time else {
        panic!("{time}");
    };
    assert_eq!(server, chrony.address);
    assert!(offset_ms.abs() <= delay_ms / 2.0 + 50.0, "offset {offset_ms} ms, delay {delay_ms} ms");
    assert_eq!(cluster.complaints(), [""; 0]);
    cluster.stop_all();
}
