//! A client that sends one request at a time, and measures how long its answer takes.

#![expect(clippy::disallowed_methods, reason = "it measures")]

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::bench::gather::reason;
use crate::bench::watch::{Halt, Watch};
use roundtable::domain::Secret;
use roundtable::protocol::Envelope;
use roundtable::protocol::content::{ClientJoin, SearchPage};

/// The room for its own messages.
const OWN_ROOM: &str = "news";
/// How long an answer may take.
const ANSWER_LIMIT: Duration = Duration::from_secs(60);
/// How long an index may take.
const INDEX_LIMIT: Duration = Duration::from_secs(3600);
/// The pause between two searches for a new message.
const SEARCH_EVERY: Duration = Duration::from_millis(20);

/// See the module.
#[derive(Debug)]
pub(super) struct Asker {
    stream: BufReader<TcpStream>,
    /// A word that no other client and no made-up message has.
    user: String,
    asked: u64,
}

impl Asker {
    /// Connects as a new user, and joins a room.
    pub(super) fn connect(address: SocketAddr) -> Result<Self, Halt> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(ANSWER_LIMIT))?;
        let user = format!("x{:016x}", fastrand::Rng::new().u64(..));
        let hello = ClientJoin { secret: Some(Secret::named(&user)), ..ClientJoin::default() };
        let mut asker = Self { stream: BufReader::new(stream), user, asked: 0 };
        asker.ask(json!({"type": "CLIENT_JOIN", "sender_id": asker.user, "content": hello}))?;
        asker.join(OWN_ROOM)?;
        Ok(asker)
    }

    /// Joins `room`, without its history.
    pub(super) fn join(&mut self, room: &str) -> Result<(), Halt> {
        self.ask(json!({"type": "JOIN_ROOM", "room_id": room, "content": {"history": 0}})).map(drop)
    }

    /// Sends `request`. Returns the content of its answer, and the time until it came.
    pub(super) fn page<T: DeserializeOwned>(
        &mut self,
        request: Value,
    ) -> Result<(T, Duration), Halt> {
        let (answer, took) = self.ask(request)?;
        let unreadable = |_| Halt::failed(format!("cannot read {}", answer.serialize()));
        Ok((answer.content.parse().map_err(unreadable)?, took))
    }

    /// The first page of `query`.
    pub(super) fn search(&mut self, query: &str) -> Result<(SearchPage, Duration), Halt> {
        self.page(json!({"type": "SEARCH", "content": {"query": query}}))
    }

    /// Sends `text`. Returns the time until its acknowledgement.
    pub(super) fn say(&mut self, text: &str) -> Result<Duration, Halt> {
        Ok(self.ask(json!({"type": "CHAT", "room_id": OWN_ROOM, "content": text}))?.1)
    }

    /// Sends a new word. Returns the time until a search finds it, and says that the index is complete.
    pub(super) fn say_and_find(&mut self, watch: &mut Watch) -> Result<Duration, Halt> {
        let (word, begin) = (format!("{}x{}x", self.user, self.asked), Instant::now());
        self.say(&word)?;
        while begin.elapsed() < INDEX_LIMIT {
            let (page, _) = self.search(&word)?;
            if !page.incomplete && page.messages.iter().any(|it| it.content.text() == word) {
                return Ok(begin.elapsed());
            }
            watch.go_on(0.0, || format!("{} s", begin.elapsed().as_secs()))?;
            std::thread::sleep(SEARCH_EVERY);
        }
        Err(Halt::failed(format!("a message is not found after {INDEX_LIMIT:?}")))
    }

    fn ask(&mut self, mut request: Value) -> Result<(Envelope, Duration), Halt> {
        self.asked += 1;
        let id = format!("{}-{}", self.user, self.asked);
        request["message_id"] = id.as_str().into();
        let (mut line, begin) = (format!("{request}\n"), Instant::now());
        self.stream.get_mut().write_all(line.as_bytes())?;
        loop {
            line.clear();
            if self.stream.read_line(&mut line)? == 0 {
                return Err(Halt::failed("a server closed a connection"));
            }
            let (body, took) = (line.trim_end().as_bytes(), begin.elapsed());
            let msg =
                Envelope::decode(body).map_err(|_| Halt::failed(format!("cannot read {line}")))?;
            match msg.type_name() {
                "HEARTBEAT" => {
                    self.stream.get_mut().write_all(b"{\"type\":\"HEARTBEAT\"}\n")?;
                }
                "ERROR" => {
                    return Err(Halt::failed(format!(
                        "a server refuses {request}: {}",
                        reason(body)
                    )));
                }
                "ACK" | "HISTORY" | "SEARCH" if msg.message_id == id => {
                    return Ok((msg, took));
                }
                _ => {}
            }
        }
    }
}
