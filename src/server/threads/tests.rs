//! A server with its real threads, in surroundings that the tests make up.

use std::io::{Read, Write};
use std::net::{TcpStream, UdpSocket};
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::time::Instant;

use super::*;
use crate::client::{ChatClient, ClientEvent, ClientSettings, Operator, Question};
use crate::domain::NodeId;
use crate::domain::SecretText;
use crate::network::Batch;
use crate::network::listener::bind_listener;
use crate::protocol::content::{AccountContent, ClusterStatus, Role, TimeState};
use crate::server::core::health_checks::{Failover, HealthTiming};
use crate::server::core::neighbours::ServerInfo;
use crate::server::settings::NodeConfig;
use crate::server::step::Flow;
use crate::server::test_cluster::{add_account, config};
use crate::storage::file_log::LogOptions;
use crate::storage::{FileLog, OnDamage};
use crate::trace::{Kind, TraceEvent};

/// A generous limit for expected events.
const LONG: Duration = Duration::from_secs(20);

/// A server `n1` alone, changed by `prepare`, and the folder of its log.
fn server(prepare: impl FnOnce(&mut ServerNode)) -> (RunningServer, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    (server_in(folder.path(), None, prepare), folder)
}

/// Like [`server`], but in `folder` and optionally with a `trace`.
#[expect(clippy::disallowed_methods, reason = "a start reads the clock")]
fn server_in(
    folder: &Path,
    trace: Option<TraceFile>,
    prepare: impl FnOnce(&mut ServerNode),
) -> RunningServer {
    let listener = bind_listener("127.0.0.1:0").unwrap();
    let config = NodeConfig {
        address: listener.local_addr().unwrap().into(),
        bootstrap_expect: Some(1),
        recover: None,
        ..config("n1", &[], 1)
    };
    let mut node = ServerNode::new(config, Instant::now());
    prepare(&mut node);
    let log = FileLog::open(&folder.join("log"), LogOptions::default(), OnDamage::Refuse, |_| {})
        .unwrap();
    let outside = ServerIo {
        irc_listener: None,
        listener,
        log,
        refusers: Refusers::in_folder(folder),
        connections: ConnectionSettings::new("n1"),
        discovery_port: None,
        chosen_address: None,
        web_hosts: Vec::new(),
        is_private: true,
        label: NodeLabel::new("n1"),
        trace,
    };
    node.start(outside).unwrap()
}

fn status(server: &RunningServer) -> ClusterStatus {
    server.with_node(|node, step| node.status_for_operator("", step))
}

