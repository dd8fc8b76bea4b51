//! A client that can send any bytes, in either framing, and reads frames with a timeout.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use roundtable::domain::Secret;
use roundtable::protocol::content::{
    ClientJoin, ClusterStatus, JoinRoom, Joined, Position, ServerStatus,
};
use roundtable::protocol::{Envelope, Refusal};
use socket2::{Domain, Socket, Type};

use super::DEADLINE;

/// The headers that request a WebSocket. If the server refuses, it closes the connection.
pub(crate) const UPGRADE: &str = "Connection: close, upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
    Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

/// The framing of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Framing {
    Lines,
    Prefixed,
    /// As a page in a browser does.
    WebSocket,
}

/// The reason why there is no next message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// The server closed the connection.
    Closed,
    /// No message arrived in time.
    Silent,
}

/// One connection to a server.
pub(crate) struct RawClient {
    stream: TcpStream,
    framing: Framing,
    /// Bytes that were read and not parsed yet.
    bytes: Vec<u8>,
    /// The user name, after CLIENT_JOIN.
    pub(crate) name: String,
}

impl RawClient {
    /// Connects without sending anything.
    pub(crate) fn connect(address: SocketAddr, framing: Framing) -> Self {
        Self::try_connect(address, framing).unwrap_or_else(|e| panic!("connect to {address}: {e}"))
    }

    pub(crate) fn try_connect(address: SocketAddr, framing: Framing) -> io::Result<Self> {
        let mut client = Self::over(TcpStream::connect_timeout(&address, DEADLINE)?, framing);
        if framing == Framing::WebSocket {
            client.upgrade(address)?;
        }
        Ok(client)
    }

    /// Goes over from HTTP to WebSocket.
    fn upgrade(&mut self, address: SocketAddr) -> io::Result<()> {
        write!(
            self.stream,
            "GET /ws HTTP/1.1\r\nHost: {address}\r\nOrigin: http://{address}\r\n{UPGRADE}\r\n"
        )?;
        let mut answer = Vec::new();
        while !answer.ends_with(b"\r\n\r\n") {
            let mut byte = [0];
            self.stream.read_exact(&mut byte)?;
            answer.push(byte[0]);
        }
        let answer = String::from_utf8_lossy(&answer);
        assert!(answer.starts_with("HTTP/1.1 101 "), "{answer}");
        Ok(())
    }

    /// Connects with a receive buffer of a few KiB, so that the server soon notices that the client does not read.
    pub(crate) fn connect_narrow(address: SocketAddr, framing: Framing) -> Self {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket.set_recv_buffer_size(4096).unwrap();
        socket.connect(&address.into()).unwrap();
        Self::over(socket.into(), framing)
    }

    fn over(stream: TcpStream, framing: Framing) -> Self {
        stream.set_nodelay(true).unwrap();
        stream.set_write_timeout(Some(DEADLINE)).unwrap();
        Self { stream, framing, bytes: Vec::new(), name: String::new() }
    }

    /// Connects as `name`, with a session of the same name, in JSON lines.
    pub(crate) fn join(address: SocketAddr, name: &str) -> Self {
        Self::join_framed(address, name, Framing::Lines)
    }

    pub(crate) fn join_framed(address: SocketAddr, name: &str, framing: Framing) -> Self {
        let mut client = Self::connect(address, framing);
        let answer = client.say_join(name, name);
        assert_eq!(answer.type_name(), "ACK", "{name}: {}", answer.serialize());
        client
    }

    /// Sends CLIENT_JOIN and returns the answer.
    pub(crate) fn say_join(&mut self, name: &str, session: &str) -> Envelope {
        let join = ClientJoin { secret: Some(Secret::named(session)), ..ClientJoin::default() };
        self.send(&Envelope::typed("CLIENT_JOIN", name).with_id("hello").with_content(&join));
        self.name = name.into();
        self.expect("an answer to CLIENT_JOIN")
    }

    /// Enters `room` with the last `history` messages.
    pub(crate) fn join_room(&mut self, room: &str, history: u32) -> Joined {
        self.say_join_room(room, &JoinRoom { history: Some(history), ..JoinRoom::default() })
    }

    /// Enters `room` and resumes after `position`.
    pub(crate) fn resume_room(&mut self, room: &str, position: Position) -> Joined {
        self.say_join_room(room, &JoinRoom { after: Some(position), ..JoinRoom::default() })
    }

    /// The same; `None` if the server does not have the room's history yet.
    pub(crate) fn try_join_room(&mut self, room: &str, history: u32) -> Option<Joined> {
        let join = JoinRoom { history: Some(history), ..JoinRoom::default() };
        let answer = self.ask_join_room(room, &join);
        if answer.type_name() == "ERROR" {
            let error: Refusal = answer.content.parse().unwrap();
            assert_eq!(error.code.as_str(), "NOT_READY", "{}", error.reason);
            return None;
        }
        Some(answer.content.parse().unwrap())
    }

