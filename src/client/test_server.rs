//! Fake servers for tests of clients: they can join clients, chat, fail over and misbehave on demand.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::network::{ConnectionManager, ConnectionSettings, TCPConnection};
use crate::protocol::content::{
    ClientJoin, ClusterStatus, Deletion, HistoryPage, HistoryRequest, JoinRoom, Joined, Position,
    RoomStatus, SearchPage, SearchRequest, ServerAddress, Statistics, Welcome,
};
use crate::protocol::{Code, Envelope, Message, Refusal};
use crate::system::threads::Threads;

/// The state that all servers of a fake cluster share: the messages of every room, as if replication took no time.
#[derive(Debug, Default)]
pub(crate) struct FakeCluster {
    rooms: Mutex<BTreeMap<String, Room>>,
    /// The addresses in a welcome.
    pub(crate) addresses: Mutex<Vec<String>>,
    /// The number of CHATs that are answered; later ones are ignored. `None`: all are answered.
    pub(crate) chats_answered: Mutex<Option<usize>>,
    /// Errors to reply to requests of a type. Each entry is used once.
    pub(crate) refusals: Mutex<Vec<(&'static str, Refusal)>>,
    /// Everything that clients sent, in order of arrival.
    pub(crate) heard: Mutex<Vec<Envelope>>,
}

#[derive(Debug, Default)]
struct Room {
    messages: Vec<Envelope>,
    seen: BTreeSet<(String, String)>,
    members: Vec<(String, Arc<TCPConnection>)>,
}

/// One server of a [`FakeCluster`].
#[derive(Debug)]
pub(crate) struct FakeServer {
    pub(crate) address: String,
    manager: Arc<ConnectionManager>,
    threads: Threads,
    local: SocketAddr,
}

impl FakeServer {
    pub(crate) fn start(cluster: &Arc<FakeCluster>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let local = listener.local_addr().unwrap();
        let threads = Threads::new("fake");
        let settings = ConnectionSettings::new("fake");
        let manager = Arc::new(ConnectionManager::new(settings, threads.clone()));
        let (cluster, accepting, spawner) =
            (Arc::clone(cluster), Arc::clone(&manager), threads.clone());
        cluster.addresses.lock().push(local.to_string());
        let accept = move || {
            while let Ok((socket, _)) = listener.accept() {
                if spawner.is_stopped() {
                    break;
                }
                let Ok(conn) = accepting.wrap_socket(socket) else { continue };
                let cluster = Arc::clone(&cluster);
                spawner.spawn("conn", move || serve(&cluster, &conn)).unwrap();
            }
        };
        threads.spawn("accept", accept).unwrap();
        Self { address: local.to_string(), manager, threads, local }
    }

    /// Closes every connection and refuses new ones.
    pub(crate) fn kill(&self) {
        self.threads.stop();
        let _ = std::net::TcpStream::connect(self.local);
        self.manager.close_all();
        assert!(self.threads.join(Duration::from_secs(10)), "{:?}", self.threads.running());
    }

    /// Closes every connection, but accepts new ones.
    pub(crate) fn drop_connections(&self) {
        self.manager.close_all();
    }
}

impl Drop for FakeServer {
    fn drop(&mut self) {
        self.kill();
    }
}

impl FakeCluster {
    pub(crate) fn new() -> Arc<Self> {
        Arc::default()
    }

    pub(crate) fn refuse_once(&self, type_name: &'static str, code: &str, retryable: bool) {
        let reason = format!("{code} for a test");
        let error = Refusal::new(code.into(), reason).retryable_if(retryable);
        self.refusals.lock().push((type_name, error));
    }

    /// The texts in `room`, in order.
    pub(crate) fn texts(&self, room: &str) -> Vec<String> {
        let rooms = self.rooms.lock();
        let messages = rooms.get(room).map_or_default(|room| room.messages.as_slice());
        messages.iter().map(|msg| msg.content.text().to_string()).collect()
    }

    /// Adds a message `text` from `sender`, as if sent through another server.
    pub(crate) fn say(&self, sender: &str, text: &str, room: &str) {
        let mut rooms = self.rooms.lock();
        let id = format!("{sender}-{}", rooms.entry(room.into()).or_default().messages.len());
        let chat = Envelope::typed("CHAT", sender).with_id(id).in_room(room).with_content(text);
        rooms.entry(room.into()).or_default().deliver(chat);
    }