/// Waits until `found` returns a value for the status, and returns that value.
#[expect(clippy::disallowed_methods, reason = "a test waits in real time")]
fn wait_until<T>(
    server: &RunningServer,
    what: &str,
    found: impl Fn(&ClusterStatus) -> Option<T>,
) -> T {
    let deadline = Instant::now() + LONG;
    loop {
        let status = status(server);
        if let Some(found) = found(&status) {
            return found;
        }
        assert!(Instant::now() < deadline, "waited in vain until {what}: {status:?}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

fn healthy(status: &ClusterStatus, id: &str) -> Option<bool> {
    status.servers.iter().find(|server| server.id == id.into())?.healthy
}

/// Two nodes that are only ports. One accepts connections, the other does not.
#[test]
fn health_checks_find_who_takes_connections_and_who_does_again() {
    let open = bind_listener("127.0.0.1:0").unwrap();
    let open_address = open.local_addr().unwrap().to_string();
    let closed_address = {
        let closed = bind_listener("127.0.0.1:0").unwrap();
        closed.local_addr().unwrap().to_string()
    };
    let (server, _folder) = server(|node| {
        node.failover = Some(Failover::new(HealthTiming {
            health_check_interval: Duration::from_millis(20),
            health_check_timeout: LONG,
        }));
        node.servers.insert("n2".into(), ServerInfo::heard_of(&open_address.as_str().into()));
        node.servers.insert("n3".into(), ServerInfo::heard_of(&closed_address.as_str().into()));
    });
    assert!(server.threads.running().contains(&"n1:health-check".to_string()));
    // It was really reached, not only assumed to be healthy.
    open.accept().unwrap();
    open.accept().unwrap();
    wait_until(&server, "n3 is out", |status| (!healthy(status, "n3")?).then_some(()));
    assert_eq!(healthy(&status(&server), "n1"), Some(true), "the one that answers");
    assert_eq!(healthy(&status(&server), "n2"), Some(true));
    drop(open);
    wait_until(&server, "n2 is out", |status| (!healthy(status, "n2")?).then_some(()));
    let nobody = server.with_node(|node, _| {
        node.failover.as_ref().map(|failover| failover.healthy_nodes.is_empty())
    });
    assert_eq!(nobody, Some(true));
    // Another program may have taken the port since. Then n2 would look healthy as well.
    let _open = bind_listener(&open_address);
    wait_until(&server, "n2 is back", |status| healthy(status, "n2")?.then_some(()));
    server.stop();
}

#[test]
fn health_checks_follow_who_leads() {
    let (server, _folder) = server(|node| node.failover = Some(Failover::new(HealthTiming::FAST)));
    let leader =
        |node: &mut ServerNode| node.failover.as_ref().and_then(|f| f.current_leader.clone());
    wait_until(&server, "n1 leads", |status| status.leader.clone());
    wait_until(&server, "that is known", |_| server.with_node(|node, _| leader(node)));
    assert_eq!(server.with_node(|node, _| leader(node)), Some(NodeId::from("n1")));
    server.stop();
}

#[test]
fn without_health_checks_and_time_servers_there_are_no_threads_for_them() {
    let (server, _folder) = server(|_| {});
    let names = server.threads.running();
    assert!(names.contains(&"n1:timeout-checker".to_string()), "{names:?}");
    assert!(
        !names.iter().any(|name| name.ends_with("health-check") || name.ends_with("time-sync"))
    );
    let status = status(&server);
    assert_eq!((healthy(&status, "n1"), status.time), (None, None));
    server.stop();
}

#[test]
fn nobody_waits_for_the_node_while_a_time_server_is_asked() {
    // This server receives the query and never answers.
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    silent.set_read_timeout(Some(LONG)).unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let (server, _folder) = server(|node| node.time_sync.servers = vec![address]);
    let mut packet = [0; 48];
    let (_, from) = silent.recv_from(&mut packet).unwrap();
    // If the lock were held, this would take until the query times out, and there would be a reason by then.
    let reason = "no time server was queried yet".to_string();
    assert_eq!(status(&server).time, Some(TimeState::Unsynchronised { reason }));
    // The answer is: not synchronised. Only now is there something to report, and no query delays the stop.
    packet.copy_within(40..48, 24);
    packet[0] = 3 << 6 | 4 << 3 | 4;
    silent.send_to(&packet, from).unwrap();
    wait_until(&server, "the answer is known", |status| {
        let text = status.time.as_ref()?.to_string();
        text.ends_with("is not synchronised itself").then_some(())
    });
    server.stop();
}

/// Connects a client with a password to `server`. Returns an error if it is refused.
fn chatter(
    server: &RunningServer,
    name: &str,
    password: Option<&str>,
) -> Result<ChatClient, StartError> {
    let password = password.map(SecretText::new);
    let client = ChatClient::new(ClientSettings { password, ..ClientSettings::new(name) })?;
    client.start_any(&[server.address().to_string()]).map(|()| client)
}

#[test]
fn passwords_are_checked_by_threads_of_their_own() {
    let (server, _folder) = server(|node| {
        node.config.design = "sequencer".into();
        node.engine = ServerNode::new(node.config.clone(), crate::testing::start()).engine;
    });
    let add = |name: &str, password| {
        let add = add_account(name, password, Role::Member);
        let answer =
            Operator::default().accounts(&server.address().to_string(), &add, None).unwrap();
        assert_eq!(answer, AccountContent::Done);
    };
    add("alice", "sesame");
    let alice = chatter(&server, "alice", Some("sesame")).unwrap();
    alice.join_room("lobby");
    let id = alice.send_message("hello", "lobby").unwrap();
    assert!(alice.wait_acknowledged(LONG));
    alice.ask(Question::Delete("lobby".into(), id));
    while !matches!(alice.events().recv_timeout(LONG).unwrap(), ClientEvent::Deleted { .. }) {}
    // The connection breaks, and the session resumes with its token.
    server.connection_manager().client(&alice.client_id()).unwrap().close();
    alice.send_message("again", "lobby").unwrap();
    assert!(alice.wait_acknowledged(LONG));
    alice.stop();
    let wrong = chatter(&server, "alice", Some("guess")).unwrap_err();
    assert_eq!(wrong.to_string(), "the user name or the password is wrong");
    let none = chatter(&server, "alice", None).unwrap_err();
    assert!(matches!(none, StartError::PasswordNeeded(_)), "{none}");
    // More logins at once than there are hashers.
    let crowd: Vec<String> = (0..3 * HASHERS_MAX).map(|n| format!("user-{n}")).collect();
    crowd.iter().for_each(|name| add(name, "their own"));
    std::thread::scope(|scope| {
        for name in &crowd {
            scope.spawn(|| drop(chatter(&server, name, Some("their own")).unwrap()));
        }
    });
    let statistics = server.with_node(|node, _| node.log_engine().unwrap().storage.statistics());
    assert_eq!(statistics.accounts, 1 + crowd.len() as u64);
    server.stop();
}

#[test]
fn a_trace_ends_with_the_stop_whatever_the_log_has_yet_to_sync() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("trace.jsonl");
    let server = server_in(folder.path(), Some(TraceFile::open(&path, None).unwrap()), |_| {});
    let json = format!(r#"{{"message_id":"{}"}}"#, "a".repeat(4_000));
    // So much data that everything else has stopped before it is on disk.
    server.with_node(|_, step| {
        for _ in 0..8_000 {
            step.log.append_json(json.as_bytes());
        }
    });
    server.stop();
    let text = std::fs::read_to_string(&path).unwrap();
    let kinds: Vec<Kind> =
        text.lines().map(|line| serde_json::from_str::<TraceEvent>(line).unwrap().kind).collect();
    assert_eq!(kinds.last(), Some(&Kind::Stop));
    assert!(kinds.contains(&Kind::Sync) && !kinds.contains(&Kind::Lost), "{kinds:?}");
}

#[test]
fn a_step_ends_with_the_first_request_that_took_long() {
    let (server, _folder) = server(|_| {});
    let conn = ConnId(u64::MAX);
    let status = b"{\"type\":\"STATUS\"}".as_slice();
    let chat =
        b"{\"message_id\":\"m\",\"type\":\"CHAT\",\"room_id\":\"r\",\"content\":\"t\"}".as_slice();
    for (frame, at_once) in [(status, 1), (chat, UNTIMED_MAX)] {
        let mut batch = Batch::default();
        (0..3 * UNTIMED_MAX).for_each(|_| batch.decode(frame));
        server.with_node(|node, step| {
            node.handle_join(conn, "127.0.0.1:9".parse().unwrap(), None, step);
            let mut taken = 0;
            for is_over in [true, true, false] {
                let before = taken;
                let flow =
                    server.shell.take_frames(node, conn, &batch, &mut taken, step, || is_over);
                let expected = if is_over { before + at_once } else { batch.len() };
                assert_eq!((flow, taken), (Flow::Done, expected));
            }
        });
    }
    server.stop();
}

#[test]
#[expect(clippy::disallowed_methods, reason = "a test waits in real time")]
fn of_many_strangers_one_waits_for_the_node() {
    const MANY: usize = 40;
    let (server, _folder) = server(|_| {});
    let strangers: Vec<TcpStream> =
        (0..MANY).map(|_| TcpStream::connect(server.address()).unwrap()).collect();
    wait_until(&server, "all are there", |status| {
        (status.limits["connections"].now == MANY as u64).then_some(())
    });
    let waiting = server.with_node(|_, _| {
        for mut stranger in &strangers {
            stranger.write_all(b"{\"type\":\"STATUS\"}\n").unwrap();
        }
        std::thread::sleep(Duration::from_millis(500));
        server.shell.combiner.waiting()
    });
    // The server's own threads wait too.
    assert!((1..MANY / 2).contains(&waiting), "{waiting} threads wait");
    for stranger in &strangers {
        stranger.set_read_timeout(Some(LONG)).unwrap();
        assert_eq!((&*stranger).read(&mut [0]).unwrap(), 1, "each is answered");
    }
    drop(strangers);
    server.stop();
}

#[test]
fn systemd_hears_of_a_start_and_of_progress_but_nothing_from_a_server_that_hangs() {
    let (server, folder) = server(|_| {});
    let path = folder.path().join("notify");
    let systemd = UnixDatagram::bind(&path).unwrap();
    let hear = |limit| {
        systemd.set_read_timeout(Some(limit)).unwrap();
        let mut report = [0; 1000];
        let length = systemd.recv(&mut report).ok()?;
        Some(String::from_utf8(report[..length].to_vec()).unwrap())
    };
    let shell = server.shell.clone();
    server.threads.spawn("watchdog", move || shell.feed_watchdog(&path)).unwrap();
    // The log writer may be in the middle of a write when a report is made, but not each time.
    let hears_of_progress = || (0..10).any(|_| hear(LONG).unwrap().ends_with("\nWATCHDOG=1"));
    assert!(hear(LONG).unwrap().starts_with("READY=1\nSTATUS=accepts "));
    assert!(hears_of_progress());
    server.with_node(|_, _| {
        // One report may be under way.
        let reports = std::iter::from_fn(|| hear(3 * watchdog::INTERVAL));
        assert!(reports.take(2).count() < 2);
    });
    assert!(hears_of_progress());
    server.stop();
}