    fn say_join_room(&mut self, room: &str, join: &JoinRoom) -> Joined {
        let ack = self.ask_join_room(room, join);
        assert_eq!(ack.type_name(), "ACK", "{}", ack.serialize());
        ack.content.parse().unwrap()
    }

    fn ask_join_room(&mut self, room: &str, join: &JoinRoom) -> Envelope {
        let id = "join-room";
        self.send(&self.message("JOIN_ROOM", id).in_room(room).with_content(join));
        self.wait_for("the answer to JOIN_ROOM", |msg| msg.message_id == id)
    }

    /// Sends `text` without waiting.
    pub(crate) fn chat(&mut self, room: &str, id: &str, text: &str) {
        self.send(&self.chat_message(room, id, text));
    }

    pub(crate) fn chat_message(&self, room: &str, id: &str, text: &str) -> Envelope {
        self.message("CHAT", id).in_room(room).with_content(text)
    }

    /// Sends `text` and waits for the ACK; drops earlier messages.
    pub(crate) fn chat_acked(&mut self, room: &str, id: &str, text: &str) -> Envelope {
        self.chat(room, id, text);
        self.wait_ack(id)
    }

    pub(crate) fn wait_ack(&mut self, id: &str) -> Envelope {
        let is_answer =
            |msg: &Envelope| msg.message_id == id && matches!(msg.type_name(), "ACK" | "ERROR");
        let answer = self.wait_for(&format!("the ACK of {id}"), is_answer);
        assert_eq!(answer.type_name(), "ACK", "{}", answer.serialize());
        answer
    }

    /// The next `count` CHATs; drops other messages.
    pub(crate) fn chats(&mut self, count: usize) -> Vec<Envelope> {
        let is_chat = |msg: &Envelope| msg.type_name() == "CHAT";
        (0..count).map(|n| self.wait_for(&format!("CHAT {n} of {count}"), is_chat)).collect()
    }

    /// The texts of the next `count` CHATs.
    pub(crate) fn texts(&mut self, count: usize) -> Vec<String> {
        self.chats(count).iter().map(|chat| chat.content.text().to_string()).collect()
    }

    /// Panics if a CHAT arrives before the answer to a new request.
    pub(crate) fn expect_no_chat(&mut self) {
        self.send(&self.message("STATUS", "anything-else?"));
        loop {
            let msg = self.expect("the answer to STATUS");
            assert_ne!(msg.type_name(), "CHAT", "too many: {}", msg.serialize());
            if msg.message_id == "anything-else?" {
                return;
            }
        }
    }

    /// The next message, which must be an ERROR with `code`.
    pub(crate) fn expect_error(&mut self, code: &str) -> (String, Refusal) {
        let msg = self.expect(&format!("ERROR {code}"));
        assert_eq!(msg.type_name(), "ERROR", "{code}: {}", msg.serialize());
        let error: Refusal = msg.content.parse().unwrap();
        assert_eq!(error.code.as_str(), code, "{}", error.reason);
        (msg.message_id, error)
    }

    /// Panics unless the server closes the connection.
    pub(crate) fn expect_closed(&mut self) {
        match self.next(DEADLINE) {
            Err(End::Closed) => {}
            Err(End::Silent) => panic!("the connection is still open"),
            Ok(msg) => panic!("something came instead of the end: {}", msg.serialize()),
        }
    }

    /// Sends STATUS and returns the answer.
    pub(crate) fn status(&mut self) -> ClusterStatus {
        self.send(&self.message("STATUS", "status"));
        let answer = self.wait_for("STATUS", |msg| msg.type_name() == "STATUS");
        answer.content.parse().unwrap()
    }

    pub(crate) fn message(&self, type_name: &'static str, id: &str) -> Envelope {
        Envelope::typed(type_name, self.name.as_str()).with_id(id)
    }

    pub(crate) fn send(&mut self, msg: &Envelope) {
        self.try_send(msg).unwrap_or_else(|error| panic!("{}: {error}", self.name));
    }

    pub(crate) fn try_send(&mut self, msg: &Envelope) -> io::Result<()> {
        let bytes = framed(self.framing, msg.serialize().as_bytes());
        self.stream.write_all(&bytes)
    }

    /// Sends `bytes` unchanged.
    pub(crate) fn send_bytes(&mut self, bytes: &[u8]) {
        self.stream.write_all(bytes).unwrap();
    }

    /// Sends `body` in a frame.
    pub(crate) fn send_frame(&mut self, body: &str) {
        let bytes = framed(self.framing, body.as_bytes());
        self.send_bytes(&bytes);
    }

    /// Closes the sending direction.
    pub(crate) fn end(&mut self) {
        let _ = self.stream.shutdown(Shutdown::Write);
    }

