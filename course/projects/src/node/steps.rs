//! The steps of which the scenarios of the first project consist.

use std::net::{SocketAddr, UdpSocket};
use std::time::Instant;

use super::message::{Discovery, Heartbeat, Message, MessageType, NodeType, ServerInfo};
use super::{Actor, Run};
use crate::harness::{Outcome, require};

pub(super) const LOBBY: &str = "lobby";
pub(super) const KITCHEN: &str = "kitchen";
pub(super) const THREE: [&str; 3] = ["n1", "n2", "n3"];
/// In their order as text, which is not that of their numbers.
pub(super) const AS_TEXT: [&str; 3] = ["n10", "n2", "n3"];
pub(super) const DISCOVERY_PORTS: u16 = 8;

pub(super) fn start(run: &Run, ids: &[&str]) -> Outcome {
    ids.iter().try_for_each(|id| {
        let (public, discovery) = (run.proxy(id)?.port(), run.ports.nth(0).port());
        run.start(
            id,
            &[("--public-port", public.to_string()), ("--discovery-port", discovery.to_string())],
        )
    })
}

/// Waits until each two of the servers share one connection.
pub(super) fn mesh(run: &Run, ids: &[&str]) -> Outcome {
    run.eventually(|| {
        let pairs = ids.iter().flat_map(|a| ids.iter().map(move |b| (a, b)));
        pairs.filter(|(a, b)| a < b).try_for_each(|(a, b)| {
            let count = run.links.count(a, b);
            require(count == 1, format!("{a} and {b} have {count} connections, not one."))
        })
    })
}

/// The first two messages of a client.
pub(super) fn entrance(name: &str, room: &str) -> [Message; 2] {
    [
        Message::new(MessageType::ClientJoin, name),
        Message::in_room(MessageType::JoinRoom, name, room),
    ]
}

pub(super) fn keep_alive(actor: &Actor, node_type: NodeType) {
    actor.repeat(move |name| {
        Message::with_body(MessageType::Heartbeat, name, &Heartbeat { node_type })
    });
}

/// A client that has asked to join a room, and sends no heartbeats.
pub(super) fn knock(run: &Run, name: &str, server: &str, room: &str) -> Outcome<Actor> {
    let client = run.connect(name, server)?;
    entrance(name, room).iter().for_each(|message| client.send(message));
    Ok(client)
}

/// A client in the lobby.
pub(super) fn client(run: &Run, name: &str, server: &str) -> Outcome<Actor> {
    let client = knock(run, name, server, LOBBY)?;
    keep_alive(&client, NodeType::Client);
    confirmed(run, &client, MessageType::JoinRoom, LOBBY).map(|()| client)
}

/// Joins or leaves a room. The confirmation also shows that all earlier messages have arrived.
pub(super) fn request(run: &Run, client: &Actor, kind: MessageType, room: &str) -> Outcome {
    client.send(&Message::in_room(kind, &client.name, room));
    confirmed(run, client, kind, room)
}

pub(super) fn confirmed(run: &Run, client: &Actor, kind: MessageType, room: &str) -> Outcome {
    let (name, server) = (&client.name, &client.server);
    let complaint = format!("{server} does not confirm {name}'s {kind:?} for {room}.");
    let answer = run.wait(&complaint, || client.take(|m| m.message_type == kind))?;
    let is_right = answer.sender_id == *server && answer.room_id == room;
    require(is_right, format!("The confirmation must have sender_id {server} and room_id {room}."))
}

pub(super) fn announcement(run: &Run, id: &str) -> Message {
    let (ip_address, port) = ("127.0.0.1".into(), run.ports.of(id).port());
    let info = ServerInfo { server_id: id.into(), ip_address, port, number_of_rooms: 0 };
    Message::with_body(MessageType::Discovery, id, &Discovery::Server(info))
}

pub(super) fn introduced(run: &Run, peer: &Actor) -> Outcome {
    let complaint = format!(
        "{} does not begin its connection with {} with its announcement.",
        peer.server, peer.name
    );
    let first = run.wait(&complaint, || peer.take(|_| true))?;
    let (MessageType::Discovery, Ok(Discovery::Server(info))) = (first.message_type, first.body())
    else {
        return Err(complaint);
    };
    describes(&info, &peer.server, run.proxy(&peer.server)?, "The announcement on the connection")
}

/// Checks that `info` is what the server `id` must announce. `place` says where it was found.
pub(super) fn describes(info: &ServerInfo, id: &str, public: SocketAddr, place: &str) -> Outcome {
    let ServerInfo { server_id, ip_address, port, .. } = info;
    require(
        server_id == id && *ip_address == public.ip().to_string() && *port == public.port(),
        format!(
            "{place} has {server_id:.64} at {ip_address:.64}:{port}, not {id} at {public}, which is its --public-port."
        ),
    )
}

/// Plays the server `id`, and connects it to `server` as the protocol says. It sends no heartbeats.
pub(super) fn silent_peer(run: &Run, id: &str, server: &str) -> Outcome<Actor> {
    if id < server {
        let peer = run.connect(id, server)?;
        peer.send(&announcement(run, id));
        return introduced(run, &peer).map(|()| peer);
    }
    let (listener, udp) = (run.listen(id)?, Udp::bind(run, None)?);
    let (socket, _) = run
        .wait(&format!("{server} does not connect to {id}, which announces itself."), || {
            listener.accept().inspect_err(|_| udp.broadcast(&announcement(run, id), &[server])).ok()
        })?;
    let peer = run.adopt(id, server, socket);
    introduced(run, &peer)?;
    peer.send(&announcement(run, id));
    Ok(peer)
}

