//! Which connections are refused or closed when connections or memory run out.

use std::net::TcpListener;
use std::ops::ControlFlow;

use socket2::SockRef;

use super::*;
use crate::network::budget::{Budget, STRANGER_WRITERS_MAX};
use crate::network::{ConnectionSettings, Network, bind_listener};
use crate::protocol::Envelope;
use crate::system::threads::Threads;

const LONG: Duration = Duration::from_secs(30);

/// A server that accepts connections and reads from them.
struct Server {
    manager: Arc<ConnectionManager>,
    listener: TcpListener,
}

impl Server {
    fn new(change: impl FnOnce(&mut ConnectionSettings)) -> Self {
        let mut settings = ConnectionSettings::new("n1");
        change(&mut settings);
        let manager = ConnectionManager::new(settings, Threads::new("n1")).into();
        Self { manager, listener: bind_listener("127.0.0.1:0").unwrap() }
    }

    /// Opens a connection and sends `words`. Returns the server's end, if it was admitted, and the client's end.
    fn come(&self, words: &[u8]) -> (Option<Arc<TCPConnection>>, TcpStream) {
        let mut far = TcpStream::connect(self.listener.local_addr().unwrap()).unwrap();
        far.set_read_timeout(Some(LONG)).unwrap();
        far.write_all(words).unwrap();
        let (near, _) = self.listener.accept().unwrap();
        // Small buffers, so that unread bytes soon wait in this process.
        SockRef::from(&near).set_send_buffer_size(4096).unwrap();
        let conn = self.manager.admit(near).ok();
        if let Some(conn) = &conn {
            self.manager.listen_to_connection(conn, |_| ControlFlow::Continue(())).unwrap();
        }
        (conn, far)
    }

    fn client(&self, session: &str) -> (Arc<TCPConnection>, TcpStream) {
        let (conn, far) = self.come(b"");
        let conn = conn.unwrap();
        assert_eq!(self.manager.why_no_client(conn.id(), session), None);
        self.manager.bind_client(conn.id(), session);
        (conn, far)
    }

    fn limit(&self, name: &str) -> Limit {
        self.manager.limits_used().into_iter().find(|(known, _)| *known == name).unwrap().1
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.manager.threads.stop();
        self.manager.close_all();
        assert!(self.manager.threads.join(LONG), "{:?}", self.manager.threads.running());
    }
}

/// The last message that the server sends before it closes.
fn last_error(mut far: &TcpStream) -> Refusal {
    let mut text = Vec::new();
    far.read_to_end(&mut text).unwrap();
    let last = text.split(|byte| *byte == b'\n').rfind(|line| !line.is_empty()).unwrap();
    let last = Envelope::decode(last).unwrap();
    assert_eq!(last.type_name(), "ERROR");
    last.content.parse().unwrap()
}

#[test]
fn silent_connections_lock_nobody_out_and_take_no_more_than_there_is() {
    let server =
        Server::new(|settings| (settings.connections_max, settings.clients_max) = (20, 16));
    let (client, _far) = server.client("alice");
    let silent: Vec<TcpStream> = (0..300)
        .map(|_| {
            let (conn, far) = server.come(b"");
            assert!(conn.is_some(), "a newcomer gets in");
            assert!(server.manager.count() <= 20);
            far
        })
        .collect();
    let error = last_error(&silent[0]);
    assert_eq!((error.code.as_str(), error.retryable), ("TOO_MANY_CONNECTIONS", true));
    assert!(!client.is_closing() && server.manager.client("alice").is_some());
    assert!(server.limit("connections").refused >= 300 - 20);
    assert!(server.manager.door.strangers.lock().sources.len() < 20);
}

#[test]
fn strangers_have_a_limit_of_their_own() {
    let server = Server::new(|settings| settings.strangers_max = 4);
    let clients: Vec<_> = (0..8).map(|n| server.client(&n.to_string())).collect();
    let silent: Vec<_> = (0..6).map(|_| server.come(b"")).collect();
    let closed: Vec<bool> =
        silent.iter().map(|(it, _)| it.as_ref().unwrap().is_closing()).collect();
    assert_eq!(closed, [false, false, true, true, false, false]);
    assert!(clients.iter().all(|(conn, _)| !conn.is_closing()));
}