    fn status(&self, node: &str) -> ClusterStatus {
        let rooms = self.rooms.lock();
        let rooms = rooms.iter().map(|(name, room)| RoomStatus {
            room_id: name.as_str().into(),
            host: Some("n1".into()),
            replicas: vec!["n1".into(), "n2".into()],
            members: room.members.iter().map(|(user, _)| user.into()).collect(),
            messages: room.messages.len() as u64,
            ..RoomStatus::default()
        });
        ClusterStatus {
            node: node.into(),
            state: "LEADER".into(),
            leader: Some("n1".into()),
            term: 3,
            design: "ring".into(),
            cluster: "roundtable".into(),
            ring: vec!["n1".into(), "n2".into()],
            rooms: rooms.collect(),
            ..ClusterStatus::default()
        }
    }
}

impl Room {
    fn deliver(&mut self, mut chat: Envelope) -> Position {
        let position = Position::Sequence(self.messages.len() as u64 + 1);
        chat.timestamp = Some(1_700_000_000_000 + self.messages.len() as u64);
        chat.position = Some(position.clone());
        self.messages.push(chat.clone());
        for (_, conn) in &self.members {
            conn.send(&chat);
        }
        position
    }
}

/// Answers one connection until it ends.
fn serve(cluster: &FakeCluster, conn: &Arc<TCPConnection>) {
    let mut join = (String::new(), String::new());
    while let Ok(Some(msg)) = conn.receive() {
        cluster.heard.lock().push(msg.clone());
        let mut refusals = cluster.refusals.lock();
        let place = refusals.iter().position(|(kind, _)| *kind == msg.type_name());
        let refusal = place.map(|place| refusals.remove(place).1);
        drop(refusals);
        if msg.type_name() == "CLIENT_LEAVE" {
            break;
        }
        if let Some(error) = refusal {
            // An error about the connection has no message id.
            let id = if error.code == Code::SessionMoved { "" } else { &msg.message_id };
            let closes = error.code == Code::SessionExpired
                || error.retryable && error.code != Code::Behind && error.code != Code::StorageFull;
            conn.send(&Envelope::typed("ERROR", "n1").with_id(id).with_content(&error));
            if closes {
                break;
            }
            continue;
        }
        answer(cluster, conn, &msg, &mut join);
    }
    for room in cluster.rooms.lock().values_mut() {
        room.members.retain(|(_, member)| member.id() != conn.id() || member.peer() != conn.peer());
    }
    conn.close_after_flush();
}

fn answer(
    cluster: &FakeCluster,
    conn: &Arc<TCPConnection>,
    msg: &Envelope,
    (user, session): &mut (String, String),
) {
    let ack = Envelope::typed("ACK", "n1").with_id(&msg.message_id).in_room(&msg.room_id);
    let mut rooms = cluster.rooms.lock();
    match msg.type_name() {
        "CLIENT_JOIN" => {
            *user = msg.sender_id.to_string();
            *session = msg.content.parse::<ClientJoin>().unwrap().secret.unwrap().session_id();
            let addresses = cluster.addresses.lock().clone();
            let named = addresses
                .into_iter()
                .map(|address| ServerAddress { id: "n1".into(), address: address.into() })
                .collect();
            let design = "ring".to_string();
            let cluster = "roundtable".into();
            let welcome = Welcome { cluster, design, servers: named, ..Welcome::default() };
            conn.send(&ack.with_content(&welcome));
        }
        "JOIN_ROOM" => {
            let asked: JoinRoom = msg.content.parse().unwrap();
            let room = rooms.entry(msg.room_id.to_string()).or_default();
            if !room.members.iter().any(|(_, member)| Arc::ptr_eq(member, conn)) {
                room.members.push((user.clone(), Arc::clone(conn)));
            }
            let start = match asked.after {
                Some(Position::Sequence(seq)) => seq as usize,
                _ => room.messages.len().saturating_sub(asked.history.unwrap_or(50) as usize),
            };
            let past = &room.messages[start..];
            let members = room.members.len() as u32;
            let gap = asked.accept_gap.then_some(Position::Sequence(99));
            conn.send(&ack.with_content(&Joined {
                history: past.len() as u32,
                members,
                gap,
                ..Joined::default()
            }));
            for chat in past {
                conn.send(chat);
            }
        }
        "LEAVE_ROOM" => {
            let room = rooms.entry(msg.room_id.to_string()).or_default();
            room.members.retain(|(_, member)| !Arc::ptr_eq(member, conn));
            conn.send(&ack);
        }
        "CHAT" => {
            let mut left = cluster.chats_answered.lock();
            match &mut *left {
                Some(0) => return,
                Some(left) => *left -= 1,
                None => {}
            }
            drop(left);
            let room = rooms.entry(msg.room_id.to_string()).or_default();
            let mut ack = ack;
            if room.seen.insert((session.clone(), msg.message_id.clone())) {
                ack.position = Some(room.deliver(msg.clone()));
            }
            conn.send(&ack);
        }
        "STATUS" => {
            drop(rooms);
            let status = cluster.status("n1");
            conn.send(
                &Envelope::typed("STATUS", "n1").with_id(&msg.message_id).with_content(&status),
            );
        }
        _ => answer_kept(&mut rooms, conn, msg, &ack),
    }
}

/// Answers requests for deletion, history since a time, search, and statistics.
fn answer_kept(
    rooms: &mut BTreeMap<String, Room>,
    conn: &Arc<TCPConnection>,
    msg: &Envelope,
    ack: &Envelope,
) {
    match msg.type_name() {
        "DELETE" => {
            let target = msg.content.parse::<Deletion>().unwrap().target;
            let room = rooms.entry(msg.room_id.to_string()).or_default();
            let place = room.messages.iter().position(|chat| chat.message_id == target);
            let Some(place) = place else {
                let error = Refusal::new(Code::NotFound, "NOT_FOUND");
                let refusal = Envelope::typed("ERROR", "n1").with_id(&msg.message_id);
                conn.send(&refusal.with_content(&error));
                return;
            };
            let gone = room.messages.remove(place);
            let gone = Envelope::typed("DELETE", &gone.sender_id)
                .with_id(&gone.message_id)
                .in_room(&gone.room_id);
            room.members.iter().for_each(|(_, member)| member.send(&gone));
            conn.send(ack);
        }
        "SEARCH" => {
            let asked: SearchRequest = msg.content.parse().unwrap();
            let all = rooms.values().flat_map(|room| &room.messages);
            let found: Vec<_> = all.filter(|it| it.content.text().contains(&asked.query)).collect();
            // One message per page. `before` is the number of messages that are left.
            let left = asked.before.map_or(found.len(), |left| left as usize);
            let messages = found[..left].last().copied().map(stored).into_iter().collect();
            let next = (left > 1).then(|| left as u64 - 1);
            let answer = Envelope::typed("SEARCH", "n1").with_id(&msg.message_id);
            conn.send(&answer.with_content(&SearchPage {
                messages,
                next,
                ..SearchPage::default()
            }));
        }
        "HISTORY" => {
            let asked: HistoryRequest = msg.content.parse().unwrap();
            let room = rooms.entry(msg.room_id.to_string()).or_default();
            let since = |chat: &&Envelope| chat.timestamp >= Some(asked.since);
            // Two messages per page. `after` is the number of messages returned before.
            let (told, past) = (asked.after.unwrap_or(0), room.messages.iter().filter(since));
            let rest: Vec<Message> = past.skip(told as usize).map(stored).collect();
            let next = (rest.len() > 2).then_some(told + 2);
            let page = HistoryPage {
                earlier: None,
                messages: rest.into_iter().take(2).collect(),
                next,
                starts: None,
            };
            let answer = Envelope::typed("HISTORY", "n1").with_id(&msg.message_id);
            conn.send(&answer.in_room(&msg.room_id).with_content(&page));
        }
        "STATS" => {
            let messages = rooms.values().map(|room| room.messages.len() as u64).sum();
            let statistics = Statistics { messages, ..Statistics::default() };
            let answer = Envelope::typed("STATS", "n1").with_id(&msg.message_id);
            conn.send(&answer.with_content(&statistics));
        }
        _ => {}
    }
}

fn stored(chat: &Envelope) -> Message {
    chat.clone().try_into().unwrap()
}
