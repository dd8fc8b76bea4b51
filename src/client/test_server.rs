//! Fake servers for tests of clients: they can join clients, chat, fail over and misbehave on demand.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::domain::content::{
    ClientJoin, ClusterStatus, Deletion, ErrorContent, HistoryPage, HistoryRequest, JoinRoom,
    Joined, Position, RoomStatus, SearchPage, SearchRequest, ServerAddress, Statistics, Welcome,
};
use crate::domain::{Kind, Message};
use crate::network::{ConnectionManager, ConnectionSettings, TCPConnection};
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
    pub(crate) refusals: Mutex<Vec<(Kind, ErrorContent)>>,
    /// Everything that clients sent, in order of arrival.
    pub(crate) heard: Mutex<Vec<Message>>,
}

#[derive(Debug, Default)]
struct Room {
    messages: Vec<Message>,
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

    pub(crate) fn refuse_once(&self, message_type: Kind, code: &str, retryable: bool) {
        let reason = format!("{code} for a test");
        let error = ErrorContent { code: code.into(), reason, retryable, retry_after_s: None };
        self.refusals.lock().push((message_type, error));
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
        let mut chat = Message::of(Kind::Chat, sender).with_id(id).in_room(room);
        chat.content = text.into();
        rooms.entry(room.into()).or_default().deliver(chat);
    }

    fn status(&self, node: &str) -> ClusterStatus {
        let rooms = self.rooms.lock();
        let rooms = rooms.iter().map(|(name, room)| RoomStatus {
            room_id: name.clone(),
            host: Some("n1".into()),
            replicas: vec!["n1".into(), "n2".into()],
            members: room.members.iter().map(|(user, _)| user.clone()).collect(),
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
    fn deliver(&mut self, mut chat: Message) -> Position {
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
        let place = refusals.iter().position(|(kind, _)| *kind == msg.kind());
        let refusal = place.map(|place| refusals.remove(place).1);
        drop(refusals);
        if msg.kind() == Kind::ClientLeave {
            break;
        }
        if let Some(error) = refusal {
            // An error about the connection has no message id.
            let id = if error.code == "SESSION_MOVED" { "" } else { &msg.message_id };
            let closes = error.code == "SESSION_EXPIRED"
                || error.retryable && error.code != "BEHIND" && error.code != "STORAGE_FULL";
            conn.send(&Message::of(Kind::Error, "n1").with_id(id).with_content(&error));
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
    msg: &Message,
    (user, session): &mut (String, String),
) {
    let ack = Message::of(Kind::Ack, "n1").with_id(&msg.message_id).in_room(&msg.room_id);
    let mut rooms = cluster.rooms.lock();
    match msg.kind() {
        Kind::ClientJoin => {
            user.clone_from(&msg.sender_id);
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
        Kind::JoinRoom => {
            let asked: JoinRoom = msg.content.parse().unwrap();
            let room = rooms.entry(msg.room_id.clone()).or_default();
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
        Kind::LeaveRoom => {
            let room = rooms.entry(msg.room_id.clone()).or_default();
            room.members.retain(|(_, member)| !Arc::ptr_eq(member, conn));
            conn.send(&ack);
        }
        Kind::Chat => {
            let mut left = cluster.chats_answered.lock();
            match &mut *left {
                Some(0) => return,
                Some(left) => *left -= 1,
                None => {}
            }
            drop(left);
            let room = rooms.entry(msg.room_id.clone()).or_default();
            let mut ack = ack;
            if room.seen.insert((session.clone(), msg.message_id.clone())) {
                ack.position = Some(room.deliver(msg.clone()));
            }
            conn.send(&ack);
        }
        Kind::Status => {
            drop(rooms);
            let status = cluster.status("n1");
            conn.send(
                &Message::of(Kind::Status, "n1").with_id(&msg.message_id).with_content(&status),
            );
        }
        _ => answer_kept(&mut rooms, conn, msg, &ack),
    }
}

/// Answers requests for deletion, history since a time, search, and statistics.
fn answer_kept(
    rooms: &mut BTreeMap<String, Room>,
    conn: &Arc<TCPConnection>,
    msg: &Message,
    ack: &Message,
) {
    match msg.kind() {
        Kind::Delete => {
            let target = msg.content.parse::<Deletion>().unwrap().target;
            let room = rooms.entry(msg.room_id.clone()).or_default();
            let place = room.messages.iter().position(|chat| chat.message_id == target);
            let Some(place) = place else {
                let code = "NOT_FOUND".to_string();
                let error = ErrorContent {
                    reason: code.clone(),
                    code,
                    retryable: false,
                    retry_after_s: None,
                };
                let refusal = Message::of(Kind::Error, "n1").with_id(&msg.message_id);
                conn.send(&refusal.with_content(&error));
                return;
            };
            let gone = room.messages.remove(place);
            let gone = Message::of(Kind::Delete, &gone.sender_id)
                .with_id(&gone.message_id)
                .in_room(&gone.room_id);
            room.members.iter().for_each(|(_, member)| member.send(&gone));
            conn.send(ack);
        }
        Kind::Search => {
            let asked: SearchRequest = msg.content.parse().unwrap();
            let all = rooms.values().flat_map(|room| &room.messages);
            let found: Vec<_> = all.filter(|it| it.content.text().contains(&asked.query)).collect();
            // One message per page. `before` is the number of messages that are left.
            let left = asked.before.map_or(found.len(), |left| left as usize);
            let messages = found[..left].last().copied().cloned().into_iter().collect();
            let next = (left > 1).then(|| left as u64 - 1);
            let answer = Message::of(Kind::History, "n1").with_id(&msg.message_id);
            conn.send(&answer.with_content(&SearchPage {
                messages,
                next,
                ..SearchPage::default()
            }));
        }
        Kind::History => {
            let asked: HistoryRequest = msg.content.parse().unwrap();
            let room = rooms.entry(msg.room_id.clone()).or_default();
            let since = |chat: &&Message| chat.timestamp >= Some(asked.since);
            // Two messages per page. `after` is the number of messages returned before.
            let (told, past) = (asked.after.unwrap_or(0), room.messages.iter().filter(since));
            let rest: Vec<Message> = past.skip(told as usize).cloned().collect();
            let next = (rest.len() > 2).then_some(told + 2);
            let page =
                HistoryPage { messages: rest.into_iter().take(2).collect(), next, starts: None };
            let answer = Message::of(Kind::History, "n1").with_id(&msg.message_id);
            conn.send(&answer.in_room(&msg.room_id).with_content(&page));
        }
        Kind::Stats => {
            let messages = rooms.values().map(|room| room.messages.len() as u64).sum();
            let statistics = Statistics { messages, ..Statistics::default() };
            let answer = Message::of(Kind::Stats, "n1").with_id(&msg.message_id);
            conn.send(&answer.with_content(&statistics));
        }
        _ => {}
    }
}