#[test]
fn a_flood_from_one_address_closes_its_own_connections() {
    let source = |last: u8| Some(IpAddr::from([192, 0, 2, last]));
    let mut strangers = Strangers::default();
    for (conn, last) in (1..).zip([1, 2, 2, 2]) {
        strangers.insert(source(last), ConnId(conn));
    }
    assert_eq!(strangers.crowded(source(2), 6), Some(source(2)), "it has its half");
    assert_eq!(strangers.crowded(source(1), 6), None);
    assert_eq!(strangers.crowded(source(3), 4), Some(source(2)), "it has the most");
    assert_eq!(strangers.take(source(2), |_| 0), Some(ConnId(2)));
}

#[test]
fn few_strangers_compute_at_once_and_a_crowd_that_waits_for_that_is_not_replaced() {
    let most = TURNS_AWAITED_MAX + 2;
    let server = Server::new(|settings| settings.strangers_max = most);
    let (go_on, held) = crossbeam_channel::bounded::<()>(0);
    let (report, computing) = crossbeam_channel::unbounded();
    let crowd: Vec<TcpStream> = (0..most)
        .map(|_| {
            let mut far = TcpStream::connect(server.listener.local_addr().unwrap()).unwrap();
            far.write_all(b"{\"type\":\"STATUS\"}\n").unwrap();
            let conn = server.manager.admit(server.listener.accept().unwrap().0).unwrap();
            let (report, held) = (report.clone(), held.clone());
            let compute = move |_| {
                let _ = (report.send(()), held.recv());
                ControlFlow::Continue(())
            };
            server.manager.listen_to_connection(&conn, compute).unwrap();
            far
        })
        .collect();
    while computing.len() + server.manager.door.turns.waiting(None) < most {
        std::thread::yield_now();
    }
    assert_eq!(computing.len(), 2);
    assert!(server.come(b"").0.is_none(), "it has to try again");
    drop(go_on);
    assert!(crowd.iter().all(|_| computing.recv_timeout(LONG).is_ok()));
}

#[test]
fn where_all_said_who_they_are_one_more_is_told_so_without_a_thread() {
    let server = Server::new(|settings| settings.connections_max = 3);
    let _clients = ["a", "b", "c"].map(|session| server.client(session));
    let turned_away = (0..2 * TURNED_AWAY_MAX).map(|_| {
        let (conn, far) = server.come(b"{\"type\":\"CLIENT_JOIN\"}\n");
        assert!(conn.is_none());
        far
    });
    // Asked for one by one: each gets its error although the server never read its bytes.
    for far in turned_away {
        assert_eq!(last_error(&far).code.as_str(), "TOO_MANY_CONNECTIONS");
    }
    assert_eq!(server.manager.count(), 3);
    assert_eq!(server.manager.door.turned_away.lock().len(), TURNED_AWAY_MAX);
}

#[test]
fn clients_do_not_share_the_few_writer_threads_of_strangers() {
    let server = Server::new(|_| {});
    let slow_client = |number: usize| {
        let (conn, far) = server.come(b"");
        let conn = conn.unwrap();
        server.manager.limit_stranger(&conn);
        server.manager.bind_client(conn.id(), &number.to_string());
        conn.queue(&vec![b'x'; 500_000]);
        conn.flush();
        (conn, far)
    };
    let clients: Vec<_> = (0..=STRANGER_WRITERS_MAX).map(slow_client).collect();
    assert!(clients.iter().all(|(conn, _)| !conn.is_closing() && conn.waiting() > 0));
}

#[test]
fn clients_leave_room_for_others_and_may_take_their_own_place_again() {
    let server = Server::new(|settings| (settings.connections_max, settings.clients_max) = (9, 2));
    let _clients = ["a", "b"].map(|session| server.client(session));
    let (newcomer, _far) = server.come(b"");
    let id = newcomer.unwrap().id();
    let why = server.manager.why_no_client(id, "c").unwrap();
    assert!(why.contains("--connections-max"), "{why}");
    assert_eq!(server.manager.why_no_client(id, "b"), None);
    server.manager.bind_peer(id, &"n2".into());
    assert!(server.manager.peer(&"n2".into()).is_some());
    assert_eq!((server.limit("clients").now, server.limit("clients").refused), (2, 1));
}

