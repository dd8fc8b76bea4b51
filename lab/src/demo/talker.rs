//! A client that sends messages and records what it receives.

#![expect(clippy::disallowed_methods, reason = "it measures how long an acknowledgement takes")]

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use roundtable::client::{ChatClient, ClientEvent, ClientSettings};
use roundtable::error::StartError;
use roundtable::system::threads::Threads;

/// A message that the client sent.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Own {
    /// When it was sent.
    pub(crate) said: Option<Instant>,
    /// When it was acknowledged. This may be recorded before `said`.
    pub(crate) acked: Option<Instant>,
}

/// The records of a client.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    /// How often each message was received, by id.
    pub(crate) shown: BTreeMap<String, u32>,
    /// The client's own messages, by id.
    pub(crate) own: BTreeMap<String, Own>,
    /// The servers that it moved to after its own had failed.
    pub(crate) moves: Vec<String>,
}

/// A client and its records.
#[derive(Debug)]
pub(crate) struct Talker {
    client: Arc<ChatClient>,
    memory: Arc<Mutex<Memory>>,
    threads: Threads,
}

impl Talker {
    /// Connects to the server at `first`, from which it learns the others. Joins `rooms` and reads their whole history.
    pub(crate) fn start(name: &str, first: SocketAddr, rooms: &[&str]) -> Result<Self, StartError> {
        let client = Arc::new(ChatClient::new(ClientSettings::new(name))?);
        client.start(&first.ip().to_string(), first.port())?;
        let memory = Arc::new(Mutex::new(Memory::default()));
        let threads = Threads::new(name);
        let (events, notes, stopped) =
            (client.events().clone(), Arc::clone(&memory), threads.stopped().clone());
        let listen = move || loop {
            crossbeam_channel::select! {
                recv(events) -> event => match event {
                    Ok(event) => notes.lock().note(event),
                    Err(_) => return,
                },
                recv(stopped) -> _ => return,
            }
        };
        let no_thread = |error| StartError::Other(format!("cannot start a thread: {error}"));
        threads.spawn("listens", listen).map_err(no_thread)?;
        for room in rooms {
            client.join_room_with_history(room, Some(u32::MAX));
        }
        Ok(Self { client, memory, threads })
    }

    /// Sends `text` to `room`, and returns the message's id.
    pub(crate) fn say(&self, text: &str, room: &str) -> Option<String> {
        let now = Instant::now();
        let id = self.client.send_message(text, room).ok()?;
        self.memory.lock().own.entry(id.clone()).or_default().said = Some(now);
        Some(id)
    }

    /// The records so far.
    pub(crate) fn memory(&self) -> parking_lot::MutexGuard<'_, Memory> {
        self.memory.lock()
    }

    /// Waits until all its messages are acknowledged. Returns false after `limit`.
    pub(crate) fn wait_acknowledged(&self, limit: Duration) -> bool {
        self.client.wait_acknowledged(limit)
    }
}

impl Drop for Talker {
    fn drop(&mut self) {
        self.client.stop();
        self.threads.stop();
        self.threads.join(Duration::from_secs(2));
    }
}

impl Memory {
    fn note(&mut self, event: ClientEvent) {
        match event {
            ClientEvent::Delivered(delivery) => {
                *self.shown.entry(delivery.message_id).or_default() += 1;
            }
            ClientEvent::Acked { message_id } => {
                self.own.entry(message_id).or_default().acked = Some(Instant::now());
            }
            ClientEvent::Reconnected { server, .. } | ClientEvent::Moved { server, .. } => {
                self.moves.push(server);
            }
            _ => {}
        }
    }
}