    /// The next message. Panics if none arrives in time, with `what` the test expected.
    pub(crate) fn expect(&mut self, what: &str) -> Envelope {
        self.next(DEADLINE).unwrap_or_else(|end| panic!("{}: {end:?} instead of {what}", self.name))
    }

    /// The next message for which `wanted` returns true; drops the others.
    pub(crate) fn wait_for(&mut self, what: &str, wanted: impl Fn(&Envelope) -> bool) -> Envelope {
        let deadline = Instant::now() + DEADLINE;
        let mut last = None;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.next(left) {
                Ok(msg) if wanted(&msg) => return msg,
                Ok(msg) => last = Some(msg.serialize()),
                Err(end) => panic!("{}: {end:?} instead of {what}; last: {last:?}", self.name),
            }
        }
    }

    /// The next message within `limit`. Answers HEARTBEATs and does not return them.
    pub(crate) fn next(&mut self, limit: Duration) -> Result<Envelope, End> {
        let deadline = Instant::now() + limit;
        loop {
            while let Some(frame) = self.take_frame() {
                let msg = Envelope::decode(&frame)
                    .unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&frame)));
                if msg.type_name() != "HEARTBEAT" {
                    return Ok(msg);
                }
                let _ = self.try_send(&self.message("HEARTBEAT", ""));
            }
            let left = deadline.saturating_duration_since(Instant::now());
            // Zero would mean no timeout.
            self.stream.set_read_timeout(Some(left.max(Duration::from_millis(1)))).unwrap();
            let mut buffer = [0; 16 * 1024];
            match self.stream.read(&mut buffer) {
                Ok(0) => return Err(End::Closed),
                Ok(count) => self.bytes.extend_from_slice(&buffer[..count]),
                Err(error) => match error.kind() {
                    ErrorKind::WouldBlock | ErrorKind::TimedOut => return Err(End::Silent),
                    ErrorKind::Interrupted => {}
                    _ => return Err(End::Closed),
                },
            }
        }
    }

    /// Removes a complete frame from the received bytes.
    fn take_frame(&mut self) -> Option<Vec<u8>> {
        if self.framing == Framing::WebSocket {
            return take_text(&mut self.bytes);
        }
        // Before the server knows the framing, it answers in lines.
        let lines = self.framing == Framing::Lines || self.bytes.first() == Some(&b'{');
        let (start, end, next) = if lines {
            let end = self.bytes.iter().position(|byte| *byte == b'\n')?;
            (0, end, end + 1)
        } else {
            let prefix = self.bytes.first_chunk::<4>()?;
            let end = 4 + u32::from_be_bytes(*prefix) as usize;
            (4, end, end)
        };
        let frame = self.bytes.get(start..end)?.to_vec();
        self.bytes.drain(..next);
        Some(frame)
    }
}

/// Takes the first whole text frame out of `bytes`. A Close frame stays there, and the end of the connection follows.
pub(crate) fn take_text(bytes: &mut Vec<u8>) -> Option<Vec<u8>> {
    let (start, length) = match *bytes.get(..10).or(bytes.get(..2))? {
        [0x81, 127, ref length @ ..] => (10, u64::from_be_bytes(length.try_into().ok()?) as usize),
        [0x81, 126, high, low, ..] => (4, usize::from(high) << 8 | usize::from(low)),
        [0x81, 126, ..] => return None,
        [0x81, length, ..] => (2, length.into()),
        _ => return None,
    };
    let text = bytes.get(start..start + length)?.to_vec();
    bytes.drain(..start + length);
    Some(text)
}

/// The frame with `body`.
pub(crate) fn framed(framing: Framing, body: &[u8]) -> Vec<u8> {
    match framing {
        Framing::Lines => [body, b"\n"].concat(),
        Framing::Prefixed => {
            let length = u32::try_from(body.len()).unwrap().to_be_bytes();
            [&length, body].concat()
        }
        Framing::WebSocket => {
            let mask = [0x5a, 0x0a, 0xff, 0x01];
            let head = match body.len() {
                0..126 => vec![0x81, 0x80 | body.len() as u8],
                length => [&[0x81, 0xff][..], &(length as u64).to_be_bytes()].concat(),
            };
            let masked = body.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask);
            head.into_iter().chain(mask).chain(masked).collect()
        }
    }
}

/// The STATUS of the server at `address`; `None` if it does not answer.
pub(crate) fn ask_status(address: SocketAddr) -> Option<ClusterStatus> {
    let mut client = RawClient::try_connect(address, Framing::Lines).ok()?;
    client.try_send(&Envelope::typed("STATUS", "").with_id("status")).ok()?;
    client.next(Duration::from_secs(2)).ok()?.content.parse().ok()
}

/// The entry of the server `id` in `status`.
pub(crate) fn server_in<'a>(status: &'a ClusterStatus, id: &str) -> Option<&'a ServerStatus> {
    status.servers.iter().find(|server| server.id.as_str() == id)
}