#[test]
fn clients_are_counted_by_source_but_for_those_of_this_machine() {
    let door = Door::default();
    let ip = |text: &str| text.parse::<IpAddr>().unwrap();
    for near in ["127.0.0.1", "127.3.3.3", "::1", "::ffff:127.0.0.1"] {
        door.count_client(ip(near), true);
    }
    assert!(door.sources.lock().is_empty());
    let far = ["192.0.2.1", "::ffff:192.0.2.1", "2001:db8::1", "2001:db8::2:2", "2001:db8:0:1::1"];
    for far in &far {
        door.count_client(ip(far), true);
    }
    let counts: Vec<usize> = door.sources.lock().values().copied().collect();
    assert_eq!(counts, [2, 2, 1]);
    for far in &far {
        door.count_client(ip(far), false);
    }
    assert!(door.sources.lock().is_empty(), "nobody is remembered who left");
}

const MIB: usize = 1024 * 1024;

#[test]
fn when_clients_hold_too_much_those_with_the_most_are_closed() {
    let server = Server::new(|settings| settings.budget = Budget::new(8 * MIB));
    let (slow, _far) = server.client("slow");
    let (deaf, deaf_far) = server.client("deaf");
    let text = Envelope::typed("CHAT", "alice").with_content(&"x".repeat(MIB / 2));
    let frame = text.to_frame();
    let say = |conn: &Arc<TCPConnection>, times: usize| {
        for _ in 0..times {
            conn.queue(&frame);
            conn.flush();
        }
    };
    say(&slow, 4);
    say(&deaf, 8);
    server.manager.free_buffers();
    assert!(!deaf.is_closing(), "{} of 8 MiB", server.limit("buffer_bytes").now);
    // 4 MiB and 6.5 MiB now.
    say(&slow, 4);
    say(&deaf, 5);
    assert!(server.limit("buffer_bytes").now as usize > 8 * MIB);
    server.manager.free_buffers();
    assert!(deaf.is_closing() && !slow.is_closing());
    assert_eq!(server.limit("buffer_bytes").refused, 1);
    let error = last_error(&deaf_far);
    assert_eq!((error.code.as_str(), error.retryable), ("SLOW_CONSUMER", true));
    assert!(error.reason.contains("--buffer-bytes-max"), "{}", error.reason);
}

#[test]
fn a_message_that_waits_for_many_is_counted_once_and_half_messages_are_counted() {
    let server = Server::new(|settings| settings.budget = Budget::new(8 * MIB));
    let members: Vec<_> = (0..20).map(|n| server.client(&n.to_string())).collect();
    let ids: Vec<ConnId> = members.iter().map(|(conn, _)| conn.id()).collect();
    let text = format!("{{\"type\":\"CHAT\",\"content\":\"{}\"}}", "x".repeat(MIB / 16));
    for _ in 0..64 {
        let mut frames = crate::network::Frames::with_capacity(1, text.len());
        frames.push(|out| out.extend_from_slice(text.as_bytes()));
        server.manager.send_to_conns(&ids, frames);
        server.manager.flush();
    }
    server.manager.free_buffers();
    assert!(
        members.iter().all(|(conn, _)| !conn.is_closing()),
        "{:?}",
        server.limit("buffer_bytes")
    );

    let half = [b"{", &*b"x".repeat(MIB - 10)].concat();
    let halves: Vec<_> = (0..20)
        .map(|_| {
            let (conn, mut far) = server.come(b"");
            far.write_all(&half).unwrap();
            (conn.unwrap(), far)
        })
        .collect();
    let closed = (0..3000).any(|_| {
        server.manager.free_buffers();
        let _ = server.manager.threads.stopped().recv_timeout(Duration::from_millis(10));
        halves.iter().any(|(conn, _)| conn.is_closing())
    });
    assert!(closed, "{:?}", server.limit("buffer_bytes"));
}