pub(super) fn peer(run: &Run, id: &str, server: &str) -> Outcome<Actor> {
    silent_peer(run, id, server).inspect(|peer| keep_alive(peer, NodeType::Server))
}

/// A peer that gets the server's next multicast. The server introduces itself before it has read the peer's announcement, so only
/// a heartbeat shows that the server knows the peer.
pub(super) fn accepted_peer(run: &Run, id: &str, server: &str) -> Outcome<Actor> {
    let peer = peer(run, id, server)?;
    let complaint = format!("{server} sends no heartbeat to {id}.");
    run.wait(&complaint, || peer.take(|m| m.message_type == MessageType::Heartbeat))?;
    Ok(peer)
}

/// Connects the lower id `id` again, and sends no heartbeats. The server may refuse that until it has
/// noticed the end of the old connection. Also returns when the accepted attempt began.
pub(super) fn returning_peer(run: &Run, id: &str, server: &str) -> Outcome<(Actor, Instant)> {
    let mut attempt: Option<(Actor, Instant)> = None;
    run.eventually(|| {
        if attempt.as_ref().is_none_or(|(peer, _)| peer.is_closed()) {
            let (since, peer) = (Instant::now(), run.connect(id, server)?);
            peer.send(&announcement(run, id));
            attempt = Some((peer, since));
        }
        let is_beat = |m: &Message| m.message_type == MessageType::Heartbeat;
        let accepted = attempt.clone().filter(|(peer, _)| peer.take(is_beat).is_some());
        accepted.ok_or(format!("{server} sends no heartbeat to {id}, which has connected again."))
    })
}

/// A message in the lobby.
pub(super) fn chat(author: &str, text: &str, clock: &[(&str, u64)]) -> Message {
    Message {
        content: text.into(),
        vector_clock: clock.iter().map(|(id, count)| (id.to_string(), *count)).collect(),
        ..Message::in_room(MessageType::Chat, author, LOBBY)
    }
}

/// A message in the kitchen.
pub(super) fn in_kitchen(author: &str, text: &str, clock: &[(&str, u64)]) -> Message {
    Message { room_id: KITCHEN.into(), ..chat(author, text, clock) }
}

/// A client in the lobby and in the kitchen.
pub(super) fn client_of_both(run: &Run, name: &str, server: &str) -> Outcome<Actor> {
    let client = client(run, name, server)?;
    request(run, &client, MessageType::JoinRoom, KITCHEN).map(|()| client)
}

/// The texts that an actor has received.
pub(super) fn texts(actor: &Actor) -> Vec<String> {
    actor.all(|m| (m.message_type == MessageType::Chat && !m.is_error()).then(|| m.content.clone()))
}

/// Waits for as many texts as expected, and compares them. `rule` is said if they differ.
pub(super) fn sees(run: &Run, actor: &Actor, expected: &[&str], rule: &str) -> Outcome {
    let complaint =
        || format!("{} has received {:?}, not {expected:?}. {rule}", actor.name, texts(actor));
    run.eventually(|| require(texts(actor).len() >= expected.len(), complaint()))?;
    require(texts(actor) == expected, complaint())
}

/// A UDP socket of the grader. It does not block.
pub(super) struct Udp<'a> {
    run: &'a Run,
    socket: UdpSocket,
}

impl Udp<'_> {
    /// Takes the discovery port with this number, or any other port.
    pub(super) fn bind(run: &Run, number: Option<u16>) -> Outcome<Udp<'_>> {
        let socket = UdpSocket::bind(("127.0.0.1", number.map_or(0, |n| run.ports.nth(n).port())));
        let socket = socket.and_then(|socket| socket.set_nonblocking(true).map(|()| socket));
        Ok(Udp { run, socket: socket.map_err(|error| format!("No UDP socket: {error}"))? })
    }

    /// `audience` is only for the diagram.
    pub(super) fn broadcast(&self, message: &Message, audience: &[&str]) {
        audience.iter().for_each(|id| self.run.trace.arrow(&message.sender_id, id, message));
        self.broadcast_bytes(&serde_json::to_vec(message).expect("messages have JSON"));
    }

    pub(super) fn broadcast_bytes(&self, bytes: &[u8]) {
        for number in 0..DISCOVERY_PORTS {
            let _ = self.socket.send_to(bytes, self.run.ports.nth(number));
        }
    }

    /// The sender and the body of a datagram that has arrived for `name`.
    pub(super) fn receive(&self, name: &str) -> Option<(String, Discovery)> {
        let mut buffer = vec![0; 1 << 16];
        // Windows reports an error here for each earlier datagram to an unused port.
        let length = (0..=DISCOVERY_PORTS).find_map(|_| self.socket.recv(&mut buffer).ok())?;
        let report = |error| {
            self.run.trace.report(format!("A datagram is one message, without a length: {error}"));
        };
        let message: Message = serde_json::from_slice(&buffer[..length]).map_err(report).ok()?;
        self.run.trace.arrow(&message.sender_id, name, &message);
        if message.message_type != MessageType::Discovery {
            self.run.trace.report("The message_type of a datagram must be DISCOVERY.".to_string());
        }
        Some((message.sender_id.clone(), message.body().ok()?))
    }
}
